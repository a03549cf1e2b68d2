"""Reads `kubectl ccf status` and pastes its commands into a shell, as an administrator does during an outage."""

import re
import shlex
import sys
import time
from collections.abc import Callable
from dataclasses import dataclass, field
from pathlib import Path

from e2e.harness.kubectl import Object
from e2e.harness.network import Network
from e2e.harness.waiting import NeverHappened, eventually

POLL_INTERVAL = 1.0
_COMMAND = re.compile(r"^ +(kubectl .*?) *$", re.MULTILINE)
_FOR_MEMBERS = "For the members:"


@dataclass
class StatusScreen:
    """The status screen of one network."""

    network: Network
    succeeded: list[str] = field(default_factory=list)
    """The printed commands that `run_commands_until` has run."""
    messages: set[str] = field(default_factory=set)
    """Every `status.message` that it has seen."""

    def run(self, command: str) -> str:
        """Run a command with the plugin installed, and return its output. Raises KubectlFailed."""
        plugins = shlex.quote(str(Path(sys.executable).parent))
        return self.network.kubectl.shell(f'PATH="$PATH":{plugins}; {command}')

    def commands(self) -> list[str]:
        """Return the commands on the screen, except those for the members, which need their keys."""
        screen = self.run(f"kubectl ccf status {self.network.name} -n {self.network.kubectl.namespace}")
        return _COMMAND.findall(screen.partition(_FOR_MEMBERS)[0])

    def wait_for_command(self, words: str, *, within: float) -> str:
        """Return the first command with these words that the screen shows."""

        def find() -> str | None:
            return next((command for command in self.commands() if words in command), None)

        return eventually(f"the status shows `{words}`", find, within=within, every=POLL_INTERVAL)

    def run_commands_until(self, check: Callable[[Object], object], *, within: float) -> None:
        """Run each command once, as soon as it is shown, until `check(status)` is true. Raises KubectlFailed."""
        deadline = time.monotonic() + within
        while True:
            # The screen is read first. After the outage, it also offers to delete spare PVCs, which is no repair.
            commands = self.commands()
            if check(status := self.network.status()):
                return
            self.messages.add(status["message"])
            if time.monotonic() > deadline:
                raise NeverHappened(f"the commands did not help: {status['message']} They were: {self.succeeded}")
            for command in commands:
                if command not in self.succeeded:
                    self.run(command)
                    self.succeeded.append(command)
            time.sleep(POLL_INTERVAL)
