"""Checks that this computer can run the cluster, before anything is built. Each problem names its fix."""

import os
import platform
import shutil
from collections.abc import Callable
from contextlib import suppress
from ipaddress import ip_address, ip_network
from pathlib import Path

from e2e.cluster import cgroups, debian, network
from e2e.cluster.binaries import MODULES, binaries_directory
from e2e.cluster.commands import attempt, file_system_type, run, version_in
from e2e.cluster.layout import API_ADDRESS, ARCHITECTURES, cache_directory, state_directory
from e2e.cluster.say import ClusterError

Check = Callable[[], str | None]

_KEEP_PATH = 'To keep your PATH with sudo, run a command such as: sudo env "PATH=$PATH" make test'
_GIGABYTES_TO_BUILD, _GIGABYTES_TO_RUN = 10, 4
# A built-in module is not always listed in /sys/module, so each module is recognized by a file that it provides.
_MODULE_FILES = {
    "br_netfilter": "/proc/sys/net/bridge",
    "loop": "/dev/loop-control",
    "nf_conntrack": "/proc/sys/net/netfilter/nf_conntrack_max",
    "overlay": "/sys/module/overlay",
}


def ensure(*other_checks: Check) -> None:
    """Install the missing Debian packages and load the kernel modules. Raises ClusterError with the other problems."""
    require(system)
    require(root, go_unless_built, control_groups, disk_space, state_file_system, proxy, *other_checks)
    debian.ensure_packages()
    attempt(["modprobe", "-qa", *_MODULE_FILES])
    require(containerd, kernel_modules, free_addresses)


def require(*checks: Check) -> None:
    """Raise ClusterError with the problem of every check that fails."""
    problems = dict.fromkeys(problem for check in checks if (problem := check()))
    if problems:
        raise ClusterError("\n- ".join(["This computer does not meet the prerequisites:", *problems]))


def system() -> str | None:
    if platform.system() == "Linux" and platform.machine() in ARCHITECTURES:
        return None
    return (
        f"The local test cluster needs Linux on x86-64 or Arm64, but this is {platform.system()} on "
        f"{platform.machine()}. You can still run `make check` and `make demo CLUSTER=existing`."
    )


def root() -> str | None:
    if os.geteuid() == 0:
        return None
    return (
        "The local test cluster needs root, because it creates a network namespace, mounts and control groups. "
        "Run the same command with sudo."
    )


def go() -> str | None:
    """Let Go decide whether it can build the newest module. Since 1.21, it can download a newer release to do so."""
    required = {one.directory: version_in((one.directory / "go.mod").read_text().split("\ngo ")[1]) for one in MODULES}
    directory = max(required, key=required.__getitem__)
    major, minor = required[directory][:2]
    fix = (
        f"Install Go {major}.{minor} or newer (https://go.dev/doc/install), and put it first on your PATH. {_KEEP_PATH}"
    )
    program = shutil.which("go")
    if program is None:
        return f"Go is not on the PATH. {fix}"
    try:
        version = run(["go", "version"], cwd=directory).strip()
    except ClusterError as error:
        return f"{program} cannot build the cluster ({str(error).splitlines()[-1]}). {fix}"
    if version_in(version) < (major, minor):
        return f"{program} is too old ({version}). {fix}"
    return None


def go_unless_built() -> str | None:
    return None if binaries_directory().is_dir() else go()


def npm() -> str | None:
    if shutil.which("npm") and shutil.which("node"):
        return None
    return f"These tests need Node.js and npm on the PATH. Install the packages nodejs and npm. {_KEEP_PATH}"


def control_groups() -> str | None:
    if missing := cgroups.missing_controllers():
        return (
            f"The kubelet needs these cgroup controllers: {', '.join(missing)}. Remove cgroup_disable from the "
            "kernel's command line. If this is a container, use its host or a virtual machine instead."
        )
    return None


def disk_space() -> str | None:
    needs = []
    if not binaries_directory().is_dir():
        needs.append((cache_directory(), _GIGABYTES_TO_BUILD, "CCF_OPERATOR_CACHE"))
    if not state_directory().is_dir():
        needs.append((state_directory(), _GIGABYTES_TO_RUN, "CCF_OPERATOR_STATE"))
    for directory, needed, variable in needs:
        free = shutil.disk_usage(_nearest_existing(directory)).free / 1e9
        if free < needed:
            return (
                f"{directory} needs {needed} GB of disk space, but {free:.1f} GB are free. Delete other files, or "
                f"set {variable} to a directory on another disk."
            )
    return None


def state_file_system() -> str | None:
    kind = file_system_type(_nearest_existing(state_directory()))
    if kind not in ("overlayfs", "ecryptfs", "nfs"):
        return None
    return (
        f"containerd cannot store containers in {state_directory()}, because it is on {kind}. Set CCF_OPERATOR_STATE "
        "to a directory on ext4 or XFS."
    )


def proxy() -> str | None:
    if not _proxy_variable("HTTPS_PROXY"):
        return None
    for entry in _proxy_variable("NO_PROXY").replace(",", " ").split():
        with suppress(ValueError):  # The entry is a host name.
            if entry == "*" or ip_address(API_ADDRESS) in ip_network(entry.partition(":")[0], strict=False):
                return None
    return f"kubectl would send the cluster's requests to your HTTPS_PROXY. Add {API_ADDRESS} to NO_PROXY."


def containerd() -> str | None:
    try:
        version = run(["containerd", "--version"]).strip()
    except ClusterError as error:
        return f"{shutil.which('containerd')} does not run. Reinstall its package. {error}"
    if version_in(version) >= (1, 6):
        return None
    return (
        f"The kubelet needs containerd 1.6 or newer, but the PATH has {version}. Upgrade that package, or use "
        "Debian 12, Ubuntu 22.04 or a later release."
    )


def kernel_modules() -> str | None:
    if missing := [module for module, file in _MODULE_FILES.items() if not Path(file).exists()]:
        return (
            f"These kernel modules cannot be loaded: {', '.join(missing)}. If you upgraded the kernel, reboot. "
            "Otherwise, boot your distribution's standard kernel."
        )
    return None


def free_addresses() -> str | None:
    if routes := network.foreign_routes():
        return (
            f"This computer already routes addresses that the cluster uses: {'; '.join(routes)}. Stop the VPN, the "
            "container network or the other cluster that added these routes."
        )
    return None


def _proxy_variable(name: str) -> str:
    return os.environ.get(name) or os.environ.get(name.lower(), "")


def _nearest_existing(directory: Path) -> Path:
    return next(path for path in (directory, *directory.parents) if path.exists())
