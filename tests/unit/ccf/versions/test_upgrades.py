"""Tests which upgrades are allowed, and which step is suggested after a refusal."""

from __future__ import annotations

import pytest

from ccf_operator.ccf.versions.upgrades import (
    Action,
    Refusal,
    Refused,
    Step,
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
        ("6.0.28", "6.0.0", None),
        (None, "7.0.22", refused(Refusal.UNKNOWN_VERSION, Action.NAME_VERSION)),
        ("7.0.21", "7.0.22", None),
        ("7.0.0-dev5", "7.0.0-dev7", refused(Refusal.OLDER_THAN_LEDGER, USE, "7.0.0-dev7")),
        ("6.0.28", "7.0.0", refused(Refusal.OLDER_THAN_LEDGER, USE, "7.0.0")),
        ("7.0.22", "8.0.0", refused(Refusal.OLDER_THAN_LEDGER)),
        ("7.0.22", "6.0.20", refused(Refusal.TOO_OLD_TO_UPGRADE, USE, "6.0.28")),
        ("6.0.28", "5.0.9", refused(Refusal.TOO_OLD_TO_UPGRADE)),
        ("7.0.22", "5.0.9", refused(Refusal.SKIPS_MAJOR)),
        ("8.0.0", "7.0.5", refused(Refusal.UNSUPPORTED_VERSION, USE, "7.0.24")),
        ("8.0.0", "7.0.24", refused(Refusal.UNSUPPORTED_VERSION)),
        ("8.0.0", "6.0.28", refused(Refusal.UNSUPPORTED_VERSION, USE, "7.0.24")),
        ("8.0.0", "6.0.3", refused(Refusal.UNSUPPORTED_VERSION, USE, "6.0.28")),
    ],
)
def test_candidate_version_must_be_compatible_with_the_ledger(
    image: str | None, ledger: str, expected: Refused | None
) -> None:
    assert refused_candidate(version(image), CCFVersion.parse(ledger)) == expected


NEEDS_SNAPSHOT = refused(Refusal.NEEDS_SNAPSHOT, Action.MAKE_SNAPSHOT)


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


def test_suggested_upgrade_steps_lead_from_the_oldest_release_to_the_newest() -> None:
    at, wanted, passed = CCFVersion.parse("6.0.0"), CCFVersion.parse("7.0.24"), []
    while (refusal := refused_candidate(wanted, at)) is not None:
        assert refusal.next is not None
        assert refusal.next.version is not None
        assert refused_candidate(refusal.next.version, at) is None
        at = refusal.next.version
        passed.append(str(at))
    assert passed == ["6.0.28"]
