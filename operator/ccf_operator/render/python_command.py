"""The command of the containers that run the operator's Python code."""

from __future__ import annotations


def python_command(module: str) -> list[str]:
    """Return the command that runs a module of `ccf_operator` in the operator's image.

    A monitoring agent can inject a PYTHONPATH with older versions of the operator's dependencies. `-E` ignores all of
    Python's variables, including those of the image, so `-u` and `-B` repeat their settings. `-m` finds the packages
    in the image's working directory, which `-I` would ignore.
    """
    return ["python", "-E", "-u", "-B", "-m", f"ccf_operator.{module}"]
