"""Saves and restores named copies of etcd's data directory."""

import re
import shutil
from pathlib import Path

from e2e.cluster import control_plane
from e2e.cluster.layout import state_directory
from e2e.cluster.say import ClusterError


def save(name: str) -> Path:
    """Copy etcd's data to a named backup, and replace any backup of that name. etcd must be stopped."""
    kept = _backup_directory(name)
    shutil.rmtree(kept, ignore_errors=True)
    shutil.copytree(control_plane.etcd_directory(), kept)
    return kept


def require(name: str) -> Path:
    """Return the directory of a backup. Raises ClusterError if it does not exist."""
    kept = _backup_directory(name)
    if not kept.is_dir():
        raise ClusterError(f"nothing is kept as {name}: `etcd save {name}` comes first")
    return kept


def restore(name: str) -> None:
    """Replace etcd's data with a named backup. etcd must be stopped."""
    kept = require(name)
    shutil.rmtree(control_plane.etcd_directory())
    shutil.copytree(kept, control_plane.etcd_directory())


def _backup_directory(name: str) -> Path:
    if re.fullmatch(r"[A-Za-z0-9][A-Za-z0-9._-]*", name) is None:
        raise ClusterError(f"{name!r} is no name: letters, digits, dots and dashes")
    return state_directory() / "kept" / name
