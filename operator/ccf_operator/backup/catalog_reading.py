"""Reads the manifests at a location into a catalog. An object that cannot be read does not hide the others."""

from __future__ import annotations

from collections.abc import Callable, Iterable

from ccf_operator.backup.catalog import Catalog
from ccf_operator.backup.manifest import BadManifest, Manifest, NotAManifest
from ccf_operator.backup.object_store import EXPIRED, MANIFESTS, BackupStore, backup_named_by
from ccf_operator.backup.store_errors import StoreFailed
from ccf_operator.contract.backup_listing import Problem, SkippedObject
from ccf_operator.contract.backup_report import Failure
from ccf_operator.model.identity import BadCertificate, key_fingerprint
from ccf_operator.model.stored_formats import NewerFormat

MAX_OUTAGES = 3
"""The number of requests that time out or get a server error before the storage as a whole counts as failed."""


class Outages:
    """Tells a failure of single objects from a failure of the storage, where each request waits for its timeout."""

    def __init__(self) -> None:
        self._count = 0

    def tolerate(self, error: Exception) -> None:
        """Count the error of a request for one object. Raise it if the storage as a whole has failed."""
        if isinstance(error, StoreFailed) and error.failure in (Failure.STORE_UNREACHABLE, Failure.STORE_FAILING):
            self._count += 1
            if self._count >= MAX_OUTAGES:
                raise error


def read_catalog(store: BackupStore) -> Catalog:
    """Return the backups at the location. Raises StoreFailed if the storage as a whole fails."""
    catalog, missing = _read(MANIFESTS, store.objects(MANIFESTS), store.manifest)
    if not missing:
        return catalog
    # Another pod may have just expired those backups, after it added one that the first listing lacks.
    catalog, missing = _read(MANIFESTS, store.objects(MANIFESTS), store.manifest)
    expired, error = store.expired_at(), FileNotFoundError("The storage lists the object, but does not return it.")
    lost = (skipped_object(f"{MANIFESTS}/{key}", error) for key in missing if backup_named_by(key) not in expired)
    return Catalog(catalog.backups, (*catalog.skipped, *lost))


def read_expired(store: BackupStore, keys: Iterable[str]) -> Catalog:
    """Return the expired backups that have these keys in their directory. Raises StoreFailed."""
    return _read(EXPIRED, keys, store.expired_manifest)[0]


def _read(directory: str, keys: Iterable[str], read: Callable[[str], Manifest]) -> tuple[Catalog, list[str]]:
    """Return the catalog of these objects, and the keys of those that the storage did not find."""
    missing: list[str] = []
    backups: list[Manifest] = []
    skipped: list[SkippedObject] = []
    outages = Outages()
    for key in sorted(keys):
        try:
            if (name := backup_named_by(key)) is None:
                raise NotAManifest("The object does not have the name of a manifest.")
            found = read(name)
            for service in found.services:
                key_fingerprint(service.certificate)
        except FileNotFoundError:
            missing.append(key)
        except (BadManifest, BadCertificate, NewerFormat, StoreFailed, OSError) as error:
            outages.tolerate(error)
            skipped.append(skipped_object(f"{directory}/{key}", error))
        else:
            backups.append(found)
    return Catalog(tuple(backups), tuple(skipped)), missing


def skipped_object(path: str, error: Exception) -> SkippedObject:
    """Describe an object that could not be read as a manifest."""
    failure = error.failure if isinstance(error, StoreFailed) else None
    return SkippedObject(key=path, problem=_problem(error), message=str(error), failure=failure)


def _problem(error: Exception) -> Problem:
    match error:
        case NotAManifest():
            return Problem.FOREIGN
        case NewerFormat():
            return Problem.NEWER_FORMAT
        case StoreFailed() | OSError():
            return Problem.READ_FAILED
    return Problem.INVALID
