"""Fetching a snapshot from a node that has it: only primaries make snapshots (CCF facts §14.3), and a volume without
one makes its next node read or copy the whole ledger."""

from __future__ import annotations

import shutil
from collections.abc import Callable, Sequence
from contextlib import closing
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import TYPE_CHECKING

from ccf_operator.ccf.ledger.snapshots import SnapshotFile, is_proven, is_signed_by_service, snapshot_file
from ccf_operator.stage.durable_files import sync_directory
from ccf_operator.stage.node_files import AMPLE, NodeFiles, NotToBeHad, Offer, Patience, gather_offers
from ccf_operator.stage.reading import Reading
from ccf_operator.stage.surveying import Say

if TYPE_CHECKING:
    from ccf_operator.ccf.ledger.survey import Survey

CHOICES = 3
"""So many of the newest snapshots are asked for: whoever made the last may be gone with it."""
ROOM = 4
"""So many times a snapshot's size is free before it is written: a node whose disk is full ends (CCF facts §14.6)."""
_SNAPSHOTS = "/node/snapshot"


@dataclass(frozen=True)
class SnapshotFetcher:
    """Fetches a snapshot into a directory from `sources`: `host:port` of nodes' interfaces that serve them.

    Its methods return the file; None if nobody has one that will do, or it cannot be written.
    """

    sources: Sequence[str]
    directory: Path
    say: Say
    patience: Patience = AMPLE
    reading: Reading = field(default_factory=Reading)

    def newest_proven(self, survey: Survey, after: int) -> SnapshotFile | None:
        """The newest with a seqno greater than `after` that the surveyed ledger proves, and has closed files up to."""
        evidenced = (one for one in survey.verified.snapshots if one.seqno in survey.snapshots)
        newer = [one for one in evidenced if after < one.seqno <= survey.committed_end]
        wanted = sorted(newer, key=lambda one: one.seqno, reverse=True)[:CHOICES]

        def ask(node: NodeFiles) -> list[Offer]:
            offers = (
                node.offer(f"{_SNAPSHOTS}/snapshot_{it.seqno}_{it.evidence_seqno}.committed", it.seqno) for it in wanted
            )
            return [offer for offer in offers if offer is not None]

        # Anybody may have it: a candidate that has lost is of another service.
        return self._first(None, ask, lambda snapshot: is_proven(snapshot, survey)) if wanted else None

    def newest_signed(self, service_certificate: str, least: int) -> SnapshotFile | None:
        """The primary's newest, if it is from the seqno `least` on and this service (PEM) has signed its receipt.

        Only a node of that service is asked: no receipt vouches for the seqnos in the name of the file.
        """

        def ask(node: NodeFiles) -> list[Offer]:
            named = snapshot_file(Path(node.find(_SNAPSHOTS) or ""))
            if named is None or named.seqno < least:
                return []
            offer = node.offer(f"{_SNAPSHOTS}/{named.path.name}", named.seqno)
            return [offer] if offer is not None else []

        return self._first(
            service_certificate, ask, lambda snapshot: is_signed_by_service(snapshot, service_certificate)
        )

    def _first(
        self, endorser: str | None, ask: Callable[[NodeFiles], Sequence[Offer]], holds: Callable[[SnapshotFile], bool]
    ) -> SnapshotFile | None:
        for offer in gather_offers(self.sources, endorser, ask, self.patience, self.say):
            wanted = snapshot_file(self.directory / offer.name)
            if wanted is not None and self._fetch(offer, endorser, wanted, holds):
                return wanted
        self.say("no-snapshot-fetched", sources=list(self.sources))
        return None

    def _fetch(
        self, offer: Offer, endorser: str | None, wanted: SnapshotFile, holds: Callable[[SnapshotFile], bool]
    ) -> bool:
        """Fetch one snapshot from one node; whether it is there now, and holds."""
        partial = replace(wanted, path=wanted.path.with_name(f".{offer.name}.part"))
        partial.path.unlink(missing_ok=True)  # of a scrubber that was killed
        try:
            if (free := shutil.disk_usage(self.directory).free) < ROOM * offer.size:
                raise NotToBeHad(f"it has {offer.size:,} bytes, and only {free:,} are free")
            self.reading.expect(offer.size)
            with closing(NodeFiles(offer.source, AMPLE, endorser)) as node:
                node.download(offer, partial.path, self.reading)
            if not holds(partial):
                self.say("refused", snapshot=offer.name, source=offer.source, why="nothing proves it")
                return False
            partial.path.rename(wanted.path)
            sync_directory(self.directory)
        except (NotToBeHad, OSError) as error:  # there is a slower way
            self.say("not-fetched", snapshot=offer.name, source=offer.source, error=str(error))
            return False
        finally:
            partial.path.unlink(missing_ok=True)
        self.say("fetched", snapshot=offer.name, source=offer.source)
        return True
