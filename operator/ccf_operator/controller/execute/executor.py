"""The executor applies the effects of a reconcile, after the status that justifies them is written.

An effect is one requested action, such as creating a pod. Every effect is idempotent. A failed effect does not stop the
others, and the next reconcile requests it again. The safety checks that run immediately before an effect are in
`effect_checks.py`, and `jobs.py` decides which effects run together.
"""

import asyncio
import logging
import secrets
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import partial
from typing import Any, assert_never

from ccf_operator.api.decision_status import CCFRecoveryDecisionStatus
from ccf_operator.api.node_status import Command, NodeRecord
from ccf_operator.api.status import NetworkStatus
from ccf_operator.ccf import node_client
from ccf_operator.ccf.node_client import RemoveRefused, SnapshotRefused
from ccf_operator.contract.volume_annotation import read_annotation, write_annotation
from ccf_operator.controller.execute import effect_checks as checks
from ccf_operator.controller.execute.job_runner import PATIENCE, JobRunner
from ccf_operator.controller.execute.jobs import Job, jobs_for
from ccf_operator.controller.execute.owned_objects import OwnedObjects
from ccf_operator.controller.execute.pod_patches import send_patches
from ccf_operator.controller.execute.refused_effects import RefusedEffects, dependencies, refusal
from ccf_operator.controller.network_object import Unreadable
from ccf_operator.controller.operator_member import NotSigned, OperatorMember, Recipient
from ccf_operator.controller.pod_creation import create_helper_pod, create_if_allowed, create_node_pod
from ccf_operator.controller.watches.watch_gaps import WatchGaps
from ccf_operator.domain import effects as fx
from ccf_operator.domain.cluster.owner_references import known_network_uids
from ccf_operator.domain.effects import Effect, NodeRequest
from ccf_operator.domain.governance.endpoint import service_for_members
from ccf_operator.domain.nodes.sidecars import services_ignore_readiness
from ccf_operator.domain.observation import Observation, PodView, RefusedEffect, RequestFailure
from ccf_operator.domain.refused_secrets import without_refused_sidecars
from ccf_operator.domain.restore.from_backup import LedgerOrigin, is_recovering_adopted
from ccf_operator.kube.errors import Conflict, KubeError, NameTaken, Unavailable, retry_after
from ccf_operator.kube.gateway import Gateway, Raw
from ccf_operator.kube.parsing.storage import volume_snapshot_view
from ccf_operator.kube.watch_cache import CachedReads
from ccf_operator.model import labels, names
from ccf_operator.model.names import NetworkRef
from ccf_operator.render import helper_pods
from ccf_operator.render.attested_pod import policy_copy
from ccf_operator.render.backup_pods import archive_task_pod, restored_claim, restorer_pod, searcher_pod
from ccf_operator.render.claim import claim, recreated_claim
from ccf_operator.render.disruption_budgets import recovery_budget, trusted_budget
from ccf_operator.render.network_policy import OperatorPods, network_policy
from ccf_operator.render.node_objects import node_objects
from ccf_operator.render.node_spec import NotRenderable, Platform, order
from ccf_operator.render.service_identity import identity_config_map
from ccf_operator.render.services import governance_service, primary_service, services, with_additions
from ccf_operator.render.volume_snapshot import volume_snapshot
from ccf_operator.runtime import logs, tracing

NO_RETRY_DELAY = 3600.0
"""The delay in seconds that `Executor.next_try` returns if nothing needs a retry.

It is so long that it never brings the next reconcile forward.
"""

SHORTEST_RETRY_DELAY = 0.05
"""Minimum seconds between two attempts of a refused effect."""

_TRANSIENT_ERRORS = (Unavailable, Conflict, RemoveRefused, SnapshotRefused, NotSigned, checks.VolumeWouldBeDeleted)
_EXPECTED_ERRORS = (*_TRANSIENT_ERRORS, KubeError, NotRenderable, Unreadable, ValueError)

_log = logs.get(__name__)


@dataclass(frozen=True)
class Failure:
    """An effect that failed."""

    effect: Effect
    why: str
    passing: bool
    """Whether a retry is likely to succeed. The operator publishes no event for such a failure."""


@dataclass
class Executor:
    """Applies the effects of one network."""

    gateway: Gateway
    platform: Platform
    member: OperatorMember
    namespaces: Sequence[str] = ()
    """The namespaces that the operator manages. Empty means all namespaces."""
    gaps: WatchGaps = field(default_factory=WatchGaps)
    """Records when the watches may have missed events."""
    runner: JobRunner = field(default_factory=JobRunner)
    objects: OwnedObjects = field(init=False)
    _published: set[fx.PublishEvent] = field(default_factory=set)
    _refusals: RefusedEffects = field(default_factory=RefusedEffects)
    _failures: list[Failure] = field(default_factory=list)
    """The failures that `execute` has not returned yet."""
    _helper_pods: dict[Effect, str] = field(default_factory=dict)
    """The name of the helper pod that each unfinished effect creates."""

    def __post_init__(self) -> None:
        self.objects = OwnedObjects(self.gateway, self.gaps)

    async def execute(
        self, effects: tuple[Effect, ...], raw: Raw, observation: Observation, status: NetworkStatus
    ) -> list[Failure]:
        """Apply the effects, and return the failures since the last call. Slow writes continue in the background.

        `raw` is the CCFNetwork, and `status` is the status that was just written.
        """
        self.objects.use_spec(observation.spec)
        self._published &= {effect for effect in effects if isinstance(effect, fx.PublishEvent)}
        self._refusals.keep(effects)
        due = [effect for effect in effects if self._refusals.is_due(effect, dependencies(effect, observation))]
        requests = [effect for effect in due if isinstance(effect, fx.NodeRequestEffect)]
        writes = jobs_for(effect for effect in due if not isinstance(effect, fx.NodeRequestEffect))
        apply = partial(self._apply, raw=raw, observation=observation, status=status)
        # A signed message must be sent within `SIGNED_WITHIN`, so it cannot wait for a write. The reconcile always
        # waits for it, because the next one must see the proposal.
        async with asyncio.TaskGroup() as tasks:
            tasks.create_task(self._attempt_in_turn(requests, raw, observation, status))
            tasks.create_task(self.runner.run(writes, apply, status))
        failures, self._failures = self._failures, []
        return failures

    def prepare_observation(self) -> None:
        """Forget the writes that have finished. Call this before anything is read for an observation."""
        self.runner.forget_finished()
        unfinished = {effect for job in self.runner.unobserved for effect in job.effects}
        self._helper_pods = {effect: pod for effect, pod in self._helper_pods.items() if effect in unfinished}

    def with_unfinished_writes(self, observation: Observation) -> Observation:
        """Return the observation with the delay of the writes, and without the helper pods that are being created.

        Such a pod looks like a copy until a second write confirms it, so a reconcile would delete it.
        """
        creating = set(self._helper_pods.values())
        pods = {name: pod for name, pod in observation.pods.items() if not (name in creating and pod.is_gated)}
        return replace(observation, pods=pods, are_writes_slow=self.runner.are_writes_slow)

    async def is_cached_as_done(self, effect: Effect, observation: Observation, cached: CachedReads) -> bool:
        """Return whether the watch cache shows that an effect would change nothing. Raises KubeError."""
        if not isinstance(effect, fx.RoutineEffect):
            return False
        network = NetworkRef(observation.name, observation.namespace, observation.uid)
        self.objects.use_spec(observation.spec)
        applied, removed = self.objects.is_cached_as_applied, self.objects.is_cached_as_removed
        match effect:
            case fx.ApplyServices(dns_suffixes):
                manifests = services(network, dns_suffixes, observation.spec.services)
                return all([await applied(_extended(manifest, observation), cached) for manifest in manifests])
            case fx.ApplyGovernanceService():
                return await applied(governance_service(network, observation.spec.services), cached)
            case fx.ApplyPrimaryService():
                return await applied(
                    _extended(primary_service(network, observation.spec.services), observation), cached
                )
            case fx.ApplyNetworkPolicy(peers_use_operator_interface):
                manifest = self._network_policy(observation, network, peers_use_operator_interface)
                return await (removed if self.platform.operator_pods is None else applied)(manifest, cached)
            case fx.ApplyTrustedBudget(min_available):
                return await applied(trusted_budget(network, min_available), cached)
            case fx.RemoveRecoveryBudget():
                return await removed(recovery_budget(network), cached)
            case fx.ApplyIdentity():
                return await applied(identity_config_map(network, observation.status.service), cached)
            case _:
                assert_never(effect)

    @property
    def published(self) -> frozenset[fx.PublishEvent]:
        """The requested events that were published or permanently refused."""
        return frozenset(self._published)

    @property
    def refusals(self) -> tuple[RefusedEffect, ...]:
        """The effects that are still requested and whose last attempt was refused."""
        return self._refusals.standing

    @property
    def request_failures(self) -> Mapping[NodeRequest, RequestFailure | None]:
        """For each kind of request to a CCF node, how the last one failed, or None if it succeeded."""
        return dict(self._refusals.request_failures)

    def next_try(self) -> float:
        """Return the seconds until the next retry of a refused effect."""
        due = self._refusals.next_due()
        # A retry that is running, or that waits for another job, stays due. The end of a job wakes the loop.
        shortest = PATIENCE if self.runner.running else SHORTEST_RETRY_DELAY
        return NO_RETRY_DELAY if due is None else max(due, shortest)

    async def _apply(self, job: Job, raw: Raw, observation: Observation, status: NetworkStatus) -> None:
        taken = self.objects.taken
        if job.patches:
            await self._patch_pod(job.patches, observation, status)
        else:
            await self._attempt_in_turn(job.effects, raw, observation, status)
        if self.objects.taken - taken:
            await self.objects.find_all_taken(observation, status)

    async def _patch_pod(self, patches: Sequence[fx.PatchPod], observation: Observation, status: NetworkStatus) -> None:
        network = NetworkRef(observation.name, observation.namespace, observation.uid)
        confirm = checks.status_unchanged(self.gateway, network, status, service_for_members)
        with tracing.span("PatchPod"):
            async for patch, result in send_patches(self.gateway, network.namespace, patches, confirm):
                self._record(patch, result, observation, status)

    async def _attempt_in_turn(
        self, effects: Sequence[Effect], raw: Raw, observation: Observation, status: NetworkStatus
    ) -> None:
        for effect in effects:
            with tracing.span(type(effect).__name__):
                try:
                    result: str | Exception = await self._do(effect, raw, observation, status)
                except _EXPECTED_ERRORS as error:
                    result = error
                self._record(effect, result, observation, status)
            if isinstance(effect, fx.PublishEvent) and effect not in self._published:
                return  # The error is temporary, so the remaining Events wait for the next reconcile.

    def _record(self, effect: Effect, result: str | Exception, observation: Observation, status: NetworkStatus) -> None:
        """Log the word or the error with which an effect ended, and schedule its retry."""
        subject = effect.subject
        node = subject.name if subject is not None and subject.kind in ("Pod", "ConfigMap") else None
        log = _log.bind(effect=type(effect).__name__, node=node)
        if isinstance(result, Exception):
            level = logging.INFO if isinstance(effect, fx.PublishEvent) else logging.WARNING
            log.log(level, "effect failed", error=str(result), detail=effect.detail)
            self._record_failure(effect, result, observation, status)
        elif result:
            log.info(str(result), detail=effect.detail)
            self._refusals.done(effect)
        else:
            self._refusals.forget(effect)

    def _record_failure(
        self, effect: Effect, error: Exception, observation: Observation, status: NetworkStatus
    ) -> None:
        is_event = isinstance(effect, fx.PublishEvent)  # Do not publish an event about a failed event.
        passing = is_event or isinstance(error, _TRANSIENT_ERRORS)
        self._refusals.record_answer(effect, error)
        is_optional = isinstance(effect, fx.ApplyGovernanceService | fx.ApplyPrimaryService)
        is_in_names_taken = isinstance(error, NameTaken) and not is_optional
        if not is_in_names_taken and not isinstance(error, checks.VolumeWouldBeDeleted):
            self._refusals.refuse(
                refusal(effect, error, observation, passing=passing),
                dependencies(effect, observation),
                urgent=status.attempt is not None or status.start is not None,
                least_pause=retry_after(error),
            )
        self._failures.append(Failure(effect, str(error), passing))

    async def _do(self, effect: Effect, raw: Raw, observation: Observation, status: NetworkStatus) -> str:
        """Apply one effect. Return a word for the log, or an empty string if there was nothing to do."""
        network = NetworkRef(observation.name, observation.namespace, observation.uid)
        namespace, spec, image = network.namespace, observation.spec, self.platform.stage_image
        gateway, objects, owners = self.gateway, self.objects, known_network_uids(observation, status)
        create_pod = partial(create_if_allowed, gateway, observation.allowed_secrets, objects.create)

        async def create_helper(manifest: Raw) -> str:
            self._helper_pods[effect] = manifest["metadata"]["name"]
            return await create_helper_pod(gateway, create_pod, manifest, spec.pods)

        match effect:
            case fx.CreateClaim(volume):
                return await objects.create(claim(spec, network, volume, _last_node_on(status, volume)))
            case fx.RecreateClaim(volume):
                return await objects.create(recreated_claim(spec, network, effect, _last_node_on(status, volume)))
            case fx.AnnotateClaim(volume, uid, annotation):
                observed_claim = observation.claims.get(volume)
                version = observed_claim.version if observed_claim is not None else None
                changes: dict[str, str | None] = {labels.VOLUME_ANNOTATION: annotation}
                # Require the observed version, because a newer annotation may describe a later service.
                return str(await gateway.annotate_claim(namespace, volume, uid, version, changes))
            case fx.RememberArchive(volume, uid, memory):
                version = await checks.version_with_observed_memory(gateway, observation, volume)
                changes = {labels.ARCHIVE_ANNOTATION: memory}
                return str(await gateway.annotate_claim(namespace, volume, uid, version, changes))
            case fx.ExpandClaim(volume, uid, size):
                return str(await gateway.expand_claim(namespace, volume, uid, size))
            case fx.CreateVolumeSnapshot(name, volume, class_name):
                return await objects.create(volume_snapshot(network, name, volume, class_name))
            case fx.ScanVolume(volume, claim_uid):
                return await create_helper(helper_pods.scanner_pod(spec, network, image, volume, claim_uid))
            case fx.ProbeImage():
                return await create_helper(helper_pods.image_probe_pod(spec, network, effect))
            case fx.SearchBackups():
                return await create_helper(searcher_pod(spec, network, image, effect, status.service.adopted_from))
            case fx.RunArchivePod(destination=destination):
                return await create_helper(archive_task_pod(spec, network, image, effect, destination, status))
            case fx.FillVolume(volume):
                await checks.check_before_download(gateway, self.namespaces, observation, network)
                wanted, restorer = restored_claim(spec, network, volume), restorer_pod(spec, network, image, volume)
                checks.check_restore_source(network, await gateway.get_claim(namespace, volume), wanted)
                claim_outcome = await objects.create(wanted)
                return await create_helper(restorer) or claim_outcome
            case fx.ShowVolume(volume, annotation):
                return await self._label_restored_volume(observation, network, volume, annotation)
            case fx.HideVolume(volume, uid):
                return await self._unlabel_restored_volume(observation, volume, uid)
            case fx.SendHistory():
                return await create_helper(self._history_sender(observation, network, status, effect))
            case fx.BackfillVolume(node, name):
                record = _record_of(status, node)
                return await create_helper(
                    helper_pods.backfill_pod(spec, network, record.stage_image or image, record, name)
                )
            case fx.CompareLedger(node):
                record = _record_of(status, node)
                return await create_helper(helper_pods.comparer_pod(spec, network, record.stage_image or image, record))
            case fx.ScrubVolume():
                return await create_helper(self._scrubber(observation, network, status, effect))
            case fx.CheckWrites(node, tx_id):
                record = _record_of(status, node)
                return await create_helper(helper_pods.write_checker_pod(spec, network, image, record, tx_id))
            case fx.ScrubSpareVolume(volume, generation):
                return await create_helper(helper_pods.spare_scrubber_pod(spec, network, image, volume, generation))
            case fx.CreateNode(node):
                return await self._create_node(observation, network, status, node)
            case fx.UngatePod(pod, uid):
                return str(await gateway.remove_scheduling_gate(namespace, pod, uid))
            case fx.DeletePod(pod, uid, grace_seconds):
                return str(await gateway.delete_pod(namespace, pod, uid, grace_seconds))
            case fx.ReleasePod(pod, uid):
                if _is_released(observation.pods.get(pod), uid):
                    return ""  # The kubelet does the rest.
                await checks.check_volume_survives(gateway, observation, pod)
                # Delete first. If the operator stops in between, the finalizer shows that the release is unfinished.
                await gateway.delete_pod(namespace, pod, uid)
                return str(await gateway.remove_pod_finalizer(namespace, pod, uid))
            case fx.DeleteConfigMap(name):
                return str(await gateway.delete("ConfigMap", namespace, name, uid=None))
            case fx.LabelPod() | fx.SetServiceLabel() | fx.AnnotatePod():
                raise AssertionError("The patches of a pod are sent together.")
            case fx.StopSidecars(pod, uid):
                return str(await gateway.expire_pod(namespace, pod, uid))
            case fx.HoldPod(pod, uid):
                return str(await gateway.add_pod_finalizer(namespace, pod, uid))
            case fx.SetOwnerReference(kind, name, uid):
                return str(await gateway.take_over(kind, name, uid, network, owners))
            case fx.ApplyServices(dns_suffixes):
                manifests = tuple(_extended(one, observation) for one in services(network, dns_suffixes, spec.services))
                return await objects.apply_all(manifests, network, owners)
            case fx.ApplyGovernanceService():
                return await objects.apply(governance_service(network, spec.services), network, owners, required=False)
            case fx.ApplyPrimaryService():
                manifest = _extended(primary_service(network, spec.services), observation)
                confirm = checks.no_network_named(gateway, namespace, names.primary_service(network.name))
                return await objects.apply(manifest, network, owners, confirm, required=False)
            case fx.ApplyNetworkPolicy(peers_use_operator_interface):
                manifest = self._network_policy(observation, network, peers_use_operator_interface)
                if self.platform.operator_pods is None:
                    return await objects.remove(manifest, network, owners)
                return await objects.apply(manifest, network, owners)
            case fx.ApplyTrustedBudget(min_available):
                confirm = checks.status_unchanged(gateway, network, status, checks.trusted_budget_inputs)
                return await objects.apply(trusted_budget(network, min_available), network, owners, confirm)
            case fx.ApplyRecoveryBudget():
                confirm = checks.status_unchanged(gateway, network, status, checks.recovery_budget_inputs)
                return await objects.apply(recovery_budget(network), network, owners, confirm)
            case fx.RemoveRecoveryBudget():
                confirm = checks.status_unchanged(gateway, network, status, checks.recovery_budget_inputs)
                return await objects.remove(recovery_budget(network), network, owners, confirm)
            case fx.ApplyIdentity(instead_of, replaced_ends):
                manifest = identity_config_map(network, status.service, replaced_ends)
                confirm = checks.status_unchanged(
                    gateway, network, status, lambda stored: identity_config_map(network, stored.service)
                )
                check = checks.identity_not_newer(instead_of, manifest)
                return await objects.apply(manifest, network, owners, confirm, check)
            case fx.DeleteRetiredNode(through, node_id):
                host, through_id = _address_and_id(observation, status, through, RemoveRefused)
                await node_client.remove_row(host, names.OPERATOR_PORT, through_id, node_id)
                return "removed"
            case fx.CreateSnapshot(through):
                host, through_id = _address_and_id(observation, status, through, SnapshotRefused)
                await node_client.create_snapshot(host, names.OPERATOR_PORT, through_id)
                return "requested"
            case fx.AcknowledgeState() | fx.Propose() | fx.Withdraw():
                return await self._sign(effect, network, observation, status)
            case fx.AnswerDecision(decision, uid, state, message, at):
                answer = CCFRecoveryDecisionStatus.of(state, message, at)
                body = answer.model_dump(mode="json", by_alias=True, exclude_none=True)
                return str(await gateway.answer_decision(namespace, decision, uid, body))
            case fx.RemoveFinalizer():
                return str(await gateway.remove_network_finalizer(namespace, network.name, network.uid))
            case fx.PublishEvent():
                return await self._publish(effect, raw)
            case _:
                assert_never(effect)

    async def _create_node(
        self, observation: Observation, network: NetworkRef, status: NetworkStatus, node: str
    ) -> str:
        """Create a node's missing objects.

        Raises SpecMismatch if an existing one was rendered differently, for example by another release. The next
        reconcile then replaces the node, unless it may have started (`domain.nodes.outdated_pods`).
        """
        if is_recovering_adopted(status):  # Another network may have started from this ledger since the adoption.
            service = status.service
            origin = LedgerOrigin({*(service.adopted_from or ())}, service.public_key or "", service.first_key)
            await checks.check_no_second_service(self.gateway, self.namespaces, observation, origin)
        token = secrets.token_urlsafe()
        wanted = order(self.platform, network, observation.spec, status, observation.inputs, node, token)
        if wanted.record.command is not Command.START:  # No sidecar may block a recovery or the repair of a service.
            wanted = replace(wanted, spec=without_refused_sidecars(observation, wanted.spec))
        config_map, pod = node_objects(wanted)
        if (existing := observation.pods.get(pod["metadata"]["name"])) is not None:
            if existing.uid == wanted.record.pod_uid and existing.ccf.running and wanted.record.node_id is not None:
                # CCF has read its files and never restarts in this pod. Only the backfill pod needs the ConfigMap.
                return await self.objects.create(config_map)
            await checks.check_config_digest(self.gateway, network.namespace, existing.name, config_map)
        outcome = await self.objects.create_all(*filter(None, [policy_copy(wanted)]), config_map)
        create_pod = partial(create_if_allowed, self.gateway, observation.allowed_secrets, self.objects.create)
        return await create_node_pod(self.gateway, create_pod, pod, wanted) or outcome

    def _history_sender(
        self, observation: Observation, network: NetworkRef, status: NetworkStatus, effect: fx.SendHistory
    ) -> dict[str, Any]:
        """Return the manifest of the pod that sends a joiner the ledger files that its volume lacks.

        Raises NotRenderable if the joiner, the source node or the receiving pod no longer exists, or that pod has no IP
        address.
        """
        joiner, source = status.node(effect.node), status.node(effect.source)
        pod = observation.pods.get(effect.receiver)
        if joiner is None or source is None or pod is None or pod.ip is None:
            raise NotRenderable(f"Pod {effect.receiver} or node {effect.source} no longer exists.")
        image = joiner.stage_image or self.platform.stage_image
        return helper_pods.history_sender_pod(observation.spec, network, image, joiner, pod.name, pod.ip, source)

    def _scrubber(
        self, observation: Observation, network: NetworkRef, status: NetworkStatus, effect: fx.ScrubVolume
    ) -> dict[str, Any]:
        record = _record_of(status, effect.node)
        volume = status.volume(record.volume)
        return helper_pods.scrubber_pod(
            observation.spec,
            network,
            self.platform.stage_image,  # The node's own stage image may be too old to scrub.
            record,
            whole=effect.whole,
            remove=effect.remove,
            peers=_snapshot_sources(observation, status, record),
            lineage=volume.lineage if volume is not None else (),
            prune=effect.prune,
            at_least=effect.at_least,
        )

    async def _publish(self, event: fx.PublishEvent, raw: Raw) -> str:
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
            self._published.add(event)  # The API server would refuse it again.
            raise
        self._published.add(event)
        return "created" if outcome == "created" else ""

    async def _label_restored_volume(
        self, observation: Observation, network: NetworkRef, volume: str, annotation: str
    ) -> str:
        known = read_annotation(annotation)
        if known is None or known.service_key is None:
            raise NotRenderable(f"The operator does not know which service wrote the ledger on volume {volume}.")
        origin = LedgerOrigin({known.network_uid}, known.service_key, known.first_service_key)
        await checks.check_no_second_service(self.gateway, self.namespaces, observation, origin)
        existing = await self.gateway.get_claim(network.namespace, volume)
        checks.check_restore_source(network, existing, restored_claim(observation.spec, network, volume))
        if existing is None:
            return ""
        wanted = observation.spec.restore
        if known.backup is not None and wanted is not None and (source := wanted.source.volume_snapshot) is not None:
            # The restorer pod sees only the content of the VolumeSnapshot.
            snapshot = await self.gateway.get_volume_snapshot(network.namespace, source.name)
            known.backup.name = source.name
            known.backup.created_at = volume_snapshot_view(snapshot).taken_at if snapshot is not None else None
        known.claim_uid = existing["metadata"]["uid"]
        annotation = write_annotation(known)
        metadata = {
            "labels": {labels.NETWORK: network.name},
            "annotations": {labels.VOLUME_ANNOTATION: annotation},
            "resourceVersion": existing["metadata"]["resourceVersion"],  # A late write must not undo `HideVolume`.
        }
        return str(await self.gateway.mark_claim(network.namespace, volume, existing["metadata"]["uid"], metadata))

    async def _unlabel_restored_volume(self, observation: Observation, volume: str, uid: str) -> str:
        metadata: dict[str, Any] = {"labels": {labels.NETWORK: None}, "annotations": {labels.VOLUME_ANNOTATION: None}}
        # Require the observed version, because the PVC may hold the right backup by now.
        if (observed := observation.claims.get(volume)) is not None and observed.version is not None:
            metadata["resourceVersion"] = observed.version
        return str(await self.gateway.mark_claim(observation.namespace, volume, uid, metadata))

    def _network_policy(
        self, observation: Observation, network: NetworkRef, peers_use_operator_interface: bool
    ) -> dict[str, Any]:
        return network_policy(
            network,
            self.platform.operator_pods or OperatorPods("", {}),
            observation.spec.network_policy.clients,
            peers_use_operator_interface=peers_use_operator_interface,
            members=observation.spec.network_policy.members,
            extra_ports=observation.spec.extra_ports,
            has_archive=observation.archive is not None,
        )

    async def _sign(
        self, message: fx.SignAsMember, network: NetworkRef, observation: Observation, status: NetworkStatus
    ) -> str:
        host, node_id = _address_and_id(observation, status, message.through, NotSigned)
        wanted, certificate = observation.spec.governance.operator_member, status.service.certificate
        if wanted is None or certificate is None:
            raise NotSigned("The operator cannot sign, because it has no operator member or no service certificate.")
        confirm = checks.safe_to_sign(self.gateway, network, status, observation.now)
        recipient = Recipient(host, node_id, certificate)
        return await self.member.sign(message, network.namespace, wanted.secret_ref.name, recipient, confirm)


def _address_and_id(
    observation: Observation, status: NetworkStatus, node: str, refused: type[Exception]
) -> tuple[str, str]:
    """Return a node's IP address, and the node ID that its TLS certificate must match.

    Raises the exception type `refused` if either is unknown.
    """
    record, pod = status.node(node), observation.pods.get(node)
    if record is None or record.node_id is None or pod is None or pod.ip is None:
        raise refused(f"The operator cannot reach node {node}, because its IP address or node ID is unknown.")
    return pod.ip, record.node_id


def _last_node_on(status: NetworkStatus, volume: str) -> str:
    return next((record.name for record in reversed(status.nodes) if record.volume == volume), "")


def _snapshot_sources(observation: Observation, status: NetworkStatus, node: NodeRecord) -> list[str]:
    """Return the `host:port` addresses at which the other serving nodes offer their snapshots."""
    serving = ((it, observation.pods.get(it.name)) for it in status.nodes if it.serving and it is not node)
    return [
        names.authority(pod.ip, it.join_port or names.OPERATOR_PORT)
        for it, pod in serving
        if pod is not None and pod.ip is not None
    ]


def _extended(service: dict[str, Any], observation: Observation) -> dict[str, Any]:
    return with_additions(service, observation.spec, ignore_readiness=services_ignore_readiness(observation))


def _is_released(pod: PodView | None, uid: str) -> bool:
    return pod is not None and pod.uid == uid and pod.deleting and labels.POD_FINALIZER not in pod.finalizers


def _record_of(status: NetworkStatus, node: str) -> NodeRecord:
    """Return the record of a node. Raises NotRenderable if there is none."""
    if (record := status.node(node)) is None:
        raise NotRenderable(f"Node {node} no longer exists.")
    return record
