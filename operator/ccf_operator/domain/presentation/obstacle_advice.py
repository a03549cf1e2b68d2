"""The advice for each kind of obstacle. The conditions reference page is generated from the same table."""

from __future__ import annotations

import re
from collections.abc import Mapping
from dataclasses import dataclass
from functools import partial

from ccf_operator.api.obstacle_status import Obstacle, ObstacleReason, ObstacleSource
from ccf_operator.domain.presentation.message import (
    Step,
)
from ccf_operator.model.command_lines import kubectl_command

_NAMED = {
    "webhook": re.compile(r"""webhook ["'`]([^"'`\s]+)["'`]"""),
    "policy": re.compile(r"""ValidatingAdmissionPolicy ["'`]([^"'`\s]+)["'`]"""),
    "quota": re.compile(r"""exceeded quota: ([^,\s]+)"""),
    "image": re.compile(r"""image ["'`]([^"'`\s]+)["'`]"""),
    "missing": re.compile(r"""((?:configmap|secret|persistentvolumeclaim|serviceaccount)s? ["'`][^"'`]+["'`])"""),
    "storageclass": re.compile(r"""(?i)storageclass(?:\.storage\.k8s\.io)? ["'`]([^"'`\s]+)["'`]"""),
}
"""Patterns that find names in the messages of Kubernetes. They never need to match the operator's own text."""


@dataclass(frozen=True)
class Advice:
    """What an obstacle means, what to do, and the command for it.

    `{object}`, `{namespace}`, `{kind}` and `{name}` stand for its object, `{machine}` and `{container}` for its
    culprit, and the keys of `_NAMED` for names in its message.
    """

    source: ObstacleSource
    reason: ObstacleReason
    means: str
    do: str
    command: str | None = None

    @property
    def step(self) -> Step:
        """The advice with its placeholders."""
        return Step(self.do, self.command)


_API, _STORAGE, _SCHEDULER, _KUBELET, _CCF, _NETWORK = (
    ObstacleSource.API_SERVER,
    ObstacleSource.STORAGE,
    ObstacleSource.SCHEDULER,
    ObstacleSource.KUBELET,
    ObstacleSource.CCF,
    ObstacleSource.NETWORK,
)

_in_namespace = partial(kubectl_command, namespace="{namespace}")

_POLICIES = kubectl_command("get", "networkpolicy", "-n", "{namespace}")
_LOGS = _in_namespace("logs", "{name}", "-c", "ccf")
_GROW = (
    "make room on {name} (ENOSPC): raise spec.storage.size, which has volumes grow where their storage class allows "
    "it; new volumes have that size in any case"
)
_DESCRIBE = _in_namespace("describe", "{kind}", "{name}")

ADVICE: tuple[Advice, ...] = (
    Advice(
        _API,
        ObstacleReason.WEBHOOK_FAILED,
        "An admission webhook could not be asked, and its `failurePolicy` is Fail.",
        "bring admission webhook {webhook} back, or delete its configuration",
        kubectl_command("get", "validatingwebhookconfigurations,mutatingwebhookconfigurations", "-o", "wide"),
    ),
    Advice(
        _API,
        ObstacleReason.ADMISSION_DENIED,
        "An admission webhook has refused the object.",
        "let admission webhook {webhook} accept {object}, or correct what it objects to",
    ),
    Advice(
        _API,
        ObstacleReason.POLICY_DENIED,
        "A ValidatingAdmissionPolicy has refused the object.",
        "let the policy accept {object}",
        kubectl_command("get", "validatingadmissionpolicy", "{policy}", "-o", "yaml"),
    ),
    Advice(
        _API,
        ObstacleReason.POD_SECURITY,
        "The namespace enforces a Pod Security level that the pod does not keep.",
        "correct spec.pods, or the namespace's label",
        kubectl_command("get", "namespace", "{namespace}", "--show-labels"),
    ),
    Advice(
        _API,
        ObstacleReason.QUOTA_EXCEEDED,
        "A ResourceQuota leaves no room.",
        "raise the quota or free what counts in it",
        _in_namespace("describe", "resourcequota", "{quota}"),
    ),
    Advice(
        _API,
        ObstacleReason.EXPANSION_NOT_ALLOWED,
        "The storage class of a claim does not let it grow to `spec.storage.size`.",
        "if the storage driver can do it, set allowVolumeExpansion: true in the storage class of {name} "
        f"({kubectl_command('get', 'storageclass')}); else replace the nodes one after the other: new volumes have "
        "the new size",
    ),
    Advice(
        _API,
        ObstacleReason.NAMESPACE_TERMINATING,
        "The namespace is being deleted: nothing can be created in it.",
        "see what holds it",
        kubectl_command("get", "namespace", "{namespace}", "-o", "yaml"),
    ),
    Advice(
        _API,
        ObstacleReason.FORBIDDEN,
        "The operator has no right to do it, or an admission plugin forbids it.",
        "give the operator the right that is missing (helm upgrade of its chart), or correct what is forbidden",
    ),
    Advice(
        _API, ObstacleReason.UNAUTHORIZED, "The API server does not know the operator.", "restart the operator's pod"
    ),
    Advice(
        _API,
        ObstacleReason.TOO_LARGE,
        "The object is larger than the API server takes.",
        "make the constitution and the members' files and data smaller: they go into one ConfigMap of at most 1 MiB",
    ),
    Advice(
        _API,
        ObstacleReason.THROTTLED,
        "The API server has too much to do.",
        "nothing, if it passes: it is tried again; else find out who keeps the API server busy",
    ),
    Advice(
        _API,
        ObstacleReason.DATABASE_FULL,
        "The API server's database (etcd) takes no more.",
        "free or raise etcd's space quota, and disarm its alarm",
    ),
    Advice(
        _API,
        ObstacleReason.CONFLICT,
        "Something else changes the object all the time.",
        "find out who does",
        _in_namespace("get", "{kind}", "{name}", "-o", "yaml", "--show-managed-fields"),
    ),
    Advice(
        _API,
        ObstacleReason.INVALID,
        "The API server does not accept the object.",
        "correct the field of the spec that the message names",
    ),
    Advice(
        _API,
        ObstacleReason.NOT_FOUND,
        "Something that the object needs does not exist.",
        "create what the message names",
    ),
    Advice(
        _API,
        ObstacleReason.NOT_RENDERABLE,
        "The object cannot be made from what is known.",
        "correct the spec or what it refers to",
    ),
    Advice(
        _API,
        ObstacleReason.UNAVAILABLE,
        "The API server, or what it asks, fails.",
        "nothing, if it passes: it is tried again; else see the API server's log",
    ),
    Advice(
        _SCHEDULER,
        ObstacleReason.UNSCHEDULABLE,
        "No Kubernetes Node can take the pod.",
        "make room for {name}, as the scheduler's words say, or bring back the machine its volume is on",
    ),
    Advice(
        _SCHEDULER,
        ObstacleReason.CORDONED,
        "The machine that has the pod's volume takes no new pods: somebody has cordoned it.",
        f"let it take pods again: {kubectl_command('uncordon', '{machine}')}; or wait until whoever drains it has "
        "done so",
    ),
    Advice(
        _KUBELET,
        ObstacleReason.IMAGE_PULL_BACK_OFF,
        "The image cannot be pulled.",
        "correct spec.image or spec.imagePullSecrets, or make image {image} available",
    ),
    Advice(
        _KUBELET,
        ObstacleReason.ERR_IMAGE_NEVER_PULL,
        "The image is not on the machine, and the pull policy is Never.",
        "load image {image} onto the machine, or correct spec.imagePullPolicy",
    ),
    Advice(
        _KUBELET,
        ObstacleReason.INVALID_IMAGE_NAME,
        "The image's name cannot be one.",
        "correct spec.image",
    ),
    Advice(
        _KUBELET,
        ObstacleReason.CREATE_CONTAINER_CONFIG_ERROR,
        "The container cannot be made: something that it refers to is not there, or not allowed.",
        "create or correct {missing}, which the message names",
    ),
    Advice(
        _KUBELET,
        ObstacleReason.CREATE_CONTAINER_ERROR,
        "The container runtime cannot make the container.",
        "see the pod's events",
        _DESCRIBE,
    ),
    Advice(
        _KUBELET,
        ObstacleReason.RUN_CONTAINER_ERROR,
        "The container runtime cannot start the container.",
        "correct spec.command or spec.image, if the message says that there is no such file; else see the pod's events",
        _DESCRIBE,
    ),
    Advice(
        _KUBELET,
        ObstacleReason.CRASH_LOOP_BACK_OFF,
        "A container that was put into the pod ends again and again.",
        "see what it says",
        _in_namespace("logs", "{name}", "--all-containers", "--previous"),
    ),
    Advice(
        _KUBELET,
        ObstacleReason.CONTAINERS_NOT_INITIALIZED,
        "A container that somebody has put into the pod, as service meshes do, runs before those of the node, and they "
        "wait for it.",
        f"see what it waits for: {_in_namespace('logs', '{name}', '-c', '{container}')}; or keep it out of the pods",
    ),
    Advice(
        _KUBELET,
        ObstacleReason.CONTAINERS_NOT_READY,
        "A node answers, and its pod is not Ready, so that no client is led to it: mostly for a container that "
        "somebody has put into it.",
        "see which container is not ready, and why",
        _DESCRIBE,
    ),
    Advice(
        _KUBELET,
        ObstacleReason.READINESS_GATES_NOT_READY,
        "A node answers, and its pod is not Ready, so that no client is led to it: somebody has given it a readiness "
        "gate, and has not opened that.",
        "see who is to set the condition that the message names, as a load balancer's controller",
        _DESCRIBE,
    ),
    Advice(
        _KUBELET,
        ObstacleReason.OOM_KILLED,
        "A node, or the init container that reads its ledger, was killed, for it needed more memory than its limit.",
        "raise spec.pods.resources.limits.memory",
    ),
    Advice(
        _KUBELET,
        ObstacleReason.FAILED_MOUNT,
        "The kubelet cannot mount a volume of the pod.",
        "see which volume, and why",
        _DESCRIBE,
    ),
    Advice(
        _STORAGE,
        ObstacleReason.FAILED_ATTACH_VOLUME,
        "The volume cannot be attached to the machine.",
        f"find out where it is attached: {kubectl_command('get', 'volumeattachments')}; a machine that is down for "
        "good keeps its volumes until it is tainted node.kubernetes.io/out-of-service",
    ),
    Advice(
        _KUBELET,
        ObstacleReason.FAILED_CREATE_POD_SANDBOX,
        "The machine cannot make the pod's sandbox: its pod network or its container runtime fails.",
        "see the pod's events, and the machine's network plugin",
        _DESCRIBE,
    ),
    Advice(
        _KUBELET,
        ObstacleReason.NETWORK_NOT_READY,
        "The machine's pod network is not ready.",
        "see the machine's network plugin, and",
        kubectl_command("describe", "node"),
    ),
    Advice(
        _STORAGE,
        ObstacleReason.PROVISIONING_FAILED,
        "The volume cannot be provisioned.",
        "correct the storage class or its provisioner",
        kubectl_command("describe", "storageclass", "{storageclass}"),
    ),
    Advice(
        _STORAGE,
        ObstacleReason.FAILED_BINDING,
        "No volume is there for the claim, and no storage class makes one.",
        "make a volume for it, or name a storage class",
        kubectl_command("get", "storageclasses,persistentvolumes"),
    ),
    Advice(
        _STORAGE,
        ObstacleReason.EXTERNAL_PROVISIONING,
        "The storage class's provisioner has not made the volume yet.",
        "see that the provisioner runs, which the message names",
    ),
    Advice(
        _STORAGE,
        ObstacleReason.VOLUME_TOO_FULL,
        "A volume that a new node could use has no room for what it would write.",
        _GROW,
    ),
    Advice(
        _STORAGE,
        ObstacleReason.VOLUME_FULL,
        "A volume is full or nearly so (ENOSPC): its node has ended for that, or will.",
        _GROW,
    ),
    Advice(
        _STORAGE,
        ObstacleReason.OTHER_USER,
        "`spec.pods.runAsUser` was changed, and only the former user can read what the nodes have written: pods go on "
        "running as that.",
        "set spec.pods.runAsUser to the user that status.runAsUser names",
        _in_namespace("edit", "{kind}", "{name}"),
    ),
    Advice(
        _STORAGE,
        ObstacleReason.NEWER_FORMAT,
        "A later release of the operator wrote the volume, or the annotation of its PVC. The operator does not "
        "overwrite it or give the volume to a joiner, and a recovery requires approval.",
        "upgrade the operator to the release that wrote {name}, or to a later one",
    ),
    Advice(
        _CCF,
        ObstacleReason.ABORTED,
        "A CCF node gave up by itself; the message has its last words.",
        "correct the spec, the image or the constitution, if the words speak of them; it is tried again",
    ),
    Advice(
        _CCF,
        ObstacleReason.REFUSED,
        "A CCF node has refused what the operator asked of it.",
        "nothing, if it passes: it is tried again",
    ),
    Advice(
        _CCF,
        ObstacleReason.UNEXPECTED_ANSWER,
        "For more than a minute, a CCF node has returned an error, an unreadable response or an unknown value. "
        "`status.unexpectedAnswers` has the endpoint and CCF's status code and message.",
        "check that this operator supports the node's CCF version, and read the node's log",
        _LOGS,
    ),
    Advice(
        _NETWORK,
        ObstacleReason.TIMED_OUT,
        "A node runs, and packets to it are lost: a network policy or the pod network drops them.",
        "see which policies apply to {name} and to the operator's pod",
        _POLICIES,
    ),
    Advice(
        _NETWORK,
        ObstacleReason.REFUSED,
        "A node's container runs, and nothing listens at its address: it is not so far yet, listens on IPv4 only, or "
        "a policy refuses.",
        "see what it says and which policies apply",
        f"{_LOGS}; {_POLICIES}",
    ),
    Advice(
        _NETWORK,
        ObstacleReason.NO_REPLY,
        "A node takes connections and says nothing: its process hangs, is frozen, or has too much to do.",
        "see what it does",
        f"{_LOGS}; {_in_namespace('top', 'pod', '{name}')}",
    ),
    Advice(
        _NETWORK,
        ObstacleReason.UNREACHABLE,
        "There is no way from the operator to a node that runs: a route is missing, or a firewall rejects.",
        "see the pod network of both machines",
        f"{_in_namespace('get', 'pod', '{name}', '-o', 'wide')}; {_POLICIES}",
    ),
    Advice(
        _NETWORK,
        ObstacleReason.NAME_DOES_NOT_RESOLVE,
        "The name of a node does not resolve.",
        "see that the cluster's DNS works, and that the chart value clusterDomain is the cluster's",
    ),
    Advice(
        _NETWORK,
        ObstacleReason.TLS,
        "What answers at a node's address does not agree on TLS: a proxy or a service mesh may be between.",
        "see whether something was put into the pods or between them",
        _in_namespace("describe", "pod", "{name}"),
    ),
    Advice(
        _NETWORK,
        ObstacleReason.PROTOCOL,
        "What answers at a node's address does not speak as a node does: a proxy or a service mesh may be between.",
        "see whether something was put into the pods or between them",
        _in_namespace("describe", "pod", "{name}"),
    ),
    Advice(
        _NETWORK,
        ObstacleReason.NOT_HEARD_OF,
        "A joiner runs, and the service it is to join has heard nothing of it: the name or the address at which it is "
        "to ask leads nowhere.",
        "see that the chart value clusterDomain is the cluster's, that DNS works, and that policies let nodes reach "
        "one another, ports 8081 and 8444",
        _POLICIES,
    ),
)
"""Every kind of obstacle with a line of its own."""

_BY_KIND: Mapping[tuple[ObstacleSource, str], Step] = {(one.source, one.reason): one.step for one in ADVICE}

_OTHERWISE = {
    _API: Step("the API server refuses it: correct what its words name"),
    _STORAGE: Step("see the events", _DESCRIBE),
    _SCHEDULER: Step("make room for {name}, as the scheduler's words say"),
    _KUBELET: Step("see the kubelet's words", _DESCRIBE),
    _CCF: Step("see what the node says", _in_namespace("logs", "{name}", "--all-containers")),
    _NETWORK: Step("see that the operator's pod can reach {object}: network policies, DNS, the pod network"),
}

_WHERE_TO_LOOK = {"quota": "", "image": "(see the message)", "storageclass": "", "policy": "", "machine": "NAME"}


def step_for(obstacle: Obstacle, namespace: str) -> Step:
    """Return what to do about an obstacle."""
    template = _BY_KIND.get((obstacle.source, obstacle.reason)) or _OTHERWISE[obstacle.source]
    words = _words(obstacle, namespace)
    return Step(template.text.format(**words), template.command and template.command.format(**words).rstrip())


def _words(one: Obstacle, namespace: str) -> dict[str, str]:
    found = {
        word: match.group(1) if (match := pattern.search(one.message)) else _WHERE_TO_LOOK.get(word, "it")
        for word, pattern in _NAMED.items()
    }
    found |= {word: one.culprit or _WHERE_TO_LOOK.get(word, "it") for word in ("machine", "container")}
    return {
        **found,
        "object": one.object,
        "kind": one.object_kind.lower(),
        "name": one.object_name,
        "namespace": namespace,
    }
