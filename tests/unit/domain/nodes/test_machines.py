"""What the operator concludes about Kubernetes nodes that it has or has not read."""

import pytest

from ccf_operator.domain.nodes.machines import accepts_pods
from ccf_operator.domain.observation import HostView
from support.domain.given import observation, status


@pytest.mark.parametrize("is_schedulable", [True, False])
def test_watch_decides_whether_a_host_that_was_not_read_accepts_pods(is_schedulable):
    seen = observation(status(), machines={}, hosts=(HostView("spare", {}, is_schedulable),))
    assert accepts_pods(seen, "spare") is is_schedulable
