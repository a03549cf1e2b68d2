"""The parts of the shared reader that the tests of its users do not reach."""

import asyncio

import pytest

from ccf_operator.controller.observe.background_reader import BackgroundReader


async def test_a_key_has_one_read_which_is_cancelled_when_the_key_is_no_longer_needed():
    reads = []

    async def read(key, reading):
        reads.append(reading.task)
        return await asyncio.Future()

    reader = BackgroundReader(read)
    for keys in (["a"], ["a"], []):
        reader.latest(keys)
        await asyncio.sleep(0)
    assert [task.cancelled() for task in reads] == [True]


async def test_the_error_of_a_read_is_raised_once_and_the_key_is_read_again():
    results = [RuntimeError("bug"), "value"]

    async def read(key, reading):
        if isinstance(result := results.pop(0), Exception):
            raise result
        reading.update(result)
        return True

    reader = BackgroundReader(read)
    reader.start(["a"])
    await reader.wait(["a"], 30)
    with pytest.raises(RuntimeError):
        reader.take("a")
    reader.start(["a"])
    await reader.wait(["a"], 30)
    assert reader.take("a") == "value"
