"""Tests which upgrades are allowed, and which step is suggested after a refusal."""

from itertools import pairwise

import pytest

from ccf_operator.ccf.versions.upgrades import (
    Action,
    Refusal,
    Refused,
    Step,
    intermediate_releases,
    least_snapshot,
    refused_candidate,
    refused_downgrade,
    refused_joiner,
)
from ccf_operator.ccf.versions.version import CCFVersion


def version(text: str | None) -> CCFVersion | None:
    return CCFVersion.parse(text) if text is not None else None


def refused(why: Refusal, action: Action | None = None, to: str | None = None) -> Refused:
    return Refused(why, Step(action, version(to)) if action is not None else None)


USE = Action.USE_VERSION


@pytest.mark.parametrize(
    ("image", "ledger", "expected"),
    [
        ("7.0.22", "7.0.22", None),
        ("7.0.22", "7.0.0-dev5", None),
        ("7.0.23", "7.0.22", None),
        ("7.0.22", "6.0.28", None),
        ("7.0.34", "6.0.28", None),
        ("7.0.34", "7.0.0-dev7", None),
        ("6.0.28", "6.0.0", None),
        (None, "7.0.22", refused(Refusal.UNKNOWN_VERSION, Action.NAME_VERSION)),
        ("7.0.21", "7.0.22", None),
        ("7.0.0-dev5", "7.0.0-dev7", refused(Refusal.OLDER_THAN_LEDGER, USE, "7.0.0-dev7")),
        ("6.0.28", "7.0.0", refused(Refusal.OLDER_THAN_LEDGER, USE, "7.0.0")),
        ("7.0.22", "8.0.0", refused(Refusal.OLDER_THAN_LEDGER)),
        ("7.0.22", "6.0.20", refused(Refusal.TOO_OLD_TO_UPGRADE, USE, "6.0.28")),
        ("6.0.28", "5.0.9", refused(Refusal.TOO_OLD_TO_UPGRADE)),
        ("7.0.22", "5.0.9", refused(Refusal.SKIPS_MAJOR)),
        ("8.0.0", "7.0.5", refused(Refusal.UNSUPPORTED_VERSION, USE, "7.0.34")),
        ("8.0.0", "7.0.34", refused(Refusal.UNSUPPORTED_VERSION)),
        ("8.0.0", "6.0.28", refused(Refusal.UNSUPPORTED_VERSION, USE, "7.0.24")),
        ("8.0.0", "6.0.3", refused(Refusal.UNSUPPORTED_VERSION, USE, "6.0.28")),
    ],
)
def test_candidate_version_must_be_compatible_with_the_ledger(
    image: str | None, ledger: str, expected: Refused | None
) -> None:
    assert refused_candidate(version(image), CCFVersion.parse(ledger)) == expected


NEEDS_SNAPSHOT = refused(Refusal.NEEDS_SNAPSHOT, Action.MAKE_SNAPSHOT)
SKIPS_RELEASE = refused(Refusal.SKIPS_RELEASE, USE, "7.0.24")


@pytest.mark.parametrize(
    ("image", "nodes", "snapshot", "expected"),
    [
        ("7.0.22", ["7.0.22", "7.0.5"], None, None),
        ("6.0.28", ["6.0.3"], None, None),
        ("7.0.22", ["6.0.28", "6.0.21"], "6.0.21", None),
        ("7.0.22", ["6.0.28", "7.0.22"], "7.0.22", None),
        ("7.0.22", ["6.0.28", "6.0.20"], "6.0.20", refused(Refusal.TOO_OLD_TO_UPGRADE, USE, "6.0.28")),
        ("7.0.22", ["6.0.28"], None, NEEDS_SNAPSHOT),
        ("7.0.22", ["6.0.28"], "6.0.20", NEEDS_SNAPSHOT),
        ("7.0.22", ["7.0.5"], None, None),
        ("7.0.24", ["6.0.28"], "6.0.28", None),
        ("7.0.25", ["6.0.28"], "6.0.28", SKIPS_RELEASE),
        ("7.0.34", ["6.0.28", "7.0.24"], "7.0.24", SKIPS_RELEASE),
        ("7.0.34", ["7.0.0-dev11"], None, SKIPS_RELEASE),
        ("7.0.34", ["7.0.0-dev12"], None, None),
        ("7.0.34", ["6.0.20"], "6.0.20", refused(Refusal.TOO_OLD_TO_UPGRADE, USE, "6.0.28")),
        ("7.0.5", ["7.0.22", "7.0.5"], None, None),
        ("7.0.0-rc1", ["7.0.22"], None, refused(Refusal.OLDER_THAN_LEDGER, USE, "7.0.22")),
        ("6.0.28", ["6.0.28", "7.0.22"], "6.0.28", refused(Refusal.OLDER_THAN_LEDGER, USE, "7.0.22")),
        (None, ["7.0.22"], None, refused(Refusal.UNKNOWN_VERSION, Action.NAME_VERSION)),
    ],
)
def test_joiner_version_must_be_compatible_with_the_nodes_and_the_snapshot(
    image: str | None, nodes: list[str], snapshot: str | None, expected: Refused | None
) -> None:
    running = [CCFVersion.parse(node) for node in nodes]
    assert refused_joiner(version(image), running, version(snapshot)) == expected


DOWNGRADE = refused(Refusal.DOWNGRADE, Action.ALLOW_DOWNGRADE, "7.0.22")


@pytest.mark.parametrize(
    ("image", "running", "expected"),
    [
        ("7.0.22", "7.0.22", None),
        ("7.0.23", "7.0.22", None),
        ("7.0.21", "7.0.22", DOWNGRADE),
        ("7.0.5", "7.0.5", None),
        ("7.0.9", "7.0.5", None),
        ("7.0.4", "7.0.5", DOWNGRADE),
        ("7.0.5", "6.0.28", DOWNGRADE),
    ],
)
def test_older_release_is_a_downgrade_unless_an_equally_old_node_still_runs(
    image: str, running: str, expected: Refused | None
) -> None:
    newest = CCFVersion.parse("7.0.22")
    assert refused_downgrade(CCFVersion.parse(image), newest, CCFVersion.parse(running)) == expected


@pytest.mark.parametrize(
    ("image", "oldest", "running", "least"),
    [
        ("6.0.28", "6.0.0", "6.0.28", 0),
        ("7.0.22", "6.0.21", "6.0.28", 1),
        ("7.0.22", "6.0.20", "6.0.28", 501),
        ("7.0.22", "6.0.20", "7.0.22", 0),
    ],
    ids=["no upgrade", "any", "one of the present nodes", "the upgrade is over, or a recovery was one"],
)
def test_major_upgrade_requires_a_snapshot_from_a_compatible_version(
    image: str, oldest: str, running: str, least: int
) -> None:
    parsed = CCFVersion.parse(image), CCFVersion.parse(oldest), CCFVersion.parse(running)
    assert least_snapshot(*parsed, running_since=500) == least


@pytest.mark.parametrize(
    ("image", "oldest", "running", "least"),
    [
        pytest.param("7.0.34", "6.0.28", "7.0.24", 501, id="after CCF 6"),
        pytest.param("7.0.25", "7.0.0-dev11", "7.0.24", 501, id="after a pre-release"),
        pytest.param("7.0.34", "7.0.0-dev12", "7.0.24", 0, id="every snapshot has a COSE receipt"),
        pytest.param("7.0.24", "6.0.28", "7.0.24", 0, id="the image reads JSON receipts"),
        pytest.param("7.0.34", "6.0.28", "7.0.25", 0, id="no running node started from a JSON receipt"),
    ],
)
def test_release_that_ignores_json_receipts_requires_a_later_snapshot(
    image: str, oldest: str, running: str, least: int
) -> None:
    parsed = CCFVersion.parse(image), CCFVersion.parse(oldest), CCFVersion.parse(running)
    assert least_snapshot(*parsed, running_since=500) == least


@pytest.mark.parametrize(
    ("start", "expected"),
    [
        ("6.0.0", ["6.0.28", "7.0.24"]),
        ("6.0.21", ["7.0.24"]),
        ("7.0.0-dev11", ["7.0.24"]),
        ("7.0.0-dev12", []),
        ("7.0.24", []),
        ("7.0.34", []),
    ],
)
def test_suggested_releases_lead_to_the_newest_without_a_refusal(start: str, expected: list[str]) -> None:
    assert [str(one) for one in intermediate_releases(CCFVersion.parse(start))] == expected
    for running, image in pairwise(map(CCFVersion.parse, (start, *expected, "7.0.34"))):
        assert refused_joiner(image, [running], snapshot=running) is None
