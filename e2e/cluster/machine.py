"""One Kubernetes node: a containerd and a kubelet with their own mount namespace and control group."""

import json
import os
import shutil
import uuid
from collections.abc import Sequence
from pathlib import Path

from e2e.cluster import attached_disks, cgroups, debian, disk_limits, network, pki
from e2e.cluster.commands import attempt, inside, run
from e2e.cluster.daemons import Daemon
from e2e.cluster.disks import Disk, wait_until_detached
from e2e.cluster.files import put
from e2e.cluster.layout import (
    CLUSTER_DOMAIN,
    DNS_SERVICE_ADDRESS,
    EXT4_VOLUMES_PER_MACHINE,
    KUBELET_PORT,
    VOLUME_OWNER,
    VOLUMES_PER_MACHINE,
    Machine,
    current_shape,
)
from e2e.cluster.say import ClusterError

PAUSE_IMAGE = "docker.io/local/pause:1"

# containerd, the CNI library and the kubelet hard-code these paths. Each node gets empty private ones at every boot.
_PRIVATE_DIRECTORIES = ("/run/containerd", "/var/lib/cni", "/var/lib/kubelet", "/var/log/containers")
# Before 1.30, this path is hard-coded too, and a kubelet deletes the logs of pods that it does not know.
_POD_LOGS = "/var/log/pods"
# The kubelet of 1.37 has no flag for another file.
_BOOT_ID = "/proc/sys/kernel/random/boot_id"


def containerd(machine: Machine) -> Daemon:
    return Daemon(f"{machine.name}-containerd")


def kubelet(machine: Machine) -> Daemon:
    return Daemon(f"{machine.name}-kubelet")


def is_running(machine: Machine) -> bool:
    return containerd(machine).pid is not None and kubelet(machine).pid is not None


def power_on(machine: Machine, *, has_disk_limit: bool = False) -> None:
    """Start the containerd of a stopped Kubernetes node, with a new boot ID. Its volumes and images are kept."""
    machine.directory.mkdir(parents=True, exist_ok=True)
    _make_volumes(machine)
    machine.boot_id_file.write_text(f"{uuid.uuid4()}\n")
    cgroups.create(machine.cgroup)
    script = _boot_script(machine)
    if has_disk_limit:
        script = f"{disk_limits.share_command(machine.cgroup)} && {script}"
    containerd(machine).start(
        inside("unshare", "--mount", "--propagation", "private", "sh", "-c", script),
        _daemon_group(machine),
    )


def start_kubelet(machine: Machine, binaries: Path) -> None:
    """Start the kubelet. Its containerd must already be responding."""
    kubeconfig = pki.kubeconfig_of(pki.KUBELETS[machine.number])
    pki.write_kubeconfig(pki.KUBELETS[machine.number], kubeconfig, machine.api_address)
    kubelet(machine).start(
        [
            *inside(f"--mount=/proc/{containerd(machine).pid}/ns/mnt", binaries / "kubelet"),
            f"--config={put(_kubelet_config_file(machine), _kubelet_config(machine))}",
            f"--kubeconfig={kubeconfig}",
            f"--hostname-override={machine.name}",
            f"--node-ip={machine.address}",
            f"--provider-id={machine.name}",
            f"--node-labels=topology.kubernetes.io/zone={machine.zone}",
            f"--root-dir={machine.directory / 'kubelet'}",
            f"--cert-dir={machine.directory / 'kubelet-pki'}",
            "--v=2",
        ],
        _daemon_group(machine),
    )


def has_outdated_kubelet(machine: Machine) -> bool:
    """Return whether the kubelet runs with the settings of another shape."""
    return is_running(machine) and _kubelet_config_file(machine).read_text() != _kubelet_config(machine)


def start_program(machine: Machine, name: str, command: Sequence[str | Path]) -> None:
    """Start a daemon in a running node's mount namespace, unless it already runs. It stops with the node."""
    Daemon(f"{machine.name}-{name}").start([*_enter_mount_namespace(machine), *command], _daemon_group(machine))


def stop_kubelet(machine: Machine) -> None:
    """Stop only the kubelet. containerd and all containers keep running."""
    kubelet(machine).stop()


def power_off(*machines: Machine) -> None:
    """Cut the power of these Kubernetes nodes at the same moment.

    Their processes are stopped first, so that none of them can react to the steps that follow.
    """
    with attached_disks.unchanged():
        cgroups.stop_all([machine.cgroup for machine in machines])
        if network.exists():
            network.disconnect(machines)
        attached_disks.cut_power(machines)
        _cut_power_of_local_disks(machines)
        for machine in machines:
            _kill_processes(machine)
        attached_disks.wait_until_unmounted(machines)
    wait_until_detached([disk for machine in machines for disk in _created_disks(machine)])


def _cut_power_of_local_disks(machines: Sequence[Machine]) -> None:
    for machine in machines:
        process = containerd(machine).pid
        for disk in _created_disks(machine):
            if process is None:
                disk.thaw_orphaned()
            else:
                disk.cut_power(process)


def _kill_processes(machine: Machine) -> None:
    daemons = (kubelet(machine), containerd(machine))
    cgroups.kill_all(machine.cgroup, first=tuple(pid for daemon in daemons if (pid := daemon.pid) is not None))
    cgroups.remove(machine.cgroup)
    if network.exists():
        network.unplug_pods(machine)
    # A kubelet that finds the socket of a dead CSI driver ignores the next driver for up to two minutes.
    for socket in machine.plugin_sockets.glob("*.sock"):
        socket.unlink()
    # Delete the state that a real host keeps in memory, and the stale IP address leases.
    for transient in ("containerd-state", "cni-leases", "containerd.sock", "containerd.sock.ttrpc"):
        path = machine.directory / transient
        if path.is_dir():
            shutil.rmtree(path)
        else:
            path.unlink(missing_ok=True)


def disks(machine: Machine) -> list[Disk]:
    """Return the disks of the StorageClass `ext4`. They are created on first use."""
    return [Disk(machine.directory / "ext4" / f"{number:02d}") for number in range(1, EXT4_VOLUMES_PER_MACHINE + 1)]


def mount_disks(machine: Machine, bytes_per_second: int | None = None) -> None:
    """Mount the disks that were created. The node's containerd must be running."""
    process = running_process(machine)
    for disk in _created_disks(machine):
        disk.mount(process)
        if bytes_per_second is not None:
            disk_limits.limit(machine.cgroup, disk.device(), bytes_per_second)


def thaw_disks(machine: Machine) -> None:
    """Thaw all disks. The node's containerd must be running."""
    for disk in _created_disks(machine):
        disk.thaw(running_process(machine))


def running_process(machine: Machine) -> int:
    """Return the ID of a process in the node's mount namespace. Raises ClusterError if the node is not running."""
    process = containerd(machine).pid
    if process is None:
        raise ClusterError(f"{machine.name} is not running")
    return process


def trim(machine: Machine, mount_point: Path) -> None:
    """Give the free space of a mounted disk back to the host, if the host's file system supports that."""
    attempt([*_enter_mount_namespace(machine), "fstrim", mount_point])


def _created_disks(machine: Machine) -> list[Disk]:
    return [disk for disk in disks(machine) if disk.image.exists()]


def mount_tmpfs(machine: Machine, path: Path, size: str) -> None:
    """Mount a tmpfs of a size such as `4m` on a running Kubernetes node, or resize the existing one.

    The mount is visible only to that node. Use `host_path` to access it.
    """
    path.mkdir(parents=True, exist_ok=True)
    there = [*_enter_mount_namespace(machine), "mount"]
    if attempt([*_enter_mount_namespace(machine), "mountpoint", "--quiet", path]):
        run([*there, "-o", f"remount,size={size}", path])
    else:
        run([*there, "-t", "tmpfs", "-o", f"size={size},uid={VOLUME_OWNER},gid={VOLUME_OWNER},mode=770", "tmpfs", path])


def host_path(machine: Machine, path: Path) -> Path:
    """Return the path through which the host reaches a path in a running node's mount namespace."""
    return Path(f"/proc/{containerd(machine).pid}/root") / path.relative_to("/")


def _enter_mount_namespace(machine: Machine) -> list[str]:
    return ["nsenter", f"--mount=/proc/{containerd(machine).pid}/ns/mnt"]


def _daemon_group(machine: Machine) -> str:
    return f"{machine.cgroup}/daemons"


def _boot_script(machine: Machine) -> str:
    logs = machine.directory / "pod-logs"
    for path in (*_PRIVATE_DIRECTORIES, _POD_LOGS, logs):
        Path(path).mkdir(parents=True, exist_ok=True)
    mounts = " && ".join(f"mount -t tmpfs tmpfs {path}" for path in _PRIVATE_DIRECTORIES)
    mounts += f" && mount --bind {logs} {_POD_LOGS} && mount --bind {machine.boot_id_file} {_BOOT_ID}"
    # Mounts propagate only among this node's processes, and never to the host.
    return f"mount --make-rshared / && {mounts} && exec containerd --config {_write_containerd_config(machine)}"


def remove_private_directories() -> None:
    """Remove the mount points that were created for the Kubernetes nodes, if they are empty."""
    for path in (*_PRIVATE_DIRECTORIES, _POD_LOGS):
        directory = Path(path)
        if directory.is_dir() and not any(directory.iterdir()):
            directory.rmdir()


def _make_volumes(machine: Machine) -> None:
    for number in range(1, VOLUMES_PER_MACHINE + 1):
        path = machine.volumes / f"{number:02d}"
        path.mkdir(parents=True, exist_ok=True)
        # A local volume is used as it is: the kubelet does not apply fsGroup to it.
        shutil.chown(path, VOLUME_OWNER, VOLUME_OWNER)
        path.chmod(0o770)


def _write_containerd_config(machine: Machine) -> Path:
    cni = machine.directory / "cni"
    put(
        cni / "10-bridge.conflist",
        json.dumps(
            {
                "cniVersion": "0.4.0",  # The plugins of Ubuntu 22.04 support no later version.
                "name": "pods",
                "plugins": [
                    {
                        "type": "bridge",
                        "bridge": machine.bridge,
                        "isGateway": True,
                        "ipMasq": False,
                        "hairpinMode": True,
                        "ipam": {
                            "type": "host-local",
                            "ranges": [[{"subnet": machine.pod_range}]],
                            "routes": [{"dst": "0.0.0.0/0"}],
                            "dataDir": str(machine.directory / "cni-leases"),
                        },
                    }
                ],
            },
            indent=1,
        ),
    )
    return put(
        machine.directory / "containerd.toml",
        f"""version = 2
root = "{machine.directory}/containerd"
state = "{machine.directory}/containerd-state"
disabled_plugins = ["io.containerd.internal.v1.opt", "io.containerd.snapshotter.v1.btrfs",
  "io.containerd.snapshotter.v1.zfs", "io.containerd.snapshotter.v1.devmapper", "io.containerd.snapshotter.v1.aufs"]
# By default, containerd 2 replaces the NRI socket of the host's containerd.
[plugins."io.containerd.nri.v1.nri"]
  disable = true
[grpc]
  address = "{machine.containerd_socket}"
[plugins."io.containerd.grpc.v1.cri"]
  sandbox_image = "{PAUSE_IMAGE}"
  restrict_oom_score_adj = true
  disable_apparmor = true
  netns_mounts_under_state_dir = true
  stream_server_address = "{machine.address}"
  [plugins."io.containerd.grpc.v1.cri".cni]
    bin_dir = "{debian.CNI_PROGRAMS}"
    conf_dir = "{cni}"
  [plugins."io.containerd.grpc.v1.cri".containerd]
    default_runtime_name = "runc"
    [plugins."io.containerd.grpc.v1.cri".containerd.runtimes.runc]
      runtime_type = "io.containerd.runc.v2"
      [plugins."io.containerd.grpc.v1.cri".containerd.runtimes.runc.options]
        SystemdCgroup = false
""",
    )


def _kubelet_config_file(machine: Machine) -> Path:
    return machine.directory / "kubelet.json"


def _kubelet_config(machine: Machine) -> str:
    identity, shape = pki.KUBELETS[machine.number], current_shape()
    config = {
        "apiVersion": "kubelet.config.k8s.io/v1beta1",
        "kind": "KubeletConfiguration",
        "address": machine.address,
        "port": KUBELET_PORT,
        "readOnlyPort": 0,
        "healthzBindAddress": machine.address,
        "healthzPort": 10248,
        "authentication": {
            "anonymous": {"enabled": False},
            "webhook": {"enabled": True},
            "x509": {"clientCAFile": str(pki.authority())},
        },
        "authorization": {"mode": "Webhook"},
        "tlsCertFile": str(identity.certificate),
        "tlsPrivateKeyFile": str(identity.key),
        "containerRuntimeEndpoint": f"unix://{machine.containerd_socket}",
        "cgroupRoot": f"/{machine.cgroup}",
        "cgroupDriver": "cgroupfs",
        "failCgroupV1": False,
        "failSwapOn": False,
        "enforceNodeAllocatable": [],
        "localStorageCapacityIsolation": False,
        "resolvConf": "",
        "clusterDNS": [DNS_SERVICE_ADDRESS],
        "clusterDomain": CLUSTER_DOMAIN,
        "volumePluginDir": str(machine.directory / "volume-plugins"),
        "makeIPTablesUtilChains": False,
        "maxPods": 80,
        # All Kubernetes nodes share the host's disk and memory, so pressure on those must not evict pods.
        "evictionHard": {"memory.available": "1Mi", "nodefs.available": "0%", "imagefs.available": "0%"},
        "imageGCHighThresholdPercent": 100,
        "imageGCLowThresholdPercent": 99,
        "nodeStatusUpdateFrequency": f"{shape.status_seconds}s",
        "nodeLeaseDurationSeconds": 8,
        "serializeImagePulls": False,
        "shutdownGracePeriod": "0s",
    }
    if shape.allocatable_millicores is not None:
        reserved = 1000 * (os.cpu_count() or 1) - shape.allocatable_millicores
        config["systemReserved"] = {"cpu": f"{max(reserved, 0)}m"}
    return json.dumps(config, indent=1)
