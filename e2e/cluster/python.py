"""Installs the project's Python into a Debian system, whose own is too old."""

import tempfile
from pathlib import Path

from e2e.cluster.commands import run
from e2e.cluster.layout import REPOSITORY

VERSION = (REPOSITORY / ".python-version").read_text().strip()


def install(root: Path) -> None:
    """Install conda-forge's build and pip in `usr/local` below `root`. This requires micromamba."""
    with tempfile.TemporaryDirectory() as packages:
        places = (f"--root-prefix={packages}", f"--prefix={root}/usr/local", "--relocate-prefix=/usr/local")
        create = ["micromamba", "create", "--yes", "--quiet", "--no-pyc", "--always-copy", *places]
        run([*create, "--override-channels", "--channel=conda-forge", f"python={VERSION}", "pip"])
