"""Names and compares backup locations, and derives those that a drill reads and writes."""

from __future__ import annotations

import re
from collections.abc import Iterable
from copy import deepcopy

from ccf_operator.api.backup_location import PREFIX_PATTERN
from ccf_operator.cli.cluster.kubectl import Object
from ccf_operator.cli.errors import Exit, Failure

SNAPSHOT = "volumeSnapshot"

_SCHEMES = {"s3": "s3", "gcs": "gs", "azure": "az", "persistentVolumeClaim": "pvc"}
_LONGEST_PREFIX = 200


def restore_source(destination: Object, backup: str) -> Object:
    """Return the source from which to restore a CCFBackup. A VolumeSnapshot has the name of its CCFBackup."""
    return {SNAPSHOT: {"name": backup}} if SNAPSHOT in destination else destination


def own_location(location: Object, name: str, parent: str | None) -> Object:
    """Return a location in the same storage. It is next to the original's, whose searches include longer prefixes."""
    if SNAPSHOT in location:
        return location
    own = deepcopy(location)
    own["prefix"] = f"{parent.rstrip('/')}/{name}" if parent else f"{location['prefix']}-{name}"
    is_valid = re.fullmatch(PREFIX_PATTERN, own["prefix"]) and len(own["prefix"]) <= _LONGEST_PREFIX
    if not is_valid or own["prefix"].startswith(f"{location['prefix']}/"):
        fix = f"Set --prefix to a short path outside {location['prefix']}, with letters, digits, '-', '_' and '/'."
        raise Failure(Exit.USAGE, f"The drill cannot use the prefix {own['prefix']!r}.", fix)
    if lock := own.get("s3", {}).get("objectLockRetention"):
        lock["days"] = 1
    return own


def address(location: Object) -> str:
    """Return a location as the backup commands write it."""
    for kind, scheme in _SCHEMES.items():
        if store := location.get(kind):
            name = store.get("bucket") or store.get("container") or store["claimName"]
            return f"{scheme}://{name}/{location['prefix']}"
    return "a VolumeSnapshot"


def is_same_location(first: Object, second: Object) -> bool:
    """Return whether two locations hold the same files. Their credentials and options can differ."""
    return _identity(first) == _identity(second)


def distinct(locations: Iterable[Object]) -> list[Object]:
    """Return the first of each set of locations that hold the same files."""
    by_identity: dict[object, Object] = {}
    for location in locations:
        by_identity.setdefault(_identity(location), location)
    return list(by_identity.values())


def _identity(location: Object) -> tuple[str | None, ...]:
    store = next(location[kind] for kind in (*_SCHEMES, SNAPSHOT) if kind in location)
    return address(location), store.get("endpoint"), store.get("storageAccount"), store.get("className")
