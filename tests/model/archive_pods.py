"""A model of the pods that use an archive. They run the real log and the real claim over the model's ledgers."""

import hashlib
import pickle
from contextlib import suppress
from dataclasses import replace
from datetime import datetime, timedelta
from itertools import chain

from ccf_operator.api.service_status import LedgerVersions
from ccf_operator.backup.archive import damage, rules
from ccf_operator.backup.archive.archiving import OWNER_CHECK_INTERVAL
from ccf_operator.backup.archive.claiming import claim, describe_error
from ccf_operator.backup.archive.expiry import WATCH
from ccf_operator.backup.archive.log import Moved
from ccf_operator.backup.archive.log_writer import LogWriter
from ccf_operator.backup.archive.records import ArchiveDamaged, Handover, Head, Segment
from ccf_operator.backup.archive.replica import end_of_service
from ccf_operator.backup.archive.signalling import ArchiverSignals, FollowerSignals
from ccf_operator.backup.manifest import Manifest, ServiceIdentity, StoredFile
from ccf_operator.backup.store_errors import StoreFailed
from ccf_operator.contract.archive import ArchiveOrder, ArchiveReport, Result, Task
from ccf_operator.contract.volume_annotation import VolumeAnnotation
from ccf_operator.domain.effects import RunArchivePod
from ccf_operator.domain.observation import ContainerView, PodView, Terminated
from ccf_operator.kube.parsing.pods import pod_labels
from ccf_operator.model import labels
from model.bucket_model import Connection
from model.ccf_model import Generation, Log, has_opened, last_tx_id, read_lineage, recoveries_in, service_of
from model.kubernetes_model import Kubernetes, Violation

CHUNK = 4
"""The number of entries in a closed chunk."""


def store_chunks(connection: Connection, ledger: Log, versions: LedgerVersions | None = None) -> Manifest:
    """Upload a ledger as one closed chunk, and return its manifest."""
    content = pickle.dumps(ledger)
    digest = hashlib.sha256(content).hexdigest()
    connection.put(f"files/{digest}", content)
    starts = [(entry.service, seqno) for seqno, entry in enumerate(ledger, 1) if entry.service]
    return Manifest(
        **dict.fromkeys(("backup", "backup_uid", "network", "namespace", "network_uid", "node"), "bank"),
        created_at=connection.bucket.now,
        tx_id=last_tx_id(ledger),
        recovery_count=recoveries_in(ledger),
        versions=versions,
        services=[ServiceIdentity(certificate=key, recovery_count=n, since=at) for n, (key, at) in enumerate(starts)],
        chunks=[StoredFile(name=f"ledger_1-{len(ledger)}.committed", size=len(content), digest=digest, end=digest)],
    )


def read_ledger(connection: Connection, log: LogWriter, head: Head) -> Log:
    """Return the ledger that an archive has in the state `head`."""
    manifest = log.manifest(head)
    try:
        ledger = pickle.loads(connection.get(f"files/{manifest.chunks[0].digest}", "").bytes()) if manifest else []
    except FileNotFoundError as error:
        raise ArchiveDamaged(f"File {error} is missing.") from error
    for segment, record in log.segments(head):
        if segment.first_seqno > len(ledger) + 1:
            raise Violation(f"the archive has a gap after seqno {len(ledger)}")
        ledger[segment.first_seqno - 1 :] = pickle.loads(record.body)
    if ledger and (service_of(ledger), last_tx_id(ledger)) != (head.service, head.tx_id):
        raise Violation(f"the archive's ledger ends at {last_tx_id(ledger)} instead of {head.tx_id}")
    return ledger


def _check_nothing_is_lost(own: Log, log: LogWriter, volume: str) -> None:
    """Refuse an archive that lacks transactions of a follower's volume, even in its abandoned branches."""
    head = log.head
    branches = chain([head], (log.read_linked(last).head for _, last in head.abandoned)) if head is not None else ()
    if own and not any(end_of_service(log, end, service_of(own)) >= len(own) for end in branches):
        raise ArchiveDamaged(
            f"The archive does not contain TxID {last_tx_id(own)} of this volume. "
            f"Correct that, or delete PVC {volume} to discard its data."
        )


class ArchivePod:
    """A pod that does one round of its task in each tick."""

    def __init__(self, effect: RunArchivePod, uid: str, cluster: Kubernetes, connection: Connection) -> None:
        self.effect, self.uid, self.cluster, self.connection = effect, uid, cluster, connection
        self.task, self.order = effect.task, ArchiveOrder.model_validate_json(effect.order_json)
        self.log, self.created_at = connection.open_log(), connection.bucket.now
        self.machine: str | None = None
        self.report: ArchiveReport | None = None
        self.ended: Terminated | None = None
        self._applied: Head | None = None
        self._caught_up_at = self.created_at
        self._versions: LedgerVersions | None = None
        self.free_bytes = 9 << 30
        self.ticked_at = self.created_at
        self._checked_at: datetime | None = None
        self.log.allows_gap = self.task is Task.FOLLOW
        self.signals: ArchiverSignals | FollowerSignals | None = None
        if self.task is Task.ARCHIVE:
            self.signals = ArchiverSignals(self.order, self.quorum_age)
        elif self.task is Task.FOLLOW:
            self.signals = FollowerSignals(self.order, self.log.require_conditional_writes)

    def quorum_age(self) -> timedelta | None:
        ccf = self.cluster.ccf
        node = ccf.processes.get(self.order.node or "")
        leader = ccf.leader(self.order.service)
        return timedelta(0) if node and leader and node.runs and node.is_connected_to(leader) else None

    def signal(self) -> None:
        """Do one step of the thread that exchanges heartbeats and acknowledgements."""
        if self.signals is None or self.report is None or self.ended or not self.cluster.machines[self.machine].on:
            return
        with suppress(StoreFailed):
            if isinstance(self.signals, ArchiverSignals):
                self.signals.step(self.log.signals, self.log, self.report)
            else:
                self.signals.step(self.log.signals, self.report)
        self.signals.complete(self.report)

    def skip_watch(self) -> None:
        """Let the watch of a claim end at its next tick, as if it had begun earlier."""
        self.log.watch = replace(self.log.watch, began_at=self.log.watch.began_at - WATCH)

    def kill(self) -> None:
        if self.machine is not None:
            self.ended = self.ended or Terminated(137, "Error", finished_at=self.connection.bucket.now)

    def tick(self, now: datetime) -> None:
        if self.task is Task.FOLLOW and self.signals and now - self.ticked_at > timedelta(seconds=10):
            self.signals.stepped_at = None  # It may have read the heartbeat in the middle of the other site's jump.
        self.ticked_at = now
        self.machine = self.machine or self._schedule()
        if self.machine is None or self.ended is not None:
            return
        volume = self.order.volume
        if not self.cluster.machines[self.machine].on or (volume is not None and volume not in self.cluster.claims):
            self.kill()
            return
        tasks = {Task.ARCHIVE: self._archive, Task.HANDOVER: self._hand_over, Task.FOLLOW: self._follow}
        try:
            report = claim(self.order, self.log) if self.task is Task.CLAIM else tasks[self.task]()
            self._caught_up_at = now
        except Moved:
            return
        except (StoreFailed, rules.Refused, ArchiveDamaged) as error:
            report = describe_error(error, self.log.head)
            if isinstance(error, StoreFailed) and self.task is Task.ARCHIVE:
                report.result = Result.WORKING
        self.report, report.lag_seconds = report, (now - self._caught_up_at).total_seconds()
        is_retried = self.task is Task.FOLLOW and not self.cluster.claims[volume].claimed
        if is_retried and report.result is not Result.DONE:
            self._describe_volume(report)
        elif report.result is not Result.WORKING:
            text = report.model_dump_json(by_alias=True, exclude_none=True)
            self.ended = Terminated(int(report.result is not Result.DONE), message=text, finished_at=now)
        self.signal()

    def _followed_ledger(self) -> Log:
        return self.cluster.claims[self.order.volume].generations.get(0, Generation(0)).entries

    def _describe_volume(self, report: ArchiveReport) -> None:
        """A follower reports the end of its volume, which differs from the end of the archive after an error."""
        ledger = self._followed_ledger()
        report.service = service_of(ledger)
        report.versions = self._versions
        report.free_bytes = self.free_bytes
        report.size_bytes = 10 << 30
        report.tx_id = last_tx_id(ledger) if ledger else None
        report.recovery_count = recoveries_in(ledger) if ledger else None

    def _schedule(self) -> str | None:
        cluster = self.cluster
        hosts = [one.name for one in cluster.machines.values() if one.works and not one.given_up]
        if self.order.volume is None:
            return next(iter(hosts), None)
        if (volume := cluster.claims.get(self.order.volume)) is None:
            return None
        used = [one.machine for one in reversed(cluster.claims.values()) if one.machine]
        least_recent = max(hosts, key=lambda one: [*used, one].index(one), default=None)
        volume.machine = volume.machine or least_recent
        return volume.machine if volume.machine in hosts else None

    def _archive(self) -> ArchiveReport:
        is_due = self._checked_at is None or (self.ticked_at - self._checked_at).total_seconds() >= OWNER_CHECK_INTERVAL
        self._refresh_writer()
        rules.check_writer(self.log.head, self.order)
        node = self.cluster.ccf.processes.get(self.order.node or "")
        ledger = node.log[: node.commit] if node is not None and node.runs else []
        if service_of(ledger) == self.order.service and has_opened(ledger):
            if is_due:
                self._repair(ledger)
                self._checked_at = self.ticked_at
            try:
                self._ship(ledger)
            except ArchiveDamaged:
                self._repair(ledger)
        self.log.compact()
        return rules.describe(self.log.head)

    def _refresh_writer(self) -> None:
        """Read the archive's state, and open the log again if its newest record is lost."""
        with suppress(ArchiveDamaged):
            self.log.refresh_head()
            if not self.log.has_lost_head():
                return
        log = self.connection.open_log()
        log.repair_head(self.log.newest)
        self.log = log

    def _repair(self, ledger: Log) -> None:
        """Write the archived ledger again if a record or a file is lost. The real audit can take an hour to notice."""
        if (head := self.log.head) is None:
            return
        try:
            read_ledger(self.connection, self.log, head)
        except ArchiveDamaged:
            damage.require_no_rival(self.log, head)
            if head.service == self.order.service and len(ledger) >= head.seqno:
                self.log.rewrite(self.order, store_chunks(self.connection, ledger, self.order.versions), iter(()))

    def _ship(self, ledger: Log) -> None:
        log, order, head = self.log, self.order, self.log.head
        if head is None or head.service != order.service:
            head = log.append_index(order, store_chunks(self.connection, ledger, order.versions))
        self._versions = self._versions or log.manifest(head).versions
        has_news = head.ownership.owner != order.site or order.versions not in (None, self._versions)
        if has_news and len(ledger) >= head.seqno:  # A new site name, UID or CCF version is recorded.
            head = log.append_index(order, store_chunks(self.connection, ledger, order.versions))
            self._versions = order.versions
        if len(ledger) > head.seqno:
            segment = Segment(service=order.service, first_seqno=head.seqno + 1, tx_id=last_tx_id(ledger))
            log.append(order, segment, pickle.dumps(ledger[head.seqno :]))
        if (closed := len(ledger) // CHUNK * CHUNK) > head.indexed_seqno:
            log.append_index(order, store_chunks(self.connection, ledger[:closed], order.versions))

    def _hand_over(self) -> ArchiveReport:
        order, volume = self.order, self.cluster.claims[self.order.volume or ""]
        lineage = [*volume.lineages.get(order.generation, []), order.generation]
        ledger = read_lineage(volume.generations[one] for one in lineage) or []
        if last_tx_id(ledger) != order.tx_id:
            raise rules.Refused(f"The ledger does not end at {order.tx_id}.")
        self.log.refresh_head()
        self._repair(ledger)
        self._ship(ledger)
        handover = Handover(service=order.service, tx_id=order.tx_id, root=ledger[-1].what, to_site=order.to_site)
        return rules.describe(self.log.settle(order, handover), Result.DONE)

    def _refresh_follower(self) -> Head | None:
        """Read the archive's state, even if its log has started again."""
        if self._checked_at is None or self.ticked_at - self._checked_at >= timedelta(minutes=1):
            self.log.forget_lost_head()
            self._checked_at = self.ticked_at
        try:
            return self.log.refresh_head()
        except ArchiveDamaged:
            self.log.forget_lost_head()
            return self.log.refresh_head()

    def _follow(self) -> ArchiveReport:
        order = self.order
        volume = self.cluster.claims[order.volume or ""]
        head = self._refresh_follower()
        _check_nothing_is_lost(self._followed_ledger(), self.log, volume.name)
        rules.check_known(head, order)
        if head is None or head.service is None:
            return rules.describe(head)
        if head != self._applied:
            ledger = self._followed_ledger()
            if (service_of(ledger), last_tx_id(ledger)) != (head.service, head.tx_id):
                ledger = read_ledger(self.connection, self.log, head)
            if not volume.claimed:  # The program refuses a volume that a node has used.
                volume.generations[0] = Generation(0, ledger, synced=len(ledger))
            elif volume.generations[0].entries != ledger:
                raise rules.Refused("The volume has another ledger.")
            with suppress(ArchiveDamaged):  # A follower that has all transactions needs no index.
                self._versions = self.log.manifest(head).versions
            self._applied = head
        is_owner = head.ownership.owner.uid == order.site.uid
        is_claimed = is_owner and head.ownership.is_recovering and head.attempt >= order.attempt
        has_arrived = order.tx_id is not None and head.service == order.service and head.seqno >= order.tx_id.seqno
        if not (is_claimed or has_arrived):
            return rules.describe(head)
        report = rules.describe(head, Result.DONE)
        report.annotation = VolumeAnnotation(
            next_generation=1,
            service_certificate=f"PEM {head.service}",
            service_key=head.service,
            first_service_key=head.services[0],
            recovery_count=head.recovery_count,
            high_water_mark=head.tx_id,
            final=True,
            versions=self._versions,
            network_uid=order.site.uid,
        )
        return report

    def view(self) -> PodView:
        role = labels.Role.RESTORER if self.task is Task.FOLLOW else labels.Role.COPIER
        pending = PodView(
            name=self.effect.pod,
            uid=self.uid,
            labels=pod_labels(self.effect.pod, {labels.ROLE: role.value, labels.ARCHIVE_TASK: self.task.value}),
            finalizers=(),
            deleting=False,
            created_at=self.created_at,
            phase="Pending",
            ready=False,
            ip=None,
            machine=self.machine,
            owner_uid=self.order.site.uid,
            stage=ContainerView(),
            ccf=ContainerView(),
            unschedulable=None if self.machine else "no machine",
            spec_digest=self.effect.digest,
            claim=self.order.volume,
        )
        if self.machine is None:
            return pending
        phase = "Running" if self.ended is None else "Failed" if self.ended.exit_code else "Succeeded"
        container = ContainerView(running=self.ended is None, started_at=self.created_at, terminated=self.ended)
        return replace(pending, phase=phase, ready=self.ended is None, ip="10.0.0.2", scanner=container)
