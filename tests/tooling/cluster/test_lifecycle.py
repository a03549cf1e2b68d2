import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest

from e2e.cluster.lifecycle import remove_directory


@pytest.fixture
def mount_point(tmp_path: Path) -> Iterator[Path]:
    """A directory that cannot be removed, because it is a mount point."""
    path = tmp_path / "state" / "held"
    path.mkdir(parents=True)
    subprocess.run(["mount", "-t", "tmpfs", "none", str(path)], check=True)
    yield path
    subprocess.run(["umount", "--lazy", str(path)], check=False)


def test_interrupted_removal_keeps_the_ownership_marker_and_can_be_retried(mount_point: Path) -> None:
    state = mount_point.parent
    for name in ("a", "marker", "z"):
        (state / name).write_text(name)
    (state / "directory").mkdir()
    (state / "link").symlink_to(state / "directory")

    with pytest.raises(OSError, match="busy"):
        remove_directory(state, last="marker")
    assert (state / "marker").exists()

    subprocess.run(["umount", str(mount_point)], check=True)
    remove_directory(state, last="marker")
    assert not state.exists()
