"""A joiner of a recovery copies the entries after its snapshot from its old ledger.

That ledger is a real one. It has files from 1, 43, 116 and 168, and snapshots at 42 and 167. Its last signature is
2.183, and unsigned entries follow.
"""

import errno
import os

import pytest

from ccf_operator.ccf.ledger.survey import survey
from ccf_operator.model.txid import TxID
from ccf_operator.stage import recovered_entries
from ccf_operator.stage.history import ledger_directories
from ccf_operator.stage.scan import scan_volume
from ccf_operator.stage.staging import stage
from simulator.ledger import LedgerDirectory
from support.ledgers.volumes import LEDGERS, fingerprints, flip_bit, names, plan, put_ledger, silent, with_snapshots
from support.ledgers.written_service import WrittenService

pytestmark = pytest.mark.component

SERVICE = survey([LEDGERS / "damaged/intact/ledger"]).service_key
ALL_FILES = {"ledger_1", "ledger_43", "ledger_116", "ledger_168"}


def join(volume, until="2.183", generation=2, service=SERVICE, synchronous=True, **other):
    recovered = {"lineage": [0], "service": service, "until": until}
    joiner = plan(generation, "Join", attempt=1, synchronous=synchronous, recovered=recovered, **other)
    assert stage(volume, joiner, silent).outcome == "Staged"
    return volume / f"gen-{generation}/ledger"


def from_snapshot():
    return {"leastSnapshot": 1, "lineage": [0], "service": SERVICE, "joins": SERVICE, "until": "2.183"}


def end_of(volume):
    found = survey(ledger_directories(volume, [2]))
    assert (found.sound, found.problems) == (True, ())
    assert found.last_entry == found.last_signed
    return found.last_signed


def test_joiner_without_a_snapshot_copies_the_ledger_up_to_the_last_signature(tmp_path):
    old = put_ledger(tmp_path, 0, "damaged/intact")
    before = fingerprints(old)

    copies = join(tmp_path)

    assert names(copies) == ALL_FILES
    assert end_of(tmp_path) == TxID(2, 183)
    assert all(path.stat().st_nlink == 1 for path in copies.iterdir())
    assert fingerprints(old) == before


def test_copies_begin_right_after_the_snapshot(tmp_path):
    with_snapshots(tmp_path)
    assert names(join(tmp_path, history=from_snapshot())) == {"ledger_168"}
    assert end_of(tmp_path) == TxID(2, 183)


def test_entries_that_the_winner_lacks_are_not_copied(tmp_path):
    put_ledger(tmp_path, 0, "damaged/intact")
    assert names(join(tmp_path, until="2.115")) == {"ledger_1", "ledger_43"}
    assert end_of(tmp_path) == TxID(2, 115)


def test_joiner_that_lags_copies_what_it_has(tmp_path):
    put_ledger(tmp_path, 0, "damaged/intact")
    join(tmp_path, until="2.500")
    assert end_of(tmp_path) == TxID(2, 183)


@pytest.mark.parametrize("other", [{"until": "3.183"}, {"until": "1.183"}, {"service": "another"}])
def test_ledger_that_may_be_of_another_branch_is_not_copied(tmp_path, other):
    put_ledger(tmp_path, 0, "damaged/intact")
    assert names(join(tmp_path, **other)) == set()


def test_joiner_whose_writes_do_not_wait_for_the_disk_copies_nothing(tmp_path):
    put_ledger(tmp_path, 0, "damaged/intact")
    assert names(join(tmp_path, synchronous=False)) == set()


def test_copies_end_before_damage_that_a_checkpoint_hides(tmp_path):
    old = put_ledger(tmp_path, 0, "damaged/intact")
    stage(tmp_path, plan(1), silent)
    damaged = old / "ledger/ledger_43-115.committed"
    flip_bit(damaged, damaged.stat().st_size // 3)

    join(tmp_path)

    assert 42 <= end_of(tmp_path).seqno < 115


def test_scan_does_not_mistake_the_copies_of_a_damaged_ledger_for_a_complete_one(tmp_path):
    damaged = put_ledger(tmp_path, 0, "damaged/intact") / "ledger/ledger_116-167.committed"
    flip_bit(damaged, damaged.stat().st_size // 3)
    join(tmp_path)

    lineage = scan_volume(tmp_path).annotation.lineage

    assert not stage(tmp_path, plan(3, lineage=lineage), silent).survey.sound


@pytest.mark.parametrize(("has_reached_its_service", "lineage"), [(False, [0]), (True, [2])])
def test_scan_prefers_a_damaged_ledger_to_a_joiner_that_got_only_a_little_further(
    tmp_path, has_reached_its_service, lineage
):
    old = put_ledger(tmp_path, 0, "damaged/intact") / "ledger"
    own, recovered = survey([old]).service_certificate, WrittenService(tmp_path / "winner").service_certificate
    join(tmp_path, until="2.167", serviceCertificate=own if has_reached_its_service else recovered)
    damaged = old / "ledger_116-167.committed"
    flip_bit(damaged, damaged.stat().st_size // 3)

    assert scan_volume(tmp_path).annotation.lineage == lineage


def test_copies_end_at_a_boundary_that_no_entry_dictates(tmp_path):
    service = WrittenService(tmp_path / "gen-0/ledger", chunk_size=1)
    service.create()
    for _ in range(2):
        service.write_transactions(2)
        service.sign()
    service.close()
    assert names(join(tmp_path, until="2.7", service=service.service_key)) == {"ledger_1"}


def test_copies_continue_across_an_earlier_recovery(tmp_path):
    first = WrittenService(tmp_path / "gen-0/ledger")
    first.create()
    first.sign(commit=False)
    first.close()
    second = WrittenService(tmp_path / "gen-0/ledger")
    second.store.secrets = first.store.secrets
    second.recover()
    second.sign()
    second.ledger.complete_recovery()
    second.close()
    assert names(join(tmp_path, until="4.4", service=second.service_key)) == {"ledger_1", "ledger_3"}


def test_every_copy_and_its_directory_are_synced(tmp_path, monkeypatch):
    put_ledger(tmp_path, 0, "damaged/intact")
    synced, fsync = {}, os.fsync

    def record(descriptor):
        found = os.fstat(descriptor)
        synced[found.st_ino] = found.st_size, found.st_mtime_ns
        fsync(descriptor)

    monkeypatch.setattr(os, "fsync", record)
    copies = join(tmp_path)

    assert names(copies) == ALL_FILES
    for found in (path.stat() for path in (copies, *copies.iterdir())):
        assert synced.get(found.st_ino) == (found.st_size, found.st_mtime_ns)


def test_joiner_starts_without_copies_if_one_cannot_be_written(tmp_path, monkeypatch):
    put_ledger(tmp_path, 0, "damaged/intact")
    write = recovered_entries.write_pieces

    def run_out_of_space(pieces, target):
        write(pieces, target)
        if target.name == "ledger_116":
            os.truncate(target, 100)
            raise OSError(errno.ENOSPC, "No space left on device")

    monkeypatch.setattr(recovered_entries, "write_pieces", run_out_of_space)
    assert names(join(tmp_path)) == set()


def test_next_joiner_deletes_the_copies_and_the_snapshot_of_one_that_never_joined(tmp_path):
    with_snapshots(tmp_path)
    earlier = join(tmp_path, history=from_snapshot())

    later = join(tmp_path, generation=3, history=from_snapshot())

    assert names(earlier) == names(earlier.parent / "snapshots") == set()
    assert names(later) == {"ledger_168"}


@pytest.mark.parametrize("file", ["ledger_168", "ledger_184.recovery", "ledger_184"])
def test_ledger_of_an_earlier_joiner_stays_if_it_has_anything_else(tmp_path, file):
    put_ledger(tmp_path, 0, "damaged/intact")
    earlier = join(tmp_path)
    with (earlier / file).open("ab") as written:
        written.write(b"an entry of the new service")
    before = fingerprints(earlier)

    join(tmp_path, generation=3)

    assert fingerprints(earlier) == before


def test_node_that_replays_the_copies_ends_with_the_files_of_the_original(tmp_path):
    old = put_ledger(tmp_path, 0, "damaged/intact") / "ledger"
    copies = join(tmp_path)
    source, node = LedgerDirectory(tmp_path / "reader", [old]), LedgerDirectory(copies)

    node.begin_join(0)
    for seqno in range(1, 168):
        (node.append_signature if seqno in (42, 115, 167) else node.append)(source.read(seqno))
    node.commit(167)
    node.close()

    committed = {name: digest for name, digest in fingerprints(old).items() if name.endswith(".committed")}
    assert committed.items() < fingerprints(copies).items()
