"""Runs the phase rules and builds the message, as a reconcile does."""

from typing import NamedTuple

from ccf_operator.api.reasons import Reason
from ccf_operator.api.required_action import RequiredAction
from ccf_operator.api.status import Phase
from ccf_operator.domain.phase.facts import Facts
from ccf_operator.domain.phase.rules import decide_phase
from ccf_operator.domain.presentation.phase_summary import describe_phase


class Summary(NamedTuple):
    phase: Phase
    reason: Reason
    message: str
    next_step: str
    required: RequiredAction | None


def summarize(context, service, recovered_service, membership) -> Summary:
    state = decide_phase(Facts(context, service=service, recovered_service=recovered_service, membership=membership))
    message = describe_phase(state)
    return Summary(state.phase, state.reason, message.problem, message.next_step, message.required)
