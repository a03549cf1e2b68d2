"""Judges the changes that mutating admission makes to the deadline and the tolerations of a new pod."""

from __future__ import annotations

import json
from collections.abc import Iterator, Sequence

from ccf_operator.cli.cluster.kubectl import Object
from ccf_operator.cli.preflight.findings import Finding, Refused, Result
from ccf_operator.cli.preflight.pod_purposes import describe_pods
from ccf_operator.cli.preflight.reads import Cluster
from ccf_operator.cli.preflight.sample_trials import Trial
from ccf_operator.model import labels

DEADLINE, TOLERATIONS = "admission.deadline", "admission.tolerations"

_DEFAULT_TOLERATIONS = {
    "node.kubernetes.io/not-ready": "NoExecute",
    "node.kubernetes.io/unreachable": "NoExecute",
    "node.kubernetes.io/memory-pressure": "NoSchedule",
}
"""The taints for which Kubernetes' own admission plugins add a toleration, if the pod has none."""

_EXEMPT = f"Exempt the pods that have the label {labels.MANAGED_BY}=ccf-operator from the mutating webhook or policy."
_FIXES = {
    DEADLINE: _EXEMPT,
    TOLERATIONS: f"To accept an added toleration, list it in spec.pods.tolerations. For any other change: {_EXEMPT}",
}


async def check_pod_changes(cluster: Cluster, trials: Sequence[Trial]) -> list[Finding]:
    """Return one finding for each distinct change, which names all the pods that get it."""
    affected: dict[tuple[str, Result, str, str], list[str]] = {}
    for trial in trials:
        if trial.sent["kind"] != "Pod" or isinstance(trial.response, Refused):
            continue
        sent, admitted = trial.sent["spec"], trial.response["spec"]
        from_runtime = await _runtime_tolerations(cluster, admitted)
        for found in _changes(sent, admitted, from_runtime, is_helper=trial.sample.is_helper):
            affected.setdefault(found, []).append(trial.sample.id)
    findings = []
    for (check, result, change, effect), pods in affected.items():
        message = f"Admission {change} {describe_pods(list(dict.fromkeys(pods)))}. {effect}"
        findings.append(Finding(check, result, message, _FIXES[check]))
    return findings


async def _runtime_tolerations(cluster: Cluster, spec: Object) -> list[Object] | None:
    """Return the tolerations that the pod's RuntimeClass adds, or None if they are unknown."""
    if (name := spec.get("runtimeClassName")) is None:
        return []
    if isinstance(classes := await cluster.items("runtimeclasses", ""), Refused):
        return None
    chosen = (one.get("scheduling") or {} for one in classes if one["metadata"]["name"] == name)
    return [toleration for scheduling in chosen for toleration in scheduling.get("tolerations") or ()]


def _changes(
    sent: Object, admitted: Object, from_runtime: Sequence[Object] | None, *, is_helper: bool
) -> Iterator[tuple[str, Result, str, str]]:
    """Yield the ID, the result, the description and the effect of each change."""
    deadline = admitted.get("activeDeadlineSeconds")
    if deadline is not None and deadline != sent.get("activeDeadlineSeconds"):
        change = f"sets activeDeadlineSeconds to {deadline} in"
        if is_helper:
            yield DEADLINE, Result.WARNING, change, "The kubelet stops a task that takes longer."
        else:
            yield DEADLINE, Result.FAILURE, change, "The kubelet stops each node after that time."
    ours, theirs = (list(map(_normalized, spec.get("tolerations") or ())) for spec in (sent, admitted))
    # Kubernetes drops a toleration that another one covers, when it merges two lists.
    if removed := [one for one in ours if not any(_covers(other, one) for other in theirs)]:
        effect = "Kubernetes can then evict a pod, or refuse to schedule it, because of a taint."
        yield TOLERATIONS, Result.WARNING, f"removes the tolerations {json.dumps(removed)} from", effect
    if from_runtime is None:
        return
    expected = [*ours, *map(_normalized, from_runtime)]
    if added := [one for one in theirs if one not in expected and not _is_default(one, ours, admitted)]:
        effect = "That can change where a pod runs, and when Kubernetes evicts it."
        yield TOLERATIONS, Result.WARNING, f"adds the tolerations {json.dumps(added)} to", effect


def _normalized(toleration: Object) -> Object:
    """Return a toleration without the fields that have their default value."""
    defaults = {"operator": "Equal"}
    return {name: value for name, value in sorted(toleration.items()) if value not in (None, "", defaults.get(name))}


def _covers(wide: Object, narrow: Object) -> bool:
    """Return whether `wide` tolerates every taint that `narrow` tolerates, for at least as long."""
    any_value = wide.get("operator") == "Exists"
    same_value = (wide.get("operator"), wide.get("value")) == (narrow.get("operator"), narrow.get("value"))
    forever = float("inf")
    return (
        (wide.get("key") == narrow.get("key") or (any_value and "key" not in wide))
        and (any_value or same_value)
        and wide.get("effect") in (None, narrow.get("effect"))
        and wide.get("tolerationSeconds", forever) >= narrow.get("tolerationSeconds", forever)
    )


def _is_default(toleration: Object, ours: Sequence[Object], spec: Object) -> bool:
    """Return whether Kubernetes itself adds a toleration, for a node condition or for an extended resource."""
    key, effect = toleration.get("key", ""), toleration.get("effect")
    containers = (*spec.get("initContainers", ()), *spec["containers"])
    if effect == "NoSchedule" and any(key in one.get("resources", {}).get("limits", ()) for one in containers):
        return True
    # The first matching toleration decides when a pod is evicted, so a second one for the same taint is not harmless.
    is_second = effect == "NoExecute" and any(one.get("key") == key and one.get("effect") == effect for one in ours)
    return key in _DEFAULT_TOLERATIONS and _DEFAULT_TOLERATIONS[key] == effect and not is_second
