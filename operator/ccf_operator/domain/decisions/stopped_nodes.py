"""Judges an Abort decision that names the nodes which an administrator has stopped.

The operator then discards its evidence that those nodes run (`nodes/signs_of_life.py`). That must be possible in every
state that can wait for such a node. The decision therefore also applies if there is no attempt to abort.
"""

from ccf_operator.api.decision import RefusedDecision
from ccf_operator.api.node_status import NodeRecord
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.decisions.handlers import abort_attempt
from ccf_operator.domain.decisions.preconditions import why_not_name_nodes
from ccf_operator.domain.decisions.rulings import ConfirmStopped, Ruling
from ccf_operator.domain.nodes.signs_of_life import nodes_seen_alive, responds
from ccf_operator.domain.observation import DecisionView
from ccf_operator.domain.recovery.recovered_network import may_have_been_accepted
from ccf_operator.domain.recovery.tokens import stopped_nodes_token
from ccf_operator.domain.sentences import join_sentences


def abort_with_stopped_nodes(context: ReadOnlyContext, decision: DecisionView) -> tuple[Ruling, str]:
    """Return the ruling that accepts the named nodes as stopped and aborts the attempt if it can, and a message."""
    _require_token(context, decision.spec.token)
    stopped = _named_nodes(context, decision.spec.stopped_nodes or [])
    confirmed = (
        f"You confirmed that these nodes have stopped: {', '.join(record.name for record in stopped)}. They count as "
        "terminated if their Kubernetes nodes are declared lost, unless they respond again."
    )
    if not _is_abortable(context):
        return ConfirmStopped(stopped, None), join_sentences(confirmed, "No attempt was aborted.")
    ruling, aborted = abort_attempt(context, decision)
    return ConfirmStopped(stopped, ruling), join_sentences(confirmed, aborted)


def _require_token(context: ReadOnlyContext, token: str) -> None:
    if token != (current := stopped_nodes_token(context.uid, context.status)):
        raise RefusedDecision(
            "The token does not match the current recovery and the current evidence that nodes run. Check again that "
            f"the nodes have stopped. The current token is {current}."
        )


def _named_nodes(context: ReadOnlyContext, names: list[str]) -> list[NodeRecord]:
    if (why := why_not_name_nodes(context.status, names)) is not None:
        raise RefusedDecision(why)
    named = [record for record in nodes_seen_alive(context.status) if record.name in names]
    if running := [record.name for record in named if responds(context, record)]:
        raise RefusedDecision(
            f"These nodes still responded when the operator last queried them: {', '.join(running)}. Stop them, wait "
            "a minute, and create the decision again."
        )
    return named


def _is_abortable(context: ReadOnlyContext) -> bool:
    """A switchover continues, and so does an attempt whose service the members may have accepted."""
    attempt = context.status.attempt
    if attempt is None or attempt.to_site is not None or context.status.outdated is not None:
        return False
    return attempt.winner is None or not may_have_been_accepted(context)
