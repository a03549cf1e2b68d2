"""The states of a joiner, and the operator's action in each."""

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
from support.domain.given import (
    OLD,
    START,
    answers,
    at,
    claim,
    config,
    configuration,
    context,
    ended_container,
    host_record,
    machine,
    node_id,
    observation,
    pending,
    pod,
    quorum,
    record,
    spec,
    status,
    terminated,
    view,
    volume,
)

A = record("a", command=Command.START)
WITH_PRIMARY = ServiceView(OLD, {}, "a")


def joiner(**fields: Any) -> NodeRecord:
    return record("j", **{"join_target": "a", **fields})


def after_joiner_check(of: NodeRecord, *others: NodeRecord, trusted: str = "", **observed: Any) -> Draft:
    ctx = context(status(A, of, *others), **observed)
    stop_failed_joiners(ctx, ctx.status.nodes[1:2], WITH_PRIMARY, {node_id(name) for name in trusted})
    return ctx


# With a primary

WITHOUT_POD = {"a": pod("a")}
EVICTED = pod("j", phase="Failed", reason="Evicted", ccf=ContainerView())
PULLING = {"state": PodState.PULLING, "state_since": at(0), "node_id": None}
MISTYPED = {**PULLING, "spec_digest": pod_spec_digest(spec(image="mistyped"))}
NOT_STARTED = {"j": pod("j", ccf=ContainerView(), stage=ContainerView())}


@pytest.mark.parametrize(
    ("fields", "observed", "stop", "counts"),
    [
        pytest.param({}, {}, None, False, id="it runs"),
        pytest.param({"ended": terminated()}, {}, "NotJoined", True, id="it has ended"),
        pytest.param({"ended": terminated()}, {"trusted": "j"}, None, False, id="it is the members' to remove"),
        pytest.param({"ended": terminated(), "joined_at": at(0)}, {}, None, False, id="it had joined"),
        pytest.param({"ended": terminated(), "stop": "Retired"}, {}, "Retired", False, id="it was told to stop"),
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
        pytest.param(MISTYPED, {"pods": NOT_STARTED, "after": 1}, "Replaced", False, id="the spec was corrected"),
        pytest.param(
            MISTYPED,
            {"pods": NOT_STARTED, "after": 1, "spec": spec(image="mistyped")},
            None,
            False,
            id="it was not yet",
        ),
        pytest.param(
            PULLING,
            {"pods": {"j": replace(NOT_STARTED["j"], deleting=True)}},
            None,
            False,
            id="somebody deletes its pod",
        ),
    ],
)
def test_a_joiner_is_stopped_when_it_cannot_join_and_counted_when_it_failed(
    fields: dict[str, Any], observed: dict[str, Any], stop: str | None, counts: bool
) -> None:
    ctx = after_joiner_check(joiner(**fields), **observed)
    assert ctx.status.nodes[1].stop == stop
    assert (ctx.status.join_failures is not None) is counts


def test_every_joiner_state_has_a_consequence() -> None:
    assert set(CONSEQUENCES) == set(JoinerState)


def test_joiner_whose_target_terminated_is_stopped_without_counting_as_a_failure() -> None:
    ctx = after_joiner_check(joiner(join_target="b"), record("b", ended=terminated()))
    assert ctx.status.nodes[1].stop == "TargetGone"
    assert ctx.status.join_failures is None


def test_join_failure_records_the_exit_code_and_the_termination_time() -> None:
    failures = after_joiner_check(joiner(ended=terminated(after=7))).status.join_failures
    assert failures is not None
    assert (failures.count, failures.last_at) == (1, at(7))
    assert "137" in failures.message


def test_join_failure_on_a_full_volume_records_the_missing_bytes() -> None:
    reported = json.dumps(
        {"outcome": "NoRoom", "error": "9 bytes are to be received, and 5 are free", "missingBytes": 4}
    )
    full = Ended(
        evidence=TerminationEvidence.NEVER_STARTED,
        at=START,
        never_ran=NeverRan.STAGE_FAILED,
        exit_code=8,
        message=reported,
    )
    failures = after_joiner_check(joiner(ended=full)).status.join_failures
    assert failures is not None
    assert (failures.full_volume, failures.missing_bytes) == ("v-j", 4)
    assert "9 bytes are to be received, and 5 are free" in failures.message


UNSCHEDULED = pod("j", machine=None, ccf=ContainerView(), stage=ContainerView())
UNBOUND = {"v-a": claim("v-a"), "v-j": claim("v-j", phase="Pending", volume_name=None)}


def waiting(state: PodState, **fields: Any) -> NodeRecord:
    """Return a joiner whose pod has been in this state since time 0."""
    return joiner(state=state, state_since=at(0), node_id=None, **fields)


def left_waiting(of: NodeRecord, *, after: float, view: PodView = UNSCHEDULED, **observed: Any) -> Draft:
    return after_joiner_check(of, pods={"a": pod("a"), "j": view}, after=after, **observed)


def test_unschedulable_joiner_is_stopped_and_its_volume_is_set_aside() -> None:
    unplaced = waiting(PodState.UNSCHEDULED, generation=2)
    assert left_waiting(unplaced, after=599).status.nodes[1].stop is None
    ctx = left_waiting(unplaced, after=601)
    assert ctx.status.nodes[1].stop == "NotStarted"
    used = ctx.status.volume("v-j")
    assert used is not None
    assert used.set_aside is not None
    assert left_waiting(waiting(PodState.UNSCHEDULED), after=601).status.nodes[1].stop == "NotStarted"


@pytest.mark.parametrize("hosts", [("m1", "m3"), ("m1", "m2", "m3")])
def test_unschedulable_joiner_on_a_bound_volume_is_no_failure_outside_a_rollout(hosts: tuple[str, ...]) -> None:
    volumes = [volume("v-a"), volume("v-j", machine="m3")]
    of = status(A, waiting(PodState.UNSCHEDULED, generation=2, machine=None), volumes=volumes)
    machines = {name: machine(name) for name in hosts}
    ctx = context(of, pods={"a": pod("a"), "j": UNSCHEDULED}, machines=machines, after=601)
    stop_failed_joiners(ctx, ctx.status.nodes[1:], WITH_PRIMARY, set())
    assert (ctx.status.nodes[1].stop, ctx.status.join_failures) == ("NotStarted", None)


def test_unschedulable_joiner_with_an_unbound_pvc_is_stopped_without_counting_as_a_failure() -> None:
    assert left_waiting(waiting(PodState.UNSCHEDULED), after=600, claims=UNBOUND).status.nodes[1].stop is None
    after = left_waiting(waiting(PodState.UNSCHEDULED), after=601, claims=UNBOUND).status
    assert (after.nodes[1].stop, after.join_failures, after.volumes[1].set_aside) == ("NotStarted", None, None)


@pytest.mark.parametrize(
    ("phase", "image", "nodes", "counts"),
    [
        pytest.param(RolloutPhase.STARTING_NODE, "ccf:8", 1, True, id="extra node with a changed spec"),
        pytest.param(RolloutPhase.STARTING_NODE, "ccf:7", 1, False, id="the spec is unchanged"),
        pytest.param(RolloutPhase.WAITING, "ccf:8", 3, False, id="a node is missing"),
        pytest.param(RolloutPhase.COMPLETE, "ccf:8", 1, False, id="the rollout is complete"),
    ],
)
def test_unschedulable_joiner_counts_as_a_failure_only_if_it_tries_a_changed_spec(
    phase: RolloutPhase, image: str, nodes: int, counts: bool
) -> None:
    old, new = Revision(image="ccf:7"), Revision(image=image)
    rollout = RolloutStatus(previous=old, to=new, total=3, phase=phase, started_at=at(0))
    of = status(A.model_copy(update={"joined_at": at(0)}), waiting(PodState.UNSCHEDULED), rollout=rollout)
    ctx = context(of, pods={"a": pod("a"), "j": UNSCHEDULED}, claims=UNBOUND, after=601, spec=spec(nodes=nodes))
    stop_failed_joiners(ctx, ctx.status.nodes[1:], WITH_PRIMARY, set())
    assert (ctx.status.join_failures is not None, ctx.status.volumes[1].set_aside) == (counts, None)


@pytest.mark.parametrize("state", sorted(UNTIL_IT_RUNS - {PodState.STAGING}))
@pytest.mark.parametrize("generation", [0, 2])
def test_joiner_stuck_before_its_start_is_stopped_at_the_deadline(state: PodState, generation: int) -> None:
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
    stop_failed_joiners(ctx, ctx.status.nodes[1:], WITH_PRIMARY, set())
    assert ctx.status.volumes[1].set_aside is not None, "the second time it may be"


def test_start_deadline_does_not_apply_to_a_joiner_that_has_run() -> None:
    ran = joiner(state=PodState.STAGED, state_since=at(0))
    assert left_waiting(ran, view=pod("j", ccf=ContainerView()), after=10**6).status.nodes[1].stop is None


def test_copy_of_the_spec_gets_the_same_image_check_as_the_spec(monkeypatch) -> None:
    monkeypatch.setattr("ccf_operator.domain.membership.joiner_planning.may_start_joiner", lambda context: False)
    ctx = context(status(A))
    assert not may_plan_joiner(ctx, ctx.spec.model_copy())


def test_corrected_spec_resets_the_join_backoff_and_the_failure_count() -> None:
    failures = JoinFailures(count=9, last_at=at(0), spec_digest=pod_spec_digest(spec(image="mistyped")))
    of = status(A, joiner(ended=terminated(after=1), spec_digest=pod_spec_digest(spec())), join_failures=failures)
    corrected, as_before = (context(of, after=1, spec=spec(image=image)) for image in ("ccf:7", "mistyped"))
    assert may_plan_joiner(corrected, corrected.spec)
    assert not may_plan_joiner(as_before, as_before.spec)
    ctx = context(of, after=1)
    stop_failed_joiners(ctx, ctx.status.nodes[1:], WITH_PRIMARY, set())
    assert ctx.status.join_failures is not None
    assert ctx.status.join_failures.count == 1


@pytest.mark.parametrize(
    ("machines", "is_host_free"),
    [
        pytest.param({"m1", "m2"}, True, id="a free host"),
        pytest.param({"m1"}, False, id="only the host of another node"),
        pytest.param(set[str](), False, id="no other host"),
    ],
)
def test_unschedulable_joiner_is_stopped_early_only_if_another_host_is_free(
    machines: set[str], is_host_free: bool
) -> None:
    def outcome(after: float) -> tuple[str | None, bool]:
        """Return why the joiner is stopped, and whether its volume is set aside."""
        own = volume("v-j", machine="m3")
        joiner = waiting(PodState.UNSCHEDULED, generation=2, machine=None)
        ctx = context(
            status(A, joiner, volumes=[volume("v-a", machine="m1"), own]),
            spec=spec(pods={"hostSpread": "Required"}),
            pods={"a": pod("a"), "j": replace(UNSCHEDULED, unschedulable="Insufficient cpu")},
            machines={name: machine(name) for name in (*machines, "m3")},
            after=after,
        )
        stop_failed_joiners(ctx, ctx.status.nodes[1:], WITH_PRIMARY, set())
        return ctx.status.nodes[1].stop, ctx.status.volumes[1].set_aside is not None

    assert outcome(29) == (None, False)
    assert outcome(31) == outcome(359) == ("Replaced" if is_host_free else None, False)
    assert outcome(361) == ("NotStarted", True)


# Without a primary

PULL_BACKOFF = ContainerView(waiting_reason="ImagePullBackOff")
STUCK = {n: pod(n, stage=PULL_BACKOFF, ccf=ContainerView(), phase="Pending", ready=False, machine="m2") for n in "jk"}
HAS_START_TIME = replace(STUCK["j"], ccf=ContainerView(started_at=at(30)))


def network(**joiner: Any) -> NetworkStatus:
    """Return a one-node service whose node has terminated. Two joiners have been pulling images since time 0."""
    known = {
        "command": Command.JOIN,
        "node_id": None,
        "started_at": None,
        "state": PodState.PULLING,
        "state_since": at(0),
        "machine": host_record("m2"),
        "spec_digest": pod_spec_digest(spec()),
    }
    dead = record("a", command=Command.START, ended=terminated())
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
def test_joiner_that_cannot_start_is_stopped_even_without_a_primary(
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
        pytest.param({"pods": {"j": HAS_START_TIME}}, id="its kubelet has said when it started"),
        pytest.param({"pods": {}}, id="its pod is gone"),
        pytest.param(
            {"pods": {"j": pod("j", machine="m2", deleting=True)}}, id="it runs, and somebody deletes its pod"
        ),
    ],
)
def test_joiner_that_may_have_started_is_not_stopped_without_a_primary(fields: dict[str, Any]) -> None:
    ctx = context(network(spec_digest="another"), after=3600, **observed_fields(**fields))
    stop_failed_joiners(ctx, service_joiners(ctx.status), view(ctx), set())
    assert ctx.status.nodes[1].stop is None
    assert judge_joiner(ctx, ctx.status.nodes[1], view(ctx), set())[0] is JoinerState.RUNNING


def test_unstarted_joiner_is_stopped_immediately_when_its_pod_is_deleted() -> None:
    going = replace(STUCK["j"], deleting=True)
    ctx = context(network(), after=60, **observed_fields(pods={"a": pod("a", ccf=ended_container()), "j": going}))
    stop_failed_joiners(ctx, service_joiners(ctx.status), view(ctx), set())
    assert ctx.status.nodes[1].stop == "NotStarted"


def test_suspected_loss_with_unstarted_joiners_suggests_pod_deletion_instead_of_a_taint(wording) -> None:
    first = decide(observation(network(), **observed_fields()))
    plan = decide(observation(first.status, after=60, **observed_fields()))
    assert plan.status.quorum.verdict is Verdict.SUSPECTED
    assert plan.status.required_action.kind is ActionKind.END_NODES
    assert plan.status.next_step == wording
    assert "kubectl -n default delete pod j k" in plan.status.next_step
    assert "kubectl taint" not in plan.status.next_step


# Trusted joiners

B, GONE = record("b"), record("c", ended=terminated())
ROWS = {"a": "Trusted", "b": "Trusted", "j": "Trusted"}


def joiner_through_c(**fields: Any) -> NodeRecord:
    return joiner(**{"join_target": "c", **fields})


def node_answers(**fields: Any) -> dict[str, NodeAnswers]:
    """Return the answers after the members removed `c` and trusted `j`, which still waits to join through `c`."""
    return {**quorum("a", "b", members="abj", **{"rows": ROWS, **fields}), "j": pending("j")}


def context_with(
    *nodes: NodeRecord, said: Mapping[str, NodeAnswers] | None = None, known: Configuration | None = None, after: float
) -> Draft:
    of = status(A, B, *nodes, configuration=known or configuration("a", "b", "j"))
    return context(of, answers=node_answers() if said is None else said, after=after)


def is_orphaned(*nodes: NodeRecord, after: float = 31, **observed: Any) -> bool:
    ctx = context_with(*nodes, after=after, **observed)
    of = view(ctx)
    trusted = frozenset[str]().union(*(config.nodes for config in of.configs))
    states = [judge_joiner(ctx, r, of, trusted)[0] for r in service_joiners(ctx.status)]
    return JoinerState.ORPHANED in states


@pytest.mark.parametrize("target", [[GONE], []], ids=["ended", "forgotten"])
def test_trusted_pending_joiner_is_orphaned_when_its_target_has_terminated(target: list[NodeRecord]) -> None:
    assert is_orphaned(joiner_through_c(), *target)


@pytest.mark.parametrize("after", [0, 30])
def test_joiner_is_not_orphaned_while_a_join_response_may_be_in_flight(after: float) -> None:
    assert not is_orphaned(joiner_through_c(), GONE, after=after)


def test_joiner_is_not_orphaned_just_after_a_termination_or_reconfiguration() -> None:
    assert not is_orphaned(joiner_through_c(), record("c", ended=terminated(after=5)))
    known = configuration("a", "b", "j")
    assert not is_orphaned(joiner_through_c(), GONE, known=known.model_copy(update={"seen_at": terminated(after=5).at}))


@pytest.mark.parametrize(
    "nodes",
    [
        [joiner_through_c(), record("c")],
        [joiner_through_c(join_target=None), GONE],
        [joiner_through_c(join_target="a"), GONE],
        [joiner_through_c(command=Command.START), GONE],
        [joiner_through_c(attempt=1), GONE],
    ],
    ids=["its target may be there", "unknown", "it asks another", "it asks nobody", "of an attempt"],
)
def test_only_a_service_joiner_whose_target_is_known_to_be_gone_is_orphaned(nodes: list[NodeRecord]) -> None:
    assert not is_orphaned(*nodes)


JOINT_CONFIGS = [config(*"abc"), config(*"abj", seqno=20)]


@pytest.mark.parametrize(
    "said",
    [
        {**node_answers(), "j": NodeAnswers(problem="timed out")},
        {**node_answers(), "j": answers("j", configs=None)},
        {**quorum("a", "b", members="abc"), "j": pending("j")},
        {**{n: answers(n, configs=JOINT_CONFIGS, primary="a", acks={"a": 20}) for n in "abc"}, "j": pending("j")},
        {"a": node_answers()["a"], "j": pending("j")},
    ],
    ids=["silent", "it was told", "not trusted", "not in force yet", "no majority agrees on the primary"],
)
def test_joiner_is_not_orphaned_unless_it_is_confirmed_both_pending_and_trusted(said: dict[str, NodeAnswers]) -> None:
    assert not is_orphaned(joiner_through_c(), GONE, said=said)


def test_joiner_is_not_orphaned_while_a_configuration_is_pending() -> None:
    assert not is_orphaned(joiner_through_c(), GONE, known=configuration("a", "b", "j", pending=["abcj"]))


def test_terminated_trusted_joiner_is_left_for_the_members_to_remove() -> None:
    of = status(A, B, joiner(ended=terminated()), configuration=configuration("a", "b", "j"))
    plan = decide(observation(of, answers=quorum("a", "b", members="abj")))
    assert [record.stop for record in plan.status.nodes[:3]] == [None, None, None]


def test_orphaned_joiner_is_stopped_then_replaced_and_removed_after_it_terminates() -> None:
    ctx = context_with(joiner_through_c(), GONE, after=31)
    ensure_nodes(ctx, view(ctx))
    assert {r.name: r.stop for r in ctx.status.nodes if r.ended is None} == {"a": None, "b": None, "j": "TargetGone"}
    asked_c = joiner_through_c(stop="TargetGone", ended=terminated(after=32))
    later = context_with(asked_c, GONE, said={n: s for n, s in node_answers().items() if n != "j"}, after=33)
    asked = ensure_nodes(later, view(later))
    assert asked.ended == (node_id("j"),)
    assert [r.command for r in later.status.nodes if r.name.startswith("bank-")] == [Command.JOIN]
