"""The operator and its libraries log one JSON object per line."""

import json
import subprocess
import sys
from pathlib import Path
from typing import Any

import pytest

OPERATOR = Path(__file__).parents[3] / "operator"


def logged(code: str, form: str = "json", level: str = "info") -> str:
    """Run `code` in a process with logging configured, and return its standard error."""
    program = f"from ccf_operator.runtime import logs; logs.configure({level!r}, {form!r})\n{code}"
    done = subprocess.run(
        [sys.executable, "-c", program], env={"PYTHONPATH": str(OPERATOR)}, text=True, capture_output=True, check=True
    )
    assert done.stdout == ""
    return done.stderr


def lines(code: str) -> list[dict[str, Any]]:
    return [json.loads(line) for line in logged(code).splitlines()]


def test_operator_and_library_log_lines_have_the_same_format() -> None:
    ours, theirs = lines(
        "import logging\n"
        "logs.get('ours').info('said', node='n', attempt=3)\n"
        "logging.getLogger('theirs').warning('heard %s', 'it')"
    )

    assert (ours["event"], ours["logger"], ours["level"], ours["node"], ours["attempt"]) == (
        "said",
        "ours",
        "info",
        "n",
        3,
    )
    assert (theirs["event"], theirs["logger"], theirs["level"]) == ("heard it", "theirs", "warning")
    assert "timestamp" in ours
    assert "timestamp" in theirs


def test_every_line_has_the_context_fields_even_when_they_are_null() -> None:
    ours, theirs = lines(
        "import logging, structlog\n"
        "structlog.contextvars.bind_contextvars(namespace='prod', network='bank', attempt=3)\n"
        "logs.get('ours').info('said', node='n')\n"
        "structlog.contextvars.clear_contextvars()\n"
        "logging.getLogger('theirs').warning('heard')"
    )

    subject = ("namespace", "network", "attempt", "node")
    assert [ours[key] for key in subject] == ["prod", "bank", 3, "n"]
    assert [theirs[key] for key in subject] == [None] * 4


def test_traceback_is_logged_within_one_json_line() -> None:
    [line] = lines("try:\n    1/0\nexcept ZeroDivisionError:\n    logs.get('ours').exception('failed')")

    assert line["event"] == "failed"
    assert "ZeroDivisionError" in line["exception"]


def test_messages_below_the_log_level_are_dropped() -> None:
    assert logged("logs.get('ours').debug('whisper')") == ""
    assert "whisper" in logged("logs.get('ours').debug('whisper')", level="debug")


def test_console_format_is_plain_text_with_the_message_and_its_fields() -> None:
    output = logged("logs.get('ours').info('started', attempt=3)", form="console")

    assert "started" in output
    assert "attempt=3" in output


@pytest.mark.parametrize("form", ["json", "console"])
def test_logged_exception_shows_the_traceback_without_local_variables(form: str) -> None:
    output = logged(
        "def read(secret):\n"
        "    raise RuntimeError('boom')\n"
        "try:\n"
        "    read(''.join(['key', 'material']))\n"
        "except RuntimeError:\n"
        "    logs.get('x').exception('the pass failed')",
        form,
    )

    assert "in read" in output
    assert "boom" in output
    assert "keymaterial" not in output
