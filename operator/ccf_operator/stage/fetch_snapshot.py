"""Downloads a snapshot from another node.

Only a primary creates snapshots (CCF facts §14.3). On a volume without one, the next node must read or copy the whole
ledger.
"""

from __future__ import annotations

import shutil
from collections.abc import Callable, Sequence
from contextlib import closing
from dataclasses import dataclass, field, replace
from pathlib import Path

from ccf_operator.ccf.ledger.snapshots import SnapshotFile, is_ignored, is_proven, is_signed_by_service, snapshot_file
from ccf_operator.runtime.disk_sync import sync_directory
from ccf_operator.runtime.json_log import Say
from ccf_operator.stage.node_files import AFTER_OFFER, AMPLE, FileUnavailable, NodeFiles, Offer, Patience, gather_offers
from ccf_operator.stage.reading import Reading
lazy from ccf_operator.ccf.ledger.survey import Survey

CHOICES = 3
"""The number of recent snapshots to request, because the node that holds the newest one may be gone."""
FREE_SPACE_FACTOR = 4
"""The free space required, as a multiple of the snapshot's size. A node exits on a full disk (CCF facts §14.6)."""
_SNAPSHOTS = "/node/snapshot"


def newest_served(node: NodeFiles) -> SnapshotFile | None:
    """Return the name of a primary's newest snapshot, or None if it has none. Raises FileUnavailable."""
    return snapshot_file(Path(node.find(_SNAPSHOTS) or ""))


@dataclass(frozen=True)
class SnapshotFetcher:
    """Downloads a snapshot into `directory` from `sources`, the `host:port` addresses of nodes that serve snapshots.

    Each method returns the file, or None if no source has a suitable snapshot or it cannot be written.
    """

    sources: Sequence[str]
    directory: Path
    say: Say
    patience: Patience = AMPLE
    reading: Reading = field(default_factory=Reading)
    cose_only: bool = False
    """Whether only a snapshot with a COSE receipt is suitable."""

    def newest_proven(self, survey: Survey, after: int) -> SnapshotFile | None:
        """Download and return the newest available snapshot after seqno `after` that the surveyed ledger verifies.

        The ledger must record the snapshot's digest, and its committed files must reach the snapshot's seqno. Return
        None if no source has such a snapshot.
        """
        evidenced = (one for one in survey.verified.snapshots if one.seqno in survey.snapshots)
        newer = [one for one in evidenced if after < one.seqno <= survey.committed_end]
        wanted = sorted(newer, key=lambda one: one.seqno, reverse=True)[:CHOICES]

        def ask(node: NodeFiles) -> list[Offer]:
            offers = (
                node.offer(f"{_SNAPSHOTS}/snapshot_{it.seqno}_{it.evidence_seqno}.committed", it.seqno) for it in wanted
            )
            return [offer for offer in offers if offer is not None]

        # The ledger verifies the download, so the source's certificate is not checked. This also allows a download from
        # a candidate that was not selected, whose certificate belongs to another service.
        return self._first(None, ask, lambda snapshot: is_proven(snapshot, survey)) if wanted else None

    def newest_signed(self, service_certificate: str, least: int) -> SnapshotFile | None:
        """Fetch the primary's newest snapshot if its seqno is at least `least` and this service (PEM) signed it.

        Only nodes of that service are queried, because the receipt does not cover the seqnos in the file name.
        """

        def ask(node: NodeFiles) -> list[Offer]:
            named = newest_served(node)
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
        """Download one snapshot from one node, and return whether it was stored and is valid."""
        partial = replace(wanted, path=wanted.path.with_name(f".{offer.name}.part"))
        partial.path.unlink(missing_ok=True)  # left by a scrubber that was killed
        try:
            if (free := shutil.disk_usage(self.directory).free) < FREE_SPACE_FACTOR * offer.size:
                raise FileUnavailable(f"the snapshot has {offer.size:,} bytes, and only {free:,} bytes are free")
            self.reading.expect(offer.size)
            with closing(NodeFiles(offer.source, AFTER_OFFER, endorser)) as node:
                node.download(offer, partial.path, self.reading)
            if is_ignored(partial, cose_only=self.cose_only) or not holds(partial):
                self.say("refused", snapshot=offer.name, source=offer.source, why="the snapshot failed verification")
                return False
            partial.path.rename(wanted.path)
            sync_directory(self.directory)
        except (FileUnavailable, OSError) as error:  # the caller can continue without the snapshot, only more slowly
            self.say("not-fetched", snapshot=offer.name, source=offer.source, error=str(error))
            return False
        finally:
            partial.path.unlink(missing_ok=True)
        self.say("fetched", snapshot=offer.name, source=offer.source)
        return True
