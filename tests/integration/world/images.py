"""Maps a pod's image to a CCF version. These tests have no real images, so the simulator imitates that version."""

import os
import sys
from pathlib import Path

from simulator.versions import Build

TESTS = Path(__file__).parents[2]
"""The directory that contains the simulator."""


def program(image: str) -> Build:
    """Return the build that an image contains. Raises ValueError if the version is invalid.

    As in a cluster, the tag of `…/ccf-simulator:7.0.34` gives the version. Any other image uses `$CCF_VERSION` if it is
    set. The suffix `_CoseOnly` after the version selects that signing mode.
    """
    name, _, tag = image.rpartition("/")[2].partition(":")
    version = tag if name == "ccf-simulator" else os.environ.get("CCF_VERSION")
    return Build.of(*version.split("_")) if version else Build()


def command(image: str, *arguments: str) -> tuple[str, ...]:
    """Return a command that runs the image's program as a separate process. Raises ValueError like `program`."""
    called = f"main(Build.of({str(program(image).version)!r}))"
    found = f"import sys; sys.path.insert(0, {str(TESTS)!r})"
    code = f"{found}; from simulator.command_line import main; from simulator.versions import Build; {called}"
    return (sys.executable, "-c", code, *arguments)
