"""What holds for all tests."""

import gc
import os
import secrets
import sys
from collections.abc import Iterator

import pytest
from hypothesis import settings
from hypothesis.internal.conjecture import providers
from hypothesis.internal.constants_ast import Constants


def pytest_configure(config: pytest.Config) -> None:
    config.addinivalue_line("markers", "component: a test in tests/unit that is too slow for `make unit`")
    config.addinivalue_line("markers", "extended: part of `make test-extended`; each CI run includes one slice")
    config.addinivalue_line("markers", "linux: needs a feature of Linux, such as /proc; skipped on other systems")
    gc.set_threshold(50_000)  # Collecting tests and reconciling create many objects, but few cycles.
    if "CCF_SOAK" not in os.environ:
        settings.register_profile("repeatable", derandomize=True, deadline=None)
        settings.load_profile("repeatable")
        _ignore_local_constants()


def _ignore_local_constants() -> None:
    """Make the examples of a derandomized Hypothesis test depend only on the test and its strategies.

    Hypothesis also draws the literals of every project module that the process has imported, so an unrelated change or
    another selection of tests would change the examples. It has no setting for this. tests/unit/test_fixed_examples.py
    fails if a new release needs another way.
    """
    providers._get_local_constants = Constants


def pytest_runtest_setup(item: pytest.Item) -> None:
    if sys.platform != "linux" and item.get_closest_marker("linux"):
        pytest.skip("requires Linux")


def pytest_collection_finish() -> None:
    """Reduce garbage collection. Modules and collected tests stay alive."""
    gc.freeze()


@pytest.fixture(autouse=True)
def _private_configuration(tmp_path_factory: pytest.TempPathFactory) -> Iterator[None]:
    """Keep the plugin's keys and saved paths away from the developer's home directory and from other tests."""
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("XDG_CONFIG_HOME", str(tmp_path_factory.getbasetemp() / "config" / secrets.token_hex(8)))
        yield


@pytest.fixture(scope="session", autouse=True)
def _session_configuration(tmp_path_factory: pytest.TempPathFactory) -> None:
    """Do the same for fixtures that outlive a test."""
    os.environ["XDG_CONFIG_HOME"] = str(tmp_path_factory.getbasetemp() / "config" / "session")


@pytest.fixture
def wording(snapshot):
    """Compares text with the test module's golden file: `assert message == wording`. `make golden` updates it."""
    return snapshot
