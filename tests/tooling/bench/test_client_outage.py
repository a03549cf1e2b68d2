"""The client benchmark compares the current operator with an earlier one."""

from contextlib import contextmanager

import pytest

from e2e.bench import client_outage, earlier_operator
from e2e.harness.environment import Environment
from e2e.harness.kubectl import Kubectl
from e2e.harness.network import Setting
from e2e.harness.waiting import NeverHappened


class Cluster:
    """Replaces the installations and the runs. Each run reports its title and the operator that is installed."""

    def __init__(self) -> None:
        self.installed = "current"
        self.hosts = None
        self.errors: dict[str, Exception] = {}

    def install(self, operator: str) -> None:
        self.installed = operator

    @contextmanager
    def cloud_hosts(self, *images, shape):
        self.hosts = shape.name, images
        yield
        self.hosts = None

    def run(self, _environment, _options, title):
        if self.installed in self.errors:
            raise self.errors[self.installed]
        yield f"{title} on {self.installed}"

    def measure(self, runs: int) -> list[str]:
        return list(client_outage.measure(None, client_outage.parse_options([f"--runs={runs}", "--writes=0"])))


@pytest.fixture
def cluster(monkeypatch) -> Cluster:
    cluster = Cluster()
    monkeypatch.setattr(earlier_operator, "EARLIER", "old")
    monkeypatch.setattr(earlier_operator, "install_checkout", lambda _, checkout: cluster.install(checkout.name))
    monkeypatch.setattr(earlier_operator, "install", lambda _: cluster.install("current"))
    monkeypatch.setattr(client_outage, "_measure_run", cluster.run)
    return cluster


def test_only_the_current_operator_runs_without_an_earlier_checkout(cluster, monkeypatch) -> None:
    monkeypatch.setattr(earlier_operator, "EARLIER", None)
    assert cluster.measure(runs=2) == ["run 1 on current", "run 2 on current"]


def test_operators_take_turns_to_go_first(cluster) -> None:
    assert cluster.measure(runs=2) == [
        "run 1 on current",
        "run 1, earlier operator on old",
        "run 2, earlier operator on old",
        "run 2 on current",
    ]


def test_timeout_of_the_earlier_operator_is_reported_and_the_runs_continue(cluster) -> None:
    cluster.errors["old"] = NeverHappened("no candidate")
    assert cluster.measure(runs=2)[-2:] == ["run 2, earlier operator: stopped: no candidate", "run 2 on current"]


@pytest.mark.parametrize(
    ("operator", "error"), [("current", NeverHappened("no candidate")), ("old", RuntimeError("entries are missing"))]
)
def test_other_failures_stop_the_benchmark_and_leave_the_current_operator(cluster, operator, error) -> None:
    cluster.errors[operator] = error
    with pytest.raises(type(error)):
        cluster.measure(runs=1)
    assert cluster.installed == "current"


@pytest.mark.parametrize(("small_hosts", "shape"), [(False, "cloud"), (True, "small-cloud")])
def test_zonal_disks_have_their_hosts_during_all_runs(cluster, small_hosts, shape) -> None:
    setting = Setting(Kubectl("unused", "unused", "bench"), None, cluster, "ccf:1")
    options = client_outage.parse_options(["--runs=2", "--disks=zonal", *(["--small-hosts"] if small_hosts else [])])

    hosts = [cluster.hosts for _ in client_outage.measure(Environment(setting, "helm", "operator:1"), options)]

    assert hosts == [(shape, ("operator:1", "ccf:1"))] * 4
    assert cluster.hosts is None


def test_local_disks_are_slow_and_have_all_networks_by_default() -> None:
    options = client_outage.parse_options([])
    assert (options.writes, options.networks) == (200, ["empty", "in-use", "young"])


@pytest.mark.parametrize("given", ["--disks=zonal --writes=200", "--disks=zonal --networks=young", "--tail=10000"])
def test_options_that_cannot_work_are_refused(given) -> None:
    with pytest.raises(SystemExit):
        client_outage.parse_options(given.split())


@pytest.mark.parametrize(
    ("events", "expected"), [(["rollout", "majority-crash"], ["majority-crash"]), (["rollout", "drain"], ["rollout"])]
)
def test_young_network_goes_through_one_event(events, expected) -> None:
    assert client_outage.events_of(client_outage.Kind.YOUNG, events) == expected
