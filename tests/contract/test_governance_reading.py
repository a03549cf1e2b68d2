"""Tests reading members, proposals and ballots from a running node."""

from collections.abc import AsyncIterator
from pathlib import Path
from typing import Any

import pytest
import pytest_asyncio

from ccf_operator.ccf.governance import parsing
from ccf_operator.ccf.governance.actions import transition_service_to_open
from ccf_operator.ccf.governance.reader import ask_governance
from ccf_operator.ccf.governance.state import GovernanceState
from contract.sandbox import RunningNode, Sandbox
from support.consortium.members import generate_member, generate_operator_member
from support.recorded_node import RECORDINGS

ALICE, BOB, CAROL = generate_member("alice"), generate_member("bob"), generate_operator_member("carol")


@pytest_asyncio.fixture
async def sandbox(tmp_path: Path) -> AsyncIterator[Sandbox]:
    made = Sandbox(tmp_path, members=[ALICE, BOB, CAROL])
    yield made
    await made.close()


async def read_governance(node: RunningNode) -> GovernanceState:
    host, _, port = node.node.address("operator").rpartition(":")
    state = await ask_governance(host, int(port), expected_node_id=node.node.node_id, timeout=10)
    assert state.problem == ""
    return state


async def test_governance_state_follows_changes_to_members_proposals_and_ballots(sandbox: Sandbox) -> None:
    node = await sandbox.start()
    await sandbox.serving(node)
    before = await read_governance(node)
    assert (before.service_status, before.recovery_threshold, before.proposals) == ("Opening", 1, ())
    assert {member.member_id: (member.status, member.recovers) for member in before.members} == {
        ALICE.member_id: ("Accepted", True),
        BOB.member_id: ("Accepted", True),
        CAROL.member_id: ("Accepted", False),
    }

    opening = transition_service_to_open(await node.service_certificate())
    async with await sandbox.client(node) as client:
        for member in (ALICE, BOB):
            await client.activate(member)
        made = await client.propose(ALICE, [opening])
        [unvoted] = (await read_governance(node)).proposals
        assert (unvoted.proposal_id, unvoted.proposer_id, unvoted.state) == (made.proposal_id, ALICE.member_id, "Open")
        assert (unvoted.ballots, unvoted.actions) == (frozenset(), (opening,))
        await client.vote(BOB, made.proposal_id)
        state = await read_governance(node)
        assert [one.ballots for one in state.proposals] == [frozenset({BOB.member_id})]
        assert [m.status for m in state.members if m.member_id != CAROL.member_id] == ["Active", "Active"]
        await client.vote(ALICE, made.proposal_id)
    after = await read_governance(node)
    assert (after.service_status, after.proposals) == ("Open", ())


RECORDED = [one for one in RECORDINGS if one["path"].startswith("/gov/") and one["answer"].get("status") == 200]


@pytest.mark.parametrize(
    ("path", "parse"),
    [
        ("/gov/service/info", parsing.parse_service_info),
        ("/gov/service/members", parsing.parse_members),
        ("/gov/members/proposals", parsing.parse_proposals),
    ],
)
def test_recorded_governance_responses_of_real_nodes_are_parsed(path: str, parse: Any) -> None:
    bodies = [one["answer"]["body"] for one in RECORDED if one["path"].partition("?")[0] == path]
    assert bodies
    assert all(parse(body) for body in bodies)
