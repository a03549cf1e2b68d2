"""Recoveries on older releases of CCF, and the upgrade from them. The other scenarios use one release."""

import json
import os
import shlex
import time
from collections.abc import Callable
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest

from ccf_operator.ccf.governance.actions import add_virtual_host_data
from ccf_operator.ccf.governance.messages import Action
from ccf_operator.cli.new_network.options import read_constitution
from e2e.harness.backup_volume import BACKUP_PVC
from e2e.harness.cli_user import prepare_cli_user
from e2e.harness.consortium import retry
from e2e.harness.environment import Environment, selected_ccf_version, simulator_image
from e2e.harness.network import Network
from e2e.harness.operator_member import NewNetwork, add_operator_member
from e2e.harness.waiting import eventually

pytestmark = pytest.mark.extended

SIX, BRIDGE = "6.0.28", "7.0.24"
SIX_COMMAND = ["/opt/ccf/bin/cchost", "--enclave-file", "/opt/ccf/lib/libjs_generic.virtual.so"]
SEVEN_COMMAND = ["/opt/ccf/bin/js_generic"]


def image_of(version: str) -> str:
    """Return the image of an older release: the simulator's, or with real CCF, the one in `EARLIER_CCF_IMAGES`."""
    if not os.environ.get("CCF_IMAGE"):
        return simulator_image(version)
    images = dict(pair.split("=", 1) for pair in shlex.split(os.environ.get("EARLIER_CCF_IMAGES", "")))
    return images.get(version) or pytest.skip(f"EARLIER_CCF_IMAGES names no image of CCF {version}")


def spec_of(version: str) -> dict[str, Any]:
    return {"image": image_of(version), "command": SIX_COMMAND if version == SIX else SEVEN_COMMAND}


def test_a_network_of_ccf_6_is_recovered(network: NewNetwork) -> None:
    bank = network(spec=spec_of(SIX)).open_with_writer()
    bank.kill(*bank.trusted()[:2])
    assert bank.let_members_recover()["service"]["versions"]["newest"] == SIX
    bank.check_nothing_is_missing()


@pytest.fixture
def newest(setting) -> dict[str, Any]:
    """The image and the command of the selected release, which must be one that ignores the snapshots of CCF 6."""
    if os.environ.get("CCF_VERSION"):
        pytest.skip("the upgrade ends at the default release")
    return {"image": setting.image, "command": SEVEN_COMMAND}


@pytest.mark.extended(minutes=7)
def test_network_is_upgraded_from_ccf_6_in_two_steps_and_then_recovers(
    network: NewNetwork, environment: Environment, newest: dict[str, Any], measured: Callable[[str, object], None]
) -> None:
    """Follows docs/operate/upgrade-ccf.md while a client writes. Frequent scrubs shorten the waits for snapshots."""
    bridge = spec_of(BRIDGE)
    bank = network(spec={**spec_of(SIX), "pods": {"hostSpread": "Preferred"}, "storage": {"scrubInterval": "10s"}})
    add_operator_member(bank, environment)
    bank.consortium = replace(bank.consortium, constitution=read_constitution(()))
    bank.open_with_writer()
    for step in (bridge, newest):
        _accept(bank, add_virtual_host_data(_host_data(bank, step["image"])))

    original = bank.uids()
    bank.kubectl.apply(bank.manifest(**newest))
    refused = bank.wait_for("the direct step is refused", lambda status: BRIDGE in status.get("nextStep", ""))
    assert bank.uids() == original, refused["message"]

    for version, step in ((BRIDGE, bridge), (selected_ccf_version(), newest)):
        began = time.monotonic()
        _roll_out(bank, step, version)
        measured(f"rollout to {version}", f"{time.monotonic() - began:.0f} s")
        _accept(bank, {"name": "refresh_js_app_bytecode_cache", "args": None})
    measured("longest pause of commits", f"{bank.writer.longest_pause():.1f} s")

    bank.kill(*bank.majority())
    bank.let_members_recover(within=240)
    bank.check_nothing_is_missing()


@pytest.mark.extended(minutes=4)
def test_backup_and_ledger_of_ccf_6_are_recovered_by_the_newest_release(
    network: NewNetwork, newest: dict[str, Any], tmp_path: Path
) -> None:
    """Follows "Upgrade without snapshots". The ledger and the backup have snapshots, which the new nodes ignore."""
    bank = network(spec={**spec_of(SIX), "snapshots": {"txCount": 10}, "recovery": {"mode": "Disabled"}})
    bank.open_with_writer()
    bank.write(20)
    bank.kubectl.apply(BACKUP_PVC)
    cli = prepare_cli_user(bank, tmp_path)
    cli.ccf("backup", bank.name, "--to", "pvc://kept/bank")

    bank.kubectl.delete("pod", bank.trusted())
    bank.wait_for("the quorum is lost", lambda status: status["quorum"]["verdict"] == "Lost")
    bank.kubectl.apply(bank.manifest(**newest))
    cli.ccf("recovery", "start", bank.name, "--yes")
    assert _versions_of_nodes(bank.let_members_recover(within=240)) == {selected_ccf_version()}
    bank.check_nothing_is_missing()
    bank.delete()

    restored = network(name="again", consortium=bank.consortium, client=bank.client)
    bank.kubectl.apply(*bank.consortium.config_maps(restored.name))
    (manifest := tmp_path / "again.json").write_text(json.dumps(restored.manifest()))
    cli.ccf("restore", restored.name, "-f", str(manifest), "--from", "pvc://kept/bank")
    restored.adopt()
    restored.approve_if_required()
    assert _versions_of_nodes(restored.let_members_recover(within=240)) == {selected_ccf_version()}
    assert restored.missing() == []


def _host_data(bank: Network, image: str) -> str:
    """Return the host data of a CCF 7 image. On the Virtual platform, that is the digest of the program."""
    run = ("run", "digest", f"--image={image}", "--restart=Never", "--command", "--", "sha256sum", *SEVEN_COMMAND)
    bank.kubectl.run(*run)
    digest = eventually("the digest is printed", lambda: bank.kubectl.run("logs", "digest"), within=60).split()[0]
    bank.kubectl.delete("pod", ["digest"])
    return digest


def _accept(bank: Network, action: Action) -> None:
    retry(f"the members accept {action['name']}", lambda: bank.consortium.pass_actions(bank.interface(), [action]))


def _roll_out(bank: Network, step: dict[str, Any], version: str) -> None:
    def is_complete(status: dict[str, Any]) -> bool:
        return _versions_of_nodes(status) == {version} and status["rollout"]["phase"] == "Complete"

    bank.kubectl.apply(bank.manifest(**step))
    assert bank.wait_for(f"all nodes run {version}", is_complete, within=900)["recoveries"] == 0
    bank.writer.wait_for_more()


def _versions_of_nodes(status: dict[str, Any]) -> set[str]:
    return {record["ccfVersion"].removeprefix("ccf-") for record in status["nodes"] if record.get("serving")}
