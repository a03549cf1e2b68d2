"""The paths, names and addresses of the test cluster.

All traffic stays in the network namespace NETNS and on the veth pair that connects it to the host.
"""

import os
from dataclasses import dataclass
from functools import cached_property
from pathlib import Path

SOURCE = Path(__file__).resolve().parent
REPOSITORY = SOURCE.parent.parent

ARCHITECTURES = {"x86_64": "amd64", "aarch64": "arm64"}
"""The name that images use for each architecture of the host."""

NETNS = "ccf-e2e"
VETH_OUTSIDE = "ccfe2e0"
VETH_INSIDE = "ccfe2e1"
CGROUP = "ccf-e2e"

LINK_PREFIX = 23
HOST_ADDRESS = "10.245.0.1"
API_ADDRESS = "10.245.0.2"
DNS_ADDRESS = "10.245.0.10"
API_PORT = 6443
POD_RANGE = "10.244.0.0/16"
SERVICE_RANGE = "10.96.0.0/16"
API_SERVICE_ADDRESS = "10.96.0.1"
DNS_SERVICE_ADDRESS = "10.96.0.10"
CLUSTER_DOMAIN = "cluster.local"

KUBELET_PORT = 10250
ZONES = 3
VOLUMES_PER_MACHINE = 16
VOLUME_SIZE = "20Gi"
VOLUME_OWNER = 1000
STORAGE_CLASS = "local"
SMALL_STORAGE_CLASS = "small"
SMALL_VOLUMES_PER_MACHINE = 6
EXT4_STORAGE_CLASS = "ext4"
EXT4_VOLUMES_PER_MACHINE = 10


def state_directory() -> Path:
    """Return the cluster's state directory, which `down` deletes."""
    return Path(os.environ.get("CCF_OPERATOR_STATE", "/var/lib/ccf-operator-e2e"))


def running_binaries() -> Path:
    """Return the link to the programs that the cluster was started with, so that a restart keeps its version."""
    return state_directory() / "binaries"


def csi_directory(kind: str) -> Path:
    """Return the directory in which a CSI driver stores its volumes."""
    return state_directory() / "csi" / kind


def cache_directory() -> Path:
    """Binaries and images, keyed by content; survives `down`."""
    configured = os.environ.get("CCF_OPERATOR_CACHE")
    return Path(configured) if configured else Path.home() / ".cache" / "ccf-operator"


@dataclass(frozen=True)
class Machine:
    """One Kubernetes node: a kubelet with its own containerd. Numbers start at 1."""

    number: int

    @property
    def name(self) -> str:
        return f"machine-{self.number}"

    @property
    def address(self) -> str:
        return f"10.245.0.{10 + self.number}"

    @property
    def api_address(self) -> str:
        """An API server address that only this kubelet uses, so that it can be disconnected individually."""
        return f"10.245.1.{self.number}"

    @property
    def pod_range(self) -> str:
        return f"10.244.{self.number}.0/24"

    @property
    def bridge(self) -> str:
        return f"ccfbr{self.number}"

    @property
    def zone(self) -> str:
        return f"zone-{(self.number - 1) % ZONES + 1}"

    @property
    def cgroup(self) -> str:
        return f"{CGROUP}/{self.name}"

    @cached_property
    def directory(self) -> Path:
        return state_directory() / "machines" / self.name

    @property
    def containerd_socket(self) -> Path:
        return self.directory / "containerd.sock"

    @property
    def volumes(self) -> Path:
        return self.directory / "volumes"

    @property
    def plugin_sockets(self) -> Path:
        """The directory in which the kubelet looks for CSI drivers."""
        return self.directory / "kubelet" / "plugins_registry"

    @property
    def boot_id_file(self) -> Path:
        return self.directory / "boot_id"


@dataclass(frozen=True)
class Shape:
    """The number of Kubernetes nodes, and the settings of their kubelets."""

    name: str
    machines_per_zone: int
    status_seconds: int
    """How often a kubelet updates its Node. It mounts an attached disk only after such an update."""
    allocatable_millicores: int | None = None
    """The CPU that the pods of one Kubernetes node can request. By default, it is all that the computer has."""

    @property
    def machines(self) -> list[Machine]:
        return [Machine(number) for number in range(1, ZONES * self.machines_per_zone + 1)]


DEFAULT_SHAPE = Shape("default", machines_per_zone=1, status_seconds=3)
CLOUD_SHAPE = Shape("cloud", machines_per_zone=2, status_seconds=10)
SMALL_CLOUD_SHAPE = Shape("small-cloud", machines_per_zone=2, status_seconds=10, allocatable_millicores=1900)
SHAPES = {shape.name: shape for shape in (DEFAULT_SHAPE, CLOUD_SHAPE, SMALL_CLOUD_SHAPE)}

ALL_MACHINES = CLOUD_SHAPE.machines
"""The Kubernetes nodes of any shape. Their addresses and certificates exist from the start."""
PERMANENT_MACHINES = DEFAULT_SHAPE.machines
"""The Kubernetes nodes of every shape. Only these have local volumes."""
PROXY_MACHINE = Machine(1)
"""All Kubernetes nodes share one service proxy, which uses this node's name. It exits if that Node is deleted."""


def shape_file() -> Path:
    return state_directory() / "shape"


def current_shape() -> Shape:
    return SHAPES[shape_file().read_text()] if shape_file().exists() else DEFAULT_SHAPE


def machines() -> list[Machine]:
    """Return the Kubernetes nodes of the cluster's current shape."""
    return current_shape().machines
