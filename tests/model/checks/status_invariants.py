"""Invariants for the messages and advice in every status."""

import json
import re
from collections.abc import Iterator

from ccf_operator.api.attempt_status import CandidateResult
from ccf_operator.api.reasons import Reason
from ccf_operator.api.required_action import ActionKind, Actor
from ccf_operator.api.spec import CCFNetworkSpec
from ccf_operator.api.status import NetworkStatus
from ccf_operator.domain.effects import CreateNode
from ccf_operator.domain.observation import Observation
from ccf_operator.domain.obstacles.tracking import KEPT
from ccf_operator.domain.presentation.reasons import MEANINGS
from model.kubernetes_model import Violation

_STOP_COMMANDS = ("kubectl taint", "delete pod", "delete ccf", "out-of-service", '"Start"')
"""Commands that stop a node. An operator that is isolated must not advise them."""
_STOP_ACTIONS = (ActionKind.END_NODES, ActionKind.RELEASE_MACHINES, ActionKind.RECREATE_NETWORK)
_MEMBER_ACTIONS = (
    ActionKind.OPEN_SERVICE,
    ActionKind.ACCEPT_SERVICE,
    ActionKind.SUBMIT_SHARES,
    ActionKind.VOTE_ON_PROPOSAL,
    ActionKind.ALLOW_CODE,
)
_DOCUMENTED = {(phase, meaning.reason.value) for meaning in MEANINGS for phase in meaning.phases}


def assert_status_is_actionable(status: NetworkStatus) -> None:
    """Check that the status has a documented reason, and a next step whenever action is required.

    The machine-readable fields must agree with the text.
    """
    assert (status.phase, status.reason) in _DOCUMENTED
    reported = {condition.type: condition.status for condition in status.conditions}
    assert not reported["Reconciling"] == reported["Stalled"] == "True"
    assert reported["Stalled"] == "False" or status.next_step
    required = status.required_action
    assert required is None or status.next_step
    if required is not None and required.kind is not ActionKind.TRUST_OR_REMOVE_NODES:  # Either actor can do this.
        assert (required.actor is Actor.MEMBERS) == (required.kind in _MEMBER_ACTIONS), required
    if required is not None and required.kind is ActionKind.DECIDE:
        assert required.command is not None
        assert required.command in status.next_step
    if status.reason == Reason.OPERATOR_ISOLATED:
        assert required is None or required.kind not in _STOP_ACTIONS, required
        assert not any(words in status.next_step for words in _STOP_COMMANDS), status.next_step


def assert_advice_changes_the_spec(spec: CCFNetworkSpec, status: NetworkStatus) -> None:
    """Check that no message advises a value that the spec already has."""
    texts = (status.message, status.next_step, *(condition.message for condition in status.conditions))
    for advice, change in _advised_changes("\n".join(texts)):
        if _is_in_effect(change, {"spec": spec.model_dump(mode="json", by_alias=True)}):
            raise Violation(f"the status advises what the spec already has: {advice}")


def _advised_changes(text: str) -> Iterator[tuple[str, dict]]:
    """Yield each sentence or command that changes the spec, with the change as a merge patch."""
    for found in re.finditer(r"[Ss]et (spec(?:\.\w+)+)(?: to (\w+)|: (\w+)|(?=\.(?:\s|$)))", text):
        change = found[2] or found[3] or "true"
        for key in reversed(found[1].split(".")):
            change = {key: change}
        yield found[0], change
    for found in re.finditer(r"patch ccf .*?'(\{.*?\})'", text):
        yield found[0], json.loads(found[1])


def _is_in_effect(change: object, current: object) -> bool:
    if not isinstance(change, dict):
        return str(change).lower() == str(current).lower()
    fields = current if isinstance(current, dict) else {}
    return all(_is_in_effect(value, fields.get(key)) for key, value in change.items())


def assert_pending_pods_are_reported(observation: Observation, status: NetworkStatus) -> None:
    """Check that the status names each serving pod that Kubernetes would evict regardless of its budget."""
    [condition] = [condition for condition in status.conditions if condition.type == "EvictionProtected"]
    serving = {record.pod_uid for record in status.live_nodes() if record.serving and record.stop is None}
    for pod in observation.pods.values():
        is_reported = condition.status == "False" and pod.name in condition.message
        if pod.uid in serving and pod.phase == "Pending" and not pod.deleting and not is_reported:
            raise Violation(f"{pod.name} serves in a Pending pod, and the status does not report it")


def assert_refusals_are_reported(observation: Observation, status: NetworkStatus) -> None:
    """Check that each API server refusal is reported with its reason, and that no volume is abandoned because of it."""
    reported = {(one.object, one.reason) for one in status.obstacles}
    for one in observation.refusals:
        if len(status.obstacles) < KEPT and (one.about, one.reason) not in reported:
            raise Violation(f"{one.about} is refused, and nobody is told")
    # If the pod exists, the node is waiting for a host, even if another request for it is refused.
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
            continue  # No pod is ever scheduled on a PVC that is being deleted.
        if candidate.result is CandidateResult.EXCLUDED:
            continue  # An administrator excluded the volume.
        if candidate.volume in returned:
            continue  # The volume's old node has returned, so no candidate may start on it.
        given_up = (
            candidate.result is CandidateResult.UNREACHABLE and candidate.retry_at is None and attempt.possible_loss
        )
        if given_up or attempt.reason == Reason.NOTHING_RECOVERED:
            raise Violation(f"{candidate.volume} is given up while its pod is refused")
