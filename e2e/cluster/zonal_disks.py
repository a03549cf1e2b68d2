"""Provides the zonal disks of a cloud, which Kubernetes attaches to one Kubernetes node at a time.

It uses the standard provisioner, attacher and resizer, which are built and started on demand.
"""

from pathlib import Path

from e2e.cluster.api import Api
from e2e.cluster.binaries import Module, ensure_binaries
from e2e.cluster.commands import attempt
from e2e.cluster.csi_drivers import DISKS, DRIVER_PROGRAM, PROVISIONER_PROGRAM, STORAGE_API

CLASS = "zonal"

_ATTACHER_PROGRAM = {"csi-attacher": "github.com/kubernetes-csi/external-attacher/v4/cmd/csi-attacher"}
_RESIZER_PROGRAM = {"csi-resizer": "github.com/kubernetes-csi/external-resizer/v2/cmd/csi-resizer"}
_MODULE = Module("csi", DRIVER_PROGRAM | PROVISIONER_PROGRAM | _ATTACHER_PROGRAM | _RESIZER_PROGRAM, {})


def build() -> Path:
    """Build the programs unless they are cached, and return their directory. Raises ClusterError."""
    return ensure_binaries([_MODULE])


def start(api: Api, programs: Path) -> None:
    """Start the missing components, and wait until every kubelet has registered the driver. Raises ClusterError."""
    attempt(["modprobe", "-q", "loop"])
    driver = {"attachRequired": True, "fsGroupPolicy": "File"}
    api.ensure(f"{STORAGE_API}/csidrivers", {"metadata": {"name": DISKS.name}, "spec": driver})
    storage_class = {
        "provisioner": DISKS.name,
        "volumeBindingMode": "WaitForFirstConsumer",
        "allowVolumeExpansion": True,
    }
    api.ensure(f"{STORAGE_API}/storageclasses", {"metadata": {"name": CLASS}, **storage_class})
    DISKS.start(api, programs)
    for program in ("csi-provisioner", "csi-attacher", "csi-resizer"):
        # On a busy computer, the default timeouts are too close to the driver's delays.
        DISKS.start_controller(program, f"--csi-address={DISKS.socket}", "--timeout=60s")
