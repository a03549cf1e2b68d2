from typing import Any

import pytest

from ccf_operator.api.node_status import Command
from ccf_operator.api.operator_member_status import OperatorMemberStatus, ProposedSnapshot
from ccf_operator.api.rollout_status import Revision, RolloutPhase, RolloutStatus
from ccf_operator.api.service_status import HighWaterMark
from ccf_operator.api.site_status import SiteStatus
from ccf_operator.api.status import NetworkStatus
from ccf_operator.api.volume_status import LedgerCheck
from ccf_operator.ccf.governance.actions import trigger_snapshot
from ccf_operator.ccf.governance.state import GovernanceState, ProposalState
from ccf_operator.domain.decide import decide
from ccf_operator.domain.effects import CreateSnapshot
from ccf_operator.domain.governance.snapshots import is_snapshot_due, is_snapshot_wanted, snapshot_request
from ccf_operator.domain.nodes.new_records import new_node, new_volume
from support.domain.given import (
    OLD,
    START,
    at,
    configuration,
    context,
    observation,
    pod,
    quorum,
    record,
    spec,
    status,
    view,
    volume,
)

HOUR = 3600


@pytest.mark.parametrize(
    ("last", "committed", "after", "due"),
    [
        (None, 5, HOUR - 1, False),
        (None, 5, HOUR, True),
        ((60, 100), 120, HOUR + 59, False),
        ((60, 100), 119, HOUR + 60, False),
        ((60, 100), 120, HOUR + 60, True),
        ((-10, 100), 500, 60, False),
    ],
    ids=["young", "the first", "not yet", "next to nothing was written", "it is time", "of the service before"],
)
def test_snapshot_is_due_after_the_interval_if_enough_transactions_committed(
    last: tuple[int, int] | None, committed: int, after: int, due: bool
) -> None:
    own = OperatorMemberStatus(usable=True)
    own.snapshot = ProposedSnapshot(at=at(last[0]), committed=f"2.{last[1]}") if last is not None else None
    mark = HighWaterMark(tx_id=f"2.{committed}", service=OLD, seen_at=START)
    of = status(operator_member=own, high_water_mark=mark)
    assert is_snapshot_due(context(of, after=after, spec=spec(snapshots={"timeInterval": "1h"})), "a") is due
    assert not is_snapshot_due(context(of, after=after), "a"), "the spec sets no time"


@pytest.mark.parametrize(("own", "due"), [(None, True), (2 * HOUR, True), (HOUR, False), (HOUR // 2, False)])
def test_snapshot_is_not_due_if_the_primary_has_a_short_enough_interval(own: int | None, due: bool) -> None:
    leader = record("a", snapshot_interval_ms=own * 1000 if own is not None else None)
    mark = HighWaterMark(tx_id="2.500", service=OLD, seen_at=START)
    of = status(leader, operator_member=OperatorMemberStatus(usable=True), high_water_mark=mark)
    assert is_snapshot_due(context(of, after=HOUR, spec=spec(snapshots={"timeInterval": "1h"})), "a") is due


@pytest.mark.parametrize(("version", "own"), [("6.0.28", None), ("7.0.0-dev5", None), ("7.0.0", 3600000)])
def test_node_gets_the_snapshot_interval_only_if_its_version_supports_it(version: str, own: int | None) -> None:
    ctx = context(status(), spec=spec(snapshots={"timeInterval": "1h"}, ccfVersion=version))
    assert new_node(ctx, new_volume(ctx), Command.START, ctx.node_spec).snapshot_interval_ms == own


@pytest.mark.parametrize(
    ("proposed_at", "committed", "due"),
    [(None, 100, True), (99, 100, True), (None, 99, False), (100, 500, False)],
    ids=["none so far", "one before it", "the mark is behind", "once"],
)
def test_one_snapshot_is_due_when_a_backup_waits_for_a_committed_transaction(
    proposed_at: int | None, committed: int, due: bool
) -> None:
    own = OperatorMemberStatus(usable=True)
    own.snapshot = ProposedSnapshot(at=at(1), committed=f"2.{proposed_at}") if proposed_at is not None else None
    of = status(operator_member=own, high_water_mark=HighWaterMark(tx_id=f"2.{committed}", service=OLD, seen_at=START))
    copier = pod("backup-1", labels={"ccf.dev/role": "copier", "ccf.dev/awaited-seqno": "100"})
    copying = context(of, pods={copier.name: copier})
    assert is_snapshot_due(copying, "a") is due
    assert is_snapshot_wanted(copying)
    assert not is_snapshot_wanted(context(of)), "the backup is over"


@pytest.mark.parametrize(
    ("runs", "phase", "proposed_after", "found", "due"),
    [
        pytest.param("6.0.28", RolloutPhase.WAITING, None, {}, True, id="none so far"),
        pytest.param("6.0.28", RolloutPhase.WAITING, 66, {}, False, id="scrubbing has yet to find it"),
        pytest.param("6.0.28", RolloutPhase.WAITING, 61, {}, True, id="the proposal was dropped"),
        pytest.param("6.0.28", RolloutPhase.WAITING, 61, {"unproven_snapshots": [23]}, True, id="its file is open"),
        pytest.param("6.0.28", RolloutPhase.WAITING, 61, {"unproven_snapshots": [23, 9, 5]}, False, id="in vain"),
        pytest.param("6.0.28", RolloutPhase.WAITING, 61, {"problem": "no pod"}, False, id="nothing was read"),
        pytest.param("6.0.28", RolloutPhase.PAUSED, None, {}, False, id="paused"),
        pytest.param("6.0.20", RolloutPhase.WAITING, None, {}, False, id="none of that version would do"),
    ],
)
def test_snapshot_is_due_for_an_upgrade_to_7_0_even_with_a_short_ledger(
    runs: str, phase: RolloutPhase, proposed_after: int | None, found: dict[str, Any], due: bool
) -> None:
    """The rollout began at second 60, and the primary's volume was scrubbed at second 65."""
    last = ProposedSnapshot(at=at(proposed_after), committed="2.20") if proposed_after is not None else None
    old, new = Revision(image="old"), Revision(image="new")
    of = status(
        record("a", image=old.image, ccf_version=runs),
        volumes=[volume("v-a", check=LedgerCheck(at=at(65), generation=0, **found))],
        operator_member=OperatorMemberStatus(usable=True, snapshot=last),
        high_water_mark=HighWaterMark(tx_id="2.30", service=OLD, seen_at=START),
        rollout=RolloutStatus(previous=old, to=new, total=3, phase=phase, started_at=at(60)),
    )
    upgrading = context(of, after=70, spec=spec(image=new.image, ccfVersion="7.0.22"))
    assert is_snapshot_due(upgrading, "a") is due
    assert is_snapshot_wanted(upgrading) or not due, "else it is withdrawn at once"


def snapshot_requests(of: NetworkStatus, after: float, commit: str = "2.20") -> tuple[int, NetworkStatus]:
    """Return the number of snapshots that a reconcile requests from the primary, and the next status."""
    wanted = spec(snapshots={"timeInterval": "1h"})
    plan = decide(observation(of, after=after, spec=wanted, answers=quorum(*"abc", commit=commit)))
    return sum(isinstance(effect, CreateSnapshot) for effect in plan.effects), plan.status


def running(version: str, own: int | None = None) -> NetworkStatus:
    nodes = [record(name, ccf_version=version, snapshot_interval_ms=own) for name in "abc"]
    return status(*nodes, configuration=configuration(*"abc"))


def test_snapshot_is_requested_from_the_primary_once_per_interval_with_new_writes() -> None:
    assert snapshot_requests(running("ccf-7.0.22"), HOUR - 1)[0] == 0
    count, after = snapshot_requests(running("ccf-7.0.22"), HOUR)
    assert count == 1
    assert snapshot_requests(after, HOUR + 1)[0] == 0
    assert snapshot_requests(after, 9 * HOUR)[0] == 0, "nothing was written"
    assert snapshot_requests(after, 2 * HOUR - 1, "2.500")[0] == 0
    assert snapshot_requests(after, 2 * HOUR, "2.500")[0] == 1


@pytest.mark.parametrize(("version", "own"), [("ccf-6.0.28", None), ("ccf-7.0.22", HOUR * 1000)])
def test_snapshot_is_not_requested_if_the_primary_lacks_support_or_has_its_own_timer(
    version: str, own: int | None
) -> None:
    assert snapshot_requests(running(version, own), HOUR)[0] == 0


MIB = 1 << 20


def measured(committed: int, **found: Any) -> NetworkStatus:
    """Return a status with 1,000 scrubbed entries of 1 MiB each, and a small snapshot at entry 990."""
    usual = {"up_to": "2.1000", "ledger_bytes": 1000 * MIB, "newest_snapshot": 990, "snapshot_bytes": MIB}
    fields = {**usual, "free_bytes": 10**6 * MIB, **found}
    check = LedgerCheck(at=START, generation=0, committed=fields["up_to"], **fields)
    of = running("ccf-7.0.22")
    of.volumes = [volume(f"v-{name}", check=check) for name in "abc"]
    of.high_water_mark = HighWaterMark(tx_id=f"2.{committed}", service=OLD, seen_at=START)
    return of


@pytest.mark.parametrize(
    ("found", "proposed", "committed", "due"),
    [
        pytest.param({}, None, 1053, False, id="less than 64 MiB"),
        pytest.param({}, None, 1054, True, id="64 MiB"),
        pytest.param({}, 1054, 1117, False, id="less since the last proposed"),
        pytest.param({}, 1054, 1118, True, id="as much again"),
        pytest.param({}, 1118, 2000, False, id="scrubbing has yet to measure those"),
        pytest.param({"newest_snapshot": None, "snapshot_bytes": None}, None, 1000, True, id="there is none"),
        pytest.param({"ledger_bytes": 2000 * MIB}, None, 1021, False, id="less than 64 MiB of a larger ledger"),
        pytest.param({"ledger_bytes": 2000 * MIB}, None, 1022, True, id="64 MiB of a larger ledger"),
        pytest.param({"snapshot_bytes": 100 * MIB}, None, 1389, False, id="less than four snapshots"),
        pytest.param({"snapshot_bytes": 100 * MIB}, None, 1390, True, id="four snapshots"),
        pytest.param({"free_bytes": 127 * MIB}, None, 1054, False, id="it might fill a volume"),
        pytest.param({"ledger_bytes": MIB}, None, 100_000, False, id="small entries are left to txCount"),
        pytest.param({"up_to": "2.50", "newest_snapshot": 50}, None, 69, False, id="none for what one writes itself"),
        pytest.param({"up_to": None, "ledger_bytes": 0}, None, 5000, False, id="no file is closed"),
    ],
)
def test_snapshot_is_due_when_the_ledger_has_grown_enough(
    found: dict[str, Any], proposed: int | None, committed: int, due: bool
) -> None:
    of = measured(committed, **found)
    last = ProposedSnapshot(at=at(1), committed=f"2.{proposed}") if proposed is not None else None
    of.operator_member = OperatorMemberStatus(usable=True, snapshot=last)
    assert is_snapshot_due(context(of, after=HOUR), "a") is due
    assert is_snapshot_wanted(context(of, after=HOUR)) is due


@pytest.mark.parametrize(
    ("found", "proposed", "committed", "due"),
    [
        pytest.param({}, None, 4023, False, id="less than 16 MiB"),
        pytest.param({}, None, 4024, True, id="16 MiB"),
        pytest.param({}, 4256, 4320, True, id="several between two scrubs"),
        pytest.param({}, 4257, 5000, False, id="the next scrub is due first"),
        pytest.param({"snapshot_bytes": 10 * MIB}, None, 4119, False, id="less than four snapshots"),
        pytest.param({"free_bytes": 127 * MIB}, None, 4024, False, id="they might fill a volume"),
    ],
)
def test_site_takes_snapshots_four_times_as_often(found, proposed, committed, due):
    status = measured(committed, up_to="2.4000", newest_snapshot=3960, **found)
    status.archive = SiteStatus(role="Active")
    last = ProposedSnapshot(at=at(1), committed=f"2.{proposed}") if proposed is not None else None
    status.operator_member = OperatorMemberStatus(usable=True, snapshot=last)
    assert is_snapshot_due(context(status, after=HOUR), "a") is due


@pytest.mark.parametrize(("after", "wanted"), [(59, True), (60, False)])
def test_snapshot_proposal_for_ledger_growth_is_abandoned_after_a_minute(after: int, wanted: bool) -> None:
    of = measured(1054)
    of.operator_member = OperatorMemberStatus(usable=True, snapshot=ProposedSnapshot(at=START, committed="2.1054"))
    assert is_snapshot_wanted(context(of, after=after)) is wanted


@pytest.mark.parametrize("needs_votes", [True, False])
def test_snapshot_is_requested_from_the_primary_while_its_proposal_waits_for_votes(needs_votes):
    of = measured(1054)
    of.operator_member = OperatorMemberStatus(usable=True, snapshot=ProposedSnapshot(at=START, committed="2.1054"))
    proposal = ProposalState("1", "operator", "Open", frozenset(), (trigger_snapshot(),))
    governance = GovernanceState(proposals=(proposal,) if needs_votes else (), service_status="Open")
    ctx = context(of, after=1, answers=quorum(*"abc", commit="2.1054"), governance=governance)
    assert (snapshot_request(ctx, view(ctx)) is not None) is needs_votes


def test_ledger_growth_triggers_one_snapshot_request_without_an_operator_member() -> None:
    count, after = snapshot_requests(measured(1054), 1, "2.1054")
    assert count == 1
    assert snapshot_requests(after, 600, "2.1058")[0] == 0
