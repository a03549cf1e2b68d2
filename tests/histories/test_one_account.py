"""`status`, `check` and `recovery plan` give the operator's account, and the line about unattended recovery is true."""

import io
import re
from dataclasses import replace

import pytest
from rich.console import Console

from ccf_operator.api.decision import Action
from ccf_operator.api.spec import RecoveryMode
from ccf_operator.api.status import Phase
from ccf_operator.cli.cluster.decisions import Decision
from ccf_operator.cli.cluster.staleness import Certainty, Difference, Finding, Staleness
from ccf_operator.cli.commands.recovery import print_consequence
from ccf_operator.cli.views import recovery_plan
from ccf_operator.cli.views.advice import repair
from ccf_operator.cli.views.choices import render_consequence, stakes_of
from ccf_operator.cli.views.unattended import Answer, judge_unattended
from ccf_operator.domain.presentation.consequences import of_decision
from hack.excerpts import printed
from model.steps.volumes import run_for
from support.cli import incidents
from support.cli.cloud_outage import unattended_network
from support.cli.phases import observe, observe_history, running
from support.cli.screens import reported, shown


def words(text):
    return " ".join(text.split())


def outlook(history):
    return judge_unattended(observe_history(history).network, {}, None)


def unchanged(history):
    pass


def manual(history):
    history.spec.recovery.mode = RecoveryMode.MANUAL


def disabled(history):
    history.spec.recovery.mode = RecoveryMode.DISABLED


def claims_deleted(history):
    history.delete_claims(*history.cluster.claims, retained=True)


@pytest.mark.parametrize(
    ("change", "answer", "cause"),
    [
        (unchanged, Answer.YES, "The members or their agents must still reopen the service"),
        (manual, Answer.NO, "Set spec.recovery.mode"),
        (disabled, Answer.NO, "Set spec.recovery.mode"),
        (claims_deleted, Answer.NO, "ClaimsTerminating"),
    ],
)
def test_the_answer_predicts_what_follows_a_crash(change, answer, cause):
    history = unattended_network()
    change(history)
    history.settle()
    before = outlook(history)
    assert (before.answer, cause in before.message) == (answer, True)
    assert f"Unattended: {answer}." in shown(observe_history(history))

    for record in list(history.status.live_nodes()):
        history.kill(record.name)
    run_for(history, 120, 10)
    assert (history.status.phase is Phase.AWAITING_MEMBERS) == (answer is Answer.YES)


def test_a_network_without_an_operator_member_does_not_replace_nodes_unattended():
    found = judge_unattended(observe(running()).network, {}, None)
    assert (found.answer, "operator-member.md" in found.message) == (Answer.NO, True)


def test_the_answer_is_unknown_for_a_stale_status_and_for_an_unread_spec():
    observed = observe_history(unattended_network())
    staleness = Staleness(Certainty.OUTDATED, (Finding(Difference.POD_MISSING, "a"),))
    assert "Unattended: Unknown." in shown(observed, staleness=staleness)
    edited = replace(observed.network, metadata={"generation": observed.network.status.observed_generation + 1})
    assert judge_unattended(edited, {}, None).answer is Answer.UNKNOWN


def test_deleted_claims_have_a_step_that_makes_the_network_recoverable_again():
    history = unattended_network()
    claims_deleted(history)
    history.settle()
    assert any("kubectl ccf replace" in one.fix for one in reported(history.status, history.spec) if one.fix)
    for _ in range(3):
        [node] = re.findall(r"kubectl ccf replace bank (\S+)", history.status.next_step)
        history.spec.rollout.replace.append(node)
        run_for(history, 200, 10)
    assert outlook(history).answer is Answer.YES
    history.check_nothing_is_lost()


def test_the_repair_precedes_the_approval_in_the_plan_and_in_its_prompt():
    observed = observe_history(incidents.majority_of_fixed_size_full())
    network = observed.network
    plan = words(printed(recovery_plan.render(network, recovery_plan.plan(network), observed.now)))
    assert plan.index("Candidates") < plan.index("enlarge the disks") < plan.index("recovery approve")
    assert plan.count("recovery approve") == 1
    consequence = of_decision(stakes_of(network), Action.APPROVE)
    prompt = words(printed(render_consequence(consequence, repair(network.status))))
    assert prompt.index("enlarge the disks") < prompt.index("Warning:")
    assert "recovery approve" not in prompt


def test_no_replacement_is_advised_without_a_quorum():
    history = incidents.hosts_off()
    claims_deleted(history)
    history.settle()
    assert (history.status.deletion is not None, "ccf replace" in history.status.next_step) == (True, False)


@pytest.mark.parametrize(("reason", "is_covered"), [("Periodic", True), ("Unsupported", False), ("NotReported", False)])
def test_a_standing_approval_covers_no_power_cut_if_synchronous_writes_are_unverified(reason, is_covered):
    history = unattended_network()
    durable = history.status.condition("Durable")
    durable.status, durable.reason = "False", reason
    assert ("but a power cut does" not in outlook(history).message) == is_covered
    assert "must still reopen the service" in outlook(history).message


def test_the_prompt_of_an_approval_says_that_the_operator_would_refuse_it():
    network = observe_history(incidents.volumes_full()).network
    out = Console(file=io.StringIO(), width=200)
    print_consequence(out, network, Decision(Action.APPROVE, network.status.attempt.token))
    assert "nothing to approve" in out.file.getvalue()
