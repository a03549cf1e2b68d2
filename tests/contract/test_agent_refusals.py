"""Agents refuse services that a correct operator never offers. Set CCF_EXECUTABLE to use real nodes.

Each test then removes the fault, and shows that the same agents open the service.
"""

import hashlib
import json
import shutil
from pathlib import Path

import pytest

from ccf_operator.ccf.governance.actions import add_virtual_host_data, transition_service_to_open
from ccf_operator.model.txid import TxID
from contract.agent_group import P256, AgentGroup, key_of, kill, url_of
from contract.agent_setup import member, service_status
from contract.proxies import forwarder
from contract.real_nodes import EXECUTABLE, RealSandbox
from contract.sandbox import Sandbox, until
from contract.versions import LATEST
from simulator import quote
from simulator.versions import Build


@pytest.fixture
async def agents(tmp_path):
    sandbox = (RealSandbox if EXECUTABLE else Sandbox)(
        tmp_path,
        members=[member(number) for number in range(3)],
        threshold=2,
        election_timeout=30,
        signature_delay=0.05,
        build=Build.of(LATEST),
    )
    group = AgentGroup(sandbox)
    try:
        async with forwarder(lambda: group.target.node.address("primary")) as group.url:
            yield group
    finally:
        await sandbox.close()


@pytest.fixture
async def old(agents):
    return await agents.open_service("old")


@pytest.fixture
def other_code(tmp_path):
    """Return the settings of a node with a different executable, and its host data."""
    if EXECUTABLE is None:
        build = Build.of("7.0.23")
        return {"build": build}, quote.host_data(build)
    content, file = Path(EXECUTABLE).read_bytes() + b"\0", tmp_path / "js_generic"
    file.touch(0o700)
    file.write_bytes(content)
    return {"executable": str(file)}, hashlib.sha256(content).hexdigest()


def stages(one):
    state = json.loads((one.files.state_dir / "state.json").read_text())
    return {successor["key"]: successor["stage"] for successor in state["successors"]}


async def test_a_truncated_ledger_is_refused(agents, old, tmp_path):
    await agents.start(old)
    shutil.copytree(old.ledger, tmp_path / "truncated")
    await agents.witness()
    await kill(old)
    truncated = await agents.offer_recovery("short", tmp_path / "truncated")
    await agents.check_refusal("NoRollback")

    await kill(truncated)
    await agents.offer_recovery("complete", old.ledger)
    await agents.check_opening()


async def test_a_foreign_service_is_refused(agents, old):
    await agents.start(old)
    await kill(old)
    # It has the same members and code, and its ledger contains the same TxIDs. Only its identity differs.
    agents.target = foreign = await agents.open_service("foreign")
    while await agents.commit(foreign) < TxID(agents.witnessed.view, agents.witnessed.seqno + 2):
        pass
    await agents.check_refusal("Lineage", "NoRollback")
    await kill(foreign)
    await agents.offer_recovery("recovered-foreign", foreign.ledger)
    await agents.check_refusal("Lineage")

    await agents.offer_recovery("own", old.ledger)
    await agents.check_opening()


async def test_a_second_fork_is_refused_after_the_share_went_to_the_first(agents, old):
    await agents.start(old)
    alice, bob, carol = agents.members
    await kill(old)
    first = await agents.offer_recovery("first", old.ledger)
    first_key = await key_of(first)
    await agents.poll_until(lambda one: "recovery_share" in one.signed_for(first_key), alice, bob)

    async def is_open():
        return await service_status(first) == "Open"

    await until(is_open)  # no agent has seen this
    second = await agents.offer_recovery("second", old.ledger)
    second_key = await key_of(second)
    await agents.poll_until(lambda one: "ballot" in one.signed_for(second_key), carol)  # she never saw the first
    await agents.check_refusal("OneSuccessor", only=(alice, bob))

    agents.target = first
    await agents.check_opening()
    assert await service_status(second) == "Recovering"


async def test_second_fork_is_refused_until_the_fork_that_got_the_votes_is_down(agents, old):
    await agents.start(old)
    await kill(old)
    first = await agents.offer_recovery("first", old.ledger)
    await agents.poll_until_accepted(*(voters := tuple(agents.members[:2])))
    agents.policy["otherUrls"] = [url_of(first)]
    await agents.restart()
    await agents.offer_recovery("second", old.ledger)
    await agents.check_refusal("OldServiceDown", "OneSuccessor", only=voters)

    await kill(first)
    await agents.check_opening()


async def test_agents_continue_if_a_successor_dies_between_the_vote_and_the_first_share(agents, old):
    await agents.start(old)
    await kill(old)
    first = await agents.offer_recovery("first", old.ledger)
    key = await key_of(first)
    await agents.poll_until_accepted(*(voters := agents.members[:2]))
    assert await service_status(first) == "WaitingForRecoveryShares"
    assert [stages(one)[key] for one in voters] == ["Voted"] * 2

    await kill(first)
    await agents.offer_recovery("second", first.ledger)
    await agents.check_opening()
    assert [stages(one)[key] for one in voters] == ["Abandoned"] * 2
    for one in agents.members:
        assert "recovery_share" not in one.signed_for(key)
        assert "Refused" not in [entry["verdict"] for entry in one.files.audit("Decision")]


async def test_a_recovery_is_refused_while_the_old_service_answers(agents, old):
    await agents.start(old, otherUrls=[url_of(old)])
    await agents.offer_recovery("new", old.ledger)
    await agents.check_refusal("OldServiceDown")

    await kill(old)
    await agents.check_opening()


async def test_a_recovering_node_that_fails_the_policy_is_refused(agents, old, other_code):
    settings, host_data = other_code
    await agents.start(old)
    await kill(old)
    await agents.offer_recovery("new", old.ledger, **settings)
    await agents.check_refusal("Code", "TrustedNodes", "JoinPolicy")

    agents.policy["attestation"]["hostData"].append(host_data)
    await agents.restart()
    await agents.check_opening()


async def test_a_joiner_that_fails_the_policy_is_refused(agents, old, other_code):
    settings, host_data = other_code
    await agents.start(old)
    await agents.sandbox.propose(old, add_virtual_host_data(host_data))  # the agents' policies lack it
    await agents.witness()
    await kill(old)
    new = await agents.offer_recovery("new", old.ledger)
    await agents.sandbox.serving(await agents.sandbox.join("joiner", new, **P256, **settings))
    await agents.check_refusal("TrustedNodes")

    agents.policy["attestation"]["hostData"].append(host_data)
    await agents.restart()
    await agents.check_opening()


async def test_an_opening_with_an_extra_action_is_refused(agents, old):
    await agents.start(old)
    await kill(old)
    new = await agents.offer_recovery("new", old.ledger)
    opening = transition_service_to_open(await new.service_certificate(), agents.certificate)
    async with await agents.sandbox.client(new) as client:
        proposal = await client.propose(member(2), [opening, add_virtual_host_data("ab" * 32)])
        await agents.check_refusal("Proposals")

        await client.withdraw(member(2), proposal.proposal_id)
        plain = await client.propose(member(2), [opening])
    await agents.check_opening()
    messages = [entry for one in agents.members for entry in one.files.audit("Signing")]
    assert {(entry["message"], entry["proposalId"]) for entry in messages} == {
        ("ballot", plain.proposal_id),
        ("recovery_share", None),
    }
