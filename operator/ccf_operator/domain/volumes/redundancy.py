"""Proves that the nodes have every committed transaction of a volume, so that it may be deleted (rule 16)."""

from itertools import takewhile

from ccf_operator.api.attempt_status import AttemptResult, AttemptSummary, CandidateResult
from ccf_operator.api.node_status import NodeRecord
from ccf_operator.api.service_status import Verdict
from ccf_operator.api.status import NetworkStatus
from ccf_operator.api.volume_status import VolumeRecord
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.nodes.ledger_sources import present_check, uncompared_volumes
from ccf_operator.domain.observation import annotation_on
from ccf_operator.domain.protection.write_check import lacks_ledger


def updated_continuation(context: ReadOnlyContext, volume: VolumeRecord) -> str | None:
    """Return a volume's `continued_by`. Release 0.3.0 did not set it, but listed every volume in `status.history`."""
    status = context.status
    if status.service.public_key in (volume.service, volume.continued_by):
        return volume.continued_by
    claim = context.claim(volume.name)
    annotation = annotation_on(claim) if claim is not None else None
    if annotation is None:
        return volume.continued_by  # Only the annotation shows how many recoveries the volume missed.
    missed_recoveries = status.service.recovery_count - annotation.recovery_count
    if _history_proves_continuation(status, volume, missed_recoveries):
        return status.service.public_key
    return volume.continued_by


def _history_proves_continuation(status: NetworkStatus, volume: VolumeRecord, missed_recoveries: int) -> bool:
    """Return whether the first recovery that a volume missed ranked its ledger, and none since then allowed a loss."""
    since_last_loss = takewhile(lambda past: not _allowed_loss(past), status.history)  # The newest comes first.
    recoveries = [past for past in since_last_loss if past.result is AttemptResult.SUCCEEDED]
    if not recoveries or recoveries[0].ended_at != status.service.opened_at:
        return False  # The history does not lead to the current service.
    for recoveries_ago, past in enumerate(recoveries, start=1):
        if _has_read(past, volume):
            return recoveries_ago == missed_recoveries
    return False


def _allowed_loss(past: AttemptSummary) -> bool:
    return past.approval is not None and bool(past.approval.possible_loss)


def _has_read(past: AttemptSummary, volume: VolumeRecord) -> bool:
    """Return whether an attempt ranked a volume's ledger. An unread one may hold more, even without an approval."""
    outcome = past.outcome(volume.name)
    return outcome is not None and outcome.result in (CandidateResult.RECOVERED, CandidateResult.SURPASSED)


def is_unreferenced(context: ReadOnlyContext, volume: VolumeRecord) -> bool:
    """Return whether no node record names a volume, and the status accounts for all of its generations."""
    if volume.possibly_opened or volume.claimed:
        return False  # These generations may hold transactions that are not in the volume's lineage.
    return not any(context.status.nodes_on_volume(volume.name))


def is_redundant(context: ReadOnlyContext, volume: VolumeRecord) -> bool:
    """Return whether the service has every committed transaction on a volume that nothing else needs."""
    if not volume.lineage:
        return False  # The status knows no ledger on this volume, so it proves nothing about the contents.
    if context.status.service.public_key not in (volume.service, volume.continued_by):
        return False  # The ledger may be a branch that the service does not continue.
    if volume.kept_generations:
        return False  # These may hold transactions that a recovery dropped.
    return is_unreferenced(context, volume)


def are_nodes_sufficient(context: ReadOnlyContext) -> bool:
    """Return whether the service is healthy, and nothing suggests that its nodes need another copy of the ledger."""
    status = context.status
    nodes = list(status.current_nodes())
    if status.attempt or status.start or status.prior_networks:
        return False  # A recovery is requested or unfinished, and it may need any volume.
    if status.outdated:
        return False  # The records of the nodes and volumes are unreliable.
    if status.deletion:
        return False  # The nodes may be about to lose their own volumes.
    if status.quorum.verdict is not Verdict.HEALTHY:
        return False
    if status.relevant_node_ids() != {node.node_id for node in nodes}:
        return False  # The membership is changing, or a node of the configuration is not running.
    if len(nodes) < context.spec.nodes:
        return False
    if uncompared_volumes(status):
        return False  # A recovery skipped files, and a spare volume may be their only intact copy.
    if len(nodes) == 1 and not _was_read_whole(status, nodes[0]):
        return False  # This would be the only copy, so a scrub must verify all of it first.
    return all(_keeps_complete_ledger(status, node) for node in nodes)


def _was_read_whole(status: NetworkStatus, node: NodeRecord) -> bool:
    check = present_check(status, node)
    return check is not None and check.whole_at is not None


def _keeps_complete_ledger(status: NetworkStatus, node: NodeRecord) -> bool:
    """Return whether a node stays in service, and nothing suggests that the ledger on its volume is incomplete."""
    if not node.serves_complete_ledger or node.stop is not None:
        return False
    if lacks_ledger(node):
        return False  # What the node writes does not reach its volume.
    check = present_check(status, node)
    return check is None or not (check.damage or check.problem)
