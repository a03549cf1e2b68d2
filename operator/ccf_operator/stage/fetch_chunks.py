"""Downloads committed ledger files from nodes that enable `LedgerChunkRead`.

A node serves only closed files from the directory that it writes (CCF 7.0, `file_serving_handlers.h`). It does not
serve the history before the snapshot that it started from.
"""

from __future__ import annotations

from collections.abc import Generator, Sequence
from contextlib import ExitStack, closing
from pathlib import Path

from ccf_operator.ccf.ledger.files import ledger_file
from ccf_operator.contract.layout import HISTORY
from ccf_operator.runtime.disk_sync import sync_directory
from ccf_operator.runtime.json_log import Say
from ccf_operator.stage.history import last_contiguous_seqno
from ccf_operator.stage.joining import EVIDENCE, PARTIAL, HistoryRequest, remove_transfer_leftovers
from ccf_operator.stage.node_files import AFTER_OFFER, AMPLE, FileUnavailable, NodeFiles, Offer, Patience
from ccf_operator.stage.reading import Reading
from ccf_operator.stage.room import require_room

_CHUNKS = "/node/ledger_chunk"


def fetch_chunks(
    sources: Sequence[str],
    service_certificate: str,
    request: HistoryRequest,
    generation: Path,
    say: Say,
    reading: Reading,
) -> None:
    """Download the committed ledger files that a generation's history lacks, up to the seqno `request.evidence`.

    Files up to the snapshot at `request.least` go into the history directory. Later files are needed only to verify
    that snapshot, and go into the evidence directory.

    `sources` are `host:port` addresses, tried in order. Each must present a certificate that this service (PEM)
    endorsed. The download stops at the first file that no source serves. A file gets its final name only when it is
    complete, and its contents are not verified here.

    Raises OSError. Raises NoRoom before the first write if the files do not fit.
    """
    remove_transfer_leftovers(generation)
    missing = range(last_contiguous_seqno(generation / HISTORY) + 1, request.evidence + 1)
    offers = list(find_chunks(sources, service_certificate, AMPLE, missing, say, reading))
    download_chunks(offers, service_certificate, request.least, generation, say, reading)


def find_chunks(
    sources: Sequence[str], endorser: str | None, patience: Patience, seqnos: range, say: Say, reading: Reading
) -> Generator[Offer]:
    """Yield consecutive files that hold the entries `seqnos`, until no source serves the next one.

    A node that does not respond is not queried again. `endorser` is as in `NodeFiles`.
    """
    with ExitStack() as connections:
        nodes = [connections.enter_context(closing(NodeFiles(source, patience, endorser))) for source in sources]
        first = seqnos.start
        while first in seqnos:
            for node in list(nodes):
                try:
                    offer = _beginning_at(node, first)
                except FileUnavailable as error:
                    say("not-answered", error=f"{node.source}: {error}")
                    nodes.remove(node)
                    continue
                if offer is not None:
                    break
            else:
                say("not-served", seqno=first)
                return
            reading.enter(offer.name)
            reading.reach(1)  # An offer reads one byte. A long search without progress would count as a stall.
            yield offer
            first = offer.seqno + 1


def download_chunks(
    offers: Sequence[Offer], service_certificate: str, snapshot: int, generation: Path, say: Say, reading: Reading
) -> None:
    """Download files until one fails. Those after the seqno `snapshot` go into the evidence directory.

    Raises OSError. Raises NoRoom before the first write if the files do not fit.
    """
    size = sum(offer.size for offer in offers)
    require_room(generation, size)
    reading.expect(size)
    with ExitStack() as connections:
        nodes = {
            source: connections.enter_context(closing(NodeFiles(source, AFTER_OFFER, service_certificate)))
            for source in {offer.source for offer in offers}
        }
        for offer in offers:
            directory = generation / (HISTORY if offer.seqno <= snapshot else EVIDENCE)
            directory.mkdir(exist_ok=True)
            partial = directory / (offer.name + PARTIAL)
            try:
                nodes[offer.source].download(offer, partial, reading)
                partial.replace(directory / offer.name)
            except FileUnavailable as error:
                say("not-fetched", file=offer.name, source=offer.source, error=str(error))
                break
            finally:
                partial.unlink(missing_ok=True)
            say("fetched", file=offer.name, source=offer.source)
    sync_directory(generation / HISTORY)


def is_closed(node: NodeFiles, seqno: int) -> bool:
    """Return whether the node serves a committed file with the entry `seqno`. Raises FileUnavailable."""
    return node.find(_CHUNKS, f"?since={seqno}") is not None


def _beginning_at(node: NodeFiles, first: int) -> Offer | None:
    """Return the node's offer of the committed file that starts at seqno `first`, or None if it has no such file.

    A redirect to another node is not followed. That node may be gone, and the running nodes are queried anyway.
    """
    file = ledger_file(Path(node.find(_CHUNKS, f"?since={first}") or ""))
    if file is None or not file.settled or file.first != first or file.last is None:
        return None
    return node.offer(f"{_CHUNKS}/{file.name}", file.last)
