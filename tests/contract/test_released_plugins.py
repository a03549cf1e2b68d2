"""The plugin of each release, against the status that this operator stores. Members upgrade when they choose."""

from __future__ import annotations

import asyncio
import json
import os
import subprocess
import sys
from functools import cache
from pathlib import Path
from typing import Any

from ccf_operator.api.attempt_status import CandidateResult, Winner
from ccf_operator.api.compatibility import to_stored
from ccf_operator.api.status import NetworkStatus
from ccf_operator.ccf.governance import gov_api
from ccf_operator.model.identity import key_fingerprint
from ccf_operator.model.names import CLIENT_PORT, OPERATOR_PORT
from ccf_operator.model.txid import TxID, recovered_tx_id
from contract.released_source import release as release
from contract.sandbox import RunningNode, Sandbox, until
from contract.services import open_service
from support.cli import phases
from support.cli.kubectl_stub import Stub, stub
from support.consortium.members import generate_member
from support.specs.examples import enums, full_network_status, required_only, with_value

APPROVED_LOSS = "after-2.99"


@cache
def _every_phase() -> list[dict[str, Any]]:
    return [phases.network_object(world()) for world in phases.WORLDS.values()]


@cache
def _every_value() -> dict[str, Any]:
    """Statuses that together have every field, every enum value, and every optional value left out."""
    full = full_network_status()
    statuses = {"full": full, "required only": required_only(NetworkStatus)}
    for path, values in enums(NetworkStatus).items():
        if path != ("attempt", "candidates", 0, "stage"):
            statuses |= {f"{path} = {value}": with_value(full, path, value) for value in values}
        else:  # only a candidate that is Done has a result
            unfinished = with_value(full, (*path[:-1], "result"), None)
            statuses |= {f"{path} = {value}": with_value(unfinished, path, value) for value in values}
    return {name: to_stored(status) for name, status in statuses.items()}


async def _recovered_node(sandbox: Sandbox) -> tuple[RunningNode, str]:
    """A recovered node that waits for its members, and the certificate of the lost service."""
    lost = await open_service(sandbox, transactions=1)
    previous = await lost.service_certificate()
    lost.node.kill()
    host = sandbox.new_host()
    interfaces = {
        "primary": {"bind_address": f"{host}:{CLIENT_PORT}"},
        "operator": {"bind_address": f"{host}:{OPERATOR_PORT}", "endorsement": {"authority": "Node"}},
    }
    node = await sandbox.recover("n1", previous, ledger=lost.ledger, host=host, network={"rpc_interfaces": interfaces})
    await sandbox.serving(node)
    return node, previous


async def _offering(node: RunningNode, previous: str, kubectl: Stub) -> dict[str, Any]:
    """The network that the operator reports while it awaits members, with this node as the winner."""
    world, reported = phases.awaiting_members(), await node.get("/node/network")
    attempt, certificate = world.status.attempt, reported["service_certificate"]
    created = TxID.parse(reported["current_service_create_txid"])
    attempt.base_service, attempt.base_certificate = key_fingerprint(previous), previous
    attempt.winner = Winner(
        **attempt.winner.model_dump(include={"node", "volume", "chosen_at"}),
        tx_id=recovered_tx_id(created),
        create_tx_id=created,
        recovery_count=reported["recovery_count"],
        service_certificate=certificate,
        public_key=key_fingerprint(certificate),
    )
    attempt.approved_loss = [APPROVED_LOSS]
    next(one for one in attempt.candidates if one.volume != attempt.winner.volume).result = CandidateResult.SURPASSED
    record = world.status.node(attempt.winner.node)
    record.node_id = node.node.node_id
    metadata = {"name": record.name, "uid": record.pod_uid}
    kubectl.put("pods", {"metadata": metadata, "status": {"phase": "Running", "podIP": node.host}})
    return phases.network_object(world)


def _as_member(sandbox: Sandbox, number: int) -> list[str]:
    member, key = sandbox.members[number], sandbox.root / f"member{number}_key.pem"
    key.write_text(member.key_pem)
    return ["--cert", str(sandbox.root / f"member{number}_cert.pem"), "--key", str(key), "--yes"]


async def _run(release: Path, kubectl: Stub, statuses: dict[str, Any], commands: list[tuple[list[str], Any]]) -> Any:
    file = str(kubectl.root / "ccfnetworks-bank.json")
    order = {"statuses": statuses, "commands": [(arguments, file, network) for arguments, network in commands]}
    done = await asyncio.to_thread(
        subprocess.run,
        [sys.executable, "-P", str(Path(__file__).with_name("released_plugin.py"))],
        input=json.dumps(order),
        env={**os.environ, "PYTHONPATH": str(release), "KUBECTL": kubectl.program},
        capture_output=True,
        text=True,
    )
    assert done.returncode == 0, done.stderr
    result = json.loads(done.stdout)
    assert Path(result["source"]).is_relative_to(release)
    return result


async def test_released_plugin_reads_every_status_votes_and_submits_a_share(release: Path, tmp_path: Path) -> None:
    sandbox, kubectl = Sandbox(tmp_path, members=[generate_member("alice"), generate_member("bob")]), stub(tmp_path)
    try:
        node, previous = await _recovered_node(sandbox)
        network = await _offering(node, previous, kubectl)
        opening = gov_api.transition_service_to_open(await node.service_certificate(), previous)
        async with await sandbox.client(node) as client:
            proposal = await client.propose(sandbox.members[0], [opening])
        (encryption_key := tmp_path / "encryption_key.pem").write_text(sandbox.members[1].encryption_key_pem)
        signing = [
            ["vote", "bank", proposal.proposal_id, "yes", *_as_member(sandbox, 0)],
            ["open", "bank", *_as_member(sandbox, 1)],
            ["submit-share", "bank", "--enc-key", str(encryption_key), *_as_member(sandbox, 1)],
        ]
        commands = [(arguments, network) for arguments in signing]
        for shown in _every_phase():
            commands += [(["status", "bank"], shown), (["recovery", "plan", "bank"], shown)]

        result = await _run(release, kubectl, _every_value(), commands)

        assert result["problems"] == {}
        assert [command for command in result["commands"] if command["code"] != 0] == []
        assert APPROVED_LOSS in result["commands"][1]["output"], "a member must see the loss before accepting it"

        async def is_open() -> bool:
            return bool((await node.get("/node/network"))["service_status"] == "Open")

        await until(is_open)
    finally:
        await sandbox.close()
