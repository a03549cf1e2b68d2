"""A command that deletes nodes does nothing if you run it after the status has stopped advising it."""

import os
import subprocess
from pathlib import Path

import pytest

from ccf_operator.api.required_action import ActionKind, Actor, RequiredAction
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.decide import decide
from ccf_operator.domain.presentation import offers
from ccf_operator.model import labels
from ccf_operator.model.command_lines import NetworkCommands
from support.domain.given import configuration, observation, pod, record, status

COMMANDS = NetworkCommands("bank", "default")
FAKE_KUBECTL = """#!/bin/sh
case "$3" in
  get) [ -n "$ADVICE" ] && printf '%s' "$ADVICE" ;;
  *) printf '%s\\n' "$*" ;;
esac
"""


def run(command: str, advice: str, directory: Path) -> str:
    """Return the changes that `command` makes while the status has this advice. Without any, kubectl fails."""
    (directory / "kubectl").write_text(FAKE_KUBECTL)
    (directory / "kubectl").chmod(0o755)
    environment = {"PATH": f"{directory}:{os.environ['PATH']}", "ADVICE": advice}
    shell = ["bash", "-o", "pipefail", "-c", command]
    return subprocess.run(shell, env=environment, capture_output=True, text=True, check=False).stdout


@pytest.mark.parametrize(
    ("advice", "deletes"),
    [
        pytest.param(f"Run:\n{COMMANDS.delete_pods(['n-1', 'n-2'])}\nThen wait.", True, id="it is still advised"),
        pytest.param("The members must vote.", False, id="the cause was repaired"),
        pytest.param(COMMANDS.delete_pods(["n-1"]), False, id="one of the nodes is needed again"),
        pytest.param(COMMANDS.delete_pods(["n-1", "n-21"]), False, id="another node has a similar name"),
        pytest.param("", False, id="the status cannot be read"),
    ],
)
def test_pods_are_deleted_only_while_the_status_advises_it(advice: str, deletes: bool, tmp_path: Path) -> None:
    changes = run(COMMANDS.delete_pods(["n-1", "n-2"]), advice, tmp_path)
    assert changes == ("-n default delete pod n-1 n-2\n" if deletes else "")


def test_patch_that_follows_a_check_runs_and_is_recognized(tmp_path: Path) -> None:
    patch = '{"spec":{"nodes":1}}'
    command = f"{COMMANDS.is_advised(patch)} && {COMMANDS.patch(patch)}"
    assert run(command, f"Run:\n{command}", tmp_path).endswith(f"-p {patch}\n")
    assert COMMANDS.is_patch(command)


def test_advice_to_stop_a_node_is_withdrawn_as_soon_as_no_quorum_is_seen() -> None:
    stop = RequiredAction(actor=Actor.PERSON, kind=ActionKind.END_NODES, targets=["c"])
    nodes, voters = [record(name, serving=True) for name in "abc"], configuration(*"abc")
    known = status(*nodes, configuration=voters, phase="Running", reason="Running", required_action=stop)
    known.next_step = COMMANDS.delete_pods(["c"])
    pods = {name: pod(name, labels={labels.TRAFFIC: "true"}) for name in "abc"}
    during_election = decide(observation(known, answers={}, pods=pods)).status
    assert during_election.phase == "Running"
    assert "delete pod" not in during_election.model_dump_json()


@pytest.mark.parametrize("is_finished_drill", [True, False], ids=["the drill", "a later network with its name"])
def test_only_the_finished_drill_is_deleted(is_finished_drill: bool, tmp_path: Path) -> None:
    known = status()
    command = offers.delete_drill(ReadOnlyContext(observation(known), known)).command
    changes = run(command, command if is_finished_drill else "No action is required.", tmp_path)
    assert ("delete ccf bank" in changes, bool(changes)) == (is_finished_drill, is_finished_drill)
