"""What people are told, in every status there is."""

from __future__ import annotations

from ccf_operator.api.attempt_status import CandidateResult
from ccf_operator.api.reasons import Reason
from ccf_operator.api.required_action import ActionKind, Actor
from ccf_operator.api.status import NetworkStatus
from ccf_operator.domain.effects import CreateNode
from ccf_operator.domain.observation import Observation
from ccf_operator.domain.obstacles.tracking import KEPT
from ccf_operator.domain.presentation.reasons import MEANINGS
from unit.simulation.kubernetes_model import Violation

_ENDS = ("kubectl taint", "delete pod", "delete ccf", "out-of-service", '"Start"')
"""What ends a node, or has one ended: not to be said by an operator that is cut off itself."""
_ENDING = (ActionKind.END_NODES, ActionKind.RELEASE_MACHINES, ActionKind.RECREATE_NETWORK)
_OF_MEMBERS = (
    ActionKind.OPEN_SERVICE,
    ActionKind.ACCEPT_SERVICE,
    ActionKind.SUBMIT_SHARES,
    ActionKind.VOTE_ON_PROPOSAL,
    ActionKind.ALLOW_CODE,
)
_DOCUMENTED = {(phase, meaning.reason.value) for meaning in MEANINGS for phase in meaning.phases}


def assert_told(status: NetworkStatus) -> None:
    """What holds of every status: its reason is documented, and whoever must act is told what to do.

    Programs are told the same as people.
    """
    assert (status.phase, status.reason) in _DOCUMENTED
    said = {condition.type: condition.status for condition in status.conditions}
    assert not said["Reconciling"] == said["Stalled"] == "True"
    assert said["Stalled"] == "False" or status.next_step
    required = status.required_action
    assert required is None or status.next_step
    if required is not None and required.kind is not ActionKind.TRUST_OR_REMOVE_NODES:  # which may be asked of either
        assert (required.actor is Actor.MEMBERS) == (required.kind in _OF_MEMBERS), required
    if required is not None and required.kind is ActionKind.DECIDE:
        assert required.command is not None
        assert required.command in status.next_step
    if status.reason == Reason.OPERATOR_ISOLATED:
        assert required is None or required.kind not in _ENDING, required
        assert not any(words in status.next_step for words in _ENDS), status.next_step


def assert_refusals_are_told(observation: Observation, status: NetworkStatus) -> None:
    """What the API server refuses is said in its words, and nothing is called lost for it meanwhile."""
    told = {(one.object, one.reason) for one in status.obstacles}
    for one in observation.refusals:
        if len(status.obstacles) < KEPT and (one.about, one.reason) not in told:
            raise Violation(f"{one.about} is refused, and nobody is told")
    # One whose pod is there waits for a machine, whatever else of it is refused.
    refused = {
        one.effect.node for one in observation.refusals if isinstance(one.effect, CreateNode)
    } - observation.pods.keys()
    before = observation.status.attempt
    waiting = {c.volume for c in (before.candidates if before else []) if c.result is None and c.node in refused}
    attempt = status.attempt
    if attempt is None or before is None or attempt.number != before.number:
        return
    ended = {it.name for it in observation.status.nodes if it.ended is not None}
    returned = {
        it.volume
        for it in status.nodes
        if it.attempt is None and it.ended is None and (it.name in ended or it.alive_evidence)
    }
    for candidate in attempt.candidates:
        claim = observation.claims.get(candidate.volume)
        if candidate.volume not in waiting or claim is None or claim.deleting:
            continue  # no pod is ever placed on a claim that goes, refused or not
        if candidate.result is CandidateResult.EXCLUDED:
            continue  # a person has left it out
        if candidate.volume in returned:
            continue  # its old node has come back, and no pod may start beside that, refused or not
        given_up = (
            candidate.result is CandidateResult.UNREACHABLE and candidate.retry_at is None and attempt.possible_loss
        )
        if given_up or attempt.reason == Reason.NOTHING_RECOVERED:
            raise Violation(f"{candidate.volume} is given up while its pod is refused")
