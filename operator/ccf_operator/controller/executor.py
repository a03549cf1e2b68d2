"""Doing what was decided: each effect, once the status that licenses it is written (`loop.NetworkLoop.reconcile`).

Every effect can be done twice with the same outcome. One that fails does not stop the others; it is asked for again at
the next pass.
"""

from __future__ import annotations

import asyncio
import logging
import secrets
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from datetime import UTC, datetime, timedelta
from typing import Any

from ccf_operator.api.decision import CCFRecoveryDecisionStatus
from ccf_operator.api.node_status import NodeRecord
from ccf_operator.api.status import NetworkStatus
from ccf_operator.ccf import node_client
from ccf_operator.ccf.node_client import RemoveRefused, SnapshotRefused
from ccf_operator.contract.volume_annotation import read_annotation
from ccf_operator.controller.network_object import Unreadable, network_ref, status_of
from ccf_operator.controller.operator_member import NotSigned, OperatorMember, Recipient
from ccf_operator.controller.owned_objects import OwnedObjects
from ccf_operator.controller.refused_effects import RefusedEffects, dependencies, refusal
from ccf_operator.controller.watch_gaps import WatchGaps
from ccf_operator.domain.cluster.owner_references import known_network_uids
from ccf_operator.domain.cluster.pod_release import outlives_its_claim
from ccf_operator.domain.effects import (
    AcknowledgeState,
    AnnotateClaim,
    AnswerDecision,
    ApplyIdentity,
    ApplyNetworkPolicy,
    ApplyRecoveryBudget,
    ApplyServices,
    ApplyTrustedBudget,
    BackfillVolume,
    CompareLedger,
    CreateClaim,
    CreateNode,
    CreateSnapshot,
    CreateVolumeSnapshot,
    DeleteConfigMap,
    DeletePod,
    DeleteRetiredNode,
    Effect,
    ExpandClaim,
    FillVolume,
    HoldPod,
    LabelPod,
    ProbeImage,
    Propose,
    PublishEvent,
    RecreateClaim,
    ReleasePod,
    RemoveFinalizer,
    RemoveRecoveryBudget,
    ScanVolume,
    ScrubSpareVolume,
    ScrubVolume,
    SendHistory,
    SetOwnerReference,
    ShowVolume,
    SignAsMember,
    Withdraw,
)
from ccf_operator.domain.observation import NodeRequest, Observation, PodView, RefusedEffect, RequestFailure
from ccf_operator.domain.restore.from_backup import LedgerOrigin, continues_ledger, is_recovering_adopted
from ccf_operator.domain.service_identity import IdentityView
from ccf_operator.kube.errors import Conflict, KubeError, MadeOtherwise, NameTaken, Newer, Unavailable, retry_after
from ccf_operator.kube.gateway import Confirm, Gateway, Raw
from ccf_operator.kube.ownership import config_digest
from ccf_operator.kube.parsing import identity_view, persistent_volume_view
from ccf_operator.kube.watch_cache import CachedReads
from ccf_operator.model import labels, logs, names, tracing
from ccf_operator.model.names import NetworkRef
from ccf_operator.render.backfill import backfill_pod
from ccf_operator.render.backup_pods import restored_claim, restorer_pod
from ccf_operator.render.claim import claim, claim_again
from ccf_operator.render.comparer import comparer_pod
from ccf_operator.render.disruption_budgets import recovery_budget, trusted_budget
from ccf_operator.render.history_sender import history_sender_pod
from ccf_operator.render.image_probe import image_probe_pod
from ccf_operator.render.network_policy import OperatorPods, network_policy
from ccf_operator.render.node_objects import node_objects
from ccf_operator.render.node_spec import NotRenderable, Platform, order
from ccf_operator.render.scrubber import scrubber_pod, spare_scrubber_pod
from ccf_operator.render.service_identity import identity_config_map
from ccf_operator.render.services import services
from ccf_operator.render.volume_scanner import scanner_pod
from ccf_operator.render.volume_snapshot import volume_snapshot

SIGNED_WITHIN = timedelta(seconds=10)
"""How long after a pass a message that was decided on in it may be signed."""

SOON, SHORTEST_PAUSE = 3600.0, 0.05
"""Seconds: where nothing is to be tried again, and at least between two tries of what was refused."""

_log = logs.get(__name__)


class ClaimWouldGo(Exception):
    """A pod is not let go after all: what it holds would go with it."""


@dataclass(frozen=True)
class Failure:
    """An effect that could not be done."""

    effect: Effect
    why: str
    passing: bool
    """Trying again may well do, so it is not worth an event."""


@dataclass
class Executor:
    """Does the effects of one network."""

    gateway: Gateway
    platform: Platform
    member: OperatorMember
    namespaces: Sequence[str] = ()
    """Those that the operator looks after; none: all."""
    gaps: WatchGaps = field(default_factory=WatchGaps)
    """When the watches may have missed something."""
    objects: OwnedObjects = field(init=False)
    _published: set[PublishEvent] = field(default_factory=set)
    _refusals: RefusedEffects = field(default_factory=RefusedEffects)

    def __post_init__(self) -> None:
        self.objects = OwnedObjects(self.gateway, self.gaps)

    async def execute(
        self, effects: tuple[Effect, ...], raw: Raw, observation: Observation, status: NetworkStatus
    ) -> list[Failure]:
        """Do all of `effects`, what is urgent first and side by side, the rest in its order; what failed.

        `raw` is the network object and `status` its status as last written.
        """
        failures: list[Failure] = []
        taken = self.objects.taken
        self._published &= {effect for effect in effects if isinstance(effect, PublishEvent)}

        self._refusals.keep(effects)

        async def attempt(effect: Effect) -> None:
            if not self._refusals.is_due(effect, dependencies(effect, observation)):
                return
            with tracing.span(type(effect).__name__):
                failure = await self._attempt(effect, raw, observation, status)
            if failure is not None:
                failures.append(failure)

        volumes, pods, rest = in_order(effects)
        for urgent in (volumes, pods):
            async with asyncio.TaskGroup() as tasks:
                for effect in urgent:
                    tasks.create_task(attempt(effect))
        # One after the other, for nobody waits for them, but kubelets and the scheduler now wait for the API server.
        for effect in rest:
            if not (isinstance(effect, PublishEvent) and self._cannot_publish(failures)):
                await attempt(effect)
        if self.objects.taken - taken:
            await self.objects.find_all_taken(observation, status)
        return failures

    async def is_shown_done(self, effect: Effect, observation: Observation, cached: CachedReads) -> bool:
        """Whether the watches show that an effect would change nothing, for the status that was observed.

        Nothing is written. Raises KubeError.
        """
        network = NetworkRef(observation.name, observation.namespace, observation.uid)
        applied, removed = self.objects.is_shown_applied, self.objects.is_shown_removed
        match effect:
            case ApplyServices():
                return all([await applied(manifest, cached) for manifest in services(network)])
            case ApplyNetworkPolicy(peers_use_operator_interface):
                manifest = self._network_policy(observation, network, peers_use_operator_interface)
                return await (removed if self.platform.operator_pods is None else applied)(manifest, cached)
            case ApplyTrustedBudget(min_available):
                return await applied(trusted_budget(network, min_available), cached)
            case RemoveRecoveryBudget():
                return await removed(recovery_budget(network), cached)
            case ApplyIdentity():
                return await applied(identity_config_map(network, observation.status.service), cached)
        return False

    @property
    def published(self) -> frozenset[PublishEvent]:
        """Of the events last asked for, those that need not be asked for again."""
        return frozenset(self._published)

    @property
    def refusals(self) -> tuple[RefusedEffect, ...]:
        """What was refused at its last try and is still asked for."""
        return self._refusals.standing

    @property
    def request_failures(self) -> Mapping[NodeRequest, RequestFailure | None]:
        """The outcome of the last request of each kind to a node."""
        return dict(self._refusals.request_failures)

    def next_try(self) -> float:
        """Seconds until something that was refused is to be tried again."""
        due = self._refusals.next_due()
        return SOON if due is None else max(due, SHORTEST_PAUSE)

    def _cannot_publish(self, failures: list[Failure]) -> bool:
        """Whether an event could not be published for now: the others wait for the next pass, too, and cost no time."""
        return any(isinstance(one.effect, PublishEvent) and one.effect not in self._published for one in failures)

    async def _attempt(
        self, effect: Effect, raw: Raw, observation: Observation, status: NetworkStatus
    ) -> Failure | None:
        log = _log.bind(effect=type(effect).__name__, node=_node_of(effect))
        try:
            outcome = await self._do(effect, raw, observation, status)
        except (
            KubeError,
            RemoveRefused,
            SnapshotRefused,
            NotSigned,
            NotRenderable,
            Unreadable,
            ClaimWouldGo,
            ValueError,
        ) as error:
            is_event = isinstance(effect, PublishEvent)  # an event about an unpublished event helps nobody
            log.log(
                logging.INFO if is_event else logging.WARNING, "effect failed", error=str(error), detail=_detail(effect)
            )
            passing = is_event or isinstance(
                error, (Unavailable, Conflict, RemoveRefused, SnapshotRefused, NotSigned, ClaimWouldGo)
            )
            self._refusals.record_answer(effect, error)
            if not isinstance(error, NameTaken | ClaimWouldGo):
                self._refusals.refuse(
                    refusal(effect, error, observation, passing=passing),
                    dependencies(effect, observation),
                    urgent=status.attempt is not None or status.start is not None,
                    least_pause=retry_after(error),
                )
            return Failure(effect, str(error), passing)
        if outcome:
            log.info(outcome, detail=_detail(effect))
            self._refusals.done(effect)
        else:
            self._refusals.forget(effect)
        return None

    async def _do(self, effect: Effect, raw: Raw, observation: Observation, status: NetworkStatus) -> str:
        """What was done, in a word for the log; empty where there was nothing to do."""
        network = NetworkRef(observation.name, observation.namespace, observation.uid)
        namespace = network.namespace
        match effect:
            case CreateClaim(volume):
                user = next((r.name for r in reversed(status.nodes) if r.volume == volume), "")
                return await self.objects.create(claim(observation.spec, network, volume, user))
            case RecreateClaim(volume):
                user = next((r.name for r in reversed(status.nodes) if r.volume == volume), "")
                return await self.objects.create(claim_again(observation.spec, network, effect, user))
            case AnnotateClaim(volume, uid, annotation):
                observed_claim = observation.claims.get(volume)
                version = observed_claim.version if observed_claim is not None else None
                changes = {labels.VOLUME_ANNOTATION: annotation}
                # At the version that was seen: what another has written since may be of a later service.
                return str(await self.gateway.annotate_claim(namespace, volume, uid, version, changes))
            case ExpandClaim(volume, uid, size):
                return str(await self.gateway.expand_claim(namespace, volume, uid, size))
            case CreateVolumeSnapshot(name, volume, class_name):
                return await self.objects.create(volume_snapshot(network, name, volume, class_name))
            case ScanVolume(volume, claim_uid):
                image = self.platform.stage_image
                return await self.objects.create(scanner_pod(observation.spec, network, image, volume, claim_uid))
            case ProbeImage():
                return await self.objects.create(image_probe_pod(observation.spec, network, effect))
            case FillVolume(volume):
                return await self._fill(observation, network, volume)
            case ShowVolume(volume, annotation):
                return await self._show(observation, network, volume, annotation)
            case SendHistory():
                return await self.objects.create(self._history_sender(observation, network, status, effect))
            case BackfillVolume(node, name):
                record = _record_of(status, node)
                image = record.stage_image or self.platform.stage_image
                return await self.objects.create(backfill_pod(observation.spec, network, image, record, name))
            case CompareLedger(node):
                record = _record_of(status, node)
                image = record.stage_image or self.platform.stage_image
                return await self.objects.create(comparer_pod(observation.spec, network, image, record))
            case ScrubVolume(node, whole, remove, prune, at_least):
                record = _record_of(status, node)
                image = self.platform.stage_image  # that of the node may be of an operator that scrubbed nothing
                peers = _snapshot_sources(observation, status, record)
                volume_record = status.volume(record.volume)
                lineage = volume_record.lineage if volume_record is not None else ()
                return await self.objects.create(
                    scrubber_pod(
                        observation.spec, network, image, record, whole, remove, peers, lineage, prune, at_least
                    )
                )
            case ScrubSpareVolume(name, generation):
                image = self.platform.stage_image
                return await self.objects.create(spare_scrubber_pod(observation.spec, network, image, name, generation))
            case CreateNode(node):
                if is_recovering_adopted(status):  # another may have begun since it was shown
                    service = status.service
                    origin = LedgerOrigin({*(service.adopted_from or ())}, service.public_key or "", service.first_key)
                    await self._refuse_second_service(observation, network, origin)
                token = secrets.token_urlsafe()
                wanted = order(self.platform, network, observation.spec, status, observation.inputs, node, token)
                files, pod = node_objects(wanted)
                if node in observation.pods:
                    await self._must_go_with(files, namespace, node)
                return await self.objects.create_all(files, pod)
            case DeletePod(pod, uid, grace_seconds):
                return str(await self.gateway.delete_pod(namespace, pod, uid, grace_seconds))
            case ReleasePod(pod, uid):
                if _is_released(observation.pods.get(pod), uid):
                    return ""  # the rest is the kubelet's
                await self._must_not_take_along(observation, pod)
                # Deleted first: whatever comes between, the finalizer that is left says that this is not finished.
                await self.gateway.delete_pod(namespace, pod, uid)
                return str(await self.gateway.remove_pod_finalizer(namespace, pod, uid))
            case DeleteConfigMap(name):
                return str(await self.gateway.delete_config_map(namespace, name))
            case LabelPod(pod, uid, changes):
                return str(await self.gateway.patch_labels(namespace, pod, uid, dict(changes)))
            case HoldPod(pod, uid):
                return str(await self.gateway.add_pod_finalizer(namespace, pod, uid))
            case SetOwnerReference(kind, name, uid):
                return str(
                    await self.gateway.take_over(
                        "v1", kind, name, uid, network, known_network_uids(observation, status)
                    )
                )
            case ApplyServices():
                return await self.objects.apply_all(services(network), network, known_network_uids(observation, status))
            case ApplyNetworkPolicy(peers_use_operator_interface):
                return await self._allow_access(
                    observation, network, known_network_uids(observation, status), peers_use_operator_interface
                )
            case ApplyTrustedBudget(min_available):
                confirm = self._still(network, status, _configurations)
                manifest = trusted_budget(network, min_available)
                return await self.objects.apply(manifest, network, known_network_uids(observation, status), confirm)
            case ApplyRecoveryBudget():
                confirm = self._still(network, status, _in_recovery)
                return await self.objects.apply(
                    recovery_budget(network), network, known_network_uids(observation, status), confirm
                )
            case RemoveRecoveryBudget():
                confirm = self._still(network, status, _in_recovery)
                lives, delete = known_network_uids(observation, status), self.gateway.delete_budget
                return await self.objects.remove(recovery_budget(network), network, lives, delete, confirm)
            case ApplyIdentity(instead_of):
                manifest = identity_config_map(network, status.service)
                confirm = self._still(network, status, lambda now: identity_config_map(network, now.service))
                check = _takes_the_place_of(instead_of, manifest)
                return await self.objects.apply(
                    manifest, network, known_network_uids(observation, status), confirm, check
                )
            case DeleteRetiredNode(through, node_id):
                return await self._remove_row(observation, status, through, node_id)
            case CreateSnapshot(through):
                return await self._create_snapshot(observation, status, through)
            case AcknowledgeState() | Propose() | Withdraw():
                return await self._sign(effect, network, observation, status)
            case AnswerDecision(decision, uid, state, message, at):
                answer = CCFRecoveryDecisionStatus(state=state, message=message, at=at)
                body = answer.model_dump(mode="json", by_alias=True)
                return str(await self.gateway.answer_decision(namespace, decision, uid, body))
            case RemoveFinalizer():
                return str(await self.gateway.remove_network_finalizer(namespace, network.name, network.uid))
            case PublishEvent():
                return await self._publish(effect, raw)

    def _history_sender(
        self, observation: Observation, network: NetworkRef, status: NetworkStatus, effect: SendHistory
    ) -> dict[str, Any]:
        """Raises NotRenderable where either of the two has gone since this was decided."""
        joiner, beside, pod = (
            status.node(effect.node),
            status.node(effect.source),
            observation.pods.get(effect.receiver),
        )
        if joiner is None or beside is None or pod is None or pod.ip is None:
            raise NotRenderable(f"{effect.receiver} or {effect.source} is gone")
        image = joiner.stage_image or self.platform.stage_image
        return history_sender_pod(observation.spec, network, image, joiner, pod.name, pod.ip, beside)

    async def _must_go_with(self, files: Mapping[str, Any], namespace: str, pod: str) -> None:
        """Raises MadeOtherwise if a pod that waits for its ConfigMap, and would take any, was rendered with another."""
        found = await self.gateway.get_pod(namespace, pod)
        if found is not None and config_digest(found) not in (None, config_digest(files)):
            raise MadeOtherwise(f"Pod {pod} exists, and is made of something else")

    async def _must_not_take_along(self, observation: Observation, pod: str) -> None:
        """Raises ClaimWouldGo if the pod holds a claim whose ledger would go with it, as things are at this moment."""
        observed = observation.pods.get(pod)
        volume = observed.volume if observed is not None else None
        if volume is None or observation.namespace_terminating:
            return
        raw = await self.gateway.get_claim(observation.namespace, volume)
        name = ((raw or {}).get("spec") or {}).get("volumeName")
        if raw is None or not raw["metadata"].get("deletionTimestamp") or not name:
            return
        found = await self.gateway.get_pv(name)
        if found is not None and not outlives_its_claim(persistent_volume_view(found)):
            raise ClaimWouldGo(f"{pod} holds {volume}, which is being deleted: {name} would go along")

    async def _publish(self, event: PublishEvent, raw: Raw) -> str:
        if event in self._published:
            return ""
        try:
            outcome = await self.gateway.publish_event(
                raw,
                reason=event.reason,
                note=event.message,
                warning=event.warning,
                key=event.at.isoformat(),
                at=event.at,
            )
        except Unavailable:
            raise
        except KubeError:
            self._published.add(event)  # refused: it would be again
            raise
        self._published.add(event)
        return "created" if outcome == "created" else ""

    async def _fill(self, observation: Observation, network: NetworkRef, volume: str) -> str:
        pod = restorer_pod(observation.spec, network, self.platform.stage_image, volume)
        await self._restored_claim(observation, network, volume)
        return await self.objects.create_all(restored_claim(observation.spec, network, volume), pod)

    async def _restored_claim(self, observation: Observation, network: NetworkRef, volume: str) -> Raw | None:
        """Raises NotRenderable if it is made of another VolumeSnapshot than the spec names: that cannot change."""
        found = await self.gateway.get_claim(network.namespace, volume)
        wanted = restored_claim(observation.spec, network, volume)
        if found is not None and found["spec"].get("dataSource") != wanted["spec"].get("dataSource"):
            pod = names.restorer(network.name, network.uid)
            raise NotRenderable(
                f"it was made for another spec.restore.source: kubectl -n {network.namespace} delete pod/{pod} "
                f"pvc/{volume} --ignore-not-found"
            )
        return found

    async def _refuse_second_service(self, observation: Observation, network: NetworkRef, origin: LedgerOrigin) -> None:
        """Raises NotRenderable where another network goes on from the same ledger, and one of the two by a restore."""
        for place in self.namespaces or (None,):
            for raw in await self.gateway.list_networks(place):
                metadata = raw["metadata"]
                uid = str(metadata["uid"])
                restores = observation.spec.restore is not None or "restore" in raw["spec"]
                if not restores or uid == network.uid:
                    continue
                other = f"{metadata['namespace']}/{metadata['name']}"
                try:
                    status = status_of(raw)
                except Unreadable as error:
                    raise NotRenderable(f"whether {other} goes on from this ledger is not known: {error}") from error
                if continues_ledger(uid, status, origin):
                    raise NotRenderable(
                        f"the service of this ledger still exists, as {other}: two would go on from one ledger. "
                        "Delete the CCFNetwork that is not to; its claims stay"
                    )

    async def _show(self, observation: Observation, network: NetworkRef, volume: str, annotation: str) -> str:
        """Raises NotRenderable where a network runs the service whose ledger is on the volume."""
        known = read_annotation(annotation)
        if known is None or known.service_key is None:
            raise NotRenderable(f"nothing is known of {volume}")
        origin = LedgerOrigin({known.network_uid}, known.service_key, known.first_service_key)
        await self._refuse_second_service(observation, network, origin)
        claim_found = await self._restored_claim(observation, network, volume)
        if claim_found is None:
            return ""
        shown = {"labels": {labels.NETWORK: network.name}, "annotations": {labels.VOLUME_ANNOTATION: annotation}}
        uid = claim_found["metadata"]["uid"]
        return str(await self.gateway.mark_claim(network.namespace, volume, uid, shown))

    def _still(self, network: NetworkRef, status: NetworkStatus, of: Callable[[NetworkStatus], object]) -> Confirm:
        """A check that what an object is made of has not changed since.

        Clients and evictions trust these objects: an operator that has slept through a recovery must not publish what
        was true before.
        """

        async def confirm() -> None:
            now = await self.gateway.get_network(network.namespace, network.name)
            if now is None or network_ref(now) != network:
                raise Conflict("the network is gone")
            if of(status_of(now)) != of(status):
                raise Conflict("the network has changed meanwhile")

        return confirm

    async def _allow_access(
        self,
        observation: Observation,
        network: NetworkRef,
        known_lives: frozenset[str],
        peers_use_operator_interface: bool,
    ) -> str:
        manifest = self._network_policy(observation, network, peers_use_operator_interface)
        if self.platform.operator_pods is not None:
            return await self.objects.apply(manifest, network, known_lives)
        return await self.objects.remove(manifest, network, known_lives, self.gateway.delete_network_policy)

    def _network_policy(
        self, observation: Observation, network: NetworkRef, peers_use_operator_interface: bool
    ) -> dict[str, Any]:
        return network_policy(
            network,
            self.platform.operator_pods or OperatorPods("", {}),
            observation.spec.network_policy.clients,
            peers_use_operator_interface=peers_use_operator_interface,
        )

    async def _remove_row(self, observation: Observation, status: NetworkStatus, through: str, node_id: str) -> str:
        host, through_id = _address_and_id(observation, status, through, RemoveRefused)
        await node_client.remove_row(host, names.OPERATOR_PORT, through_id, node_id)
        return "removed"

    async def _create_snapshot(self, observation: Observation, status: NetworkStatus, through: str) -> str:
        host, node_id = _address_and_id(observation, status, through, SnapshotRefused)
        await node_client.create_snapshot(host, names.OPERATOR_PORT, node_id)
        return "requested"

    async def _sign(
        self, message: SignAsMember, network: NetworkRef, observation: Observation, status: NetworkStatus
    ) -> str:
        """Only on the strength of a pass that is fresh, and of the last that any operator has made.

        Nodes that were to be trusted may have ended since, and a service that trusts them then waits for them.
        """
        host, node_id = _address_and_id(observation, status, message.through, NotSigned)
        wanted, certificate = observation.spec.governance.operator_member, status.service.certificate
        if wanted is None or certificate is None:
            raise NotSigned("no member may sign for the operator")
        still = self._still(network, status, _last_signed)

        async def confirm() -> None:
            await still()
            if datetime.now(UTC) - observation.now > SIGNED_WITHIN:
                raise NotSigned("it was decided too long ago")

        recipient = Recipient(host, node_id, certificate)
        return await self.member.sign(message, network.namespace, wanted.secret_ref.name, recipient, confirm)


def in_order(effects: tuple[Effect, ...]) -> tuple[list[Effect], list[Effect], list[Effect]]:
    """Volumes; the pods on them, made and ended; and what only tells or tidies up.

    Last what waits for a node's answer, or is the end of all: these two never come together."""
    volumes: list[Effect] = [effect for effect in effects if isinstance(effect, CreateClaim | RecreateClaim)]
    pods: list[Effect] = [effect for effect in effects if isinstance(effect, CreateNode | DeletePod)]
    rest = [
        effect for effect in effects if not isinstance(effect, CreateClaim | RecreateClaim | CreateNode | DeletePod)
    ]
    return volumes, pods, sorted(rest, key=lambda effect: isinstance(effect, SignAsMember | RemoveFinalizer))


def _address_and_id(
    observation: Observation, status: NetworkStatus, node: str, refused: type[Exception]
) -> tuple[str, str]:
    """The IP address of a node, and the CCF id that it must prove. Raises `refused` where either is not known."""
    record, pod = status.node(node), observation.pods.get(node)
    if record is None or record.node_id is None or pod is None or pod.ip is None:
        raise refused(f"{node} cannot be reached")
    return pod.ip, record.node_id


def _takes_the_place_of(observed: IdentityView | None, manifest: Mapping[str, Any]) -> Callable[[Raw | None], None]:
    """A check that clients are still told what they were when this was decided, or that already, or something older."""
    wanted = identity_view(manifest)

    def check(existing: Raw | None) -> None:
        found = identity_view(existing) if existing is not None else None
        if found is None or found in (observed, wanted) or found.recovery_count < wanted.recovery_count:
            return
        raise Newer(f"clients are told of service {found.fingerprint}, recovered {found.recovery_count} times, by now")

    return check


def _last_signed(status: NetworkStatus) -> object:
    """What the operator's member has signed last, as the API server keeps it."""
    return status.operator_member.model_dump_json() if status.operator_member is not None else None


def _configurations(status: NetworkStatus) -> object:
    """What it is counted from how many trusted nodes must stay."""
    attempt = status.attempt
    recovering = attempt.network if attempt is not None else None
    winner = attempt.winner.node if attempt is not None and attempt.winner is not None else None
    return winner, *(found.nodes if found is not None else None for found in (status.configuration, recovering))


def _in_recovery(status: NetworkStatus) -> object:
    """Whether there are candidates to keep."""
    return status.attempt is not None


def _snapshot_sources(observation: Observation, status: NetworkStatus, node: NodeRecord) -> list[str]:
    """`host:port` where the nodes that serve beside this one offer their snapshots."""
    serving = ((it, observation.pods.get(it.name)) for it in status.nodes if it.serving and it is not node)
    return [
        names.authority(pod.ip, it.join_port or names.OPERATOR_PORT)
        for it, pod in serving
        if pod is not None and pod.ip is not None
    ]


def _is_released(pod: PodView | None, uid: str) -> bool:
    return pod is not None and pod.uid == uid and pod.deleting and labels.POD_FINALIZER not in pod.finalizers


def _record_of(status: NetworkStatus, node: str) -> NodeRecord:
    """That of the node beside which a pod is to run. Raises NotRenderable where there is none."""
    if (record := status.node(node)) is None:
        raise NotRenderable(f"{node} is gone")
    return record


def _node_of(effect: Effect) -> str | None:
    match effect:
        case CreateNode(node) | SendHistory(node) | BackfillVolume(node) | CompareLedger(node) | ScrubVolume(node):
            return node
        case DeletePod(pod) | ReleasePod(pod) | LabelPod(pod) | HoldPod(pod) | ProbeImage(pod):
            return pod
        case SetOwnerReference(name=name):
            return name
        case DeleteConfigMap(name):
            return name
        case (
            DeleteRetiredNode(through)
            | CreateSnapshot(through)
            | AcknowledgeState(through)
            | Propose(through)
            | Withdraw(through)
        ):
            return through
    return None


def _detail(effect: Effect) -> str | None:
    match effect:
        case CreateClaim(volume) | RecreateClaim(volume) | AnnotateClaim(volume) | ScanVolume(volume):
            return volume
        case CreateVolumeSnapshot(name) | ScrubSpareVolume(name):
            return name
        case ExpandClaim(volume, size=size):
            return f"{volume}: {size}"
        case LabelPod(labels=changes):
            return ", ".join(f"{key}={value}" for key, value in changes)
        case DeleteRetiredNode(node_id=node_id):
            return node_id
        case Propose(actions=actions):
            return ", ".join(str(action.get("name")) for action in actions)
        case Withdraw(proposal_id=proposal_id):
            return proposal_id
        case AnswerDecision(decision, state=state):
            return f"{decision}: {state.value}"
        case PublishEvent(reason, message):
            return f"{reason}: {message}"
    return None


__all__ = ["Executor", "Failure"]
