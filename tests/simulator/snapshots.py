"""Snapshot files, which hold the state after a signature and a receipt that proves it (CCF facts §5, §14.2).

A file is named `snapshot_<S>_<E>.committed`. Like a ledger entry, it starts with a header that gives the size. The
state at S follows, and then the receipt for the transaction at E, which holds the digest of all preceding bytes. The
encoding of the state is specific to the simulator.
"""

import asyncio
import base64
import json
import logging
import re
import struct
from collections.abc import Callable, Iterable
from contextlib import suppress
from dataclasses import dataclass
from hashlib import sha256
from pathlib import Path
from typing import Any

from simulator import receipts
from simulator.exits import NodeExit, unreadable_file
from simulator.kv import Store, TxID
from simulator.ledger_crypto import open_sealed, seal
from simulator.ledger_format import (
    DIGEST_SIZE,
    ENTRY_HEADER_SIZE,
    FORMAT_VERSION,
    PUBLIC_PREFIX,
    MalformedEntry,
    entry_size,
)
from simulator.receipts import NodeReceipt, Receipt
from simulator.shares import EncryptedSecretsHistory
from simulator.versions import Behaviour, Build

log = logging.getLogger(__name__)

SNAPSHOT_EVIDENCE = "public:ccf.internal.snapshot_evidence"
BAD_SNAPSHOT = 1
"""Exit code of a node that is given a snapshot it cannot start from."""

_COMMITTED = re.compile(r"snapshot_(\d+)_(\d+)\.committed")

Row = tuple[str, str, int, str]
"""The table, the key in base64, the seqno of the last write, and the value in base64."""


class UnprovenSnapshot(Exception):
    """The snapshot's receipt does not verify, or belongs to the wrong service."""


class BrokenSnapshot(UnprovenSnapshot):
    """The snapshot cannot be parsed."""


Accepts = Callable[[Receipt, int], bool]
"""Takes a receipt and the seqno of its snapshot, and returns whether the receipt belongs to the right service."""


def accept_any_receipt(_receipt: Receipt, _seqno: int) -> bool:
    return True


@dataclass(frozen=True)
class Snapshot:
    """The state after the signature at `txid`. `private` is encrypted with the ledger secret for that seqno."""

    txid: TxID
    views: tuple[TxID, ...]
    leaves: tuple[bytes, ...]
    secrets_history: tuple[tuple[int, dict[str, Any]], ...]
    public: tuple[Row, ...]
    private: tuple[bytes, bytes]
    """Tag and ciphertext."""
    receipt: Receipt

    def load_public(self, store: Store, history: EncryptedSecretsHistory) -> None:
        """Load the public state into a new store. Private tables stay empty until `load_private`."""
        store.begin_at(self.txid, self.views, self.leaves)
        _put(store, self.public)
        history.restore(self.secrets_history)

    def load_private(self, store: Store) -> None:
        """Add the private tables. The store must already have the secret. Raises DecryptionFailed or LookupError."""
        key = store.secrets.key_for(self.txid.seqno)
        if key is None:
            raise LookupError(f"no ledger secret for {self.txid}")
        tag, cipher = self.private
        _put(store, json.loads(open_sealed(key, _iv(self.txid), tag, cipher, b"")))


def serialise(store: Store, history: EncryptedSecretsHistory) -> bytes:
    """Serialise the current state, without a receipt. Call this right after a signature."""
    rows = [(name, _text(key), seqno, _text(value)) for name, key, seqno, value in store.rows()]
    key = store.secrets.key_for(store.current.seqno)
    assert key is not None
    private = json.dumps([row for row in rows if not row[0].startswith(PUBLIC_PREFIX)]).encode()
    tag, cipher = seal(key, _iv(store.current), private, b"")
    leaves = b"".join(store.tree.leaf(seqno) for seqno in range(1, store.tree.size))
    body = json.dumps(
        {
            "txid": str(store.current),
            "views": [str(start) for start in store.view_starts],
            "leaves": _text(leaves),
            "secrets_history": history.items(),
            "public": [row for row in rows if row[0].startswith(PUBLIC_PREFIX)],
            "private": [_text(tag), _text(cipher)],
        }
    ).encode()
    return bytes((FORMAT_VERSION, 0)) + len(body).to_bytes(ENTRY_HEADER_SIZE - 2, "little") + body


def committed(directory: Path) -> list[tuple[int, Path]]:
    """Return (seqno, path) for each committed, non-empty snapshot in a directory."""
    paths = directory.iterdir() if directory.is_dir() else ()
    return [(int(name[1]), it) for it in paths if (name := _COMMITTED.fullmatch(it.name)) and it.stat().st_size]


async def delete_oldest(directory: Path, limit: int, interval: float) -> None:
    """Keep deleting all but the newest snapshots, by name and without verifying any."""
    while True:
        with suppress(OSError):
            for _, path in sorted(committed(directory))[:-limit]:
                path.unlink()
        await asyncio.sleep(interval)


def newest(
    directories: Iterable[Path], build: Build, accepts: Accepts = accept_any_receipt, *, renames_in: Path | None = None
) -> Snapshot | None:
    """Return the usable snapshot with the highest seqno, if there is one.

    Raises NodeExit if a newer snapshot is unusable and this build does not fall back to an older one. An unusable
    snapshot in the directory `renames_in` gets the suffix `.ignored`.
    """
    found = [one for directory in directories for one in committed(directory)]
    for seqno, path in sorted(found, reverse=True):
        try:
            return read(path.read_bytes(), path.name, build, accepts)
        except OSError as error:
            raise unreadable_file(build, path) from error
        except UnprovenSnapshot as error:
            broken = isinstance(error, BrokenSnapshot)
            if not build.has(Behaviour.SKIPS_BROKEN_SNAPSHOTS if broken else Behaviour.SKIPS_UNPROVEN_SNAPSHOTS):
                raise NodeExit(BAD_SNAPSHOT, str(error)) from error
            log.error("Snapshot at %d cannot be used: %s. Looking for an older snapshot", seqno, error)
            if path.parent == renames_in:
                path.rename(f"{path}.ignored")
    return None


def read(data: bytes, name: str, build: Build, accepts: Accepts = accept_any_receipt) -> Snapshot:
    """Parse and verify the content of a snapshot file. Raises UnprovenSnapshot or BrokenSnapshot."""
    receipt = verify(data, name, build, accepts)
    return _parse(data[ENTRY_HEADER_SIZE : entry_size(data)], receipt)


def verify(data: bytes, name: str, build: Build, accepts: Accepts = accept_any_receipt) -> Receipt:
    """Return the receipt that proves a snapshot, which may be a real node's. Raises like `read`."""
    try:
        size = entry_size(data)
        receipt = receipts.read(data[size:])
        seqno = int(name.split("_")[1])
    except (ValueError, KeyError, IndexError, TypeError, MalformedEntry) as error:
        raise BrokenSnapshot(f"Error while reading snapshot {name}: {error}") from error
    if isinstance(receipt, NodeReceipt) and build.has(Behaviour.ONLY_COSE_SNAPSHOT_RECEIPTS):
        raise UnprovenSnapshot("Snapshot receipt is not a COSE_Sign1 receipt")
    digest = sha256(data[:size]).hexdigest()
    if digest != receipt.claims:
        raise UnprovenSnapshot(f"Snapshot digest ({digest}) does not match receipt claim ({receipt.claims})")
    if not accepts(receipt, seqno):
        raise UnprovenSnapshot("Previous service identity does not endorse the node identity that signed the snapshot")
    return receipt


def _parse(body: bytes, receipt: Receipt) -> Snapshot:
    state = json.loads(body)
    leaves = base64.b64decode(state["leaves"])
    tag, cipher = state["private"]
    return Snapshot(
        TxID.parse(state["txid"]),
        tuple(TxID.parse(start) for start in state["views"]),
        tuple(leaves[at : at + DIGEST_SIZE] for at in range(0, len(leaves), DIGEST_SIZE)),
        tuple((seqno, value) for seqno, value in state["secrets_history"]),
        tuple((name, key, seqno, value) for name, key, seqno, value in state["public"]),
        (base64.b64decode(tag), base64.b64decode(cipher)),
        receipt,
    )


def _put(store: Store, rows: Iterable[Row]) -> None:
    for name, key, seqno, value in rows:
        store.put_row(name, base64.b64decode(key), seqno, base64.b64decode(value))


def _iv(txid: TxID) -> bytes:
    """Return the snapshot's IV. The top bit of the view is set, so that it differs from the entry's IV."""
    return struct.pack("<QI", txid.seqno, txid.view | 1 << 31)


def _text(data: bytes) -> str:
    return base64.b64encode(data).decode()
