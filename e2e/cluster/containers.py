"""Manages the images and containers in a Kubernetes node's containerd, with `ctr`."""

from pathlib import Path

from e2e.cluster.api import wait_until
from e2e.cluster.commands import attempt, run
from e2e.cluster.daemons import Daemon
from e2e.cluster.layout import Machine


def _ctr(machine: Machine, *words: str | Path) -> list[str]:
    return ["ctr", "--address", str(machine.containerd_socket), "--namespace", "k8s.io", *(str(w) for w in words)]


def wait_for_containerd(machine: Machine, daemon: Daemon) -> None:
    def answers() -> bool:
        daemon.require_running()
        return attempt(_ctr(machine, "version"))

    wait_until(answers, f"an answer of {daemon.name}", 30)


def load_image(machine: Machine, archive: Path, name: str, digest: str) -> bool:
    """Import a docker archive as `name`, unless that content is already loaded. Return whether it was imported."""
    if loaded_digest(machine, name) == digest:
        return False
    marker = _marker(machine, name)
    marker.parent.mkdir(parents=True, exist_ok=True)
    run(_ctr(machine, "images", "import", archive))
    marker.write_text(digest)
    return True


def export_image(machine: Machine, name: str, archive: Path) -> None:
    run(_ctr(machine, "images", "export", archive, name))


def loaded_digest(machine: Machine, name: str) -> str | None:
    """Return the digest with which `load_image` last loaded this name, or None if it did not."""
    marker = _marker(machine, name)
    return marker.read_text() if marker.exists() else None


def _marker(machine: Machine, name: str) -> Path:
    return machine.directory / "images" / name.replace("/", "_")


def tag_image(machine: Machine, image: str, name: str) -> None:
    """Tag an image, and replace an existing tag of that name. Both names must be fully qualified."""
    run(_ctr(machine, "images", "tag", "--force", image, name))


def images(machine: Machine) -> list[str]:
    return [name for name in run(_ctr(machine, "images", "list", "--quiet")).split() if "@" not in name]


def process_of(machine: Machine, container: str) -> int | None:
    """Return the host PID of a container's main process, or None if it is not running."""
    for line in run(_ctr(machine, "tasks", "list")).splitlines()[1:]:
        identifier, pid, state = line.split()
        if identifier == container and state in ("RUNNING", "PAUSED"):
            return int(pid)
    return None
