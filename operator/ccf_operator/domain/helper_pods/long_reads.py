"""Decides when a pod that reads a whole ledger, such as a copier or a scrubber, must leave the disks to a recovery.

Such a read can take hours, so it is harder to stop than to postpone. An election postpones it, but does not stop it.
These pods read only committed ledger files, which no election changes.
"""

from ccf_operator.api.service_status import Verdict
from ccf_operator.api.status import NetworkStatus


def must_stop_long_reads(status: NetworkStatus) -> bool:
    """Return whether a recovery has begun, or the quorum is lost or has been missing for longer than an election."""
    is_recovering = status.attempt is not None or status.start is not None
    return is_recovering or status.quorum.verdict in (Verdict.SUSPECTED, Verdict.LOST)


def is_recovery_near(status: NetworkStatus) -> bool:
    """Return whether no long read may start. Any moment without a primary can be the beginning of an outage."""
    return must_stop_long_reads(status) or status.quorum.unseen_since is not None
