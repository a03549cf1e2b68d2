"""The fixtures that each release wrote. See tests/fixtures/releases/README.md."""

import json
import shutil
from collections.abc import Iterator
from pathlib import Path
from typing import Any

FIXTURES = Path(__file__).parents[2] / "fixtures" / "releases"
RELEASES = sorted(path.parent.name for path in FIXTURES.glob("*/values.yaml"))


def releases_with(name: str) -> list[str]:
    """Return the releases that have a fixture. An empty list would skip its tests silently."""
    found = [release for release in RELEASES if (FIXTURES / release / name).exists()]
    assert found, name
    return found


def read(release: str, name: str) -> Any:
    return json.loads((FIXTURES / release / name).read_bytes())


def copy_volume(release: str, target: Path) -> Path:
    """Copy a release's volume, and create the empty directories that git does not store."""
    shutil.copytree(FIXTURES / release / "volume", target, symlinks=True)
    for directory in read(release, "volume.json")["emptyDirectories"]:
        (target / directory).mkdir(parents=True, exist_ok=True)
    return target


_CURRENT_NAMES = {
    "found": "orphanedVolumes",
    "disowned": "ignored",
    "seen": "observation",
    "fit": "serving",
    "membersOf": "nodeVolumes",
}


def with_current_names(stored: dict[str, Any]) -> dict[str, Any]:
    """Return a status fixture with each value where today's status has it. This shares no code with the migration."""

    def rename(record: dict[str, Any]) -> dict[str, Any]:
        return {_CURRENT_NAMES.get(name, name): value for name, value in record.items()}

    status = json.loads(json.dumps(stored), object_hook=rename)
    if drill := status.get("restoreDrill"):
        status |= json.loads(drill.pop("state"))
    if attempt := status.get("attempt"):
        assert attempt.pop("givenUp", []) == []
        attempt["candidates"] = [one for one in attempt["candidates"] if "placeholder" not in one]
        if "approvedLoss" in attempt.get("winner", {}):
            attempt["approvedLoss"] = attempt["winner"].pop("approvedLoss")
    return status


def lost(stored: Any, today: Any, path: str = "") -> Iterator[str]:
    """Yield the path of each stored value that is missing or different today. Added fields do not count."""
    if isinstance(stored, dict) and isinstance(today, dict):
        for key, value in stored.items():
            yield from lost(value, today.get(key), f"{path}.{key}")
    elif isinstance(stored, list) and isinstance(today, list) and len(stored) == len(today):
        for index, (before, after) in enumerate(zip(stored, today, strict=True)):
            yield from lost(before, after, f"{path}[{index}]")
    elif stored != today and (stored, today) != ("", None):  # 7e05a18 wrote an empty `attempt.reason` for none
        yield f"{path}: {stored!r} became {today!r}"
