"""Starts, inspects and completely removes the cluster."""

import fcntl
import shutil
import signal
from collections.abc import Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from pathlib import Path

from e2e.cluster import (
    archive,
    attached_disks,
    autoscaler,
    cgroups,
    containers,
    control_plane,
    csi_drivers,
    disk_limits,
    etcd_backups,
    kernel_settings,
    machine,
    network,
    network_policies,
    objects,
    pki,
    prerequisites,
    volumes,
)
from e2e.cluster.api import Api, Object, administrator, wait_until
from e2e.cluster.binaries import cluster_binaries
from e2e.cluster.commands import attempt
from e2e.cluster.files import put
from e2e.cluster.layout import (
    ALL_MACHINES,
    CGROUP,
    DEFAULT_SHAPE,
    PROXY_MACHINE,
    Machine,
    Shape,
    current_shape,
    machines,
    running_binaries,
    shape_file,
    state_directory,
)
from e2e.cluster.say import ClusterError, say

_MARKER = "ccf-operator-e2e.txt"


@contextmanager
def one_at_a_time() -> Iterator[None]:
    """Hold the lock that serialises the `up`, `down` and `machine` commands."""
    with Path("/run/ccf-e2e.lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        yield


def up() -> None:
    """Start or repair the cluster until all its Kubernetes nodes are ready, regardless of its previous state.

    The cluster gets the default shape. A cluster that runs another version of Kubernetes is replaced.
    """
    prerequisites.ensure()
    binaries = cluster_binaries()
    with one_at_a_time():
        if _control_plane_runs() and running_binaries().resolve() == binaries.resolve():
            _repair(binaries)
        else:
            if state_directory().exists() or network.exists() or cgroups.exists():
                say("removing what is left of an earlier cluster")
                _remove()
            _start(binaries)
        released = volumes.recycle(administrator())
        if released:
            say(f"volumes free again: {', '.join(released)}")
    say(f"the cluster is ready; KUBECONFIG={pki.administrator_kubeconfig()}")


def down() -> None:
    """Remove every process, mount, namespace, link, route, rule, control group and file of the cluster."""
    prerequisites.require(prerequisites.root)
    with one_at_a_time():
        _remove()
    Path("/run/ccf-e2e.lock").unlink(missing_ok=True)
    say("the cluster is gone")


def start_machines(chosen: Sequence[Machine], disk_speed: int | None = None) -> None:
    """Boot these Kubernetes nodes concurrently, with their volumes and images, and wait until they are ready.

    `disk_speed` limits each of their `ext4` volumes to that many bytes per second, until the next power cut.
    """
    if disk_speed is not None and not disk_limits.are_available():
        raise ClusterError("limiting the disks requires the cgroup controller io (v2) or blkio (v1)")
    binaries = running_binaries().readlink()
    api = administrator()

    def start(one: Machine) -> None:
        _power_on(one, binaries, disk_speed)
        wait_until(lambda: _is_ready(api, one), f"readiness of {one.name}", 60)

    with ThreadPoolExecutor(len(chosen)) as pool:
        list(pool.map(start, chosen))


def delete_machines(chosen: Sequence[Machine]) -> None:
    """Delete these hosts as a cloud does: cut their power, and delete only their Nodes."""
    if PROXY_MACHINE in chosen:
        raise ClusterError(f"the service proxy needs the Node {PROXY_MACHINE.name}")
    machine.power_off(*chosen)
    api = administrator()
    # A cloud controller checks whether a VM still exists only after its Node has stopped being ready.
    wait_until(lambda: not any(_is_ready(api, one) for one in chosen), "the loss of the hosts' readiness", 60)
    for one in chosen:
        api.delete(f"/api/v1/nodes/{one.name}")


def reshape(shape: Shape) -> None:
    """Add or remove Kubernetes nodes, and give all kubelets the shape's settings. Pods on the others keep running."""
    _adopt_shape(administrator(), shape)
    start_machines(machines())


def _adopt_shape(api: Api, shape: Shape) -> None:
    """Remove the surplus Kubernetes nodes, and restart the outdated kubelets. A repeated call finishes the work."""
    autoscaler.stop(api)
    if surplus := [one for one in machines() if one not in shape.machines]:
        machine.power_off(*surplus)
        for one in surplus:
            objects.delete_node(api, one)
    put(shape_file(), shape.name)
    for one in filter(machine.has_outdated_kubelet, machines()):
        machine.stop_kubelet(one)
        machine.start_kubelet(one, running_binaries().readlink())


def restart_kubelet(one: Machine) -> None:
    """Restart a kubelet, which then repeats the admission of every pod. Containers keep running meanwhile."""
    machine.stop_kubelet(one)
    machine.start_kubelet(one, running_binaries().readlink())
    wait_until(lambda: _is_ready(administrator(), one), f"readiness of {one.name}", 60)


def save_objects(name: str) -> None:
    """Save a named backup of etcd. The API server is unavailable for a few seconds."""
    control_plane.stop_api_server()
    etcd_backups.save(name)
    control_plane.start_api_server(running_binaries().readlink())
    _wait_for_api_server(administrator())


def restore_objects(name: str) -> None:
    """Restore a named backup of etcd, and restart every component that has cached newer state.

    Containers keep running until their kubelets receive the restored list of pods.
    """
    etcd_backups.require(name)
    binaries = running_binaries().readlink()
    control_plane.stop_controllers()
    running = [one for one in machines() if machine.kubelet(one).pid is not None]
    for one in running:
        machine.stop_kubelet(one)
    control_plane.stop_api_server()
    etcd_backups.restore(name)
    control_plane.start_api_server(binaries)
    api = administrator()
    _wait_for_api_server(api)
    control_plane.start_controllers(binaries)
    if network_policies.ENFORCER.pid is not None:
        network_policies.ignore()
        network_policies.enforce(network_policies.build())
    for one in running:
        machine.start_kubelet(one, binaries)
    _wait_until_ready(api)


def status() -> str:
    """Return a readable summary of which components are running."""
    lines = [f"shape                    {current_shape().name}"]
    for daemon in control_plane.DAEMONS:
        lines.append(f"{daemon.name:24} {_running(daemon.pid)}")
    api = administrator() if _control_plane_runs() else None
    for one in machines():
        node = "" if api is None else ("Ready" if _is_ready(api, one) else "NotReady")
        pids = machine.containerd(one).pid, machine.kubelet(one).pid
        lines.append(f"{one.name:24} containerd {_running(pids[0])}, kubelet {_running(pids[1])} {node}")
    if api is not None:
        lines.append(f"volumes                  {volumes.summary(api)}")
        lines.append(f"kubeconfig               {pki.administrator_kubeconfig()}")
    return "\n".join(lines)


def _running(pid: int | None) -> str:
    return "not running" if pid is None else f"running ({pid})"


def _control_plane_runs() -> bool:
    return all(daemon.pid is not None for daemon in (control_plane.ETCD, control_plane.API_SERVER))


def _start(binaries: Path) -> None:
    say("starting the control plane")
    _claim_state_directory()
    running_binaries().symlink_to(binaries.absolute())
    pki.make_all()
    pki.write_kubeconfig(pki.ADMINISTRATOR, pki.administrator_kubeconfig())
    kernel_settings.prepare()
    network.create()
    control_plane.start_api_server(binaries)
    with ThreadPoolExecutor(len(machines())) as pool:
        booted = [pool.submit(_boot, one, binaries) for one in machines()]
        api = administrator()
        _wait_for_api_server(api)
        objects.create_all(api)
        control_plane.start_controllers(binaries)
        for future in booted:
            future.result()
        say("starting the kubelets")
        for one in machines():
            machine.start_kubelet(one, binaries)
    _wait_until_ready(api)


def _repair(binaries: Path) -> None:
    api = administrator()
    _wait_for_api_server(api)
    network.heal_partitions()
    objects.create_all(api)
    control_plane.start_controllers(binaries)
    _adopt_shape(api, DEFAULT_SHAPE)
    for one in machines():
        if not _has(api, f"/api/v1/nodes/{one.name}"):
            machine.power_off(one)  # A kubelet registers its Node only when it starts.
        network.end_isolation(one)
        network.restore_api(one)
        if not machine.is_running(one):
            say(f"starting {one.name}")
            _power_on(one, binaries)
        machine.thaw_disks(one)
    _wait_until_ready(api)


def _power_on(one: Machine, binaries: Path, disk_speed: int | None = None) -> None:
    if machine.is_running(one):
        return
    machine.power_off(one)
    network.reconnect(one)
    _boot(one, binaries, disk_speed)
    machine.start_kubelet(one, binaries)


def _boot(one: Machine, binaries: Path, disk_speed: int | None = None) -> None:
    machine.power_on(one, has_disk_limit=disk_speed is not None)
    containers.wait_for_containerd(one, machine.containerd(one))
    machine.mount_disks(one, disk_speed)
    for driver in csi_drivers.DRIVERS:
        driver.start_on(one)
    pause = one.directory / "pause.tar"
    archive.write_program_image(pause, machine.PAUSE_IMAGE, binaries / "pause")
    containers.load_image(one, pause, machine.PAUSE_IMAGE, binaries.name)


def _wait_for_api_server(api: Api) -> None:
    def ready() -> bool:
        control_plane.ETCD.require_running()
        control_plane.API_SERVER.require_running()
        return api.ready()

    wait_until(ready, "readiness of the API server", 90)


def _wait_until_ready(api: Api) -> None:
    say("waiting for the machines")
    for one in machines():

        def ready(one: Machine = one) -> bool:
            machine.kubelet(one).require_running()
            return _is_ready(api, one)

        wait_until(ready, f"readiness of {one.name}", 90)
    say("waiting for DNS")
    for daemon in control_plane.DAEMONS:
        daemon.require_running()
    wait_until(network.dns_answers, "an answer of the cluster's DNS through its service address", 90)
    wait_until(lambda: _has(api, "/api/v1/namespaces/default/serviceaccounts/default"), "a service account", 60)


def _has(api: Api, path: str) -> bool:
    try:
        api.get(path)
    except ClusterError:
        return False
    return True


def _is_ready(api: Api, one: Machine) -> bool:
    try:
        node: Object = api.get(f"/api/v1/nodes/{one.name}")
    except ClusterError:
        return False
    conditions = node["status"].get("conditions", [])
    boot_id = node["status"].get("nodeInfo", {}).get("bootID")
    ready = any(c["type"] == "Ready" and c["status"] == "True" for c in conditions)
    return ready and boot_id == one.boot_id_file.read_text().strip() and _has_cpu_of_shape(node)


def _has_cpu_of_shape(node: Object) -> bool:
    is_limited = node["status"]["allocatable"]["cpu"] != node["status"]["capacity"]["cpu"]
    return is_limited == (current_shape().allocatable_millicores is not None)


def _remove() -> None:
    _refuse_foreign_state()
    machine.power_off(*ALL_MACHINES)
    for daemon in reversed(control_plane.DAEMONS):
        daemon.stop(signal.SIGKILL)
    cgroups.kill_all(CGROUP)
    cgroups.remove(CGROUP)
    attached_disks.free_loop_devices()
    network.destroy()
    kernel_settings.restore()
    _unmount_below(state_directory())
    machine.remove_private_directories()
    if state_directory().exists():
        remove_directory(state_directory(), last=_MARKER)


def remove_directory(directory: Path, last: str) -> None:
    """Remove a directory, and its ownership marker `last` at the end, so that an interrupted removal can resume.

    Raises OSError.
    """
    for one in sorted(directory.iterdir()):
        if one.name == last:
            continue
        if one.is_dir() and not one.is_symlink():
            shutil.rmtree(one)
        else:
            one.unlink()
    shutil.rmtree(directory)


def _claim_state_directory() -> None:
    """Write the ownership marker before any other file, so that `down` never removes an unrelated directory."""
    _refuse_foreign_state()
    put(state_directory() / _MARKER, "The test cluster's own directory: `e2e/cluster/cluster down` removes it.\n")


def _refuse_foreign_state() -> None:
    directory = state_directory()
    if directory.exists() and any(directory.iterdir()) and not (directory / _MARKER).exists():
        raise ClusterError(f"{directory} holds something else: set CCF_OPERATOR_STATE to a directory of its own")


def _unmount_below(directory: Path) -> None:
    """Unmount the remains of an interrupted start. Normally, a node's mounts disappear with its processes."""
    mounts = [line.split()[1] for line in Path("/proc/self/mounts").read_text().splitlines()]
    for path in reversed([mount for mount in mounts if Path(mount).is_relative_to(directory)]):
        attempt(["umount", "--lazy", path])
