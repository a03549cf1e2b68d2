"""Histories of a scrubbed network with snapshots, whose candidates can leave older files to a later scrub."""

import copy
import json
from datetime import datetime
from functools import cache

from ccf_operator.api.status import NetworkStatus
from ccf_operator.contract.scrub_report import ScrubReport, dump_report
from ccf_operator.domain.effects import BackfillVolume, Effect
from ccf_operator.model import labels
from ccf_operator.model.txid import TxID
from model.history import History
from model.kubernetes_model import Claim, Kubernetes, Pod

SNAPSHOT = 3


class ScrubbedKubernetes(Kubernetes):
    """Every volume has a recent checkpoint and a snapshot. Joiners always get their history."""

    corrupted: frozenset[str] = frozenset()
    """The volumes with damage before the snapshot, which only a reader of every byte finds."""

    def tick(self, now: datetime) -> None:
        super().tick(now)
        for helper in self.scanners.values():
            damage = "a file has changed" if helper.volume in self.corrupted else None
            if helper.done_at is not None and helper.role is labels.Role.SCRUBBER:
                free = int(helper.volume in self.claims and not self.claims[helper.volume].full)
                report = ScrubReport(True, TxID(2, SNAPSHOT), damage, 1, SNAPSHOT, 1, free, 1)
                helper.found = dump_report(self.storage.measured(helper.volume, report))
            elif helper.done_at is not None and helper.role is labels.Role.COMPARER and damage:
                helper.exit_code = 1

    def _survey(self, pod: Pod, claim: Claim) -> None:
        if pod.volume in self.corrupted and pod.record.history.compare_ms is None:
            claim.damage = SNAPSHOT - 1
        super()._survey(pod, claim)
        if pod.stage_code == 0 and claim.damage is None and pod.record.history.least_snapshot is not None:
            report = json.loads(pod.stage_message) | {"snapshot": SNAPSHOT}
            report["survey"]["deferrable"] = bool(report["survey"]["uncomparedBytes"])
            pod.stage_message = json.dumps(report)
            claim.staged[pod.record.generation].snapshot = SNAPSHOT


class ScrubbedHistory(History):
    """A history in which backfill pods run and succeed."""

    def carry_out(self, effect: Effect, status: NetworkStatus) -> None:
        if isinstance(effect, BackfillVolume):
            self.cluster.scrub(effect.pod, status.node(effect.node).volume, self.now)
            self.cluster.scanners[effect.pod].role = labels.Role.BACKFILL
        super().carry_out(effect, status)


@cache
def _scrubbed() -> History:
    history = ScrubbedHistory(3, storage={"retention": "KeepLineages"})
    history.cluster = ScrubbedKubernetes(history.ccf, 5)
    history.cluster.has_long_ledgers = True
    history.settle()
    history.open()
    history.write()
    history.settle()
    history.pass_time(history.spec.storage.scrub_interval.total_seconds())
    history.settle()
    assert all(volume.check is not None for volume in history.status.volumes)
    return history


def scrubbed(corrupted: int = 0) -> History:
    """Return a running network. The first volumes, which win a tie, were `corrupted` after their last scrub."""
    history = copy.deepcopy(_scrubbed())
    history.cluster.corrupted = frozenset(sorted(history.cluster.claims)[:corrupted])
    return history
