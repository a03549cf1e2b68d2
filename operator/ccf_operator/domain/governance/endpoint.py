"""Decides which pods the Service `<network>-governance` selects (rule 31).

Members without access to the cluster cannot read the status, and their agents act as soon as the address answers. The
Service therefore selects only the nodes of the one service that the members should act on.

It selects backups as well as the primary, so that it survives an election, even while the operator is not running. A
backup forwards proposals, ballots and shares to the primary, unless it has redirections (CCF facts §1). Members never
follow a redirect, so the Service avoids such a backup.
"""

from ccf_operator.api.attempt_status import AttemptPhase
from ccf_operator.api.node_status import NodeRecord
from ccf_operator.api.reasons import DOUBTING_REASONS
from ccf_operator.api.service_status import Verdict
from ccf_operator.api.status import NetworkStatus
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.effects import SetGovernanceLabel
from ccf_operator.domain.membership.known_to_primary import is_response_pending
from ccf_operator.domain.nodes.records import current_configuration, voting_node_ids
from ccf_operator.domain.nodes.service_labels import has_other_pods
from ccf_operator.domain.observation import PodView
from ccf_operator.domain.quorum.node_verdict import has_failed, is_working
from ccf_operator.domain.quorum.service import ServiceView, view_recorded_service
from ccf_operator.domain.quorum.traffic import seems_hung
from ccf_operator.domain.recovery.recovered_network import recovering_view
from ccf_operator.model import labels


def service_for_members(status: NetworkStatus) -> str | None:
    """Return the key of the service that the members should act on, or None if they must wait."""
    attempt = status.attempt
    if status.opening_hold is not None or status.is_superseded:
        return None
    if attempt is None:
        return status.service.public_key if status.quorum.verdict is not Verdict.LOST else None
    is_doubted = attempt.reason in DOUBTING_REASONS
    is_asked = attempt.phase is AttemptPhase.AWAITING_MEMBERS and not is_doubted
    return attempt.winner.public_key if attempt.winner is not None and is_asked else None


def governance_label_changes(context: ReadOnlyContext) -> list[SetGovernanceLabel]:
    """Return the effects that make the Service select the right pods.

    The label is removed from every other pod, because a node that was declared lost may still run. It is added only
    after the operator has observed that no pod outside the service can respond with it, because a removal can fail.
    """
    key = service_for_members(context.status)
    own = _pods_of_service(context, key)
    wanted = _selected_pods(context, own)
    labeled = {name: pod for name, pod in context.observation.pods.items() if _has_label(pod)}
    changes = [SetGovernanceLabel(name, labeled[name].uid, None) for name in sorted(labeled.keys() - wanted)]
    if not has_other_pods(labeled.values(), {pod.name for _, pod in own}):
        missing = [pod for _, pod in own if pod.name in wanted and pod.name not in labeled]
        changes += [SetGovernanceLabel(pod.name, pod.uid, key) for pod in missing]
    return changes


def has_pod_for_members(context: ReadOnlyContext) -> bool:
    """Return whether the Service leads to a node of the service that the members should act on."""
    own = _pods_of_service(context, service_for_members(context.status))
    return any(record.ended is None and _has_label(pod) for record, pod in own)


def _pods_of_service(context: ReadOnlyContext, key: str | None) -> list[tuple[NodeRecord, PodView]]:
    """Return the trusted nodes of the service with this key, and their pods."""
    configuration = current_configuration(context.status)
    if key is None or configuration is None or configuration.service != key:
        return []
    voters = voting_node_ids(context.status)
    return [(it, pod) for it in context.status.nodes if it.node_id in voters and (pod := context.pod(it)) is not None]


def _selected_pods(context: ReadOnlyContext, own: list[tuple[NodeRecord, PodView]]) -> set[str]:
    """Return the names of the pods that can serve the members.

    A backup that redirects accepts no message, and a node that awaits its backfill cannot prove old transactions. Each
    is selected only if no better node is.
    """
    if not own:
        return set()
    view = recovering_view(context) if context.status.attempt is not None else view_recorded_service(context)
    able = [(record, pod) for record, pod in own if _can_serve(context, view, record, pod)]
    if view.primary is not None:
        able = [(it, pod) for it, pod in able if it.name == view.primary or labels.REDIRECTS not in pod.labels] or able
    return {pod.name for record, pod in able if record.backfill is None} or {pod.name for _, pod in able}


def _can_serve(context: ReadOnlyContext, view: ServiceView, record: NodeRecord, pod: PodView) -> bool:
    """Return whether a node follows the primary and has caught up.

    A node keeps its state while no primary is visible or its response is pending, so that the members keep their
    address during an election, an operator restart and the decryption of the ledger.
    """
    if record.ended is not None or record.stop is not None or pod.deleting or has_failed(record, context.now):
        return False
    if seems_hung(context, view, record, is_selected=_has_label(pod)):
        return False
    has_caught_up = record.joined_at is not None or record.name == view.primary
    if has_caught_up and is_working(view, record, context.now):
        return True
    return _has_label(pod) and (
        view.leader is None or is_response_pending(context.observation.answers.get(record.name))
    )


def _has_label(pod: PodView) -> bool:
    return pod.labels.get(labels.GOVERNANCE) == "true"
