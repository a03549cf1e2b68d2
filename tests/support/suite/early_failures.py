"""A pytest plugin that prints each failure immediately, because an interrupted run never prints its summary."""

import os
import sys

import pytest

LONGEST = 1500
"""The maximum number of characters to print for one failure."""


def pytest_runtest_logreport(report: pytest.TestReport) -> None:
    """Print the test and its error. With xdist, only the controller process prints."""
    if report.failed and "PYTEST_XDIST_WORKER" not in os.environ:
        crash = getattr(report.longrepr, "reprcrash", report.longrepr)
        print(f"\nFAILED {report.nodeid}: {str(crash)[:LONGEST]}", file=sys.__stderr__, flush=True)
