"""The site that runs a service claims its archive in a recovery, gives way to a failover, and can hand over."""

from copy import deepcopy
from dataclasses import replace
from datetime import timedelta
from functools import cache

import pytest

from ccf_operator.api.attempt_status import AttemptResult
from ccf_operator.api.decision import Action, DecisionState
from ccf_operator.api.reasons import Reason
from ccf_operator.api.spec import Recovery
from ccf_operator.backup.archive.claiming import claim
from ccf_operator.backup.archive.records import Head
from ccf_operator.contract import archive
from ccf_operator.contract.archive import ArchiveOrder, Result, Task
from ccf_operator.contract.backup_order import Location
from ccf_operator.domain.decide import decide
from ccf_operator.domain.effects import RunArchivePod
from ccf_operator.domain.governance.endpoint import service_for_members
from model.archive_pods import read_ledger
from model.bucket_model import Bucket, Connection
from model.site_history import Site, active_site
from model.steps.running_service import backups, run_for, wait
from model.steps.scenarios import has_winner, is_awaiting_members, kill, reconcile_until

_active_site = cache(active_site)


def running(name: str | None = "east", **recovery: object) -> Site:
    site = deepcopy(_active_site(name))
    site.spec = site.spec.model_copy(update={"recovery": Recovery.model_validate(recovery)})
    return site


def reach(site: Site, reason: Reason) -> None:
    reconcile_until(site, lambda: site.status.reason == reason)


def head_of(site: Site) -> Head:
    return Connection(site.bucket).open_log().refresh_head()


def claim_as_west(site: Site, *, fenced: bool = True) -> Result:
    order = ArchiveOrder.model_construct(
        location=Location("default/bank", "ledgers"),
        site=archive.Site(uid="uid-west", name="west"),
        fenced_epoch=head_of(site).ownership.epoch if fenced else None,
    )
    return claim(order, Connection(site.bucket).open_log()).result


def assert_gives_way(site: Site, reason: Reason = Reason.SUPERSEDED) -> None:
    """Check that the site stops and keeps its volumes, and that it never asks the members on the way."""
    volumes = set(site.cluster.claims)
    reconcile_until(site, lambda: site.status.reason == reason or is_awaiting_members(site))
    assert site.status.reason == reason
    assert "west" in site.status.message
    assert service_for_members(site.status) is None
    wait(site, 4)
    assert (site.processes(), site.archive_pods, site.status.attempt) == ([], {}, None)
    assert site.status.reason == reason
    assert volumes <= set(site.cluster.claims)


def assert_reopens(site: Site) -> None:
    reconcile_until(site, lambda: is_awaiting_members(site))
    site.run_to_completion()
    assert site.is_healthy(), site.status.message
    site.check_nothing_is_lost()


def answer(site: Site) -> tuple[str | None, str]:
    site.reconcile()
    return site.decisions[-1].state, site.decisions[-1].message


# The claim


def test_recovery_claims_before_and_after_its_choice_and_archives_the_recovered_service() -> None:
    site = running()
    epoch = head_of(site).ownership.epoch
    kill(site)
    reconcile_until(site, lambda: is_awaiting_members(site))
    for _ in range(8):
        wait(site, 1)
        assert is_awaiting_members(site)
    assert_reopens(site)
    assert (head_of(site).ownership.epoch, head_of(site).service) == (epoch + 2, site.status.service.public_key)
    assert [pod.task for pod in site.archive_pods.values()] == [Task.ARCHIVE]


@pytest.mark.parametrize("fault", ["outage", "hanging pod"])
def test_stuck_quorum_is_fenced_only_once_the_archive_can_be_claimed(fault):
    site = running(fenceStuckQuorumAfter="1m")
    site.watch()
    site.connection.is_down = fault == "outage"
    site.paused_tasks = {Task.CLAIM} if fault == "hanging pod" else set()
    hung, crashed = backups(site)
    hung.frozen = True
    site.kill(crashed.pod)
    run_for(site, 180)
    assert site.status.attempt is None

    site.connection.is_down, site.paused_tasks = False, set()
    reconcile_until(site, lambda: decide(site.observe()).status.attempt is not None)


@pytest.mark.parametrize("fault", ["outage", "hanging pod", "refused pod"])
def test_no_winner_is_chosen_until_the_claim_succeeds(fault: str) -> None:
    site = running(standingApproval={"allVolumesVerified": True})
    site.connection.is_down = fault == "outage"
    site.paused_tasks = {Task.CLAIM} if fault == "hanging pod" else set()
    site.refused = frozenset({RunArchivePod} if fault == "refused pod" else ())
    kill(site)
    wait(site, 4)
    reach(site, Reason.ARCHIVE_UNREACHABLE)
    assert not has_winner(site)
    site.heal()
    reconcile_until(site, lambda: has_winner(site))


@pytest.mark.parametrize("after_choice", [False, True])
def test_administrator_can_recover_without_the_claim(after_choice: bool) -> None:
    site = running()
    kill(site)
    reconcile_until(site, lambda: has_winner(site) if after_choice else site.status.attempt)
    earlier_token, site.connection.is_down = site.status.attempt.token, True
    reach(site, Reason.ARCHIVE_UNREACHABLE)
    site.decide(Action.APPROVE, token=earlier_token)
    assert answer(site)[0] == DecisionState.REFUSED
    site.decide(Action.APPROVE)
    assert_reopens(site)


def test_outage_does_not_hold_a_recovery_without_a_site() -> None:
    site = running(None)
    site.connection.is_down = True
    kill(site)
    assert_reopens(site)
    assert site.status.archive is None


def test_archiving_resumes_if_the_status_has_lost_the_attempt_of_the_latest_claim() -> None:
    site = running()
    site.status.counters.next_attempt = 500
    kill(site)
    site.archive_pods.clear()
    site.paused_tasks = {Task.ARCHIVE}
    reconcile_until(site, lambda: is_awaiting_members(site))
    site.accept()
    site.submit_shares()
    site.settle()
    site.archive_pods.clear()
    site.lose_status()
    site.heal()
    wait(site, 8)
    assert site.status.phase == "Running"
    assert head_of(site).service == site.status.service.public_key


# A changed destination


@pytest.mark.parametrize("is_changed_back", [False, True])
def test_destination_that_changes_while_the_service_is_down_is_not_claimed(is_changed_back: bool) -> None:
    site, empty = running(), Bucket()
    kill(site)
    site.change_destination(empty)
    reconcile_until(site, lambda: site.status.reason == Reason.ARCHIVE_UNREACHABLE or has_winner(site))
    assert (has_winner(site), empty.objects) == (False, {})
    assert "spec.destination" in site.status.message
    if is_changed_back:
        claim_as_west(site)
        site.change_destination(site.bucket)
        assert_gives_way(site)
    else:
        site.decide(Action.APPROVE)
        assert_reopens(site)
        wait(site, 2)
        assert Connection(empty).open_log().refresh_head().service == site.status.service.public_key


def test_destination_that_changes_while_the_service_runs_needs_no_approval() -> None:
    site = running()
    site.change_destination(Bucket())
    wait(site, 3)
    kill(site)
    assert_reopens(site)


def test_failover_of_a_superseded_site_does_not_claim_a_changed_destination() -> None:
    site = running()
    claim_as_west(site)
    assert_gives_way(site)
    site.fail_over("west")
    site.change_destination(other := deepcopy(site.bucket))
    assert answer(site)[0] == DecisionState.REFUSED
    assert site.status.archive.token is None
    assert other.objects == site.bucket.objects


def test_handover_is_not_written_to_a_changed_destination() -> None:
    site, empty = running(), Bucket()
    site.switch_over_unchecked("west")
    reach(site, Reason.HANDING_OVER)
    site.change_destination(empty)
    wait(site, 4)
    assert (site.status.reason, empty.objects) == (Reason.SWITCHOVER_BLOCKED, {})
    site.change_destination(site.bucket)
    assert_gives_way(site, Reason.HANDED_OVER)


# The returning site


@pytest.mark.parametrize("has_nodes", [False, True])
def test_returning_site_stops_and_stays_stopped_without_its_archive(has_nodes: bool) -> None:
    site = running()
    token = site.status.recovery_token
    if not has_nodes:
        kill(site)
        site.archive_pods.clear()
    claim_as_west(site)
    promoted = head_of(site)
    assert_gives_way(site)
    site.archive = None
    site.decide(Action.START, token=token)
    assert answer(site)[0] == DecisionState.REFUSED
    assert_gives_way(site)
    assert head_of(site) == promoted


@pytest.mark.parametrize("was_replaced", [False, True])
def test_site_that_loses_its_ccfarchive_while_it_is_down_needs_a_claim_or_an_approval(was_replaced: bool) -> None:
    site = running()
    kill(site)
    own, site.archive = site.archive, _active_site(None).archive if was_replaced else None
    site.archive_pods.clear()
    reconcile_until(site, lambda: site.status.reason == Reason.ARCHIVE_UNREACHABLE or has_winner(site))
    assert not has_winner(site)
    if was_replaced:
        claim_as_west(site)
        site.archive = own
        assert_gives_way(site)
    else:
        site.decide(Action.APPROVE)
        assert_reopens(site)
        assert site.status.archive is None


@pytest.mark.parametrize("has_standby", [False, True])
def test_running_site_with_spec_standby_remains_a_site_without_its_ccfarchive(has_standby):
    site = running()
    site.spec, site.archive = site.spec.model_copy(update={"standby": True}), None
    wait(site, 3)
    site.spec = site.spec.model_copy(update={"standby": has_standby})
    wait(site, 4)
    assert ("CCFArchive is missing" in site.status.message) == has_standby
    kill(site)
    reconcile_until(site, lambda: site.status.reason == Reason.ARCHIVE_UNREACHABLE or has_winner(site))
    assert has_winner(site) != has_standby


def test_status_shows_the_site_name_of_a_recreated_ccfarchive():
    site = running()
    site.archive.spec.site = "north"
    wait(site, 3)
    assert (site.status.archive.site, site.status.archive.active_site) == ("north", "north")


def test_site_that_does_not_recover_notices_a_failover_without_claiming() -> None:
    site = running(mode="Disabled")
    kill(site)
    wait(site, 3)
    assert (site.status.reason, head_of(site).ownership.is_recovering) == (Reason.RECOVERY_DISABLED, False)
    claim_as_west(site)
    assert_gives_way(site)


def test_members_are_not_asked_on_a_claim_from_before_the_choice() -> None:
    site = running()
    kill(site)
    reconcile_until(site, lambda: head_of(site).ownership.is_recovering)
    claim_as_west(site)
    site.paused_tasks = {Task.CLAIM}
    reconcile_until(site, lambda: has_winner(site))
    reach(site, Reason.CLAIMING_ARCHIVE)
    site.heal()
    assert_gives_way(site)


def test_request_to_the_members_is_withdrawn_while_the_site_is_cut_off() -> None:
    site = running()
    kill(site)
    reconcile_until(site, lambda: is_awaiting_members(site))
    site.connection.is_down = True
    wait(site, 8)
    assert (site.status.reason, service_for_members(site.status)) == (Reason.ARCHIVE_UNREACHABLE, None)
    claim_as_west(site)
    site.heal()
    assert_gives_way(site)


# The archive as evidence


def lose_archived_transactions(site: Site, *, survivors: int = 1) -> None:
    """Destroy the volumes with the latest commits, which the archive has but the operator has not seen."""
    lagging = backups(site)[:survivors]
    for process in lagging:
        process.slow = True
    site.write()
    site.pass_time(1)
    lost = [record.volume for record in site.status.nodes if site.process(record.name) not in lagging]
    kill(site)
    for volume in lost:
        site.lose_claim(volume)


@pytest.mark.parametrize(("name", "survivors"), [("east", 1), (None, 0)])
def test_archive_that_reaches_further_than_every_volume_wins(name: str | None, survivors: int) -> None:
    site = running(name)
    lose_archived_transactions(site, survivors=survivors)
    archived = head_of(site).tx_id
    reach(site, Reason.FETCHING_ARCHIVE)
    reach(site, Reason.APPROVAL_REQUIRED)
    site.decide(Action.APPROVE)
    assert_reopens(site)
    past = site.status.history[0]
    assert (past.tx_id, past.archive_copies) == (archived, [past.winner_volume])


def test_last_known_end_of_an_unreachable_archive_is_a_known_loss() -> None:
    site = running(None)
    lose_archived_transactions(site)
    head, site.connection.is_down = head_of(site), True
    site.archive = replace(site.archive, service=head.service, tx_id=head.tx_id)
    reach(site, Reason.APPROVAL_REQUIRED)
    assert f"The archive has committed transactions up to {head.tx_id}" in site.status.message


@pytest.mark.parametrize("is_pinned", [False, True])
def test_known_loss_can_be_approved_if_the_copy_fails_or_a_volume_is_pinned(is_pinned: bool) -> None:
    site = running()
    lose_archived_transactions(site)
    (survivor,), site.paused_tasks = site.cluster.claims, {Task.FOLLOW}
    reach(site, Reason.FETCHING_ARCHIVE)
    if is_pinned:
        site.decide(Action.PIN, volume=survivor)
    else:
        site.paused_tasks, site.connection.is_down = set(), True
    reach(site, Reason.APPROVAL_REQUIRED)
    assert "The archive has committed transactions" in site.status.message


def test_known_loss_can_be_approved_if_the_copy_cannot_be_scheduled() -> None:
    site = running()
    lose_archived_transactions(site)
    site.paused_tasks = {Task.FOLLOW}  # A pod that never ticks stays unschedulable.
    reach(site, Reason.FETCHING_ARCHIVE)
    wait(site, 2)
    assert site.status.reason == Reason.FETCHING_ARCHIVE
    wait(site, int(site.spec.recovery.start_deadline.total_seconds()) // 20)
    assert site.status.reason == Reason.APPROVAL_REQUIRED
    assert "cannot run: no machine" in site.status.message
    site.decide(Action.APPROVE)
    reconcile_until(site, lambda: is_awaiting_members(site))


def test_cluster_that_was_rolled_back_offers_the_latest_archived_service() -> None:
    site = running()
    kill(site)
    site.archive_pods.clear()
    rolled_back = deepcopy(site, {id(site.bucket): site.bucket})
    assert_reopens(site)
    reach(rolled_back, Reason.APPROVAL_REQUIRED)
    assert f"recover the ledger up to {head_of(site).tx_id}" in rolled_back.status.message


# Switchover


@pytest.mark.parametrize(("mode", "crashes"), [("Manual", False), ("Disabled", True)])
def test_switchover_hands_over_the_commits_that_the_archiver_missed(mode: str, crashes: bool) -> None:
    site = running(mode=mode)
    site.switch_over_unchecked("west")
    site.paused_tasks = {Task.ARCHIVE}
    site.write()
    for _ in range(40):
        if crashes:
            site.reconcile(stop_after=0)
            site.late.clear()
        site.reconcile()
        if head_of(site).handover is not None:
            break
    assert site.processes() == []
    assert_gives_way(site, Reason.HANDED_OVER)
    log = site.connection.open_log()
    assert read_ledger(site.connection, log, log.refresh_head()) == list(site.committed.values())
    assert f"all transactions up to {log.head.tx_id}" in site.status.history[0].message
    assert claim_as_west(site, fenced=False) is Result.DONE


@pytest.mark.parametrize(
    ("fault", "why"),
    [
        ("no site", "sets spec.site"),
        ("own name", "This is site east"),
        ("own VM", "cannot rule out data loss"),
        ("outage", "archive is not up to date"),
    ],
)
def test_switchover_is_refused_before_any_node_stops(fault: str, why: str) -> None:
    site = running(None if fault == "no site" else "east")
    site.connection.is_down = fault == "outage"  # The archiver notices this only after the decision was applied.
    for record in site.status.nodes:
        record.own_vm = fault == "own VM"
    site.switch_over_unchecked("east" if fault == "own name" else "west")
    wait(site, 3)
    state, message = answer(site)
    assert state == DecisionState.REFUSED
    assert why in message
    assert (len(site.processes()), site.status.ready_nodes) == (3, "3/3")


def test_service_is_taken_back_after_a_handover_to_a_site_that_does_not_exist() -> None:
    site = running()
    site.switch_over_unchecked("west")
    assert_gives_way(site, Reason.HANDED_OVER)
    site.fail_over(site.status.archive.active_site)
    assert answer(site)[0] == DecisionState.APPLIED
    site.run_to_completion(decides=True)
    assert site.is_healthy(), site.status.message
    site.check_nothing_is_lost()


def test_switchover_with_a_possible_loss_cannot_be_approved() -> None:
    site = running()
    site.switch_over_unchecked("west")
    reconcile_until(site, lambda: not site.processes())
    for volume in list(site.cluster.claims)[:2]:
        site.lose_claim(volume)
    reach(site, Reason.SWITCHOVER_BLOCKED)
    site.decide(Action.APPROVE)
    assert answer(site)[0] == DecisionState.REFUSED
    assert head_of(site).handover is None


def test_switchover_continues_after_an_outage() -> None:
    site = running()
    site.switch_over_unchecked("west")
    reach(site, Reason.HANDING_OVER)
    site.connection.is_down = True
    reach(site, Reason.SWITCHOVER_BLOCKED)
    site.decide(Action.EXCLUDE, volume=site.status.volumes[0].name)
    assert answer(site)[0] == DecisionState.REFUSED
    site.heal()
    assert_gives_way(site, Reason.HANDED_OVER)


@pytest.mark.parametrize("first", [Task.CLAIM, Task.HANDOVER])
def test_archive_decides_the_race_between_an_abort_and_the_handover(first: Task) -> None:
    site = running(mode="Disabled")
    site.paused_tasks = {Task.HANDOVER}
    site.switch_over_unchecked("west")
    reconcile_until(site, lambda: any(pod.task is Task.HANDOVER for pod in site.archive_pods.values()))
    site.paused_tasks = {Task.CLAIM, Task.HANDOVER} - {first}
    site.decide(Action.ABORT)
    site.reconcile()
    site.heal()
    assert site.status.history[0].result is AttemptResult.SUPERSEDED
    if first is Task.HANDOVER:
        assert_gives_way(site, Reason.HANDED_OVER)
    else:
        assert_reopens(site)
        assert claim_as_west(site, fenced=False) is Result.SUPERSEDED


# A clock is set back

DAY = timedelta(days=1)


def site_that_awaits_members():
    site = running()
    kill(site)
    reconcile_until(site, lambda: is_awaiting_members(site))
    return site


def test_members_are_not_asked_on_a_claim_from_the_future():
    site = site_that_awaits_members()
    site.connection.is_down = True
    site.now = site.bucket.now = site.now - DAY
    site.reconcile()
    assert site.status.reason == Reason.CLAIMING_ARCHIVE
    site.now = site.bucket.now = site.now + DAY
    site.reconcile()
    assert not is_awaiting_members(site)
    site.heal()
    reconcile_until(site, lambda: is_awaiting_members(site))


@pytest.mark.parametrize(("age", "is_valid"), [(0, True), (180, False)])
def test_claim_counts_from_the_creation_of_its_pod_if_the_kubelet_is_ahead(age, is_valid):
    site = site_that_awaits_members()
    observation = site.observe()
    [pod] = [observation.pods[name] for name in site.archive_pods]
    ended = replace(pod.scanner.terminated, finished_at=site.now + DAY)
    pods = {**observation.pods, pod.name: replace(pod, scanner=replace(pod.scanner, terminated=ended))}
    site.status = decide(replace(observation, pods=pods, now=site.now + timedelta(seconds=age))).status
    assert is_awaiting_members(site) is is_valid
