import fcntl
import os
import pickle
import re
import secrets
import socket
import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest

from e2e.cluster.layout import CLOUD_SHAPE
from e2e.cluster.network_policies import IGNORED_LABEL
from e2e.harness.environment import Environment, NotReady, prepare
from e2e.harness.failure_report import pytest_runtest_makereport as pytest_runtest_makereport
from e2e.harness.faults import LocalCluster
from e2e.harness.kubectl import Kubectl, KubectlFailed
from e2e.harness.network import Network, Setting
from e2e.harness.operator import Operator
from e2e.harness.shared_bucket import SharedBucket
from e2e.harness.site_pairs import print_state
from e2e.harness.sites import Site
from e2e.harness.waiting import eventually


def _say(text: str) -> None:
    print(f"e2e: {text}", file=sys.__stderr__, flush=True)


@pytest.fixture(autouse=True)
def _private_configuration(tmp_path_factory: pytest.TempPathFactory) -> Iterator[None]:
    """Keep the plugin's keys and saved paths away from the developer's home directory and from other tests."""
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("XDG_CONFIG_HOME", str(tmp_path_factory.getbasetemp() / "config" / secrets.token_hex(8)))
        yield


@pytest.fixture(scope="session")
def shared_directory(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """A directory that all pytest workers of this session share."""
    base = tmp_path_factory.getbasetemp()
    return base.parent if "PYTEST_XDIST_WORKER" in os.environ else base


@pytest.fixture(scope="session")
def environment(shared_directory: Path) -> Iterator[Environment]:
    """The cluster with the operator installed. All scenario namespaces are deleted at the end of the session."""
    environment = _prepared_once(shared_directory)
    kubectl = environment.setting.kubectl
    yield environment
    with _cluster_lock(shared_directory, alone=False):
        _remove(kubectl, kubectl.names("namespaces", f"{SESSION_LABEL}={SESSION}"))
        environment.setting.faults.recycle_volumes()


@pytest.fixture(autouse=True)
def scenario_lock(environment: Environment, shared_directory: Path, request: pytest.FixtureRequest) -> Iterator[None]:
    """Hold a lock during the scenario: exclusive if it is marked `alone`, and shared otherwise."""
    alone = _is_alone(request.node)
    with _cluster_lock(shared_directory, alone=alone):
        environment.setting.faults.alone = alone
        yield


@pytest.fixture
def setting(environment: Environment, request: pytest.FixtureRequest) -> Iterator[Setting]:
    """A namespace for this test. Its deletion starts after the test, and is awaited at the end of the session."""
    yield from _namespace(environment, request)


@pytest.fixture
def other_setting(environment: Environment, request: pytest.FixtureRequest) -> Iterator[Setting]:
    """A second namespace for this test."""
    yield from _namespace(environment, request)


@pytest.fixture
def cloud_setting(environment: Environment, request: pytest.FixtureRequest) -> Iterator[Setting]:
    """Like `setting`, but the cluster has two Kubernetes nodes in each zone. A parameter selects another shape."""
    shape = getattr(request, "param", CLOUD_SHAPE)
    with environment.setting.faults.cloud_hosts(environment.operator_image, environment.setting.image, shape=shape):
        for setting in _namespace(environment, request):
            yield setting
        _remove(setting.kubectl, {setting.kubectl.namespace})  # Its pods must stop before their hosts are removed.
    # A restarted kubelet can briefly mark its pods as not ready, at an unknown time. That does not affect a new pod.
    environment.operator.restart()


def _namespace(environment: Environment, request: pytest.FixtureRequest) -> Iterator[Setting]:
    name = re.sub(r"[^a-z0-9]+", "-", request.node.name.lower()).strip("-")[:40].strip("-")
    setting = environment.in_namespace(f"e2e-{name}-{secrets.token_hex(2)}")
    kubectl = setting.kubectl
    setting.faults.recycle_volumes()
    kubectl.run("create", "namespace", kubectl.namespace)
    kubectl.run("label", "namespace", kubectl.namespace, f"{SESSION_LABEL}={SESSION}")
    if request.node.get_closest_marker("without_policies") is not None:
        kubectl.run("label", "namespace", kubectl.namespace, f"{IGNORED_LABEL}=true")
        setting = replace(setting, enforces_policies=False)
    yield setting
    setting.faults.heal()
    _begin_removal(setting.kubectl)


@pytest.fixture
def network(setting: Setting) -> Iterator[Callable[..., Network]]:
    """A factory for networks in the test's namespace: `network(nodes=1)`."""
    created: list[Network] = []

    def make(*, spec: dict[str, Any] | None = None, **changes: Any) -> Network:
        created.append(Network(setting, spec={**FAST_SPEC, **(spec or {})}, **changes))
        return created[-1]

    yield make
    for one in created:
        one.stop()


@pytest.fixture
def sites(network: Callable[..., Network], other_setting: Setting, tmp_path: Path) -> Iterator[tuple[Site, Site]]:
    """Two sites with one node each, which `open_pair` creates. They share a bucket, the members and the clients."""
    if not isinstance(other_setting.faults, LocalCluster):
        pytest.skip("only the pods of the local test cluster can reach a server on this machine")
    east = network(nodes=1)
    west = Network(other_setting, nodes=1, consortium=east.consortium, client=east.client, spec={**FAST_SPEC})
    west.writer = east.writer
    east.writer.interfaces = lambda: [node for bank in (east, west) if bank.pods() for node in bank.interfaces()]
    with SharedBucket(tmp_path) as bucket:
        pair = (Site("east", east, bucket), Site("west", west, bucket))
        yield pair
        for site in pair:
            print_state(site)


@pytest.fixture
def operator(environment: Environment) -> Iterator[Operator]:
    """Controls the operator's Deployment, and scales it back to one replica after the test."""
    yield environment.operator
    environment.operator.scale(1)


@pytest.fixture
def measured(request: pytest.FixtureRequest) -> Callable[[str, object], None]:
    """Records a measurement for the session summary and the results file."""
    return lambda what, value: request.node.user_properties.append((what, value))


FAST_SPEC = {"ledgerSignatures": {"delay": "200ms"}, "certificates": {"curveId": "Secp256R1"}}
"""Settings that shorten scenarios.

Scenarios mostly wait for the next signature, because nothing commits without one. Signatures and TLS handshakes take
ten times as much CPU time on CCF's default curve, P-384.
"""
HOST = re.sub(r"[^A-Za-z0-9]", "-", socket.gethostname())[:40]
SESSION_LABEL, SESSION = "ccf.dev/e2e-session", f"h{HOST}.{os.getpid()}"


def pytest_configure(config: pytest.Config) -> None:
    config.addinivalue_line("markers", "extended: part of `make test-extended`; each CI run includes one slice")
    config.addinivalue_line("markers", "alone: changes shared state, so no other scenario may run concurrently")
    config.addinivalue_line("markers", "without_policies: no NetworkPolicy is enforced in the scenario's namespaces")
    config.addinivalue_line("markers", "ccf_release: part of `make e2e-ccf`, which tests a release of CCF")


@pytest.hookimpl(tryfirst=True)
def pytest_collection_modifyitems(items: list[pytest.Item]) -> None:
    """Run the scenarios marked `alone` last and in one worker, so that they do not block the parallel ones."""
    items.sort(key=_is_alone)
    for item in filter(_is_alone, items):
        item.add_marker(pytest.mark.xdist_group("alone"))


def _is_alone(item: pytest.Item) -> bool:
    return item.get_closest_marker("alone") is not None


@contextmanager
def _cluster_lock(shared_directory: Path, *, alone: bool) -> Iterator[None]:
    with (shared_directory / "turn").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX if alone else fcntl.LOCK_SH)
        yield


def _prepared_once(shared_directory: Path) -> Environment:
    """Return the environment. The first worker prepares it, and the others reuse the result."""
    with (shared_directory / "prepare").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        cached = shared_directory / "environment"
        if not cached.exists():
            cached.write_bytes(pickle.dumps(_prepared()))
        found: Environment | NotReady = pickle.loads(cached.read_bytes())
    if isinstance(found, NotReady):
        pytest.fail(str(found), pytrace=False)
    return found


def _prepared() -> Environment | NotReady:
    try:
        environment = prepare(_say, enforces_policies=os.environ.get("NETWORK_POLICIES") != "ignored")
    except NotReady as problem:
        return problem
    kubectl = environment.setting.kubectl
    _remove(kubectl, _stale_namespaces(kubectl))
    return environment


def pytest_terminal_summary(terminalreporter: pytest.TerminalReporter) -> None:
    """Print the values recorded with `measured`. They are never asserted, because they depend on the hardware."""
    reports = [one for one in terminalreporter.getreports("passed") if one.when == "call" and one.user_properties]
    if reports:
        terminalreporter.section("measured")
    for one in reports:
        for what, measured in one.user_properties:
            terminalreporter.write_line(f"{one.nodeid.rpartition('::')[2]}: {what}: {measured}")


def _begin_removal(kubectl: Kubectl) -> None:
    with suppress(KubectlFailed):  # Another process may delete the namespace concurrently.
        kubectl.delete_networks(kubectl.names("ccfnetwork"), "--wait=false")
        kubectl.delete("namespace", [kubectl.namespace], "--wait=false")


def _stale_namespaces(kubectl: Kubectl) -> set[str]:
    """Return the namespaces of pytest sessions on this host whose process has exited."""
    labelled = kubectl.list("namespaces", SESSION_LABEL)
    sessions = {n["metadata"]["name"]: str(n["metadata"]["labels"][SESSION_LABEL]).rpartition(".") for n in labelled}
    return {name for name, (host, _, pid) in sessions.items() if host == f"h{HOST}" and not _is_running(int(pid))}


def _is_running(pid: int) -> bool:
    try:
        os.kill(pid, 0)
    except ProcessLookupError:
        return False
    return True


def _remove(kubectl: Kubectl, namespaces: set[str]) -> None:
    for namespace in namespaces:
        _begin_removal(kubectl.within(namespace))
    eventually(
        "the namespaces of the scenarios are deleted",
        lambda: not namespaces & kubectl.names("namespaces", SESSION_LABEL),
        within=120,
        every=1,
    )
