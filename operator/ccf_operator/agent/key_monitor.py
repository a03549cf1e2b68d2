"""Tests the member's keys in the background, so that an HSM that hangs never delays witnessing."""

import asyncio
import time
from collections.abc import Callable

from ccf_operator.inputs.user_text import BadInput
from ccf_operator.member.keys import KeyFailure, Keys
from ccf_operator.member.records import Governance
from ccf_operator.runtime.cancellation import cancel_and_wait

TEST_INTERVAL = 3600.0
RETRY_INTERVAL = 60.0


class KeyMonitor:
    """Runs at most one test at a time. The test needs no connection, so it also runs while the service is down."""

    def __init__(self, keys: Keys, on_result: Callable[[str | None], None]) -> None:
        """`on_result` receives the fault that a test found, or None."""
        self._keys, self._on_result = keys, on_result
        self._task: asyncio.Task[None] | None = None
        self._due = 0.0
        self.tested: Governance | None = None
        """The governance, with its registered encryption key, that the last complete test used."""

    def start_if_due(self, governance: Governance | None) -> None:
        """Start a test if its time has come or the governance has changed. Raises the last test's unexpected error."""
        if self._task is not None and self._task.done():
            finished, self._task = self._task, None
            finished.result()
        if self._task is None and (governance != self.tested or time.monotonic() >= self._due):
            self._task = asyncio.create_task(self._test(governance))

    def retry_soon(self) -> None:
        """Bring the next test forward, because a key has failed."""
        self._due = min(self._due, time.monotonic() + RETRY_INTERVAL)

    async def stop(self) -> None:
        """Cancel a running test. It stays due."""
        if self._task is not None:
            running, self._task = self._task, None
            await cancel_and_wait(running)

    async def _test(self, governance: Governance | None) -> None:
        fault = await _find_fault(self._keys, governance)
        self.tested, self._due = governance, time.monotonic() + (RETRY_INTERVAL if fault else TEST_INTERVAL)
        self._on_result(fault)


async def _find_fault(keys: Keys, governance: Governance | None) -> str | None:
    member_id = keys.certificate.member_id
    try:
        await keys.test_signer()
        if governance is not None and member_id in governance.share_holders:
            await keys.test_decrypter(next(member for member in governance.members if member.member_id == member_id))
    except KeyFailure as error:
        return f"{error}."
    except BadInput as error:
        return f"{error.problem}."
    return None
