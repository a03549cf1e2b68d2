"""Parses the spec and status of a CCFNetwork, and its CCFArchive, from the API server's JSON."""

import json
from typing import Any

from pydantic import ValidationError

from ccf_operator.api.archive import CCFArchiveSpec, CCFArchiveStatus
from ccf_operator.api.base import BRIEF, StatusModel
from ccf_operator.api.references import LocalRef
from ccf_operator.api.spec import CCFNetworkSpec, Constitution
from ccf_operator.api.status import NetworkStatus, RefusedAttestation
from ccf_operator.api.stored_status import from_stored
from ccf_operator.ccf.failure_log import refused_attestation
from ccf_operator.domain.observation import ArchiveView
from ccf_operator.kube.gateway import Raw
from ccf_operator.model import deletion_policy
from ccf_operator.model.names import NetworkRef

LARGEST_STATUS = 512 * 1024
"""The bytes above which the wording of a status is shortened.

etcd stores 1.5 MiB by default. That must also hold the spec and the annotations.
"""


class Unreadable(Exception):
    """The operator cannot parse a spec or status. It must not act on a guess of the content."""

    def __init__(self, part: str, error: ValidationError) -> None:
        problems = [f"{'.'.join(str(p) for p in e['loc']) or part}: {e['msg']}" for e in error.errors()[:3]]
        super().__init__(f"The operator cannot parse the {part} of the CCFNetwork: {'; '.join(problems)}")
        self.part = part


def network_ref(raw: Raw) -> NetworkRef:
    """Return the name, namespace and UID of a CCFNetwork."""
    metadata = raw["metadata"]
    return NetworkRef(metadata["name"], metadata["namespace"], metadata["uid"])


def is_deleting(raw: Raw) -> bool:
    """Return whether the object is being deleted."""
    return raw["metadata"].get("deletionTimestamp") is not None


def spec_of(raw: Raw) -> CCFNetworkSpec:
    """Return the parsed spec of a CCFNetwork. Raises Unreadable if it cannot be parsed.

    If the object is being deleted, an unreadable spec gives a placeholder instead, so that the deletion can finish.
    `deletion_protection` is false for every network that the admission policies do not protect.
    """
    unprotected: Raw = {} if deletion_policy.is_protected(raw) else {"deletionProtection": False}
    try:
        return CCFNetworkSpec.model_validate((raw.get("spec") or {}) | unprotected)
    except ValidationError as error:
        if is_deleting(raw):
            nothing = Constitution.model_construct(config_map_ref=LocalRef.model_construct(name=""))
            return CCFNetworkSpec.model_construct(image="", members=[], constitution=nothing, **unprotected)
        raise Unreadable("spec", error) from error


def status_json(raw: Raw) -> dict[str, Any]:
    """Return the status as JSON with only the current field names, whichever release stored it."""
    return from_stored(raw.get("status") or {})


def status_of(raw: Raw) -> NetworkStatus:
    """Return the parsed status of a CCFNetwork, or an empty status if the object has none yet.

    Raises Unreadable if the status cannot be parsed, because treating it as empty would start a second service
    alongside the first. If the object is being deleted, an unreadable status does count as empty, so that the deletion
    can finish.
    """
    try:
        status = NetworkStatus.model_validate(status_json(raw))
    except ValidationError as error:
        if is_deleting(raw):
            return NetworkStatus()
        raise Unreadable("status", error) from error
    if (failures := status.join_failures) is not None and failures.refused in (None, RefusedAttestation.OTHER):
        # Previous operator releases stored only CCF's message, or stored refused host data as Other.
        failures.refused = refused_attestation(failures.said or "") or failures.refused
    return status


def oldest_archive(archives: list[Raw]) -> Raw | None:
    """Return which of a network's CCFArchives applies."""
    kept = (raw for raw in archives if not is_deleting(raw))
    return min(kept, key=lambda raw: (raw["metadata"]["creationTimestamp"], raw["metadata"]["name"]), default=None)


def archive_view(raw: Raw) -> ArchiveView:
    """Parse a CCFArchive. Raises Unreadable, because a network that ignored its archive could fork the service."""
    try:
        spec = CCFArchiveSpec.model_validate(raw["spec"])
        status = CCFArchiveStatus.model_validate(raw.get("status") or {})
    except ValidationError as error:
        raise Unreadable("archive", error) from error
    return ArchiveView(raw["metadata"]["name"], spec, status.tx_id, status.service_key)


def to_wire(status: StatusModel) -> dict[str, Any]:
    """Return a status as JSON. Pass a network's status through `stored_status.to_stored` before you write it."""
    complete = status.model_dump(mode="json", by_alias=True, exclude_none=True)
    if _stored_size(complete) <= LARGEST_STATUS:
        return complete
    return status.model_dump(mode="json", by_alias=True, exclude_none=True, context=BRIEF)


def _stored_size(value: object) -> int:
    """Return at least the size of the API server's JSON, in which `<`, `>` and `&` take six bytes each."""
    text = json.dumps(value)
    return len(text) + 5 * sum(map(text.count, "<>&"))
