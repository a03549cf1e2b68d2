"""Recoveries on older releases of CCF, and the upgrade from them. The other scenarios use one release."""

from __future__ import annotations

import os
import shlex
import time
from collections.abc import Callable
from typing import Any

import pytest

from ccf_operator.ccf.governance.actions import add_virtual_host_data
from e2e.harness.consortium import retry
from e2e.harness.environment import selected_ccf_version, simulator_image
from e2e.harness.network import Network
from e2e.harness.operator_member import NewNetwork
from e2e.harness.operator_member import governed as governed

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


@pytest.mark.parametrize("version", [SIX, "7.0.0-dev7"])
def test_a_network_of_each_release_is_recovered(network: NewNetwork, version: str) -> None:
    bank = network(spec=spec_of(version)).open_with_writer()
    bank.kill(*bank.trusted()[:2])
    assert bank.let_members_recover()["service"]["versions"]["newest"] == version
    bank.check_nothing_is_missing()


@pytest.fixture
def newest(setting) -> dict[str, Any]:
    """The image and the command of the selected release, which must be one that ignores the snapshots of CCF 6."""
    if os.environ.get("CCF_VERSION"):
        pytest.skip("the upgrade ends at the default release")
    return {"image": setting.image, "command": SEVEN_COMMAND}


@pytest.mark.extended(minutes=7)
def test_network_is_upgraded_from_ccf_6_in_two_steps_and_then_recovers(
    governed: NewNetwork, newest: dict[str, Any], measured: Callable[[str, object], None]
) -> None:
    """Follows docs/operate/upgrade-ccf.md while a client writes."""
    bridge = spec_of(BRIDGE)
    bank = governed(**spec_of(SIX))
    for step in (bridge, newest):
        _allow_code(bank, step["image"])

    original = bank.uids()
    bank.kubectl.apply(bank.manifest(**newest))
    refused = bank.wait_for("the direct step is refused", lambda status: BRIDGE in status.get("nextStep", ""))
    assert bank.uids() == original, refused["message"]

    for version, step in ((BRIDGE, bridge), (selected_ccf_version(), newest)):
        began = time.monotonic()
        _roll_out(bank, step, version)
        measured(f"rollout to {version}", f"{time.monotonic() - began:.0f} s")
    measured("longest pause of commits", f"{bank.writer.longest_pause():.1f} s")

    bank.kill(*bank.majority())
    bank.let_members_recover()
    bank.check_nothing_is_missing()


@pytest.mark.extended(minutes=4)
def test_ledger_of_ccf_6_is_recovered_by_the_newest_release(network: NewNetwork, newest: dict[str, Any]) -> None:
    """The ledger has snapshots, which the new nodes ignore."""
    bank = network(spec={**spec_of(SIX), "snapshots": {"txCount": 10}}).open_with_writer()
    bank.writer.wait_for_more(30)
    bank.kubectl.apply(bank.manifest(**newest, ccfVersion=selected_ccf_version()))
    bank.kill(*bank.trusted())
    status = bank.let_members_recover(within=300)
    assert _versions_of_nodes(status) == {selected_ccf_version()}
    bank.check_nothing_is_missing()


def _allow_code(bank: Network, image: str) -> None:
    """Let nodes of a CCF 7 image join. On the Virtual platform, their host data is the digest of their program."""
    run = ("run", "digest", f"--image={image}", "--restart=Never", "--rm", "--attach", "--quiet", "--command", "--")
    digest = bank.kubectl.run(*run, "sha256sum", *SEVEN_COMMAND).split()[0]
    allow = [add_virtual_host_data(digest)]
    retry("the members allow the code", lambda: bank.consortium.pass_actions(bank.interface(), allow))


def _roll_out(bank: Network, step: dict[str, Any], version: str) -> None:
    def is_complete(status: dict[str, Any]) -> bool:
        return _versions_of_nodes(status) == {version} and status["rollout"]["phase"] == "Complete"

    bank.kubectl.apply(bank.manifest(**step))
    assert bank.wait_for(f"all nodes run {version}", is_complete, within=900)["recoveries"] == 0
    bank.writer.wait_for_more()


def _versions_of_nodes(status: dict[str, Any]) -> set[str]:
    return {record["ccfVersion"].removeprefix("ccf-") for record in status["nodes"] if record.get("serving")}
