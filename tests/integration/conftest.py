"""A control plane for the whole session, a namespace and a gateway for each test."""

from __future__ import annotations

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
from integration.world.world import World, living
from members import GeneratedMember, generate_member, generate_operator_member
from terminal import Terminal

REPOSITORY = Path(__file__).resolve().parents[2]
CHART = REPOSITORY / "charts/ccf-operator"
OPERATOR_NAMESPACE = "ccf-operator-system"
OPERATOR_USER = f"system:serviceaccount:{OPERATOR_NAMESPACE}:ccf-operator"
_PLACEHOLDER = "namespace-of-a-test"

Helm = Callable[..., str]


def pytest_configure(config: pytest.Config) -> None:
    config.addinivalue_line("markers", "runs_ccf: it starts nodes, so `make e2e-all` repeats it for each version")


def pytest_itemcollected(item: pytest.Item) -> None:
    """Whoever has a world runs nodes; a test that makes one without these fixtures has the mark itself."""
    if {"world", "at"} & set(getattr(item, "fixturenames", ())):
        item.add_marker("runs_ccf")


@pytest.fixture(scope="session")
def binaries() -> Path:
    """Where etcd, kube-apiserver, kubectl and helm are; built first where they are not (minutes, once)."""
    built = subprocess.run(
        [str(REPOSITORY / "e2e/cluster/cluster"), "binaries"], stdout=subprocess.PIPE, text=True, check=True
    )
    return Path(built.stdout.strip().splitlines()[-1])


@pytest.fixture(scope="session")
def helm(binaries: Path, tmp_path_factory: pytest.TempPathFactory) -> Helm:
    """Run helm; its standard output. Fails the test if helm does."""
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
    """The API server with the CRD of this tree."""
    with _with_definitions(binaries, tmp_path_factory.mktemp("control-plane")) as started:
        yield started


@pytest.fixture
def fresh_control_plane(binaries: Path, helm: Helm, tmp_path: Path) -> Iterator[ControlPlane]:
    """Another cluster, on which the operator may look after the namespace `default`."""
    with _with_definitions(binaries, tmp_path / "fresh-control-plane") as started:
        _must(started.kubectl("apply", "-f", "-", stdin=_rights(helm, "default")))
        yield started


@contextmanager
def _with_definitions(binaries: Path, directory: Path) -> Iterator[ControlPlane]:
    with running(binaries, directory, OPERATOR_USER) as started:
        started.install_crds(REPOSITORY / "crds")
        yield started


@pytest.fixture(scope="session")
def kubeconfig(control_plane: ControlPlane) -> Path:
    """A kubeconfig of a user who may do everything."""
    return control_plane.kubeconfig


@pytest.fixture
def controllers(control_plane: ControlPlane, tmp_path: Path) -> Iterator[Program]:
    """The real kube-controller-manager beside the API server, as long as the test runs."""
    with controlled(control_plane, tmp_path / "controllers") as manager:
        yield manager


@pytest.fixture(scope="session")
def administrator(control_plane: ControlPlane) -> Iterator[httpx.Client]:
    """For what nearly every test begins with: a kubectl for that would take a twentieth of the level's time."""
    trusted = ssl.create_default_context(cafile=control_plane.certificate)
    headers = {"authorization": f"Bearer {control_plane.token}"}
    limits = httpx.Limits(max_keepalive_connections=0)  # tests restart the API server
    with httpx.Client(
        base_url=control_plane.url, verify=trusted, headers=headers, limits=limits, timeout=60, trust_env=False
    ) as client:
        yield client


@pytest.fixture
def namespace(administrator: httpx.Client) -> str:
    """A new namespace. It goes with the control plane: without `controllers` nothing could finish its deletion."""
    name = f"test-{uuid.uuid4().hex[:10]}"
    administrator.post("/api/v1/namespaces", json={"metadata": {"name": name}}).raise_for_status()
    return name


@pytest.fixture
def personal_environment(control_plane: ControlPlane, namespace: str, tmp_path: Path) -> dict[str, str]:
    """The environment of a person with kubectl, set to the test's namespace, and with the plugin."""
    kubeconfig = tmp_path / "kubeconfig"
    shutil.copy(control_plane.kubeconfig, kubeconfig)
    places = (str(control_plane.binaries), str(Path(sys.executable).parent), os.environ["PATH"])
    environment = {**os.environ, "KUBECONFIG": str(kubeconfig), "PATH": os.pathsep.join(places)}
    context = ["kubectl", "config", "set-context", "--current", f"--namespace={namespace}"]
    subprocess.run(context, check=True, env=environment, stdout=subprocess.DEVNULL)
    return environment


@pytest.fixture
def terminal(personal_environment: dict[str, str]) -> Iterator[Terminal]:
    """The terminal of such a person, in the repository's directory."""
    with Terminal(REPOSITORY, personal_environment) as opened:
        yield opened


@pytest.fixture
def operator_kubeconfig(
    control_plane: ControlPlane, administrator: httpx.Client, helm: Helm, namespace: str
) -> Iterator[Path]:
    """That of the operator's own account, with the rights that the chart gives it in the test's namespace."""
    rights = {_path(one): one for one in yaml.load_all(_rights(helm, namespace), yaml.CSafeLoader)}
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
    """The members of every network here: one is enough where governance is not what is tested."""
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
    """A namespace with machines, in which an operator can be started and a network will live."""
    monkeypatch.setenv("KUBECONFIG", str(operator_kubeconfig))
    async with living(control_plane, namespace, tmp_path, members) as begun:
        yield begun


@pytest_asyncio.fixture
async def gateway(kubeconfig: Path) -> AsyncIterator[Gateway]:
    """A gateway of a user who may do everything."""
    async with await Gateway.connect(str(kubeconfig)) as connected:
        yield connected


@pytest.fixture
def create_network(control_plane: ControlPlane, namespace: str) -> Callable[..., dict[str, Any]]:
    """Create a CCFNetwork in the test's namespace from a manifest; the object as the API server answers."""

    def create(manifest: dict[str, Any]) -> dict[str, Any]:
        done = control_plane.kubectl(
            "create", "--namespace", namespace, "-o", "json", "-f", "-", stdin=json.dumps(manifest)
        )
        _must(done)
        answer: dict[str, Any] = json.loads(done.stdout)
        return answer

    return create


def _rights(helm: Helm, namespace: str) -> str:
    return _rights_in_placeholder(helm).replace(_PLACEHOLDER, namespace)


@cache
def _rights_in_placeholder(helm: Helm) -> str:
    """Rendered once: helm takes a third of a second, and most tests need them."""
    return helm(
        "template",
        "ccf-operator",
        str(CHART),
        f"--namespace={OPERATOR_NAMESPACE}",
        f"--set=watchNamespaces={{{_PLACEHOLDER}}}",
        "--show-only=templates/rbac.yaml",
    )


def _must(done: subprocess.CompletedProcess[str]) -> None:
    assert done.returncode == 0, f"{done.args}: {done.stderr}"


@pytest.fixture
def grant(control_plane: ControlPlane, helm: Helm, namespace: str) -> Grant:
    """Give the operator's account the right that the chart gives for the member's Secret."""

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
    """A world whose operator has a member of its own."""
    grant()
    world.consortium.operator = generate_operator_member("operator")
    path = f"/api/v1/namespaces/{world.namespace}/secrets"
    await world.api.ask("POST", path, secret_of(world.consortium.operator))
    return world
