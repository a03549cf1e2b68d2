import time

import pytest

from ccf_operator.controller.networks.wake_event import WakeEvent


def test_wait_time_is_measured_from_the_first_of_several_wakeups(monkeypatch: pytest.MonkeyPatch) -> None:
    now = 100.0
    monkeypatch.setattr(time, "monotonic", lambda: now)
    event = WakeEvent()
    assert event.take() is None
    event.set()
    now = 103.0
    event.set()
    now = 104.0
    assert event.take() == 4.0
    assert not event.is_set()
