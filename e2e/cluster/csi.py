"""Provides volumes that support snapshots, with a CSI driver that stores them as directories.

It uses the standard provisioner, snapshotter and snapshot controller, which are built and started on demand.
"""

from pathlib import Path

from e2e.cluster import pki
from e2e.cluster.api import Api, wait_until
from e2e.cluster.binaries import Module, ensure_binaries
from e2e.cluster.commands import attempt, run
from e2e.cluster.csi_drivers import DIRECTORIES, DRIVER_PROGRAM, PROVISIONER_PROGRAM, STORAGE_API
from e2e.cluster.layout import running_binaries

CLASS = "csi"
"""Name of the StorageClass, and of the VolumeSnapshotClass."""

_SNAPSHOTTER = "github.com/kubernetes-csi/external-snapshotter"
_MODULE = Module(
    "csi",
    {
        **DRIVER_PROGRAM,
        **PROVISIONER_PROGRAM,
        "csi-snapshotter": f"{_SNAPSHOTTER}/v8/cmd/csi-snapshotter",
        "snapshot-controller": f"{_SNAPSHOTTER}/v8/cmd/snapshot-controller",
    },
    {},
)


def build() -> Path:
    """Build the programs unless they are cached, and return their directory. Raises ClusterError."""
    return ensure_binaries([_MODULE])


def start(api: Api, programs: Path) -> None:
    """Start the missing components, and wait until every kubelet has registered the driver. Raises ClusterError."""
    _create_objects(api)
    DIRECTORIES.start(api, programs)
    for program in ("csi-provisioner", "csi-snapshotter"):
        DIRECTORIES.start_controller(program, f"--csi-address={DIRECTORIES.socket}")
    DIRECTORIES.start_controller("snapshot-controller")


def _create_objects(api: Api) -> None:
    client = _MODULE.source_of(f"{_SNAPSHOTTER}/client/v8")
    definitions = f"--kustomize={client}/config/crd"
    kubectl = [str(running_binaries() / "kubectl"), f"--kubeconfig={pki.administrator_kubeconfig()}"]
    run([*kubectl, "apply", "--server-side", definitions])
    snapshots, metadata = "snapshot.storage.k8s.io/v1", {"name": CLASS}
    classes = f"/apis/{snapshots}/volumesnapshotclasses"
    wait_until(lambda: attempt([*kubectl, "get", "--raw", classes]), "the definition of volume snapshots", 60)
    kind = {"apiVersion": snapshots, "kind": "VolumeSnapshotClass"}
    api.ensure(classes, {**kind, "metadata": metadata, "driver": DIRECTORIES.name, "deletionPolicy": "Delete"})
    api.ensure(f"{STORAGE_API}/storageclasses", {"metadata": metadata, "provisioner": DIRECTORIES.name})
    driver = {"attachRequired": False, "fsGroupPolicy": "File"}
    api.ensure(f"{STORAGE_API}/csidrivers", {"metadata": {"name": DIRECTORIES.name}, "spec": driver})
