"""Fetching the committed files of a ledger from nodes that serve them (`LedgerChunkRead`).

A node serves only what is in the directory that it writes (source of CCF 7.0, `file_serving_handlers.h`): not the
history before the snapshot that it has started from, and no file that is still open.
"""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import ExitStack, closing
from pathlib import Path

from ccf_operator.ccf.ledger.files import ledger_file
from ccf_operator.contract.layout import HISTORY
from ccf_operator.stage.durable_files import sync_directory
from ccf_operator.stage.history import held_up_to
from ccf_operator.stage.joining import EVIDENCE, PARTIAL, HistoryRequest, remove_what_is_replaced
from ccf_operator.stage.node_files import AMPLE, NodeFiles, NotToBeHad, Offer
from ccf_operator.stage.reading import Reading
from ccf_operator.stage.room import require_room
from ccf_operator.stage.surveying import Say

_CHUNKS = "/node/ledger_chunk"


def fetch_chunks(
    sources: Sequence[str],
    service_certificate: str,
    request: HistoryRequest,
    generation: Path,
    say: Say,
    reading: Reading,
) -> None:
    """Fetch what follows the files in a generation's history, up to the evidence of the snapshot at `request.least`.

    It ends at the first file that none of the `sources` (`host:port`, asked in this order) serves under a certificate
    that this service (PEM) has endorsed, and verifies no file. A file has its name only once it is whole. Raises
    OSError; NoRoom before anything is written, if it will not fit.
    """
    remove_what_is_replaced(generation)
    with ExitStack() as connections:
        nodes = {
            source: connections.enter_context(closing(NodeFiles(source, AMPLE, service_certificate)))
            for source in sources
        }
        offers = _offers(list(nodes.values()), held_up_to(generation / HISTORY), request.evidence, say)
        size = sum(offer.size for offer in offers)
        require_room(generation, size)
        reading.expect(size)
        for node in nodes.values():
            node.close()  # its turn may come later than it keeps an idle connection
        for offer in offers:
            directory = generation / (HISTORY if offer.seqno <= request.least else EVIDENCE)
            partial = directory / (offer.name + PARTIAL)
            try:
                nodes[offer.source].download(offer, partial, reading)
                partial.replace(directory / offer.name)
            except NotToBeHad as error:
                say("not-fetched", file=offer.name, source=offer.source, error=str(error))
                break
            finally:
                partial.unlink(missing_ok=True)
            say("fetched", file=offer.name, source=offer.source)
    sync_directory(generation / HISTORY)


def _offers(nodes: list[NodeFiles], after: int, up_to: int, say: Say) -> list[Offer]:
    """Files of which each begins where the one before it ends; a node that does not answer is not asked again."""
    offers: list[Offer] = []
    while after < up_to:
        for node in list(nodes):
            try:
                offer = _beginning_at(node, after + 1)
            except NotToBeHad as error:
                say("not-answered", error=f"{node.source}: {error}")
                nodes.remove(node)
                continue
            if offer is not None:
                break
        else:
            say("not-served", seqno=after + 1)
            break
        offers.append(offer)
        after = offer.seqno
    return offers


def _beginning_at(node: NodeFiles, first: int) -> Offer | None:
    """Its redirect to another node is not followed: that may be gone, and those that are not are asked anyway."""
    file = ledger_file(Path(node.find(_CHUNKS, f"?since={first}") or ""))
    if file is None or not file.settled or file.first != first or file.last is None:
        return None
    return node.offer(f"{_CHUNKS}/{file.path.name}", file.last)
