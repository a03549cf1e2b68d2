from dataclasses import replace
from typing import Any

import pytest

from ccf_operator.api.attempt_status import Attempt, AttemptPhase, Candidate, Start
from ccf_operator.api.governance_status import GovernanceStatus, MembersStatus, ProposalStatus, SharesStatus
from ccf_operator.api.node_status import Command, Silence, TerminationEvidence, UnresponsiveCause
from ccf_operator.api.obstacle_status import Obstacle, ObstacleSource
from ccf_operator.api.operator_member_status import AwaitedProposal, OperatorMemberStatus
from ccf_operator.api.required_action import ActionKind, Actor
from ccf_operator.api.restore_status import OrphanedVolume, OrphanedVolumes
from ccf_operator.api.service_status import QuorumStatus, ServiceStatus, Verdict
from ccf_operator.api.status import JoinFailures, NetworkStatus, Phase
from ccf_operator.domain.membership.scaling import MembershipChanges
from ccf_operator.domain.observation import ContainerView
from ccf_operator.domain.phase.facts import Facts
from ccf_operator.domain.phase.rules import keeps_last_phase
from ccf_operator.domain.presentation.message import Message
from ccf_operator.domain.presentation.reasons import MEANINGS, Health, health_of
from ccf_operator.domain.presentation.second_node_advice import add_wait_for_second_node
from ccf_operator.domain.quorum.service import view_service
from ccf_operator.model import labels
from support.domain.given import (
    NEW,
    OLD,
    UID,
    answers,
    at,
    attempt,
    chosen_node,
    config,
    configuration,
    context,
    inputs,
    labels_of,
    machine,
    node_id,
    pod,
    quorum,
    record,
    recovered,
    service,
    spec,
    status,
    terminated,
    view,
)
from unit.domain.presentation.summaries import Summary, summarize

FIRST = record("a", command=Command.START, volume="v-a")
UNOPENED = ServiceStatus(public_key=OLD, certificate="PEM")


def summary_of(of: NetworkStatus, *, governance: MembershipChanges | None = None, **observed: Any) -> Summary:
    ctx = context(of, **observed)
    running = of.attempt
    key = running.winner.public_key if running is not None and running.winner is not None else None
    recovering = view_service(ctx, key, ctx.status.nodes) if key is not None else None
    return summarize(ctx, view(ctx), recovering, governance or MembershipChanges())


def verdict(which: Verdict, **fields: Any) -> QuorumStatus:
    return QuorumStatus(verdict=which, message="what was seen", **fields)


# Before the opening


def test_name_conflict_blocks_a_new_network() -> None:
    taken = ("PodDisruptionBudget bank-trusted", "Service bank")
    summary = summary_of(status(FIRST, service=service(opened_at=None, public_key=None)), name_taken=taken)
    assert (summary.phase, summary.reason) == (Phase.BLOCKED, "NameTaken")
    assert "Service bank" in summary.next_step
    mark = f"{labels.NETWORK_UID}={UID}"
    assert f"kubectl annotate poddisruptionbudget/bank-trusted service/bank {mark}" in summary.next_step


def test_name_conflict_does_not_hide_the_state_of_an_open_service() -> None:
    assert summary_of(status(FIRST), name_taken=("PodDisruptionBudget bank-recovery",)).reason != "NameTaken"


def test_orphaned_volumes_block_and_offer_adoption_only_if_they_have_a_ledger() -> None:
    unknown = OrphanedVolume(name="v-x", uid="u", shows="holds who knows what")
    summary = summary_of(NetworkStatus(orphaned_volumes=OrphanedVolumes(token="found-1", volumes=[unknown])))
    assert (summary.phase, summary.reason) == (Phase.BLOCKED, "VolumesFound")
    assert "v-x" in summary.message
    assert unknown.shows in summary.message
    assert '"token": "found-1", "action": "Ignore"' in summary.next_step
    assert "Adopt" not in summary.next_step
    ledger = unknown.model_copy(update={"service": OLD})
    assert (
        "Adopt"
        in summary_of(NetworkStatus(orphaned_volumes=OrphanedVolumes(token="found-1", volumes=[ledger]))).next_step
    )


def test_no_decision_is_offered_while_orphaned_volumes_are_scanned(wording) -> None:
    volumes = [OrphanedVolume(name=f"v-{n}", uid=f"u{n}", service=OLD, being_read=n == 2) for n in range(3)]
    summary = summary_of(NetworkStatus(orphaned_volumes=OrphanedVolumes(volumes=volumes)))
    assert (summary.phase, summary.reason) == (Phase.BLOCKED, "VolumesFound")
    assert summary.next_step == wording
    assert "CCFRecoveryDecision" not in summary.next_step


def test_scan_advice_is_omitted_if_the_scanned_volume_has_an_obstacle() -> None:
    volumes = [OrphanedVolume(name=f"v-{n}", uid=f"u{n}", service=OLD, being_read=n == 2) for n in range(3)]
    ctx = context(NetworkStatus(orphaned_volumes=OrphanedVolumes(volumes=volumes)))
    no_room = Obstacle(
        source=ObstacleSource.API_SERVER, object="PersistentVolumeClaim v-1", reason="QuotaExceeded", since=at(0)
    )
    without_obstacle = summarize(ctx, view(ctx), None, MembershipChanges()).next_step
    assert without_obstacle
    ctx.status.obstacles = [no_room]
    assert summarize(ctx, view(ctx), None, MembershipChanges()).next_step == without_obstacle
    ctx.status.obstacles = [no_room.model_copy(update={"object": "PersistentVolumeClaim v-2"})]
    assert summarize(ctx, view(ctx), None, MembershipChanges()).next_step == ""


@pytest.mark.parametrize(
    "nodes",
    [
        (),
        (FIRST.model_copy(update={"pod_uid": None}),),
        (FIRST.model_copy(update={"ended": terminated()}),),
    ],
    ids=["nothing planned", "planned, and cannot be made", "the last try has ended"],
)
def test_missing_inputs_are_reported_until_the_first_node_runs(nodes: Any) -> None:
    of = status(*nodes, service=ServiceStatus())
    summary = summary_of(of, inputs=inputs("ConfigMap constitution does not exist"), claims={})
    assert (summary.phase, summary.reason) == (Phase.CREATING, "InputsMissing")
    assert "constitution" in summary.message


def test_failed_first_node_is_reported_with_its_error_and_next_steps(wording) -> None:
    gone = FIRST.model_copy(
        update={"ended": terminated().model_copy(update={"message": "bad threshold", "exit_code": 105})}
    )
    summary = summary_of(status(gone, service=ServiceStatus()))
    assert (summary.phase, summary.reason) == (Phase.BLOCKED, "StartFailed")
    assert "105" in summary.message
    assert "bad threshold" in summary.message
    assert summary.next_step == wording
    assert "delete ccf" in summary.next_step
    assert "pvc" not in summary.next_step


def test_first_node_that_never_started_is_reported_as_being_retried() -> None:
    rejected = terminated(TerminationEvidence.NEVER_STARTED).model_copy(update={"reason": "NodeAffinity"})
    summary = summary_of(status(FIRST.model_copy(update={"ended": rejected}), service=ServiceStatus()))
    assert (summary.phase, summary.reason) == (Phase.CREATING, "StartFailed")
    assert health_of(summary.phase, summary.reason) is Health.WORKS
    assert (summary.phase, summary.reason) in {(phase, one.reason) for one in MEANINGS for phase in one.phases}


def test_first_node_that_may_have_run_unobserved_blocks_the_network() -> None:
    evicted = terminated(TerminationEvidence.NEVER_STARTED).model_copy(
        update={"reason": "Evicted", "message": "low on memory", "exit_code": None, "unseen": True}
    )
    summary = summary_of(status(FIRST.model_copy(update={"ended": evicted}), service=ServiceStatus()))
    assert (summary.phase, summary.reason) == (Phase.BLOCKED, "StartFailed")
    assert "Evicted" in summary.message
    assert "low on memory" in summary.message
    assert "delete ccf" in summary.next_step


def test_killed_first_node_blocks_with_advice_to_delete_the_network(wording) -> None:
    gone = FIRST.model_copy(update={"ended": terminated()})
    summary = summary_of(status(gone, service=ServiceStatus()))
    assert (summary.phase, summary.reason) == (Phase.BLOCKED, "StartFailed")
    assert summary.next_step == wording
    assert "delete ccf" in summary.next_step


def test_one_adopt_command_is_offered_for_each_possible_service() -> None:
    volumes = [OrphanedVolume(name=f"v-{n}", uid=f"u{n}", service=key) for n, key in enumerate((OLD, NEW))]
    summary = summary_of(
        NetworkStatus(orphaned_volumes=OrphanedVolumes(token="found-1", volumes=volumes, to_choose_from=["v-0", "v-1"]))
    )
    for one in ("v-0", "v-1"):
        assert f'"action": "Adopt", "volume": "{one}"' in summary.next_step


def test_message_reports_why_the_first_node_is_pending(wording) -> None:
    of = status(FIRST, service=ServiceStatus())
    unplaced = summary_of(of, pods={"a": pod("a", unschedulable="no machine")}).message
    assert "no machine" in unplaced
    assert unplaced == wording
    stuck = pod("a", stage=ContainerView(waiting_reason="ImagePullBackOff", waiting_message="no such image"))
    pulling = summary_of(of, pods={"a": stuck}).message
    assert "ImagePullBackOff" in pulling
    assert "no such image" in pulling


def test_unresponsive_first_node_or_joiner_is_reported_with_its_address(wording) -> None:
    silence = Silence(
        since=at(0), cause=UnresponsiveCause.TIMED_OUT, address="10.0.0.1:8443", words="connection timed out"
    )
    first = FIRST.model_copy(update={"silence": silence, "node_id": None})
    of = status(first, service=ServiceStatus())
    assert silence.address not in summary_of(of, after=29).message
    assert summary_of(of, after=29).message == wording
    summary = summary_of(of, after=30)
    assert (summary.phase, summary.reason) == (Phase.CREATING, "Starting")
    assert silence.address in summary.message
    assert summary.message == wording
    joiner = record("j", node_id=None, silence=silence)
    summary = summary_of(status(FIRST.model_copy(update={"joined_at": at(0)}), joiner, service=UNOPENED), after=30)
    assert silence.address in summary.message
    assert summary.message == wording


def test_join_failures_appear_in_the_message(wording) -> None:
    failures = JoinFailures(count=3, last_at=at(0), message="j: it ended (exit code 134)")
    of = status(FIRST.model_copy(update={"joined_at": at(0)}), service=UNOPENED, join_failures=failures)
    summary = summary_of(of)
    assert (summary.phase, summary.reason) == (Phase.CREATING, "Joining")
    assert failures.message in summary.message
    assert summary.message == wording


@pytest.mark.parametrize("judged", [Verdict.LOST, Verdict.SUSPECTED])
def test_advice_never_deletes_the_pvcs_of_a_possibly_opened_service(judged: Verdict, wording) -> None:
    summary = summary_of(status(FIRST, service=UNOPENED, quorum=verdict(judged)))
    assert "kubectl -n default delete ccf bank" in summary.next_step
    assert "pvc" not in summary.next_step
    assert summary.next_step == wording


def test_quorum_loss_before_the_opening_blocks_the_network() -> None:
    summary = summary_of(status(FIRST, service=UNOPENED, quorum=verdict(Verdict.LOST)))
    assert (summary.phase, summary.reason) == (Phase.BLOCKED, "LostBeforeOpen")


GOVERNANCE = GovernanceStatus(
    service=OLD,
    members=MembersStatus(active=2, total=3, not_active=["carol"], recovery=["alice", "bob"]),
    proposals=[
        ProposalStatus(id="ab" * 32, state="Open", actions=[], opens=True, proposer="alice", missing=["alice", "bob"])
    ],
    shares=SharesStatus(submitted=1, threshold=2, reported_by=["alice"]),
)


def test_ballots_and_next_steps_are_reported_before_the_opening(wording) -> None:
    nodes = [record(n, joined_at=at(0)) for n in "abc"]
    summary = summary_of(status(*nodes, service=UNOPENED, governance=GOVERNANCE))
    assert all(data in summary.message for data in ("abababab", "alice", "bob"))
    assert summary.message == wording
    assert summary.next_step.index("carol") < summary.next_step.index("kubectl ccf ack bank -n default")
    assert "kubectl ccf vote bank abababab yes -n default" in summary.next_step
    assert "bank-service-identity" in summary.next_step, "without the plugin, too"


def test_suspected_loss_before_the_opening_is_not_reported_as_awaiting_members() -> None:
    nodes = [record(n, joined_at=at(0)) for n in "abc"]
    assert summary_of(status(*nodes, service=UNOPENED)).phase is Phase.AWAITING_OPEN
    of = status(*nodes, service=UNOPENED, quorum=verdict(Verdict.SUSPECTED))
    assert summary_of(of).reason == "QuorumSuspected"


# Open


def test_quorum_loss_without_an_attempt_blocks_only_if_recovery_is_disabled() -> None:
    of = status(record("a"), quorum=verdict(Verdict.LOST))
    disabled = summary_of(of, spec=spec(recovery={"mode": "Disabled"}))
    assert (disabled.phase, disabled.reason) == (Phase.BLOCKED, "RecoveryDisabled")
    assert '"mode":"Automatic"' in disabled.next_step
    between = summary_of(of)
    assert (between.phase, between.reason) == (Phase.RECOVERING, "BetweenAttempts")


@pytest.mark.parametrize(("reason", "stays"), [("Running", True), ("", False), ("Edited", False)])
def test_last_phase_is_kept_during_a_brief_outage_only_if_its_reason_is_valid(reason: str, stays: bool) -> None:
    silent = QuorumStatus(verdict=Verdict.HEALTHY, unseen_since=at(0))
    of = status(record("a"), phase="Running", reason=reason, quorum=silent)
    assert keeps_last_phase(Facts(context(of))) is stays


def test_suspected_loss_on_an_unready_host_advises_the_out_of_service_taint(wording) -> None:
    dark = {"m1": machine(ready=False)}
    of = status(record("a"), quorum=verdict(Verdict.SUSPECTED), configuration=configuration("a"))
    summary = summary_of(of, machines=dark)
    assert (summary.phase, summary.reason) == (Phase.DEGRADED, "QuorumSuspected")
    assert summary.required.kind is ActionKind.RELEASE_MACHINES
    assert summary.next_step == wording
    assert "out-of-service" in summary.next_step


def test_node_that_needs_a_terminated_joiner_for_quorum_gets_advice_to_delete_its_pod() -> None:
    # CCF facts §0.9. The node's own report does not prove the loss, but it shows which action would.
    of = status(record("a"), record("j", ended=terminated()), quorum=verdict(Verdict.SUSPECTED))
    responses = {"a": answers("a", configs=[config("a"), config("a", "j", seqno=30)])}
    assert "kubectl -n default delete pod a" in summary_of(of, answers=responses).next_step


def test_summary_distinguishes_terminated_unresponsive_and_healthy_nodes(wording) -> None:
    abc = configuration("a", "b", "c")
    nodes = [record("a"), record("b"), record("c", ended=terminated())]
    dead = summary_of(
        status(*nodes, configuration=abc, quorum=verdict(Verdict.DEGRADED)), governance=MembershipChanges(ended=("x",))
    )
    assert (dead.phase, dead.reason) == (Phase.DEGRADED, "NodesEnded")
    assert "remove_node x" in dead.next_step
    failures = JoinFailures(count=3, last_at=at(0), message="j: it ended (exit code 0)")
    alone = summary_of(status(*nodes, configuration=abc, quorum=verdict(Verdict.DEGRADED), join_failures=failures))
    assert failures.message in alone.message
    assert alone.message == wording
    silent = summary_of(status(*nodes[:2], record("c"), configuration=abc, quorum=verdict(Verdict.DEGRADED)))
    assert (silent.phase, silent.reason, silent.message) == (Phase.DEGRADED, "NodesSilent", "what was seen")
    whole = summary_of(status(*nodes[:2], record("c"), configuration=abc, quorum=verdict(Verdict.HEALTHY)))
    assert (whole.phase, whole.next_step) == (Phase.RUNNING, "")


def test_trust_and_removal_are_requested_in_one_proposal(wording) -> None:
    asked = MembershipChanges(trust=(record("n"),), ended=(node_id("c"),))
    summary = summary_of(status(record("a"), record("c"), quorum=verdict(Verdict.HEALTHY)), governance=asked)
    required = summary.required
    assert (required.actor, required.kind) == (Actor.MEMBERS, ActionKind.TRUST_OR_REMOVE_NODES)
    assert f"transition_node_to_trusted {node_id('n')}" in summary.next_step
    assert f"remove_node {node_id('c')}" in summary.next_step
    assert summary.next_step == wording


def with_operator_member(**fields: Any) -> Summary:
    """Return the summary for a network with a terminated node, a pending joiner and an operator member."""
    of = status(FIRST, record("b"), record("c", ended=terminated()), configuration=configuration("a", "b", "c"))
    of.operator_member = OperatorMemberStatus(member_id="0e", **fields)
    of.quorum = QuorumStatus(verdict=Verdict.DEGRADED)
    asked = MembershipChanges(trust=(record("j"),), ended=(node_id("c"),))
    return summary_of(of, governance=asked, answers=quorum("a", "b", members="abc"))


def test_membership_change_needs_members_only_if_the_operator_member_is_unusable() -> None:
    assert with_operator_member(usable=True).next_step == ""
    required = with_operator_member(usable=False).required
    assert (required.actor, required.kind) == (Actor.MEMBERS, ActionKind.TRUST_OR_REMOVE_NODES)


def test_open_proposal_of_the_operator_requires_members_to_vote(wording) -> None:
    waits = AwaitedProposal(id="12345678" * 8, what=["remove node c"], ballots=1)
    step = with_operator_member(usable=True, proposal=waits)
    assert (step.required.actor, step.required.kind) == (Actor.MEMBERS, ActionKind.VOTE_ON_PROPOSAL)
    assert "kubectl ccf vote bank 12345678 yes -n default" in step.next_step
    assert "remove node c" in step.next_step
    assert step.next_step == wording


# Recovering


def recovering(phase: AttemptPhase, *candidates: Candidate, **fields: Any) -> Attempt:
    return attempt(*(candidates or (recovered("a", "2.20"),)), phase=phase, **fields)


def chosen(phase: AttemptPhase, **fields: Any) -> Attempt:
    winner = chosen_node("r-a")
    return recovering(phase, winner=winner, network=configuration("r-a"), **fields)


WINNER = record("r-a", volume="v-a", command=Command.RECOVER, attempt=1)


def test_summary_includes_the_reason_and_message_of_the_attempt(wording) -> None:
    of = recovering(AttemptPhase.RECOVERING, reason="TryingAgain", message="v-a will be tried again")
    summary = summary_of(status(attempt=of))
    assert (summary.phase, summary.reason) == (Phase.RECOVERING, "TryingAgain")
    assert summary.message == wording
    assert "v-a will be tried again" in summary.message


def test_approval_advice_differs_when_data_may_be_lost(wording) -> None:
    lost = recovering(AttemptPhase.AWAITING_APPROVAL, reason="ApprovalRequired", message="m", possible_loss=["l"])
    assert summary_of(status(attempt=lost)).next_step == wording
    ready = recovering(AttemptPhase.AWAITING_APPROVAL, reason="ApprovalRequired", message="ready")
    assert '"action": "Approve"' in summary_of(status(attempt=ready)).next_step
    assert summary_of(status(attempt=ready)).next_step != summary_of(status(attempt=lost)).next_step


def test_joining_phase_reports_pending_joiners_and_remaining_losers(wording) -> None:
    of = chosen(AttemptPhase.JOINING)
    responses = quorum("r-a", key=NEW, status="Recovering")
    j = record("j", attempt=1, planned_at=at(0))
    assert summary_of(status(WINNER, j, attempt=of), answers=responses).message == wording
    left = record("r-b", volume="v-b", command=Command.RECOVER, attempt=1, stop="Loser")
    summary = summary_of(status(WINNER, left, attempt=of), answers=responses)
    assert summary.reason == "LosersRemain"
    assert "r-b" in summary.message
    assert "out-of-service" in summary.next_step


def test_winner_with_a_trusted_joiner_that_is_behind_is_not_advised_to_open_alone(wording) -> None:
    of = chosen(AttemptPhase.JOINING)
    of.network = configuration("r-a").model_copy(update={"pending": [[node_id("r-a"), node_id("j")]]})
    ctx = context(status(WINNER, record("j", attempt=1), attempt=of), after=61)
    message = add_wait_for_second_node(ctx, Message())
    assert str(message) == wording
    assert ("recovery abort" in message.next_step, "spec.nodes" in message.next_step) == (True, False)


@pytest.mark.parametrize(("after", "reason"), [(59, "Joining"), (61, "LosersRemain")])
def test_loser_that_does_not_terminate_is_reported_while_the_winner_is_alone(after: int, reason: str) -> None:
    left = record("r-b", volume="v-b", command=Command.RECOVER, attempt=1, stop="Loser")
    of = status(WINNER, left, record("j", attempt=1), attempt=chosen(AttemptPhase.JOINING))
    assert summary_of(of, answers=quorum("r-a", key=NEW, status="Recovering"), after=after).reason == reason


def test_recovered_network_without_a_primary_gets_advice_after_30_seconds() -> None:
    of = status(WINNER, attempt=chosen(AttemptPhase.AWAITING_MEMBERS, leaderless_since=at(0)))
    electing = summary_of(of, after=29)
    assert (electing.phase, electing.reason, electing.next_step) == (Phase.AWAITING_MEMBERS, "Electing", "")
    summary = summary_of(of, after=30)
    assert (summary.phase, summary.reason) == (Phase.RECOVERING, "NoPrimary")
    assert "kubectl -n default delete pod r-a" in summary.next_step
    gone = summary_of(of, after=30, pods={}).next_step
    assert "delete pod" not in gone
    assert "out-of-service" in gone


@pytest.mark.parametrize(
    ("said", "state", "reason"),
    [
        ("Recovering", "PartOfPublicNetwork", "AcceptService"),
        ("WaitingForRecoveryShares", "PartOfPublicNetwork", "RecoveryShares"),
        ("WaitingForRecoveryShares", "ReadingPrivateLedger", "Decrypting"),
        ("Open", "PartOfNetwork", "Opening"),
        ("WaitingForRecoveryShares", "PartOfNetwork", "DeadEndSuspected"),
    ],
)
def test_reason_and_next_step_follow_the_state_of_the_recovered_service(said: str, state: str, reason: str) -> None:
    of = status(WINNER, attempt=chosen(AttemptPhase.AWAITING_MEMBERS))
    summary = summary_of(of, answers=quorum("r-a", key=NEW, status=said, state=state))
    assert (summary.phase, summary.reason) == (Phase.AWAITING_MEMBERS, reason)
    assert bool(summary.next_step) == (reason in ("AcceptService", "RecoveryShares"))


def test_ballots_shares_and_next_steps_are_reported_after_a_recovery(wording) -> None:
    of = status(WINNER, attempt=chosen(AttemptPhase.AWAITING_MEMBERS), governance=GOVERNANCE)
    accept = summary_of(of, answers=quorum("r-a", key=NEW, status="Recovering", state="PartOfPublicNetwork"))
    assert (accept.reason, accept.required.kind) == ("AcceptService", ActionKind.ACCEPT_SERVICE)
    assert accept.message == wording
    assert "kubectl ccf vote bank abababab yes -n default" in accept.next_step
    assert "/node/service/previous_identity" in accept.next_step
    assert "r-a.bank-nodes.default" in accept.next_step
    shares = summary_of(
        of, answers=quorum("r-a", key=NEW, status="WaitingForRecoveryShares", state="PartOfPublicNetwork")
    )
    assert (shares.reason, shares.required.kind) == ("RecoveryShares", ActionKind.SUBMIT_SHARES)
    assert "alice" in shares.message
    assert shares.message == wording
    assert "kubectl ccf submit-share bank -n default" in shares.next_step
    assert "bob" in shares.next_step
    assert "alice" not in shares.next_step


def test_message_reports_decryption_progress(wording) -> None:
    [reported] = quorum("r-a", key=NEW, status="WaitingForRecoveryShares", state="ReadingPrivateLedger").values()
    assert reported.state is not None
    far = replace(reported, state=replace(reported.state, last_recovered_seqno=800, recovery_target_seqno=3948))
    of = status(WINNER, attempt=chosen(AttemptPhase.AWAITING_MEMBERS))
    message = summary_of(of, answers={"r-a": far}).message
    assert "800" in message
    assert "3948" in message
    assert message == wording


def test_nodes_that_are_missing_from_a_recovered_service_are_named(wording) -> None:
    of = status(WINNER, record("late", attempt=1), attempt=chosen(AttemptPhase.AWAITING_MEMBERS))
    shares = quorum("r-a", key=NEW, status="WaitingForRecoveryShares", state="PartOfPublicNetwork")
    reported = summary_of(of, answers=shares).message
    assert reported == wording


def test_started_recovery_names_nodes_that_may_have_run_unobserved(wording) -> None:
    unseen = terminated(TerminationEvidence.NEVER_STARTED)
    unseen.unseen = True
    known = record("b", ended=unseen), record("c", ended=terminated(TerminationEvidence.NEVER_STARTED))
    begun = Start(token="start-1", attempt=1, decision="drill", at=at(0), ending_since=at(0))
    summary = summary_of(status(record("a", ended=terminated()), *known, start=begun), after=10**4)
    assert summary.message == wording
    assert "out-of-service" in summary.next_step


@pytest.mark.parametrize(("unready", "stays"), [("a", True), ("ab", False)])
def test_last_phase_is_not_kept_if_most_nodes_have_stopped_serving(unready: str, stays: bool) -> None:
    nodes = [record(name, serving=True) for name in "abc"]
    pods = {it.name: pod(it.name, labels=labels_of(it), ready=it.name not in unready) for it in nodes}
    silent = QuorumStatus(verdict=Verdict.HEALTHY, unseen_since=at(0))
    of = status(*nodes, phase="Running", reason="Running", quorum=silent, configuration=configuration(*"abc"))
    assert keeps_last_phase(Facts(context(of, pods=pods))) is stays
    assert stays or summary_of(of, pods=pods).reason == "NodesSilent"
