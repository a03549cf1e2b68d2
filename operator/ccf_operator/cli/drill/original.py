"""Reads the network that a drill imitates, and finds where it stores its backups and its archive."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, field
from datetime import UTC, datetime

from ccf_operator.api.reasons import Reason
from ccf_operator.api.service_status import HighWaterMark, ServiceStatus, Verdict
from ccf_operator.api.status import NetworkStatus, Phase
from ccf_operator.cli.cluster.kubectl import Kubectl, KubectlFailed, Object
from ccf_operator.cli.cluster.network import from_objects
from ccf_operator.cli.drill.locations import SNAPSHOT
from ccf_operator.domain.presentation.availability import fails_clients_despite_quorum
from ccf_operator.model import labels

_RELATED = (labels.BACKUP_KIND, labels.SCHEDULE_KIND, labels.ARCHIVE_KIND)


@dataclass(frozen=True)
class Original:
    """A network, and the backups, schedules and archives that name it, oldest first."""

    name: str
    namespace: str
    spec: Object
    related: Sequence[Object] = ()
    claims: Sequence[Object] = ()
    """The PVCs of the namespace."""
    status: NetworkStatus | None = None
    """None if the network exists only in a manifest."""
    read_at: datetime = field(default_factory=lambda: datetime.now(UTC))

    @property
    def is_down(self) -> bool:
        """Whether the network is gone or has stopped serving."""
        return self.status is None or is_down(self.status)

    @property
    def service(self) -> ServiceStatus | None:
        """The network's service, unless it has none here or a later service may have replaced it."""
        status = self.status
        if status is None or status.outdated is not None or status.is_superseded or status.is_standby:
            return None
        return status.service if status.service.public_key is not None else None

    @property
    def high_water_mark(self) -> HighWaterMark | None:
        """The last transaction that `service` is known to have committed."""
        return self.status.high_water_mark if self.status is not None and self.service is not None else None

    @property
    def recorded_first_key(self) -> str | None:
        """The key of the service that started the ledger, according to the newest CCFBackup."""
        return self.backups[-1]["status"].get("firstServiceKey") if self.backups else None

    @property
    def schedules(self) -> list[Object]:
        """The CCFBackupSchedules."""
        return self._of_kind(labels.SCHEDULE_KIND)

    @property
    def backups(self) -> list[Object]:
        """The complete CCFBackups, in the order of their completion."""
        complete = [raw for raw in self._of_kind(labels.BACKUP_KIND) if "completedAt" in raw.get("status", {})]
        return sorted(complete, key=lambda raw: raw["status"]["completedAt"])

    @property
    def archive(self) -> Object | None:
        """The CCFArchive that applies."""
        return next(iter(self._of_kind(labels.ARCHIVE_KIND)), None)

    @property
    def backup_locations(self) -> list[Object]:
        """The distinct destinations of the schedules, or else that of the newest backup."""
        found = [self.location_of(raw) for raw in self.schedules or self.backups[-1:]]
        return [location for index, location in enumerate(found) if location not in found[:index]]

    def location_of(self, raw: Object) -> Object:
        """Return an object's destination, with an explicit prefix."""
        return self.with_prefix(raw["spec"]["destination"])

    def access_modes(self, location: Object) -> Sequence[str] | None:
        """Return the access modes of a location's PVC, which has none until it is bound. None for other storage."""
        if (wanted := location.get("persistentVolumeClaim")) is None:
            return None
        claim = next((raw for raw in self.claims if raw["metadata"]["name"] == wanted["claimName"]), {})
        return list(claim.get("status", {}).get("accessModes", ()))

    def with_prefix(self, location: Object) -> Object:
        """Return a location with an explicit prefix, because the default depends on the network's name."""
        return location if SNAPSHOT in location else {"prefix": f"{self.namespace}/{self.name}"} | location

    def _of_kind(self, kind: str) -> list[Object]:
        return [raw for raw in self.related if raw["kind"] == kind]


def is_down(status: NetworkStatus) -> bool:
    """Return whether a network has stopped serving, as far as the operator can see."""
    if status.phase in (Phase.RECOVERING, Phase.AWAITING_MEMBERS, Phase.BLOCKED, Phase.DELETING):
        return True
    if status.reason in (Reason.RESTORING, Reason.AWAITING_TAKEOVER) or fails_clients_despite_quorum(status):
        return True
    return status.quorum.verdict in (Verdict.SUSPECTED, Verdict.LOST)


async def read_original(kubectl: Kubectl, network: Object, planned: Sequence[Object]) -> Original:
    """Return a network with its related objects. `planned` ones replace those that differ. Raises KubectlFailed."""
    metadata = network["metadata"]
    stored = [raw for kind in _RELATED for raw in await list_if_served(kubectl, f"{kind}.{labels.GROUP}", "")]
    changed = [raw for raw in planned if all(raw["spec"] != found["spec"] for found in stored)]
    by_name = {(raw["kind"], raw["metadata"]["name"]): raw for raw in (*stored, *changed)}
    related = [raw for raw in by_name.values() if raw["spec"].get("network") == metadata["name"]]
    related.sort(key=lambda raw: raw["metadata"]["creationTimestamp"])
    claims = await kubectl.list("pvc", "")
    existing = await kubectl.get(f"{labels.PLURAL}.{labels.GROUP}", metadata["name"])
    status = from_objects(existing, []).status if existing is not None else None
    return Original(metadata["name"], metadata["namespace"], network["spec"], related, claims, status)


async def list_if_served(kubectl: Kubectl, kind: str, selector: str) -> list[Object]:
    """List the objects of a kind whose CRD is optional. Raises KubectlFailed."""
    try:
        return await kubectl.list(kind, selector)
    except KubectlFailed as error:
        if "the server doesn't have a resource type" in str(error):
            return []
        raise
