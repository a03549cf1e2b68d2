from __future__ import annotations

from e2e.bench import timeline
from e2e.bench.recorder import WatchEvent


def pod(at, *, gone=False, **status):
    return WatchEvent(at, "pods", gone, {"metadata": {"name": "bank-3", "labels": {}}, "status": status})


def test_changes_and_audit_entries_are_listed_in_order_from_the_kill(wording):
    running = [{"name": "stage", "state": {"running": {}}}]
    events = [
        pod(9),
        pod(11, initContainerStatuses=running),
        pod(12, initContainerStatuses=running),
        WatchEvent(13, "ccfnetworks", False, {"metadata": {"name": "bank"}, "status": {"phase": "Recovering"}}),
        pod(15, gone=True),
    ]
    audit = [{"time": "1970-01-01T00:01:54.500+00:00", "event": "Sent", "message": "ballot"}]
    entries = [*timeline.changes(events), *timeline.audited("alice", audit, 100)]
    assert [at for at, _ in entries] == [9, 11, 13, 15, 14.5]
    assert timeline.text(entries, 10) == wording
