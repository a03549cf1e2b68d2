"""The mutations that the histories of a managed cluster catch."""

from datetime import timedelta
from typing import Any
from unittest.mock import ANY

from ccf_operator.api.attempt_status import CandidateResult
from ccf_operator.api.decision import Action
from ccf_operator.domain.volumes.attachment import usable_hosts
from ccf_operator.stage.reuse import Match, Reuse
from histories.mutations.mutation import Mutation, UnitTest
from histories.mutations.replacements import return_false, return_none, return_true


def _losers_with_a_result(status, attempt, winner):
    return [status.node(it.node) for it in attempt.candidates if it.tx_id is not None and it.node != winner.node]


def _cloud(name: str, **parameters: object) -> UnitTest:
    return UnitTest("histories.cloud.test_cloud_histories", name, parameters)


def _tail_spoils_the_files(*, committed: Any, last: Any, until: Any, **_services: Any) -> Reuse:
    return Reuse(Match.PROVEN, committed.seqno if until is None or last <= until else 0)


def _deleted_nodes(name: str) -> UnitTest:
    return UnitTest("histories.cloud.test_deleted_nodes", name)


def _late_hosts(name: str, **parameters: object) -> UnitTest:
    return UnitTest("histories.cloud.test_late_hosts", name, parameters)


_LATE_WRITES = "domain.recovery.data_loss.late_writes"

MUTATIONS = (
    Mutation(
        8,
        "deleted Nodes are approved while a volume is unread",
        f"{_LATE_WRITES}.unread_volumes",
        lambda _attempt: iter(()),
        _deleted_nodes("test_deleted_node_is_not_approved_while_another_volume_is_unread"),
    ),
    Mutation(
        8,
        "the ledger of a deleted Node need not be synchronous",
        f"{_LATE_WRITES}.is_synchronous",
        return_true,
        _deleted_nodes("test_deleted_node_with_a_periodic_ledger_is_not_approved"),
    ),
    Mutation(
        8,
        "a volume may be read under the boot ID of its deleted Node",
        f"{_LATE_WRITES}.was_read_under_other_boot",
        return_true,
        _deleted_nodes("test_volume_that_is_read_under_the_same_boot_id_is_not_approved"),
    ),
    Mutation(
        8,
        "an unknown boot ID counts as another one",
        "domain.nodes.readers.has_other_boot",
        lambda reader, writer: reader.machine.boot_id != writer.machine.boot_id,
        _deleted_nodes("test_deleted_node_without_a_known_boot_id_is_not_approved"),
    ),
    Mutation(
        8,
        "only the boot ID of the last candidate counts",
        "domain.nodes.readers.updated_boot_doubt",
        return_none,
        _deleted_nodes("test_earlier_candidate_under_the_same_boot_id_counts_after_its_record_is_gone"),
    ),
    Mutation(
        8,
        "boot IDs that were never compared count as different",
        "domain.nodes.readers.has_unrecorded_successor",
        return_false,
        _deleted_nodes("test_earlier_candidate_counts_if_the_release_that_dropped_its_record_did_not_compare_boot_ids"),
    ),
    Mutation(
        8,
        "the deleted Node of a one-node service is approved",
        f"{_LATE_WRITES}.has_single_node_configuration",
        return_false,
        _deleted_nodes("test_deleted_node_of_a_one_node_service_is_not_approved"),
    ),
    Mutation(
        1,
        "every unlisted PVC counts as a restored surplus PVC",
        "domain.status_repair.stale_status.is_restored_surplus",
        return_true,
        UnitTest(
            "histories.cloud.test_volume_reuse",
            "test_restored_surplus_pvc_blocks_a_recovery_only_if_it_is_ahead_of_the_status",
            {"is_newer": True},
        ),
    ),
    Mutation(
        5,
        "older volumes get candidates",
        "domain.recovery.older_volumes.is_provably_older",
        return_false,
        UnitTest("histories.cloud.test_older_volumes", "test_leftover_volumes_get_no_candidates", {"count": 4}),
    ),
    Mutation(
        5,
        "a volume of a discovered configuration counts as older",
        "domain.recovery.data_loss.assessment.configurations_to_cover",
        lambda attempt: [(ANY, frozenset(attempt.configuration))],
        UnitTest("histories.cloud.test_older_volumes", "test_volume_is_older_only_with_proof", {"doubt": "discovered"}),
    ),
    Mutation(
        5,
        "older volumes are never read",
        "domain.recovery.older_volumes.may_reduce_loss",
        return_false,
        UnitTest(
            "histories.cloud.test_older_volumes",
            "test_best_older_ledger_is_offered_although_the_candidates_do_not_fit_together",
        ),
    ),
    Mutation(
        5,
        "older candidates keep the capacity",
        "domain.recovery.older_volumes.is_capacity_needed",
        return_false,
        UnitTest("histories.cloud.test_older_volumes", "test_older_candidates_give_way_when_capacity_returns"),
    ),
    Mutation(
        5,
        "a pinned older volume gets no candidate",
        "domain.recovery.older_volumes.is_named",
        return_false,
        UnitTest(
            "histories.cloud.test_older_volumes",
            "test_decision_can_name_an_older_volume",
            {"action": Action.PIN, "result": CandidateResult.RECOVERED},
        ),
    ),
    Mutation(
        5,
        "the candidate in a failed zone is waited for",
        "domain.recovery.waiting.is_grace_over",
        return_false,
        UnitTest("histories.cloud.test_awaited_candidates", "test_zone_failure_adds_only_seconds", {"zones": "abc"}),
    ),
    Mutation(
        5,
        "candidates are skipped while a loss is possible",
        "domain.recovery.waiting.is_loss_ruled_out",
        lambda _context: True,
        UnitTest(
            "histories.cloud.test_awaited_candidates",
            "test_unschedulable_candidates_are_awaited_while_a_loss_is_possible",
        ),
    ),
    Mutation(
        8,
        "a standing approval needs the older volumes",
        "domain.recovery.older_volumes.is_provably_older",
        return_false,
        UnitTest("histories.cloud.test_older_volumes", "test_standing_approval_does_not_need_an_older_volume"),
    ),
    Mutation(
        10,
        "a skipped candidate need not terminate",
        "domain.recovery.recovered_network.losers",
        _losers_with_a_result,
        UnitTest(
            "histories.cloud.test_awaited_candidates",
            "test_skipped_candidate_on_a_silent_host_keeps_the_members_from_being_asked",
        ),
    ),
    Mutation(
        5,
        "a candidate that hangs is waited for",
        "domain.recovery.results.judge_deadlines",
        return_none,
        UnitTest("histories.cloud.test_awaited_candidates", "test_hung_candidates_time_out_while_a_loss_is_possible"),
    ),
    Mutation(
        11,
        "the vote waits for a spare volume to catch up",
        "domain.recovery.awaited_joiners.is_short_wait_enough",
        lambda _context: False,
        _cloud("test_members_are_asked_while_a_joiner_on_a_spare_volume_still_copies"),
    ),
    Mutation(
        16,
        "the only copy of dropped transactions becomes surplus",
        "domain.volumes.dropped.updated_kept_generations",
        lambda *_: None,
        _cloud("test_dropped_transactions_outlive_the_reuse_of_their_volumes", event="replace nodes"),
    ),
    Mutation(
        17,
        "an uncommitted tail makes a joiner copy its whole ledger",
        "stage.reuse.judge_reuse",
        _tail_spoils_the_files,
        _cloud("test_joiner_on_the_volume_of_a_late_primary_copies_nothing"),
    ),
    Mutation(
        21,
        "the only copy of dropped transactions is removed",
        "domain.volumes.dropped.updated_kept_generations",
        lambda *_: None,
        _cloud("test_dropped_transactions_outlive_the_reuse_of_their_volumes", event="day"),
    ),
    Mutation(
        20,
        "a comparison is deferred without a second copy",
        "domain.recovery.deferral.judge_deferral",
        lambda _context, _candidate: "Deferred",
        UnitTest("histories.cloud.test_deferral", "test_only_remaining_copy_is_compared_first"),
    ),
    Mutation(
        20,
        "the volume of a skipped candidate is not scrubbed",
        "domain.recovery.deferral.leaves_comparison_to_scrub",
        lambda _spec, candidate: candidate.survey is not None,
        UnitTest("histories.cloud.test_deferral", "test_damage_on_the_volume_of_a_skipped_candidate_is_found"),
    ),
    Mutation(
        21,
        "a deferred comparison is forgotten",
        "domain.nodes.ledger_sources.uncompared_volumes",
        lambda _status: set(),
        UnitTest(
            "histories.cloud.test_deferral",
            "test_second_disaster_before_the_comparison_deletes_nothing_and_is_repaired",
        ),
    ),
    Mutation(
        29,
        "a new node is placed without regard to zones",
        "domain.placement.arrivals.place_joiner",
        lambda _context, _arrival, volumes: (next(iter(volumes), None), None),
        UnitTest(
            "histories.cloud.test_placement",
            "test_a_rollout_that_begins_in_one_zone_ends_spread",
            {"spread": "Preferred"},
        ),
    ),
    Mutation(
        29,
        "a zone is forgotten with its last host",
        "domain.placement.best_zones.has_narrowed",
        lambda *_: False,
        UnitTest(
            "histories.cloud.test_hosts_on_demand",
            "test_sold_out_zone_is_given_up_and_alerts_until_the_advice_is_followed",
            {"spread": "Preferred"},
        ),
    ),
    Mutation(
        29,
        "a recovery counts only on the hosts that exist",
        "domain.volumes.attachment.fits_new_host",
        return_false,
        _late_hosts("test_joiners_wait_with_the_verified_volumes_that_any_new_host_can_attach", boot_seconds=150),
    ),
    Mutation(
        29,
        "a recovery waits for a failed zone",
        "domain.volumes.attachment.fits_new_host",
        return_true,
        _late_hosts("test_joiners_do_not_wait_with_the_spare_volumes_of_two_failed_zones"),
    ),
    Mutation(
        29,
        "a recovery waits with a local volume",
        "domain.volumes.attachment.admits_whole_zone",
        return_true,
        _late_hosts("test_joiners_do_not_wait_with_local_volumes", key="topology.topolvm.io/node"),
    ),
    Mutation(
        29,
        "an unread volume is assumed to attach in its whole zone",
        "domain.placement.host_wait.proven_hosts",
        lambda context, volume: usable_hosts(context.observation, volume),
        _late_hosts("test_missing_node_does_not_wait_with_an_unread_volume_that_may_be_local"),
    ),
    Mutation(
        29,
        "the wait for a new host never ends",
        "domain.placement.host_wait.longest_wait",
        lambda _context: timedelta(days=1),
        _late_hosts("test_joiners_give_up_their_volumes_if_only_another_zone_can_get_hosts"),
    ),
    Mutation(
        29,
        "a rebooted host gets a new volume",
        "domain.volumes.attachment.awaits_reboot",
        lambda *_: False,
        UnitTest(
            "histories.cloud.test_hosts_on_demand", "test_rebooted_hosts_get_their_volumes_back", {"zones": "abc"}
        ),
    ),
    Mutation(
        29,
        "a rollout removes the oldest node, wherever the new one runs",
        "domain.placement.departures.best_to_replace",
        lambda _context, _trusted, outgoing: outgoing.candidates,
        UnitTest(
            "histories.cloud.test_placement",
            "test_a_rollout_with_one_spare_host_ends_spread",
            {"spread": "Preferred", "nodes": 3, "zones": "abcc", "expected": [1, 1, 1]},
        ),
    ),
    Mutation(
        16,
        "a reused volume forgets its dropped transactions",
        "domain.volumes.dropped.updated_kept_generations",
        lambda *_: None,
        UnitTest(
            "histories.cloud.test_dropped_transactions",
            "test_only_copy_of_dropped_transactions_is_kept_after_its_volume_is_reused",
            {"memory": "intact"},
        ),
    ),
    Mutation(
        20,
        "a deferral outlives its second copy",
        "domain.recovery.deferral.has_lost_second_copy",
        lambda *_: False,
        UnitTest(
            "histories.cloud.test_volume_faults",
            "test_comparison_is_deferred_only_while_a_second_copy_exists",
            {"copies": 0},
        ),
    ),
    Mutation(
        23,
        "an unschedulable spec does not stop its rollout while a node is missing",
        "domain.nodes.new_pod_settings.replacements_use_new_pod_settings",
        return_false,
        UnitTest(
            "histories.cloud.test_unschedulable_spec",
            "test_crashed_nodes_are_replaced_with_the_previous_revision",
            {"nodes": 3, "crashed": 1},
        ),
    ),
)
