"""Writes the status of a network by compare-and-swap, and verifies that the API server kept it.

Effects are safe only after the status that records them is stored. Every write here either stores the whole status on
top of the object that the decision was based on, or raises an error.
"""

from dataclasses import dataclass, field
from typing import Any

from ccf_operator.api.stored_status import to_stored
from ccf_operator.controller.network_object import status_json
from ccf_operator.controller.networks.dropped_status_fields import Status, StatusPersistence
from ccf_operator.kube.errors import Conflict
from ccf_operator.kube.gateway import Gateway, Raw
from ccf_operator.runtime import logs

_MAX_SWAPS = 20
"""The maximum number of tries for a status write that conflicts only with changes that no decision reads."""

_log = logs.get(__name__)


@dataclass
class StatusWriter:
    """Writes the status of one network."""

    gateway: Gateway
    persistence: StatusPersistence = field(default_factory=StatusPersistence)

    def check_read(self, raw: Raw) -> None:
        """Raise StatusNotPersisted if the status has lost fields since it was last read or written."""
        self.persistence.read(resource_version(raw), status_json(raw))

    async def compare_and_swap(self, raw: Raw, status: Status) -> Raw:
        """Write the status that was decided from `raw`, and return the stored object.

        Raises Conflict if the spec, the status, the finalizers or the deletion state have changed since `raw` was read.
        After any other change, the write is retried. Otherwise a controller that keeps changing annotations would block
        every status write. Also raises NotFound, other KubeErrors and StatusNotPersisted.
        """
        for _ in range(_MAX_SWAPS):
            try:
                return await self._replace(raw, status)
            except Conflict:
                current = await self.gateway.get_network(raw["metadata"]["namespace"], raw["metadata"]["name"])
                if current is None or _decision_inputs(current) != _decision_inputs(raw):
                    raise
                raw = current
        raise Conflict("The operator could not write the status, because another client keeps changing the CCFNetwork.")

    async def restore_lost_fields(self, raw: Raw) -> Raw:
        """Write back any fields that the status has lost, and return the object.

        Raises KubeError and StatusNotPersisted.
        """
        lost = self.persistence.to_restore(status_json(raw))
        if lost is None:
            return raw
        written = await self._replace(raw, lost)
        _log.warning("restored dropped status fields")
        return written

    async def _replace(self, raw: Raw, status: Status) -> Raw:
        metadata = raw["metadata"]
        written = await self.gateway.replace_status(
            metadata["namespace"], metadata["name"], metadata["resourceVersion"], to_stored(status), metadata["uid"]
        )
        self.persistence.written(resource_version(written), status, status_json(written))
        return written


def resource_version(raw: Raw) -> str:
    """Return the resourceVersion of an object."""
    return str(raw["metadata"]["resourceVersion"])


def _decision_inputs(raw: Raw) -> tuple[Any, ...]:
    """Return every part of a network object that a decision reads."""
    metadata = raw["metadata"]
    return (
        metadata["uid"],
        metadata.get("generation"),
        metadata.get("deletionTimestamp"),
        sorted(metadata.get("finalizers") or ()),
        raw.get("spec"),
        raw.get("status"),
    )
