"""A first node closes connections to its join port until its certificate is committed. That shows no policy."""

import asyncio

import pytest

from ccf_operator.controller.observe.join_port_prober import JoinPortProber
from ccf_operator.controller.observe.node_poller import Target
from ccf_operator.domain.observation import JoinPort
from ccf_operator.model.names import JOIN_PORT, OPERATOR_PORT
from contract.sandbox import Sandbox


async def probe_once(target):
    prober, others = JoinPortProber(lambda: None), asyncio.all_tasks()
    prober.latest({"node": target}, is_opening=False, was_closed=False)
    await asyncio.gather(*asyncio.all_tasks() - others)
    return prober.latest({"node": target}, is_opening=False, was_closed=False).get("node")


@pytest.mark.parametrize(("delay", "result"), [(300, None), (0.1, JoinPort.OPEN)], ids=["no commit", "committed"])
async def test_unfiltered_join_port_is_never_reported_as_closed(tmp_path, delay, result):
    sandbox = Sandbox(tmp_path, signature_delay=delay, election_timeout=600)
    host = sandbox.new_host()
    interfaces = {
        "primary": {"bind_address": f"{host}:{JOIN_PORT}"},
        "operator": {"bind_address": f"{host}:{OPERATOR_PORT}", "endorsement": {"authority": "Node"}},
    }
    try:
        node = await sandbox.start(host=host, network={"rpc_interfaces": interfaces})
        if result is not None:
            await sandbox.serving(node)
        assert (await node.get("/node/network"))["primary_id"] == node.node.node_id  # The operator now sets joinedAt.
        assert await probe_once(Target(host, node.node.node_id)) is result
    finally:
        await sandbox.close()
