"""Starts the cluster's daemons detached, and identifies them later by PID and start time."""

import json
import os
import shlex
import signal
import subprocess
import time
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path

from e2e.cluster import cgroups
from e2e.cluster.layout import state_directory
from e2e.cluster.say import ClusterError

# By default, the API server spends half of its CPU time on garbage collection. Near the memory limit, Go collects as
# often as needed to stay below it.
GO_GC_SETTINGS = {"GOGC": "400", "GOMEMLIMIT": "1GiB"}


@dataclass(frozen=True)
class Daemon:
    """One process by its name in the cluster, e.g. `kube-apiserver` or `machine-2-kubelet`."""

    name: str

    @property
    def _record(self) -> Path:
        return state_directory() / "run" / f"{self.name}.json"

    @property
    def log(self) -> Path:
        return state_directory() / "logs" / f"{self.name}.log"

    @property
    def pid(self) -> int | None:
        """The PID, or None if the process has exited or another process has reused its PID."""
        try:
            record = json.loads(self._record.read_text())
        except FileNotFoundError, json.JSONDecodeError:
            return None
        pid = int(record["pid"])
        return pid if _start_time(pid) == record["started"] else None

    def start(self, command: Sequence[str | Path], group: str) -> None:
        """Start the daemon in a control group, unless it is already running."""
        if self.pid is not None:
            return
        self.log.parent.mkdir(parents=True, exist_ok=True)
        self._record.parent.mkdir(parents=True, exist_ok=True)
        words = shlex.join(str(word) for word in command)
        with self.log.open("ab") as log:
            process = subprocess.Popen(
                # Containers would inherit the signals that `nohup` ignores.
                ["env", "--default-signal", "sh", "-c", f"{cgroups.enter_command(group)}; exec {words}"],
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=log,
                cwd="/",
                start_new_session=True,
                env={**os.environ, **GO_GC_SETTINGS, "NO_PROXY": "*"},  # The namespace has no route to a proxy.
            )
        self._record.write_text(json.dumps({"pid": process.pid, "started": _start_time(process.pid)}))

    def stop(self, sent: signal.Signals = signal.SIGTERM, grace_seconds: float = 5.0) -> None:
        """Send the signal `sent`, and then SIGKILL after the grace period. Child processes get no signal."""
        pid = self.pid
        if pid is None:
            return
        with suppress(ProcessLookupError):
            os.kill(pid, sent)
        deadline = time.monotonic() + grace_seconds
        while self.pid is not None:
            if time.monotonic() > deadline:
                with suppress(ProcessLookupError):
                    os.kill(pid, signal.SIGKILL)
            time.sleep(0.02)

    def require_running(self) -> None:
        if self.pid is None:
            tail = ""
            with suppress(FileNotFoundError):
                tail = "\n".join(self.log.read_text(errors="replace").splitlines()[-12:])
            raise ClusterError(f"{self.name} does not run; the end of {self.log}:\n{tail}")


def _start_time(pid: int) -> str | None:
    """Return the start time of a process in clock ticks since boot, or None if it has exited."""
    try:
        fields = Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
    except FileNotFoundError, ProcessLookupError:
        return None
    return None if fields[0] in "ZX" else fields[19]
