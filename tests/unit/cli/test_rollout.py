from contextlib import nullcontext
from dataclasses import replace
from typing import Any

import pytest

from ccf_operator.api.image_status import ImageRecord
from ccf_operator.api.rollout_status import CurrentRevision, Revision, RolloutFailure, RolloutStatus
from ccf_operator.api.service_status import LedgerVersions
from ccf_operator.cli.cluster.network import Network
from ccf_operator.cli.cluster.rollout import abort_patch, describe, replace_patch, resume_patch
from ccf_operator.cli.errors import Failure
from ccf_operator.domain.spec_digests import revision_settings
from support.cli.phases import observe, running
from support.domain.given import at, spec

OLD, NEW = Revision(image="ccf:7", command=["/bin/ccf"]), Revision(image="ccf:8", command=["/bin/ccf"])


def network(rollout: RolloutStatus | None = None, **spec: Any) -> Network:
    observed = observe(running()).network
    return replace(observed, spec=spec, status=observed.status.model_copy(update={"rollout": rollout}))


def rollout(**fields: Any) -> RolloutStatus:
    known = {"previous": OLD, "to": NEW, "total": 3, "done": 1, "phase": "Stopped", "started_at": at(0)}
    return RolloutStatus(**{**known, **fields})


def test_abort_restores_only_the_changed_fields() -> None:
    assert abort_patch(network(rollout())) == {"spec": {"image": "ccf:7", "rollout": {"paused": False}}}
    other = rollout(to=Revision(image="ccf:7", command=["/bin/other"]))
    assert abort_patch(network(other))["spec"]["command"] == ["/bin/ccf"]


@pytest.mark.parametrize("found", [None, rollout(phase="Complete"), rollout(to=OLD)])
def test_abort_requires_a_previous_revision(found: RolloutStatus | None) -> None:
    with pytest.raises(Failure):
        abort_patch(network(found))


def test_a_second_abort_does_not_undo_the_rollback(wording) -> None:
    back = rollout(previous=NEW, to=OLD, rollback=True, phase="StartingNode")
    with pytest.raises(Failure) as refused:
        abort_patch(network(back))
    assert str(refused.value) == wording
    back.failure = RolloutFailure(message="its nodes do not join", revision="digest")
    assert abort_patch(network(back))["spec"]["image"] == "ccf:8"


def test_abort_restores_the_previous_storage_class_once(wording) -> None:
    moving = rollout(to=OLD, from_storage_class="old")
    assert abort_patch(network(moving, storage={"storageClassName": "typo"})) == {
        "spec": {"storage": {"storageClassName": "old"}, "rollout": {"paused": False}}
    }
    with pytest.raises(Failure) as refused:
        abort_patch(network(moving, storage={"storageClassName": "old"}))
    assert str(refused.value) == wording


def test_abort_is_refused_after_a_newer_major_version_has_joined() -> None:
    images = [ImageRecord(image="ccf:7", at=at(0), version="6.0.28"), ImageRecord(image="ccf:8", at=at(0))]
    observed = network(rollout())
    for newest, is_refused in (("6.0.28", False), ("7.0.22", True)):
        versions = LedgerVersions(oldest="6.0.28", newest=newest, running="6.0.28", running_since=0)
        service = observed.status.service.model_copy(update={"versions": versions})
        known = replace(observed, status=observed.status.model_copy(update={"images": images, "service": service}))
        with pytest.raises(Failure, match=r"7\.0\.22") if is_refused else nullcontext():
            abort_patch(known)


def test_each_resume_patch_is_different() -> None:
    assert resume_patch(at(1)) != resume_patch(at(2))


def test_replace_adds_the_node_and_drops_nodes_that_are_gone(wording) -> None:
    observed = network()
    first, second, *_ = [record.name for record in observed.status.nodes]
    before = replace(observed, spec={"rollout": {"replace": ["bank-gone", first]}})
    assert replace_patch(before, second) == {"spec": {"rollout": {"replace": [first, second]}}}
    with pytest.raises(Failure) as refused:
        replace_patch(observed, "bank-gone")
    assert str(refused.value) == wording


def test_rollout_description_shows_the_phase_progress_images_and_message(wording) -> None:
    lines = describe(rollout(message="they crash"))
    assert all(fact in " ".join(lines) for fact in ("Stopped", "1", "3", "ccf:7", "ccf:8", "they crash"))
    assert len(lines) == 3
    assert lines == wording
    assert len(describe(None)) == 1


def test_drained_kubernetes_nodes_are_listed() -> None:
    assert "m1, m2" in " ".join(describe(rollout(drained_machines=["m1", "m2"])))


def test_abort_restores_only_settings_that_cause_a_rollout() -> None:
    before = spec(pods={"labels": {"team": "a"}})
    now = spec(nodes=5, workerThreads=64, pods={"labels": {"tier": "b"}, "hostSpread": "Preferred"})
    observed = network(rollout(to=OLD), **now.model_dump(mode="json", by_alias=True, exclude_defaults=True))
    observed.status.current_revision = CurrentRevision(**OLD.model_dump(), settings=revision_settings(before))
    assert abort_patch(observed)["spec"] == {
        "workerThreads": before.worker_threads,
        "pods": {"labels": {"team": "a", "tier": None}},
        "rollout": {"paused": False},
    }
