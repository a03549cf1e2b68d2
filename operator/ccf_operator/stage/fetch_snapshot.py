"""Fetching the newest snapshot that a ledger proves from a node that has it: only primaries make snapshots (CCF facts
§14.3), and a volume without one makes its next node read the whole ledger."""

from __future__ import annotations

import shutil
from collections.abc import Sequence
from dataclasses import dataclass, replace
from pathlib import Path
from typing import TYPE_CHECKING

import httpx

from ccf_operator.ccf.ledger.snapshots import SnapshotFile, is_proven
from ccf_operator.stage.durable_files import copy_stream, sync_directory
from ccf_operator.stage.surveying import Say

if TYPE_CHECKING:
    from ccf_operator.ccf.ledger.survey import Survey

PATIENCE = httpx.Timeout(30.0, connect=5.0)
"""Seconds for each answer, and for a connection."""
CHOICES = 3
"""So many of the newest snapshots are asked for: whoever made the last may be gone with it."""
ROOM = 4
"""So many times a snapshot's size is free before it is written: a node whose disk is full ends (CCF facts §14.6)."""


class NotToBeHad(Exception):
    """A node does not send the snapshot; says why."""


def fetch_newest_snapshot(
    survey: Survey, after: int, sources: Sequence[str], directory: Path, say: Say
) -> SnapshotFile | None:
    """Fetch the newest snapshot that the surveyed ledger proves into a directory, if its seqno is greater than `after`.

    `sources` are `host:port` of nodes' interfaces that serve snapshots, in the order in which they are asked. Returns
    the file; None if none is newer, or nobody has it, or it cannot be written.
    """
    told = [one for one in survey.verified.snapshots if one.seqno in survey.snapshots and one.seqno > after]
    for one in sorted(told, key=lambda one: one.seqno, reverse=True)[:CHOICES]:
        wanted = SnapshotFile(directory / f"snapshot_{one.seqno}_{one.told_at}.committed", one.seqno, one.told_at)
        if any(_fetch(wanted, source, survey, say) for source in sources):
            return wanted
    return None


def _fetch(wanted: SnapshotFile, source: str, survey: Survey, say: Say) -> bool:
    """Fetch one snapshot from one node; whether it is there now, and proven."""
    name = wanted.path.name
    partial = replace(wanted, path=wanted.path.with_name(f".{name}.part"))
    partial.path.unlink(missing_ok=True)  # of a scrubber that was killed
    try:
        _download(f"https://{source}/node/snapshot/{name}", partial.path)
        if not is_proven(partial, survey):
            say("refused", snapshot=name, source=source, why="it is not the one that the ledger tells of")
            return False
        partial.path.rename(wanted.path)
        sync_directory(wanted.path.parent)
    except (httpx.HTTPError, NotToBeHad, OSError) as error:  # the next node reads more, that is all
        say("not-fetched", snapshot=name, source=source, error=str(error) or type(error).__name__)
        return False
    finally:
        partial.path.unlink(missing_ok=True)
    say("fetched", snapshot=name, source=source)
    return True


def _download(url: str, target: Path) -> None:
    """Write what a node has at an address. Raises NotToBeHad, httpx.HTTPError, OSError.

    The certificate proves nothing that the ledger does not: whoever answers, the digest must be the one it tells.
    """
    with httpx.Client(verify=False, trust_env=False, timeout=PATIENCE) as client:
        size = int(_accepted(client.head(url)).headers["content-length"])
        if (free := shutil.disk_usage(target.parent).free) < ROOM * size:
            raise NotToBeHad(f"it has {size:,} bytes, and only {free:,} are free")
        if (written := copy_stream(_Pieces(client, url), size, target)) < size:
            raise NotToBeHad(f"it ends after {written:,} of {size:,} bytes")


@dataclass
class _Pieces:
    """What a node has at an address, asked for piece by piece: it holds what it answers in memory."""

    client: httpx.Client
    url: str
    at: int = 0

    def read(self, size: int, /) -> bytes:
        """The next bytes, at most so many. Raises NotToBeHad, httpx.HTTPError."""
        if not size:
            return b""
        asked = {"range": f"bytes={self.at}-{self.at + size}"}
        # The end of a range is exclusive in some releases and inclusive in others.
        piece = _accepted(self.client.get(self.url, headers=asked)).content[:size]
        self.at += len(piece)
        return piece


def _accepted(response: httpx.Response) -> httpx.Response:
    if response.status_code not in (httpx.codes.OK, httpx.codes.PARTIAL_CONTENT):
        raise NotToBeHad(f"{response.status_code} {response.text[:100]}".strip())
    return response
