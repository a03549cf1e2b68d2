"""The Debian packages the cluster needs."""

import shutil
from collections.abc import Mapping
from pathlib import Path

from e2e.cluster.commands import run
from e2e.cluster.say import ClusterError, say

CNI_PROGRAMS = Path("/usr/lib/cni")
KEYRING = Path("/usr/share/keyrings/debian-archive-keyring.gpg")

PACKAGE_OF = {
    "containerd": "containerd",
    "runc": "runc",
    "nft": "nftables",
    "iptables": "iptables",
    "conntrack": "conntrack",
    "buildah": "buildah",
    "mmdebstrap": "mmdebstrap",
    "openssl": "openssl",
    "ip": "iproute2",
    "nsenter": "util-linux",
    "mount": "mount",
    "modprobe": "kmod",
    "mkfs.ext4": "e2fsprogs",
    str(CNI_PROGRAMS / "bridge"): "containernetworking-plugins",
    str(KEYRING): "debian-archive-keyring",
}
# Unattended upgrades hold the lock for some minutes after a boot.
_INSTALL_OPTIONS = ("-y", "-qq", "--no-install-recommends", "--no-remove", "--option=DPkg::Lock::Timeout=300")


def missing_packages(package_of: Mapping[str, str] = PACKAGE_OF) -> list[str]:
    """Return the packages of the programs and files that are missing.

    Another package can provide a program. For example, installing Debian's containerd would remove Docker's.
    """
    return sorted({package for name, package in package_of.items() if not _exists(name)})


def _exists(name: str) -> bool:
    return Path(name).exists() if Path(name).is_absolute() else shutil.which(name) is not None


def ensure_packages(package_of: Mapping[str, str] = PACKAGE_OF) -> None:
    """Install the missing packages, and never remove an installed one."""
    missing = missing_packages(package_of)
    if not missing:
        return
    if shutil.which("apt-get") is None:
        raise ClusterError(f"install these first: {', '.join(missing)}")
    say(f"installing Debian packages: {', '.join(missing)}")
    env = {"DEBIAN_FRONTEND": "noninteractive"}
    run(["apt-get", "update", "-qq"], env=env)
    # The packages' services must not start, because the cluster runs its own containerd for each Kubernetes node.
    policy = Path("/usr/sbin/policy-rc.d")
    ours = not policy.exists()
    if ours:
        policy.write_text("#!/bin/sh\nexit 101\n")
        policy.chmod(0o755)
    try:
        run(["apt-get", "install", *_INSTALL_OPTIONS, *missing], env=env)
    finally:
        if ours:
            policy.unlink()
