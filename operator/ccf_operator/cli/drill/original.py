"""Reads the network that a drill imitates, and finds where it stores its backups and its archive."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass

from ccf_operator.cli.cluster.kubectl import Kubectl, KubectlFailed, Object
from ccf_operator.cli.errors import Exit, Failure
from ccf_operator.model import labels
from ccf_operator.model.txid import TxID

SNAPSHOT = "volumeSnapshot"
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

    @property
    def archive(self) -> Object | None:
        """The CCFArchive that applies."""
        return next(iter(self._of_kind(labels.ARCHIVE_KIND)), None)

    @property
    def backup_locations(self) -> list[Object]:
        """The distinct destinations of the schedules, or else that of the newest backup."""
        found = [self.location_of(raw) for raw in self._of_kind(labels.SCHEDULE_KIND) or self._backups()[-1:]]
        return [location for index, location in enumerate(found) if location not in found[:index]]

    def location_of(self, raw: Object) -> Object:
        """Return an object's destination with an explicit prefix, because the default depends on the network's name."""
        return self._with_prefix(raw["spec"]["destination"])

    def access_modes(self, location: Object) -> Sequence[str] | None:
        """Return the access modes of a location's PVC, which has none until it is bound. None for other storage."""
        if (wanted := location.get("persistentVolumeClaim")) is None:
            return None
        claim = next((raw for raw in self.claims if raw["metadata"]["name"] == wanted["claimName"]), {})
        return list(claim.get("status", {}).get("accessModes", ()))

    def newest_copy(self, *, skip_archive: bool) -> Object:
        """Return the `spec.restore` that reaches furthest in the ledger. Raises Failure if no location is known."""
        backup, archive = next(reversed(self._backups()), None), None if skip_archive else self.archive
        if archive is not None and (backup is None or _end(archive) >= _end(backup)):
            return {"source": self.location_of(archive), "archive": {}}
        if backup is not None:
            return {"source": restore_source(self.location_of(backup), backup["metadata"]["name"])}
        if sources := [location for location in self.backup_locations if SNAPSHOT not in location]:
            return {"source": sources[0]}
        if "restore" in self.spec:
            source = {"source": self._with_prefix(self.spec["restore"]["source"])}
            return source | ({"archive": {}} if "archive" in self.spec["restore"] and not skip_archive else {})
        fix = "Create a backup first, or use --filename with a manifest that has its CCFBackupSchedule or CCFArchive."
        raise Failure(Exit.NOT_FOUND, f"Network {self.name} has no backup that the drill can restore.", fix)

    def _with_prefix(self, location: Object) -> Object:
        return location if SNAPSHOT in location else {"prefix": f"{self.namespace}/{self.name}"} | location

    def _backups(self) -> list[Object]:
        complete = [raw for raw in self._of_kind(labels.BACKUP_KIND) if "completedAt" in raw.get("status", {})]
        return sorted(complete, key=lambda raw: raw["status"]["completedAt"])

    def _of_kind(self, kind: str) -> list[Object]:
        return [raw for raw in self.related if raw["kind"] == kind]


def _end(raw: Object) -> TxID:
    return TxID.parse(raw.get("status", {}).get("txID", "0.0"))


def restore_source(destination: Object, backup: str) -> Object:
    """Return the source from which to restore a CCFBackup. A VolumeSnapshot has the name of its CCFBackup."""
    return {SNAPSHOT: {"name": backup}} if SNAPSHOT in destination else destination


async def read_original(kubectl: Kubectl, network: Object, planned: Sequence[Object]) -> Original:
    """Return a network with its related objects. `planned` ones replace those that differ. Raises KubectlFailed."""
    metadata = network["metadata"]
    stored = [raw for kind in _RELATED for raw in await list_if_served(kubectl, f"{kind}.{labels.GROUP}", "")]
    changed = [raw for raw in planned if all(raw["spec"] != found["spec"] for found in stored)]
    by_name = {(raw["kind"], raw["metadata"]["name"]): raw for raw in (*stored, *changed)}
    related = [raw for raw in by_name.values() if raw["spec"].get("network") == metadata["name"]]
    related.sort(key=lambda raw: raw["metadata"]["creationTimestamp"])
    return Original(metadata["name"], metadata["namespace"], network["spec"], related, await kubectl.list("pvc", ""))


async def list_if_served(kubectl: Kubectl, kind: str, selector: str) -> list[Object]:
    """List the objects of a kind whose CRD is optional. Raises KubectlFailed."""
    try:
        return await kubectl.list(kind, selector)
    except KubectlFailed as error:
        if "the server doesn't have a resource type" in str(error):
            return []
        raise
