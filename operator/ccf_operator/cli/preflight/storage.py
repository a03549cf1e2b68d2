"""Judges the StorageClass, the access mode and the durability of a network's volumes."""

from __future__ import annotations

from collections.abc import Sequence

from ccf_operator.api.backup_location import Destination
from ccf_operator.api.durability import Durability
from ccf_operator.api.spec import AccessMode, CCFNetworkSpec, Storage
from ccf_operator.api.status import NetworkStatus
from ccf_operator.cli.cluster.kubectl import Object
from ccf_operator.cli.preflight.findings import Finding, Refused, Result
from ccf_operator.contract.layout import SYNC
from ccf_operator.domain.default_durability import EffectiveSpec, why_mode_must_be_set
from ccf_operator.domain.new_service import will_create_service
from ccf_operator.domain.presentation.durability_summary import SINGLE_NODE_RISK, warns_of_single_node

CLASS, RECLAIM_POLICY, BINDING_MODE = "storage.class", "storage.reclaim-policy", "storage.binding-mode"

_DEFAULT_MARKS = ("storageclass.kubernetes.io/is-default-class", "storageclass.beta.kubernetes.io/is-default-class")


def chosen_class(storage: Storage, classes: Sequence[Object]) -> Object | None:
    """Return the class that a new PVC gets. Of several default classes, Kubernetes uses the newest."""
    if storage.storage_class_name is not None:
        return next((one for one in classes if one["metadata"]["name"] == storage.storage_class_name), None)
    defaults = [one for one in classes if "true" in map((one["metadata"].get("annotations") or {}).get, _DEFAULT_MARKS)]
    defaults.sort(key=lambda one: one["metadata"]["name"])
    return max(defaults, key=lambda one: one["metadata"].get("creationTimestamp") or "", default=None)


def judge_class(storage: Storage, classes: Sequence[Object] | Refused) -> list[Finding]:
    """Return the findings about the class of new volumes."""
    if isinstance(classes, Refused):
        return [classes.finding(check) for check in (CLASS, RECLAIM_POLICY, BINDING_MODE)]
    if (found := chosen_class(storage, classes)) is None:
        wanted = storage.storage_class_name
        message = f"StorageClass {wanted} does not exist." if wanted else "The cluster has no default StorageClass."
        fix = "Set spec.storage.storageClassName to an existing class. To list them, run:\n  kubectl get storageclass"
        blocked = f"Resolve {CLASS}."
        skipped = (Finding(check, Result.SKIPPED, message, blocked) for check in (RECLAIM_POLICY, BINDING_MODE))
        return [Finding(CLASS, Result.FAILURE, message, fix), *skipped]
    name = f"StorageClass {found['metadata']['name']}"
    return [
        Finding(CLASS, Result.PASS, f"New volumes use {name}."),
        _reclaim_policy(name, found),
        _binding(name, found),
    ]


def _reclaim_policy(name: str, found: Object) -> Finding:
    if found.get("reclaimPolicy") == "Retain":
        return Finding(RECLAIM_POLICY, Result.PASS, f"{name} keeps a ledger if its PVC is deleted.")
    return Finding(
        RECLAIM_POLICY,
        Result.WARNING,
        f"{name} does not have the reclaim policy Retain, so deleting a PVC or the namespace destroys the ledger.",
        "Use a class with reclaimPolicy: Retain. Set persistentVolumeReclaimPolicy on existing PersistentVolumes.",
    )


def _binding(name: str, found: Object) -> Finding:
    if found.get("volumeBindingMode") == "WaitForFirstConsumer":
        return Finding(BINDING_MODE, Result.PASS, f"{name} creates each volume where its pod is scheduled.")
    return Finding(
        BINDING_MODE,
        Result.WARNING,
        f"{name} binds a volume before its pod is scheduled, so the volume can be in a zone that the pod cannot use.",
        "Use a class with volumeBindingMode: WaitForFirstConsumer, unless every Kubernetes node can mount each volume.",
    )


def judge_selinux(spec: CCFNetworkSpec, classes: Sequence[Object] | Refused) -> list[Finding]:
    """Return a warning if the volumes come from EKS Auto Mode, where each pod has its own SELinux level by default."""
    found = None if isinstance(classes, Refused) else chosen_class(spec.storage, classes)
    if found is None or found.get("provisioner") != "ebs.csi.eks.amazonaws.com" or spec.pods.se_linux_options:
        return []
    message = "On EKS Auto Mode, helper pods can read a node's volume only if they have the same SELinux level."
    fix = "Set spec.pods.seLinuxOptions.level, for example to s0:c123,c456,c789."
    return [Finding("storage.selinux", Result.WARNING, message, fix)]


def judge_access_mode(storage: Storage, destinations: Sequence[Destination]) -> Finding:
    """Return whether the access mode allows verification and the scheduled backups."""
    check = "storage.access-mode"
    if storage.access_mode is AccessMode.READ_WRITE_ONCE:
        return Finding(check, Result.PASS, "ReadWriteOnce lets helper pods verify and back up the ledgers.")
    if any(one.volume_snapshot is None for one in destinations):
        message = "The backups copy files, but a copier pod cannot mount a ReadWriteOncePod volume."
        return Finding(check, Result.FAILURE, message, "Use volumeSnapshot as the destination of the backups.")
    return Finding(
        check,
        Result.WARNING,
        "With ReadWriteOncePod, ledgers are not verified while their nodes run, and each joiner copies the entire "
        "ledger. The check cannot tell whether the storage driver supports this mode.",
        "Unless you need this mode, create the network with spec.storage.accessMode: ReadWriteOnce.",
    )


def judge_durability(
    spec: EffectiveSpec, status: NetworkStatus, admitted: Object | None, *, is_disposable: bool = False
) -> Finding:
    """Return whether commits are durable. `admitted` is the node pod that a dry run returned, if any."""
    found = _judge_sync(spec, status, admitted)
    if not warns_of_single_node(spec, is_disposable=is_disposable):
        return found
    fix = "Set spec.nodes to 3."
    if found.result is Result.PASS:
        return Finding(found.id, Result.WARNING, SINGLE_NODE_RISK, fix)
    return Finding(found.id, found.result, f"{found.message} {SINGLE_NODE_RISK}", f"{found.fix} {fix}")


def _judge_sync(spec: EffectiveSpec, status: NetworkStatus, admitted: Object | None) -> Finding:
    check = "storage.durability"
    if will_create_service(spec, status) and (why := why_mode_must_be_set(spec)) is not None:
        return Finding(check, Result.FAILURE, why, "Set spec.storage.durability.")
    if spec.durability is Durability.NONE:
        choices = "Periodic, and generate a new security policy" if spec.is_confidential else "Synchronous or Periodic"
        message = "Nothing syncs the ledger, so a power failure can lose about 30 seconds of committed transactions."
        return Finding(check, Result.WARNING, message, f"Set spec.storage.durability to {choices}.")
    if spec.durability is Durability.SYNCHRONOUS and spec.is_confidential:
        message = "The operator cannot verify synchronous writes in a confidential pod, so nothing syncs the ledger."
        return Finding(check, Result.WARNING, message, "Set spec.storage.durability to Periodic.")
    if spec.durability is Durability.SYNCHRONOUS:
        message = "Synchronous writes require ext4 or XFS. The Durable condition shows whether they are verified."
        return Finding(check, Result.PASS, message)
    sidecars = admitted["spec"].get("initContainers") or () if admitted is not None else None
    if sidecars and not any(one["name"] == SYNC and one.get("restartPolicy") == "Always" for one in sidecars):
        message = (
            f"The namespace does not admit a node's pod with its sidecar container {SYNC}, which syncs the ledger."
        )
        fix = "Allow that container in your LimitRanges and admission policies, or use the durability Synchronous."
        return Finding(check, Result.WARNING, message, fix)
    return Finding(check, Result.PASS, "The ledger is synced about every 100 ms. The last commits can be lost.")
