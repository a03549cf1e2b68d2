from typing import Any

import pytest

from ccf_operator.controller.networks.dropped_status_fields import (
    INTENTIONAL_AFTER,
    StatusNotPersisted,
    StatusPersistence,
    lacks_only,
)

COMPLETE: dict[str, Any] = {"nodes": [{"name": "a", "ip": "1"}, {"name": "b", "ip": "2"}], "phase": "Running"}
PRUNED: dict[str, Any] = {"nodes": [{"name": "a"}, {"name": "b"}], "phase": "Running"}


class Clock:
    now = 0.0

    def __call__(self) -> float:
        return self.now


@pytest.mark.parametrize(
    ("less", "whole", "verdict"),
    [
        (PRUNED, COMPLETE, True),
        ({}, COMPLETE, True),
        (COMPLETE, COMPLETE, True),
        (COMPLETE, PRUNED, False),
        ({"nodes": []}, COMPLETE, False),
        ({"phase": "Blocked"}, COMPLETE, False),
        ({"observedGeneration": -1}, COMPLETE, False),
    ],
)
def test_dropped_fields_are_distinguished_from_other_status_changes(less: Any, whole: Any, verdict: bool) -> None:
    assert lacks_only(less, whole) is verdict


def test_status_that_loses_fields_at_the_same_resource_version_is_not_persisted() -> None:
    kept = StatusPersistence()
    kept.read("1", COMPLETE)
    with pytest.raises(StatusNotPersisted, match=r"\.status\.nodes\[\]\.ip"):
        kept.read("1", PRUNED)


def test_status_with_only_dropped_fields_is_accepted_after_a_delay() -> None:
    clock = Clock()
    kept = StatusPersistence(clock)
    kept.read("1", COMPLETE)
    for clock.now in (0.0, INTENTIONAL_AFTER - 0.1):
        with pytest.raises(StatusNotPersisted):
            kept.read("2", PRUNED)
    clock.now = INTENTIONAL_AFTER
    kept.read("2", PRUNED)


def test_status_with_other_changes_is_accepted_and_not_restored() -> None:
    kept = StatusPersistence()
    kept.read("1", COMPLETE)
    kept.read("2", {"nodes": [], "phase": "Running"})
    assert kept.to_restore({"nodes": [], "phase": "Running"}) is None


def test_write_that_loses_fields_raises_an_error_and_is_repeated() -> None:
    kept = StatusPersistence()
    kept.read("1", {"phase": "Creating"})
    with pytest.raises(StatusNotPersisted):
        kept.written("2", COMPLETE, PRUNED)
    assert kept.to_restore(PRUNED) == COMPLETE
    kept.written("3", COMPLETE, COMPLETE)
    assert kept.to_restore(PRUNED) is None


def test_dropped_empty_list_counts_as_a_lost_field() -> None:
    with pytest.raises(StatusNotPersisted):
        StatusPersistence().written("2", {"nodes": []}, {})


def test_fields_lost_while_writes_were_withheld_are_restored() -> None:
    kept = StatusPersistence()
    kept.read("1", COMPLETE)
    kept.withheld()
    kept.withheld()
    assert kept.to_restore(PRUNED) == COMPLETE


@pytest.mark.parametrize("found", [COMPLETE, {"nodes": [{"name": "c"}], "phase": "Running"}])
def test_complete_or_externally_changed_status_is_not_overwritten(found: Any) -> None:
    kept = StatusPersistence()
    kept.read("1", COMPLETE)
    kept.withheld()
    assert kept.to_restore(found) is None
