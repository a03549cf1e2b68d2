"""What the image of a pod has as CCF: there are no images here, only the simulator, and which version it plays."""

from __future__ import annotations

import os
import sys
from pathlib import Path

from simulator.versions import Build

TESTS = Path(__file__).parents[2]
"""Where the simulator is."""


def program(image: str) -> Build:
    """Image `…/ccf-simulator:7.0.24` plays that version, as in a cluster; every other one `$CCF_VERSION`, if it is set.

    With `_CoseOnly` behind the version it signs so. Raises ValueError if there is no such version.
    """
    name, _, tag = image.rpartition("/")[2].partition(":")
    version = tag if name == "ccf-simulator" else os.environ.get("CCF_VERSION")
    return Build.of(*version.split("_")) if version else Build()


def command(image: str, *arguments: str) -> tuple[str, ...]:
    """The image's program as a process of its own. Raises ValueError as `program` does."""
    called = f"main(Build.of({str(program(image).version)!r}))"
    found = f"import sys; sys.path.insert(0, {str(TESTS)!r})"
    code = f"{found}; from simulator.command_line import main; from simulator.versions import Build; {called}"
    return (sys.executable, "-c", code, *arguments)
