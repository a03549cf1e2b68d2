from collections.abc import Sequence
from dataclasses import replace
from datetime import datetime, timedelta
from typing import Any

import pytest

from ccf_operator.api.attempt_status import AttemptPhase, Start
from ccf_operator.api.node_status import Command, NodeRecord, StopReason
from ccf_operator.api.operator_member_status import OperatorMemberStatus
from ccf_operator.api.reasons import MemberReason, Reason
from ccf_operator.api.service_status import Configuration, HighWaterMark, QuorumStatus, Verdict
from ccf_operator.api.status import NetworkStatus
from ccf_operator.ccf.governance.actions import (
    remove_node,
    set_all_nodes_certificate_validity,
    set_recovery_threshold,
    transition_node_to_trusted,
    trigger_snapshot,
)
from ccf_operator.ccf.governance.messages import Action
from ccf_operator.ccf.governance.state import GovernanceState, MemberState, ProposalState
from ccf_operator.ccf.node_responses import NodeAnswers
from ccf_operator.constitution.opening import POSSIBLE, Evaluation, Outcome, not_run
from ccf_operator.domain.draft import Draft
from ccf_operator.domain.effects import AcknowledgeState, Propose, SignAsMember, Withdraw
from ccf_operator.domain.governance.operator_member import is_settled, member_standing
from ccf_operator.domain.governance.proposals import member_with_refusal, plan_member_signature, updated_operator_member
from ccf_operator.domain.membership.scaling import MembershipChanges
from ccf_operator.domain.observation import OperatorMemberView
from ccf_operator.domain.presentation.conditions import updated_conditions
from ccf_operator.domain.quorum.service import ServiceView
from ccf_operator.domain.recovery.recovered_network import recovering_view
from ccf_operator.domain.steps.scaling import ensure_nodes
from support.domain import given
from support.domain.given import (
    NEW,
    OLD,
    answers,
    attempt,
    chosen_node,
    config,
    configuration,
    context,
    node_id,
    pending,
    pod,
    quorum,
    record,
    spec,
    status,
    terminated,
    view,
)
from unit.domain.presentation.summaries import summarize

MEMBER, OTHER = "0e" * 32, "a1" * 32
KEY = OperatorMemberView("bank-operator", member_id=MEMBER, evaluation=POSSIBLE)
B, C, D, E = (record(name, joined_at=given.START) for name in "bcde")
ABC = [record("a", command=Command.START), B, C]
DEAD = [*ABC[:2], record("c", ended=terminated())]
JOINER = record("j", join_target="a")
ROWS = {"a": "Trusted", "b": "Trusted", "c": "Trusted", "j": "Pending"}
TRUSTED = transition_node_to_trusted(node_id("j"), "251231000000Z")


def sign(ctx: Draft, recovering: ServiceView | None, asked: MembershipChanges) -> None:
    ctx.status.operator_member = member_with_refusal(ctx)
    ctx.status.operator_member = updated_operator_member(ctx)
    ctx.status.operator_member, signed = plan_member_signature(ctx, view(ctx), recovering, asked)
    ctx.add(*signed)


def member(**fields: Any) -> MemberState:
    known: dict[str, Any] = {"member_id": MEMBER, "status": "Active", "certificate": "PEM", "recovers": False}
    return MemberState(**{**known, **fields})


def consortium(*proposals: ProposalState, service: str = "Open", **fields: Any) -> GovernanceState:
    alice = MemberState(OTHER, "Active", "PEM", recovers=True)
    return GovernanceState((alice, member(**fields)), 1, proposals, service_status=service)


def open_proposal(*actions: Action, by: str = MEMBER, votes: Sequence[str] = (), number: int = 1) -> ProposalState:
    return ProposalState(f"{number:064d}", by, "Open", frozenset(votes), actions)


def without_minority(*, joiner: bool = True, members: str = "abc") -> dict[str, NodeAnswers]:
    responses = quorum("a", "b", members=members, rows=ROWS if joiner else {k: v for k, v in ROWS.items() if k != "j"})
    return {**responses, "j": pending("j")} if joiner else responses


def context_with(
    nodes: list[NodeRecord],
    said: dict[str, NodeAnswers],
    governance: GovernanceState | None = None,
    *,
    known: Configuration | None = None,
    before: NetworkStatus | None = None,
    verdict: Verdict = Verdict.DEGRADED,
    wanted: int = 3,
    **observed: Any,
) -> Draft:
    """Plan membership changes and signatures for one reconcile, by default with an active operator member."""
    of = before or status(
        *nodes, configuration=known or configuration("a", "b", "c"), quorum=QuorumStatus(verdict=verdict)
    )
    defaults: dict[str, Any] = {"operator_member": KEY, "governance": governance or consortium(), **observed}
    ctx = context(of, answers=said, spec=spec(nodes=wanted), **defaults)
    asked = ensure_nodes(ctx, view(ctx)) if of.attempt is None else MembershipChanges()
    sign(ctx, None, asked)
    return ctx


def signed(ctx: Draft) -> list[SignAsMember]:
    return [effect for effect in ctx.effects if isinstance(effect, AcknowledgeState | Propose | Withdraw)]


def proposed(ctx: Draft) -> list[tuple[str, str]]:
    """Return the name and the target node of each proposed action."""
    made = [effect for effect in signed(ctx) if isinstance(effect, Propose)]
    assert len(made) <= 1
    names = {node_id(name): name for name in "abcdefgj"}
    return [(action["name"], names[action["args"]["node_id"]]) for effect in made for action in effect.actions]


REPLACED = [("remove_node", "c"), ("transition_node_to_trusted", "j")]


# Nodes


def test_a_lost_minority_is_replaced_in_one_proposal() -> None:
    ctx = context_with([*DEAD, JOINER], without_minority())
    assert proposed(ctx) == REPLACED
    [message] = signed(ctx)
    assert (message.through, message.member_id) == ("a", MEMBER)


def joining_through_silent_node(*proposals: ProposalState) -> Draft:
    """Scale from five nodes to six. The host of `e`, which was the primary when `j` was created, is unreachable."""
    nodes = [*ABC, D, E, record("j", join_target="e")]
    rows = {**dict.fromkeys("abcde", "Trusted"), "j": "Pending"}
    responses = {**quorum(*"abcd", members="abcde", rows=rows), "j": pending("j")}
    before = status(*nodes, configuration=configuration(*"abcde"), quorum=given.quorum_without("e"))
    return context_with(nodes, responses, consortium(*proposals), before=before, wanted=6)


def test_joiner_with_an_unresponsive_target_is_not_proposed() -> None:
    ctx = joining_through_silent_node()
    assert not signed(ctx)
    assert not ensure_nodes(ctx, view(ctx)).trust


def test_proposal_for_a_joiner_with_an_unresponsive_target_stays_open_but_is_not_shown() -> None:
    ctx = joining_through_silent_node(open_proposal(TRUSTED, votes=[OTHER]))
    assert not signed(ctx)
    assert ctx.status.operator_member is not None
    assert ctx.status.operator_member.proposal is None


def test_unresponsive_join_target_that_blocks_a_replacement_is_reported(wording) -> None:
    nodes = [*ABC, record("d", ended=terminated()), record("e"), record("j", join_target="e")]
    rows = {**dict.fromkeys("abcde", "Trusted"), "j": "Pending"}
    responses = {**quorum(*"abc", members="abcde", rows=rows), "j": pending("j")}
    before = status(*nodes, configuration=configuration(*"abcde"), quorum=given.quorum_without("e"))
    ctx = context_with(
        nodes, responses, consortium(open_proposal(remove_node(node_id("d")), TRUSTED)), before=before, wanted=5
    )
    summary = summarize(ctx, view(ctx), None, ensure_nodes(ctx, view(ctx)))
    assert summary.reason is Reason.NODES_ENDED
    assert "kubectl get networkpolicy" in summary.next_step
    assert summary.next_step == wording


def test_joiner_is_stopped_when_its_unresponsive_target_is_removed() -> None:
    nodes = [*ABC, record("e", stop=StopReason.RETIRED), record("j", join_target="e")]
    ctx = context_with(nodes, {**quorum(*"abc", rows=ROWS), "j": pending("j")}, wanted=4)
    assert not signed(ctx)
    assert [one.stop for one in ctx.status.nodes if one.name == "j"] == [StopReason.TARGET_GONE]


SOON = given.START + timedelta(days=2)
RENEWED = set_all_nodes_certificate_validity("251231000000Z", 365)


def expiring(*proposals: ProposalState, nodes: Sequence[NodeRecord] = ABC) -> Draft:
    """Reconcile a service whose node certificates expire soon."""
    records = [record.model_copy(update={"certificate_expires_at": SOON}) for record in nodes]
    ended = any(record.ended for record in nodes)
    reported = without_minority(joiner=False) if ended else quorum("a", "b", "c", rows=ROWS)
    return context_with(
        records, reported, consortium(*proposals), verdict=Verdict.DEGRADED if ended else Verdict.HEALTHY
    )


def test_certificates_are_renewed_before_they_expire() -> None:
    [message] = signed(expiring())
    assert isinstance(message, Propose)
    assert message.actions == (RENEWED,)


def test_open_renewal_from_an_earlier_day_is_not_proposed_again() -> None:
    before = set_all_nodes_certificate_validity("251227000000Z", 365)
    assert signed(expiring(open_proposal(before))) == []
    assert signed(expiring(open_proposal(before, by=OTHER))) == []


def test_membership_changes_take_precedence_over_certificate_renewal() -> None:
    [message] = signed(expiring(open_proposal(RENEWED, votes=[OTHER]), nodes=DEAD))
    assert isinstance(message, Withdraw)
    assert proposed(expiring(nodes=DEAD)) == [("remove_node", "c")]


def test_unneeded_snapshot_proposal_is_withdrawn_while_a_renewal_waits() -> None:
    snapshot = open_proposal(trigger_snapshot(), votes=[OTHER], number=2)
    [message] = signed(expiring(open_proposal(RENEWED), snapshot))
    assert isinstance(message, Withdraw)
    assert message.proposal_id == snapshot.proposal_id


def during_a_backup(nodes, *proposals):
    """Reconcile a service whose node certificates expire soon, while a backup waits for a snapshot."""
    records = [one.model_copy(update={"certificate_expires_at": SOON}) for one in nodes]
    before = status(
        *records,
        configuration=configuration("a", "b", "c"),
        quorum=QuorumStatus(verdict=Verdict.DEGRADED),
        high_water_mark=HighWaterMark(tx_id="2.100", service=OLD, seen_at=given.START),
    )
    copier = pod("backup-1", labels={"ccf.dev/role": "copier", "ccf.dev/awaited-seqno": "100"})
    said = without_minority(joiner=False) if nodes is DEAD else quorum("a", "b", "c", rows=ROWS)
    pods = {**context(before).observation.pods, copier.name: copier}
    return context_with(records, said, consortium(*proposals), before=before, pods=pods)


@pytest.mark.parametrize(("nodes", "waiting"), [(ABC, RENEWED), (DEAD, remove_node(node_id("c")))])
def test_snapshot_for_a_backup_does_not_wait_for_the_votes_on_another_proposal(nodes, waiting):
    first, snapshot = open_proposal(waiting, votes=[OTHER]), open_proposal(trigger_snapshot(), number=2)
    assert [one.actions for one in signed(during_a_backup(nodes, first))] == [(trigger_snapshot(),)]

    both = during_a_backup(nodes, snapshot, first)
    assert signed(both) == []
    assert both.status.operator_member.proposal.id == first.proposal_id


def test_terminated_node_is_removed_immediately_if_no_joiner_is_pending() -> None:
    assert proposed(context_with(DEAD, without_minority(joiner=False))) == REPLACED[:1]


def test_the_row_of_a_terminated_joiner_is_removed():
    responses = quorum("a", "b", "c", rows=ROWS)
    ctx = context_with([*ABC, record("j", ended=terminated())], responses, verdict=Verdict.HEALTHY)
    assert [message.actions for message in signed(ctx)] == [(remove_node(node_id("j")),)]


def test_the_row_of_a_terminated_joiner_is_not_mixed_into_another_proposal():
    ctx = context_with([*DEAD, record("j", ended=terminated())], quorum("a", "b", members="abc", rows=ROWS))
    assert [message.actions for message in signed(ctx)] == [(remove_node(node_id("c")),)]


def test_nothing_is_signed_for_a_healthy_network() -> None:
    assert not signed(context_with(ABC, quorum("a", "b", "c", rows={n: "Trusted" for n in "abc"})))


@pytest.mark.parametrize(
    "observed",
    [
        {"j": NodeAnswers(reached=False, problem="timed out")},
        {"j": replace(pending("j"), node_id=node_id("x"))},
        {"j": answers("j", configs=None)},
    ],
    ids=["silent", "another node answers", "not waiting"],
)
def test_joiner_that_does_not_confirm_its_id_and_pending_state_is_not_trusted(observed: dict[str, NodeAnswers]) -> None:
    assert proposed(context_with([*DEAD, JOINER], {**without_minority(), **observed})) == REPLACED[:1]


def test_joiner_that_is_being_stopped_is_not_trusted() -> None:
    pods = {name: pod(name, deleting=name == "j") for name in "abj"}
    assert proposed(context_with([*DEAD, JOINER], without_minority(), pods=pods)) == REPLACED[:1]
    stopped = record("j", join_target="a", stop="NotNeeded")
    assert proposed(context_with([*DEAD, stopped], without_minority())) == REPLACED[:1]


def test_node_that_the_operator_did_not_create_is_not_trusted() -> None:
    assert proposed(context_with(DEAD, without_minority())) == REPLACED[:1]


def test_applied_but_uncommitted_change_is_not_proposed_again() -> None:
    rows = {**ROWS, "c": "Retired", "j": "Trusted"}
    responses = {**quorum("a", "b", members="abc", rows=rows), "j": pending("j")}
    assert not signed(context_with([*DEAD, JOINER], responses))


def test_surplus_nodes_leave_one_at_a_time() -> None:
    five = [*ABC, record("d"), record("e")]
    responses = quorum("a", "b", "c", "d", "e", rows={n: "Trusted" for n in "abcde"})
    known = configuration(*"abcde")
    assert len(proposed(context_with(five, responses, known=known))) == 1
    assert not signed(context_with(five, responses, known=known, wanted=5))


def with_surplus_node(*silent: str, trusted: str = "abcd", leads: str = "a", **observed: Any) -> Draft:
    """Reconcile a service that has one node more than the spec requests."""
    reported = [name for name in trusted if name not in silent and name != leads]
    responses = quorum(leads, *reported, members=trusted, rows={n: "Trusted" for n in trusted})
    known = configuration(*trusted)
    return context_with([record(n) for n in trusted], responses, known=known, wanted=len(trusted) - 1, **observed)


@pytest.mark.parametrize("votes", [[], [OTHER]])
@pytest.mark.parametrize("silent", ["", "b", "c", "d"])
def test_open_removal_of_a_surplus_node_is_kept_when_a_node_is_unresponsive(silent: str, votes: list[str]) -> None:
    for name in "bcd":
        governance = consortium(open_proposal(remove_node(node_id(name)), votes=votes))
        ctx = with_surplus_node(*silent, governance=governance)
        assert not signed(ctx), name
        assert ctx.status.operator_member is not None
        assert ctx.status.operator_member.proposal is not None
        assert name in ctx.status.operator_member.proposal.what[0]


def test_removal_of_a_surplus_node_is_withdrawn_if_it_becomes_the_primary() -> None:
    [message] = signed(with_surplus_node(leads="d", governance=consortium(open_proposal(remove_node(node_id("d"))))))
    assert isinstance(message, Withdraw)


def test_removal_that_would_lose_the_quorum_is_replaced_by_a_safe_one() -> None:
    [message] = signed(
        with_surplus_node("c", "d", trusted="abcde", governance=consortium(open_proposal(remove_node(node_id("e")))))
    )
    assert isinstance(message, Withdraw)
    assert proposed(with_surplus_node("c", "d", trusted="abcde")) == [("remove_node", "d")]


def test_removal_proposed_by_another_member_does_not_change_the_operators_choice() -> None:
    theirs = open_proposal(remove_node(node_id("b")), by=OTHER)
    assert proposed(with_surplus_node("d", governance=consortium(theirs))) == [("remove_node", "d")]


def test_choice_among_surplus_nodes_of_equal_age_is_deterministic() -> None:
    for order in ("abcd", "dcba", "cdba"):
        nodes = [record(n) for n in order]
        responses = quorum("a", "b", "c", "d", rows={n: "Trusted" for n in "abcd"})
        assert proposed(context_with(nodes, responses, known=configuration(*"abcd"))) == [("remove_node", "d")]


def test_own_proposal_with_malformed_actions_is_withdrawn() -> None:
    arguments: list[Any] = [None, [], {"node_id": [{}]}, {}]
    odd: list[Action] = [{"name": "remove_node", "args": args} for args in arguments]
    [message] = signed(with_surplus_node(governance=consortium(open_proposal(*odd))))
    assert isinstance(message, Withdraw)


@pytest.mark.parametrize("verdict", [Verdict.SUSPECTED, Verdict.LOST, Verdict.UNKNOWN])
def test_nothing_is_signed_without_a_confirmed_quorum(verdict: Verdict) -> None:
    assert not signed(context_with([*DEAD, JOINER], without_minority(), verdict=verdict))


def test_nodes_stopped_by_a_start_decision_are_not_removed() -> None:
    known = {"configuration": configuration("a", "b", "c"), "quorum": QuorumStatus(verdict=Verdict.DEGRADED)}
    begun = Start(token="1-x", attempt=1, decision="drill", at=DEAD[0].planned_at)
    of = status(*DEAD, JOINER, start=begun, **known)
    ctx = context(of, answers=without_minority(), operator_member=KEY, governance=consortium())
    sign(ctx, None, MembershipChanges())
    assert not signed(ctx)


def test_while_a_change_is_under_way_no_other_is_proposed() -> None:
    two = (config("a", "b", "c"), config("a", "b", "j", seqno=20))
    responses = {n: answers(n, configs=two, primary="a", acks={"a": 20, "b": 20}, rows=ROWS) for n in "abj"}
    assert not signed(context_with([*DEAD, JOINER], responses))


def test_without_a_primary_or_an_open_service_nothing_is_signed() -> None:
    alone = {"a": answers("a", configs=[config("a", "b", "c")], rows=ROWS), "j": pending("j")}
    assert not signed(context_with([*DEAD, JOINER], alone))
    shut = {name: replace(one, ready_app=False) for name, one in without_minority().items()}
    assert not signed(context_with([*DEAD, JOINER], shut))


def test_operator_does_not_propose_the_first_opening() -> None:
    of = status(*ABC, configuration=configuration("a", "b", "c"), quorum=QuorumStatus(verdict=Verdict.HEALTHY))
    of.service.opened_at = None
    responses = quorum("a", "b", "c", status="Opening")
    assert not signed(context_with(ABC, responses, consortium(service="Opening"), before=of))


# Proposals that are already open


@pytest.mark.parametrize("by", [MEMBER, OTHER])
def test_open_proposal_is_not_duplicated(by: str) -> None:
    open_one = open_proposal(TRUSTED, remove_node(node_id("c")), by=by)
    assert not signed(context_with([*DEAD, JOINER], without_minority(), consortium(open_one)))


@pytest.mark.parametrize(
    "valid_from",
    ["260301000000Z", "260101000100Z", "251130000000Z", "", "yesterday", "2025-12-31 00:00:00", 251231, None],
)
@pytest.mark.parametrize("by", [MEMBER, OTHER])
def test_trust_proposal_with_an_unexpected_valid_from_is_not_reused(by: str, valid_from: Any) -> None:
    odd = {"name": "transition_node_to_trusted", "args": {"node_id": node_id("j"), "valid_from": valid_from}}
    governance = consortium(open_proposal(remove_node(node_id("c")), odd, by=by, votes=[OTHER]))
    ctx = context_with([*DEAD, JOINER], without_minority(), governance)
    assert ctx.status.operator_member is not None
    assert ctx.status.operator_member.proposal is None, "nobody is asked to vote for it"
    if by == MEMBER:
        assert isinstance(signed(ctx)[0], Withdraw)
    else:
        assert proposed(ctx) == REPLACED


@pytest.mark.parametrize("days", [1, 400, "90", 0])
def test_trust_proposal_with_another_validity_period_is_not_reused(days: Any) -> None:
    limited = transition_node_to_trusted(node_id("j"), "251231000000Z", days)
    governance = consortium(open_proposal(remove_node(node_id("c")), limited, by=OTHER))
    assert proposed(context_with([*DEAD, JOINER], without_minority(), governance)) == REPLACED


@pytest.mark.parametrize("valid_from", ["251231000000Z", "251203000000Z", "251231120000Z"])
def test_trust_proposal_from_a_recent_day_is_reused(valid_from: str) -> None:
    some_day = open_proposal(remove_node(node_id("c")), transition_node_to_trusted(node_id("j"), valid_from), by=OTHER)
    assert not signed(context_with([*DEAD, JOINER], without_minority(), consortium(some_day)))


def test_unrelated_proposal_does_not_delay_a_replacement() -> None:
    other = open_proposal(remove_node(node_id("b")), by=OTHER)
    assert proposed(context_with([*DEAD, JOINER], without_minority(), consortium(other))) == REPLACED


def test_outdated_proposal_is_withdrawn_first() -> None:
    outdated = open_proposal(remove_node(node_id("c")), transition_node_to_trusted(node_id("x"), ""), votes=[OTHER])
    [message] = signed(context_with([*DEAD, JOINER], without_minority(), consortium(outdated)))
    assert isinstance(message, Withdraw)
    assert message.proposal_id == outdated.proposal_id


@pytest.mark.parametrize("votes", [[], [OTHER]])
@pytest.mark.parametrize("silent", ["j", "b"])
def test_open_proposal_is_kept_while_a_node_is_briefly_unresponsive(silent: str, votes: list[str]) -> None:
    five = [*DEAD, D, E, JOINER]
    rows = {**ROWS, "d": "Trusted", "e": "Trusted"}
    responses = {**quorum("a", "b", "d", "e", members="abcde", rows=rows), "j": pending("j")}
    known = configuration(*"abcde")
    begun = context_with(five, responses, known=known, wanted=5)
    [sent] = signed(begun)
    assert isinstance(sent, Propose)
    assert len(sent.actions) == 2
    quiet = {name: one for name, one in responses.items() if name != silent}
    ctx = context_with(five, quiet, consortium(open_proposal(*sent.actions, votes=votes)), known=known, wanted=5)
    assert not signed(ctx)
    assert ctx.status.operator_member is not None
    assert ctx.status.operator_member.proposal is not None


def test_proposal_to_trust_a_terminated_joiner_is_withdrawn() -> None:
    gone = record("j", join_target="a", ended=terminated())
    both = open_proposal(remove_node(node_id("c")), TRUSTED, votes=[OTHER])
    [message] = signed(context_with([*DEAD, gone], without_minority(), consortium(both)))
    assert isinstance(message, Withdraw)


def test_incomplete_proposal_is_withdrawn_only_if_it_has_no_ballots() -> None:
    less = open_proposal(remove_node(node_id("c")))
    assert isinstance(signed(context_with([*DEAD, JOINER], without_minority(), consortium(less)))[0], Withdraw)
    voted = open_proposal(remove_node(node_id("c")), votes=[OTHER])
    ctx = context_with([*DEAD, JOINER], without_minority(), consortium(voted))
    assert not signed(ctx)
    assert ctx.status.operator_member is not None
    assert ctx.status.operator_member.proposal is not None, "members are asked to go on with it"
    assert ctx.status.operator_member.proposal.id == voted.proposal_id


def test_proposals_that_the_operator_did_not_create_are_not_withdrawn() -> None:
    theirs = open_proposal(set_recovery_threshold(2))
    assert proposed(context_with([*DEAD, JOINER], without_minority(), consortium(theirs))) == REPLACED
    others = open_proposal(remove_node(node_id("b")), by=OTHER)
    assert not signed(context_with(ABC, quorum("a", "b", "c", rows={n: "Trusted" for n in "abc"}), consortium(others)))


def test_nothing_is_proposed_if_the_governance_state_is_inconsistent_or_incomplete() -> None:
    later = replace(consortium(), service_status="WaitingForRecoveryShares")
    assert not signed(context_with([*DEAD, JOINER], without_minority(), later))
    partly = replace(consortium(), problem="no answer from /gov/members/proposals")
    assert not signed(context_with([*DEAD, JOINER], without_minority(), partly))


# Retries and backoff


def after_a_crash(ctx: Draft, seconds: float, governance: GovernanceState | None = None, **key: Any) -> Draft:
    """Reconcile as a restarted operator that has only the stored status."""
    kept = NetworkStatus.model_validate_json(ctx.status.model_dump_json(by_alias=True))
    observed: dict[str, Any] = {"after": seconds, "operator_member": replace(KEY, **key)}
    return context_with([], without_minority(), governance, before=kept, **observed)


def test_possibly_sent_message_is_signed_again_with_backoff() -> None:
    first = context_with([*DEAD, JOINER], without_minority())
    assert not signed(after_a_crash(first, 4))
    again = after_a_crash(first, 5)
    assert signed(again) == signed(first)
    assert not signed(after_a_crash(again, 14))
    assert signed(after_a_crash(again, 15))


def test_unreadable_secret_does_not_reset_the_backoff() -> None:
    first = context_with([*DEAD, JOINER], without_minority())
    unread = after_a_crash(first, 1, member_id=None, problem=MemberReason.SECRET_UNUSABLE, detail="no answer")
    assert not usable(unread)
    assert not signed(after_a_crash(unread, 4))
    assert signed(after_a_crash(unread, 5)) == signed(first)


def test_rejection_is_cleared_when_the_operator_member_changes() -> None:
    first = context_with([*DEAD, JOINER], without_minority())
    [sent] = signed(first)
    refused = after_a_crash(first, 1, refused={sent.token: "403 not allowed"})
    new = "ff" * 32
    another = after_a_crash(refused, 2, consortium(member_id=new), member_id=new)
    assert not usable(refused)
    assert usable(after_a_crash(another, 2.5, consortium(member_id=new), member_id=new))


def test_a_message_that_arrived_is_not_signed_again() -> None:
    first = context_with([*DEAD, JOINER], without_minority())
    [sent] = signed(first)
    assert isinstance(sent, Propose)
    assert not signed(after_a_crash(first, 3600, consortium(open_proposal(*sent.actions))))


def test_different_message_is_signed_only_after_one_second() -> None:
    first = context_with(DEAD, without_minority(joiner=False))
    known = {key: getattr(first.status, key) for key in ("configuration", "quorum", "operator_member")}
    kept = status(*DEAD, JOINER, **known)
    assert not signed(context_with([], without_minority(), before=kept, after=0.5))
    assert proposed(context_with([], without_minority(), before=kept, after=1)) == REPLACED


def test_rejection_by_ccf_is_reported_and_marks_the_member_unusable_until_a_retry_succeeds() -> None:
    first = context_with([*DEAD, JOINER], without_minority())
    [sent] = signed(first)
    refused = after_a_crash(first, 6, refused={sent.token: "400 ProposalFailedToValidate: unknown action remove_node"})
    how = member_standing(refused)
    assert how is not None
    assert how.reason is MemberReason.REFUSED
    assert "unknown action remove_node" in how.message
    assert not usable(refused)
    assert signed(refused) == [sent]

    later = after_a_crash(refused, 7)
    assert not usable(later), "it is known to the next operator, too"
    taken = after_a_crash(later, 20, consortium(open_proposal(*sent.actions)))  # type: ignore[union-attr]
    assert not signed(taken)
    assert usable(after_a_crash(taken, 21, consortium(open_proposal(*sent.actions))))  # type: ignore[union-attr]


def usable(ctx: Draft) -> bool:
    return ctx.status.operator_member is not None and ctx.status.operator_member.usable


# The state of the operator member


def test_a_member_that_has_not_acknowledged_the_state_does_so_first() -> None:
    ctx = context_with([*DEAD, JOINER], without_minority(), consortium(status="Accepted"))
    [message] = signed(ctx)
    assert isinstance(message, AcknowledgeState)
    assert not usable(ctx)


def test_operator_member_acknowledges_the_state_before_the_first_opening() -> None:
    of = status(*ABC, configuration=configuration("a", "b", "c"), quorum=QuorumStatus(verdict=Verdict.HEALTHY))
    of.service.opened_at = None
    opening = consortium(status="Accepted", service="Opening")
    ctx = context_with(ABC, quorum("a", "b", "c", status="Opening"), opening, before=of)
    assert isinstance(signed(ctx)[0], AcknowledgeState)


BLOCKED = Evaluation(Outcome.BLOCKED, "It is counted.", "Exclude it.", may_activate=False)


@pytest.mark.parametrize(
    ("evaluation", "reason"),
    [
        (None, MemberReason.NOT_ACTIVE),
        (BLOCKED, MemberReason.WOULD_BLOCK_RECOVERY),
        (not_run("no answer"), MemberReason.CONSTITUTION_UNCHECKED),
    ],
)
def test_evaluation_prevents_an_activation_but_never_stops_an_active_member(evaluation, reason) -> None:
    own = replace(KEY, evaluation=evaluation)
    ctx = context_with([*DEAD, JOINER], without_minority(), consortium(status="Accepted"), operator_member=own)
    assert (signed(ctx), member_standing(ctx).reason) == ([], reason)
    assert "MembersCannotOpen" not in {one.reason for one in updated_conditions(ctx, None)}
    assert proposed(context_with([*DEAD, JOINER], without_minority(), operator_member=own)) == REPLACED


def test_blocking_active_member_is_reported_until_an_evaluation_clears_it() -> None:
    before = None
    for evaluation in (BLOCKED, None, not_run("no answer"), POSSIBLE):
        own = replace(KEY, evaluation=evaluation)
        ctx = context_with(ABC, quorum("a", "b", "c"), before=before, operator_member=own)
        before = ctx.status
        before.conditions = updated_conditions(ctx, None)
        before.operator_member = OperatorMemberStatus(member_id=own.member_id)
        reporting = {one.type: one.status for one in before.conditions if BLOCKED.fix in one.message}
        assert reporting == ({} if evaluation is POSSIBLE else {"Recoverable": "False", "OperatorMemberUsable": "True"})
        assert is_settled(before, own) is (evaluation is POSSIBLE)


FORBIDDEN = OperatorMemberView("bank-operator", problem=MemberReason.SECRET_FORBIDDEN, detail="may not")


@pytest.mark.parametrize(
    ("observed", "reason"),
    [
        ({"operator_member": FORBIDDEN}, MemberReason.SECRET_FORBIDDEN),
        ({"governance": GovernanceState(problem="no answer")}, MemberReason.NOT_ASKED),
        ({"governance": GovernanceState((MemberState(OTHER, "Active", "PEM", True),))}, MemberReason.NOT_A_MEMBER),
        ({"governance": consortium(recovers=True)}, MemberReason.RECOVERY_MEMBER),
        ({"governance": consortium(status="Accepted")}, MemberReason.NOT_ACTIVE),
        ({}, MemberReason.USABLE),
    ],
)
def test_operator_member_reports_its_state_and_proposes_only_if_usable(
    observed: dict[str, Any], reason: MemberReason
) -> None:
    ctx = context_with([*DEAD, JOINER], without_minority(), **observed)
    how = member_standing(ctx)
    assert how is not None
    assert how.reason is reason
    assert how.message
    assert usable(ctx) is (reason is MemberReason.USABLE)
    assert any(isinstance(effect, Propose) for effect in ctx.effects) is (reason is MemberReason.USABLE)


def test_nothing_is_signed_or_reported_without_an_operator_member() -> None:
    ctx = context_with([*DEAD, JOINER], without_minority(), operator_member=None)
    assert not signed(ctx)
    assert ctx.status.operator_member is None
    assert member_standing(ctx) is None


def test_failed_governance_query_keeps_the_status_of_the_same_member() -> None:
    voting = consortium(open_proposal(remove_node(node_id("c")), TRUSTED, votes=[OTHER]))
    first = context_with([*DEAD, JOINER], without_minority(), voting)
    assert first.status.operator_member is not None
    known = first.status.operator_member.proposal
    assert known is not None
    assert known.ballots == 1
    first.status.observed_generation = first.generation
    second = context_with([], without_minority(), GovernanceState(problem="no answer"), before=first.status)
    assert second.status.operator_member == first.status.operator_member
    another = replace(KEY, member_id="ff" * 32)
    third = context_with(
        [], without_minority(), GovernanceState(problem="no answer"), before=first.status, operator_member=another
    )
    assert not usable(third)


# The opening after a recovery


def recovering(
    governance: GovernanceState | None = None,
    *,
    previous: str = OLD,
    state: str = "Recovering",
    expires_at: datetime | None = None,
    **fields: Any,
) -> Draft:
    """Reconcile a recovered network that waits for its members.

    `expires_at` is the expiry of its node certificates. `fields` apply to the attempt.
    """
    known: dict[str, Any] = {"winner": chosen_node("a"), "phase": AttemptPhase.AWAITING_MEMBERS, **fields}
    ends = {"certificate_expires_at": expires_at}
    nodes = [record("a", command=Command.RECOVER, attempt=1, **ends), record("b", attempt=1, **ends)]
    responses = quorum("a", "b", key=NEW, status=state, state="PartOfPublicNetwork", previous=previous, ready_app=False)
    of = status(*nodes, attempt=attempt(**known))
    answered = replace(governance or consortium(), service_status=state)
    ctx = context(of, answers=responses, operator_member=KEY, governance=answered)
    assert ctx.status.attempt is not None
    assert ctx.status.attempt.winner is not None
    offered = recovering_view(ctx)
    sign(ctx, offered, MembershipChanges())
    return ctx


def test_the_opening_of_the_winner_is_proposed_with_both_identities() -> None:
    [message] = signed(recovering())
    assert isinstance(message, Propose)
    [action] = message.actions
    assert action["name"] == "transition_service_to_open"
    assert action["args"] == {"next_service_identity": f"PEM {NEW}", "previous_service_identity": f"PEM {OLD}"}


@pytest.mark.parametrize(
    "fields",
    [
        {"phase": AttemptPhase.JOINING},
        {"reason": Reason.LOSS_DOUBTED},
        {"reason": "TwoServices"},
        {"previous": NEW},
        {"state": "WaitingForRecoveryShares"},
        {"winner": chosen_node("a", public_key="2" * 64)},
    ],
    ids=[
        "losers may live",
        "doubted",
        "the lost one is back",
        "goes on from another service",
        "accepted already",
        "not the winner's",
    ],
)
def test_opening_is_not_proposed_unless_the_winner_is_ready_for_a_vote(fields: dict[str, Any]) -> None:
    assert not signed(recovering(**fields))


@pytest.mark.parametrize(("reason", "renewed"), [(None, [RENEWED]), ("TwoServices", [])])
def test_certificates_are_renewed_while_shares_are_awaited(reason: str | None, renewed: list[Action]) -> None:
    """A node that joins a recovered service aborts if the certificates have expired."""
    network = configuration("a", "b").model_copy(update={"service": NEW})
    ctx = recovering(state="WaitingForRecoveryShares", reason=reason, network=network, expires_at=SOON)
    assert [action for message in signed(ctx) if isinstance(message, Propose) for action in message.actions] == renewed


@pytest.mark.parametrize("reason", [Reason.LOSS_DOUBTED, Reason.TWO_SERVICES])
def test_own_opening_proposal_is_withdrawn_while_the_recovery_is_in_doubt(reason: str) -> None:
    [sent] = signed(recovering())
    assert isinstance(sent, Propose)
    theirs = open_proposal(*sent.actions, by=OTHER, number=2)
    mine = open_proposal(*sent.actions, votes=[OTHER])
    [message] = signed(recovering(consortium(theirs, mine), reason=reason))
    assert isinstance(message, Withdraw)
    assert (message.proposal_id, message.through) == (mine.proposal_id, "a")
    assert not signed(recovering(consortium(theirs), reason=reason)), "what others propose is theirs"
    [again] = signed(recovering())
    assert again == sent


def test_open_proposal_from_the_lost_service_is_withdrawn() -> None:
    old = open_proposal(TRUSTED)
    [message] = signed(recovering(consortium(old)))
    assert isinstance(message, Withdraw)


def test_an_opening_with_a_certificate_that_was_renewed_since_is_replaced() -> None:
    [sent] = signed(recovering())
    assert isinstance(sent, Propose)
    assert not signed(recovering(consortium(open_proposal(*sent.actions))))
    renewed = {"name": sent.actions[0]["name"], "args": {**sent.actions[0]["args"], "next_service_identity": "before"}}
    [message] = signed(recovering(consortium(open_proposal(renewed))))
    assert isinstance(message, Withdraw)


def test_certificates_are_renewed_while_the_opening_waits_for_votes() -> None:
    network = configuration("a", "b").model_copy(update={"service": NEW})

    def next_signed(*proposals: ProposalState) -> list[SignAsMember]:
        return signed(recovering(consortium(*proposals), network=network, expires_at=SOON))

    [first] = next_signed()
    assert isinstance(first, Propose)
    assert [action["name"] for action in first.actions] == ["transition_service_to_open"]
    [second] = next_signed(opening := open_proposal(*first.actions, votes=[OTHER]))
    assert isinstance(second, Propose)
    assert second.actions == (RENEWED,)
    assert next_signed(opening, open_proposal(RENEWED, number=2)) == []
