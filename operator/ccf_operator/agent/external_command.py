"""Runs a member's signing or decryption command.

The command's arguments can contain a PIN, and its input and output can contain a recovery share. No error from this
module includes any of them, and the command's standard error is discarded.
"""

from __future__ import annotations

import asyncio
import os
import shlex
import shutil
import signal
from contextlib import suppress
from dataclasses import dataclass, field

from ccf_operator.inputs import limits
from ccf_operator.inputs.user_text import BadInput


class KeyFailure(Exception):
    """A key or its command did not produce a usable result. The message contains no secret."""


@dataclass(frozen=True)
class ExternalCommand:
    """A program and its arguments. `option` is what error messages call it, and `timeout` is in seconds."""

    option: str
    arguments: tuple[str, ...] = field(repr=False)
    timeout: float

    async def run(self, data: bytes) -> bytes:
        """Write `data` to the command's standard input, and return its standard output. Raises KeyFailure."""
        starting = asyncio.ensure_future(self._start())
        try:
            process = await asyncio.shield(starting)
        except asyncio.CancelledError:
            # If asyncio were cancelled here, it would kill only the command, and then wait for the command's children.
            with suppress(KeyFailure):
                await _kill(await starting)
            raise
        try:
            async with asyncio.timeout(self.timeout):
                output = await self._exchange(process, data)
                code = await process.wait()
        except TimeoutError:
            await _kill(process)
            raise KeyFailure(f"{self.option} did not finish within {self.timeout:g} seconds") from None
        except BaseException:
            await _kill(process)
            raise
        if code != 0:
            cause = f"exited with code {code}" if code > 0 else f"was terminated by signal {-code}"
            raise KeyFailure(f"{self.option} {cause}")
        return output

    async def _start(self) -> asyncio.subprocess.Process:
        try:
            return await asyncio.create_subprocess_exec(
                *self.arguments,
                stdin=asyncio.subprocess.PIPE,
                stdout=asyncio.subprocess.PIPE,
                stderr=asyncio.subprocess.DEVNULL,
                start_new_session=True,
            )
        except OSError as error:
            raise KeyFailure(f"{self.option} cannot start: {error.strerror}") from None

    async def _exchange(self, process: asyncio.subprocess.Process, data: bytes) -> bytes:
        assert process.stdin is not None
        assert process.stdout is not None
        process.stdin.write(data)
        process.stdin.close()
        output = b""
        while piece := await process.stdout.read(limits.MIB):
            output += piece
            if len(output) > limits.KEY_FILE.maximum:
                raise KeyFailure(str(limits.KEY_FILE.exceeded(f"The output of {self.option}")))
        return output


async def _kill(process: asyncio.subprocess.Process) -> None:
    """Kill the command and the processes that it started."""
    with suppress(ProcessLookupError, PermissionError):
        os.killpg(process.pid, signal.SIGKILL)
    assert process.stdout is not None
    # `wait` returns only after the output is closed, and a process that left the group can keep it open.
    with suppress(TimeoutError):
        async with asyncio.timeout(1):
            await process.stdout.read()
            await process.wait()


def parse_command(text: str, option: str, timeout: float) -> ExternalCommand:
    """Split a command line into words as a POSIX shell does, but expand nothing. Raises BadInput."""
    try:
        arguments = shlex.split(text)
    except ValueError:
        raise BadInput(f"{option} has an unmatched quote or ends with a backslash", "Correct the quoting") from None
    if not arguments:
        raise BadInput(f"{option} is empty", "Provide a program and its arguments")
    if {"|", "<", ">", "&&", ";"}.intersection(arguments):
        raise BadInput(f"{option} uses shell syntax, but it runs without a shell", "Put the commands in a script")
    if shutil.which(arguments[0]) is None:
        raise BadInput(
            f"The first word of {option} is not an executable program",
            "Check its path and permissions. To set environment variables, use a script",
        )
    return ExternalCommand(option, tuple(arguments), timeout)
