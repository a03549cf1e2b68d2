from dataclasses import replace

import pytest

from ccf_operator.api.node_status import StopReason, Unhealthy, UnhealthyReason
from ccf_operator.api.restore_status import RestoreDrillStatus
from ccf_operator.api.service_status import ServiceStatus
from ccf_operator.api.site_status import SiteRole, SiteStatus
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.presentation.measurements import measure
from model.steps import scenarios

OUTAGE, MISSING = "ccf_network_outage", "ccf_network_nodes_missing"


def values(history, **observed):
    context = ReadOnlyContext(replace(history.observe(), **observed), history.status)
    return {sample.metric: sample.value for sample in measure(context)}


@pytest.mark.parametrize(
    ("field", "value"),
    [
        ("archive", SiteStatus(role=SiteRole.STANDBY)),
        ("archive", SiteStatus(role=SiteRole.SUPERSEDED)),
        ("restore_drill", RestoreDrillStatus()),
        ("service", ServiceStatus()),
    ],
)
def test_network_that_should_not_serve_has_no_availability_metrics(field, value):
    history = scenarios.opened()
    setattr(history.status, field, value)
    assert not {OUTAGE, MISSING} & values(history).keys()


def test_deleted_network_has_no_availability_metrics():
    assert not {OUTAGE, MISSING} & values(scenarios.opened(), deleting=True).keys()


@pytest.mark.parametrize(
    ("reason", "outage"), [("ConnectionLimitReached", 1), ("CommitsStalled", 1), ("NodesMissing", 0)]
)
def test_reason_of_an_unready_running_network_decides_whether_it_is_down(reason, outage):
    history = scenarios.opened()
    [ready] = [condition for condition in history.status.conditions if condition.type == "Ready"]
    ready.status, ready.reason = "False", reason
    assert values(history)[OUTAGE] == outage


@pytest.mark.parametrize("missing", ["services", "pods"])
def test_quorum_without_a_route_for_clients_is_an_outage(missing):
    assert values(scenarios.opened(), **{missing: {}})[OUTAGE] == 1


@pytest.mark.parametrize(("reason", "missing"), [(UnhealthyReason.LAGGING, 1), (UnhealthyReason.CLOCK_SKEWED, 0)])
def test_unhealthy_node_is_missing_unless_it_takes_part(reason, missing):
    history = scenarios.opened()
    history.status.nodes[0].unhealthy = Unhealthy(reason=reason, since=history.now)
    assert values(history)[MISSING] == missing


def test_replaced_node_that_never_terminates_is_not_missing():
    history = scenarios.opened()
    unhealthy = Unhealthy(reason=UnhealthyReason.OTHER, since=history.now)
    retired = {"name": "hung", "node_id": "hung", "serving": False, "stop": StopReason.RETIRED, "unhealthy": unhealthy}
    history.status.nodes.append(history.status.nodes[0].model_copy(update=retired))
    assert values(history)[MISSING] == 0
