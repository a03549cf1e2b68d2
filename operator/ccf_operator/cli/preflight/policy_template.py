"""Derives the input of Microsoft's policy generator from the pod that the operator renders for a node.

`az confcom acipolicygen --virtual-node-yaml` turns a pod manifest into a security policy, whose digest is the host data
that the members allow. The template contains only what a policy can constrain, so it does not depend on the name of the
network, the node or the PVC.
"""

from __future__ import annotations

import re
from datetime import UTC, datetime

from ccf_operator.ccf.versions.releases import LINES
from ccf_operator.ccf.versions.version import CCFVersion
from ccf_operator.cli.cluster.kubectl import Object
from ccf_operator.cli.errors import Exit, Failure
from ccf_operator.cli.preflight.sample_objects import network_ref, samples
from ccf_operator.domain.default_durability import EffectiveSpec
from ccf_operator.model.container_environment import UNREAD, environment_of

_NAME = "ccf-node"

_WORKLOAD_IDENTITY = "azure.workload.identity/use"
"""The only label that the generator reads. It allows the variables and the token that workload identity injects."""

_UNCONSTRAINED = frozenset({"ports", "resources", "imagePullPolicy", "terminationMessagePolicy"})
"""The fields of a container that do not affect a policy."""

_DEFAULT_CAPABILITIES = (
    *("AUDIT_WRITE", "CHOWN", "DAC_OVERRIDE", "FOWNER", "FSETID", "KILL", "MKNOD"),
    *("NET_BIND_SERVICE", "NET_RAW", "SETFCAP", "SETGID", "SETPCAP", "SETUID", "SYS_CHROOT"),
)
"""The capabilities that the generator grants unless each is dropped by its `CAP_` name. It ignores `ALL`.

CCF needs none of them. The VM removes the capabilities that the policy does not list, whatever the runtime requests.
"""

_PINNED = re.compile(r"@sha256:[0-9a-f]{64}\Z")


def template(spec: EffectiveSpec, version: CCFVersion) -> Object:
    """Return the pod from which the generator creates one policy for all nodes of a network.

    Start, Join and Recover pods differ only in what a policy does not constrain, so any one of them will do.
    """
    versioned = spec.model_copy(update={"ccf_version": str(version)})
    rendered = samples(versioned, network_ref(_NAME, _NAME, None), _NAME, (), datetime.now(UTC))
    return policy_input(next(one.manifest for one in rendered if one.id == "pod.joiner"))


def policy_input(pod: Object) -> Object:
    """Return the part of a pod that a security policy constrains, in the form that the generator needs."""
    body = pod["spec"]
    labels = {key: value for key, value in pod["metadata"]["labels"].items() if key == _WORKLOAD_IDENTITY}
    return {
        "apiVersion": "v1",
        "kind": "Pod",
        "metadata": {"name": _NAME, **({"labels": labels} if labels else {})},
        "spec": {
            "securityContext": body["securityContext"],
            **{key: list(map(_container, body[key])) for key in ("initContainers", "containers") if body.get(key)},
            # The generator reads only the type of a volume, to decide whether its mounts are read-only.
            "volumes": [{key: value if key == "name" else {} for key, value in one.items()} for one in body["volumes"]],
        },
    }


def depends_on_version(spec: EffectiveSpec) -> bool:
    """Return whether the template differs between the major versions of CCF."""
    first, *others = (template(spec, line.newest) for line in LINES.values())
    return any(other != first for other in others)


def is_pinned(image: str) -> bool:
    """Return whether an image reference includes a digest."""
    return _PINNED.search(image) is not None


def _container(container: Object) -> Object:
    kept = {
        key: value
        for key, value in container.items()
        if key not in _UNCONSTRAINED and (not key.endswith("Probe") or "exec" in value)
    }
    # The generator does not expand references to variables, and the policy must match the kubelet's result.
    environment = environment_of(container)
    if environment.values:
        # The generator turns `valueFrom` into a wildcard, because the template does not include the Secret.
        kept["env"] = [
            one | {"value": _known(environment.value(one["name"]), f"variable {one['name']}")}
            if "value" in one
            else one
            for one in container["env"]
        ]
    for key in container.keys() & {"command", "args"}:
        kept[key] = [_known(environment.expand(word), word) for word in container[key]]
    mounts = container.get("volumeMounts", ())
    kept["volumeMounts"] = [{key: value for key, value in mount.items() if key != "subPath"} for mount in mounts]
    dropped = [f"CAP_{name}" for name in _DEFAULT_CAPABILITIES]
    kept["securityContext"] = {**container["securityContext"], "capabilities": {"drop": dropped}}
    return kept


def _known(expanded: str, what: str) -> str:
    """Return an expanded text, unless it depends on a value that the template does not show."""
    if UNREAD in expanded:
        why = f"A policy cannot allow {what}, because it refers to a variable that uses valueFrom."
        raise Failure(Exit.USAGE, why, "Remove the reference, and let the program read the variable.")
    return expanded
