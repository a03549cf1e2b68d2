"""Evidence that a status is older than the cluster's state, and similar cases that are harmless."""

import json
from dataclasses import replace
from typing import Any

import pytest

from ccf_operator.api.attempt_status import Candidate, Survey
from ccf_operator.api.decision import Action, CCFRecoveryDecisionSpec
from ccf_operator.api.restore_status import Adopted, Outdated
from ccf_operator.api.service_status import HighWaterMark, ServiceStatus
from ccf_operator.api.status import Counters, NetworkStatus, Phase
from ccf_operator.contract.volume_annotation import VolumeAnnotation, read_annotation, write_annotation
from ccf_operator.domain import effects as fx
from ccf_operator.domain.decide import decide
from ccf_operator.domain.draft import Draft
from ccf_operator.domain.observation import ContainerView, DecisionView, Observation, Terminated
from ccf_operator.domain.service_identity import IdentityView
from ccf_operator.domain.status_repair.stale_status import find_evidence
from ccf_operator.model import labels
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
    configuration,
    ended_container,
    machine,
    node_id,
    observation,
    pending,
    pod,
    quorum,
    record,
    service,
    status,
    terminated,
)

KNOWN = ("a", "b", "c")
OF_NEW = configuration(*KNOWN).model_copy(update={"service": NEW})
LATE = f"bank-{UID[:5]}-7"
"""A node name whose number is below the counter."""
UNASSIGNED = f"bank-{UID[:5]}-100"
"""A node name that, according to the status, was never assigned."""
MUTATING_EFFECTS = (
    fx.CreateClaim
    | fx.AnnotateClaim
    | fx.CreateNode
    | fx.DeletePod
    | fx.ReleasePod
    | fx.DeleteConfigMap
    | fx.LabelPod
    | fx.SetServiceLabel
    | fx.ApplyServices
    | fx.ApplyGovernanceService
    | fx.ApplyPrimaryService
    | fx.ApplyTrustedBudget
    | fx.ApplyRecoveryBudget
    | fx.RemoveRecoveryBudget
    | fx.SetOwnerReference
    | fx.HoldPod
    | fx.ApplyIdentity
    | fx.DeleteRetiredNode
    | fx.CreateSnapshot
)


def running(**fields: Any) -> Observation:
    """Return an observation of a serving three-node network that matches its status."""
    of = status(*map(record, KNOWN), **{"configuration": configuration(*KNOWN), **fields})
    return observation(of, answers=quorum(*KNOWN))


def silent(**fields: Any) -> Observation:
    """Return the same observation as `running`, but no node responds."""
    return replace(running(**fields), answers={})


def adopting(**fields: Any) -> Observation:
    """Return an observation of adopted volumes. The nodes that wrote them have no records."""
    observed = silent(adopted=Adopted(decision="adopt", at=START, network_uids=[UID]), **fields)
    return replace(observed, status=observed.status.model_copy(update={"nodes": []}), pods={})


def adopting_instead_of(key: str) -> Observation:
    """Return an adoption whose first volume has another service, which the administrator did not choose."""
    observed = adopting()
    first, *others = observed.status.volumes
    volumes = [first.model_copy(update={"service": key}), *others]
    return replace(observed, status=observed.status.model_copy(update={"volumes": volumes}))


def annotation_with(**fields: Any) -> VolumeAnnotation:
    known: dict[str, Any] = {
        "network_uid": UID,
        "lineage": [0],
        "next_generation": 1,
        "service_certificate": f"PEM {OLD}",
        "service_key": OLD,
    }
    return VolumeAnnotation(**{**known, **fields})


def with_annotation(observed: Observation, volume: str = "v-a", **fields: Any) -> Observation:
    """Return the observation with an annotation on the PVC of `volume`."""
    annotated = replace(
        observed.claims[volume], annotations={labels.VOLUME_ANNOTATION: write_annotation(annotation_with(**fields))}
    )
    return replace(observed, claims={**observed.claims, volume: annotated})


def with_pod(observed: Observation, name: str, **fields: Any) -> Observation:
    return replace(observed, pods={**observed.pods, name: pod(name, **fields)})


def with_claim(observed: Observation, name: str, **fields: Any) -> Observation:
    return replace(observed, claims={**observed.claims, name: claim(name, **fields)})


def refused(*claims: dict[str, Any]) -> ContainerView:
    message = json.dumps({"version": 1, "outcome": "Outdated", "claims": list(claims)})
    return ContainerView(terminated=Terminated(6, message=message))


def staged(observed: Observation, stage: ContainerView) -> Observation:
    return with_pod(observed, "a", stage=stage, ccf=ContainerView(), phase="Failed")


def in_an_attempt(*candidates: str, **fields: Any) -> NetworkStatus:
    made = attempt(*map(candidate, candidates), **fields)
    nodes = [record(f"r-{name}", volume=f"v-{name}", generation=1, attempt=1) for name in candidates]
    return status(*(record(name, ended=terminated()) for name in KNOWN), *nodes, attempt=made)


def without_a_record(**fields: Any) -> Observation:
    """Return an observation in which the record of `a` was removed. Its pod, which wrote to `v-a`, still exists."""
    of = running().status.model_copy(update={"nodes": [record("b"), record("c")]}, deep=True)
    return with_pod(observation(of), "a", **{"claim": "v-a", "generation": 0, **fields})


OUTDATED_CASES: dict[str, Observation] = {
    "a pod of a number never planned, though it has ended": with_pod(
        silent(), UNASSIGNED, ccf=ContainerView(started_at=START, terminated=Terminated(0))
    ),
    "a pod that runs and is on no record": with_pod(silent(), LATE),
    "a pod that runs under the name of another": with_pod(silent(), "a", uid="another"),
    "a pod that serves and is on no record": replace(
        with_pod(silent(), LATE), answers={LATE: answers(LATE, primary=LATE)}
    ),
    "a ConfigMap of a number never planned": replace(silent(), config_maps=frozenset({UNASSIGNED})),
    "a claim of a number never planned": with_claim(silent(), f"bank-ledger-{UID[:5]}-100"),
    "a claim that is on no record": with_claim(silent(), f"bank-ledger-{UID[:5]}-7"),
    "a claim that knows of a later service": with_annotation(silent(), service_key=NEW, recovery_count=1),
    "a claim that knows of another service": with_annotation(silent(), service_key=NEW),
    "a PVC has a longer lineage": with_annotation(silent(), lineage=[0, 1], next_generation=1),
    "a claim that knows of later generations": with_annotation(silent(), next_generation=2),
    "a claim that knows of later nodes": with_annotation(silent(), next_node=101),
    "a claim that knows of later volumes": with_annotation(silent(), next_volume=101),
    "a claim that knows of a later configuration": with_annotation(
        silent(), configuration=configuration(*KNOWN, seqno=11)
    ),
    "a claim that knows of another configuration at that seqno": with_annotation(
        silent(), configuration=configuration("a")
    ),
    "a claim that knows another count of recoveries of that service": with_annotation(
        silent(service=service(recovery_count=3))
    ),
    "a claim that knows that the service was open": with_annotation(silent(service=service(opened_at=None))),
    "no certificate on record": silent(service=service(certificate=None)),
    "a PVC names a service, but the status has none": with_annotation(silent(service=ServiceStatus())),
    "clients that know of a later service": replace(silent(), identity=IdentityView(NEW, 1)),
    "clients that know of another service": replace(silent(), identity=IdentityView(NEW, 0)),
    "clients that know of a service where the first is being started": replace(
        observation(status(record("a"), service=ServiceStatus()), answers={}), identity=IdentityView(NEW, 0)
    ),
    "a generation that another node has claimed": staged(
        silent(), refused({"generation": 0, "node": "x", "command": "Join", "recoveryCount": 0})
    ),
    "a generation above all that were given away": staged(
        silent(), refused({"generation": 1, "node": "x", "command": "Join", "recoveryCount": 0})
    ),
    "a generation that nobody says who has claimed": staged(silent(), refused({"generation": 5, "node": None})),
    "nodes that serve as another service, whose pods do not say what they are": replace(
        silent(),
        answers=quorum(*KNOWN, key=NEW, recovery_count=1, previous=OLD),
        pods={name: pod(name) for name in KNOWN},
    ),
    "no node on record": observation(status(volumes=silent().status.volumes)),
    "no volume on record": observation(status(*map(record, KNOWN), volumes=[])),
    "so few members on record that no end of theirs proves a loss": observation(
        status(record("a"), configuration=configuration(*KNOWN)), answers={}
    ),
    "no configuration on record": observation(status(*map(record, KNOWN)), answers={}),
    "a configuration of the service before": silent(configuration=OF_NEW),
    "a configuration of no nodes": silent(configuration=configuration()),
    "an attempt whose node is not on record": observation(
        in_an_attempt("a").model_copy(update={"nodes": [record("a", ended=terminated())]})
    ),
    "a pod that has ended and wrote the ledger on record": without_a_record(ccf=ended_container(), phase="Failed"),
    "one whose machine is said to be gone": replace(
        without_a_record(), machines={"m1": machine(out_of_service=True)}, answers={}
    ),
    "one that its kubelet has rejected, whose process may run on": without_a_record(
        ccf=ContainerView(), stage=ContainerView(), phase="Failed", reason="NodeAffinity"
    ),
    "a node of an attempt that is not in progress": observation(
        status(record("a", attempt=7), record("b"), record("c"), configuration=configuration(*KNOWN)), answers={}
    ),
    "two nodes that write one generation": observation(
        status(record("a"), record("b", volume="v-a"), record("c"), configuration=configuration(*KNOWN)), answers={}
    ),
    "an attempt that knows of a node which is not on record": observation(
        in_an_attempt("a", node_volumes={node_id("a"): "v-a", node_id("x"): "v-x"})
    ),
    "an attempt whose volume is not on record": observation(in_an_attempt("a").model_copy(update={"volumes": []})),
    "a candidate that was chosen": with_pod(
        observation(in_an_attempt("a", "b")), "r-a", labels={labels.ROLE: labels.Role.WINNER.value}
    ),
    "a mark that is none": silent(high_water_mark=HighWaterMark(tx_id="many", service=OLD, seen_at=START)),
    "a winner's transaction id that is none": observation(
        in_an_attempt("a", winner=chosen_node("r-a", tx_id="2."), phase="Joining")
    ),
    "a survey's transaction id that is none": observation(
        in_an_attempt("a").model_copy(
            update={"attempt": attempt(candidate("a", stage="Staged", survey=Survey(last_signed="2.x")))}
        )
    ),
}


@pytest.mark.parametrize("what", OUTDATED_CASES)
def test_outdated_status_blocks_the_network_and_changes_no_workload(what: str) -> None:
    observed = OUTDATED_CASES[what]
    plan = decide(observed)
    assert (plan.status.phase, plan.status.reason) == (Phase.BLOCKED, "StatusOutdated")
    assert plan.status.outdated is not None
    assert plan.status.outdated.evidence
    assert plan.status.outdated.evidence[0].what in plan.status.message
    assert "kubectl" in plan.status.next_step
    assert [effect for effect in plan.effects if isinstance(effect, MUTATING_EFFECTS)] == []
    assert any(isinstance(effect, fx.ApplyNetworkPolicy) for effect in plan.effects), "what runs is still asked"
    assert "StatusOutdated" in {event.reason for event in plan.status.pending_events}
    assert plan.status.nodes == observed.status.nodes, "a person may put the newest one back"
    again = decide(replace(observed, status=plan.status))
    assert again.status.outdated == plan.status.outdated, "its own counters speak for it"
    assert again.status.counters == plan.status.counters


@pytest.mark.parametrize(
    ("candidates", "where"),
    [
        ([candidate("a")], None),
        ([candidate("a"), candidate("b", lineage=[])], None),
        ([], "status.attempt.candidates"),
        ([candidate("a", lineage=[0, 0])], "status.attempt.candidates[v-a].lineage"),
        ([candidate("a", lineage=[1])], "status.attempt.candidates[v-a].lineage"),
        ([candidate("a", lineage=[1000])], "status.attempt.candidates[v-a].lineage"),
    ],
    ids=["sound", "nothing to read", "the chosen one is missing", "one twice", "what it writes", "never given away"],
)
def test_attempt_with_a_missing_winner_or_an_invalid_lineage_is_outdated(
    candidates: list[Candidate], where: str | None
) -> None:
    """The winner's generations become the ledger of the service when it opens."""
    of = in_an_attempt("a", "b").model_copy(update={"configuration": configuration(*KNOWN)})
    of.attempt = attempt(*candidates, winner=chosen_node("r-a"), phase="Joining")
    found = {one.where for one in find_evidence(Draft.of(observation(of)))}
    assert found == ({where} if where is not None else set())


def test_recovery_count_on_adopted_pvcs_does_not_make_the_status_outdated() -> None:
    observed = with_annotation(adopting(service=service(recovery_count=3)))
    assert decide(observed).status.outdated is None


def test_pvc_annotation_that_contradicts_the_running_service_is_corrected() -> None:
    plan = decide(with_annotation(running(), service_key=NEW))
    assert plan.status.outdated is None
    [written] = [
        read_annotation(one.annotation)
        for one in plan.effects
        if isinstance(one, fx.AnnotateClaim) and one.volume == "v-a"
    ]
    assert written is not None
    assert written.service_key == OLD


@pytest.mark.parametrize("what", OUTDATED_CASES)
def test_network_resumes_once_the_status_is_current_again(what: str) -> None:
    was = decide(OUTDATED_CASES[what]).status
    newest = running().status.model_copy(update={"outdated": None, "counters": was.counters})
    goes_on = decide(replace(running(), status=newest))
    assert goes_on.status.outdated is None
    assert goes_on.status.phase is Phase.RUNNING
    assert goes_on.status.counters.next_node >= was.counters.next_node


HARMLESS_CASES: dict[str, Observation] = {
    "all is as it should be": running(),
    "no configuration on record, and a primary tells of it": observation(
        status(*map(record, KNOWN)), answers=quorum(*KNOWN)
    ),
    "enough members on record to prove a loss": observation(
        status(record("a"), record("b"), configuration=configuration(*KNOWN)), answers={}
    ),
    "one that has not told its id, who may be a member": observation(
        status(record("a"), record("x", node_id=None), configuration=configuration(*KNOWN)), answers={}
    ),
    "few members on record, and a primary leads": observation(
        status(record("a"), record("b", node_id=None), configuration=configuration("a", "b")),
        answers=quorum("a", members=("a",)),
    ),
    "no certificate on record, and a primary tells it": running(service=service(certificate=None)),
    "a PVC has another configuration at that seqno, and a primary responds": with_annotation(
        running(), configuration=configuration("a")
    ),
    "a PVC lists the recorded configuration in another order": with_annotation(
        silent(), configuration=configuration(*KNOWN[::-1])
    ),
    "the PVCs match the status": with_annotation(running(), next_node=100, next_volume=100, high_water_mark="2.10"),
    "a claim says what was before the last recovery": with_annotation(
        silent(service=service(public_key=NEW, recovery_count=1), configuration=OF_NEW), recovery_count=0
    ),
    "a claim is of an earlier network": with_annotation(
        running(), network_uid="another", recovery_count=7, next_node=900
    ),
    "a pod is of an earlier network": with_pod(running(), UNASSIGNED, owner_uid="another"),
    "a claim of an earlier network is there": with_claim(running(), "x", labels={labels.NETWORK_UID: "another"}),
    "a ignored claim is there": with_claim(running(ignored=["uid-x"]), "x"),
    "a late pod that never started": with_pod(running(), LATE, ccf=ContainerView(), stage=ContainerView(running=True)),
    "a late pod that has ended": with_pod(
        running(), LATE, ccf=ContainerView(started_at=START, terminated=Terminated(0))
    ),
    "one without a record that never started": without_a_record(
        ccf=ContainerView(), stage=ended_container(3), phase="Failed"
    ),
    "a person has adopted the volume on which it wrote": with_pod(
        adopting(), "a", claim="v-a", generation=0, ccf=ended_container()
    ),
    "an attempt goes on from what a person has adopted": observation(
        in_an_attempt("a", node_volumes={node_id("x"): "v-x"}).model_copy(
            update={
                "adopted": Adopted(decision="d", at=START),
                "nodes": [record("r-a", volume="v-a", generation=1, attempt=1)],
            }
        )
    ),
    "a late joiner that is outside": replace(
        with_pod(running(), LATE, join_target="a"), answers={**quorum(*KNOWN), LATE: pending(LATE)}
    ),
    "a late candidate of an attempt that is over": replace(
        with_pod(running(), LATE),
        answers={**quorum(*KNOWN), LATE: answers(LATE, key=NEW, status="Recovering", recovery_count=1)},
    ),
    "clients are told by hand, and the service serves": replace(running(), identity=IdentityView(NEW, 99)),
    "clients are still told of the service before": replace(
        silent(service=service(public_key=NEW, recovery_count=1), configuration=OF_NEW), identity=IdentityView(OLD, 0)
    ),
    "clients were told of a service that was ignored": replace(
        silent(service=service(opened_at=None), ignored=[NEW]), identity=IdentityView(NEW, 1)
    ),
    "a person has decided about what the claims say": replace(
        with_annotation(adopting_instead_of(NEW), service_key=NEW, recovery_count=1),
        identity=IdentityView(NEW, 1),
    ),
    "a node on record is refused for what another on record has claimed": staged(
        observation(
            status(
                record("a"),
                record("b", volume="v-a", generation=1, ended=terminated()),
                record("c"),
                configuration=configuration(*KNOWN),
            )
        ),
        refused({"generation": 1, "node": "b"}),
    ),
    "`stage` says nothing that reads": staged(silent(), ContainerView(terminated=Terminated(6, message="?"))),
    "the reading of a volume that shows nothing has left numbers out": with_annotation(
        running(), next_generation=101, final=True
    ),
}


@pytest.mark.parametrize("what", HARMLESS_CASES)
def test_harmless_difference_does_not_make_the_status_outdated(what: str) -> None:
    assert decide(HARMLESS_CASES[what]).status.outdated is None


def test_running_pod_without_a_record_is_not_deleted() -> None:
    plan = decide(with_pod(running(), LATE))
    assert not [effect for effect in plan.effects if isinstance(effect, fx.DeletePod | fx.ReleasePod)]


def test_counters_are_raised_to_the_values_on_pvcs_and_never_lowered() -> None:
    observed = with_annotation(
        replace(silent(), config_maps=frozenset({UNASSIGNED})), next_generation=7, next_node=300, next_volume=250
    )
    found = decide(observed).status
    assert found.counters.next_node >= 300
    assert found.counters.next_volume >= 250
    volume = found.volume("v-a")
    assert volume is not None
    assert volume.next_generation > 6
    lower = replace(observed, status=found, claims=running().claims, config_maps=frozenset())
    assert decide(lower).status.counters == found.counters, "never lowered"


@pytest.mark.parametrize("edited", ["counters", "generations"])
def test_counters_below_the_recorded_names_and_generations_are_raised(edited: str) -> None:
    named = [record(f"bank-{UID[:5]}-{n}", volume=f"bank-ledger-{UID[:5]}-{n}") for n in range(3)]
    of = status(*named, configuration=configuration(*(one.name for one in named)))
    if edited == "counters":
        of.counters = Counters()
    for volume in of.volumes if edited == "generations" else ():
        volume.next_generation = 0
    after = decide(observation(of, answers=quorum(*(one.name for one in named)))).status
    assert after.phase is Phase.RUNNING
    assert after.counters.next_node > 2
    assert after.counters.next_volume > 2
    assert all(volume.next_generation > 0 for volume in after.volumes)


@pytest.mark.parametrize(
    "action", [Action.START, Action.APPROVE, Action.RESUME, Action.ABORT, Action.PIN, Action.EXCLUDE]
)
def test_recovery_decision_is_refused_while_the_status_is_outdated(action: Action, wording) -> None:
    observed = with_annotation(silent(), service_key=NEW, recovery_count=1)
    spec = CCFRecoveryDecisionSpec(network="bank", token="start-0", action=action, volume=None)
    plan = decide(replace(observed, decisions=(DecisionView("word", "uid-word", at(0), spec),)))
    [answer] = [effect for effect in plan.effects if isinstance(effect, fx.AnswerDecision)]
    assert answer.state.value == "Refused"
    assert answer.message == wording


def test_unstarted_pod_with_a_recorded_name_and_another_uid_does_not_outdate_the_status() -> None:
    """The pod of a recorded node may have been recreated with the same name."""
    observed = with_pod(running(), "a", uid="another", ccf=ContainerView(), stage=ContainerView())
    assert decide(observed).status.outdated is None


def test_network_deletion_does_not_overwrite_a_newer_pvc_annotation() -> None:
    observed = replace(with_annotation(silent(), service_key=NEW, recovery_count=1), deleting=True)
    written = [effect.volume for effect in decide(observed).effects if isinstance(effect, fx.AnnotateClaim)]
    assert "v-a" not in written
    assert written


def test_outdated_status_does_not_mark_pvc_annotations_as_final() -> None:
    outdated = Outdated(since=START, next_node=100, next_volume=100)
    plan = decide(replace(silent(outdated=outdated), deleting=True))
    written = [json.loads(effect.annotation) for effect in plan.effects if isinstance(effect, fx.AnnotateClaim)]
    assert written
    assert {one["final"] for one in written} == {False}


def test_outdated_status_advises_retaining_every_volume_that_is_being_deleted() -> None:
    """The node records are unreliable in this state, so any volume with a ledger may be needed."""
    of = status(volumes=silent().status.volumes, configuration=configuration(*KNOWN))
    going = {name: claim(name, deleting=True) for name in silent().claims}
    plan = decide(observation(of, claims=going, answers={}))
    assert plan.status.reason == "StatusOutdated"
    assert "kubectl patch pv pv-v-a pv-v-b pv-v-c" in plan.status.next_step


def test_next_step_suggests_a_patch_for_a_deleted_pod_with_no_reported_termination() -> None:
    """Deleting the pod again has no effect, and no volume is scanned while the pod may be running."""
    given_up = {"deleting": True, "phase": "Failed", "ccf": ContainerView(), "stage": ContainerView()}
    remedy = decide(with_pod(silent(), UNASSIGNED, **given_up)).status.next_step
    assert f"kubectl -n default patch pod {UNASSIGNED} --type json" in remedy
    assert f"delete pod {UNASSIGNED}" not in remedy
    assert (
        "patch pod" not in decide(with_pod(silent(), UNASSIGNED, **{**given_up, "phase": "Running"})).status.next_step
    )


def test_message_counts_the_evidence_that_it_omits(wording) -> None:
    observed = replace(silent(), config_maps=frozenset(f"bank-{UID[:5]}-{n}" for n in range(100, 120)))
    assert "14" in decide(observed).status.message
    assert decide(observed).status.message == wording


def test_terminating_pvcs_are_reported_while_the_status_is_outdated() -> None:
    observed = with_claim(silent(outdated=Outdated(since=START, next_node=100, next_volume=100)), "v-a", deleting=True)
    plan = decide(with_annotation(observed, volume="v-b", service_key=NEW, recovery_count=1))
    assert plan.status.reason == "StatusOutdated"
    assert "replace --subresource=status" in plan.status.next_step
    assert "persistentVolumeReclaimPolicy" in plan.status.next_step
    assert "ClaimsTerminating" in {event.reason for event in plan.status.pending_events}


@pytest.mark.parametrize(
    ("service_status", "ready_app", "harmless"),
    [("Recovering", False, True), ("Hibernating", False, False), ("Recovering", None, False)],
)
def test_an_unrecorded_node_must_show_that_its_service_is_not_open(service_status, ready_app, harmless):
    late = replace(answers(LATE, key=NEW, status=service_status, recovery_count=1), ready_app=ready_app)
    observed = replace(with_pod(running(), LATE), answers={**quorum(*KNOWN), LATE: late})
    assert (decide(observed).status.outdated is None) is harmless
