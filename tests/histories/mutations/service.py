"""The mutations that the other histories of a service catch."""

from collections.abc import Callable
from dataclasses import replace
from datetime import timedelta
from typing import Any

from ccf_operator.api.attempt_status import CandidateResult
from ccf_operator.api.durability import Durability
from ccf_operator.api.node_status import Ended
from ccf_operator.domain.decisions.handlers import abort_attempt
from ccf_operator.domain.draft import Draft
from ccf_operator.domain.nodes.active_writers import nodes_to_recheck
from ccf_operator.domain.nodes.durability import is_synchronous, updated_durability, with_disk_evidence
from ccf_operator.domain.nodes.signs_of_life import updated_alive_evidence
from ccf_operator.domain.quorum.quorum_loss import QuorumLoss
from ccf_operator.domain.quorum.service import ServiceView
from ccf_operator.domain.recovery.stalled_candidates import ExclusionRisk
from ccf_operator.domain.steps import attempt as attempt_steps
from ccf_operator.domain.steps.node_records import recall_sighting
from histories.mutations.mutation import Mutation, UnitTest
from histories.mutations.replacements import return_false, return_true


def _signs_of_life(name: str, **parameters: object) -> UnitTest:
    return UnitTest("histories.service.test_signs_of_life", name, parameters)


def _stored_signs(name: str, **parameters: object) -> UnitTest:
    return UnitTest("histories.service.test_stored_signs_of_life", name, parameters)


def _recall_any_sighting(draft, record, annotated):
    record.sightings = None
    recall_sighting(draft, record, annotated)


def _abort_and_forget(context, decision):
    for record in context.status.nodes:
        record.alive_evidence = None
    return abort_attempt(context, decision)


def _evidence_only_without_pod(context, record, proof):
    """A node that answers in its pod counts as running only for as long as it answers."""
    if context.pod(record) is not None and context.answers(record) is None:
        return None
    return updated_alive_evidence(context, record, proof)


def _power_cut(name: str) -> UnitTest:
    return UnitTest("histories.service.test_power_cuts", "test_disaster_loses_only_what_was_approved", {"name": name})


def _erased_openings(name: str, **parameters: object) -> UnitTest:
    return UnitTest("histories.service.test_erased_openings", name, parameters)


def _standing(name: str) -> UnitTest:
    return UnitTest("histories.service.test_standing_approval", name)


def _has_mode(mode: Durability) -> Callable[[Any], bool]:
    return lambda record: record.durability is not None and record.durability.mode is mode


def _durable_if(condition: Callable[[Any, Any], bool]) -> Callable[[Any, Any], Ended | None]:
    """Return a `with_disk_evidence` for which a terminated node's writes are on the disk if the condition holds."""

    def mutated(context: Any, record: Any) -> Ended | None:
        if record.ended is not None and condition(context, record):
            return record.ended.model_copy(update={"durable": True})
        return with_disk_evidence(context, record)

    return mutated


def _ignores_own_vm(record: Any, pod: Any, report: Any) -> Any:
    return updated_durability(record.model_copy(update={"own_vm": None}), pod, report)


def _window_from_last_answer(context: Any) -> timedelta:
    return context.status.quorum.since - context.status.high_water_mark.seen_at


def _window_until_quorum_was_unseen(context: Any) -> timedelta:
    return context.status.quorum.unseen_since - context.status.high_water_mark.confirmed_at


def _only_unreachable(attempt: Any) -> list[Any]:
    return [candidate for candidate in attempt.candidates if candidate.result is CandidateResult.UNREACHABLE]


def _finds_nothing(_context: Any, _since: Any, _trusted: Any) -> None:
    return None


def _deadlock_is_proof(context: Draft, observed: ServiceView, found: QuorumLoss) -> ServiceView | None:
    return _reconcile_attempt(context, observed, replace(found, proven=found.permits_fencing))


_reconcile_attempt = attempt_steps.reconcile_attempt


MUTATIONS = (
    Mutation(
        2,
        "a plain abort discards the evidence that a node runs",
        "domain.decisions.handlers.abort_attempt",
        _abort_and_forget,
        _signs_of_life("test_abort_and_resume_offer_no_second_service", deleted=False),
    ),
    Mutation(
        2,
        "a withdrawn taint discards the evidence that a node runs",
        "domain.nodes.signs_of_life.updated_alive_evidence",
        lambda context, record, proof: proof and updated_alive_evidence(context, record, proof),
        _signs_of_life("test_repeated_taint_offers_no_second_service"),
    ),
    Mutation(
        2,
        "only a node without a pod can outlive a taint",
        "domain.nodes.signs_of_life.updated_alive_evidence",
        _evidence_only_without_pod,
        _signs_of_life("test_nodes_that_answered_in_their_pods_offer_no_second_service"),
    ),
    Mutation(
        2,
        "an abort can name a node that still responds",
        "domain.nodes.active_writers.nodes_to_recheck",
        lambda status, pods: [record for record in nodes_to_recheck(status, pods) if record.ended is not None],
        _signs_of_life("test_wrong_confirmation_is_refused_and_changes_nothing", mistake="responds"),
    ),
    Mutation(
        2,
        "an abort discards what `stage` has just found",
        "domain.steps.node_records.record_active_writers",
        lambda _draft, _record: None,
        UnitTest(
            "histories.service.test_writers_found_by_stage",
            "test_abort_in_the_reconcile_of_the_report_offers_no_second_service",
        ),
    ),
    Mutation(
        2,
        "a response is ignored while the status is outdated",
        "domain.steps.node_records.record_sign_of_life",
        lambda _draft, _record: None,
        _signs_of_life("test_nodes_that_respond_while_the_status_is_outdated_prevent_an_adoption"),
    ),
    Mutation(
        2,
        "a restored status discards the evidence that a node runs",
        "domain.steps.records.recall_sightings",
        lambda _draft: None,
        _stored_signs("test_restored_status_offers_no_second_service_until_the_nodes_are_named", passes=12),
    ),
    Mutation(
        2,
        "an annotation that lags brings the evidence back",
        "domain.steps.node_records.recall_sighting",
        _recall_any_sighting,
        _stored_signs("test_annotation_that_lags_does_not_bring_the_evidence_back", end="named"),
    ),
    Mutation(
        2,
        "evidence does not reach the PVCs while the status is outdated",
        "domain.adoption.volume_annotations.sighting_changes",
        lambda _context: (),
        _stored_signs("test_adoption_by_a_recreated_network_warns_of_the_nodes", how="seen while outdated"),
    ),
    Mutation(
        2,
        "a replayed confirmation ends newer evidence",
        "domain.recovery.tokens.stopped_nodes_token",
        lambda _uid, status: f"stopped-{status.counters.next_attempt}",
        _stored_signs("test_replayed_confirmation_does_not_end_newer_evidence", is_restored=False),
    ),
    Mutation(
        2,
        "an adoption discards the evidence that a node runs",
        "domain.decisions.preconditions.why_not_decide",
        lambda *_, **__: None,
        _signs_of_life("test_outdated_status_with_evidence_is_replaced_only_after_the_nodes_are_named"),
    ),
    Mutation(
        2,
        "every CCF version is assumed to keep unsigned entries",
        "domain.quorum.survivors.keeps_unsigned_entries",
        return_true,
        UnitTest("histories.service.test_reconfigurations", "test_one_older_node_can_still_discard_an_unsigned_vote"),
    ),
    Mutation(
        2,
        "a deadlock is enough to choose a winner",
        "domain.steps.attempt.reconcile_attempt",
        _deadlock_is_proof,
        UnitTest(
            "histories.service.test_reconfigurations", "test_no_winner_is_chosen_while_the_survivors_cannot_be_stopped"
        ),
    ),
    Mutation(
        8,
        "a corrected clock shortens the loss window",
        "domain.steps.clock.forget_loss_window",
        lambda _status: None,
        _standing("test_loss_window_is_not_shortened_by_a_corrected_clock"),
    ),
    Mutation(
        8,
        "a deleted Node suffices for a standing approval",
        "domain.recovery.standing_approval.deleted_hosts",
        lambda _context, _standing: iter(()),
        _power_cut("deleted Nodes"),
    ),
    Mutation(
        8,
        "the loss is measured from the answer of a survivor that lags",
        "domain.recovery.standing_approval.loss_window",
        _window_from_last_answer,
        _power_cut("operator was down"),
    ),
    Mutation(
        8,
        "the loss is measured until the operator lost sight of the quorum",
        "domain.recovery.standing_approval.loss_window",
        _window_until_quorum_was_unseen,
        _power_cut("late taint"),
    ),
    Mutation(
        8,
        "a node without a quorum confirms the high-water mark",
        "domain.quorum.service.shows_latest_commit",
        return_true,
        _power_cut("operator was down"),
    ),
    *(
        Mutation(
            8,
            f"{name} count as verified",
            "domain.recovery.standing_approval.unverified_candidates",
            _only_unreachable,
            _power_cut(name),
        )
        for name in ("empty volumes", "damaged volumes")
    ),
    Mutation(
        8,
        "a standing approval waives a transaction that is known to be missing",
        "domain.recovery.standing_approval.loss_beyond_terms",
        lambda *_: iter(()),
        _power_cut("known loss"),
    ),
    Mutation(
        8,
        "an unread volume needs no taint",
        "domain.recovery.standing_approval.is_out_of_service",
        return_true,
        _standing("test_unread_volume_on_a_host_without_the_taint_is_not_approved"),
    ),
    Mutation(
        8,
        "a power cut cannot erase an opening that the operator did not see",
        "domain.recovery.data_loss.assessment.find_erased_openings",
        lambda *_: (),
        _power_cut("erased opening"),
    ),
    Mutation(
        14,
        "an adoption ignores a service whose opening a power cut may have erased",
        "domain.adoption.possible_successors.describe_erased_openings",
        lambda *_: [],
        _erased_openings("test_adoption_keeps_the_approval_that_the_status_required", forget="deleted"),
    ),
    Mutation(
        14,
        "the PVC annotations do not record a service that may have been opened",
        "domain.adoption.possible_successors.successors_to_annotate",
        lambda *_: None,
        _power_cut("erased opening and a deletion"),
    ),
    Mutation(
        14,
        "a restored status erases a service that may have been opened from the PVC annotations",
        "domain.adoption.possible_successors.is_unknown_to",
        return_false,
        _erased_openings("test_status_from_before_the_choice_is_outdated", is_adopted=True, is_deleted=True),
    ),
    Mutation(
        8,
        "a single node has written every commit",
        "domain.recovery.data_loss.assessment.may_commit_before_writing",
        return_false,
        _power_cut("single node"),
    ),
    Mutation(
        8,
        "synchronous writes count although they were not verified",
        "domain.nodes.durability.is_synchronous",
        _has_mode(Durability.SYNCHRONOUS),
        _power_cut("flag without effect"),
    ),
    Mutation(
        8,
        "allVolumesVerified covers a node for which Synchronous failed",
        "domain.recovery.standing_approval.unverified_synchronous_writes",
        lambda _context: iter(()),
        _power_cut("failed flag with a standing approval"),
    ),
    Mutation(
        8,
        "a staging pod verifies the mount of a confidential VM",
        "domain.nodes.durability.updated_durability",
        _ignores_own_vm,
        _power_cut("flag set outside the VM"),
    ),
    Mutation(
        8,
        "the spec's durability counts for every generation",
        "domain.nodes.durability.with_disk_evidence",
        _durable_if(lambda context, _record: context.spec.durability is Durability.SYNCHRONOUS),
        _power_cut("generations from before the change"),
    ),
    Mutation(
        8,
        "a synchronous node on a host that was declared lost has stopped writing",
        "domain.nodes.durability.with_disk_evidence",
        _durable_if(lambda _context, record: is_synchronous(record)),
        _power_cut("partitioned writer"),
    ),
    Mutation(
        8,
        "a periodic sync proves that nothing is missing",
        "domain.nodes.durability.is_synchronous",
        _has_mode(Durability.PERIODIC),
        _power_cut("hung sync"),
    ),
    Mutation(
        8,
        "a sync that hangs is not reported",
        "domain.observation.SyncReport.is_overdue",
        False,
        _power_cut("hung sync"),
    ),
    Mutation(
        8,
        "a power loss after the termination is not noticed",
        "domain.nodes.durability.with_disk_evidence",
        _durable_if(lambda _context, record: record.ended.disk_kept),
        _power_cut("power loss after termination"),
    ),
    Mutation(
        22,
        "a Pending pod replaces a protected one",
        "domain.rollout.holds.pending_surge_node",
        _finds_nothing,
        UnitTest("histories.service.test_sidecars", "test_stopped_rollout_completes_after_the_fix", {"sidecar": None}),
    ),
    Mutation(
        22,
        "a Pending pod counts as protected",
        "domain.quorum.eviction_protection.eviction_risk",
        lambda *_: None,
        UnitTest("histories.service.test_sidecars", "test_recovery_proceeds_and_a_rollout_corrects_its_pending_pods"),
    ),
    Mutation(
        23,
        "new nodes that fail are tried for ever",
        "domain.rollout.failures.find_failure",
        _finds_nothing,
        UnitTest(
            "histories.service.test_rollouts",
            "test_broken_image_stops_the_rollout_and_failed_nodes_get_the_previous_image",
        ),
    ),
    Mutation(
        23,
        "failed nodes are replaced with the failing revision",
        "domain.context.ReadOnlyContext.node_spec",
        property(lambda context: context.spec),
        UnitTest(
            "histories.service.test_rollouts",
            "test_broken_image_stops_the_rollout_and_failed_nodes_get_the_previous_image",
        ),
    ),
    Mutation(
        28,
        "a trusted joiner that never becomes ready is not reported",
        "domain.nodes.unexpected_answers.is_expected",
        lambda _context, _node, answer: answer.status in (404, 503),
        UnitTest("histories.service.test_unexpected_answers", "trusted_joiner_stays_unready"),
    ),
    Mutation(
        28,
        "a recovery waits for a hung disk without a next step",
        "domain.presentation.long_waits.add_long_wait",
        lambda _state, message: message,
        UnitTest("histories.test_long_waits", "test_recovery_on_a_hung_disk_is_never_silent_for_three_minutes"),
    ),
    Mutation(
        28,
        "an exclusion is advised while the candidate shows progress",
        "domain.recovery.stalled_candidates.last_progress",
        lambda _candidate, record: record.planned_at,
        UnitTest("histories.test_long_waits", "test_stage_that_reports_progress_is_not_offered_for_exclusion"),
    ),
    Mutation(
        28,
        "the advice blames the volume of a pod that was not admitted",
        "domain.nodes.uncreated_pods.awaits_admission",
        return_false,
        UnitTest(
            "histories.service.test_unadmitted_pods",
            "test_advice_for_candidates_that_are_not_admitted_points_to_admission",
            {"knows_refusals": False},
        ),
    ),
    Mutation(
        28,
        "the advice calls the volume of a later release unnecessary",
        "domain.recovery.stalled_candidates.judge_exclusion",
        lambda _stakes, _excluded: ExclusionRisk.NONE,
        UnitTest(
            "histories.test_long_waits",
            "test_advice_warns_that_the_volume_of_a_later_release_can_hold_a_later_service",
        ),
    ),
    Mutation(
        5,
        "a replay that reports no progress is abandoned after candidateDeadline",
        "domain.recovery.replay.last_sign_of_life",
        lambda candidate, *_: candidate.progress_at,
        UnitTest(
            "histories.service.test_nodes_outside_a_service", "test_a_long_replay_is_not_abandoned", {"snapshot": 2}
        ),
    ),
    Mutation(
        5,
        "a hung replay is waited for without a limit",
        "domain.recovery.replay.replay_limit",
        lambda *_: timedelta(days=365),
        UnitTest(
            "histories.service.test_nodes_outside_a_service",
            "test_a_hung_replay_times_out_and_its_transactions_are_not_dropped_without_approval",
        ),
    ),
    Mutation(
        30,
        "the node's pod is created before the staging report is recorded",
        "domain.staging_pods.awaits_own_pod",
        lambda _record, pod: pod is not None and pod.is_staging,
        UnitTest("histories.service.test_staging_pods", "test_each_step_is_recorded_before_the_next_one_takes_effect"),
    ),
    Mutation(
        30,
        "a node that was stopped while staging gets its pod",
        "domain.staging_pods.awaits_own_pod",
        lambda _record, pod: pod is not None and pod.has_finished_staging,
        UnitTest("histories.service.test_staging_pods", "test_a_node_that_is_stopped_while_staging_never_starts"),
    ),
    Mutation(
        30,
        "the exit of a second CCF process proves that the first one exited",
        "domain.staging_pods.was_started_twice",
        lambda _pod: False,
        UnitTest(
            "histories.service.test_staging_pods",
            "test_a_second_start_on_a_generation_does_not_prove_that_the_first_process_exited",
        ),
    ),
    Mutation(
        30,
        "a node counts as terminated while its staging pod runs",
        "domain.nodes.records.has_unfinished_staging_pod",
        lambda *_: False,
        UnitTest(
            "histories.service.test_staging_pods", "test_a_node_is_not_terminated_while_a_second_staging_pod_runs"
        ),
    ),
    Mutation(
        30,
        "a candidate starts from a ledger that was staged alongside a writer",
        "domain.nodes.records.candidates_staged_too_early",
        lambda _context: [],
        UnitTest(
            "histories.service.test_staging_pods",
            "test_a_candidate_is_staged_again_if_an_earlier_node_turns_out_to_be_running",
        ),
    ),
    Mutation(
        30,
        "no pod holds the PVC between staging and the start of CCF",
        "domain.staging_pods.still_protects_claim",
        lambda *_: False,
        UnitTest(
            "histories.service.test_staging_pods",
            "test_the_staging_pod_keeps_a_deleted_pvc_until_the_nodes_pod_is_scheduled",
        ),
    ),
    Mutation(
        32,
        "every node without a record counts as the network's own",
        "domain.nodes.ownership.is_own_node",
        return_true,
        UnitTest(
            "histories.service.test_foreign_nodes",
            "test_the_operator_member_withdraws_its_proposal_to_remove_a_foreign_node",
        ),
    ),
    Mutation(
        31,
        "the label is added before the old nodes have lost it",
        "domain.nodes.service_labels.has_other_pods",
        lambda *_: False,
        UnitTest(
            "histories.service.test_member_endpoint", "test_the_label_is_not_added_before_the_old_nodes_have_lost_it"
        ),
    ),
    Mutation(
        37,
        "CCF keeps running after the result of a drill",
        "domain.steps.drill.termination_changes",
        lambda _context: (),
        UnitTest("histories.service.test_restore_drill", "test_drill_recovers_and_stops"),
    ),
    Mutation(
        37,
        "a drill passes although CCF recovered less than the backup",
        "domain.restore.drill.drill_failure",
        lambda _context: None,
        UnitTest("histories.service.test_restore_drill", "test_shortened_ledger_fails"),
    ),
    Mutation(
        37,
        "an edited status turns a real network into a drill",
        "domain.restore.drill.is_drill",
        lambda context: context.status.restore_drill is not None,
        UnitTest("histories.service.test_restore_drill", "test_result_in_the_status_of_a_real_network_stops_no_node"),
    ),
    Mutation(
        37,
        "a later network can adopt the volume of a drill",
        "domain.cluster.newer_formats.newer_annotation",
        lambda _claim: None,
        UnitTest("histories.service.test_restore_drill", "test_later_network_cannot_adopt_the_copy"),
    ),
)
