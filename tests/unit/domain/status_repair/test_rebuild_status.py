"""If a network loses its status while its nodes run, the operator rebuilds it only from unambiguous evidence."""

import json
from collections.abc import Callable
from dataclasses import replace
from typing import Any

import pytest

from ccf_operator.api.status import NetworkStatus, Phase
from ccf_operator.domain.decide import decide
from ccf_operator.domain.effects import CreateClaim, CreateNode, DeleteConfigMap, DeletePod, ReleasePod
from ccf_operator.domain.observation import Observation
from ccf_operator.domain.status_repair.rebuild_status import records_from_pods
from ccf_operator.model.labels import ROLE, VOLUME_ANNOTATION, Role
from model.ccf_model import OPEN
from model.history import History
from model.steps.scenarios import kill, names, opened

POD_AND_VOLUME_EFFECTS = CreateNode | CreateClaim | DeletePod | ReleasePod | DeleteConfigMap


def with_lost_status(recovered: bool = False) -> Observation:
    """Return an observation of an open three-node service after its status was erased."""
    history = opened()
    if recovered:
        kill(history)
        history.run_to_completion()
    history.settle()
    history.lose_status()
    return history.observe()


def with_pod(observation: Observation, number: int, **fields: Any) -> Observation:
    name = sorted(observation.pods)[number]
    return replace(observation, pods={**observation.pods, name: replace(observation.pods[name], **fields)})


def relabelled(observation: Observation, number: int, **labels: str) -> Observation:
    pod = observation.pods[sorted(observation.pods)[number]]
    return with_pod(observation, number, labels={**pod.labels, **labels})


def silent(observation: Observation, *numbers: int) -> Observation:
    gone = {sorted(observation.pods)[number] for number in numbers}
    return replace(
        observation, answers={name: reported for name, reported in observation.answers.items() if name not in gone}
    )


def of_another_service(observation: Observation, number: int) -> Observation:
    name = sorted(observation.pods)[number]
    reported = observation.answers[name]
    assert reported.network is not None
    another = replace(reported, network=replace(reported.network, service_key="ab" * 32))
    return replace(observation, answers={**observation.answers, name: another})


def with_annotation(observation: Observation, **fields: Any) -> Observation:
    claims = {}
    for name, claim in observation.claims.items():
        annotation = json.loads(claim.annotations[VOLUME_ANNOTATION])
        claims[name] = replace(claim, annotations={VOLUME_ANNOTATION: json.dumps({**annotation, **fields})})
    return replace(observation, claims=claims)


@pytest.mark.parametrize("recovered", [False, True])
def test_lost_status_is_rebuilt_without_changing_pods_or_volumes(recovered: bool) -> None:
    observation = with_lost_status(recovered)
    plan = decide(observation)
    status = plan.status
    assert (status.phase, status.next_step) == (Phase.RUNNING, "")
    assert [effect for effect in plan.effects if isinstance(effect, POD_AND_VOLUME_EFFECTS)] == []
    assert {record.node_id for record in status.nodes} == set(
        status.configuration.nodes if status.configuration else ()
    )
    assert status.high_water_mark is not None
    assert status.recoveries == status.service.recovery_count == int(recovered)
    assert {v.service for v in status.volumes if v.lineage} == {status.service.public_key}
    assert "StatusResumed" in {event.reason for event in status.pending_events}


def test_previous_certificate_is_restored_even_if_nodes_report_it_late() -> None:
    observation = with_lost_status(recovered=True)
    known = decide(observation).status.service.previous_certificate
    assert known is not None
    untold = {name: replace(reported, previous_identity=None) for name, reported in observation.answers.items()}
    awaited = {name: replace(reported, awaited=True) for name, reported in untold.items()}
    assert decide(replace(observation, answers=awaited)).status.reason == "VolumesFound"

    given_up = decide(replace(observation, answers=untold)).status
    assert (given_up.phase, given_up.service.previous_certificate) == (Phase.RUNNING, None)
    assert decide(replace(observation, status=given_up)).status.service.previous_certificate == known


def test_rebuilt_status_reuses_no_name_or_generation() -> None:
    observation = with_lost_status()
    status = decide(observation).status
    numbers = [int(name.rpartition("-")[2]) for name in (*observation.pods, *observation.claims)]
    assert status.counters.next_node > max(numbers)
    assert status.counters.next_volume > max(numbers)
    assert all(volume.next_generation > max(volume.lineage) + 1 for volume in status.volumes)


def test_terminated_member_is_identified_from_its_pvc_annotation() -> None:
    history = opened()
    history.settle()
    dead = names(history)[2]
    history.kill(dead)
    history.pass_time(1)
    history.lose_status()
    status = decide(history.observe()).status
    record = status.node(dead)
    assert record is not None
    assert record.ended is not None
    assert status.configuration is not None
    assert record.node_id in status.configuration.nodes
    assert status.phase is Phase.DEGRADED
    assert f"remove_node {record.node_id}" in status.next_step


def test_status_of_an_unopened_service_is_rebuilt_once_it_opens() -> None:
    history = History()
    history.settle()
    leader = history.leader()
    assert leader is not None
    history.lose_status()
    history.reconcile()
    assert history.status.reason == "VolumesFound"
    history.ccf.change_status(leader, OPEN)
    history.settle()
    assert history.is_healthy(), (history.status.phase, history.status.message)
    history.write()
    kill(history)
    history.run_to_completion()
    assert history.is_healthy()
    history.check_nothing_is_lost()


IN_DOUBT: dict[str, Callable[[Observation], Observation]] = {
    "no quorum": lambda observation: silent(observation, 1, 2),
    "a service that is not open yet": lambda observation: replace(
        observation, answers={name: replace(said, ready_app=False) for name, said in observation.answers.items()}
    ),
    "two services": lambda observation: of_another_service(observation, 2),
    "a candidate that does not answer": lambda observation: silent(
        relabelled(observation, 2, **{ROLE: "candidate"}), 2
    ),
    "a winner of whom nothing is known": lambda observation: silent(relabelled(observation, 2, **{ROLE: "winner"}), 2),
    "a pod that does not say what it writes": lambda observation: with_pod(observation, 2, labels={}),
    "a claim that knows of a later service": lambda observation: with_annotation(
        observation, recoveryCount=1, serviceKey="ab" * 32
    ),
    "a claim of another service of the same time": lambda observation: with_annotation(
        observation, serviceKey="ab" * 32
    ),
    "another's objects": lambda observation: replace(observation, name_taken=("service/bank",)),
}


@pytest.mark.parametrize("doubt", IN_DOUBT.values(), ids=IN_DOUBT.keys())
def test_ambiguous_state_blocks_the_rebuild_and_changes_nothing(doubt: Callable[[Observation], Observation]) -> None:
    plan = decide(doubt(with_lost_status()))
    assert plan.status.phase is Phase.BLOCKED
    assert plan.status.next_step
    assert plan.status.nodes == []
    assert [effect for effect in plan.effects if isinstance(effect, POD_AND_VOLUME_EFFECTS)] == []


def test_blocked_rebuild_reports_that_it_may_resume_automatically(wording) -> None:
    status = decide(silent(with_lost_status(), 1, 2)).status
    assert status.reason == "VolumesFound"
    assert status.message == wording
    assert status.next_step == wording


def test_status_is_not_rebuilt_if_the_lineage_of_the_winner_is_unknown() -> None:
    observation = with_lost_status(recovered=True)
    silenced = {name: replace(claim, annotations={}) for name, claim in observation.claims.items()}
    assert decide(replace(observation, claims=silenced)).status.reason == "VolumesFound"


def test_rebuild_marks_pvcs_of_other_networks_as_ignored() -> None:
    observation = with_lost_status()
    another = replace(next(iter(observation.claims.values())), name="bank-ledger-99999-0", uid="another", labels={})
    status = decide(
        replace(observation, claims={**observation.claims, another.name: replace(another, annotations={})})
    ).status
    assert status.phase is Phase.RUNNING
    assert status.ignored == ["another"]


def test_existing_status_is_not_rebuilt() -> None:
    history = opened()
    history.settle()
    before = history.status
    assert isinstance(before, NetworkStatus)
    assert decide(history.observe()).status.counters == before.counters


def test_foreign_pods_and_scanner_pods_get_no_node_record() -> None:
    observation = with_lost_status()
    pods = list(observation.pods.values())
    pods[0] = replace(pods[0], owner_uid="another")
    pods[1] = replace(pods[1], labels={**pods[1].labels, ROLE: Role.SCANNER.value})
    pods[2] = replace(pods[2], generation=7, join_port=8444)
    [record] = records_from_pods(pods, observation.uid)
    assert (record.name, record.generation, record.join_port) == (pods[2].name, 7, 8444)
