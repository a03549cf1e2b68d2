"""The operator's metrics and alerts, read by a real Prometheus."""

from __future__ import annotations

import json
import re
import socket
import subprocess
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from functools import partial
from pathlib import Path
from typing import Any

import httpx
import pytest
import yaml

from ccf_operator.controller import health
from ccf_operator.controller.metrics import Metrics
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.presentation.measurements import measure
from ccf_operator.kube.gateway import Gateway
from debian import unpacked
from integration.conftest import CHART
from integration.manifests import minimal
from integration.objects import provide, until
from integration.operator_process import operator
from pages import ROOT
from unit.simulation import scenarios

ALERTS = CHART / "alerts.yaml"
MINUTE = 60
LEADS = "ccf_operator_leader"
BANK = 'namespace="prod",network="bank"'
CAUSES = {
    "CCFQuorumSuspected": (f'ccf_network_quorum{{{BANK},verdict="Suspected"}}', "0x9 1x89 0x30"),
    "CCFNetworkBlocked": (f'ccf_network_phase{{{BANK},phase="Blocked"}}', "0x9 1x89 0x30"),
    "CCFNoLossTolerated": (f"ccf_network_tolerated_volume_losses{{{BANK}}}", "1x9 0x89 1x30"),
    "CCFCertificatesExpiring": (
        f'ccf_network_condition{{{BANK},condition="CertificatesExpiring",status="true"}}',
        "0x9 1x89 0x30",
    ),
    "CCFVolumeFilling": (f'ccf_network_condition{{{BANK},condition="VolumeFilling",status="true"}}', "0x9 1x89 0x30"),
    "CCFLedgerDamaged": (f'ccf_network_condition{{{BANK},condition="LedgersIntact",status="false"}}', "0x9 1x89 0x30"),
    "CCFReconcileErrors": ('ccf_operator_reconcile_total{result="error"}', "0x9 1+1x89 90x30"),
}
"""For the alerts that no recovery brings: a series, and its values by the minute; amiss from the 10th to the 100th."""


@pytest.fixture(scope="module")
def programs(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Where `prometheus` and `promtool` are."""
    return unpacked("prometheus", tmp_path_factory.mktemp("prometheus")) / "usr" / "bin"


def test_every_alert_has_a_section_that_says_what_to_do() -> None:
    rules = [rule for group in yaml.safe_load(ALERTS.read_text())["groups"] for rule in group["rules"]]
    sections = re.findall(r"^## (CCF\w+)$", (ROOT / "docs/how-to/monitor.md").read_text(), re.MULTILINE)
    assert sections == [rule["alert"] for rule in rules]


class Recording:
    """What is measured of a simulated network, minute by minute."""

    def __init__(self) -> None:
        self.history = scenarios.opened()
        self.minutes = 0
        self._series: dict[str, list[str]] = {}

    def go_on(self, minutes: int) -> int:
        """Let time pass, and record; the minute it is then."""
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
        """The recording as promtool reads it, with an operator that works all the time."""
        missing = {name: ["_"] * (self.minutes - len(values)) for name, values in self._series.items()}
        recorded = [{"series": name, "values": " ".join(it + missing[name])} for name, it in self._series.items()]
        return [*recorded, {"series": LEADS, "values": f"1x{self.minutes}"}]


def firing(minute: int, *alerts: str) -> dict[str, Any]:
    samples = [{"labels": f'{{alertname="{alert}"}}', "value": 1} for alert in alerts]
    expression = 'count by (alertname) (ALERTS{alertstate="firing"})'
    return {"expr": expression, "eval_time": f"{minute}m", "exp_samples": samples}


def test_alerts_fire_and_resolve_along_a_recovery(programs: Path, tmp_path: Path) -> None:
    recording = Recording()
    well = recording.go_on(30)
    scenarios.kill(recording.history)
    lost = recording.go_on(5)
    waiting = recording.go_on(90)
    recording.history.accept()
    recording.history.submit_shares()
    again = recording.go_on(30)
    assert recording.history.is_whole()

    cases = [
        {
            "interval": "1m",
            "input_series": recording.input_series(),
            "promql_expr_test": [
                firing(well),
                firing(lost, "CCFQuorumLost"),
                firing(waiting, "CCFQuorumLost", "CCFMembersAwaited"),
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
    ]
    test = {"rule_files": [str(ALERTS)], "evaluation_interval": "1m", "tests": cases}
    (tmp_path / "alerts.yaml").write_text(yaml.safe_dump(test))
    done = subprocess.run(
        [programs / "promtool", "test", "rules", tmp_path / "alerts.yaml"], capture_output=True, text=True
    )
    assert done.returncode == 0, done.stdout + done.stderr


def impatient_alerts() -> dict[str, Any]:
    """Our alerts, without the time that what they tell of must last."""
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
def prometheus(program: Path, directory: Path, targets: Path) -> Iterator[str]:
    """A Prometheus with our alerts that scrapes what the file `targets` names; its address."""
    address = f"127.0.0.1:{free_port()}"
    found = [{"files": [str(targets)], "refresh_interval": "1s"}]
    scrape = {"job_name": "operator", "honor_labels": True, "file_sd_configs": found}
    configuration = {
        "global": {"scrape_interval": "500ms", "scrape_timeout": "500ms", "evaluation_interval": "500ms"},
        "rule_files": [str(directory / "alerts.yaml")],
        "scrape_configs": [scrape],
    }
    (directory / "alerts.yaml").write_text(yaml.safe_dump(impatient_alerts()))
    (directory / "prometheus.yaml").write_text(yaml.safe_dump(configuration))
    arguments = [f"--config.file={directory}/prometheus.yaml", f"--storage.tsdb.path={directory}/data"]
    with (directory / "prometheus.log").open("wb") as log:
        process = subprocess.Popen(
            [program, *arguments, f"--web.listen-address={address}"], stdout=log, stderr=subprocess.STDOUT
        )
        try:
            yield f"http://{address}"
        finally:
            process.kill()
            process.wait()


def dashboard_queries() -> dict[str, list[str]]:
    """What each panel of the dashboard asks, as Grafana would where everything is chosen."""
    variables = {"$namespace": ".*", "$network": ".*", "$__rate_interval": "10s", "$__range": "1h"}

    def put_in(query: str) -> str:
        for name, value in variables.items():
            query = query.replace(name, value)
        assert "$" not in query
        return query

    panels = json.loads((CHART / "dashboard.json").read_text())["panels"]
    return {one["title"]: [put_in(it["expr"]) for it in one["targets"]] for one in panels if one["type"] != "row"}


async def answer(client: httpx.AsyncClient, path: str, **query: str) -> Any:
    """What a Prometheus says; None while it starts, and of what it does not understand."""
    try:
        found = await client.get(path, params=query)
    except httpx.TransportError:
        return None
    return found.json().get("data") if found.is_success else None


async def result(client: httpx.AsyncClient, query: str) -> Any:
    return ((await answer(client, "/api/v1/query", query=query)) or {}).get("result")


async def test_alerts_fire_and_resolve_in_a_prometheus_that_scrapes_a_recovery(programs: Path, tmp_path: Path) -> None:
    history, metrics, port, targets = scenarios.opened(), Metrics(), free_port(), tmp_path / "targets.json"
    targets.write_text(json.dumps([{"targets": [f"127.0.0.1:{port}"]}]))
    with prometheus(programs / "prometheus", tmp_path, targets) as address, metrics.leading():
        async with (
            health.serving(port, lambda: 1, metrics.networks_measured, lambda: (), metrics.registry),
            httpx.AsyncClient(base_url=address) as client,
        ):

            async def until_firing(*alerts: str) -> None:
                history.pass_time(MINUTE)
                history.settle()
                metrics.network_measured(
                    "1", "prod", "bank", measure(ReadOnlyContext(history.observe(), history.status))
                )

                async def these_fire() -> bool:
                    found = await result(client, 'ALERTS{alertstate="firing"}')
                    return found is not None and {one["metric"]["alertname"] for one in found} == set(alerts)

                await until(f"the alerts {alerts} alone", these_fire)

            scenarios.kill(history)
            await until_firing("CCFQuorumLost", "CCFMembersAwaited")
            history.accept()
            history.submit_shares()
            await until_firing()


async def test_a_prometheus_reads_what_the_operator_serves(
    programs: Path,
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
    with prometheus(programs / "prometheus", tmp_path, targets) as address:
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
                return all([await asked(query) for query in panels["Passes"]])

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
            assert shown >= {"Phase", "Quorum", "Nodes", "Leader", "Passes", "Requests to the API server"}
