"""This script generates the Grafana dashboard for the networks and the operator.

Run: python -m hack.dashboard charts/ccf-operator/dashboard.json
"""

import sys
from collections.abc import Iterable, Mapping
from enum import StrEnum
from pathlib import Path

from grafana_foundation_sdk.builders import common, dashboard, prometheus, stat, statetimeline, timeseries
from grafana_foundation_sdk.cog.encoder import JSONEncoder
from grafana_foundation_sdk.models.common import BigValueGraphMode, BigValueTextMode, VisibilityMode
from grafana_foundation_sdk.models.dashboard import (
    DataSourceRef,
    Threshold,
    ThresholdsMode,
    ValueMap,
    ValueMappingResult,
    VariableRefresh,
)

from ccf_operator.api.attempt_status import AttemptPhase
from ccf_operator.api.service_status import Verdict
from ccf_operator.api.status import Phase

SOURCE = DataSourceRef(type_val="prometheus", uid="${datasource}")
SELECTOR = 'namespace=~"$namespace", network=~"$network"'
NETWORK = "{{namespace}}/{{network}}"
GREEN, BLUE, ORANGE, PURPLE, RED, GREY = "green", "blue", "orange", "purple", "red", "#808080"

PHASES: Mapping[StrEnum, str] = {
    Phase.CREATING: BLUE,
    Phase.AWAITING_OPEN: PURPLE,
    Phase.RUNNING: GREEN,
    Phase.DEGRADED: ORANGE,
    Phase.RECOVERING: BLUE,
    Phase.AWAITING_MEMBERS: PURPLE,
    Phase.BLOCKED: RED,
    Phase.DELETING: GREY,
}
VERDICTS: Mapping[StrEnum, str] = {
    Verdict.HEALTHY: GREEN,
    Verdict.DEGRADED: BLUE,
    Verdict.SUSPECTED: ORANGE,
    Verdict.LOST: RED,
    Verdict.UNKNOWN: GREY,
}
STEPS: Mapping[StrEnum, str] = {
    AttemptPhase.FENCING: BLUE,
    AttemptPhase.RECOVERING: BLUE,
    AttemptPhase.AWAITING_APPROVAL: RED,
    AttemptPhase.JOINING: BLUE,
    AttemptPhase.AWAITING_MEMBERS: PURPLE,
}


def page() -> str:
    """Return the dashboard as JSON that Grafana can import."""
    board = (
        dashboard.Dashboard("CCF networks")
        .uid("ccf-networks")
        .tags(["ccf"])
        .time("now-6h", "now")
        .refresh("30s")
        .with_variable(dashboard.DatasourceVariable("datasource").label("Prometheus").type("prometheus"))
        .with_variable(_choice("namespace", "label_values(ccf_network_phase, namespace)"))
        .with_variable(_choice("network", 'label_values(ccf_network_phase{namespace=~"$namespace"}, network)'))
    )
    rows = {"Networks": _networks(), "Recoveries": _recoveries(), "Backups": _backups(), "Operator": _operator()}
    for title, panels in rows.items():
        board.with_row(dashboard.Row(title))
        for panel in panels:
            board.with_panel(panel)
    return JSONEncoder(sort_keys=True, indent=2).encode(board.build()) + "\n"


def _networks() -> Iterable[stat.Panel | timeseries.Panel | statetimeline.Panel]:
    yield _states("Phase", "ccf_network_phase", "phase", PHASES)
    yield _states("Quorum", "ccf_network_quorum", "verdict", VERDICTS)
    losses = stat.Panel().description(
        "How many more volumes can be lost before a recovery requires approval of possible data loss."
    )
    losses.text_mode(BigValueTextMode.VALUE_AND_NAME).graph_mode(BigValueGraphMode.NONE)
    losses.thresholds(_thresholds((None, RED), (1, GREEN)))
    losses.no_value("–")
    query = f"ccf_network_tolerated_volume_losses{{{SELECTOR}}}"
    yield _panel(losses, "Tolerated volume losses", {query: NETWORK})
    survives = stat.Panel().description("Whether a quorum remains if any one Kubernetes node (host) or zone is lost.")
    survives.text_mode(BigValueTextMode.VALUE_AND_NAME).graph_mode(BigValueGraphMode.NONE).no_value("–")
    answers = {"0": ValueMappingResult(text="No", color=ORANGE), "1": ValueMappingResult(text="Yes", color=GREEN)}
    survives.mappings([ValueMap(options=answers)])
    query = f"ccf_network_survives_loss{{{SELECTOR}}}"
    yield _panel(survives, "Survives the loss of a host or zone", {query: f"{NETWORK} {{{{domain}}}}"})
    yield _panel(
        timeseries.Panel().min(0).decimals(0),
        "Nodes",
        {
            f"ccf_network_nodes_serving{{{SELECTOR}}}": f"{NETWORK} serving",
            f"ccf_network_nodes_wanted{{{SELECTOR}}}": f"{NETWORK} wanted",
        },
    )
    outage = f"max by (namespace, network) (ccf_network_outage{{{SELECTOR}}})"
    yield _panel(timeseries.Panel().min(0).max(1).decimals(0), "Outage", {outage: NETWORK})
    failed = f"max by (namespace, network) (ccf_network_failed_nodes_removed{{{SELECTOR}}})"
    yield _panel(timeseries.Panel().min(0).decimals(0), "Failed nodes removed", {failed: NETWORK})
    committed = f"clamp_min(deriv(ccf_network_committed_seqno{{{SELECTOR}}}[10m]), 0)"
    yield _panel(timeseries.Panel().unit("ops").min(0), "Transactions committed", {committed: NETWORK})
    lag = f"ccf_network_commit_lag{{{SELECTOR}}}"
    yield _panel(timeseries.Panel().min(0), "Commit lag of the slowest node (transactions)", {lag: NETWORK})
    free = f"ccf_volume_available_bytes{{{SELECTOR}}} / ccf_volume_capacity_bytes{{{SELECTOR}}}"
    yield _panel(
        timeseries.Panel().unit("percentunit").min(0).max(1),
        "Free disk space",
        {free: "{{namespace}}/{{persistentvolumeclaim}}"},
    )
    ends = f"ccf_network_certificate_expiry_timestamp_seconds{{{SELECTOR}}} - time()"
    yield _panel(timeseries.Panel().unit("s"), "Time until certificates expire", {ends: f"{NETWORK} {{{{of}}}}"})


def _recoveries() -> Iterable[timeseries.Panel | statetimeline.Panel]:
    yield _states("Step", "ccf_recovery_phase", "phase", STEPS)
    awaited = f"time() - ccf_network_members_awaited_since_timestamp_seconds{{{SELECTOR}}}"
    yield _panel(timeseries.Panel().unit("s").min(0), "Time waiting for members", {awaited: NETWORK})
    took = " / ".join(
        f"sum by (step) (increase(ccf_recovery_step_duration_seconds_{part}[$__range]))" for part in ("sum", "count")
    )
    yield _panel(timeseries.Panel().unit("s").min(0), "Mean duration of steps", {took: "{{step}}"})
    found = f"sum by (namespace, network, result) (ccf_recovery_candidates{{{SELECTOR}}}) > 0"
    yield _panel(timeseries.Panel().min(0).decimals(0), "Candidates", {found: f"{NETWORK} {{{{result}}}}"})


def _backups() -> Iterable[timeseries.Panel]:
    schedule = "{{namespace}}/{{schedule}}"
    states = {
        f"ccf_backup_schedule_failing{{{SELECTOR}}}": f"{schedule} failing",
        f"ccf_backup_schedule_deadline_timestamp_seconds{{{SELECTOR}}} < bool time()": f"{schedule} overdue",
    }
    yield _panel(timeseries.Panel().min(0).max(1).decimals(0), "Failing and overdue schedules", states)
    age = f"time() - (ccf_backup_schedule_last_success_timestamp_seconds{{{SELECTOR}}} > 0)"
    yield _panel(timeseries.Panel().unit("s").min(0), "Time since the last successful backup", {age: schedule})
    lag = f"ccf_backup_lag_transactions{{{SELECTOR}}}"
    yield _panel(timeseries.Panel().min(0), "Transactions not in a verified backup", {lag: NETWORK})
    archive = f"ccf_archive_lag_seconds{{{SELECTOR}}}"
    yield _panel(timeseries.Panel().unit("s").min(0), "Archive lag", {archive: NETWORK})


def _operator() -> Iterable[timeseries.Panel]:
    def rate(metric: str, label: str) -> dict[str, str]:
        return {f"sum by ({label}) (rate({metric}[$__rate_interval]))": f"{{{{{label}}}}}"}

    yield _panel(timeseries.Panel().min(0).max(1).decimals(0), "Leader", {"ccf_operator_leader": "{{pod}}"})
    yield _panel(timeseries.Panel().unit("ops").min(0), "Reconciles", rate("ccf_operator_reconcile_total", "result"))
    slowest = {
        f"histogram_quantile(0.99, sum by (le) (rate({metric}_bucket[$__rate_interval])))": name
        for metric, name in (
            ("ccf_operator_reconcile_duration_seconds", "reconcile"),
            ("ccf_operator_queue_duration_seconds", "queue"),
        )
    }
    yield _panel(timeseries.Panel().unit("s").min(0), "Reconcile and queue latency (p99)", slowest)
    requests = rate("ccf_operator_api_requests_total", "code")
    yield _panel(timeseries.Panel().unit("reqps").min(0), "Requests to the API server", requests)
    yield _panel(timeseries.Panel().unit("ops").min(0), "Node polls", rate("ccf_operator_node_polls_total", "result"))


def _panel[Panel: (stat.Panel, timeseries.Panel, statetimeline.Panel)](
    panel: Panel, title: str, queries: Mapping[str, str]
) -> Panel:
    """Configure a panel that is one third of the screen wide. `queries` maps each query to its legend."""
    panel.title(title).datasource(SOURCE).span(8).height(7)
    for number, (query, name) in enumerate(queries.items()):
        target = prometheus.Dataquery().expr(query).legend_format(name).ref_id(chr(ord("A") + number))
        panel.with_target(target.datasource(SOURCE))
    return panel


def _states(title: str, metric: str, label: str, colours: Mapping[StrEnum, str]) -> statetimeline.Panel:
    """Return a timeline of each network's state. The query merges the series of all states into one numeric series."""
    numbered = " or ".join(
        f'{metric}{{{SELECTOR}, {label}="{state}"}} * {number}' for number, state in enumerate(colours, 1)
    )
    names = {
        str(number): ValueMappingResult(text=state.value, color=colour, index=number)
        for number, (state, colour) in enumerate(colours.items(), 1)
    }
    panel = statetimeline.Panel().mappings([ValueMap(options=names)]).show_value(VisibilityMode.AUTO)
    panel.legend(common.VizLegendOptions().show_legend(False))
    return _panel(panel, title, {f"sum by (namespace, network) ({numbered}) > 0": NETWORK})


def _thresholds(*steps: tuple[float | None, str]) -> dashboard.ThresholdsConfig:
    thresholds = [Threshold(value=value, color=colour) for value, colour in steps]
    return dashboard.ThresholdsConfig().mode(ThresholdsMode.ABSOLUTE).steps(thresholds)


def _choice(name: str, query: str) -> dashboard.QueryVariable:
    variable = dashboard.QueryVariable(name).label(name.capitalize()).datasource(SOURCE).query(query)
    return variable.refresh(VariableRefresh.ON_TIME_RANGE_CHANGED).multi(True).include_all(True).all_value(".*")


if __name__ == "__main__":
    Path(sys.argv[1]).write_text(page())
