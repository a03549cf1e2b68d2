import json

import pytest

from ccf_operator.api.decision import Action
from ccf_operator.contract.volume_annotation import VolumeAnnotation, read_annotation
from ccf_operator.model.labels import VOLUME_ANNOTATION
from model.world import World


def annotation_of(world: World, volume: str) -> VolumeAnnotation:
    known = read_annotation(world.annotations[volume][VOLUME_ANNOTATION])
    assert known is not None
    return known


def test_every_volume_of_an_open_service_is_annotated_for_recovery() -> None:
    world = World().running()
    for record in world.status.nodes:
        known = annotation_of(world, record.volume)
        assert known.node_id == record.node_id
        assert known.service_key == world.service.key
        assert known.service_certificate == f"PEM {world.service.key}"
        assert known.configuration is not None
        assert set(known.configuration.nodes) == world.service.members
        assert (known.lineage, known.next_generation, known.disk_kept) == ([0], 1, False)


def test_volumes_of_an_unopened_service_are_not_annotated() -> None:
    world = World()
    world.settle()
    assert world.annotations == {}


def test_new_transactions_do_not_rewrite_annotations() -> None:
    world = World().running()
    before = {name: dict(held) for name, held in world.annotations.items()}
    for _ in range(20):
        world.write(50)
        world.step()
    assert world.annotations == before


def test_annotations_only_name_the_winner_until_the_attempt_succeeds() -> None:
    world = World().running()
    before = {name: annotation_of(world, name) for name in world.annotations}
    world.kill(*world.living())
    world.settle()
    for name, earlier in before.items():
        known = annotation_of(world, name)
        assert [one.service_key for one in known.possible_successors or ()] == [world.attempt.winner.public_key]
        assert known.model_copy(update={"possible_successors": None}) == earlier
    world.accept()
    world.settle()
    reported = {annotation_of(world, name).recovery_count for name in world.annotations}
    assert reported == {1}


def test_deletion_records_the_high_water_mark_and_the_disk_state() -> None:
    world = World().running()
    committed = world.write(50)
    world.settle()
    for _ in range(5):
        world.step()
    world.delete()
    for name in world.claims:
        known = annotation_of(world, name)
        assert known.high_water_mark == committed
        assert known.disk_kept


def test_deletion_during_a_recovery_does_not_mark_annotations_as_final() -> None:
    """The members may have opened the recovered service, so the volumes must be scanned."""
    world = World().running()
    world.kill(*world.living())
    world.settle()
    assert world.status.attempt is not None
    world.delete()
    assert {annotation_of(world, name).final for name in world.claims} == {False}


def test_deletion_with_a_possibly_opened_service_does_not_mark_annotations_as_final() -> None:
    world = World().running()
    world.kill(*world.living())
    world.settle()
    world.accept()
    world.kill(*world.living())
    for _ in range(20):
        if world.status.prior_networks and world.status.attempt is None:
            break
        world.step()
    else:
        raise AssertionError(world.status.message)
    world.delete()
    assert {annotation_of(world, name).final for name in world.claims} == {False}


def test_final_flag_is_cleared_when_recovery_of_adopted_volumes_begins() -> None:
    world = World().running()
    world.delete()
    assert {annotation_of(world, name).final for name in world.claims} == {True}
    world.recreate()
    world.settle()
    assert world.status.orphaned_volumes is not None
    world.decide(Action.ADOPT, world.status.orphaned_volumes.token or "")
    world.step()
    assert world.status.attempt is not None
    assert {annotation_of(world, name).final for name in world.claims} == {False}


def test_invalid_annotation_is_rejected_but_unknown_fields_are_allowed() -> None:
    assert read_annotation(None) is None
    assert read_annotation("no json") is None
    assert read_annotation('{"serviceCertificate": "no certificate"}') is None
    assert read_annotation('{"serviceCertificate": "x", "serviceKey": "y", "lineage": [1, 0]}') is None
    assert read_annotation('{"serviceCertificate": "x", "serviceKey": "y", "lineage": []}') is None
    assert read_annotation('{"serviceCertificate": "x", "serviceKey": "y", "version": 2}') is None
    assert read_annotation('{"serviceCertificate": "x", "serviceKey": "y", "unknown": 1}') is not None


@pytest.mark.parametrize("field", ["nextGeneration", "nextNode", "nextVolume"])
@pytest.mark.parametrize(("number", "believed"), [(10**9, True), (10**9 + 1, False), (10**30, False), (-1, False)])
def test_annotation_with_an_out_of_range_counter_is_rejected(field: str, number: int, believed: bool) -> None:
    annotation = {"serviceCertificate": "x", "serviceKey": "y", field: number}
    assert (read_annotation(json.dumps(annotation)) is not None) == believed


def test_annotation_with_an_out_of_range_generation_is_rejected() -> None:
    assert read_annotation('{"serviceCertificate": "x", "serviceKey": "y", "lineage": [0, 10000000000]}') is None
    assert read_annotation('{"serviceCertificate": "x", "serviceKey": "y", "lineage": [-1, 0]}') is None
