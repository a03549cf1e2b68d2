"""Completes `kubectl ccf` command lines. kubectl runs `kubectl_complete-ccf` with the words typed so far."""

from __future__ import annotations

import contextlib
import io
import os
import shlex
from collections.abc import Sequence

from ccf_operator.cli.app import COMPLETE_VARIABLE, PROGRAM, app

_NO_FILES, _DEFAULT = 4, 0
"""These Cobra directives tell the shell to offer no file names, or to use its default completion."""


def suggestions(words: Sequence[str]) -> list[str]:
    """Return the completions for the last word after `kubectl ccf`. That word can be empty."""
    os.environ[COMPLETE_VARIABLE] = "complete_bash"
    os.environ["COMP_WORDS"] = shlex.join([PROGRAM, *words[:-1]]) + f" {words[-1] if words else ''}"
    os.environ["COMP_CWORD"] = str(max(len(words), 1))
    output = io.StringIO()
    with contextlib.redirect_stdout(output), contextlib.suppress(SystemExit):
        app([], prog_name=PROGRAM, complete_var=COMPLETE_VARIABLE)
    return [line for line in output.getvalue().splitlines() if line and line.isprintable()]


def answer(words: Sequence[str]) -> str:
    """Return the completions in the format that kubectl reads: one per line, followed by a directive."""
    found = suggestions(words)
    return "\n".join([*found, f":{_NO_FILES if found else _DEFAULT}"])
