"""In every state that needs an administrator, the status suggests a remedy that works."""

import json
import re
import shlex
from collections.abc import Callable, Iterator
from dataclasses import replace
from datetime import timedelta

import pytest

from ccf_operator.api.decision import Action, CCFRecoveryDecisionSpec
from ccf_operator.api.image_status import ImageRecord
from ccf_operator.api.node_status import Command
from ccf_operator.api.reasons import Reason
from ccf_operator.api.spec import CCFNetworkSpec
from ccf_operator.api.status import Phase
from ccf_operator.domain.decide import decide
from ccf_operator.domain.effects import AnswerDecision
from ccf_operator.domain.observation import ContainerView, DecisionView, Observation, OperatorView
from ccf_operator.domain.presentation.reasons import MEANINGS, Health
from ccf_operator.domain.spec_digests import probe_digest
from model.foreign_joiners import ExposedHistory
from model.kubernetes_model import COPYING_RUNTIME
from model.site_history import Site, active_site
from model.steps.scenarios import kill, reconcile_until
from model.steps.stalls import with_full_nodes, with_stuck_backups
from model.steps.undecryptable import after_failed_decryption
from model.world import World
from support.domain.both_services import two_services_observation, two_services_status
from support.domain.given import (
    NEW,
    START,
    answers,
    attempt,
    candidate,
    config,
    configuration,
    ended_container,
    observation,
    pod,
    record,
    service,
    spec,
    status,
    terminated,
)
from support.domain.health_cases import standby


def suspected() -> Observation:
    world = World().running()
    return silent(world, *world.serving()[:2])


def suspected_before_it_was_open() -> Observation:
    world = World()
    world.settle()
    return silent(world, *world.living()[:2])


def silent(world: World, *pods: str) -> Observation:
    world.silence(*pods)
    world.settle()
    world.now += timedelta(minutes=2)
    world.settle()
    return world.observe()


def lost(world: World) -> World:
    world.kill(*world.living())
    world.settle()
    return world


def awaiting_members() -> World:
    return lost(World().running())


def cut_off() -> Observation:
    observed = suspected()
    return replace(
        observed, operator=OperatorView(pods=6, networks=2, unreached_since=observed.now - timedelta(minutes=2))
    )


def no_primary() -> Observation:
    world = awaiting_members()
    return silent(world, *world.living())


def names_taken() -> Observation:
    return observation(status(service=service(opened_at=None, public_key=None)), name_taken=("Service bank",))


def volumes_found() -> Observation:
    world = World().running()
    world.delete()
    world.recreate()
    world.settle()
    return world.observe()


def status_outdated() -> Observation:
    world = World().running()
    before = world.status
    world.kill(*world.living())
    world.settle()
    world.accept()
    world.settle()
    world.kill(*world.living())
    world.history.restore_status(before)
    world.settle()
    return world.observe()


def image_says_nothing() -> Observation:
    probed = probe_digest(spec(ccfVersion=None))
    silent_image = ImageRecord(image="ccf:7", at=START, problem="SaysNothing", detail="usage: app", probed_with=probed)
    unborn = status(service=service(opened_at=None, public_key=None), images=[silent_image])
    return observation(unborn, spec=spec(ccfVersion=None))


def rollout_stopped() -> Observation:
    world = World().running()
    world.history.correct_image("ccf:7-not-there")
    for _ in range(60):
        world.history.pass_time(130)
        world.history.reconcile()
    return world.observe()


def start_failed() -> Observation:
    failed = record("a", command=Command.START, ended=terminated())
    unborn = status(failed, service=service(opened_at=None, public_key=None))
    return observation(unborn, pods={"a": pod("a", ccf=ended_container())})


def lost_before_it_was_open() -> Observation:
    world = World()
    world.settle()
    return lost(world).observe()


def disabled() -> Observation:
    return lost(World(recovery={"mode": "Disabled"}).running()).observe()


def awaiting_approval() -> World:
    world = World().running()
    for name in sorted(world.claims)[1:]:
        del world.claims[name]
    return lost(world)


def something_may_be_missing() -> Observation:
    return awaiting_approval().observe()


def paused() -> Observation:
    world = awaiting_approval()
    assert world.status.attempt is not None
    world.decide(Action.ABORT, world.status.attempt.token)
    world.settle()
    return world.observe()


def nothing_recovered() -> Observation:
    world = World().running()
    world.claims.clear()
    return lost(world).observe()


def snapshot_never_ready() -> Observation:
    world = World(recovery={"snapshotBefore": {"policy": "Required", "deadline": "0s"}}).running()
    world.history.snapshots_become_ready = False
    return lost(world).observe()


def volumes_taken() -> Observation:
    world = World().running()
    world.history.delete_claims(*world.claims, retained=False)
    return lost(world).observe()


def ledger_undecryptable() -> Observation:
    return after_failed_decryption().observe()


def may_have_opened() -> Observation:
    world = awaiting_members()
    for name in world.living():
        world.claims.pop(world.pods[name].volume, None)
    return lost(world).observe()


def two_services() -> Observation:
    return two_services_observation(decide(two_services_observation(two_services_status())).status, after=11)


def doubted() -> Observation:
    offered = {"key": NEW, "status": "Recovering", "state": "PartOfPublicNetwork", "recovery_count": 1}
    return two_services_observation(two_services_status(accepted=False), old=False, new=offered)


def doubted_while_a_volume_is_fenced() -> Observation:
    """One node has terminated, one was wrongly declared lost and is back, and one was rejected by its kubelet."""
    over = pod("b", ccf=ContainerView(), stage=ContainerView(), phase="Failed", reason="NodeAffinity")
    known = status(
        record("a", ended=terminated()),
        record("b"),
        record("c"),
        configuration=configuration("a", "b", "c"),
        attempt=attempt(candidate("b", node=None, stage="Fencing"), phase="Fencing"),
    )
    responses = {"c": answers("c", configs=[config("a", "b", "c")])}
    return observation(known, pods={"b": over, "c": pod("c")}, answers=responses)


def fell_back_to_virtual() -> Observation:
    return lost(World(attestation={"snpSecurityPolicyFile": "/policy"}).running()).observe()


def writes_are_lost() -> Observation:
    world = World(pods={"runtimeClassName": COPYING_RUNTIME})
    world.settle()
    return world.observe()


def blocked(site: Site) -> Observation:
    reconcile_until(site, lambda: site.status.phase is Phase.BLOCKED)
    return site.observe()


def archive_unreachable() -> Observation:
    site = active_site()
    site.connection.is_down = True
    kill(site)
    return blocked(site)


def switchover(*, outage: bool = False) -> Observation:
    site = active_site()
    site.switch_over_unchecked("west")
    reconcile_until(site, lambda: site.status.attempt)
    site.connection.is_down = outage
    return blocked(site)


def switchover_during_outage() -> Observation:
    return switchover(outage=True)


def not_following() -> Observation:
    return standby(outage=True).observe()


def superseded() -> Observation:
    observed = switchover()
    observed.status.archive.handed_over = None
    return observed


def drill_finished() -> Observation:
    marked = spec(restoreDrill={"source": {"volumeSnapshot": {"name": "monday"}}})
    return observation(status(restore_drill={"result": "Recovered", "txID": "2.7"}), spec=marked)


def commits_stalled() -> Observation:
    return with_stuck_backups().observe()


def connection_limit_reached() -> Observation:
    return with_full_nodes().observe()


def foreign_node_joined() -> Observation:
    history = ExposedHistory()
    history.settle()
    history.join_foreign_node()
    history.settle()
    return history.observe()


def policy_not_enforced() -> Observation:
    history = ExposedHistory()
    history.enforces_policies = False
    reconcile_until(history, lambda: history.status.phase is Phase.BLOCKED)
    return history.observe()


def synchronous_failed() -> Observation:
    history = ExposedHistory(storage={"durability": "Synchronous"})
    history.cluster.supports_synchronous_writes = False
    history.settle()
    return history.observe()


SCENARIOS: dict[Callable[[], Observation], tuple[Reason, set[Action]]] = {
    suspected: (Reason.QUORUM_SUSPECTED, {Action.START}),
    cut_off: (Reason.OPERATOR_ISOLATED, set()),
    suspected_before_it_was_open: (Reason.QUORUM_SUSPECTED, set()),
    no_primary: (Reason.NO_PRIMARY, set()),
    names_taken: (Reason.NAME_TAKEN, set()),
    volumes_found: (Reason.VOLUMES_FOUND, {Action.ADOPT, Action.IGNORE}),
    status_outdated: (Reason.STATUS_OUTDATED, {Action.ADOPT, Action.IGNORE}),
    image_says_nothing: (Reason.IMAGE_REFUSED, set()),
    start_failed: (Reason.START_FAILED, set()),
    lost_before_it_was_open: (Reason.LOST_BEFORE_OPEN, set()),
    disabled: (Reason.RECOVERY_DISABLED, {Action.START}),
    paused: (Reason.RECOVERY_PAUSED, {Action.RESUME}),
    snapshot_never_ready: (Reason.VOLUME_SNAPSHOT_REQUIRED, set()),
    volumes_taken: (Reason.VOLUMES_TAKEN, set()),
    nothing_recovered: (Reason.NOTHING_RECOVERED, {Action.ABORT}),
    something_may_be_missing: (Reason.APPROVAL_REQUIRED, {Action.APPROVE}),
    may_have_opened: (Reason.MAY_HAVE_OPENED, {Action.APPROVE}),
    ledger_undecryptable: (Reason.LEDGER_UNDECRYPTABLE, {Action.PIN}),
    doubted: (Reason.LOSS_DOUBTED, {Action.ABORT}),
    doubted_while_a_volume_is_fenced: (Reason.LOSS_DOUBTED, {Action.ABORT}),
    fell_back_to_virtual: (Reason.PLATFORM_MISMATCH, set()),
    writes_are_lost: (Reason.LEDGER_NOT_ON_VOLUME, set()),
    foreign_node_joined: (Reason.FOREIGN_NODE, set()),
    policy_not_enforced: (Reason.POLICY_NOT_ENFORCED, set()),
    synchronous_failed: (Reason.SYNCHRONOUS_FAILED, set()),
    archive_unreachable: (Reason.ARCHIVE_UNREACHABLE, {Action.APPROVE}),
    switchover: (Reason.HANDED_OVER, set()),
    switchover_during_outage: (Reason.SWITCHOVER_BLOCKED, {Action.ABORT}),
    not_following: (Reason.NOT_FOLLOWING, set()),
    superseded: (Reason.SUPERSEDED, set()),
    drill_finished: (Reason.DRILL_FINISHED, set()),
    commits_stalled: (Reason.COMMITS_STALLED, {Action.START}),
    connection_limit_reached: (Reason.CONNECTION_LIMIT_REACHED, set()),
    rollout_stopped: (Reason.ROLLOUT_STOPPED, set()),
    two_services: (Reason.TWO_SERVICES, {Action.APPROVE, Action.ABORT}),
}
"""Maps the builder of each state to the expected reason and the decisions that the status offers."""
WITHOUT_COMMAND = {Reason.NAME_TAKEN}
"""Reasons that need no command, because only an administrator can decide what to do with another owner's objects."""


def decisions_in(text: str) -> Iterator[CCFRecoveryDecisionSpec]:
    for made in re.findall(r"echo '(\{.*?\})' \| kubectl -n default create -f -", text):
        yield CCFRecoveryDecisionSpec.model_validate(json.loads(made)["spec"])


def test_scenarios_cover_every_reason_that_needs_an_administrator() -> None:
    looked_at = {reason for reason, _ in SCENARIOS.values()}
    assert {meaning.reason for meaning in MEANINGS if meaning.health is Health.PERSON} <= looked_at


@pytest.mark.parametrize("place", SCENARIOS)
def test_next_step_contains_valid_commands_and_decisions_that_apply(place: Callable[[], Observation]) -> None:
    reason, actions = SCENARIOS[place]
    observed = place()
    reported = decide(observed).status
    assert reported.reason == reason, (reported.phase, reported.reason, reported.message)
    assert "kubectl" in reported.next_step or reason in WITHOUT_COMMAND
    commands = [line for line in reported.next_step.splitlines() if "kubectl " in line]
    assert all(line.startswith(("kubectl ", "echo ")) and not line.endswith(".") for line in commands), commands
    decisions = list(decisions_in(reported.next_step))
    assert {decided.action for decided in decisions} == actions
    for decided in decisions:
        made = DecisionView("word", "uid-word", observed.now, decided)
        answers = [e for e in decide(replace(observed, decisions=(made,))).effects if isinstance(e, AnswerDecision)]
        assert [answer.state.value for answer in answers] == ["Applied"], (decided.action, answers)
    for pods in re.findall(r"delete pod ((?:[a-z0-9-]+ ?)+)", reported.next_step):
        assert set(pods.split()) <= set(observed.pods)
    for patch in re.findall(r"--type merge (-p '.*?')", reported.next_step):
        changed = json.loads(shlex.split(patch)[1])["spec"]
        CCFNetworkSpec.model_validate({**observed.spec.model_dump(by_alias=True), **changed})
