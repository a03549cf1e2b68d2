"""A control plane for the whole session, a namespace and a gateway for each test."""

import json
import os
import shutil
import ssl
import subprocess
import sys
import uuid
from collections.abc import AsyncIterator, Callable, Iterator
from contextlib import contextmanager
from functools import cache
from pathlib import Path
from typing import Any

import httpx
import pytest
import pytest_asyncio
import yaml

from ccf_operator.kube.gateway import Gateway
from integration.control_plane import ControlPlane, Program, controlled, running
from integration.operator_member import SECRET, Grant, secret_of
from integration.world.world import World, running_world
from support.consortium.members import GeneratedMember, generate_member, generate_operator_member
from support.docs.terminal import Terminal
from support.programs.debian import unpacked

REPOSITORY = Path(__file__).resolve().parents[2]
CHART = REPOSITORY / "charts/ccf-operator"
OPERATOR_NAMESPACE = "ccf-operator-system"
OPERATOR_USER = f"system:serviceaccount:{OPERATOR_NAMESPACE}:ccf-operator"
_PLACEHOLDER = "namespace-of-a-test"

Helm = Callable[..., str]


def pytest_configure(config: pytest.Config) -> None:
    config.addinivalue_line("markers", "runs_ccf: it starts nodes, so `make e2e-all` repeats it for each version")


def pytest_itemcollected(item: pytest.Item) -> None:
    """Mark tests that use a world as `runs_ccf`. A test that builds a world without these fixtures marks itself."""
    if {"world", "at"} & set(getattr(item, "fixturenames", ())):
        item.add_marker("runs_ccf")


@pytest.fixture(scope="session")
def binaries() -> Path:
    """The directory with etcd, kube-apiserver, kubectl and helm. Building missing ones takes minutes, but only once."""
    built = subprocess.run(
        [str(REPOSITORY / "e2e/cluster/cluster"), "binaries"], stdout=subprocess.PIPE, text=True, check=True
    )
    return Path(built.stdout.strip().splitlines()[-1])


@pytest.fixture(scope="session")
def helm(binaries: Path, tmp_path_factory: pytest.TempPathFactory) -> Helm:
    """A function that runs helm and returns its standard output. The test fails if helm fails."""
    home = tmp_path_factory.mktemp("helm")
    environment = {"PATH": os.environ["PATH"], "HOME": str(home)}

    def run(*arguments: str) -> str:
        done = subprocess.run(
            [str(binaries / "helm"), *arguments], text=True, capture_output=True, check=False, env=environment
        )
        assert done.returncode == 0, done.stdout + done.stderr
        return done.stdout

    return run


@pytest.fixture(scope="session")
def control_plane(binaries: Path, tmp_path_factory: pytest.TempPathFactory) -> Iterator[ControlPlane]:
    """The API server, with the CRDs from this checkout."""
    with _with_crds(binaries, tmp_path_factory.mktemp("control-plane")) as started:
        yield started


@pytest.fixture
def fresh_control_plane(binaries: Path, helm: Helm, tmp_path: Path) -> Iterator[ControlPlane]:
    """A separate cluster, in which the operator has permissions for the namespace `default`."""
    with _with_crds(binaries, tmp_path / "fresh-control-plane") as started:
        _assert_success(started.kubectl("apply", "-f", "-", stdin=_rbac_manifests(helm, "default")))
        yield started


@contextmanager
def _with_crds(binaries: Path, directory: Path) -> Iterator[ControlPlane]:
    with running(binaries, directory, OPERATOR_USER) as started:
        started.install_crds(REPOSITORY / "crds")
        yield started


@pytest.fixture(scope="session")
def kubeconfig(control_plane: ControlPlane) -> Path:
    """An administrator's kubeconfig."""
    return control_plane.kubeconfig


@pytest.fixture
def controllers(control_plane: ControlPlane, tmp_path: Path) -> Iterator[Program]:
    """Run the real kube-controller-manager for the duration of the test."""
    with controlled(control_plane, tmp_path / "controllers") as manager:
        yield manager


@pytest.fixture(scope="session")
def administrator(control_plane: ControlPlane) -> Iterator[httpx.Client]:
    """An HTTP client for the setup of nearly every test. Using kubectl would take 5% of this test level's time."""
    trusted = ssl.create_default_context(cafile=control_plane.certificate)
    headers = {"authorization": f"Bearer {control_plane.token}"}
    limits = httpx.Limits(max_keepalive_connections=0)  # tests restart the API server
    with httpx.Client(
        base_url=control_plane.url, verify=trusted, headers=headers, limits=limits, timeout=60, trust_env=False
    ) as client:
        yield client


@pytest.fixture
def namespace(administrator: httpx.Client) -> str:
    """A new namespace. It lasts as long as the control plane, because its deletion would need `controllers`."""
    name = f"test-{uuid.uuid4().hex[:10]}"
    administrator.post("/api/v1/namespaces", json={"metadata": {"name": name}}).raise_for_status()
    return name


@pytest.fixture
def personal_environment(control_plane: ControlPlane, namespace: str, tmp_path: Path) -> dict[str, str]:
    """The environment of a user who has kubectl and the plugin, with the test's namespace as the default."""
    kubeconfig = tmp_path / "kubeconfig"
    shutil.copy(control_plane.kubeconfig, kubeconfig)
    places = (str(control_plane.binaries), str(Path(sys.executable).parent), os.environ["PATH"])
    environment = {**os.environ, "KUBECONFIG": str(kubeconfig), "PATH": os.pathsep.join(places)}
    context = ["kubectl", "config", "set-context", "--current", f"--namespace={namespace}"]
    subprocess.run(context, check=True, env=environment, stdout=subprocess.DEVNULL)
    return environment


@pytest.fixture
def terminal(personal_environment: dict[str, str]) -> Iterator[Terminal]:
    """A terminal with `personal_environment`, in the repository's directory."""
    with Terminal(REPOSITORY, personal_environment) as opened:
        yield opened


@pytest.fixture
def operator_kubeconfig(
    control_plane: ControlPlane, administrator: httpx.Client, helm: Helm, namespace: str
) -> Iterator[Path]:
    """The kubeconfig of the operator's ServiceAccount, with the chart's RBAC permissions in the test's namespace."""
    rights = {_path(one): one for one in yaml.load_all(_rbac_manifests(helm, namespace), yaml.CSafeLoader)}
    applied = {"content-type": "application/apply-patch+yaml"}
    for path, one in rights.items():
        query = {"fieldManager": "helm", "force": "true"}
        administrator.patch(path, content=json.dumps(one), params=query, headers=applied).raise_for_status()
    yield control_plane.operator_kubeconfig
    for path in rights:
        administrator.delete(path)


def _path(right: dict[str, Any]) -> str:
    metadata = right["metadata"]
    within = f"/namespaces/{metadata['namespace']}" if "namespace" in metadata else ""
    return f"/apis/{right['apiVersion']}{within}/{right['kind'].lower()}s/{metadata['name']}"


@pytest.fixture(scope="session")
def members() -> list[GeneratedMember]:
    """The members of every test network. One is enough for tests that are not about governance."""
    return [generate_member("alice")]


@pytest_asyncio.fixture
async def world(
    control_plane: ControlPlane,
    operator_kubeconfig: Path,
    namespace: str,
    tmp_path: Path,
    members: list[GeneratedMember],
    monkeypatch: pytest.MonkeyPatch,
) -> AsyncIterator[World]:
    """A namespace with simulated Kubernetes nodes, in which a test can start an operator and create a network."""
    monkeypatch.setenv("KUBECONFIG", str(operator_kubeconfig))
    async with running_world(control_plane, namespace, tmp_path, members) as begun:
        yield begun


@pytest_asyncio.fixture
async def gateway(kubeconfig: Path) -> AsyncIterator[Gateway]:
    """A gateway with an administrator's permissions."""
    async with await Gateway.connect(str(kubeconfig)) as connected:
        yield connected


@pytest.fixture
def create_network(control_plane: ControlPlane, namespace: str) -> Callable[..., dict[str, Any]]:
    """A function that creates a CCFNetwork in the test's namespace, and returns the API server's response."""

    def create(manifest: dict[str, Any]) -> dict[str, Any]:
        done = control_plane.kubectl(
            "create", "--namespace", namespace, "-o", "json", "-f", "-", stdin=json.dumps(manifest)
        )
        _assert_success(done)
        answer: dict[str, Any] = json.loads(done.stdout)
        return answer

    return create


def _rbac_manifests(helm: Helm, namespace: str) -> str:
    return _rbac_template(helm).replace(_PLACEHOLDER, namespace)


@cache
def _rbac_template(helm: Helm) -> str:
    """Render the RBAC objects only once, because helm takes a third of a second and most tests need them."""
    return helm(
        "template",
        "ccf-operator",
        str(CHART),
        f"--namespace={OPERATOR_NAMESPACE}",
        f"--set=watchNamespaces={{{_PLACEHOLDER}}}",
        "--show-only=templates/rbac.yaml",
    )


def _assert_success(done: subprocess.CompletedProcess[str]) -> None:
    assert done.returncode == 0, f"{done.args}: {done.stderr}"


@pytest.fixture
def grant(control_plane: ControlPlane, helm: Helm, namespace: str) -> Grant:
    """A function that grants the operator the chart's permission for the operator member's Secret."""

    def give() -> None:
        right = helm(
            "template",
            "ccf-operator",
            str(CHART),
            f"--namespace={OPERATOR_NAMESPACE}",
            "--set-json",
            f"operatorMembers={json.dumps([{'namespace': namespace, 'secret': SECRET}])}",
            "--show-only=templates/operator-members.yaml",
        )
        done = control_plane.kubectl("apply", "-f", "-", stdin=right)
        assert done.returncode == 0, done.stderr

    return give


@pytest.fixture
async def governed(world: World, grant: Grant) -> World:
    """A world that has an operator member."""
    grant()
    world.consortium.operator = generate_operator_member("operator")
    path = f"/api/v1/namespaces/{world.namespace}/secrets"
    await world.api.ask("POST", path, secret_of(world.consortium.operator))
    return world


@pytest.fixture(scope="session")
def prometheus_programs(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """The directory with `prometheus`, `promtool` and `prometheus-alertmanager`."""
    return unpacked(tmp_path_factory.mktemp("prometheus"), "prometheus", "prometheus-alertmanager") / "usr" / "bin"
