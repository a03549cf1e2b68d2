"""The mutations that the histories of sites and archives catch."""

from datetime import timedelta

from histories.mutations.mutation import Mutation, UnitTest


def _empty_volumes(name: str, /, **parameters: object) -> UnitTest:
    return UnitTest("histories.sites.test_empty_volumes", name, parameters)


def _older_disks(name: str, /, **parameters: object) -> UnitTest:
    return UnitTest("histories.sites.test_disks_older_than_annotations", name, parameters)


def _active_site(name: str, **parameters: object) -> UnitTest:
    return UnitTest("histories.sites.test_active_site", name, parameters)


MUTATIONS = (
    Mutation(
        9,
        "a copy of a final annotation replaces the scan",
        "contract.volume_annotation.VolumeAnnotation.is_copied_to",
        lambda _annotation, _claim_uid: False,
        _empty_volumes("test_status_reports_the_empty_volume_and_the_commit_that_is_missing", is_final=True),
    ),
    Mutation(
        9,
        "an annotation counts as a ledger although the scan found none",
        "domain.adoption.volume_scan.lacks_annotated_ledger",
        lambda _observation, _claim: False,
        _empty_volumes("test_without_an_archive_no_adoption_is_offered_and_ignoring_names_the_missing_commit"),
    ),
    Mutation(
        34,
        "a takeover chooses a successor whose ledger the scan did not find",
        "domain.archive.takeover.missing_ledgers",
        lambda _context: {},
        _empty_volumes(
            "test_failover_recovers_the_archive_and_names_an_unarchived_service_that_is_missing", name="east"
        ),
    ),
    Mutation(
        9,
        "a later service on a volume that cannot be scanned is no possible loss",
        "domain.adoption.orphaned_volumes.unconfirmed_ledgers",
        lambda _context: {},
        _empty_volumes("test_approval_names_the_later_service_of_a_volume_that_can_no_longer_be_scanned"),
    ),
    Mutation(
        9,
        "the approval of older disks does not name what their annotated service committed",
        "domain.adoption.older_disks.describe_skipped",
        lambda _earlier, _skipped: [],
        _older_disks("test_adopted_service_opens_after_an_approval_that_names_the_later_one", nodes=1, recoveries=1),
    ),
    Mutation(
        9,
        "the adoption of older disks overwrites the annotation of the later service",
        "domain.adoption.older_disks.is_evidence_of_loss",
        lambda _status, _known: False,
        _older_disks(
            "test_later_service_is_named_again_if_the_adoption_is_lost_before_its_approval", how="lose_status"
        ),
    ),
    Mutation(
        9,
        "the annotation of a skipped service stays final while a joiner writes to its volume",
        "domain.adoption.volume_annotations.annotation_during_attempt",
        lambda _context, _volume, known: known,
        _older_disks("test_second_adoption_reuses_no_generation_that_a_joiner_wrote_on_a_newer_disk"),
    ),
    Mutation(
        42,
        "a copy of a deleted network's PVC counts as the original",
        "domain.adoption.volume_scan.is_left_by_deletion",
        lambda _claim: True,
        UnitTest(
            "histories.sites.test_copies_of_deleted_network",
            "test_approval_of_a_copy_without_an_archive_warns_of_a_fork",
        ),
    ),
    Mutation(
        34,
        "a takeover overlooks the archive's service on disks that are older than their PVCs",
        "domain.archive.takeover.older_disks_to_rank",
        lambda _context, _promotion, _claims: {},
        _older_disks("test_failover_recovers_older_disks_that_reach_further_than_the_archive", name=None),
    ),
    Mutation(
        33,
        "a claim pod from before a corrected clock counts as recent",
        "domain.archive.claim.confirmation_time",
        lambda pod, _now: pod.done_at,
        _active_site("test_members_are_not_asked_on_a_claim_from_the_future"),
    ),
    Mutation(
        33,
        "a corrected clock renews the confirmation of a claim",
        "domain.steps.clock.expire_archive_claims",
        lambda _status, _now: None,
        _active_site("test_members_are_not_asked_on_a_claim_from_the_future"),
    ),
    Mutation(
        33,
        "a winner is chosen without a claim",
        "domain.archive.claim.archive_claim_hold",
        lambda _context: None,
        _active_site("test_no_winner_is_chosen_until_the_claim_succeeds", fault="outage"),
    ),
    Mutation(
        33,
        "a claim from before the choice counts for the winner",
        "domain.steps.active_site.repeat_archive_claim",
        lambda _draft: None,
        _active_site("test_members_are_not_asked_on_a_claim_from_before_the_choice"),
    ),
    Mutation(
        33,
        "a claim never expires",
        "domain.archive.claim.VALID_FOR",
        timedelta.max,
        _active_site("test_request_to_the_members_is_withdrawn_while_the_site_is_cut_off"),
    ),
    Mutation(
        34,
        "a superseded site keeps its nodes",
        "domain.steps.active_site.stop_superseded_site",
        lambda _draft: None,
        _active_site("test_returning_site_stops_and_stays_stopped_without_its_archive", has_nodes=True),
    ),
    Mutation(
        35,
        "the end of the archive is no evidence",
        "domain.recovery.data_loss.assessment.find_loss_below_archive",
        lambda _attempt: (),
        _active_site("test_last_known_end_of_an_unreachable_archive_is_a_known_loss"),
    ),
    Mutation(
        36,
        "nodes are stopped although the archive is failing",
        "domain.archive.switchover.switchover_obstacle",
        lambda *_: None,
        _active_site("test_switchover_is_refused_before_any_node_stops", fault="outage", why="archive"),
    ),
    Mutation(
        36,
        "a ledger is handed over without proof",
        "domain.archive.switchover.handover_hold",
        lambda _context: None,
        _active_site("test_switchover_with_a_possible_loss_cannot_be_approved"),
    ),
    Mutation(
        16,
        "the old PVCs of a failover are surplus",
        "domain.archive.handed_over_volumes.handed_over_volumes",
        lambda context: {name for name in context.observation.claims if context.status.volume(name) is None},
        UnitTest("histories.sites.test_handed_over_volumes", "test_old_pvcs_of_a_failover_are_not_listed"),
    ),
    Mutation(
        41,
        "an unclaimed service ignores that its original serves again",
        "domain.archive.unclaimed.is_dormant_original",
        lambda *_: True,
        UnitTest(
            "histories.sites.test_unclaimed_service",
            "test_rival_stops_the_service",
            {"rival": "confirms a quorum", "is_read_first": True},
        ),
    ),
    Mutation(
        41,
        "a lost original stops the service that has replaced it",
        "domain.archive.unclaimed.may_run_unclaimed",
        lambda *_: False,
        UnitTest("histories.sites.test_unclaimed_service", "test_service_keeps_serving_after_its_status_is_lost"),
    ),
    Mutation(
        42,
        "a copy opens at a new prefix without a warning",
        "domain.recovery.data_loss.assessment.find_unstopped_original",
        lambda *_: (),
        UnitTest(
            "histories.sites.test_single_site",
            "test_restore_to_a_new_prefix_warns_that_the_original_can_still_open",
            {"name": None, "was_applied_again": False},
        ),
    ),
    Mutation(
        42,
        "a takeover forgets the end of the archive",
        "domain.steps.promotion.with_archived_end",
        lambda _draft, adoption, _service: adoption,
        UnitTest(
            "histories.sites.test_single_site", "test_older_disks_need_an_approval_if_the_bucket_fails_after_the_claim"
        ),
    ),
    Mutation(
        40,
        "a site is fenced before it has checked its archive",
        "domain.decisions.timed_fencing.is_archive_checked",
        lambda _context: True,
        UnitTest(
            "histories.sites.test_active_site",
            "test_stuck_quorum_is_fenced_only_once_the_archive_can_be_claimed",
            {"fault": "hanging pod"},
        ),
    ),
)
