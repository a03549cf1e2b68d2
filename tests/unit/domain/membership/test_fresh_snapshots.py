"""In an open service, the operator requests a snapshot for each joiner, one at a time."""

import json

import pytest

from ccf_operator.api.node_status import Backfill, Command, LedgerHistory
from ccf_operator.api.operator_member_status import OperatorMemberStatus, ProposedSnapshot
from ccf_operator.api.service_status import HighWaterMark
from ccf_operator.api.volume_status import LedgerCheck, ScrubFailure
from ccf_operator.domain.governance.snapshots import is_snapshot_due, is_snapshot_wanted, snapshot_request
from ccf_operator.domain.membership.backfill import updated_backfill
from ccf_operator.domain.membership.ledger_history import history_for_joiner
from ccf_operator.domain.observation import ContainerView, Terminated
from support.domain.given import (
    OLD,
    START,
    at,
    attempt,
    configuration,
    context,
    observation,
    pod,
    quorum,
    record,
    service,
    spec,
    status,
    view,
    volume,
)

MIB = 1 << 20
SIX, SEVEN = "ccf-6.0.28", "ccf-7.0.34"


def running(*others, version=SEVEN, committed=50, check=None, **fields):
    nodes = [record(name, ccf_version=version, joined_at=START) for name in "abc"]
    return status(
        *nodes,
        *others,
        volumes=[volume("v-a"), volume("v-b", check=check), volume("v-c")],
        configuration=configuration(*"abc"),
        high_water_mark=HighWaterMark(tx_id=f"2.{committed}", service=OLD, seen_at=START),
        **fields,
    )


def observed(of, after=100, **fields):
    return context(of, after=after, answers=quorum(*"abc", commit=str(of.high_water_mark.tx_id)), **fields)


def fresh_seqno(of, **fields):
    ctx = observed(of, **fields)
    planned = history_for_joiner(ctx, volume("v-j"), of.node("a"), ctx.spec)
    return planned.fresh_snapshot if planned is not None else None


def joiner(seqno, **fields):
    return record("j", command=Command.JOIN, history=LedgerHistory(fresh_snapshot=seqno), **fields)


def requested(seconds, committed):
    return ProposedSnapshot(at=at(seconds), committed=f"2.{committed}")


def test_joiner_of_a_young_unmeasured_ledger_waits_for_a_snapshot_after_the_last_commit():
    assert fresh_seqno(running()) == 51


def test_no_snapshot_is_planned_during_a_recovery_or_before_the_opening():
    assert fresh_seqno(running(attempt=attempt())) is None
    assert fresh_seqno(running(service=service(opened_at=None))) is None


def test_no_snapshot_is_planned_with_read_write_once_pod():
    assert fresh_seqno(running(), spec=spec(storage={"accessMode": "ReadWriteOncePod"})) is None


@pytest.mark.parametrize(("failure", "expected"), [(None, None), (ScrubFailure.DISK_ERROR, 51)])
def test_no_snapshot_is_planned_if_later_joiners_might_get_no_sender(failure, expected):
    check = LedgerCheck(at=START, generation=0, problem="its pod did not start", failure=failure)
    assert fresh_seqno(running(check=check)) == expected


@pytest.mark.parametrize(
    ("found", "expected"),
    [
        pytest.param({"free_bytes": 400 * MIB, "snapshot_bytes": 100 * MIB}, 51, id="room for four"),
        pytest.param({"free_bytes": 399 * MIB, "snapshot_bytes": 100 * MIB}, None, id="less"),
        pytest.param({"free_bytes": 39 * MIB}, None, id="the state may be as large as the ledger"),
        pytest.param({"free_bytes": 70 * MIB, "committed": "2.10"}, None, id="the ledger has grown since"),
    ],
)
def test_snapshot_is_planned_only_with_room_on_every_volume(found, expected):
    check = LedgerCheck(**{"at": START, "generation": 0, "committed": "2.50", "ledger_bytes": 10 * MIB, **found})
    assert fresh_seqno(running(check=check)) == expected


@pytest.mark.parametrize(
    ("requested_at", "has_joined", "expected"),
    [
        pytest.param(71, False, 41, id="it may still be written"),
        pytest.param(71, True, 51, id="its joiner has joined"),
        pytest.param(70, False, 51, id="it is old"),
    ],
)
def test_joiner_shares_a_snapshot_that_is_being_written(requested_at, has_joined, expected):
    earlier = joiner(41, joined_at=at(80) if has_joined else None)
    assert fresh_seqno(running(earlier, requested_snapshot=requested(requested_at, 40))) == expected


@pytest.mark.parametrize("has_member", [True, False])
@pytest.mark.parametrize(("last", "is_requested"), [(None, True), (40, True), (50, False)])
def test_snapshot_for_a_joiner_is_requested_once_and_without_a_proposal(has_member, last, is_requested):
    member = OperatorMemberStatus(usable=True) if has_member else None
    ctx = observed(running(joiner(51), operator_member=member, requested_snapshot=last and requested(60, last)))
    assert (snapshot_request(ctx, view(ctx)) is not None) is is_requested
    assert not is_snapshot_due(ctx, "a")


@pytest.mark.parametrize(("after", "is_due"), [(3600, False), (3620, True)])
def test_timed_snapshot_waits_while_that_of_a_joiner_is_written(after, is_due):
    of = running(joiner(51), operator_member=OperatorMemberStatus(usable=True), requested_snapshot=requested(3590, 50))
    assert is_snapshot_due(observed(of, after, spec=spec(snapshots={"timeInterval": "1h"})), "a") is is_due


@pytest.mark.parametrize(
    ("has_member", "committed", "expected"), [(True, 10_000, 10_001), (True, 50, None), (False, 10_000, None)]
)
def test_primary_without_requests_gets_a_proposal_only_for_a_long_ledger(has_member, committed, expected):
    member = OperatorMemberStatus(usable=has_member)
    assert fresh_seqno(running(version=SIX, committed=committed, operator_member=member)) == expected
    ctx = observed(running(joiner(expected), version=SIX, committed=committed, operator_member=member))
    assert is_snapshot_due(ctx, "a") is is_snapshot_wanted(ctx) is (expected is not None)


@pytest.mark.parametrize(("snapshot", "size", "is_needed"), [(60, 900, False), (60, 0, True), (None, 0, True)])
def test_backfill_is_dropped_if_the_joiner_has_staged_the_whole_ledger(snapshot, size, is_needed):
    report = {"version": 1, "outcome": "Staged", "snapshot": snapshot, "room": {"freeBytes": 9, "ledgerBytes": size}}
    staged = pod("j", stage=ContainerView(terminated=Terminated(0, "Completed", message=json.dumps(report))))
    node = joiner(51, backfill=Backfill())
    assert (updated_backfill(observation(running(node), pods={"j": staged}), node) is not None) is is_needed
