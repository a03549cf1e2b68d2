"""The mutations that a fixed scenario of `model/steps/scenarios.py` catches."""

from collections.abc import Iterator
from dataclasses import replace
from datetime import timedelta
from typing import Any

from ccf_operator.api.attempt_status import CandidateResult
from ccf_operator.api.node_status import Ended, TerminationEvidence
from ccf_operator.api.service_status import HighWaterMark
from ccf_operator.domain.draft import Draft
from ccf_operator.domain.membership import joiner_planning
from ccf_operator.domain.nodes import termination
from ccf_operator.domain.nodes.new_records import new_node
from ccf_operator.domain.quorum import quorum_loss as loss
from ccf_operator.domain.quorum.quorum_loss import QuorumLoss
from ccf_operator.domain.quorum.service import ServiceView
from ccf_operator.domain.recovery import ranking, recovered_network, results, tokens
from ccf_operator.domain.recovery.next_attempt import may_begin_attempt
from ccf_operator.domain.recovery.results import Judgement
from ccf_operator.domain.recovery.transitions import AttemptState
from ccf_operator.domain.steps import attempt_lifecycle
from ccf_operator.domain.steps.fencing import start_candidates
from ccf_operator.model import labels
from ccf_operator.model.txid import recovered_tx_id
from histories.mutations.mutation import Mutation
from histories.mutations.replacements import return_false, return_none, return_true, yield_nothing
from model.steps import scenarios


def _holds_nothing(_observation: Any, _pod: Any) -> None:
    return None


def _not_ready_proves_termination(record: Any, pod: Any, machines: Any, now: Any, watched_since: Any) -> Ended | None:
    found = machines.get(record.machine.name) if record.machine is not None else None
    if found is not None and not found.ready:
        return Ended(evidence=TerminationEvidence.CONTAINER_TERMINATED, at=now)
    return _prove_node_termination(record, pod, machines, now, watched_since)


_prove_node_termination = termination.prove_node_termination


def _silence_is_loss(possible: Any, ended: Any, testimonies: Any) -> QuorumLoss:
    return QuorumLoss(True, "nobody answers") if not list(testimonies) else _judge_loss(possible, ended, [])


_judge_loss = loss.judge_loss


def _unknown_to_any_primary(_context: Draft, view: ServiceView, record: Any) -> bool:
    return view.leader is not None and record.node_id not in {row.node_id for row in view.leader.nodes}


def _winner_is_chosen_again(context: Draft, base: Any, loss: Any) -> Any:
    observed = recovered_network.recovering_view(context)
    context.attempt.winner = None
    return observed


def _no_record(_self: Any, _volume: str) -> Iterator[Any]:
    return iter(())


def _same_generation(*arguments: Any) -> Any:
    record = _new_node(*arguments)
    record.generation = min(record.generation, 1)  # a lowered counter alone is raised again
    return record


_new_node = new_node


def _accept_any_candidate(attempt: Any, answers: Any, report: Any) -> Judgement | None:
    network = answers.network
    return Judgement(
        CandidateResult.RECOVERED,
        tx_id=recovered_tx_id(network.create_tx_id),
        create_tx_id=network.create_tx_id,
        service_certificate=network.service_certificate,
        service_key=network.service_key,
    )


def _by_seqno(found: Any) -> list[Any]:
    return sorted(_recovered(found), key=lambda c: -ranking.ledger_end(c).seqno)


_recovered = ranking.recovered_candidates


def _mark_from_any_service(context: Draft, view: ServiceView) -> HighWaterMark | None:
    commits = [a.commit for a in context.observation.answers.values() if a.commit is not None]
    key = context.status.service.public_key
    if not commits or key is None:
        return context.status.high_water_mark
    return HighWaterMark(tx_id=str(max(commits)), service=key, seen_at=context.now)


def _any_node_reports_open(self: ServiceView) -> bool:
    return any(a.network is not None and a.network.service_status == "Open" for a in self.answers.values())


def _lost_if_winner_terminated(context: Draft, view: Any) -> QuorumLoss:
    record = context.status.node(context.winner.node)
    return QuorumLoss(record is not None and record.ended is not None, "the winner has ended")


def _supersede_after_a_day(context: Draft, view: Any) -> bool:
    attempt = context.attempt
    since = attempt.timeline.chosen_at or context.now
    if context.now - since > timedelta(days=1):
        attempt_lifecycle.supersede_attempt(context, "the members did not come")
    return context.status.attempt is not attempt


def _truncate_lineage(context: Draft) -> None:
    number, winner = context.attempt.number, context.winner
    _complete_attempt(context)
    volume = context.status.volume(winner.volume)
    if volume is not None and number:
        volume.lineage = volume.lineage[-1:]


_complete_attempt = attempt_lifecycle.complete_attempt


def _fence_sequentially(context: Draft, loss: Any) -> None:
    attempt = context.attempt
    waiting = [c for c in attempt.candidates if c.result is None]
    others, attempt.candidates = attempt.candidates, waiting[:1] if waiting else attempt.candidates
    _fence(context, loss)
    attempt.candidates = others


_fence = start_candidates


def _judge_ignoring(**believed: Any) -> Any:
    """Return a `judge_recovery` that skips the check of the recovery count or of the previous service."""

    def judge(attempt: Any, answers: Any, report: Any) -> Judgement | None:
        network = answers.network
        if "count" in believed:
            network = replace(network, recovery_count=attempt.base_recovery_count + 1)
        key = attempt.base_service if "previous" in believed else answers.previous_identity_key
        return _judge_recovered(attempt, replace(answers, network=network, previous_identity_key=key), report)

    return judge


_judge_recovered = results.judge_recovery


def _old_certificate(context: Draft, wanted: joiner_planning.WantedJoiners) -> Any:
    return _next_joiner(context, replace(wanted, certificate=context.status.service.certificate or ""))


_next_joiner = joiner_planning.next_joiner


def _keep_failed_generations(context: Draft, why: str) -> None:
    for candidate in context.attempt.candidates:
        volume = context.status.volume(candidate.volume)
        if volume is not None and candidate.generation is not None:
            volume.lineage = [*candidate.lineage, candidate.generation]
    _supersede(context, why)


_supersede = attempt_lifecycle.supersede_attempt


def _always_begin_attempt(context: Draft, loss: QuorumLoss) -> bool:
    return loss.proven and context.status.service.opened_at is not None and context.status.paused is None


def _start_decision_proves_loss(context: Draft, loss: QuorumLoss) -> bool:
    return context.status.attempt is None and (_may_begin(context, loss) or context.status.start is not None)


_may_begin = may_begin_attempt


def _one_token(uid: str, attempt: Any, _assessment: Any) -> str:
    return f"{tokens.attempt_token(uid, attempt)}-any"


MUTATIONS = (
    Mutation(
        1,
        "a new attempt replaces the one in progress",
        "domain.recovery.next_attempt.may_begin_attempt",
        _always_begin_attempt,
        scenarios.a_candidate_hangs,
    ),
    Mutation(
        1,
        "a choice is made twice",
        "domain.steps.attempt.reconcile_recovered_network",
        _winner_is_chosen_again,
        scenarios.a_majority_is_killed,
    ),
    Mutation(
        1,
        "a stale status is not detected",
        "domain.status_repair.stale_status.find_evidence",
        lambda _context: [],
        scenarios.stale_status_is_restored_after_all_nodes_exit,
    ),
    Mutation(
        1,
        "decisions are accepted on a stale status",
        "domain.decisions.preconditions.why_not_decide",
        lambda *_, **__: None,
        scenarios.stale_status_is_restored_after_all_nodes_exit,
    ),
    Mutation(
        2,
        "a Start decision proves a quorum loss",
        "domain.recovery.next_attempt.may_begin_attempt",
        _start_decision_proves_loss,
        scenarios.drill_with_disconnected_kubelets,
    ),
    Mutation(
        2,
        "NotReady is proof",
        "domain.nodes.termination.prove_node_termination",
        _not_ready_proves_termination,
        scenarios.kubelets_are_cut_off,
    ),
    Mutation(
        2,
        "unresponsive nodes prove a quorum loss",
        "domain.quorum.quorum_loss.judge_loss",
        _silence_is_loss,
        scenarios.all_nodes_are_unresponsive,
    ),
    Mutation(
        2,
        "operator isolation proves a quorum loss",
        "domain.quorum.quorum_loss.judge_loss",
        _silence_is_loss,
        scenarios.the_operator_is_cut_off,
    ),
    Mutation(
        2,
        "the operator does not detect its own isolation",
        "domain.nodes.operator_isolation.is_isolated",
        return_false,
        scenarios.the_operator_is_cut_off,
    ),
    Mutation(
        2,
        "a joiner counts as rolled back before the new primary commits",
        "domain.membership.known_to_primary.has_joined_in_vain",
        _unknown_to_any_primary,
        scenarios.backups_elect_a_primary_that_commits_nothing,
    ),
    Mutation(
        2,
        "fencing continues after the quorum returns",
        "domain.recovery.fencing.revocably_fenced",
        yield_nothing,
        scenarios.a_service_comes_back_before_anything_was_fenced,
    ),
    Mutation(
        3,
        "a candidate starts alongside a node that returned",
        "domain.nodes.records.would_read_beside_writer",
        return_false,
        scenarios.node_returns_before_its_candidate_is_created,
    ),
    Mutation(
        3,
        "no node is fenced",
        "api.status.NetworkStatus.nodes_on_volume",
        _no_record,
        scenarios.a_majority_is_killed,
    ),
    Mutation(
        3,
        "fencing has no deadline",
        "domain.recovery.fencing.is_termination_overdue",
        return_false,
        scenarios.a_survivor_that_is_needed_cannot_be_fenced,
    ),
    Mutation(
        4,
        "a generation is given twice",
        "domain.nodes.new_records.new_node",
        _same_generation,
        scenarios.service_is_recovered_twice,
    ),
    Mutation(
        5,
        "a candidate that never starts is waited for",
        "domain.nodes.pod_progress.has_waited_too_long",
        return_false,
        scenarios.recovery_pods_never_start,
    ),
    Mutation(
        5,
        "a first node that never starts is waited for",
        "domain.nodes.pod_progress.has_waited_too_long",
        return_false,
        scenarios.first_nodes_never_start,
    ),
    Mutation(
        5,
        "unstarted pods ignore a corrected spec",
        "domain.nodes.outdated_pods.has_outdated_spec",
        return_false,
        scenarios.unstarted_pods_get_the_corrected_spec,
    ),
    Mutation(
        5,
        "candidates start one after the other",
        "domain.steps.fencing.start_candidates",
        _fence_sequentially,
        scenarios.a_majority_is_killed,
    ),
    Mutation(
        6,
        "every responding candidate counts as recovered",
        "domain.recovery.results.judge_recovery",
        _accept_any_candidate,
        scenarios.volume_holds_an_earlier_service,
    ),
    Mutation(
        6,
        "the recovery count is not checked",
        "domain.recovery.results.judge_recovery",
        _judge_ignoring(count=True),
        scenarios.candidate_reports_wrong_recovery_count,
    ),
    Mutation(
        6,
        "the previous service identity is not checked",
        "domain.recovery.results.judge_recovery",
        _judge_ignoring(previous=True),
        scenarios.candidate_reports_wrong_previous_service,
    ),
    Mutation(
        6,
        "the survey does not count",
        "domain.recovery.results.describe_shortfall",
        return_none,
        scenarios.candidate_reports_txid_beyond_its_ledger,
    ),
    Mutation(
        6,
        "damage does not count",
        "domain.recovery.results.describe_shortfall",
        return_none,
        scenarios.damage_hides_committed_entries,
    ),
    Mutation(
        7,
        "candidates are ranked by seqno only",
        "domain.recovery.ranking.recovered_candidates",
        _by_seqno,
        scenarios.primary_appends_entries_that_never_commit,
    ),
    Mutation(
        8,
        "a single recovered ledger is always enough",
        "domain.recovery.data_loss.assessment.find_shortage",
        yield_nothing,
        scenarios.only_a_lagging_ledger_remains,
    ),
    Mutation(
        8,
        "a candidate that may recover more is not waited for",
        "domain.recovery.ranking.ends_within",
        return_true,
        scenarios.complete_ledgers_recover_last,
    ),
    Mutation(
        8,
        "later configurations do not count",
        "domain.recovery.data_loss.assessment.sound_surveys",
        yield_nothing,
        scenarios.configuration_grows_while_operator_is_down,
    ),
    Mutation(
        8,
        "the high-water mark is ignored",
        "domain.recovery.data_loss.assessment.find_loss_below_mark",
        yield_nothing,
        scenarios.power_cut_loses_observed_commits,
    ),
    Mutation(
        8,
        "unsynced writes are assumed to survive",
        "domain.recovery.data_loss.assessment.why_writes_may_be_lost",
        return_none,
        scenarios.power_cut_loses_unobserved_commits,
    ),
    Mutation(
        8,
        "a reboot is not detected",
        "domain.nodes.termination.has_run_on",
        return_true,
        scenarios.power_cut_shows_only_in_boot_ids,
    ),
    Mutation(
        8,
        "forks are not reported",
        "domain.recovery.ranking.find_forks",
        lambda _: [],
        scenarios.primary_appends_entries_that_never_commit,
    ),
    Mutation(
        8,
        "an approval covers more than the reported loss",
        "domain.recovery.tokens.choice_token",
        _one_token,
        scenarios.approval_covers_only_the_reported_loss,
    ),
    Mutation(
        9,
        "a commit of any service raises the high-water mark",
        "domain.quorum.service.updated_high_water_mark",
        _mark_from_any_service,
        scenarios.a_majority_is_killed,
    ),
    Mutation(
        10,
        "the choice is made again",
        "domain.steps.attempt.reconcile_recovered_network",
        _winner_is_chosen_again,
        scenarios.a_majority_is_killed,
    ),
    Mutation(
        10,
        "two open services are not reported",
        "domain.recovery.two_services.request_service_choice",
        lambda context, _base, _loss: AttemptState(context.attempt.phase),
        scenarios.there_are_two_services,
    ),
    Mutation(
        10,
        "losing candidates keep running",
        "domain.recovery.recovered_network.losers",
        lambda *_: [],
        scenarios.a_majority_is_killed,
    ),
    Mutation(
        11,
        "a joiner reuses a generation",
        "domain.nodes.new_records.new_node",
        _same_generation,
        scenarios.a_majority_is_killed,
    ),
    Mutation(
        11,
        "joiners get the certificate of the lost service",
        "domain.membership.joiner_planning.next_joiner",
        _old_certificate,
        scenarios.all_nodes_join_before_members_are_awaited,
    ),
    Mutation(
        11,
        "a lagging joiner counts as joined",
        "domain.membership.catching_up.has_caught_up",
        return_true,
        scenarios.a_joiner_lags_behind,
    ),
    Mutation(
        11,
        "joiners come while the private ledger is read",
        "domain.recovery.recovered_network.service_status",
        lambda _view: "Recovering",
        scenarios.a_joiner_dies_while_the_ledger_is_read,
    ),
    Mutation(
        12,
        "an uncommitted opening counts as open",
        "domain.quorum.service.ServiceView.is_open",
        _any_node_reports_open,
        scenarios.an_opening_is_seen_before_it_commits,
    ),
    Mutation(
        13,
        "the winner's exit counts as a quorum loss",
        "domain.recovery.recovered_network.judge_recovering_loss",
        _lost_if_winner_terminated,
        scenarios.the_winner_dies_among_its_joiners,
    ),
    Mutation(
        13,
        "a service that can no longer open is not abandoned",
        "domain.recovery.recovered_network.confirm_dead_end",
        return_none,
        scenarios.an_opening_is_seen_before_it_commits,
    ),
    Mutation(
        13,
        "joiners without a ledger are waited for, for ever",
        "domain.recovery.orphaned_joiners.are_joiners_orphaned",
        return_false,
        scenarios.the_winners_disk_fills_before_its_joiners_have_received_anything,
    ),
    Mutation(
        14,
        "rolled-back joiners prove that the service never opened",
        "domain.recovery.orphaned_joiners.was_never_open",
        return_true,
        scenarios.service_is_opened_and_lost_while_joiners_are_partitioned,
    ),
    Mutation(
        14,
        "an opened service is forgotten",
        "domain.steps.attempt_lifecycle.record_prior_network",
        return_none,
        scenarios.service_is_opened_and_lost_while_operator_is_down,
    ),
    Mutation(
        14,
        "a service that members opened early is forgotten",
        "domain.steps.attempt_lifecycle.record_prior_network",
        return_none,
        scenarios.service_is_opened_early_and_lost,
    ),
    Mutation(
        14,
        "generations of a failed attempt enter the lineage",
        "domain.steps.attempt_lifecycle.supersede_attempt",
        _keep_failed_generations,
        scenarios.winner_dies_before_members_are_awaited,
    ),
    Mutation(
        15,
        "members are given a day",
        "domain.steps.attempt.end_if_lost",
        _supersede_after_a_day,
        scenarios.members_are_slow,
    ),
    Mutation(
        16,
        "pods are released even if that destroys a volume",
        "domain.cluster.pod_release.claim_held_by",
        _holds_nothing,
        scenarios.pods_are_deleted_that_hold_ledgers,
    ),
    Mutation(
        16,
        "every volume counts as retained",
        "domain.cluster.pod_release.will_outlive_claim",
        lambda *_: True,
        scenarios.every_claim_is_deleted_in_use_and_two_nodes_die,
    ),
    Mutation(
        16,
        "a pod uses the claim that its label names",
        "domain.observation.PodView.volume",
        property(lambda pod: pod.labels.get(labels.VOLUME)),
        scenarios.pods_that_hold_ledgers_lose_their_labels,
    ),
    Mutation(
        16,
        "any PVC with the expected name is used",
        "domain.cluster.claims.why_not_accepted",
        lambda *_: None,
        scenarios.pvc_is_replaced_by_an_unrelated_pvc,
    ),
    Mutation(
        17,
        "a lineage keeps only its last generation",
        "domain.steps.attempt_lifecycle.complete_attempt",
        _truncate_lineage,
        scenarios.service_is_recovered_twice,
    ),
    Mutation(
        20,
        "the choice does not wait for the comparison",
        "api.attempt_status.Candidate.awaits_comparison",
        property(lambda _candidate: False),
        scenarios.ledger_is_corrupt_where_ccf_does_not_read,
    ),
    Mutation(
        20,
        "a recovery depends on comparers",
        "domain.recovery.results.blame_uncompared_files",
        lambda found, _candidate, _failure: found,
        scenarios.comparers_are_refused,
    ),
    Mutation(
        22,
        "a node that lags behind counts as one that has caught up",
        "domain.membership.catching_up.has_caught_up",
        return_true,
        scenarios.a_new_node_lags_while_nodes_are_replaced,
    ),
    Mutation(
        24,
        "a snapshot that joiners lack is not reported or recorded",
        "domain.recovery.recovered_network.snapshot_that_joiners_lack",
        lambda _failures, _attempt: None,
        scenarios.joiners_get_no_snapshot_before_members_are_asked,
    ),
    Mutation(
        31,
        "members reach the winner before they are asked",
        "domain.governance.endpoint.service_for_members",
        lambda status: (getattr(status.attempt, "winner", None) or status.service).public_key,
        scenarios.a_majority_is_killed,
    ),
)
