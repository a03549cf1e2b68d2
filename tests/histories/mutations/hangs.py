"""The mutations that the histories with hangs catch."""

from dataclasses import replace
from datetime import timedelta
from typing import Any

from ccf_operator.api.node_status import AbsenceCause
from ccf_operator.api.spec import RecoveryMode
from ccf_operator.domain.nodes.durability import is_sync_stuck
from ccf_operator.domain.observation import StallLog, SyncReport
from ccf_operator.domain.quorum.service import ServiceView
from ccf_operator.domain.quorum.stuck_quorum import updated_stuck_quorum
from ccf_operator.domain.quorum.survivors import nodes_without_answer
from ccf_operator.domain.quorum.traffic import is_missed, seems_hung
from ccf_operator.domain.recovery.fencing import nodes_to_fence
from histories.mutations.mutation import Mutation, UnitTest


def _hung_disk(name: str, **parameters: Any) -> UnitTest:
    return UnitTest("histories.hangs.test_hung_disks", name, parameters)


def _ignores_nodes_with_stuck_syncs(context: Any, observed: ServiceView) -> Any:
    answers = {
        name: it for name, it in observed.answers.items() if not is_sync_stuck(context, context.status.node(name))
    }
    return updated_stuck_quorum(context, replace(observed, answers=answers))


def _stalled_joiner(name: str, **parameters: Any) -> UnitTest:
    return UnitTest("histories.hangs.test_stalled_joiners", name, parameters)


def _traffic(name: str, **parameters: Any) -> UnitTest:
    return UnitTest("histories.hangs.test_hung_traffic", name, parameters)


def _rekey(name: str, **parameters: Any) -> UnitTest:
    return UnitTest("histories.hangs.test_rekey_stalls", name, parameters)


MUTATIONS = (
    Mutation(
        2,
        "a joiner of an earlier service counts as a possible voter",
        "api.status.NetworkStatus.possible_participants",
        lambda status: status.service_nodes(),
        UnitTest(
            "histories.hangs.test_earlier_services",
            "test_second_disaster_is_recovered_while_a_host_of_the_first_is_still_down",
        ),
    ),
    Mutation(
        2,
        "a joiner of the current service is no possible voter",
        "api.status.NetworkStatus.possible_participants",
        lambda status: [record for record in status.service_nodes() if record.joined_at is not None],
        UnitTest(
            "histories.hangs.test_stuck_quorum", "test_nothing_is_fenced_while_a_silent_joiner_may_have_been_trusted"
        ),
    ),
    Mutation(
        38,
        "a node is replaced although only the operator has lost it",
        "domain.quorum.unheard_by_primary.is_lost",
        lambda _ack: True,
        UnitTest(
            "histories.hangs.test_hung_nodes",
            "test_node_that_only_the_operator_cannot_reach_is_kept",
            {"is_busy": False},
        ),
    ),
    Mutation(
        38,
        "a node that the primary has lost counts as working",
        "domain.quorum.unheard_by_primary.is_lost",
        lambda _ack: False,
        UnitTest(
            "histories.hangs.test_hung_nodes",
            "test_failed_node_is_replaced_after_five_minutes",
            {"fault": "one-way loss", "of_primary": False},
        ),
    ),
    Mutation(
        38,
        "a node is replaced without a reliable quorum",
        "domain.quorum.node_verdict.has_reliable_quorum",
        lambda *_: True,
        UnitTest("histories.hangs.test_hung_nodes", "test_nothing_is_replaced_while_the_others_are_no_reliable_quorum"),
    ),
    Mutation(
        38,
        "a node that never caught up is replaced on a timer",
        "domain.rollout.unhealthy_nodes.tolerated_absence",
        lambda *_: timedelta(minutes=5),
        UnitTest("histories.hangs.test_hung_nodes", "test_joiner_that_loads_a_snapshot_for_long_is_kept"),
    ),
    Mutation(
        38,
        "a joiner that rejects entries counts as loading a snapshot",
        "domain.rollout.unhealthy_nodes.is_stalled_joiner",
        lambda _record: False,
        _stalled_joiner("test_rollout_finishes_after_one_joiner_stalls"),
    ),
    Mutation(
        38,
        "a silent joiner counts as stalled",
        "domain.rollout.unhealthy_nodes.is_stalled_joiner",
        lambda _record: True,
        UnitTest("histories.hangs.test_hung_nodes", "test_joiner_that_loads_a_snapshot_for_long_is_kept"),
    ),
    Mutation(
        38,
        "a rollout whose joiners always stall is tried forever",
        "domain.rollout.unhealthy_nodes.has_rollout_failed_repeatedly",
        lambda *_: False,
        _stalled_joiner("test_rollout_whose_joiners_always_stall_keeps_the_third"),
    ),
    Mutation(
        38,
        "a move whose new node stalls is repeated forever",
        "domain.rollout.rebalancing.follow_catching_up",
        lambda _context, _observed, placement, _new: (placement.model_copy(update={"move": None}), []),
        _stalled_joiner("test_move_whose_new_node_stalls_is_not_repeated"),
    ),
    Mutation(
        38,
        "a missed answer cancels the replacement of a stalled joiner",
        "domain.quorum.absence.is_still_rejecting",
        lambda *_: False,
        _stalled_joiner("test_replacement_of_a_stalled_joiner_outlasts_a_missed_answer"),
    ),
    Mutation(
        38,
        "failed nodes are replaced in a loop",
        "domain.rollout.unhealthy_nodes.is_recent_replacement",
        lambda *_: False,
        UnitTest("histories.hangs.test_hung_nodes", "test_replacement_that_also_hangs_is_not_replaced_in_a_loop"),
    ),
    Mutation(
        38,
        "a replacement stops after the removal was proposed",
        "domain.rollout.revisions.is_proposed_as_unhealthy",
        lambda *_: False,
        UnitTest("histories.hangs.test_hung_nodes", "test_replacement_finishes_if_the_node_returns_after_the_proposal"),
    ),
    Mutation(
        38,
        "a failed node leaves first although the cluster has room",
        "domain.rollout.failed_nodes.must_leave_first",
        lambda *_: True,
        UnitTest("histories.hangs.test_hung_nodes", "test_node_that_returns_before_its_removal_is_proposed_is_kept"),
    ),
    Mutation(
        38,
        "a failed node leaves first although its process is not at fault",
        "domain.rollout.failed_nodes.is_process_at_fault",
        lambda *_: True,
        UnitTest(
            "histories.hangs.test_hang_histories",
            "test_history_that_once_failed_heals_or_names_a_step_that_works",
            {"name": "cut_off_without_spare_host"},
        ),
    ),
    Mutation(
        38,
        "a silence that a hung disk can explain points to the process",
        "domain.rollout.failed_nodes.may_hide_hung_disk",
        lambda *_: False,
        UnitTest(
            "histories.hangs.test_hang_histories",
            "test_history_that_once_failed_heals_or_names_a_step_that_works",
            {"name": "silent_hung_disk_without_spare_host"},
        ),
    ),
    Mutation(
        38,
        "one missed answer points to the process",
        "domain.rollout.failed_nodes.is_unresponsive",
        lambda record, _now: record.silence is not None,
        UnitTest("histories.hangs.test_harmless_repairs", "test_one_missed_answer_does_not_point_to_the_process"),
    ),
    Mutation(
        38,
        "proposals that were not read count as absent",
        "domain.observation.Observation.open_proposals",
        property(lambda seen: seen.governance.proposals if seen.governance else ()),
        UnitTest("histories.hangs.test_hang_histories", "test_history_keeps_a_replacement_during_a_vote"),
    ),
    Mutation(
        38,
        "a node table that was not read counts as empty",
        "ccf.node_responses.NodeAnswers.node_table",
        property(lambda answers: {row.node_id: row.status for row in answers.nodes}),
        UnitTest(
            "histories.hangs.test_harmless_repairs",
            "test_operator_member_keeps_its_proposal_after_a_missed_answer",
            {"missed": "node table"},
        ),
    ),
    Mutation(
        38,
        "an unread proposal is shown whatever happens to the nodes",
        "domain.governance.proposals.are_nodes_and_spec_unchanged",
        lambda _context: True,
        UnitTest(
            "histories.hangs.test_outdated_votes",
            "test_no_vote_is_requested_to_trust_a_joiner_that_has_terminated",
            {"unread": "proposals"},
        ),
    ),
    Mutation(
        38,
        "an unread node table keeps every proposal valid",
        "domain.governance.proposals.possibly_valid_changes",
        lambda context, *_: tuple(it for one in context.observation.open_proposals or () for it in one.actions),
        UnitTest(
            "histories.hangs.test_outdated_votes",
            "test_no_vote_is_requested_to_remove_a_node_that_the_quorum_now_needs",
            {"unread": "node table"},
        ),
    ),
    Mutation(
        38,
        "a proposal that passes between two reads counts as absent",
        "domain.rollout.revisions.reprieved_nodes",
        lambda *_: frozenset(),
        UnitTest(
            "histories.hangs.test_harmless_repairs", "test_replacement_stays_if_its_proposal_passes_between_two_reads"
        ),
    ),
    Mutation(
        38,
        "waiting for a host counts as a failure to join",
        "domain.membership.joiner_state.is_spec_on_trial",
        lambda _context: True,
        UnitTest(
            "histories.hangs.test_hang_histories", "test_history_counts_no_failure_while_a_joiner_waits_for_a_host"
        ),
    ),
    Mutation(
        39,
        "a removed node counts as terminated for its volume",
        "api.status.NetworkStatus.live_nodes",
        lambda status: (it for it in status.nodes if it.ended is None and not status.is_removed(it)),
        UnitTest("histories.hangs.test_hung_nodes", "test_recovery_starts_no_joiner_on_the_volume_of_a_removed_node"),
    ),
    Mutation(
        39,
        "a removed node holds up a recovery",
        "api.status.NetworkStatus.is_removed",
        lambda *_: False,
        UnitTest(
            "histories.hangs.test_hung_nodes", "test_removed_node_does_not_delay_a_later_recovery", {"returns": True}
        ),
    ),
    Mutation(
        40,
        "a silent majority counts as a stuck quorum",
        "domain.quorum.stuck_quorum.is_quorum_stuck",
        lambda _context, observed: observed.primary is None,
        UnitTest("histories.hangs.test_stuck_quorum", "test_silent_majority_that_commits_is_not_fenced"),
    ),
    Mutation(
        40,
        "a network outage is fenced",
        "domain.quorum.stuck_quorum.depends_on_silent_nodes",
        lambda *_: True,
        UnitTest(
            "histories.hangs.test_stuck_quorum",
            "test_network_outage_is_not_fenced_while_a_majority_responds",
            {"third": "crashed"},
        ),
    ),
    Mutation(
        40,
        "a silent joiner is ignored",
        "domain.quorum.stuck_quorum.may_have_unknown_voters",
        lambda *_: False,
        UnitTest(
            "histories.hangs.test_stuck_quorum", "test_nothing_is_fenced_while_a_silent_joiner_may_have_been_trusted"
        ),
    ),
    Mutation(
        40,
        "a commit does not restart the wait",
        "domain.quorum.stuck_quorum.has_committed",
        lambda *_: False,
        UnitTest("histories.hangs.test_stuck_quorum", "test_commit_between_two_reconciles_restarts_the_wait"),
    ),
    Mutation(
        40,
        "unwatched time counts",
        "domain.quorum.stuck_quorum.was_watched",
        lambda *_: True,
        UnitTest("histories.hangs.test_stuck_quorum", "test_time_that_the_operator_did_not_watch_does_not_count"),
    ),
    Mutation(
        40,
        "the operator does not wait",
        "domain.decisions.timed_fencing.is_wait_over",
        lambda _context: True,
        UnitTest("histories.hangs.test_stuck_quorum", "test_service_continues_if_the_hang_ends_before_the_wait"),
    ),
    Mutation(
        40,
        "the survivor is fenced although a loss is possible",
        "domain.decisions.timed_fencing.ledger_obstacle",
        lambda _context: None,
        UnitTest(
            "histories.hangs.test_stuck_quorum",
            "test_nothing_is_fenced_unless_the_ledger_of_the_crashed_node_is_usable",
            {"obstacle": "own VM"},
        ),
    ),
    Mutation(
        40,
        "the survivor is fenced in Manual mode",
        "domain.decisions.timed_fencing.policy_obstacle",
        lambda _context: None,
        UnitTest(
            "histories.hangs.test_stuck_quorum",
            "test_administrator_decides_unless_the_spec_allows_fencing",
            {"recovery": {"mode": RecoveryMode.MANUAL}},
        ),
    ),
    Mutation(
        40,
        "a snapshot load is fenced",
        "domain.decisions.timed_fencing.joiner_obstacle",
        lambda _context: None,
        UnitTest("histories.hangs.test_stuck_quorum", "test_quorum_that_waits_for_a_long_snapshot_load_is_not_fenced"),
    ),
    Mutation(
        40,
        "the survivor is fenced although no candidate can start",
        "domain.decisions.timed_fencing.recovery_obstacle",
        lambda _context: None,
        UnitTest("histories.hangs.test_stuck_quorum", "test_nothing_is_fenced_while_the_api_server_refuses_new_pods"),
    ),
    Mutation(
        38,
        "the network is blamed despite an overdue sync",
        "domain.quorum.absence.cause_of_lost_contact",
        lambda *_: AbsenceCause.DISCONNECTED,
        _hung_disk("test_overdue_sync_is_the_cause_of_an_absence", of_primary=False),
    ),
    Mutation(
        38,
        "a volume that may hang is reused",
        "domain.rollout.revisions.may_have_hung_disk",
        lambda _record: False,
        _hung_disk(
            "test_disk_of_a_node_that_the_primary_does_not_hear_is_suspected_and_not_reused",
            version="7.0.19",
            is_suspected=True,
        ),
    ),
    Mutation(
        40,
        "a node with an overdue sync counts as responsive",
        "domain.quorum.stuck_quorum.silent_or_stuck_nodes",
        nodes_without_answer,
        _hung_disk("test_service_recovers_after_one_crash_and_one_overdue_sync", of_primary=False),
    ),
    Mutation(
        40,
        "an unreachable sync container counts as an overdue sync",
        "domain.nodes.durability.is_sync_stuck",
        lambda context, record: context.observation.syncs.get(record.name, SyncReport(0)).is_overdue,
        _hung_disk(
            "test_sync_container_without_a_usable_report_permits_no_fencing", report=SyncReport(600, "No reply.")
        ),
    ),
    Mutation(
        40,
        "a primary is ignored if its reporter has an overdue sync",
        "domain.quorum.stuck_quorum.updated_stuck_quorum",
        _ignores_nodes_with_stuck_syncs,
        _hung_disk("test_primary_that_a_node_with_an_overdue_sync_reports_prevents_fencing"),
    ),
    Mutation(
        40,
        "a commit is ignored if its reporter has an overdue sync",
        "domain.quorum.stuck_quorum.has_committed",
        lambda *_: False,
        _hung_disk("test_commit_that_a_node_with_an_overdue_sync_reports_restarts_the_wait"),
    ),
    Mutation(
        40,
        "a node with an overdue sync is stopped before the loss is proven",
        "domain.recovery.fencing.nodes_to_fence",
        lambda context, candidate, found: nodes_to_fence(
            context, candidate, replace(found, proven=found.permits_fencing)
        ),
        _hung_disk("test_timed_fencing_continues_while_the_survivor_is_slow_to_exit"),
    ),
    Mutation(
        43,
        "an overdue sync alone removes a node's traffic",
        "domain.quorum.traffic.seems_hung",
        lambda context, _view, record, is_selected: is_sync_stuck(context, record),
        _hung_disk("test_node_with_an_overdue_sync_that_takes_part_keeps_its_place_and_its_clients", of_primary=False),
    ),
    Mutation(
        43,
        "a hung backup keeps its traffic until its poll times out",
        "domain.quorum.traffic.seems_hung",
        lambda *_, **__: False,
        _traffic("test_hung_node_loses_only_its_traffic_until_it_responds", of_primary=False),
    ),
    Mutation(
        43,
        "the wait for a hung primary starts again after the election",
        "domain.quorum.traffic.MISSED_AFTER_ELECTION",
        timedelta(seconds=6),
        _traffic("test_hung_node_loses_only_its_traffic_until_it_responds", of_primary=True),
    ),
    Mutation(
        43,
        "a busy backup loses its traffic",
        "domain.quorum.traffic.MISSED_AFTER",
        timedelta(seconds=5),
        _traffic("test_backup_that_pauses_briefly_keeps_its_traffic"),
    ),
    Mutation(
        43,
        "a node loses its traffic although the primary hears it",
        "domain.quorum.traffic.is_missed",
        lambda view, _record: view.primary is not None,
        _traffic("test_slow_responses_remove_no_traffic", slow="backup"),
    ),
    Mutation(
        43,
        "nodes lose their traffic although no primary responds",
        "domain.quorum.traffic.is_missed",
        lambda view, record: view.primary is None or is_missed(view, record),
        _traffic("test_slow_responses_remove_no_traffic", slow="all"),
    ),
    Mutation(
        43,
        "a node loses its traffic although it responds",
        "domain.quorum.traffic.seems_hung",
        lambda _context, view, record, is_selected: is_missed(view, record),
        _traffic("test_node_that_only_the_primary_misses_keeps_its_traffic"),
    ),
    Mutation(
        43,
        "a hung node gets its traffic back without a response",
        "domain.quorum.traffic.seems_hung",
        lambda context, view, record, is_selected: seems_hung(context, view, record, is_selected=True),
        _traffic("test_hung_node_stays_without_traffic_when_the_operator_is_cut_off"),
    ),
    Mutation(
        43,
        "no reconcile is due when the evidence is sufficient",
        "domain.quorum.traffic.seconds_until_hung",
        lambda _context: None,
        _traffic("test_reconcile_that_the_operator_schedules_removes_the_traffic"),
    ),
    Mutation(
        49,
        "the primary is stopped without an uncommitted rekey",
        "domain.quorum.rekey_stall.has_uncommitted_rekey",
        lambda *_: True,
        _rekey("test_refusals_after_a_committed_rekey_keep_the_primary"),
    ),
    Mutation(
        49,
        "the primary is stopped although its backups are only slow",
        "domain.quorum.rekey_stall.stall_log",
        lambda context, _record: StallLog(True, frozenset({context.status.high_water_mark.tx_id.seqno + 1})),
        _rekey("test_slow_backups_after_a_good_rekey_keep_their_primary"),
    ),
    Mutation(
        49,
        "the primary is stopped although the others are no majority",
        "domain.quorum.rekey_stall.can_take_over",
        lambda *_: True,
        _rekey("test_primary_stays_while_a_pending_configuration_needs_it"),
    ),
    Mutation(
        49,
        "a backup that lacks a commit counts toward that majority",
        "domain.quorum.rekey_stall.holds_commit",
        lambda *_: True,
        _rekey("test_primary_stays_while_the_other_nodes_cannot_take_over", fault="behind"),
    ),
    Mutation(
        49,
        "a second primary is stopped for the same commit",
        "domain.quorum.rekey_stall.was_another_primary_stopped",
        lambda *_: False,
        _rekey("test_only_one_primary_is_stopped_for_one_commit"),
    ),
    Mutation(
        38,
        "a node with one worker is expected to respond while its disk hangs",
        "domain.nodes.durability.may_respond_with_hung_disk",
        lambda _record: True,
        UnitTest(
            "histories.hangs.test_one_worker",
            "test_only_a_sole_node_gets_one_worker_by_default",
            {"nodes": 1, "spec": {}, "expected": True},
        ),
    ),
    Mutation(
        11,
        "a joiner must be level with the latest commit",
        "domain.membership.catching_up.RECENT_MARK",
        timedelta(seconds=-1),
        UnitTest(
            "histories.hangs.test_steady_writes",
            "test_new_nodes_catch_up_while_clients_write",
            {"cause": "rollout", "lag": 1.0},
        ),
    ),
    Mutation(
        11,
        "a joiner counts without the commits from before it was trusted",
        "domain.membership.catching_up.trusted_at",
        lambda *_: 0,
        UnitTest("unit.domain.membership.test_catching_up", "test_node_past_the_mark_also_needs_its_own_trust"),
    ),
)
