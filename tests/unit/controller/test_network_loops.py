"""Tests which events start a network's loop and which events wake it."""

import asyncio
import contextvars
import weakref
from typing import Any

import pytest

from ccf_operator.controller.networks.network_loops import NetworkLoops
from ccf_operator.controller.networks.reconcile_queue import Urgency
from unit.controller.built_loops import Built


def network(uid: str = "1", **metadata: Any) -> dict[str, Any]:
    return {"metadata": {"namespace": "money", "name": "bank", "uid": uid, "generation": 1, **metadata}}


async def test_repeated_events_start_only_one_loop_for_each_network() -> None:
    built = Built()
    watchers = NetworkLoops(built)

    for _ in range(3):
        watchers.on_network(network())
    watchers.on_network({"metadata": {**network()["metadata"], "name": "vault", "uid": "2"}})

    assert [loop.reconciler.name for loop in built.loops] == ["bank", "vault"]
    assert len(watchers) == 2
    await watchers.close()


async def test_loop_does_not_retain_the_context_of_the_handler_that_started_it() -> None:
    watchers, handler, event = NetworkLoops(Built()), contextvars.Context(), asyncio.Event()
    handler.run(contextvars.ContextVar[object]("cause").set, event)
    handler.run(watchers.on_network, network())
    kept = weakref.ref(event)
    del handler, event

    assert kept() is None
    await watchers.close()


async def test_spec_and_metadata_changes_wake_the_loop_but_status_changes_do_not() -> None:
    built = Built()
    watchers = NetworkLoops(built)
    watchers.on_network(network())
    [loop] = built.loops

    watchers.on_network({**network(resourceVersion="9"), "status": {"phase": "Running"}})
    assert not loop.wake.is_set()

    for change in (
        {"generation": 2},
        {"deletionTimestamp": "2026-01-01T00:00:00Z"},
        {"annotations": {"ccf.dev/approve": "1"}},
        {"finalizers": ["other"]},
    ):
        loop.wake.clear()
        watchers.on_network(network(**change))
        assert loop.wake.is_set(), change
    await watchers.close()


async def test_a_pod_wakes_its_own_network_only() -> None:
    built = Built()
    watchers = NetworkLoops(built)
    watchers.on_network(network())
    watchers.on_network({"metadata": {**network()["metadata"], "name": "vault", "uid": "2"}})

    watchers.wake("money", "vault")
    watchers.wake("elsewhere", "bank")

    assert [loop.wake.is_set() for loop in built.loops] == [False, True]
    await watchers.close()


async def test_recreated_network_gets_a_new_loop() -> None:
    built = Built()
    watchers = NetworkLoops(built)

    watchers.on_network(network(uid="1"))
    watchers.on_network(network(uid="2"))

    assert [loop.reconciler.uid for loop in built.loops] == ["1", "2"]
    await watchers.close()


async def test_loop_survives_failures_and_stops_on_close() -> None:
    watchers = NetworkLoops(Built())
    watchers.on_network(network())
    for _ in range(10):
        await asyncio.sleep(0)
    assert len(watchers) == 1

    await watchers.close()

    assert len(watchers) == 0
    watchers.on_network(network())
    assert len(watchers) == 0


@pytest.mark.parametrize("pod_first", [True, False])
@pytest.mark.parametrize(
    ("phase", "ready", "waits"), [("Running", "True", True), ("Running", "False", False), ("Recovering", "True", False)]
)
async def test_only_healthy_networks_have_routine_urgency_at_startup(
    phase: str, ready: str, waits: bool, pod_first: bool
) -> None:
    watchers = NetworkLoops(built := Built())
    metadata = {"namespace": "money", "name": "bank-0", "uid": "0", "labels": {"ccf.dev/network": "bank"}}
    lists = [
        (watchers.on_pod, {"metadata": metadata, "status": {"conditions": [{"type": "Ready", "status": ready}]}}),
        (watchers.on_network, {**network(), "status": {"phase": phase, "service": {"openedAt": "2026-01-01"}}}),
    ]
    for see, raw in lists if pod_first else reversed(lists):
        see(raw)
    [loop] = built.loops
    assert loop.urgency() is (Urgency.ROUTINE if waits else Urgency.UNHEALTHY)
    await watchers.close()


async def test_suspected_edited_and_unhealthy_networks_have_separate_urgencies() -> None:
    """The operator notices an unresponsive node immediately.

    Its pod's status changes later: after 40 s if the Kubernetes node is lost.
    """
    watchers = NetworkLoops(built := Built())
    running = {"phase": "Running", "service": {"openedAt": "2026-01-01"}}
    for name in ("bank", "vault"):
        watchers.on_network({**network(uid=name, name=name), "status": running})

    for loop in built.loops:
        loop.wake.set_suspected()
    watchers.wake("money", "vault")

    assert [(loop.wake.is_set(), loop.urgency()) for loop in built.loops] == [
        (True, Urgency.SUSPECTED),
        (True, Urgency.CHANGED),
    ]
    metadata = {"namespace": "money", "name": "bank-0", "uid": "0", "labels": {"ccf.dev/network": "bank"}}
    watchers.on_pod({"metadata": metadata, "status": {}})
    assert built.loops[0].urgency() is Urgency.UNHEALTHY
    await watchers.close()
