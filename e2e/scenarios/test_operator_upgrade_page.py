"""docs/operate/upgrade-the-operator.md, and the upgrade command of each release, run while a network serves."""

import json
import os
import re
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import pytest

from e2e.harness.documentation_reader import open_terminal
from e2e.harness.environment import Environment, install, install_checkout, selected_ccf_version, simulator_image
from e2e.harness.faults import LocalCluster
from e2e.harness.network import Network, Setting
from support.docs.pages import ROOT, Reading
from support.docs.terminal import Terminal
from support.releases.released_checkouts import LATEST_RELEASE, unpack

NewNetwork = Callable[..., Network]

OLD_RELEASE_SPEC: dict[str, Any] = {"certificates": {}}
"""Replaces the curve that scenarios choose, because the CRDs of the older releases have no such field."""

OLD_RELEASE_OPTIONS = {"allows_unenforced_policy": False, "is_disposable": False}
"""Omits the fields that the harness adds to a manifest, which not every release before 0.9.0 has."""

REMOVED_FIELDS: dict[str, dict[str, Any]] = {"4b484d2e": {"recovery": {"trustMachineDisks": True}}}
"""The settings that each release was the last to support. They must not disturb its upgrade."""

UPGRADE_PAGES = {
    "7e05a18": "how-to/back-up-and-upgrade.md",
    "b6311d00": "how-to/upgrade-the-operator.md",
    "3a9ebfb9": "operate/upgrade-the-operator.md",
    "d4580347": "operate/upgrade-the-operator.md",
    "d41ba519": "operate/upgrade-the-operator.md",
    "5a2af9da": "operate/upgrade-the-operator.md",
    "349473bb": "operate/upgrade-the-operator.md",
    "db79448a": "operate/upgrade-the-operator.md",
    "4b484d2e": "operate/upgrade-the-operator.md",
    "5e7f8d92": "operate/upgrade-the-operator.md",
    "75ddacb7": "operate/upgrade-the-operator.md",
}
"""The older releases, and the page on which each documents the upgrade of the operator."""

OLD_RELEASE_CCF = "7.0.0-dev5"
"""A CCF release that every released operator supports."""


@pytest.fixture
def terminal(environment: Environment, setting: Setting, tmp_path: Path) -> Iterator[Terminal]:
    if not isinstance(setting.faults, LocalCluster):
        pytest.skip("only the local test cluster can build and load the image of a release")
    with open_terminal(setting, tmp_path) as opened:
        opened.run(f"PATH={Path(environment.helm).parent}:$PATH; ln -s {ROOT / 'charts'} charts")
        opened.run(f"export TAG={environment.operator_image.rpartition(':')[2]}")
        yield opened


@pytest.mark.alone
def test_upgrade_from_the_latest_release_restarts_no_node_and_continues_a_recovery(
    network: NewNetwork, environment: Environment, terminal: Terminal, tmp_path: Path, measured
) -> None:
    page = Reading("operate/upgrade-the-operator.md", __file__)
    named = os.environ.get("EARLIER_OPERATOR")
    checkout = Path(named) if named else unpack(LATEST_RELEASE, tmp_path)
    spec = OLD_RELEASE_SPEC if named else {}
    with_version = {**spec, "ccfVersion": selected_ccf_version()}
    bank = network(spec=with_version, **harness_options(checkout))
    recovering = network(name="mill", nodes=1, spec=with_version, **harness_options(checkout))
    without_version = network(name="shop", nodes=1, spec=spec, **harness_options(checkout))
    try:
        install_checkout(environment, checkout)
        recovering.create()
        without_version.create()
        bank.open_with_writer()
        recovering.open().write()
        recovering.kill(*recovering.trusted())
        recovering.approve_if_required()  # A single node of some CCF versions can report a commit before it writes it.
        chosen = recovering.wait_for_winner()
        pods = bank.uids()
        before = without_version.wait_for_phase("Blocked", "AwaitingOpen")  # Release 0.10.0 refuses a released CCF 7.
        measured("a network without spec.ccfVersion, before the upgrade", before["reason"])

        assert bank.name in terminal.follow(page.section("Upgrade the release"), within=300)
        page.finish()
        accept_unenforced_policy(bank, recovering, without_version)
        without_version.wait_for_phase("AwaitingOpen")

        [attempt] = recovering.let_members_recover()["history"]
        assert (attempt["number"], attempt["winnerVolume"]) == (chosen["number"], chosen["winner"]["volume"])
        assert recovering.missing() == []
        check_upgraded_without_restarts(bank, environment, pods)
        replace_a_node_and_recover(bank, pods)
    finally:
        install(environment)


@pytest.mark.extended
@pytest.mark.alone
@pytest.mark.without_policies
@pytest.mark.parametrize("release", UPGRADE_PAGES)
def test_a_release_is_upgraded_by_its_own_documented_command(
    network: NewNetwork, environment: Environment, terminal: Terminal, tmp_path: Path, release: str
) -> None:
    """The nodes keep running, a new node joins through them, and a recovery keeps every entry."""
    if os.environ.get("CCF_IMAGE"):
        pytest.skip(f"the releases need the simulator's image of CCF {OLD_RELEASE_CCF}")
    version = json.loads(environment.setting.kubectl.run("get", "--raw=/version"))["gitVersion"]
    if release == "d4580347" and int(version.split(".")[1]) < 34:
        pytest.skip("Kubernetes refuses the CRD of this release before 1.34")
    checkout = unpack(release, tmp_path)
    page = (checkout / "docs" / UPGRADE_PAGES[release]).read_text()
    [upgrade] = re.findall(r"(?m)^ *helm upgrade .*image\.tag=\$TAG.*$", page)
    spec = {**OLD_RELEASE_SPEC, "image": simulator_image(OLD_RELEASE_CCF), **REMOVED_FIELDS.get(release, {})}
    try:
        install_checkout(environment, checkout, tag=release)
        # Opening a network needs only `phase`, `readyNodes` and `nodes[].joinedAt`, which every release writes.
        bank = network(spec=spec, **harness_options(checkout)).open_with_writer()
        pods = bank.uids()
        terminal.run(upgrade, within=300)
        accept_unenforced_policy(bank)
        check_upgraded_without_restarts(bank, environment, pods)
        replace_a_node_and_recover(bank, pods)
    finally:
        install(environment)


def harness_options(checkout: Path) -> dict[str, bool]:
    """A release that has `allowUnenforced` needs it if the cluster enforces no NetworkPolicy."""
    crds = checkout.glob("charts/ccf-operator/*/*ccfnetworks.yaml")
    return {} if any("allowUnenforced" in crd.read_text() for crd in crds) else OLD_RELEASE_OPTIONS


def accept_unenforced_policy(*networks: Network) -> None:
    """Follow the upgrade step. Before 0.9.0, the field does not exist until the CRD is upgraded."""
    patch = json.dumps({"spec": {"networkPolicy": {"allowUnenforced": True}}})
    for network in (one for one in networks if not one.setting.enforces_policies):
        network.kubectl.run("patch", "ccf", network.name, "--type=merge", f"--patch={patch}")


def check_upgraded_without_restarts(bank: Network, environment: Environment, pods: set[str]) -> None:
    bank.wait_for(
        "the new operator has reconciled every node",
        lambda status: all(node.get("serving") and node.get("ccfVersion") for node in status["nodes"]),
    )
    operators = environment.operator.kubectl.list("deployments")
    images = {one["image"] for it in operators for one in it["spec"]["template"]["spec"]["containers"]}
    assert images == {environment.operator_image}
    bank.writer.wait_for_more()
    assert bank.uids() == pods


def replace_a_node_and_recover(bank: Network, pods: set[str]) -> None:
    """Kill a backup, check that only that node is replaced, then kill the other nodes of the earlier operator."""
    primary = bank.primary()
    lost, *others = sorted(bank.trusted(), key=lambda node: node == primary)
    bank.kill(lost)
    bank.wait_for("the operator sees that the node has exited", lambda _: lost not in bank.trusted())
    assert "rollout" not in bank.let_members_recover(recoveries=0)
    assert set(others) < set(bank.trusted())
    assert len(pods & bank.running_pod_uids()) == len(others)
    bank.writer.wait_for_more()
    bank.kill(*others)
    bank.let_members_recover()
    bank.check_nothing_is_missing()
