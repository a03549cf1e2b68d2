"""Finds the obstacles in an observation. Each function reads one source, such as the scheduler or the kubelet."""

from collections.abc import Iterator
from datetime import datetime, timedelta

from ccf_operator.api.attempt_status import CandidateResult
from ccf_operator.api.endpoint_patterns import pattern_problems
from ccf_operator.api.event_reasons import EventReason
from ccf_operator.api.node_status import AbsenceCause
from ccf_operator.api.obstacle_status import Obstacle, ObstacleReason, ObstacleSource, UnexpectedAnswer
from ccf_operator.api.pod_settings import UserAssignment
from ccf_operator.api.policy_peers import peer_problems
from ccf_operator.contract.layout import STAGE
from ccf_operator.domain.cluster.newer_formats import newer_formats
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.helper_pods.policy import Kind, kind_of
from ccf_operator.domain.membership.known_to_primary import unregistered_joiners, why_unregistered
from ccf_operator.domain.nodes import unresponsive
from ccf_operator.domain.nodes.liveness import is_reported_running
from ccf_operator.domain.nodes.machines import is_machine_available
from ccf_operator.domain.nodes.published_names import describe_missing_record, joiners_without_record
from ccf_operator.domain.nodes.sidecars import exited_sidecars
from ccf_operator.domain.nodes.termination import (
    describe_ccf_failure,
    describe_injected_failure,
    failed_injected_container,
)
from ccf_operator.domain.nodes.unexpected_answers import as_unusable, overdue_answers, request_of, shows_overload
from ccf_operator.domain.nodes.unresponsive import REPORTED_AFTER
from ccf_operator.domain.observation import PodView
from ccf_operator.domain.obstacles import kubernetes_events
from ccf_operator.domain.obstacles.admission import slow_writes
from ccf_operator.domain.obstacles.full_volumes import full_volumes
from ccf_operator.domain.obstacles.overload import overloaded_primary
from ccf_operator.domain.obstacles.services import may_be_missing, seconds_unready, service_problems
from ccf_operator.domain.obstacles.unwritable_volumes import unwritable_volumes
from ccf_operator.domain.pending_events import Event
from ccf_operator.domain.quorum.overload import are_commits_advancing
from ccf_operator.domain.refused_secrets import refused_for_archive, refused_for_nodes
from ccf_operator.domain.volumes.attachment import other_hosts, takes_joiner
from ccf_operator.model import names
from ccf_operator.model.allowed_secrets import describe_refused

NORMAL_WAITING_REASONS = frozenset({"PodInitializing", "ContainerCreating"})
"""Waiting reasons of a container that is starting normally."""

_EQUIVALENT_REASONS = {"ErrImagePull": ObstacleReason.IMAGE_PULL_BACK_OFF}
"""Reasons that a kubelet alternates between for the same problem."""


GRACE_PERIOD = timedelta(seconds=10)
"""How long a transient refusal or an unschedulable new pod may last before it is reported.

A scheduler that has not yet seen a pod terminate finds no capacity for the next one, and retries within seconds.
"""


def find_obstacles(context: ReadOnlyContext) -> list[Obstacle]:
    """Return the obstacles from all sources."""
    return [one for source in _SOURCES for one in source(context) if not may_be_missing(context, one.object)]


def refusal_events(context: ReadOnlyContext) -> Iterator[Event]:
    """Yield one event for each new refusal of the API server, and for each node that starts to answer unexpectedly."""
    published = {(one.source, one.object, one.reason) for one in context.observation.status.obstacles}
    for one in (*_refusals(context), *_unexpected_answers(context)):
        if (one.source, one.object, one.reason) not in published and not may_be_missing(context, one.object):
            published.add((one.source, one.object, one.reason))
            is_answer = one.reason == ObstacleReason.UNEXPECTED_ANSWER
            reason = EventReason.UNEXPECTED_ANSWER if is_answer else EventReason.REFUSED
            yield Event(reason, f"{one.object}: {one.reason}: {one.message}", warning=True)


def _obstacle(
    now: datetime, source: ObstacleSource, about: str, reason: str, message: str, culprit: str | None = None
) -> Obstacle:
    """Return a new obstacle. `about` is the object, as `Kind name`."""
    return Obstacle(source=source, object=about, reason=reason, message=message, culprit=culprit, since=now)


def _quoted(message: str | None) -> str:
    """Return the end of a sentence: a colon and the kubelet's message, or a period if there is no message."""
    return f": {message}" if message else "."


def _refusals(context: ReadOnlyContext) -> Iterator[Obstacle]:
    """Yield the requests of the operator that were refused."""
    for one in context.observation.refusals:
        if not one.passing or context.now - one.since >= GRACE_PERIOD:
            yield _obstacle(context.now, one.source, one.about, one.reason, one.message)


def _namespace(context: ReadOnlyContext) -> Iterator[Obstacle]:
    """Yield an obstacle if the namespace is being deleted and the network is not.

    There is no refusal to report, because the operator creates nothing in such a namespace.
    """
    if context.observation.namespace_terminating and not context.observation.deleting:
        message = "The namespace is being deleted, so nothing can be created in it."
        yield _obstacle(
            context.now,
            ObstacleSource.API_SERVER,
            f"Namespace {context.namespace}",
            ObstacleReason.NAMESPACE_TERMINATING,
            message,
        )


def _scheduling(context: ReadOnlyContext) -> Iterator[Obstacle]:
    """Yield the pods that the scheduler cannot place."""
    for pod in _wanted_pods(context):
        if pod.unschedulable is not None and context.now - pod.created_at >= GRACE_PERIOD:
            yield _unschedulable(context, pod, pod.unschedulable)


def _unschedulable(context: ReadOnlyContext, pod: PodView, message: str) -> Obstacle:
    """Return the obstacle for a pod that cannot be scheduled.

    If the pod's volume was last used on a Kubernetes node that is cordoned or may be down, the obstacle names that
    node. The scheduler's own `message` gives only the number of unsuitable nodes.
    """
    volume = context.status.volume(pod.volume or "")
    last_host = volume.machine if volume is not None else None
    machine = (context.observation.machines or {}).get(last_host or "")
    about = f"Pod {pod.name}"
    if volume is not None and machine is not None and machine.cordoned:
        message = f"Volume {volume.name} was last used on Kubernetes node {machine.name}, which is cordoned: {message}"
        return _obstacle(context.now, ObstacleSource.SCHEDULER, about, ObstacleReason.CORDONED, message, machine.name)
    culprit = None if machine is not None and machine.ready else last_host
    return _obstacle(context.now, ObstacleSource.SCHEDULER, about, ObstacleReason.UNSCHEDULABLE, message, culprit)


def _waiting_containers(context: ReadOnlyContext) -> Iterator[Obstacle]:
    """Yield the containers that a kubelet cannot start, including injected ones."""
    for pod in _wanted_pods(context):
        for name, container in pod.every_container.items():
            reason = container.waiting_reason
            if reason is None or reason in NORMAL_WAITING_REASONS:
                continue
            if name in pod.sidecars and not _reports_sidecars(context):
                continue
            detail = _quoted(container.waiting_message)
            yield _obstacle(
                context.now,
                ObstacleSource.KUBELET,
                f"Pod {pod.name}",
                _EQUIVALENT_REASONS.get(reason, reason),
                f"Container {name} cannot start{detail}",
                name if name in pod.sidecars else None,
            )


def _injected_containers(context: ReadOnlyContext) -> Iterator[Obstacle]:
    """Yield the injected containers that keep the node's containers from starting."""
    for pod in _wanted_pods(context):
        for name, container in pod.others.items() if pod.is_blocked_by_injected_container else ():
            waits = container.running and not container.ready
            if waits and context.now - (container.started_at or pod.created_at) >= REPORTED_AFTER:
                message = f"The injected container {name} runs before {STAGE} and has neither exited nor become ready."
                yield _obstacle(
                    context.now,
                    ObstacleSource.KUBELET,
                    f"Pod {pod.name}",
                    ObstacleReason.CONTAINERS_NOT_INITIALIZED,
                    message,
                    name,
                )


def _failed_init_containers(context: ReadOnlyContext) -> Iterator[Obstacle]:
    """Yield the injected containers that made a helper pod fail. For a node, its termination names the container."""
    for pod in _wanted_pods(context):
        has_run = any(one.terminated is not None for one in (pod.stage, pod.ccf, pod.scanner, pod.sender))
        if pod.phase != "Failed" or pod.reason or has_run or (failed := failed_injected_container(pod)) is None:
            continue
        reason, message = ObstacleReason.CONTAINERS_NOT_INITIALIZED, describe_injected_failure(pod)
        yield _obstacle(context.now, ObstacleSource.KUBELET, f"Pod {pod.name}", reason, message, failed[0])


def _reports_sidecars(context: ReadOnlyContext) -> bool:
    """Return whether to report the user's sidecars. Until a recovery has a winner, they would hide what blocks it."""
    return context.status.attempt is None or context.status.attempt.winner is not None


def _exited_sidecars(context: ReadOnlyContext) -> Iterator[Obstacle]:
    """Yield the sidecars and injected containers that have exited while their node is running."""
    if not _reports_sidecars(context):
        return
    for pod in (pod for pod in _wanted_pods(context) if kind_of(pod) is None):
        # A pod keeps only its first obstacle of each reason. An injected container matters most, so it comes first.
        for name, end in sorted(exited_sidecars(pod).items(), key=lambda item: item[0] in pod.sidecars):
            exited = f"exited with code {end.exit_code} ({end.reason}), and is not restarted."
            message = f"Sidecar {name} {exited}"
            if name in pod.others:
                message = f"The injected container {name} {exited} The pod is not Ready, so it gets no clients."
            reason = ObstacleReason.SIDECAR_EXITED
            yield _obstacle(context.now, ObstacleSource.KUBELET, f"Pod {pod.name}", reason, message, name)


def _not_ready(context: ReadOnlyContext) -> Iterator[Obstacle]:
    """Yield the nodes that are serving, but that Services exclude because their pods are not Ready."""
    for record in context.status.live_nodes():
        pod, answers = context.pod(record), context.answers(record)
        condition = pod.not_ready if pod is not None and not pod.deleting and pod.ccf.running else None
        if condition is None or answers is None or not record.serving or record.stop is not None:
            continue
        if pod is not None and _reports_sidecars(context) and exited_sidecars(pod).keys() & pod.others.keys():
            continue  # `_exited_sidecars` reports the cause, and its advice has the repair.
        if context.now - (condition.since or context.now) >= REPORTED_AFTER:
            message = f"The pod is not Ready, so Services send no clients to it{_quoted(condition.message)}"
            reason = condition.reason or "NotReady"
            yield _obstacle(context.now, ObstacleSource.KUBELET, f"Pod {record.name}", reason, message)


def _events(context: ReadOnlyContext) -> Iterator[Obstacle]:
    """Yield the problems with volumes, sandboxes and unbound PVCs that only Kubernetes Events report."""
    for pod in _wanted_pods(context):
        for problem in kubernetes_events.pod_problems(pod, context.observation.events.get(pod.uid, ()), context.now):
            reason, culprit = problem.reason, None
            if problem.at_attach_limit and is_machine_available(context.observation.machines, pod.machine or ""):
                can_move, culprit = _may_start_elsewhere(context, pod), pod.machine
                reason = ObstacleReason.ATTACH_LIMIT_REACHED if can_move else ObstacleReason.NO_FREE_ATTACHMENT
            yield _obstacle(context.now, problem.source, f"Pod {pod.name}", reason, problem.message, culprit)
    for volume in sorted(kubernetes_events.awaited_volumes(context.status, context.observation.pods.values())):
        claim = context.claim(volume)
        if claim is None:
            continue
        for problem in kubernetes_events.claim_problems(
            claim, context.observation.events.get(claim.uid, ()), context.now
        ):
            yield _obstacle(
                context.now, problem.source, f"PersistentVolumeClaim {claim.name}", problem.reason, problem.message
            )


def _may_start_elsewhere(context: ReadOnlyContext, pod: PodView) -> bool:
    """Return whether the scheduler may find another Kubernetes node for a pod if its current one is cordoned.

    The operator does not know the free capacity of the others, so the answer is no after one pod has failed.
    """
    volume, attempt = context.status.volume(pod.volume or ""), context.status.attempt
    if volume is None:
        return True
    candidates = attempt.candidates if attempt is not None and attempt.winner is None else ()
    if volume.unstarted or any(one.tries or one.unstarted for one in candidates if one.volume == volume.name):
        return False
    if context.observation.hosts is None:
        return True
    hosts = other_hosts(context.observation, volume.model_copy(update={"machine": pod.machine}))
    return any(host.schedulable and takes_joiner(context, host.name) for host in hosts.values())


def _aborted_nodes(context: ReadOnlyContext) -> Iterator[Obstacle]:
    """Yield the last messages of CCF nodes that aborted, until a later node succeeds in their place."""
    status, attempt = context.status, context.status.attempt
    failures = status.join_failures
    if failures is not None and failures.node is not None and failures.said is not None:
        yield _obstacle(context.now, ObstacleSource.CCF, f"Pod {failures.node}", ObstacleReason.ABORTED, failures.said)
    choosing = attempt is not None and attempt.winner is None
    damaged = {c.node for c in attempt.candidates if c.result is CandidateResult.DAMAGED} if attempt is not None else ()
    for record in status.nodes:
        first = status.service.public_key is None and record.stop is None
        failure = describe_ccf_failure(record.ended) if record.ended is not None else None
        if failure is not None and (first or (choosing and record.name in damaged)):
            yield _obstacle(context.now, ObstacleSource.CCF, f"Pod {record.name}", ObstacleReason.ABORTED, failure)


def _out_of_memory(context: ReadOnlyContext) -> Iterator[Obstacle]:
    """Yield the nodes that exceeded their memory limit, until a later node succeeds in their place."""
    status, attempt = context.status, context.status.attempt
    failures, choosing = status.join_failures, attempt is not None and attempt.winner is None
    configured = set(status.configuration.nodes) if status.configuration is not None else set()
    killed = [f"Pod {failures.node}"] if failures is not None and failures.out_of_memory else []
    for record in status.nodes:
        matters = status.service.public_key is None or record.node_id in configured
        if matters and record.ended is not None and record.ended.out_of_memory:
            killed.append(f"Pod {record.pod_name}")
    for candidate in attempt.candidates if attempt is not None and choosing else ():
        if candidate.out_of_memory:
            killed.append(f"PersistentVolumeClaim {candidate.volume}")
    for about in killed:
        message = "The container exceeded its memory limit."
        yield _obstacle(context.now, ObstacleSource.KUBELET, about, ObstacleReason.OOM_KILLED, message)


def _unresponsive_nodes(context: ReadOnlyContext) -> Iterator[Obstacle]:
    """Yield the running nodes that do not answer, and the joiners that have not reached their service."""
    for record in unresponsive.unresponsive_nodes(context.status.live_nodes(), context.now):
        if record.absence is not None and record.absence.cause in (AbsenceCause.HUNG, AbsenceCause.DISK_HUNG):
            continue  # The network is not the cause.
        if not is_reported_running(context, record):
            continue  # Its Kubernetes node has stopped reporting, which no NetworkPolicy explains.
        if record.stop is None and record.silence is not None and record.silence.cause is not None:
            reason = record.silence.cause.value
            yield _obstacle(
                context.now,
                ObstacleSource.NETWORK,
                f"Pod {record.name}",
                reason,
                unresponsive.describe_unresponsive(record),
            )
    for record in unregistered_joiners(context.status.live_nodes(), context.now):
        message = why_unregistered(context.observation, record)
        yield _obstacle(context.now, ObstacleSource.NETWORK, f"Pod {record.name}", ObstacleReason.NOT_HEARD_OF, message)
    for record in joiners_without_record(context.status.live_nodes(), context.now):
        reason, message = ObstacleReason.NAME_DOES_NOT_RESOLVE, describe_missing_record(context.observation, record)
        yield _obstacle(context.now, ObstacleSource.NETWORK, f"Pod {record.name}", reason, message)


def _unreachable_stages(context: ReadOnlyContext) -> Iterator[Obstacle]:
    """Yield the pods whose `stage` container should serve its progress, but has never answered the operator."""
    for record in context.status.live_nodes():
        pod = context.pod(record)
        if record.history is None or record.stop is not None or pod is None or not pod.stage.running:
            continue
        since = max(pod.stage.started_at or context.now, context.observation.watched_since or context.now)
        if pod.name not in context.observation.read and context.now - since >= REPORTED_AFTER:
            injected = f" The pod has these injected containers: {', '.join(pod.others)}." if pod.others else ""
            message = (
                f"The operator cannot connect to the {STAGE} container on port {names.STAGE_PORT}. A service mesh "
                f"whose proxy has not started yet, or a NetworkPolicy, may block its traffic.{injected}"
            )
            reason = ObstacleReason.STAGE_UNREACHABLE
            yield _obstacle(context.now, ObstacleSource.NETWORK, f"Pod {pod.name}", reason, message)


def _services(context: ReadOnlyContext) -> Iterator[Obstacle]:
    """Yield the Services that stay missing or unusable after the first node has started."""
    if context.status.service.public_key is not None and (seconds_unready(context) or 0) >= GRACE_PERIOD.seconds:
        yield from service_problems(context)


def _unexpected_answers(context: ReadOnlyContext) -> Iterator[Obstacle]:
    """Yield the nodes that have answered unexpectedly for a minute.

    A node gets one obstacle for the operator's polls and one for its requests.
    A failed request has the same reason as in `_refusals`, so the status shows the two as one obstacle.
    """
    grouped: dict[tuple[str, ObstacleReason], list[UnexpectedAnswer]] = {}
    for one in overdue_answers(context.status, context.now):
        if shows_overload(as_unusable(one)) and are_commits_advancing(context):
            continue  # `overloaded_primary` reports it.
        reason = ObstacleReason.UNEXPECTED_ANSWER if request_of(one.endpoint) is None else ObstacleReason.REFUSED
        grouped.setdefault((one.node, reason), []).append(one)
    for (node, reason), answers in grouped.items():
        message = "; ".join(str(as_unusable(one)) for one in answers)
        yield Obstacle(
            source=ObstacleSource.CCF, object=f"Pod {node}", reason=reason, message=message, since=answers[0].since
        )


def _other_user(context: ReadOnlyContext) -> Iterator[Obstacle]:
    """Yield an obstacle if `spec.pods.runAsUser` names a user that cannot read the volumes."""
    requested, user = context.observation.requested_user, context.spec.pods.run_as_user
    if requested not in (None, user):
        message = f"spec.pods.runAsUser is {requested}, but the files on the volumes belong to user {user}."
        yield _obstacle(
            context.now, ObstacleSource.STORAGE, f"CCFNetwork {context.name}", ObstacleReason.OTHER_USER, message
        )


def _user_not_assigned(context: ReadOnlyContext) -> Iterator[Obstacle]:
    """Yield an obstacle if the platform assigned no user to a pod, or a user that does not own the volumes."""
    if context.spec.pods.user_assignment is not UserAssignment.PLATFORM:
        return
    users, owner = {pod.run_as_user for pod in context.observation.pods.values()}, context.status.run_as_user
    if None in users:
        message = "spec.pods.userAssignment is Platform, but the cluster assigned no user ID to the pods."
    elif owner is not None and (others := [user for user in users if user is not None and user != owner]):
        message = f"The cluster assigned user {min(others)}, but the files on the volumes belong to user {owner}."
    else:
        return
    about = f"CCFNetwork {context.name}"
    yield _obstacle(context.now, ObstacleSource.STORAGE, about, ObstacleReason.USER_NOT_ASSIGNED, message)


def _newer_formats(context: ReadOnlyContext) -> Iterator[Obstacle]:
    """Yield an obstacle for each PVC whose annotation or volume a later release wrote."""
    for name, message in newer_formats(context).items():
        about = f"PersistentVolumeClaim {name}"
        yield _obstacle(context.now, ObstacleSource.STORAGE, about, ObstacleReason.NEWER_FORMAT, message)


def _security_policy(context: ReadOnlyContext) -> Iterator[Obstacle]:
    """Yield an obstacle if the policy's ConfigMap is unusable. A new network reports that as `InputsMissing`."""
    confidential, problem = context.spec.confidential, context.observation.inputs.policy.problem
    if confidential is not None and problem and context.status.service.public_key is not None:
        about = f"ConfigMap {confidential.security_policy.config_map_key_ref.name}"
        yield _obstacle(context.now, ObstacleSource.API_SERVER, about, ObstacleReason.SECURITY_POLICY_UNUSABLE, problem)


def _refused_secrets(context: ReadOnlyContext) -> Iterator[Obstacle]:
    """Yield the refused Secrets before a pod needs them. A recovery reports only the pods that it cannot create."""
    secrets = refused_for_nodes(context.observation, context.spec) + refused_for_archive(context.observation)
    if secrets and context.status.attempt is None:
        about = f"CCFNetwork {context.name}"
        reason = ObstacleReason.SECRET_NOT_ALLOWED
        yield _obstacle(context.now, ObstacleSource.API_SERVER, about, reason, describe_refused(secrets))


def _omitted_sidecars(context: ReadOnlyContext) -> Iterator[Obstacle]:
    """Yield the nodes that started without a sidecar whose Secrets are allowed by now."""
    if context.status.attempt is not None or refused_for_nodes(context.observation, context.spec):
        return
    for record in context.status.joined_nodes():
        if record.revision != context.revision or (pod := context.pod(record)) is None:
            continue
        if omitted := [sidecar.name for sidecar in context.spec.pods.sidecars if sidecar.name not in pod.sidecars]:
            message = f"The pod was created without these sidecars: {', '.join(omitted)}."
            reason = ObstacleReason.SIDECAR_OMITTED
            yield _obstacle(context.now, ObstacleSource.API_SERVER, f"Pod {pod.name}", reason, message)


def _endpoint_patterns(context: ReadOnlyContext) -> Iterator[Obstacle]:
    """Yield the patterns that new nodes omit, except during a recovery, which they do not block."""
    if context.status.attempt is None:
        reason = ObstacleReason.ENDPOINT_PATTERN_UNUSABLE
        for problem in pattern_problems(context.spec.extra_interfaces):
            yield _obstacle(context.now, ObstacleSource.CCF, f"CCFNetwork {context.name}", reason, problem)


def _invalid_peers(context: ReadOnlyContext) -> Iterator[Obstacle]:
    """Yield the first peer that the NetworkPolicy omits, also during a recovery, because it may be a member's."""
    if problem := next(peer_problems(context.spec.network_policy), None):
        about = f"CCFNetwork {context.name}"
        yield _obstacle(context.now, ObstacleSource.API_SERVER, about, ObstacleReason.PEER_INVALID, problem)


def _wanted_pods(context: ReadOnlyContext) -> Iterator[PodView]:
    """Yield the network's pods that should start. Those that nothing waits for are left out."""
    stopped = {record.name for record in context.status.nodes if record.stop is not None or record.ended is not None}
    for pod in context.observation.pods.values():
        is_optional = kind_of(pod) in (Kind.SCRUBBER, Kind.SPARE_SCRUBBER, Kind.ARCHIVER)
        is_optional |= kind_of(pod) is Kind.SEARCHER and bool(context.status.volumes)
        is_stopped = names.node_of_pod(pod.name) in stopped
        if pod.owner_uid == context.uid and not pod.deleting and not is_stopped and not is_optional:
            yield pod


_SOURCES = (
    _namespace,
    _refusals,
    _scheduling,
    _waiting_containers,
    _injected_containers,
    _failed_init_containers,
    _not_ready,
    _exited_sidecars,
    _events,
    _aborted_nodes,
    _out_of_memory,
    _unresponsive_nodes,
    _unreachable_stages,
    _services,
    _unexpected_answers,
    overloaded_primary,
    full_volumes,
    unwritable_volumes,
    _other_user,
    _user_not_assigned,
    _newer_formats,
    _security_policy,
    _endpoint_patterns,
    _refused_secrets,
    _omitted_sidecars,
    slow_writes,
    _invalid_peers,
)
