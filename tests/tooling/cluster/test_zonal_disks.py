"""The driver of the zonal disks, and power cuts of attached disks, on real loop devices."""

import os
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest

from e2e.cluster import attached_disks, debian
from e2e.cluster.binaries import GO_BUILD, GO_ENVIRONMENT
from e2e.cluster.commands import run
from e2e.cluster.disks import Disk, loop_devices, mount_namespace
from e2e.cluster.layout import SOURCE, Machine, csi_directory

HOST, OTHER_HOST = Machine(1), Machine(4)


def test_driver_gives_a_disk_to_one_host_at_a_time() -> None:
    debian.ensure_packages()
    go_test = ["go", "test", *GO_BUILD[2:], "-vet=off", "-count=1", "-v", "./driver"]
    output = run(["unshare", "--mount", *go_test], cwd=SOURCE / "go" / "csi", env=GO_ENVIRONMENT)
    assert "--- PASS" in output


@pytest.fixture
def disk(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Disk]:
    """A disk that is attached to HOST, as the driver leaves it."""
    debian.ensure_packages()
    monkeypatch.setenv("CCF_OPERATOR_STATE", str(tmp_path))
    disk = Disk(csi_directory("disks") / "pvc-1")
    disk.create()
    link = csi_directory("disks") / "attached" / HOST.name / "pvc-1"
    link.parent.mkdir(parents=True)
    link.symlink_to(run(["losetup", "--find", "--show", disk.image]).strip())
    yield disk
    attached_disks.free_loop_devices()


@contextmanager
def booted(disk: Disk, path: Path) -> Iterator[Path]:
    """Mount the disk at a path in a new mount namespace, and yield its root."""
    with mount_namespace() as process:
        subprocess.run(["nsenter", f"--mount=/proc/{process}/ns/mnt", "mount", disk.image, path], check=True)
        yield Path(f"/proc/{process}/root{path}")
    attached_disks.wait_until_unmounted([HOST])


@pytest.mark.parametrize(("powered_off", "left"), [(HOST, b"synced"), (OTHER_HOST, b"synced, then only written")])
def test_power_cut_loses_unsynced_writes_only_on_the_disks_of_that_host(disk, tmp_path_factory, powered_off, left):
    path = tmp_path_factory.mktemp("staged")
    with booted(disk, path) as root, (root / "ledger").open("wb", buffering=0) as file:
        file.write(b"synced")
        os.fsync(file.fileno())
        file.write(b", then only written")
        attached_disks.cut_power([powered_off])

    assert disk.image in loop_devices(), "the disk stays attached"
    with booted(disk, path) as root:
        assert (root / "ledger").read_bytes().rstrip(b"\0") == left


def test_loop_devices_are_freed_even_if_their_image_was_deleted(disk):
    disk.image.unlink()
    assert [image for image in loop_devices() if image.parent == disk.image.parent]

    attached_disks.free_loop_devices()
    assert not [image for image in loop_devices() if image.parent == disk.image.parent]
