"""Digests of what the objects of a node are made of, to tell whether the spec has been corrected since.

What is left at its default does not count: an operator that knows more fields, or other defaults, corrects nothing.
"""

from __future__ import annotations

import json
from collections.abc import Mapping, Set
from typing import Any

from ccf_operator.api.node_status import NodeRecord
from ccf_operator.api.rollout_status import CurrentRevision
from ccf_operator.api.spec import CCFNetworkSpec
from ccf_operator.domain.observation import SpecReferences
from ccf_operator.model.digests import digest

_NOT_OF_PODS = {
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
    "network_policy",
    "service_subject_name",
    "cose_signatures",
    "service_configuration",
}
"""Fields of a spec that make no difference to the pod of a node that joins or recovers."""

_KEPT_BY_NODES = {"image_pull_policy", "image_pull_secrets", "certificates", "ccf_version", "service_data"}
"""Fields that make a difference to the pods of new nodes only: nothing of those that run would be another."""

_OF_CLAIMS = {"size", "storage_class_name", "access_mode"}
"""Fields of a spec's storage that claims are made of."""

_FOR_THE_OPERATOR = {"snapshots": {"keep", "time_interval"}, "storage": {"scrub_interval", "retention"}}
"""Parts of fields that only the operator goes by, or that no node is planned anew for."""

_FOR_THE_SCHEDULER = {"pods": {"host_spread", "zone_spread", "topology_spread_constraints", "priority_class_name"}}
"""Parts of fields by which pods are placed, and that change nothing of one that has its place."""

_PLANNED = {
    "planned_at",
    "volume",
    "generation",
    "command",
    "join_address",
    "join_port",
    "closed_endpoints",
    "service_certificate",
    "spec_digest",
    "started_from",
    "history",
    "image_version",
    "snapshot_interval_ms",
    "least_ledger_bytes",
}
"""Fields of a node's record that are set when it is planned and never after, and that its ConfigMap is made of."""


def pod_spec_digest(spec: CCFNetworkSpec) -> str:
    """Digest of all of a spec that pods are made of."""
    return digest(_made_of(spec, _NOT_OF_PODS))


def revision_digest(spec: CCFNetworkSpec) -> str:
    """Digest of all of a spec for which nodes that run are replaced when it changes.

    Records hold it for as long as a node lives: to compute it otherwise replaces every node of every network.
    """
    return digest(_revision_fields(spec))


def _revision_fields(spec: CCFNetworkSpec) -> dict[str, Any]:
    return _without_parts(_made_of(spec, _NOT_OF_PODS | _KEPT_BY_NODES), _FOR_THE_SCHEDULER)


def revision_settings(spec: CCFNetworkSpec) -> str:
    """All that `revision_digest` is of, as JSON."""
    return json.dumps(_revision_fields(spec), sort_keys=True, separators=(",", ":"))


def with_settings(spec: CCFNetworkSpec, settings: str | None) -> CCFNetworkSpec:
    """The spec with the `revision_settings` of an earlier one; as it is where there are none, or they do not read."""
    if settings is None:
        return spec
    fields = spec.model_dump(mode="json", exclude_defaults=True)
    divided = {*_FOR_THE_OPERATOR, *_FOR_THE_SCHEDULER}
    for name, value in _revision_fields(spec).items():
        whole = fields.pop(name)
        if name in divided:
            fields[name] = {part: kept for part, kept in whole.items() if part not in value}
    try:
        for name, value in dict(json.loads(settings)).items():
            fields[name] = {**fields.get(name, {}), **value} if name in divided else value
        if fields.get("image") != spec.image:
            fields.pop("ccf_version", None)
        return CCFNetworkSpec.model_validate(fields)
    except (ValueError, TypeError):
        return spec


def first_node_digest(spec: CCFNetworkSpec, inputs: SpecReferences) -> str:
    """Digest of all that a first node is made of; how many follow it and how they are recovered does not matter."""
    fields = _made_of(spec, {"nodes", "recovery", "governance", "network_policy", "restore", "rollout"})
    inputs = inputs.as_written or inputs  # released operators recorded digests of the files as they were written
    members = [[m.name, m.certificate, m.encryption_public_key, m.data, m.recovery_role] for m in inputs.members]
    return digest([fields, inputs.constitution, members])


def _made_of(spec: CCFNetworkSpec, without: Set[str]) -> dict[str, Any]:
    """What the spec says, without these fields and without what no object of a node is made of."""
    said = spec.model_dump(mode="json", exclude=set(without), exclude_defaults=True)
    return _without_parts(said, _FOR_THE_OPERATOR)


def _without_parts(said: dict[str, Any], left_out: Mapping[str, Set[str]]) -> dict[str, Any]:
    """Fields without these parts of them, and without those of which nothing is left."""
    for field, parts in left_out.items():
        if field in said:
            said[field] = {name: value for name, value in said[field].items() if name not in parts}
    return {name: value for name, value in said.items() if value != {}}


def with_image(spec: CCFNetworkSpec, image: str, command: list[str]) -> CCFNetworkSpec:
    """The spec with another image and command; what it says of the version is about its own image alone."""
    version = spec.ccf_version if image == spec.image else None
    return spec.model_copy(update={"image": image, "command": command, "ccf_version": version})


def node_digest(record: NodeRecord) -> str:
    """Digest of all that a node was planned with: no other node has the same, be it of the same name."""
    return digest(record.model_dump(mode="json", include=_PLANNED, exclude_none=True))


def spec_of_node(
    spec: CCFNetworkSpec, inputs: SpecReferences, record: NodeRecord, current: CurrentRevision | None = None
) -> CCFNetworkSpec | None:
    """The spec that a node was planned from: the one of now, with the image and the command that its record holds, and
    with the settings of the `current` revision if it is of that.

    None if anything else that the node is made of has been corrected since: of that the record holds no more than
    digests. A record of an operator that did not pin these takes the spec as it is.
    """
    if record.image is None:
        return spec
    if current is not None and record.revision == current.digest != revision_digest(spec):
        spec = with_settings(spec, current.settings)
    for version in (spec.ccf_version, None):  # what the spec says of it is about the image of now
        made_of = {"image": record.image, "command": record.entrypoint, "ccf_version": version}
        planned = spec.model_copy(update=made_of)
        files_too = record.started_from in (None, first_node_digest(planned, inputs))
        if files_too and record.spec_digest == pod_spec_digest(planned):
            return planned
    return None


def scanner_digest(spec: CCFNetworkSpec, image: str) -> str:
    """Digest of all that a pod is made of that reads a volume; `image` is that of `stage`."""
    return digest([spec.pods.model_dump(mode="json", exclude_defaults=True), image, _secrets(spec)])


def probe_digest(spec: CCFNetworkSpec) -> str:
    """Digest of all that the pod is made of that asks the image for its version."""
    asked = [spec.image, spec.command, spec.image_pull_policy]
    return digest([*asked, spec.pods.model_dump(mode="json", exclude_defaults=True), _secrets(spec)])


def _secrets(spec: CCFNetworkSpec) -> list[str]:
    return [secret.name for secret in spec.image_pull_secrets]


def storage_digest(spec: CCFNetworkSpec) -> str:
    """Digest of what claims are made of."""
    return digest(spec.storage.model_dump(mode="json", include=_OF_CLAIMS, exclude_defaults=True))
