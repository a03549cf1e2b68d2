"""The volume of a node that aborts is measured once, even though the network is degraded."""

from typing import Any

import pytest

from ccf_operator.api.service_status import QuorumStatus
from ccf_operator.api.status import NetworkStatus, Phase
from ccf_operator.domain.effects import ScrubSpareVolume
from support.domain.given import START, configuration, record, terminated, volume
from unit.domain.nodes.scrubbed_network import NODES, changes, check, network
from unit.domain.nodes.spare_scrubber import DELETE_SCRUBBER, spare_scrubber

NO_PRIMARY = QuorumStatus(unseen_since=START)


def degraded(exit_code: int = 134, members: str = "abs", checked: Any = None, **fields: Any) -> NetworkStatus:
    nodes = [*NODES, record("s", ended=terminated().model_copy(update={"exit_code": exit_code}))]
    status = network(nodes=nodes, phase=Phase.DEGRADED, configuration=configuration(*members), **fields)
    status.volumes.append(volume("v-s", check=checked))
    return status


@pytest.mark.parametrize(
    ("status", "is_measured"),
    [
        pytest.param(degraded(), True, id="aborted"),
        pytest.param(degraded(checked=check()), True, id="measured only before the abort"),
        pytest.param(degraded(checked=check(without_node=True)), False, id="measured since"),
        pytest.param(degraded(checked=check(without_node=True, failure="Other")), False, id="measurement failed"),
        pytest.param(degraded(137), False, id="killed"),
        pytest.param(degraded(members="ab"), False, id="no longer a member"),
        pytest.param(degraded(quorum=NO_PRIMARY), False, id="a recovery may follow"),
    ],
)
def test_volume_of_an_aborted_member_is_measured_once_unless_a_recovery_may_follow(
    status: NetworkStatus, is_measured: bool
) -> None:
    assert changes(status) == ([ScrubSpareVolume("v-s", 0)] if is_measured else [])


@pytest.mark.parametrize("storage", [{"scrubInterval": "0s"}, {"accessMode": "ReadWriteOncePod"}])
def test_no_pod_is_created_where_scrubbing_is_off(storage: dict[str, str]) -> None:
    assert changes(degraded(), storage=storage) == []


def test_the_pod_stays_until_a_recovery_may_need_the_volume() -> None:
    assert changes(degraded(), spare_scrubber()) == []
    assert changes(degraded(quorum=NO_PRIMARY), spare_scrubber()) == [DELETE_SCRUBBER]
