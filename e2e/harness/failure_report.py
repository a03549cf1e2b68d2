"""A pytest hook that prints a short summary of a failed scenario, and writes everything else to a file."""

import re
import subprocess
from collections.abc import Generator
from pathlib import Path

import pytest

from e2e.harness.environment import OPERATOR_NAMESPACE
from e2e.harness.kubectl import Kubectl, KubectlFailed

DIRECTORY = Path("build/results/failures")
MAX_LINES, MAX_LINE_LENGTH = 12, 400
"""The limits of each part of the summary: the calls, the error and the state of the cluster."""

_DUMP = pytest.StashKey[Path]()
_STATUS = '{range .items[*]}{.metadata.name}: {.status.phase}/{.status.reason}: {.status.message}{"\\n"}{end}'


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport(
    item: pytest.Item, call: pytest.CallInfo[None]
) -> Generator[None, pytest.TestReport, pytest.TestReport]:
    """Read the cluster as soon as the scenario fails, before the fixtures undo the faults and delete the network."""
    report = yield
    if report.failed and call.excinfo is not None:
        dump, kubectl = _dump_file(item), _kubectl(item)
        _append(dump, f"Failure in {call.when}", report.longreprtext)
        summary = [f"Details: {dump}", *_calls(item, call.excinfo), *_shorten(call.excinfo.exconly(tryshort=True))]
        if kubectl is not None:
            summary += _shorten(_output(kubectl, "get", "ccf", f"--output=jsonpath={_STATUS}"))
            summary += _shorten(_output(kubectl, "get", "pods"))
            _dump_cluster(dump, kubectl)
        report.longrepr = "\n".join(summary)
    if _DUMP in item.stash:
        if call.when == "teardown":  # This report has the output of all three phases.
            for title, text in report.sections:
                _append(item.stash[_DUMP], title, text)
        report.sections = []
    return report


def _dump_file(item: pytest.Item) -> Path:
    """Return the scenario's file. The first call empties the file of an earlier run."""
    if _DUMP not in item.stash:
        path = item.config.rootpath / DIRECTORY / f"{re.sub(r'[^A-Za-z0-9_.]+', '-', item.name).strip('-')}.txt"
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text("")
        item.stash[_DUMP] = path
    return item.stash[_DUMP]


def _kubectl(item: pytest.Item) -> Kubectl | None:
    """Return kubectl for the scenario's namespace, or None if the cluster did not start.

    A scenario that follows a page without the `setting` fixture names its namespace in `NAMESPACE`.
    """
    fixtures = getattr(item, "funcargs", {})
    for name in ("setting", "cloud_setting"):
        if name in fixtures:
            return fixtures[name].kubectl
    if "environment" in fixtures:
        return fixtures["environment"].setting.kubectl.within(getattr(item.module, "NAMESPACE", "default"))
    return None


def _calls(item: pytest.Item, error: pytest.ExceptionInfo[BaseException]) -> list[str]:
    """Return the calls in the scenario's own file that led to the error."""
    entries = [entry for entry in error.traceback if entry.path == item.path]
    return [f"{item.location[0]}:{entry.lineno + 1}: in {entry.name}" for entry in entries[-MAX_LINES:]]


def _dump_cluster(dump: Path, kubectl: Kubectl) -> None:
    for arguments in (
        ("get", "ccf,pods,pvc", "--output=wide"),
        ("get", "ccf", "--output=yaml"),
        ("get", "events", "--sort-by=.metadata.creationTimestamp"),
        ("logs", "--selector=ccf.dev/network", "--all-containers", "--tail=200", "--prefix", "--ignore-errors"),
    ):
        _append(dump, f"kubectl {' '.join(arguments)}", _output(kubectl, *arguments))
    log = ("logs", "--selector=app.kubernetes.io/name=ccf-operator", "--tail=500", "--prefix")
    _append(dump, "Operator log", _output(kubectl.within(OPERATOR_NAMESPACE), *log))


def _output(kubectl: Kubectl, *arguments: str) -> str:
    """Return kubectl's output or its error. The scenario may have failed with the API server stopped."""
    try:
        return kubectl.run(*arguments, timeout=20)
    except (KubectlFailed, subprocess.TimeoutExpired) as problem:
        return f"kubectl failed: {problem}"


def _shorten(text: str) -> list[str]:
    return [line[:MAX_LINE_LENGTH] for line in text.splitlines()[:MAX_LINES]]


def _append(dump: Path, title: str, text: str) -> None:
    with dump.open("a", errors="backslashreplace") as file:
        file.write(f"===== {title}\n{text}\n\n")
