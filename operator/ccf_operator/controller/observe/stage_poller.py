"""Polls the progress of each running `stage` container, which prepares a node's volume, in the background.

A reconcile uses the last reported progress. New progress does not wake the network's loop, because the loop reconciles
often anyway while such a container runs.
"""

import asyncio
import json
from collections.abc import Awaitable, Callable, Mapping
from contextlib import suppress

from ccf_operator.controller.observe.background_reader import BackgroundReader, Reading
from ccf_operator.domain.observation import ReadProgress
from ccf_operator.model import names
from ccf_operator.model.text import quoted

ASK_SECONDS = 5.0
"""The timeout of a poll. The container may have very little CPU, and reading the ledger uses all of it."""

AGAIN_SECONDS = 1.0
"""The shortest interval between two polls of one pod."""

_LIMIT = 4096

AskStage = Callable[[str, int], Awaitable[ReadProgress | None]]
"""Queries a `stage` container, like `ask`."""


async def ask(host: str, port: int) -> ReadProgress | None:
    """Query the progress of `stage` in the pod with this IP address (see `stage.progress`). Never raises."""
    return _parse(await read_json(host, port))


async def read_json(host: str, port: int) -> object:
    """Return the JSON that `stage.progress` serves at this address, or None if there is none. Never raises."""
    with suppress(OSError, TimeoutError, ValueError, RecursionError):
        async with asyncio.timeout(ASK_SECONDS):
            reader, writer = await asyncio.open_connection(host, port)
            try:
                writer.write(b"GET / HTTP/1.0\r\n\r\n")
                response = b""
                while len(response) < _LIMIT and (piece := await reader.read(_LIMIT)):
                    response += piece
            finally:
                writer.close()
        return json.loads(response.partition(b"\r\n\r\n")[2])
    return None


def _parse(found: object) -> ReadProgress | None:
    if not isinstance(found, dict):
        return None
    done, total, file = found.get("done"), found.get("total"), found.get("file")
    if type(done) is not int or type(total) is not int or not 0 <= done <= total <= 2**53:
        return None
    return ReadProgress(
        done, total, quoted(file[:100]) if isinstance(file, str) else "", found.get("awaitsHistory") is True
    )


class StagePoller:
    """Polls the staging pods of one network."""

    def __init__(self, ask: AskStage = ask) -> None:
        """`ask` sends one request."""
        self._ask = ask
        self._reader = BackgroundReader(self._read)

    def latest(self, hosts: Mapping[str, str]) -> dict[str, ReadProgress]:
        """Return the last known progress by pod name, and start the polls that are due. `hosts` maps names to IPs."""
        found = self._reader.latest(hosts.values())
        return {name: found[host] for name, host in hosts.items() if host in found}

    async def _read(self, host: str, reading: Reading[ReadProgress]) -> bool:
        if (progress := await self._ask(host, names.STAGE_PORT)) is not None:
            reading.update(progress)
        reading.repeat_after(AGAIN_SECONDS)
        return False
