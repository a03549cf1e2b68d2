"""Decides which pod the Service `<network>-primary` selects."""

from ccf_operator.api.node_status import NodeRecord
from ccf_operator.ccf.states import LeadershipState
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.effects import SetPrimaryLabel
from ccf_operator.domain.nodes.service_labels import has_other_pods
from ccf_operator.domain.quorum.service import ServiceView, view_recorded_service
from ccf_operator.model import labels


def primary_label_changes(context: ReadOnlyContext) -> list[SetPrimaryLabel]:
    """Return the effects that remove the label from all other pods, or else add it to the open service's primary.

    Writes to different pods can arrive in any order, so the label is added only after its removal was observed.
    """
    view, pods = view_recorded_service(context), context.observation.pods
    labeled = {name for name, pod in pods.items() if pod.labels.get(labels.PRIMARY) == "true"}
    wanted = {
        pod.name
        for record in context.status.live_nodes()
        if record.serving and record.stop is None and (pod := context.pod(record)) is not None
        if not pod.deleting and _is_primary(view, record, is_labeled=pod.name in labeled)
    }
    changes = [SetPrimaryLabel(name, pods[name].uid, None) for name in sorted(labeled - wanted)]
    if not has_other_pods([pods[name] for name in labeled], wanted):
        changes += [SetPrimaryLabel(name, pods[name].uid, view.key) for name in wanted - labeled]
    return changes


def _is_primary(view: ServiceView, record: NodeRecord, *, is_labeled: bool) -> bool:
    """Return whether a majority follows the node. Its own claim is not enough, because it may have been deposed.

    While no majority is visible, the fault may be in the operator's connection. The last primary therefore counts
    until it reports that it has stepped down.
    """
    if view.primary is not None:
        return record.name == view.primary
    answers = view.answers.get(record.name)
    consensus = answers.consensus if answers is not None else None
    return is_labeled and (consensus is None or consensus.leadership == LeadershipState.LEADER)
