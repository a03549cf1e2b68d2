"""Simulates a network's history: reconciles, faults, and client and member actions, with invariant checks."""

import json
import re
from collections.abc import Callable
from dataclasses import replace
from datetime import UTC, datetime, timedelta

from ccf_operator.api.attempt_status import Attempt, AttemptPhase
from ccf_operator.api.decision import Action, CCFRecoveryDecisionSpec
from ccf_operator.api.endpoint_patterns import pattern_problems
from ccf_operator.api.node_status import PodState, UnresponsiveCause
from ccf_operator.api.pod_settings import Pods
from ccf_operator.api.reasons import Reason
from ccf_operator.api.required_action import ActionKind
from ccf_operator.api.rollout_status import RolloutPhase
from ccf_operator.api.status import NetworkStatus, Phase
from ccf_operator.ccf.governance.actions import remove_node, since_yesterday, transition_node_to_trusted
from ccf_operator.ccf.node_responses import ConnectionFailure, NodeAnswers
from ccf_operator.controller.execute.refused_effects import RefusedEffects, dependencies, refusal
from ccf_operator.controller.observe.node_poller import NODE_POLL_TIMEOUT
from ccf_operator.controller.observe.observer import LONGEST_GAP
from ccf_operator.domain import effects as fx
from ccf_operator.domain.decide import Plan, decide
from ccf_operator.domain.governance.endpoint import service_for_members
from ccf_operator.domain.governance.members import governance_target
from ccf_operator.domain.nodes.machines import with_machines
from ccf_operator.domain.nodes.termination import may_be_running, may_have_run_unseen
from ccf_operator.domain.observation import (
    ContainerView,
    DecisionView,
    MemberFiles,
    Observation,
    OperatorView,
    PolicyInputs,
    SpecReferences,
    VolumeSnapshotView,
)
from ccf_operator.domain.recovery.ranking import best_candidate
from ccf_operator.domain.refused_secrets import refused_for_ccf
from ccf_operator.domain.service_identity import IdentityView
from ccf_operator.domain.spec_digests import spec_of_node
from ccf_operator.kube.errors import Forbidden, KubeError
from ccf_operator.model import labels, names
from ccf_operator.model.allowed_secrets import ALL_SECRETS
from model.admission import Admission
from model.ccf_model import (
    OPEN,
    OPENING,
    RECOVERING,
    WAITING,
    Ccf,
    Entry,
    Process,
    digest,
    last_tx_id,
    status_of,
)
from model.checks import member_endpoint
from model.checks.invariants import Invariants
from model.checks.one_account import assert_screens_agree
from model.checks.status_invariants import (
    assert_advice_changes_the_spec,
    assert_pending_pods_are_reported,
    assert_refusals_are_reported,
    assert_status_is_actionable,
)
from model.consortium import ALICE, Consortium
from model.joiner_logs import JoinerLogs
from model.kubernetes_model import IMAGE, IMAGES, PULLED, Kubernetes, Pod, Violation, requested_memory
from model.releases import DEFAULT_VERSION, LONE_VERSION, RELEASES
from model.signs_of_life import Rechecks, SignsOfLife, stop_and_name_as_advised
from model.stall_logs import StallLogs
from simulator.versions import Behaviour
from support.required_actions import node_ids_to_remove, nodes_to_trust
from support.specs.effective import effective_spec

NO_RESPONSE = NodeAnswers(silence=ConnectionFailure(UnresponsiveCause.TIMED_OUT, "connection timed out"))
HOST_DATA = digest("policy")
INPUTS = SpecReferences(
    constitution=(("actions.js", "//"),),
    members=(MemberFiles("alice", "PEM", "PEM", None, None),),
    policy=PolicyInputs(texts={HOST_DATA: "policy"}),
)


class History:
    """One network on one cluster. Its methods are the possible events, and `check` is called after each event."""

    inputs = INPUTS

    ccf_version = DEFAULT_VERSION
    """The CCF version of a network with several nodes, unless its spec names one."""

    def __init__(self, nodes: int = 3, machines: int = 5, **spec: object) -> None:
        self.volume_snapshots: dict[str, VolumeSnapshotView] = {}
        self.snapshots_become_ready = True
        self.spec = effective_spec(
            {
                "nodes": nodes,
                "image": IMAGE,
                "ccfVersion": self.ccf_version if nodes > 1 else LONE_VERSION,
                "members": [
                    {"name": "alice", "certificate": {"value": "PEM"}, "encryptionPublicKey": {"value": "PEM"}}
                ],
                "constitution": {"configMapRef": {"name": "constitution"}},
                **spec,
            }
        )
        self.now = datetime(2026, 1, 1, tzinfo=UTC)
        self.generation = 1
        self.deleting = False
        self.gone = False
        self.ccf = Ccf()
        self.ccf.version = self.spec.ccf_version or DEFAULT_VERSION
        self.cluster = Kubernetes(self.ccf, machines)
        self.consortium = Consortium()
        self.lists_nodes = True
        """Whether requests for the node table succeed."""
        self.has_steady_writes = False
        """Whether a client writes whenever time passes, and during each poll of the primary."""
        self.steady_writes = 0
        """The number of entries that this client has added."""
        self.status = NetworkStatus()
        self.committed: dict[int, Entry] = {}
        """The entries that clients saw committed, by seqno."""
        self.committed_at: dict[Entry, datetime] = {}
        """When clients first saw each entry committed."""
        self.decisions: list[DecisionView] = []
        """The recovery decisions. Each names the token that it applies to."""
        self.tokens: list[str] = []
        """The tokens that the status has shown."""
        self.given_up: set[str | None] = set()
        """Keys of the services whose nodes an administrator chose to stop."""
        self.late: list[tuple[fx.Effect, NetworkStatus]] = []
        """Effects of an operator that crashed after it wrote the status and before it applied them."""
        self._annotation_before: dict[fx.Effect, str | None] = {}
        self.decided: set[fx.PublishEvent] = set()
        """Events that must be published, because the status of their plan was written."""
        self.published: set[fx.PublishEvent] = set()
        """Events that were published."""
        self.crashes_after: int | None = None
        """The operator crashes and restarts once, after this many more effects that change the cluster."""
        self.delays_pending_effects = False
        """Whether a crashed operator's pending effects apply during the next reconcile. Otherwise they are lost."""
        self.asked = 0
        """The number of plans computed so far."""
        self.lost_claims: set[tuple[str, str]] = set()
        """The names and UIDs of the PVCs that an administrator deleted."""
        self.of_two = Action.APPROVE
        """The decision if there are two services: Approve keeps the recovered service, and Abort keeps the other."""
        self.cut_off_since: datetime | None = None
        """When the operator lost its connection to all nodes of all networks."""
        self.asked_at: dict[str, datetime] = {}
        """The start time of each pending request, by node."""
        self.timed_out_nodes: set[str] = set()
        """Nodes whose last request timed out."""
        self.refused: frozenset[type[fx.Effect]] = frozenset()
        """Kinds of effects that the API server refuses."""
        self.refusals = RefusedEffects(self._seconds)
        self.admission = Admission()
        self.allowed_secrets = ALL_SECRETS
        self.least_trusted = 0
        """The number of trusted nodes that the PodDisruptionBudget requires."""
        self.statuses: list[NetworkStatus] = []
        """Every status written since the status was last lost, oldest first."""
        self.invariants = Invariants()
        self.rechecks = Rechecks()
        self.joiner_logs = JoinerLogs()
        self.stall_logs = StallLogs()
        self.signs_of_life = SignsOfLife()
        self.watched_since: datetime | None = None
        self._observed_at = self.now

    # The operator

    def _seconds(self) -> float:
        return self.now.timestamp()

    def watch(self) -> None:
        """Tell the operator since when it has watched without a gap. Otherwise, it must always assume a gap."""
        self.watched_since = self._observed_at = self.now

    def _updated_watch(self) -> datetime | None:
        if self.watched_since is not None and self.now - self._observed_at > LONGEST_GAP:
            self.watched_since = self.now
        self._observed_at = self.now
        return self.watched_since

    def observe(self, between: Callable[[], object] = lambda: None) -> Observation:
        """Return an observation. `between` runs after the cluster is read and before the nodes are polled."""
        for pod in self.cluster.pods.values():
            if pod.deleting and pod.grace_ends_at is None:
                pod.grace_ends_at = self.now + timedelta(seconds=pod.grace_seconds)
        pods, claims, machines = self.cluster.pod_views(), self.cluster.claim_views(), self.cluster.machine_views()
        running = [pod for pod in self.cluster.pods.values() if self._is_polled(pod)]
        between()
        observation = Observation(
            now=self.now,
            namespace="default",
            name="bank",
            uid=self.cluster.network_uid,
            generation=self.generation,
            deleting=self.deleting,
            spec=self.spec,
            status=self.status,
            inputs=self.inputs,
            allowed_secrets=self.allowed_secrets,
            pods=pods,
            claims=claims,
            config_maps=frozenset(self.cluster.config_maps),
            identity=self.cluster.identity,
            probes=self.cluster.probes.outputs(),
            events=self.cluster.event_views(self.now),
            default_classes=self.cluster.default_classes(),
            fixed_size_claims=self.cluster.storage.fixed_size(claim.uid for claim in self.cluster.claims.values()),
            machines=None,
            volume_snapshots=dict(self.volume_snapshots),
            persistent_volumes=self.cluster.volume_views(),
            namespace_terminating=self.cluster.namespace_terminating,
            decisions=tuple(self.decisions),
            published=frozenset(self.published),
            refusals=self.refusals.standing,
            are_writes_slow=self.admission.are_writes_slow(self.now),
            answers={
                pod.name: self._answers(pod, pod.process)
                for pod in running
                if pod.process is not None and (pod.process.alive or not self._reachable(pod))
            },
            responding_without_pod=self.rechecks.latest(self, pods),
            watched_since=self._updated_watch(),
            syncs=self.cluster.sync_reports(self.now),
            operator=OperatorView(pods=len(running), networks=2, unreached_since=self.cut_off_since),
        )
        logs = self.joiner_logs.latest(self.cluster, observation)
        stall_logs = self.stall_logs.latest(self.cluster, observation)
        observation = replace(observation, probes={**observation.probes, **logs}, stall_logs=stall_logs)
        return self._with_governance(with_machines(observation, machines))

    def _with_governance(self, observation: Observation) -> Observation:
        """Read the members and the proposals from the node that the real observer queries, if there is one."""
        target = governance_target(observation)
        pod = self.cluster.pods.get(target.name) if target is not None else None
        if pod is None or pod.process is None or not self.responds_to_operator(pod):
            return observation
        return replace(observation, governance=self.consortium.said(pod.process))

    def _is_polled(self, pod: Pod) -> bool:
        """Return whether the operator polls a pod. It polls a rejected pod only if it knows the node's ID."""
        record = self.status.node(pod.name)
        known = pod.rejected is not None and record is not None and record.node_id is not None
        return pod.seen.running or (known and pod.seen.terminated is None)

    def cut_operator_off(self) -> None:
        """Disconnect the operator from all nodes, as a NetworkPolicy or a failed pod network on its host would.

        The connections of nodes, clients, kubelets and the API server are otherwise unaffected.
        """
        self.cut_off_since = self.cut_off_since or self.now

    def _answers(self, pod: Pod, process: Process) -> NodeAnswers:
        if self.cut_off_since is not None or not self._reachable(pod):
            return NO_RESPONSE
        record = self.status.node(pod.name)
        known = record.node_id if record is not None else None
        if known is not None and (pod.impostor or known != process.node_id):
            found = "12345678" if pod.impostor else process.node_id[:8]
            return NodeAnswers(impostor=True, problem=f"expected node {known[:8]}, found node {found}")
        answers = self._slow_poll_result(process) or self.ccf.answers(process)
        if self.has_steady_writes and answers.commit is not None and process is self.leader():
            # A poll reads /node/commit after the signature in /node/state and the acknowledgements in /node/consensus.
            self._write_steadily()
            answers = replace(answers, commit=last_tx_id(process.log[: process.commit]))
        if not self.lists_nodes:
            answers = replace(answers, nodes=())
        is_read = answers.network is not None and (record is None or record.platform is None)
        return replace(answers, platform=pod.platform) if is_read else answers

    def _slow_poll_result(self, process: Process) -> NodeAnswers | None:
        """Return the result that `controller.observe.node_poller` gives for a slow node, or None if it responds."""
        name = process.pod
        asked = self.asked_at.setdefault(name, self.now)
        waited, delay = (self.now - asked).total_seconds(), self._response_delay(process)
        if waited < min(delay, NODE_POLL_TIMEOUT):
            return NodeAnswers(problem="it has been asked", awaited=name not in self.timed_out_nodes)
        del self.asked_at[name]
        if delay < NODE_POLL_TIMEOUT:
            self.timed_out_nodes.discard(name)
            return None
        self.timed_out_nodes.add(name)
        return NodeAnswers(
            problem="timed out", silence=ConnectionFailure(UnresponsiveCause.NO_REPLY, "connected, then nothing")
        )

    def _response_delay(self, process: Process) -> float:
        return process.answers_after

    def responds_to_operator(self, pod: Pod) -> bool:
        """Whether a pod's own node answers the operator."""
        return self.cluster.pods.get(pod.name) is pod and self._is_polled(pod) and self.can_answer(pod)

    def can_answer(self, pod: Pod) -> bool:
        """Whether a node would answer the operator at its address, even if its pod is gone."""
        process = pod.process
        observed = process is not None and process.runs and not process.mute and not process.answers_after
        return observed and not pod.impostor and self._reachable(pod) and self.cut_off_since is None

    def _reachable(self, pod: Pod) -> bool:
        return pod.machine is not None and self.cluster.machines[pod.machine].on

    def reconcile(
        self,
        *,
        stop_after: int | None = None,
        lost_update: bool = False,
        between: Callable[[], object] = lambda: None,
    ) -> Plan:
        """Run one reconcile.

        The operator crashes after `stop_after` effects. With `lost_update`, its status write has a conflict. `between`
        runs during the observation.
        """
        self.admission.apply_changes(self.asked)
        observation = self.observe(between)
        plan = decide(observation)
        if plan.wording_errors:
            raise plan.wording_errors[0]
        assert_status_is_actionable(plan.status)
        assert_advice_changes_the_spec(observation.spec, plan.status)
        assert_screens_agree(observation.spec, plan.status, observation.uid, self.now)
        assert_refusals_are_reported(observation, plan.status)
        assert_pending_pods_are_reported(observation, plan.status)
        self.asked += 1
        if not lost_update:
            if plan.status != self.status:
                self.statuses.append(plan.status)
            self.status = _as_persisted(plan.status) if self.asked % 8 == 0 else plan.status
            self.invariants.check_written(self)
            self.signs_of_life.check(self, observation)
            self.decided |= {effect for effect in plan.effects if isinstance(effect, fx.PublishEvent)}
            observed_annotations = self._volume_annotations()
            left_behind = [(effect, self.status) for effect in self._do(plan, observation, stop_after)]
            is_refused = any(isinstance(one.effect, fx.SetServiceLabel) for one in self.refusals.standing)
            is_unfinished = left_behind or is_refused or self.admission.is_delaying
            if not (is_unfinished or self.deleting or self.status.outdated is not None):
                member_endpoint.check_up_to_date(self)
            if self.delays_pending_effects:
                self.apply_delayed_effects()
            self.late += left_behind
            for effect, _ in left_behind:
                if isinstance(effect, fx.AnnotateClaim):
                    self._annotation_before[effect] = observed_annotations.get(effect.volume)
        self.pass_time(min(plan.wake_after, 2.0))
        return plan

    def _do(self, plan: Plan, observation: Observation, stop_after: int | None) -> list[fx.Effect]:
        """Apply a plan's effects until the operator crashes, and return the remaining effects."""
        self.refusals.keep(plan.effects)
        if stop_after is None and self.crashes_after is not None:
            traces = [number for number, effect in enumerate(plan.effects) if self._changes_model(effect)]
            stop_after = traces[self.crashes_after] if self.crashes_after < len(traces) else len(plan.effects)
            left = self.crashes_after - len(traces)
            self.crashes_after = left if left >= 0 else None
        if self.admission.is_delaying:
            self.admission.submit(self, plan.effects[:stop_after], observation)
        else:
            for effect in plan.effects[:stop_after]:
                self.try_effect(effect, observation)
        if stop_after is None:
            return []
        self.admission.abandon_writes()
        self.refusals = RefusedEffects(self._seconds)  # A restarted operator has no record of earlier refusals.
        return list(plan.effects[stop_after:])

    def _changes_model(self, effect: fx.Effect) -> bool:
        """Return whether an effect changes the model, so that crashes before and after it differ."""
        if isinstance(effect, fx.ApplyIdentity):
            return self.cluster.identity != _identity_of(self.status)
        return not isinstance(effect, fx.ApplyServices | _APPLIED)

    def try_effect(self, effect: fx.Effect, observation: Observation) -> None:
        """Apply an effect, unless it is in backoff or the API server refuses it."""
        if not self.refusals.is_due(effect, dependencies(effect, observation)):
            return
        is_refused = type(effect) in self.refused
        if isinstance(effect, fx.CreateNode):
            record = self.status.node(effect.node)
            assert record is not None, "a node is created only when it is on record"
            planned = spec_of_node(observation.spec, observation.inputs, record, self.status.current_revision)
            assert planned is not None, f"{effect.node} cannot be made any more"
            is_refused |= bool(refused_for_ccf(observation, planned))
        error = Forbidden("a policy says no", status=403) if is_refused else self.admission.error_for(self, effect)
        if error is None and isinstance(effect, fx.ExpandClaim):
            error = self.cluster.storage.refusal_of_expansion()
        if error is None:
            self.carry_out(effect, self.status)
        self.record_result(effect, error, observation)

    def record_result(self, effect: fx.Effect, error: KubeError | None, observation: Observation) -> None:
        if error is None:
            self.refusals.done(effect)
        else:
            no = refusal(effect, error, observation, passing=False)
            self.refusals.refuse(no, dependencies(effect, observation), urgent=self.status.attempt is not None)

    def apply_delayed_effects(self) -> None:
        """Apply the pending effects of a crashed operator, where Kubernetes accepts them."""
        late, self.late = self.late, []
        for effect, status in late:
            if not self._conflicts(effect):
                self.carry_out(effect, status)
        self.check()

    def _conflicts(self, effect: fx.Effect) -> bool:
        """The executor annotates a PVC only at the resourceVersion that it has observed."""
        if not isinstance(effect, fx.AnnotateClaim) or effect not in self._annotation_before:
            return False
        return self._annotation_before[effect] != self._volume_annotations().get(effect.volume)

    def _volume_annotations(self) -> dict[str, str | None]:
        return {name: claim.annotations.get(labels.VOLUME_ANNOTATION) for name, claim in self.cluster.claims.items()}

    def carry_out(self, effect: fx.Effect, status: NetworkStatus) -> None:
        if isinstance(effect, fx.ReleasePod | fx.DeletePod) and self.cluster.would_destroy_volume(effect.pod):
            if isinstance(effect, fx.ReleasePod) and status is not self.status:
                return  # The executor rereads the PVC before it releases a pod.
            if isinstance(effect, fx.ReleasePod) or effect.pod in self.cluster.scanners:
                raise Violation(f"{effect.pod} is let go, and the ledger that it holds goes along")
        match effect:
            case fx.CreateClaim(volume):
                self.cluster.create_claim(volume, self.spec.storage.storage_class_name, self.spec.storage.size)
            case fx.ExpandClaim(volume, _, size):
                self.cluster.storage.request(volume, size, self.now)
            case fx.RecreateClaim(volume, persistent_volume):
                self.cluster.reclaim(volume, persistent_volume)
            case fx.ApplyIdentity(instead_of):
                self._publish_identity(instead_of, status)
            case fx.AnnotateClaim(volume, uid, annotation):
                self.invariants.volume_annotations_never_regress(self, volume, annotation, status)
                self.cluster.annotate_claim(volume, uid, annotation)
            case fx.RememberArchive(volume, uid, annotation):
                self.cluster.annotate_claim(volume, uid, annotation, labels.ARCHIVE_ANNOTATION)
            case fx.CreateVolumeSnapshot(name):
                self.volume_snapshots.setdefault(
                    name, VolumeSnapshotView(name, name, ready=self.snapshots_become_ready)
                )
            case fx.ScanVolume(volume, claim_uid):
                self.cluster.scan(volume, claim_uid, self.now)
            case fx.ProbeImage(name):
                self.cluster.probes.create(name, self.spec.image, self.cluster.network_uid, self.now)
            case fx.ScrubVolume(node):
                record = status.node(node)
                assert record is not None, "a volume is scrubbed beside a node on record"
                self.cluster.scrub(names.scrubber(node), record.volume, self.now)
            case fx.CheckWrites(node, tx_id):
                record = status.node(node)
                assert record is not None, "only the writes of a recorded node are checked"
                self.cluster.check_writes(record, tx_id, self.now)
            case fx.CompareLedger(node):
                record = status.node(node)
                assert record is not None, "a ledger is compared beside a node on record"
                self.cluster.compare(names.comparer(node), record.volume, self.now)
            case fx.ScrubSpareVolume(volume, generation):
                assert not any(it.volume == volume and it.ended is None for it in status.nodes), "no node runs on it"
                self.cluster.scrub(names.spare_scrubber(volume, generation), volume, self.now)
            case fx.CreateNode(node):
                record = status.node(node)
                image = record.image if record is not None and record.image is not None else self.spec.image
                is_new = node not in self.cluster.pods
                admitted = self.admission.admitted_specs.pop(node, None)
                is_late = status is not self.status
                self.cluster.create_node(node, status, self.now, image, is_late=is_late, admitted_spec=admitted)
                pod = self.cluster.pods.get(node) if is_new else None
                if pod:
                    self.admission.record_creation(pod.uid)
                if pod and (planned := spec_of_node(self.spec, INPUTS, pod.record, status.current_revision)):
                    pod.runtime_class = planned.pods.runtime_class_name
                    pod.memory = requested_memory(planned)
                    pod.sidecars = {sidecar.name: ContainerView() for sidecar in planned.pods.sidecars}
            case fx.UngatePod(name, uid):
                self.cluster.ungate(name, uid)
            case fx.DeletePod(name, uid, grace_seconds):
                self.invariants.rule_2_needed_nodes_are_not_stopped(self, name, uid, status)
                self.invariants.record_stop_by_operator(self, name, uid, status)
                self.cluster.delete_pod(name, uid, grace_seconds)
            case fx.ReleasePod(name, uid):
                self.invariants.rule_2_running_pods_are_not_released(self, name, uid, status)
                self.cluster.release_pod(name, uid)
            case fx.DeleteConfigMap(name):
                self.cluster.config_maps.discard(name)
            case fx.HoldPod(name, uid):
                self.cluster.hold_pod(name, uid)
            case fx.LabelPod(name, uid, changes):
                self.cluster.label(name, uid, changes)
            case fx.SetServiceLabel(name, uid, key):
                if key in (None, service_for_members(self.status)):  # The executor rereads the status before it adds.
                    self.cluster.label(name, uid, ((effect.label, "true" if key else None),))
            case fx.AnnotatePod(name, uid, changes):
                self.cluster.annotate_pod(name, uid, changes)
            case fx.DeleteRetiredNode(_, node_id):
                if self.cut_off_since is None:
                    self.ccf.rows_gone.add(node_id)
            case fx.AnswerDecision(_, uid, state, message):
                self.decisions = [
                    replace(d, state=state.value, message=message) if d.uid == uid else d for d in self.decisions
                ]
            case fx.ApplyTrustedBudget(least):
                self.least_trusted = least
            case fx.PublishEvent():
                self.published.add(effect)
            case fx.RemoveFinalizer():
                self.gone = True
            case _:
                pass

    def _publish_identity(self, instead_of: IdentityView | None, status: NetworkStatus) -> None:
        reported = self.cluster.identity
        wanted = _identity_of(status)
        # A late request has no effect: the apply has a resource version, and the executor rereads the status.
        if status.service == self.status.service and (reported in (None, instead_of, wanted) or status is self.status):
            self.invariants.published_identity_is_never_older(reported, wanted, status)
            self.cluster.identity = wanted

    def pass_time(self, seconds: float) -> None:
        self.now += timedelta(seconds=seconds)
        self.admission.land_writes(self)
        had_claims = bool(self.cluster.claims)
        self.cluster.tick(self.now)
        if had_claims:
            self._record_last_claim()
        self.ccf.tick(seconds)
        if self.has_steady_writes:
            self._write_steadily()
        self.check()

    def settle(self, passes: int = 80) -> None:
        """Reconcile until the status and the cluster stop changing."""
        before = None
        for _ in range(passes):
            self.reconcile()
            after = (self.status, self.cluster.outline())
            if after == before and not self.admission.writes:
                return
            before = after

    # Node lookup

    def processes(self, *, running: bool = True) -> list[Pod]:
        return [p for p in self.cluster.pods.values() if p.process is not None and p.process.alive is running]

    def process(self, name: str) -> Process:
        found = self.cluster.pods[name].process
        assert found is not None
        return found

    def leader(self) -> Process | None:
        """Return the primary of the service that the status records."""
        return self.ccf.leader(self.status.service.public_key)

    def recovering_leader(self) -> Process | None:
        attempt = self.status.attempt
        winner = attempt.winner if attempt is not None else None
        return self.ccf.leader(winner.public_key) if winner is not None else None

    # Clients and members

    def write(self, *, to: list[str] | None = None) -> None:
        """Send a client transaction to the primary of an open service, and record the committed entries."""
        leader = self.leader()
        if leader is None or status_of(leader.log) != OPEN:
            leader = self.recovering_leader()
        if leader is None or status_of(leader.log[: leader.commit]) != OPEN or leader.is_overloaded:
            return
        followers = None if to is None else [self.process(n) for n in to if n in self.cluster.pods]
        self.ccf.write(leader, followers)
        self.record_committed(leader)
        self.check()

    def _write_steadily(self) -> None:
        before = self.ccf.written
        self.write()
        self.steady_writes += self.ccf.written - before

    def rekey(self, *, races: bool = True) -> None:
        """Rekey an open service while a client writes. The plugin refuses that on a sole node with several workers."""
        leader = self.leader()
        if leader is None or status_of(leader.log[: leader.commit]) != OPEN:
            return
        if leader.has_one_worker or all(len(nodes) > 1 for _, nodes in leader.active()):
            self.ccf.rekey(leader, races=races)
            self.record_committed(leader)

    def append_uncommitted(self, name: str, count: int) -> None:
        """Append writes that can never commit, as a partitioned primary does until it steps down."""
        process = self.process(name)
        if process.leads and process.runs:
            for _ in range(count):
                process.append(Entry(process.view, f"in vain {name} {len(process.log)}"))

    def record_committed(self, leader: Process) -> None:
        """Record the entries that the clients of an open service see committed."""
        if status_of(leader.log[: leader.commit]) != OPEN or self.invariants.is_abandoned_with_approval(leader):
            return
        for seqno, entry in enumerate(leader.log[: leader.commit], 1):
            known = self.committed.setdefault(seqno, entry)
            self.committed_at.setdefault(entry, self.now)
            if known != entry and not self.invariants.may_have_two_services(self):
                raise Violation(f"{known.what} was committed at {seqno}; now {entry.what} is")

    def open(self) -> None:
        """The members open a new service."""
        leader = self.leader()
        if leader is not None and status_of(leader.log) == OPENING:
            self.ccf.change_status(leader, OPEN)
            self.ccf.spread(leader)

    def accept(self) -> None:
        """The members accept the recovered service in the status, even if the operator has not requested it."""
        leader = self.recovering_leader()
        if leader is not None and status_of(leader.log) == RECOVERING:
            self.ccf.change_status(leader, WAITING)
            self.ccf.spread(leader)

    def submit_shares(self, *, reading: int = 0, commit: bool = True) -> None:
        """The members submit their shares. Reading the private ledger takes `reading` ticks.

        If `commit` is False, the opening is not committed yet (CCF facts §8.8).
        """
        leader = self.recovering_leader()
        if leader is None or status_of(leader.log) != WAITING or leader.decrypted or leader.reading:
            return
        self.ccf.begin_reading(leader, reading)
        if reading:
            return
        for process in sorted(self.ccf.group(leader), key=lambda p: p.leads):
            self.ccf.end_of_reading(process)
        if commit and leader.alive:
            self.ccf.spread(leader)

    def trust_and_remove(self) -> None:
        """The members apply the node changes that the status requests, in one proposal. They withdraw any other."""
        if (nodes := self._requested_nodes()) is not None:
            self.consortium.open.clear()
            self.ccf.change_nodes(self.leader(), nodes)

    def propose_node_changes(self) -> None:
        """A member proposes the node changes that the status requests. The others have yet to vote."""
        if (nodes := self._requested_nodes()) is not None:
            leader, since = self.leader(), since_yesterday(self.now.timestamp())
            trust = (transition_node_to_trusted(node, since) for node in sorted(nodes - leader.nodes()))
            self.consortium.propose(leader, ALICE, (*map(remove_node, sorted(leader.nodes() - nodes)), *trust))

    def _requested_nodes(self) -> frozenset[str] | None:
        """Return the trusted nodes after the changes that the status requests, or None if the members make none."""
        leader = self.leader()
        if (
            leader is None
            or leader.is_overloaded
            or status_of(leader.log) != OPEN
            or not self.requires_action(ActionKind.TRUST_OR_REMOVE_NODES)
        ):
            return None
        status = self.status.model_dump(
            mode="json", by_alias=True, include={"required_action", "nodes", "configuration"}
        )
        asked = {record["nodeId"] for record in nodes_to_trust(status)}
        on_dead_hosts = [pod for pod in self.processes(running=False) if not self._reachable(pod)]
        pods = (*self.processes(), *on_dead_hosts)
        trusted = asked & {pod.process.node_id for pod in pods if pod.process and pod.process.registered}
        # For a node without a known pod, an administrator is asked, and the target is the node's ID.
        removed = {*node_ids_to_remove(status), *self.status.required_action.targets}
        nodes = (leader.nodes() | trusted) - removed
        return nodes if nodes != leader.nodes() else None  # Trusting a node again changes nothing.

    # Administrator decisions

    def decide(self, action: Action, *, token: str | None = None, **fields: object) -> None:
        """Create a decision for the current token, or for the given `token`."""
        shown = self.shown_token()
        if (token := token or shown) is None:
            return
        number = len(self.decisions)
        spec = CCFRecoveryDecisionSpec(network="bank", token=token, action=action, **fields)
        self.decisions.append(DecisionView(f"decision-{number}", f"uid-decision-{number}", self.now, spec))

    def requires_action(self, kind: ActionKind) -> bool:
        """Whether the status requires an action of this kind."""
        return self.status.required_action is not None and self.status.required_action.kind is kind

    def _can_only_abort(self) -> bool:
        """Whether the loss is in doubt, and no node needs attention before the attempt is aborted."""
        required = self.status.required_action
        if self.status.reason != Reason.LOSS_DOUBTED or required is None or required.decision is not Action.ABORT:
            return False
        for record in self.status.nodes:
            pod = self.cluster.pods.get(record.name)
            if record.ended is not None:
                if record.attempt is None and may_have_run_unseen(record.ended):
                    return False
            elif record.alive_evidence is not None or (record.attempt is None and pod and pod.rejected is not None):
                return False
        return True

    def shown_token(self) -> str | None:
        attempt, paused = self.status.attempt, self.status.paused
        token = (
            attempt.token if attempt is not None else paused.token if paused is not None else self.status.recovery_token
        )
        if token is not None and token not in self.tokens:
            self.tokens.append(token)
        return token

    def start_recovery(self) -> None:
        """Create a Start decision, which recovers the service even if its nodes must be stopped."""
        if self.status.recovery_token is not None:
            self.given_up.add(self.status.service.public_key)
            self.decide(Action.START, token=self.status.recovery_token)

    def make_requested_decision(self) -> None:
        """Make the decision that the status requests. Ignore the attempt and the pause of an outdated status."""
        attempt = self.status.attempt if self.status.outdated is None else None
        if attempt is not None and attempt.reason == Reason.TWO_SERVICES:
            self.decide(self.of_two)
        elif attempt is not None and attempt.phase is AttemptPhase.AWAITING_APPROVAL:
            self.decide(Action.APPROVE)
        elif attempt is not None and self._can_only_abort():
            self.decide(Action.ABORT)
        elif attempt is None and self.status.paused is not None and self.status.outdated is None:
            self.decide(Action.RESUME)
        elif (found := self.status.orphaned_volumes) is not None and any(volume.service for volume in found.volumes):
            counts = {volume.name: volume.recovery_count or 0 for volume in found.volumes}
            self.decide(
                Action.ADOPT, token=found.token, volume=max(found.to_choose_from, key=counts.__getitem__, default=None)
            )
        elif found is not None and found.token is not None and self.status.service.opened_at is None:
            self._give_up_all()
            self.decide(Action.IGNORE, token=found.token)
        elif self.status.recovery_token is not None and self.status.recovery_token in self.status.next_step:
            self.start_recovery()
        elif self.requires_action(ActionKind.RECREATE_NETWORK):
            self.delete_and_apply()

    def _give_up_all(self) -> None:
        self.committed.clear()
        self.invariants.start_over()

    def delete_and_apply(self) -> None:
        """The network is deleted by mistake, and applied again."""
        self.deleting = True
        for _ in range(60):
            self.reconcile()
            if self.gone:
                break
            if any(map(self.cluster.would_destroy_volume, self.cluster.scanners)):
                self.retain_volumes_as_advised()
                self.pass_time(1)
        else:
            raise Violation("a deleted network does not go")
        self.apply_with_new_uid()

    def apply_with_new_uid(self) -> None:
        """Replace the CCFNetwork with one that has no status. Kubernetes deletes the objects that the old one owned."""
        old = self.cluster.network_uid
        self.cluster.network_uid = digest(old)[:8] + old[8:]
        self.cluster.collect(old)
        self.status, self.deleting, self.gone = NetworkStatus(), False, False
        self.invariants.forget_status()
        self.signs_of_life.forget(self)
        self.decided.clear()

    # Faults

    def lose_status(self) -> None:
        """Erase the status. If no volume or node remains either, only clients can know of the earlier service."""
        self.statuses.clear()
        self._replace_status(NetworkStatus())
        if not (self.cluster.pods or self.cluster.config_maps):
            self._record_last_claim()

    def restore_older_status(self, age: int) -> None:
        """Restore the status from `age` writes ago."""
        if self.statuses and not self.deleting:
            self.restore_status(self.statuses[max(0, len(self.statuses) - 1 - age)])

    def restore_status(self, status: NetworkStatus) -> None:
        """Restore the given status."""
        self.cluster.forgetful = True
        self._replace_status(status)
        self._record_last_claim()

    def edit_status(self, **fields: object) -> None:
        self.cluster.forgetful = True
        self._replace_status(self.status.model_copy(update=fields, deep=True))
        self._record_last_claim()

    def _replace_status(self, status: NetworkStatus) -> None:
        self.status = _as_persisted(status)
        self.invariants.forget_status(self.status)
        self.signs_of_life.forget(self)
        self.decided.clear()

    def kill(self, name: str) -> None:
        self.cluster.kill(name)

    def hang_disk(self, name: str) -> str:
        """Hang the disk of a pod, and return the name of its PVC."""
        volume = self.cluster.pods[name].volume
        self.cluster.hang_disk(volume, self.now)
        return volume

    def delete_by_hand(self, name: str) -> None:
        self.cluster.delete_pod(name, self.cluster.pods[name].uid)

    def evict(self, name: str) -> bool:
        """Request a pod's eviction, as a drain does. Return whether the PodDisruptionBudgets allow it."""
        pod = self.cluster.pods[name]
        if pod.awaits_sidecar:
            self.delete_by_hand(name)
            return True
        in_recovery = (labels.Role.CANDIDATE.value, labels.Role.WINNER.value)
        if pod.labels.get(labels.ROLE) in in_recovery:
            return False
        trusted = [
            other
            for other in self.processes()
            if other.labels.get(labels.TRUSTED) == "true"
            and other.labels.get(labels.ROLE) not in in_recovery
            and not other.deleting
        ]
        available = [other for other in trusted if all(view.running for view in other.sidecars.values())]
        if pod in trusted and len(available) - (pod in available) < self.least_trusted:
            return False
        self.delete_by_hand(name)
        return True

    def lose_claim(self, name: str) -> None:
        """Delete a PVC unless a running pod uses it. After the last PVC, only the status records the service."""
        if not any(p.volume == name and p.process and p.process.alive for p in self.cluster.pods.values()):
            self.lost_claims.add((name, self.cluster.claims.pop(name).uid))
            self._record_last_claim()

    def lose_identity(self) -> None:
        """Delete the service identity ConfigMap."""
        self.cluster.identity = None
        self._record_last_claim()

    def _record_last_claim(self) -> None:
        """Forget the earlier service if its PVCs, status and identity ConfigMap are all gone."""
        if not self.cluster.claims and self.status.service.public_key is None and self.cluster.identity is None:
            self._give_up_all()

    def delete_claims(self, *names: str, retained: bool) -> None:
        """Delete PVCs, even if they are in use."""
        for name in names:
            self.cluster.begin_to_delete_claim(name, retained=retained)
            self.lost_claims.add((name, self.cluster.claims[name].uid))

    def replace_nodes_on_deleted_claims(self) -> None:
        """Run the command in the status that moves a node off a PVC that is being deleted."""
        advised = re.findall(r"kubectl ccf replace \S+ (\S+)", self.status.next_step)
        if self.status.deletion is not None and advised:
            self.roll_out(replace=advised)

    def retain_volumes_as_advised(self) -> None:
        """Run the commands in the status that retain PersistentVolumes and rebind them to their PVCs."""
        for text in re.findall(r"kubectl patch pv ([^-]\S*(?: [^-\s]\S*)*) (-p|--type json)", self.status.next_step):
            for volume in text[0].split():
                if text[1] == "-p":
                    self.cluster.retain(volume)
                else:
                    self.cluster.rebind(volume)

    def heal(self) -> None:
        """Repair every temporary fault, and stop the steady writes."""
        self.has_steady_writes = False
        self.cut_off_since = None
        self.refused = frozenset()
        self.admission.repair()
        self.allowed_secrets = ALL_SECRETS
        if any(pattern_problems(self.spec.extra_interfaces)):
            self.spec = self.spec.model_copy(update={"extra_interfaces": []})
            self.generation += 1
        if self.spec.image not in (*IMAGES, *RELEASES):
            self.correct_image()
        self.roll_out(paused=False)
        for machine in self.cluster.machines.values():
            machine.cut = machine.cordoned = False
            self.cluster.power_on(machine.name)
            self.cluster.readmit_host(machine.name)
        self.cluster.storage.repair()
        self.cluster.sticks.clear()
        self.cluster.sidecar_faults.clear()
        self.cluster.oom_container = None
        self.cluster.denies_candidates = False
        self.free_stuck()
        for pod in self.cluster.pods.values():
            pod.impostor, pod.sync_hangs_since = False, None
        for process in self.ccf.processes.values():
            process.frozen = process.mute = process.slow = False
            process.drops_incoming = process.drops_outgoing = process.rejects_entries = False
            process.has_too_many_uncommitted = process.has_write_backlog = False
            process.answers_after = process.lags_by = 0.0
            process.side = 0
            process.gets, process.never_arrives = 10**6, False
        self.ccf.next_joiners_get.clear()
        self.ccf.next_joiners_lag.clear()
        self.ccf.next_joiners_arrive.clear()
        for volume in self.cluster.claims:
            self.cluster.drain(volume)
            self.cluster.thaw_disk(volume)

    def correct_image(self, image: str = IMAGE) -> None:
        """Set the spec's image, which causes pods that have not started to be recreated."""
        if self.spec.image != image:
            self.spec = self.spec.model_copy(update={"image": image})
            self.generation += 1

    def roll_out(self, **fields: object) -> None:
        """Set these fields of `spec.rollout`."""
        rollout = self.spec.rollout.model_copy(update=fields)
        if rollout != self.spec.rollout:
            self.spec = self.spec.model_copy(update={"rollout": rollout})
            self.generation += 1

    def request_memory(self, quantity: str | None) -> None:
        """Set the memory request of the nodes, or restore the default."""
        resources = {"requests": {"memory": quantity}} if quantity else Pods().resources
        self.spec = self.spec.model_copy(update={"pods": self.spec.pods.model_copy(update={"resources": resources})})
        self.generation += 1

    def correct_memory_request_as_advised(self) -> None:
        """Remove a request that no host can satisfy, if the status advises correcting the spec."""
        is_too_large = all(requested_memory(self.spec) > host.memory for host in self.cluster.machines.values())
        if is_too_large and re.search(r"Correct the spec|correct spec\.pods", self.status.next_step):
            self.request_memory(None)

    def resume_rollout_as_advised(self) -> None:
        """Resume the rollout if the status advises it, as an administrator does after finding the cause."""
        if "kubectl ccf rollout resume" in self.status.next_step:
            self.roll_out(resumed_at=self.now.isoformat())

    def replace_nodes_with_exited_sidecars(self) -> None:
        """Follow the advice for the obstacle SidecarExited."""
        if exited := [found.object_name for found in self.status.obstacles if found.reason == "SidecarExited"]:
            self.roll_out(replace=exited)

    def free_stuck(self) -> None:
        """Unblock the stuck pods. A pod that lost its sandbox never starts again."""
        for pod in self.cluster.pods.values():
            if pod.stuck is not PodState.STAGED and not pod.never_started and pod.image in PULLED:
                pod.stuck = None

    def run_to_completion(self, rounds: int = 24, *, decides: bool = False) -> None:
        """Repair all faults and follow the status until the network is healthy or waits for a decision.

        With `decides`, the administrator also makes the requested decisions.
        """
        self.heal()
        for _ in range(rounds):
            self.settle()
            self.pass_time(130)
            self.open()
            self.accept()
            self.submit_shares()
            self.trust_and_remove()
            self.correct_memory_request_as_advised()
            self.resume_rollout_as_advised()
            self.replace_nodes_with_exited_sidecars()
            self.delete_pods_as_advised()
            self.retain_volumes_as_advised()
            self.replace_nodes_on_deleted_claims()
            stop_and_name_as_advised(self)
            self.confirm_terminations()
            if decides:
                self.make_requested_decision()
            if self.is_healthy():
                return
        self.settle()

    def delete_pods_as_advised(self) -> None:
        """Delete the pods that the status names, and remove finalizers as it advises from pods that have exited."""
        for name in " ".join(re.findall(r" delete pod (.+)", self.status.next_step)).split():
            if name in self.cluster.pods:
                self.delete_by_hand(name)
        for name in re.findall(r"patch pod (\S+) --type json", self.status.next_step):
            pod = self.cluster.pods.get(name)  # The previous command may have removed it.
            if pod is not None and (pod.process is None or not pod.process.alive):
                self.cluster.release_pod(name, pod.uid)

    def confirm_terminations(self) -> None:
        """Taint hosts as the status advises, to confirm terminations that the operator did not see.

        The hosts are healthy, so each taint is removed after the operator has observed it.
        """
        if "node.kubernetes.io/out-of-service" not in self.status.next_step:
            return
        for record in self.status.nodes:
            runs = any(p.pod == record.name and p.alive for p in self.ccf.processes.values())
            machine = record.machine.name if record.machine is not None else ""
            is_awaited = record.ended is None and self._may_be_reported(record.name)
            if may_be_running(record) and record.pod_uid and not is_awaited and not runs:
                self.cluster.declare_host_lost(machine, deleted=False, lingers=True)
                self.reconcile()
                self.cluster.readmit_host(machine)

    def _may_be_reported(self, name: str) -> bool:
        """Return whether a termination can still be reported: the pod exists, and its kubelet still tracks it."""
        pod = self.cluster.pods.get(name) or self.cluster.pods.get(names.staging_pod(name))
        return pod is not None and not (pod.rejected is not None and pod.deleting and pod.seen.terminated is None)

    def is_healthy(self) -> bool:
        serving = sum(record.serving for record in self.status.nodes)
        reported = self.status.phase is Phase.RUNNING and serving == self.spec.nodes and not self.status.next_step
        return reported and self.leader() is not None and self.is_rolled_out()

    def is_rolled_out(self) -> bool:
        """Return whether no node remains to be replaced."""
        rollout = self.status.rollout
        return rollout is None or rollout.phase is RolloutPhase.COMPLETE

    def needs_approval(self) -> bool:
        """Return whether the recovery correctly waits for approval although no volume lost data.

        There are three cases. All nodes of a recovering network terminated unobserved, and too few ledgers show whether
        it opened. Or the members trusted joiners that the operator had not observed when the recovery began.
        That includes the joiners of a service that they opened while its winner was wrongly declared lost.
        Or hosts rebooted or were declared lost, and the operator cannot know that the best ledger has every commit.
        """
        attempt = self.status.attempt
        if attempt is None:
            return False
        if attempt.reason == Reason.MAY_HAVE_OPENED:
            return True
        if attempt.reason == Reason.APPROVAL_REQUIRED and self._is_complete_without_proof(attempt):
            return True
        tried = {candidate.volume for candidate in attempt.candidates}
        others = (self.ccf.processes.get(record.name) for record in self.status.nodes if record.volume not in tried)
        unheard = any(process is not None and process.log for process in others)
        opened_unobserved = bool(self.invariants.superseded_on_declaration)
        return (unheard or opened_unobserved) and attempt.reason == Reason.APPROVAL_REQUIRED

    def _is_complete_without_proof(self, attempt: Attempt) -> bool:
        old_nodes = (record for record in self.status.nodes if record.attempt != attempt.number)
        is_doubted = any(record.ended is not None and not record.ended.has_all_writes for record in old_nodes)
        log = self.ccf.processes[best_candidate(attempt).node].log
        return is_doubted and all(log[seqno - 1 : seqno] == [entry] for seqno, entry in self.committed.items())

    # Invariants

    def check(self) -> None:
        """Check the invariants that must hold at every moment."""
        self._record_commits_before_reconfigurations()
        self.invariants.check(self)

    def _record_commits_before_reconfigurations(self) -> None:
        """Such a primary can lack a quorum for new writes, but its clients see the earlier ones commit."""
        for process in self.ccf.processes.values():
            is_primary = process.leads and process.runs
            if is_primary and process.has(Behaviour.COMMITS_BEFORE_RECONFIGURATION) and len(process.active()) > 1:
                self.record_committed(process)

    def check_nothing_is_lost(self) -> None:
        """Check that the current service has every entry that clients saw committed."""
        leader = self.leader()
        assert leader is not None
        log = leader.log
        for seqno, entry in self.committed.items():
            if len(log) < seqno or log[seqno - 1] != entry:
                raise Violation(f"{entry.what} at {seqno} was seen committed and is not there any more")

    def check_is_settled(self) -> None:
        """Check that reconciles of an idle network keep its status, and create and delete nothing."""
        self.settle()
        before = self.status
        for _ in range(3):
            plan = self.reconcile()
            if _without_confirmation(self.status) != _without_confirmation(before):
                raise Violation("a network at rest gets another status at each pass")
            busy = [e for e in plan.effects if not isinstance(e, fx.ApplyServices | fx.ApplyIdentity | _APPLIED)]
            if busy:
                raise Violation(f"a network at rest is worked upon: {busy}")
        if self.decided - self.published:
            raise Violation(f"never published: {self.decided - self.published}")
        if self.is_healthy():
            self._check_nothing_is_left_over()

    def _check_nothing_is_left_over(self) -> None:
        """Check that a healthy network has only the records, pods and ConfigMaps of its current nodes.

        If a pod disappeared before its termination was seen, its record stays permanently, because there is no proof.
        """
        unseen = {r.name for r in self.status.nodes if r.ended is None and not self._may_be_reported(r.name)}
        nodes = {record.name for record in self.status.nodes} - unseen
        there = {pod.name for pod in self.processes()}
        files = (self.cluster.config_maps - unseen) | (self.cluster.deleted_config_maps & nodes)
        readers = self.cluster.scanners or self.cluster.probes.pods
        if readers or not nodes == there == set(self.cluster.pods) - unseen == files:
            raise Violation(
                f"left over: {nodes ^ there} {set(self.cluster.pods) ^ there} {self.cluster.config_maps ^ there}"
            )


def _identity_of(status: NetworkStatus) -> IdentityView:
    service = status.service
    created = str(service.create_tx_id) if service.create_tx_id is not None else None
    return IdentityView(service.public_key, service.recovery_count, created)


def _without_confirmation(status: NetworkStatus) -> dict[str, object]:
    """Return the status without the time that a standing approval makes the operator update periodically."""
    return status.model_dump(exclude={"high_water_mark": {"confirmed_at"}})


def _as_persisted(status: NetworkStatus) -> NetworkStatus:
    """Return the status after a round trip through the API server."""
    return NetworkStatus.model_validate(json.loads(status.model_dump_json(by_alias=True)))


_APPLIED = (
    fx.ApplyGovernanceService
    | fx.ApplyPrimaryService
    | fx.ApplyNetworkPolicy
    | fx.ApplyTrustedBudget
    | fx.ApplyRecoveryBudget
    | fx.RemoveRecoveryBudget
)

__all__ = ["History", "Violation", "digest"]
