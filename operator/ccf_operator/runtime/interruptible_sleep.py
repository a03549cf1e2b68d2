"""Provides a sleep that an asyncio event can interrupt."""

import asyncio
import contextlib


async def interruptible_sleep(event: asyncio.Event, seconds: float) -> None:
    """Sleep for `seconds`, or until the event is set. The event is not cleared."""
    with contextlib.suppress(TimeoutError):
        async with asyncio.timeout(seconds):
            await event.wait()
