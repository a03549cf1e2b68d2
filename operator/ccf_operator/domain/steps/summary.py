"""The last steps of a reconcile. They write the phase, the message, the next step and the conditions."""

from functools import partial

from ccf_operator.api.event_reasons import EventReason
from ccf_operator.api.required_action import ActionKind
from ccf_operator.api.status import Phase
from ccf_operator.domain.archive.handed_over_volumes import handed_over_volumes
from ccf_operator.domain.cluster.claims import find_unused_claims
from ccf_operator.domain.cluster.deletions import Deletion
from ccf_operator.domain.draft import Draft
from ccf_operator.domain.nodes.records import (
    receives_traffic,
)
from ccf_operator.domain.pending_events import Event
from ccf_operator.domain.phase.facts import Facts
from ccf_operator.domain.phase.rules import decide_phase, keeps_last_phase
from ccf_operator.domain.presentation.conditions import updated_conditions
from ccf_operator.domain.presentation.fallbacks import fallback_of
from ccf_operator.domain.presentation.image_summary import summarize_ccf
from ccf_operator.domain.presentation.message import Message
from ccf_operator.domain.presentation.obstacles import attempt_with_obstacles
from ccf_operator.domain.presentation.phase_summary import DELETING, describe_phase, with_obstacles
from ccf_operator.domain.presentation.standby_summary import standby_columns
from ccf_operator.domain.protection.opening_hold import opening_hold
from ccf_operator.domain.quorum.service import ServiceView
from ccf_operator.domain.quorum.stalls import updated_commit_stall, updated_connection_stall
from ccf_operator.domain.steps.nodes import NodesOutcome
from ccf_operator.domain.steps.placement import report_survival
from ccf_operator.domain.volumes.surplus import find_surplus_claims
from ccf_operator.domain.wording_guard import NOT_DESCRIBED
from ccf_operator.model import labels
from ccf_operator.model.text import quoted


def update_summary(draft: Draft, service: ServiceView, outcome: NodesOutcome, deletion: Deletion | None) -> None:
    """Update the phase, the reason and the next step.

    They keep their last values during a short absence of the primary, so that an election does not change them.
    """
    draft.status.opening_hold = opening_hold(draft)
    draft.status.commit_stall = updated_commit_stall(draft, service)
    draft.status.connection_stall = updated_connection_stall(draft, service)
    for record in draft.status.live_nodes():
        record.fallback = draft.wording.compose(partial(fallback_of, draft, record), otherwise=None)
    facts = Facts(draft, deletion, service=service, recovered_service=outcome.recovering, membership=outcome.decisions)
    if keeps_last_phase(facts):
        _withdraw_node_change(draft)
        return
    write_summary(draft, facts)


def _withdraw_node_change(draft: Draft) -> None:
    """Remove any request to trust, remove or stop nodes, or to vote on a proposal, from the status.

    The operator made the request while the service had a primary, and that node may have failed since. Without that
    node, the requested change could leave the service without a quorum.
    """
    status = draft.status
    asked = status.required_action
    node_changes = (ActionKind.TRUST_OR_REMOVE_NODES, ActionKind.VOTE_ON_PROPOSAL, ActionKind.END_NODES)
    if asked is not None and asked.kind in node_changes:
        status.next_step, status.required_action = "", None


def write_summary(draft: Draft, facts: Facts) -> None:
    """Decide the phase and the reason, and write them to the status with their message."""
    status, state = draft.status, decide_phase(facts)
    message = draft.wording.compose(partial(describe_phase, state), otherwise=Message(NOT_DESCRIBED))
    if status.phase is not state.phase or status.phase_since is None:
        status.phase, status.phase_since = state.phase, draft.now
        if state.phase in (Phase.AWAITING_OPEN, Phase.RUNNING, Phase.DEGRADED, Phase.BLOCKED):
            warning = state.phase in (Phase.DEGRADED, Phase.BLOCKED)
            draft.add(Event(EventReason(state.phase), f"{state.reason}: {quoted(message.problem)}", warning=warning))
        elif state.phase is Phase.DELETING:
            draft.add(Event(EventReason.DELETING, DELETING))
    incomplete = message.with_details(NOT_DESCRIBED)
    message = draft.wording.compose(partial(with_obstacles, state, message), otherwise=incomplete)
    status.reason, status.message = state.reason.value, message.problem
    status.next_step, status.required_action = message.next_step, message.required
    if status.attempt is not None and status.outdated is None and state.phase is not Phase.DELETING:
        describe = partial(attempt_with_obstacles, status.attempt, status.obstacles)
        status.attempt = draft.wording.compose(describe, otherwise=status.attempt)


def update_conditions(draft: Draft, deletion: Deletion | None) -> None:
    """Derive the conditions and counts from the rest of the status."""
    status = draft.status
    serving = sum(receives_traffic(draft, record) for record in status.nodes)
    report_survival(draft)
    status.conditions = updated_conditions(draft, deletion, draft.wording)
    status.unused_claims = find_unused_claims(draft)
    status.surplus_claims = find_surplus_claims(draft, handed_over_volumes(draft))
    status.observed_generation = draft.generation
    status.nodes_total = sum(record.stop is None for record in status.live_nodes())
    status.ready_nodes = f"{serving}/{draft.spec.nodes}"
    status.standby = draft.wording.compose(partial(standby_columns, draft), otherwise=status.standby)
    status.ccf = draft.wording.compose(partial(summarize_ccf, draft), otherwise=status.ccf)
    status.selector = labels.selector_of(draft.name)
