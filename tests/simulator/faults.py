"""Faults that tests inject through environment variables, never through CCF's own interfaces.

CCF_SIM_REPLAY_MS      delay in milliseconds for each entry in the public replay of Recover
CCF_SIM_PRIVATE_MS     delay in milliseconds for each entry in private recovery
CCF_SIM_CRASH_AT       the phase at which the process kills itself with SIGKILL
CCF_SIM_HANG_AT        the phase at which the whole process stops responding

The phases are "listening", "replaying" (after the first batch), "recovered" (the public ledger is read and nothing is
written yet), "created", "joined", "private" (private recovery begins) and "opening" (before the service reopens).
"""

import os
import signal
import time
from collections.abc import Mapping
from dataclasses import dataclass


@dataclass(frozen=True)
class Faults:
    replay_delay: float = 0.0  # seconds per entry
    private_delay: float = 0.0
    crash_at: str | None = None
    hang_at: str | None = None

    @classmethod
    def from_environment(cls, environment: Mapping[str, str] = os.environ) -> Faults:
        return cls(
            float(environment.get("CCF_SIM_REPLAY_MS", "0")) / 1000,
            float(environment.get("CCF_SIM_PRIVATE_MS", "0")) / 1000,
            environment.get("CCF_SIM_CRASH_AT"),
            environment.get("CCF_SIM_HANG_AT"),
        )

    def reach(self, phase: str) -> None:
        """Crash or hang if a fault is configured for `phase`."""
        if phase == self.crash_at:
            os.kill(os.getpid(), signal.SIGKILL)
            os._exit(137)  # Process 1 of a container ignores a SIGKILL from inside the container.
        while phase == self.hang_at:
            time.sleep(3600)
