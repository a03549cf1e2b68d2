"""Tests the alerts for outages and repeated failures with promtool, on the metrics of simulated networks."""

from collections import defaultdict

import pytest
import yaml

from ccf_operator.api.status import Phase
from ccf_operator.contract.layout import CCF
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.presentation.measurements import measure
from ccf_operator.model.names import node_name
from integration.alert_rules import ALERTS, BANK, DRILL, check_alerts, firing
from model import hang_history
from model.cloud import production_network, replace_host
from model.history import History
from model.steps import scenarios
from model.steps.running_service import backups, primary

DOWN = "CCFNetworkDown"
KUBELET_LIMIT = 'container_spec_memory_limit_bytes{job="kubelet"'
STATE_LIMIT = 'kube_pod_container_resource_limits{resource="memory",unit="byte"'


class Scrapes:
    """One scrape per minute, and the alerts that the test expects."""

    def __init__(self):
        self.minutes = 0
        self.leader = 0
        self.series = defaultdict(dict)
        self.expected = []

    def add(self, samples, minutes=1):
        for minute in range(self.minutes, self.minutes + minutes):
            for sample in samples:
                labels = "".join(f',{name}="{value}"' for name, value in sample.labels.items())
                name = f'{sample.metric}{{{BANK},pod="operator-{self.leader}"{labels}}}'
                self.series[name][minute] = float(sample.value)
        self.minutes += minutes

    def change_leader(self, minutes):
        self.minutes += minutes
        self.leader += 1

    def expect(self, *alerts):
        self.expected.append(firing(self.minutes - 1, *alerts))

    def case(self):
        inputs = [
            {"series": name, "values": " ".join(str(values.get(minute, "stale")) for minute in range(self.minutes))}
            for name, values in self.series.items()
        ]
        return {"interval": "1m", "input_series": inputs, "promql_expr_test": self.expected}


@pytest.fixture
def scrapes():
    return Scrapes()


@pytest.fixture
def check(scrapes, prometheus_programs, tmp_path):
    """A function that checks the expected alerts. `check_alerts` adds a drill's twin with the same faults."""
    groups = [group for group in yaml.safe_load(ALERTS.read_text())["groups"] if group["name"] == "ccf-availability"]
    rules = tmp_path / "rules.yaml"
    rules.write_text(yaml.safe_dump({"groups": groups}))
    return lambda: check_alerts(prometheus_programs, tmp_path, [scrapes.case()], rules)


def measured(history):
    return list(measure(ReadOnlyContext(history.observe(), history.status)))


def settled(history):
    history.settle()
    history.pass_time(60)
    history.settle()
    return measured(history)


def with_hung_nodes(count):
    history = scenarios.opened()
    for node in backups(history)[:count]:
        node.frozen = True
    return history


def test_outage_fires_after_five_minutes_although_its_phase_and_the_leader_change(scrapes, check):
    scrapes.add(measured(scenarios.opened()), 3)
    history = with_hung_nodes(2)
    scrapes.add(settled(history))
    scrapes.change_leader(3)
    history.start_recovery()
    recovering = settled(history)
    assert history.status.phase is Phase.AWAITING_MEMBERS
    scrapes.add(recovering)
    scrapes.expect()
    scrapes.add(recovering)
    scrapes.expect(DOWN)
    scrapes.change_leader(1)
    scrapes.expect(DOWN)
    history.run_to_completion()
    scrapes.add(measured(history), 3)
    scrapes.expect()
    check()


@pytest.mark.parametrize(("down", "up", "alerts"), [(3, 1, [DOWN]), (1, 4, [])])
def test_repeated_outages_fire_only_if_the_service_barely_returns(scrapes, check, down, up, alerts):
    outage, healthy = settled(with_hung_nodes(2)), measured(scenarios.opened())
    for _ in range(2):
        scrapes.add(outage, down)
        scrapes.add(healthy, up)
    scrapes.add(outage)
    scrapes.expect(*alerts)
    check()


def test_network_that_disappears_during_a_short_outage_does_not_fire(scrapes, check):
    scrapes.add(settled(with_hung_nodes(2)), 4)
    scrapes.add([], 2)
    scrapes.expect()
    check()


@pytest.mark.parametrize(("hung", "early", "late"), [(1, [], "CCFNodeMissing"), (2, [DOWN], DOWN)])
def test_hung_minority_is_a_warning_and_hung_majority_is_critical(scrapes, check, hung, early, late):
    samples = [sample for sample in settled(with_hung_nodes(hung)) if "actor" not in sample.labels]
    scrapes.add(samples, 10)
    scrapes.expect(*early)
    scrapes.change_leader(1)
    scrapes.add(samples, 5)
    scrapes.expect(late)
    check()


def test_crash_and_a_hung_disk_of_a_node_that_still_responds_are_critical(scrapes, check):
    history = hang_history.network(hang_history.Setup(durability="Synchronous", version="7.0.19"))
    hung, crashed = backups(history)
    history.hang_disk(hung.pod)
    history.kill(crashed.pod)
    history.run(3 * hang_history.WAIT)
    scrapes.add(measured(history), 6)
    scrapes.expect(DOWN)
    check()


@pytest.mark.parametrize(("phase", "alerts"), [(Phase.DEGRADED, ["CCFAdministratorAwaited"]), (Phase.BLOCKED, [])])
def test_wait_for_an_administrator_is_a_warning_unless_the_network_is_blocked(scrapes, check, phase, alerts):
    history = with_hung_nodes(2)
    settled(history)
    history.status.phase = phase
    scrapes.add(measured(history), 14)
    scrapes.expect(DOWN)
    scrapes.add(measured(history), 2)
    scrapes.expect(DOWN, *alerts)
    check()


def force_election(history):
    node = primary(history)
    node.frozen = True
    history.pass_time(10)
    history.settle()
    node.frozen = False
    history.write()


def crash_backup(history):
    history.kill(backups(history)[0].pod)


def drain_primary(history):
    replace_host(history, history.cluster.pods[primary(history).pod].machine)


def replace_primary(history):
    history.roll_out(replace=[primary(history).pod])


@pytest.mark.parametrize(
    ("event", "times", "alerts"),
    [
        (force_election, 4, ["CCFFrequentElections"]),
        (crash_backup, 3, ["CCFFrequentReplacements"]),
        (scenarios.kill, 2, ["CCFFrequentRecoveries"]),
        (drain_primary, 4, []),
        (replace_primary, 4, []),
    ],
)
def test_repeated_events_are_a_warning_unless_they_are_planned(scrapes, check, event, times, alerts):
    history = production_network()
    scrapes.add(measured(history))
    for _ in range(times):
        scrapes.expect()
        event(history)
        history.run_to_completion()
        scrapes.change_leader(1)
        scrapes.add(measured(history), 2)
    scrapes.expect(*alerts)
    check()


def test_recoveries_that_a_restored_network_inherits_do_not_count(scrapes, check):
    scrapes.add(measured(History()), 3)
    history = scenarios.opened()
    history.status.recoveries = 5
    scrapes.add(measured(history), 3)
    scrapes.expect()
    check()


@pytest.mark.parametrize(
    ("rss", "limits", "alerts"),
    [
        pytest.param(85, {KUBELET_LIMIT: 100}, ["CCFMemoryFilling"], id="kubelet"),
        pytest.param(85, {STATE_LIMIT: 100}, ["CCFMemoryFilling"], id="kube-state-metrics"),
        pytest.param(85, {KUBELET_LIMIT: 100, STATE_LIMIT: 100}, ["CCFMemoryFilling"], id="both"),
        pytest.param(75, {KUBELET_LIMIT: 100}, [], id="page cache"),
        pytest.param(85, {KUBELET_LIMIT: 0, STATE_LIMIT.replace("memory", "cpu"): 1}, [], id="no limit"),
    ],
)
def test_memory_warning_compares_the_rss_with_the_limit(scrapes, check, rss, limits, alerts):
    scrapes.add(measured(scenarios.opened()), 6)
    usage = {'container_memory_rss{job="kubelet"': rss, 'container_memory_working_set_bytes{job="kubelet"': 99}
    for network in ("bank", DRILL, "unrelated"):
        labels = f'namespace="prod",pod="{node_name(network, "0a1b2c3d-4e5f", 12)}",container="{CCF}"'
        for metric, value in (usage | limits).items():
            scrapes.series[f"{metric},{labels}}}"] = dict.fromkeys(range(6), value)
    scrapes.expect(*alerts)
    check()


def test_memory_warning_fires_although_the_working_set_omits_reused_pages(scrapes, check):
    """The figures are those of a node of 7.0.0-dev7 whose pages were all in use. CCF facts §14.9 explains them."""
    scrapes.add(measured(scenarios.opened()), 6)
    usage = {'container_memory_rss{job="kubelet"': 483, 'container_memory_working_set_bytes{job="kubelet"': 123}
    labels = f'namespace="prod",pod="{node_name("bank", "0a1b2c3d-4e5f", 12)}",container="{CCF}"'
    for metric, value in (usage | {STATE_LIMIT: 512}).items():
        scrapes.series[f"{metric},{labels}}}"] = dict.fromkeys(range(6), value)
    scrapes.expect("CCFMemoryFilling")
    check()
