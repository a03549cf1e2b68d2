"""Finds attempts that lost their nodes while they may have been decrypting the private ledger.

Only decryption loads the private state. The next attempt therefore looks healthy until it fails in the same way.
"""

from ccf_operator.api.attempt_status import AttemptCrash, AttemptResult, AttemptSummary
from ccf_operator.api.spec import CCFNetworkSpec
from ccf_operator.api.status import NetworkStatus
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.nodes.termination import describe_ccf_failure
from ccf_operator.domain.protection.unopened_service import were_members_asked
from ccf_operator.domain.recovery.recovered_network import joiners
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
    crashed = []
    for past in status.history:
        is_earlier_loss = status.quorum.since is not None and past.ended_at < status.quorum.since
        if past.result is AttemptResult.SUCCEEDED or (past.result is AttemptResult.ABANDONED and is_earlier_loss):
            break
        if past.crash is not None:
            crashed.append(past)
    return crashed


def memory_crash(status: NetworkStatus) -> AttemptCrash | None:
    """Return the last crash if a lack of memory caused it."""
    last = next((past.crash for past in crashed_attempts(status)), None)
    return last if last is not None and last.out_of_memory else None


def memory_of(spec: CCFNetworkSpec) -> str | None:
    """Return the memory limit of a node, or its request if it has no limit."""
    resources = spec.pods.resources
    quantity = resources.get("limits", {}).get("memory") or resources.get("requests", {}).get("memory")
    return str(quantity) if quantity else None
