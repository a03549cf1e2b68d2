"""The previous release's plugin, against the status that this operator stores.

A plugin ignores status fields that it does not know. If a field is renamed, a member could accept a loss unseen.
"""

import asyncio
import os
import subprocess
import sys
from pathlib import Path
from typing import Any

from ccf_operator.api.attempt_status import CandidateResult, Winner
from ccf_operator.model.identity import key_fingerprint
from ccf_operator.model.names import CLIENT_PORT, OPERATOR_PORT
from ccf_operator.model.txid import TxID, recovered_tx_id
from contract.sandbox import RunningNode, Sandbox
from contract.services import open_service
from support.cli import phases
from support.cli.kubectl_stub import Stub, stub
from support.releases.released_checkouts import LATEST_RELEASE, unpack

APPROVED_LOSS = "after-2.99"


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


async def test_previous_plugin_shows_the_approved_loss_before_it_signs(tmp_path: Path) -> None:
    source = unpack(LATEST_RELEASE, tmp_path, "operator") / "operator"
    sandbox, kubectl = Sandbox(tmp_path), stub(tmp_path)
    try:
        kubectl.put("ccfnetworks", await _offering(*await _recovered_node(sandbox), kubectl))
        (key := tmp_path / "member0_key.pem").write_text(sandbox.members[0].key_pem)
        member = [f"--cert={sandbox.root / 'member0_cert.pem'}", f"--key={key}"]
        script = "import sys, ccf_operator.cli.app as app; print(app.__file__); sys.exit(app.run(sys.argv[1:]))"
        done = await asyncio.to_thread(
            subprocess.run,
            [sys.executable, "-P", "-c", script, "open", "bank", "--yes", *member],
            env={**os.environ, "PYTHONPATH": str(source), "KUBECTL": kubectl.program},
            capture_output=True,
            text=True,
        )
    finally:
        await sandbox.close()
    assert done.stdout.startswith(str(source))
    assert done.returncode == 0, done.stderr
    assert APPROVED_LOSS in done.stdout + done.stderr
