"""Changes the kernel settings that the cluster shares with the host, and restores them afterwards."""

import json
from pathlib import Path

_SETTINGS = Path("/proc/sys")
_SAVED = Path("/run/ccf-e2e-kernel-settings.json")
"""A reboot resets the settings, and also deletes this file."""

# On cgroup v2, containerd uses an inotify instance for each container. Linux allows each user 128 by default.
_MINIMUM = {"fs/inotify/max_user_instances": 1024, "fs/inotify/max_user_watches": 131072}
_CHANGED_BY_KUBELETS = (
    *("vm/overcommit_memory", "vm/panic_on_oom", "kernel/panic", "kernel/panic_on_oops"),
    *("kernel/keys/root_maxkeys", "kernel/keys/root_maxbytes"),
)


def prepare() -> None:
    """Save the host's settings, unless they are already saved, and raise the limits that are too low."""
    names = [name for name in (*_MINIMUM, *_CHANGED_BY_KUBELETS) if (_SETTINGS / name).exists()]
    if not _SAVED.exists():
        partial = _SAVED.with_suffix(".partial")
        partial.write_text(json.dumps({name: _read(name) for name in names}))
        partial.rename(_SAVED)
    for name, minimum in _MINIMUM.items():
        _write(name, max(_read(name), minimum))


def restore() -> None:
    """Restore the saved settings, if there are any."""
    if not _SAVED.exists():
        return
    for name, value in json.loads(_SAVED.read_text()).items():
        _write(name, value)
    _SAVED.unlink()


def _read(name: str) -> int:
    return int((_SETTINGS / name).read_text())


def _write(name: str, value: int) -> None:
    if _read(name) != value:
        (_SETTINGS / name).write_text(str(value))
