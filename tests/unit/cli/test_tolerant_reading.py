"""The plugin reads a status from a newer operator, and refuses to sign if that depends on an unknown value."""

import json
from dataclasses import replace
from datetime import UTC, datetime

import pytest

from ccf_operator.api.backup import CCFBackupSpec, CCFBackupStatus
from ccf_operator.api.rollout_status import CurrentRevision, Revision, RolloutStatus
from ccf_operator.api.status import NetworkStatus
from ccf_operator.ccf.governance.actions import transition_node_to_trusted
from ccf_operator.cli.cluster.network import Network, from_objects
from ccf_operator.cli.cluster.rollout import abort_patch, describe
from ccf_operator.cli.cluster.tolerant_reading import read_spec, read_status
from ccf_operator.cli.commands.status import Observation, document
from ccf_operator.cli.display.terminal import plain
from ccf_operator.cli.errors import Exit, Failure
from ccf_operator.cli.governance.node_changes import node_changes
from ccf_operator.cli.governance.proposal_check import require_viable_joiners
from ccf_operator.cli.sessions.service import require_members_requested
from ccf_operator.cli.views import recovery_plan
from ccf_operator.cli.views.screen import screen
from ccf_operator.domain.spec_digests import revision_settings
from support.cli import phases
from support.domain import given
from support.specs.examples import enums, full, full_network_status, objects, value_at, with_value

NEW = "AddedLater"
FULL = full_network_status()


def network_with(status) -> Network:
    return from_objects({"metadata": {"name": "bank", "namespace": "prod", "uid": "u"}, "status": status}, [])


def show_everything(network: Network) -> dict:
    out, now = plain(120), datetime(2026, 1, 3, tzinfo=UTC)
    with out.capture():
        out.print(screen(network, {}, now))
        out.print(recovery_plan.render(network, recovery_plan.plan(network), now))
        out.print(*describe(network.status.rollout))
    return document(Observation(network, {}))


@pytest.mark.parametrize("path", enums(NetworkStatus), ids=lambda path: ".".join(map(str, path)))
def test_an_unknown_enum_value_is_shown_and_is_not_taken_for_a_known_one(path) -> None:
    shown = show_everything(network_with(with_value(FULL, path, NEW)))
    assert value_at(shown["status"], path) in (NEW, "Other")


@pytest.mark.parametrize("name", phases.WORLDS)
def test_every_phase_is_shown_when_all_enum_values_are_unknown(name: str) -> None:
    status = phases.network_object(phases.WORLDS[name]())["status"]
    for path in enums(NetworkStatus):
        try:
            status = with_value(status, path, NEW)
        except LookupError:
            continue
    assert show_everything(network_with(status))["status"]["phase"] == NEW


@pytest.mark.parametrize("model", [NetworkStatus, CCFBackupStatus])
def test_unknown_fields_are_ignored_at_every_level(model) -> None:
    status = known = full(model)
    for path in objects(model):
        status = with_value(status, (*path, "addedLater"), {"any": ["thing"]})
    assert read_status(model, status, "bank") == model.model_validate(known)


def test_a_backup_may_have_unknown_values_and_an_unknown_destination() -> None:
    spec = {"network": "bank", "destination": {"tape": {}}, "verify": NEW, "compression": "zstd"}
    assert read_spec(CCFBackupSpec, spec, "nightly").network == "bank"
    for path in enums(CCFBackupStatus):
        read = read_status(CCFBackupStatus, with_value(full(CCFBackupStatus), path, NEW), "nightly")
        assert value_at(read.model_dump(mode="json", by_alias=True), path) in (NEW, "Other")


def test_error_for_a_malformed_status_names_the_field() -> None:
    with pytest.raises(Failure, match=r"counters\.nextNode") as refused:
        network_with({"counters": {"nextNode": "many"}})
    assert refused.value.code is Exit.CLUSTER


def test_members_do_not_accept_a_service_in_an_unknown_step(wording) -> None:
    awaiting = phases.network_object(phases.awaiting_members())["status"]
    new_reason = with_value(awaiting, ("attempt", "reason"), NEW)
    require_members_requested(network_with(new_reason))
    for status in (
        with_value(awaiting, ("attempt", "phase"), NEW),
        with_value(new_reason, ("requiredAction", "kind"), NEW),
        with_value(new_reason, ("requiredAction",), None),
    ):
        with pytest.raises(Failure) as refused:
            require_members_requested(network_with(status))
        assert refused.value.code is Exit.NOT_NOW
    assert (refused.value.why, refused.value.fix) == wording


@pytest.mark.parametrize("path", [("quorum", "evidence", 0, "state"), ("nodes", 0, "stop"), ("nodes", 1, "stop")])
def test_members_do_not_trust_a_joiner_on_an_unknown_state(path) -> None:
    known = given.status(given.record("a"), given.record("b", join_target="a")).model_dump(mode="json", by_alias=True)
    known["quorum"]["evidence"] = [{"node": "a", "state": "Primary", "at": "2026-01-01T00:00:00Z"}]
    joiner, since = known["nodes"][1]["nodeId"], "260101000000Z"
    trust = [transition_node_to_trusted(joiner, since)]
    assert node_changes(network_with(known).status, {joiner: "Pending"}, since) == trust

    network = network_with(with_value(known, path, NEW))

    assert node_changes(network.status, {joiner: "Pending"}, since) == []
    with pytest.raises(Failure):
        require_viable_joiners(network, trust)


def test_abort_ignores_unknown_spec_fields_but_refuses_unknown_saved_settings(wording) -> None:
    revision, settings = Revision(image="ccf:7"), revision_settings(given.spec(worker_threads=1))
    spec = given.spec(worker_threads=2).model_dump(mode="json", by_alias=True, exclude_none=True)
    spec |= {"addedLater": 1, "recovery": {"mode": NEW}}

    def rolling_from(settings: str) -> Network:
        rollout = RolloutStatus(
            previous=revision, to=revision, total=3, done=1, phase="Stopped", started_at=given.at(0)
        )
        current = CurrentRevision(image=revision.image, settings=settings)
        return replace(network_with({}), spec=spec, status=NetworkStatus(rollout=rollout, current_revision=current))

    assert abort_patch(rolling_from(settings)) == {"spec": {"workerThreads": 1, "rollout": {"paused": False}}}
    with pytest.raises(Failure) as refused:
        abort_patch(rolling_from(json.dumps({**json.loads(settings), "added_later": 1})))
    assert refused.value.why == wording


def test_the_json_output_names_foreign_pods() -> None:
    observed = phases.observe(phases.running(), "bank-fork")
    shown = document(Observation(observed.network, {}))
    assert shown["foreignPods"] == ["bank-fork"]
