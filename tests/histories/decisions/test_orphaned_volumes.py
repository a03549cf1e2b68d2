import json

import pytest

from ccf_operator.api.attempt_status import AttemptPhase, AttemptResult
from ccf_operator.api.decision import Action
from ccf_operator.api.restore_status import OrphanedVolumes
from ccf_operator.api.status import Phase
from ccf_operator.domain.adoption.volume_scan import UNPLACED
from ccf_operator.domain.recovery.data_loss.findings import ConfigurationUnknown
from ccf_operator.domain.recovery.data_loss.sentences import describe_finding
from ccf_operator.model.labels import VOLUME_ANNOTATION
from model.kubernetes_model import Claim
from model.world import UID, World
from support.domain.given import NEW, OLD


def deleted_and_applied_again() -> World:
    """Return a network that was opened, written to, deleted by mistake and applied again."""
    world = World().running()
    world.write(7)
    world.settle()
    world.delete()
    world.recreate()
    world.settle()
    return world


def orphaned_volumes(world: World) -> OrphanedVolumes:
    assert world.status.orphaned_volumes is not None
    return world.status.orphaned_volumes


def token(world: World) -> str:
    shown = orphaned_volumes(world).token
    assert shown is not None
    return shown


def test_volumes_of_a_deleted_network_block_the_start_of_a_new_service() -> None:
    world = deleted_and_applied_again()
    assert (world.phase(), world.status.reason) == (Phase.BLOCKED, "VolumesFound")
    assert len(world.services) == 1
    assert world.pods == {}
    assert {v.name for v in orphaned_volumes(world).volumes} == set(world.claims)
    assert all(v.service == world.services[0].key for v in orphaned_volumes(world).volumes)
    assert token(world) in world.status.next_step


def test_adopted_volumes_are_recovered_without_any_loss() -> None:
    world = deleted_and_applied_again()
    committed = world.services[0].commit
    decision = world.decide(Action.ADOPT, token(world))
    world.settle()
    assert world.answer(decision) == "Applied"
    assert world.phase() is Phase.AWAITING_MEMBERS
    attempt = world.attempt
    assert attempt.approval is None
    assert attempt.base_recovery_count == 0
    assert attempt.winner is not None
    assert attempt.winner.tx_id >= committed
    world.accept()
    world.settle()
    assert world.phase() is Phase.RUNNING
    assert world.status.history[0].result is AttemptResult.SUCCEEDED
    assert world.status.adopted is None
    assert world.status.orphaned_volumes is None


def test_adoption_recovers_the_most_recently_opened_service() -> None:
    world = World().running()
    world.kill(*world.living())
    world.settle()
    world.accept()
    world.settle()
    world.write(3)
    world.settle()
    second = world.service
    world.delete()
    world.recreate()
    world.settle()
    world.decide(Action.ADOPT, token(world))
    world.settle()
    attempt = world.attempt
    assert (attempt.base_service, attempt.base_recovery_count) == (second.key, 1)
    assert attempt.winner is not None
    assert attempt.winner.tx_id >= second.commit
    winner = next(c for c in attempt.candidates if c.volume == attempt.winner.volume)
    assert winner.lineage


def test_generations_of_an_interrupted_attempt_are_checked_but_not_used_as_the_base() -> None:
    world = World().running()
    world.write(7)
    world.settle()
    base = world.service
    world.kill(*world.living())
    world.settle()
    assert world.phase() is Phase.AWAITING_MEMBERS
    world.delete()
    world.recreate()
    world.settle()
    world.decide(Action.ADOPT, token(world))
    world.step()
    attempt = world.attempt
    assert attempt.base_service == base.key
    assert all(c.lineage == [0] and c.possibly_opened[:1] == [1] for c in attempt.candidates)


def test_too_few_adopted_volumes_need_approval() -> None:
    world = World().running()
    world.write(7)
    world.delete()
    for name in sorted(world.claims)[1:]:
        del world.claims[name]
    world.recreate()
    world.settle()
    world.decide(Action.ADOPT, token(world))
    world.settle()
    attempt = world.attempt
    assert attempt.phase is AttemptPhase.AWAITING_APPROVAL
    assert attempt.possible_loss
    world.decide(Action.APPROVE, attempt.token)
    world.settle()
    assert world.phase() is Phase.AWAITING_MEMBERS


def test_adoption_requires_approval_if_node_terminations_were_not_observed() -> None:
    """The CCFNetwork's finalizer was removed, or the cluster was lost. A Kubernetes node may have failed."""
    world = World().running()
    world.write(7)
    world.settle()
    world.pods.clear()
    world.recreate()
    world.settle()
    world.decide(Action.ADOPT, token(world))
    world.settle()
    assert world.attempt.phase is AttemptPhase.AWAITING_APPROVAL


def test_adoption_removes_pods_left_by_the_deleted_network() -> None:
    """The CCFNetwork's finalizer was removed manually, so nothing else removes the finalizers of its pods."""
    world = World().running()
    left = set(world.pods)
    world.kill(*world.living())
    world.recreate()
    world.settle()
    assert set(world.pods) == left
    world.decide(Action.ADOPT, token(world))
    world.settle()
    assert set(world.pods).isdisjoint(left)


def test_ignored_volumes_are_neither_used_nor_changed() -> None:
    world = deleted_and_applied_again()
    before = dict(world.ledgers)
    old = set(world.claims)
    decision = world.decide(Action.IGNORE, token(world))
    world.settle()
    assert world.answer(decision) == "Applied"
    assert world.phase() is Phase.AWAITING_OPEN
    assert len(world.services) == 2
    assert {pod.volume for pod in world.pods.values()}.isdisjoint(old)
    assert old <= set(world.claims)
    assert {key: world.ledgers[key] for key in before} == before


def with_only_published_identity(*, claims: bool = False) -> World:
    """Return a world with a previously open service whose nodes are gone. Its PVCs remain only if `claims` is set."""
    world = World().running()
    world.kill(*world.living())
    world.pods.clear()
    world.history.cluster.config_maps.clear()
    for name in () if claims else sorted(world.claims):
        del world.claims[name]
    return world


def ignore_starts_new_service(world: World) -> bool:
    decision = world.decide(Action.IGNORE, token(world))
    world.settle()
    return world.answer(decision) == "Applied" and world.phase() is Phase.AWAITING_OPEN


def test_service_known_only_from_the_identity_config_map_requires_an_ignore_decision() -> None:
    """Even without the status and the PVCs, the PersistentVolumes and a copy of the status may still exist."""
    world = with_only_published_identity()
    world.history.lose_status()
    world.settle()
    assert (world.phase(), world.status.reason) == (Phase.BLOCKED, "VolumesFound")
    assert "bank-service-identity" in world.status.message
    assert "Ignore" in world.status.next_step
    assert not world.claims
    assert ignore_starts_new_service(world)


def test_published_identity_newer_than_the_status_requires_an_ignore_decision() -> None:
    world = with_only_published_identity()
    world.history.restore_status(world.history.statuses[0])
    world.settle()
    assert (world.phase(), world.status.reason) == (Phase.BLOCKED, "StatusOutdated")
    assert ignore_starts_new_service(world)


def test_ignoring_volumes_also_ignores_the_published_identity() -> None:
    world = with_only_published_identity(claims=True)
    world.history.lose_status()
    world.settle()
    assert ignore_starts_new_service(world)


def test_attempt_number_and_token_are_not_reused_after_the_status_is_lost() -> None:
    world = World().running()
    world.kill(*world.living())
    world.step()
    before = world.attempt
    world.kill(*world.living())
    world.lose_status()
    world.settle()
    world.decide(Action.ADOPT, token(world))
    world.step()
    after = world.attempt
    assert after.number != before.number
    assert after.token != before.token


def test_names_are_not_reused_after_the_status_is_lost() -> None:
    world = World().running()
    pods, claims = set(world.pods), set(world.claims)
    world.kill(*world.living())
    world.lose_status()
    world.settle()
    world.decide(Action.ADOPT, token(world))
    world.settle()
    assert world.phase() is Phase.BLOCKED, "nobody knows how those nodes ended"
    world.decide(Action.APPROVE, world.attempt.token)
    world.settle()
    world.accept()
    world.settle()
    assert world.phase() is Phase.RUNNING
    assert set(world.pods).isdisjoint(pods)
    world.spec = world.spec.model_copy(update={"nodes": 5})
    world.generation += 1
    world.settle()
    assert len(set(world.claims) - claims) == 2, "each additional node gets a PVC with a new name"


@pytest.mark.parametrize("action", [Action.ADOPT, Action.IGNORE])
def test_decision_is_refused_while_nodes_may_still_run(action: Action) -> None:
    world = World().running()
    living = world.living()
    world.silence(*living[1:])
    world.lose_status()
    world.settle()
    assert orphaned_volumes(world).token is None
    assert f"delete pod {living[0]}" in world.status.next_step
    decision = world.decide(action, "found-early")
    world.settle()
    assert world.answer(decision) == "Refused"
    assert living[0] in world.answered[decision][0][1]
    assert world.living() == living
    assert world.status.reason == "VolumesFound"


def test_newly_found_volume_invalidates_the_token() -> None:
    world = deleted_and_applied_again()
    early = token(world)
    world.claims["another"] = Claim("uid-another", UID)
    world.settle()
    world.now += UNPLACED
    world.settle()
    assert token(world) != early
    decision = world.decide(Action.IGNORE, early)
    world.settle()
    assert world.answer(decision) == "Refused"
    assert len(world.services) == 1


def test_volumes_that_never_held_an_open_service_can_only_be_ignored() -> None:
    world = World()
    world.settle()
    world.delete()
    world.recreate()
    world.settle()
    assert "Adopt" not in world.status.next_step
    decision = world.decide(Action.ADOPT, token(world))
    world.settle()
    assert world.answer(decision) == "Refused"
    world.decide(Action.IGNORE, token(world))
    world.settle()
    assert world.phase() is Phase.AWAITING_OPEN


def test_decision_must_name_a_volume_to_choose_between_two_equal_services() -> None:
    world = deleted_and_applied_again()
    first = sorted(world.claims)[0]
    annotation = json.loads(world.annotations[first][VOLUME_ANNOTATION])
    world.annotations[first][VOLUME_ANNOTATION] = json.dumps({**annotation, "serviceKey": "e" * 64})
    world.settle()
    undecided = world.decide(Action.ADOPT, token(world))
    world.settle()
    assert world.answer(undecided) == "Refused"
    named = world.decide(Action.ADOPT, token(world), volume=sorted(world.claims)[1])
    world.settle()
    assert world.answer(named) == "Applied"
    assert {c.volume for c in world.attempt.candidates} == set(sorted(world.claims)[1:3])


AnnotationFields = tuple[str | None, str, int]
"""The network UID, service key and recovery count in a PVC annotation."""


@pytest.mark.parametrize(
    ("claims", "choices"),
    [
        ([("one", OLD, 0), ("one", OLD, 0)], 0),
        ([("one", OLD, 0), ("one", NEW, 1)], 0),
        ([("one", OLD, 0), ("two", NEW, 1)], 2),
        ([("one", OLD, 0), ("two", OLD, 0), ("two", NEW, 1)], 2),
        ([("one", OLD, 0), ("one", NEW, 0)], 2),
        ([(None, OLD, 0), (None, NEW, 1)], 2),
        ([(None, OLD, 0), ("one", OLD, 0)], 0),
    ],
    ids=[
        "one service",
        "one network, recovered",
        "another network was recovered more often",
        "a network that has come from the other, and it",
        "two services of equal standing",
        "nobody knows of which networks",
        "one service, of which not all is known",
    ],
)
def test_choice_is_required_unless_one_service_was_recovered_from_the_other(
    claims: list[AnnotationFields], choices: int
) -> None:
    world = deleted_and_applied_again()
    for name in list(world.claims)[len(claims) :]:
        del world.claims[name]
    for name, (network, key, count) in zip(sorted(world.claims), claims, strict=True):
        annotation = json.loads(world.annotations[name][VOLUME_ANNOTATION])
        annotation.update(networkUid=network, serviceKey=key, recoveryCount=count)
        world.annotations[name][VOLUME_ANNOTATION] = json.dumps(annotation)
    world.settle()
    assert len(orphaned_volumes(world).to_choose_from) == choices


def test_node_named_by_several_pvcs_does_not_count_toward_the_proof() -> None:
    """A copy of a volume has the same PVC annotation, but may be older."""
    world = deleted_and_applied_again()
    first, second, third = sorted(world.claims)
    world.annotations[first][VOLUME_ANNOTATION] = world.annotations[second][VOLUME_ANNOTATION]
    world.settle()
    world.decide(Action.ADOPT, token(world))
    world.step()
    assert world.status.adopted is not None
    assert list(world.status.adopted.node_volumes.values()) == [third]
    assert len(world.status.adopted.disks_kept) == 1


def test_volumes_without_annotations_are_scanned() -> None:
    world = World().running()
    world.kill(*world.living())
    world.settle()
    world.accept()
    world.settle()
    key = world.service.key
    world.delete()
    world.forget_annotations()
    world.recreate()
    world.settle()
    assert {v.service for v in orphaned_volumes(world).volumes} == {key}
    assert (world.pods, world.scanners) == ({}, {}), "what has served is removed"
    world.decide(Action.ADOPT, token(world))
    world.settle()
    attempt = world.attempt
    assert attempt.base_recovery_count == 1
    assert attempt.phase is AttemptPhase.AWAITING_APPROVAL, "who the members were is not known"


def test_volume_without_an_opened_service_is_scanned_once_and_can_be_ignored(wording) -> None:
    world = World()
    world.settle()
    world.delete()
    world.recreate()
    world.settle()
    read = set(world.scanners)
    assert len(read) == len(world.claims)
    [shows] = {v.shows for v in orphaned_volumes(world).volumes}
    assert shows == wording
    for _ in range(5):
        world.step()
    assert set(world.scanners) == read
    world.decide(Action.IGNORE, token(world))
    world.settle()
    assert world.scanners == {}


def test_token_is_withheld_until_every_scan_has_finished_or_failed(wording) -> None:
    world = World().running()
    world.delete()
    world.forget_annotations()
    dark = world.machines[world.claims[min(world.claims)].machine or ""]
    dark.cut = True
    world.recreate()
    world.settle()
    assert [volume.being_read for volume in orphaned_volumes(world).volumes] == [True, False, False]
    assert orphaned_volumes(world).token is None
    assert world.status.next_step == wording
    decision = world.decide(Action.ADOPT, "found-early")
    world.settle()
    assert world.answer(decision) == "Refused"
    assert world.answered[decision][0][1] == wording

    world.now += UNPLACED
    world.settle()
    assert not orphaned_volumes(world).volumes[0].being_read
    assert orphaned_volumes(world).volumes[0].shows == wording
    assert token(world) in world.status.next_step

    dark.cut = False
    world.settle()
    assert orphaned_volumes(world).volumes[0].service is not None, "what is read after all is heard"


def test_no_volume_is_scanned_while_a_node_may_still_write(wording) -> None:
    world = World().running()
    world.forget_annotations()
    world.silence(*world.living()[1:])
    world.lose_status()
    before = set(world.pods)
    world.settle()
    assert (set(world.pods), world.scanners) == (before, {})
    assert not any(v.being_read for v in orphaned_volumes(world).volumes)
    assert [v.shows for v in orphaned_volumes(world).volumes] == wording


def test_imported_ledger_with_only_a_certificate_is_recovered_and_requires_approval() -> None:
    world = deleted_and_applied_again()
    for name in world.claims:
        annotation = json.loads(world.annotations[name][VOLUME_ANNOTATION])
        short = {"serviceCertificate": annotation["serviceCertificate"], "serviceKey": annotation["serviceKey"]}
        world.annotations[name][VOLUME_ANNOTATION] = json.dumps(short)
    world.settle()
    world.decide(Action.ADOPT, token(world))
    world.settle()
    attempt = world.attempt
    assert attempt.phase is AttemptPhase.AWAITING_APPROVAL
    assert describe_finding(ConfigurationUnknown()) in attempt.possible_loss


def outdated(world: World) -> World:
    """Recover the network, write to it, terminate all nodes, and restore the status from before the recovery."""
    world.running()
    before = world.status
    world.kill(*world.living())
    world.settle()
    world.accept()
    world.settle()
    world.write(5)
    world.settle()
    world.kill(*world.living())
    world.history.restore_status(before)
    world.settle()
    return world


def test_outdated_status_adopts_the_newest_service_on_the_volumes() -> None:
    world = outdated(World())
    committed = world.services[-1].commit
    assert world.status.reason == "StatusOutdated"
    assert max(volume.recovery_count or 0 for volume in orphaned_volumes(world).volumes) == 1
    decision = world.decide(Action.ADOPT, token(world))
    world.settle()
    assert world.answer(decision) == "Applied"
    attempt = world.attempt
    assert attempt.base_recovery_count == 1
    assert attempt.phase is AttemptPhase.AWAITING_APPROVAL, "nobody knows how those nodes ended"
    world.decide(Action.APPROVE, attempt.token)
    world.settle()
    assert world.attempt.winner is not None
    assert world.attempt.winner.tx_id >= committed
    world.accept()
    world.settle()
    assert world.phase() is Phase.RUNNING
    assert world.status.outdated is None


def test_later_service_missing_from_all_volumes_is_reported_as_a_possible_loss(wording) -> None:
    world = outdated(World())
    newest = world.services[-1].key
    for name, claim in list(world.claims.items()):
        shows = any(entry.service == newest for gen in claim.generations.values() for entry in gen.entries)
        if shows and len(world.claims) > 1:
            del world.claims[name]
    world.forget_annotations()
    for claim in world.claims.values():
        for number in [n for n in claim.generations if n > 0]:
            del claim.generations[number]
    world.settle()
    assert world.status.reason == "StatusOutdated"
    assert "ConfigMap bank-service-identity" in [one.where for one in world.status.outdated.evidence]
    world.decide(Action.ADOPT, token(world))
    world.settle()
    attempt = world.attempt
    assert attempt.phase is AttemptPhase.AWAITING_APPROVAL
    [loss] = [one for one in attempt.possible_loss if "bank-service-identity" in one]
    assert loss == wording
    assert world.status.outdated is None


def test_foreign_pvc_with_the_labels_of_the_network_can_be_ignored() -> None:
    """An administrator can ignore the PVC once no node runs."""
    world = World().running()
    world.kill(*world.living())
    world.claims["copy"] = Claim("uid-copy", UID, machine="m0")
    world.settle()
    assert world.status.reason == "StatusOutdated"
    world.decide(Action.IGNORE, token(world))
    world.settle()
    assert world.status.outdated is None
    assert world.status.attempt is not None
    assert "copy" in world.claims
