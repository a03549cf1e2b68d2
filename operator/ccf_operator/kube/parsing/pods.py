"""Parses pods and the states of their containers."""

from __future__ import annotations

import re
from collections.abc import Mapping
from dataclasses import replace
from datetime import datetime, timedelta
from typing import Any

from pydantic import ValidationError

from ccf_operator.api.durability import Durability
from ccf_operator.api.rollout_status import Revision
from ccf_operator.ccf.startup_log import termination_message_without_environment
from ccf_operator.contract.layout import CCF, CURRENT, SCANNER, SENDER, STAGE, SYNC, generation_number
from ccf_operator.domain.helper_pods.policy import KIND_BY_TASK, POLICIES, Kind
from ccf_operator.domain.observation import (
    FINAL_PHASES,
    ContainerView,
    NotReady,
    PodView,
    Terminated,
    staged_with,
)
from ccf_operator.kube.ownership import controller_of, may_be_copy, owner_uid, spec_digest
from ccf_operator.kube.parsing.fields import EPOCH, condition_of, is_true, moment, text
from ccf_operator.model import labels
from ccf_operator.model.container_environment import environment_of
from ccf_operator.model.node_proxy import ProxySettings, proxy_settings
from ccf_operator.model.pod_address import pod_address

_STOP_DEADLINE_SECONDS = 1
"""The `activeDeadlineSeconds` with which the effect `StopSidecars` makes the kubelet stop a pod."""

_SCHEDULER_REMARKS = re.compile(r"(?<=\.) (no new claims to deallocate|plugin disabled|preemption: ).*", re.DOTALL)
"""What the scheduler appends to the sentence with its reasons: why it cannot make room (Kubernetes 1.29 to 1.37).

The first two come from the plugin DynamicResources, whose "claims" are not PVCs. The last only repeats the reasons."""


def container_view(statuses: list[Mapping[str, Any]] | None, name: str) -> ContainerView:
    """Return the current state of one container, or an empty view if the kubelet has not reported it.

    `lastState` is ignored, because it describes an earlier run of a restarted container.
    """
    status = next((s for s in statuses or [] if s.get("name") == name), None)
    if status is None:
        return ContainerView()
    state = status.get("state") or {}
    if (ended := state.get("terminated")) is not None:
        return ContainerView(
            started_at=moment(ended.get("startedAt")),
            terminated=Terminated(
                exit_code=int(ended.get("exitCode", 0)),
                reason=text(ended, "reason"),
                message=ended.get("message") or "",
                finished_at=moment(ended.get("finishedAt")),
            ),
        )
    if (running := state.get("running")) is not None:
        return ContainerView(running=True, ready=bool(status.get("ready")), started_at=moment(running.get("startedAt")))
    waiting = state.get("waiting") or {}
    return ContainerView(
        waiting_reason=text(waiting, "reason") or None, waiting_message=text(waiting, "message") or None
    )


def pod_labels(name: str, stored: Mapping[str, str]) -> dict[str, str]:
    """Return a pod's labels, in which only a helper pod has `HELPER`, and its value is a known kind."""
    kind = stored.get(labels.HELPER)
    if stored.get(labels.ROLE) not in labels.READERS:
        kind = None
    elif kind not in POLICIES:
        kind = _unlabeled_kind(name, stored)
    others = {key: value for key, value in stored.items() if key != labels.HELPER}
    return others if kind is None else {**others, labels.HELPER: kind}


def _unlabeled_kind(name: str, stored: Mapping[str, str]) -> Kind | None:
    """Return the kind of a helper pod from release 0.3.0 or earlier, which has no `HELPER` label."""
    role = stored[labels.ROLE]
    if labels.ARCHIVE_TASK in stored:
        return KIND_BY_TASK.get(stored[labels.ARCHIVE_TASK])
    if role == labels.Role.VERIFIER and name.endswith("-search"):
        return Kind.SEARCHER
    if role == labels.Role.SCRUBBER and name.endswith("-check"):
        return Kind.WRITE_CHECKER
    if role == labels.Role.SCRUBBER and re.search(r"-gen-\d+-scrub$", name):
        return Kind.SPARE_SCRUBBER
    return Kind(role)


def pod_view(raw: Mapping[str, Any]) -> PodView:
    """Return the view of a pod.

    Containers that a webhook injected are listed separately, so their state is never mistaken for that of the CCF node.
    """
    metadata = raw["metadata"]
    annotations = metadata.get("annotations") or {}
    spec = raw.get("spec") or {}
    status = raw.get("status") or {}
    known_labels = pod_labels(metadata["name"], metadata.get("labels") or {})
    is_unproven = labels.HELPER in known_labels and may_be_copy(raw)
    if is_unproven:
        status = {}  # No rule may take the exit or the restored report of a copy for the result of the task.
    containers = status.get("containerStatuses")
    staging_report = _staging_pod_report(spec, annotations)
    sidecars = _sidecar_names(annotations)
    ready = is_true(status, "Ready") or _waits_only_for(sidecars, raw)
    return PodView(
        name=metadata["name"],
        uid=metadata["uid"],
        labels=known_labels,
        finalizers=tuple(metadata.get("finalizers") or ()),
        deleting=metadata.get("deletionTimestamp") is not None,
        grace_ends_at=moment(metadata.get("deletionTimestamp")),
        created_at=moment(metadata.get("creationTimestamp")) or EPOCH,
        phase=status.get("phase") or "Pending",
        ready=ready,
        ip=pod_address(status),
        machine=spec.get("nodeName") or None,
        owner_uid=owner_uid(raw),
        stage=_stage(spec, status, staging_report),
        ccf=_without_secrets(container_view(containers, CCF)),
        unschedulable=_why_unschedulable(spec, status),
        scanner=container_view(containers, SCANNER),
        sender=container_view(containers, SENDER),
        reason=text(status, "reason"),
        message=text(status, "message"),
        disruption=_disruption(status),
        others=_injected_containers(status, sidecars),
        may_exit=_containers_that_may_exit(spec),
        sidecars={name: container_view(containers, name) for name in sorted(sidecars)},
        has_deadline=spec.get("activeDeadlineSeconds") == _STOP_DEADLINE_SECONDS,
        expires_at=_expiry(spec, status),
        spec_digest=spec_digest(raw),
        revision=_revision(annotations),
        join_target=annotations.get(labels.JOIN_TARGET),
        join_port=_join_port(spec),
        dns_suffix=annotations.get(labels.DNS_SUFFIX) or None,
        own_vm=labels.OWN_VM in annotations,
        has_one_worker=labels.ONE_WORKER in annotations,
        durability=_durability(annotations),
        syncer=_syncer(spec, status),
        images=_images(spec),
        has_controller=controller_of(raw) is not None,
        not_ready=None if ready else _not_ready(status),
        claim=_claim(spec),
        generation=_generation(spec),
        image_digest=_image_digest(status),
        runtime_class=spec.get("runtimeClassName") or None,
        safe_to_evict=annotations.get(labels.SAFE_TO_EVICT),
        manages_safe_to_evict=labels.MANAGES_SAFE_TO_EVICT in annotations,
        run_as_user=_user(spec),
        is_staging=_is_staging_pod(spec),
        follows_staging_pod=staging_report is not None,
        is_gated=_is_gated(spec),
        may_be_copy=is_unproven,
        has_lost_sandbox=_has_lost_sandbox(spec, status),
        is_in_ambient_mesh=annotations.get(labels.AMBIENT_REDIRECTION) == "enabled",
        proxy=ccf_proxy(spec),
    )


def ccf_proxy(spec: Mapping[str, Any]) -> ProxySettings | None:
    """Return the proxy settings of the `ccf` container in a pod's spec, or None if it has no proxy."""
    container: Mapping[str, Any] = next((one for one in spec.get("containers") or () if one.get("name") == CCF), {})
    return proxy_settings(environment_of(container))


def _has_container(containers: list[Mapping[str, Any]] | None, name: str) -> bool:
    return any(container.get("name") == name for container in containers or ())


def _all_container_statuses(status: Mapping[str, Any]) -> list[Mapping[str, Any]]:
    return [*(status.get("initContainerStatuses") or ()), *(status.get("containerStatuses") or ())]


def _is_staging_pod(spec: Mapping[str, Any]) -> bool:
    """A staging pod runs `stage` as its main container. Other pods run it as an init container, if at all."""
    return _has_container(spec.get("containers"), STAGE)


def _staging_pod_report(spec: Mapping[str, Any], annotations: Mapping[str, str]) -> str | None:
    """Return the report of the staging pod that ran before this pod, unless this pod runs `stage` itself."""
    if _is_staging_pod(spec) or _has_container(spec.get("initContainers"), STAGE):
        return None
    return annotations.get(labels.STAGE_REPORT)


def _stage(spec: Mapping[str, Any], status: Mapping[str, Any], staging_report: str | None) -> ContainerView:
    if staging_report is not None:
        return staged_with(staging_report)
    if _is_staging_pod(spec):
        return container_view(status.get("containerStatuses"), STAGE)
    return container_view(status.get("initContainerStatuses"), STAGE)


def _syncer(spec: Mapping[str, Any], status: Mapping[str, Any]) -> ContainerView | None:
    if not _has_container(spec.get("initContainers"), SYNC):
        return None
    return container_view(status.get("initContainerStatuses"), SYNC)


def _sidecar_names(annotations: Mapping[str, str]) -> set[str]:
    return {name for name in annotations.get(labels.SIDECARS, "").split(",") if name}


def _durability(annotations: Mapping[str, str]) -> Durability:
    """Return the durability that a pod was created for. An unknown value promises none."""
    stored = annotations.get(labels.DURABILITY)
    return next((durability for durability in Durability if durability == stored), Durability.NONE)


def _images(spec: Mapping[str, Any]) -> dict[str, str]:
    containers = [*(spec.get("initContainers") or ()), *(spec.get("containers") or ())]
    return {str(container.get("name")): str(container.get("image") or "") for container in containers}


def _is_gated(spec: Mapping[str, Any]) -> bool:
    return any(gate.get("name") == labels.SCHEDULING_GATE for gate in spec.get("schedulingGates") or ())


def _why_unschedulable(spec: Mapping[str, Any], status: Mapping[str, Any]) -> str | None:
    """Return why a pod cannot be scheduled. Waiting for the operator's own gate does not count."""
    scheduled = condition_of(status, "PodScheduled")
    if scheduled.get("status") != "False" or spec.get("nodeName") or _is_gated(spec):
        return None
    # The condition keeps this reason after the last gate is removed, until the scheduler has tried the pod.
    if scheduled.get("reason") == "SchedulingGated" and not spec.get("schedulingGates"):
        return None
    return scheduler_message(status) or text(scheduled, "reason") or "Unschedulable"


def scheduler_message(status: Mapping[str, Any]) -> str:
    """Return the scheduler's reasons for not placing a pod, without its remarks. The result is empty if it has none."""
    return _SCHEDULER_REMARKS.sub("", text(condition_of(status, "PodScheduled"), "message"))


def _expiry(spec: Mapping[str, Any], status: Mapping[str, Any]) -> datetime | None:
    """The kubelet counts a deadline from the pod's start time."""
    seconds, started_at = spec.get("activeDeadlineSeconds"), moment(status.get("startTime"))
    if seconds is None or seconds == _STOP_DEADLINE_SECONDS or started_at is None:
        return None
    return started_at + timedelta(seconds=seconds)


def _disruption(status: Mapping[str, Any]) -> str | None:
    if not is_true(status, "DisruptionTarget"):
        return None
    return text(condition_of(status, "DisruptionTarget"), "reason") or "DisruptionTarget"


def _has_lost_sandbox(spec: Mapping[str, Any], status: Mapping[str, Any]) -> bool:
    """With `restartPolicy: Never`, the kubelet does not replace a sandbox in which it has created a container."""
    if spec.get("restartPolicy") != "Never" or status.get("phase") != "Pending":
        return False
    has_no_sandbox = condition_of(status, "PodReadyToStartContainers").get("status") == "False"
    is_waiting = any("waiting" in (one.get("state") or {}) for one in status.get("containerStatuses") or ())
    has_created_container = any(one.get("containerID") for one in _all_container_statuses(status))
    return has_no_sandbox and is_waiting and has_created_container


def _waits_only_for(sidecars: set[str], pod: Mapping[str, Any]) -> bool:
    """Return whether a pod is unready only because some of these containers are."""
    status = pod.get("status") or {}
    if status.get("phase") in FINAL_PHASES:
        return False
    gates = (pod.get("spec") or {}).get("readinessGates") or ()
    if not all(is_true(status, gate["conditionType"]) for gate in gates):
        return False
    unready = {one.get("name") for one in _all_container_statuses(status) if not one.get("ready")}
    return bool(unready) and unready <= sidecars


def _without_secrets(ccf: ContainerView) -> ContainerView:
    """Remove the environment from CCF's last output, which the status and events quote.

    This applies to every pod, because a webhook or the image can add variables that the spec does not show.
    """
    if ccf.terminated is None:
        return ccf
    message = termination_message_without_environment(ccf.terminated.message)
    return replace(ccf, terminated=replace(ccf.terminated, message=message))


def _user(spec: Mapping[str, Any]) -> int | None:
    """Return the user ID of the pod, or else of its own container, which is where OpenShift assigns it."""
    containers = sorted(spec.get("containers") or (), key=lambda one: one.get("name") not in {CCF, STAGE, SCANNER})
    users = ((part.get("securityContext") or {}).get("runAsUser") for part in (spec, *containers[:1]))
    return next((user for user in users if user is not None), None)


def _revision(annotations: Mapping[str, Any]) -> Revision | None:
    try:
        return Revision.model_validate_json(annotations[labels.REVISION])
    except KeyError, ValidationError:
        return None


def _image_digest(status: Mapping[str, Any]) -> str | None:
    """Return the digest of the `ccf` container's image. Runtimes report it with or without the image name."""
    reported = status.get("containerStatuses") or []
    found: Mapping[str, Any] = next((one for one in reported if one.get("name") == CCF), {})
    digest = str(found.get("imageID") or "").rpartition("@")[2]
    return digest if digest.startswith("sha256:") else None


def _not_ready(status: Mapping[str, Any]) -> NotReady | None:
    condition = condition_of(status, "Ready")
    if condition.get("status") != "False":
        return None
    return NotReady(text(condition, "reason"), text(condition, "message"), moment(condition.get("lastTransitionTime")))


def _claim(spec: Mapping[str, Any]) -> str | None:
    """Return the name of the PVC that a pod mounts. The operator's pods mount at most one."""
    claims = (one.get("persistentVolumeClaim") or {} for one in spec.get("volumes") or [])
    return next((str(one["claimName"]) for one in claims if one.get("claimName")), None)


def _generation(spec: Mapping[str, Any]) -> int | None:
    """Return the generation that CCF writes to, from the subPath that the container mounts."""
    ours = (one for one in spec.get("containers") or [] if one.get("name") == CCF)
    mounts = (mount for one in ours for mount in one.get("volumeMounts") or [])
    written = (mount.get("subPath") or "" for mount in mounts if mount.get("mountPath") == CURRENT)
    return next(map(generation_number, written), None)


def _join_port(spec: Mapping[str, Any]) -> int | None:
    ports = (port for one in spec.get("containers") or () if one.get("name") == CCF for port in one.get("ports") or ())
    return next((int(port["containerPort"]) for port in ports if port.get("name") == "join"), None)


def _injected_containers(status: Mapping[str, Any], sidecars: set[str]) -> dict[str, ContainerView]:
    """Return the containers that are neither the operator's nor sidecars from the network's spec."""
    reported = _all_container_statuses(status)
    expected = {STAGE, CCF, SYNC, SENDER, SCANNER, *sidecars}
    names = {str(one.get("name")) for one in reported} - expected
    return {name: container_view(reported, name) for name in sorted(names)}


def _containers_that_may_exit(spec: Mapping[str, Any]) -> frozenset[str]:
    restarted = (one for one in spec.get("containers") or () if one.get("restartPolicy") == "Always")
    return frozenset(str(one.get("name")) for one in (*(spec.get("initContainers") or ()), *restarted))
