"""A standby follows the archive of another site, and takes over only after a failover or a handover."""

from copy import deepcopy
from dataclasses import replace
from itertools import count

import pytest

from ccf_operator.api.decision import Action
from ccf_operator.api.spec import Recovery, Restore, Storage
from ccf_operator.contract.archive import Result, Task
from ccf_operator.contract.backup_report import Failure
from ccf_operator.domain import effects as fx
from ccf_operator.domain.decide import decide
from ccf_operator.domain.spec_references import SpecReferences
from ccf_operator.model.allowed_secrets import AllowedSecrets
from ccf_operator.model.names import NetworkRef
from ccf_operator.render.backup_pods import archive_task_pod
from histories.service.platform_events import use_secret
from model.bucket_model import Bucket
from model.ccf_model import last_tx_id
from model.site_history import Site, active_site
from model.steps.site_steps import (
    adopt_as_another_network,
    assert_follows,
    assert_recovers,
    change,
    fence,
    health,
    run,
    sites,
)


def test_standby_is_healthy_and_keeps_its_status_while_the_archive_grows():
    east, west = sites(3)
    before = west.status
    east.write()
    assert run(east).status.rollout is None  # Setting spec.standby on the active site replaces no node.
    assert_follows(run(west, after=3600))
    assert west.status == before
    assert [one.generations[0].entries for one in west.cluster.claims.values()] == [east.leader().log] * 3
    assert any(isinstance(one, fx.ApplyServices) for one in west.reconcile().effects)


def test_standby_never_creates_or_restores_a_service():
    restore = Restore.model_validate({"source": {"persistentVolumeClaim": {"claimName": "kept"}}, "ifEmpty": "Create"})
    west = Site(Bucket(), "west", 1, standby=True, restore=restore)
    west.archive = None
    for edit in {}, {"standby": None}, {"restore": None}:
        change(west, **edit)
        assert health(run(west)) == ("Creating", "AwaitingArchive", "Reconciling")
        assert (west.status.nodes, west.status.backup_searches, west.status.archive.token) == ([], None, None)


def test_standby_reports_that_its_followers_are_refused():
    _, west = sites()
    west.archive_pods.clear()
    west.refused = frozenset({fx.RunArchivePod})
    assert health(run(west)) == ("Creating", "NotFollowing", "Stalled")


@pytest.mark.parametrize(
    ("allowed", "expected"), [("*/bucket", "Stalled"), ("*/credentials", "Stalled"), ("*/*", "Ready")]
)
def test_standby_is_ready_only_with_the_secrets_that_its_promotion_needs(allowed: str, expected: str) -> None:
    _, standby = sites()
    use_secret(standby, used=True)
    standby.allowed_secrets = AllowedSecrets.parse(allowed)
    standby.reconcile()
    assert health(standby) == ("Creating", "Following", expected)


def test_standby_probes_its_image_even_without_the_files_of_a_new_service():
    _, west = sites()
    change(west, image="registry.example/app:next", ccf_version=None)
    seen = replace(west.observe(), inputs=SpecReferences(problems=("ConfigMap members is missing.",)))
    assert any(isinstance(one, fx.ProbeImage) for one in decide(seen).effects)


def test_followers_avoid_each_other_as_nodes_do():
    _, west = sites()
    [follower], network = west.archive_pods.values(), NetworkRef("bank", "prod", west.cluster.network_uid)
    pod = archive_task_pod(west.spec, network, "image", follower.effect, west.archive.spec.destination, west.status)
    [hosts] = pod["spec"]["affinity"]["podAntiAffinity"]["requiredDuringSchedulingIgnoredDuringExecution"]
    for term in hosts, pod["spec"]["topologySpreadConstraints"][0]:
        assert term["labelSelector"]["matchLabels"].items() <= pod["metadata"]["labels"].items()


@pytest.mark.parametrize(("result", "state"), [(Result.WORKING, "Applied"), (Result.DAMAGED, "Refused")])
def test_damage_prevents_a_failover_but_a_warning_does_not(result, state):
    _, west = sites()
    west.paused_tasks, token = {Task.FOLLOW}, west.status.archive.token
    [follower] = west.archive_pods.values()
    follower.report.result, follower.report.problem = result, "A file has a wrong digest."
    assert run(west).status.reason == ("Following" if state == "Applied" else "NotFollowing")
    west.status.archive.token = token
    west.fail_over("east")
    assert run(west).decisions[0].state == state


def test_standby_expands_its_volumes():
    _, west = sites()
    change(west, storage=Storage(size="50Gi"))
    seen = west.observe()
    claims = {name: replace(one, capacity="1Gi", requested="1Gi") for name, one in seen.claims.items()}
    effects = decide(replace(seen, claims=claims)).effects
    assert [one.volume for one in effects if isinstance(one, fx.ExpandClaim)] == list(claims)


def test_unreachable_archive_is_reported_and_delays_a_failover():
    east, west = sites()
    west.connection.is_down = True
    assert health(run(west)) == ("Creating", "NotFollowing", "Stalled")
    ledger = east.leader().log
    fence(east)
    west.fail_over("east")
    assert (run(west, after=600).role, west.status.nodes) == ("Promoting", [])
    assert_recovers(west, ledger)


def test_failed_claim_stalls_a_promotion_even_while_the_next_pod_starts():
    _, west = sites()
    west.connection.is_down, west.paused_tasks = True, {Task.FOLLOW}
    west.fail_over("east")
    message = run(west).status.message
    west.paused_tasks.add(Task.CLAIM)
    assert health(run(west, after=15)) == ("Recovering", "Promoting", "Stalled")
    assert (west.status.message, west.status.required_action.actor) == (message, "Person")
    west.connection.is_down, west.paused_tasks = False, {Task.FOLLOW}
    assert health(run(west)) == ("Recovering", "Promoting", "Reconciling")


def test_no_site_is_ready_after_a_handover_to_a_site_that_does_not_exist():
    east, west = sites()
    ledger = list(east.leader().log)
    east.switch_over_unchecked("wset")
    for site in run(run(east)), run(west):
        assert health(site) == ("Creating", "AwaitingTakeover", "Reconciling")
        assert "--fenced-site wset" in site.status.next_step
    west.fail_over("wset")
    assert_recovers(west, ledger)
    assert_follows(run(east))


def test_standby_with_the_name_of_the_active_site_is_stalled_but_can_replace_it():
    east, west = sites()
    west.archive.spec.site = "east"
    assert health(run(west)) == ("Creating", "NotFollowing", "Stalled")
    west.fail_over("east")
    assert_recovers(west, east.leader().log)


def test_standby_reports_that_it_ignores_a_restore():
    restore = Restore.model_validate({"source": {"persistentVolumeClaim": {"claimName": "kept"}}})
    west = Site(Bucket(), "west", 1, standby=True, restore=restore)
    for archive in west.archive, None:
        west.archive = archive
        assert "ignores spec.restore" in run(west).status.message


@pytest.mark.parametrize("mode", ["Automatic", "Manual", "Disabled"])
def test_failover_needs_one_decision_and_announces_the_last_transaction(mode):
    east, west = sites()
    change(west, recovery=Recovery(mode=mode))
    east.write()  # The standby has not seen this transaction when the decision is made.
    archived = list(run(east).leader().log)
    east.write()
    west.fail_over("east")
    assert_recovers(west, archived)
    approval = west.status.history[0].approval
    assert (approval.decision, west.status.archive.tx_id) == ("decision-0", last_tx_id(archived))
    assert approval.possible_loss == [f"Any transactions that site east committed after {approval.tx_id} are lost."]


def test_claim_of_a_promotion_suffices_to_choose_a_winner_but_not_to_ask_the_members():
    _, west = sites()
    west.fail_over("east")
    west.reconcile()
    west.pass_time(1)
    west.paused_tasks = {Task.CLAIM}
    assert run(west).status.attempt.winner is not None
    assert west.status.reason == "ClaimingArchive"


def test_failover_completes_after_an_operator_crash_at_any_effect_before_the_recovery():
    for number in count():
        east, west = sites()
        west.fail_over("east")
        west.crashes_after, west.delays_pending_effects = number, number % 2 == 1
        for _ in range(4):
            west.reconcile()
        if west.crashes_after is not None:
            assert west.status.attempt is not None
            break
        assert_recovers(west, east.leader().log)


def test_failover_does_not_approve_a_ledger_that_ends_before_the_announced_transaction():
    _, west = sites()
    west.fail_over("east")
    west.reconcile()
    while not all(pod.ended for pod in west.archive_pods.values()):
        west.pass_time(1)
    for volume in west.cluster.claims.values():
        volume.generations[0].entries.pop()
    west.paused_tasks = {Task.FOLLOW}
    attempt = run(west).status.attempt
    west.decide(Action.PIN, volume=attempt.candidates[0].volume)
    assert run(west).status.reason == "ApprovalRequired"


def test_failover_for_another_site_or_with_another_token_is_refused():
    east, west = sites()
    west.fail_over("north")
    for site in east, west:
        site.decide(Action.FAILOVER, token="failover-other")
        site.decisions[-1].spec.fenced_site = "east"
    assert [one.state for site in (east, west) for one in run(site).decisions] == ["Refused"] * 3
    assert_follows(west)


def test_failover_is_withdrawn_if_the_old_site_began_a_recovery_unseen():
    east, west = sites()
    token = west.status.archive.token
    west.paused_tasks = {Task.FOLLOW}
    east.start_recovery()
    run(east)
    west.fail_over("east")
    assert_follows(run(west))
    assert west.decisions[0].state == "Refused"
    assert west.status.archive.token not in (None, token)
    assert "begun its own recovery" in str(west.status.archive.possible_loss)


def test_promotion_is_withdrawn_if_another_standby_takes_over_from_it():
    _, west = sites()
    west.paused_tasks = {Task.FOLLOW}
    west.fail_over("east")
    assert run(west).status.archive.tx_id is not None
    north = run(Site(west.bucket, "north", 1, standby=True))
    north.fail_over("west")
    run(north)
    west.heal()
    assert_follows(run(west))


@pytest.mark.parametrize("moment", ["before the decision", "with the decision", "before the claim", "after the claim"])
def test_failover_never_claims_another_archive_than_its_token_was_for(moment):
    east, west = sites()
    other, token = deepcopy(east.bucket), west.status.archive.token  # It has the same epoch and site name.
    objects = dict(other.objects)
    if moment == "before the decision":
        west.change_destination(other)
        run(west).status.archive.token = token
    west.fail_over("east")
    if moment.endswith("claim"):
        west.connection.is_down, west.paused_tasks = moment == "before the claim", {Task.FOLLOW}
        assert run(west).role == "Promoting"
    if moment != "before the decision":
        west.change_destination(other)
    west.heal()
    assert (run(west).role, west.decisions[0].state, other.objects) == ("Standby", "Refused", objects)
    west.change_destination(west.bucket)
    if moment == "after the claim":
        assert run(west).status.reason == "ApprovalRequired"
        west.decide(Action.APPROVE)
    else:
        run(west).fail_over("east")
    assert_recovers(west, east.leader().log)


def test_standby_can_get_other_credentials_during_its_promotion():
    east, west = sites()
    west.connection.is_down = True
    west.fail_over("east")
    run(west).archive.spec.destination.s3.credentials_secret_ref.name = "may-write"
    assert_recovers(west, east.leader().log)


def test_handover_is_not_accepted_from_an_archive_that_the_followers_reject():
    _, west = sites()
    west.paused_tasks = {Task.FOLLOW}
    [follower] = west.archive_pods.values()
    follower.report.result, follower.report.ownership.handed_to = Result.DAMAGED, "west"
    west.reconcile()
    assert west.role == "Standby"


@pytest.mark.parametrize("lost", [0, 2])
def test_promotion_uses_the_volumes_whose_followers_finish(lost):
    east, west = sites(3)
    volumes = list(west.cluster.claims)
    for name in volumes[:lost]:
        west.cluster.power_off(west.cluster.claims[name].machine)
    west.fail_over("east")
    attempt = run(run(west), after=15).status.attempt
    assert [one.volume for one in attempt.candidates] == volumes[lost:]
    assert_recovers(west, east.leader().log)
    assert len(west.cluster.claims) == 3 + lost


def test_sites_switch_back_and_forth_without_loss_and_keep_their_old_volumes():
    active, standby = sites()
    for _ in range(3):
        active.write()
        ledger = list(active.leader().log)
        active.switch_over(standby.name)
        run(run(active))
        used = {name: deepcopy(one.generations) for name, one in standby.cluster.claims.items() if one.claimed}
        assert_recovers(standby, ledger)
        assert (standby.status.history[0].approval, standby.status.service.approved_loss) == (None, None)
        assert {name: standby.cluster.claims[name].generations for name in used} == used
        assert standby.cluster.identity.fingerprint == standby.status.service.public_key
        active, standby = run(standby), run(active)
        assert_follows(standby)


def test_former_active_site_stays_a_standby_after_losing_its_status():
    east, west = sites()
    east.start_recovery()
    east.run_to_completion()
    ledger = list(run(east).leader().log)
    run(west).fail_over("east")
    assert_recovers(west, ledger)
    run(west)
    volumes = set(run(run(east)).cluster.claims)
    change(east, standby=None)
    east.lose_status()
    assert_follows(run(east))
    assert set(east.cluster.claims) == volumes
    east.fail_over("west")
    assert_recovers(east, west.leader().log)


def test_status_from_before_the_promotion_does_not_make_a_standby_again():
    east, west = sites()
    before = west.status
    west.fail_over("east")
    assert_recovers(west, east.leader().log)
    west.restore_status(before)
    assert (run(west).role, west.status.phase) == ("Active", "Running")
    west.kill(west.status.nodes[0].name)
    west.restore_status(before)
    assert run(west).status.reason == "VolumesFound"


@pytest.mark.parametrize(("source", "role"), [("deletion", "Active"), ("copy", "Superseded"), ("backup", "Superseded")])
def test_only_the_successor_of_a_deleted_network_gets_its_archive_without_a_failover(source, role):
    east = active_site(nodes=1)
    ledger = list(east.leader().log)
    assert adopt_as_another_network(east, source).role == role
    if role == "Superseded":
        east.fail_over("east")
        assert run(east).status.reason == "ApprovalRequired"
        east.decide(Action.APPROVE)
    assert_recovers(east, ledger)


def test_restored_network_keeps_running_when_it_later_gets_the_archive_of_its_original():
    site = active_site(None, nodes=1)
    archive, site.archive = site.archive, None
    adopt_as_another_network(site, "backup").run_to_completion(decides=True)
    site.archive = archive
    for name in None, "east":
        site.archive.spec.site = name
        assert health(run(site)) == ("Running", "Running", "Ready")
        [archiver] = site.archive_pods.values()
        assert (archiver.order.site.name, archiver.report.result) == (name, "Failed")
        assert "spec.destination.prefix" in archiver.report.problem


@pytest.mark.parametrize("account", [None, "archive"])
def test_follower_without_access_is_replaced_only_to_renew_its_workload_identity(account):
    _, west = sites()
    west.archive.spec.destination.s3.service_account_name = account
    [follower] = run(west).archive_pods.values()
    west.paused_tasks = {Task.FOLLOW}
    follower.report.failure = Failure.ACCESS_DENIED
    assert follower in run(west).archive_pods.values()
    assert (follower in run(west, after=601).archive_pods.values()) == (account is None)
