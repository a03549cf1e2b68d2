"""Tests the operator's metrics and the alerts of both charts with a real Prometheus and a real Alertmanager."""

import json
import os
import re
import socket
import subprocess
from collections.abc import AsyncIterator, Callable, Iterator, Sequence
from contextlib import asynccontextmanager, contextmanager
from dataclasses import replace
from datetime import UTC, datetime, timedelta
from functools import partial
from pathlib import Path
from typing import Any

import httpx
import yaml
from aiohttp import web

from ccf_operator.api.condition_types import ConditionType
from ccf_operator.api.status import NetworkStatus
from ccf_operator.api.volume_status import LedgerCheck
from ccf_operator.controller import health
from ccf_operator.controller.metrics import Metrics
from ccf_operator.domain.archive.health import measure_archive
from ccf_operator.domain.backups.schedule_metrics import measure_schedule
from ccf_operator.domain.backups.schedules import decide_schedule
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.presentation.measurements import measure
from ccf_operator.kube.gateway import Gateway
from hack.condition_meanings import CONDITIONS
from integration.agent_chart import render
from integration.alert_rules import ALERTS, BANK, DRILL, check_alerts, firing
from integration.conftest import CHART
from integration.manifests import minimal
from integration.objects import provide, until
from integration.operator_process import operator
from model import governed
from model.steps import scenarios
from support.consortium.members import generate_member
from support.docs.pages import ROOT
from support.domain.backups.given_schedule import backup, failed, hour, view
from support.domain.given_archive import status_after

MINUTE = 60
LEADS = "ccf_operator_leader"
CAUSES = {
    "CCFQuorumSuspected": (f'ccf_network_quorum{{{BANK},verdict="Suspected"}}', "0x9 1x89 0x30"),
    "CCFNetworkBlocked": (f'ccf_network_phase{{{BANK},phase="Blocked"}}', "0x9 1x89 0x30"),
    "CCFNoLossTolerated": (f"ccf_network_tolerated_volume_losses{{{BANK}}}", "1x9 0x89 1x30"),
    "CCFCertificatesExpiring": (
        f'ccf_network_condition{{{BANK},condition="CertificatesExpiring",status="true"}}',
        "0x9 1x89 0x30",
    ),
    "CCFVolumeFilling": (f'ccf_network_condition{{{BANK},condition="VolumeFilling",status="true"}}', "0x9 1x89 0x30"),
    "CCFServiceUnavailable": (
        f'ccf_network_condition{{{BANK},condition="ServicesReady",status="false"}}',
        "0x9 1x89 0x30",
    ),
    "CCFOperatorMemberUnusable": (
        f'ccf_network_condition{{{BANK},condition="OperatorMemberUsable",status="false"}}',
        "0x9 1x89 0x30",
    ),
    "CCFPodsUnprotected": (
        f'ccf_network_condition{{{BANK},condition="EvictionProtected",status="false"}}',
        "0x9 1x89 0x30",
    ),
    "CCFJoinPortOpen": (f'ccf_network_join_protection{{{BANK},reason="PolicyNotEnforced"}}', "0x9 1x89 0x30"),
    "CCFPrivateDataExposed": (f'ccf_network_join_protection{{{BANK},reason="PrivateDataExposed"}}', "0x9 1x89 0x30"),
    "CCFLedgerDamaged": (f'ccf_network_condition{{{BANK},condition="LedgersIntact",status="false"}}', "0x9 1x89 0x30"),
    "CCFLedgerNotSynced": (f'ccf_network_durability{{{BANK},reason="SyncFailing"}}', "0x9 1x89 0x30"),
    "CCFDiskSlow": (f'ccf_network_durability{{{BANK},reason="SlowDisk"}}', "0x9 1x89 0x30"),
    "CCFSingleNode": (f'ccf_network_durability{{{BANK},reason="SingleNode"}}', "0x9 1x89 0x30"),
    "CCFReconcileErrors": ('ccf_operator_reconcile_total{result="error"}', "0x9 1+1x89 90x30"),
}
"""A series and its value in each minute, for alerts that no recovery triggers. Faults last from minute 10 to 100."""
METRICS_OF_KUBERNETES = {
    "container_memory_rss",
    "container_spec_memory_limit_bytes",
    "kube_pod_container_resource_limits",
}
PANELS_OF_A_RECOVERY = {"Step", "Time waiting for members", "Candidates"}
PANELS_OF_THE_OPERATOR = {
    "Leader",
    "Reconciles",
    "Reconcile and queue latency (p99)",
    "Requests to the API server",
    "Node polls",
}


def measure_backups(metrics):
    """Give the network an archive, a verified backup, and a schedule that is not overdue by the real clock."""
    now = datetime.now(UTC)
    seen = view(one := backup((now - hour(0)) // timedelta(hours=1)), now=now, schedule="@every 24h")
    values = measure_schedule(seen.spec, decide_schedule(seen).status, now)
    metrics.schedules.store("prod", "hourly", "2", "bank", values)
    metrics.backup_verified("prod", one)
    metrics.archives.store("prod", "bank", "3", "bank", measure_archive(status_after()))


def measure_unrecoverable(history, reason):
    """Return the samples of a network as if its Recoverable condition were False for this reason."""
    status = history.status.model_copy(deep=True)
    [condition] = [condition for condition in status.conditions if condition.type == ConditionType.RECOVERABLE]
    condition.status = "False"
    condition.reason = reason
    return list(measure(ReadOnlyContext(history.observe(), status)))


def measure_renewed(history):
    """Return the samples of a network as if a renewal had replaced the certificate that it has published."""
    observation, status = history.observe(), history.status.model_copy(deep=True)
    status.service.certificate = generate_member("service").certificate_pem
    identity = replace(observation.identity, expiry_times=(history.now + timedelta(hours=1),))
    return list(measure(ReadOnlyContext(replace(observation, identity=identity), status)))


def test_alerts_name_only_metrics_labels_and_values_that_the_operator_exports() -> None:
    history, metrics = scenarios.opened(), Metrics()
    history.status = with_disk_usage_and_expiry(history.status, history.now)
    history.settle()
    member = history.status.conditions[0].model_copy(update={"type": ConditionType.OPERATOR_MEMBER_USABLE})
    history.status.conditions.append(member)  # This network has no operator member.
    metrics.network_measured("1", "prod", "bank", measure_unrecoverable(history, "MembersCannotOpen"))
    with_member = governed.opened()
    metrics.network_measured(
        "4", "prod", "mint", list(measure(ReadOnlyContext(with_member.observe(), with_member.status)))
    )
    metrics.network_measured("5", "prod", "fund", measure_renewed(history))
    measure_backups(metrics)
    exported = [sample for family in metrics.registry.collect() for sample in family.samples]
    for rule in (rule for group in yaml.safe_load(ALERTS.read_text())["groups"] for rule in group["rules"]):
        equalities = re.sub(r'\w+(?:!=|!~|=~)".*?"', "", rule["expr"])
        selectors = re.findall(r"(\w*_\w+)\b(?![(=])(?:\{(.*?)\})?", equalities)
        assert selectors, rule["alert"]
        known = {"namespace", "pod"}  # Prometheus adds these labels of the scrape target
        for metric, matchers in selectors:
            if metric in METRICS_OF_KUBERNETES:
                continue
            wanted = {(name, json.loads(value)) for name, value in re.findall(r"([^=, ]+)=([^,]+)", matchers)}
            found = [one for one in exported if one.name == metric and wanted <= one.labels.items()]
            assert found, f"{rule['alert']}: there is no {metric}{{{matchers}}}"
            known |= found[0].labels.keys()
        grouped = re.findall(r"\w+", " ".join(re.findall(r"\b(?:by|on) \((.*?)\)", rule["expr"])))
        assert {*grouped, *re.findall(r"\$labels\.(\w+)", rule["annotations"]["summary"])} <= known, rule["alert"]


class Recording:
    """Records the metrics of a simulated network for each minute."""

    def __init__(self) -> None:
        self.history = scenarios.opened()
        self.minutes = 0
        self._series: dict[str, list[str]] = {}

    def advance(self, minutes: int) -> int:
        """Advance the time and record each minute. Return the last recorded minute."""
        for _ in range(minutes):
            self.history.pass_time(MINUTE)
            self.history.settle()
            for one in measure(ReadOnlyContext(self.history.observe(), self.history.status)):
                labels = {"namespace": "prod", "network": "bank", **one.labels}
                name = f"{one.metric}{{{','.join(f'{key}={json.dumps(value)}' for key, value in labels.items())}}}"
                values = self._series.setdefault(name, [])
                values += ["_"] * (self.minutes - len(values)) + [str(float(one.value))]
            self.minutes += 1
        return self.minutes - 1

    def input_series(self) -> list[dict[str, str]]:
        """Return the recording in promtool's format, with an operator that is always the leader."""
        missing = {name: ["_"] * (self.minutes - len(values)) for name, values in self._series.items()}
        recorded = [{"series": name, "values": " ".join(it + missing[name])} for name, it in self._series.items()]
        return [*recorded, {"series": LEADS, "values": f"1x{self.minutes}"}]


def test_alerts_fire_and_resolve_during_a_recovery_and_other_faults(prometheus_programs: Path, tmp_path: Path) -> None:
    recording = Recording()
    healthy = recording.advance(30)
    scenarios.kill(recording.history)
    lost = recording.advance(5)
    waiting = recording.advance(90)
    recording.history.accept()
    recording.history.submit_shares()
    again = recording.advance(30)
    assert recording.history.is_healthy()

    cases = [
        {
            "interval": "1m",
            "input_series": recording.input_series(),
            "promql_expr_test": [
                firing(healthy),
                firing(lost, "CCFQuorumLost"),
                firing(waiting, "CCFQuorumLost", "CCFNetworkDown", "CCFMembersAwaited"),
                firing(again),
            ],
        },
        *(
            {"interval": "1m", "input_series": none_leads, "promql_expr_test": [firing(10, "CCFOperatorAbsent")]}
            for none_leads in (
                [],
                [{"series": LEADS, "values": "0x10"}],
                [
                    {"series": f'{LEADS}{{shard="0"}}', "values": "1x10"},
                    {"series": f'{LEADS}{{shard="1"}}', "values": "0x10"},
                    {"series": "ccf_operator_shards", "values": "2x10"},
                ],
            )
        ),
        *(
            {
                "interval": "1m",
                "input_series": [
                    {"series": LEADS, "values": "1x130"},
                    {"series": f"ccf_network_nodes_wanted{{{BANK}}}", "values": "3x130"},
                    {"series": series, "values": values},
                ],
                "promql_expr_test": [firing(9), firing(90, alert), firing(120)],
            }
            for alert, (series, values) in CAUSES.items()
        ),
        *(
            {
                "interval": "1m",
                "input_series": [
                    {"series": LEADS, "values": "1x130"},
                    {"series": f'ccf_network_survives_loss{{{BANK},domain="zone"}}', "values": "1x9 0x89 1x30"},
                    {"series": f'ccf_network_survival_expected{{{BANK},domain="zone"}}', "values": f"{expected}x130"},
                    {"series": f'ccf_network_survives_loss{{{BANK},domain="host"}}', "values": "1x130"},
                    {"series": f'ccf_network_survival_expected{{{BANK},domain="host"}}', "values": "1x130"},
                ],
                "promql_expr_test": [firing(30), firing(90, *alerts), firing(120)],
            }
            for expected, alerts in ((1, ["CCFPlacementAtRisk"]), (0, []))
        ),
    ]
    check_alerts(prometheus_programs, tmp_path, cases)


def network_case(series, *expected, network="bank", minutes=70):
    """Return a promtool test in which each of a network's series has a constant value."""
    labels = BANK.replace("bank", network)
    inputs = [
        {"series": name.replace("{", f"{{{labels},"), "values": f"{value}x{minutes}"} for name, value in series.items()
    ]
    inputs.append({"series": LEADS, "values": f"1x{minutes}"})
    return {"interval": "1m", "input_series": inputs, "promql_expr_test": list(expected)}


def test_each_cause_of_an_unrecoverable_network_has_one_alert_and_a_runbook(prometheus_programs, tmp_path):
    [meaning] = [meaning for meaning in CONDITIONS if meaning.type is ConditionType.RECOVERABLE]
    while_true = {"VolumesPresent", "VolumesDieWithClaims", "ArchiveUnreachable", "SubjectChanges"}
    reasons = set(re.findall(r"`(\w+)`", meaning.reasons)) - while_true
    rows = re.findall(r"(?m)^\| (.+) \| `(CCF\w+)`", (ROOT / "docs/operate/monitor.md").read_text())
    alerts = {reason: alert for names, alert in rows for reason in re.findall(r"\w+", names)}
    assert alerts.keys() == reasons
    runbook = (ROOT / "docs/runbooks/volumes-at-risk.md").read_text()
    assert [reason for reason in reasons if f"`{reason}`" not in runbook] == []

    implied = {
        "LedgersDamaged": {'ccf_network_condition{condition="LedgersIntact",status="false"}': 1},
        "NotOpenYet": {'ccf_network_required_action{actor="Members"}': 1},
    }
    blocked = {'ccf_network_phase{phase="Blocked"}': 1}
    history = scenarios.opened()
    cases = []
    for reason, alert in (alerts | {"UndocumentedReason": "CCFNetworkUnrecoverable"}).items():
        [sample] = [sample for sample in measure_unrecoverable(history, reason) if sample.labels == {"reason": reason}]
        cause = {f'{sample.metric}{{reason="{reason}"}}': sample.value}
        cases.append(network_case(cause | implied.get(reason, {}), firing(70, alert)))
        cases.append(network_case(cause | blocked, firing(70, "CCFNetworkBlocked")))
        if alert == "CCFRecoveryAtRisk":
            for nodes, expected in ((3, "CCFNoLossTolerated"), (1, alert)):
                no_margin = {"ccf_network_tolerated_volume_losses{}": 0, "ccf_network_nodes_wanted{}": nodes}
                cases.append(network_case(cause | no_margin, firing(10), firing(70, expected)))
    check_alerts(prometheus_programs, tmp_path, cases, every="10m")


def test_only_a_drill_network_is_reported_after_a_day_even_if_the_operator_restarted(prometheus_programs, tmp_path):
    series = {"ccf_network_nodes_wanted{}": 3, 'ccf_network_quorum{verdict="Lost"}': 1}
    drill = network_case(
        series, firing(1439), firing(1445, "CCFDrillLeftBehind"), firing(1460), network=DRILL, minutes=1460
    )
    drill["input_series"][0]["values"] = "3x700 stale _x20 3x728 stale"
    similar = network_case(series, firing(1445, "CCFQuorumLost"), network=f"{DRILL}0", minutes=1445)
    check_alerts(prometheus_programs, tmp_path, [drill, similar], every="5m")


def schedule_case(backups, expected, **spec):
    """Return a promtool test of a schedule that is created at 11:30. `expected` has the alerts at each later hour."""
    start, minutes = hour(11.5), round((max(expected) - 11.5) * 60)
    series, status = {}, None
    for minute in range(0, minutes + 1, 5):
        now = start + timedelta(minutes=minute)
        seen = view(*(one for one in backups if one.scheduled_at <= now), now=now, status=status, **spec)
        status = decide_schedule(seen).status
        for metric, value in measure_schedule(seen.spec, status, start).items():
            shift = start.timestamp() if metric.endswith("_seconds") and value else 0  # promtool's time starts at 0.
            series.setdefault(metric, ["_"] * (minutes // 5 + 1))[minute // 5] = str(value - shift)
    inputs = [{"series": f'{name}{{{BANK},schedule="hourly"}}', "values": " ".join(it)} for name, it in series.items()]
    return {
        "interval": "5m",
        "input_series": [*inputs, {"series": LEADS, "values": f"1x{minutes // 5}"}],
        "promql_expr_test": [firing(round((at - 11.5) * 60), *alerts) for at, alerts in expected.items()],
    }


def test_alerts_fire_for_failing_and_overdue_backups(prometheus_programs, tmp_path):
    failing, overdue = "CCFBackupFailing", "CCFBackupOverdue"
    unverified = [backup(at, verdict="NotRead", verify="None") for at in (12, 13, 14)]
    cases = [
        schedule_case(
            [failed(12), failed(13), backup(14)], {12.1: [], 12.4: [failing], 13: [failing, overdue], 14.1: []}
        ),
        schedule_case(unverified, {14.9: [], 15.6: [], 16: [overdue]}, verify="None"),
        schedule_case([backup(12)], {47: [], 49: [overdue]}, schedule="0 12 * * *"),
        schedule_case([failed(12)], {13: [], 16: []}, suspend=True),
        schedule_case([], {12: [failing], 16: [failing]}, schedule="0 25 * * *"),
        schedule_case([], {12: [failing]}, network_exists=False),
    ]
    check_alerts(prometheus_programs, tmp_path, cases, every="5m")


def test_alerts_fire_and_resolve_for_a_lagging_and_failing_archive(prometheus_programs, tmp_path):
    lagging, failing = "CCFArchiveLagging", "CCFArchiveFailing"
    series = {"ccf_archive_lag_seconds": "0+60x20 2x5", "ccf_archive_failing": "1x20 0x5"}
    inputs = [{"series": f'{name}{{{BANK},archive="bank"}}', "values": values} for name, values in series.items()]
    case = {
        "interval": "1m",
        "input_series": [*inputs, {"series": LEADS, "values": "1x26"}],
        "promql_expr_test": [firing(2), firing(5, lagging), firing(16, lagging, failing), firing(22)],
    }
    check_alerts(prometheus_programs, tmp_path, [case])


def agent_case(labels, changes, *expected):
    """Return a promtool test of a healthy agent in which `changes` replaces some series."""
    series = {
        "up{%s}": "1x60",
        'ccf_member_agent_check_failed{check="NoRollback",%s}': "0x60",
        "ccf_member_agent_needs_member{%s}": "0x60",
        "ccf_member_agent_last_witness_timestamp_seconds{%s}": "0+60x60",
    } | changes
    inputs = [{"series": name % labels, "values": values} for name, values in series.items()]
    return {"interval": "1m", "input_series": inputs, "promql_expr_test": list(expected)}


def test_member_agent_alerts_fire_and_resolve_only_for_their_own_release(prometheus_programs, helm, tmp_path):
    objects = render(helm, {"metrics.prometheusRule.enabled": True})
    rules = tmp_path / "rules.yaml"
    rules.write_text(yaml.safe_dump(objects["PrometheusRule"]["spec"]))
    job = objects["Service"]["metadata"]["name"]  # The Prometheus Operator names the job after the Service.
    own = f'job="{job}",namespace="members"'
    causes = [
        ("CCFAgentCheckFailed", 'ccf_member_agent_check_failed{check="NoRollback",%s}', "0x9 1x29 0x20"),
        ("CCFAgentNeedsMember", "ccf_member_agent_needs_member{%s}", "0x9 1x29 0x20"),
        ("CCFAgentWitnessStale", "ccf_member_agent_last_witness_timestamp_seconds{%s}", "0+60x9 540x29 2400+60x20"),
        ("CCFAgentDown", "up{%s}", "1x9 0x29 1x20"),
        ("CCFAgentDown", "up{%s}", "1x9 stale _x29 1x20"),
    ]
    cases = [
        agent_case(own, {series: values}, firing(9), firing(35, alert), firing(50)) for alert, series, values in causes
    ]
    named = {"expr": "count by (check) (ALERTS)", "eval_time": "35m"}
    cases[0]["promql_expr_test"].append(named | {"exp_samples": [{"labels": '{check="NoRollback"}', "value": 1}]})
    # Another release's agent neither fires these alerts nor hides that this agent is missing.
    failing = {series: values for _, series, values in causes[:3]}
    for other in (f'job="{job}",namespace="other"', 'job="other",namespace="members"'):
        cases.append(agent_case(other, failing, firing(35, "CCFAgentDown")))
    check_alerts(prometheus_programs, tmp_path, cases, rules)


def consortium_case(agents, *alerts):
    """Return a promtool test with a threshold of 2. Each agent is a member's name, which may be followed by a fault."""
    series = {}
    for index, agent in enumerate(agents):
        member, _, fault = agent.partition(" ")
        labels = f'instance="{index}",consortium="{"shop" if fault == "elsewhere" else "bank"}"'
        shares = {"unready": "0x30", "down": "1x5 stale", "repaired": "0x25 1x5"}.get(fault, "1x30")
        series[f'ccf_member_agent_ready_shares{{{labels},member_id="{member}"}}'] = shares
        series[f"ccf_member_agent_recovery_threshold{{{labels}}}"] = "2x30"
        witnessed = "0x30" if fault == "stale" else "0+60x30"
        series[f"ccf_member_agent_last_witness_timestamp_seconds{{{labels}}}"] = witnessed
    inputs = [{"series": name, "values": values} for name, values in series.items()]
    return {"interval": "1m", "input_series": inputs, "promql_expr_test": [firing(10), firing(30, *alerts)]}


def test_optional_alert_counts_each_ready_member_once_against_the_threshold(prometheus_programs, helm, tmp_path):
    values = {"metrics.prometheusRule.enabled": True, "metrics.prometheusRule.consortiumSelector": 'consortium="bank"'}
    _, group = render(helm, values)["PrometheusRule"]["spec"]["groups"]
    rules = tmp_path / "rules.yaml"
    rules.write_text(yaml.safe_dump({"groups": [group]}))
    too_few = "CCFTooFewAgentsReady"
    cases = [
        consortium_case(["alice", "bob", "carol down"]),
        consortium_case(["alice", "alice unready", "bob repaired"]),
        consortium_case([], too_few),
        consortium_case(["alice", "alice"], too_few),
        *(consortium_case(["alice", f"bob {fault}"], too_few) for fault in ("unready", "down", "stale", "elsewhere")),
    ]
    check_alerts(prometheus_programs, tmp_path, cases, rules)


def alerts_without_delay() -> dict[str, Any]:
    """Return the chart's alert rules without their `for` durations."""
    rules: dict[str, Any] = yaml.safe_load(ALERTS.read_text())
    for group in rules["groups"]:
        for rule in group["rules"]:
            rule.pop("for", None)
    return rules


def free_port() -> int:
    with socket.socket() as free:
        free.bind(("127.0.0.1", 0))
        return int(free.getsockname()[1])


@contextmanager
def process(command: Sequence[str | Path], log: Path) -> Iterator[None]:
    with log.open("wb") as output, subprocess.Popen(command, stdout=output, stderr=subprocess.STDOUT) as started:
        try:
            yield
        finally:
            started.kill()


@asynccontextmanager
async def webhook(notified: dict[str, str]) -> AsyncIterator[str]:
    """Run a receiver that records the last status of each alert, `firing` or `resolved`. Yield its URL."""

    async def receive(request: web.Request) -> web.Response:
        notified.update({one["labels"]["alertname"]: one["status"] for one in (await request.json())["alerts"]})
        return web.Response()

    application, port = web.Application(), free_port()
    application.router.add_post("/", receive)
    runner = web.AppRunner(application, access_log=None)
    await runner.setup()
    try:
        await web.TCPSite(runner, "127.0.0.1", port).start()
        yield f"http://127.0.0.1:{port}/"
    finally:
        await runner.cleanup()


@contextmanager
def alertmanager(program: Path, directory: Path, receiver: str) -> Iterator[str]:
    """Run an Alertmanager that immediately sends each alert to the webhook `receiver`. Yield its host and port."""
    address = f"127.0.0.1:{free_port()}"
    configuration = {
        "route": {"receiver": "test", "group_by": ["alertname"], "group_wait": "0s", "group_interval": "200ms"},
        "receivers": [{"name": "test", "webhook_configs": [{"url": receiver, "send_resolved": True}]}],
    }
    (directory / "alertmanager.yaml").write_text(yaml.safe_dump(configuration))
    arguments = [f"--config.file={directory}/alertmanager.yaml", f"--storage.path={directory}/notifications"]
    arguments += [f"--web.listen-address={address}", "--cluster.listen-address="]
    # Debian's build reads templates only from /usr/share, so mount the unpacked ones there for this process.
    unshare = ["unshare", "--mount", *(["--map-root-user"] if os.geteuid() else [])]
    with_templates = ["sh", "-c", 'mount --bind "$0" /usr/share && exec "$@"', str(program.parents[1] / "share")]
    with process([*unshare, *with_templates, program, *arguments], directory / "alertmanager.log"):
        yield address


@contextmanager
def prometheus(program: Path, directory: Path, targets: Path, *alertmanagers: str) -> Iterator[str]:
    """Run a Prometheus with the chart's alerts that scrapes the targets in the file `targets`. Yield its URL."""
    address = f"127.0.0.1:{free_port()}"
    found = [{"files": [str(targets)], "refresh_interval": "1s"}]
    scrape = {"job_name": "operator", "honor_labels": True, "file_sd_configs": found}
    configuration = {
        "global": {"scrape_interval": "500ms", "scrape_timeout": "500ms", "evaluation_interval": "500ms"},
        "rule_files": [str(directory / "alerts.yaml")],
        "scrape_configs": [scrape],
        "alerting": {"alertmanagers": [{"static_configs": [{"targets": list(alertmanagers)}]}]},
    }
    (directory / "alerts.yaml").write_text(yaml.safe_dump(alerts_without_delay()))
    (directory / "prometheus.yaml").write_text(yaml.safe_dump(configuration))
    arguments = [f"--config.file={directory}/prometheus.yaml", f"--storage.tsdb.path={directory}/data"]
    # Alerts that are sent before Alertmanager listens are lost. By default, they are resent only after a minute.
    arguments += [f"--web.listen-address={address}", "--rules.alert.resend-delay=2s"]
    with process([program, *arguments], directory / "prometheus.log"):
        yield f"http://{address}"


def dashboard_queries() -> dict[str, list[str]]:
    """Return each dashboard panel's queries, as Grafana sends them if all namespaces and networks are selected."""
    variables = {"$namespace": ".*", "$network": ".*", "$__rate_interval": "10s", "$__range": "1h"}

    def put_in(query: str) -> str:
        for name, value in variables.items():
            query = query.replace(name, value)
        assert "$" not in query
        return query

    panels = json.loads((CHART / "dashboard.json").read_text())["panels"]
    return {one["title"]: [put_in(it["expr"]) for it in one["targets"]] for one in panels if one["type"] != "row"}


async def answer(client: httpx.AsyncClient, path: str, **query: str) -> Any:
    """Return the data of a Prometheus response, or None if it is still starting or rejects the query."""
    try:
        found = await client.get(path, params=query)
    except httpx.TransportError:
        return None
    return found.json().get("data") if found.is_success else None


async def result(client: httpx.AsyncClient, query: str) -> Any:
    return ((await answer(client, "/api/v1/query", query=query)) or {}).get("result")


def with_disk_usage_and_expiry(status: NetworkStatus, now: datetime) -> NetworkStatus:
    """Return the status with the fields that the network model lacks: disk usage and certificate expiry."""
    fuller = status.model_copy(deep=True)
    for volume in fuller.volumes:
        volume.check = LedgerCheck(at=now, generation=0, free_bytes=60, size_bytes=80)
    for record in fuller.nodes:
        record.certificate_expires_at = now + timedelta(days=365)
    return fuller


async def panels_with_numbers(client: httpx.AsyncClient) -> set[str]:
    """Return the titles of the panels in which every query returns a number."""

    async def gives_one(query: str) -> bool:
        return any(one["value"][1] != "NaN" for one in await result(client, query) or [])

    return {title for title, queries in dashboard_queries().items() if all([await gives_one(it) for it in queries])}


async def test_scraped_recovery_triggers_notifications_and_fills_the_dashboard(
    prometheus_programs: Path, tmp_path: Path
) -> None:
    history, metrics, port, targets = scenarios.opened(), Metrics(), free_port(), tmp_path / "targets.json"
    targets.write_text(json.dumps([{"targets": [f"127.0.0.1:{port}"]}]))
    notified: dict[str, str] = {}
    measure_backups(metrics)
    async with (
        webhook(notified) as receiver,
        health.serving(port, lambda: 1, metrics.networks_measured, lambda: (), metrics.exposition),
    ):
        with (
            metrics.leading(),
            alertmanager(prometheus_programs / "prometheus-alertmanager", tmp_path, receiver) as sending,
            prometheus(prometheus_programs / "prometheus", tmp_path, targets, sending) as address,
        ):
            async with httpx.AsyncClient(base_url=address) as client:

                async def until_alerted(*alerts: str, panels: set[str]) -> None:
                    history.pass_time(MINUTE)
                    history.settle()
                    samples = measure(
                        ReadOnlyContext(history.observe(), with_disk_usage_and_expiry(history.status, history.now))
                    )
                    metrics.network_measured("1", "prod", "bank", samples)

                    async def these_fire() -> bool:
                        found = await result(client, 'ALERTS{alertstate="firing"}')
                        return found is not None and {one["metric"]["alertname"] for one in found} == set(alerts)

                    async def these_are_notified() -> bool:
                        return {alert for alert, status in notified.items() if status == "firing"} == set(alerts)

                    async def these_are_shown() -> bool:
                        return panels <= await panels_with_numbers(client)

                    await until(f"the alerts {alerts} alone", these_fire)
                    await until(f"notifications of {alerts} alone", these_are_notified)
                    await until(f"numbers in {panels}", these_are_shown)

                scenarios.kill(history)
                await until_alerted("CCFQuorumLost", "CCFMembersAwaited", panels=PANELS_OF_A_RECOVERY)
                history.accept()
                history.submit_shares()
                history.settle()
                metrics.recovery_ended(history.status.history[-1])
                await until_alerted(panels=dashboard_queries().keys() - PANELS_OF_A_RECOVERY - PANELS_OF_THE_OPERATOR)


async def test_prometheus_scrapes_the_operator_and_evaluates_the_alerts_and_dashboard_queries(
    prometheus_programs: Path,
    operator_kubeconfig: Path,
    gateway: Gateway,
    namespace: str,
    create_network: Callable[[dict[str, Any]], dict[str, Any]],
    tmp_path: Path,
) -> None:
    await provide(gateway, namespace)
    create_network(minimal())
    targets = tmp_path / "targets.json"
    targets.write_text("[]")
    with prometheus(prometheus_programs / "prometheus", tmp_path, targets) as address:
        async with httpx.AsyncClient(base_url=address) as client:
            asked = partial(result, client)

            async def absent_fires() -> Any:
                return await asked('ALERTS{alertname="CCFOperatorAbsent", alertstate="firing"}')

            async def absent_is_over() -> Any:
                return await asked("ccf_operator_leader == 1") and await absent_fires() == []

            async def creating() -> Any:
                return await asked(
                    f'ccf_network_phase{{namespace="{namespace}", network="bank", phase="Creating"}} == 1'
                )

            async def evaluated() -> Any:
                groups = ((await answer(client, "/api/v1/rules")) or {}).get("groups", [])
                rules = [rule for group in groups for rule in group["rules"]]
                return rules if rules and all(rule["health"] != "unknown" for rule in rules) else None

            async def passes_have_a_rate() -> Any:
                return all([await asked(query) for query in panels["Reconciles"]])

            panels = dashboard_queries()
            await until("the alert that there is no operator", absent_fires)
            with operator(operator_kubeconfig, namespace, tmp_path / "operator.log") as running:
                targets.write_text(json.dumps([{"targets": [f"127.0.0.1:{running.health_port}"]}]))
                await until("the end of that alert", absent_is_over)
                await until("the network's phase", creating)
                assert {rule["health"] for rule in await until("the alerts", evaluated)} == {"ok"}
                await until("a rate of passes", passes_have_a_rate)
                answers = {title: [await asked(query) for query in queries] for title, queries in panels.items()}
            assert None not in [found for several in answers.values() for found in several], "a query is not PromQL"
            shown = {title for title, found in answers.items() if all(found)}
            assert shown >= {"Phase", "Quorum", "Nodes", *PANELS_OF_THE_OPERATOR}
