"""Checks that `Recover` on real ledgers has the outcome that `facts.json` records for real nodes."""

import json
from pathlib import Path
from typing import Any

import pytest

from contract.sandbox import FIXTURES, Sandbox, until
from simulator.exits import ABORT, NodeExit

pytestmark = pytest.mark.quick

LEDGERS = FIXTURES / "ledgers"
FACTS = {
    f"{group}/{name}": expected
    for group in ("damaged", "divergent", "lagging")
    for name, expected in json.loads((LEDGERS / group / "facts.json").read_text())["recovered"].items()
}
READABLE = {name: facts for name, facts in FACTS.items() if "node_process" not in facts}
UNREADABLE = {name: facts for name, facts in FACTS.items() if "node_process" in facts}


def _previous(name: str) -> str:
    return (LEDGERS / name.split("/")[0] / "previous_service_cert.pem").read_text()


def _ledger(name: str) -> Path | None:
    path = LEDGERS / name / "ledger"
    return path if path.exists() else None


@pytest.mark.parametrize("name", READABLE)
async def test_simulator_recovers_a_ledger_to_the_same_state_as_a_real_node(sandbox: Sandbox, name: str) -> None:
    facts: dict[str, Any] = READABLE[name]
    node = await sandbox.recover("r0", _previous(name), ledger=_ledger(name))

    async def recovered() -> bool:
        return await node.state() == "PartOfPublicNetwork"

    await until(recovered)
    await sandbox.serving(node)
    network = await node.get("/node/network")
    assert network["current_service_create_txid"] == facts["current_service_create_txid"]
    assert network["service_status"] == "Recovering"
    assert network["recovery_count"] == 1
    configuration = await node.get("/node/service/configuration")
    assert configuration["recovery_threshold"] == facts["recovery_threshold"]
    previous = await node.get("/node/service/previous_identity")
    assert previous["previous_service_identity"] == _previous(name)


@pytest.mark.parametrize("name", UNREADABLE)
async def test_simulator_aborts_on_the_same_ledgers_as_a_real_node(sandbox: Sandbox, name: str) -> None:
    try:
        node = await sandbox.recover("r0", _previous(name), ledger=_ledger(name))
        ended = await node.ended()
    except NodeExit as early:
        ended = early
    assert UNREADABLE[name] == {"node_process": "EXIT -6"}
    assert ended.code == ABORT


async def test_corrupt_chunk_changes_the_name_of_the_recovery_chunk(sandbox: Sandbox) -> None:
    """The host's ledger is not truncated, so the chunk is not named after the create transaction (CCF facts §4.6)."""
    name = "damaged/committed-chunk-bits-flipped"
    node = await sandbox.recover("r0", _previous(name), ledger=_ledger(name))
    await sandbox.serving(node)
    create = READABLE[name]["current_service_create_txid"].partition(".")[2]
    names = [one.name for one in node.ledger.iterdir() if one.name.endswith(".recovery")]
    assert names
    assert f"ledger_{create}.recovery" not in names


async def test_recovery_of_an_intact_ledger_starts_a_chunk_at_the_first_seqno_of_the_new_service(
    sandbox: Sandbox,
) -> None:
    node = await sandbox.recover("r0", _previous("damaged/intact"), ledger=_ledger("damaged/intact"))
    await sandbox.serving(node)
    assert "ledger_184.recovery" in [one.name for one in node.ledger.iterdir()]
