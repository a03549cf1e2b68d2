"""Computes what an object counts for in a ResourceQuota, as the API server's quota evaluators do."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from copy import deepcopy
from datetime import datetime, timedelta
from fractions import Fraction

from ccf_operator.cli.cluster.kubectl import Object
from ccf_operator.model.quantities import parse_quantity

Usage = dict[str, Fraction]


def amount(quantity: str | int) -> Fraction:
    """Return the value of a quantity. Raises ValueError if it is invalid."""
    if (found := parse_quantity(quantity)) is None:
        raise ValueError(f"{quantity!r} is not a valid quantity.")
    return found


def total(quota: Object, objects: Iterable[Object], now: datetime) -> Usage:
    """Return what the objects add to a quota, by resource name. Objects outside its scopes add nothing."""
    return _sum(_usage(one, now) for one in objects if _in_scope(quota, one))


def with_defaults(pod: Object, limit_ranges: Sequence[Object]) -> Object:
    """Return a pod with the default requests and limits that the API server would add."""
    pod = deepcopy(pod)
    defaults = [one for it in limit_ranges for one in it["spec"].get("limits") or () if one["type"] == "Container"]
    for container in _containers(pod):
        given = container.get("resources") or {}
        limits = dict(given.get("limits") or {})
        requests = limits | (given.get("requests") or {})
        for one in defaults:
            limits, requests = (one.get("default") or {}) | limits, (one.get("defaultRequest") or {}) | requests
        container["resources"] = {"requests": requests, "limits": limits}
    return pod


def _usage(raw: Object, now: datetime) -> Usage:
    one = Fraction(1)
    if raw["kind"] == "ConfigMap":
        return {"configmaps": one, "count/configmaps": one}
    if raw["kind"] == "Service":
        kind = raw["spec"].get("type")
        has_ports = kind == "NodePort" or (
            kind == "LoadBalancer" and raw["spec"].get("allocateLoadBalancerNodePorts") is not False
        )
        ports = [port for port in raw["spec"].get("ports") or () if has_ports or port.get("nodePort")]
        return {
            "services": one,
            "count/services": one,
            "services.loadbalancers": Fraction(kind == "LoadBalancer"),
            "services.nodeports": Fraction(len(ports)),
        }
    if raw["kind"] == "PersistentVolumeClaim":
        own = {
            "persistentvolumeclaims": one,
            "requests.storage": amount(raw["spec"]["resources"]["requests"]["storage"]),
        }
        prefix = f"{raw['spec'].get('storageClassName')}.storageclass.storage.k8s.io/"
        return {**own, **{prefix + name: value for name, value in own.items()}, "count/persistentvolumeclaims": one}
    if _has_stopped_counting(raw, now):
        return {"count/pods": one}
    requests, limits = _pod_resources(raw, "requests"), _pod_resources(raw, "limits")
    return {
        "pods": one,
        "count/pods": one,
        **requests,
        **{f"requests.{name}": value for name, value in requests.items()},
        **{f"limits.{name}": value for name, value in limits.items()},
    }


def _has_stopped_counting(pod: Object, now: datetime) -> bool:
    metadata = pod["metadata"]
    if deleted := metadata.get("deletionTimestamp"):
        grace = timedelta(seconds=metadata.get("deletionGracePeriodSeconds") or 0)
        if now > datetime.fromisoformat(deleted) + grace:
            return True
    return (pod.get("status") or {}).get("phase") in ("Succeeded", "Failed")


def _pod_resources(pod: Object, side: str) -> Usage:
    """Return the larger of what the running containers and each init container need, plus the runtime's overhead."""

    def of(container: Object) -> Usage:
        return _amounts((container.get("resources") or {}).get(side))

    sidecars: Usage = {}
    peaks = []
    for container in pod["spec"].get("initContainers") or ():
        peaks.append(_sum([sidecars, of(container)]))
        if container.get("restartPolicy") == "Always":
            sidecars = peaks[-1]
    needed = largest([*peaks, _sum([sidecars, *map(of, pod["spec"]["containers"])])])
    overhead = _amounts(pod["spec"].get("overhead"))
    return _sum([needed, {name: value for name, value in overhead.items() if side == "requests" or name in needed}])


def largest(usages: Sequence[Usage]) -> Usage:
    """Return the largest value of each resource."""
    return {name: max(one.get(name, Fraction()) for one in usages) for usage in usages for name in usage}


def _sum(usages: Iterable[Usage]) -> Usage:
    found: Usage = {}
    for usage in usages:
        for name, value in usage.items():
            found[name] = found.get(name, Fraction()) + value
    return found


def _amounts(quantities: Mapping[str, str | int] | None) -> Usage:
    return {name: amount(value) for name, value in (quantities or {}).items()}


def _containers(pod: Object) -> list[Object]:
    return [*(pod["spec"].get("initContainers") or ()), *pod["spec"]["containers"]]


def _in_scope(quota: Object, raw: Object) -> bool:
    spec = quota["spec"]
    scopes = [{"scopeName": name, "operator": "Exists"} for name in spec.get("scopes") or ()]
    scopes += (spec.get("scopeSelector") or {}).get("matchExpressions") or ()
    return all(raw["kind"] == "Pod" and _matches(scope, raw) for scope in scopes)


def _matches(scope: Object, pod: Object) -> bool:
    name: str = scope["scopeName"]
    if name == "PriorityClass":
        priority, values = pod["spec"].get("priorityClassName"), scope.get("values") or ()
        by_operator = {"In": priority in values, "NotIn": priority not in values, "Exists": bool(priority)}
        return by_operator.get(scope["operator"], not priority)
    if name in ("Terminating", "NotTerminating"):
        return (pod["spec"].get("activeDeadlineSeconds") is not None) == (name == "Terminating")
    if name in ("BestEffort", "NotBestEffort"):
        sides = (_pod_resources(pod, side) for side in ("requests", "limits"))
        return any(side.get("cpu") or side.get("memory") for side in sides) == (name == "NotBestEffort")
    return False  # The pods have no affinity across namespaces, and the PVCs have no VolumeAttributesClass.
