from ccf_operator.api.governance_status import GovernanceStatus, MembersStatus, ProposalStatus, SharesStatus
from ccf_operator.ccf.governance.action_descriptions import THE_OPERATOR, describe_actions
from ccf_operator.domain.presentation.member_instructions import (
    how_to_open,
    how_to_submit_shares,
    proposals_so_far,
    shares_so_far,
)
from ccf_operator.domain.presentation.message import optional
from support.domain.given import NEW, attempt, context, status

NETWORK = context(status(), namespace="prod")
ID = "3f2a91bc" + "0" * 56


def governance_with(
    *proposals: ProposalStatus, late: tuple[str, ...] = (), shares: SharesStatus | None = None
) -> GovernanceStatus:
    return GovernanceStatus(
        service=NEW,
        recovery_threshold=2,
        members=MembersStatus(active=3 - len(late), total=3, not_active=list(late), recovery=["alice", "bob", "carol"]),
        proposals=list(proposals),
        open_proposals=len(proposals),
        shares=shares,
    )


def opening(*voted: str, missing: tuple[str, ...] = ()) -> ProposalStatus:
    return ProposalStatus(
        id=ID, state="Open", actions=["open"], opens=True, proposer="alice", ballots=list(voted), missing=list(missing)
    )


def test_instructions_are_generic_if_the_governance_state_is_unknown(wording) -> None:
    assert proposals_so_far(None) == ""
    assert shares_so_far(None) == ""
    reported = optional(*how_to_open(NETWORK, None, "IDENTITY")).next_step
    assert "kubectl ccf ack bank -n prod" in reported
    assert "kubectl ccf open bank -n prod" in reported
    assert "transition_service_to_open" in reported
    assert "IDENTITY" in reported
    assert reported == wording


def test_operator_is_not_described_like_a_named_member() -> None:
    governance = governance_with(opening("alice").model_copy(update={"proposer": THE_OPERATOR}))
    assert proposals_so_far(governance).startswith("The operator has proposed")
    assert "the key of the operator member" in how_to_open(NETWORK, governance, "IDENTITY")[0].text
    [removal] = describe_actions([{"name": "remove_member", "args": {"member_id": ID}}], {ID: THE_OPERATOR})
    assert removal == "remove the operator member (3f2a91bc…)"


def test_inactive_members_are_instructed_to_acknowledge_first(wording) -> None:
    progress = proposals_so_far(governance_with(late=("carol",)))
    assert "carol" in progress
    assert progress == wording
    reported = optional(*how_to_open(NETWORK, governance_with(late=("carol",)), "IDENTITY")).next_step
    assert (
        reported.index("carol")
        < reported.index("kubectl ccf ack bank -n prod")
        < reported.index("kubectl ccf open bank -n prod")
    )
    assert reported == wording


def test_nobody_is_instructed_to_acknowledge_during_a_recovery() -> None:
    """CCF refuses to activate a recovery member then (CCF facts §8.2), and the active members can open the service."""
    recovering = context(status(attempt=attempt()))
    for governance in (None, governance_with(late=("carol",)), governance_with(opening("alice"), late=("carol",))):
        assert "kubectl ccf ack" not in optional(*how_to_open(recovering, governance, "IDENTITY")).next_step


def test_vote_instruction_names_only_members_without_a_ballot(wording) -> None:
    governance = governance_with(opening("alice", missing=("bob", "carol")))
    progress = proposals_so_far(governance)
    assert all(data in progress for data in ("3f2a91bc", "alice", "bob", "carol"))
    assert progress == wording
    reported = optional(*how_to_open(NETWORK, governance, "IDENTITY")).next_step
    assert all(data in reported for data in ("bob", "carol", ID, "kubectl ccf vote bank 3f2a91bc yes -n prod"))
    assert "alice" not in reported
    assert reported == wording


def test_message_for_a_proposal_without_ballots_matches_the_golden_file(wording) -> None:
    assert proposals_so_far(governance_with(opening(missing=("alice",)))) == wording


def test_unrelated_proposal_does_not_change_the_opening_instructions(wording) -> None:
    other = opening("alice").model_copy(update={"opens": False})
    assert proposals_so_far(governance_with(other)) == proposals_so_far(governance_with())
    assert how_to_open(NETWORK, governance_with(other), "IDENTITY") == how_to_open(
        NETWORK, governance_with(), "IDENTITY"
    )
    assert proposals_so_far(governance_with(other)) == wording


def test_proposer_is_instructed_to_withdraw_a_proposal_still_open_after_all_ballots(wording) -> None:
    reported = optional(*how_to_open(NETWORK, governance_with(opening("alice", "bob", "carol")), "IDENTITY")).next_step
    assert "kubectl ccf withdraw bank 3f2a91bc -n prod" in reported
    assert "alice" in reported
    assert reported == wording


def test_opening_of_a_new_service_waits_for_the_inactive_founders(wording) -> None:
    governance = governance_with(opening("alice"))
    governance.members.not_active = ["bob", "carol"]
    reported = optional(*how_to_open(NETWORK, governance, "IDENTITY")).next_step
    assert [f"kubectl ccf {verb} bank" in reported for verb in ("ack", "open", "withdraw")] == [True, True, False]
    assert reported == wording


def test_share_instruction_names_only_members_who_have_not_reported_a_share(wording) -> None:
    none, one = SharesStatus(threshold=2), SharesStatus(submitted=1, threshold=2, reported_by=["bob"])
    assert shares_so_far(none) == wording
    assert "bob" in shares_so_far(one)
    assert shares_so_far(one) == wording
    assert how_to_submit_shares(NETWORK, None).command == "kubectl ccf submit-share bank -n prod"
    reported = str(how_to_submit_shares(NETWORK, governance_with(shares=one)))
    assert [name for name in ("alice", "bob", "carol") if name in reported] == ["alice", "carol"]
    assert "kubectl ccf submit-share bank -n prod" in reported
