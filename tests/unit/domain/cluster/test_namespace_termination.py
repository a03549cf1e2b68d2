from typing import Any

import pytest

from ccf_operator.api.deletion_status import DeletionReason, ReportedDeletion
from ccf_operator.api.obstacle_status import Obstacle, ObstacleSource
from ccf_operator.api.status import NetworkStatus
from ccf_operator.domain.cluster.deletions import may_be_going
from support.domain.given import START, claim, observation, pod, record, status

REFUSED = Obstacle(
    source=ObstacleSource.API_SERVER, object="Pod a", reason="NamespaceTerminating", message="forbidden", since=START
)
KNOWN = ReportedDeletion(reason=DeletionReason.NAMESPACE_TERMINATING, objects=["default"])


def network(**fields: Any) -> NetworkStatus:
    return status(record("a"), **fields)


@pytest.mark.parametrize(
    ("of", "observed", "asked"),
    [
        pytest.param(network(), {}, False, id="all is there"),
        pytest.param(status(record("a", pod_uid=None)), {"pods": {}}, False, id="a pod is still to be made"),
        pytest.param(network(), {"deleting": True}, True, id="the network goes"),
        pytest.param(network(), {"claims": {"v-a": claim("v-a", deleting=True)}}, True, id="a claim goes"),
        pytest.param(network(), {"claims": {}}, True, id="a claim is gone"),
        pytest.param(network(), {"pods": {"a": pod("a", deleting=True)}}, True, id="a pod goes"),
        pytest.param(network(), {"pods": {}}, True, id="a pod is gone, and all else is as it was"),
        pytest.param(network(obstacles=[REFUSED]), {}, True, id="something was refused for it"),
        pytest.param(network(deletion=KNOWN), {}, True, id="it is known to go"),
    ],
)
def test_namespace_termination_is_suspected_when_any_object_is_deleted_or_missing(
    of: NetworkStatus, observed: dict[str, Any], asked: bool
) -> None:
    of_this_pass = observation(of, **observed)
    assert may_be_going(of_this_pass, of_this_pass.pods) is asked
