"""A pytest plugin that keeps the time limit for the teardown of a failed test. pytest cancels it at the failure."""

import faulthandler
import sys

import pytest


@pytest.hookimpl(trylast=True)
def pytest_exception_interact(node: pytest.Item | pytest.Collector) -> None:
    seconds = float(node.config.getini("faulthandler_timeout"))
    if seconds and isinstance(node, pytest.Item):
        faulthandler.dump_traceback_later(seconds, exit=True, file=sys.__stderr__)
