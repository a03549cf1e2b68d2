"""Which events start a loop and which wake one."""

from __future__ import annotations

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


async def test_one_loop_for_each_object_however_often_it_is_seen() -> None:
    built = Built()
    watchers = NetworkLoops(built)

    for _ in range(3):
        watchers.on_network(network())
    watchers.on_network({"metadata": {**network()["metadata"], "name": "vault", "uid": "2"}})

    assert [loop.reconciler.name for loop in built.loops] == ["bank", "vault"]
    assert len(watchers) == 2
    await watchers.close()


async def test_a_loop_does_not_keep_what_the_handler_that_started_it_had() -> None:
    watchers, handler, event = NetworkLoops(Built()), contextvars.Context(), asyncio.Event()
    handler.run(contextvars.ContextVar[object]("cause").set, event)
    handler.run(watchers.on_network, network())
    kept = weakref.ref(event)
    del handler, event

    assert kept() is None
    await watchers.close()


async def test_our_own_status_wakes_nobody_and_the_users_changes_do() -> None:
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


async def test_an_object_made_anew_under_the_same_name_has_a_loop_of_its_own() -> None:
    built = Built()
    watchers = NetworkLoops(built)

    watchers.on_network(network(uid="1"))
    watchers.on_network(network(uid="2"))

    assert [loop.reconciler.uid for loop in built.loops] == ["1", "2"]
    await watchers.close()


async def test_no_failure_ends_a_loop_and_closing_does() -> None:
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
async def test_which_networks_wait_for_their_turn_when_an_operator_starts(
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


async def test_a_network_whose_nodes_fail_takes_no_turn_from_one_that_was_edited_or_is_lost() -> None:
    """Nodes are missed at once, their pods only when a kubelet says so: after 40 s, if their machine is lost."""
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
