"""Tests `init --unattended`."""

import re
from pathlib import Path

import pytest
import yaml

from ccf_operator.cli.app import run
from ccf_operator.cli.errors import Exit
from support.consortium import voting_rules
from unit.cli.new_networks import CREATE, INIT, files, written_network
from unit.cli.new_networks import kubectl as kubectl

UNATTENDED = [*INIT, "--unattended", "--member=a", "--member=b", "--member=c"]
APPLY = "export function apply(proposal, id) {}"


def written_spec(directory):
    return yaml.safe_load(Path(directory, "network.yaml").read_text())["spec"]


def test_option_adds_only_the_operator_member_and_three_settings(capsys):
    assert run([*INIT, "--member=a", "--member=b", "--member=c", "--operator-member", "--directory=plain"]) == Exit.DONE
    assert "steps remain" not in capsys.readouterr().out
    assert run(UNATTENDED) == Exit.DONE
    assert written_spec("bank") == written_spec("plain") | {
        "ignoreFirstSigterm": True,
        "recovery": {"fenceStuckQuorumAfter": "2m", "standingApproval": {"allVolumesVerified": True}},
    }
    assert written_network()[1].problems == ()
    assert all(line.startswith("Reusing the key") for line in capsys.readouterr().err.splitlines())


def test_command_prints_the_steps_that_remain(capsys):
    assert run(UNATTENDED) == Exit.DONE
    printed = capsys.readouterr().out
    for step in (
        "operator-access.yaml",
        "create secret tls bank-operator",
        "spare",
        "bank-governance",
        "agents",
        "drill",
    ):
        assert step in printed
    assert "chart" not in printed
    assert printed.index("subjectAltNames") < printed.index("apply -k")
    assert "outOfService" not in Path("bank/network.yaml").read_text()


def test_help_states_the_possible_loss_and_the_need_for_a_shell(capsys):
    assert run(["init", "--help"]) == Exit.DONE
    text = " ".join(re.findall(r"[\w/-]+", capsys.readouterr().out))
    assert "can lose committed transactions" in text
    assert "/bin/sh" in text


@pytest.mark.parametrize(
    ("arguments", "cause"),
    [
        pytest.param([*UNATTENDED, "--no-operator-member"], "needs the operator member", id="no operator member"),
        pytest.param([*UNATTENDED, "--constitution=majority.js"], "is_operator", id="no operator flag"),
        pytest.param([*UNATTENDED, "--member=operator"], "More than one member", id="name of the operator member"),
        pytest.param([*UNATTENDED, "--operator-service-account=ops"], "its namespace", id="account without a name"),
        pytest.param([*UNATTENDED, "--operator-service-account=ops/default"], "Kustomize", id="default account"),
        pytest.param([*INIT, "--operator-service-account=a/b"], "with an operator member", id="account without member"),
        pytest.param([*CREATE, "--dev", "--unattended"], "--unattended", id="create"),
    ],
)
def test_contradiction_is_refused_before_anything_is_written(arguments, cause, capsys):
    Path("majority.js").write_text(voting_rules.MAJORITY + APPLY)
    before = files()
    assert run(arguments) == Exit.USAGE
    assert cause in " ".join(capsys.readouterr().err.split())
    assert files() == before


@pytest.mark.parametrize(
    ("options", "warning"),
    [
        (["--dev"], "omit --dev"),
        (["--nodes=1"], "at least three nodes"),
        (["--nodes=2"], "at least three nodes"),
        (["--recovery-threshold=1"], "acceptMinorityThreshold"),
        (["--member=d", "--recovery-threshold=2"], "acceptMinorityThreshold"),
        (["--constitution=votes.js"], "a drain waits for the members"),
    ],
)
def test_risky_choice_gets_a_warning(options, warning, capsys):
    Path("votes.js").write_text(voting_rules.constitution("yes * 2 > voters", "!data?.is_operator") + APPLY)
    assert run([*UNATTENDED, *options]) == Exit.DONE
    assert warning in " ".join(capsys.readouterr().err.split())
