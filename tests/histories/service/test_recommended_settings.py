"""The recommended recovery settings keep the commits of tainted hosts that return after a few minutes."""

from typing import Any

import pytest
import yaml

from ccf_operator.api.spec import Recovery
from ccf_operator.cli.new_network.blueprint import Blueprint, InitialMember, network_manifest
from histories.service.unattended_recovery import destroy, let_survivor_lag, wait_for_choice
from model.steps.scenarios import has_winner, opened
from support.docs.pages import blocks

PAGE = "operate/unattended-recovery.md"


def written_spec() -> dict[str, Any]:
    blueprint = Blueprint("bank", None, "app:1", 3, [InitialMember("alice")], {}, is_unattended=True)
    return network_manifest(blueprint)["spec"]


def manual_settings() -> dict[str, object]:
    """Return `spec.recovery` of `init --unattended`, after every edit that the manual shows."""
    settings = written_spec()["recovery"]
    for block in blocks(PAGE):
        if block.language == "yaml":
            settings |= yaml.safe_load(block.text)["spec"]["recovery"]
    assert "outOfService" in settings["standingApproval"]
    return settings


def test_manual_gives_an_existing_network_the_settings_that_init_writes() -> None:
    shown = next(one for one in blocks(PAGE) if one.section == "Configure an existing network")
    spec, written = yaml.safe_load(shown.text)["spec"], written_spec()
    del written["storage"]["size"]
    assert spec == {key: written[key] for key in ("storage", "ignoreFirstSigterm", "recovery")}


def lost_commits(settings: dict[str, object], minutes: int) -> int:
    """Taint the only two hosts that have the last commits, and boot them later. Return the number of lost commits."""
    history = opened()
    history.spec = history.spec.model_copy(update={"recovery": Recovery.model_validate(settings)})
    history.generation += 1
    history.pass_time(10)
    history.settle()
    let_survivor_lag(history)
    committed = dict(history.committed)
    destroy(history, "m0", "m1")
    for _ in range(minutes * 12):
        history.reconcile()
        history.pass_time(5)
    for host in ("m0", "m1"):
        history.cluster.power_on(host)
    wait_for_choice(history)
    assert has_winner(history), history.status.message
    return len(committed.items() - history.committed.items())  # The history forgets what the winner lacks.


@pytest.mark.parametrize("minutes", [3, 4])
def test_settings_of_the_manual_keep_the_commits_of_hosts_that_return(minutes: int) -> None:
    assert lost_commits(manual_settings(), minutes) == 0


@pytest.mark.parametrize("minutes", [3, 4])
def test_short_start_deadline_loses_those_commits(minutes: int) -> None:
    assert lost_commits(manual_settings() | {"startDeadline": "2m"}, minutes) > 0
