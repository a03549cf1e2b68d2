"""Nodes that hang, are slow, send invalid data or change identity must neither block nor trigger a recovery."""

import pytest

from ccf_operator.model import labels
from integration.steady_state import until_network_idle
from integration.world import impostors
from integration.world.api import Raw
from integration.world.network_watch import NetworkWatch
from integration.world.world import World
from simulator.faults import Faults


@pytest.mark.extended
async def test_slow_survivor_does_not_block_the_recovery(world: World) -> None:
    """The operator times out before the node's last response, and uses the responses that it has received."""
    await world.operator()
    await world.open()
    await world.write()
    lost = world.majority()
    [survivor] = [one["name"] for one in world.watch.nodes() if one["name"] not in lost]
    [volume] = [one["volume"] for one in world.watch.nodes(name=survivor)]

    async with impostors.slow(world.node(survivor), 0.3) as questioners:
        await questioners.get()
        await questioners.get()
        world.kubelet.kill(*lost)
        await world.recovered()

    await world.assert_no_data_loss()
    [attempt] = world.watch.status["history"]
    assert attempt["candidates"][volume].startswith(("Recovered", "Surpassed"))


@pytest.mark.quick
async def test_hung_majority_does_not_trigger_a_recovery(world: World) -> None:
    """An unresponsive majority is only Suspected. The operator takes no action, and the first response clears it."""
    await world.operator()
    await world.open()
    await world.write()
    uids = {name: pod["metadata"]["uid"] for name, pod in world.watch.pods.items()}
    names = [one["name"] for one in world.watch.nodes()]

    async with impostors.hung(*[world.node(name) for name in names[:2]]):
        await world.watch.until("a suspicion", lambda s: _verdict(s) == "Suspected")
        before = len(world.watch.versions)
        assert world.watch.attempt == {}
    for name in names[:2]:
        world.node(name).open_interface(impostors.OPERATOR)
    await world.watch.until("that all is well", lambda s: _verdict(s) == "Healthy")
    await world.running()

    assert len(world.watch.versions) > before
    assert {name: pod["metadata"]["uid"] for name, pod in world.watch.pods.items()} == uids
    assert world.watch.status.get("history", []) == []
    await world.assert_no_data_loss()


async def test_hung_backup_of_an_idle_network_loses_its_traffic_until_it_responds(
    world: World, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The poll outlasts the primary's wait even on a slow computer, so the node still counts as serving."""
    monkeypatch.setattr("ccf_operator.controller.observe.node_poller.NODE_POLL_TIMEOUT", 20.0)
    operator = await world.operator()
    await world.open()
    await until_network_idle(operator)
    names = {one["name"] for one in world.watch.nodes()}
    backup = next(name for name in names if not world.leads(name))
    node = world.node(backup)

    with monkeypatch.context() as hang:
        hang.setattr(node.links, "send", lambda _to, _payload: None)
        async with impostors.hung(node):
            await world.watch.until("that the Services drop it", lambda s: _selected(s) == (names - {backup},) * 2)
            assert world.watch.nodes(name=backup, serving=True, stop=None)
    node.open_interface(impostors.OPERATOR)
    await world.watch.until("that the Services select it again", lambda s: _selected(s) == (names, names))


def _selected(watch: NetworkWatch) -> tuple[set[str], ...]:
    """Return the pods of the client Service and of the governance Service."""
    return tuple(
        {name for name, pod in watch.pods.items() if label in pod["metadata"]["labels"]}
        for label in (labels.TRAFFIC, labels.GOVERNANCE)
    )


@pytest.mark.quick
async def test_responses_from_another_node_at_a_survivors_address_are_not_trusted(world: World) -> None:
    await world.operator()
    await world.open()
    await world.write()
    lost = world.majority()
    [survivor] = [one["name"] for one in world.watch.nodes() if one["name"] not in lost]

    async with impostors.usurped(world.node(survivor), by=world.node(lost[0])):
        await world.trigger_reconcile()
        await world.watch.until(
            "a note, and that it does not serve",
            lambda s: (
                any(one.get("note") for one in s.nodes(name=survivor, silence=None))
                and not s.nodes(name=survivor, serving=True)
            ),
        )
        world.kubelet.kill(*lost)
        await world.recovered()

    await world.assert_no_data_loss()


@pytest.mark.extended
async def test_stuck_candidate_times_out_without_affecting_the_other_candidates(world: World) -> None:
    """The operator waits this long only when an administrator decides, and so needs all the results."""
    await world.operator()
    await world.open(recovery={"mode": "Manual"})
    await world.write()
    volume = world.watch.nodes(serving=True)[0]["volume"]

    def endless(pod: Raw) -> Faults:
        candidate = pod["metadata"]["labels"][labels.ROLE] == labels.Role.CANDIDATE.value
        mine = pod["metadata"]["labels"][labels.VOLUME] == volume
        return Faults(replay_delay=3600.0 if candidate and mine else 0.0)

    world.kubelet.faults_of = endless
    world.kubelet.kill(*[one["name"] for one in world.watch.nodes(serving=True)])
    name = await world.watch.until("the candidate to run", lambda s: _runs(s, _candidate(s, volume).get("node")))
    async with impostors.dripping(world.node(name)):
        await world.watch.until("the others have recovered", lambda s: _results(s).count("Recovered") == 2)
        await _set_deadline(world, "5s")
        await world.watch.until("that it is over", lambda s: _candidate(s, volume).get("result") == "TimedOut")
        # One patch, because the deadline also limits the wait for the joiners that the automatic choice starts.
        await world.api.patch(world.path, {"spec": {"recovery": {"mode": "Automatic", "candidateDeadline": "10m"}}})
        await world.recovered()

    await world.assert_no_data_loss()
    [attempt] = world.watch.status["history"]
    assert sorted(result.split()[0].strip(":") for result in attempt["candidates"].values()) == [
        "Recovered",
        "Recovered",
        "TimedOut",
    ]


def _verdict(watch: NetworkWatch) -> str:
    return str((watch.status.get("quorum") or {}).get("verdict"))


def _runs(watch: NetworkWatch, pod: str | None) -> str | None:
    """Return the pod's name if it is running, and otherwise None."""
    status = (watch.pods.get(pod, {}).get("status") or {}) if pod is not None else {}
    return pod if status.get("phase") == "Running" else None


def _candidate(watch: NetworkWatch, volume: str) -> Raw:
    return next((one for one in watch.attempt.get("candidates") or [] if one["volume"] == volume), {})


def _results(watch: NetworkWatch) -> list[str]:
    return [one.get("result", "") for one in watch.attempt.get("candidates") or []]


async def _set_deadline(world: World, deadline: str) -> None:
    await world.api.patch(world.path, {"spec": {"recovery": {"candidateDeadline": deadline}}})
