"""The operator cannot reach the nodes, and everybody else can: nothing is ended, and nobody is told to end anything."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

import pytest

from e2e.harness.network import Network
from e2e.harness.operator import Operator
from e2e.harness.waiting import throughout
from required_actions import required

NewNetwork = Callable[..., Network]

IMPATIENT = {"recovery": {"quorumLossWindow": "3s"}}


@pytest.mark.extended
@pytest.mark.alone
def test_an_operator_whose_packets_are_dropped_ends_nothing(network: NewNetwork, operator: Operator) -> None:
    bank = network(spec=IMPATIENT).busy()
    living = bank.living()
    operator.cut_off_from(bank.kubectl, bank.trusted())
    bank.wait_for("the unreachable nodes are reported", _has_network_obstacles, within=90)
    bank.wait_for("you are asked to fix the network", lambda s: required(s) == "FixNetwork", within=60)
    bank.writer.wait_for_more()
    throughout("nothing is ended", lambda: _untouched(bank, living), during=20)
    bank.setting.faults.join_up()
    bank.wait_for("it runs", lambda s: s["phase"] == "Running" and s["readyNodes"] == "3/3")
    assert not _has_network_obstacles(bank.status())
    bank.check_nothing_is_missing()


def _has_network_obstacles(status: dict[str, Any]) -> bool:
    return any(one["source"] == "Network" for one in status.get("obstacles") or [])


def _untouched(bank: Network, living: set[str]) -> bool:
    return living <= bank.living() and not bank.status().get("attempt")
