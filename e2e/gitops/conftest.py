"""Gives each journey a cluster without the operator, a repository, a bucket and a running tool."""

import json
import os
import pkgutil
import subprocess
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path

import pytest

from e2e.cluster.layout import HOST_ADDRESS
from e2e.gitops.repository import Repository
from e2e.gitops.tool import App, Tool
from e2e.harness.consortium import retry
from e2e.harness.environment import CHART, OPERATOR_NAMESPACE, RELEASE, Environment, install
from e2e.harness.kubectl import KubectlFailed
from e2e.harness.network import Network
from e2e.harness.waiting import eventually
from integration.bucket import serving_bucket

TOOLS = {"flux": "e2e.gitops.flux:Flux", "argocd": "e2e.gitops.argocd:ArgoCD"}


@pytest.fixture
def empty_cluster(environment: Environment) -> Iterator[None]:
    """Remove the operator and its CRDs. Afterwards, replace what the tool has deployed with the usual release."""
    if os.environ.get("CLUSTER") == "existing":
        pytest.skip("the journey deletes the CRDs, and needs the network namespace of the local test cluster")
    kubectl = environment.setting.kubectl
    assert not kubectl.exists("namespace", App.NETWORK), f"delete the namespace {App.NETWORK} first"
    eventually(
        "no network exists (after a demo, run make demo-clean)",
        lambda: not kubectl.run("get", "ccfnetworks", "--all-namespaces", "--output=name"),
        within=60,
        every=1,
    )
    try:
        _remove_operator(environment)
        yield
        _remove_network(environment)
    finally:
        _remove_operator(environment)
        install(environment)


@pytest.fixture(params=TOOLS)
def tool(
    request: pytest.FixtureRequest, environment: Environment, empty_cluster: None, tmp_path: Path
) -> Iterator[Tool]:
    """A running tool, with a copy of its example that is not committed yet."""
    repository = Repository(tmp_path / "fleet")
    tool: Tool = pkgutil.resolve_name(TOOLS[request.param])(environment.setting.kubectl, repository, tmp_path)
    print(f"The repository and the tool's logs are in {tmp_path}.")
    with serving_bucket(tmp_path, host=HOST_ADDRESS) as endpoint:
        repository.copy_example(tool.example, endpoint)
        with repository.served(), tool.running():
            yield tool


@pytest.fixture
def bank(environment: Environment, tool: Tool) -> Iterator[Network]:
    """The network that the tool will create."""
    network = Network(environment.in_namespace(App.NETWORK.value))
    yield network
    network.stop()


def _remove_network(environment: Environment) -> None:
    kubectl = environment.setting.kubectl.within(App.NETWORK)
    # After a failure, the operator may not run, and the network or its CRD may not exist.
    release = {"metadata": {"finalizers": None}, "spec": {"deletionProtection": False}}
    with suppress(KubectlFailed):
        kubectl.run("patch", "ccf/bank", "--type=merge", "--patch", json.dumps(release))
    retry("the namespace is deleted", lambda: kubectl.delete("namespace", [App.NETWORK]))
    environment.setting.faults.recycle_volumes()


def _remove_operator(environment: Environment) -> None:
    """Delete the chart's objects and Helm's records. Argo CD leaves no release that Helm could uninstall."""
    kubectl = environment.setting.kubectl.within(OPERATOR_NAMESPACE)
    command = [environment.helm, "template", RELEASE, str(CHART), "--namespace", OPERATOR_NAMESPACE]
    with suppress(KubectlFailed):  # The tool may have failed to install the CRD.
        kubectl.run("annotate", "crd/ccfnetworks.ccf.dev", "ccf.dev/allow-deletion=true")
    objects = subprocess.check_output(command, env=kubectl.environment(), text=True)
    kubectl.run("delete", "--ignore-not-found", "--filename=-", stdin=objects, timeout=120)
    kubectl.delete("namespace", [OPERATOR_NAMESPACE])
