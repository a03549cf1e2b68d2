"""Follows docs/get-started/recovery-tutorial.md, and answers `y` to every prompt."""

import os
import shutil
from collections.abc import Iterator

import pytest

from e2e.harness.environment import Environment
from simulator.versions import DEFAULT
from support.docs.pages import ROOT, Reading
from support.docs.terminal import Terminal

NAMESPACE = "tutorial"
BLOCK_SECONDS = 420
"""The timeout for one code block. Commands that wait also set their own timeout."""


@pytest.fixture
def terminal(environment: Environment) -> Iterator[Terminal]:
    """A shell in the repository's root, after the remains of earlier tutorial runs are deleted."""
    if os.environ.get("CLUSTER") == "existing":
        pytest.skip("the tutorial needs the local test cluster")
    if os.environ.get("CCF_VERSION", "") not in ("", str(DEFAULT)):
        pytest.skip(f"the tutorial builds its own image, which simulates {DEFAULT}")
    shutil.rmtree(ROOT / "build" / "tutorial", ignore_errors=True)
    kubectl = environment.setting.kubectl
    kubectl.delete("namespace", [NAMESPACE])
    environment.setting.faults.recycle_volumes()
    own = {name: value for name, value in os.environ.items() if not name.startswith(("MAKE", "MFLAGS", "CCF_"))}
    with Terminal(ROOT, own) as opened:
        yield opened
    kubectl.delete("namespace", [NAMESPACE], "--wait=false")


@pytest.mark.extended(minutes=4)
@pytest.mark.alone
def test_tutorial_commands_recover_the_network_and_keep_the_committed_entry(terminal: Terminal) -> None:
    page = Reading("get-started/recovery-tutorial.md", __file__)

    def follow(section: str) -> str:
        return terminal.follow(page.section(section), within=BLOCK_SECONDS)

    assert follow("Start a cluster").count(" Ready ") == 3
    installed = follow("Install the operator")
    assert "submit-share" in installed
    assert "image local/ccf-operator:e2e" in installed
    assert "kubectl ccf open bank" in follow("Create the network")
    assert "3/3" in follow("Open the service")
    assert "Open" in follow("Install an application")
    wrote = follow("Write an entry")
    assert '{"key":"greeting","value":"hello"}' in wrote.replace(" ", "")
    assert '"status":"Committed"' in wrote.replace(" ", "")
    lost = follow("Stop a majority of the nodes")
    assert all(shown in lost for shown in ("AwaitingMembers/AcceptService", "Recovered", "submit-share"))
    assert "Succeeded" in follow("Accept the recovered service")
    read = follow("Read the entry again").replace(" ", "")
    assert '{"key":"greeting","value":"hello"}' in read
    assert '"status":"Committed"' in read
    assert follow("Clean up").count("Bound") >= 3
    page.finish()
