"""This module tracks whether a node's writes are on its disk, and so would survive a power failure (rule 8).

CCF does not sync the file that it appends to. Without synchronous writes, the end of a terminated node's ledger can
therefore still be in the page cache of its Kubernetes node.
"""

from __future__ import annotations

from collections.abc import Iterable

from ccf_operator.api.durability import Durability, NodeDurability, SyncState
from ccf_operator.api.node_status import Ended, Machine, NodeRecord, TerminationEvidence
from ccf_operator.ccf.versions.capabilities import Capability, supports
from ccf_operator.ccf.versions.version import version_or_none
from ccf_operator.contract.stage_report import Outcome, Report, parse_report
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.default_durability import EffectiveSpec
from ccf_operator.domain.nodes.readers import readers_of
from ccf_operator.domain.nodes.termination import MACHINE_EVIDENCE, has_run_on
from ccf_operator.domain.observation import PodView, SyncReport

_OWN_VM = "The pod has its own VM, and the operator cannot verify how that VM mounts the volume."
_NO_SIDECAR = "The pod has no sync container, because the namespace did not admit the pod with one."


def planned_durability(spec: EffectiveSpec, nodes: Iterable[NodeRecord] = ()) -> NodeDurability | None:
    """Return the `durability` field of a new node in a network that has these `nodes`.

    A `sync` container that is added here is in no digest, so it replaces no node. Not every Synchronous node gets one,
    because some clusters cannot run sidecars, and it delays each round of a recovery.
    """
    if spec.is_confidential:
        return _pending(spec.durability)
    if spec.durability is Durability.SYNCHRONOUS:
        return NodeDurability(mode=spec.durability, sync_container=any(map(has_synchronous_failed, nodes)))
    return _pending(spec.durability_of_new_nodes)


def durability_of_pod(pod: PodView) -> NodeDurability | None:
    """Return the `durability` field of a node whose record was lost."""
    if pod.syncer is None:
        return _pending(pod.durability)
    if pod.durability is Durability.SYNCHRONOUS:
        return NodeDurability(mode=pod.durability, sync_container=True)
    return _pending(Durability.PERIODIC)


def _pending(mode: Durability) -> NodeDurability | None:
    return None if mode is Durability.NONE else NodeDurability(mode=mode)


def has_synchronous_failed(record: NodeRecord) -> bool:
    """Return whether the node should write synchronously, and is known not to."""
    known = record.durability
    return known is not None and (known.mode, known.state) == (Durability.SYNCHRONOUS, SyncState.FAILED)


def lacks_sync_container(record: NodeRecord) -> bool:
    """Return whether nothing syncs a node's ledger, because the node was planned before Synchronous had failed.

    That never holds for a node of a release before 0.9.0, so an upgrade of the operator replaces no node.
    """
    return (
        has_synchronous_failed(record) and record.durability is not None and record.durability.sync_container is False
    )


def is_synchronous(record: NodeRecord) -> bool:
    """Return whether `stage` has verified that the node's writes are synchronous."""
    known = record.durability
    return known is not None and (known.mode, known.state) == (Durability.SYNCHRONOUS, SyncState.WORKING)


def updated_durability(record: NodeRecord, pod: PodView | None, report: SyncReport | None) -> NodeDurability | None:
    """Return a node's durability, updated from its pod. `report` is the last answer of its `sync` container."""
    known = record.durability
    if known is None or pod is None:
        return known
    if known.mode is Durability.PERIODIC:
        is_monitored = pod.ccf.running and not record.own_vm and not pod.deleting
        return _periodic(known, pod, report) if is_monitored else known
    if record.own_vm:
        return _failed(known, _OWN_VM)
    staged = _successful_staging(pod) if known.state is SyncState.PENDING else None
    if staged is None:
        return known
    if staged.sync is None or staged.sync.latency_ms is None:
        problem = staged.sync.problem if staged.sync is not None else None
        return _failed(known, problem or "The stage container did not enable synchronous writes.")
    return known.model_copy(update={"state": SyncState.WORKING, "latency_ms": staged.sync.latency_ms})


def _periodic(known: NodeDurability, pod: PodView, report: SyncReport | None) -> NodeDurability:
    if pod.syncer is None:
        return _failed(known, _NO_SIDECAR)
    if pod.syncer.terminated is not None or pod.syncer.waiting_reason is not None:
        return _failed(known, "The sync container is not running.")
    if report is None:
        return known
    if report.is_overdue:
        return _failed(known, report.problem or "A sync of the ledger has not finished.")
    return known if report.problem else NodeDurability(mode=known.mode, state=SyncState.WORKING)


def is_sync_stuck(context: ReadOnlyContext, record: NodeRecord) -> bool:
    """Return whether a node's `sync` container responds, and reports a sync that neither finishes nor fails."""
    report = context.observation.syncs.get(record.name)
    return report is not None and report.is_overdue and report.problem is None


def may_respond_with_hung_disk(record: NodeRecord) -> bool:
    """Return whether a node's responses prove nothing about its disk. That includes a node of an unknown version."""
    version = version_or_none(record.ccf_version)
    return not record.has_one_worker and (version is None or supports(version, Capability.RESPONDS_WITH_HUNG_DISK))


def is_silenced_by_hung_disk(record: NodeRecord) -> bool:
    """Return whether a hung disk makes a node look like a hung process. That includes a node of an unknown version."""
    return version_or_none(record.ccf_version) is None or not may_respond_with_hung_disk(record)


def _failed(known: NodeDurability, message: str) -> NodeDurability:
    return NodeDurability(mode=known.mode, state=SyncState.FAILED, message=message, sync_container=known.sync_container)


def _successful_staging(pod: PodView | None) -> Report | None:
    ended = pod.stage.terminated if pod is not None else None
    report = parse_report(ended.message) if ended is not None and ended.exit_code == 0 else None
    return report if report is not None and report.outcome is Outcome.STAGED else None


def may_be_in_page_cache(record: NodeRecord) -> bool:
    """Return whether a terminated node's writes are intact only while its Kubernetes node keeps running."""
    return record.ended is not None and record.ended.disk_kept and not record.ended.durable


def with_disk_evidence(context: ReadOnlyContext, record: NodeRecord) -> Ended | None:
    """Return a node's termination, updated with what is now known about its last writes.

    The observer reads Kubernetes nodes after pods. If a candidate has read and synced the ledger, and the boot ID is
    still the same afterwards, the candidate therefore read the ledger under the boot ID that CCF wrote it under.
    """
    ended = record.ended
    if ended is None or ended.durable:
        return ended
    readers = readers_of(context.status, record)
    hosts = {other.machine.name for other in readers if other.machine is not None}
    if is_synchronous(record) and _has_stopped_writing(context, record.machine, ended, hosts):
        return ended.model_copy(update={"durable": True})
    if not ended.disk_kept:
        return ended
    if not _has_kept_its_page_cache(context, record.machine, hosts):
        return ended.model_copy(update={"disk_kept": False})
    reports = (_successful_staging(context.pod(other)) for other in readers)
    is_synced = any(it is not None and it.synced == record.generation for it in reports)
    return ended.model_copy(update={"durable": True}) if is_synced else ended


def _has_stopped_writing(context: ReadOnlyContext, machine: Machine | None, ended: Ended, readers: set[str]) -> bool:
    """Return whether a node provably stopped before its ledger was read on the Kubernetes nodes in `readers`.

    A declaration that a Kubernetes node is lost is not enough, because a partitioned one can still write to shared
    storage. A new boot ID is enough, unless another Kubernetes node may have read the volume before that reboot.
    """
    if ended.evidence not in MACHINE_EVIDENCE:
        return ended.evidence is TerminationEvidence.CONTAINER_TERMINATED
    current = (context.observation.machines or {}).get(machine.name) if machine is not None else None
    if machine is None or current is None or current.uid != machine.uid or readers - {machine.name}:
        return False
    return machine.boot_id is not None and current.boot_id not in (None, machine.boot_id)


def _has_kept_its_page_cache(context: ReadOnlyContext, machine: Machine | None, readers: set[str]) -> bool:
    """Return whether a Kubernetes node has kept running, so that those in `readers` see all of its writes.

    A Kubernetes node without power keeps its boot ID until it returns. It must therefore also be Ready if its volume is
    read elsewhere.
    """
    machines = context.observation.machines
    if machine is None or machines is None or not has_run_on(machine, machines):
        return False
    current = machines[machine.name]
    return not current.out_of_service and (current.ready or readers <= {machine.name})
