"""Histories in which the ledger and the snapshots take space on the volumes, and clients write steadily.

One entry of the model stands for `SCALE` transactions, so that `TX_COUNT` is the default of 10,000.
"""

import copy
from collections import defaultdict
from dataclasses import dataclass, field
from datetime import timedelta
from functools import cache

from ccf_operator.api.node_status import Command
from ccf_operator.ccf.governance.actions import trigger_snapshot
from ccf_operator.contract.scrub_report import ScrubReport, dump_report
from ccf_operator.domain.effects import CreateSnapshot, ScrubVolume
from ccf_operator.model import labels
from ccf_operator.model.names import scrubber
from ccf_operator.model.txid import TxID
from model.cloud import CloudHistory, CloudKubernetes
from model.kubernetes_model import Violation
from model.steps.volumes import condition

MB = 10**6
VOLUME = 10 << 30
SCALE, TX_COUNT, TX_BYTES = 1000, 10, 500
_RECONCILE_SECONDS = 20
"""The longest time between two reconciles while clients write."""


@dataclass
class SnapshotDirectory:
    """The seqnos of one generation's snapshots. The node does not see the `kept` one."""

    listed: set[int] = field(default_factory=set)
    kept: int | None = None

    @property
    def seqnos(self):
        return self.listed | ({self.kept} if self.kept is not None else set())

    def delete(self, seqnos):
        self.listed -= seqnos
        self.kept = None if self.kept in seqnos else self.kept


class FillingKubernetes(CloudKubernetes):
    """Every node writes or fetches each snapshot, and starts from the newest. Generations share files."""

    read_time = timedelta(seconds=5)
    full_scrub_time = timedelta(seconds=30)
    state_bytes = 1

    def __init__(self, ccf, zones):
        super().__init__(ccf, zones)
        self.directories: dict[str, dict[int, SnapshotDirectory]] = defaultdict(dict)
        self.ledger_ends: dict[str, int] = defaultdict(int)
        self.newest_snapshot = 0
        self.orders: dict[str, tuple[int, ScrubVolume, int]] = {}
        """The generation, the order and the number of snapshots to keep, by the scrubber's UID."""

    def used(self, volume):
        snapshots = len(_seqnos(self.directories[volume].values()))
        return self.ledger_ends[volume] * SCALE * TX_BYTES + snapshots * self.state_bytes

    def running(self):
        return [pod for pod in self.pods.values() if pod.process is not None and pod.process.alive]

    def write_snapshot(self, seqno):
        self._follow_ledgers()
        self.newest_snapshot = seqno
        for pod in self.running():
            directory = self.directories[pod.volume][pod.record.generation]
            directory.listed.add(seqno)
            if self.used(pod.volume) >= VOLUME:
                raise Violation(f"volume {pod.volume} is full")
            if pod.record.snapshot_limit is not None:
                directory.listed = set(sorted(directory.listed)[-pod.record.snapshot_limit :])

    def _follow_ledgers(self):
        for pod in self.running():
            self.ledger_ends[pod.volume] = pod.process.commit
            if pod.record.generation not in self.directories[pod.volume]:
                start = self.newest_snapshot or None
                kept = start if pod.record.command is Command.JOIN else None
                self.directories[pod.volume][pod.record.generation] = SnapshotDirectory({start} - {None}, kept)

    def _helper_host(self, scanner, claim):
        host = super()._helper_host(scanner, claim)
        is_full = scanner.uid in self.orders and self.orders[scanner.uid][1].whole
        return (
            None if host and is_full and self._now - self._helper_starts[scanner.uid] < self.full_scrub_time else host
        )

    def tick(self, now):
        working = [pod for pod in self.scanners.values() if pod.done_at is None and pod.uid in self.orders]
        super().tick(now)
        self._follow_ledgers()
        for pod in working:
            if pod.done_at is not None:
                pod.found = dump_report(self._scrub(pod.volume, *self.orders.pop(pod.uid)))

    def _scrub(self, volume, generation, order, keep):
        directories = self.directories[volume]
        pod = next((it for it in self.pods.values() if (it.volume, it.record.generation) == (volume, generation)), None)
        ancestors = pod.lineage if pod is not None and pod.record.command is Command.RECOVER else ()
        lineage = [directories[number] for number in (*ancestors, generation) if number in directories]
        # The digest of the newest snapshot is still in an uncommitted file.
        proven = max(_seqnos(lineage) - {self.newest_snapshot}, default=0)
        if lineage and proven in lineage[-1].listed:
            lineage[-1].kept = proven
        _delete_old(lineage, lineage, proven, keep)
        pruned = [directories[number] for number in order.prune if number in directories]
        _delete_old(pruned, [*pruned, *lineage], proven, keep)
        earlier = (it for it in directories if it < generation and it not in ancestors and directories[it].seqnos)
        return ScrubReport(
            whole=order.whole,
            up_to=TxID(2, self.ledger_ends[volume]),
            damage=None,
            snapshots=len(_seqnos(lineage)),
            newest_snapshot=proven or None,
            snapshot_bytes=self.state_bytes if _seqnos(lineage) else None,
            ledger_bytes=self.ledger_ends[volume] * SCALE * TX_BYTES,
            free_bytes=VOLUME - self.used(volume),
            size_bytes=VOLUME,
            generations_with_snapshots=tuple(earlier),
        )

    def pod_views(self):
        views = super().pod_views()
        for name, pod in self.scanners.items():
            if pod.uid in self.orders and self.orders[pod.uid][1].whole:
                views[name] = copy.replace(views[name], labels={**views[name].labels, labels.WHOLE_SCRUB: "true"})
        return views


def _seqnos(directories):
    return {seqno for directory in directories for seqno in directory.seqnos}


def _delete_old(directories, counted, proven, keep):
    newest = sorted(_seqnos(counted))[-keep:]
    for directory in directories:
        directory.delete({seqno for seqno in directory.seqnos if seqno < proven and seqno not in newest})


class BusyHistory(CloudHistory):
    """No volume may fill, and VolumeFilling may be False only while the volumes have room."""

    cluster: FillingKubernetes

    def carry_out(self, effect, status):
        is_new = isinstance(effect, ScrubVolume) and scrubber(effect.node) not in self.cluster.scanners
        super().carry_out(effect, status)
        if is_new and (pod := self.cluster.scanners.get(scrubber(effect.node))):
            self.cluster.orders[pod.uid] = status.node(effect.node).generation, effect, self.spec.snapshots.keep
            self.counts[f"scrub while {status.phase}"] += 1
        if isinstance(effect, CreateSnapshot) and (leader := self.leader()) is not None:
            self.cluster.write_snapshot(len(leader.log))

    def _apply(self, leader, actions, after):
        super()._apply(leader, actions, after)
        if trigger_snapshot() in actions:
            self.cluster.write_snapshot(len(leader.log))

    def serve(self, per_second, minutes, *, has_operator=True):
        """Let clients write this many transactions a second."""
        end, due = self.now + timedelta(minutes=minutes), self.now
        while self.now < end:
            if self.now >= due:
                due += timedelta(milliseconds=1000 * SCALE // per_second)  # The status stores milliseconds.
                self._write_and_snapshot()
            if has_operator:
                self.reconcile()
                self._check_warning()
            self.pass_time(min(_RECONCILE_SECONDS, max(0, (due - self.now).total_seconds())))

    def _write_and_snapshot(self):
        self.write()
        if (leader := self.leader()) is not None and leader.commit >= self.cluster.newest_snapshot + TX_COUNT:
            self.cluster.write_snapshot(leader.commit)

    def _check_warning(self):
        """A tenth is tolerated, because the operator does not count every snapshot that it has requested."""
        serving = {record.volume for record in self.status.live_nodes() if record.serving}
        used = max(
            (self.cluster.used(pod.volume) for pod in self.cluster.running() if pod.volume in serving), default=0
        )
        if used > 0.9 * VOLUME and self.volume_filling == "False":
            raise Violation(f"VolumeFilling is False, but a volume holds {used:,} bytes")

    @property
    def volume_filling(self):
        return condition(self, "VolumeFilling").status

    def forget_snapshot_limits(self):
        """The running nodes were planned by a release that gave them no limit."""
        for record in (*self.status.nodes, *(pod.record for pod in self.cluster.pods.values())):
            record.snapshot_limit = None


@cache
def _busy_network():
    history = BusyHistory(3, "abc", hostSpread="Required")
    storage = type(history.spec.storage)(durability="Synchronous")
    snapshots = history.spec.snapshots.model_copy(update={"tx_count": TX_COUNT})
    history.spec = history.spec.model_copy(update={"storage": storage, "snapshots": snapshots})
    history.cluster = FillingKubernetes(history.ccf, "abc")
    history.cluster.settings = history.spec.pods
    history.run_to_completion()
    assert history.is_healthy(), history.status.message
    return history


def busy_network(state_mb, *, has_limits):
    """Return an open network on three hosts. Without `has_limits`, only scrubs delete its nodes' snapshots."""
    history = copy.deepcopy(_busy_network())
    history.cluster.state_bytes = state_mb * MB
    if not has_limits:
        history.forget_snapshot_limits()
    history.counts.clear()
    return history
