"""Lets the user sign in when kubectl's credential plugin asks for that.

A credential plugin writes its prompt to kubectl's standard error, and kubectl waits. Each kubectl process runs the
credential plugin again, so processes that start together would each ask for their own sign-in.
"""

from __future__ import annotations

import asyncio
import re
import time
from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager

from ccf_operator.cli.display.cluster_flags import with_flags_in_text
from ccf_operator.cli.display.terminal import note

PROMPT_DELAY = 0.5
"""Text counts as a prompt if kubectl still runs this many seconds later. kubectl exits after it reports an error."""
CONFIRMED_SECONDS = 0.5
"""How long a read shows that the user is signed in. Each refresh of a watch begins later than that."""
_DRAIN_SECONDS = 1.0

HOW_TO_SIGN_IN = "To sign in, run this command, and then try again:\n  kubectl get ccf"
SIGN_IN_FAILED = "getting credentials: "
"""Part of kubectl's error if its credential plugin fails."""
LOG_LINE = re.compile(r"[EWI]\d{4} \d\d:\d\d:\d\d")
_OWN_MESSAGE = re.compile(rf"{LOG_LINE.pattern}|Warning: |error: |Error from server|Defaulted container ")
_COLOR = re.compile(r"\x1b\[[0-9;]*m")


class ErrorOutput:
    """Collects the standard error of one kubectl process, and shows what the process writes while it waits."""

    def __init__(self, process: asyncio.subprocess.Process) -> None:
        self.on_prompt: Callable[[], None] = lambda: None
        self._process = process
        self._content = bytearray()
        self._position = 0
        self._shown: set[str] = set()
        self._has_answered = False
        self._timer: asyncio.TimerHandle | None = None
        self._reading = asyncio.create_task(self._read())

    def mark_answered(self) -> None:
        """Show nothing more. A process that streams its output has signed in once that output begins."""
        self._has_answered = True

    async def content(self) -> bytes:
        """Wait until the process exits, and return all that it wrote."""
        await self._process.wait()
        # A browser that the credential plugin has started can keep the pipe open.
        await asyncio.wait([self._reading], timeout=_DRAIN_SECONDS)
        return bytes(self._content)

    def close(self) -> None:
        """Stop reading, because the plugin is about to stop the process. Say so if that can interrupt a sign-in."""
        if self._shown and self._is_waiting():
            stopped = "The plugin stopped kubectl while it was waiting, possibly for you to sign in."
            note(with_flags_in_text(f"{stopped} {HOW_TO_SIGN_IN}"))
        self._reading.cancel()
        if self._timer is not None:
            self._timer.cancel()

    def _is_waiting(self) -> bool:
        return self._process.returncode is None and not self._has_answered

    async def _read(self) -> None:
        assert self._process.stderr is not None
        while chunk := await self._process.stderr.read(64 * 1024):  # A prompt need not end with a line break.
            self._content += chunk
            self._timer = self._timer or asyncio.get_running_loop().call_later(PROMPT_DELAY, self._show)

    def _show(self) -> None:
        text = _COLOR.sub("", self._content[self._position :].decode(errors="replace"))
        self._position, self._timer = len(self._content), None
        if not self._is_waiting():
            return
        for line in text.splitlines():
            if line.strip() and line not in self._shown and not _OWN_MESSAGE.match(line):
                self._shown.add(line)
                note(line)
                self.on_prompt()


class SignInQueue:
    """Runs the first read after a pause alone, so that the calls behind it find the token that it has obtained.

    Only a read goes first, because any other call can take minutes.
    """

    def __init__(self) -> None:
        self._first_read: asyncio.Future[Exception | None] | None = None
        self._confirmed_until = 0.0

    async def wait(self) -> None:
        """Wait for the read that runs alone, if there is one. Raises its error if every call would get that error."""
        while self._first_read is not None:
            if (error := await asyncio.shield(self._first_read)) is not None:
                raise error

    @asynccontextmanager
    async def reading(self) -> AsyncIterator[None]:
        """Wait like `wait`, and then hold back other calls unless a read has just finished."""
        await self.wait()
        first_read, shared_error = None, None
        if time.monotonic() >= self._confirmed_until:
            first_read = self._first_read = asyncio.get_running_loop().create_future()
        try:
            yield
        except Exception as error:
            if SIGN_IN_FAILED in str(error) or "Unable to connect to the server" in str(error):
                shared_error = error
            else:
                self._confirm()
            raise
        else:
            self._confirm()
        finally:
            if first_read is not None:
                self._first_read = None
                first_read.set_result(shared_error)

    def _confirm(self) -> None:
        self._confirmed_until = time.monotonic() + CONFIRMED_SECONDS
