from dataclasses import replace

import pytest

from ccf_operator.api.attempt_status import CandidateResult, CandidateStage
from ccf_operator.api.decision import Action, CCFRecoveryDecisionSpec
from ccf_operator.api.node_status import StageProgress, WriteCheck, WriteCheckResult
from ccf_operator.api.reasons import Reason
from ccf_operator.cli.cluster import decisions
from ccf_operator.cli.cluster.network import Network
from ccf_operator.cli.display.terminal import plain
from ccf_operator.cli.errors import Exit, Failure
from ccf_operator.cli.views.advice import advise
from ccf_operator.cli.views.choices import render_consequence, stakes_of
from ccf_operator.cli.views.recovery_plan import RecoveryPlan, plan, render, render_start_effects
from ccf_operator.cli.views.screen import screen
from ccf_operator.domain.decide import decide
from ccf_operator.domain.effects import AnswerDecision
from ccf_operator.domain.observation import DecisionView
from ccf_operator.domain.presentation.consequences import of_decision
from ccf_operator.model import labels
from ccf_operator.model.command_lines import NetworkCommands
from ccf_operator.model.identity import shorten
from ccf_operator.model.txid import TxID
from model.world import World
from support.cli import phases
from support.cli.phases import WORLDS, ObservedNetwork, observe
from support.domain.both_services import (
    two_services_observation,
    two_services_status,
    world_with_both_services_lost,
)
from support.domain.given import UID, at, survey


def commands(result: RecoveryPlan) -> list[str]:
    return [choice.command for choice in result.choices]


@pytest.mark.parametrize("name", WORLDS)
def test_every_phase_has_a_plan_that_fits_the_screen(name: str) -> None:
    assert max(map(len, rendered(observe(WORLDS[name]())).splitlines())) <= 80


def test_a_plan_that_needs_approval_shows_the_loss_and_the_options() -> None:
    observed = observe(phases.awaiting_approval())
    attempt = observed.network.status.attempt
    assert attempt is not None
    result = plan(observed.network)
    assert list(result.possible_loss) == attempt.possible_loss
    assert attempt.possible_loss
    assert commands(result) == [
        "kubectl ccf recovery approve bank",
        "kubectl ccf recovery abort bank",
    ]


def test_manual_mode_reports_no_loss_and_offers_other_volumes() -> None:
    world = World(recovery={"mode": "Manual"}).running()
    world.kill(*world.living())
    world.settle()
    result = plan(observe(world).network)
    assert result.possible_loss == ()
    assert sum("recovery pin bank bank-ledger" in command for command in commands(result)) == 2


def test_plan_counts_the_older_volumes_that_have_no_candidate() -> None:
    observed = observe(phases.awaiting_approval())
    assert "Older volumes" not in rendered(observed)
    volumes = observed.network.status.volumes
    volumes.append(volumes[0].model_copy(update={"name": "older"}))
    assert "Older volumes without a candidate: 1." in rendered(observed)


def test_plan_does_not_rule_out_data_loss_before_all_candidates_finish(wording) -> None:
    observed = observe(phases.recovering())
    attempt = observed.network.status.attempt
    assert attempt is not None
    attempt.candidates[0].result, attempt.candidates[0].tx_id = CandidateResult.RECOVERED, TxID(2, 1204)
    early, complete = rendered(observed), rendered(observe(phases.awaiting_members()))
    assert complete.count("✓") > early.count("✓")
    assert early == wording
    assert complete == wording


def test_a_candidate_that_awaits_comparison_is_not_shown_as_intact(wording) -> None:
    observed = observe(phases.recovering())
    attempt = observed.network.status.attempt
    assert attempt is not None
    waiting = attempt.candidates[0]
    waiting.stage, waiting.survey = CandidateStage.READING, survey("2.20").model_copy(update={"uncompared_bytes": 1})
    waiting.compared = StageProgress(done=2**20, total=3 * 2**20, at=at(0))
    comparing = rendered(observed)
    assert all(fact in comparing for fact in ("1.0", "3.0", "2.20"))
    assert comparing == wording
    waiting.compared, waiting.compared_at = None, at(1)
    assert "MiB" not in rendered(observed)
    assert rendered(observed) == wording


def rendered(observed: ObservedNetwork, width: int = 80) -> str:
    out = plain(width)
    with out.capture() as captured:
        out.print(render(observed.network, plan(observed.network), observed.now))
    return "".join(f"{line.rstrip()}\n" for line in captured.get().splitlines())


@pytest.mark.parametrize("name", ["running", "degraded", "awaiting open"])
def test_no_options_are_offered_while_there_is_a_quorum(name) -> None:
    assert plan(observe(WORLDS[name]()).network).choices == ()


@pytest.mark.parametrize("name", WORLDS)
def test_plan_shows_the_operators_message_and_every_choice_once(name) -> None:
    observed = observe(WORLDS[name]())
    text = rendered(observed, 1000)
    assert "".join(shorten(observed.network.status.message).split()) in "".join(text.split())
    for command in commands(plan(observed.network)):
        assert "".join(text.split()).count("".join(command.split())) == 1


def test_plan_offers_resume_after_an_abort_and_adopt_or_ignore_for_orphaned_volumes() -> None:
    assert commands(plan(observe(phases.paused()).network)) == ["kubectl ccf recovery resume bank"]
    assert commands(plan(observe(phases.volumes_found()).network)) == [
        "kubectl ccf recovery adopt bank",
        "kubectl ccf recovery ignore bank",
    ]


def test_each_of_several_services_has_its_own_adopt_command() -> None:
    network = observe(phases.volumes_found()).network
    assert network.status.orphaned_volumes is not None
    network.status.orphaned_volumes.to_choose_from = ["v-0", "v-1"]
    assert commands(plan(network)) == [
        "kubectl ccf recovery adopt --volume v-0 bank",
        "kubectl ccf recovery adopt --volume v-1 bank",
        "kubectl ccf recovery ignore bank",
    ]


def test_no_decision_is_possible_while_volumes_are_read(wording) -> None:
    world = phases.volumes_being_read()
    observed = observe(world)
    result = plan(observed.network)
    assert result.choices == ()
    for made_by in (decisions.adopt_decision, lambda network, *_: decisions.ignore_decision(network, None)):
        with pytest.raises(Failure) as raised:
            made_by(observed.network, None, None)
        assert raised.value.code is Exit.NOT_NOW
        assert raised.value.fix == wording
    [_, advice] = advise(observed.network)
    assert advice.plain == wording


def test_a_started_recovery_can_be_cancelled_until_nodes_are_terminated() -> None:
    world = phases.ending()
    result = plan(observe(world).network)
    assert "drill of March" in result.why[0]
    assert commands(result) == ["kubectl ccf recovery abort bank"]
    assert applied(world, decisions.abort_decision(observe(world).network, None)) == "Applied"
    assert world.deleted_running == []
    late = phases.ending()
    late.step()
    assert late.deleted_running
    assert plan(observe(late).network).choices == ()
    with pytest.raises(Failure) as raised:
        decisions.abort_decision(observe(late).network, None)
    assert raised.value.code is Exit.NOT_NOW


def test_start_applies_to_running_hung_and_lost_services() -> None:
    disabled = World(recovery={"mode": "Disabled"}).running()
    disabled.kill(*disabled.living())
    disabled.settle()
    for world in (phases.running(), phases.suspected(), disabled):
        assert applied(world, decisions.start_decision(observe(world).network, "drill")) == "Applied"
    assert "kubectl ccf recovery start bank" in commands(plan(observe(phases.suspected()).network))


def test_the_screen_shows_the_decision_that_started_an_attempt() -> None:
    world = phases.ending()
    world.settle()
    observed = observe(world)
    out = plain(80)
    with out.capture() as captured:
        out.print(screen(observed.network, observed.node_answers, observed.now))
    assert "decision-0" in captured.get()
    assert "drill of March" in " ".join(captured.get().split())


def test_two_running_services_offer_approve_and_abort() -> None:
    status = decide(two_services_observation(two_services_status())).status
    network = Network("bank", "default", UID, {}, status)
    result = plan(network)
    assert commands(result) == ["kubectl ccf recovery approve bank", "kubectl ccf recovery abort bank"]
    assert result.possible_loss
    for decision in (decisions.approve_decision(network, None), decisions.abort_decision(network, None)):
        made_by = DecisionView(
            "word",
            "uid-word",
            at(11),
            CCFRecoveryDecisionSpec(network="bank", token=decision.token, action=decision.action),
        )
        effects = decide(replace(two_services_observation(status, after=11), decisions=(made_by,))).effects
        assert [e.state.value for e in effects if isinstance(e, AnswerDecision)] == ["Applied"]


def test_two_lost_services_offer_approve_and_abort() -> None:
    result = plan(Network("bank", "default", UID, {}, world_with_both_services_lost("2.9999").status))
    assert commands(result) == ["kubectl ccf recovery approve bank", "kubectl ccf recovery abort bank"]
    assert "2.9999" in result.possible_loss[0]


@pytest.mark.parametrize("name", ["awaiting open", "recovering", "awaiting members", "ending"])
def test_start_is_refused_during_a_recovery_or_before_the_service_opens(name: str) -> None:
    with pytest.raises(Failure) as raised:
        decisions.start_decision(observe(WORLDS[name]()).network, None)
    assert raised.value.code is Exit.NOT_NOW


def test_the_effects_of_a_start_fit_the_screen() -> None:
    observed = observe(phases.running())
    out = plain(80)
    with out.capture() as captured:
        out.print(render_start_effects(observed.network))
    shown = captured.get()
    assert all(name in shown for name in observed.network.pods)
    assert max(map(len, shown.splitlines())) <= 80


def applied(world: World, decision: decisions.Decision) -> str:
    """Submit the decision's manifest to the operator, and return the resulting state."""
    spec = CCFRecoveryDecisionSpec.model_validate(decisions.manifest(observe(world).network, decision)["spec"])
    name = world.decide(spec.action, spec.token, volume=spec.volume, reason=spec.reason)
    world.settle()
    return world.answer(name)


def test_the_operator_applies_each_decision() -> None:
    world = phases.awaiting_approval()
    assert applied(world, decisions.approve_decision(observe(world).network, "gone")) == "Applied"
    world = phases.recovering()
    attempt = observe(world).network.status.attempt
    assert attempt is not None
    volume = attempt.candidates[0].volume
    assert applied(world, decisions.volume_decision(observe(world).network, Action.PIN, volume, None)) == "Applied"
    world = phases.paused()
    assert applied(world, decisions.resume_decision(observe(world).network, None)) == "Applied"
    world = phases.volumes_found()
    assert applied(world, decisions.ignore_decision(observe(world).network, None)) == "Applied"


def refused(make: object, observed: ObservedNetwork, *arguments: object) -> Exit:
    assert callable(make)
    with pytest.raises(Failure) as failure:
        make(observed.network, *arguments)
    return failure.value.code


def test_decisions_that_do_not_apply_are_refused() -> None:
    observed = observe(phases.running())
    assert refused(decisions.approve_decision, observed, None) is Exit.NOT_NOW
    assert refused(decisions.abort_decision, observed, None) is Exit.NOT_NOW
    assert refused(decisions.resume_decision, observed, None) is Exit.NOT_NOW
    assert refused(decisions.adopt_decision, observed, None, None) is Exit.NOT_NOW
    assert refused(decisions.volume_decision, observe(phases.recovering()), Action.PIN, "other", None) is Exit.NOT_FOUND


def test_the_manifest_matches_the_one_in_the_operator_instructions() -> None:
    world = phases.awaiting_approval()
    network = observe(world).network
    result = decisions.manifest(network, decisions.approve_decision(network, None))
    observed = world.observe()
    instructions = NetworkCommands(observed.name, observed.namespace).decide(Action.APPROVE, result["spec"]["token"])
    result["metadata"].pop("namespace")
    assert str(result).replace("'", '"') in instructions
    assert result["kind"] == labels.DECISION_KIND


@pytest.mark.parametrize("mode", ["Automatic", "Disabled"])
def test_the_plan_protects_a_ledger_that_exists_only_in_a_pod(mode, wording) -> None:
    world = World(recovery={"mode": mode}).running()
    *others, survivor = world.living()
    missing = WriteCheck(result=WriteCheckResult.MISSING, at=world.now, runtime_class="kata")
    world.status.node(survivor).write_check = missing
    world.kill(*others)
    world.settle()
    network = observe(world).network
    assert network.status.reason == Reason.LEDGER_NOT_ON_VOLUME
    result = plan(network)
    assert "Copy the ledger out of each pod" in rendered(observe(world))
    assert commands(result) == []
    out = plain(80)
    with out.capture() as captured:
        out.print(render_start_effects(network), render_consequence(of_decision(stakes_of(network), Action.START), ()))
    assert survivor in captured.get()
    assert captured.get() == wording
