"""Handles a split brain: the old service returns after the members may have accepted the recovered one.

This happens only if a Kubernetes node was wrongly reported as lost. Each service may hold transactions that clients saw
committed, and CCF cannot merge them. An administrator reviews the possible loss and chooses which service to keep. The
same applies if both services have lost their quorum since.
"""

from __future__ import annotations

from ccf_operator.api.attempt_status import Attempt
from ccf_operator.api.reasons import Reason
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.quorum.quorum_loss import QuorumLoss
from ccf_operator.domain.quorum.service import ServiceView
from ccf_operator.domain.recovery.data_loss.assessment import committed_since
from ccf_operator.domain.recovery.data_loss.sentences import describe_finding
from ccf_operator.domain.recovery.tokens import two_services_token
from ccf_operator.domain.recovery.transitions import AttemptState


def request_service_choice(context: ReadOnlyContext, base: ServiceView, loss: QuorumLoss) -> AttemptState:
    """Return the state that asks an administrator to choose a service, and shows what is lost with the old one."""
    attempt = context.attempt
    old_service = (
        f"The old service is running again, with node {base.primary} as its primary."
        if base.primary is not None
        else loss.why
    )
    return AttemptState(
        attempt.phase,
        Reason.TWO_SERVICES,
        f"{old_service} The members may already have accepted the recovered service.",
        token=two_services_token(context.uid, attempt, context.winner.public_key),
        possible_loss=[*attempt.approved_loss, describe_finding(committed_since(context))],
    )


def may_choose(attempt: Attempt, token: str) -> bool:
    """Return whether a decision with this token chooses between the two services."""
    return attempt.reason is Reason.TWO_SERVICES and token == attempt.token


def is_old_service_discarded(attempt: Attempt, network_uid: str) -> bool:
    """Return whether an administrator chose the recovered service, so that the old service's nodes must stop."""
    if attempt.winner is None or attempt.approval is None:
        return False
    return attempt.approval.token == two_services_token(network_uid, attempt, attempt.winner.public_key)
