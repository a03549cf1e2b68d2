"""Tests the operator member against a service: signing without a primary, and reading the constitution."""

import base64
from pathlib import Path
from typing import Any

from ccf_operator.ccf.governance import reader
from ccf_operator.constitution.opening import POSSIBLE, Consortium
from ccf_operator.constitution.sandbox import evaluate, members_of
from ccf_operator.controller.operator_member import NotSigned, OperatorMember, Recipient
from ccf_operator.domain.effects import AcknowledgeState
from ccf_operator.model import names
from contract.real_nodes import EXECUTABLE, RealSandbox
from contract.sandbox import RunningNode, Sandbox, until
from support.consortium.members import generate_member, generate_operator_member

OPERATOR = generate_operator_member("operator")
DATA = {"tls.crt": OPERATOR.certificate_pem, "tls.key": OPERATOR.key_pem}


async def read(*_: str) -> dict[str, Any]:
    return {"data": {name: base64.b64encode(text.encode()).decode() for name, text in DATA.items()}}


async def confirm_current() -> None:
    """Confirm that the message is still current."""


async def signed(signing: OperatorMember, node: RunningNode) -> str:
    """Sign an acknowledgement. Return the result, or the reason that it was not signed."""
    recipient = Recipient(node.host, node.node.node_id, await node.service_certificate())
    message = AcknowledgeState(node.name, OPERATOR.member_id, "token")
    try:
        return await signing.sign(message, "ns", "secret", recipient, confirm_current)
    except NotSigned as error:
        return str(error)


def interfaces_with_operator_port(host: str) -> dict[str, Any]:
    node = {"endorsement": {"authority": "Node"}}
    return {
        "rpc_interfaces": {
            "primary": {"bind_address": f"{host}:8080"},
            "operator": {"bind_address": f"{host}:{names.OPERATOR_PORT}", **node},
        }
    }


async def test_missing_primary_is_not_recorded_as_a_refusal(tmp_path: Path) -> None:
    sandbox = Sandbox(tmp_path, members=[OPERATOR], threshold=0)
    hosts = [sandbox.new_host(), sandbox.new_host()]
    signing = OperatorMember(read)
    try:
        first = await sandbox.start("n0", host=hosts[0], network=interfaces_with_operator_port(hosts[0]))
        await sandbox.serving(first)
        backup = await sandbox.join("n1", first, host=hosts[1], network=interfaces_with_operator_port(hosts[1]))
        await sandbox.serving(backup)
        assert await signed(signing, backup) == "acknowledged"
        first.node.kill()

        async def alone() -> bool:
            return (await backup.get("/node/network"))["primary_id"] is None

        await until(alone)
        assert "503" in await signed(signing, backup)
        assert (await signing.see("ns", "secret")).refused == {}
    finally:
        await sandbox.close()


async def test_constitution_and_members_from_a_node_can_be_evaluated(tmp_path: Path) -> None:
    sandbox = (RealSandbox if EXECUTABLE else Sandbox)(tmp_path, members=[generate_member("alice")], threshold=1)
    host = sandbox.new_host()
    sandbox.new_host = lambda: host
    try:
        node = await sandbox.start("n0", network=interfaces_with_operator_port(host))
        await sandbox.serving(node)
        state = await reader.ask_governance(host, names.OPERATOR_PORT, expected_node_id=node.node.node_id)
        rules = await reader.ask_constitution(host, names.OPERATOR_PORT, expected_node_id=node.node.node_id)
        assert await evaluate(rules.constitution, Consortium(members_of(state.members), None)) == POSSIBLE
    finally:
        await sandbox.close()
