"""Decides the steps of a backup to a bucket or a PVC. A copier pod runs alongside a node and copies its ledger."""

from datetime import timedelta

from ccf_operator.api.backup import BackupReason, CCFBackupStatus
from ccf_operator.contract.backup_report import BackupReport
from ccf_operator.domain.backups.adoption import record_existing
from ccf_operator.domain.backups.conditions import (
    record_content,
    record_failure,
    set_complete,
    set_incomplete,
    set_verified,
)
from ccf_operator.domain.backups.plan import BackupPlan, BackupView, StartCopier, plan_backup_pod
from ccf_operator.domain.backups.pod_reports import report_of
from ccf_operator.domain.backups.sources import begin_backup_attempt, can_close_chunk, find_obstacle
from ccf_operator.domain.helper_pods.lifecycle import WantedPod
from ccf_operator.domain.helper_pods.outcome import waiting_cause
from ccf_operator.domain.helper_pods.policy import Kind, kind_of
from ccf_operator.domain.nodes.ledger_sources import is_known_as_damaged
from ccf_operator.domain.nodes.termination import was_lost_with_its_host
from ccf_operator.domain.observation import PodView
from ccf_operator.domain.quorum.node_verdict import has_failed
from ccf_operator.model import names

DAMAGE_REPORT_TIMEOUT = timedelta(minutes=1)
"""The longest time to keep a copier that found a damaged volume, so that the network's reconcile sees its report."""

SNAPSHOT_AT_RISK = timedelta(seconds=30)
"""How long after a copier's creation an election restarts the attempt, which then requests another snapshot.

The election may have rolled back the snapshot that closes the open ledger chunk, and the backup would end early.
"""


def decide_copy(view: BackupView) -> BackupPlan:
    """Advance a copy that is not finished."""
    status = view.status.model_copy(deep=True)
    wanted: WantedPod[StartCopier] | None = None
    copiers = (one for one in view.pods if not one.deleting and kind_of(one) is not Kind.VERIFIER)
    if (pod := next(copiers, None)) is not None:
        wanted = WantedPod(pod.name) if _record_progress(status, view, pod) else None
    elif (node := begin_backup_attempt(status, view)) is not None:
        wanted = WantedPod(names.copier(view.uid, status.attempts), StartCopier(node))
    return plan_backup_pod(view, status, wanted)


def _record_progress(status: CCFBackupStatus, view: BackupView, pod: PodView) -> bool:
    """Record the state of the copier in `status`, and return whether the pod is still needed."""
    if (report := report_of(Kind.COPIER, pod, view.now)) is not None:
        if report.damage is not None and _awaits_network(view, pod):
            return True
        if report.existing is not None:
            record_existing(status, view, report.existing)
        else:
            _record_report(status, view, report)
        return False
    if (obstacle := find_obstacle(view, is_under_way=view.now - pod.created_at >= SNAPSHOT_AT_RISK)) is not None:
        set_incomplete(status, *obstacle, view.now)
        return False
    if _is_kubernetes_node_lost(view):
        record_failure(status, f"The copier pod was lost with the Kubernetes node that ran {status.node}.", view.now)
        return False
    if _has_node_failed(view):
        record_failure(status, f"Node {status.node} has failed, so the copier pod on its volume may hang.", view.now)
        return False
    if pod.scanner.running:
        set_incomplete(
            status, BackupReason.COPYING, f"The copier pod is copying the ledger of node {status.node}.", view.now
        )
    elif cause := waiting_cause(pod):
        set_incomplete(status, BackupReason.STARTING, f"Pod {pod.name} has not started yet: {cause}", view.now)
    return True


def _is_kubernetes_node_lost(view: BackupView) -> bool:
    """Return whether the copier's Kubernetes node is lost.

    The copier pod may not show the loss itself. It has the same tolerations as the CCF nodes, so Kubernetes may never
    evict it.
    """
    node = view.network.node(view.status.node or "") if view.network is not None else None
    return node is not None and was_lost_with_its_host(node)


def _has_node_failed(view: BackupView) -> bool:
    node = view.network.node(view.status.node or "") if view.network is not None else None
    return node is not None and has_failed(node, view.now)


def _awaits_network(view: BackupView, pod: PodView) -> bool:
    ended = pod.scanner.terminated
    if view.network is None or ended is None or is_known_as_damaged(view.network, pod.volume or ""):
        return False
    return view.now - (ended.finished_at or pod.created_at) < DAMAGE_REPORT_TIMEOUT


def _record_report(status: CCFBackupStatus, view: BackupView, report: BackupReport) -> None:
    now = view.now
    if report.tx_id is None:
        why = " ".join(filter(None, (report.problem, report.damage)))
        record_failure(status, why or "The copier pod did not copy anything.", now, report.failure)
        return
    record_content(status, report)
    status.sent_bytes, status.removed = report.sent_bytes, list(report.removed)
    status.retention_problem = report.problem if report.retention_failed else None
    warning = f" {report.problem}" if report.problem is not None and report.verified is not False else ""
    message = f"The backup contains the ledger up to transaction {report.tx_id}.{_omission(view, report)}{warning}"
    set_complete(status, message, now)
    if report.missed_seqno is not None:
        set_incomplete(status, BackupReason.ENDS_EARLY, message, now)
    if report.verified is not None:
        set_verified(status, None if report.verified else report.problem or "", now)


def _omission(view: BackupView, report: BackupReport) -> str:
    """Return sentences about the committed transactions that the backup lacks, or "" if it has all of them."""
    if report.missed_seqno is not None:
        return (
            f" It lacks the later transactions up to seqno {report.missed_seqno}. Either CCF did not close its open "
            "ledger chunk in time, or the copier was interrupted. Check that the network is healthy and that the "
            "operator's trigger_snapshot proposal needs no votes. Then create another backup."
        )
    if view.network is None or view.network_spec is None or can_close_chunk(view.network_spec, view.network):
        return ""
    return (
        " It omits any later transactions in the open ledger chunk. To include them, configure an operator member or "
        "upgrade to CCF 7.0.0 or later."
    )
