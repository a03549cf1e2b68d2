import os
from collections.abc import Iterator
from pathlib import Path

import pytest

from support.docs.terminal import CommandFailed, Terminal

pytestmark = pytest.mark.linux


@pytest.fixture
def terminal(tmp_path: Path) -> Iterator[Terminal]:
    with Terminal(tmp_path, os.environ) as opened:
        yield opened


def test_shell_state_persists_between_blocks(terminal: Terminal, tmp_path: Path) -> None:
    terminal.run("mkdir below; cd below; export SET=there; say() { echo $1; }")
    assert terminal.run("say $SET\npwd") == f"there\n{tmp_path}/below\n"


def test_output_includes_stdout_stderr_and_lines_without_a_newline(terminal: Terminal) -> None:
    assert terminal.run("printf out; echo err >&2") == "outerr\n"
    assert terminal.run("printf more") == "more"


def test_prompts_are_answered_with_yes(terminal: Terminal) -> None:
    assert terminal.run("test -t 0; read first; cat <<< x; read second; echo $first$second") == "x\nyy\n"
    assert terminal.run("read again; echo $again") == "y\n"


def test_failed_command_raises_an_error_with_its_output(terminal: Terminal) -> None:
    with pytest.raises(CommandFailed, match="before"):
        terminal.run("echo before\nfalse\necho after")


@pytest.mark.parametrize("lines", ["echo begun; sleep 1000", "echo begun; sleep 1000 & wait"])
def test_command_that_times_out_raises_an_error_with_its_output(terminal: Terminal, lines: str) -> None:
    with pytest.raises(CommandFailed, match="begun"):
        terminal.run(lines, within=0.5)
