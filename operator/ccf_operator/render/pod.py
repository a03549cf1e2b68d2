"""Renders the pod of a CCF node.

The pod never restarts, because a restarted CCF process would be a different node or would refuse to start (CCF facts
§8.4, §11). It is not evicted from an unreachable Kubernetes node, because a partition from the API server could then
stop a healthy majority. A finalizer keeps the pod object until the status records its termination.
"""

from __future__ import annotations

from typing import Any

from ccf_operator.api.durability import Durability
from ccf_operator.api.node_status import Command
from ccf_operator.api.pod_settings import UserAssignment
from ccf_operator.api.rollout_status import Revision
from ccf_operator.api.spec import CCFNetworkSpec
from ccf_operator.ccf.versions.capabilities import Capability, supports
from ccf_operator.contract import layout
from ccf_operator.contract.layout import CCF, STAGE
from ccf_operator.domain.rollout.revisions import revision_of
from ccf_operator.model import labels, names
from ccf_operator.model.labels import Role
from ccf_operator.render.attested_pod import attested
from ccf_operator.render.node_spec import NodeOrder
from ccf_operator.render.pod_additions import add_user_parts, as_manifest
from ccf_operator.render.proxy_exemption import with_nodes_exempt
from ccf_operator.render.python_command import python_command
from ccf_operator.render.scheduling import preference_tolerations, scheduling_terms

GRACE_SECONDS = 30
"""The termination grace period. CCF normally exits within 0.1 s (CCF facts §10), so this matters only if it hangs."""

TERMINATION_LOG = "/dev/termination-log"

_HAND_OVER = "kill -TERM 1; sleep 0.5; kill -HUP 1"
"""The preStop command that hands over leadership and then stops CCF.

After the first SIGTERM, another node becomes primary within 0.1 s. SIGHUP then stops CCF of any version, so the pod
does not wait for its grace period. From 7.0.31, the kubelet's SIGTERM after this hook would also stop it. In earlier
releases, process 1 ignores a second SIGTERM (CCF facts §10, §14.6).
"""

_ALLOWED_SECURITY_FIELDS = {"seccomp_profile", "app_armor_profile", "supplemental_groups_policy"}
"""The fields of `spec.pods.securityContext` that are copied to the pod.

The API declares the other fields only so that validation can reject them.
"""

_TOLERATED = ("node.kubernetes.io/not-ready", "node.kubernetes.io/unreachable")


def unreachable_tolerations() -> list[dict[str, str]]:
    """Return the tolerations that keep a pod from being evicted when its Kubernetes node is unreachable."""
    return [{"key": key, "operator": "Exists", "effect": "NoExecute"} for key in _TOLERATED]


def role(order: NodeOrder) -> Role:
    """Return the value of the pod's role label at creation."""
    return Role.CANDIDATE if order.record.command is Command.RECOVER else Role.NODE


def pod(order: NodeOrder) -> dict[str, Any]:
    """Return the pod of a node. Unless it is attested, it meets the `restricted` Pod Security Standard."""
    spec, record, network = order.spec, order.record, order.network
    pods, revision = spec.node_pods, revision_of(record)
    manifest: dict[str, Any] = {
        "apiVersion": "v1",
        "kind": "Pod",
        "metadata": {
            "name": record.name,
            "namespace": network.namespace,
            "labels": {
                **pods.labels,
                **labels.node_labels(network, record.name, record.volume, record.generation, record.command.value),
                labels.ROLE: role(order).value,
                **({labels.BACKFILL: "true"} if record.backfill is not None else {}),
                **({labels.REDIRECTS: "true"} if spec.client_interface.redirections is not None else {}),
            },
            "annotations": {
                **pods.annotations,
                **labels.network_annotations(network),
                **({labels.SPEC_DIGEST: record.spec_digest} if record.spec_digest is not None else {}),
                **({labels.REVISION: _as_json(revision)} if revision is not None else {}),
                **({labels.JOIN_TARGET: record.join_target} if record.join_target is not None else {}),
                **({labels.DNS_SUFFIX: record.dns_suffix} if record.dns_suffix is not None else {}),
                **({labels.OWN_VM: "true"} if record.own_vm else {}),
                **({labels.ONE_WORKER: "true"} if record.has_one_worker else {}),
                **({labels.DURABILITY: spec.durability.value} if spec.durability is not Durability.NONE else {}),
            },
            "finalizers": [labels.POD_FINALIZER],
            "ownerReferences": [labels.owner_reference(network)],
        },
        "spec": {
            "hostname": record.name,
            "subdomain": names.nodes_service(network.name),
            "restartPolicy": "Never",
            "terminationGracePeriodSeconds": GRACE_SECONDS,
            "automountServiceAccountToken": False,
            "enableServiceLinks": False,
            "securityContext": pod_security(spec),
            "tolerations": [*unreachable_tolerations(), *pods.tolerations, *preference_tolerations(pods, record)],
            **scheduling_terms(network, pods, record),
            "initContainers": [stage_container(order)],
            "containers": [ccf_container(order)],
            "volumes": [
                # List the PVC only once. A pod with two volumes for the same PVC hangs.
                {"name": "ledger", "persistentVolumeClaim": {"claimName": record.volume}},
                {"name": "config", "configMap": {"name": record.name}},
                {"name": "work", "emptyDir": {}},
            ],
        },
    }
    body = manifest["spec"]
    if pods.node_selector:
        body["nodeSelector"] = dict(pods.node_selector)
    if pods.runtime_class_name is not None:
        body["runtimeClassName"] = pods.runtime_class_name
    if pods.priority_class_name is not None:
        body["priorityClassName"] = pods.priority_class_name
    if pods.service_account_name is not None:
        body["serviceAccountName"] = pods.service_account_name
    if spec.image_pull_secrets:
        body["imagePullSecrets"] = [{"name": secret.name} for secret in spec.image_pull_secrets]
    if spec.is_confidential:
        manifest = attested(manifest, order)
    add_user_parts(manifest, order)
    return manifest


def _as_json(revision: Revision) -> str:
    return revision.model_dump_json(by_alias=True, exclude={"host_data"} if revision.host_data is None else None)


def stage_container(order: NodeOrder) -> dict[str, Any]:
    """Return the container that prepares the node's generation on its volume."""
    return {
        "name": STAGE,
        "image": order.platform.stage_image,
        "command": python_command("stage"),
        "args": [
            *("--plan", layout.in_config(layout.STAGE_FILE), "--volume", layout.STAGE_VOLUME),
            *("--progress", f":{names.STAGE_PORT}"),
        ],
        "ports": [{"name": "progress", "containerPort": names.STAGE_PORT}],
        "resources": dict(order.spec.pods.resources),
        "securityContext": confined(),
        "terminationMessagePath": TERMINATION_LOG,
        "terminationMessagePolicy": "FallbackToLogsOnError",
        "volumeMounts": [
            {"name": "ledger", "mountPath": layout.STAGE_VOLUME},
            {"name": "config", "mountPath": layout.CONFIG, "readOnly": True},
        ],
    }


def ccf_container(order: NodeOrder) -> dict[str, Any]:
    """Return the container that runs CCF. On the ledger volume, it can write only to its own generation."""
    spec, join_port = order.spec, order.record.join_port
    container: dict[str, Any] = {
        "name": CCF,
        "image": spec.image,
        "command": list(spec.command),
        "args": ["--config", layout.in_config(layout.CONFIG_FILE), _log_level_option(order), spec.log_level.value],
        "workingDir": layout.WORK,
        "ports": [
            {"name": "client", "containerPort": names.CLIENT_PORT},
            {"name": "operator", "containerPort": names.OPERATOR_PORT},
            {"name": "node", "containerPort": names.NODE_PORT},
            *([{"name": "join", "containerPort": join_port}] if join_port is not None else []),
            *({"name": one.name, "containerPort": one.port} for one in spec.extra_interfaces),
        ],
        "resources": dict(spec.pods.resources),
        "securityContext": confined(),
        "terminationMessagePath": TERMINATION_LOG,
        # CCF writes the cause of an abort only to its log (CCF facts §10).
        "terminationMessagePolicy": "FallbackToLogsOnError",
        # Readiness only checks that CCF listens, because a label decides which nodes get traffic. There is no liveness
        # probe: a killed node is permanently lost, so the operator's quorum checks handle a node that hangs.
        "readinessProbe": {"tcpSocket": {"port": "operator"}, "periodSeconds": 2, "timeoutSeconds": 2},
        "volumeMounts": [
            {"name": "ledger", "mountPath": layout.VOLUME, "readOnly": True},
            {
                "name": "ledger",
                "mountPath": layout.CURRENT,
                "subPath": layout.generation(order.record.generation),
            },
            {"name": "config", "mountPath": layout.CONFIG, "readOnly": True},
            {"name": "work", "mountPath": layout.WORK},
        ],
    }
    # All attested pods have the same hook. It simply stops a node that is not configured to hand over.
    if order.hands_over or (spec.is_confidential and spec.ignore_first_sigterm):
        container["lifecycle"] = {"preStop": {"exec": {"command": ["/bin/sh", "-c", _HAND_OVER]}}}
    if spec.env:
        # `attested` replaces this list, because the security policy fixes the variables.
        container["env"] = with_nodes_exempt([as_manifest(variable) for variable in spec.env], order.node_domains)
    if spec.image_pull_policy is not None:
        container["imagePullPolicy"] = spec.image_pull_policy
    if order.platform.ipv6_first:
        # The kubelet probes only the pod's primary address, where CCF does not listen, so the pod would never be Ready.
        del container["readinessProbe"]
    return container


def _log_level_option(order: NodeOrder) -> str:
    return "--log-level" if supports(order.version, Capability.SINGLE_EXECUTABLE) else "--enclave-log-level"


def pod_security(spec: CCFNetworkSpec) -> dict[str, Any]:
    """Return the security context for every pod that mounts a volume of the network."""
    user, selinux, more = spec.pods.run_as_user, spec.pods.se_linux_options, spec.pods.security_context
    is_fixed = spec.pods.user_assignment is UserAssignment.FIXED
    return {
        **({"seLinuxOptions": {"level": selinux.level}} if selinux is not None else {}),
        "runAsNonRoot": True,
        **({"runAsUser": user, "runAsGroup": user, "fsGroup": user} if is_fixed else {}),
        # Change ownership only if the volume's root has another owner, so that old generations stay untouched.
        "fsGroupChangePolicy": "OnRootMismatch",
        "seccompProfile": {"type": "RuntimeDefault"},
        **({"supplementalGroups": list(spec.pods.supplemental_groups)} if spec.pods.supplemental_groups else {}),
        **(
            more.model_dump(include=_ALLOWED_SECURITY_FIELDS, by_alias=True, exclude_none=True)
            if more is not None
            else {}
        ),
    }


def confined() -> dict[str, Any]:
    """Return the security context for every container."""
    return {
        "allowPrivilegeEscalation": False,
        "readOnlyRootFilesystem": True,
        "capabilities": {"drop": ["ALL"]},
    }
