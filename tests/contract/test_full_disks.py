"""What each simulated release prints on a full disk, and what the operator extracts from it."""

from __future__ import annotations

import errno
import logging
import os
import sys
from pathlib import Path

import pytest

from ccf_operator.ccf.failure_log import failure_in, suggests_full_disk
from contract.sandbox import Sandbox
from simulator import command_line, files
from simulator.exits import NodeExit
from simulator.versions import Build

FULL = OSError(errno.ENOSPC, os.strerror(errno.ENOSPC))


@pytest.mark.parametrize(
    ("version", "on_stderr", "reason"),
    [
        ("7.0.18", True, "ccf::node_outbound"),
        ("7.0.19", False, "Failed to write entry to ledger"),
        ("7.0.24", True, "Failed to write entry to ledger"),
    ],
)
async def test_extracted_failure_message_ends_with_the_ledger_write_error(
    sandbox: Sandbox, capsys: pytest.CaptureFixture[str], version: str, on_stderr: bool, reason: str
) -> None:
    sandbox.build = Build.of(version)
    running = await sandbox.start()
    await sandbox.activate(running)
    running.node.fail(FULL)
    ended = await running.node.wait()
    handler = logging.StreamHandler(sys.stdout)
    handler.setFormatter(command_line._Format())
    logging.root.addHandler(handler)
    try:
        command_line.report_exit(ended, sandbox.build)
    finally:
        logging.root.removeHandler(handler)
    printed = capsys.readouterr()
    assert (reason in printed.err) is on_stderr
    message = failure_in(printed.out + printed.err)
    assert reason in message.splitlines()[-1]
    assert suggests_full_disk(message)


def test_small_file_write_on_a_full_disk_aborts_the_node_since_7_0_5() -> None:
    with files.handling_write_errors(Path("node.pid"), "1", Build.of("7.0.4")):
        raise FULL
    with pytest.raises(NodeExit) as ended, files.handling_write_errors(Path("node.pid"), "1", Build.of("7.0.5")):
        raise FULL
    assert suggests_full_disk(failure_in(ended.value.stderr))
