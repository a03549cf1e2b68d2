"""Tests the operator member against a service that temporarily cannot accept its message."""

from __future__ import annotations

import base64
from pathlib import Path
from typing import Any

from ccf_operator.controller.operator_member import NotSigned, OperatorMember, Recipient
from ccf_operator.domain.effects import AcknowledgeState
from ccf_operator.model import names
from contract.sandbox import RunningNode, Sandbox, until
from members import generate_operator_member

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
