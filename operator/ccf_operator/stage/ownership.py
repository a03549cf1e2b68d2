"""Checks that this process can read a volume. From CCF 7.0.5, only a node's user can read its files.

Without this check, a survey would treat an inaccessible file as damaged and report a shorter ledger.
"""

from __future__ import annotations

import os
from collections.abc import Iterator
from pathlib import Path

from ccf_operator.contract.layout import HISTORY, LEDGER
from ccf_operator.stage.generations import MANIFEST


class OwnedByAnotherUser(PermissionError):
    """A node's files belong to another user, and only that user can read them."""


def require_readable_files(volume: Path) -> None:
    """Check that the manifests and ledgers on a volume are readable. Raises OwnedByAnotherUser or OSError."""
    me = os.geteuid()
    for path in _needed(volume):
        wanted = os.R_OK | os.X_OK if path.is_dir() else os.R_OK
        if os.access(path, wanted, effective_ids=True):
            continue
        try:
            owner = path.lstat().st_uid
        except FileNotFoundError:
            continue  # renamed during the listing
        if owner != me:
            raise OwnedByAnotherUser(
                f"{path.relative_to(volume)} belongs to user {owner}, but this pod runs as user {me}. Set "
                f"spec.pods.runAsUser to {owner} with userAssignment Fixed, or change the owner of the files to {me}."
            )


def _needed(volume: Path) -> Iterator[Path]:
    """Yield the paths that must be readable, each directory before its contents."""
    for generation in sorted(volume.glob("gen-*")):
        yield generation
        if (generation / MANIFEST).is_file():
            yield generation / MANIFEST
        for directory in (generation / HISTORY, generation / LEDGER):
            if directory.is_dir():
                yield directory
                yield from (path for path in directory.iterdir() if not path.is_symlink())
