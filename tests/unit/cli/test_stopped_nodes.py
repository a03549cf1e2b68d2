"""Runs `recovery abort` against a simulated network whose old nodes outlived a taint."""

import json
import shlex

import pytest

from ccf_operator.api.decision import CCFRecoveryDecisionSpec
from ccf_operator.cli.app import run
from ccf_operator.cli.cluster.kubectl import Kubectl
from ccf_operator.cli.errors import Exit
from ccf_operator.domain.nodes.signs_of_life import describe_signs_of_life
from ccf_operator.domain.observation import DecisionView
from model.signs_of_life import seen_alive, stop
from model.steps.returned_majority import seen_running
from model.steps.scenarios import is_awaiting_members, kill, opened, reconcile_until
from support.cli.phases import network_object
from support.docs.pages import commands

ABORT = ["recovery", "abort", "bank", "-n", "default", "--yes"]


@pytest.fixture
def history(monkeypatch):
    return serve(seen_running(), monkeypatch)


def serve(found, monkeypatch):
    """Let the plugin's kubectl read a history, and create decisions in it."""
    found.has_old_crd = False

    async def respond(_kubectl, verb, kind, *flags, stdin=None):
        if verb == "create":
            spec = json.loads(stdin)["spec"]
            if found.has_old_crd:
                del spec["stoppedNodes"]
            found.decisions.append(DecisionView("a", "uid-a", found.now, CCFRecoveryDecisionSpec.model_validate(spec)))
            found.reconcile()
            return json.dumps({"metadata": {"name": "a"}})
        if kind.startswith("ccfrecoverydecisions"):
            return json.dumps({"status": found.status.decisions[0].model_dump(mode="json")})
        if kind.startswith("ccfnetworks"):
            raw = network_object(found)
            raw["metadata"]["uid"] = found.cluster.network_uid
            return json.dumps(raw)
        return json.dumps({"items": []})

    monkeypatch.setattr(Kubectl, "run", respond)
    return found


def printed(capsys) -> str:
    return " ".join("".join(capsys.readouterr()).split())


def test_plain_abort_shows_the_evidence_before_it_submits_and_keeps_it(history, capsys):
    names, evidence = seen_alive(history), describe_signs_of_life(history.status)
    assert run(ABORT) == 0
    prompt = printed(capsys).partition("Created")[0]
    assert evidence in prompt
    assert "has terminated" not in prompt
    assert seen_alive(history) == names


def test_runbook_command_names_the_stopped_node_after_a_warning(history, capsys):
    named, other = seen_alive(history)
    stop(history, [named])
    [command] = (block.text for block in commands("runbooks/two-services.md") if "--stopped-node" in block.text)
    words = shlex.split(command.splitlines()[0].replace("$NODE", named))
    assert run([*words[2:], "-n", "default", "--yes"]) == 0
    assert "can fork the service" in printed(capsys).partition("Created")[0]
    assert seen_alive(history) == [other]
    assert history.status.paused is not None


def test_wrong_name_submits_nothing(history, capsys):
    assert run([*ABORT, "--stopped-node", "typo"]) == Exit.NOT_NOW
    assert ", ".join(seen_alive(history)) in printed(capsys)
    assert history.decisions == []


@pytest.mark.parametrize(
    "values",
    [
        ["{a},{b}"],
        ["pod/{a}", "pods/{b}"],
        [" {a} , pod/{b}\n"],
        ["{a}\r\n", "\t{b}"],
        ["{b},{a}", "pod/{a}"],
        ["{a}  {b}"],
        ["pod/{a}\r\npod/{b}\n"],
    ],
    ids=["comma", "prefixes", "white space in a list", "white space around", "duplicate", "spaces", "lines"],
)
def test_each_form_of_the_names_gives_the_same_decision(history, capsys, values):
    a, b = sorted(seen_alive(history))
    flags = [word for value in values for word in ("--stopped-node", value.format(a=a, b=b))]
    assert run([*ABORT, *flags, "--dry-run", "-o", "json"]) == 0
    assert json.loads(capsys.readouterr().out)["spec"]["stoppedNodes"] == [a, b]


@pytest.mark.parametrize("value", ["", " ", ",", "pod/", "{a},", "{a}, ,{a}"])
def test_empty_name_is_an_error_and_submits_nothing(history, capsys, value):
    assert run([*ABORT, "--stopped-node", value.format(a=seen_alive(history)[0])]) == Exit.USAGE
    assert "empty" in printed(capsys)
    assert history.decisions == []


def test_prefix_of_another_kind_submits_nothing(history, capsys):
    assert run([*ABORT, "--stopped-node", f"node/{seen_alive(history)[0]}"]) == Exit.NOT_NOW
    assert "You can name only these" in printed(capsys)
    assert history.decisions == []


def test_operator_refuses_a_decision_whose_names_an_older_crd_dropped(history):
    history.has_old_crd = True
    names, attempt = seen_alive(history), history.status.attempt.number
    assert run([*ABORT, "--stopped-node", names[0]]) == Exit.REFUSED
    assert (seen_alive(history), history.status.attempt.number) == (names, attempt)


@pytest.mark.parametrize("command", [["abort"], ["exclude", "bank-ledger-0f1e2-0"]], ids=["abort", "exclude"])
def test_decision_that_comes_too_late_keeps_the_exit_code_and_the_answer_of_the_operator(monkeypatch, capsys, command):
    accepted = opened()
    kill(accepted)
    reconcile_until(accepted, lambda: is_awaiting_members(accepted))
    accepted.accept()
    accepted.settle()
    serve(accepted, monkeypatch)
    verb, *arguments = command
    assert run(["recovery", verb, "bank", *arguments, "-n", "default", "--yes", "-o", "json"]) == Exit.REFUSED
    assert json.loads(capsys.readouterr().out)["state"] == "Refused"
