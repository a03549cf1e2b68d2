"""Checks previously verified ledger files against their digests while a recovery candidate is already running.

To start the candidate sooner, the `stage` container checks such files only until a deadline. It writes the list of the
remaining files into the candidate's generation, and the `compare` command checks them later. The list includes the
digests, so later changes to the volume's checkpoints do not affect it.

CCF needs only a few of those files to open the service. If `stage` has checked these, a scrub after the opening can
check the others (see `domain.recovery.deferral`).
"""

from __future__ import annotations

import json
import time
from bisect import bisect_right
from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import replace
from pathlib import Path

from ccf_operator.contract import layout
from ccf_operator.stage.checkpoint_file import forget_verified, read_verified, write_verified
from ccf_operator.stage.durable_files import create_file
from ccf_operator.stage.generations import FOLLOWS_ARCHIVE, read_manifest
from ccf_operator.stage.reading import Reading
from ccf_operator.stage.surveying import KnownFile, KnownFiles, is_recent, is_unchanged
from ccf_operator.stage.volume_check import check_layout

UNCOMPARED = "uncompared.json"


class Changed(Exception):
    """A file is unreadable or changed after it was verified. The message names the file."""


def is_recent_copy_of_archive(volume: Path, generations: Sequence[int]) -> bool:
    """Return whether only a follower wrote this ledger, and has recently compared every byte with the archive.

    Later damage before the snapshot then loses nothing. The recovery does not use those entries, the archive still has
    them, and the first scrub of the new node reads them all.
    """
    is_copy = all(read_manifest(volume, number).get(FOLLOWS_ARCHIVE) for number in generations)
    return is_copy and is_recent(read_verified(volume), time.time())


def deferrable_files(files: KnownFiles, snapshot: int | None, reading: Reading, *, is_copy: bool) -> KnownFiles | None:
    """Compare the files that a candidate needs, and return the others. Return None if their comparison cannot wait.

    A checkpoint of an earlier release does not name the essential entries, so only a copy of an archive relies on it.
    """
    is_known = files.verified.public_state().essential is not None and is_recent(files.verified, time.time())
    if not files.positions or not (is_copy or (is_known and snapshot is not None)):
        return None
    return compare_needed_files(files, snapshot or 0, reading)


def compare_needed_files(files: KnownFiles, snapshot: int, reading: Reading) -> KnownFiles | None:
    """Compare the files after a snapshot or with essential entries. Return the others, or None if one has changed.

    CCF also reads the signature after an essential entry. It is in the same file, because a file ends with a signature.
    """
    seqnos = files.verified.public_state().essential or ()
    essential = {bisect_right(files.ledger, seqno, key=lambda file: file.first) - 1 for seqno in seqnos}
    positions = {it for it in files.positions if it in essential or (files.ledger[it].last or 0) > snapshot}
    needed = replace(files, positions=sorted(positions))
    reading.expect(needed.size)
    if not all(is_unchanged(file, reading) for file in needed):
        return None
    return replace(files, positions=[it for it in files.positions if it not in positions])


def list_uncompared(volume: Path, generation: Path, files: KnownFiles) -> None:
    """Record the files that the `compare` command must check for this generation. Raises OSError."""
    content = bytearray()
    for path, size, digest in files:
        content += b"," + json.dumps((str(path).removeprefix(f"{volume}/"), size, digest)).encode()
    create_file(generation / UNCOMPARED, b"[%s]" % memoryview(content)[1:])


def compare(
    volume: Path, writable: Path, generation: int, reading: Reading, clock: Callable[[], float] = time.time
) -> None:
    """Check every byte of the files that `list_uncompared` recorded for a generation against their digests.

    If all match, update the time at which the volume's ledger was last verified. If one differs, delete the volume's
    checkpoints and raise Changed. Raises OSError or ValueError if the list is unreadable.
    """
    check_layout(volume)
    began = clock()
    listed = json.loads((volume / layout.generation(generation) / UNCOMPARED).read_bytes())
    reading.expect(sum(size for _, size, _ in listed))
    for path, size, digest in listed:
        if not is_unchanged(KnownFile(f"{volume}/{path}", size, digest), reading):
            forget_verified(writable)
            raise Changed(f"{Path(path).name} is unreadable or has changed since it was verified.")
    del listed  # It does not fit in memory together with the checkpoint.
    with suppress(OSError):  # a failure only makes the next survey slower
        write_verified(writable / layout.VERIFIED, replace(read_verified(volume), read_at=began))
