"""Lists the advice for each kind of obstacle. The conditions reference page is generated from the same table."""

from __future__ import annotations

import re
from collections.abc import Hashable, Mapping, Sequence
from dataclasses import dataclass, replace

from ccf_operator.api.obstacle_status import ExpansionState, Obstacle, ObstacleReason, ObstacleSource
from ccf_operator.domain.presentation import offers
from ccf_operator.domain.presentation.message import (
    Step,
    listed,
)
from ccf_operator.domain.presentation.offers import Offer
from ccf_operator.model.command_lines import ReadingVerb, ReadOnlyCommand, kubectl_command, one_per_line, shell_words

_NAME_PATTERNS = {
    "webhook": re.compile(r"""webhook ["'`]([^"'`\s]+)["'`]"""),
    "policy": re.compile(r"""(?:ValidatingAdmissionPolicy|\bpolicy) ["'`]([^-"'`\s][^"'`\s]*)["'`]"""),
    "quota": re.compile(r"""(?:exceeded|failed|unknown for) quota: ([^-,:\s][^,:\s]*)"""),
    "image": re.compile(r"""image ["'`]([^"'`\s]+)["'`]"""),
    "missing": re.compile(r"""((?:configmap|secret|persistentvolumeclaim|serviceaccount)s? ["'`][^"'`]+["'`])"""),
    "storageclass": re.compile(r"""(?i)storageclass(?:\.storage\.k8s\.io)? ["'`]([^-"'`\s][^"'`\s]*)["'`]"""),
}
"""Patterns that find names in the messages of Kubernetes. They never need to match the operator's own text.

A name that enters a command must not start with a hyphen, because kubectl would read it as a flag.
"""


@dataclass(frozen=True)
class Advice:
    """What an obstacle means, what to do, and the command for it.

    The text and the command are templates. `{object}`, `{namespace}`, `{kind}` and `{name}` refer to the obstacle's
    object. `{names}`, `{volumes}` and `{pods}` list all objects with the same cause. `{machine}` and `{container}`
    refer to its culprit. The keys of `_NAME_PATTERNS` refer to names in its message.
    """

    source: ObstacleSource
    reason: ObstacleReason
    means: str
    do: str
    offer: ReadOnlyCommand | Offer | None = None

    @property
    def step(self) -> Step:
        """The advice with its placeholders."""
        return Step(self.do, self.offer)


_API, _STORAGE, _SCHEDULER, _KUBELET, _CCF, _NETWORK = (
    ObstacleSource.API_SERVER,
    ObstacleSource.STORAGE,
    ObstacleSource.SCHEDULER,
    ObstacleSource.KUBELET,
    ObstacleSource.CCF,
    ObstacleSource.NETWORK,
)


def _in_namespace(verb: ReadingVerb, *words: str) -> ReadOnlyCommand:
    return kubectl_command(verb, *words, namespace="{namespace}")


# This lists a category, because kubectl fails for an unknown kind, such as MutatingAdmissionPolicy before 1.36.
_LIST_MUTATING = ReadOnlyCommand(f"{kubectl_command('get', 'api-extensions', '-o', 'name')} | grep ^mutating")
LIST_WEBHOOKS = kubectl_command("get", "validatingwebhookconfigurations,mutatingwebhookconfigurations", "-o", "wide")

_POLICIES = kubectl_command("get", "networkpolicy", "-n", "{namespace}")
_LOGS = _in_namespace("logs", "{name}", "-c", "ccf")
_GROW = (
    "Enlarge {volumes} by raising spec.storage.size above the current capacity. If the storage class cannot expand "
    "volumes, enlarge the disks in your storage system."
)
_DESCRIBE = _in_namespace("describe", "{kind}", "{names}")

ADVICE: tuple[Advice, ...] = (
    Advice(
        _API,
        ObstacleReason.WEBHOOK_FAILED,
        "The API server could not call an admission webhook whose `failurePolicy` is `Fail`.",
        "Repair the admission webhook {webhook}, or delete its configuration. To list the configurations, run:",
        LIST_WEBHOOKS,
    ),
    Advice(
        _API,
        ObstacleReason.ADMISSION_DENIED,
        "An admission webhook rejected the object.",
        "Configure the admission webhook {webhook} to accept {object}, or correct what it rejects.",
    ),
    Advice(
        _API,
        ObstacleReason.POLICY_DENIED,
        "A ValidatingAdmissionPolicy rejected the object, or a MutatingAdmissionPolicy failed.",
        "Change the policy so that it accepts {object}. To see the policy, run:",
        kubectl_command("get", "{policy_kind}", "{policy}", "-o", "yaml"),
    ),
    Advice(
        _API,
        ObstacleReason.POD_SECURITY,
        "The pod violates the Pod Security level that the namespace enforces.",
        "Correct spec.pods, or change the Pod Security label of the namespace. The node pods of a confidential "
        "network need the level baseline. To see the labels, run:",
        kubectl_command("get", "namespace", "{namespace}", "--show-labels"),
    ),
    Advice(
        _API,
        ObstacleReason.QUOTA_EXCEEDED,
        "The object would exceed a ResourceQuota, or lacks a request or a limit that the quota requires.",
        "Raise the quota, or free resources that count against it. If the quota requires a request or a limit, set it "
        "in spec.pods.resources. To see the quota and its usage, run:",
        _in_namespace("describe", "resourcequota", "{quota}"),
    ),
    Advice(
        _API,
        ObstacleReason.LIMIT_RANGE_VIOLATED,
        "The resources of a pod or the size of a PVC are outside the bounds of a LimitRange.",
        "Change the LimitRange, or the network's spec.pods.resources for a node, spec.pods.helperResources for a "
        "helper pod, or spec.storage.size for a PVC. To see the bounds, run:",
        _in_namespace("describe", "limitrange"),
    ),
    Advice(
        _API,
        ObstacleReason.SECURITY_CONTEXT_CONSTRAINTS,
        "No OpenShift security context constraint (SCC) that the pod may use allows its settings.",
        "For a new network, set spec.pods.userAssignment: Platform, so that OpenShift assigns the user ID. An existing "
        "service must keep the user ID in status.runAsUser, so let the pod's ServiceAccount use an SCC that allows "
        "it. Also check the other security settings in spec.pods. To see the IDs that the namespace allows, run:",
        kubectl_command("describe", "namespace", "{namespace}"),
    ),
    Advice(
        _API,
        ObstacleReason.SERVICE_ACCOUNT_MISSING,
        "The pod's ServiceAccount does not exist.",
        "Create the ServiceAccount, or correct serviceAccountName in spec.pods or in the backup location. To list the "
        "ServiceAccounts, run:",
        _in_namespace("get", "serviceaccount"),
    ),
    Advice(
        _API,
        ObstacleReason.PRIORITY_CLASS_MISSING,
        "The pod's PriorityClass does not exist.",
        "Create the PriorityClass, or correct spec.pods.priorityClassName. To list the classes, run:",
        kubectl_command("get", "priorityclass"),
    ),
    Advice(
        _API,
        ObstacleReason.RUNTIME_CLASS_MISSING,
        "The pod's RuntimeClass does not exist.",
        "Create the RuntimeClass, or correct spec.pods.runtimeClassName. To list the classes, run:",
        kubectl_command("get", "runtimeclass"),
    ),
    Advice(
        _API,
        ObstacleReason.ADMISSION_PLUGIN_DENIED,
        "Another admission plugin of the API server rejected the object.",
        "Correct the setting that the API server rejects, or ask your cluster administrator to allow {object}.",
    ),
    Advice(
        _API,
        ObstacleReason.EXPANSION_NOT_ALLOWED,
        "The storage class of a PVC does not allow expansion to `spec.storage.size`.",
        "If the storage driver supports expansion, set allowVolumeExpansion: true in the storage class of {name}. "
        "Otherwise, replace the nodes one at a time, because new volumes get the new size. If the service is down, "
        "enlarge the disk and its file system in the storage system instead. To list the storage classes, run:",
        kubectl_command("get", "storageclass"),
    ),
    Advice(
        _API,
        ObstacleReason.IPV4_UNAVAILABLE,
        "The cluster has no IPv4 range for Services.",
        "CCF nodes listen and connect only over IPv4, so they cannot run on an IPv6-only cluster. Create the network "
        "on an IPv4 or dual-stack cluster.",
    ),
    Advice(
        _API,
        ObstacleReason.NAMESPACE_TERMINATING,
        "The namespace is being deleted, so nothing can be created in it.",
        "Check what keeps the namespace in the Terminating phase:",
        kubectl_command("get", "namespace", "{namespace}", "-o", "yaml"),
    ),
    Advice(
        _API,
        ObstacleReason.FORBIDDEN,
        "The operator lacks an RBAC permission.",
        "Grant the missing RBAC permission by upgrading the operator's Helm release. If the chart value "
        "watchNamespaces is set, it must include {namespace}.",
    ),
    Advice(
        _API,
        ObstacleReason.UNAUTHORIZED,
        "The API server does not accept the operator's credentials.",
        "Restart the operator's pod.",
    ),
    Advice(
        _API,
        ObstacleReason.TOO_LARGE,
        "The object exceeds the size limit of the API server.",
        "Reduce the size of the constitution and of the members' files and data. They must fit into one ConfigMap of "
        "at most 1 MiB.",
    ),
    Advice(
        _API,
        ObstacleReason.THROTTLED,
        "The API server is overloaded.",
        "The operator retries automatically. If the problem lasts, find out which clients overload the API server.",
    ),
    Advice(
        _API,
        ObstacleReason.DATABASE_FULL,
        "The database of the API server (etcd) is full.",
        "Free space in etcd or raise its space quota. Then disarm its alarm.",
    ),
    Advice(
        _API,
        ObstacleReason.NAME_TAKEN,
        "An object with the same name belongs to another owner.",
        "The operator does not change {object}. Check who uses it, and delete it if it is no longer needed:",
        _in_namespace("get", "{kind}", "{name}", "-o", "yaml"),
    ),
    Advice(
        _API,
        ObstacleReason.CONFLICT,
        "Another client keeps changing the object.",
        "Find out which client changes {object}:",
        _in_namespace("get", "{kind}", "{name}", "-o", "yaml", "--show-managed-fields"),
    ),
    Advice(
        _API,
        ObstacleReason.INVALID,
        "The API server rejects the object as invalid.",
        "Correct the spec field that the obstacle names. If it names a resource limit that you did not set, that limit "
        "is the default of a LimitRange. Set your own in spec.pods.resources.",
    ),
    Advice(
        _API,
        ObstacleReason.NOT_FOUND,
        "The object depends on another object that does not exist.",
        "Create the missing object that the obstacle names.",
    ),
    Advice(
        _API,
        ObstacleReason.NOT_RENDERABLE,
        "The operator cannot build the object from the spec and its inputs.",
        "Correct the spec or the objects that it refers to.",
    ),
    Advice(
        _API,
        ObstacleReason.SECRET_NOT_ALLOWED,
        "A pod would use an operator member's Secret, or one that the chart does not "
        "[allow](../concepts/security.md#restrict-secrets).",
        "Remove the references to these Secrets. Unless a Secret is an operator member's, you can also ask the "
        "operator's administrator to add it to the chart value allowedSecrets.",
    ),
    Advice(
        _API,
        ObstacleReason.PEER_INVALID,
        "A peer in `spec.networkPolicy` is invalid. The NetworkPolicy omits it, so it admits none of its sources.",
        "Correct the peer in spec.networkPolicy.",
    ),
    Advice(
        _API,
        ObstacleReason.SIDECAR_OMITTED,
        "The node started without a sidecar, because the sidecar's Secret was not allowed at that time.",
        "To replace the node with one that has its sidecars, add {name} to spec.rollout.replace.",
    ),
    Advice(
        _API,
        ObstacleReason.SECURITY_POLICY_UNUSABLE,
        "The ConfigMap in `spec.confidential.securityPolicy` is missing or invalid, or differs from `hostData`. No new "
        "revision can start. Running nodes continue, and replacements and recoveries use the operator's saved copy.",
        "Create or correct {object}, or correct spec.confidential.securityPolicy.",
    ),
    Advice(
        _API,
        ObstacleReason.UNAVAILABLE,
        "The API server, or a service that it depends on, is failing. If writes time out, the likely cause is an "
        "admission webhook that does not respond.",
        "The operator retries automatically. If the problem lasts, check the log of the API server. If writes time "
        "out, the likely cause is an admission webhook that does not respond. To list the webhooks, run:",
        LIST_WEBHOOKS,
    ),
    Advice(
        _API,
        ObstacleReason.SLOW_WRITES,
        "A write to the API server took more than five seconds, or timed out. The likely cause is an admission webhook "
        "that does not respond. The operator continues, but more slowly.",
        "Check that the cluster's admission webhooks are running. To list their configurations, run:",
        LIST_WEBHOOKS,
    ),
    Advice(
        _API,
        ObstacleReason.POD_REWRITTEN,
        "Mutating admission changes the image, the deadline or an immutable field of the pod in each update. The "
        "operator cannot change the pod's metadata without stopping its node, so it leaves the pod unchanged.",
        "Limit the mutating webhook or policy to the operation CREATE, or exempt the network's pods from it. Until "
        "then, the operator replaces a node only if it cannot serve without the change. To list the mutating "
        "webhooks and policies, run:",
        _LIST_MUTATING,
    ),
    Advice(
        _SCHEDULER,
        ObstacleReason.UNSCHEDULABLE,
        "No Kubernetes node can run the pod. If its volume was last used on a Kubernetes node that may be down, the "
        "status names that node.",
        "Provide what the scheduler reports as missing for {pods}, for example by adding a Kubernetes node, unless an "
        "autoscaler is adding one. If the pod requires more than you can provide, correct spec.pods.",
    ),
    Advice(
        _SCHEDULER,
        ObstacleReason.CORDONED,
        "The Kubernetes node that has the pod's volume is cordoned.",
        "If the Kubernetes node is being drained, wait until that maintenance is over. Otherwise, uncordon it:",
        offers.uncordon("{machine}"),
    ),
    Advice(
        _KUBELET,
        ObstacleReason.IMAGE_PULL_BACK_OFF,
        "The kubelet cannot pull the image.",
        "Correct spec.image or spec.imagePullSecrets, or make the image {image} available. The container stage "
        "uses the operator's image instead.",
    ),
    Advice(
        _KUBELET,
        ObstacleReason.ERR_IMAGE_NEVER_PULL,
        "The image is not on the Kubernetes node, and the pull policy is `Never`.",
        "Load the image {image} onto the Kubernetes node, or correct spec.imagePullPolicy.",
    ),
    Advice(
        _KUBELET,
        ObstacleReason.INVALID_IMAGE_NAME,
        "The image name is invalid.",
        "Correct spec.image.",
    ),
    Advice(
        _KUBELET,
        ObstacleReason.CREATE_CONTAINER_CONFIG_ERROR,
        "The kubelet cannot create the container, because something that it refers to is missing or not allowed.",
        "Create or correct {missing}.",
    ),
    Advice(
        _KUBELET,
        ObstacleReason.CREATE_CONTAINER_ERROR,
        "The container runtime cannot create the container.",
        "Check the pod's events:",
        _DESCRIBE,
    ),
    Advice(
        _KUBELET,
        ObstacleReason.RUN_CONTAINER_ERROR,
        "The container runtime cannot start the container.",
        "If the obstacle reports a missing file, correct spec.command or spec.image. Otherwise, check the pod's "
        "events:",
        _DESCRIBE,
    ),
    Advice(
        _KUBELET,
        ObstacleReason.CRASH_LOOP_BACK_OFF,
        "A container that was injected into the pod keeps crashing.",
        "Check the logs of the containers in the pod:",
        _in_namespace("logs", "{name}", "--all-containers", "--previous"),
    ),
    Advice(
        _KUBELET,
        ObstacleReason.CONTAINERS_NOT_INITIALIZED,
        "An injected container, such as a service mesh proxy, runs first. It has failed or is still waiting, so the "
        "pod's own containers cannot start.",
        "Disable the injection for these pods, or check why the injected container fails or waits:",
        _in_namespace("logs", "{name}", "-c", "{container}"),
    ),
    Advice(
        _KUBELET,
        ObstacleReason.CONTAINERS_NOT_READY,
        "A node answers, but its pod is not Ready, so Services send no clients to it. The usual cause is an injected "
        "container.",
        "Check which container is not ready, and why:",
        _DESCRIBE,
    ),
    Advice(
        _KUBELET,
        ObstacleReason.SIDECAR_EXITED,
        "A container from `spec.pods.sidecars`, or an injected container, has exited. The node continues without a "
        "sidecar from the spec. Without an injected container, its pod is not Ready and gets no clients.",
        "Fix what made container {container} exit, in spec.pods.sidecars or in the software that injects it. Then add "
        "{name} to spec.rollout.replace, so that the operator replaces the node. To find the cause, run:",
        _in_namespace("logs", "{name}", "-c", "{container}"),
    ),
    Advice(
        _KUBELET,
        ObstacleReason.READINESS_GATES_NOT_READY,
        "A node answers, but a readiness gate that was added to its pod is not satisfied, so Services send no clients "
        "to it.",
        "Check the controller that must set the condition of the readiness gate, for example a load balancer "
        "controller. To see the condition, run:",
        _DESCRIBE,
    ),
    Advice(
        _KUBELET,
        ObstacleReason.OOM_KILLED,
        "A node, or the init container that reads its ledger, was killed because it exceeded its memory limit.",
        "Raise spec.pods.resources.limits.memory.",
    ),
    Advice(
        _KUBELET,
        ObstacleReason.FAILED_MOUNT,
        "The kubelet cannot mount a volume of the pod.",
        "Check which volume fails to mount, and why:",
        _DESCRIBE,
    ),
    Advice(
        _STORAGE,
        ObstacleReason.FAILED_ATTACH_VOLUME,
        "The volume cannot be attached to the Kubernetes node.",
        "A Kubernetes node that is down keeps its volumes until you declare it lost (see "
        "docs/runbooks/quorum-suspected.md). A deleted one keeps them for about eight minutes. Find out where the "
        "volume is attached:",
        kubectl_command("get", "volumeattachments"),
    ),
    Advice(
        _STORAGE,
        ObstacleReason.ATTACH_LIMIT_REACHED,
        "The pod's Kubernetes node is healthy, but the storage driver cannot attach another volume to it.",
        "Kubernetes node {machine} cannot attach another volume. Cordon it, so that the operator starts the node "
        "elsewhere:",
        offers.cordon("{machine}"),
    ),
    Advice(
        _STORAGE,
        ObstacleReason.NO_FREE_ATTACHMENT,
        "The pod's Kubernetes node cannot attach another volume, and the scheduler may have no other one for the pod.",
        "Kubernetes node {machine} cannot attach another volume, and the pod may fit nowhere else. Free an attachment "
        "by moving a pod of another application that has a volume. To list the pods there, run:",
        kubectl_command("describe", "node", "{machine}"),
    ),
    Advice(
        _KUBELET,
        ObstacleReason.FAILED_CREATE_POD_SANDBOX,
        "The kubelet cannot create the pod's sandbox, because the pod network or the container runtime is failing.",
        "Check the network plugin on the Kubernetes node, and the pod's events:",
        _DESCRIBE,
    ),
    Advice(
        _KUBELET,
        ObstacleReason.NETWORK_NOT_READY,
        "The pod network of the Kubernetes node is not ready.",
        "Check the network plugin and the conditions of the Kubernetes node:",
        kubectl_command("describe", "node"),
    ),
    Advice(
        _STORAGE,
        ObstacleReason.PROVISIONING_FAILED,
        "The volume cannot be provisioned.",
        "Correct the storage class, repair its provisioner, or choose another class in spec.storage.storageClassName. "
        "To see the storage class, run:",
        kubectl_command("describe", "storageclass", "{storageclass}"),
    ),
    Advice(
        _STORAGE,
        ObstacleReason.FAILED_BINDING,
        "No PersistentVolume matches the PVC, and no storage class provisions one.",
        "Create a PersistentVolume for the PVC, or set a storage class in the spec. To see what exists, run:",
        kubectl_command("get", "storageclasses,persistentvolumes"),
    ),
    Advice(
        _STORAGE,
        ObstacleReason.EXTERNAL_PROVISIONING,
        "The provisioner of the storage class has not created the volume yet.",
        "Check that the provisioner that the obstacle names is running.",
    ),
    Advice(
        _STORAGE,
        ObstacleReason.VOLUME_TOO_FULL,
        "A volume has too little free space for the files that a new node would write.",
        _GROW,
    ),
    Advice(
        _STORAGE,
        ObstacleReason.VOLUME_FULL,
        "A volume is full or nearly full (ENOSPC). Its node has terminated for that reason, or soon will.",
        _GROW,
    ),
    Advice(
        _STORAGE,
        ObstacleReason.VOLUME_NOT_WRITABLE,
        "The user of a first node or a joiner may not write to its volume. Usually, the volume belongs to root and the "
        "storage driver ignores the pod's `fsGroup`.",
        "Set spec.storage.storageClassName to a class whose driver applies the pod's fsGroup, or configure the "
        "provisioner to create volumes that the pod's user can write. The operator retries automatically. To list the "
        "storage classes, run:",
        kubectl_command("get", "storageclass"),
    ),
    Advice(
        _STORAGE,
        ObstacleReason.OTHER_USER,
        "`spec.pods.runAsUser` was changed, but only the previous user can read the files on the volumes. Pods keep "
        "running as the previous user.",
        "Set spec.pods.runAsUser to the value of status.runAsUser:",
        offers.edit("{namespace}", "{kind}", "{name}"),
    ),
    Advice(
        _STORAGE,
        ObstacleReason.USER_NOT_ASSIGNED,
        "`spec.pods.userAssignment` is `Platform`, but the cluster assigned no user ID, or one that does not own the "
        "files on the volumes.",
        "Correct the user ID range of the namespace. Otherwise, set spec.pods.userAssignment to Fixed, and "
        "spec.pods.runAsUser to the value of status.runAsUser if it has one:",
        offers.edit("{namespace}", "{kind}", "{name}"),
    ),
    Advice(
        _STORAGE,
        ObstacleReason.NEWER_FORMAT,
        "A later release of the operator wrote the volume, or the annotation of its PVC. The operator does not "
        "overwrite it or give the volume to a joiner, and a recovery requires approval.",
        "Upgrade the operator to the release that wrote {name}, or to a later one.",
    ),
    Advice(
        _CCF,
        ObstacleReason.ENDPOINT_PATTERN_UNUSABLE,
        "CCF cannot compile a pattern in `acceptedEndpoints`. New nodes omit it, so they serve fewer endpoints.",
        "Correct the pattern in spec.extraInterfaces.",
    ),
    Advice(
        _CCF,
        ObstacleReason.ABORTED,
        "A CCF node exited with an error. The obstacle quotes its last log message.",
        "If the node's message points to the spec, the image or the constitution, correct that. The operator retries "
        "automatically.",
    ),
    Advice(
        _CCF,
        ObstacleReason.REFUSED,
        "A CCF node refused a request from the operator.",
        "No action is needed if the problem is temporary. The operator retries automatically.",
    ),
    Advice(
        _CCF,
        ObstacleReason.OVERLOADED,
        "For more than a minute, clients have written faster than the service can commit, so CCF refuses requests with "
        "503 `TooManyPendingTransactions`. Commits still advance.",
        "Reduce the rate of writes, or move the nodes to faster disks. Do not restart a node, because the others have "
        "the same limit. For the steps, see docs/runbooks/clients-failing.md.",
    ),
    Advice(
        _CCF,
        ObstacleReason.UNEXPECTED_ANSWER,
        "For more than a minute, a CCF node has returned an error, an unreadable response or an unknown value. "
        "`status.unexpectedAnswers` has the endpoint and CCF's status code and message.",
        "Check that this operator supports the node's CCF version, and read the node's log:",
        _LOGS,
    ),
    Advice(
        _NETWORK,
        ObstacleReason.TIMED_OUT,
        "A node is running, but connections to it time out. A NetworkPolicy or the pod network drops the packets.",
        "Check the NetworkPolicies that apply to pod {name} and to the operator's pod:",
        _POLICIES,
    ),
    Advice(
        _NETWORK,
        ObstacleReason.REFUSED,
        "A node's container is running, but connections to it are refused. The node is still starting, it listens on "
        "IPv4 only, or a NetworkPolicy rejects the connection.",
        "Check the node's log and the NetworkPolicies that apply to it:",
        one_per_line((_LOGS, _POLICIES)),
    ),
    Advice(
        _NETWORK,
        ObstacleReason.NO_REPLY,
        "A node accepts connections but does not reply. Its process hangs, is frozen, or is overloaded.",
        "Check the node's log and its resource usage:",
        one_per_line((_LOGS, _in_namespace("top", "pod", "{name}"))),
    ),
    Advice(
        _NETWORK,
        ObstacleReason.UNREACHABLE,
        "The operator has no route to a running node, or a firewall rejects the connection.",
        "Check the pod network on the Kubernetes nodes of the operator and of pod {name}:",
        one_per_line((_in_namespace("get", "pod", "{name}", "-o", "wide"), _POLICIES)),
    ),
    Advice(
        _NETWORK,
        ObstacleReason.NAME_DOES_NOT_RESOLVE,
        "The DNS name of a node does not resolve.",
        "Check that cluster DNS works, and that the chart value clusterDomain matches the cluster domain. If "
        "spec.dnsSuffix is set, check that external-dns manages that zone and that the operator can resolve it.",
    ),
    Advice(
        _NETWORK,
        ObstacleReason.TLS,
        "The TLS handshake with a node's address fails. A proxy or a service mesh may be intercepting the connection.",
        "Check whether a proxy was injected into the pods or runs between them:",
        _in_namespace("describe", "pod", "{name}"),
    ),
    Advice(
        _NETWORK,
        ObstacleReason.PROTOCOL,
        "The server at a node's address does not respond like a CCF node. A proxy or a service mesh may be "
        "intercepting the connection.",
        "Check whether a proxy was injected into the pods or runs between them:",
        _in_namespace("describe", "pod", "{name}"),
    ),
    Advice(
        _NETWORK,
        ObstacleReason.NOT_HEARD_OF,
        "A joiner is running, but the service has not received its join request. The joiner cannot reach the DNS name "
        "or the address of its join target. On SEV-SNP, the service may instead refuse its CPU model or firmware.",
        "Check that the chart value clusterDomain matches the cluster domain and that DNS works. Then check that "
        "NetworkPolicies let the nodes reach one another on ports 8081 and 8444:",
        _POLICIES,
    ),
    Advice(
        _NETWORK,
        ObstacleReason.STAGE_UNREACHABLE,
        "The operator cannot reach the `stage` container, so a joiner receives no ledger files.",
        "Exclude the pods from the service mesh, or run its proxy as a native sidecar (docs/operate/service-mesh.md). "
        "Without a mesh, check that NetworkPolicies allow ports 8082 and 8083:",
        _POLICIES,
    ),
    Advice(
        _NETWORK,
        ObstacleReason.SERVICE_MISSING,
        "A Service of the network does not exist.",
        "Resolve any other obstacle, and check that no other controller deletes {object}. The operator recreates it.",
    ),
    Advice(
        _NETWORK,
        ObstacleReason.SERVICE_OUTDATED,
        "A Service lacks the type or a port that the spec sets.",
        "Resolve any other obstacle, and check that no webhook or other controller changes {object}.",
    ),
    Advice(
        _NETWORK,
        ObstacleReason.SERVICE_TERMINATING,
        "A Service is being deleted, but it has a finalizer. The operator recreates it when it is gone.",
        "Repair the controller that must remove the finalizer of {object}. To see its events, run:",
        _DESCRIBE,
    ),
    Advice(
        _NETWORK,
        ObstacleReason.LOAD_BALANCER_PENDING,
        "A Service of the type LoadBalancer has no external address.",
        "Check the load balancer controller and its free addresses, or correct spec.services. To see the events, run:",
        _DESCRIBE,
    ),
    Advice(
        _NETWORK,
        ObstacleReason.LOAD_BALANCER_PORT_ERROR,
        "A load balancer reports that it cannot serve a port.",
        "Correct the load balancer or spec.services. To see the events, run:",
        _DESCRIBE,
    ),
)
"""The obstacles that have specific advice. All others get the default advice for their source."""

_BY_KIND: Mapping[tuple[ObstacleSource, str], Step] = {(one.source, one.reason): one.step for one in ADVICE}

_DEFAULT_ADVICE = {
    _API: Step("The API server refuses a request for {object}. Fix the problem that its message reports."),
    _STORAGE: Step("Check the events of {object}:", _DESCRIBE),
    _SCHEDULER: Step("Provide what the scheduler reports as missing for {pods}."),
    _KUBELET: Step("Check what the kubelet reports:", _DESCRIBE),
    _CCF: Step("Check the node's logs:", _in_namespace("logs", "{name}", "--all-containers")),
    _NETWORK: Step("Check that NetworkPolicies, DNS and the pod network let the operator's pod reach {object}."),
}

_WHILE_EXPANDING: Mapping[ExpansionState | None, Step] = {
    ExpansionState.NOT_ALLOWED: Step(
        "The storage class of {volumes} forbids expansion. If its driver can expand disks, set allowVolumeExpansion: "
        "true. Otherwise, enlarge the disks and file systems in your storage system."
    ),
    ExpansionState.EXPANDING: Step(
        "Wait for the expansion of {volumes}. If it takes more than a few minutes, check the events:", _DESCRIBE
    ),
    ExpansionState.REFUSED: Step("Fix what makes the API server refuse the expansion of {volumes}."),
    ExpansionState.FAILED: Step(
        "Fix what makes the expansion of {volumes} fail, such as a quota of the storage system. To see the events, "
        "run:",
        _DESCRIBE,
    ),
    ExpansionState.REMOUNT_REQUIRED: Step(
        "The expansion of {volumes} needs a new mount. Replace the nodes one at a time, as the VolumesExpanding "
        "condition describes."
    ),
}
"""The advice for a full volume that cannot grow, or whose size was already raised. A raise would not help."""

_ABOUT_IMAGE = (
    ObstacleReason.IMAGE_PULL_BACK_OFF,
    ObstacleReason.ERR_IMAGE_NEVER_PULL,
    ObstacleReason.INVALID_IMAGE_NAME,
)

_IF_UNKNOWN = {
    "webhook": "that the obstacle names",
    "image": "that the obstacle names",
    "missing": "the object that the obstacle names",
    "policy": "",
    "quota": "",
    "storageclass": "",
    "machine": "NAME",
    "container": "CONTAINER",
}
"""The text for each placeholder whose value is unknown. With an empty name, a command lists all objects of the kind."""


def step_for(obstacle: Obstacle, namespace: str, alike: Sequence[Obstacle] = ()) -> Step:
    """Return what to do about an obstacle, and about the others that have the same cause."""
    if obstacle.reason in _ABOUT_IMAGE and obstacle.culprit is not None:
        return Step(f"Make the image of sidecar {obstacle.culprit} available, or correct spec.pods.sidecars.")
    if obstacle.reason == ObstacleReason.UNSCHEDULABLE and obstacle.culprit is not None:
        hosts = {one.object_name: one.culprit for one in (obstacle, *alike) if one.culprit is not None}
        return Step(
            f"The ledger for {listed('pod', list(hosts))} was last used on "
            f"{listed('Kubernetes node', list(dict.fromkeys(hosts.values())))}. If a host is down and can return, "
            "bring it back. If an autoscaler is adding one, wait for it. Otherwise, provide what the scheduler reports "
            "as missing, or correct spec.pods."
        )
    specific = _WHILE_EXPANDING.get(obstacle.expansion) or _BY_KIND.get((obstacle.source, obstacle.reason))
    template = specific or _DEFAULT_ADVICE[obstacle.source]
    values = _placeholder_values(obstacle, namespace, alike)
    text, offer = template.text.format(**values), template.offer
    if offer is None:
        return Step(text)
    words = {key: shell_words(value) if value else "" for key, value in values.items()}
    words["names"] = shell_words(*(one.object_name for one in (obstacle, *alike)))
    if isinstance(offer, Offer):
        return Step(text, replace(offer, command=offer.command.format(**words)))
    return Step(text, ReadOnlyCommand(offer.format(**words).rstrip()))


def repair_of(obstacle: Obstacle) -> Hashable:
    """Return what the advice for an obstacle depends on, apart from its source, its reason and its object."""
    names = tuple(
        found and found[1] for found in (pattern.search(obstacle.message) for pattern in _NAME_PATTERNS.values())
    )
    return obstacle.expansion if obstacle.expansion in _WHILE_EXPANDING else None, obstacle.culprit, names


def _is_mutating_policy(message: str) -> bool:
    """Return whether a message names a policy without its kind, as only that of a MutatingAdmissionPolicy does."""
    found = _NAME_PATTERNS["policy"].search(message)
    return found is not None and found[0].startswith("policy")


def _placeholder_values(one: Obstacle, namespace: str, alike: Sequence[Obstacle]) -> dict[str, str]:
    names = [each.object_name for each in (one, *alike)]
    found = {
        key: match.group(1) if (match := pattern.search(one.message)) else _IF_UNKNOWN[key]
        for key, pattern in _NAME_PATTERNS.items()
    }
    found |= {key: one.culprit or _IF_UNKNOWN[key] for key in ("machine", "container")}
    return {
        **found,
        "policy_kind": "mutatingadmissionpolicy" if _is_mutating_policy(one.message) else "validatingadmissionpolicy",
        "object": one.object,
        "kind": one.object_kind.lower(),
        "name": one.object_name,
        "names": " ".join(names),
        "volumes": listed("volume", names),
        "pods": listed("pod", names),
        "namespace": namespace,
    }
