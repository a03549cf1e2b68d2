"""Each node waits for `stage`, and imports take most of its time. It must load only the libraries that a plan needs."""

import json
import shutil
import subprocess
import sys
from pathlib import Path
from typing import Any

import pytest

from support.docs.pages import ROOT
from support.ledgers.volumes import plan_json

pytestmark = pytest.mark.component

NEVER_NEEDED = {"pydantic", "ccf_operator.api", "httpx", "asyncio", "logging"}
FOR_LEDGERS_AND_PEERS = {"cryptography", "ccf_operator.ccf.ledger.survey", "ssl", "http.client"}


def imported_by(*arguments: str) -> set[str]:
    command = [sys.executable, "-E", "-X", "importtime", *arguments]
    done = subprocess.run(command, cwd=ROOT / "operator", capture_output=True, text=True, check=True)
    return {line.rpartition("|")[2].strip() for line in done.stderr.splitlines()}


def imported_to_stage(plan: dict[str, Any], directory: Path) -> set[str]:
    (directory / "plan.json").write_text(json.dumps(plan))
    (directory / "volume").mkdir(exist_ok=True)
    paths = [f"--plan={directory}/plan.json", f"--volume={directory}/volume", f"--termination-log={directory}/log"]
    return imported_by("-m", "ccf_operator.stage", *paths)


def test_joiner_without_history_is_staged_without_slow_libraries(tmp_path: Path) -> None:
    imported = imported_to_stage(plan_json(0, "Join"), tmp_path)
    assert "ccf_operator.stage.generations" in imported
    assert not (NEVER_NEEDED | FOR_LEDGERS_AND_PEERS) & imported


def test_candidate_is_staged_with_no_slow_library_except_cryptography(tmp_path: Path) -> None:
    imported_to_stage(plan_json(0, "Start"), tmp_path)
    ledger = ROOT / "tests/fixtures/ccf/ledgers/damaged/intact/ledger"
    shutil.copytree(ledger, tmp_path / "volume/gen-0/ledger", dirs_exist_ok=True)
    imported = imported_to_stage(plan_json(1, "Recover", [0], history={"leastSnapshot": 0}), tmp_path)
    assert json.loads((tmp_path / "log").read_text())["survey"]["sound"]
    assert "cryptography" in imported
    assert not {*NEVER_NEEDED, "ssl"} & imported


def test_sender_lists_snapshots_without_the_ledger_reader() -> None:
    imported = imported_by("-c", "import ccf_operator.stage.transfer, ccf_operator.ccf.ledger.snapshots")
    assert "ssl" in imported
    assert not {*NEVER_NEEDED, "cryptography"} & imported
