from collections.abc import AsyncIterator
from pathlib import Path

import pytest

from contract.processes import Processes
from contract.sandbox import Sandbox


@pytest.fixture
async def sandbox(tmp_path: Path) -> AsyncIterator[Sandbox]:
    """A sandbox with one member and fast elections and signatures. It stops every node after the test."""
    made = Sandbox(tmp_path)
    yield made
    await made.close()


@pytest.fixture
async def processes(sandbox: Sandbox) -> AsyncIterator[Processes]:
    made = Processes(sandbox)
    yield made
    await made.stop()
