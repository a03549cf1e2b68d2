"""This module writes a generated page to files or to standard output."""

import sys
from collections.abc import Sequence
from pathlib import Path


def write_page(page: str, files: Sequence[str]) -> None:
    """Write the page to the given files, or print it if there are none."""
    for file in files:
        Path(file).write_text(page)
    if not files:
        sys.stdout.write(page)
