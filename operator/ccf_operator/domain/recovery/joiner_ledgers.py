"""Finds the ledger from which a joiner of a recovery may copy entries (rule 11). `stage/reuse.py` decides which."""

from ccf_operator.api.node_status import NodeRecord
from ccf_operator.api.status import NetworkStatus
from ccf_operator.contract.stage_plan import RecoveredLedger


def recovered_ledger(status: NetworkStatus, joiner: NodeRecord) -> RecoveredLedger | None:
    """Return the ledger of the recovered service on a joiner's volume, if the joiner belongs to the current attempt."""
    attempt, volume = status.attempt, status.volume(joiner.volume)
    if attempt is None or attempt.winner is None or joiner.attempt != attempt.number:
        return None
    if volume is None or not volume.lineage or volume.service != attempt.base_service:
        return None
    return RecoveredLedger(tuple(volume.lineage), attempt.base_service, attempt.winner.tx_id)
