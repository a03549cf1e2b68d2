"""Records what a real release of CCF answers, prints and writes, in `tests/fixtures/ccf/releases/VERSION`.

    CCF_EXECUTABLE=/path/to/js_generic PYTHONPATH=operator:tests .venv/bin/python -m contract.record [PART...]

The parts are `answers`, `endings` and `files`. The contract tests find a new directory automatically.
"""

import asyncio
import json
import shutil
import subprocess
import sys
from dataclasses import asdict
from pathlib import Path
from tempfile import TemporaryDirectory, mkdtemp
from typing import Any

from contract import recordings
from contract.endings import CASES, Ending
from contract.processes import RealProcesses
from contract.real_nodes import ENVIRONMENT, EXECUTABLE, RealSandbox
from contract.scenario import Scenario
from contract.services import another_snapshot, open_service, recovering, reopen, write
from simulator.versions import Build


async def record_answers(build: Build, scratch: Path, target: Path) -> None:
    """Repeat the requests of the newest recording. The long timers keep each moment stable on a busy computer."""
    sandbox = RealSandbox(scratch, Scenario.members(), election_timeout=12.0, signature_delay=4.0, build=build)
    scenario = Scenario(sandbox, recordings.load(recordings.RELEASED[-1]))
    await scenario.run()
    recordings.save(scenario.answers, target / recordings.ANSWERS)


async def record_endings(build: Build, scratch: Path, target: Path) -> None:
    assert EXECUTABLE is not None
    endings = {}
    for name, case in CASES.items():
        sandbox = RealSandbox(Path(mkdtemp(dir=scratch)), election_timeout=12.0, build=build)
        processes = RealProcesses(sandbox, EXECUTABLE)
        try:
            endings[name] = asdict(Ending.of(await case(processes), processes))
        finally:
            await processes.stop()
            await sandbox.close()
    _write_json(target / recordings.ENDINGS, endings)


async def record_files(build: Build, scratch: Path, target: Path) -> None:
    """Keep the files of a service that was recovered once, and what a real node recovers from them."""
    sandbox = RealSandbox(scratch, election_timeout=12.0, build=build)
    try:
        first = await open_service(sandbox)
        _, first_snapshot = await another_snapshot(sandbox, first)
        second, first_certificate = await recovering(sandbox, "second", first)
        await reopen(sandbox, second, first_certificate)
        _, second_snapshot = await another_snapshot(sandbox, second)
        await write(sandbox, second, 3)
        commit = (await second.get("/node/commit"))["transaction_id"]
        third, second_certificate = await recovering(sandbox, "third", second)
        network = await third.get("/node/network")
    finally:
        await sandbox.close()
    volume = target / recordings.FILES
    shutil.rmtree(volume, ignore_errors=True)
    (volume / "snapshots").mkdir(parents=True)
    second.ledger.copy(volume / "ledger")
    services = []
    for snapshot, certificate in ((first_snapshot, first_certificate), (second_snapshot, second_certificate)):
        snapshot.copy_into(volume / "snapshots")
        services.append({"certificate": certificate, "snapshot": snapshot.name})
    recovered = {key: network[key] for key in ("current_service_create_txid", "recovery_count")}
    _write_json(volume / "facts.json", {"services": services, "commit": commit, "recovered": recovered})


PARTS = {"answers": record_answers, "endings": record_endings, "files": record_files}


def _write_json(path: Path, content: Any) -> None:
    path.write_text(json.dumps(content, indent=1) + "\n")


def _build_of(executable: str) -> Build:
    command = [executable, "--version", "--config", "unused.json"]
    printed = subprocess.run(command, env=ENVIRONMENT, capture_output=True, text=True, check=True).stdout
    return Build.of(printed.splitlines()[0].removeprefix("CCF host: "))


def main(parts: list[str]) -> None:
    if EXECUTABLE is None or not set(parts) <= PARTS.keys():
        sys.exit(__doc__)
    build = _build_of(EXECUTABLE)
    target = recordings.RELEASES / str(build.version)
    target.mkdir(parents=True, exist_ok=True)
    for part in parts or PARTS:
        # After a failure, the directory remains, because it has the nodes' logs.
        scratch = TemporaryDirectory(prefix="ccf-recording-", delete=False)
        print(f"Recording the {part} of CCF {build.version} in {scratch.name}")
        asyncio.run(PARTS[part](build, Path(scratch.name), target))
        scratch.cleanup()


if __name__ == "__main__":
    main(sys.argv[1:])
