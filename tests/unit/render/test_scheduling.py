"""The scheduling terms of a node's pod count only the nodes that stay, and keep the pod with its disk."""

import pytest

from ccf_operator.api.node_status import Command, Placement, Staging
from ccf_operator.model import labels
from ccf_operator.render.node_objects import node_objects
from ccf_operator.render.scheduling import scheduling_terms
from support.specs.orders import NETWORK, order_of, spec, status


def terms(placement, attempt=None):
    record = status(Command.JOIN).nodes[0].model_copy(update={"placement": placement, "attempt": attempt})
    return scheduling_terms(NETWORK, spec(pods={"zoneSpread": "Required"}).pods, record)


def test_the_zone_constraint_counts_neither_helper_pods_nor_the_node_that_leaves():
    [constraint] = terms(Placement(uncounted=["old"]))["topologySpreadConstraints"]
    assert constraint["labelSelector"]["matchExpressions"] == [
        {"key": labels.ROLE, "operator": "In", "values": ["node", "winner"]},
        {"key": labels.NODE, "operator": "NotIn", "values": ["old"]},
    ]


def test_a_required_host_spread_also_avoids_the_host_of_the_node_that_leaves():
    assert terms(Placement(uncounted=["old"]))["affinity"] == terms(None)["affinity"]


@pytest.mark.parametrize(
    ("placement", "attempt", "expected"),
    [(Placement(), None, "DoNotSchedule"), (Placement(), 1, "ScheduleAnyway"), (None, 1, "DoNotSchedule")],
)
def test_only_a_joiner_that_was_placed_for_a_recovery_may_ignore_the_constraint(placement, attempt, expected):
    [constraint] = terms(placement, attempt)["topologySpreadConstraints"]
    assert constraint["whenUnsatisfiable"] == expected


@pytest.mark.parametrize("staging", [None, Staging()], ids=["own pod", "staging pod"])
@pytest.mark.parametrize("command", [Command.RECOVER, Command.JOIN])
@pytest.mark.parametrize("host", [None, "host-with-the-disk"])
def test_only_a_pod_with_a_preferred_host_tolerates_the_autoscalers_soft_taint(host, command, staging):
    order = order_of(command)
    order.record.preferred_host, order.record.staging = host, staging
    toleration = {"key": "DeletionCandidateOfClusterAutoscaler", "operator": "Exists", "effect": "PreferNoSchedule"}
    assert (toleration in node_objects(order)[1]["spec"]["tolerations"]) == (host is not None)
