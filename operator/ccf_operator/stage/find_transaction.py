"""Looks for a transaction among the files that a running node has written, to show that its writes reach the volume."""

from __future__ import annotations

import os
import time
from contextlib import suppress
from pathlib import Path

from ccf_operator.ccf.ledger.entries import Damaged, TornTail, read_entries
from ccf_operator.ccf.ledger.files import LedgerFile, named_file
from ccf_operator.contract import layout
from ccf_operator.model.txid import TxID

PAUSES = (0.2, 1.0)
"""Seconds before each further try. CCF can report a commit just before it writes it, and it renames files."""


def has_transaction(volume: Path, generation: int, tx_id: TxID) -> bool:
    """Return whether the node of this generation has written the transaction to the volume. Raises OSError.

    Only the node's own directory counts. Other pods can fill the rest of the volume without the node's runtime.
    """
    ledger = volume / layout.generation(generation) / layout.LEDGER
    for pause in (0.0, *PAUSES):
        time.sleep(pause)
        with suppress(FileNotFoundError):
            files = filter(None, (named_file(ledger, name) for name in os.listdir(ledger)))
            if any(_holds(file, tx_id) for file in files):
                return True
    return False


def _holds(file: LedgerFile, tx_id: TxID) -> bool:
    if not file.first <= tx_id.seqno <= (file.last or tx_id.seqno):
        return False
    with file.path.open("rb") as source, suppress(Damaged, TornTail):
        for item in read_entries(source, os.fstat(source.fileno()).st_size, (), file.first, 0):
            if item.seqno >= tx_id.seqno:  # All entries of a run have the same view.
                return item.view == tx_id.view
    return False
