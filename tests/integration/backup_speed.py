"""Compares a ledger backup with `rclone copy`: `python -m integration.backup_speed RCLONE [MEGABYTES [ROUNDS]]`.

The two programs take turns to copy the same directory to the same S3 server on loopback, over TLS. Each runs in its own
process. This is not a test. It produces the figures for docs/development/benchmarks.md.
"""

import json
import os
import subprocess
import sys
import tempfile
import time
from dataclasses import dataclass
from pathlib import Path

from ccf_operator.ccf.ledger.lineage import read_lineage
from ccf_operator.contract.backup_order import AUTHORITIES, Location, RestoreOrder, dump_order
from ccf_operator.contract.layout import VERIFIED
from ccf_operator.stage.reading import Reading
from ccf_operator.stage.surveying import survey_and_checkpoint
from integration.bucket import BUCKET, KEYS, rclone_configuration, serving_private_bucket
from support.backups.copies import order, written_on
from support.ledgers.volumes import silent

NEW = 10_000_000
"""Bytes that are written between the first copy and the second."""


@dataclass(frozen=True)
class Run:
    """The elapsed seconds, CPU seconds and peak memory in MB of one process."""

    what: str
    seconds: float
    processor: float
    memory: float

    def print(self) -> None:
        print(
            f"{self.what:35} {self.seconds:7.1f} s, {self.processor:5.1f} s of a processor, {self.memory:4.0f} MB",
            flush=True,
        )


def main(rclone: str, megabytes: int = 1000, rounds: int = 3) -> None:
    with tempfile.TemporaryDirectory() as scratch, serving_private_bucket(Path(scratch)) as store:
        os.environ.update(rclone_configuration(store))
        os.environ.pop("AWS_CA_BUNDLE", None)  # rclone 1.60 fails if this is set
        place, volume, endpoint = Path(scratch), Path(scratch) / "volume", store.endpoint
        for directory in ("keys", "scratch"):
            (place / directory).mkdir()
        for name, content in {**KEYS, AUTHORITIES: store.authority}.items():
            (place / "keys" / name).write_text(content)
        with written_on(volume) as service:
            service.fill(megabytes * 1_000_000)
            _verify_as_scrubbing_does(volume)
            for number in range(rounds):
                _rclone(rclone, volume, str(number), "first copy").print()
                _copier(place, endpoint, str(number), "first copy", verify=False).print()
            _copier(place, endpoint, "verified", "first copy, read back", verify=True).print()
            base = json.loads((place / "report").read_text())["manifest_digest"]
            for number in range(rounds):
                fetched = f"bucket:{BUCKET}/rclone/{number}", str(place / f"fetched-{number}")
                _measured("rclone: download", [rclone, "copy", "--config", "", *fetched]).print()
                _restorer(place, endpoint, str(number)).print()
            service.fill(NEW)
            for number in range(rounds):
                _rclone(rclone, volume, str(number), "10 MB more").print()
                _copier(place, endpoint, str(number), "10 MB more", verify=False).print()
            _copier(place, endpoint, "verified", "10 MB more, read back", base=base).print()


def _verify_as_scrubbing_does(volume: Path) -> None:
    survey_and_checkpoint(volume, read_lineage([volume / "gen-0" / "ledger"]), silent, Reading())
    assert (volume / VERIFIED).is_dir()


def _rclone(program: str, volume: Path, to: str, what: str) -> Run:
    command = [program, "copy", "--config", "", str(volume / "gen-0" / "ledger"), f"bucket:{BUCKET}/rclone/{to}"]
    return _measured(f"rclone: {what}", command)


def _copier(place: Path, endpoint: str, to: str, what: str, **options: object) -> Run:
    wanted = order(f"{to}-{time.time_ns()}", location=Location(f"copier/{to}", BUCKET, endpoint), **options)
    command = [sys.executable, "-m", "ccf_operator.backup", "copy", "--order", dump_order(wanted)]
    command += ["--volume", str(place / "volume"), "--scratch", str(place / "scratch"), "--store", str(place / "keys")]
    return _measured(f"copier: {what}", [*command, "--termination-log", str(place / "report")])


def _restorer(place: Path, endpoint: str, of: str) -> Run:
    (volume := place / f"restored-{of}").mkdir()
    wanted = RestoreOrder(Location(f"copier/{of}", BUCKET, endpoint), None, "again", "default", "uid", volume.name)
    command = [sys.executable, "-m", "ccf_operator.backup", "restore", "--order", dump_order(wanted)]
    command += ["--volume", str(volume), "--store", str(place / "keys"), "--termination-log", str(place / "report")]
    return _measured("restorer: download, verified", command)


def _measured(what: str, command: list[str]) -> Run:
    os.sync()  # Otherwise this run pays for the previous run's unwritten data.
    # A process inherits its parent's peak memory. This process is large, so a small launcher starts the command.
    made = subprocess.run([sys.executable, "-S", "-c", _LAUNCH, *command], capture_output=True, text=True)
    assert made.returncode == 0, f"{what} has failed: {made.stderr[-1000:]}"
    seconds, processor, memory = map(float, made.stdout.split()[-3:])
    return Run(what, seconds, processor, memory / 1024)


_LAUNCH = """
import os, sys, time
began, nothing = time.monotonic(), [(os.POSIX_SPAWN_OPEN, 1, os.devnull, os.O_WRONLY, 0)]
child = os.posix_spawnp(sys.argv[1], sys.argv[1:], os.environ, file_actions=nothing)
_, status, used = os.wait4(child, 0)
print(time.monotonic() - began, used.ru_utime + used.ru_stime, used.ru_maxrss)
sys.exit(status != 0)
"""


if __name__ == "__main__":
    main(sys.argv[1], *map(int, sys.argv[2:4]))
