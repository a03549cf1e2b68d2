"""docs/how-to/upgrade-the-operator.md, followed beside a network that runs."""

from __future__ import annotations

import os
import subprocess
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import pytest

from e2e.harness.documentation_reader import open_terminal
from e2e.harness.environment import Environment, install, install_checkout, simulator_image
from e2e.harness.faults import OwnCluster
from e2e.harness.network import Network, Setting
from pages import ROOT, Reading
from terminal import Terminal

NewNetwork = Callable[..., Network]

KNOWN_TO_EARLIER: dict[str, Any] = {"certificates": {}}
"""In place of the curve that scenarios choose: an earlier definition has no such field, and kubectl refuses it."""

BEFORE_VERSIONS, ITS_CCF = "b9af94c4", "7.0.0-dev5"
"""The commit of an operator that knows one version of CCF, and makes nodes without an interface for joiners."""


@pytest.fixture
def earlier(tmp_path: Path) -> Path:
    """The checkout that `EARLIER_OPERATOR` names; else that of `BEFORE_VERSIONS`, and with any other CCF this one."""
    if named := os.environ.get("EARLIER_OPERATOR"):
        return Path(named)
    if os.environ.get("CCF_IMAGE") or os.environ.get("CCF_VERSION") not in (None, "", ITS_CCF):
        return ROOT
    archive = subprocess.run(["git", "archive", "--prefix=earlier/", BEFORE_VERSIONS], cwd=ROOT, capture_output=True)
    if archive.returncode != 0:
        pytest.skip(f"this checkout lacks commit {BEFORE_VERSIONS}: fetch its history, or set EARLIER_OPERATOR")
    subprocess.run(["tar", "--extract"], cwd=tmp_path, input=archive.stdout, check=True)
    return tmp_path / "earlier"


@pytest.fixture
def earlier_spec(earlier: Path) -> dict[str, Any]:
    """A spec that the earlier operator accepts, with a CCF release that it knows."""
    if earlier == ROOT or os.environ.get("EARLIER_OPERATOR"):
        return KNOWN_TO_EARLIER
    return {**KNOWN_TO_EARLIER, "image": simulator_image(ITS_CCF)}


@pytest.fixture
def terminal(environment: Environment, setting: Setting, tmp_path: Path) -> Iterator[Terminal]:
    if not isinstance(setting.faults, OwnCluster):
        pytest.skip("an image goes by two names on the project's own cluster only")
    with open_terminal(setting, tmp_path) as opened:
        opened.run(f"PATH={Path(environment.helm).parent}:$PATH; ln -s {ROOT / 'charts'} charts")
        yield opened


@pytest.mark.extended
@pytest.mark.alone
def test_the_operator_is_upgraded_in_the_middle_of_a_recovery(
    network: NewNetwork, environment: Environment, terminal: Terminal, earlier: Path, earlier_spec
) -> None:
    page = Reading("how-to/upgrade-the-operator.md", __file__)
    terminal.run(f"export TAG={environment.operator_image.rpartition(':')[2]}")
    try:
        install_checkout(environment, earlier)
        bank = network(spec=earlier_spec).busy()
        bank.kill(*bank.trusted()[:2])
        chosen = bank.wait_for_winner()
        assert "bank" in terminal.follow(page.section("Upgrade the operator"), within=300)
        [only] = bank.let_members_recover()["history"]
    finally:
        install(environment)
    assert (only["number"], only["winnerVolume"]) == (chosen["number"], chosen["winner"]["volume"])
    bank.check_nothing_is_missing()
    page.finish()


@pytest.mark.extended
@pytest.mark.alone
def test_a_network_of_an_earlier_operator_is_taken_over(
    network: NewNetwork, environment: Environment, earlier: Path, earlier_spec
) -> None:
    """Its nodes stay, a new one joins through them, and what both kinds have written is recovered."""
    try:
        install_checkout(environment, earlier)
        bank = network(spec=earlier_spec).busy()
    finally:
        install(environment)
    # Until this operator has written the status, that says in other words who serves.
    bank.wait_for("all nodes are taken over", lambda s: all(r["serving"] and r["ccfVersion"] for r in s["nodes"]))
    primary = bank.primary()
    lost, *others = sorted(bank.trusted(), key=lambda node: node == primary)
    bank.kill(lost)
    bank.wait_for("its end is seen", lambda _: lost not in bank.serving())
    assert "rollout" not in bank.let_members_recover(recoveries=0)
    assert set(others) < set(bank.trusted())
    bank.writer.wait_for_more()
    bank.kill(*others)
    bank.let_members_recover()
    bank.check_nothing_is_missing()
