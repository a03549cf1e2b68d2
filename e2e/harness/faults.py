"""Injects faults, with the `cluster` command on the local test cluster and with kubectl on an existing cluster."""

import os
import subprocess
from collections.abc import Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import AbstractContextManager, contextmanager, suppress
from dataclasses import dataclass, field
from pathlib import Path
from typing import Protocol

import pytest

from e2e.cluster.layout import CLOUD_SHAPE, DEFAULT_SHAPE, PROXY_MACHINE, Shape
from e2e.harness.kubectl import Kubectl, KubectlFailed

CLUSTER = Path(__file__).parents[1] / "cluster" / "cluster"
ETCD_BACKUP = "by-a-scenario"
OUT_OF_SERVICE = "node.kubernetes.io/out-of-service=nodeshutdown:NoExecute"
NO_NEW_PODS = "ccf.dev/e2e:NoSchedule"


class NotAlone(AssertionError):
    """A scenario that is not marked `alone` tried to change something that all scenarios share."""


class SharedClusterGuard:
    """Prevents a scenario from disturbing other scenarios that run concurrently."""

    alone: bool = True

    def require_alone(self, what: str) -> None:
        """Call this before changing anything that scenarios share. Raises NotAlone if others may be running."""
        if not self.alone:
            raise NotAlone(f"{what} would disturb concurrent scenarios: mark this scenario @pytest.mark.alone")


class Faults(Protocol):
    """The available faults. If the cluster does not support a fault, the scenario is skipped with the reason."""

    alone: bool

    def require_alone(self, what: str) -> None:
        """Call this before changing anything that scenarios share. Raises NotAlone if others may be running."""

    def kill_process(self, kubectl: Kubectl, *pods: str, container: str = "ccf") -> None:
        """Kill the container's process in all these pods simultaneously, without deleting the pods."""

    def freeze(self, kubectl: Kubectl, pod: str, container: str = "ccf") -> None:
        """Suspend a container's process, so that it neither responds nor exits."""

    def thaw(self, kubectl: Kubectl, pod: str) -> None:
        """Resume a frozen process."""

    def freeze_disk(self, kubectl: Kubectl, claim: str) -> None:
        """Block all writes to one of the `ext4_volumes`. A process that writes to it hangs and cannot be killed."""

    def thaw_disk(self, kubectl: Kubectl, claim: str) -> None:
        """Let the writes to a frozen volume continue."""

    def partition(self, kubectl: Kubectl, pods: Sequence[str], others: Sequence[str]) -> None:
        """Drop all packets between `pods` and `others`."""

    def heal_partitions(self) -> None:
        """Remove all partitions."""

    def cut_api(self, machine: str = "all") -> None:
        """Disconnect kubelets from the API server. Their pods keep running."""

    def restore_api(self, machine: str = "all") -> None:
        """Let kubelets reach the API server again."""

    def power_off(self, *machines: str) -> None:
        """Cut the power of these Kubernetes nodes, or of `all`, at the same moment."""

    def power_on(self, *machines: str, disk_speed: int | None = None) -> None:
        """Boot these Kubernetes nodes, or `all`, with their volumes. `disk_speed` is a limit in bytes per second."""

    def put_out_of_service(self, kubectl: Kubectl, machine: str) -> None:
        """Add the out-of-service taint, with which an administrator declares that a Kubernetes node stays off."""

    def isolate_hosts(self, *machines: str) -> None:
        """Cut these Kubernetes nodes off from the cluster. Their pods still reach each other and this computer."""

    def delete_nodes(self, kubectl: Kubectl, *machines: str) -> None:
        """Delete these Node objects, as a cloud controller does. This does not stop their hosts."""

    def cloud_hosts(self, *images: str, shape: Shape = CLOUD_SHAPE) -> AbstractContextManager[None]:
        """Provide two Kubernetes nodes in each zone during the block. The added ones get these images."""

    def start_autoscaler(self) -> None:
        """Let the Cluster Autoscaler add and remove Kubernetes nodes. It stops at the end of `cloud_hosts`."""

    def delete_hosts(self, *machines: str) -> None:
        """Cut the power of these Kubernetes nodes, and delete their Nodes. They return after `cloud_hosts`."""

    def no_new_pods(self, kubectl: Kubectl, *machines: str) -> AbstractContextManager[None]:
        """Keep new pods off these Kubernetes nodes during the block. Unlike a cordon, this does not signal a drain."""

    def restart_kubelet(self, machine: str) -> None:
        """Restart a kubelet, which then repeats the admission of every pod. Containers keep running meanwhile."""

    def back_up_etcd(self) -> None:
        """Back up etcd."""

    def restore_etcd(self) -> None:
        """Restore the latest etcd backup, which discards all later changes."""

    def small_volumes(self, size: str) -> str:
        """Provide volumes of a size such as `4m` on each Kubernetes node, and return their StorageClass."""

    def ext4_volumes(self) -> str:
        """Offer volumes that lose their unsynced writes in a power cut, and return their StorageClass."""

    def zonal_disks(self) -> str:
        """Offer zonal disks that attach to one Kubernetes node after a delay, and return their StorageClass."""

    def csi_classes(self) -> tuple[str, str]:
        """Provide volumes that support snapshots, and return their StorageClass and VolumeSnapshotClass."""

    def resize(self, kubectl: Kubectl, claim: str, size: str) -> None:
        """Resize a small volume and keep its files."""

    def fill(self, kubectl: Kubectl, claim: str) -> None:
        """Use up all free space on a small volume or a zonal disk."""

    def free_space(self, kubectl: Kubectl, claim: str) -> None:
        """Release the space that `fill` used."""

    def alias_image(self, image: str) -> str:
        """Tag an image with a second name, and return that name."""

    def volume_path(self, kubectl: Kubectl, claim: str) -> Path:
        """Return the host directory of a volume, for reading or replacing its files."""

    def wipe(self, kubectl: Kubectl, claim: str) -> None:
        """Delete all files on a volume."""

    def flip(self, kubectl: Kubectl, claim: str, pattern: str, offset: int) -> None:
        """Invert one byte of each file that matches; a negative offset counts from the end."""

    def truncate(self, kubectl: Kubectl, claim: str, pattern: str, size: int) -> None:
        """Truncate each matching file to `size`. A negative size removes that many bytes from the end."""

    def remove(self, kubectl: Kubectl, claim: str, pattern: str) -> None:
        """Remove each file that matches."""

    def heal(self) -> None:
        """Undo all remaining power cuts, freezes, network faults and deletions of Nodes."""

    def recycle_volumes(self) -> None:
        """Make the volumes of deleted PVCs available again."""


@dataclass
class LocalCluster(SharedClusterGuard):
    """The local test cluster, which supports every fault. It tracks active faults, so that `heal` undoes only those."""

    _frozen: dict[str, tuple[Kubectl, str]] = field(default_factory=dict)
    """The namespace's kubectl and the frozen container, by pod name."""
    _frozen_disks: set[tuple[Kubectl, str]] = field(default_factory=set)
    """The namespace's kubectl and the PVC of each frozen volume."""
    _partitioned: set[str] = field(default_factory=set)
    """The namespaces that have a partition."""
    _cut: bool = False
    _off: set[str] = field(default_factory=set)
    _needs_reboot: set[str] = field(default_factory=set)
    """The Kubernetes nodes that are isolated, or whose Node was deleted."""
    _out_of_service: dict[str, Kubectl] = field(default_factory=dict)

    def kill_process(self, kubectl: Kubectl, *pods: str, container: str = "ccf") -> None:
        _cluster("process", "kill", ",".join(pods), "--namespace", kubectl.namespace, "--container", container)

    def freeze(self, kubectl: Kubectl, pod: str, container: str = "ccf") -> None:
        self._frozen[pod] = kubectl, container
        _cluster("process", "kill", pod, "--namespace", kubectl.namespace, "--container", container, "--signal", "STOP")

    def thaw(self, kubectl: Kubectl, pod: str) -> None:
        _, container = self._frozen.pop(pod)
        _cluster("process", "kill", pod, "--namespace", kubectl.namespace, "--container", container, "--signal", "CONT")

    def freeze_disk(self, kubectl: Kubectl, claim: str) -> None:
        self._frozen_disks.add((kubectl, claim))
        _cluster("volume", "freeze", claim, "--namespace", kubectl.namespace)

    def thaw_disk(self, kubectl: Kubectl, claim: str) -> None:
        self._frozen_disks.discard((kubectl, claim))
        _cluster("volume", "thaw", claim, "--namespace", kubectl.namespace)

    def partition(self, kubectl: Kubectl, pods: Sequence[str], others: Sequence[str]) -> None:
        self._partitioned.add(kubectl.namespace)
        _cluster("partition", ",".join(pods), "--from", ",".join(others), "--namespace", kubectl.namespace)

    def heal_partitions(self) -> None:
        for namespace in sorted(self._partitioned):
            _cluster("heal", "--namespace", namespace)
            self._partitioned.discard(namespace)

    def cut_api(self, machine: str = "all") -> None:
        self.require_alone("a kubelet that is cut off")
        self._cut = True
        _cluster("api", "cut", machine)

    def restore_api(self, machine: str = "all") -> None:
        _cluster("api", "restore", machine)
        self._cut = self._cut and machine != "all"

    def power_off(self, *machines: str) -> None:
        self.require_alone("a power cut")
        self._off.update(machines)
        _cluster("machine", "kill", ",".join(machines))

    def power_on(self, *machines: str, disk_speed: int | None = None) -> None:
        limit = [f"--disk-speed={disk_speed}"] if disk_speed else []
        _cluster("machine", "start", ",".join(machines), *limit)
        self._off.difference_update(machines)
        for machine in self._out_of_service.keys() & machines:
            self._out_of_service.pop(machine).run("taint", "node", machine, f"{OUT_OF_SERVICE}-")

    def put_out_of_service(self, kubectl: Kubectl, machine: str) -> None:
        self.require_alone("an out-of-service taint")
        kubectl.run("taint", "node", machine, OUT_OF_SERVICE)
        self._out_of_service[machine] = kubectl

    def isolate_hosts(self, *machines: str) -> None:
        self.require_alone("an isolated Kubernetes node")
        self._needs_reboot.update(machines)
        _cluster("machine", "isolate", ",".join(machines))

    def delete_nodes(self, kubectl: Kubectl, *machines: str) -> None:
        self.require_alone("a deleted Node")
        if PROXY_MACHINE.name in machines:
            raise ValueError(f"the service proxy of the test cluster needs the Node {PROXY_MACHINE.name}")
        self._needs_reboot.update(machines)
        kubectl.delete("node", machines)

    @contextmanager
    def cloud_hosts(self, *images: str, shape: Shape = CLOUD_SHAPE) -> Iterator[None]:
        self.require_alone("another shape of the cluster")
        try:
            _cluster("shape", shape.name, *(f"--image={image}" for image in images))
            yield
        finally:
            _cluster("shape", DEFAULT_SHAPE.name)

    def start_autoscaler(self) -> None:
        self.require_alone("an autoscaler")
        _cluster("autoscaler")

    def delete_hosts(self, *machines: str) -> None:
        self.require_alone("a deleted host")
        _cluster("machine", "delete", ",".join(machines))

    @contextmanager
    def no_new_pods(self, kubectl: Kubectl, *machines: str) -> Iterator[None]:
        self.require_alone("a NoSchedule taint")
        kubectl.run("taint", "node", *machines, NO_NEW_PODS, "--overwrite")
        try:
            yield
        finally:
            kubectl.run("taint", "node", *machines, f"{NO_NEW_PODS}-")

    def restart_kubelet(self, machine: str) -> None:
        self.require_alone("a kubelet restart")
        _cluster("kubelet", "restart", machine)

    def back_up_etcd(self) -> None:
        self.require_alone("an etcd backup")
        _cluster("etcd", "save", ETCD_BACKUP)

    def restore_etcd(self) -> None:
        self.require_alone("an etcd restore")
        _cluster("etcd", "restore", ETCD_BACKUP)

    def small_volumes(self, size: str) -> str:
        self.require_alone("resizing the small volumes")  # This changes the size of all small volumes.
        _cluster("volume", "small", "--size", size)
        return "small"

    def ext4_volumes(self) -> str:
        return _cluster("volume", "ext4").strip()

    def zonal_disks(self) -> str:
        return _cluster("volume", "zonal").strip()

    def csi_classes(self) -> tuple[str, str]:
        name = _cluster("volume", "csi").strip()
        return name, name

    def resize(self, kubectl: Kubectl, claim: str, size: str) -> None:
        _cluster("volume", "resize", claim, "--namespace", kubectl.namespace, "--size", size)

    def fill(self, kubectl: Kubectl, claim: str) -> None:
        _cluster("volume", "fill", claim, "--namespace", kubectl.namespace)

    def free_space(self, kubectl: Kubectl, claim: str) -> None:
        _cluster("volume", "drain", claim, "--namespace", kubectl.namespace)

    def alias_image(self, image: str) -> str:
        return _cluster("image", "tag", image, "another-name:1").strip()

    def volume_path(self, kubectl: Kubectl, claim: str) -> Path:
        return Path(_cluster("volume", "path", claim, "--namespace", kubectl.namespace).strip())

    def wipe(self, kubectl: Kubectl, claim: str) -> None:
        _cluster("volume", "wipe", claim, "--namespace", kubectl.namespace)

    def flip(self, kubectl: Kubectl, claim: str, pattern: str, offset: int) -> None:
        self._damage(kubectl, claim, pattern, "--flip", str(offset))

    def truncate(self, kubectl: Kubectl, claim: str, pattern: str, size: int) -> None:
        self._damage(kubectl, claim, pattern, "--truncate", str(size))

    def remove(self, kubectl: Kubectl, claim: str, pattern: str) -> None:
        self._damage(kubectl, claim, pattern, "--remove")

    def heal(self) -> None:
        for kubectl, claim in list(self._frozen_disks):
            with suppress(RuntimeError):  # Its PVC is gone, so `recycle_volumes` thaws it.
                self.thaw_disk(kubectl, claim)
        if self._needs_reboot:
            self.power_off(*self._needs_reboot)
            self._needs_reboot.clear()
        for machine in sorted(self._off):
            self.power_on(machine)
        self.heal_partitions()
        if self._cut:
            self.restore_api()
        for pod, (kubectl, _) in list(self._frozen.items()):
            with suppress(RuntimeError):  # its pod, or its process, is gone
                self.thaw(kubectl, pod)

    def recycle_volumes(self) -> None:
        _cluster("volume", "recycle")

    def _damage(self, kubectl: Kubectl, claim: str, pattern: str, *how: str) -> None:
        _cluster("volume", "damage", claim, pattern, "--namespace", kubectl.namespace, *how)


class ExistingCluster(SharedClusterGuard):
    """An existing cluster, which supports only the faults that kubectl can inject."""

    def kill_process(self, kubectl: Kubectl, *pods: str, container: str = "ccf") -> None:
        # Process 1 cannot get SIGKILL from inside its container. CCF survives SIGTERM with `ignore_first_sigterm`.
        signal = "HUP" if container == "ccf" else "TERM"

        def kill(pod: str) -> None:
            try:
                kubectl.run("exec", pod, "--container", container, "--", "/bin/sh", "-c", f"kill -{signal} 1")
            except KubectlFailed as problem:
                if "exit code 137" not in str(problem):  # The container can stop before the shell exits.
                    raise

        with ThreadPoolExecutor(len(pods)) as pool:
            list(pool.map(kill, pods))

    def freeze(self, kubectl: Kubectl, pod: str, container: str = "ccf") -> None:
        pytest.skip("processes cannot be stopped from outside on this cluster")

    def thaw(self, kubectl: Kubectl, pod: str) -> None:
        pytest.skip("processes cannot be stopped from outside on this cluster")

    def freeze_disk(self, kubectl: Kubectl, claim: str) -> None:
        pytest.skip("volumes cannot be frozen on this cluster")

    def thaw_disk(self, kubectl: Kubectl, claim: str) -> None:
        pytest.skip("volumes cannot be frozen on this cluster")

    def partition(self, kubectl: Kubectl, pods: Sequence[str], others: Sequence[str]) -> None:
        pytest.skip("the network between pods cannot be cut on this cluster")

    def heal_partitions(self) -> None:
        pass

    def cut_api(self, machine: str = "all") -> None:
        pytest.skip("kubelets cannot be cut off from the API server on this cluster")

    def restore_api(self, machine: str = "all") -> None:
        pass

    def power_off(self, *machines: str) -> None:
        pytest.skip("Kubernetes nodes cannot be powered off on this cluster")

    def power_on(self, *machines: str, disk_speed: int | None = None) -> None:
        pass

    def put_out_of_service(self, kubectl: Kubectl, machine: str) -> None:
        pytest.skip("Kubernetes nodes cannot be powered off on this cluster")

    def isolate_hosts(self, *machines: str) -> None:
        pytest.skip("Kubernetes nodes cannot be isolated on this cluster")

    def delete_nodes(self, kubectl: Kubectl, *machines: str) -> None:
        pytest.skip("Nodes are not deleted on this cluster")

    def cloud_hosts(self, *images: str, shape: Shape = CLOUD_SHAPE) -> AbstractContextManager[None]:
        pytest.skip("Kubernetes nodes cannot be added to this cluster")

    def start_autoscaler(self) -> None:
        pytest.skip("no autoscaler can be started on this cluster")

    def delete_hosts(self, *machines: str) -> None:
        pytest.skip("hosts are not deleted on this cluster")

    def no_new_pods(self, kubectl: Kubectl, *machines: str) -> AbstractContextManager[None]:
        pytest.skip("Kubernetes nodes are not tainted on this cluster")

    def restart_kubelet(self, machine: str) -> None:
        pytest.skip("kubelets cannot be restarted on this cluster")

    def back_up_etcd(self) -> None:
        pytest.skip("etcd cannot be restored on this cluster")

    def restore_etcd(self) -> None:
        pytest.skip("etcd cannot be restored on this cluster")

    def small_volumes(self, size: str) -> str:
        pytest.skip("there are no small volumes on this cluster")

    def resize(self, kubectl: Kubectl, claim: str, size: str) -> None:
        pytest.skip("there are no small volumes on this cluster")

    def fill(self, kubectl: Kubectl, claim: str) -> None:
        pytest.skip("there are no small volumes on this cluster")

    def free_space(self, kubectl: Kubectl, claim: str) -> None:
        pytest.skip("there are no small volumes on this cluster")

    def ext4_volumes(self) -> str:
        pytest.skip("volumes cannot lose their unsynced writes on this cluster")

    def zonal_disks(self) -> str:
        pytest.skip("the zonal disks of the local test cluster are not available on this cluster")

    def csi_classes(self) -> tuple[str, str]:
        if not {"STORAGE_CLASS", "SNAPSHOT_CLASS"} <= os.environ.keys():
            pytest.skip("STORAGE_CLASS and SNAPSHOT_CLASS must name the classes of a CSI driver that makes snapshots")
        return os.environ["STORAGE_CLASS"], os.environ["SNAPSHOT_CLASS"]

    def alias_image(self, image: str) -> str:
        pytest.skip("images can be tagged only on the local test cluster")

    def volume_path(self, kubectl: Kubectl, claim: str) -> Path:
        pytest.skip("the files of volumes cannot be reached on this cluster")

    def wipe(self, kubectl: Kubectl, claim: str) -> None:
        pytest.skip("the files of volumes cannot be reached on this cluster")

    def flip(self, kubectl: Kubectl, claim: str, pattern: str, offset: int) -> None:
        pytest.skip("the files of volumes cannot be reached on this cluster")

    def truncate(self, kubectl: Kubectl, claim: str, pattern: str, size: int) -> None:
        pytest.skip("the files of volumes cannot be reached on this cluster")

    def remove(self, kubectl: Kubectl, claim: str, pattern: str) -> None:
        pytest.skip("the files of volumes cannot be reached on this cluster")

    def heal(self) -> None:
        pass

    def recycle_volumes(self) -> None:
        pass


def _cluster(*arguments: str) -> str:
    done = subprocess.run([CLUSTER, *arguments], capture_output=True, text=True, check=False)
    if done.returncode != 0:
        raise RuntimeError(f"cluster {' '.join(arguments)}: {done.stderr.strip()}")
    return done.stdout
