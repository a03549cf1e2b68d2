"""Runs a released plugin. As a script, it imports `ccf_operator` from the release that PYTHONPATH names.

One process does all the work of a test, because starting the plugin is most of the cost.
"""

from __future__ import annotations

import io
import json
import sys
from contextlib import redirect_stderr, redirect_stdout
from pathlib import Path
from typing import Any

from ccf_operator.cli import app

try:
    from ccf_operator.cli.cluster import network
except ImportError:  # The module had another name before version 0.3.0.
    from ccf_operator.cli import network


def _problem_reading(status: dict[str, Any]) -> str | None:
    try:
        network.from_objects({"metadata": {"name": "bank", "namespace": "prod", "uid": "u"}, "status": status}, [])
    except Exception as error:
        return str(error.__cause__ or error)
    return None


def _run(arguments: list[str], file: str, content: Any) -> dict[str, Any]:
    Path(file).write_text(json.dumps(content))
    output = io.StringIO()
    with redirect_stdout(output), redirect_stderr(output):
        code = app.run(arguments)
    return {"arguments": arguments, "code": int(code), "output": output.getvalue()}


if __name__ == "__main__":
    order = json.load(sys.stdin)
    problems = {name: problem for name, status in order["statuses"].items() if (problem := _problem_reading(status))}
    commands = [_run(*command) for command in order["commands"]]
    json.dump({"source": app.__file__, "problems": problems, "commands": commands}, sys.stdout)
