"""Tests when a joiner is trusted, stays pending or exits (CCF facts §7.1)."""

import time

import pytest

from ccf_operator.ccf.governance.actions import certificate_time, remove_node, transition_node_to_trusted
from contract.sandbox import RunningNode, Sandbox, until
from simulator.exits import INTERNAL_ERROR

pytestmark = pytest.mark.extended


async def _opened(sandbox: Sandbox) -> RunningNode:
    node = await sandbox.start()
    await sandbox.activate(node)
    await sandbox.open(node)
    return node


async def _pending(joiner: RunningNode, service: RunningNode) -> bool:
    rows = (await service.get("/node/network/nodes?status=Pending"))["nodes"]
    return joiner.node.node_id in [one["node_id"] for one in rows]


async def test_joiner_of_an_opening_service_is_trusted_immediately(sandbox: Sandbox) -> None:
    first = await sandbox.start()
    await sandbox.serving(first)
    joiner = await sandbox.join("n1", first)
    await sandbox.serving(joiner)
    row = await joiner.get("/node/network/nodes/self")
    assert row["status"] == "Trusted"
    assert await joiner.state() == "PartOfNetwork"


async def test_a_joiner_of_an_open_service_waits_for_the_members(sandbox: Sandbox) -> None:
    first = await _opened(sandbox)
    joiner = await sandbox.join("n1", first)
    await until(lambda: _pending(joiner, first))
    assert await joiner.state() is None
    await sandbox.propose(first, transition_node_to_trusted(joiner.node.node_id, certificate_time(time.time())))
    await sandbox.serving(joiner)
    assert len((await first.get("/node/consensus"))["details"]["configs"][0]["nodes"]) == 2


async def test_joiner_exits_if_its_address_is_already_registered(sandbox: Sandbox) -> None:
    first = await _opened(sandbox)
    ghost = await sandbox.join("ghost", first)
    await until(lambda: _pending(ghost, first))
    ghost.node.kill()
    again = await sandbox.join("n1", first, host=ghost.host)
    ended = await again.ended()
    assert ended.code == INTERNAL_ERROR
    assert "NodeAlreadyExists" in ended.reason


async def test_address_of_a_removed_pending_node_can_be_reused(sandbox: Sandbox) -> None:
    first = await _opened(sandbox)
    ghost = await sandbox.join("ghost", first)
    await until(lambda: _pending(ghost, first))
    ghost.node.kill()
    await sandbox.propose(first, remove_node(ghost.node.node_id))
    again = await sandbox.join("n1", first, host=ghost.host)
    await until(lambda: _pending(again, first))


async def test_a_joiner_with_another_services_certificate_exits(sandbox: Sandbox) -> None:
    first, other = await sandbox.start("n0"), await sandbox.start("other")
    await sandbox.serving(first)
    joiner = await sandbox.join("n1", first, trusting=other)
    assert (await joiner.ended()).code == INTERNAL_ERROR


async def test_joiner_exits_if_its_target_is_a_node_endorsed_interface(sandbox: Sandbox) -> None:
    first = await sandbox.start()
    await sandbox.serving(first)
    joiner = await sandbox.join("n1", first, interface="operator")
    assert (await joiner.ended()).code == INTERNAL_ERROR


async def test_a_joiner_waits_for_a_target_that_does_not_serve_yet(sandbox: Sandbox) -> None:
    first = await sandbox.start()
    with first.without_signatures():  # its certificate is not committed
        joiner = await sandbox.join("n1", first)
        assert await joiner.state() is None
    await sandbox.serving(joiner)


async def test_node_can_join_through_a_backup(sandbox: Sandbox) -> None:
    first = await sandbox.start()
    await sandbox.serving(first)
    backup = await sandbox.join("n1", first)
    await sandbox.serving(backup)
    third = await sandbox.join("n2", backup)
    await sandbox.serving(third)
    assert len((await first.get("/node/consensus"))["details"]["acks"]) == 2


async def test_joiner_with_unauthorized_host_data_exits(sandbox: Sandbox, monkeypatch: pytest.MonkeyPatch) -> None:
    from simulator import quote

    first = await sandbox.start()
    await sandbox.serving(first)
    monkeypatch.setenv("CCF_SIM_HOST_DATA", "ab" * 32)
    quote.host_data.cache_clear()
    try:
        joiner = await sandbox.join("n1", first)
        ended = await joiner.ended()
    finally:
        monkeypatch.undo()
        quote.host_data.cache_clear()
    assert ended.code == INTERNAL_ERROR
    assert "Quote host data is not authorised" in ended.reason
