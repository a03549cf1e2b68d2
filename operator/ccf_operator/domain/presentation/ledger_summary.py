"""Builds the LedgersIntact condition, with the advice for a damaged ledger."""

from ccf_operator.api.node_status import NodeRecord
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.nodes.ledger_sources import present_check, uncompared_volumes
from ccf_operator.domain.presentation import offers
from ccf_operator.domain.presentation.message import (
    ConditionState,
    Message,
    Step,
    listed,
)
from ccf_operator.domain.presentation.volume_summary import (
    describe_no_scrubbing,
)
from ccf_operator.domain.quorum.quorum_loss import majority
from ccf_operator.domain.sentences import join_sentences
from ccf_operator.domain.volumes.dropped import kept_after_reuse
from ccf_operator.domain.volumes.ledgers import damaged_spare_volumes, damaged_volumes, spare_checks
from ccf_operator.domain.volumes.scrub_reasons import is_at_rest, is_scrubbed


def summarize_ledgers(context: ReadOnlyContext) -> ConditionState:
    """Return the LedgersIntact condition."""
    if (damaged := _damaged_ledgers(context)) is not None:
        return damaged
    if (unverified := _unverified_ledgers(context)) is not None:
        return unverified
    unread = sorted(volume for volume, check in spare_checks(context).items() if check.problem is not None)
    note = f"The operator could not read {listed('volume', unread)}, which no node uses." if unread else ""
    return ConditionState(True, "Verified", note)


def _damaged_ledgers(context: ReadOnlyContext) -> ConditionState | None:
    """Return why LedgersIntact is False, or None if no damage is known."""
    damaged = damaged_volumes(context.status)
    if damaged:
        volume, what = min(damaged.items())
        node = next(record for record in context.status.live_nodes() if record.volume == volume)
        message = Message(_describe_damage(volume, what, len(damaged)), (_replace(context, node),))
        return ConditionState(False, "Damaged", str(message))
    if spare := damaged_spare_volumes(context):
        volume, what = min(spare.items())
        problem = join_sentences(_describe_damage(volume, what, len(spare)), f"No node uses volume {volume}.")
        message = Message(problem, (_discard(context, volume),))
        return ConditionState(False, "SpareVolumeDamaged", str(message))
    return None


def _unverified_ledgers(context: ReadOnlyContext) -> ConditionState | None:
    """Return why LedgersIntact is Unknown, or None if the ledgers of all serving nodes are verified."""
    if not is_scrubbed(context.spec.storage):
        return ConditionState(None, "NotScrubbed", describe_no_scrubbing(context.spec.storage))
    checks = {
        record.volume: present_check(context.status, record) for record in context.status.live_nodes() if record.serving
    }
    for volume, check in sorted(checks.items()):
        if check is not None and check.problem is not None:
            unreadable = f"The ledger on volume {volume} could not be verified: {check.problem}"
            return ConditionState(None, "NotReadable", unreadable)
        if check is not None and (check.interruptions or 0) > 1:
            return ConditionState(None, "NotVerifiedYet", f"The last scrubs of volume {volume} were interrupted.")
    if uncompared := sorted(uncompared_volumes(context.status) & checks.keys()):
        skipped = f"The recovery skipped older ledger files on {listed('volume', uncompared)}. A scrub verifies them."
        return ConditionState(None, "NotVerifiedYet", skipped)
    if not checks or any(check is None or check.up_to is None for check in checks.values()):
        return ConditionState(None, "NotVerifiedYet")
    return None


def _describe_damage(volume: str, damage: str, total: int) -> str:
    others = f"In total, {total} volumes are damaged." if total > 1 else None
    return join_sentences(f"The ledger on volume {volume} is damaged: {damage}", others)


def _discard(context: ReadOnlyContext, volume: str) -> Step:
    """Advise on a spare volume with a damaged ledger. It may be deleted only if the nodes have intact ledgers."""
    spare = context.status.volume(volume)
    if spare is not None and kept_after_reuse(spare, context.status.service.public_key):
        return Step("Keep the volume. It may hold the only copy of transactions that a recovery dropped.")
    checks = [present_check(context.status, record) for record in context.status.current_nodes()]
    known, claim = context.status.configuration, context.claim(volume)
    counts = known is None or any(record.node_id in known.nodes for record in context.status.nodes_on_volume(volume))
    are_intact = checks and all(it is not None and it.up_to is not None and it.problem is None for it in checks)
    if claim is None or counts or not are_intact or not is_at_rest(context.status):
        return Step("Keep the volume until the network is healthy and the ledgers of all nodes are verified.")
    return Step("The nodes have intact ledgers, so you can delete the volume:", offers.delete_volume(context, claim))


def _replace(context: ReadOnlyContext, node: NodeRecord) -> Step:
    """Advise on a node with a damaged ledger. It may be replaced only if the service does not depend on it."""
    others = [record for record in context.status.live_nodes() if record.serving and record is not node]
    intact = [
        r for r in others if (it := present_check(context.status, r)) is not None and it.damage is None and it.up_to
    ]
    known, ids = context.status.configuration, {record.node_id for record in others}
    configurations = [known.nodes, *known.pending] if known is not None else []
    enough = configurations and all(len(ids & set(nodes)) >= majority(len(nodes)) for nodes in configurations)
    if enough and intact:
        text = f"To replace node {node.name} with a node that has an intact copy of the ledger, run:"
        return Step(text, offers.delete_pods(context, [node.name]))
    return Step(
        f"Do not terminate node {node.name}. The other nodes need it for a quorum, or are not known to have intact "
        "ledgers. Add nodes first."
    )
