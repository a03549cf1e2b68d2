"""Two services at once: the one being recovered is back, and the members may have accepted the recovered one.

Only false word of a machine's end brings that about. Either may hold what clients were told is committed, and CCF
cannot join them: a person says which goes on, having been shown what the other may hold. That is so, too, where both
have been lost since.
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


def ask_which_goes_on(context: ReadOnlyContext, base: ServiceView, loss: QuorumLoss) -> AttemptState:
    """Show a person both services, and what is given up with the one that was to be recovered."""
    attempt = context.attempt
    who = f"{base.primary} leads the service that is being recovered" if base.primary is not None else loss.why
    return AttemptState(
        attempt.phase,
        Reason.TWO_SERVICES,
        f"{who}, and the members may have accepted the recovered one",
        token=two_services_token(context.uid, attempt, context.winner.public_key),
        possible_loss=[*attempt.approved_loss, describe_finding(committed_since(context))],
    )


def may_choose(attempt: Attempt, token: str) -> bool:
    """Whether a decision with this token says which of two services goes on."""
    return attempt.reason is Reason.TWO_SERVICES and token == attempt.token


def has_given_up_the_old(attempt: Attempt, network_uid: str) -> bool:
    """Whether a person has said that the recovered service goes on: what is left of the other is then ended."""
    if attempt.winner is None or attempt.approval is None:
        return False
    return attempt.approval.token == two_services_token(network_uid, attempt, attempt.winner.public_key)
