"""A joiner's committed files are from a branch that the recovery dropped, although they end before the winner's ledger.

The joiner's old node wrote them in view 2. The winner became the primary of view 3 without them. The old node then
committed them as the primary of view 4, and a power cut can erase every entry of that view.
"""

import os
import shutil
from contextlib import closing

import pytest

from ccf_operator.stage.staging import stage
from simulator import receipts
from simulator.shares import EncryptedSecretsHistory
from simulator.snapshots import serialise
from simulator.snapshotter import evidence
from support.ledgers.transfers import VolumeTransfer
from support.ledgers.volumes import fingerprints, plan, silent
from support.ledgers.written_service import WrittenService

pytestmark = pytest.mark.component


def write_branch(service, generation, transactions):
    """Write transactions and a snapshot after them, and return the snapshot's seqno."""
    service.write_transactions(transactions)
    service.sign(end_chunk=True)
    seqno = service.store.current.seqno
    state = serialise(service.store, EncryptedSecretsHistory())
    writes, digest = evidence(seqno, state)
    entry = service.store.prepare(writes, service.view, claims=digest)
    service.store.apply(entry.raw)
    service.ledger.append(entry.raw)
    service.sign()
    receipt = receipts.cose_receipt(service.store, service.ledger, seqno + 1)
    (generation / "snapshots").mkdir()
    (generation / f"snapshots/snapshot_{seqno}_{seqno + 1}.committed").write_bytes(state + receipt)
    return seqno


@pytest.mark.parametrize("later_view", ["intact", "erased"])
def test_joiner_replaces_the_committed_files_of_a_dropped_branch(tmp_path, later_view):
    own, winner = tmp_path / "own/gen-0", tmp_path / "winner/gen-0"
    with closing(WrittenService(own / "ledger")) as service:
        service.create()
        service.open()
        service.sign(end_chunk=True)
        shutil.copytree(own, winner)
        tail = own / f"ledger/ledger_{write_branch(service, own, transactions=3) + 1}"
        synced_size = tail.stat().st_size
        service.view = 4
        service.sign()
    if later_view == "erased":
        os.truncate(tail, synced_size)
    with closing(WrittenService(winner / "ledger")) as rival:
        rival.store.secrets = service.store.secrets
        for seqno in range(1, rival.ledger.last + 1):
            rival.store.apply(rival.ledger.read(seqno))
        rival.signer, rival.view = service.signer, 3
        snapshot = write_branch(rival, winner, transactions=10)

    key, until = service.service_key, str(rival.store.current)
    history = {"leastSnapshot": 1, "lineage": [0], "service": key, "joins": key, "until": until}
    report = stage(own.parent, plan(1, "Join", attempt=1, history=history), silent, None, VolumeTransfer(winner.parent))

    committed = {name: digest for name, digest in fingerprints(winner / "ledger").items() if "committed" in name}
    assert fingerprints(own.parent / "gen-1/history") == committed
    assert report.snapshot == snapshot
