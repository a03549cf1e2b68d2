"""How `check` judges the resolver, the CPU models and the zones of a confidential network."""

import pytest

from ccf_operator.api.confidential import FIXED_ZONE, INJECT_DNS, VIRTUAL_NODE_SELECTOR
from ccf_operator.api.node_status import Command
from ccf_operator.api.status import NetworkStatus
from ccf_operator.cli.preflight.confidential import judge_dns, judge_processors
from ccf_operator.cli.preflight.findings import Result
from ccf_operator.cli.preflight.placement import judge_placement
from ccf_operator.member.responses import parse_join_policy
from ccf_operator.model.labels import ZONE
from ccf_operator.render.pod import pod
from tests.support.specs.orders import confidential, order_of


def order(annotations, **changes):
    return order_of(Command.JOIN, confidential=confidential(), pods={"annotations": annotations}, **changes)


def test_nodes_that_depend_on_cluster_dns_cause_a_warning():
    assert judge_dns(order({}, dnsSuffix="ccf.internal").spec).result is Result.PASS
    assert "dnsSuffix" in judge_dns(order({}).spec).fix
    assert INJECT_DNS in judge_dns(order({INJECT_DNS: "true"}, dnsSuffix="ccf.internal").spec).fix


def test_cpu_models_without_a_minimum_tcb_are_named():
    def judge(*cpuids):
        return judge_processors(parse_join_policy({"snp": {"tcbVersions": {one: {"snp": 1} for one in cpuids}}}))

    assert judge("00a10f11").message.endswith(": Milan (00a00f11), Turin (00b00f21).")
    assert judge("00a00f11", "00a10f11", "00b00f21").result is Result.PASS


@pytest.mark.parametrize(
    ("zones", "annotations", "expected"),
    [("abc", {}, Result.PASS), ("abc", {FIXED_ZONE: "1"}, Result.WARNING), ([None], {}, Result.WARNING)],
)
def test_zones_pass_only_with_a_virtual_node_in_each_and_no_fixed_zone(zones, annotations, expected):
    machines = [
        {
            "metadata": {
                "name": f"vn-{zone}",
                "uid": "uid",
                "labels": VIRTUAL_NODE_SELECTOR | ({ZONE: zone} if zone else {}),
            },
            "status": {"conditions": [{"type": "Ready", "status": "True"}]},
        }
        for zone in zones
    ]
    joiner = order(annotations)
    _, found = judge_placement(joiner.spec, pod(joiner), NetworkStatus(), machines)
    assert found.result is expected
    assert ("nodeLabels" in (found.fix or "")) == (expected is Result.WARNING)
