"""Steps that undo single edits of the status. `status_repair/edited_status.py` has the rules that detect them.

Each correction runs as soon as its evidence is available, and before any step that relies on the corrected field.
"""

from ccf_operator.api.event_reasons import EventReason
from ccf_operator.api.node_status import NodeRecord, Staging
from ccf_operator.domain.draft import Draft
from ccf_operator.domain.observation import PodView
from ccf_operator.domain.pending_events import Event
from ccf_operator.domain.quorum.service import ServiceView
from ccf_operator.domain.sentences import join_sentences
from ccf_operator.domain.status_repair import edited_status


def correct_from_pod(record: NodeRecord, pod: PodView) -> None:
    """Take a node's generation, join port and kind of staging from its pod, whatever the status says.

    A temporary downgrade of the operator drops the join port from the status.
    """
    if pod.generation is not None:
        record.generation = pod.generation
    if pod.join_port is not None:
        record.join_port = pod.join_port
    if pod.follows_staging_pod and record.staging is None:
        record.staging = Staging()


def forget_empty_network(draft: Draft) -> None:
    """Clear the recorded configuration of the recovering network if it lists no nodes.

    An empty configuration can never prove a quorum loss, so the attempt could wait forever. After it is cleared, the
    operator records the configuration again from the nodes' answers.
    """
    attempt = draft.status.attempt
    if attempt is not None and attempt.network is not None and not attempt.network.nodes:
        attempt.network = None


def correct_adoption(draft: Draft) -> None:
    """Clear `status.adopted` if the service from the adopted volumes has already been recovered and reopened."""
    if (why := edited_status.why_adoption_is_over(draft.status)) is not None:
        draft.status.adopted = None
        draft.add(Event(EventReason.ADOPTION_TAKEN_BACK, why, warning=True))


def correct_node_ids(draft: Draft) -> None:
    """Replace each recorded node ID that the service does not know with the ID from CCF or the PVC annotation."""
    for record, node_id in edited_status.corrected_node_ids(draft):
        before = record.node_id[:8] if record.node_id is not None else "no ID"
        record.node_id = node_id
        draft.add(
            Event(
                EventReason.NODE_ID_CORRECTED,
                f"The operator corrected the ID of node {record.name} to {node_id[:8]}. The status had {before}.",
                warning=True,
            )
        )


def correct_start(draft: Draft) -> None:
    """Cancel a manually started recovery if no applied decision requested it, or if its attempt is already over."""
    start = draft.status.start
    if start is not None and (why := edited_status.why_not_to_start(draft.status, draft.uid, start)) is not None:
        draft.status.start = None
        draft.add(
            Event(
                EventReason.START_TAKEN_BACK,
                join_sentences("The operator cancelled a manual recovery start and stops no node for it.", why),
                warning=True,
            )
        )


def correct_terminations(draft: Draft) -> None:
    """Revoke the recorded termination of each node that is still running."""
    for record in draft.status.nodes:
        ended = record.ended
        if ended is not None and (how := edited_status.evidence_of_running(draft, record, ended)) is not None:
            record.ended, record.released = None, False
            draft.add(
                Event(
                    EventReason.END_TAKEN_BACK,
                    join_sentences(
                        f"Node {record.name} was recorded as terminated ({ended.evidence}), but it is still running.",
                        how,
                    ),
                    warning=True,
                )
            )


def correct_stops(draft: Draft, service: ServiceView) -> None:
    """Cancel the stop of each node that the service still needs."""
    for record, reason in edited_status.mistaken_stops(draft, service):
        record.stop = None
        why = (
            f"Node {record.name} was marked to be stopped ({reason.value}), but it is part of the service. The "
            "operator keeps it running."
        )
        draft.add(Event(EventReason.STOP_TAKEN_BACK, why, warning=True))


def correct_high_water_mark(draft: Draft, service: ServiceView) -> None:
    """Lower a high-water mark that the service cannot have reached."""
    mark = draft.status.high_water_mark
    if (
        mark is not None
        and (commit := edited_status.commit_below_mark(draft.status.configuration, service, mark, draft.now))
        is not None
    ):
        draft.status.high_water_mark = mark.model_copy(update={"tx_id": commit, "seen_at": draft.now})
        why = (
            f"The operator lowered the high-water mark from {mark.tx_id}, which was never committed, to {commit}, "
            "which all nodes of the service report."
        )
        draft.add(Event(EventReason.HIGH_WATER_MARK_CORRECTED, why, warning=True))


def correct_configuration(draft: Draft, service: ServiceView) -> None:
    """Forget a configuration that cannot have been committed, so that the primary's answer replaces it."""
    if (why := edited_status.why_configuration_is_wrong(draft.status.configuration, service, draft.now)) is not None:
        draft.status.configuration = None
        draft.add(Event(EventReason.CONFIGURATION_CORRECTED, why, warning=True))
