"""Comparing files that were verified before with their digests, beside a candidate whose `stage` had no time for it.

`stage` lists them in the candidate's generation. The list does not depend on what the volume remembers later.
"""

from __future__ import annotations

import json
import time
from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import replace
from pathlib import Path

from ccf_operator.contract import layout
from ccf_operator.stage.checkpoint_file import forget_verified, read_verified, write_verified
from ccf_operator.stage.durable_files import create_file
from ccf_operator.stage.reading import Reading
from ccf_operator.stage.surveying import KnownFile, is_unchanged
from ccf_operator.stage.volume_check import check_layout

UNCOMPARED = "uncompared.json"


class Changed(Exception):
    """A file is not what it was when it was verified, or does not read; says which."""


def list_uncompared(volume: Path, generation: Path, files: Sequence[KnownFile]) -> None:
    """Leave these files of a volume to the comparer of a generation. Raises OSError."""
    listed = [[str(one.path.relative_to(volume)), one.size, one.digest] for one in files]
    create_file(generation / UNCOMPARED, json.dumps(listed).encode())


def compare(
    volume: Path, writable: Path, generation: int, reading: Reading, clock: Callable[[], float] = time.time
) -> None:
    """Read every byte of the files that were left to it. Then the ledger is as good as just verified.

    Raises Changed, after which nothing on the volume passes for verified; OSError or ValueError without their list.
    """
    check_layout(volume)
    began = clock()
    listed = json.loads((volume / layout.generation(generation) / UNCOMPARED).read_bytes())
    files = [KnownFile(volume / path, size, digest) for path, size, digest in listed]
    reading.expect(sum(one.size for one in files))
    for file in files:
        if not is_unchanged(file, reading):
            forget_verified(writable)
            raise Changed(f"{file.path.name} is not what it was when it was verified")
    with suppress(OSError):  # the next survey takes longer, no more
        write_verified(writable / layout.VERIFIED, replace(read_verified(volume), read_at=began))
