"""Backs up a namespace and restores it elsewhere, in place of a tool such as Velero."""

import json
import subprocess
from copy import deepcopy
from dataclasses import dataclass
from pathlib import Path

from e2e.harness.kubectl import Kubectl, Object
from e2e.harness.network import Network, Setting


@dataclass(frozen=True)
class NamespaceBackup:
    """A network's objects without their UIDs, owners and status, and a copy of each of its disks."""

    claims: list[Object]
    objects: list[Object]
    disks: Path
    hosts: dict[str, Object]
    """The node affinity of each PVC's volume."""

    def restore(self, setting: Setting) -> None:
        """Restore the disks onto new volumes, and then create the other objects.

        Each disk returns to its Kubernetes node, so that a copied pod that is bound to that node can mount it.
        """
        setting.faults.require_alone("binding a volume by its name")
        kubectl = setting.kubectl
        for claim in self.claims:
            name = claim["metadata"]["name"]
            volume = _available_volume(kubectl, claim["spec"]["storageClassName"], self.hosts[name])
            kubectl.apply(claim | {"spec": claim["spec"] | {"volumeName": volume}})
            kubectl.run("wait", f"pvc/{name}", "--for=jsonpath={.status.phase}=Bound")
            _copy(self.disks / name, setting.faults.volume_path(kubectl, name))
        kubectl.apply(*self.objects)


def back_up_namespace(network: Network, directory: Path) -> NamespaceBackup:
    """Export the objects of a running network, and copy its disks to `directory`."""
    kubectl = network.kubectl
    for volume in network.volumes():
        _copy(network.setting.faults.volume_path(kubectl, volume), directory / volume)
    objects = _export(kubectl, "secrets,configmaps,pods,services,ccfarchives,ccfnetworks")
    hosts = {
        claim["metadata"]["name"]: _volume(kubectl, claim["spec"]["volumeName"])["spec"]["nodeAffinity"]
        for claim in kubectl.list("persistentvolumeclaims")
    }
    return NamespaceBackup(_export(kubectl, "pvc"), objects, directory, hosts)


def _volume(kubectl: Kubectl, name: str) -> Object:
    volume: Object = json.loads(kubectl.run("get", "pv", name, "--output=json"))
    return volume


def _export(kubectl: Kubectl, kinds: str) -> list[Object]:
    without_operator = "--selector=app.kubernetes.io/name!=ccf-operator,owner!=helm"
    found = json.loads(kubectl.run("get", kinds, without_operator, "--output=json"))["items"]
    return [_portable(one) for one in found if one["metadata"]["name"] != "kube-root-ca.crt"]


def _portable(original: Object) -> Object:
    """Return an object without the fields that its cluster assigned."""
    copy = deepcopy(original)
    copy.pop("status", None)
    metadata = original["metadata"]
    annotations = metadata.get("annotations", {})
    copy["metadata"] = {
        "name": metadata["name"],
        "labels": metadata.get("labels", {}),
        "annotations": {key: value for key, value in annotations.items() if "kubernetes.io/" not in key},
        "finalizers": metadata.get("finalizers", []),
    }
    if copy["kind"] == "Pod":
        copy["spec"].pop("nodeName", None)
    if copy["kind"] == "Service" and copy["spec"]["clusterIP"] != "None":
        del copy["spec"]["clusterIP"], copy["spec"]["clusterIPs"]
    return copy


def _available_volume(kubectl: Kubectl, storage_class: str, host: Object) -> str:
    volumes = json.loads(kubectl.run("get", "pv", "--output=json"))["items"]
    return next(
        str(volume["metadata"]["name"])
        for volume in volumes
        if volume["status"]["phase"] == "Available"
        and volume["spec"]["storageClassName"] == storage_class
        and volume["spec"]["nodeAffinity"] == host
    )


def _copy(source: Path, target: Path) -> None:
    """Copy a directory's contents with their owners, which `shutil` does not keep."""
    subprocess.run(["cp", "--archive", "--no-target-directory", source, target], check=True)
