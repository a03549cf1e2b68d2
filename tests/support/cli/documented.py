"""Parses the plugin commands that appear in the documentation and in messages."""

import shlex
from typing import Any

import typer

from ccf_operator.cli.app import app

COMMANDS: Any = typer.main.get_command(app)


def parse(line: str) -> None:
    """Raise an exception if the line is not a complete command."""
    command = COMMANDS
    words = shlex.split(line)
    while hasattr(command, "commands"):
        assert words[0] in command.commands, f"{line}: there is no {words[0]}"
        command = command.commands[words.pop(0)]
        if not words:
            return  # the text only names the command
    command.make_context(command.name, words)
