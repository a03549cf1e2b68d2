"""Members reach a node whose pod is Pending only because a sidecar cannot start."""

import pytest

from ccf_operator.cli.cluster.network import from_objects


@pytest.mark.parametrize(("running", "waiting", "is_queried"), [("ccf", "exporter", True), ("exporter", "ccf", False)])
def test_pending_pod_is_queried_if_ccf_runs(running, waiting, is_queried):
    containers = [{"name": running, "state": {"running": {}}}, {"name": waiting, "state": {"waiting": {}}}]
    pod = {"metadata": {"name": "bank-0", "uid": "p"}, "status": {"phase": "Pending", "containerStatuses": containers}}
    network = from_objects({"metadata": {"name": "bank", "namespace": "prod", "uid": "u"}}, [pod])
    assert network.pods["bank-0"].running is is_queried
