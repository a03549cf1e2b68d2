"""The configuration and the pod of a node show how many workers it was planned with."""

import json

import pytest

from ccf_operator.api.node_status import Command
from ccf_operator.kube.parsing.pods import pod_view
from ccf_operator.render.ccf_config import config_json
from ccf_operator.render.node_objects import config_map
from ccf_operator.render.pod import pod
from support.specs.orders import order_of


@pytest.mark.parametrize("command", list(Command))
@pytest.mark.parametrize(
    ("fields", "expected"),
    [({"nodes": 1}, 0), ({"nodes": 1, "workerThreads": 2}, 2), ({"nodes": 3}, None), ({"workerThreads": 0}, 0)],
)
def test_sole_node_gets_one_worker_unless_the_spec_sets_their_number(command, fields, expected):
    order = order_of(command, ccfVersion="7.0.34", **fields)
    assert json.loads(config_json(order)).get("worker_threads") == expected
    manifest = pod(order)
    manifest["metadata"] |= {"uid": "uid", "creationTimestamp": "2027-01-01T00:00:00Z"}
    assert pod_view(manifest).has_one_worker is (expected == 0)


@pytest.mark.parametrize(("nodes", "claimed", "expected"), [(1, False, True), (3, True, None)])
def test_only_the_operator_tells_members_that_a_node_has_one_worker(nodes, claimed, expected):
    order = order_of(Command.JOIN, nodes=nodes, nodeData={"hasOneWorker": claimed})
    assert json.loads(config_map(order)["data"]["node_data.json"]).get("hasOneWorker") is expected
