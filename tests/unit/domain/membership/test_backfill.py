from typing import Any

import pytest

from ccf_operator.api.node_status import Backfill, LedgerHistory, NodeRecord, StageProgress, StopReason
from ccf_operator.api.status import NetworkStatus
from ccf_operator.api.volume_status import LedgerCheck
from ccf_operator.contract.stage_report import ExitCode, Outcome, Report, termination_message
from ccf_operator.domain.backups.sources import choose_node
from ccf_operator.domain.draft import Draft
from ccf_operator.domain.effects import BackfillVolume, CreateNode, DeletePod, Effect, LabelPod, SendHistory
from ccf_operator.domain.membership.backfill import backfill_changes, backfill_events, updated_backfill
from ccf_operator.domain.membership.joiner_planning import WantedJoiners
from ccf_operator.domain.membership.ledger_history import sender_changes
from ccf_operator.domain.membership.reconfiguration import Membership, NodeChange, next_change
from ccf_operator.domain.membership.scaling import current_membership
from ccf_operator.domain.nodes.records import label_changes, pod_changes
from ccf_operator.domain.observation import ContainerView, PodView, ReadProgress
from ccf_operator.domain.obstacles.sources import find_obstacles
from ccf_operator.domain.presentation.volume_summary import advise_on_backfills, describe_backfills
from ccf_operator.domain.quorum.traffic import nodes_for_clients
from ccf_operator.domain.recovery.data_loss.assessment import tolerated_volume_losses
from ccf_operator.domain.status_repair.rebuild_status import records_from_pods
from ccf_operator.domain.steps.joiners import plan_joiners
from ccf_operator.domain.steps.scaling import ensure_nodes
from ccf_operator.model import labels
from support.domain.given import (
    START,
    UID,
    answers,
    at,
    attempt,
    chosen_node,
    claim,
    configuration,
    context,
    ended_container,
    host_record,
    node_id,
    pod,
    quorum,
    record,
    spec,
    status,
    terminated,
    view,
    volume,
)

A, B = (record(name, serving=True, joined_at=START, machine=host_record(f"m-{name}")) for name in "ab")
BACKFILL_POD = "j-backfill-0"
RUNNING = ContainerView(running=True)


def joiner(**fields: Any) -> NodeRecord:
    known = {"join_target": "b", "history": LedgerHistory(backfill=True), "backfill": Backfill(), "started_at": START}
    return record("j", **{**known, "serving": True, "joined_at": START, **fields})


# Which joiners are backfilled


def planned_backfills(of: NetworkStatus, count: int = 1, last_signed: int = 100) -> list[bool]:
    """Plan joiners through the first node. Return whether each starts before its volume has the ledger."""
    responses = {of.nodes[0].name: answers(of.nodes[0].name, primary=of.nodes[0].name, last_signed=last_signed)}
    for one in of.volumes:
        one.check = one.check or LedgerCheck(at=START, generation=0, newest_snapshot=100)
    ctx = context(of, answers=responses, spec=spec(snapshots={"txCount": 100}, pods={"hostSpread": "Preferred"}))
    plan_joiners(ctx, WantedJoiners(count, ctx.status.nodes[0], "PEM", ctx.node_spec))
    new = ctx.status.nodes[len(of.nodes) :]
    assert [bool(it.history and it.history.backfill) for it in new] == [it.backfill is not None for it in new]
    return [it.backfill is not None for it in new]


def with_used_volume(*nodes: NodeRecord, lineage: tuple[int, ...] = (0,)) -> NetworkStatus:
    of = status(*nodes)
    of.volumes.append(volume("v-used", lineage, next_generation=1))
    return of


def damaged(of: NetworkStatus, name: str) -> NetworkStatus:
    next(it for it in of.volumes if it.name == name).check = LedgerCheck(at=START, generation=0, damage="a hole")
    return of


def test_only_one_new_volume_is_backfilled_at_a_time() -> None:
    assert planned_backfills(status(A, B), 2) == [True, False]


def test_short_ledger_is_not_backfilled() -> None:
    assert planned_backfills(status(A, B), last_signed=99) == [False]


@pytest.mark.parametrize(
    "of",
    [
        pytest.param(status(A), id="one node has the ledger"),
        pytest.param(status(A, record("b", serving=True, stop=StopReason.RETIRED)), id="the second goes"),
        pytest.param(damaged(status(A, B), "v-b"), id="that of the second is damaged"),
        pytest.param(status(A, B, attempt=attempt(winner=chosen_node("a"))), id="in a recovery"),
        pytest.param(with_used_volume(A, B), id="its volume has most of it"),
        pytest.param(with_used_volume(A, B, lineage=()), id="or what was sent to one that never joined"),
    ],
)
def test_backfill_requires_a_new_volume_two_intact_copies_and_no_recovery(of: NetworkStatus) -> None:
    assert planned_backfills(of) == [False]


def test_no_joiner_is_planned_through_a_primary_that_is_being_backfilled() -> None:
    assert planned_backfills(status(joiner(), A, B)) == []
    assert planned_backfills(with_used_volume(joiner(), A, B)) == []


# The backfill pod


def backfill_pod(name: str = BACKFILL_POD, **fields: Any) -> PodView:
    known = {"labels": {labels.ROLE: "backfill"}, "stage": ContainerView(), "ccf": ContainerView(), "scanner": RUNNING}
    return pod(name, **{**known, **fields})


def context_with(node: NodeRecord, *others: PodView, of: dict[str, Any] | None = None, **fields: Any) -> Draft:
    pods = {one.name: one for one in (pod("a"), pod("b"), pod("j"), *others)}
    known = {"pods": pods, "answers": quorum("a", "b", "j"), **fields}
    return context(status(A, B, node, **{"configuration": configuration("a", "b", "j"), **(of or {})}), **known)


def failed(why: str, after: float = 0) -> Backfill:
    return Backfill(failures=1, failed_at=at(after), message=why)


@pytest.mark.parametrize(
    ("shown", "after", "expected", "event"),
    [
        pytest.param(backfill_pod(), 999, Backfill(), None, id="running"),
        pytest.param(backfill_pod(scanner=ended_container(0)), 0, None, "BackfillComplete", id="succeeded"),
        pytest.param(
            backfill_pod(scanner=ended_container(0), owner_uid="another"), 0, Backfill(), None, id="other owner"
        ),
        pytest.param(backfill_pod("j-backfill-7", scanner=ended_container(0)), 0, Backfill(), None, id="other try"),
        pytest.param(
            backfill_pod(scanner=ended_container(1, message="no room")),
            0,
            failed("no room"),
            "BackfillFailed",
            id="error",
        ),
        pytest.param(backfill_pod(scanner=ended_container(143), deleting=True), 0, Backfill(), None, id="deleted"),
        pytest.param(backfill_pod(scanner=ContainerView(), phase="Pending"), 1, Backfill(), None, id="pending"),
    ],
)
def test_backfill_completes_only_when_its_own_pod_succeeds(
    shown: PodView, after: float, expected: Backfill | None, event: str | None
) -> None:
    assert updated_backfill(context_with(joiner(), shown, after=after).observation, joiner()) == expected
    assert [one.reason for one in backfill_events(joiner(), expected)] == ([event] if event else [])


@pytest.mark.parametrize(
    ("shown", "after"),
    [
        pytest.param(backfill_pod(scanner=ended_container(137)), 0, id="killed"),
        pytest.param(backfill_pod(scanner=ContainerView(), phase="Failed"), 0, id="evicted"),
        pytest.param(backfill_pod(scanner=ContainerView(), phase="Pending"), 9999, id="never started"),
    ],
)
def test_a_pod_that_fails_without_a_message_counts_as_a_failure(shown: PodView, after: float, wording) -> None:
    found = updated_backfill(context_with(joiner(), shown, after=after).observation, joiner())
    assert found == failed(found.message, after)
    assert found.message == wording
    assert [one.reason for one in backfill_events(joiner(), found)] == ["BackfillFailed"]


@pytest.mark.parametrize(
    ("noted_at", "says", "after", "given_up"),
    [
        pytest.param(10, 5, 610, False, id="it rests"),
        pytest.param(10, 5, 611, True, id="for too long"),
        pytest.param(10, 6, 9999, False, id="it has come further"),
        pytest.param(10, None, 3610, False, id="it is not heard, as by an operator that has just been started"),
        pytest.param(10, None, 3611, True, id="for too long, too"),
        pytest.param(None, None, 3601, True, id="it was never heard"),
        pytest.param(-9999, 1, 10, False, id="a pod before it had come further"),
    ],
)
def test_backfill_without_progress_times_out(
    noted_at: float | None, says: int | None, after: float, given_up: bool, wording
) -> None:
    noted = StageProgress(done=5, total=9, at=at(noted_at)) if noted_at is not None else None
    node, read = (
        joiner(backfill=Backfill(read=noted)),
        {BACKFILL_POD: ReadProgress(says, 9)} if says is not None else {},
    )
    found = updated_backfill(context_with(node, backfill_pod(), after=after, read=read).observation, node)
    assert (found == failed(found.message, after)) is given_up
    if given_up:
        assert found.message == wording


def test_backfill_message_shows_the_progress_and_the_last_failure(wording) -> None:
    node = joiner(backfill=failed("no room"))
    ctx = context_with(node, backfill_pod("j-backfill-1"), read={"j-backfill-1": ReadProgress(5 << 20, 9 << 20)})
    reported = describe_backfills(context_with(joiner(backfill=updated_backfill(ctx.observation, node))).status)
    assert all(data in reported for data in ("v-j", "5.0 MiB", "no room"))
    assert reported == wording


def test_third_backfill_failure_suggests_deleting_the_node_pod(wording) -> None:
    assert advise_on_backfills(context_with(joiner(backfill=Backfill(failures=2)))) is None
    step = advise_on_backfills(context_with(joiner(backfill=Backfill(failures=3))))
    assert step is not None
    assert "kubectl -n default delete pod j" in step.next_step
    assert step.next_step == wording


def test_unfinished_backfill_is_restored_from_pod_labels_when_the_status_is_rebuilt() -> None:
    def rebuilt(node: NodeRecord) -> Backfill | None:
        of = context_with(node)
        [change] = (one for one in label_changes(of, nodes_for_clients(of)) if one.pod == "j")
        shown = pod("j", generation=0, labels={key: value for key, value in change.labels if value is not None})
        return records_from_pods([shown], UID)[0].backfill

    assert (rebuilt(joiner()), rebuilt(joiner(backfill=None))) == (Backfill(), None)


def test_backfill_pod_is_created_when_the_node_runs_and_retried_after_a_delay() -> None:
    assert list(backfill_changes(context_with(joiner(joined_at=None, serving=False)))) == [
        BackfillVolume("j", BACKFILL_POD)
    ]
    assert list(backfill_changes(context_with(joiner(), backfill_pod()))) == []
    again = joiner(backfill=failed("no room"))
    assert list(backfill_changes(context_with(again, backfill_pod(), after=4))) == [
        DeletePod(BACKFILL_POD, f"uid-{BACKFILL_POD}")
    ]
    assert list(backfill_changes(context_with(again, after=5))) == [BackfillVolume("j", "j-backfill-1")]


@pytest.mark.parametrize(
    ("node", "of"),
    [
        pytest.param(joiner(backfill=None), {}, id="it is whole"),
        pytest.param(joiner(stop=StopReason.RETIRED), {}, id="its node stops"),
        pytest.param(joiner(ended=terminated()), {}, id="has ended"),
        pytest.param(joiner(), {"attempt": attempt()}, id="a recovery"),
    ],
)
def test_backfill_pod_is_deleted_on_completion_node_stop_or_recovery(node: NodeRecord, of: dict[str, Any]) -> None:
    assert list(backfill_changes(context_with(node, of=of))) == []
    assert list(backfill_changes(context_with(node, backfill_pod(), of=of))) == [
        DeletePod(BACKFILL_POD, f"uid-{BACKFILL_POD}")
    ]


def test_deleted_config_map_is_recreated_during_a_backfill() -> None:
    assert CreateNode("j") in pod_changes(context_with(joiner()))
    assert CreateNode("j") not in pod_changes(context_with(joiner(backfill=None)))


# The sender


def sender_effects(failures: int, *others: PodView, **fields: Any) -> list[Effect]:
    name = f"j-backfill-{failures}"
    read = {name: ReadProgress(0, 0, awaits_history=True)}
    return list(
        sender_changes(
            context_with(joiner(backfill=Backfill(failures=failures)), backfill_pod(name), *others, read=read, **fields)
        )
    )


def test_backfill_source_is_the_join_target_and_rotates_on_failure_or_no_response() -> None:
    assert sender_effects(0) == [SendHistory("j", "b", BACKFILL_POD)]
    assert sender_effects(1) == [SendHistory("j", "a", "j-backfill-1")]
    assert sender_effects(2) == [SendHistory("j", "b", "j-backfill-2")]
    assert sender_effects(0, answers=quorum("a", "j")) == [SendHistory("j", "a", BACKFILL_POD)]
    assert sender_effects(0, answers=quorum("j")) == []


@pytest.mark.parametrize(
    ("beside", "ready", "claims", "stays"),
    [
        pytest.param("v-a", False, {}, True, id="its node serves"),
        pytest.param("v-left", True, {"v-left": claim("v-left")}, True, id="its node has left"),
        pytest.param("v-left", False, {"v-left": claim("v-left")}, False, id="it does not run, or is lost"),
        pytest.param("v-left", True, {"v-left": claim("v-left", deleting=True)}, False, id="the claim goes"),
        pytest.param("v-j", True, {"v-j": claim("v-j")}, False, id="a new node needs the volume"),
    ],
)
def test_sender_without_a_node_is_deleted_if_it_is_unready_or_blocks_its_volume(
    beside: str, ready: bool, claims: dict[str, Any], stays: bool
) -> None:
    sender = pod(f"{BACKFILL_POD}-history", labels={labels.ROLE: "sender"}, claim=beside, ready=ready)
    given = {"claims": claims} if claims else {}
    assert sender_effects(0, sender, **given) == ([] if stays else [DeletePod(sender.name, sender.uid)])


# Restrictions until the backfill completes


def gets_clients(node: NodeRecord) -> bool:
    of = context_with(node)
    changes: list[LabelPod] = [one for one in label_changes(of, nodes_for_clients(of)) if one.pod == "j"]
    return (labels.TRAFFIC, "true") in changes[0].labels


def test_node_gets_no_client_traffic_during_its_backfill() -> None:
    assert (gets_clients(joiner()), gets_clients(joiner(backfill=None))) == (False, True)


def test_volume_with_an_unfinished_backfill_does_not_count_for_a_recovery() -> None:
    nodes = joiner(), joiner(ended=terminated()), joiner(backfill=None)
    assert [tolerated_volume_losses(context_with(node)) for node in nodes] == [0, 0, 1]


def test_node_with_an_unfinished_backfill_is_not_chosen_for_a_backup() -> None:
    assert choose_node(status(joiner())) is None


def test_last_node_with_a_complete_ledger_is_not_removed() -> None:
    both = {"whole", "filled"}
    now = Membership(both, set(), both, "filled", incomplete={"filled"})
    assert next_change(now, (), ["whole"], 1) == NodeChange()
    assert next_change(Membership(both, set(), both, "filled"), (), ["whole"], 1) == NodeChange(remove=("whole",))


def test_members_are_not_asked_to_remove_the_last_node_with_a_complete_ledger() -> None:
    ctx = context_with(joiner(), answers=quorum("j", "a", "b"), spec=spec(nodes=1))
    now = current_membership(ctx, view(ctx))
    assert now is not None
    assert now.incomplete == {node_id("j")}
    assert len(ensure_nodes(ctx, view(ctx)).remove) == 1


def test_node_with_a_damaged_ledger_is_removed_first_during_a_backfill() -> None:
    ctx = context_with(joiner(), answers=quorum("j", "a", "b"), spec=spec(nodes=2))
    damaged(ctx.status, "v-a")
    assert ensure_nodes(ctx, view(ctx)).spare == (node_id("a"), node_id("b"))


def test_backfill_on_a_full_volume_is_reported_as_an_obstacle_and_retried() -> None:
    reported = termination_message(Report(Outcome.NO_ROOM, error="too few are free", missing_bytes=7))
    of = status(A, B, joiner(backfill=Backfill(failures=9), machine=host_record("m-j")))
    ended = backfill_pod("j-backfill-9", scanner=ended_container(ExitCode.NO_ROOM, message=reported))
    of.nodes[2].backfill = updated_backfill(context(of, pods={ended.name: ended}).observation, of.nodes[2])
    ctx = context(of, after=300, pods={"j": pod("j", ccf=RUNNING)})
    told = [(it.object, it.missing_bytes) for it in find_obstacles(ctx) if "ENOSPC" in it.message]
    assert told == [("PersistentVolumeClaim v-j", 7)]
    assert advise_on_backfills(ctx) is None
    assert list(backfill_changes(ctx)) == [BackfillVolume(node="j", pod="j-backfill-10")]
