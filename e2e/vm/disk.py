"""Builds the virtual machine's disk. Everything that needs a network or a compiler happens here, on the host."""

import hashlib
import os
import shutil
from pathlib import Path

from e2e.cluster import debian, images, python
from e2e.cluster.binaries import ensure_binaries
from e2e.cluster.commands import run
from e2e.cluster.files import put
from e2e.cluster.layout import REPOSITORY, cache_directory
from e2e.cluster.say import say

_PACKAGES = (
    *("linux-image-amd64", "systemd-sysv", "udev", "dbus", "libpam-systemd", "apparmor", "ca-certificates"),
    *("sudo", "make", "git", "docker.io"),
    *sorted(set(debian.PACKAGE_OF.values())),
)
_CHECKOUT = "home/user/ccf-operator"
_CACHE = "root/.cache/ccf-operator"
_IMAGES = {"ccf-operator:e2e": "Dockerfile", "ccf-simulator:e2e": "tests/simulator/Dockerfile"}

_UNIT = f"""[Unit]
After=docker.service systemd-user-sessions.service
SuccessAction=poweroff-force
FailureAction=poweroff-force

[Service]
User=user
WorkingDirectory=/{_CHECKOUT}
ExecStart=bash -c 'bash e2e/vm/guest.sh 2>&1 | cat'
StandardOutput=tty
TTYPath=/dev/ttyS1
"""


def install_debian(release: str) -> Path:
    """Return the root directory of a Debian release with an ordinary user. It is cached."""
    digest = hashlib.sha256(" ".join([*_PACKAGES, python.VERSION]).encode()).hexdigest()[:12]
    root = cache_directory() / "vm" / f"{release}-{digest}"
    if root.is_dir():
        return root
    say(f"installing Debian {release} for the virtual machine")
    partial = root.with_suffix(".partial")
    shutil.rmtree(partial, ignore_errors=True)
    partial.mkdir(parents=True)
    # In a mount namespace, an interrupted installation leaves none of the host's directories mounted in `partial`.
    run(["unshare", "--mount", "mmdebstrap", f"--include={','.join(_PACKAGES)}", release, partial])
    shutil.rmtree(partial / "usr/local")  # It has only empty directories, and micromamba needs a new one.
    python.install(partial)
    run(["chroot", partial, "useradd", "--create-home", "--shell=/bin/bash", "user"])
    return partial.rename(root)


def write(root: Path, disk: Path) -> None:
    """Add this checkout, its programs and its images to a root directory, and write that as an ext4 image."""
    say("copying the checkout, and installing its Python packages")
    _copy_checkout(root / _CHECKOUT)
    _install_python_packages(root)
    run(["chroot", root, "chown", "--recursive", "user:", f"/{_CHECKOUT}"])
    _fill_cache(root / _CACHE, root / _CHECKOUT)
    put(root / "etc/hostname", "debian\n")
    put(root / "etc/hosts", "127.0.0.1 localhost debian\n")
    put(root / "etc/sudoers.d/user", "user ALL=(ALL) NOPASSWD: ALL\n")
    put(root / "etc/systemd/system/demo.service", _UNIT)
    say("writing the disk")
    disk.unlink(missing_ok=True)
    run(["mkfs.ext4", "-q", "-d", root, disk, "40G"])


def _copy_checkout(target: Path) -> None:
    """Copy what Git does not ignore, and keep the virtual environment of an earlier run."""
    kept = ("--exclude=/.git", "--exclude=/.venv", f"--exclude-from={REPOSITORY / '.gitignore'}")
    run(["rsync", "--archive", "--delete", *kept, f"{REPOSITORY}/", target])


def _install_python_packages(root: Path) -> None:
    for file in (images.AUTHORITIES, Path("/etc/hosts"), Path("/etc/resolv.conf")):
        shutil.copy(file, root / file.relative_to("/"))
    put(root / "etc/pip.conf", images.pip_configuration(os.environ))
    proxies = [f"{name}={value}" for name, value in os.environ.items() if name.lower().endswith("_proxy")]
    in_guest = [
        "chroot",
        str(root),
        "env",
        "--ignore-environment",
        f"--chdir=/{_CHECKOUT}",
        "PATH=/usr/local/bin:/usr/bin",
        *proxies,
    ]
    run([*in_guest, "make", "plugin"])
    run([*in_guest, "python3", "-m", "compileall", "-q", "operator", "e2e"])


def _fill_cache(target: Path, checkout: Path) -> None:
    archives = [images.build(name, checkout, checkout / dockerfile, {}) for name, dockerfile in _IMAGES.items()]
    shutil.rmtree(target, ignore_errors=True)
    target.mkdir(parents=True)
    paths = [path.relative_to(cache_directory()) for path in (ensure_binaries(), *archives)]
    run(["cp", "--archive", "--link", "--parents", *paths, target], cwd=cache_directory())
