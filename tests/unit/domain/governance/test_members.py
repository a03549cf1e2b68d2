from dataclasses import replace
from typing import Any

import pytest

from ccf_operator.api.attempt_status import AttemptPhase, Timeline
from ccf_operator.api.governance_status import GovernanceStatus, SharesStatus
from ccf_operator.api.service_status import ServiceStatus
from ccf_operator.api.status import NetworkStatus, Phase
from ccf_operator.ccf.governance.actions import remove_node, transition_service_to_open, trigger_snapshot
from ccf_operator.ccf.governance.messages import Action, member_id
from ccf_operator.ccf.governance.state import GovernanceState, MemberState, ProposalState
from ccf_operator.domain.draft import Draft
from ccf_operator.domain.governance.members import SHOWN, governance_target, updated_governance
from ccf_operator.domain.observation import MemberFiles, Observation, OperatorMemberView, ShareReport
from ccf_operator.domain.quorum.service import view_service
from ccf_operator.model.identity import key_fingerprint
from support.consortium.members import generate_operator_member
from support.domain.given import (
    NEW,
    OLD,
    answers,
    at,
    attempt,
    chosen_node,
    config,
    inputs,
    observation,
    quorum,
    record,
    recovered,
    spec,
    status,
)

PEMS = {name: generate_operator_member(name).certificate_pem for name in ("alice", "bob", "carol")}
IDS = {name: member_id(pem) for name, pem in PEMS.items()}
SERVICE, OTHER, BEFORE = (generate_operator_member(name).certificate_pem for name in ("new", "other", "old"))
KEY, BASE = key_fingerprint(SERVICE), key_fingerprint(BEFORE)
INPUTS = replace(inputs(), members=tuple(MemberFiles(name, pem, None, None, None) for name, pem in PEMS.items()))


def unopened() -> NetworkStatus:
    nodes = (record("a", joined_at=at(0)), record("b", joined_at=at(0)))
    service = ServiceStatus(public_key=KEY, certificate=SERVICE)
    return status(*nodes, service=service, phase=Phase.AWAITING_OPEN)


def recovering(phase: AttemptPhase = AttemptPhase.AWAITING_MEMBERS, **fields: Any) -> NetworkStatus:
    """Return the status of a recovery in which node a is the winner and b has joined it."""
    nodes = (record("a", attempt=1, joined_at=at(0)), record("b", attempt=1, joined_at=at(0)))
    chosen = chosen_node("a", public_key=KEY)
    known = attempt(recovered("a", "2.20", node="a"), phase=phase, winner=chosen, base_service=BASE, **fields)
    return status(*nodes, phase=Phase.AWAITING_MEMBERS, attempt=known)


def awaiting_vote(**fields: Any) -> dict[str, Any]:
    """Return the response fields of a recovered service that the members have not accepted yet."""
    return {"key": KEY, "status": "Recovering", "state": "PartOfPublicNetwork", **fields}


def accepted() -> dict[str, Any]:
    return awaiting_vote(status="WaitingForRecoveryShares")


def observe(of: NetworkStatus, **observed: Any) -> Observation:
    reported = {"key": KEY, "status": "Opening"} if of.attempt is None else awaiting_vote()
    return observation(of, **{"answers": quorum("a", "b", **reported), "inputs": INPUTS, **observed})


def next_governance(of: NetworkStatus, **observed: Any) -> GovernanceStatus | None:
    """Return the next governance status. By default, the governance query and the nodes see the same service status."""
    context = Draft.of(_with_service_status(observe(of, **observed)))
    view = view_service(context, context.status.service.public_key, context.status.nodes)
    winner = context.status.attempt.winner if context.status.attempt is not None else None
    again = view_service(context, winner.public_key, context.status.nodes) if winner is not None else None
    return updated_governance(context, view, again)


def _with_service_status(observed: Observation) -> Observation:
    reported, network = observed.governance, observed.answers["a"].network
    if reported is None or reported.service_status is not None or network is None:
        return observed
    return replace(observed, governance=replace(reported, service_status=network.service_status))


def member(name: str, status: str = "Active", role: str = "Participant", *, recovers: bool = True) -> MemberState:
    return MemberState(IDS[name], status, PEMS[name], recovers, role)


def proposal(*actions: Action, voted: tuple[str, ...] = (), number: int = 1) -> ProposalState:
    ballots = frozenset(IDS[name] for name in voted)
    return ProposalState(f"{number:064x}", IDS["alice"], "Open", ballots, actions)


ALL = GovernanceState((member("alice"), member("bob"), member("carol", "Accepted")), 2)
OPENING = transition_service_to_open(SERVICE)
ACCEPTING = transition_service_to_open(SERVICE, BEFORE)


# Which node is queried


def queried_node(observed: Observation) -> str | None:
    node = governance_target(observed)
    return node.name if node is not None else None


def test_governance_is_queried_on_the_primary_while_awaiting_members() -> None:
    assert queried_node(observe(unopened())) == "a"
    assert queried_node(observe(recovering())) == "a"
    assert queried_node(observe(recovering(), answers=quorum("b", "a", **accepted()))) == "b"


def test_governance_is_not_queried_without_a_primary_or_a_ready_frontend() -> None:
    alone = {"a": answers("a", configs=[config("a", "b")], primary="a", **awaiting_vote())}
    assert queried_node(observe(recovering(), answers=alone)) is None
    closed = {
        name: replace(reported, ready_gov=False) for name, reported in quorum("a", "b", **awaiting_vote()).items()
    }
    assert queried_node(observe(recovering(), answers=closed)) is None


@pytest.mark.parametrize(
    "of",
    [
        status(record("a"), record("b"), phase=Phase.RUNNING, service=ServiceStatus(public_key=KEY, opened_at=at(0))),
        recovering(AttemptPhase.JOINING),
        recovering(reason="LossDoubted"),
        recovering(reason="TwoServices"),
        status(record("a"), attempt=attempt()),
    ],
)
def test_governance_is_not_queried_when_no_member_action_is_pending(of: NetworkStatus) -> None:
    assert queried_node(observe(of)) is None


def test_open_service_is_queried_if_the_operator_has_a_member() -> None:
    open_service = status(record("a"), record("b"), phase=Phase.RUNNING, service=ServiceStatus(public_key=KEY))
    with_member = spec(governance={"operatorMember": {"secretRef": {"name": "operator"}}})
    observed = observe(open_service, spec=with_member, answers=quorum("a", "b", key=KEY))
    assert queried_node(observed) == "a"


@pytest.mark.parametrize("reason", ["LossDoubted", "TwoServices"])
def test_operator_member_still_queries_governance_while_the_recovery_is_in_doubt(reason: str) -> None:
    with_member = spec(governance={"operatorMember": {"secretRef": {"name": "operator"}}})
    observed = observe(recovering(reason=reason), spec=with_member, governance=ALL)
    assert queried_node(observed) == "a"
    assert next_governance(recovering(reason=reason), spec=with_member, governance=ALL) is None, (
        "people are shown nothing of it"
    )
    assert queried_node(observe(recovering(AttemptPhase.JOINING), spec=with_member)) is None
    assert (
        queried_node(observe(recovering(reason=reason), spec=with_member, answers=quorum("b", "a", **accepted())))
        is None
    )


# The governance status


def test_status_lists_members_and_ballots_by_name(wording) -> None:
    reported = replace(ALL, proposals=(proposal(OPENING, voted=("alice",)),))
    found = next_governance(unopened(), governance=reported)
    assert found is not None
    assert (found.service, found.recovery_threshold) == (KEY, 2)
    assert (found.members.active, found.members.total, found.members.not_active) == (2, 3, ["carol"])
    assert found.members.recovery == ["alice", "bob"]
    [one] = found.proposals
    assert (one.state, one.proposer, one.opens, one.ballots, one.missing) == ("Open", "alice", True, ["alice"], ["bob"])
    assert KEY[:8] in one.actions[0]
    assert one.actions[0].replace(KEY[:8], "KEY") == wording


def test_member_that_is_not_in_the_spec_is_listed_by_id() -> None:
    stranger = MemberState("d" * 64, "Accepted", "PEM", recovers=False)
    found = next_governance(unopened(), governance=replace(ALL, members=(stranger,)))
    assert found is not None
    assert found.members.not_active == ["dddddddd…"]


def test_operator_member_is_excluded_from_member_counts_and_missing_ballots(wording) -> None:
    opening = transition_service_to_open(SERVICE, BEFORE)
    of_the_operator = replace(proposal(opening), proposer_id=IDS["carol"])
    reported = GovernanceState((member("alice"), member("carol", "Accepted", recovers=False)), 1, (of_the_operator,))
    found = next_governance(
        recovering(), governance=reported, operator_member=OperatorMemberView("s", member_id=IDS["carol"])
    )
    assert found is not None
    assert (found.members.active, found.members.total, found.members.not_active) == (1, 1, [])
    assert found.proposals[0].missing == ["alice"]
    assert found.proposals[0].proposer != "carol"
    assert found.proposals[0].proposer == wording


def test_members_without_a_share_are_not_listed_as_recovery_members() -> None:
    people = (member("alice", role="Owner"), member("bob", recovers=False), member("carol", role="NonParticipant"))
    found = next_governance(unopened(), governance=replace(ALL, members=people))
    assert found is not None
    assert found.members.recovery == ["alice"]


@pytest.mark.parametrize(
    ("of", "action", "opens"),
    [
        (unopened(), OPENING, True),
        (unopened(), transition_service_to_open(OTHER), False),
        (unopened(), remove_node("ab" * 32), False),
        (unopened(), {"name": "transition_service_to_open", "args": None}, False),
        (unopened(), {"name": "transition_service_to_open"}, False),
        (recovering(), ACCEPTING, True),
        (recovering(), OPENING, False),
        (recovering(), transition_service_to_open(SERVICE, OTHER), False),
    ],
)
def test_proposal_counts_as_an_opening_only_with_matching_service_identities(
    of: NetworkStatus, action: Action, opens: bool
) -> None:
    found = next_governance(of, governance=replace(ALL, proposals=(proposal(action),)))
    assert found is not None
    assert [one.opens for one in found.proposals] == [opens]


def test_opening_proposals_are_listed_first_and_the_list_is_capped() -> None:
    others = [proposal(trigger_snapshot(), number=number) for number in range(1, 20)]
    reported = replace(
        ALL, proposals=(*others, proposal(OPENING, number=99), proposal(OPENING, voted=("bob",), number=100))
    )
    found = next_governance(unopened(), governance=reported)
    assert found is not None
    assert (found.open_proposals, len(found.proposals)) == (21, SHOWN)
    assert [int(one.id, 16) for one in found.proposals[:3]] == [100, 99, 1]


def test_large_proposal_is_truncated_in_the_status() -> None:
    many = proposal(*({"name": "x" * 5000, "args": {}} for _ in range(500)))
    found = next_governance(unopened(), governance=replace(ALL, proposals=(many,)))
    assert found is not None
    assert len(found.model_dump_json()) < 10_000
    assert len(found.proposals[0].actions) == 11
    assert "490" in found.proposals[0].actions[-1]


@pytest.mark.parametrize("written", ["\x1b[2Kharmless", "\ud800", "a\nb", "\u202ereversed"])
def test_unprintable_characters_in_proposals_are_replaced(written: str) -> None:
    many = proposal({"name": written, "args": {}}, remove_node(written))
    found = next_governance(unopened(), governance=replace(ALL, proposals=(many,)))
    assert found is not None
    assert all(reported.isprintable() and "\ufffd" in reported for reported in found.proposals[0].actions)
    assert GovernanceStatus.model_validate_json(found.model_dump_json()) == found


def test_governance_status_of_the_same_service_is_kept_when_the_query_fails() -> None:
    before = next_governance(unopened(), governance=ALL)
    assert before is not None
    of = unopened().model_copy(update={"governance": before})
    assert next_governance(of) == before
    assert next_governance(of, governance=GovernanceState(problem="no complete answer")) == before
    assert (
        next_governance(recovering().model_copy(update={"governance": before.model_copy(update={"service": OLD})}))
        is None
    )


def test_proposal_accepted_between_two_queries_is_not_reported_as_missing() -> None:
    before = next_governance(recovering(), governance=replace(ALL, proposals=(proposal(ACCEPTING, voted=("alice",)),)))
    of = recovering().model_copy(update={"governance": before})
    assert next_governance(of, governance=replace(ALL, service_status="WaitingForRecoveryShares")) == before


@pytest.mark.parametrize(
    "of",
    [
        status(record("a"), record("b"), phase=Phase.RUNNING, service=ServiceStatus(public_key=KEY, opened_at=at(0))),
        recovering(AttemptPhase.JOINING),
    ],
)
def test_governance_status_is_cleared_when_no_member_action_is_pending(of: NetworkStatus) -> None:
    before = next_governance(unopened(), governance=ALL)
    assert before is not None
    assert before.service == KEY, "the status of another service would be cleared in any case"
    assert next_governance(of.model_copy(update={"governance": before}), governance=ALL) is None


def test_governance_status_is_cleared_when_decryption_starts() -> None:
    before = next_governance(recovering(), governance=ALL)
    of = recovering(timeline=Timeline(accepted_at=at(0))).model_copy(update={"governance": before})
    decrypting = quorum("a", "b", **accepted() | {"state": "ReadingPrivateLedger"})
    assert next_governance(of, answers=decrypting, governance=ALL) is None


# Shares


def test_shares_are_counted_once_the_service_is_accepted() -> None:
    of = recovering(timeline=Timeline(accepted_at=at(0)))
    reports = (
        ShareReport(KEY, IDS["bob"], 1, 2, at(5)),
        ShareReport(NEW, IDS["alice"], 2, 2, at(6)),  # of another attempt
    )
    found = next_governance(of, answers=quorum("a", "b", **accepted()), governance=ALL, share_reports=reports)
    assert found is not None
    assert found.shares == SharesStatus(submitted=1, threshold=2, reported_by=["bob"], at=at(5))
    before = next_governance(recovering(), governance=ALL, share_reports=reports)
    assert before is not None
    assert before.shares is None
