"""Computes digests of the inputs of a node's Kubernetes objects, to detect changes to the spec.

Fields with default values are left out, so an operator release with new fields computes the same digests. A default
must never change. The API server has stored the previous one in every spec, where it would then count as a change and
replace the nodes. `test_spec_defaults.py` checks that.

`SPEC_FIELDS` decides which digests cover a field. `test_spec_field_effects.py` fails until a new field has a row.
"""

from __future__ import annotations

import json
from collections.abc import Mapping, Set
from enum import Enum, auto
from itertools import product
from typing import Any

from ccf_operator.api.durability import Durability
from ccf_operator.api.node_status import NodeRecord
from ccf_operator.api.rollout_status import CurrentRevision
from ccf_operator.api.spec import CCFNetworkSpec
from ccf_operator.contract.layout import VERSION_ARGUMENTS
from ccf_operator.domain.default_durability import EffectiveSpec
from ccf_operator.domain.observation import SpecReferences
from ccf_operator.model.digests import digest


class Affects(Enum):
    """What a change of a spec field makes outdated."""

    NO_NODE = auto()
    """No node, not even the first. The operator applies the change in another way."""
    FIRST_NODE = auto()
    """A first node that has not created the service yet."""
    VOLUMES = auto()
    """The PVCs, and such a first node."""
    NEW_PODS = auto()
    """The nodes that have not started yet. Running nodes keep the old value."""
    RUNNING_NODES = auto()
    """Every node, so a rollout replaces them."""


SPEC_FIELDS: Mapping[str, Affects | Mapping[str, Affects]] = {
    "deletion_protection": Affects.NO_NODE,
    "governance": Affects.NO_NODE,
    "network_policy": Affects.NO_NODE,
    "nodes": Affects.NO_NODE,
    "object_metadata": Affects.NO_NODE,
    "recovery": Affects.NO_NODE,
    "restore": Affects.NO_NODE,
    "restore_drill": Affects.NO_NODE,
    "rollout": Affects.NO_NODE,
    "services": Affects.NO_NODE,
    "standby": Affects.NO_NODE,
    "constitution": Affects.FIRST_NODE,
    "cose_signatures": Affects.FIRST_NODE,
    "members": Affects.FIRST_NODE,
    "recovery_threshold": Affects.FIRST_NODE,
    "service_configuration": Affects.FIRST_NODE,
    "service_identity": Affects.FIRST_NODE,
    "service_subject_name": Affects.FIRST_NODE,
    "ccf_version": Affects.NEW_PODS,
    "certificates": Affects.NEW_PODS,
    "image_pull_policy": Affects.NEW_PODS,
    "image_pull_secrets": Affects.NEW_PODS,
    "service_data": Affects.NEW_PODS,
    "attestation": Affects.RUNNING_NODES,
    "client_connection_timeout": Affects.RUNNING_NODES,
    "client_interface": Affects.RUNNING_NODES,
    "command": Affects.RUNNING_NODES,
    "consensus": Affects.RUNNING_NODES,
    "dns_suffix": Affects.RUNNING_NODES,
    "enclave": Affects.RUNNING_NODES,
    "env": Affects.RUNNING_NODES,
    "extra_interfaces": Affects.RUNNING_NODES,
    "historical_cache_soft_limit": Affects.RUNNING_NODES,
    "identity_history_fetch": Affects.RUNNING_NODES,
    "idle_connection_timeout": Affects.RUNNING_NODES,
    "ignore_first_sigterm": Affects.RUNNING_NODES,
    "image": Affects.RUNNING_NODES,
    "jwt": Affects.RUNNING_NODES,
    "ledger": Affects.RUNNING_NODES,
    "ledger_signatures": Affects.RUNNING_NODES,
    "log_format": Affects.RUNNING_NODES,
    "log_level": Affects.RUNNING_NODES,
    "memory": Affects.RUNNING_NODES,
    "node_data": Affects.RUNNING_NODES,
    "node_to_node_message_limit": Affects.RUNNING_NODES,
    "slow_io_logging_threshold": Affects.RUNNING_NODES,
    "tick_interval": Affects.RUNNING_NODES,
    "worker_threads": Affects.RUNNING_NODES,
    "confidential": {
        "allow_virtual": Affects.NO_NODE,
        "platform": Affects.RUNNING_NODES,
        "security_policy": Affects.RUNNING_NODES,
    },
    "pods": {
        "accepted_zones": Affects.NO_NODE,
        "helper_resources": Affects.NO_NODE,
        "host_spread": Affects.NEW_PODS,
        "priority_class_name": Affects.NEW_PODS,
        "topology_spread_constraints": Affects.NEW_PODS,
        "zone_spread": Affects.NEW_PODS,
        "annotations": Affects.RUNNING_NODES,
        "labels": Affects.RUNNING_NODES,
        "node_selector": Affects.RUNNING_NODES,
        "resources": Affects.RUNNING_NODES,
        "run_as_user": Affects.RUNNING_NODES,
        "runtime_class_name": Affects.RUNNING_NODES,
        "se_linux_options": Affects.RUNNING_NODES,
        "security_context": Affects.RUNNING_NODES,
        "service_account_name": Affects.RUNNING_NODES,
        "sidecars": Affects.RUNNING_NODES,
        "supplemental_groups": Affects.RUNNING_NODES,
        "tolerations": Affects.RUNNING_NODES,
        "user_assignment": Affects.RUNNING_NODES,
        "volume_mounts": Affects.RUNNING_NODES,
        "volumes": Affects.RUNNING_NODES,
    },
    "snapshots": {
        "keep": Affects.NO_NODE,
        "time_interval": Affects.NO_NODE,
        "tx_count": Affects.RUNNING_NODES,
    },
    "storage": {
        "retention": Affects.NO_NODE,
        "scrub_interval": Affects.NO_NODE,
        "access_mode": Affects.VOLUMES,
        "size": Affects.VOLUMES,
        "storage_class_name": Affects.VOLUMES,
        "durability": Affects.RUNNING_NODES,
    },
}
"""What each spec field affects. A section whose fields differ has a row for each of them.

Never change the row of a released field. The digests are stored, so an operator upgrade would then find the nodes of
every network that sets the field outdated.
"""

_SECTIONS = {name: rows for name, rows in SPEC_FIELDS.items() if not isinstance(rows, Affects)}

_IN_REVISION_DIGEST = {Affects.RUNNING_NODES}
_IN_POD_SPEC_DIGEST = _IN_REVISION_DIGEST | {Affects.NEW_PODS}
_IN_FIRST_NODE_DIGEST = _IN_POD_SPEC_DIGEST | {Affects.FIRST_NODE, Affects.VOLUMES}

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
    "snapshot_limit",
    "least_ledger_bytes",
}
"""The fields of a node record that are fixed when the node is planned, and that determine its ConfigMap."""


def pod_spec_digest(spec: EffectiveSpec) -> str:
    """Return the digest of all spec fields that affect pods."""
    return digest(_covered_fields(spec, _IN_POD_SPEC_DIGEST))


def revision_digest(spec: EffectiveSpec) -> str:
    """Return the digest of all spec fields whose change replaces running nodes.

    Node records store this digest. Any change to how it is computed would replace every node of every network.
    """
    return digest(_revision_fields(spec))


def _revision_fields(spec: EffectiveSpec) -> dict[str, Any]:
    return _covered_fields(spec, _IN_REVISION_DIGEST)


def pod_settings_digest(spec: EffectiveSpec) -> str:
    """Return the digest of the settings of a revision that can decide which Kubernetes nodes can run its pods.

    Any pod setting can, through admission or the affinity of other pods. The durability can add a container.
    """
    fields = _revision_fields(spec)
    return digest([fields.get("pods"), fields.get("storage")])


def revision_settings(spec: EffectiveSpec) -> str:
    """Return the settings that `revision_digest` covers, as JSON.

    The durability is left out if the spec omits it, so that a rollback omits it too. Synchronous is always included,
    because releases before 0.9.0 would read its absence as another mode.
    """
    settings = {name: value for name, value in _revision_fields(spec).items() if name != "storage"}
    if spec.storage.durability is not None or spec.durability is Durability.SYNCHRONOUS:
        settings["storage"] = {"durability": spec.durability.value}
    return json.dumps(settings, sort_keys=True, separators=(",", ":"))


def with_settings(spec: EffectiveSpec, settings: str | None) -> EffectiveSpec:
    """Return the spec with the node settings of an earlier revision.

    `settings` is a stored result of `revision_settings`. If it is None or invalid, return the spec unchanged.
    """
    if settings is None:
        return spec
    fields = spec.model_dump(mode="json", exclude_defaults=True)
    fields.get("storage", {}).pop("durability", None)
    for name, value in _revision_fields(spec).items():
        all_parts = fields.pop(name, {})
        if name in _SECTIONS:
            fields[name] = {part: kept for part, kept in all_parts.items() if part not in value}
    try:
        stored = dict(json.loads(settings))
        if "confidential" not in stored:  # `allow_virtual` alone is not a valid section
            fields.pop("confidential", None)
        for name, value in stored.items():
            fields[name] = {**fields.get(name, {}), **value} if name in _SECTIONS else value
        if fields.get("image") != spec.image:
            fields.pop("ccf_version", None)
        earlier = EffectiveSpec.of(CCFNetworkSpec.model_validate(fields), spec.default_durability)
    except ValueError, TypeError:
        return spec
    if earlier.durability is spec.durability:  # The mode stays, so the field is neither added nor removed.
        return earlier.model_copy(update={"storage": spec.storage})
    return earlier


def without_new_sidecars(spec: EffectiveSpec, current: CurrentRevision) -> EffectiveSpec:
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


def first_node_digest(spec: EffectiveSpec, inputs: SpecReferences) -> str:
    """Return the digest of all inputs of a first node. The node count and the recovery settings do not count."""
    fields = _covered_fields(spec, _IN_FIRST_NODE_DIGEST)
    inputs = inputs.as_written or inputs  # released operators recorded digests of the files as they were written
    members = [[m.name, m.certificate, m.encryption_public_key, m.data, m.recovery_role] for m in inputs.members]
    return digest([fields, inputs.constitution, members])


def _covered_fields(spec: EffectiveSpec, covered: Set[Affects]) -> dict[str, Any]:
    """Return the spec's non-default fields whose row in `SPEC_FIELDS` is one of `covered`."""
    left_out = {name for name, row in SPEC_FIELDS.items() if isinstance(row, Affects) and row not in covered}
    values = spec.model_dump(mode="json", exclude=left_out, exclude_defaults=True)

    # The durability in effect counts, whether the spec sets it or it is the network's default.
    storage = values.setdefault("storage", {})
    storage.pop("durability", None)
    if spec.durability is not Durability.NONE:  # None must have the digest that it had before the field existed.
        storage["durability"] = spec.durability.value

    for name, rows in _SECTIONS.items():
        section = values.get(name, {})
        values[name] = {part: value for part, value in section.items() if rows[part] in covered}
    # A section with nothing left must have the same digest as an absent one.
    return {name: value for name, value in values.items() if value != {}}


def with_image(spec: EffectiveSpec, image: str, command: list[str]) -> EffectiveSpec:
    """Return the spec with another image and command. `ccf_version` is kept only if the image is the same."""
    version = spec.ccf_version if image == spec.image else None
    return spec.model_copy(update={"image": image, "command": command, "ccf_version": version})


def with_policy[Spec: CCFNetworkSpec](spec: Spec, host_data: str | None) -> Spec:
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
    spec: EffectiveSpec, inputs: SpecReferences, record: NodeRecord, current: CurrentRevision | None = None
) -> EffectiveSpec | None:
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
    probe_inputs = [spec.image, spec.command, VERSION_ARGUMENTS, spec.image_pull_policy]
    return digest([*probe_inputs, spec.pods.model_dump(mode="json", exclude_defaults=True), _secrets(spec)])


def _secrets(spec: CCFNetworkSpec) -> list[str]:
    return [secret.name for secret in spec.image_pull_secrets]


def storage_digest(spec: CCFNetworkSpec) -> str:
    """Return the digest of the storage settings that affect PVCs."""
    pvc_fields = {name for name, row in _SECTIONS["storage"].items() if row is Affects.VOLUMES}
    return digest(spec.storage.model_dump(mode="json", include=pvc_fields, exclude_defaults=True))
