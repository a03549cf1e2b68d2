"""Histories of a network that changes its CCF release. Its snapshots record which release created them."""

import copy
import json
from datetime import datetime
from functools import cache

from ccf_operator.api.node_status import Command
from ccf_operator.api.status import NetworkStatus
from ccf_operator.ccf.governance.actions import trigger_snapshot
from ccf_operator.ccf.governance.messages import Action
from ccf_operator.ccf.versions.upgrades import needs_cose_snapshots
from ccf_operator.ccf.versions.version import CCFVersion
from ccf_operator.contract.scrub_report import ScrubReport, dump_report
from ccf_operator.domain import effects as fx
from ccf_operator.model import labels
from model.ccf_model import OPEN, Log, Process, created_at, last_tx_id, status_of
from model.deferred_history import ScrubbedHistory
from model.governed import GovernedHistory
from model.kubernetes_model import Kubernetes, Pod, Violation
from model.releases import RELEASES
from simulator.versions import Behaviour, Version

_FREE_BYTES = 2**30


def snapshots_in(log: Log) -> list[int]:
    return [seqno for seqno, entry in enumerate(log, 1) if entry.snapshot_by is not None]


def has_json_receipt(log: Log, snapshot: int) -> bool:
    """Return whether CCF 6 created the snapshot at this seqno."""
    return not Version.parse(log[snapshot - 1].snapshot_by).has(Behaviour.COSE_SNAPSHOT_RECEIPTS)


class SnapshotKubernetes(Kubernetes):
    """A volume has every snapshot in its committed entries. Nodes start from the one that `stage` gives them."""

    def tick(self, now: datetime) -> None:
        super().tick(now)
        for helper in self.scanners.values():
            if helper.done_at is not None and helper.role is labels.Role.SCRUBBER:
                helper.found = dump_report(self._scrub_report(helper.volume))

    def _scrub_report(self, volume: str) -> ScrubReport:
        claimed = self.claims[volume].claimed if volume in self.claims else {}
        writers = [self.ccf.processes[node] for _, node in sorted(claimed.items()) if node in self.ccf.processes]
        log = next((node.log[: node.commit] for node in reversed(writers) if node.commit), [])
        snapshots = snapshots_in(log)
        return ScrubReport(
            whole=True,
            up_to=last_tx_id(log) if log else None,
            damage=None,
            snapshots=len(snapshots),
            newest_snapshot=max(snapshots, default=None),
            ledger_bytes=len(log),
            free_bytes=_FREE_BYTES,
            size_bytes=_FREE_BYTES + len(log),
            proven_snapshots=tuple(reversed(snapshots)),
        )

    def _stage(self, pod: Pod) -> None:
        super()._stage(pod)
        plan = pod.record.history
        least = (plan.least_snapshot or plan.fresh_snapshot) if plan is not None else None
        if pod.stage_code != 0 or least is None:
            return
        snapshot = self._newest_suitable_snapshot(pod, least)
        if snapshot is None and plan.required:
            pod.stage_code = 10
            pod.stage_message = json.dumps({"version": 1, "outcome": "NoSnapshot", "error": "none is suitable"})
            return
        report = json.loads(pod.stage_message) if pod.stage_message else {"version": 1, "outcome": "Staged"}
        pod.stage_message = json.dumps(report | {"snapshot": snapshot, "shortLedger": False})
        self.claims[pod.volume].staged[pod.record.generation].snapshot = snapshot

    def _newest_suitable_snapshot(self, pod: Pod, least: int) -> int | None:
        """Choose as `stage` does. Its plan follows the version that the operator assumes, which can be wrong."""
        log = self._ledger_to_start_from(pod)
        if pod.record.command is Command.RECOVER and (created := created_at(log)) is not None:
            least = max(least, created.seqno)  # A candidate uses no snapshot of an earlier service.
        assumed = pod.record.image_version
        is_cose_only = assumed is not None and needs_cose_snapshots(CCFVersion.parse(assumed))
        suitable = (seqno for seqno in snapshots_in(log) if not (is_cose_only and has_json_receipt(log, seqno)))
        return max((seqno for seqno in suitable if seqno >= least), default=None)

    def _ledger_to_start_from(self, pod: Pod) -> Log:
        if pod.record.command is Command.RECOVER:
            return self.claims[pod.volume].staged[pod.record.generation].ledger
        target = self.ccf.processes.get(pod.record.join_target)
        return target.log[: target.commit] if target is not None else []

    def _start_ccf(self, pod: Pod) -> None:
        super()._start_ccf(pod)
        snapshot = self.claims[pod.volume].staged[pod.record.generation].snapshot
        if pod.process is None or snapshot is None:
            return
        is_ignored = pod.process.has(Behaviour.ONLY_COSE_SNAPSHOT_RECEIPTS) and has_json_receipt(
            self._ledger_to_start_from(pod), snapshot
        )
        pod.process.startup_seqno = 0 if is_ignored else snapshot


class UpgradeHistory(ScrubbedHistory, GovernedHistory):
    """A network with an operator member, which detects the version of each image in `RELEASES`."""

    def __init__(self, image: str, nodes: int = 3, **spec: object) -> None:
        super().__init__(nodes, image=image, ccfVersion=None, snapshots={"txCount": 10}, **spec)
        self.ccf.version = RELEASES[image]
        self.ccf.checks_startup_seqnos = True
        self.cluster = SnapshotKubernetes(self.ccf, 7)
        self.cluster.probes.answers |= {name: f"CCF host: ccf-{version}" for name, version in RELEASES.items()}

    def versions(self) -> set[str]:
        """Return the CCF versions of the trusted nodes."""
        return {node.version for node in self.ccf.processes.values() if node.node_id in self.trusted()}

    def create_snapshot(self) -> None:
        """The primary creates a snapshot, as it does after enough transactions."""
        leader = self.leader()
        if leader is not None and status_of(leader.log[: leader.commit]) == OPEN:
            self.ccf.create_snapshot(leader)

    def carry_out(self, effect: fx.Effect, status: NetworkStatus) -> None:
        if isinstance(effect, fx.CreateSnapshot):
            self.create_snapshot()
        super().carry_out(effect, status)

    def _apply(self, leader: Process, actions: tuple[Action, ...], after: frozenset[str]) -> None:
        super()._apply(leader, actions, after)
        if trigger_snapshot() in actions:
            self.ccf.create_snapshot(leader)

    def check(self) -> None:
        super().check()
        if self.ccf.started_too_early:
            raise Violation(f"{self.ccf.started_too_early[0]} exits with StartupSeqnoIsOld")
        leader = self.leader()
        nodes = [node for node in self.ccf.processes.values() if leader and node.node_id in leader.nodes()]
        writes_json = any(node.alive and not node.has(Behaviour.COSE_SNAPSHOT_RECEIPTS) for node in nodes)
        if writes_json and any(node.has(Behaviour.ONLY_COSE_SNAPSHOT_RECEIPTS) for node in nodes):
            raise Violation("a trusted node ignores the snapshots that another one creates")


@cache
def _opened(image: str, nodes: int) -> UpgradeHistory:
    history = UpgradeHistory(image, nodes)
    history.settle()
    history.open()
    history.settle()
    for _ in range(history.spec.snapshots.tx_count):
        history.write()
    history.create_snapshot()
    history.write()
    history.settle()
    assert history.is_healthy(), history.status.message
    return history


def running(image: str, nodes: int = 3) -> UpgradeHistory:
    """Return an open network of this image, whose ledger is long enough for nodes to start from its snapshot."""
    return copy.deepcopy(_opened(image, nodes))
