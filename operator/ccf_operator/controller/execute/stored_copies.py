"""Reads which ledgers the CCFBackups and CCFArchives have stored."""

from collections.abc import Sequence
from contextlib import suppress

from pydantic import ValidationError

from ccf_operator.api.archive import CCFArchiveSpec, CCFArchiveStatus
from ccf_operator.api.backup import CCFBackupSpec, CCFBackupStatus
from ccf_operator.api.restore_status import ARCHIVE_NAME
from ccf_operator.domain.restore.from_backup import LedgerOrigin
from ccf_operator.domain.restore.known_copies import KnownCopy
from ccf_operator.kube.errors import NotFound, NotServed
from ccf_operator.kube.gateway import Gateway, Raw
from ccf_operator.model import labels
from ccf_operator.model.names import NetworkRef


async def read_known_copies(gateway: Gateway, namespaces: Sequence[str], *, of_archives: bool) -> list[KnownCopy]:
    """Return the archives or the backups in these namespaces, or in all. Unreadable objects are left out."""
    kind, parse = (labels.ARCHIVE_KIND, _archive) if of_archives else (labels.BACKUP_KIND, _backup)
    objects: list[Raw] = []
    for namespace in namespaces or (None,):
        with suppress(NotFound, NotServed):  # The CRD is not installed.
            objects += await gateway.list_all(kind, namespace)
    copies = []
    for raw in objects:
        with suppress(ValidationError):
            copies.append(parse(raw))
    return [copy for copy in copies if copy is not None]


def _backup(raw: Raw) -> KnownCopy | None:
    spec = CCFBackupSpec.model_validate(raw["spec"])
    status = CCFBackupStatus.model_validate(raw.get("status") or {})
    if status.service_key is None or status.completed_at is None:
        return None
    origin = LedgerOrigin(set(), status.service_key, status.first_service_key)
    return KnownCopy(raw["metadata"]["name"], _network(raw, spec.network), spec.destination, origin)


def _archive(raw: Raw) -> KnownCopy | None:
    spec = CCFArchiveSpec.model_validate(raw["spec"])
    status = CCFArchiveStatus.model_validate(raw.get("status") or {})
    if status.service_key is None:
        return None
    origin = LedgerOrigin(set(), status.service_key, None)
    return KnownCopy(ARCHIVE_NAME, _network(raw, spec.network), spec.destination, origin)


def _network(raw: Raw, name: str) -> NetworkRef:
    """The objects name their network without its UID, which no location depends on."""
    return NetworkRef(name, raw["metadata"]["namespace"], uid="")
