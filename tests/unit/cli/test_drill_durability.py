"""A drill's twin has the durability of the original, also if the original has it only by default."""

import pytest

from ccf_operator.cli.errors import Exit
from unit.cli.drill_cluster import cluster as cluster
from unit.cli.drill_runs import READY, RUNNING, SPEC
from unit.cli.drill_runs import bank as bank
from unit.cli.drill_runs import check_cluster as check_cluster
from unit.cli.drill_runs import drill as drill


@pytest.mark.parametrize(
    ("storage", "recorded", "expected"),
    [
        ({}, {}, "None"),
        ({}, {"periodicByDefault": True}, "Periodic"),
        ({}, {"defaultDurability": "Synchronous"}, "Synchronous"),
        ({"durability": "Periodic"}, {"defaultDurability": "Synchronous"}, "Periodic"),
    ],
)
def test_twin_states_the_effective_mode_of_the_original(storage, recorded, expected, cluster, bank, drill):
    bank["spec"], bank["status"] = SPEC | {"storage": storage}, RUNNING | recorded
    modes = set()

    def operator(network):
        modes.add(network["spec"]["storage"].get("durability"))
        return READY

    cluster.operator = operator
    drill(Exit.DONE)
    assert modes == {expected}
