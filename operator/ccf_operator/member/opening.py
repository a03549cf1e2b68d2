"""Builds the proposal that opens a recovered service, and finds it among the open proposals."""

from ccf_operator.ccf.governance.actions import transition_service_to_open
from ccf_operator.ccf.governance.messages import Action
from ccf_operator.ccf.governance.state import ProposalState
from ccf_operator.ccf.states import VotingState
from ccf_operator.member.records import ServiceView


def opening_actions(view: ServiceView) -> tuple[Action, ...]:
    """Return the actions that open the recovered service, or none if the service was not recovered.

    CCF compares the certificates byte for byte with its own, so they come from the service and not from the member's
    records, which can predate a renewal. The lineage check compares their keys.
    """
    if view.previous is None:
        return ()
    return (transition_service_to_open(view.summary.identity.certificate, view.previous.certificate),)


def opening_proposals(view: ServiceView) -> tuple[ProposalState, ...]:
    """Return the open proposals that consist of exactly `opening_actions`, sorted by ID."""
    wanted = opening_actions(view)
    found = (one for one in view.proposals if wanted and one.state == VotingState.OPEN and one.actions == wanted)
    return tuple(sorted(found, key=lambda one: one.proposal_id))
