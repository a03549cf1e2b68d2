"""Provides volumes that support snapshots, with a CSI driver that stores them as directories.

It uses the standard provisioner, snapshotter and snapshot controller, which are built and started on demand.
"""

from __future__ import annotations

from pathlib import Path

from e2e.cluster import machine, pki
from e2e.cluster.api import Api, wait_until
from e2e.cluster.binaries import Module, ensure_binaries
from e2e.cluster.commands import attempt, inside, run
from e2e.cluster.daemons import Daemon
from e2e.cluster.layout import CGROUP, machines, running_binaries, state_directory

DRIVER = "directories.e2e.ccf.dev"
CLASS = "csi"
"""Name of the StorageClass, and of the VolumeSnapshotClass."""

_SNAPSHOTTER = "github.com/kubernetes-csi/external-snapshotter"
_MODULE = Module(
    "csi",
    {
        "csi-driver": "ccf.dev/e2e/cluster/csi/driver",
        "csi-provisioner": "github.com/kubernetes-csi/external-provisioner/v6/cmd/csi-provisioner",
        "csi-snapshotter": f"{_SNAPSHOTTER}/v8/cmd/csi-snapshotter",
        "snapshot-controller": f"{_SNAPSHOTTER}/v8/cmd/snapshot-controller",
    },
    {},
)
_STORAGE = "/apis/storage.k8s.io/v1"


def build() -> Path:
    """Build the programs unless they are cached, and return their directory. Raises ClusterError."""
    return ensure_binaries([_MODULE])


def start(api: Api, programs: Path) -> None:
    """Start the missing components, and wait until every kubelet has registered the driver. Raises ClusterError."""
    _create_objects(api)
    root, socket = state_directory() / "csi", state_directory() / "run" / "csi.sock"
    root.mkdir(exist_ok=True)
    kubeconfig = f"--kubeconfig={pki.administrator_kubeconfig()}"
    for name, *arguments in (
        ("csi-driver", f"--root={root}", f"--socket={socket}"),
        ("csi-provisioner", kubeconfig, f"--csi-address={socket}"),
        ("csi-snapshotter", kubeconfig, f"--csi-address={socket}"),
        ("snapshot-controller", kubeconfig),
    ):
        Daemon(name).start(inside(programs / name, *arguments), f"{CGROUP}/control-plane")
    for one in machines():
        registered = one.directory / "kubelet" / "plugins_registry" / "csi.sock"
        arguments = [f"--root={root}", f"--socket={registered}", f"--machine={one.name}"]
        machine.start_program(one, programs / "csi-driver", arguments)
    wait_until(
        lambda: all(one["spec"].get("drivers") for one in api.get(f"{_STORAGE}/csinodes")["items"]),
        "the registration of the CSI driver",
        180,
    )


def _create_objects(api: Api) -> None:
    client = _MODULE.source_of(f"{_SNAPSHOTTER}/client/v8")
    definitions = f"--kustomize={client}/config/crd"
    kubectl = [str(running_binaries() / "kubectl"), f"--kubeconfig={pki.administrator_kubeconfig()}"]
    run([*kubectl, "apply", "--server-side", definitions])
    snapshots, metadata = "snapshot.storage.k8s.io/v1", {"name": CLASS}
    classes = f"/apis/{snapshots}/volumesnapshotclasses"
    wait_until(lambda: attempt([*kubectl, "get", "--raw", classes]), "the definition of volume snapshots", 60)
    kind = {"apiVersion": snapshots, "kind": "VolumeSnapshotClass"}
    api.ensure(classes, {**kind, "metadata": metadata, "driver": DRIVER, "deletionPolicy": "Delete"})
    api.ensure(f"{_STORAGE}/storageclasses", {"metadata": metadata, "provisioner": DRIVER})
    driver = {"attachRequired": False, "fsGroupPolicy": "File"}
    api.ensure(f"{_STORAGE}/csidrivers", {"metadata": {"name": DRIVER}, "spec": driver})
