"""An agent that missed several recoveries follows a service only with proof. Set CCF_EXECUTABLE to use real nodes."""

import json
import shutil
from dataclasses import replace

import pytest

from ccf_operator.ccf.governance.gov_api import Answer, GovernanceClient
from ccf_operator.member.connection import Incomplete, connect
from ccf_operator.member.descent import check_descent
from ccf_operator.member.receipts import receipt_of
from ccf_operator.model.txid import TxID
from contract.agent_group import P256, AgentGroup, key_of, kill, url_of
from contract.agent_setup import member
from contract.proxies import forwarder
from contract.real_nodes import EXECUTABLE, RealSandbox
from contract.sandbox import Sandbox, until


@pytest.fixture
async def agents(tmp_path):
    """One agent that has witnessed `target`, with a receipt."""
    kind = RealSandbox if EXECUTABLE else Sandbox
    group = AgentGroup(kind(tmp_path, members=[member(0)], election_timeout=30, signature_delay=0.05))
    try:
        async with forwarder(lambda: group.target.node.address("primary")) as group.url:
            old = await group.open_service("old")
            shutil.copytree(old.ledger, tmp_path / "truncated")
            await group.start(old)
            await group.poll_until(lambda one: one.loop.report.witnessed.receipt)
            yield group
    finally:
        await group.sandbox.close()


async def recover_by_hand(agents, name, *, ledger=None, stop=True):
    """Recover and open the target while the agent does not poll."""
    sandbox, old = agents.sandbox, agents.target
    previous = await old.service_certificate()
    if stop:
        await kill(old)
    new = agents.target = await sandbox.recover(name, previous, ledger=ledger or old.ledger, **P256)
    await sandbox.serving(new)
    await sandbox.open(new, previous=previous)
    await sandbox.submit_shares(new)

    async def has_ledger_files():
        return await new.state() == "PartOfNetwork" and not list(new.ledger.glob("*.recovery"))

    await until(has_ledger_files)
    await agents.commit(new)
    return new


async def follows(agents, node):
    key = await key_of(node)
    await agents.poll_until(lambda one: one.status()["witnessed"]["service"] == key)


async def test_agent_catches_up_after_three_recoveries_and_opens_the_next(agents):
    for name in ("first", "second", "third"):
        latest = await recover_by_hand(agents, name)
    await agents.restart()
    await follows(agents, latest)
    assert agents.members[0].files.signed() == []

    agents.certificate = await latest.service_certificate()
    await kill(latest)
    await agents.offer_recovery("fourth", latest.ledger)
    await agents.check_opening()


async def test_agent_refuses_if_a_missed_recovery_lost_its_transaction(agents, tmp_path):
    await recover_by_hand(agents, "first", ledger=tmp_path / "truncated")
    await recover_by_hand(agents, "second")
    await agents.check_refusal("Lineage", "NoRollback")


async def test_agent_catches_up_only_after_the_missed_service_stops(agents):
    first = await recover_by_hand(agents, "first")
    second = await recover_by_hand(agents, "second", stop=False)
    agents.policy["otherUrls"] = [url_of(first)]
    await agents.restart()
    await agents.poll_until(lambda one: one.status()["failedChecks"] == ["OldServiceDown"])
    await kill(first)
    await follows(agents, second)


async def test_agent_waits_for_a_node_that_cannot_produce_the_receipt_yet(agents, monkeypatch):
    await recover_by_hand(agents, "first")
    second = await recover_by_hand(agents, "second")
    read = GovernanceClient.read

    async def still_looking(client, path, **query):
        return Answer(202, None, None) if path.startswith("/node/receipt") else await read(client, path, **query)

    with monkeypatch.context() as patch:
        patch.setattr(GovernanceClient, "read", still_looking)
        await agents.members[0].loop.poll()
    status = agents.members[0].status()
    assert (status["verdict"], status["failedChecks"]) == ("Unreadable", [])
    await follows(agents, second)


async def has_receipt(client, tx_id):
    try:
        return await receipt_of(client, tx_id) is not None
    except Incomplete:
        return False


async def test_only_the_witnessed_receipt_with_the_open_services_endorsement_is_proof(agents):
    known = agents.members[0].loop.report.witnessed

    async def receipt_from(node, tx_id):
        async with connect(url_of(node)) as connection:
            await until(lambda: has_receipt(connection.client, tx_id))
            return connection.summary.identity, json.loads(await receipt_of(connection.client, tx_id))

    first = await recover_by_hand(agents, "first")
    later = await agents.commit(first)
    _, endorsed_by_first = await receipt_from(first, known.receipt_tx_id)
    second = await recover_by_hand(agents, "second")
    service, genuine = await receipt_from(second, known.receipt_tx_id)
    _, signed_by_first = await receipt_from(second, later)

    def result(receipt, tx_id=known.receipt_tx_id):
        content = receipt and json.dumps(receipt).encode()
        return check_descent(service, replace(known, receipt_tx_id=tx_id), content).result

    def endorsed(receipt, endorsements):
        return {**receipt, "service_endorsements": endorsements}

    assert result(genuine) == "Passed"
    results = {
        "no receipt": result(None),
        "no record": result(genuine, None),
        "another transaction": result(genuine, TxID(2, 1)),
        "a reused TxID": result(endorsed(signed_by_first, genuine["service_endorsements"]), later),
        "no endorsement": result(json.loads(known.receipt)),
        "another endorser": result(endorsed_by_first),
        "another endorsed key": result(endorsed(genuine, signed_by_first["service_endorsements"])),
        **{repr(one): result(endorsed(genuine, one)) for one in (None, [], [1], ["text"], {"a": 1})},
    }
    assert results == dict.fromkeys(results, "Failed")
