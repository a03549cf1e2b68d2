"""Derives the spec of a drill's network, without the settings through which it could affect the original."""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from copy import deepcopy

from ccf_operator.api.backup_location import PREFIX_PATTERN
from ccf_operator.cli.cluster.kubectl import Object
from ccf_operator.cli.drill.original import SNAPSHOT
from ccf_operator.cli.errors import Exit, Failure
from ccf_operator.model import labels

Path = tuple[str, ...]

_OPERATOR_LABELS = {labels.NAME: "ccf", labels.MANAGED_BY: labels.FIELD_MANAGER}
_LONGEST_PREFIX = 200
_REPLACED: Sequence[Path] = (
    ("recoveryThreshold",),
    ("deletionProtection",),
    ("restore",),
    ("restoreDrill",),
    ("standby",),
    ("rollout",),
    ("recovery", "mode"),
)
_SHARED: Sequence[Path] = (
    ("services",),
    ("governance", "operatorMember"),
    ("certificates", "subjectAltNames"),
    ("pods", "sidecars"),
    ("pods", "priorityClassName"),
)
_NOT_IN_COPY: Sequence[Path] = (("dnsSuffix",), ("extraInterfaces",), ("recovery", "snapshotBefore"))


def twin_spec(
    original: Object, selecting: Sequence[Object], *, with_secrets: bool, restore: Object | None
) -> tuple[Object, list[str]]:
    """Return the spec, and the settings that it omits. The caller replaces the members and the constitution.

    `selecting` are the namespace's Services and PodDisruptionBudgets. `restore` is set for a copy from a backup.
    """
    spec = deepcopy(original)
    pods = spec.setdefault("pods", {})
    for path in _REPLACED:
        _remove(spec, path)
    if restore and original.get("rollout", {}).get("allowDowngrade"):  # A newer CCF may have written the backup.
        spec["rollout"] = {"allowDowngrade": True}
    paths = [*_SHARED, *(_NOT_IN_COPY if restore else ())]
    paths += [("pods", "labels", key) for raw in selecting for key in _selected_labels(raw, pods.get("labels", {}))]
    paths += [("pods", "annotations", key) for key in pods.get("annotations", {}) if key.startswith("external-dns.")]
    omitted = [".".join(path) for path in paths if _remove(spec, path)]
    for interface in (spec.get("clientInterface", {}), *spec.get("extraInterfaces", ())):
        omitted += [f"the redirect to {target}" for target in interface.get("redirections", {}).values()]
        interface.get("redirections", {}).clear()
    mounted = {mount["name"] for mount in pods.get("volumeMounts", ())}
    if "volumes" in pods:  # An older CRD refuses even an empty list.
        pods["volumes"] = [volume for volume in pods["volumes"] if volume["name"] in mounted]
    if not with_secrets:
        omitted += _remove_secrets(spec)
    return spec | ({"nodes": 1, "restoreDrill": restore} if restore else {}), omitted


def _remove(spec: Object, path: Path) -> object:
    for name in path[:-1]:
        spec = spec.get(name, {})
    return spec.pop(path[-1], None)


def _remove_secrets(spec: Object) -> list[str]:
    """Remove the application's Secrets, with which it could act as the original. Return what was removed."""
    pods = spec["pods"]
    variables = [item["name"] for item in spec.get("env", ()) if "secretKeyRef" in item.get("valueFrom", {})]
    volumes = [volume["name"] for volume in pods.get("volumes", ()) if "secret" in volume]
    for parent, key, names in ((spec, "env", variables), (pods, "volumes", volumes), (pods, "volumeMounts", volumes)):
        if names:
            parent[key] = [item for item in parent[key] if item["name"] not in names]
    return [f"the Secret in {name} (see --with-secrets)" for name in (*variables, *volumes)]


def _selected_labels(raw: Object, own: Object) -> Iterator[str]:
    selector = raw["spec"].get("selector") or {}
    wanted = selector if raw["kind"] == "Service" else selector.get("matchLabels", {})
    known = own | _OPERATOR_LABELS  # A webhook can add any other label.
    if labels.NETWORK not in wanted and all(known.get(key, value) == value for key, value in wanted.items()):
        yield from wanted
        yield from (term["key"] for term in selector.get("matchExpressions", ()))


def selects_every_network(service: Object) -> bool:
    """Return whether a Service would send the original's clients to the pods of a drill."""
    selector = service["spec"].get("selector") or {}
    if not selector or selector.keys() & {labels.NETWORK, labels.NODE, labels.VOLUME}:
        return False
    return all(key.startswith(f"{labels.GROUP}/") or _OPERATOR_LABELS.get(key) == selector[key] for key in selector)


def own_location(location: Object, name: str, parent: str | None) -> Object:
    """Return a location in the same storage. It is next to the original's, whose searches include longer prefixes."""
    if SNAPSHOT in location:
        return location
    own = deepcopy(location) | {"prefix": f"{parent.rstrip('/')}/{name}" if parent else f"{location['prefix']}-{name}"}
    is_valid = re.fullmatch(PREFIX_PATTERN, own["prefix"]) and len(own["prefix"]) <= _LONGEST_PREFIX
    if not is_valid or own["prefix"].startswith(f"{location['prefix']}/"):
        fix = f"Set --prefix to a short path outside {location['prefix']}, with letters, digits, '-', '_' and '/'."
        raise Failure(Exit.USAGE, f"The drill cannot use the prefix {own['prefix']!r}.", fix)
    if lock := own.get("s3", {}).get("objectLockRetention"):
        lock["days"] = 1
    return own


def address(location: Object) -> str:
    """Return a location as the backup commands write it."""
    for kind, scheme in {"s3": "s3", "gcs": "gs", "azure": "az", "persistentVolumeClaim": "pvc"}.items():
        if store := location.get(kind):
            name = store.get("bucket") or store.get("container") or store["claimName"]
            return f"{scheme}://{name}/{location['prefix']}"
    return "a VolumeSnapshot"
