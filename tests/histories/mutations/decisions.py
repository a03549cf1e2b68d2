"""The mutations that the test of a single decision catches."""

from datetime import timedelta
from typing import Any

from ccf_operator.api.attempt_status import CandidateResult
from ccf_operator.api.node_status import LedgerHistory
from ccf_operator.domain.draft import Draft
from ccf_operator.domain.quorum.quorum_loss import QuorumLoss
from ccf_operator.domain.steps import attempt as attempt_steps
from histories.mutations.mutation import Mutation, UnitTest
from histories.mutations.replacements import return_false, return_none, return_true, yield_nothing
from support.domain.given import pod as pod_view


def _assume_loss_is_proven(context: Draft, view: Any, base: Any, loss: Any) -> Any:
    return _prepare_opening(context, view, base, QuorumLoss(True, ""))


_prepare_opening = attempt_steps.prepare_opening


def _overwrite_node_id(context: Draft, record: Any) -> None:
    answers = context.observation.answers.get(record.name)
    if answers is not None and answers.node_id is not None:
        record.node_id = answers.node_id


def _all_earlier_generations(*arguments: Any) -> tuple[int, ...]:
    *_, record = arguments
    return tuple(range(record.generation))


MUTATIONS = (
    Mutation(
        1,
        "a running node without a record is stopped",
        "domain.status_repair.stale_status.may_run_ccf",
        lambda _machines, _pod, _now: False,
        UnitTest("unit.domain.status_repair.test_stale_status", "test_running_pod_without_a_record_is_not_deleted"),
    ),
    Mutation(
        1,
        "a pod whose record was removed is released",
        "domain.status_repair.stale_status.describe_written_ledger",
        lambda _status, _pod: None,
        UnitTest(
            "unit.domain.status_repair.test_stale_status",
            "test_outdated_status_blocks_the_network_and_changes_no_workload",
            {"what": "a pod that has ended and wrote the ledger on record"},
        ),
    ),
    Mutation(
        1,
        "an older annotation takes the place of a newer one",
        "domain.adoption.volume_annotations.is_older",
        lambda _status, _annotation, _known: False,
        UnitTest(
            "unit.domain.status_repair.test_stale_status",
            "test_network_deletion_does_not_overwrite_a_newer_pvc_annotation",
        ),
    ),
    Mutation(
        2,
        "an edited record stops a node",
        "domain.status_repair.edited_status.mistaken_stops",
        yield_nothing,
        UnitTest(
            "unit.domain.status_repair.test_edited_status",
            "test_unjustified_stop_of_a_member_node_is_revoked",
            {"heard": False},
        ),
    ),
    Mutation(
        2,
        "an edited record proves a termination",
        "domain.status_repair.edited_status.evidence_of_running",
        return_none,
        UnitTest(
            "unit.domain.status_repair.test_edited_status",
            "test_serving_node_recorded_as_terminated_is_neither_released_nor_replaced",
        ),
    ),
    Mutation(
        9,
        "an edited high-water mark is trusted",
        "domain.status_repair.edited_status.SETTLED",
        timedelta(days=1),
        UnitTest(
            "unit.domain.status_repair.test_edited_status",
            "test_high_water_mark_above_the_commit_of_every_node_is_corrected",
            {"seen_at": -60, "tx_id": "999.1"},
        ),
    ),
    Mutation(
        2,
        "a Start token can be reused",
        "domain.recovery.tokens.recovery_token",
        lambda *_of_what: "start",
        UnitTest(
            "histories.decisions.test_start_recovery",
            "test_token_of_an_aborted_start_cannot_be_reused",
        ),
    ),
    Mutation(
        2,
        "a pod rejection proves that a started node terminated",
        "domain.nodes.termination.has_run",
        return_false,
        UnitTest(
            "unit.domain.nodes.test_unreported",
            "test_rejected_majority_is_suspected_without_a_recovery_or_pod_deletion",
            {"seconds": 60},
        ),
    ),
    Mutation(
        2,
        "a possibly started joiner is released without a primary",
        "domain.nodes.pod_progress.may_have_started",
        return_false,
        UnitTest(
            "unit.domain.membership.test_joiner_state",
            "test_joiner_that_may_have_started_is_not_stopped_without_a_primary",
            {"fields": {"pods": {"j": pod_view("j", machine="m2")}}},
        ),
    ),
    Mutation(
        2,
        "an attempt begins before slow nodes can respond",
        "domain.recovery.fencing.may_still_answer",
        return_false,
        UnitTest(
            "histories.decisions.test_attempt_steps",
            "test_attempt_begins_only_after_running_nodes_have_responded_or_timed_out",
        ),
    ),
    Mutation(
        3,
        "a corrected clock hides a gap in the watch",
        "domain.nodes.termination.is_watched_throughout",
        lambda record, since: since <= record.planned_at,
        UnitTest("unit.domain.test_future_times", "test_node_from_the_future_may_have_started_before_the_watch"),
    ),
    Mutation(
        2,
        "a deadlock is judged without the silent nodes",
        "domain.quorum.survivors.nodes_without_answer",
        lambda _context: [],
        UnitTest(
            "unit.domain.quorum.test_deadlock", "test_unresponsive_node_outside_every_configuration_prevents_the_proof"
        ),
    ),
    Mutation(
        2,
        "answers from before a termination count",
        "domain.quorum.survivors.have_terminations_settled",
        return_true,
        UnitTest(
            "unit.domain.quorum.test_deadlock", "test_answers_count_only_if_they_are_newer_than_every_termination"
        ),
    ),
    Mutation(
        2,
        "a survivor that knows of a later commit is ignored",
        "domain.quorum.deadlock.newest_committed",
        lambda recorded, _survivors: [recorded],
        UnitTest("unit.domain.quorum.test_deadlock", "test_one_survivor_that_knows_of_the_commit_prevents_the_proof"),
    ),
    Mutation(
        2,
        "an unsigned reconfiguration counts as permanent",
        "domain.quorum.deadlock.kept_by_all",
        lambda survivors: survivors[0].configs,
        UnitTest(
            "unit.domain.quorum.test_deadlock", "test_a_dead_pending_configuration_must_be_signed_on_every_survivor"
        ),
    ),
    Mutation(
        2,
        "a candidate is assumed to keep unsigned entries",
        "domain.quorum.deadlock.may_discard",
        lambda survivor, config: survivor.last_signed_seqno < config.seqno and not survivor.keeps_unsigned_entries,
        UnitTest(
            "unit.domain.quorum.test_deadlock", "test_a_candidate_may_still_win_and_discard_an_unsigned_configuration"
        ),
    ),
    Mutation(
        2,
        "a member without a record is ignored",
        "domain.quorum.deadlock.has_unknown_members",
        return_false,
        UnitTest("unit.domain.quorum.test_deadlock", "test_a_member_without_a_record_prevents_the_proof"),
    ),
    Mutation(
        2,
        "a primary forgets the acknowledgements of terminated nodes",
        "domain.quorum.deadlock.may_commit_past",
        return_false,
        UnitTest("unit.domain.quorum.test_deadlock", "test_a_primary_keeps_the_acknowledgements_of_terminated_nodes"),
    ),
    Mutation(
        2,
        "a loss is not proven again",
        "domain.steps.attempt.prepare_opening",
        _assume_loss_is_proven,
        UnitTest(
            "unit.domain.recovery.test_recovered_network", "test_recovery_pauses_while_the_quorum_loss_is_in_doubt"
        ),
    ),
    Mutation(
        3,
        "a candidate starts alongside the held pod of a node declared lost",
        "domain.nodes.records.may_return",
        return_false,
        UnitTest(
            "unit.domain.test_refused",
            "test_candidate_starts_only_after_the_pod_of_an_out_of_service_node_is_released",
            {"held": True},
        ),
    ),
    Mutation(
        5,
        "a candidate with a refused pod times out",
        "domain.recovery.candidates.refusal_of_node",
        lambda *_of_whom: None,
        UnitTest(
            "unit.domain.test_refused", "test_candidate_with_a_rejected_pod_does_not_time_out_and_reports_the_webhook"
        ),
    ),
    Mutation(
        2,
        "a possibly started joiner is released after a timeout",
        "domain.nodes.pod_progress.may_have_started",
        return_false,
        UnitTest(
            "unit.domain.membership.test_joiner_state",
            "test_start_deadline_does_not_apply_to_a_joiner_that_has_run",
        ),
    ),
    Mutation(
        8,
        "the write cache of a pod's own VM is assumed to survive",
        "domain.recovery.data_loss.assessment.had_own_vm",
        return_false,
        UnitTest(
            "histories.decisions.test_own_vms",
            "test_starting_a_recovery_announces_the_approval",
            {"with_vm": 2, "announced": True},
        ),
    ),
    Mutation(
        9,
        "commits observed while the network was idle are ignored",
        "domain.quorum.service.committed_before",
        lambda _: None,
        UnitTest(
            "unit.domain.quorum.test_service",
            "test_previously_observed_commit_of_the_same_service_raises_the_high_water_mark",
        ),
    ),
    Mutation(
        14,
        "an opening by terminated nodes is always ruled out",
        "domain.recovery.orphaned_joiners.is_opening_excluded",
        lambda _joined, _ended: True,
        UnitTest(
            "unit.domain.recovery.test_orphaned_joiners",
            "test_opening_is_ruled_out_unless_terminated_nodes_could_form_a_majority",
            {"joined": 1, "ended": 2, "excluded": False},
        ),
    ),
    Mutation(
        15,
        "expiring certificates are not reported",
        "domain.governance.certificates.expiring_certificates",
        lambda _context: (),
        UnitTest(
            "unit.domain.governance.test_certificates",
            "test_condition_reports_valid_expiring_and_expired_certificates",
            {"left": 1, "status": "True", "reason": "RunOutSoon"},
        ),
    ),
    Mutation(
        18,
        "a recorded node ID can change",
        "domain.steps.node_records.update_identity",
        _overwrite_node_id,
        UnitTest("unit.domain.nodes.test_records", "test_node_id_is_recorded_at_first_contact_and_never_overwritten"),
    ),
    Mutation(
        19,
        "a candidate that has failed with a snapshot is not tried without",
        "domain.recovery.results.blame_snapshot",
        lambda _candidate, found: found,
        UnitTest(
            "unit.domain.recovery.test_results",
            "test_damage_or_timeout_with_a_snapshot_is_retried",
            {"result": CandidateResult.DAMAGED},
        ),
    ),
    Mutation(
        19,
        "the next candidate is given the snapshot again",
        "domain.recovery.fencing.history_for_candidate",
        lambda _status, _attempt, spec, _candidate: LedgerHistory(least_snapshot=spec.snapshots.tx_count),
        UnitTest(
            "histories.decisions.test_attempt_steps",
            "test_candidate_that_fails_with_a_snapshot_is_retried_without_it",
            {"snapshot": 167, "exit_code": 1, "next_ones": [None]},
        ),
    ),
    Mutation(
        24,
        "a joiner may start before the snapshot of the primary",
        "domain.membership.ledger_history.history_for_joiner",
        lambda context, *_: LedgerHistory(least_snapshot=context.spec.snapshots.tx_count),
        UnitTest(
            "unit.domain.membership.test_ledger_history",
            "test_joiner_requires_a_snapshot_at_least_as_recent_as_the_startup_snapshot_of_its_target",
        ),
    ),
    Mutation(
        21,
        "generations are removed although the spec keeps them",
        "domain.volumes.retention.superseded_generations",
        _all_earlier_generations,
        UnitTest(
            "unit.domain.nodes.test_scrubbing",
            "test_keep_lineages_removes_only_superseded_generations_outside_a_recovery",
            {"retention": None, "lineage": (2,), "recovering": False, "removed": []},
        ),
    ),
    Mutation(
        21,
        "generations that the ledger needs are removed",
        "domain.volumes.retention.superseded_generations",
        _all_earlier_generations,
        UnitTest(
            "unit.domain.nodes.test_scrubbing",
            "test_keep_lineages_removes_only_superseded_generations_outside_a_recovery",
            {"retention": "KeepLineages", "lineage": (0, 2), "recovering": False, "removed": [1]},
        ),
    ),
    Mutation(
        21,
        "generations are removed during an attempt",
        "domain.helper_pods.long_reads.is_recovery_near",
        return_false,
        UnitTest(
            "unit.domain.nodes.test_scrubbing",
            "test_keep_lineages_removes_only_superseded_generations_outside_a_recovery",
            {"retention": "KeepLineages", "lineage": (2,), "recovering": True, "removed": []},
        ),
    ),
    Mutation(
        21,
        "snapshots that a recovery may need are removed",
        "domain.volumes.retention.unneeded_generations",
        _all_earlier_generations,
        UnitTest(
            "unit.domain.nodes.test_scrubbing",
            "test_keep_all_prunes_snapshots_of_unneeded_generations",
            {"retention": "KeepAll", "after": 3600, "pruned": [0, 6]},
        ),
    ),
    Mutation(
        26,
        "every volume has room for a joiner",
        "domain.volumes.room.lacks_room",
        lambda _context, _volume: False,
        UnitTest("unit.domain.membership.test_volume_room", "test_joiner_uses_only_volumes_with_enough_disk_space"),
    ),
    Mutation(
        25,
        "every new volume is backfilled at once",
        "domain.membership.backfill.may_backfill",
        return_true,
        UnitTest("unit.domain.membership.test_backfill", "test_only_one_new_volume_is_backfilled_at_a_time"),
    ),
    Mutation(
        25,
        "a volume that is being backfilled counts",
        "domain.recovery.data_loss.assessment.incomplete_volumes",
        lambda _status: set(),
        UnitTest(
            "unit.domain.membership.test_backfill",
            "test_volume_with_an_unfinished_backfill_does_not_count_for_a_recovery",
        ),
    ),
    Mutation(
        20,
        "a joiner takes over a ledger that is known to be damaged",
        "domain.volumes.ledgers.is_known_damaged",
        lambda _volume: False,
        UnitTest(
            "unit.domain.membership.test_ledger_history",
            "test_ledger_known_to_be_damaged_is_not_reused",
            {"generation": 3, "damage": "rot", "lineage": []},
        ),
    ),
    Mutation(
        24,
        "an interrupted scrub disables snapshots",
        "domain.volumes.scrub_results.was_interrupted",
        lambda *_: False,
        UnitTest(
            "unit.domain.nodes.test_long_scrubs",
            "test_interrupted_scrub_keeps_the_earlier_result",
            {"fault": "power cut"},
        ),
    ),
    Mutation(
        19,
        "a timeout that a lost host caused disables snapshots",
        "domain.recovery.fencing.is_machine_down",
        lambda *_: False,
        UnitTest(
            "unit.domain.recovery.test_comparison",
            "test_timeout_on_a_lost_host_is_not_blamed_on_the_snapshot",
            {"host_is_ready": False, "blamed": None},
        ),
    ),
    Mutation(
        24,
        "candidates start from snapshots that joiners cannot be sent",
        "domain.volumes.snapshots.least_snapshot_of_candidates",
        lambda _status, spec, _checks: spec.snapshots.tx_count,
        UnitTest(
            "unit.domain.recovery.test_fencing", "test_candidates_use_no_snapshot_if_a_volume_could_not_be_scrubbed"
        ),
    ),
    Mutation(
        24,
        "a node that has sent no snapshot is asked for ever",
        "domain.membership.ledger_history.history_source",
        lambda context, joiner, _sender: context.status.node(joiner.join_target),
        UnitTest(
            "unit.domain.membership.test_ledger_history",
            "test_source_rotates_after_a_joiner_received_no_snapshot",
            {"no_snapshot": True, "generation": 1, "silent": "", "source": "b"},
        ),
    ),
    Mutation(
        27,
        "joiners that copy a long ledger are trusted together",
        "domain.membership.reconfiguration.joiners_in_turn",
        lambda joiners, _trusted, _copying: list(joiners),
        UnitTest(
            "unit.domain.membership.test_scaling",
            "test_members_are_asked_to_trust_one_joiner_at_a_time_if_the_ledger_is_long",
            {"trusted": "abc", "tx_count": 10, "from_snapshot": "", "silent": "", "expected": "d"},
        ),
    ),
    Mutation(
        20,
        "a volume without a node is never read",
        "domain.volumes.ledgers.spare_volumes",
        lambda _context: [],
        UnitTest(
            "unit.domain.nodes.test_spare_volumes",
            "test_spare_volume_with_a_ledger_of_this_service_is_scrubbed_once_per_interval",
            {"spare": {}, "is_due": True},
        ),
    ),
    Mutation(
        27,
        "joiners of a recovery copy a long ledger together",
        "domain.membership.ledger_history.is_copying_long_ledger",
        lambda _context, _target: False,
        UnitTest(
            "unit.domain.membership.test_ledger_history",
            "test_active_joiner_without_a_snapshot_counts_as_copying_a_long_ledger",
            {"last_signed": 100, "joiner": {}, "said": "PartOfPublicNetwork", "after": 0, "expected": True},
        ),
    ),
    Mutation(
        27,
        "the snapshots of two joiners overlap",
        "domain.membership.fresh_snapshots.snapshot_being_written",
        lambda _context: None,
        UnitTest(
            "unit.domain.membership.test_fresh_snapshots",
            "test_joiner_shares_a_snapshot_that_is_being_written",
            {"requested_at": 71, "has_joined": False, "expected": 41},
        ),
    ),
    Mutation(
        27,
        "a joiner's snapshot may fill a volume",
        "domain.volumes.room.has_room_for_snapshot",
        lambda _context: True,
        UnitTest(
            "unit.domain.membership.test_fresh_snapshots",
            "test_snapshot_is_planned_only_with_room_on_every_volume",
            {"found": {"free_bytes": 1}, "expected": None},
        ),
    ),
    Mutation(
        24,
        "a joiner gets a fresh snapshot although sender pods may fail",
        "domain.volumes.snapshots.may_senders_fail",
        lambda _status: False,
        UnitTest(
            "unit.domain.membership.test_fresh_snapshots",
            "test_no_snapshot_is_planned_if_later_joiners_might_get_no_sender",
            {"failure": None, "expected": None},
        ),
    ),
    Mutation(
        27,
        "snapshot spacing ignores the entry size",
        "domain.volumes.disk_space.snapshot_spacing",
        lambda snapshots_spec, _check, _divisor: snapshots_spec.tx_count,
        UnitTest(
            "unit.domain.governance.test_snapshots",
            "test_ledger_growth_triggers_one_snapshot_request_without_an_operator_member",
        ),
    ),
    Mutation(
        16,
        "the second copy is surplus before the comparison",
        "domain.volumes.redundancy.are_nodes_sufficient",
        lambda _context: True,
        UnitTest(
            "unit.domain.volumes.test_surplus_volumes",
            "test_volume_that_may_be_needed_is_neither_surplus_nor_forgotten",
            {"why": "comparison pending"},
        ),
    ),
    Mutation(
        16,
        "a branch that was not chosen is surplus",
        "domain.volumes.redundancy.is_redundant",
        lambda context, volume: not any(context.status.nodes_on_volume(volume.name)),
        UnitTest(
            "unit.domain.volumes.test_surplus_volumes",
            "test_volume_that_may_be_needed_is_neither_surplus_nor_forgotten",
            {"why": "another branch"},
        ),
    ),
    Mutation(
        16,
        "a volume leaves a deleted host before its node is retired",
        "api.status.NetworkStatus.relevant_node_ids",
        lambda _status: set(),
        UnitTest(
            "unit.domain.volumes.test_volume_moves",
            "test_recovery_does_not_take_a_volume_from_a_deleted_host_before_its_node_is_retired",
        ),
    ),
)
