import json
from datetime import UTC, datetime, timedelta

import pytest

from e2e.demo.agent_watch import AgentWatch
from e2e.demo.status_watch import NeedsAdministrator
from e2e.harness.kubectl import KubectlFailed
from tooling.demo.screens import Page, plain


def after(seconds):
    return datetime(2030, 1, 1, 12, tzinfo=UTC) + timedelta(seconds=seconds)


def entry(at, event, **fields):
    return json.dumps({"time": after(at).isoformat(timespec="milliseconds"), "event": event, **fields}) + "\n"


def decision(at, verdict, **results):
    findings = [
        {"check": check, "result": result, "message": f"Evidence of {check}."}
        for check, result in ({"Lineage": "Passed", "OldServiceDown": "Passed"} | results).items()
    ]
    return entry(at, "Decision", verdict=verdict, findings=findings)


def sent(at, message, **fields):
    return entry(at, "Signing", message=message) + entry(at, "Sent", message=message, **fields)


RECOVERY = {
    "alice": entry(0, "Started")
    + decision(1, "Witnessing")
    + decision(2, "WaitingForOldService", OldServiceDown="Unknown")
    + decision(3, "Acting")
    + sent(4, "proposal", proposalState="Open")
    + decision(5, "Acting")
    + sent(6, "ballot", proposalState="Open")
    + sent(9, "recovery_share")
    + sent(10, "recovery_share"),
    "bob": decision(3.5, "WaitingForMembers")
    + entry(7, "Failed", message="ballot", error="No response")
    + sent(8, "ballot", proposalState="Accepted")
    + sent(11, "recovery_share")
    + entry(13, "Failed", message="recovery_share", error="Status 403: ServiceNotWaitingForRecoveryShares"),
    "carol": entry(8.5, "Failed", message="ballot", error="400 ProposalNotOpen: It is Accepted")
    + decision(12, "Witnessing"),
}


def lines(page):
    """Return the lines without the elapsed time."""
    return [line[9:] for line in page.getvalue().splitlines()]


def test_milestones_count_each_members_share_once() -> None:
    watch = AgentWatch(lambda: RECOVERY, plain(Page()))
    watch.poll()
    assert watch.milestones(threshold=2) == {"accepted": after(8), "shares": after(11)}
    assert watch.milestones(threshold=3) == {"accepted": after(8)}


def test_an_incomplete_line_or_a_failed_read_loses_no_entry() -> None:
    log, page = sent(1, "ballot"), Page()
    reads = [log[:-10], None, log]

    def read():
        if (text := reads.pop(0)) is None:
            raise KubectlFailed("container not found")
        return {"alice": text}

    watch, counts = AgentWatch(read, plain(page)), []
    while reads:
        watch.poll()
        counts.append(len(lines(page)))
    assert counts == [0, 0, 1]


def test_a_lasting_refusal_stops_the_demo_and_names_the_check() -> None:
    page, log = Page(), decision(1, "Refused", NoRollback="Failed")
    with pytest.raises(NeedsAdministrator, match="bob"):
        AgentWatch(lambda: {"bob": log}, plain(page), refused_for=0).poll()
    assert "NoRollback" in page.getvalue()
    assert "Lineage" not in page.getvalue()


def test_the_demo_continues_after_a_refusal_ends() -> None:
    page, log = Page(), decision(1, "Refused", OldServiceDown="Failed") + decision(2, "Acting")
    AgentWatch(lambda: {"bob": log}, plain(page), refused_for=0).poll()
    assert "Lineage" in page.getvalue()
