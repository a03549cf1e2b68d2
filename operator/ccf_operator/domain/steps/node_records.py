"""Steps that update the record of one node from its pod, its Kubernetes node and its own answers.

The recorded terminations are the evidence for quorum loss and fencing. `nodes/termination.py` decides what proves one.
"""

from datetime import datetime

from ccf_operator.api.event_reasons import EventReason
from ccf_operator.api.node_status import Command, Ended, NodeRecord, PodState, TerminationEvidence
from ccf_operator.api.spec import Recovery
from ccf_operator.contract.volume_annotation import Sighting
from ccf_operator.domain import staging_pods
from ccf_operator.domain.draft import Draft
from ccf_operator.domain.nodes.active_writers import active_writers, describe_writer, found_active_writer
from ccf_operator.domain.nodes.disruptions import describe_disruption, disruption_of
from ccf_operator.domain.nodes.machines import machine_of_live_node, machine_of_pod
from ccf_operator.domain.nodes.pod_progress import pod_state, update_read_progress
from ccf_operator.domain.nodes.records import describe_removed_pod, end_of_never_created, has_unfinished_staging_pod
from ccf_operator.domain.nodes.signs_of_life import responds, updated_alive_evidence
from ccf_operator.domain.nodes.termination import (
    MACHINE_EVIDENCE,
    MESSAGE_LIMIT,
    describe_ccf_failure,
    describe_termination,
    is_disproved,
    may_have_run_unseen,
    prove_node_termination,
)
from ccf_operator.domain.nodes.unidentified_joiners import id_in_log
from ccf_operator.domain.nodes.unreported import describe_unreported, unreported_state
from ccf_operator.domain.nodes.unresponsive import describe_unresponsive, is_unresponsive, updated_silence
from ccf_operator.domain.observation import PodView, ReadProgress
from ccf_operator.domain.pending_events import Event
from ccf_operator.domain.sentences import join_sentences


def update_pod(draft: Draft, record: NodeRecord) -> None:
    """Record a node's pod and Kubernetes node. Also reset `record.note`, which later steps set again if it applies."""
    _update_staging(draft, record)
    pod = draft.pod(record)
    record.note = None
    if pod is None:
        if record.pod_uid is not None and record.ended is None:
            record.note = describe_removed_pod(draft.observation.machines, record)
        return
    record.pod_uid = pod.uid
    record.pod_ip = pod.ip or record.pod_ip
    if pod.ccf.running and record.started_at is None:
        record.started_at = draft.now
    record.machine = machine_of_pod(record.machine, pod, draft.observation.machines)


def _update_staging(draft: Draft, record: NodeRecord) -> None:
    """Record a node's staging pod and its report, and then the change to the node's own pod."""
    pod = draft.pod(record)
    if record.staging is None or pod is None or record.has_own_pod:
        return
    if pod.is_staging:
        record.pod_uid, record.staging = pod.uid, staging_pods.updated_staging(record.staging, pod)
        if not staging_pods.awaits_own_pod(record, pod):
            return
        if (pod := staging_pods.gated_pod(record, draft.observation.pods, draft.uid)) is None:
            return
    # What was recorded about the staging pod, including its termination, does not apply to this pod.
    record.pod_uid, record.pod_ip, record.machine, record.ended = pod.uid, None, None, None


def update_identity(draft: Draft, record: NodeRecord) -> None:
    """Record the node ID from the first contact or the log, and the certificate expiry, CCF version and platform."""
    record.node_id = record.node_id or id_in_log(draft, record)
    answers = draft.observation.answers.get(record.name)
    if answers is None or draft.pod(record) is None:
        return
    if answers.impostor:
        if unreported_state(record, draft.pod(record)) is not None:
            return  # Another pod may have its address by now.
        record.note = (
            "The server at this node's address is not the node that the operator first contacted there: "
            f"{answers.problem}"
        )
        return
    if answers.reached and answers.node_id is not None and record.node_id is None:
        record.node_id = answers.node_id
    if answers.certificate_expires_at is not None:
        record.certificate_expires_at = answers.certificate_expires_at
    if answers.version is not None:
        record.ccf_version = answers.version
    if answers.platform is not None:
        record.platform = answers.platform


def update_state(draft: Draft, record: NodeRecord) -> None:
    """Record whether a node has terminated or is unresponsive, and how far its pod has started."""
    record.ended = end_of_never_created(record, draft.pod(record), draft.now)
    _update_termination(draft, record)
    _update_cause_of_abort(draft, record)
    record.silence = updated_silence(draft, record)
    if record.note is None and is_unresponsive(record, draft.now):
        record.note = describe_unresponsive(record)
    if record.ended is None:
        pod = draft.pod(record)
        read = draft.observation.read.get(pod.name) if pod is not None else None
        update_progress(record, pod, read, draft.spec.recovery, draft.now)
    record.note = record.note or describe_unreported(draft, record) or describe_disruption(record, draft.pod(record))
    record.released = record.ended is not None and draft.pod(record) is None


def _update_cause_of_abort(draft: Draft, record: NodeRecord) -> None:
    """Replace the message of an aborted node with the cause in its log, which is read after the proof is recorded."""
    log = draft.observation.probes.get(record.pod_uid or "")
    if log is None or log.task_failure is None or record.ended is None or describe_ccf_failure(record.ended) is None:
        return
    record.ended = record.ended.model_copy(update={"message": log.task_failure[-MESSAGE_LIMIT:]})
    if (failures := draft.status.join_failures) is not None and failures.node == record.name:
        failures.said = describe_ccf_failure(record.ended)


def _update_termination(draft: Draft, record: NodeRecord) -> None:
    """Record the proof that a node has terminated, or revoke a proof that turns out to be wrong.

    Some proofs rest only on a declaration that the Kubernetes node is out of service or deleted. Such a proof does not
    count if the CCF node was seen running despite a declaration.
    """
    observation = draft.observation
    if responds(draft, record):
        _record_response(draft, record)
    before = record.ended
    if is_disproved(record):
        record.ended = None
    elif before is not None and not may_have_run_unseen(before):
        return  # The recorded proof needs no confirmation.

    proof = prove_node_termination(
        record, draft.pod(record), observation.machines, draft.now, observation.watched_since
    )
    if (evidence := updated_alive_evidence(draft, record, proof)) is not None:
        _record_alive_evidence(record, evidence)
        return
    record.alive_evidence = None
    if proof is not None and _is_new_proof(proof, before) and not has_unfinished_staging_pod(draft, record):
        _record_termination(draft, record, proof, before)


def record_sign_of_life(draft: Draft, record: NodeRecord) -> None:
    """Do the part of `update_state` that doubts a declaration. This never records a termination."""
    if not responds(draft, record):
        return
    observation = draft.observation
    proof = prove_node_termination(
        record, draft.pod(record), observation.machines, draft.now, observation.watched_since
    )
    if (evidence := updated_alive_evidence(draft, record, proof)) is not None:
        _record_response(draft, record)
        _record_alive_evidence(record, evidence)


def recall_sighting(draft: Draft, record: NodeRecord, annotated: Sighting) -> None:
    """Record a sighting from the PVC annotations, if the status is too old to know it."""
    if annotated.number <= (record.sightings or 0):
        return
    is_reported = record.ended is not None and record.ended.evidence is TerminationEvidence.CONTAINER_TERMINATED
    if not (annotated.ended or is_reported):
        evidence = f"A PVC annotation shows that node {record.name} ran after its Kubernetes node was declared lost."
        _record_return(draft, record, evidence)
    record.sightings = annotated.number


def _record_alive_evidence(record: NodeRecord, evidence: str) -> None:
    if record.alive_evidence is None or record.sightings is None:  # Releases up to 0.5.0 did not count.
        record.sightings = (record.sightings or 0) + 1
    record.alive_evidence = record.note = evidence


def _record_return(draft: Draft, record: NodeRecord, evidence: str) -> None:
    """Revoke a node's termination because of evidence other than its response to the operator."""
    record.ended, record.released = None, False
    _record_alive_evidence(record, evidence)
    record.machine = machine_of_live_node(record.machine, draft.observation.machines)
    message = join_sentences(f"Node {record.name} has not terminated.", evidence)
    draft.add(Event(EventReason.NODE_RETURNED, message, warning=True))


def _record_response(draft: Draft, record: NodeRecord) -> None:
    """Record what a response proves: that the node's host still exists, and that it was wrongly declared lost."""
    if record.machine is not None and record.machine.uid is not None:
        record.machine = machine_of_live_node(record.machine, draft.observation.machines)
    if record.ended is not None and record.ended.evidence in MACHINE_EVIDENCE:
        _revoke_termination(draft, record, record.ended)


def _revoke_termination(draft: Draft, record: NodeRecord, wrong: Ended) -> None:
    record.ended, record.released = None, False
    message = f"Node {record.name} responds, so the evidence of its termination was wrong: {wrong.reason}"
    draft.add(Event(EventReason.NODE_RETURNED, message, warning=True))


def record_active_writers(draft: Draft, record: NodeRecord) -> None:
    """Revoke the termination of each node that a candidate's `stage` container found running.

    Call this only in the reconcile that records the candidate's exit, or the report would undo a later confirmation.
    A joiner's report does not matter. Its `stage` looks only at its own volume, and only outside of an attempt, when a
    joiner takes no volume of a voter (`is_needed_by_recovery`).
    """
    if record.command is not Command.RECOVER or not found_active_writer(record):
        return
    evidence = describe_writer(record)
    for writer in active_writers(draft.status.nodes, record):
        _record_return(draft, writer, evidence)


def _is_new_proof(proof: Ended, before: Ended | None) -> bool:
    return before is None or proof.evidence is not before.evidence


def _record_termination(draft: Draft, record: NodeRecord, proof: Ended, before: Ended | None) -> None:
    disruption = disruption_of(record, draft.pod(record)) or (before.disruption if before is not None else None)
    ended = proof.model_copy(update={"disruption": disruption})
    record.ended, record.serving = ended, False
    message = f"Node {record.name} has terminated ({describe_termination(ended)})."
    draft.add(Event(EventReason.NODE_ENDED, message, warning=record.stop is None))


def update_progress(
    record: NodeRecord, pod: PodView | None, read: ReadProgress | None, recovery: Recovery, now: datetime
) -> None:
    """Record the state of a node's pod, when that state began, and the progress of its `stage` container.

    If the pod has disappeared, the node keeps its last state. `read` is None if `stage` did not answer.
    """
    if pod is None and record.pod_uid is not None:
        return
    state = pod_state(pod)
    if state is not record.state or record.state_since is None:
        record.state, record.state_since = state, now
    record.staged = update_read_progress(record.staged, read, recovery, now) if state is PodState.STAGING else None
