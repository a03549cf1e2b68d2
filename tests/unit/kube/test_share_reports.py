import copy
from typing import Any

import pytest

from ccf_operator.domain.observation import ShareReport
from ccf_operator.kube.share_reports import event, share_report
from support.domain.given import NEW, UID, at

NETWORK = {"name": "bank", "namespace": "prod", "uid": UID}
REPORT = ShareReport(NEW, "a" * 64, 1, 2, at(5))


def stored() -> dict[str, Any]:
    """Return the Event as the API server stores it, with the server's own creation time."""
    manifest = event(NETWORK, REPORT, "alice")
    manifest["metadata"]["creationTimestamp"] = "2026-01-01T00:00:07Z"
    return manifest


def test_share_report_is_read_with_the_api_server_timestamp() -> None:
    assert share_report(stored(), UID) == ShareReport(NEW, "a" * 64, 1, 2, at(7))


def test_event_note_shows_the_member_and_the_share_counts(wording) -> None:
    manifest = event(NETWORK, REPORT, "alice")
    assert all(fact in manifest["note"] for fact in ("1", "2", "alice"))
    assert manifest["note"] == wording
    assert manifest["reason"] == "RecoveryShareSubmitted"


@pytest.mark.parametrize(
    "change",
    [
        {"reason": "Something"},
        {"regarding": {"uid": "another network of this name"}},
        {"metadata": {"annotations": {"ccf.dev/service": NEW}, "creationTimestamp": "2026-01-01T00:00:07Z"}},
        {"metadata": {"annotations": None, "creationTimestamp": "2026-01-01T00:00:07Z"}},
    ],
)
def test_unrelated_or_incomplete_event_is_not_a_share_report(change: dict[str, Any]) -> None:
    assert share_report({**stored(), **change}, UID) is None


@pytest.mark.parametrize(
    ("name", "written"),
    [
        *(("shares-submitted", number) for number in ("", "one", "1.5", "-1", "255", "9" * 30)),
        ("shares-threshold", "255"),
        ("member", "alice"),
        ("member", "\x1b[2K"),
    ],
)
def test_share_report_with_an_invalid_value_is_ignored(name: str, written: str) -> None:
    raw = copy.deepcopy(stored())
    raw["metadata"]["annotations"][f"ccf.dev/{name}"] = written
    assert share_report(raw, UID) is None
