"""What has become of a joiner, and what follows."""

from __future__ import annotations

import json
from collections.abc import Mapping
from dataclasses import replace
from typing import Any

import pytest

from ccf_operator.api.node_status import Command, Ended, NeverRan, NodeRecord, PodState, TerminationEvidence
from ccf_operator.api.required_action import ActionKind
from ccf_operator.api.rollout_status import Revision, RolloutPhase, RolloutStatus
from ccf_operator.api.service_status import Configuration, Verdict
from ccf_operator.api.status import JoinFailures, NetworkStatus
from ccf_operator.ccf.node_responses import NodeAnswers
from ccf_operator.domain.decide import decide
from ccf_operator.domain.draft import Draft
from ccf_operator.domain.membership.joiner_planning import may_plan_joiner, service_joiners
from ccf_operator.domain.membership.joiner_state import CONSEQUENCES, JoinerState, judge_joiner
from ccf_operator.domain.nodes.pod_progress import UNTIL_IT_RUNS
from ccf_operator.domain.observation import ContainerView, PodView
from ccf_operator.domain.quorum.service import ServiceView
from ccf_operator.domain.spec_digests import pod_spec_digest
from ccf_operator.domain.steps.joiners import stop_failed_joiners
from ccf_operator.domain.steps.scaling import ensure_nodes
from unit.domain.given import (
    OLD,
    START,
    answers,
    at,
    claim,
    config,
    configuration,
    context,
    end,
    ended_container,
    machine,
    node_id,
    observation,
    on,
    pending,
    pod,
    quorum,
    record,
    spec,
    status,
    view,
    volume,
)

A = record("a", command=Command.START)
LED = ServiceView(OLD, {}, "a")


def joiner(**fields: Any) -> NodeRecord:
    return record("j", **{"join_target": "a", **fields})


def stopped(of: NodeRecord, *others: NodeRecord, trusted: str = "", **observed: Any) -> Draft:
    ctx = context(status(A, of, *others), **observed)
    stop_failed_joiners(ctx, ctx.status.nodes[1:2], LED, {node_id(name) for name in trusted})
    return ctx


# Where the service has a primary

WITHOUT_POD = {"a": pod("a")}
EVICTED = pod("j", phase="Failed", reason="Evicted", ccf=ContainerView())
PULLS = {"state": PodState.PULLING, "state_since": at(0), "node_id": None}
MISTYPED = {**PULLS, "spec_digest": pod_spec_digest(spec(image="mistyped"))}
NOT_YET = {"j": pod("j", ccf=ContainerView(), stage=ContainerView())}


@pytest.mark.parametrize(
    ("fields", "observed", "stop", "counts"),
    [
        pytest.param({}, {}, None, False, id="it runs"),
        pytest.param({"ended": end()}, {}, "NotJoined", True, id="it has ended"),
        pytest.param({"ended": end()}, {"trusted": "j"}, None, False, id="it is the members' to remove"),
        pytest.param({"ended": end(), "joined_at": at(0)}, {}, None, False, id="it had joined"),
        pytest.param({"ended": end(), "stop": "Retired"}, {}, "Retired", False, id="it was told to stop"),
        pytest.param({"join_target": "gone"}, {}, "TargetGone", False, id="whom it asks is forgotten"),
        pytest.param({"rolled_back_since": at(10)}, {"after": 40}, None, False, id="it may just look rolled back"),
        pytest.param({"rolled_back_since": at(10)}, {"after": 41}, "RolledBack", True, id="rolled back"),
        pytest.param({"rolled_back_since": at(10)}, {"after": 41, "trusted": "j"}, None, False, id="it is trusted"),
        pytest.param({}, {"claims": {"v-a": claim("v-a")}}, "VolumeGone", True, id="its claim is gone"),
        pytest.param({}, {"pods": WITHOUT_POD}, "PodGone", True, id="its pod is gone"),
        pytest.param(
            {}, {"pods": {**WITHOUT_POD, "j": pod("j", uid="another")}}, "PodGone", True, id="another has its name"
        ),
        pytest.param({}, {"pods": WITHOUT_POD, "trusted": "j"}, None, False, id="its pod is gone, and it is trusted"),
        pytest.param({"pod_uid": None}, {"pods": WITHOUT_POD}, None, False, id="its pod is being made"),
        pytest.param({"started_at": at(0)}, {"pods": {"j": EVICTED}}, "PodOver", True, id="evicted"),
        pytest.param(
            {"started_at": at(0)}, {"pods": {"j": EVICTED}, "trusted": "j"}, None, False, id="evicted, and trusted"
        ),
        pytest.param(
            {"started_at": at(0)},
            {"pods": {"j": EVICTED}, "answers": {"j": pending("j")}},
            None,
            False,
            id="evicted, and it answers",
        ),
        pytest.param(
            {"started_at": at(0)}, {"pods": {"j": replace(EVICTED, phase="Running")}}, None, False, id="it may go on"
        ),
        pytest.param(MISTYPED, {"pods": NOT_YET, "after": 1}, "Replaced", False, id="the spec was corrected"),
        pytest.param(
            MISTYPED, {"pods": NOT_YET, "after": 1, "spec": spec(image="mistyped")}, None, False, id="it was not yet"
        ),
        pytest.param(
            PULLS, {"pods": {"j": replace(NOT_YET["j"], deleting=True)}}, None, False, id="somebody deletes its pod"
        ),
    ],
)
def test_a_joiner_is_stopped_when_it_cannot_join_and_counted_when_it_failed(
    fields: dict[str, Any], observed: dict[str, Any], stop: str | None, counts: bool
) -> None:
    ctx = stopped(joiner(**fields), **observed)
    assert ctx.status.nodes[1].stop == stop
    assert (ctx.status.join_failures is not None) is counts


def test_something_follows_from_every_state() -> None:
    assert set(CONSEQUENCES) == set(JoinerState)


def test_one_whose_target_has_ended_asks_no_other() -> None:
    ctx = stopped(joiner(join_target="b"), record("b", ended=end()))
    assert ctx.status.nodes[1].stop == "TargetGone"
    assert ctx.status.join_failures is None


def test_of_one_that_ended_it_is_told_how_and_the_next_waits_since_then() -> None:
    failures = stopped(joiner(ended=end(after=7))).status.join_failures
    assert failures is not None
    assert (failures.count, failures.last_at) == (1, at(7))
    assert "137" in failures.message


def test_of_a_volume_without_room_it_is_told_how_much_is_missing() -> None:
    said = json.dumps({"outcome": "NoRoom", "error": "9 bytes are to be received, and 5 are free", "missingBytes": 4})
    full = Ended(
        evidence=TerminationEvidence.NEVER_STARTED, at=START, never_ran=NeverRan.STAGE_FAILED, exit_code=8, message=said
    )
    failures = stopped(joiner(ended=full)).status.join_failures
    assert failures is not None
    assert (failures.full_volume, failures.missing_bytes) == ("v-j", 4)
    assert "9 bytes are to be received, and 5 are free" in failures.message


UNSCHEDULED = pod("j", machine=None, ccf=ContainerView(), stage=ContainerView())
UNBOUND = {"v-a": claim("v-a"), "v-j": claim("v-j", phase="Pending", volume_name=None)}


def waiting(state: PodState, **fields: Any) -> NodeRecord:
    """A joiner whose pod is in this state since the beginning."""
    return joiner(state=state, state_since=at(0), node_id=None, **fields)


def left_waiting(of: NodeRecord, *, after: float, view: PodView = UNSCHEDULED, **observed: Any) -> Draft:
    return stopped(of, pods={"a": pod("a"), "j": view}, after=after, **observed)


def test_one_that_finds_no_place_for_its_volume_gets_another() -> None:
    unplaced = waiting(PodState.UNSCHEDULED, generation=2)
    assert left_waiting(unplaced, after=599).status.nodes[1].stop is None
    ctx = left_waiting(unplaced, after=601)
    assert ctx.status.nodes[1].stop == "NotStarted"
    used = ctx.status.volume("v-j")
    assert used is not None
    assert used.set_aside is not None
    assert left_waiting(waiting(PodState.UNSCHEDULED), after=601).status.nodes[1].stop == "NotStarted"


def test_one_that_finds_no_machine_and_has_no_volume_yet_is_made_anew_and_nothing_is_blamed() -> None:
    assert left_waiting(waiting(PodState.UNSCHEDULED), after=600, claims=UNBOUND).status.nodes[1].stop is None
    after = left_waiting(waiting(PodState.UNSCHEDULED), after=601, claims=UNBOUND).status
    assert (after.nodes[1].stop, after.join_failures, after.volumes[1].set_aside) == ("NotStarted", None, None)


@pytest.mark.parametrize(("phase", "counts"), [(RolloutPhase.STARTING_NODE, True), (RolloutPhase.COMPLETE, False)])
def test_it_counts_against_a_rollout_that_waits_for_it(phase: RolloutPhase, counts: bool) -> None:
    made_of = Revision(image="ccf:7")
    rollout = RolloutStatus(previous=made_of, to=made_of, total=3, phase=phase, started_at=at(0))
    of = status(A, waiting(PodState.UNSCHEDULED), rollout=rollout)
    ctx = context(of, pods={"a": pod("a"), "j": UNSCHEDULED}, claims=UNBOUND, after=601)
    stop_failed_joiners(ctx, ctx.status.nodes[1:], LED, set())
    assert (ctx.status.join_failures is not None, ctx.status.volumes[1].set_aside) == (counts, None)


@pytest.mark.parametrize("state", sorted(UNTIL_IT_RUNS - {PodState.STAGING}))
@pytest.mark.parametrize("generation", [0, 2])
def test_one_that_never_becomes_is_let_go_in_whichever_state_it_is_stuck(state: PodState, generation: int) -> None:
    stuck = pod("j", ccf=ContainerView(), stage=ContainerView())
    assert left_waiting(waiting(state, generation=generation), view=stuck, after=600).status.nodes[1].stop is None
    ctx = left_waiting(waiting(state, generation=generation), view=stuck, after=601)
    assert ctx.status.nodes[1].stop == "NotStarted"
    assert ctx.status.join_failures is not None
    used = ctx.status.volume("v-j")
    assert used is not None
    assert (used.set_aside is not None) == (state is PodState.ATTACHING), "it may not be the volume's fault"
    again = status(A, waiting(state), volumes=[volume("v-a"), volume("v-j", unstarted=1)])
    ctx = context(again, pods={"a": pod("a"), "j": stuck}, after=601)
    stop_failed_joiners(ctx, ctx.status.nodes[1:], LED, set())
    assert ctx.status.volumes[1].set_aside is not None, "the second time it may be"


def test_one_whose_process_has_been_seen_is_waited_for_in_whatever_state_its_pod_is() -> None:
    ran = joiner(state=PodState.STAGED, state_since=at(0))
    assert left_waiting(ran, view=pod("j", ccf=ContainerView()), after=10**6).status.nodes[1].stop is None


def test_a_corrected_spec_ends_the_wait_for_the_next_try_and_the_count_of_those_before() -> None:
    failures = JoinFailures(count=9, last_at=at(0), spec_digest=pod_spec_digest(spec(image="mistyped")))
    of = status(A, joiner(ended=end(after=1), spec_digest=pod_spec_digest(spec())), join_failures=failures)
    corrected, as_before = (context(of, after=1, spec=spec(image=image)) for image in ("ccf:7", "mistyped"))
    assert may_plan_joiner(corrected, corrected.spec)
    assert not may_plan_joiner(as_before, as_before.spec)
    ctx = context(of, after=1)
    stop_failed_joiners(ctx, ctx.status.nodes[1:], LED, set())
    assert ctx.status.join_failures is not None
    assert ctx.status.join_failures.count == 1


@pytest.mark.parametrize(
    ("another", "machines", "elsewhere"),
    [
        (None, {"m1", "m2"}, True),
        (None, {"m1"}, False),
        (None, set[str](), False),
        ("v-x", {"m1"}, True),
    ],
)
def test_one_without_a_machine_is_not_waited_for_where_there_is_another_place(
    another: str | None, machines: set[str], elsewhere: bool
) -> None:
    unplaced = replace(UNSCHEDULED, unschedulable="no room")

    def stop_of(after: float, **fields: Any) -> str | None:
        known = [volume("v-a"), volume("v-j", machine="m3"), *([volume(another)] if another else [])]
        of = status(A, waiting(PodState.UNSCHEDULED, generation=2, machine=None), volumes=known)
        observed_machines = {name: machine(name) for name in (*machines, "m3")}
        ctx = context(
            of, pods={"a": pod("a"), "j": replace(unplaced, **fields)}, machines=observed_machines, after=after
        )
        stop_failed_joiners(ctx, ctx.status.nodes[1:], LED, set())
        return ctx.status.nodes[1].stop

    assert stop_of(29) is None
    assert stop_of(31) == ("NotStarted" if elsewhere else None)
    assert stop_of(601) == "NotStarted"


# Where nobody leads

WAITS = ContainerView(waiting_reason="ImagePullBackOff")
STUCK = {n: pod(n, stage=WAITS, ccf=ContainerView(), phase="Pending", ready=False, machine="m2") for n in "jk"}
RUNS_UNHEARD = replace(STUCK["j"], ccf=ContainerView(started_at=at(30)))


def network(**joiner: Any) -> NetworkStatus:
    """A service of one node, which has ended, and a joiner that pulls its image since second 0."""
    known = {
        "command": Command.JOIN,
        "node_id": None,
        "started_at": None,
        "state": PodState.PULLING,
        "state_since": at(0),
        "machine": on("m2"),
        "spec_digest": pod_spec_digest(spec()),
    }
    dead = record("a", command=Command.START, ended=end())
    joiners = (record("j", **{**known, **joiner}), record("k", **known))
    return status(dead, *joiners, configuration=configuration("a"))


def observed_fields(**fields: Any) -> dict[str, Any]:
    machines = {"m1": machine("m1"), "m2": machine("m2")}
    return {"pods": {"a": pod("a", ccf=ended_container()), **STUCK}, "machines": machines, **fields}


@pytest.mark.parametrize(
    ("joiner", "after", "stop"),
    [
        pytest.param({}, 60, None, id="it is waited for"),
        pytest.param({}, 3600, "NotStarted", id="for so long"),
        pytest.param({"join_target": "a"}, 60, "TargetGone", id="whom it asks has ended"),
        pytest.param({"spec_digest": "another"}, 60, "Replaced", id="the spec was corrected"),
        pytest.param({"spec_digest": "another", "node_id": "f" * 64}, 60, None, id="it has run"),
        pytest.param({"spec_digest": "another", "command": Command.START}, 60, None, id="no joiner"),
    ],
)
def test_a_joiner_that_has_not_started_is_let_go_where_nobody_leads(
    joiner: dict[str, Any], after: float, stop: str | None
) -> None:
    ctx = context(network(**joiner), after=after, **observed_fields())
    stop_failed_joiners(ctx, service_joiners(ctx.status), view(ctx), set())
    assert ctx.status.nodes[1].stop == stop


@pytest.mark.parametrize(
    "fields",
    [
        pytest.param({"machines": {"m2": machine("m2", ready=False)}}, id="its kubelet is not heard"),
        pytest.param({"pods": {"j": pod("j", machine="m2")}}, id="its kubelet says that it runs"),
        pytest.param({"pods": {"j": RUNS_UNHEARD}}, id="its kubelet has said when it started"),
        pytest.param({"pods": {}}, id="its pod is gone"),
        pytest.param(
            {"pods": {"j": pod("j", machine="m2", deleting=True)}}, id="it runs, and somebody deletes its pod"
        ),
    ],
)
def test_one_that_may_have_started_is_left_alone(fields: dict[str, Any]) -> None:
    ctx = context(network(spec_digest="another"), after=3600, **observed_fields(**fields))
    stop_failed_joiners(ctx, service_joiners(ctx.status), view(ctx), set())
    assert ctx.status.nodes[1].stop is None
    assert judge_joiner(ctx, ctx.status.nodes[1], view(ctx), set())[0] is JoinerState.RUNNING


def test_one_whose_pod_somebody_deletes_is_let_go_at_once() -> None:
    going = replace(STUCK["j"], deleting=True)
    ctx = context(network(), after=60, **observed_fields(pods={"a": pod("a", ccf=ended_container()), "j": going}))
    stop_failed_joiners(ctx, service_joiners(ctx.status), view(ctx), set())
    assert ctx.status.nodes[1].stop == "NotStarted"


def test_while_it_is_waited_for_nobody_is_told_to_give_machines_up(wording) -> None:
    first = decide(observation(network(), **observed_fields()))
    plan = decide(observation(first.status, after=60, **observed_fields()))
    assert plan.status.quorum.verdict is Verdict.SUSPECTED
    assert plan.status.required_action.kind is ActionKind.END_NODES
    assert plan.status.next_step == wording
    assert "kubectl -n default delete pod j k" in plan.status.next_step
    assert "kubectl taint" not in plan.status.next_step


# Where the members have trusted it

B, GONE = record("b"), record("c", ended=end())
ROWS = {"a": "Trusted", "b": "Trusted", "j": "Trusted"}


def asking_c(**fields: Any) -> NodeRecord:
    return joiner(**{"join_target": "c", **fields})


def heard(**fields: Any) -> dict[str, NodeAnswers]:
    """The members have removed `c` and trusted `j`, which joined through it and waits still."""
    return {**quorum("a", "b", members="abj", **{"rows": ROWS, **fields}), "j": pending("j")}


def after_pass(
    *nodes: NodeRecord, said: Mapping[str, NodeAnswers] | None = None, known: Configuration | None = None, after: float
) -> Draft:
    of = status(A, B, *nodes, configuration=known or configuration("a", "b", "j"))
    return context(of, answers=heard() if said is None else said, after=after)


def orphaned(*nodes: NodeRecord, after: float = 31, **observed: Any) -> bool:
    ctx = after_pass(*nodes, after=after, **observed)
    of = view(ctx)
    trusted = frozenset[str]().union(*(config.nodes for config in of.configs))
    states = [judge_joiner(ctx, r, of, trusted)[0] for r in service_joiners(ctx.status)]
    return JoinerState.ORPHANED in states


@pytest.mark.parametrize("target", [[GONE], []], ids=["ended", "forgotten"])
def test_one_that_is_trusted_and_asks_a_node_that_has_ended_never_hears_of_it(target: list[NodeRecord]) -> None:
    assert orphaned(asking_c(), *target)


@pytest.mark.parametrize("after", [0, 30])
def test_an_answer_may_have_been_on_its_way(after: float) -> None:
    assert not orphaned(asking_c(), GONE, after=after)


def test_so_may_one_to_what_was_decided_or_ended_just_now() -> None:
    assert not orphaned(asking_c(), record("c", ended=end(after=5)))
    known = configuration("a", "b", "j")
    assert not orphaned(asking_c(), GONE, known=known.model_copy(update={"seen_at": end(after=5).at}))


@pytest.mark.parametrize(
    "nodes",
    [
        [asking_c(), record("c")],
        [asking_c(join_target=None), GONE],
        [asking_c(join_target="a"), GONE],
        [asking_c(command=Command.START), GONE],
        [asking_c(attempt=1), GONE],
    ],
    ids=["its target may be there", "unknown", "it asks another", "it asks nobody", "of an attempt"],
)
def test_whoever_may_hear_of_it_is_left_alone(nodes: list[NodeRecord]) -> None:
    assert not orphaned(*nodes)


TWO = [config(*"abc"), config(*"abj", seqno=20)]


@pytest.mark.parametrize(
    "said",
    [
        {**heard(), "j": NodeAnswers(problem="timed out")},
        {**heard(), "j": answers("j", configs=None)},
        {**quorum("a", "b", members="abc"), "j": pending("j")},
        {**{n: answers(n, configs=TWO, primary="a", acks={"a": 20}) for n in "abc"}, "j": pending("j")},
        {"a": heard()["a"], "j": pending("j")},
    ],
    ids=["silent", "it was told", "not trusted", "not in force yet", "no majority agrees on the primary"],
)
def test_so_is_who_does_not_say_or_is_not_counted_in_for_sure(said: dict[str, NodeAnswers]) -> None:
    assert not orphaned(asking_c(), GONE, said=said)


def test_a_configuration_that_may_be_followed_by_another_is_waited_for() -> None:
    assert not orphaned(asking_c(), GONE, known=configuration("a", "b", "j", pending=["abcj"]))


def test_one_that_has_ended_is_theirs_to_remove_as_long_as_somebody_leads() -> None:
    of = status(A, B, joiner(ended=end()), configuration=configuration("a", "b", "j"))
    plan = decide(observation(of, answers=quorum("a", "b", members="abj")))
    assert [record.stop for record in plan.status.nodes[:3]] == [None, None, None]


def test_it_is_stopped_then_and_replaced_and_removed_once_it_has_ended() -> None:
    ctx = after_pass(asking_c(), GONE, after=31)
    ensure_nodes(ctx, view(ctx))
    assert {r.name: r.stop for r in ctx.status.nodes if r.ended is None} == {"a": None, "b": None, "j": "TargetGone"}
    asked_c = asking_c(stop="TargetGone", ended=end(after=32))
    later = after_pass(asked_c, GONE, said={n: s for n, s in heard().items() if n != "j"}, after=33)
    asked = ensure_nodes(later, view(later))
    assert asked.ended == (node_id("j"),)
    assert [r.command for r in later.status.nodes if r.name.startswith("bank-")] == [Command.JOIN]
