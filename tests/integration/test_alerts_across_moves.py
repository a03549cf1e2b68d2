"""Tests with promtool that each alert about a network or a backup survives a change of the operator's pod."""

from collections import defaultdict
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field

import pytest
import yaml

from integration.alert_rules import ALERTS, DRILL, check_alerts

MINUTE = 60
SCRAPE = 30
"""The chart's default scrape interval, in seconds."""
START = 10 * MINUTE
"""The time at which each cause begins."""
GAP = 2 * MINUTE
"""The longest time without metrics that the alerts must bridge."""
SOON = 3 * MINUTE
DAY = 24 * 60 * MINUTE
NEVER = 10**6
RULES = {
    rule["alert"]: rule
    for group in yaml.safe_load(ALERTS.read_text())["groups"]
    for rule in group["rules"]
    if group["name"] != "ccf-operator"
}
HEALTHY = {"ccf_network_nodes_wanted{}": 3, "ccf_network_outage{}": 0}

Value = float | Callable[[int], float] | None
"""A constant, a function of the seconds since the cause began, or None for an absent series."""


@dataclass(frozen=True)
class Cause:
    """The healthy and the faulty value of each series, and the seconds after which the alert fires."""

    series: Mapping[str, tuple[Value, Value]]
    wait: int
    labels: Mapping[str, str] = field(default_factory=dict)
    """The labels of the alert, other than those of the network and its severity."""
    can_end: bool = True
    """False if the alert reports past events, or only the existence of the network."""
    network: str = "bank"


def state(metric: str, wait: int, healthy: Value = 0, faulty: Value = 1, **labels: str) -> Cause:
    """Return the cause of an alert that keeps the labels of its series."""
    return Cause({f"{metric}{{{written(labels)}}}": (healthy, faulty)}, wait, labels | {"job": "operator"})


def condition(name: str, status: str, wait: int) -> Cause:
    return state("ccf_network_condition", wait, condition=name, status=status)


def written(labels: Mapping[str, str]) -> str:
    return ",".join(f'{name}="{value}"' for name, value in labels.items())


NODE = 'container="ccf",pod="bank-0a1b2c3d-1"'
CAUSES = {
    "CCFQuorumSuspected": state("ccf_network_quorum", MINUTE, verdict="Suspected"),
    "CCFQuorumLost": state("ccf_network_quorum", MINUTE, verdict="Lost"),
    "CCFNetworkBlocked": state("ccf_network_phase", MINUTE, phase="Blocked"),
    "CCFMembersAwaited": state("ccf_network_required_action", 60 * MINUTE, actor="Members"),
    "CCFNoLossTolerated": state("ccf_network_tolerated_volume_losses", 15 * MINUTE, healthy=1, faulty=0),
    "CCFNetworkUnrecoverable": Cause({'ccf_network_unrecoverable{reason="ClaimsTerminating"}': (None, 1)}, MINUTE),
    "CCFRecoveryAtRisk": Cause({'ccf_network_unrecoverable{reason="VolumesMissing"}': (None, 1)}, 30 * MINUTE),
    "CCFPlacementAtRisk": Cause(
        {'ccf_network_survives_loss{domain="zone"}': (1, 0), 'ccf_network_survival_expected{domain="zone"}': (1, 1)},
        30 * MINUTE,
    ),
    "CCFOperatorMemberUnusable": condition("OperatorMemberUsable", "false", 15 * MINUTE),
    "CCFPodsUnprotected": condition("EvictionProtected", "false", 5 * MINUTE),
    "CCFJoinPortOpen": state("ccf_network_join_protection", 5 * MINUTE, reason="PolicyNotEnforced"),
    "CCFPrivateDataExposed": state("ccf_network_join_protection", 0, reason="PrivateDataExposed"),
    "CCFServiceUnavailable": condition("ServicesReady", "false", 10 * MINUTE),
    "CCFCertificatesExpiring": condition("CertificatesExpiring", "true", 60 * MINUTE),
    "CCFSavedCertificateExpiring": state(
        "ccf_network_certificate_expiry_timestamp_seconds", 60 * MINUTE, 31 * DAY, 29 * DAY, of="replaced"
    ),
    "CCFVolumeFilling": condition("VolumeFilling", "true", 5 * MINUTE),
    "CCFVolumeNotMeasured": Cause({"ccf_network_unmeasured_volumes{}": (0, 1)}, 120 * MINUTE, {"job": "operator"}),
    "CCFLedgerDamaged": condition("LedgersIntact", "false", 0),
    "CCFLedgerNotSynced": state("ccf_network_durability", MINUTE, reason="SyncFailing"),
    "CCFDiskSlow": state("ccf_network_durability", 15 * MINUTE, reason="SlowDisk"),
    "CCFSingleNode": state("ccf_network_durability", 15 * MINUTE, reason="SingleNode"),
    "CCFDrillLeftBehind": Cause(
        {"ccf_network_nodes_wanted{}": (None, 3)}, 24 * 60 * MINUTE, can_end=False, network=DRILL
    ),
    "CCFNetworkDown": Cause({"ccf_network_outage{}": (0, 1)}, 5 * MINUTE),
    "CCFNodeMissing": Cause({"ccf_network_nodes_missing{}": (0, 1)}, 15 * MINUTE),
    "CCFAdministratorAwaited": Cause({'ccf_network_required_action{actor="Person"}': (0, 1)}, 15 * MINUTE),
    "CCFFrequentElections": Cause(
        {
            "ccf_network_committed_view{}": (2, lambda seconds: 3 + seconds // SCRAPE),
            "ccf_network_nodes_planned{}": (3, 3),
        },
        3 * SCRAPE,
        can_end=False,
    ),
    "CCFFrequentReplacements": Cause({"ccf_network_failed_nodes_removed{}": (0, 3)}, 0, can_end=False),
    "CCFFrequentRecoveries": Cause({"ccf_network_recoveries{}": (0, 2)}, 0, can_end=False),
    "CCFMemoryFilling": Cause(
        {
            f"container_memory_rss{{{NODE}}}": (10, 90),
            f"container_memory_working_set_bytes{{{NODE}}}": (10, 90),
            f"container_spec_memory_limit_bytes{{{NODE}}}": (100, 100),
        },
        5 * MINUTE,
    ),
    "CCFBackupFailing": Cause(
        {
            'ccf_backup_schedule_failing{schedule="hourly"}': (0, 1),
            'ccf_backup_schedule_suspended{schedule="hourly"}': (0, 0),
        },
        15 * MINUTE,
        {"job": "operator", "schedule": "hourly"},
    ),
    "CCFBackupOverdue": state(
        "ccf_backup_schedule_deadline_timestamp_seconds", 15 * MINUTE, healthy=NEVER, faulty=1, schedule="hourly"
    ),
    "CCFArchiveLagging": state("ccf_archive_lag_seconds", MINUTE, faulty=200, archive="bank"),
    "CCFArchiveFailing": state("ccf_archive_failing", 15 * MINUTE, archive="bank"),
}
"""A cause for each alert. The tests fail for an alert that is missing here."""


@dataclass(frozen=True)
class Timeline:
    """When a cause ends, and when Prometheus scrapes each of the operator's pods."""

    pods: tuple[range, ...] = (range(NEVER),)
    ends: int = NEVER
    scrape: int = SCRAPE
    has_stale_markers: bool = True
    """Prometheus marks the series of a removed target as stale only after two more scrape intervals."""

    def inputs(self, cause: Cause, until: int) -> list[dict[str, str]]:
        series = {name: (value, value) for name, value in HEALTHY.items()} | dict(cause.series)
        rows = defaultdict(list)
        for time in range(0, until + 1, self.scrape):
            for name, (healthy, faulty) in series.items():
                value = faulty if START <= time < self.ends else healthy
                value = value(time - START) if callable(value) else value
                for labels, scraped in self.targets(name, cause.network):
                    rows[name.replace("{", f"{{{labels},")].append(self.sample(value, time, scraped))
        return [{"series": name, "values": " ".join(values)} for name, values in rows.items()]

    def targets(self, series: str, network: str) -> list[tuple[str, range]]:
        if not series.startswith("ccf_"):
            return [('namespace="prod"', range(NEVER))]
        # The order of the labels differs from BANK, so `check_alerts` adds no drill.
        labels = f'network="{network}",namespace="prod",job="operator"'
        return [(f'{labels},pod="pod-{n}",instance="10.0.0.{n}"', scraped) for n, scraped in enumerate(self.pods)]

    def sample(self, value: float | None, time: int, scraped: range) -> str:
        if time in scraped:
            return "stale" if value is None else str(value)
        return "stale" if self.has_stale_markers or time >= scraped.stop + self.scrape else "_"


def move(at: int, gap: int) -> tuple[range, ...]:
    """Return the pods of an operator that moves. With a negative gap, Prometheus has the series of both for a time."""
    return range(at), range(at + gap, NEVER)


@pytest.fixture
def check(prometheus_programs, tmp_path):
    """A function that checks one alert. Each case has a timeline, and whether the alert fires at some times."""

    def check(alert: str, cases: list[tuple[Timeline, Mapping[int, bool]]], cause: Cause | None = None) -> None:
        cause, rule = cause or CAUSES[alert], RULES[alert]
        labels = {"alertname": alert, "namespace": "prod", "network": cause.network, **cause.labels, **rule["labels"]}
        sample = {"labels": f'ALERTS{{alertstate="firing",{written(labels)}}}', "value": 1}
        tests = [
            {
                "name": str(timeline),
                "interval": f"{timeline.scrape}s",
                "input_series": timeline.inputs(cause, max(expected)),
                "promql_expr_test": [
                    {"expr": 'ALERTS{alertstate="firing"}', "eval_time": f"{time}s", "exp_samples": [sample] * fires}
                    for time, fires in expected.items()
                ],
            }
            for timeline, expected in cases
        ]
        rules = tmp_path / "rules.yaml"
        rules.write_text(yaml.safe_dump({"groups": [{"name": "one", "rules": [rule]}]}))
        check_alerts(prometheus_programs, tmp_path, tests, rules, every=f"{SCRAPE}s")

    return check


def during(start: int, seconds: int, fires: bool) -> dict[int, bool]:
    return dict.fromkeys(range(start, start + seconds + 1, SCRAPE), fires)


@pytest.mark.parametrize("alert", RULES)
def test_firing_alert_keeps_firing_with_the_same_labels_when_the_operator_moves(check, alert):
    due = START + CAUSES[alert].wait
    expected = {due - SCRAPE: False} | during(due, 3 * GAP, True)
    check(alert, [(Timeline(move(due + SCRAPE, gap)), expected) for gap in (GAP, 0, -MINUTE)])


@pytest.mark.parametrize("alert", [alert for alert in RULES if "for" in RULES[alert] or alert == "CCFNetworkDown"])
def test_pending_alert_fires_on_time_when_the_operator_moves(check, alert):
    due = START + CAUSES[alert].wait
    expected = {due - SCRAPE: False} | during(due, 2 * GAP, True)
    check(alert, [(Timeline(move(START + 2 * SCRAPE, gap)), expected) for gap in (GAP, 0, -MINUTE)])


@pytest.mark.parametrize("alert", RULES)
def test_alert_resolves_soon_after_its_cause_ends_or_its_network_is_deleted(check, alert):
    end = START + CAUSES[alert].wait + MINUTE
    timelines = [Timeline((range(end),))]
    if CAUSES[alert].can_end:
        timelines += [Timeline(ends=end), Timeline(move(end, MINUTE), ends=end)]
    check(alert, [(timeline, {end - SCRAPE: True} | during(end + SOON, GAP, False)) for timeline in timelines])


@pytest.mark.parametrize("alert", [alert for alert, cause in CAUSES.items() if cause.wait == MINUTE])
def test_urgent_alert_resolves_with_its_cause_and_does_not_return_when_the_operator_moves(check, alert):
    end = START + 3 * MINUTE
    check(alert, [(Timeline(move(end + SCRAPE, GAP), ends=end), {end - SCRAPE: True} | during(end, 2 * GAP, False))])


@pytest.mark.parametrize("alert", [alert for alert, cause in CAUSES.items() if cause.wait and cause.can_end])
def test_cause_that_lasts_20_seconds_fires_no_alert_even_if_the_operator_moves_during_it(check, alert):
    end = START + 20
    timelines = [Timeline(ends=end), Timeline((range(end),))]
    timelines += [Timeline(move(end, gap), end, scrape) for gap in (GAP, 0, -MINUTE) for scrape in (10, SCRAPE, MINUTE)]
    timelines.append(Timeline(move(end, GAP), end, has_stale_markers=False))
    check(alert, [(timeline, during(START, 3 * GAP, False)) for timeline in timelines])


@pytest.mark.parametrize(
    ("alert", "first", "second", "fires"),
    [
        ("CCFNetworkUnrecoverable", "ClaimsTerminating", "NamespaceTerminating", True),
        ("CCFNetworkUnrecoverable", "ClaimsTerminating", "VolumesMissing", False),
        ("CCFRecoveryAtRisk", "VolumesMissing", "LedgerUnchecked", True),
        ("CCFRecoveryAtRisk", "VolumesMissing", "ClaimsTerminating", False),
    ],
)
def test_alert_follows_a_reason_that_changes_just_before_the_operator_moves(check, alert, first, second, fires):
    change = CAUSES[alert].wait + MINUTE
    series = {
        f'ccf_network_unrecoverable{{reason="{first}"}}': (None, lambda seconds: 1 if seconds < change else None),
        f'ccf_network_unrecoverable{{reason="{second}"}}': (None, lambda seconds: None if seconds < change else 1),
    }
    expected = {START + change - SCRAPE: True} | during(START + change, 2 * GAP, fires)
    check(alert, [(Timeline(move(START + change + SCRAPE, GAP)), expected)], Cause(series, CAUSES[alert].wait))
