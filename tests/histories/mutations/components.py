"""The mutations that the unit tests of rendered objects, `stage` and node connections catch."""

import json
from dataclasses import replace
from pathlib import Path
from typing import Any

from ccf_operator.api.node_status import Command
from ccf_operator.ccf.ledger import branches
from ccf_operator.ccf.ledger.branches import Joined
from ccf_operator.ccf.ledger.checkpoints import NOTHING, SAMPLE, VerifiedLedger
from ccf_operator.ccf.ledger.snapshots import complete_snapshots
from ccf_operator.ccf.ledger.survey import Survey
from ccf_operator.ccf.pinned_tls import PeerIdentity
from ccf_operator.model.identity import node_id
from ccf_operator.render import ccf_config, claim, pod
from ccf_operator.stage import surveying
from ccf_operator.stage.history import StartingPoint
from ccf_operator.stage.reuse import Match, Reuse
from histories.mutations.mutation import Mutation, UnitTest
from histories.mutations.replacements import return_none, return_true


def _assume_files_unchanged(verified: VerifiedLedger, _ledger: Any) -> VerifiedLedger:
    return verified


def _sound_from_a_checkpoint_on(lineage: Any, say: Any, reading: Any, verified: Any = None) -> Survey:
    found = _survey(lineage, say, reading, verified)
    return replace(found, sound=True) if verified is not None else found


def _finds_no_damage(*arguments: Any) -> Survey:
    return replace(_survey_whole(*arguments), sound=True)


_survey = surveying.survey_with_progress


_survey_whole = surveying.survey_whole


def _writable(order: Any) -> dict[str, Any]:
    container = _ccf(order)
    for mount in container["volumeMounts"]:
        mount["readOnly"] = False
    return container


_ccf = pod.ccf_container


def _move_file(source: Path, target: Path) -> None:
    source.rename(target)


def _unreserved(volume: Path, plan: Any) -> Path:
    directory = volume / f"gen-{plan.generation}"
    directory.mkdir(exist_ok=True)
    return directory


def _owned(*args: Any) -> dict[str, Any]:
    manifest = _claim(*args)
    manifest["metadata"]["ownerReferences"] = [{"kind": "CCFNetwork"}]
    return manifest


_claim = claim.claim


def _start_from_any_snapshot(directories: Any, lineage: Any, *_others: Any, **_named: Any) -> StartingPoint | None:
    return next((StartingPoint(one, lineage.committed) for one in complete_snapshots(directories)), None)


_join_generations = branches.join_generations


def _with_snapshots(order: Any) -> str:
    config = json.loads(_config_json(order))
    config["command"].get("join", {})["fetch_recent_snapshot"] = True
    return json.dumps(config)


_config_json = ccf_config.config_json


def _admit_any_peer(self: PeerIdentity, certificate: bytes | None) -> None:
    self.proven = node_id(certificate or b"")


def _ignore_pinned_identity(self: PeerIdentity, expected: str | None) -> None:
    _init_peer_identity(self, None)


_init_peer_identity = PeerIdentity.__init__


MUTATIONS = (
    Mutation(
        1,
        "`stage` accepts an outdated plan",
        "stage.generations.require_current_plan",
        lambda _volume, _plan: None,
        UnitTest(
            "unit.stage.test_staging",
            "test_a_plan_that_is_older_than_the_volume_is_refused",
            {"claimed": {"generation": 3}, "planned": {"generation": 1}},
        ),
    ),
    Mutation(
        21,
        "`stage` removes an earlier try without reading it",
        "stage.failed_tries.is_redundant",
        lambda _generation, _originals: True,
        UnitTest(
            "unit.stage.test_failed_tries", "test_try_whose_service_the_members_accepted_stays", {"status": "Open"}
        ),
    ),
    Mutation(
        3,
        "`stage` does not check for active writers",
        "stage.active_writers.require_no_active_writers",
        return_none,
        UnitTest(
            "unit.stage.test_active_writers",
            "test_ledger_change_between_two_checks_is_reported_as_an_active_writer",
            {"change": "grows", "generation": 0},
        ),
    ),
    Mutation(
        4,
        "CCF may write to old generations",
        "render.pod.ccf_container",
        _writable,
        UnitTest("unit.render.test_pod", "test_old_generations_cannot_be_written_by_ccf", {"command": Command.RECOVER}),
    ),
    Mutation(
        4,
        "stage moves what it should copy",
        "stage.durable_files.copy_file",
        _move_file,
        UnitTest(
            "unit.stage.test_staging",
            "test_candidate_gets_a_copy_of_the_tail_and_the_old_generation_is_unchanged",
            {"fixture": "damaged/intact"},
        ),
    ),
    Mutation(
        11,
        "stage takes any directory",
        "stage.generations.reserve",
        _unreserved,
        UnitTest("unit.stage.test_staging", "test_a_generation_with_content_and_no_manifest_is_refused"),
    ),
    Mutation(
        16,
        "PVCs are deleted with the network",
        "render.claim.claim",
        _owned,
        UnitTest("unit.render.test_claim", "test_pvc_has_no_owner_reference_but_identifies_its_network_and_node"),
    ),
    Mutation(
        17,
        "joiners fetch snapshots",
        "render.ccf_config.config_json",
        _with_snapshots,
        UnitTest(
            "unit.render.test_ccf_config", "test_joiner_fetches_no_snapshot_and_retries_within_the_election_timeout"
        ),
    ),
    Mutation(
        18,
        "any peer is accepted as the node",
        "ccf.pinned_tls.PeerIdentity.admit",
        _admit_any_peer,
        UnitTest("unit.ccf.test_node_client", "test_no_request_is_sent_to_a_node_with_the_wrong_id"),
    ),
    Mutation(
        18,
        "the pinned node identity is ignored",
        "ccf.pinned_tls.PeerIdentity.__init__",
        _ignore_pinned_identity,
        UnitTest("unit.ccf.test_node_client", "test_no_request_is_sent_to_a_node_with_the_wrong_id"),
    ),
    Mutation(
        18,
        "any service may endorse a node",
        "model.identity.endorsed_by",
        return_true,
        UnitTest("unit.ccf.test_pinned_tls", "test_node_endorsed_by_another_service_with_the_same_name_is_rejected"),
    ),
    Mutation(
        19,
        "snapshots are not verified",
        "ccf.ledger.snapshots.is_proven",
        return_true,
        UnitTest("unit.stage.test_history", "test_previous_snapshot_is_used_when_the_newest_is_damaged"),
    ),
    Mutation(
        19,
        "a node is given a snapshot that its CCF version ignores",
        "ccf.ledger.snapshots.is_ignored",
        lambda _snapshot, **_named: False,
        UnitTest("unit.stage.test_history", "test_candidate_that_ignores_json_receipts_gets_the_whole_compared_ledger"),
    ),
    Mutation(
        19,
        "received files are not verified",
        "stage.history.find_starting_point",
        _start_from_any_snapshot,
        UnitTest("unit.stage.test_joining", "test_received_files_that_fail_verification_are_removed"),
    ),
    Mutation(
        19,
        "a snapshot that comes alone need not be signed by the service",
        "ccf.ledger.snapshots.is_signed_by_service",
        return_true,
        UnitTest("unit.stage.test_backfill", "test_joiner_skips_a_damaged_snapshot"),
    ),
    Mutation(
        11,
        "a joiner copies entries that the winner lacks",
        "stage.reuse.last_shared_signature",
        lambda *, signed, **_others: signed.seqno,
        UnitTest("unit.stage.test_recovered_entries", "test_entries_that_the_winner_lacks_are_not_copied"),
    ),
    Mutation(
        11,
        "a joiner copies entries of another view",
        "stage.reuse.last_shared_signature",
        lambda *, signed, until, **_others: min(signed.seqno, until.seqno),
        UnitTest(
            "unit.stage.test_recovered_entries",
            "test_ledger_that_may_be_of_another_branch_is_not_copied",
            {"other": {"until": "3.183"}},
        ),
    ),
    Mutation(
        11,
        "a scan prefers a joiner's copies to their damaged original",
        "stage.scan.replaces_older",
        return_true,
        UnitTest(
            "unit.stage.test_recovered_entries",
            "test_scan_does_not_mistake_the_copies_of_a_damaged_ledger_for_a_complete_one",
        ),
    ),
    Mutation(
        17,
        "a joiner reuses committed files that an approved loss dropped",
        "stage.reuse.judge_reuse",
        lambda *, committed, **_others: Reuse(Match.PROVEN, committed.seqno),
        UnitTest(
            "unit.stage.test_own_ledger", "test_files_beyond_the_winners_end_are_not_kept", {"directory": "ledger"}
        ),
    ),
    Mutation(
        17,
        "a joiner trusts its files although a later view may have committed them",
        "stage.reuse.judge_reuse",
        lambda *, committed, until, **_others: Reuse(Match.PROVEN, min(committed.seqno, until.seqno)),
        UnitTest(
            "unit.stage.test_own_ledger", "test_files_that_may_be_from_another_branch_are_not_used_without_a_sender"
        ),
    ),
    Mutation(
        17,
        "a node is given a snapshot without the files before it",
        "stage.history.link_files",
        lambda _files, _directory, _otherwise: None,
        UnitTest(
            "unit.stage.test_history", "test_a_candidate_starts_from_the_newest_snapshot_and_has_all_files_before_it"
        ),
    ),
    Mutation(
        19,
        "a snapshot beyond the end of the ledger will do",
        "stage.history.find_starting_point",
        _start_from_any_snapshot,
        UnitTest("unit.stage.test_history", "test_snapshot_beyond_the_end_of_the_ledger_is_not_used"),
    ),
    Mutation(
        19,
        "a snapshot of an earlier service will do",
        "stage.staging.least_snapshot_to_recover_from",
        lambda planned, _survey: planned,
        UnitTest(
            "unit.stage.test_history",
            "test_proven_snapshot_of_an_earlier_service_is_not_used",
            {"status": "Open"},
        ),
    ),
    Mutation(
        17,
        "files of a branch that was not chosen are left in",
        "ccf.ledger.branches.join_generations",
        lambda newer, older: Joined(list({file.path.name: file for file in (*older, *newer)}.values())),
        UnitTest(
            "unit.stage.test_history", "test_candidate_history_has_no_files_of_an_abandoned_branch", {"ends_at": 14}
        ),
    ),
    Mutation(
        17,
        "the oldest generation comes first",
        "ccf.ledger.branches.join_generations",
        lambda newer, older: _join_generations(older, newer),
        UnitTest(
            "unit.stage.test_history", "test_candidate_history_has_no_files_of_an_abandoned_branch", {"ends_at": 19}
        ),
    ),
    Mutation(
        6,
        "a gap in the ledger is not detected",
        "stage.surveying.survey_whole",
        _finds_no_damage,
        UnitTest(
            "unit.stage.test_history",
            "test_missing_ledger_file_is_detected_before_and_after_a_snapshot",
            {"missing": "ledger_116-167.committed"},
        ),
    ),
    Mutation(
        26,
        "a joiner copies the ledger that its volume has",
        "stage.joining.lay_out_history",
        return_none,
        UnitTest(
            "unit.stage.test_staging",
            "test_joiner_needs_disk_space_for_the_missing_part_of_the_ledger",
            {"history": {"leastSnapshot": 1, "lineage": [0]}, "spared": True},
        ),
    ),
    Mutation(
        26,
        "a joiner starts without enough disk space",
        "stage.room.require_room_for_ledger",
        return_none,
        UnitTest(
            "unit.stage.test_staging",
            "test_joiner_needs_disk_space_for_the_missing_part_of_the_ledger",
            {"history": None, "spared": False},
        ),
    ),
    Mutation(
        21,
        "the node can delete the newest verified snapshot",
        "stage.kept_snapshot.keep_snapshot",
        return_none,
        UnitTest(
            "unit.stage.test_kept_snapshot",
            "test_recovery_starts_from_the_verified_snapshot_after_the_node_deleted_it",
        ),
    ),
    Mutation(
        21,
        "the last complete copy is removed",
        "stage.scrub.is_complete_copy",
        return_true,
        UnitTest(
            "unit.stage.test_scrub",
            "test_last_complete_copy_of_the_ledger_is_not_removed",
            {"whole": True, "lost": "ledger_*", "removed": ()},
        ),
    ),
    Mutation(
        21,
        "a ledger that has lost its newest files counts as complete",
        "stage.scrub.is_complete_copy",
        lambda order, survey, damage: order.whole and damage is None and survey.last_signed is not None,
        UnitTest(
            "unit.stage.test_scrub",
            "test_old_generation_is_kept_when_the_current_ledger_has_lost_its_newest_files",
            {"lost": ("ledger_116-*", "ledger_168*"), "removed": ()},
        ),
    ),
    Mutation(
        21,
        "removals by a killed scrubber are not reported",
        "stage.scrub.removed_generations",
        lambda _volume: (),
        UnitTest(
            "unit.stage.test_scrub",
            "test_next_scrubber_reports_the_removals_of_a_killed_scrubber",
            {"removals": 1},
        ),
    ),
    Mutation(
        20,
        "files that were verified are taken for unchanged",
        "ccf.ledger.checkpoints.VerifiedLedger.part_of",
        _assume_files_unchanged,
        UnitTest("unit.stage.test_surveying", "test_a_file_that_was_replaced_is_read_again"),
    ),
    Mutation(
        20,
        "a candidate compares only samples of verified files",
        "stage.surveying.survey_with_comparison_deadline",
        lambda _seconds, *others: (surveying.survey_and_checkpoint(*others), surveying.KnownFiles((), NOTHING, ())),
        UnitTest(
            "unit.stage.test_surveying",
            "test_candidate_detects_a_bit_flipped_after_verification",
            {"name": "ledger_43-115.committed", "offset": SAMPLE},
        ),
    ),
    Mutation(
        20,
        "files that CCF needs are deferred",
        "stage.comparison.compare_needed_files",
        lambda files, _snapshot, _reading: files,
        UnitTest(
            "unit.stage.test_deferral",
            "test_damage_in_a_needed_file_is_not_deferred",
            {"damaged": "ledger_1-42.committed"},
        ),
    ),
    Mutation(
        20,
        "a checkpoint is kept after a candidate disproves it",
        "stage.checkpoint_file.forget_verified",
        lambda _volume: None,
        UnitTest(
            "unit.stage.test_surveying",
            "test_corruption_found_by_a_candidate_is_detected_by_later_surveys",
            {"killed_at": "surveying"},
        ),
    ),
    Mutation(
        20,
        "a checkpoint needs no signature that fits",
        "stage.surveying.survey_with_progress",
        _sound_from_a_checkpoint_on,
        UnitTest("unit.stage.test_surveying", "test_whole_ledger_is_read_when_verification_from_a_checkpoint_fails"),
    ),
    Mutation(
        21,
        "generations are removed although the ledger is damaged",
        "stage.surveying.survey_whole",
        _finds_no_damage,
        UnitTest("unit.stage.test_scrub", "test_no_generation_is_removed_when_the_current_ledger_is_damaged"),
    ),
    Mutation(
        26,
        "a volume that has missed a recovery is sent the whole ledger",
        "stage.own_ledger.intact_prefix",
        lambda *_: (),
        UnitTest("unit.stage.test_joining", "test_a_volume_that_missed_a_recovery_does_not_hold_the_ledger_twice"),
    ),
    Mutation(
        17,
        "files of an earlier service that no snapshot proves are left in",
        "stage.history.keep_files",
        lambda _directory, _files: None,
        UnitTest("unit.stage.test_joining", "test_local_files_after_the_snapshot_are_not_added_to_the_history"),
    ),
    Mutation(
        19,
        "backfilled files are not verified against the snapshot",
        "ccf.ledger.snapshots.is_proven",
        return_true,
        UnitTest(
            "unit.stage.test_backfill",
            "test_files_that_do_not_prove_the_snapshot_are_not_moved_into_the_history",
            {"fixture": "no-tail"},
        ),
    ),
    Mutation(
        2,
        "a joiner that refuses /node/state counts as waiting even if it has consensus",
        "ccf.node_responses.NodeAnswers.startup_state",
        lambda answers, _command: "Pending" if answers.store_not_ready else None,
        UnitTest(
            "unit.ccf.test_store_not_ready",
            "test_a_joiner_that_may_have_consensus_is_not_pending",
            {"consensus": (503, b"")},
        ),
    ),
    Mutation(
        41,
        "a copied helper pod works as the original",
        "contract.original_pod.is_original",
        lambda *_: True,
        UnitTest(
            "unit.render.test_copied_pods",
            "test_copy_exits_before_it_begins_its_task",
            {"program": "backup", "metadata": {}},
        ),
    ),
    Mutation(
        41,
        "a copied helper pod of an earlier release keeps running",
        "domain.helper_pods.copies.copied_pod_changes",
        lambda *_: (),
        UnitTest("unit.render.test_copied_pods", "test_copy_from_an_earlier_release_is_deleted", {"owner": "removed"}),
    ),
    Mutation(
        39,
        "a node is disregarded although a configuration contains it",
        "api.status.NetworkStatus.relevant_node_ids",
        lambda _status: set(),
        UnitTest(
            "unit.api.test_removed_nodes",
            "test_retired_node_counts_while_a_configuration_contains_it",
            {"where": "discovered"},
        ),
    ),
)
