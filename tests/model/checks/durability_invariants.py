"""Checks what the operator claims about durability, and what a standing approval loses, against the model's truth."""

from collections.abc import Mapping
from datetime import datetime
from typing import TYPE_CHECKING

from ccf_operator.api.attempt_status import Attempt, StandingCase
from ccf_operator.api.durability import Durability
from ccf_operator.api.spec import RecoveryMode
from model.ccf_model import Entry, Process, service_of
from model.kubernetes_model import Violation

if TYPE_CHECKING:
    from model.history import History


def check_durable_condition(history: History) -> None:
    """The condition is True only if a power cut loses nothing, and it reports a sync that has hung for a minute."""
    status = history.status
    condition = next((it for it in status.conditions if it.type == "Durable"), None)
    if condition is None or status.outdated is not None or history.deleting:
        return
    reports = history.cluster.sync_reports(history.now)
    for record in status.joined_nodes():
        process = history.ccf.processes.get(record.name)
        if condition.status == "True" and process is not None and not process.disk.is_synchronous:
            raise Violation(f"the network counts as durable, but {record.name} does not write synchronously")
        needs_sync = process is None or not process.disk.is_synchronous
        is_hung = needs_sync and record.name in reports and reports[record.name].age >= 60
        if (
            is_hung
            and condition.reason not in ("SyncFailing", "Unsupported")
            and not history.cluster.pods[record.name].deleting
        ):
            raise Violation(f"the sync of {record.name} hangs, but the condition reports {condition.reason}")


class StandingTerms:
    """Checks that a standing approval loses no more than the spec states."""

    def __init__(self) -> None:
        self._had_quorum_at: dict[str | None, datetime] = {}
        """When each service could last commit, by its key."""
        self._tainted: set[str] = set()
        """The hosts that ever had the out-of-service taint."""
        self._ran_on_tainted: set[str] = set()
        """The nodes that ran on a tainted host. The taint was false, so the operator cannot limit their commits."""

    def record(self, history: History) -> None:
        if history.spec.recovery.standing_approval is None:
            return
        tainted = {name for name, machine in history.cluster.machines.items() if machine.tainted}
        self._tainted |= tainted
        for pod in history.cluster.pods_and_orphans():
            if pod.process is None or not pod.process.alive:
                continue
            if pod.machine in tainted:
                self._ran_on_tainted.add(pod.name)
            if pod.process.leads and history.ccf.leader(key := service_of(pod.process.log)) is not None:
                self._had_quorum_at[key] = history.now

    def check(self, history: History, attempt: Attempt, lost: Mapping[int, Entry]) -> None:
        """Check the choice of a winner that lacks the committed entries in `lost`, by seqno."""
        recovery, mark = history.spec.recovery, history.status.high_water_mark
        is_chosen_by_hand = attempt.pinned is not None or attempt.excluded or history.status.adopted is not None
        if recovery.standing_approval is None or recovery.mode is not RecoveryMode.AUTOMATIC or is_chosen_by_hand:
            raise Violation("a standing approval is applied to a recovery that an administrator must approve")
        if lost and mark is not None and mark.service == attempt.base_service and min(lost) <= mark.tx_id.seqno:
            raise Violation(f"a standing approval loses seqno {min(lost)}, although the operator saw {mark.tx_id}")
        old = [it for it in history.ccf.processes.values() if it.node_id in attempt.configuration]
        deleted = [it for it in old if self._has_only_a_deleted_node(history, it.pod)]
        if deleted and not recovery.standing_approval.deleted_hosts_cannot_write:
            raise Violation(f"a standing approval is applied although the Node of {deleted[0].pod} was deleted")
        if deleted and (len(old) == 1 or not all(it.disk.is_synchronous for it in deleted)):
            raise Violation("a standing approval is applied although a deleted host could commit without its disk")
        unsynced = [it.pod for it in old if self._is_synchronous_in_name_only(history, it)]
        if unsynced and attempt.approval.standing is StandingCase.ALL_VOLUMES_VERIFIED:
            raise Violation(f"allVolumesVerified is applied although Synchronous failed for {unsynced[0]}")
        if running := {it.pod for it in old if it.alive} - self._ran_on_tainted:
            raise Violation(f"a standing approval is applied while {running} run on hosts without the taint")
        if not any(it.pod in self._ran_on_tainted for it in old):
            self._check_loss(history, attempt, set(lost.values()))

    @staticmethod
    def _is_synchronous_in_name_only(history: History, process: Process) -> bool:
        record = history.status.node(process.pod)
        mode = record.durability.mode if record is not None and record.durability is not None else None
        return mode is Durability.SYNCHRONOUS and not process.disk.is_synchronous

    @staticmethod
    def _has_only_a_deleted_node(history: History, node: str) -> bool:
        record = history.status.node(node)
        return record is not None and record.ended is not None and record.ended.evidence == "MachineDeleted"

    def _check_loss(self, history: History, attempt: Attempt, lost: set[Entry]) -> None:
        standing = history.spec.recovery.standing_approval
        is_all_verified = attempt.approval.standing is StandingCase.ALL_VOLUMES_VERIFIED
        if not (standing.all_volumes_verified if is_all_verified else standing.out_of_service):
            raise Violation(f"the case {attempt.approval.standing} is applied, but it is not enabled")
        for claim in filter(None, (history.cluster.claims.get(it.volume) for it in attempt.candidates)):
            has_more = any(lost.intersection(disk.entries) for disk in claim.generations.values())
            if has_more and (is_all_verified or claim.machine not in self._tainted):
                raise Violation(f"a standing approval loses transactions that are on {claim.name}")
        if lost and not is_all_verified:
            window = self._had_quorum_at[attempt.base_service] - min(history.committed_at[it] for it in lost)
            if window > standing.out_of_service.rpo:
                raise Violation(f"a standing approval loses the transactions of {window}, which exceeds the RPO")
