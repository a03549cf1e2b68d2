"""Computes digests of the inputs of a node's Kubernetes objects, to detect changes to the spec.

Fields with default values are left out. An operator release with new fields or new defaults therefore computes the same
digests.

A spec field enters the revision digest unless a set below leaves it out, so setting it replaces every node.
`test_spec_field_effects.py` fails for a new field until you have decided whether it should.
"""

from __future__ import annotations

import json
from collections.abc import Mapping, Set
from itertools import product
from typing import Any

from ccf_operator.api.durability import Durability
from ccf_operator.api.node_status import NodeRecord
from ccf_operator.api.rollout_status import CurrentRevision
from ccf_operator.api.spec import CCFNetworkSpec
from ccf_operator.domain.observation import SpecReferences
from ccf_operator.model.digests import digest

_OPERATOR_FIELDS = {"deletion_protection", "standby", "restore_drill", "object_metadata"}
"""The spec fields that are in no digest of a node, not even in that of the first node."""

_NON_POD_FIELDS = {
    "restore",
    "nodes",
    "members",
    "constitution",
    "recovery_threshold",
    "storage",
    "recovery",
    "service_identity",
    "governance",
    "rollout",
    "services",
    "network_policy",
    "service_subject_name",
    "cose_signatures",
    "service_configuration",
}
"""The spec fields that do not affect the pod of a joining or recovering node, apart from `storage.durability`."""

_NEW_POD_FIELDS = {"image_pull_policy", "image_pull_secrets", "certificates", "ccf_version", "service_data"}
"""The spec fields that affect only new pods. Changing them does not replace running nodes."""

_PVC_FIELDS = {"size", "storage_class_name", "access_mode"}
"""The fields of `spec.storage` that affect PVCs."""

_FOR_THE_OPERATOR = {
    "snapshots": {"keep", "time_interval"},
    "storage": {"scrub_interval", "retention"},
    "pods": {"helper_resources", "accepted_zones"},
    "confidential": {"allow_virtual"},
}
"""The nested fields that only the operator uses, or whose change replaces no node."""

_FOR_THE_SCHEDULER = {"pods": {"host_spread", "zone_spread", "topology_spread_constraints", "priority_class_name"}}
"""The nested fields that affect only scheduling, and so do not affect a scheduled pod."""

_PLANNED = {
    "planned_at",
    "volume",
    "generation",
    "command",
    "join_address",
    "join_port",
    "dns_suffix",
    "closed_endpoints",
    "service_certificate",
    "spec_digest",
    "started_from",
    "history",
    "image_version",
    "snapshot_interval_ms",
    "least_ledger_bytes",
}
"""The fields of a node record that are fixed when the node is planned, and that determine its ConfigMap."""


def pod_spec_digest(spec: CCFNetworkSpec) -> str:
    """Return the digest of all spec fields that affect pods."""
    return digest(_node_fields(spec, _NON_POD_FIELDS))


def revision_digest(spec: CCFNetworkSpec) -> str:
    """Return the digest of all spec fields whose change replaces running nodes.

    Node records store this digest. Any change to how it is computed would replace every node of every network.
    """
    return digest(_revision_fields(spec))


def _revision_fields(spec: CCFNetworkSpec) -> dict[str, Any]:
    return _without_parts(_node_fields(spec, _NON_POD_FIELDS | _NEW_POD_FIELDS), _FOR_THE_SCHEDULER)


def pod_settings_digest(spec: CCFNetworkSpec) -> str:
    """Return the digest of the settings of a revision that can decide which Kubernetes nodes can run its pods.

    Any pod setting can, through admission or the affinity of other pods. The durability can add a container.
    """
    fields = _revision_fields(spec)
    return digest([fields.get("pods"), fields.get("storage")])


def revision_settings(spec: CCFNetworkSpec) -> str:
    """Return the settings that `revision_digest` covers, as JSON.

    The network's default durability is left out, so that a plugin that does not know the field can still restore them.
    """
    settings = {name: value for name, value in _revision_fields(spec).items() if name != "storage"}
    if spec.durability is not spec.default_durability:
        settings["storage"] = {"durability": spec.durability.value}
    return json.dumps(settings, sort_keys=True, separators=(",", ":"))


def with_settings(spec: CCFNetworkSpec, settings: str | None) -> CCFNetworkSpec:
    """Return the spec with the node settings of an earlier revision.

    `settings` is a stored result of `revision_settings`. If it is None or invalid, return the spec unchanged.
    """
    if settings is None:
        return spec
    fields = spec.model_dump(mode="json", exclude_defaults=True)
    divided = {*_FOR_THE_OPERATOR, *_FOR_THE_SCHEDULER}
    fields.get("storage", {}).pop("durability", None)
    for name, value in _revision_fields(spec).items():
        all_parts = fields.pop(name, {})
        if name in divided:
            fields[name] = {part: kept for part, kept in all_parts.items() if part not in value}
    try:
        stored = dict(json.loads(settings))
        if "confidential" not in stored:  # `allow_virtual` alone is not a valid section
            fields.pop("confidential", None)
        for name, value in stored.items():
            fields[name] = {**fields.get(name, {}), **value} if name in divided else value
        if fields.get("image") != spec.image:
            fields.pop("ccf_version", None)
        return CCFNetworkSpec.model_validate(fields).with_default_durability(periodic=spec.periodic_by_default)
    except (ValueError, TypeError):
        return spec


def without_new_sidecars(spec: CCFNetworkSpec, current: CurrentRevision) -> CCFNetworkSpec:
    """Return the spec without the sidecars that differ from `current`, and without the volumes that only they mount.

    A sidecar also differs if one of its volumes does. If none differs, return `spec` itself.
    """
    pods = spec.pods
    if not pods.sidecars:
        return spec
    previous = with_settings(spec, current.settings).pods
    new_volumes = {volume.name for volume in pods.volumes if volume not in previous.volumes}
    kept = [
        sidecar
        for sidecar in pods.sidecars
        if sidecar in previous.sidecars and not any(mount.name in new_volumes for mount in sidecar.volume_mounts)
    ]
    if kept == pods.sidecars:
        return spec
    mounted = {mount.name for sidecar in kept for mount in sidecar.volume_mounts}
    mounted |= {mount.name for mount in pods.volume_mounts}
    volumes = [volume for volume in pods.volumes if volume.name in mounted]
    return spec.model_copy(update={"pods": pods.model_copy(update={"sidecars": kept, "volumes": volumes})})


def first_node_digest(spec: CCFNetworkSpec, inputs: SpecReferences) -> str:
    """Return the digest of all inputs of a first node. The node count and the recovery settings do not count."""
    fields = _node_fields(spec, {"nodes", "recovery", "governance", "services", "network_policy", "restore", "rollout"})
    inputs = inputs.as_written or inputs  # released operators recorded digests of the files as they were written
    members = [[m.name, m.certificate, m.encryption_public_key, m.data, m.recovery_role] for m in inputs.members]
    return digest([fields, inputs.constitution, members])


def _node_fields(spec: CCFNetworkSpec, without: Set[str]) -> dict[str, Any]:
    """Return the spec's non-default fields, except for `without` and the fields that affect no node."""
    excluded = {*without, *_OPERATOR_FIELDS}
    values = spec.model_dump(mode="json", exclude=excluded, exclude_defaults=True)
    storage = {name: value for name, value in values.get("storage", {}).items() if name != "durability"}
    if spec.durability is not Durability.NONE:  # None must have the digest that it had before the field existed.
        storage["durability"] = spec.durability.value
    return _without_parts({**values, "storage": storage}, _FOR_THE_OPERATOR)


def _without_parts(values: dict[str, Any], left_out: Mapping[str, Set[str]]) -> dict[str, Any]:
    """Remove the nested fields in `left_out`, and then any field that is empty."""
    for field, parts in left_out.items():
        if field in values:
            values[field] = {name: value for name, value in values[field].items() if name not in parts}
    return {name: value for name, value in values.items() if value != {}}


def with_image(spec: CCFNetworkSpec, image: str, command: list[str]) -> CCFNetworkSpec:
    """Return the spec with another image and command. `ccf_version` is kept only if the image is the same."""
    version = spec.ccf_version if image == spec.image else None
    return spec.model_copy(update={"image": image, "command": command, "ccf_version": version})


def with_policy(spec: CCFNetworkSpec, host_data: str | None) -> CCFNetworkSpec:
    """Return the spec with the security policy that has this digest. An ordinary spec is returned unchanged."""
    if spec.confidential is None:
        return spec
    policy = spec.confidential.security_policy.model_copy(update={"host_data": host_data})
    return spec.model_copy(update={"confidential": spec.confidential.model_copy(update={"security_policy": policy})})


def node_digest(record: NodeRecord) -> str:
    """Return the digest of the record fields that were fixed when the node was planned.

    These fields include the time of planning, so even two nodes with the same name have different digests.
    """
    if record.first_planned_at is not None:
        record = record.model_copy(update={"planned_at": record.first_planned_at})
    return digest(record.model_dump(mode="json", include=_PLANNED, exclude_none=True))


def spec_of_node(
    spec: CCFNetworkSpec, inputs: SpecReferences, record: NodeRecord, current: CurrentRevision | None = None
) -> CCFNetworkSpec | None:
    """Reconstruct the spec that a node was planned from, or return None if that is not possible.

    The result is the current spec with the image, command and policy from the record. If the node belongs to the
    revision `current`, the settings of that revision apply too. If any other input has changed, the result is None,
    because the record holds only digests of the other inputs. A node may also omit the sidecars that `current` lacks.

    A previous operator release recorded no image. For such a record, return the spec unchanged.
    """
    if record.image is None:
        return spec
    if current is not None and record.revision == current.digest != revision_digest(spec):
        spec = with_settings(spec, current.settings)
    sources = [spec] if current is None else [spec, without_new_sidecars(spec, current)]
    for source, version in product(sources, (spec.ccf_version, None)):  # `ccf_version` describes only the spec's image.
        made_of = {"image": record.image, "command": record.entrypoint, "ccf_version": version}
        planned = with_policy(source.model_copy(update=made_of), record.host_data)
        files_match = record.started_from in (None, first_node_digest(planned, inputs))
        if files_match and record.spec_digest == pod_spec_digest(planned):
            return planned
    return None


def scanner_digest(spec: CCFNetworkSpec, image: str) -> str:
    """Return the digest of all inputs of a pod that reads a volume. `image` is the `stage` image."""
    return digest([spec.pods.model_dump(mode="json", exclude_defaults=True), image, _secrets(spec)])


def restore_digest(spec: CCFNetworkSpec) -> str | None:
    """Return the digest of the fields that select the backup in `spec.restore`, or None if it is not set."""
    if spec.restore is None:
        return None
    return digest(spec.restore.model_dump(mode="json", exclude_defaults=True, exclude={"if_empty"}))


def probe_digest(spec: CCFNetworkSpec) -> str:
    """Return the digest of all inputs of the pod that detects the image's CCF version."""
    probe_inputs = [spec.image, spec.command, spec.image_pull_policy]
    return digest([*probe_inputs, spec.pods.model_dump(mode="json", exclude_defaults=True), _secrets(spec)])


def _secrets(spec: CCFNetworkSpec) -> list[str]:
    return [secret.name for secret in spec.image_pull_secrets]


def storage_digest(spec: CCFNetworkSpec) -> str:
    """Return the digest of the storage settings that affect PVCs."""
    return digest(spec.storage.model_dump(mode="json", include=_PVC_FIELDS, exclude_defaults=True))
