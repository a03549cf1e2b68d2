import re
from collections.abc import Callable
from dataclasses import replace
from typing import Any

import pytest

from ccf_operator.api.attempt_status import AttemptPhase
from ccf_operator.api.governance_status import GovernanceStatus, MembersStatus, ProposalStatus, SharesStatus
from ccf_operator.api.reasons import Reason
from ccf_operator.ccf.governance import messages
from ccf_operator.ccf.governance.actions import (
    remove_node,
    transition_node_to_trusted,
    transition_service_to_open,
    trigger_snapshot,
)
from ccf_operator.ccf.governance.gov_api import Answer
from ccf_operator.cli.display.formatting import shorten
from ccf_operator.cli.display.terminal import plain
from ccf_operator.cli.errors import Exit, Failure
from ccf_operator.cli.governance import proposal_messages
from ccf_operator.cli.governance.consortium import ConsortiumMember
from ccf_operator.cli.governance.node_changes import node_changes
from ccf_operator.cli.governance.proposal_check import opening_problem
from ccf_operator.cli.governance.proposal_messages import Proposed
from ccf_operator.cli.governance.signing import SigningResult, Then, document, follow_up, outcome
from ccf_operator.cli.sessions.service import Check, Expected, ServiceFinding
from ccf_operator.cli.views.governance_view import (
    Ballots,
    Governance,
    governance_status_section,
    members_section,
    proposal_section,
)
from ccf_operator.model.identity import key_fingerprint
from support.cli import phases
from support.cli.phases import observe
from support.consortium.members import generate_operator_member
from support.domain import given
from unit.cli.sessions import cluster_session

pytestmark = pytest.mark.component

OURS, FORK, BEFORE = (generate_operator_member(name).certificate_pem for name in ("ours", "fork", "before"))
OPEN_EXPECTED = transition_service_to_open(OURS, BEFORE)
OPEN_FORK = transition_service_to_open(FORK, BEFORE)
MEMBERS = [
    ConsortiumMember("alice", "a" * 64, "Active", "Participant"),
    ConsortiumMember("bob", "b" * 64, "Active", "Participant"),
    ConsortiumMember("carol", "c" * 64, "Accepted", "Participant"),
]


def session(*checks: Check):
    """Return a session that cannot send requests."""
    expected = Expected(OURS, key_fingerprint(OURS), key_fingerprint(BEFORE))
    observed = observe(phases.awaiting_members())
    return cluster_session(observed.network, expected, checks=checks)


def proposed(*actions: messages.Action, state: str = "Open") -> Proposed:
    return Proposed("1234" * 16, "a" * 64, state, 1, actions, messages.proposal(actions, 0).payload)


def code(failure: pytest.ExceptionInfo[Failure]) -> Exit:
    return failure.value.code


def test_members_can_only_vote_against_a_fork() -> None:
    with pytest.raises(Failure) as refused:
        proposal_messages.propose_actions(session(), [trigger_snapshot(), OPEN_FORK])
    assert code(refused) is Exit.UNSAFE
    for source in (messages.YES, "export function vote () { return 1 < 2 }"):
        with pytest.raises(Failure) as refused:
            proposal_messages.vote(session(), proposed(OPEN_FORK), "b" * 64, source, "a vote for")
        assert code(refused) is Exit.UNSAFE
    assert (
        proposal_messages.vote(session(), proposed(OPEN_FORK), "b" * 64, messages.NO, "a vote against").request.type
        == "ballot"
    )
    assert (
        proposal_messages.vote(session(), proposed(OPEN_EXPECTED), "b" * 64, messages.YES, "a vote for").request.type
        == "ballot"
    )


@pytest.mark.parametrize(
    ("phase", "reason"),
    [
        (AttemptPhase.JOINING, None),
        (AttemptPhase.AWAITING_MEMBERS, Reason.LOSS_DOUBTED),
        (AttemptPhase.AWAITING_MEMBERS, Reason.TWO_SERVICES),
    ],
)
async def test_members_cannot_accept_a_service_before_the_operator_requests_it(
    phase: AttemptPhase, reason: Reason | None, wording
) -> None:
    at = session()
    assert at.access.network.status.attempt is not None
    at.access.network.status.attempt.phase, at.access.network.status.attempt.reason = phase, reason
    signing: list[Callable[[], object]] = [
        lambda: proposal_messages.propose_actions(at, [OPEN_EXPECTED]),
        lambda: proposal_messages.vote(at, proposed(OPEN_EXPECTED), "b" * 64, messages.YES, "a vote for"),
        lambda: proposal_messages.recheck_actions(at, [OPEN_EXPECTED]),
    ]
    for sign in signing:
        with pytest.raises(Failure) as refused:
            sign()
        assert code(refused) is Exit.NOT_NOW
    with pytest.raises(Failure) as refused:
        await proposal_messages.check_shares_needed(at)
    assert code(refused) is Exit.NOT_NOW
    assert str(refused.value) == wording
    assert proposal_messages.vote(at, proposed(OPEN_EXPECTED), "b" * 64, messages.NO, "a vote against")
    assert proposal_messages.propose_actions(at, [trigger_snapshot()])


async def test_a_proposal_prepared_for_the_service_of_an_earlier_attempt_is_not_sent(wording) -> None:
    prepared = await proposal_messages.supported_actions(session(), messages.proposal([OPEN_EXPECTED], 7))
    proposal_messages.recheck_actions(session(), prepared)
    later = replace(session(), expected=Expected(FORK, key_fingerprint(FORK), key_fingerprint(BEFORE)))
    with pytest.raises(Failure) as refused:
        proposal_messages.recheck_actions(later, prepared)
    assert code(refused) is Exit.UNSAFE
    assert re.sub("[0-9a-f]{8,}", "<key>", str(refused.value)) == wording
    assert not await proposal_messages.supported_actions(later, messages.ballot("b" * 64, "1234" * 16, messages.NO, 7))


def test_an_unknown_node_is_not_trusted(wording) -> None:
    stranger = transition_node_to_trusted("d" * 64, "230101000000Z")
    with pytest.raises(Failure) as refused:
        proposal_messages.propose_actions(session(), [stranger])
    assert str(refused.value) == wording
    assert code(refused) is Exit.UNSAFE
    with pytest.raises(Failure) as refused:
        proposal_messages.vote(session(), proposed(stranger), "b" * 64, messages.YES, "a vote for")
    assert str(refused.value) == wording
    assert code(refused) is Exit.UNSAFE
    assert proposal_messages.vote(session(), proposed(stranger), "b" * 64, messages.NO, "a vote against")


def test_a_failed_check_prevents_signing() -> None:
    session(Check(ServiceFinding.GOOD, "fine"), Check(ServiceFinding.DOUBT, "beside")).require_safe()
    with pytest.raises(Failure, match="another key") as refused:
        session(Check(ServiceFinding.GOOD, "fine"), Check(ServiceFinding.BAD, "another key")).require_safe()
    assert code(refused) is Exit.UNSAFE


def test_closed_proposals_refuse_votes_and_only_the_proposer_can_withdraw() -> None:
    with pytest.raises(Failure) as refused:
        proposal_messages.vote(session(), proposed(OPEN_EXPECTED, state="Accepted"), "b" * 64, messages.YES, "")
    assert code(refused) is Exit.NOT_FOUND
    with pytest.raises(Failure) as refused:
        proposal_messages.withdraw(session(), proposed(OPEN_EXPECTED), "b" * 64)
    assert code(refused) is Exit.REFUSED
    withdrawal = proposal_messages.withdraw(session(), proposed(OPEN_EXPECTED), "a" * 64)
    assert withdrawal.request.proposal_id == "1234" * 16


def test_the_signing_summary_lists_each_action(wording) -> None:
    actions = [trigger_snapshot(), remove_node("ab" * 32)]
    for request in (
        proposal_messages.propose_actions(session(), actions),
        proposal_messages.vote(session(), proposed(*actions), "b" * 64, messages.NO, "A vote against"),
        proposal_messages.withdraw(session(), proposed(*actions), "a" * 64),
    ):
        shown = "".join(map(text, request.lines))
        assert "ab" * 32 in shown
        assert shown == wording


def test_the_follow_up_message_depends_on_the_response() -> None:
    reply = {"proposalId": "ab", "proposalState": "Open", "ballotCount": 0}
    ballot = follow_up(Then.VOTE_YES, "m" * 64, reply, 7)
    assert ballot is not None
    assert (ballot.type, ballot.proposal_id, ballot.created_at) == ("ballot", "ab", 7)
    assert follow_up(Then.VOTE_YES, "m" * 64, {**reply, "proposalState": "Accepted"}, 7) is None
    assert follow_up(Then.NOTHING, "m" * 64, reply, 7) is None
    digest = follow_up(Then.ACKNOWLEDGE, "m" * 64, {"stateDigest": "d1"}, 7)
    assert digest is not None
    assert b"d1" in digest.payload
    assert follow_up(Then.ACKNOWLEDGE, "m" * 64, None, 7) is None


@pytest.mark.parametrize(("state", "ballots"), [("Accepted", 2), ("Open", 1), ("Dropped", 3)])
def test_ballot_result_fits_on_one_line(state: str, ballots: int, wording) -> None:
    reply = {"proposalState": state, "ballotCount": ballots, "proposalId": "ab" * 32}
    message = outcome(messages.ballot("m" * 64, "ab" * 32, messages.YES, 7), reply)
    assert message == wording
    assert len(message) < 78, "a line of a terminal"


def test_json_signing_result_includes_the_txid_and_the_response() -> None:
    done = SigningResult(messages.ballot("m" * 64, "ab", messages.YES, 7), Answer(200, {"ballotCount": 1}, "2.7"))
    assert document("bank", "m" * 64, [done]) == {
        "network": "bank",
        "member": "m" * 64,
        "signed": [{"type": "ballot", "transactionId": "2.7", "answer": {"ballotCount": 1}}],
    }
    assert document("bank", "m" * 64, [], "you are active already")["message"] == "you are active already"


def text(what: object) -> str:
    out = plain(80)
    with out.capture() as captured:
        out.print(what)
    return "".join(f"{line.rstrip()}\n" for line in captured.get().splitlines())


def test_the_members_section_shows_votes_and_inactive_members(wording) -> None:
    ballots = Ballots(proposed(remove_node("ab" * 32)), ("a" * 64,))
    shown = text(members_section(Governance(tuple(MEMBERS), 2, (ballots,))))
    assert [shown.count(name) for name in ("bob", "carol")] == [1, 1], "carol is not active, so no vote is awaited"
    assert shown == wording


SHARES = SharesStatus(submitted=1, threshold=2, reported_by=["bob"])
GOVERNANCE_STATUS = GovernanceStatus(
    service="1" * 64,
    recovery_threshold=2,
    members=MembersStatus(active=2, total=3, not_active=["carol"], recovery=["alice", "bob"]),
    open_proposals=12,
    proposals=[
        ProposalStatus(
            id="ab" * 32, state="Open", actions=["do it"], proposer="bob", ballots=["alice"], missing=["bob"]
        )
    ],
    shares=SHARES,
)


def test_shares_are_shown_as_reported(wording) -> None:
    shown = " ".join(text(members_section(Governance(tuple(MEMBERS), 2, (), SHARES))).split())
    assert "bob" in shown
    assert "alice" not in shown
    none = text(members_section(Governance(tuple(MEMBERS), 2, (), SharesStatus(threshold=2))))
    unknown = text(members_section(Governance(tuple(MEMBERS), 2)))
    assert len(unknown) < len(none)
    assert [shown, none, unknown] == wording


def test_offline_governance_comes_from_the_status(wording) -> None:
    shown = text(governance_status_section(GOVERNANCE_STATUS))
    for fact in ("carol", "abababab", "do it", "alice", "bob", "11"):
        assert fact in shown
    assert shown == wording


def test_a_governance_read_error_is_shown() -> None:
    assert "no node answered" in text(members_section(Governance(problem="no node answered")))


def test_a_proposal_that_would_open_a_fork_is_marked() -> None:
    for action, is_fork in ((OPEN_FORK, True), (OPEN_EXPECTED, False)):
        shown = " ".join(text(proposal_section(Ballots(proposed(action), ()), MEMBERS, session())).split())
        assert (shorten(opening_problem([OPEN_FORK], session().expected)) in shown) is is_fork


TRUST = transition_node_to_trusted(given.node_id("j"), "260101000000Z")
PENDING = {given.node_id("j"): "Pending"}


def session_with_joiner(**fields: Any):
    at = session()
    targets = given.record("living"), given.record("silent"), given.record("dead", ended=given.terminated())
    at.access.network.status.nodes = [*targets, given.record("j", **{"join_target": "living", **fields})]
    at.access.network.status.quorum = given.quorum_without("silent")
    return at


def test_a_joiner_with_a_responsive_target_is_trusted() -> None:
    at = session_with_joiner()
    assert node_changes(at.access.network.status, PENDING, "260101000000Z") == [TRUST]
    assert proposal_messages.vote(at, proposed(TRUST), "b" * 64, messages.YES, "a vote for")


@pytest.mark.parametrize(
    ("fields", "exit_code"),
    [
        pytest.param({"ended": given.terminated()}, Exit.UNSAFE, id="ended"),
        pytest.param({"join_target": "dead"}, Exit.UNSAFE, id="target ended"),
        pytest.param({"join_target": "silent"}, Exit.NOT_NOW, id="target silent"),
    ],
)
def test_a_joiner_that_cannot_join_is_not_trusted(fields: dict[str, Any], exit_code: Exit, wording) -> None:
    at = session_with_joiner(**fields)
    signing: list[Callable[[], object]] = [
        lambda: proposal_messages.propose_actions(at, [TRUST]),
        lambda: proposal_messages.vote(at, proposed(TRUST), "b" * 64, messages.YES, "a vote for"),
        lambda: proposal_messages.recheck_actions(at, [TRUST]),
    ]
    for sign in signing:
        with pytest.raises(Failure) as refused:
            sign()
        assert code(refused) is exit_code
        assert str(refused.value) == wording
    assert proposal_messages.vote(at, proposed(TRUST), "b" * 64, messages.NO, "a vote against")
    assert not node_changes(at.access.network.status, PENDING, "260101000000Z")
