"""Tests which failures a placement survives, and how the condition and the metrics report that."""

import pytest

from ccf_operator.api.confidential import FIXED_ZONE
from ccf_operator.api.node_status import NodeAbsence
from ccf_operator.api.placement_status import NodeMove, PlacementStatus, RebalanceFailure
from ccf_operator.api.service_status import QuorumStatus, Verdict
from ccf_operator.domain.observation import HostView
from ccf_operator.domain.presentation.measurements import measure
from ccf_operator.domain.presentation.placement_summary import summarize_placement
from ccf_operator.domain.steps.placement import report_survival
from ccf_operator.model.labels import ZONE
from support.domain.given import at, attempt, service, terminated
from unit.domain.placement.placed_network import placed

SHARED = {"pods": {"hostSpread": "Preferred"}}
ZONES = {"pods": {"zoneSpread": "Required"}}


def own_constraint(when):
    return {"topologySpreadConstraints": [{"topologyKey": ZONE, "whenUnsatisfiable": when}]}


def alerting_domains(network):
    """Return the domains for which the expression of CCFPlacementAtRisk is true."""
    values = {(one.metric, one.labels["domain"]): one.value for one in measure(network) if "domain" in one.labels}
    lost = [domain for (metric, domain), value in values.items() if metric == "ccf_network_survives_loss" and not value]
    return " ".join(domain for domain in lost if values["ccf_network_survival_expected", domain])


@pytest.mark.parametrize(
    ("used", "free", "spec", "host", "zone", "reason", "alerts"),
    [
        ("a1 b1 c1", "", {}, True, True, "Spread", ""),
        ("a1 a2 b1 b2 c1", "d1", {}, True, True, "Spread", ""),
        ("a1 a2 b1", "c1", {}, True, False, "RebalancePossible", "zone"),
        ("a1 a2 a3", "b1 c1", {}, True, False, "RebalancePossible", "zone"),
        ("a1 a2 a3 b1 c1", "c2", {}, True, False, "RebalancePossible", "zone"),
        ("a1 a2 a3 b1 c1", "a4", {}, True, False, "TooFewZones", ""),
        ("a1 a2 a3 b1 c1", "", SHARED, True, False, "RebalancePossible", "zone"),
        ("a1 a2 a3", "a4", {}, True, False, "TooFewZones", ""),
        ("a1 a2 a3", "b1 b2", {}, True, False, "TooFewZones", ""),
        ("a1 a2 b1", "_1", {}, True, False, "TooFewZones", ""),
        ("a1 a2 b1 c1", "b2 c2", {}, True, False, "TooFewZones", ""),
        ("a1 a2 a3", "", ZONES, True, False, "TooFewZones", "zone"),
        ("a1 a2 a3", "", {"pods": own_constraint("DoNotSchedule")}, True, False, "TooFewZones", "zone"),
        ("a1 a2 a3", "", {"pods": ZONES["pods"] | own_constraint("ScheduleAnyway")}, True, False, "TooFewZones", ""),
        ("a1 a1 a1", "", SHARED, False, False, "TooFewHosts", ""),
        ("a1 a1 a2", "", {}, False, False, "TooFewHosts", "host"),
        ("_1 _1 _2", "_3", SHARED, False, None, "RebalancePossible", "host"),
        ("a1", "b1 c1", ZONES, False, False, "TooFewNodes", ""),
        ("a1 b1", "c1", ZONES, False, False, "TooFewNodes", ""),
        ("_1 _2 _3", "", ZONES, True, None, "ZonesUnknown", ""),
        ("a1 b1 _1", "c1", {}, True, None, "ZonesUnknown", ""),
        ("a1 b1 c1", "", {"pods": {"annotations": {FIXED_ZONE: "1"}}}, True, None, "ZonesUnknown", ""),
        ("a1 a2 _1", "", {}, True, False, "TooFewZones", ""),
    ],
)
def test_placement_determines_failure_tolerance_reason_and_alerts(used, free, spec, host, zone, reason, alerts):
    network = placed(used, free, spec=spec)
    report_survival(network)
    assert (network.status.placement.survives_host_loss, network.status.placement.survives_zone_loss) == (host, zone)
    state = summarize_placement(network)
    assert (state.status, state.reason) == (host and zone, reason)
    assert alerting_domains(network) == alerts


def test_an_unschedulable_host_offers_no_better_placement():
    network = placed("a1 a2 b1", hosts=(HostView("c1", {ZONE: "c"}, schedulable=False),))
    assert summarize_placement(network).reason == "TooFewZones"


def test_without_permission_to_read_kubernetes_nodes_only_the_hosts_are_known(wording):
    network = placed("a1 a2 a3", machines=None, hosts=None)
    report_survival(network)
    assert (network.status.placement.survives_host_loss, network.status.placement.survives_zone_loss) == (True, None)
    assert summarize_placement(network).message == wording


@pytest.mark.parametrize(
    ("field", "value"), [("ended", terminated()), ("absence", NodeAbsence(cause="Hung", since=at(-60)))]
)
@pytest.mark.parametrize(("used", "survives"), [("a1 b1 c1", False), ("a1 b1 c1 d1 e1", True)])
def test_an_unavailable_node_counts_as_already_lost(field, value, used, survives):
    network = placed(used, status={"quorum": QuorumStatus(verdict=Verdict.DEGRADED)})
    setattr(network.status.nodes[-1], field, value)
    state = summarize_placement(network)
    assert (state.status, state.reason) == (survives, "Spread" if survives else "NodesUnavailable")


@pytest.mark.parametrize(
    "status",
    [{"quorum": QuorumStatus(verdict=Verdict.SUSPECTED)}, {"attempt": attempt()}, {"service": service(opened_at=None)}],
)
def test_nothing_is_reported_while_the_service_is_not_running(status):
    network = placed("a1 a2 b1", "c1", status=status)
    assert summarize_placement(network)[:2] == (None, "NotRunning")
    assert not [one for one in measure(network) if "domain" in one.labels]


def test_placement_messages_match_the_golden_file(wording):
    failure = RebalanceFailure(count=1, at=at(0), message="The pod could not be scheduled.", circumstances="")
    move = NodeMove(node="q", domain="Zone", started_at=at(0))
    networks = [
        placed("a1 b1 c1"),
        placed("_1 _2 _3"),
        placed("a1"),
        placed("a1 a1 a2", spec=SHARED),
        placed("a1 a2 b1"),
        placed("a1 a2 b1", "c1"),
        placed("a1 a2 b1", "c1", spec={"rollout": {"rebalance": "Automatic", "paused": True}}),
        placed("a1 a2 b1", "c1", status={"placement": PlacementStatus(move=move)}),
        placed("a1 a2 b1", "c1", status={"placement": PlacementStatus(failure=failure)}),
    ]
    assert "\n\n".join(f"{state.reason}: {state.message}" for state in map(summarize_placement, networks)) == wording
