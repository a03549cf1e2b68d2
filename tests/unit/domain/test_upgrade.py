"""An operator that is upgraded during a recovery continues the existing attempt."""

import json
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest

from ccf_operator.api.attempt_status import Attempt, AttemptResult
from ccf_operator.api.node_status import NodeRecord
from ccf_operator.api.status import NetworkStatus
from ccf_operator.api.stored_status import from_stored
from ccf_operator.ccf.node_responses import ConsensusConfig, ConsensusDetails, NodeAnswers
from ccf_operator.ccf.states import ServiceState, StartupState
from ccf_operator.domain.decide import decide
from ccf_operator.domain.effects import DeletePod
from ccf_operator.domain.observation import Observation
from ccf_operator.domain.recovery.tokens import token_belongs_to_attempt
from support.domain.given import START, UID, answers, claim, labels_of, machine, observation, pod

RELEASED_STATUSES: dict[str, Any] = json.loads((Path(__file__).parents[1] / "api" / "statuses_before.json").read_text())
"""Statuses that version 0.1.0 wrote, by phase and step of the attempt."""

STATES = {
    ServiceState.RECOVERING: StartupState.PART_OF_PUBLIC_NETWORK,
    ServiceState.OPEN: StartupState.PART_OF_NETWORK,
}
"""The state of the nodes in each state of a recovered service."""


def responses_of(record: NodeRecord, attempt: Attempt, service: ServiceState) -> NodeAnswers:
    """Return the responses of a node of the attempt. Each candidate is a separate service until a winner is chosen."""
    key = next((c.service_key for c in attempt.candidates if c.node == record.name), None)
    members, primary = [record.node_id], record.node_id
    if attempt.winner is not None and attempt.network is not None:
        key, members = attempt.winner.public_key, list(attempt.network.nodes)
        primary = attempt.network.nodes[0]
    assert record.node_id is not None
    assert key is not None
    responses = answers(
        record.name,
        key=key,
        status=service,
        state=STATES[service],
        view=4,
        commit="4.9",
        recovery_count=1,
        created="4.7",
        previous=attempt.base_service,
    )
    assert responses.state is not None
    configuration = ConsensusConfig(8, 8, frozenset(filter(None, members)))
    leadership = "Leader" if primary == record.node_id else "Follower"
    return replace(
        responses,
        node_id=record.node_id,
        state=replace(responses.state, node_id=record.node_id),
        consensus=ConsensusDetails((configuration,), {}, "Active", leadership, primary, 4),
    )


def observed(of: NetworkStatus, seconds: int, service: ServiceState = ServiceState.RECOVERING) -> Observation:
    """Return an observation that matches the status, `seconds` after the current phase began."""
    assert of.attempt is not None
    assert of.phase_since is not None
    running = [record for record in of.nodes if record.ended is None and record.node_id is not None]
    places = {record.name: record.machine for record in running if record.machine is not None}
    return observation(
        of,
        after=(of.phase_since - START).total_seconds() + seconds,
        pods={r.name: pod(r.name, uid=r.pod_uid, labels=labels_of(r), machine=places[r.name].name) for r in running},
        claims={v.name: claim(v.name, uid=v.uid, volume_name=v.persistent_volume) for v in of.volumes if v.uid},
        machines={m.name: machine(m.name, uid=m.uid, boot_id=m.boot_id) for m in places.values()},
        answers={record.name: responses_of(record, of.attempt, service) for record in running},
    )


@pytest.mark.parametrize("phase", [name for name, written in RELEASED_STATUSES.items() if "attempt" in written])
def test_attempt_of_an_earlier_release_continues_after_the_upgrade(phase: str) -> None:
    before = NetworkStatus.model_validate(from_stored(RELEASED_STATUSES[phase]))
    assert before.attempt is not None
    status = before
    for seconds in range(1, 4):
        plan = decide(observed(status, seconds))
        status = plan.status
        assert status.outdated is None
        assert status.attempt is not None
        assert (status.attempt.number, status.attempt.phase) == (before.attempt.number, before.attempt.phase)
        assert status.attempt.winner == before.attempt.winner
        assert token_belongs_to_attempt(before.attempt.token, status.attempt, UID)
        assert not [effect for effect in plan.effects if isinstance(effect, DeletePod)]
    assert (status.counters.next_attempt, status.history) == (before.counters.next_attempt, [])


def test_the_attempt_of_an_earlier_operator_succeeds() -> None:
    before = NetworkStatus.model_validate(from_stored(RELEASED_STATUSES["AwaitingMembers/AwaitingMembers"]))
    assert before.attempt is not None
    after = decide(observed(before, 1, ServiceState.OPEN)).status
    assert (after.attempt, after.recoveries) == (None, before.recoveries + 1)
    assert [(past.number, past.result) for past in after.history] == [(before.attempt.number, AttemptResult.SUCCEEDED)]
    assert after.counters.next_attempt == before.counters.next_attempt
