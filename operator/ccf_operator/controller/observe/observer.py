"""The observation of one network: its objects, fresh or as the watches have shown them, and what its nodes say."""

from __future__ import annotations

import asyncio
import time
from collections.abc import Awaitable, Callable, Iterator, Mapping
from contextlib import contextmanager
from dataclasses import replace
from datetime import UTC, datetime, timedelta

from ccf_operator.api.attempt_status import AttemptPhase
from ccf_operator.api.node_status import NodeRecord
from ccf_operator.api.service_status import HighWaterMark
from ccf_operator.api.spec import CCFNetworkSpec
from ccf_operator.api.status import NetworkStatus
from ccf_operator.api.volume_status import VolumeRecord
from ccf_operator.ccf import node_client
from ccf_operator.ccf.governance import reader
from ccf_operator.ccf.governance.state import GovernanceState
from ccf_operator.ccf.node_responses import NodeAnswers
from ccf_operator.controller.network_object import is_deleting, network_ref, spec_of, status_of
from ccf_operator.controller.observe.event_reader import EventReader, stuck
from ccf_operator.controller.observe.governance_poller import AskGovernance, GovernancePoller
from ccf_operator.controller.observe.name_resolution import NameResolver
from ccf_operator.controller.observe.node_poller import Ask, NodePoller, Target
from ccf_operator.controller.observe.probe_reader import ProbeReader
from ccf_operator.controller.observe.reachability import Reachability
from ccf_operator.controller.observe.spec_references import config_map_data, needed_config_maps, resolve
from ccf_operator.controller.observe.stage_poller import StagePoller
from ccf_operator.controller.operator_member import OperatorMember
from ccf_operator.domain.cluster.namespace_termination import may_be_going
from ccf_operator.domain.effects import NodeRequest, PublishEvent
from ccf_operator.domain.governance.members import governance_target
from ccf_operator.domain.membership.known_to_primary import names_to_resolve
from ccf_operator.domain.membership.volume_user import with_volume_user
from ccf_operator.domain.nodes.unreported import unreported_state
from ccf_operator.domain.observation import (
    ClaimView,
    DecisionView,
    MachineView,
    Observation,
    OperatorMemberView,
    OperatorView,
    PersistentVolumeView,
    PodView,
    RefusedEffect,
    RequestFailure,
    ShareReport,
    SpecReferences,
    VolumeSnapshotView,
)
from ccf_operator.domain.recovery.volume_snapshots import awaited_volume_snapshots
from ccf_operator.domain.service_identity import IdentityView
from ccf_operator.domain.status_repair.rebuild_status import records_from_pods
from ccf_operator.kube.errors import Forbidden, KubeError
from ccf_operator.kube.gateway import Gateway, Raw
from ccf_operator.kube.ownership import controller_of, owner_uid, spec_digest
from ccf_operator.kube.parsing import (
    claim_view,
    decision_view,
    identity_view,
    machine_view,
    persistent_volume_view,
    pod_view,
    volume_snapshot_view,
)
from ccf_operator.kube.share_reports import share_report
from ccf_operator.kube.watch_cache import CachedReads, version_of
from ccf_operator.model import labels, names
from ccf_operator.model.names import NetworkRef

PERSISTENT_VOLUME_SECONDS = 60.0
"""How long a PersistentVolume is remembered while nothing is being deleted: nothing but a warning rests on it then."""


LONGEST_GAP = timedelta(seconds=30)
"""Time between two passes beyond which something may have come and gone unseen; without a cause they are 5 s apart."""

Clock = Callable[[], datetime]


def now() -> datetime:
    """The time of a pass, where nobody sets another clock; in milliseconds, as it comes back from a status."""
    moment = datetime.now(UTC)
    return moment.replace(microsecond=moment.microsecond // 1000 * 1000)


class Observer:
    """Looks at one network; remembers nothing that a decision to destroy rests on."""

    def __init__(
        self,
        gateway: Gateway,
        *,
        member: OperatorMember,
        cluster_domain: str = "cluster.local",
        stage_image: str = "",
        ask: Ask = node_client.ask,
        ask_governance: AskGovernance = reader.ask_governance,
        clock: Clock = now,
        notify: Callable[[], None] = lambda: None,
        reachability: Reachability | None = None,
    ) -> None:
        """`notify` is called when something has been heard that is worth another pass; `reachability` is shared by the
        observers of all networks."""
        self._gateway = gateway
        self._reads: Gateway | CachedReads = gateway
        self._member = member
        self._cluster_domain, self._stage_image = cluster_domain, stage_image
        self._node_poller = NodePoller(ask, notify)
        self._stage_poller = StagePoller()
        self._governance_poller = GovernancePoller(ask_governance, notify)
        self._name_resolver = NameResolver(notify)
        self._event_reader = EventReader(gateway.list_events_about, notify)
        self._probe_reader = ProbeReader(gateway.read_log, notify)
        self.reachability = reachability or Reachability()
        self._clock = clock
        self._volumes: dict[str, tuple[float, PersistentVolumeView | None]] = {}
        self._volumes_used: frozenset[str] = frozenset()
        self._volumes_changed: set[str] = set()
        self._machines_used: frozenset[str] = frozenset()
        self._identity: tuple[tuple[str, str], IdentityView] | None = None
        """What the ConfigMap for clients said, with the version of it: it is read again when it has changed."""
        self._watched_since = self._last_observed_at = clock()

    def cluster_object_changed(self, kind: str, name: str) -> bool:
        """A Node or PersistentVolume has changed: whether the network uses it. The next pass reads it anew."""
        if kind == "Node":
            return name in self._machines_used
        if name in self._volumes_used:
            self._volumes_changed.add(name)
        return name in self._volumes_used

    @contextmanager
    def reading_from(self, cached: CachedReads) -> Iterator[None]:
        """Observe from the watch cache meanwhile. Nothing that is read there is part of a later observation."""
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
        """The observation that belongs to a network object just read; the rest is what the executor knows, and what was
        heard to be `committed` since the last pass.

        Everything else is read after it, so pods are never older than the status. They are read again once the nodes
        have answered, so that what happened meanwhile is part of this pass, and their machines after them. Raises
        KubeError, and Unreadable for a spec or status that cannot be understood.
        """
        network = network_ref(raw)
        requested, status = spec_of(raw), status_of(raw)
        spec = with_volume_user(requested, status)
        pods, raw_claims, (config_maps, identity), decisions, inputs, operator_member = await asyncio.gather(
            self._pods(network, status),
            self._claims(network, status),
            self._config_maps(network),
            self._decisions(network),
            self._inputs(network, spec, status, deleting=is_deleting(raw)),
            self._operator_member(network, spec, deleting=is_deleting(raw)),
        )
        volumes, volume_snapshots, answers = await asyncio.gather(
            self._persistent_volumes(raw_claims, status),
            self._volume_snapshots(network, status),
            self._answers(network, pods, NetworkStatus() if is_deleting(raw) else status),
        )
        partial = Observation(
            now=self._clock(),
            namespace=network.namespace,
            name=network.name,
            uid=network.uid,
            generation=int(raw["metadata"].get("generation", 0)),
            deleting=is_deleting(raw),
            spec=spec,
            requested_user=requested.pods.run_as_user,
            status=status,
            inputs=inputs,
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
            committed=committed,
            read=self._stage_poller.latest(_staging(network, pods)),
            persistent_volumes=volumes,
            volume_snapshots=volume_snapshots,
            cluster_domain=self._cluster_domain,
            stage_image=self._stage_image,
            name_taken=name_taken,
            decisions=decisions,
            published=published,
            refusals=refusals,
            request_failures=request_failures or {},
            operator_member=operator_member,
            operator=self._how_far_it_reaches(network, pods, answers),
            names=self._name_resolver.latest(names_to_resolve(status.nodes)),
        )
        (pods, machines, namespace_terminating), governance, share_reports = await asyncio.gather(
            self._pods_and_around_them(network, partial), self._governance(partial), self._share_reports(partial)
        )
        now = self._clock()
        if now - self._last_observed_at > LONGEST_GAP:
            self._watched_since = now
        self._last_observed_at = now
        return replace(
            partial,
            now=now,
            watched_since=self._watched_since,
            pods=pods,
            machines=machines,
            namespace_terminating=namespace_terminating,
            probes=self._probe_reader.latest(network.namespace, pods.values(), network.uid),
            events=self._event_reader.latest(network.namespace, _stuck(partial, pods)),
            governance=governance,
            share_reports=share_reports,
        )

    def _how_far_it_reaches(
        self, network: NetworkRef, pods: Mapping[str, PodView], answers: Mapping[str, NodeAnswers]
    ) -> OperatorView:
        """What is not ready is left out: where it does not listen, or its machine is down, nobody reaches it."""
        reached = sum(one.reached or one.impostor for one in answers.values())
        return self.reachability.update(network.uid, pods=sum(pods[name].ready for name in answers), reached=reached)

    async def _pods_and_around_them(
        self, network: NetworkRef, observation: Observation
    ) -> tuple[dict[str, PodView], dict[str, MachineView] | None, bool]:
        """The pods, their machines, and whether their namespace is being deleted."""
        pods = await self._pods(network, observation.status)
        machines, going = await asyncio.gather(
            self._machines(pods, observation.status), self._is_namespace_terminating(observation, pods)
        )
        return pods, machines, going

    async def _governance(self, observation: Observation) -> GovernanceState | None:
        node = governance_target(observation)
        pod = observation.pods.get(node.name) if node is not None else None
        if node is None or pod is None or pod.ip is None:
            return await self._governance_poller.answers(None)
        return await self._governance_poller.answers(Target(pod.ip, node.node_id))

    async def _share_reports(self, observation: Observation) -> tuple[ShareReport, ...]:
        attempt = observation.status.attempt
        if observation.deleting or attempt is None or attempt.phase is not AttemptPhase.AWAITING_MEMBERS:
            return ()
        if attempt.timeline.accepted_at is None:
            return ()
        try:
            events = await self._gateway.list_events(observation.namespace, observation.name)
        except KubeError:
            return ()  # people are shown less; nothing else rests on it
        reports = (share_report(event, observation.uid) for event in events)
        return tuple(report for report in reports if report is not None)

    async def _pods(self, network: NetworkRef, status: NetworkStatus) -> dict[str, PodView]:
        listed = await self._reads.list_pods(network.namespace, network.name)
        known = {record.name for record in status.nodes if not record.released}
        views = [pod_view(raw) for raw in await _with_unlabelled(listed, known, network, self._gateway.get_pod)]
        return {view.name: view for view in views}

    async def _claims(self, network: NetworkRef, status: NetworkStatus) -> list[Raw]:
        listed = await self._reads.list_claims(network.namespace, network.name)
        known = {volume.name for volume in status.volumes}
        return await _with_unlabelled(listed, known, network, self._gateway.get_claim)

    async def _config_maps(self, network: NetworkRef) -> tuple[list[Raw], IdentityView | None]:
        """Those of the nodes, and what the one says that clients mount."""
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
            return SpecReferences()  # the service has been made of them; what they say now is of no effect
        needed = sorted(needed_config_maps(spec))
        found = await asyncio.gather(*(self._reads.get_config_map(network.namespace, name) for name in needed))
        return resolve(
            spec,
            {name: config_map_data(raw) if raw is not None else None for name, raw in zip(needed, found, strict=True)},
        )

    async def _persistent_volumes(
        self, claims: list[Raw], status: NetworkStatus
    ) -> dict[str, PersistentVolumeView | None]:
        """Those that claims are bound to, and those of claims that are gone. Fresh where anything goes or is gone."""
        bound = {name: metadata for raw in claims if (name := _bound(raw)) for metadata in (raw["metadata"],)}
        there = {str(raw["metadata"]["name"]) for raw in claims}
        kept = {v.persistent_volume for v in status.volumes if v.persistent_volume and v.name not in there}
        replaced = {v.persistent_volume for v in status.volumes if v.persistent_volume and _is_replaced(v, claims)}
        fresh = {name for name, metadata in bound.items() if metadata.get("deletionTimestamp")} | kept | replaced
        wanted = self._volumes_used = frozenset({*bound, *fresh})
        fresh |= self._volumes_changed & wanted
        fresh |= {name for name, (_, known) in self._volumes.items() if name in wanted and known and known.deleting}
        await asyncio.gather(*(self._learn_volume(name, fresh=name in fresh) for name in sorted(wanted)))
        self._volumes = {name: known for name, known in self._volumes.items() if name in wanted}
        return {name: volume for name, (_, volume) in self._volumes.items()}

    async def _volume_snapshots(self, network: NetworkRef, status: NetworkStatus) -> dict[str, VolumeSnapshotView]:
        awaited = awaited_volume_snapshots(status.attempt)
        try:
            found = await asyncio.gather(
                *(self._gateway.get_volume_snapshot(network.namespace, it.name) for it in awaited)
            )
        except KubeError:
            return {}  # their deadline runs, and the recovery goes on
        return {raw["metadata"]["name"]: volume_snapshot_view(raw) for raw in found if raw is not None}

    async def _learn_volume(self, name: str, *, fresh: bool) -> None:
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
        """Asked only where something goes or is gone: on a healthy network it costs nothing."""
        if not may_be_going(observation, pods):
            return False
        try:
            return await self._gateway.is_namespace_terminating(observation.namespace)
        except Forbidden:
            return False

    async def _machines(self, pods: Mapping[str, PodView], status: NetworkStatus) -> dict[str, MachineView] | None:
        wanted = {pod.machine for pod in pods.values() if pod.machine is not None}
        wanted |= {record.machine.name for record in status.nodes if record.machine is not None and not record.ended}
        wanted |= {volume.machine for volume in status.volumes if volume.machine is not None}
        self._machines_used = frozenset(wanted)
        try:
            found = await self._reads.get_machines(wanted)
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
            if record.pod_uid is not None and record.pod_uid != pod.uid:
                continue
            host = pod.ip if pod.ccf.running else _where_it_ran(record, pod)
            if host is not None:
                asked[record.name] = Target(host, record.node_id, pod.deleting)
        if self._reads is not self._gateway and any(not it.ended and it.name not in asked for it in status.nodes):
            return {}  # a pass on fresh reads follows, and would not wait for a node that this one had left out
        return await self._node_poller.answers(asked)


async def _with_unlabelled(
    listed: list[Raw], known: set[str], network: NetworkRef, get: Callable[[str, str], Awaitable[Raw | None]]
) -> list[Raw]:
    """What was listed by its labels, and those of the names on record that are there without them.

    People and webhooks change labels: what does not bear ours any more has not gone for that.
    """
    absent = sorted(known - {str(raw["metadata"]["name"]) for raw in listed})
    found = await asyncio.gather(*(get(network.namespace, name) for name in absent))
    return [*listed, *(raw for raw in found if raw is not None)]


def _stuck(observation: Observation, pods: Mapping[str, PodView]) -> frozenset[str]:
    """Nothing where the network is being deleted, for then nothing is awaited of what it lacks."""
    if observation.deleting:
        return frozenset()
    return stuck(
        pods.values(),
        observation.claims.values(),
        observation.uid,
        {volume.name for volume in observation.status.volumes},
    )


def _staging(network: NetworkRef, pods: Mapping[str, PodView]) -> dict[str, str]:
    """Where each pod of a network is whose `stage` reads, or that reads a volume, by name."""
    return {
        name: pod.ip
        for name, pod in pods.items()
        if pod.owner_uid == network.uid and pod.ip is not None and (pod.stage.running or pod.scanner.running)
    }


def _where_it_ran(record: NodeRecord, pod: PodView) -> str | None:
    """Where a node may still be that its kubelet does not report; none that has not proven its id is asked there."""
    if record.node_id is None or unreported_state(record, pod) is None:
        return None
    return pod.ip or record.pod_ip


def _claims(listed: list[Raw], volumes: Mapping[str, PersistentVolumeView | None]) -> dict[str, ClaimView]:
    return {str(raw["metadata"]["name"]): claim_view(raw, volumes.get(_bound(raw) or "")) for raw in listed}


def _bound(claim: Raw) -> str | None:
    return (claim.get("spec") or {}).get("volumeName") or None


def _is_replaced(volume: VolumeRecord, claims: list[Raw]) -> bool:
    """Whether another claim bears the name of one on record."""
    found = next((raw for raw in claims if raw["metadata"]["name"] == volume.name), None)
    return found is not None and volume.uid is not None and found["metadata"]["uid"] != volume.uid
