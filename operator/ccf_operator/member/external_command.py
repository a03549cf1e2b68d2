"""Runs a member's signing or decryption command. It needs a POSIX system.

The command's arguments can contain a PIN, and its input and output can contain a recovery share. No error from this
module includes any of them, and the command's standard error is discarded.
"""

from __future__ import annotations

import asyncio
import glob
import os
import re
import shlex
import shutil
import signal
import tempfile
import threading
import time
from contextlib import suppress
from dataclasses import dataclass, field
from functools import cache
from pathlib import Path
from subprocess import DEVNULL, PIPE, Popen

from ccf_operator.inputs import limits
from ccf_operator.inputs.user_text import BadInput
from ccf_operator.member.credentials import decode_binary, is_share, is_signature
from ccf_operator.member.keys import DECRYPTION_ADVICE, KeyFailure

_PAUSE = 0.01
_GRACE = 5.0
"""Seconds in which a command can react to SIGTERM, or its child can print a result that is missing at its exit."""
_NEEDS_EXPANSION = re.compile(r"(^|[=:@])~|\$[\w{(]|[`*]")
_NO_SHELL = "It runs without a shell, so ~, $VARIABLE and * are not expanded. Write complete paths, or use a script"
_NO_PROMPT = "It cannot prompt for a passphrase, a PIN or a login"


class Unavailable(BadInput):
    """A file or a program is missing or cannot be read. It can return, for example when a volume is mounted."""


@dataclass(frozen=True)
class ExternalCommand:
    """A program and its arguments. `option` is what error messages call it, and `timeout` is in seconds."""

    option: str
    arguments: tuple[str, ...] = field(repr=False)
    timeout: float

    async def run(self, data: bytes) -> bytes:
        """Write `data` to the command's standard input, and return its standard output. Raises KeyFailure."""
        process = self._start()
        assert process.stdin is not None
        try:
            async with asyncio.timeout(self.timeout):
                output = await self._exchange(process, data)
        except TimeoutError:
            problem = f"{self.option} did not finish within {self.timeout:g} seconds"
            raise KeyFailure(f"{problem}. {_NO_PROMPT}. If it is only slow, raise --command-timeout") from None
        finally:
            threading.Thread(target=_discard_output, args=(process,), daemon=True).start()
            process.stdin.close()
            if process.returncode is None:
                await _terminate(process)
        if process.returncode < 0:
            raise KeyFailure(f"{self.option} was terminated by signal {-process.returncode}")
        if process.returncode > 0:
            raise KeyFailure(f"{self.option} exited with code {process.returncode}. {self._likely_causes()}")
        return output

    def _likely_causes(self) -> str:
        causes = []
        if any(_NEEDS_EXPANSION.search(argument) for argument in self.arguments):
            causes.append(_NO_SHELL)
        causes += [_NO_PROMPT, "Check that it can read its key"]
        if self.option == "--decrypt-command":
            causes.append(DECRYPTION_ADVICE)
        return ". ".join([*causes, "To see its errors, run it in a terminal"])

    def _start(self) -> Popen[bytes]:
        try:
            return Popen(
                self.arguments,
                bufsize=0,
                stdin=PIPE,
                stdout=PIPE,
                stderr=DEVNULL,
                env=_environment(),
                start_new_session=True,
            )
        except OSError as error:
            fix = "If it is a script, check its #! line, and that it has no Windows line endings"
            raise KeyFailure(f"{self.option} cannot start: {error.strerror}. {fix}") from None

    async def _exchange(self, process: Popen[bytes], data: bytes) -> bytes:
        """Return the output after the command exits. asyncio would also wait for any daemon that inherited a pipe."""
        assert process.stdin is not None
        assert process.stdout is not None
        for pipe in (process.stdin, process.stdout):
            os.set_blocking(pipe.fileno(), False)
        output, last_running = b"", time.monotonic()
        while True:
            with suppress(BrokenPipeError):
                data = data[process.stdin.write(data) :] if data else data
            if not data:
                process.stdin.close()
            code = process.poll()
            while piece := process.stdout.read(limits.MIB):  # None if the pipe is empty but open
                output += piece
                if len(output) > limits.KEY_FILE.maximum:
                    raise KeyFailure(str(limits.KEY_FILE.exceeded(f"The output of {self.option}")))
            if code is None:
                last_running = time.monotonic()
            elif code != 0 or piece == b"" or _has_result(output) or time.monotonic() > last_running + _GRACE:
                return output
            await asyncio.sleep(_PAUSE)


def _has_result(output: bytes) -> bool:
    with suppress(BadInput):
        return decode_binary(output, "The output", lambda value: is_signature(value) or is_share(value)) is not None
    return False


def _discard_output(process: Popen[bytes]) -> None:
    """Read until the last writer exits. A closed pipe would kill a daemon, and a full one would block it."""
    assert process.stdout is not None
    os.set_blocking(process.stdout.fileno(), True)
    with process.stdout:
        while process.stdout.read(limits.MIB):
            pass
    process.wait()


async def _terminate(process: Popen[bytes]) -> None:
    """Stop the command's process group. SIGTERM lets a client close its HSM session and delete its temporary files."""
    with suppress(ProcessLookupError, PermissionError):
        try:
            os.killpg(process.pid, signal.SIGTERM)
            for _ in range(int(_GRACE / _PAUSE)):
                await asyncio.sleep(_PAUSE)
                os.killpg(process.pid, 0)  # fails when the group is empty
        finally:
            os.killpg(process.pid, signal.SIGKILL)


def _environment() -> dict[str, str]:
    # gcloud writes a log file for each run, which would fill /tmp and could contain a share.
    environment = {"CLOUDSDK_CORE_DISABLE_FILE_LOGGING": "true", **os.environ}
    # The image's packages must not replace those of a client that is written in Python, such as botocore for aws.
    paths = environment.pop("PYTHONPATH", "").split(os.pathsep)
    if others := os.pathsep.join(path for path in paths if Path(path) != Path(__file__).parents[2]):
        environment["PYTHONPATH"] = others
    home = os.path.expanduser("~")
    has_configuration = bool(glob.glob(".*/", root_dir=home))
    if not os.access(home, os.W_OK) and not has_configuration:
        with suppress(OSError):  # many commands need no writable directory
            original = Path(home).absolute()
            home = _temporary_home()
            for entry in original.iterdir():  # such as .vault-token
                with suppress(FileExistsError):
                    Path(home, entry.name).symlink_to(entry)
    return environment | {"HOME": home}


@cache
def _temporary_home() -> str:
    """Create one directory for all commands, so that a client keeps its login and finds its daemon."""
    return tempfile.mkdtemp(prefix="ccf-member-agent-")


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
        problem = f"The first word of {option} is not an executable program"
        if _NEEDS_EXPANSION.search(arguments[0]):
            raise Unavailable(problem, _NO_SHELL)
        raise Unavailable(problem, "Check its path and permissions. To set environment variables, use a script")
    return ExternalCommand(option, tuple(arguments), timeout)
