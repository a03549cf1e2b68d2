"""What each simulated release prints on a full disk, and what the operator extracts from it."""

import errno
import os
from pathlib import Path

import pytest

from ccf_operator.ccf.failure_log import failure_in, suggests_full_disk
from contract.sandbox import Sandbox
from contract.versions import LATEST
from simulator import files
from simulator.exits import NodeExit
from simulator.versions import Build

FULL = OSError(errno.ENOSPC, os.strerror(errno.ENOSPC))


@pytest.mark.parametrize(
    ("version", "reason"),
    [
        ("7.0.18", "ccf::node_outbound"),
        ("7.0.19", "Failed to write entry to ledger"),
        (LATEST, "Failed to write entry to ledger"),
    ],
)
async def test_extracted_failure_message_has_the_ledger_write_error(
    sandbox: Sandbox, version: str, reason: str
) -> None:
    sandbox.build = Build.of(version)
    running = await sandbox.start()
    await sandbox.activate(running)
    running.node.fail(FULL)
    message = failure_in((await running.ended()).output)
    assert reason in message
    assert suggests_full_disk(message)


def test_small_file_write_on_a_full_disk_aborts_the_node_since_7_0_5() -> None:
    with files.handling_write_errors(Path("node.pid"), "1", Build.of("7.0.4")):
        raise FULL
    with pytest.raises(NodeExit) as ended, files.handling_write_errors(Path("node.pid"), "1", Build.of("7.0.5")):
        raise FULL
    assert suggests_full_disk(failure_in(ended.value.output))
