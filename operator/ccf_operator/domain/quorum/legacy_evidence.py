"""Matches quorum evidence that operator release 7e05a18 stored, which has a description but no `state`.

The match keeps the time since which a node has been missing, so an upgrade does not restart the quorum loss window.
The strings here are stored data of that release, and they must not change.
"""

from __future__ import annotations

from ccf_operator.api.service_status import Participation, QuorumEvidence
from ccf_operator.api.status import NetworkStatus

_STATES = {
    "not known to the operator": Participation.NO_RECORD,
    "no answer": Participation.SILENT,
    "answers, takes no part yet": Participation.NOT_JOINED,
    "answers, sees no primary": Participation.NO_PRIMARY,
    "answers, leads": Participation.PRIMARY,
}


def is_same_participation(status: NetworkStatus, stored: str, current: QuorumEvidence) -> bool:
    """Return whether a description that release 7e05a18 stored means the same as the current evidence."""
    if current.state is Participation.ENDED:
        return stored.startswith("ended: ")
    if current.state is Participation.NOT_REPORTED:
        return stored.startswith("no answer; ")
    if current.state is Participation.BACKUP:
        return stored == f"answers, follows {status.node_title(current.primary or '')}"
    return _STATES.get(stored) is current.state
