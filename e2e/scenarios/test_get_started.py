"""Follows the quickstart, then uninstalls and reinstalls the operator with the commands in docs/get-started."""

import os
import shutil
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest

from e2e.harness.environment import Environment, install
from e2e.harness.waiting import eventually
from simulator.versions import DEFAULT
from support.docs.pages import ROOT, Reading, blocks
from support.docs.terminal import Terminal

NAMESPACE = "quickstart"
BLOCK_SECONDS = 420


def shown_output(page: str, section: str) -> str:
    """Return the one block of output that the page shows in the section."""
    [output] = [block.text for block in blocks(page) if (block.section, block.language) == (section, "text")]
    return output.strip()


@pytest.fixture
def variables(environment: Environment, tmp_path: Path) -> Iterator[dict[str, str]]:
    """Provide a reader's environment variables on a cluster without networks. Restore the operator afterwards."""
    setting = environment.setting
    if os.environ.get("CLUSTER") == "existing":
        pytest.skip("this test uninstalls the operator")
    if setting.command or os.environ.get("CCF_VERSION", "") not in ("", str(DEFAULT)):
        pytest.skip("the quickstart uses the default command and CCF version")
    kubectl = setting.kubectl
    shutil.rmtree(ROOT / "build" / NAMESPACE, ignore_errors=True)
    kubectl.delete("namespace", [NAMESPACE])

    def networks() -> list[str]:
        return kubectl.run("get", "ccfnetworks", "--all-namespaces", "--output", "name").split()

    eventually("no network exists (after a demo, run make demo-clean)", lambda: not networks(), within=120, every=1)
    setting.faults.recycle_volumes()
    setting.faults.require_alone("an uninstalled chart")

    inherited = {name: value for name, value in kubectl.environment().items() if not name.startswith("CCF_")}
    directories = [str(Path(program).parent) for program in (sys.executable, environment.helm, kubectl.program)]
    registry, _, tag = environment.operator_image.partition("/ccf-operator:")
    yield inherited | {
        "PATH": os.pathsep.join([*directories, os.environ["PATH"]]),
        "CCF_IMAGE": setting.image,
        "REGISTRY": registry,
        "TAG": tag,
        "XDG_CONFIG_HOME": str(tmp_path),
    }
    install(environment)
    kubectl.delete("namespace", [NAMESPACE], "--wait=false")


@pytest.mark.alone
def test_documented_quickstart_uninstall_and_install_commands_succeed(
    environment: Environment, variables: dict[str, str]
) -> None:
    kubectl = environment.setting.kubectl.within(NAMESPACE)
    with Terminal(ROOT, variables) as terminal:
        page = Reading("get-started/quickstart.md", __file__)
        assert sum(len(block.text.splitlines()) for block in page.left) <= 7

        def follow(section: str) -> str:
            print(output := terminal.follow(page.section(section), BLOCK_SECONDS))
            return output

        create = page.left[0].text
        assert shown_output(page.page, "Create the network") in follow("Create the network")
        assert "committed" in follow("Write an entry").lower()
        assert shown_output(page.page, "Rehearse a recovery") in follow("Rehearse a recovery")
        assert '{"key":"greeting","value":"hello"}' in follow("Read the entry again").replace(" ", "")
        page.finish()
        assert kubectl.run("get", "ccf", "bank", "--output=jsonpath={.status.recoveries}") == "1"
        kubectl.run("wait", "ccf/bank", "--for=condition=OperatorMemberUsable")
        assert "ccfnetwork.ccf.dev/bank unchanged" in terminal.run(create)

    with Terminal(ROOT, variables) as terminal:
        page = Reading("get-started/uninstall.md", __file__)
        terminal.follow(page.section("Delete the networks"), BLOCK_SECONDS)
        assert "No resources found" in terminal.run("kubectl get ccfnetworks --all-namespaces")
        removed = terminal.follow(page.section("Remove the operator"), BLOCK_SECONDS)
        assert shown_output(page.page, "Remove the operator") in removed
        assert terminal.run("kubectl get deployments --namespace ccf-operator --output name").strip() == ""
        assert "ccfnetworks.ccf.dev" in terminal.run("kubectl get crd --output name")
        assert len(kubectl.names("pvc")) == 3
        terminal.follow(page.section("Delete the ledgers"))
        assert kubectl.names("pvc") == set()
        page.finish()

        page = Reading("get-started/install.md", __file__)
        assert "STATUS: deployed" in terminal.follow(page.section("Install with Helm"))
        assert "successfully rolled out" in terminal.follow(page.section("Check the installation"), BLOCK_SECONDS)
        page.finish()
