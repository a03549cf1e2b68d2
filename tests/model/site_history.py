"""The history of a network that has an archive. Sites that share a bucket also share its clock."""

from collections.abc import Callable
from dataclasses import replace
from datetime import timedelta

from ccf_operator.api.archive import CCFArchiveSpec
from ccf_operator.api.decision import Action, CCFRecoveryDecisionSpec
from ccf_operator.api.site_status import SiteRole
from ccf_operator.api.status import NetworkStatus
from ccf_operator.contract.archive import ArchiveOrder, Task
from ccf_operator.domain import effects as fx
from ccf_operator.domain.nodes.machines import with_machines
from ccf_operator.domain.observation import ArchiveView, DecisionView, Observation
from ccf_operator.model.labels import ARCHIVE_ANNOTATION
from model.archive_pods import ArchivePod
from model.bucket_model import Bucket, Connection
from model.ccf_model import digest, service_of
from model.history import History
from model.releases import LONE_VERSION

_DESTINATION = {"s3": {"bucket": "ledgers", "credentialsSecretRef": {"name": "bucket"}}}


class Site(History):
    ccf_version = LONE_VERSION  # A standby refuses an image that is older than the ledger, whatever its size.

    def __init__(self, bucket: Bucket, name: str | None, nodes: int = 3, *, region: str = "", **spec: object) -> None:
        super().__init__(nodes, **spec)
        self.name, self.bucket, self.connection = name, bucket, Connection(bucket)
        self.region = region or str(name)
        """Tells two clusters apart whose CCFArchives have the same site name, or none."""
        self.restores = 0
        self.deleted_uids: set[str] = set()
        self.copied_from: str | None = None
        """The UID of the CCFNetwork whose volumes were last restored here."""
        self.cluster.network_uid = digest(self.region)[:8] + self.cluster.network_uid[8:]
        self.ccf.written = int(digest(self.region)[:4], 16) * 10**6  # Entries are unique among all sites.
        settings = CCFArchiveSpec.model_validate({"network": "bank", "site": name, "destination": _DESTINATION})
        self.archive: ArchiveView | None = ArchiveView("bank", settings)
        self.archive_pods: dict[str, ArchivePod] = {}
        self.paused_tasks: set[Task] = set()
        """The tasks whose pods make no progress."""
        self.deleted_pods: list[ArchivePod] = []
        """Pods that were deleted without a grace period. Each still does one round of its task."""
        bucket.sites.append(self)
        self._created = 0
        self._other_locations: dict[str, Connection] = {}

    @property
    def role(self) -> SiteRole | None:
        return self.status.archive.role if self.status.archive is not None else None

    @property
    def cluster_name(self) -> str:
        """The name of the current cluster. Each restore creates another one."""
        return f"{self.region}-{self.restores}"

    def volumes_with_memory(self) -> set[str]:
        return {name for name, volume in self.cluster.claims.items() if ARCHIVE_ANNOTATION in volume.annotations}

    def observe(self, between: Callable[[], object] = lambda: None) -> Observation:
        self.now = self.bucket.now
        pods = {name: pod.view() for name, pod in self.archive_pods.items()}
        machines = self.cluster.machine_views()
        seen = super().observe(between)
        polled = self.archive_pods if self.cut_off_since is None else {}
        reports = {name: pod.report for name, pod in polled.items() if pod.report and pod.ended is None}
        seen = replace(seen, pods={**seen.pods, **pods}, archive=self.archive, archive_reports=reports)
        return with_machines(seen, machines)

    def carry_out(self, effect: fx.Effect, status: NetworkStatus) -> None:
        if status.archive is not None and status.archive.role is SiteRole.SUPERSEDED:
            self.invariants.give_up(service_of(one.log) for one in self.ccf.processes.values())
        match effect:
            case fx.RunArchivePod(name) if name not in self.archive_pods:
                self._created += 1
                prefix = ArchiveOrder.model_validate_json(effect.order_json).location.prefix
                connection = self.connection_to(prefix)
                self.archive_pods[name] = ArchivePod(effect, f"archive-{self._created}", self.cluster, connection)
            case fx.DeletePod(name, uid, grace) if name in self.archive_pods and self.archive_pods[name].uid == uid:
                pod = self.archive_pods.pop(name)
                self.deleted_pods += [pod] if grace == 0 else []
            case _:
                super().carry_out(effect, status)

    def pass_time(self, seconds: float) -> None:
        self.now = self.bucket.now
        super().pass_time(seconds)
        for connection in self.connections:
            connection.bucket.now = self.now
        if self.role is SiteRole.STANDBY:
            self._give_up_all()
        self._stand_in_for_other_sites()
        for pod in [*self.archive_pods.values(), *self.deleted_pods]:
            if pod.task not in self.paused_tasks:
                pod.tick(self.now)
            if pod.task is Task.FOLLOW and (report := pod.report) and report.service and report.tx_id:
                self.invariants.record_archived(report.service, report.tx_id)
            elif (report := pod.report) and report.service and report.tx_id and pod.task is not Task.ARCHIVE:
                self.invariants.record_committed(report.service, report.tx_id)  # Another cluster may have written it.
        self.deleted_pods = [pod for pod in self.deleted_pods if pod.task in self.paused_tasks]

    def _unpaused_pods(self) -> list[ArchivePod]:
        return [pod for pod in self.archive_pods.values() if pod.task not in self.paused_tasks]

    def _stand_in_for_other_sites(self) -> None:
        """Model the sites that a test does not advance. They keep signalling, but count as fenced in a promotion."""
        others = [pod for site in self.bucket.sites if site is not self for pod in site._unpaused_pods()]
        for pod in others:
            if self.status.promotion is None and self.now - pod.ticked_at > timedelta(seconds=10):
                pod.signal()
        for claimer in self._unpaused_pods():
            if claimer.log.watch is not None and claimer.ended is None:
                began_at = claimer.log.watch.began_at
                if not any(pod.ticked_at > began_at and pod.quorum_age() is not None for pod in others):
                    claimer.skip_watch()

    @property
    def connections(self) -> list[Connection]:
        return [self.connection, *self._other_locations.values()]

    def connection_to(self, prefix: str | None) -> Connection:
        return self._other_locations.get(prefix, self.connection)

    def delete_and_apply(self) -> None:
        self.deleted_uids.add(self.cluster.network_uid)
        super().delete_and_apply()

    def apply_with_new_uid(self) -> None:
        super().apply_with_new_uid()
        self.archive_pods.clear()

    def heal(self) -> None:
        super().heal()
        for connection in self.connections:
            connection.is_down = False
            connection.is_read_only = False
            connection.next_uploads.clear()
        self.paused_tasks.clear()

    def change_destination(self, bucket: Bucket) -> None:
        """Point the CCFArchive to the objects of `bucket`. Existing pods keep their location."""
        prefix = None
        if bucket is not self.bucket:
            if bucket not in self.bucket.other_locations:
                self.bucket.other_locations.append(bucket)
            prefix = f"other-{self.bucket.other_locations.index(bucket)}"
            self._other_locations.setdefault(prefix, Connection(bucket))
            bucket.now = self.bucket.now
            bucket.has_conditional_writes = self.bucket.has_conditional_writes
        self.archive.spec.destination.prefix = prefix

    def fail_over(self, fenced_site: str | None) -> None:
        """Create a Failover decision if the status has a token for one, whether or not that site is fenced."""
        token = self.status.archive.token if self.status.archive is not None else None
        self._add_decision(Action.FAILOVER, token, fenced_site=fenced_site)

    def switch_over_unchecked(self, to_site: str | None) -> None:
        """Switch over in an archive without acknowledgements, as release 0.3.0 leaves it."""
        self.bucket.objects.pop("archive/-standbys", None)
        for site in self.bucket.sites:
            for pod in site.archive_pods.values():
                if pod.task is Task.FOLLOW:
                    pod.signals = None
                elif pod.report is not None and pod.report.standbys is not None:
                    pod.report.standbys.sites.clear()
                    pod.report.standbys.are_required = False
        self.switch_over(to_site)

    def switch_over(self, to_site: str | None) -> None:
        for pod in self._unpaused_pods():  # The administrator waits until the archiver has read the acknowledgements.
            if pod.task is Task.ARCHIVE:
                pod.signals.stepped_at = None
                pod.signal()
        if self.status.recovery_token is not None:
            self.given_up.add(self.status.service.public_key)
            self._add_decision(Action.SWITCHOVER, self.status.recovery_token, to_site=to_site)

    def _add_decision(self, action: Action, token: str | None, **fields: str | None) -> None:
        if token is not None:
            name = f"decision-{len(self.decisions)}"
            spec = CCFRecoveryDecisionSpec(network="bank", token=token, action=action, **fields)
            self.decisions.append(DecisionView(name, f"uid-{name}", self.now, spec))


def active_site(name: str | None = "east", nodes: int = 3) -> Site:
    """Return a running network that has archived a few transactions in a new bucket."""
    site = Site(Bucket(), name, nodes)
    site.run_to_completion()
    for _ in range(3):
        site.write()
        site.reconcile()
    return site
