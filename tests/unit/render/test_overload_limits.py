"""A synchronous node refuses requests early, unless the spec sets its own limits."""

import json

import pytest

from ccf_operator.api.node_status import Command
from ccf_operator.render.ccf_config import config_json
from support.specs.orders import order_of

CCF_DEFAULTS = (None, 5000, None)


def limits(command=Command.JOIN, version="7.0.34", durability="Synchronous", **fields):
    """Return the uncommitted transactions, the transactions between signatures, and the unwritten bytes."""
    order = order_of(command, ccfVersion=version, storage={"durability": durability}, **fields)
    config = json.loads(config_json(order))
    unwritten = config["ledger"].get("max_pending_append_bytes", config.get("memory", {}).get("circuit_size"))
    return config["consensus"].get("max_uncommitted_tx_count"), config["ledger_signatures"]["tx_count"], unwritten


@pytest.mark.parametrize("version", ["7.0.19", "7.0.34"])
@pytest.mark.parametrize("command", list(Command))
def test_synchronous_node_gets_a_lower_count_and_frequent_signatures(command, version):
    assert limits(command, version) == (400, 100, None)


@pytest.mark.parametrize("version", ["6.0.28", "7.0.18", None])
def test_older_release_keeps_its_defaults(version):
    assert limits(version=version) == CCF_DEFAULTS


@pytest.mark.parametrize("durability", ["Periodic", "None"])
def test_node_that_does_not_wait_for_its_disk_keeps_the_defaults(durability):
    assert limits(durability=durability) == CCF_DEFAULTS


@pytest.mark.parametrize(
    ("fields", "expected"),
    [
        ({"consensus": {"maxUncommittedTxCount": 40000}}, (40000, 5000, None)),
        ({"consensus": {"maxUncommittedTxCount": 0}}, (0, 5000, None)),
        ({"memory": {"circuitSize": "16MB"}}, (400, 100, "16MB")),
        ({"ledgerSignatures": {"txCount": 10}}, (400, 10, None)),
    ],
)
def test_value_in_the_spec_wins(fields, expected):
    assert limits(**fields) == expected


@pytest.mark.parametrize("durability", ["Synchronous", "Periodic"])
@pytest.mark.parametrize(("limit", "interval"), [(1, 1), (400, 100), (800, 200), (2000, 500), (10000, 2500)])
def test_node_signs_four_times_within_the_limit_in_the_spec(durability, limit, interval):
    assert limits(durability=durability, consensus={"maxUncommittedTxCount": limit}) == (limit, interval, None)
