"""Runs the CSI drivers of `go/csi/driver`: one controller for the cluster, and one process on each Kubernetes node."""

from dataclasses import dataclass
from pathlib import Path

from e2e.cluster import machine, pki
from e2e.cluster.api import Api, NotFound, wait_until
from e2e.cluster.commands import inside
from e2e.cluster.daemons import Daemon
from e2e.cluster.layout import CGROUP, Machine, csi_directory, machines, state_directory

STORAGE_API = "/apis/storage.k8s.io/v1"
DRIVER_PROGRAM = {"csi-driver": "ccf.dev/e2e/cluster/csi/driver"}
PROVISIONER_PROGRAM = {"csi-provisioner": "github.com/kubernetes-csi/external-provisioner/v6/cmd/csi-provisioner"}


@dataclass(frozen=True)
class Driver:
    """One kind of volumes. After `start`, its driver also starts on each Kubernetes node that boots."""

    kind: str

    @property
    def name(self) -> str:
        return f"{self.kind}.e2e.ccf.dev"

    @property
    def socket(self) -> Path:
        return state_directory() / "run" / f"csi-{self.kind}.sock"

    @property
    def _programs(self) -> Path:
        """A link to the directory of the programs. It exists once the driver has been started."""
        return state_directory() / "run" / f"csi-{self.kind}-programs"

    @property
    def _arguments(self) -> list[str]:
        return [f"--kind={self.kind}", f"--root={csi_directory(self.kind)}"]

    def start(self, api: Api, programs: Path) -> None:
        """Start the missing processes, and wait until every running kubelet has registered the driver."""
        csi_directory(self.kind).mkdir(parents=True, exist_ok=True)
        self._programs.unlink(missing_ok=True)
        self._programs.symlink_to(programs.absolute())
        self._start_daemon("csi-driver", *self._arguments, f"--socket={self.socket}")
        running = list(filter(machine.is_running, machines()))
        for one in running:
            self.start_on(one)
        wait_until(lambda: all(self._is_registered(api, one) for one in running), f"registration of {self.name}", 180)

    def start_controller(self, program: str, *arguments: str) -> None:
        """Start one of Kubernetes' programs, such as the provisioner, unless it runs. Call `start` first."""
        self._start_daemon(program, f"--kubeconfig={pki.administrator_kubeconfig()}", *arguments)

    def start_on(self, one: Machine) -> None:
        """Start the driver on a Kubernetes node whose containerd runs. Does nothing if the driver is not in use."""
        if not self._programs.exists():
            return
        one.plugin_sockets.mkdir(parents=True, exist_ok=True)
        socket = one.plugin_sockets / f"{self.kind}.sock"
        arguments = [*self._arguments, f"--socket={socket}", f"--machine={one.name}", f"--zone={one.zone}"]
        machine.start_program(one, f"{self.kind}-csi-driver", [self._programs / "csi-driver", *arguments])

    def _start_daemon(self, program: str, *arguments: str) -> None:
        Daemon(f"{self.kind}-{program}").start(inside(self._programs / program, *arguments), f"{CGROUP}/control-plane")

    def _is_registered(self, api: Api, one: Machine) -> bool:
        try:
            drivers = api.get(f"{STORAGE_API}/csinodes/{one.name}")["spec"].get("drivers") or []
        except NotFound:
            return False
        return any(driver["name"] == self.name for driver in drivers)


DIRECTORIES = Driver("directories")
DISKS = Driver("disks")
DRIVERS = (DIRECTORIES, DISKS)
