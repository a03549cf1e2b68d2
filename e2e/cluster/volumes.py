"""Finds, recycles, freezes, wipes and damages the local volumes of the Kubernetes nodes."""

import os
import shutil
from collections import Counter
from contextlib import suppress
from pathlib import Path

from e2e.cluster import attached_disks, machine, objects, zonal_disks
from e2e.cluster.api import Api, Object
from e2e.cluster.commands import run
from e2e.cluster.disks import Disk
from e2e.cluster.layout import (
    EXT4_STORAGE_CLASS,
    PERMANENT_MACHINES,
    SMALL_STORAGE_CLASS,
    SMALL_VOLUMES_PER_MACHINE,
    Machine,
)
from e2e.cluster.say import ClusterError

_FILLER = "not-of-this-network"
_VOLUMES = "/api/v1/persistentvolumes"


def recycle(api: Api) -> list[str]:
    """Erase the volumes of deleted PVCs, make them available again, and return their names."""
    freed = []
    for volume in api.get(_VOLUMES)["items"]:
        if "local" not in volume["spec"] or not _is_reachable(volume):
            continue
        name, phase = volume["metadata"]["name"], volume["status"].get("phase")
        if phase in ("Released", "Failed"):
            _erase(volume)
            api.merge(f"{_VOLUMES}/{name}", {"spec": {"claimRef": None, "persistentVolumeReclaimPolicy": "Retain"}})
            freed.append(name)
        elif phase == "Available" and any(_directory(volume).iterdir()) and _is_free(api, name):
            # Its PVC was created after the etcd backup that has since been restored.
            _erase(volume)
            freed.append(name)
    return freed


def _erase(volume: Object) -> None:
    _thaw(volume)
    _empty(_directory(volume))
    if _is_ext4(volume):
        run(["sync", "--file-system", _directory(volume)])  # Otherwise, a power cut would restore the files.
        machine.trim(_machine_of(volume), Path(volume["spec"]["local"]["path"]))


def _is_free(api: Api, name: str) -> bool:
    volume = api.get(f"{_VOLUMES}/{name}")
    return volume["status"].get("phase") == "Available" and not volume["spec"].get("claimRef")


def summary(api: Api) -> str:
    phases = Counter(volume["status"].get("phase", "Pending") for volume in api.get(_VOLUMES)["items"])
    return ", ".join(f"{count} {phase}" for phase, count in sorted(phases.items()))


def path_of(api: Api, namespace: str, claim: str) -> Path:
    """Return the host directory of a bound PVC."""
    return _directory(_volume_of(api, namespace, claim))


def _volume_of(api: Api, namespace: str, claim: str) -> Object:
    found = api.get(f"/api/v1/namespaces/{namespace}/persistentvolumeclaims/{claim}")
    volume = found["spec"].get("volumeName")
    if not volume:
        raise ClusterError(f"{namespace}/{claim} is not bound to a volume")
    return api.get(f"{_VOLUMES}/{volume}")


def _machine_of(volume: Object) -> Machine:
    name = objects.machine_name_of(volume)
    return next(one for one in PERMANENT_MACHINES if one.name == name)


def offer_small(api: Api, size: str) -> list[str]:
    """Provide volumes of a size such as `4m` on every running Kubernetes node, and return their names.

    They have their own StorageClass, are stored in memory, and are lost with their node. Bound volumes are not changed.
    """
    claimed = {v["metadata"]["name"] for v in api.get(_VOLUMES)["items"] if v["spec"].get("claimRef")}
    offered = []
    for one in PERMANENT_MACHINES:
        if not machine.is_running(one):
            continue
        for number in range(1, SMALL_VOLUMES_PER_MACHINE + 1):
            name, path = f"{one.name}-small-{number:02d}", one.directory / "small" / f"{number:02d}"
            if name not in claimed:
                machine.mount_tmpfs(one, path, size)
                api.ensure(_VOLUMES, objects.persistent_volume(name, one, path, SMALL_STORAGE_CLASS))
                offered.append(name)
    return offered


def offer_ext4(api: Api) -> None:
    """Offer volumes that lose their unsynced writes in a power cut, on every Kubernetes node that is running."""
    for one in filter(machine.is_running, PERMANENT_MACHINES):
        for disk in machine.disks(one):
            disk.create()
        machine.mount_disks(one)
        for disk in machine.disks(one):
            name = f"{one.name}-ext4-{disk.mount_point.name}"
            api.ensure(_VOLUMES, objects.persistent_volume(name, one, disk.mount_point, EXT4_STORAGE_CLASS))


def freeze(api: Api, namespace: str, claim: str) -> None:
    """Block all writes to a bound ext4 volume."""
    volume = _volume_of(api, namespace, claim)
    if not _is_ext4(volume):
        raise ClusterError(f"{claim} cannot be frozen, because its StorageClass is not {EXT4_STORAGE_CLASS}")
    _disk_of(volume).freeze(machine.running_process(_machine_of(volume)))


def thaw(api: Api, namespace: str, claim: str) -> None:
    """Undo `freeze`. Does nothing if the volume is not frozen."""
    _thaw(_volume_of(api, namespace, claim))


def _thaw(volume: Object) -> None:
    if _is_ext4(volume) and _is_reachable(volume):
        _disk_of(volume).thaw(machine.running_process(_machine_of(volume)))


def _is_ext4(volume: Object) -> bool:
    return bool(volume["spec"].get("storageClassName") == EXT4_STORAGE_CLASS)


def _disk_of(volume: Object) -> Disk:
    return Disk(Path(volume["spec"]["local"]["path"]))


def resize(api: Api, namespace: str, claim: str, size: str) -> None:
    """Resize a bound small volume, for example to `32m`."""
    volume = _volume_of(api, namespace, claim)
    _require_small(volume, claim)
    machine.mount_tmpfs(_machine_of(volume), Path(volume["spec"]["local"]["path"]), size)


def fill(api: Api, namespace: str, claim: str) -> None:
    """Use up all free space on a small volume or a mounted zonal disk with an unrelated file."""
    volume = _volume_of(api, namespace, claim)
    if volume["spec"].get("storageClassName") == zonal_disks.CLASS:
        with attached_disks.files_of(volume["spec"]["csi"]["volumeHandle"]) as directory:
            _fill(directory)
        return
    _require_small(volume, claim)
    _fill(_directory(volume))


def _fill(directory: Path) -> None:
    with (directory / _FILLER).open("ab") as filler:
        for size in (1 << 26, 1 << 20, 1 << 12):
            with suppress(OSError):
                while True:
                    os.posix_fallocate(filler.fileno(), os.fstat(filler.fileno()).st_size, size)


def drain(api: Api, namespace: str, claim: str) -> None:
    """Remove what `fill` put on a volume."""
    (path_of(api, namespace, claim) / _FILLER).unlink(missing_ok=True)


def _require_small(volume: Object, claim: str) -> None:
    if volume["spec"].get("storageClassName") != SMALL_STORAGE_CLASS:
        raise ClusterError(f"the volume of {claim} is on this machine's own disk: offer small ones, and claim those")


def wipe(directory: Path) -> None:
    """Delete all files on the volume, and keep the volume."""
    _empty(directory)


def select(directory: Path, pattern: str) -> list[Path]:
    """Return the files that match a pattern such as `gen-0/ledger/ledger_*`. Raises ClusterError if none does."""
    files = sorted(path for path in directory.glob(pattern) if path.is_file())
    if not files:
        raise ClusterError(f"no file on the volume matches {pattern}")
    return files


def flip_byte(file: Path, offset: int) -> None:
    """Invert one byte; a negative offset counts from the end."""
    size = file.stat().st_size
    position = offset if offset >= 0 else size + offset
    if not 0 <= position < size:
        raise ClusterError(f"{file} has {size} bytes, none at {offset}")
    with file.open("r+b") as stream:
        stream.seek(position)
        byte = stream.read(1)[0]
        stream.seek(position)
        stream.write(bytes([byte ^ 0xFF]))


def truncate(file: Path, size: int) -> None:
    """Truncate a file to `size` bytes. A negative size removes that many bytes from the end."""
    length = file.stat().st_size
    target = size if size >= 0 else length + size
    if not 0 <= target <= length:
        raise ClusterError(f"{file} has only {length} bytes")
    with file.open("r+b") as stream:
        stream.truncate(target)


def _is_mounted_by_its_machine(volume: Object) -> bool:
    return volume["spec"].get("storageClassName") in (SMALL_STORAGE_CLASS, EXT4_STORAGE_CLASS)


def _is_reachable(volume: Object) -> bool:
    return not _is_mounted_by_its_machine(volume) or machine.is_running(_machine_of(volume))


def _directory(volume: Object) -> Path:
    path = Path(volume["spec"]["local"]["path"])
    if _is_mounted_by_its_machine(volume):
        return machine.host_path(_machine_of(volume), path)
    return path


def _empty(directory: Path) -> None:
    for entry in directory.iterdir():
        if entry.is_dir() and not entry.is_symlink():
            shutil.rmtree(entry)
        else:
            entry.unlink()
