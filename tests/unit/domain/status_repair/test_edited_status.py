"""The operator trusts a manually edited status only if the nodes and kubelets do not contradict it."""

from dataclasses import replace
from typing import Any

import pytest

from ccf_operator.api.attempt_status import AttemptResult, AttemptSummary, Start
from ccf_operator.api.decision import Action, DecisionState
from ccf_operator.api.node_status import Command, NodeRecord, TerminationEvidence
from ccf_operator.api.restore_status import Adopted
from ccf_operator.api.service_status import HighWaterMark, ServiceStatus
from ccf_operator.api.status import Counters, DecisionRecord, NetworkStatus
from ccf_operator.contract.volume_annotation import VolumeAnnotation, write_annotation
from ccf_operator.domain.decide import decide
from ccf_operator.domain.draft import Draft
from ccf_operator.domain.effects import DeleteConfigMap, DeletePod, ReleasePod
from ccf_operator.domain.observation import ContainerView
from ccf_operator.domain.recovery.tokens import numbered_token
from ccf_operator.domain.status_repair.edited_status import corrected_lineage
from ccf_operator.domain.steps.corrections import (
    correct_adoption,
    correct_configuration,
    correct_from_pod,
    correct_high_water_mark,
    correct_node_ids,
    correct_start,
    correct_stops,
    correct_terminations,
)
from ccf_operator.model.labels import VOLUME_ANNOTATION
from ccf_operator.model.txid import TxID
from support.domain.given import (
    NEW,
    OLD,
    START,
    UID,
    answers,
    at,
    attempt,
    candidate,
    chosen_node,
    claim,
    config,
    configuration,
    decision_to_start,
    ended_container,
    host_record,
    machine,
    node_id,
    observation,
    pod,
    quorum,
    record,
    service,
    status,
    terminated,
    view,
    volume,
)

KNOWN = ("a", "b", "c")


def network(first: NodeRecord, after: float = 0, heard: bool = True, **fields: Any) -> Draft:
    """Return a serving network whose first node has this record."""
    observed = {"pods": {name: pod(name) for name in KNOWN}, "answers": quorum(*KNOWN, commit="2.20") if heard else {}}
    known = {
        key: fields.pop(key)
        for key in ("high_water_mark", "configuration", "attempt", "start", "decisions")
        if key in fields
    }
    of = status(first, record("b"), record("c"), **{"configuration": configuration(*KNOWN), **known})
    return Draft.of(observation(of, after=after, **{**observed, **fields}))


@pytest.mark.parametrize("evidence", [TerminationEvidence.CONTAINER_TERMINATED, TerminationEvidence.NEVER_STARTED])
@pytest.mark.parametrize("heard", [True, False])
def test_recorded_termination_of_a_running_node_is_revoked(evidence: TerminationEvidence, heard: bool) -> None:
    ctx = network(record("a", ended=terminated(evidence)), heard=heard)
    correct_terminations(ctx)
    assert ctx.status.nodes[0].ended is None
    assert [event.reason for event in ctx.status.pending_events] == ["EndTakenBack"]


def test_serving_node_recorded_as_terminated_is_neither_released_nor_replaced() -> None:
    ctx = network(record("a", ended=terminated(), stop="Gone", released=True))
    plan = decide(ctx.observation)
    assert not [effect for effect in plan.effects if isinstance(effect, DeletePod | ReleasePod)]
    assert [node.name for node in plan.status.nodes] == list(KNOWN)
    assert plan.status.nodes[0].serving


@pytest.mark.parametrize(
    ("there", "of", "taken_back"),
    [
        (machine(), host_record(), True),
        (machine(ready=False), host_record(), False),
        (machine(out_of_service=True), host_record(), False),
        (machine(boot_id="another"), host_record(), False),
        (machine(uid="another"), host_record(), False),
        (machine(), host_record(boot_id=None), False),
    ],
    ids=["it reports", "it is silent", "the word stands", "it has booted", "it is another", "not known"],
)
def test_termination_is_revoked_if_the_taint_is_gone_and_the_host_has_not_rebooted(
    there: Any, of: Any, taken_back: bool
) -> None:
    gone = record("a", machine=of, ended=terminated(TerminationEvidence.OUT_OF_SERVICE))
    ctx = network(gone, heard=False, machines={"m1": there})
    correct_terminations(ctx)
    assert (ctx.status.nodes[0].ended is None) is taken_back


@pytest.mark.parametrize(
    "ended",
    [
        pod("a", ccf=ended_container()),
        pod("a", uid="another"),
        pod("a", ccf=ContainerView(), phase="Failed"),
    ],
    ids=["its kubelet says so", "another pod runs", "its kubelet does not say"],
)
def test_recorded_termination_is_kept_without_contrary_evidence(ended: Any) -> None:
    ctx = network(record("a", ended=terminated()), heard=False, pods={"a": ended})
    correct_terminations(ctx)
    assert ctx.status.nodes[0].ended is not None


@pytest.mark.parametrize("heard", [True, False])
def test_unjustified_stop_of_a_member_node_is_revoked(heard: bool) -> None:
    plan = decide(network(record("a", stop="because"), heard=heard).observation)
    assert not [effect for effect in plan.effects if isinstance(effect, DeletePod)]
    assert plan.status.nodes[0].stop is None
    assert "StopTakenBack" in {event.reason for event in plan.status.pending_events}


IN_RECOVERY = configuration("b", "c").model_copy(update={"service": NEW})


def test_unjustified_stop_of_a_node_of_the_recovering_service_is_revoked() -> None:
    part = attempt(candidate("b"), winner=chosen_node("r-b"), network=configuration("a", "b"), phase="AwaitingMembers")
    ctx = network(record("a", stop="because", attempt=1), heard=False, attempt=part)
    correct_stops(ctx, view(ctx))
    assert ctx.status.nodes[0].stop is None


def test_generation_is_corrected_from_the_pod() -> None:
    reported, untold = record("a", generation=3), record("b", generation=3)
    correct_from_pod(reported, pod("a", generation=1))
    correct_from_pod(untold, pod("b", generation=None))
    assert (reported.generation, untold.generation) == (1, 3)


@pytest.mark.parametrize(
    ("known", "given", "told", "correct"),
    [
        ([0, 5], 2, 2, [0, 1]),
        ([0, 5], 6, 2, [0, 5]),
        ([0, 5], 2, 6, [0, 5]),
        ([], 2, 2, []),
        ([0, 0, 1], 2, 2, [0, 1]),
        ([1, 0], 2, 2, [0, 1]),
    ],
    ids=["never given away", "given away since", "its counter is wrong", "nothing on record", "one twice", "reversed"],
)
def test_invalid_lineage_is_corrected_from_the_pvc_annotation(
    known: list[int], given: int, told: int, correct: list[int]
) -> None:
    annotation = VolumeAnnotation(
        lineage=[0, 1], next_generation=told, service_certificate=f"PEM {OLD}", service_key=OLD, network_uid=UID
    )
    of = status(record("a"), volumes=[volume("v-a", known, next_generation=given)])
    claims = {"v-a": claim("v-a", annotations={VOLUME_ANNOTATION: write_annotation(annotation)})}
    ctx = Draft.of(observation(of, claims=claims))
    assert corrected_lineage(ctx, ctx.status.volumes[0]) == correct


@pytest.mark.parametrize(("command", "correct"), [(Command.RECOVER, [0, 1]), (Command.JOIN, [1])])
def test_ancestors_of_a_recovered_generation_are_restored_from_the_pvc_annotation(
    command: Command, correct: list[int]
) -> None:
    annotation = VolumeAnnotation(lineage=[0, 1], next_generation=2, service_certificate=f"PEM {OLD}", service_key=OLD)
    of = status(record("a", generation=1, command=command), volumes=[volume("v-a", [1], next_generation=2)])
    claims = {"v-a": claim("v-a", annotations={VOLUME_ANNOTATION: write_annotation(annotation)})}
    ctx = Draft.of(observation(of, claims=claims))
    assert corrected_lineage(ctx, ctx.status.volumes[0]) == correct


def test_recorded_volumes_without_a_service_or_nodes_are_treated_as_orphaned() -> None:
    plan = decide(observation(status(volumes=[volume("v-a")], service=ServiceStatus()), claims={"v-a": claim("v-a")}))
    assert plan.status.reason == "VolumesFound"
    assert plan.status.volumes == []


def test_attempt_in_an_otherwise_empty_status_is_abandoned_without_deleting_pods() -> None:
    """A status without its service, volumes and nodes is treated as lost."""
    left = NetworkStatus(attempt=attempt(candidate("a")), counters=Counters(next_node=100, next_volume=100))
    name = f"bank-{UID[:5]}-0"
    observed = observation(left, pods={name: pod(name)}, config_maps=frozenset({name}), claims={"v-a": claim("v-a")})
    plan = decide(observed)
    assert plan.status.attempt is None
    assert [past.number for past in plan.status.history] == [1]
    assert plan.status.reason == "VolumesFound"
    assert not [e for e in plan.effects if isinstance(e, DeletePod | ReleasePod | DeleteConfigMap)]


PLAUSIBLE_STOPS: dict[str, Draft] = {
    "Kubernetes was asked already": network(record("a", stop="x"), pods={"a": pod("a", deleting=True)}),
    "the members have removed it": network(
        record("a", stop="Retired"),
        answers=quorum("b", "c", members=("b", "c"), removable=("a",)),
    ),
    "it is no part of the service": network(record("a", stop="x"), configuration=configuration("b", "c")),
    "an attempt has to do with it": network(record("a", stop="Fenced"), attempt=attempt(candidate("a"))),
    "a person has it ended": network(
        record("a", stop="Started"),
        heard=False,
        start=Start(token="start-1", attempt=1, decision="word", at=START),
    ),
    "its attempt has not chosen it": network(
        record("a", stop="Loser", attempt=1),
        attempt=attempt(candidate("b"), winner=chosen_node("b"), network=IN_RECOVERY),
    ),
}


@pytest.mark.parametrize("why", PLAUSIBLE_STOPS)
def test_plausible_stop_is_kept(why: str) -> None:
    ctx = PLAUSIBLE_STOPS[why]
    correct_stops(ctx, view(ctx))
    assert ctx.status.nodes[0].stop is not None


def with_mark(tx_id: str, seen_at: float = -60) -> dict[str, Any]:
    return {"high_water_mark": HighWaterMark(tx_id=tx_id, service=OLD, seen_at=at(seen_at))}


@pytest.mark.parametrize("tx_id", ["2.21", "3.1", "999.1"])
@pytest.mark.parametrize("seen_at", [-60, 3600])
def test_high_water_mark_above_the_commit_of_every_node_is_corrected(tx_id: str, seen_at: float) -> None:
    ctx = network(record("a"), **with_mark(tx_id, seen_at))
    correct_high_water_mark(ctx, view(ctx))
    mark = ctx.status.high_water_mark
    assert mark is not None
    assert mark.tx_id == TxID(2, 20)
    assert [event.reason for event in ctx.status.pending_events] == ["HighWaterMarkCorrected"]


@pytest.mark.parametrize(
    "fields",
    [
        with_mark("2.20"),
        with_mark("2.21", -5),
        {**with_mark("2.21"), "answers": quorum("a", "b", members=KNOWN, commit="2.20")},
        {**with_mark("2.21"), "answers": quorum(*KNOWN, commit="2.20", view=3)},
        {**with_mark("2.21"), "answers": {}},
    ],
    ids=["it is right", "just now", "one is silent", "a new primary", "nobody answers"],
)
def test_plausible_high_water_mark_is_kept(fields: dict[str, Any]) -> None:
    ctx = network(record("a"), **fields)
    before = ctx.status.high_water_mark
    assert before is not None
    correct_high_water_mark(ctx, view(ctx))
    assert ctx.status.high_water_mark == before
    assert ctx.status.pending_events == []


@pytest.mark.parametrize(("seqno", "after", "forgotten"), [(21, 60, True), (20, 60, False), (21, 5, False)])
def test_configuration_beyond_the_commit_point_is_discarded(seqno: int, after: float, forgotten: bool) -> None:
    ctx = network(record("a"), after, configuration=configuration(*KNOWN, seqno=seqno))
    correct_configuration(ctx, view(ctx))
    assert (ctx.status.configuration is None) is forgotten


def test_discarded_configuration_is_rebuilt_from_the_primary() -> None:
    known = configuration("a", "x", "y", seqno=10**9)
    plan = decide(network(record("a"), 60, configuration=known).observation)
    assert plan.status.configuration is not None
    assert plan.status.configuration.seqno == 10
    assert plan.status.configuration.nodes == sorted(map(node_id, KNOWN))


def test_configuration_is_kept_until_the_primary_has_committed_in_its_view() -> None:
    configs = (config(*KNOWN),)
    responses = {name: answers(name, configs=configs, primary="a", view=3, commit="2.20") for name in KNOWN}
    ctx = network(record("a"), 60, configuration=configuration(*KNOWN, seqno=21), answers=responses)
    correct_configuration(ctx, view(ctx))
    assert ctx.status.configuration is not None


def test_unparsable_high_water_mark_does_not_crash_the_reconcile() -> None:
    observed = network(record("a")).observation
    broken = observed.status.model_copy(
        update={"high_water_mark": HighWaterMark(tx_id="x", service=OLD, seen_at=START)}
    )
    plan = decide(replace(observed, status=broken))
    assert plan.status.outdated is not None or plan.status.high_water_mark != broken.high_water_mark


RECOVERY_START = Start(token=numbered_token(UID, 1, OLD), attempt=1, decision="drill", at=at(0), ending_since=at(0))
START_DECISION = decision_to_start(RECOVERY_START)


@pytest.mark.parametrize(
    ("decisions", "believed"),
    [
        ([START_DECISION], True),
        ([], False),
        ([START_DECISION.model_copy(update={"name": "another"})], False),
        ([START_DECISION.model_copy(update={"action": Action.APPROVE.value})], False),
        ([START_DECISION.model_copy(update={"state": DecisionState.REFUSED})], False),
    ],
    ids=["decided", "by nobody", "by another decision", "by an approval", "refused"],
)
def test_recovery_start_without_a_matching_decision_stops_no_node(
    decisions: list[DecisionRecord], believed: bool
) -> None:
    ctx = network(record("a"), after=3600, start=RECOVERY_START, decisions=decisions)
    plan = decide(ctx.observation)
    assert (plan.status.start is not None) == believed
    assert any(isinstance(effect, DeletePod) for effect in plan.effects) == believed


@pytest.mark.parametrize(
    "over",
    [
        {"history": [AttemptSummary(number=1, result=AttemptResult.ABANDONED, ended_at=START)]},
        {"service": service(public_key=NEW), "configuration": None},
    ],
    ids=["its attempt is a past one", "its service was recovered"],
)
def test_start_of_a_finished_recovery_is_revoked(over: dict[str, Any]) -> None:
    observed = network(record("a"), after=3600, start=RECOVERY_START, decisions=[START_DECISION]).observation
    ctx = Draft.of(replace(observed, status=observed.status.model_copy(update=over)))
    correct_start(ctx)
    assert ctx.status.start is None
    assert [event.reason for event in ctx.status.pending_events] == ["StartTakenBack"]


ADOPTED = Adopted(decision="adopt", at=START)


@pytest.mark.parametrize(
    ("nodes", "goes_on"),
    [([record("a")], False), ([], True), ([record("r-a", attempt=1)], True)],
    ids=["a node of the service is on record", "none is", "a candidate is"],
)
def test_adoption_ends_once_the_service_has_nodes(nodes: list[NodeRecord], goes_on: bool) -> None:
    ctx = Draft.of(observation(status(*nodes, adopted=ADOPTED)))
    correct_adoption(ctx)
    assert (ctx.status.adopted is not None) is goes_on


def annotated_with_id(of: str, **fields: Any) -> dict[str, Any]:
    """Return PVCs in which the annotation of `v-a` names this node as the writer of gen-0."""
    annotation = VolumeAnnotation(
        **{
            "network_uid": UID,
            "service_certificate": f"PEM {OLD}",
            "service_key": OLD,
            "node_id": node_id(of),
            **fields,
        }
    )
    return {"claims": {"v-a": claim("v-a", annotations={VOLUME_ANNOTATION: write_annotation(annotation)})}}


@pytest.mark.parametrize(
    ("known", "observed", "correct"),
    [
        ("f" * 64, annotated_with_id("a"), node_id("a")),
        ("f" * 64, {}, "f" * 64),
        ("f" * 64, annotated_with_id("a", lineage=[1]), "f" * 64),
        ("f" * 64, annotated_with_id("a", network_uid="another"), "f" * 64),
        ("f" * 64, annotated_with_id("b"), "f" * 64),
        ("f" * 64, annotated_with_id("x"), "f" * 64),
        (node_id("a"), annotated_with_id("x"), node_id("a")),
    ],
    ids=[
        "its claim knows it",
        "nobody does",
        "another wrote that",
        "of another network",
        "that is another node",
        "that is no node of the service",
        "it is right",
    ],
)
def test_wrong_node_id_is_corrected_from_a_matching_pvc_annotation(
    known: str, observed: dict[str, Any], correct: str
) -> None:
    ctx = network(record("a", node_id=known), heard=False, **observed)
    correct_node_ids(ctx)
    assert ctx.status.nodes[0].node_id == correct
