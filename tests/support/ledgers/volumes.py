"""Builds test volumes whose generations hold real ledgers, and the plans for the next generation."""

import hashlib
import json
import os
import shutil
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import Any

from ccf_operator.contract.stage_plan import StagePlan, parse_plan
from ccf_operator.stage.staging import stage

LEDGERS = Path(__file__).parents[2] / "fixtures" / "ccf" / "ledgers"
UID = "0b6ff1c5-3a2e-4c7e-9f00-9d1f3f5b7d11"
COMMITTED = {"ledger_1-42.committed", "ledger_43-115.committed", "ledger_116-167.committed"}
"""Names of the committed files in the ledger `damaged/intact`."""


def plan_json(generation: int, command: str = "Recover", lineage: Sequence[int] = (0,), **other: Any) -> dict[str, Any]:
    return {
        "version": 1,
        "network": {"name": "bank", "namespace": "default", "uid": UID},
        "volume": "bank-abcde-0",
        "node": f"bank-abcde-{generation}",
        "generation": generation,
        "command": command,
        "attempt": 1 if command == "Recover" else None,
        "lineage": list(lineage) if command == "Recover" else [],
        "serviceCertificate": None,
        "recoveryCount": 0,
        "configuration": [],
        **other,
    }


def plan(generation: int, command: str = "Recover", lineage: Sequence[int] = (0,), **other: Any) -> StagePlan:
    return parse_plan(json.dumps(plan_json(generation, command, lineage, **other)))


def put_ledger(volume: Path, generation: int, fixture: str, uid: str = UID) -> Path:
    """Create a generation as a node leaves it, with a real ledger and a manifest."""
    directory = volume / f"gen-{generation}"
    directory.mkdir(parents=True)
    shutil.copytree(LEDGERS / fixture / "ledger", directory / "ledger")
    (directory / "snapshots").mkdir()
    manifest = plan_json(generation, "Start", network={"name": "bank", "namespace": "default", "uid": uid})
    (directory / "manifest.json").write_text(json.dumps(manifest))
    return directory


def with_snapshots(volume: Path) -> Path:
    """Create an old generation for a service that opened at entry 13 and has snapshots at 42 and 167."""
    old = put_ledger(volume, 0, "damaged/intact")
    for path in (LEDGERS / "damaged" / "snapshots-of-intact").iterdir():
        shutil.copy(path, old / "snapshots")
    return old


def write_during_the_read(generation: Path) -> Callable[..., None]:
    """Set the generation of `with_snapshots` back to entry 42, and return a log function.

    When a survey logs its first file, the node writes the later files and both snapshots.
    """
    later = [*generation.glob("snapshots/*"), *generation.glob("ledger/*")]
    unwritten = {path: path.read_bytes() for path in later if path.name != "ledger_1-42.committed"}
    for path in unwritten:
        path.unlink()

    def say(event: str, **_facts: object) -> None:
        while event == "surveying" and unwritten:
            Path.write_bytes(*unwritten.popitem())

    return say


def names(directory: Path) -> set[str]:
    return {path.name for path in directory.iterdir()}


def fingerprints(directory: Path) -> dict[str, str]:
    """Map each path under `directory` to the file's SHA-256, or to "dir" for a directory."""
    return {
        str(path.relative_to(directory)): hashlib.sha256(path.read_bytes()).hexdigest() if path.is_file() else "dir"
        for path in sorted(directory.rglob("*"))
    }


def silent(_event: str, **_facts: object) -> None:
    """Discard a progress event."""


def flip_bit(path: Path, offset: int) -> None:
    """Flip one bit, as a faulty disk can. The size and the modification time do not change."""
    content, times = bytearray(path.read_bytes()), path.stat()
    content[offset] ^= 1
    path.write_bytes(content)
    os.utime(path, ns=(times.st_atime_ns, times.st_mtime_ns))


def surveyed_files(volume: Path, plan: StagePlan) -> list[object]:
    """Stage a plan, and return the names of the files whose entries were read."""
    said: list[tuple[str, object]] = []
    stage(volume, plan, lambda event, **facts: said.append((event, facts.get("file"))))
    return [file for event, file in said if event == "surveying"]


def fail_on_reading(path: Path) -> None:
    """Replace a file with a link to a regular file that returns EIO for its first byte."""
    path.unlink()
    path.symlink_to("/proc/self/mem")
