"""The log of an archive: who may append to it, what readers see, and what compaction and retention delete."""

import hashlib
import os
from contextlib import suppress
from datetime import timedelta

import pytest

from ccf_operator.backup.__main__ import main
from ccf_operator.backup.archive import records
from ccf_operator.backup.archive.claiming import claim
from ccf_operator.backup.archive.log import DELETION_DELAY, Moved
from ccf_operator.backup.archive.log_writer import LogWriter
from ccf_operator.backup.archive.record_listing import record_path
from ccf_operator.backup.archive.records import ArchiveDamaged, Claim, Handover, Record, Segment
from ccf_operator.backup.archive.rules import Outdated, Refused, Superseded
from ccf_operator.backup.opening import open_store
from ccf_operator.backup.pruning import delete_unneeded_files
from ccf_operator.backup.store_errors import StoreFailed
from ccf_operator.contract.archive import parse_report
from ccf_operator.contract.backup_order import Retention
from ccf_operator.contract.backup_report import Failure
from ccf_operator.model.txid import TxID
from model.bucket_model import Bucket, Connection, Upload
from support.backups.archive_logs import close_chunk, failover, order_of, ship
from support.backups.copies import chunk, copy, order, store_in, written_on
from unit.backup.small_s3 import mounted_keys, serving_small_s3

HANDOVER = Handover(service="first", tx_id="2.5", root="root", to_site="west")


@pytest.fixture
def bucket():
    return Bucket()


@pytest.fixture
def connection(bucket):
    return Connection(bucket)


@pytest.fixture
def east(connection):
    log = connection.open_log()
    ship(log, 5)
    connection.requests.clear()
    return log


@pytest.fixture
def west(bucket):
    return Connection(bucket).open_log()


def numbers(bucket):
    return sorted(int(path[8:]) for path in bucket.objects if path[8:].isdigit())


def seqnos(log, after=None):
    return [segment.first_seqno for segment, _ in log.segments(log.refresh_head(), after)]


def compact(log, bucket):
    log.compact()
    bucket.now += timedelta(seconds=DELETION_DELAY)
    for _ in range(3):
        log.compact()


def test_record_of_version_1_keeps_its_stored_form():
    rest = (
        b'{"version":1,"previous":"ab","change":{"kind":"Segment","service":"k","firstSeqno":3,"txId":"2.4"},'
        b'"head":{"number":7,"ownership":{"epoch":2,"owner":{"uid":"u","name":"east"},"isRecovering":false,'
        b'"isLossless":false},"formerOwners":["w"],"attempt":1,"services":["j","k"],"recoveryCount":1,"txId":"2.4",'
        b'"archivedAt":"2026-01-01T00:00:00Z","index":6,"indexedSeqno":2,"start":6,"abandoned":[[1,5]]}}\n\x00\n\xff'
    )
    digest = hashlib.sha256(rest).hexdigest()
    record = records.load(stored := f"{digest}\n".encode() + rest, "7")
    assert (record.body, records.dump(record)) == (b"\x00\n\xff", (digest, stored))


def test_segment_and_idle_poll_each_cost_one_request(east, connection):
    ship(east, 10)
    east.compact()
    east.refresh_head()
    assert connection.requests == {"PUT": 10, "GET": 1}


def test_index_replaces_only_the_segments_that_it_covers(east, west, bucket):
    close_chunk(east, 3)
    east.compact()
    assert numbers(bucket) == [1, 2, 3, 4, 5, 6]
    compact(east, bucket)
    assert numbers(bucket) == [3, 4, 5, 6]
    assert (seqnos(west), west.manifest(west.head).tx_id, west.head.tx_id) == ([4, 5], TxID(2, 3), TxID(2, 5))
    ship(east)
    assert seqnos(west, west.head) == [6]


def test_long_compaction_is_spread_over_several_calls(east, bucket):
    ship(east, 35)
    close_chunk(east, 40)
    compact(east, bucket)
    assert len(numbers(bucket)) > 2
    compact(east, bucket)
    assert numbers(bucket) == [40, 41]


@pytest.mark.parametrize(("since", "kept"), [(6, [6, 7]), (5, [3, 4, 5, 6, 7])])
def test_branch_stays_only_if_a_recovery_lost_its_end(east, bucket, since, kept):
    close_chunk(east, 3)
    close_chunk(east, 8, {"first": 1, "second": since})
    compact(east, bucket)
    assert (numbers(bucket), seqnos(east)) == (kept, [])


@pytest.mark.parametrize(
    "append",
    [
        lambda log: log.append(order_of(), Segment(service="second", first_seqno=10, tx_id="2.10")),
        lambda log: log.append(order_of(), Segment(service="second", first_seqno=8, tx_id="2.10")),
        lambda log: ship(log, service="first"),
        lambda log: close_chunk(log, 9),
        lambda log: close_chunk(log, 7, {"first": 1, "second": 6}),
        lambda log: close_chunk(log, 9, {"unrelated": 1}),
        lambda log: log.settle(order_of(to_site="west"), HANDOVER),
    ],
)
def test_record_that_does_not_continue_the_ledger_is_refused(east, west, append):
    head = close_chunk(east, 8, {"first": 1, "second": 6})
    with pytest.raises(Refused):
        append(east)
    assert west.refresh_head() == head


@pytest.mark.parametrize("fault", Upload)
def test_failover_reports_the_final_end_despite_an_unanswered_upload(east, west, connection, bucket, fault):
    connection.next_uploads = [fault]
    with suppress(StoreFailed):
        ship(east)
    report = claim(failover(), west)
    bucket.deliver()
    assert seqnos(connection.open_log())[-1] == report.tx_id.seqno == (5 if fault is Upload.DELAYED else 6)
    bucket.now += timedelta(seconds=1)  # At the same instant, the repeated record would equal the stored one.
    with pytest.raises(Moved):
        ship(east)
    with pytest.raises(Superseded):
        ship(east)


@pytest.mark.parametrize("fault", Upload)
def test_repeated_claim_appends_one_record(east, connection, bucket, fault):
    connection.next_uploads = [fault]
    claim(failover(), connection.open_log())
    assert claim(failover(), connection.open_log()).result == "Done"
    bucket.deliver()
    assert numbers(bucket)[-1] == 6


def test_failover_is_refused_if_it_has_not_seen_the_owners_claim(east, west):
    claim(order_of(), east)
    report = claim(failover(), west)
    assert (report.result, report.ownership.is_recovering) == ("Superseded", True)
    assert claim(failover(report.ownership.epoch), west).result == "Done"
    assert claim(order_of(service="never archived", attempt=2), east).result == "Superseded"


def test_claim_stops_earlier_archivers_and_handovers_but_not_later_archivers(east):
    claim(order_of(attempt=2), east)
    with pytest.raises(Outdated):
        ship(east, attempt=2)
    with pytest.raises(Outdated):
        east.settle(order_of(to_site="west"), HANDOVER)
    ship(east, attempt=3)
    assert not east.head.ownership.is_recovering


def test_archive_continues_after_a_lost_status_has_lowered_the_attempt_numbers(east):
    claim(order_of(attempt=105), east)
    ship(east, attempt=106)
    ship(east, attempt=101)
    claim(order_of(attempt=101), east)
    assert close_chunk(east, 9, {"first": 1, "second": 8}, service="second", attempt=102).service == "second"


def test_handover_lets_only_the_named_site_claim_the_handed_over_service(east, west):
    claim(order_of(), east)
    assert east.settle(order_of(to_site="west"), HANDOVER) == east.settle(order_of(to_site="west"), HANDOVER)
    for other in (order_of(attempt=2), order_of("north", service=None), order_of("west", service="earlier")):
        assert claim(other, west).result != "Done"
    assert claim(failover(None), west).ownership.is_lossless


@pytest.mark.parametrize(
    ("fields", "result"),
    [({}, "Superseded"), ({"service": "unrelated"}, "Failed"), ({"former_uids": ("uid-of-east",)}, "Done")],
)
def test_other_network_inherits_the_archive_only_with_the_owners_volumes(east, west, fields, result):
    assert claim(order_of("drill", **fields), west).result == result


def test_fencing_does_not_permit_a_claim_on_an_unrelated_archive(east, west):
    assert claim(order_of("drill", service="unrelated", fenced_epoch=0), west).result == "Failed"
    assert claim(order_of("drill", fenced_epoch=0), west).result == "Done"


def test_standby_cannot_claim_an_empty_archive(west, bucket):
    assert (claim(failover(), west).result, bucket.objects) == ("Failed", {})


@pytest.mark.parametrize("change", [Claim(service="first"), Segment(service="first", first_seqno=6, tx_id="2.6")])
def test_recreated_record_misleads_neither_its_writer_nor_a_reader(east, west, connection, bucket, change):
    reader, paused_at = connection.open_log(), bucket.now
    reader.refresh_head()
    claim(failover(), west)
    ship(west, 2, name="west", attempt=2)
    close_chunk(west, 7, name="west", attempt=2)
    compact(west, bucket)
    if isinstance(change, Claim):
        bucket.now = paused_at  # The clock of a paused virtual machine stands still.
    with pytest.raises(Moved):
        east.append(order_of(), change)
    assert numbers(bucket) == [6, 8, 9]
    assert east.head == reader.refresh_head() == west.head


def test_reader_that_compaction_overtakes_reports_no_damage(east, west, bucket):
    head = west.refresh_head()
    close_chunk(east, 5)
    compact(east, bucket)
    with pytest.raises(Moved):
        list(west.segments(head))


@pytest.mark.parametrize("number", [1, 3, 5])
@pytest.mark.parametrize("fault", ["flipped", "truncated", "missing", "foreign", "misplaced"])
def test_bad_record_is_reported(east, west, bucket, fault, number):
    other, path = Bucket(), record_path(number)
    ship(Connection(other).open_log(), 5, name="north")
    content = bucket.objects.pop(path)
    if fault != "missing":
        bucket.objects[path] = {
            "flipped": content[:-1] + b"x",
            "truncated": content[:70],
            "foreign": other.objects[path],
            "misplaced": bucket.objects[record_path(2)],
        }[fault]
    with pytest.raises(ArchiveDamaged, match=path):
        seqnos(west, east.head if (fault, number) == ("missing", 5) else None)


def test_nothing_is_appended_after_a_record_of_a_newer_format(east, bucket):
    rest = b'{"version":2}\n'
    bucket.objects[record_path(6)] = hashlib.sha256(rest).hexdigest().encode() + b"\n" + rest
    report = claim(order_of(), east)
    assert (report.result, "version 2" in report.problem, numbers(bucket)[-1]) == ("Failed", True, 6)


def test_bucket_that_forbids_deletion_needs_few_requests(east, connection, bucket, monkeypatch):
    monkeypatch.setattr("ccf_operator.backup.archive.record_listing.PAGE", 5)
    monkeypatch.setattr("ccf_operator.backup.archive.compaction.PAGE", 5)
    bucket.page_size, digest = 5, ""
    bucket.objects |= dict.fromkeys(map(record_path, range(6, 1002)), b"")
    for number in (1002, 1003):
        record = Record(digest, Claim(), east.head.model_copy(update={"number": number}))
        digest, bucket.objects[record_path(number)] = records.dump(record)

    def refuse(path):
        connection.send("DELETE", path)
        raise StoreFailed(Failure.ACCESS_DENIED, "No.")

    connection.delete, log = refuse, connection.open_log()
    assert log.refresh_head().number == 1003
    close_chunk(log, 5)
    compact(log, bucket)
    assert connection.requests["DELETE"] == 1
    assert connection.requests["LIST"] < 60


@pytest.mark.component
@pytest.mark.parametrize("refusal", [None, (400, "InvalidRequest")], ids=["ignored", "rejected"])
def test_only_a_site_needs_conditional_writes(tmp_path, refusal):
    def run(name):
        text = order_of(name, location=s3.location()).model_dump_json()
        code = main(["claim", "--order", text, f"--store={keys}", f"--termination-log={tmp_path}/report"])
        report = parse_report((tmp_path / "report").read_text())
        return code, report.result, report.tx_id

    with serving_small_s3() as s3:
        keys = mounted_keys(tmp_path)
        s3.refuse = lambda request: refusal if "if-none-match" in request.headers else None
        assert run("east") == (1, "NoConditionalWrites", None)
        ship(LogWriter(open_store(s3.location(), keys)), name=None)
        assert run(None) == (0, "Done", TxID(2, 1))
        assert sorted(s3.objects) == [f"bank/{record_path(1)}", "bank/archive/probe"]


def test_rejected_condition_is_not_dropped_after_the_probe(east, connection, bucket):
    def put(path, content, exclusive):
        if exclusive:
            raise StoreFailed(Failure.REQUEST_REJECTED, "No.")
        bucket.write(path, content, exclusive)

    connection.put = put
    assert (claim(order_of(), east).result, numbers(bucket)[-1]) == ("Failed", 5)


@pytest.mark.parametrize("has_schedule", [True, False])
@pytest.mark.parametrize("is_damaged", [True, False])
def test_old_files_are_deleted_only_if_no_branch_of_the_archive_needs_them(tmp_path, has_schedule, is_damaged):
    store = store_in(tmp_path / "store")
    log = LogWriter(store)
    for seqno, services in ((3, None), (5, None), (8, {"first": 1, "second": 4})):
        store.client.put(f"files/{seqno:064}", b"x")
        os.utime(tmp_path / f"store/files/{seqno:064}", (0, 0))
        close_chunk(log, seqno, services)
    if is_damaged:
        store.client.put(record_path(3), b"damaged")
    with written_on(tmp_path / "volume") as service:
        chunk(service)
    schedule = {"schedule": "daily", "retention": Retention(1, 0)} if has_schedule else {}
    report = copy(tmp_path / "volume", store, order("backup", **schedule))
    assert bool(report.problem if has_schedule else delete_unneeded_files(store)) == is_damaged
    others = store.files().keys() ^ {file.digest for file in store.manifest("backup").files}
    assert sorted(map(int, others)) == ([3, 5, 8] if is_damaged else [5, 8])
