"""Builds a volume with two generations: a service's ledger, and the ledger that a later node wrote."""

import shutil
from collections.abc import Collection
from pathlib import Path

from simulator.kv import Store
from simulator.ledger import MEGABYTE, LedgerDirectory
from support.ledgers.written_service import WrittenService

SIGNED = (8, 19, 30, 34)


class Volume:
    """`old` holds a service in the files 1-8, 9-19 and 20-30, and the open file 31. A later node writes `new`."""

    def __init__(self, root: Path, ends: Collection[int] = SIGNED[:-1], chunk_size: int = MEGABYTE) -> None:
        self.root, self.old, self.new = root, root / "old", root / "new"
        self.service = WrittenService(self.old, chunk_size=chunk_size)
        self.service.create()
        self.service.service_status("Open")
        for last in SIGNED:
            self.service.write_transactions(last - self.service.store.current.seqno - 1)
            self.service.sign(end_chunk=last in ends)

    def recover(self, after: int, *, closed: bool, up_to: int = 0) -> None:
        """Recover from only the committed files that end at or before `after`, and open the new service."""
        chosen = self.root / "chosen"
        chosen.mkdir()
        for path in self.old.glob("*.committed"):
            if int(path.name.removesuffix(".committed").partition("-")[2]) <= after:
                shutil.copy(path, chosen)
        service = WrittenService(self.new, [chosen])
        service.store = Store(self.service.store.secrets)
        service.recover()
        service.service_status("Open")
        service.write_transactions(max(3, up_to - after - 3))
        service.sign(end_chunk=closed)
        service.ledger.complete_recovery()
        service.close()

    def join(self, after: int, up_to: int, chunk_size: int = MEGABYTE) -> None:
        """Write the ledger of a joiner that starts from a snapshot at `after`, and receives the entries to `up_to`."""
        ledger = LedgerDirectory(self.new, chunk_size=chunk_size)
        ledger.begin_join(after)
        for seqno in range(after + 1, up_to + 1):
            entry = self.service.ledger.read(seqno)
            (ledger.append_signature if seqno in SIGNED else ledger.append)(entry)
        ledger.commit(max((seqno for seqno in SIGNED if seqno <= up_to), default=0))
        ledger.close()
