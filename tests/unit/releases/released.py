"""The fixtures that each release wrote. See tests/fixtures/releases/README.md."""

from __future__ import annotations

import json
import shutil
from pathlib import Path
from typing import Any

FIXTURES = Path(__file__).parents[2] / "fixtures" / "releases"
RELEASES = sorted(path.parent.name for path in FIXTURES.glob("*/values.yaml"))


def read(release: str, name: str) -> Any:
    return json.loads((FIXTURES / release / name).read_bytes())


def copy_volume(release: str, target: Path) -> Path:
    """Copy a release's volume, and create the empty directories that git does not store."""
    shutil.copytree(FIXTURES / release / "volume", target, symlinks=True)
    for directory in read(release, "volume.json")["emptyDirectories"]:
        (target / directory).mkdir(parents=True, exist_ok=True)
    return target
