"""A pytest plugin that names a failure when it happens: a run that is cut off never comes to its summary."""

from __future__ import annotations

import os
import sys

import pytest

LONGEST = 1500
"""Characters of what is said of one failure."""


def pytest_runtest_logreport(report: pytest.TestReport) -> None:
    """Print the test and its error. Workers leave that to the process that they report to."""
    if report.failed and "PYTEST_XDIST_WORKER" not in os.environ:
        crash = getattr(report.longrepr, "reprcrash", report.longrepr)
        print(f"\nFAILED {report.nodeid}: {str(crash)[:LONGEST]}", file=sys.__stderr__, flush=True)
