"""The checks that every program runs before it reads or changes a volume."""

from __future__ import annotations

from pathlib import Path

from ccf_operator.contract.layout import generation
from ccf_operator.model.stored_formats import VOLUME_LAYOUT
from ccf_operator.stage.generations import generation_numbers, read_manifest
from ccf_operator.stage.ownership import require_readable_files


def check_volume(volume: Path) -> None:
    """Check that this process can read the volume. Raises OwnedByAnotherUser, NewerFormat, OSError."""
    require_readable_files(volume)
    check_layout(volume)


def check_layout(volume: Path) -> None:
    """Raise NewerFormat if a newer operator release wrote any generation in a layout that this release does not know.

    One such generation makes the whole volume unusable, because it may depend on the files of the other generations. A
    manifest without a version, such as one that an administrator wrote, has version 1. Raises OSError.
    """
    for number in generation_numbers(volume):
        VOLUME_LAYOUT.check(read_manifest(volume, number).get("version"), generation(number))
