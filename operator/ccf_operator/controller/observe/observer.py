"""Builds the observation of one network from its Kubernetes objects and the responses of its nodes.

The objects come from the API server, or from the watch cache when the loop only confirms that a network is idle.
"""

import asyncio
import time
from collections import Counter
from collections.abc import Awaitable, Callable, Iterator, Mapping
from contextlib import contextmanager, suppress
from dataclasses import replace
from datetime import UTC, datetime, timedelta

from ccf_operator.api.attempt_status import AttemptPhase
from ccf_operator.api.backup_location import BackupLocation
from ccf_operator.api.backup_schedule import CCFBackupScheduleSpec
from ccf_operator.api.durability import Durability
from ccf_operator.api.node_status import NodeRecord
from ccf_operator.api.pod_settings import Pods
from ccf_operator.api.service_status import HighWaterMark
from ccf_operator.api.spec import CCFNetworkSpec
from ccf_operator.api.status import NetworkStatus
from ccf_operator.api.volume_status import VolumeRecord
from ccf_operator.ccf import node_client
from ccf_operator.ccf.governance import reader
from ccf_operator.ccf.governance.state import GovernanceState
from ccf_operator.ccf.node_responses import NodeAnswers
from ccf_operator.contract.archive import ArchiveReport
from ccf_operator.contract.layout import POLICY_FILE
from ccf_operator.controller.network_object import (
    archive_view,
    is_deleting,
    network_ref,
    oldest_archive,
    spec_of,
    status_of,
)
from ccf_operator.controller.observe.background_reader import BackgroundReader, Reading
from ccf_operator.controller.observe.constitution_poller import ConstitutionPoller, EvaluationQueues
from ccf_operator.controller.observe.default_class_reader import DefaultClassReader
from ccf_operator.controller.observe.event_reader import EventReader, stuck
from ccf_operator.controller.observe.fixed_size_reader import FixedSizeReader
from ccf_operator.controller.observe.governance_poller import AskGovernance, GovernancePoller
from ccf_operator.controller.observe.join_port_prober import JoinPortProber
from ccf_operator.controller.observe.name_resolution import NameResolver
from ccf_operator.controller.observe.node_poller import OLDEST_ANSWER, Ask, NodePoller, Target
from ccf_operator.controller.observe.pod_times import PodTimes
from ccf_operator.controller.observe.probe_reader import ProbeReader
from ccf_operator.controller.observe.reachability import Reachability
from ccf_operator.controller.observe.stage_poller import StagePoller
from ccf_operator.controller.observe.stall_log_reader import StallLogReader
from ccf_operator.controller.observe.sync_poller import SyncPoller
from ccf_operator.controller.operator_member import OperatorMember
from ccf_operator.domain.cluster.deletions import may_be_going
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.default_durability import with_default_durability
from ccf_operator.domain.effects import NodeRequest, PublishEvent
from ccf_operator.domain.governance.members import governance_target
from ccf_operator.domain.governance.operator_member import is_settled
from ccf_operator.domain.membership.known_to_primary import names_to_resolve, unregistered_joiners
from ccf_operator.domain.membership.volume_user import with_volume_user
from ccf_operator.domain.nodes.active_writers import nodes_to_recheck
from ccf_operator.domain.nodes.machines import machines_to_read, with_machines
from ccf_operator.domain.nodes.published_names import awaited_names
from ccf_operator.domain.nodes.unidentified_joiners import joiners_to_read
from ccf_operator.domain.nodes.unreported import unreported_state
from ccf_operator.domain.observation import (
    ArchiveView,
    ClaimView,
    DecisionView,
    HostView,
    JoinPort,
    KubeServiceView,
    MachineView,
    Observation,
    OperatorMemberView,
    OperatorView,
    PersistentVolumeView,
    PodView,
    PolicyInputs,
    ProbeOutput,
    RefusedEffect,
    RequestFailure,
    ShareReport,
    SpecReferences,
    StallLog,
    VolumeSnapshotView,
)
from ccf_operator.domain.obstacles.kubernetes_events import awaited_volumes
from ccf_operator.domain.obstacles.services import why_unusable
from ccf_operator.domain.protection.policy_check import nodes_to_probe
from ccf_operator.domain.protection.unopened_service import unopened_service
from ccf_operator.domain.quorum.rekey_stall import logs_to_read
from ccf_operator.domain.recovery.volume_snapshots import awaited_volume_snapshots
from ccf_operator.domain.requeue import WAITING
from ccf_operator.domain.restore.drill import with_drill
from ccf_operator.domain.rollout.host_data import is_virtual
from ccf_operator.domain.rollout.join_policy import join_policy_target
from ccf_operator.domain.security_policy import needed_host_data, resolve_policy, with_host_data
from ccf_operator.domain.service_identity import IdentityView
from ccf_operator.domain.spec_references import config_map_data, needed_config_maps, resolve
from ccf_operator.domain.staging_pods import is_pod_of
from ccf_operator.domain.status_repair.rebuild_status import records_from_pods
from ccf_operator.inputs.security_policy import host_data_of
from ccf_operator.kube.errors import Forbidden, KubeError, NotFound, NotServed
from ccf_operator.kube.gateway import Gateway, Raw
from ccf_operator.kube.host_inventory import HostInventory
from ccf_operator.kube.ownership import controller_of, owner_uid, spec_digest
from ccf_operator.kube.parsing.objects import decision_view, identity_view, machine_view, service_view
from ccf_operator.kube.parsing.pods import pod_view
from ccf_operator.kube.parsing.storage import claim_view, persistent_volume_view, volume_snapshot_view
from ccf_operator.kube.share_reports import share_report
from ccf_operator.kube.watch_cache import CachedReads, version_of
from ccf_operator.model import labels, names
from ccf_operator.model.allowed_secrets import ALL_SECRETS, AllowedSecrets
from ccf_operator.model.clock_skew import OWN_SKEW
from ccf_operator.model.deletion_policy import is_disposable
from ccf_operator.model.names import NetworkRef

PERSISTENT_VOLUME_SECONDS = 60.0
"""Seconds for which a PersistentVolume is cached while neither it nor its PVC is being deleted.

Stale data is harmless in that state, because only a warning depends on the PersistentVolume.
"""

SERVICES_TIMEOUT = 2.0
"""Seconds that a reconcile waits for the Services. They are only reported, so a recovery does not need them."""

LONGEST_GAP = timedelta(seconds=30)
"""If two reconciles are further apart than this, a temporary change may have been missed. They are normally 5 s apart.
"""

Clock = Callable[[], datetime]


def now() -> datetime:
    """Return the current time, truncated to milliseconds, which is the precision of times in a status."""
    moment = datetime.now(UTC)
    return moment.replace(microsecond=moment.microsecond // 1000 * 1000)


class Observer:
    """Observes one network. It caches nothing that a destructive decision depends on."""

    def __init__(
        self,
        gateway: Gateway,
        *,
        member: OperatorMember,
        cluster_domain: str = "cluster.local",
        stage_image: str = "",
        allowed_secrets: AllowedSecrets = ALL_SECRETS,
        ask: Ask = node_client.ask,
        ask_governance: AskGovernance = reader.ask_governance,
        clock: Clock = now,
        notify: Callable[[], None] = lambda: None,
        reachability: Reachability | None = None,
        inventory: HostInventory | None = None,
        evaluations: EvaluationQueues | None = None,
        archive_reports: Mapping[str, ArchiveReport] | None = None,
        creates_policies: bool = False,
    ) -> None:
        """Create the observer. The observers of all networks share `reachability`, `inventory` and `evaluations`.

        `notify` is called when a background read finds something that needs another reconcile.
        """
        self._gateway = gateway
        self._reads: Gateway | CachedReads = gateway
        self._member = member
        self._allowed_secrets = allowed_secrets
        self._cluster_domain, self._stage_image = cluster_domain, stage_image
        self._node_poller = NodePoller(ask, notify)
        self._ask = ask
        self._lost_nodes = BackgroundReader(self._recheck, notify)
        self._services: dict[str, KubeServiceView] | None = None
        self._archive_reports = archive_reports if archive_reports is not None else {}
        self._stage_poller = StagePoller()
        self.sync_poller = SyncPoller(notify)
        self._governance_poller = GovernancePoller(ask_governance, notify)
        self._join_policy_poller = GovernancePoller(reader.ask_join_policy, notify)
        self._constitution_poller = ConstitutionPoller(evaluations or EvaluationQueues(), notify)
        self._name_resolver = NameResolver(notify)
        self._join_port_prober = JoinPortProber(notify)
        self._creates_policies = creates_policies
        self._event_reader = EventReader(gateway.list_events_about, notify)
        self._default_class_reader = DefaultClassReader(gateway.create_in_dry_run, notify)
        self._fixed_size_reader = FixedSizeReader(gateway.expand_claim_in_dry_run, notify)
        self._probe_reader = ProbeReader(gateway.read_log, notify)
        self._stall_log_reader = StallLogReader(gateway.read_log, notify)
        self.reachability = reachability or Reachability()
        self._clock = clock
        self._volumes: dict[str, tuple[float, PersistentVolumeView | None]] = {}
        self._volumes_used: frozenset[str] = frozenset()
        self._volumes_changed: set[str] = set()
        self._machines_used: frozenset[str] = frozenset()
        self._inventory = inventory or HostInventory()
        self._hosts_seen: tuple[Pods, tuple[HostView, ...] | None] | None = None
        self._identity: tuple[tuple[str, str], IdentityView] | None = None
        """The version and content of the identity ConfigMap. It is read again only when its version changes."""
        self._pod_times = PodTimes()
        self._watched_since = self._last_observed_at = clock()

    def cluster_object_changed(self, kind: str, name: str) -> bool:
        """Return whether the network uses this Kubernetes node or PersistentVolume, which has just changed.

        A PersistentVolume that the network uses is also marked, so that the next observation reads it again.
        """
        if kind == "Node":
            return name in self._machines_used
        if name in self._volumes_used:
            self._volumes_changed.add(name)
        return name in self._volumes_used

    def has_other_placement_options(self) -> bool:
        """Return whether a domain has gained or lost room for this network's nodes since the last observation."""
        if self._hosts_seen is None:
            return False
        pods, before = self._hosts_seen
        now = self._inventory.hosts_for(pods)
        return now is not before and _room(now) != _room(before)

    @contextmanager
    def reading_from(self, cached: CachedReads) -> Iterator[None]:
        """Read from the watch cache within this context. No cached data carries over into later observations."""
        self._reads, self._volumes = cached, {}
        try:
            yield
        finally:
            self._reads, self._volumes = self._gateway, {}

    async def observe(
        self,
        raw: Raw,
        name_taken: tuple[str, ...] = (),
        published: frozenset[PublishEvent] = frozenset(),
        refusals: tuple[RefusedEffect, ...] = (),
        committed: HighWaterMark | None = None,
        request_failures: Mapping[NodeRequest, RequestFailure | None] | None = None,
    ) -> Observation:
        """Return the observation for a CCFNetwork that was just read.

        `committed` is the latest commit that the node monitor saw. The other arguments come from the executor.

        All other objects are read after the CCFNetwork, so the pods are never older than the status. The pods are read
        again after the nodes respond, so that this reconcile sees any change in between. Their Kubernetes nodes are
        read after that. Raises KubeError, and Unreadable if the spec or status cannot be parsed.
        """
        network = network_ref(raw)
        requested, status = spec_of(raw), status_of(raw)
        spec, policy = with_volume_user(with_drill(requested, status), status), PolicyInputs()
        if not is_deleting(raw):
            spec, policy = await read_policies(self._reads, network, spec, status)
        pods, raw_claims, (config_maps, identity), decisions, inputs, operator_member = await asyncio.gather(
            self._pods(network, status),
            self._claims(network, status),
            self._config_maps(network),
            self._decisions(network),
            self._inputs(network, spec, status, deleting=is_deleting(raw)),
            self._operator_member(network, spec, deleting=is_deleting(raw)),
        )
        asked_at = self._clock()
        volumes, volume_snapshots, schedules, archive, has_read_services, answers = await asyncio.gather(
            self._persistent_volumes(raw_claims, status),
            self._volume_snapshots(network, status),
            self._schedules(network, status),
            self._archive(network, status, pods, deleting=is_deleting(raw)),
            self._read_services(network),
            self._answers(network, pods, NetworkStatus() if is_deleting(raw) else status),
        )
        partial = Observation(
            now=self._clock(),
            namespace=network.namespace,
            name=network.name,
            uid=network.uid,
            generation=int(raw["metadata"].get("generation", 0)),
            deleting=is_deleting(raw),
            spec=with_default_durability(spec, status, _durability_of_nodes(network, pods)),
            requested_user=requested.pods.run_as_user,
            status=status,
            inputs=inputs.with_policy(policy),
            pods=pods,
            claims=_claims(raw_claims, volumes),
            config_maps=frozenset(raw["metadata"]["name"] for raw in config_maps),
            config_map_digests={
                raw["metadata"]["name"]: digest for raw in config_maps if (digest := spec_digest(raw)) is not None
            },
            ownerless_config_maps={
                raw["metadata"]["name"]: raw["metadata"]["uid"] for raw in config_maps if controller_of(raw) is None
            },
            identity=identity,
            machines=None,
            answers=answers,
            responding_without_pod=self._responding_without_pod(status, pods),
            services=self._services,
            are_services_stale=not has_read_services,
            committed=committed,
            read=self._stage_poller.latest(_staging(network, pods)),
            syncs=self.sync_poller.latest(_syncing(network, pods)),
            persistent_volumes=volumes,
            volume_snapshots=volume_snapshots,
            cluster_domain=self._cluster_domain,
            stage_image=self._stage_image,
            allowed_secrets=self._allowed_secrets,
            name_taken=name_taken,
            join_ports={} if self._creates_policies else None,
            is_disposable=is_disposable(raw["metadata"]),
            decisions=decisions,
            schedules=schedules,
            archive=archive if spec.restore_drill is None else None,
            published=published,
            refusals=refusals,
            request_failures=request_failures or {},
            operator_member=operator_member,
            operator=self._update_reachability(network, pods, answers),
            names=self._name_resolver.latest(names_to_resolve(status.nodes) | awaited_names(network, status.nodes)),
        )
        join_policy = await self._join_policy_poller.answers(_target(partial, join_policy_target(partial)))
        (pods, machines, namespace_terminating), governance, share_reports = await asyncio.gather(
            self._pods_and_their_environment(network, partial), self._governance(partial), self._share_reports(partial)
        )
        now = self._clock()
        self._continue_watch(now)
        self._hosts_seen = spec.node_pods, self._inventory.hosts_for(spec.node_pods)
        observation = replace(
            partial,
            now=now,
            answer_age=abs(now - asked_at) + OLDEST_ANSWER,
            watched_since=self._watched_since,
            pods=self._without_future_times(pods, now),
            archive_reports={name: it for name, pod in pods.items() if (it := self._archive_reports.get(pod.uid))},
            namespace_terminating=namespace_terminating,
            probes=self._logs(replace(partial, now=now, pods=pods)),
            stall_logs=self._stall_logs(replace(partial, now=now, pods=pods)),
            events=self._event_reader.latest(network.namespace, _stuck(partial, pods)),
            default_classes=self._default_class_reader.latest(partial),
            fixed_size_claims=self._fixed_size_reader.latest(partial),
            join_ports=self._join_ports(partial),
            governance=governance,
            operator_member=self._with_evaluation(partial, governance),
            allowed_host_data=join_policy.snp_host_data if join_policy is not None else frozenset(),
            share_reports=share_reports,
        )
        if machines is None:
            return observation
        hosts = self._inventory.hosts_for(spec.node_pods, used=machines.keys())
        return with_machines(replace(observation, hosts=hosts), machines)

    def _logs(self, observation: Observation) -> Mapping[str, ProbeOutput]:
        status = observation.status
        stuck_joiners = [record.name for record in unregistered_joiners(status.nodes, observation.now)]
        return self._probe_reader.latest(
            observation.namespace,
            observation.pods.values(),
            observation.uid,
            stuck=stuck_joiners,
            maybe_refused=[] if is_virtual(observation.spec) else stuck_joiners,
            unidentified=[record.name for record in joiners_to_read(ReadOnlyContext(observation, status))],
        )

    def _stall_logs(self, observation: Observation) -> dict[str, StallLog]:
        wanted = logs_to_read(ReadOnlyContext(observation, observation.status))
        return self._stall_log_reader.latest(observation.namespace, wanted)

    def _join_ports(self, observation: Observation) -> dict[str, JoinPort] | None:
        if not self._creates_policies:
            return None
        status = observation.status
        nodes = nodes_to_probe(ReadOnlyContext(observation, status))
        return self._join_port_prober.latest(
            {record.name: target for record in nodes if (target := _target(observation, record))},
            is_opening=unopened_service(status) is not None,
            was_closed=status.open_join_ports == [],
        )

    def _continue_watch(self, now: datetime) -> None:
        """Record an observation. The watch restarts after a gap, or if the clock was set back."""
        if not -OWN_SKEW <= now - self._last_observed_at <= LONGEST_GAP:
            self._watched_since = now
        self._last_observed_at = now

    def _without_future_times(self, pods: Mapping[str, PodView], now: datetime) -> dict[str, PodView]:
        return {pod.name: pod for pod in self._pod_times.corrected(pods.values(), now)}

    async def _read_services(self, network: NetworkRef) -> bool:
        """Read the network's Services, and return whether that succeeded."""
        try:
            async with asyncio.timeout(SERVICES_TIMEOUT):
                listed = await self._reads.list_services(network.namespace, network.name)
        except KubeError, TimeoutError:
            return False
        self._services = {raw["metadata"]["name"]: service_view(raw) for raw in listed if owner_uid(raw) == network.uid}
        return True

    def _responding_without_pod(self, status: NetworkStatus, pods: Mapping[str, PodView]) -> frozenset[str]:
        asked = {Target(one.pod_ip, one.node_id): one.name for one in nodes_to_recheck(status, pods) if one.pod_ip}
        return frozenset(asked[node] for node, responds in self._lost_nodes.latest(asked).items() if responds)

    async def _recheck(self, node: Target, reading: Reading[bool]) -> bool:
        answers = await self._ask(node.host, names.OPERATOR_PORT, expected_node_id=node.node_id, so_far=lambda _: None)
        reading.update(answers.reached)
        reading.repeat_after(WAITING)
        return answers.reached

    def _update_reachability(
        self, network: NetworkRef, pods: Mapping[str, PodView], answers: Mapping[str, NodeAnswers]
    ) -> OperatorView:
        """Record how many of the network's pods responded, and return whether the operator can reach any CCF node.

        Only ready pods are expected to respond. A pod that is not listening, or whose Kubernetes node is down, would be
        unreachable even if the operator's own connectivity were fine.
        """
        reached = sum(one.reached or one.impostor for one in answers.values())
        return self.reachability.update(network.uid, pods=sum(pods[name].ready for name in answers), reached=reached)

    async def _pods_and_their_environment(
        self, network: NetworkRef, observation: Observation
    ) -> tuple[dict[str, PodView], dict[str, MachineView] | None, bool]:
        """Return the pods, their Kubernetes nodes, and whether the namespace is terminating."""
        pods = await self._pods(network, observation.status)
        machines, terminating = await asyncio.gather(
            self._machines(replace(observation, pods=pods)), self._is_namespace_terminating(observation, pods)
        )
        return pods, machines, terminating

    async def _governance(self, observation: Observation) -> GovernanceState | None:
        return await self._governance_poller.answers(_target(observation, governance_target(observation)))

    def _with_evaluation(self, observation: Observation, state: GovernanceState | None) -> OperatorMemberView | None:
        view = observation.operator_member
        if view is None or view.member_id is None or state is None or state.problem:
            return view
        node = governance_target(observation)
        if node is None or (primary := _target(observation, node)) is None:
            return view
        commit, settled = observation.answers[node.name].commit, is_settled(observation.status, view)
        found = self._constitution_poller.latest(primary, commit, state, view.member_id, is_settled=settled)
        return replace(view, evaluation=found)

    async def _share_reports(self, observation: Observation) -> tuple[ShareReport, ...]:
        attempt = observation.status.attempt
        if observation.deleting or attempt is None or attempt.phase is not AttemptPhase.AWAITING_MEMBERS:
            return ()
        if attempt.timeline.accepted_at is None:
            return ()
        try:
            events = await self._gateway.list_events(observation.namespace, observation.name)
        except KubeError:
            return ()  # The status shows less detail, but no decision depends on it.
        reports = (share_report(event, observation.uid) for event in events)
        return tuple(report for report in reports if report is not None)

    async def _pods(self, network: NetworkRef, status: NetworkStatus) -> dict[str, PodView]:
        listed = await self._reads.list_pods(network.namespace, network.name)
        known = {record.name for record in status.nodes if not record.released}
        known |= {record.pod_name for record in status.nodes if not record.released}
        views = [pod_view(raw) for raw in await _with_unlabelled(listed, known, network, self._gateway.get_pod)]
        return {view.name: view for view in views}

    async def _claims(self, network: NetworkRef, status: NetworkStatus) -> list[Raw]:
        listed = await self._reads.list_claims(network.namespace, network.name)
        known = {volume.name for volume in status.volumes}
        return await _with_unlabelled(listed, known, network, self._gateway.get_claim)

    async def _config_maps(self, network: NetworkRef) -> tuple[list[Raw], IdentityView | None]:
        """Return the nodes' ConfigMaps, and the content of the identity ConfigMap that clients mount."""
        listed = await self._reads.list_config_maps(network.namespace, network.name)
        own = [raw for raw in listed if owner_uid(raw) == network.uid]
        nodes = [raw for raw in own if labels.NODE in (raw["metadata"].get("labels") or {})]
        name = names.identity_config_map(network.name)
        listed_as = next((version_of(raw) for raw in own if raw["metadata"]["name"] == name), None)
        if listed_as is None:
            return nodes, None
        if self._identity is None or self._identity[0] != listed_as:
            found = await self._reads.get_config_map(network.namespace, name)
            self._identity = (version_of(found), identity_view(found)) if found is not None else None
        return nodes, self._identity[1] if self._identity is not None else None

    async def _decisions(self, network: NetworkRef) -> tuple[DecisionView, ...]:
        views = map(decision_view, await self._reads.list_decisions(network.namespace, network.name))
        return tuple(sorted(filter(None, views), key=lambda view: (view.created_at, view.name)))

    async def _schedules(self, network: NetworkRef, status: NetworkStatus) -> dict[str, BackupLocation]:
        found: dict[str, BackupLocation] = {}
        if not status.nodes or status.service.opened_at is not None:
            return found
        with suppress(Forbidden, NotFound, NotServed):  # A network also works where schedules are not installed.
            for raw in await self._gateway.list_all(labels.SCHEDULE_KIND, network.namespace):
                with suppress(ValueError):  # An invalid schedule must not stop the network.
                    spec = CCFBackupScheduleSpec.model_validate(raw.get("spec"))
                    if spec.network == network.name and spec.destination.volume_snapshot is None:
                        found[raw["metadata"]["name"]] = spec.destination
        return found

    async def _archive(
        self, network: NetworkRef, status: NetworkStatus, pods: Mapping[str, PodView], *, deleting: bool
    ) -> ArchiveView | None:
        try:
            listed = [] if deleting else await self._reads.list_archives(network.namespace, network.name)
        except Forbidden, NotFound, NotServed:
            if status.archive is not None or any(labels.ARCHIVE_TASK in pod.labels for pod in pods.values()):
                raise
            return None  # Any other network also works where archives are not installed.
        return archive_view(raw) if (raw := oldest_archive(listed)) is not None else None

    async def is_member_unchanged(self, namespace: str, known: OperatorMemberView) -> bool:
        """Read the operator member's Secret again, and return whether the result is the same."""
        found = await self._member.see(namespace, known.secret)
        return (found.member_id, found.problem) == (known.member_id, known.problem)

    async def _operator_member(
        self, network: NetworkRef, spec: CCFNetworkSpec, *, deleting: bool
    ) -> OperatorMemberView | None:
        named = spec.governance.operator_member
        if deleting or named is None:
            return None
        return await self._member.see(network.namespace, named.secret_ref.name)

    async def _inputs(
        self, network: NetworkRef, spec: CCFNetworkSpec, status: NetworkStatus, *, deleting: bool
    ) -> SpecReferences:
        attempt = status.attempt
        names_wanted = attempt is not None and attempt.phase is AttemptPhase.AWAITING_MEMBERS
        if deleting or (status.service.opened_at is not None and not names_wanted):
            # The service was already created from these inputs, so later changes have no effect.
            return SpecReferences()
        needed = sorted(needed_config_maps(spec))
        found = await asyncio.gather(*(self._reads.get_config_map(network.namespace, name) for name in needed))
        return resolve(
            spec,
            {name: config_map_data(raw) if raw is not None else None for name, raw in zip(needed, found, strict=True)},
        )

    async def _persistent_volumes(
        self, claims: list[Raw], status: NetworkStatus
    ) -> dict[str, PersistentVolumeView | None]:
        """Return the PersistentVolumes of the network's PVCs, including those of deleted PVCs.

        A volume is always read again if it or its PVC is terminating, or if its PVC was deleted or replaced.
        """
        bound = {name: metadata for raw in claims if (name := _bound(raw)) for metadata in (raw["metadata"],)}
        there = {str(raw["metadata"]["name"]) for raw in claims}
        kept = {v.persistent_volume for v in status.volumes if v.persistent_volume and v.name not in there}
        replaced = {v.persistent_volume for v in status.volumes if v.persistent_volume and _is_replaced(v, claims)}
        fresh = {name for name, metadata in bound.items() if metadata.get("deletionTimestamp")} | kept | replaced
        wanted = self._volumes_used = frozenset({*bound, *fresh})
        fresh |= self._volumes_changed & wanted
        fresh |= {name for name, (_, known) in self._volumes.items() if name in wanted and known and known.deleting}
        await asyncio.gather(*(self._refresh_volume(name, fresh=name in fresh) for name in sorted(wanted)))
        self._volumes = {name: known for name, known in self._volumes.items() if name in wanted}
        return {name: volume for name, (_, volume) in self._volumes.items()}

    async def _volume_snapshots(self, network: NetworkRef, status: NetworkStatus) -> dict[str, VolumeSnapshotView]:
        awaited = awaited_volume_snapshots(status.attempt)
        try:
            found = await asyncio.gather(
                *(self._gateway.get_volume_snapshot(network.namespace, it.name) for it in awaited)
            )
        except KubeError:
            return {}  # Their deadline still applies, and the recovery continues.
        return {raw["metadata"]["name"]: volume_snapshot_view(raw) for raw in found if raw is not None}

    async def _refresh_volume(self, name: str, *, fresh: bool) -> None:
        known = self._volumes.get(name)
        if known is not None and not fresh and time.monotonic() - known[0] < PERSISTENT_VOLUME_SECONDS:
            return
        self._volumes.pop(name, None)
        self._volumes_changed.discard(name)
        try:
            raw = await self._reads.get_pv(name)
        except Forbidden:
            return
        self._volumes[name] = (time.monotonic(), persistent_volume_view(raw) if raw is not None else None)

    async def _is_namespace_terminating(self, observation: Observation, pods: Mapping[str, PodView]) -> bool:
        """Return whether the network's namespace is being deleted, or False if the operator may not read it.

        The namespace is read only if one of the network's objects is terminating or missing, so a healthy network costs
        no request.
        """
        if not may_be_going(observation, pods):
            return False
        try:
            return await self._gateway.is_namespace_terminating(observation.namespace)
        except Forbidden:
            return False

    async def _machines(self, observation: Observation) -> dict[str, MachineView] | None:
        self._machines_used = machines_to_read(observation)
        try:
            found = await self._reads.get_machines(self._machines_used)
        except Forbidden:
            return None
        return {name: machine_view(raw) for name, raw in found.items()}

    async def _answers(
        self, network: NetworkRef, pods: Mapping[str, PodView], status: NetworkStatus
    ) -> dict[str, NodeAnswers]:
        asked: dict[str, Target] = {}
        known = {record.name for record in status.nodes}
        others = [record for record in records_from_pods(pods.values(), network.uid) if record.name not in known]
        for record in (*status.nodes, *others):
            pod = pods.get(record.name)
            if pod is None or pod.owner_uid != network.uid:
                continue
            if not is_pod_of(record, pod):
                continue
            host = pod.ip if pod.ccf.running else _last_known_address(record, pod)
            if host is not None:
                asked[record.name] = Target(host, record.node_id, pod.deleting)
        if self._reads is not self._gateway and any(not it.ended and it.name not in asked for it in status.nodes):
            # This is the check on the watch cache, and a node cannot be polled, so a normal reconcile will follow. Do
            # not poll now. If this poll stopped waiting for a node, that reconcile would not wait for it either.
            return {}
        reported = {record.name for record in status.nodes if record.platform is not None}
        return await self._node_poller.answers(asked, without_platform=asked.keys() - reported)


async def read_policies(
    reads: Gateway | CachedReads, network: NetworkRef, spec: CCFNetworkSpec, status: NetworkStatus
) -> tuple[CCFNetworkSpec, PolicyInputs]:
    """Return the spec with its host data filled in, and the policies. An ordinary network costs no request."""
    if spec.confidential is None:
        return spec, PolicyInputs()
    source = spec.confidential.security_policy.config_map_key_ref
    raw = await reads.get_config_map(network.namespace, source.name)
    policy = resolve_policy(spec, config_map_data(raw) if raw is not None else None)
    spec = with_host_data(spec, policy, status)
    texts = dict(policy.texts)
    for host_data in sorted(needed_host_data(spec, status) - texts.keys()):
        copy = await reads.get_config_map(network.namespace, names.policy_copy(network.name, network.uid, host_data))
        text = ((copy or {}).get("data") or {}).get(POLICY_FILE)
        if text is not None and host_data_of(text) == host_data:
            texts[host_data] = text
    copies = frozenset(
        one["metadata"]["name"]
        for one in await reads.list_config_maps(network.namespace, network.name)
        if owner_uid(one) == network.uid and labels.HOST_DATA in (one["metadata"].get("annotations") or {})
    )
    # A user can point the spec at a copy, to return to an earlier policy.
    return spec, replace(policy, texts=texts, copies=copies - {source.name})


async def _with_unlabelled(
    listed: list[Raw], known: set[str], network: NetworkRef, get: Callable[[str, str], Awaitable[Raw | None]]
) -> list[Raw]:
    """Return the listed objects, plus the objects in `known` that exist but have lost their labels.

    Users and webhooks can change labels, so an object that is missing from the list may still exist.
    """
    absent = sorted(known - {str(raw["metadata"]["name"]) for raw in listed})
    found = await asyncio.gather(*(get(network.namespace, name) for name in absent))
    return [*listed, *(raw for raw in found if raw is not None)]


def _target(observation: Observation, node: NodeRecord | None) -> Target | None:
    pod = observation.pods.get(node.name) if node is not None else None
    return Target(pod.ip, node.node_id) if node is not None and pod is not None and pod.ip is not None else None


def _room(hosts: tuple[HostView, ...] | None) -> Counter[object]:
    return Counter(host.group for host in hosts or () if host.schedulable)


def _stuck(observation: Observation, pods: Mapping[str, PodView]) -> frozenset[str]:
    """Return the UIDs of the network's stuck pods, PVCs and Services, unless the network is being deleted."""
    if observation.deleting:
        return frozenset()
    unusable = frozenset(one.uid for one in (observation.services or {}).values() if why_unusable(one))
    return unusable | stuck(
        pods.values(),
        observation.claims.values(),
        observation.uid,
        awaited_volumes(observation.status, pods.values()),
    )


def _staging(network: NetworkRef, pods: Mapping[str, PodView]) -> dict[str, str]:
    """Return the IP address of each pod with a running `stage` or scanner container, by pod name."""
    return {
        name: pod.ip
        for name, pod in pods.items()
        if pod.owner_uid == network.uid and pod.ip is not None and (pod.stage.running or pod.scanner.running)
    }


def _durability_of_nodes(network: NetworkRef, pods: Mapping[str, PodView]) -> list[Durability]:
    """Return the durability of each node pod, oldest first. A staging pod does not show one."""
    own = (pod for pod in pods.values() if pod.owner_uid == network.uid)
    nodes = (pod for pod in own if pod.generation is not None and not pod.is_staging)
    return [pod.durability for pod in sorted(nodes, key=lambda pod: (pod.created_at, pod.name))]


def _syncing(network: NetworkRef, pods: Mapping[str, PodView]) -> dict[str, str]:
    """Return the IP address of each pod in which CCF and a `sync` container are running, by pod name."""
    running = (pod for pod in pods.values() if pod.ccf.running and pod.syncer is not None and pod.syncer.running)
    return {pod.name: pod.ip for pod in running if pod.owner_uid == network.uid and pod.ip is not None}


def _last_known_address(record: NodeRecord, pod: PodView) -> str | None:
    """Return the last known IP address of a node whose state its kubelet does not report, or None for any other node.

    The result is also None if the node ID is unknown, because the operator could not check who answers at that address.
    """
    if record.node_id is None or unreported_state(record, pod) is None:
        return None
    return pod.ip or record.pod_ip


def _claims(listed: list[Raw], volumes: Mapping[str, PersistentVolumeView | None]) -> dict[str, ClaimView]:
    return {str(raw["metadata"]["name"]): claim_view(raw, volumes.get(_bound(raw) or "")) for raw in listed}


def _bound(claim: Raw) -> str | None:
    return (claim.get("spec") or {}).get("volumeName") or None


def _is_replaced(volume: VolumeRecord, claims: list[Raw]) -> bool:
    """Return whether a PVC has the name of a recorded volume but a different UID."""
    found = next((raw for raw in claims if raw["metadata"]["name"] == volume.name), None)
    return found is not None and volume.uid is not None and found["metadata"]["uid"] != volume.uid
