"""Finds attempts that lost their nodes while they may have been decrypting the private ledger.

Only decryption loads the private state. The next attempt therefore looks healthy until it fails in the same way.
"""

from itertools import takewhile

from ccf_operator.api.attempt_status import AttemptCrash, AttemptResult, AttemptSummary
from ccf_operator.api.spec import CCFNetworkSpec
from ccf_operator.api.status import NetworkStatus
from ccf_operator.ccf.failure_log import undecryptable_seqno
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.nodes.termination import describe_ccf_failure
from ccf_operator.domain.protection.unopened_service import were_members_asked
from ccf_operator.domain.recovery.recovered_network import joiners, recovering_nodes
from ccf_operator.domain.spec_digests import pod_spec_digest


def find_crash(context: ReadOnlyContext) -> AttemptCrash | None:
    """Return how the current attempt has lost nodes, or None if it has lost none in a way that is likely to repeat."""
    attempt = context.attempt
    if attempt.winner is None:
        return None
    nodes = [context.status.node(attempt.winner.node), *joiners(context.status.nodes, attempt)]
    lost = [(record, record.ended) for record in nodes if record is not None and record.ended is not None]
    if killed := [record for record, ended in lost if ended.out_of_memory]:
        if any(record.spec_digest == pod_spec_digest(context.spec) for record in killed):
            return AttemptCrash(out_of_memory=True, memory=memory_of(context.spec))
        return memory_crash(context.status) or AttemptCrash(out_of_memory=True)
    # Member agents can vote and submit their shares between two reconciles.
    has_failed = were_members_asked(attempt) and any(describe_ccf_failure(ended) for _, ended in lost)
    return AttemptCrash() if has_failed or (lost and attempt.timeline.accepted_at is not None) else None


def crashed_attempts(status: NetworkStatus) -> list[AttemptSummary]:
    """Return the attempts that crashed since the service was last open, newest first."""
    return [past for past in _failed_attempts(status) if past.crash is not None]


def _failed_attempts(status: NetworkStatus) -> list[AttemptSummary]:
    """Return the attempts that ended since the service was last open, newest first."""

    def is_of_this_recovery(past: AttemptSummary) -> bool:
        is_earlier_loss = status.quorum.since is not None and past.ended_at < status.quorum.since
        is_over = past.result is AttemptResult.ABANDONED and is_earlier_loss
        return past.result is not AttemptResult.SUCCEEDED and not is_over

    return list(takewhile(is_of_this_recovery, status.history))


def find_undecryptable_seqnos(context: ReadOnlyContext) -> list[int]:
    """Return the seqnos of the winner's entries at which a node of the current attempt has failed (rule 50).

    The entries after the winner's ledger belong to the attempt's own service, so they show nothing about that ledger.
    """
    if (winner := context.attempt.winner) is None:
        return []
    messages = (record.ended.message for record in recovering_nodes(context) if record.ended is not None)
    seqnos = {undecryptable_seqno(message or "") for message in messages}
    return sorted(seqno for seqno in seqnos if seqno is not None and seqno <= winner.tx_id.seqno)


def known_undecryptable_seqnos(status: NetworkStatus) -> list[int]:
    """Return the seqnos of the entries at which the earlier attempts of this recovery have failed.

    Each attempt passes them on to the next, because the history keeps only a few attempts.
    """
    last = status.attempt or next(iter(_failed_attempts(status)), None)
    return list(last.undecryptable_seqnos or ()) if last is not None else []


def memory_crash(status: NetworkStatus) -> AttemptCrash | None:
    """Return the last crash if a lack of memory caused it."""
    last = next((past.crash for past in crashed_attempts(status)), None)
    return last if last is not None and last.out_of_memory else None


def memory_of(spec: CCFNetworkSpec) -> str | None:
    """Return the memory limit of a node, or its request if it has no limit."""
    resources = spec.pods.resources
    quantity = resources.get("limits", {}).get("memory") or resources.get("requests", {}).get("memory")
    return str(quantity) if quantity else None
