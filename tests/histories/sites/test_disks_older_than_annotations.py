"""Disks from before a recovery are restored under PVCs from after it."""

from copy import deepcopy
from dataclasses import dataclass
from functools import cache

import pytest

from ccf_operator.api.decision import Action
from ccf_operator.api.spec import Recovery
from ccf_operator.contract.volume_annotation import read_annotation, write_annotation
from ccf_operator.model.labels import VOLUME_ANNOTATION
from model import kubernetes_model
from model.ccf_model import Log
from model.site_history import Site, active_site
from model.site_objects import ClusterBackup, back_up, restore, with_disks_of
from model.steps.restore_steps import new_cluster, recover_without_archiving, take_over
from model.steps.site_steps import commit, fence, run


@dataclass
class Original:
    """A network that was recovered after `disks` was backed up. Its archive ends before those disks do."""

    site: Site
    disks: ClusterBackup
    ledger: Log
    earlier: str
    later: str


@cache
def _recovered(name, nodes, recoveries):
    site = active_site(name, nodes)
    site.connection.is_down = True
    site.write()
    ledger = list(run(site).leader().log)
    disks, earlier = back_up(site), site.status.service.public_key
    site.connection.is_down = False
    for _ in range(recoveries):
        recover_without_archiving(site)
    return Original(site, disks, ledger, earlier, site.status.service.public_key)


def recovered(name=None, *, nodes=1, recoveries=1):
    return deepcopy(_recovered(name, nodes, recoveries))


def restored(old, *volumes, has_archive=False):
    """Restore the current PVCs into a new cluster. These volumes, or all, get the older disks."""
    backup = with_disks_of(back_up(old.site), old.disks, *volumes)
    fence(old.site)
    new = new_cluster(old.site, backup)
    new.heal()
    if not has_archive:
        new.archive = None
    return run(run(new))


def rolled_back(old):
    """Put the older disks under the PVCs of the same CCFNetwork, which loses its status and its pods."""
    site = old.site
    fence(run(run(site)))
    site.cluster.pods.clear()
    site.cluster.claims = with_disks_of(back_up(site), old.disks).volumes
    site.lose_status()
    site.restores += 1
    return run(run(site))


def annotate(site, **fields):
    for claim in site.cluster.claims.values():
        known = read_annotation(claim.annotations[VOLUME_ANNOTATION])
        claim.annotations[VOLUME_ANNOTATION] = write_annotation(known.model_copy(update=fields))


def adopt(site, **fields):
    site.decide(Action.ADOPT, token=site.status.orphaned_volumes.token, **fields)
    return run(run(site), after=50)


def assert_approval_names_later_service(site, old):
    assert site.status.reason == "ApprovalRequired", site.status.message
    loss = " ".join(site.status.attempt.possible_loss)
    assert f"Service {old.later[:8]} committed transactions up to at least" in loss
    assert f"everything that service {old.later[:8]} committed" in loss


def assert_opens_with(site, ledger):
    site.run_to_completion(decides=True)
    run(run(site), after=100)
    assert site.status.phase == "Running", site.status.message
    assert commit(site)[: len(ledger)] == ledger
    for claim in site.cluster.claims.values():
        if any(site.status.nodes_on_volume(claim.name)):
            assert read_annotation(claim.annotations[VOLUME_ANNOTATION]).service_key == site.status.service.public_key


def test_status_offers_the_service_that_the_scan_found_and_names_the_loss():
    old = recovered()
    status = restored(old).status
    assert [volume.service for volume in status.orphaned_volumes.volumes] == [old.earlier]
    assert status.required_action.decision is Action.ADOPT
    warning = status.next_step.partition("recovery adopt")[0].partition("Warning:")[2]
    assert f"everything that service {old.later[:8]} committed" in warning
    assert "leaves the PVCs empty" not in status.next_step


@pytest.mark.parametrize(("nodes", "recoveries"), [(1, 1), (1, 2), (3, 1)])
def test_adopted_service_opens_after_an_approval_that_names_the_later_one(nodes, recoveries):
    old = recovered(nodes=nodes, recoveries=recoveries)
    site = adopt(restored(old))
    assert_approval_names_later_service(site, old)
    assert_opens_with(site, old.ledger)
    assert old.later[:8] in site.status.service.approved_loss


@pytest.mark.parametrize("recoveries", [1, 2])
def test_network_that_wrote_the_annotations_recovers_its_own_older_disks(recoveries):
    old = recovered(recoveries=recoveries)
    old.site.archive = None
    site = adopt(rolled_back(old))
    assert_approval_names_later_service(site, old)
    assert_opens_with(site, old.ledger)


def test_approval_also_covers_a_service_between_the_disks_and_the_annotations():
    loss = " ".join(adopt(restored(recovered(recoveries=2))).status.attempt.possible_loss)
    assert "anything else that was committed after the disks were copied" in loss


def test_standing_approval_does_not_cover_the_loss():
    old = recovered(nodes=3)
    site = restored(old)
    terms = {"allVolumesVerified": True, "outOfService": {"rpo": "24h"}}
    recovery = Recovery.model_validate({"standingApproval": terms})
    site.spec = site.spec.model_copy(update={"recovery": recovery})
    run(adopt(site), after=3600)
    assert_approval_names_later_service(site, old)


def test_approval_warns_that_the_later_service_may_still_run():
    old = recovered()
    loss = " ".join(adopt(restored(old)).status.attempt.possible_loss)
    assert f"If service {old.later[:8]} still runs anywhere" in loss
    assert "the original network can still open its service" in loss


@pytest.mark.parametrize("how", ["lose_status", "delete_and_apply"])
def test_later_service_is_named_again_if_the_adoption_is_lost_before_its_approval(how):
    old = recovered()
    site = adopt(restored(old))
    getattr(site, how)()
    for _ in range(3):
        run(site, after=50).delete_pods_as_advised()
    assert_approval_names_later_service(adopt(site), old)


def test_later_service_is_recovered_if_one_disk_has_it():
    old = recovered(nodes=3)
    ledger = list(old.site.leader().log)
    site = restored(old, *sorted(old.disks.volumes)[:2])
    assert site.status.orphaned_volumes.to_choose_from == []
    assert "from the older disks" not in site.status.next_step
    assert adopt(site).status.attempt.base_service == old.later
    assert_opens_with(site, ledger)


def test_second_adoption_reuses_no_generation_that_a_joiner_wrote_on_an_older_disk():
    old = recovered(nodes=3)
    older = min(old.disks.volumes)
    site = adopt(restored(old, older))
    site.make_requested_decision()
    run(run(site), after=50)
    restore(site, back_up(site), with_status=False)
    taken = max(site.cluster.claims[older].claimed)
    run(run(site)).decide(Action.ADOPT, token=site.status.orphaned_volumes.token)
    site.reconcile()
    assert site.status.volume(older).next_generation > taken


def test_choice_of_an_older_disk_beside_newer_ones_names_the_later_service():
    old = recovered(nodes=3)
    older = min(old.disks.volumes)
    site = adopt(restored(old, older), volume=older)
    assert_approval_names_later_service(site, old)
    assert_opens_with(site, old.ledger)


def test_second_adoption_reuses_no_generation_that_a_joiner_wrote_on_a_newer_disk():
    old = recovered(nodes=3)
    older, newer = min(old.disks.volumes), max(old.disks.volumes)
    site = adopt(restored(old, older), volume=older)
    site.make_requested_decision()
    run(run(site), after=50).lose_status()
    for _ in range(3):
        run(site, after=50).delete_pods_as_advised()
    taken = max(site.cluster.claims[newer].claimed)
    site.decide(Action.ADOPT, token=site.status.orphaned_volumes.token, volume=newer)
    site.reconcile()
    assert site.status.volume(newer).next_generation > taken


def test_approval_of_older_disks_of_a_deleted_network_warns_that_the_original_can_open():
    old = recovered()
    old.site.delete_and_apply()
    assert "the original network can still open" in " ".join(adopt(restored(old)).status.attempt.possible_loss)


def test_token_from_before_the_disk_was_exchanged_is_refused():
    old = recovered()
    site = restored(old)
    token = site.status.orphaned_volumes.token
    for claim in site.cluster.claims.values():
        claim.generations = {}
    site.cluster.scanners.clear()
    run(run(site)).decide(Action.ADOPT, token=token)
    assert "The token does not match" in run(site).status.decisions[0].message


@pytest.mark.parametrize("name", ["east", None])
def test_failover_recovers_older_disks_that_reach_further_than_the_archive(name):
    old = recovered(name)
    site = take_over(adopt(restored(old, has_archive=True)))
    assert_opens_with(site, old.ledger)
    assert old.later[:8] in site.status.service.approved_loss


@pytest.mark.parametrize("name", ["east", None])
def test_failover_recovers_the_later_service_if_the_archive_has_it(name):
    old = recovered(name)
    old.site.heal()
    ledger = commit(run(run(old.site), after=100))
    site = take_over(adopt(restored(old, has_archive=True)))
    assert_opens_with(site, ledger)


@pytest.mark.parametrize("name", ["east", None])
def test_owner_of_the_archive_recovers_the_later_service_from_it(name):
    old = recovered(name)
    old.site.heal()
    ledger = commit(run(run(old.site), after=100))
    assert_opens_with(adopt(rolled_back(old)), ledger)


@pytest.mark.parametrize("is_same_history", [True, False])
def test_earlier_ledger_is_offered_only_if_it_began_with_the_same_service(monkeypatch, is_same_history):
    old = recovered()
    scan = kubernetes_model._scanned_annotation
    monkeypatch.setattr(
        kubernetes_model, "_scanned_annotation", lambda claim: scan(claim) | {"firstServiceKey": old.earlier}
    )
    annotate(old.site, first_service_key=old.earlier if is_same_history else "f" * 64)
    assert ("recovery adopt" in restored(old).status.next_step) == is_same_history


def test_ledger_of_a_service_that_the_annotation_does_not_follow_is_not_offered():
    old = recovered()
    annotate(old.site, recovery_count=0)
    assert "recovery adopt" not in restored(old).status.next_step
