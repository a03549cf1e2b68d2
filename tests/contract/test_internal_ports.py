"""What the rendered interfaces refuse. The `nodes` are real if CCF_EXECUTABLE is set."""

import json
from collections.abc import AsyncIterator
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest

from ccf_operator.api.node_status import Command
from ccf_operator.ccf.versions.version import CCFVersion
from ccf_operator.domain.nodes.new_records import new_node
from ccf_operator.render.ccf_config import config_json
from contract.real_nodes import EXECUTABLE, RealSandbox
from contract.sandbox import RunningNode, Sandbox, until
from contract.services import newest_snapshot, open_service, snapshots_of
from simulator.versions import Build
from support.domain import given
from support.specs.orders import order_of

ROW = f"/node/network/nodes/{'0' * 64}"


@pytest.fixture
async def nodes(tmp_path: Path) -> AsyncIterator[Sandbox]:
    sandbox = (RealSandbox if EXECUTABLE else Sandbox)(tmp_path)
    yield sandbox
    await sandbox.close()


def rendered_network(sandbox: Sandbox, *, has_join_port: bool) -> dict[str, Any]:
    order, host = order_of(Command.JOIN), sandbox.new_host()
    if not has_join_port:
        order.record.join_port = None
    interfaces = json.loads(config_json(order))["network"]["rpc_interfaces"]
    for interface in interfaces.values():
        interface["bind_address"] = interface["published_address"] = interface["bind_address"].replace("0.0.0.0", host)
        interface.pop("enabled_operator_features", None)  # They depend on the version of CCF.
    return {"rpc_interfaces": interfaces}


async def joined(sandbox: Sandbox, name: str, target: RunningNode, interface: str) -> RunningNode:
    node = await sandbox.join(name, target, interface=interface, network=rendered_network(sandbox, has_join_port=True))

    async def is_member() -> bool:
        return await node.state() == "PartOfNetwork"

    await until(is_member)
    await sandbox.serving(node)
    return node


async def test_nodes_join_only_on_the_join_port_and_are_removed_only_on_the_operator_port(nodes: Sandbox) -> None:
    primary = await nodes.start(network=rendered_network(nodes, has_join_port=True))
    await nodes.serving(primary)
    backup = await joined(nodes, "n1", primary, "join")
    await joined(nodes, "redirected", backup, "join")

    for node in (primary, backup):
        assert (await node.ask("/node/join", interface="operator", method="POST", json={})).status_code == 503
        assert (await node.ask(ROW, interface="join", method="DELETE")).status_code == 503
        assert (await node.ask(ROW, interface="operator", method="DELETE")).status_code == 404


async def test_node_without_a_join_port_is_joined_on_its_client_port(nodes: Sandbox) -> None:
    primary = await nodes.start(network=rendered_network(nodes, has_join_port=False))
    await nodes.serving(primary)
    backup = await joined(nodes, "n1", primary, "client")
    await joined(nodes, "redirected", backup, "client")

    assert [row["status"] for row in (await primary.get("/node/network/nodes"))["nodes"]] == ["Trusted"] * 3


async def test_new_node_of_6_0_16_serves_snapshots_to_joiners_but_not_to_clients(sandbox: Sandbox) -> None:
    sandbox.build, host = Build.of("6.0.16"), sandbox.new_host()
    order = order_of(Command.START, ccfVersion="6.0.16", extraInterfaces=[{"name": "primary", "port": 9000}])
    order = replace(order, ccf_version=CCFVersion.parse("6.0.16"))
    planned = new_node(given.context(given.status()), given.volume("v"), Command.START, order.spec)
    order.record.closed_endpoints = planned.closed_endpoints
    interfaces = json.loads(config_json(order))["network"]["rpc_interfaces"]
    for interface in interfaces.values():
        interface["bind_address"] = interface["published_address"] = interface["bind_address"].replace("0.0.0.0", host)
    node = await open_service(sandbox, 60, host=host, network={"rpc_interfaces": interfaces})
    await newest_snapshot(node, after=50)

    for path in "/node/snapshot", f"/node/snapshot/{snapshots_of(node)[-1][1].name}":
        for method in "GET", "HEAD":
            answers = {name: await node.ask(path, interface=name, method=method) for name in interfaces}
            refusing = {name for name, answer in answers.items() if answer.status_code == 503}
            assert refusing == {"client", "primary"}
            assert not answers["join"].is_error
