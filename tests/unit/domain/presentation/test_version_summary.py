import pytest

from ccf_operator.api.status import Condition
from ccf_operator.ccf.versions.version import CCFVersion
from ccf_operator.domain.presentation.version_summary import summarize_version
from support.domain.given import spec
from unit.domain.presentation.running_network import conditions, running


def conditions_running(*versions: str) -> dict[str, Condition]:
    """The conditions of a healthy network whose three nodes report these versions."""
    status = running()
    for node, version in zip(status.nodes, versions, strict=True):
        node.ccf_version = f"ccf-{version}"
    return conditions(status)


@pytest.mark.parametrize(
    ("version", "status", "reason"),
    [
        ("6.0.0", "True", "OutOfSupport"),
        ("6.0.28", "True", "OutOfSupport"),
        ("7.0.0-dev7", "True", "KnownRecoveryBugs"),
        ("7.0.31", "True", "KnownRecoveryBugs"),
        ("7.0.32", "False", "Supported"),
        ("7.1.0", "False", "Supported"),
    ],
)
def test_condition_reflects_the_oldest_running_version(version: str, status: str, reason: str) -> None:
    found = conditions_running("7.2.0", version, "7.2.0")["VersionOutdated"]
    assert (found.status, found.reason) == (status, reason)


@pytest.mark.parametrize("version", [None, "5.0.9", "8.0.0"])
def test_a_version_that_the_operator_does_not_run_is_unknown(version: str | None) -> None:
    found = conditions(running(), spec=spec(ccfVersion=version))["VersionOutdated"]
    assert (found.status, found.reason) == ("Unknown", "VersionUnknown")


@pytest.mark.parametrize("version", ["6.0.28", "7.0.20"])
def test_the_warning_changes_no_other_condition(version: str) -> None:
    outdated, current = conditions_running(*[version] * 3), conditions_running(*["7.0.34"] * 3)
    assert outdated.pop("VersionOutdated") != current.pop("VersionOutdated")
    assert outdated == current


@pytest.mark.parametrize("version", ["6.0.20", "6.0.28", "7.0.20"])
def test_outdated_version_message_matches_the_golden_file(version: str, wording) -> None:
    assert summarize_version(CCFVersion.parse(version))[2] == wording
