"""Tells a service that commits more slowly than its clients write from one that commits nothing.

Both refuse requests with the same answer, so only the commits tell them apart. The result changes only what the
operator reads and reports. No decision about traffic, backups or nodes may depend on it.
"""

from datetime import timedelta

from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.quorum.service import ServiceView
from ccf_operator.domain.quorum.stalls import awaits_commit, is_open

ADVANCED_WITHIN = timedelta(seconds=30)
"""How recently the high-water mark must have risen. It rises every few seconds while a service commits."""


def are_commits_advancing(context: ReadOnlyContext) -> bool:
    """Return whether the open service has committed a transaction a short time ago."""
    mark = context.status.high_water_mark
    return is_open(context.status) and mark is not None and abs(context.now - mark.seen_at) < ADVANCED_WITHIN


def has_commit_backlog(context: ReadOnlyContext, observed: ServiceView) -> bool:
    """Return whether commits advance, but stay behind what the primary has signed."""
    leader = observed.leader
    if leader is None or leader.state is None or leader.commit is None:
        return False
    return are_commits_advancing(context) and awaits_commit(leader.state, leader.commit)
