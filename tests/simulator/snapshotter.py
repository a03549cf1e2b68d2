"""Decides when a primary takes snapshots, and commits them (CCF facts §5, §14.3)."""

import json
from hashlib import sha256
from pathlib import Path

from simulator import files, receipts, snapshots
from simulator.config import Config
from simulator.gov_tables import SINGLETON, read_json
from simulator.kv import Writes
from simulator.replica import Replica
from simulator.versions import Behaviour


class Snapshotter:
    """Tracks a primary's unfinished snapshots.

    A snapshot is taken at a signature, proven by an evidence transaction, and complete when that transaction commits. A
    node that loses leadership abandons its unfinished snapshots. Their files keep no suffix, and are never used.
    """

    def __init__(self, config: Config, replica: Replica, now: float) -> None:
        """Times are seconds of any monotonic clock."""
        self._config = config
        self._replica = replica
        self._asked = False
        self._taken_at = now
        self._taken: dict[int, bytes] = {}
        self._proven: dict[int, Path] = {}

    def ask(self) -> None:
        """Request a snapshot at the next signature."""
        self._asked = True

    def is_due(self, seqno: int, now: float) -> bool:
        """Return whether to take a snapshot after the signature at `seqno`. If so, the ledger chunk ends there."""
        last = read_json(self._replica.store.begin(), snapshots.SNAPSHOT_EVIDENCE) or {"version": 0}
        since = seqno - max(last["version"], *self._taken, 0)
        interval = self._config.snapshot_interval
        late = 0 < interval <= now - self._taken_at and since > self._config.snapshot_min_tx_count
        return self._asked or late or since >= self._config.snapshot_tx_count

    def take(self, now: float) -> None:
        """Capture the current state. Call this right after a signature."""
        self._asked = False
        self._taken_at = now
        store = self._replica.store
        self._taken[store.current.seqno] = snapshots.serialise(store, self._replica.secrets_history)

    def forget(self) -> None:
        self._taken.clear()
        self._proven.clear()

    def pop_committed_states(self, committed: int) -> dict[int, bytes]:
        """Remove and return the captured states that are committed, by seqno. Each needs an evidence transaction."""
        found = {seqno: state for seqno, state in self._taken.items() if seqno <= committed}
        for seqno in found:
            del self._taken[seqno]
        return found

    def write(self, seqno: int, evidence: int, state: bytes) -> None:
        """Write the file for a state whose digest is in the transaction at `evidence`."""
        path = self._proven[evidence] = self._config.snapshots_directory / f"snapshot_{seqno}_{evidence}"
        with files.replaced(path, self._config.file_mode) as file:
            file.write(state)

    def complete(self, committed: int) -> None:
        """Add the receipt and the suffix to each snapshot whose evidence transaction is committed."""
        store, ledger = self._replica.store, self._replica.ledger
        for evidence in [one for one in self._proven if one < committed]:
            path = self._proven.pop(evidence)
            if self._config.build.has(Behaviour.COSE_SNAPSHOT_RECEIPTS):
                receipt = receipts.cose_receipt(store, ledger, evidence)
                assert receipt is not None
            else:
                receipt = json.dumps(receipts.receipt(store, ledger, evidence)).encode()
            with path.open("ab") as file:
                file.write(receipt)
            path.rename(path.with_name(f"{path.name}.committed"))


def evidence(seqno: int, state: bytes) -> tuple[Writes, bytes]:
    """Return the writes of a snapshot's evidence transaction, and the digest that its receipt shows."""
    digest = sha256(state)
    row = json.dumps({"hash": digest.hexdigest(), "version": seqno}, separators=(",", ":")).encode()
    return {snapshots.SNAPSHOT_EVIDENCE: {SINGLETON: row}}, digest.digest()
