"""A user's terminal: one shell that runs successive blocks of commands and answers their prompts."""

import base64
import os
import pty
import secrets
import signal
import subprocess
import termios
import threading
from collections.abc import Iterable, Mapping
from contextlib import suppress
from pathlib import Path
from types import TracebackType

from support.docs.pages import Block

ANSWERS = 32
"""The number of answers to queue, which is more than any block needs."""


class CommandFailed(AssertionError):
    """A command failed or timed out. The message includes the block's output."""


class Terminal:
    """A bash session. Exported variables, functions and the working directory carry over from one block to the next.

    The first command that fails ends the block and the shell. Standard input is a terminal that answers `y` to every
    prompt. Output goes to a pipe, so it has no colours.
    """

    def __init__(self, directory: Path, environment: Mapping[str, str]) -> None:
        self._keyboard, self._screen = pty.openpty()
        mode = termios.tcgetattr(self._screen)
        mode[3] &= ~termios.ECHO
        termios.tcsetattr(self._screen, termios.TCSANOW, mode)
        self._shell = subprocess.Popen(
            ["bash", "--norc", "-euo", "pipefail"],
            cwd=directory,
            env=dict(environment),
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            start_new_session=True,
        )

    def __enter__(self) -> Terminal:
        return self

    def __exit__(self, kind: type[BaseException] | None, error: BaseException | None, at: TracebackType | None) -> None:
        self._end()
        self._shell.wait()
        for stream in (self._shell.stdin, self._shell.stdout):
            assert stream is not None
            with suppress(BrokenPipeError):
                stream.close()
        os.close(self._keyboard)
        os.close(self._screen)

    def run(self, lines: str, within: float = 120) -> str:
        """Run `lines`, and return stdout and stderr together.

        `within` is a timeout in seconds. Raises CommandFailed.
        """
        assert self._shell.stdin is not None
        termios.tcflush(self._screen, termios.TCIFLUSH)
        os.write(self._keyboard, b"y\n" * ANSWERS)
        end = f"end-of-block-{secrets.token_hex(8)}"
        encoded = base64.b64encode(lines.encode()).decode()
        inside = f'eval "$(base64 -d <<< {encoded})" < /proc/{os.getpid()}/fd/{self._screen}'
        overdue = threading.Timer(within, self._end)
        overdue.start()
        try:
            self._shell.stdin.write(f"{inside}\nprintf '\\n%s\\n' {end}\n")
            self._shell.stdin.flush()
            return self._until(end, lines)
        finally:
            overdue.cancel()

    def follow(self, blocks: Iterable[Block], within: float = 120) -> str:
        """Run blocks in order, and return their output. `within` is in seconds for each block. Raises CommandFailed."""
        return "".join(self.run(block.text, within) for block in blocks)

    def _until(self, end: str, lines: str) -> str:
        assert self._shell.stdout is not None
        printed: list[str] = []
        for line in self._shell.stdout:
            if line.rstrip("\n") == end:
                return "".join(printed).removesuffix("\n")
            printed.append(line)
        raise CommandFailed(f"{lines}\nended with {self._shell.wait()}, having printed:\n{''.join(printed)}")

    def _end(self) -> None:
        with suppress(ProcessLookupError):
            os.killpg(self._shell.pid, signal.SIGKILL)
