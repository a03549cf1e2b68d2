"""Tests recoveries while the API server fails in various ways."""

import asyncio
import functools
import itertools

import pytest

from ccf_operator.kube.gateway import Gateway
from ccf_operator.model import labels
from integration.world.api import Api, ApiError
from integration.world.audit import reused_pod_names
from integration.world.network_watch import PATIENCE
from integration.world.operators import RunningOperator
from integration.world.proxy import Call, Refused, Severed
from integration.world.world import MILESTONES, World


@pytest.mark.extended
async def test_recovery_succeeds_despite_frequent_status_write_conflicts(world: World) -> None:
    """Two of every three status writes conflict with another client's write to the same object."""
    numbers = itertools.count()

    async def write_first(call: Call) -> None:
        if not _writes_status(call) or (number := next(numbers)) % 3 == 2:
            return
        if number % 2:
            await world.api.patch(world.path, {"metadata": {"annotations": {"by": f"another-{number}"}}})
        else:
            await world.api.patch(f"{world.path}/status", {"status": {"message": f"by another {number}"}})

    operator = await world.operator(before=write_first)
    await world.open()
    await world.write()
    world.kubelet.kill(*world.majority())
    await world.recovered()

    await world.assert_no_data_loss()
    assert sum(call.status == 409 for call in operator.proxy.calls if _writes_status(call)) > 10
    assert _writes_after_conflict(operator) == []
    assert reused_pod_names(world.watch) == []


@pytest.mark.extended
async def test_recovery_succeeds_while_another_client_continuously_annotates_the_network(world: World) -> None:
    async def annotate() -> None:
        for number in itertools.count():
            await world.api.patch(world.path, {"metadata": {"annotations": {"by": f"another-{number}"}}})
            await asyncio.sleep(0.005)

    operator = await world.operator()
    await world.open()
    await world.write()
    annotating = asyncio.create_task(annotate())
    try:
        world.kubelet.kill(*world.majority())
        await world.recovered()
    finally:
        annotating.cancel()

    await world.assert_no_data_loss()
    assert any(call.status == 409 for call in operator.proxy.calls if _writes_status(call))


@pytest.mark.extended
async def test_quorum_loss_is_detected_and_recovered_without_watches(world: World) -> None:
    """The lists that restart a watch also fail, so only the periodic reconciles remain."""
    broken = False

    async def refuse_watches(call: Call) -> None:
        if broken and (call.watches or _begins_a_watch(call)):
            raise Severed

    operator = await world.operator(before=refuse_watches)
    await world.open()
    await world.write()

    await operator.until_idle()
    broken = True
    assert operator.proxy.break_watches() >= 4
    world.kubelet.kill(*world.majority())
    await world.recovered()

    await world.assert_no_data_loss()


async def test_watches_reconnect_after_repeated_disconnections(world: World) -> None:
    operator = await world.operator()
    await world.open()

    for _ in range(3):
        opened = _watches_opened(operator)
        again = opened + operator.proxy.break_watches()
        assert again >= opened + 4
        await operator.proxy.until(lambda _, wanted=again: _watches_opened(operator) >= wanted)  # type: ignore[misc]
    await world.api.patch(world.path, {"spec": {"nodes": 4}})

    await world.watch.until("another joiner", lambda s: len(s.nodes()) == 4)


@pytest.mark.extended
async def test_recovery_attempt_continues_after_an_api_server_restart(world: World) -> None:
    operator = await world.operator()
    await world.open()
    await world.write()
    old = await _version(world.api, world)

    world.kubelet.kill(*world.majority())
    await world.watch.until("an attempt", lambda s: s.attempt)
    await asyncio.to_thread(world.control_plane.api_server.kill)
    world.control_plane.api_server.start()
    await asyncio.to_thread(world.control_plane.wait_ready)
    await world.recovered()

    await world.assert_no_data_loss()
    assert [past["number"] for past in world.watch.status["history"]] == [1]
    assert reused_pod_names(world.watch) == []
    with pytest.raises(ApiError, match="410"):
        await _watch_from(world, old)
    assert any(call.expired for call in operator.proxy.calls if call.watches), "the operator met no 410"


@pytest.mark.extended
async def test_recovery_attempt_continues_after_etcd_hangs(world: World, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(Gateway, "connect", functools.partial(Gateway.connect, call_timeout=2.0, write_timeout=2.0))
    operator = await world.operator()
    await world.open()
    await world.write()

    world.kubelet.kill(*world.majority())
    await world.watch.until("an attempt", lambda s: s.attempt)
    world.control_plane.etcd.freeze()
    try:
        await operator.proxy.abandoned()
    finally:
        world.control_plane.etcd.thaw()
    await world.recovered()

    await world.assert_no_data_loss()
    assert [past["number"] for past in world.watch.status["history"]] == [1]


@pytest.mark.quick
async def test_writes_take_effect_once_despite_refusals_and_lost_responses(world: World) -> None:
    """The first write of each kind fails: it is refused, or it takes effect and its response is lost."""
    refused: set[str] = set()
    lost: set[str] = set()

    async def refuse(call: Call) -> None:
        if call.writes and (what := world.kind_of(call)) not in refused | lost and len(refused) <= len(lost):
            refused.add(what)
            raise Refused((429, 500, 503)[len(refused) % 3])

    async def lose(call: Call) -> None:
        if call.writes and call.status < 300 and (what := world.kind_of(call)) not in refused | lost:
            lost.add(what)
            raise Severed

    await world.operator(before=refuse, after=lose)
    await world.open()
    await world.write()
    world.kubelet.kill(*world.majority())
    await world.recovered()

    await world.assert_no_data_loss()
    await world.until_events_published()
    assert await world.milestones() == MILESTONES
    assert len(refused) > 8
    assert len(lost) > 8
    assert reused_pod_names(world.watch) == []


def _writes_status(call: Call) -> bool:
    return call.method == "PUT" and call.path.endswith("/status")


def _begins_a_watch(call: Call) -> bool:
    """Return whether a request lists all networks or all managed objects. A reconcile lists only one network's."""
    of_all = call.query.get("labelSelector") == labels.to_selector({labels.MANAGED_BY: labels.FIELD_MANAGER})
    return call.method == "GET" and (of_all or call.path.endswith("/ccfnetworks"))


def _watches_opened(operator: RunningOperator) -> int:
    return sum(call.watches and call.status == 200 for call in operator.proxy.calls)


def _writes_after_conflict(operator: RunningOperator) -> list[str]:
    """Return the writes, except status writes, that followed a status conflict without a new observation."""
    wrong, lost = [], False
    for call in operator.proxy.calls:
        if call.method == "GET" and call.path.endswith("/pods") and not call.watches:
            lost = False
        elif call.writes and lost and not _writes_status(call):
            wrong.append(str(call))
        if _writes_status(call):
            lost = call.status == 409
    return wrong


async def _version(api: Api, world: World) -> str:
    return str((await api.get(world.path))["metadata"]["resourceVersion"])


async def _watch_from(world: World, version: str) -> None:
    collection = world.path.rpartition("/")[0]
    async with asyncio.timeout(PATIENCE):
        async for _ in world.api.changes(collection, version):
            pass
