"""The limits for the backlog and the messages of a new node. A limit in the spec wins."""

import json

import pytest

from ccf_operator.api.node_status import Command
from ccf_operator.render.ccf_config import config_json
from support.specs.orders import order_of

CCF_DEFAULTS = (None, 5000)


def configuration(command=Command.JOIN, version="7.0.34", durability="Synchronous", **fields):
    order = order_of(command, ccfVersion=version, storage={"durability": durability}, **fields)
    return json.loads(config_json(order))


def limits(*args, **fields):
    """Return the uncommitted transactions, and the transactions between signatures."""
    config = configuration(*args, **fields)
    return config["consensus"].get("max_uncommitted_tx_count"), config["ledger_signatures"]["tx_count"]


def unwritten_bytes(**fields):
    """Return the value that CCF uses. It prefers the newer key."""
    config = configuration(**fields)
    return config["ledger"].get("max_pending_append_bytes", config.get("memory", {}).get("circuit_size", "16MB"))


def largest_message(**fields):
    """Return the value that CCF uses. It prefers the newer key."""
    config = configuration(**fields)
    return config.get("node_to_node", {}).get("max_message_size", config.get("memory", {}).get("max_msg_size", "64MB"))


@pytest.mark.parametrize("version", ["7.0.19", "7.0.34"])
@pytest.mark.parametrize("command", list(Command))
def test_synchronous_node_gets_a_lower_count_and_frequent_signatures(command, version):
    assert limits(command, version) == (400, 100)


@pytest.mark.parametrize("version", ["6.0.28", "7.0.18", None])
def test_older_release_keeps_its_defaults(version):
    assert limits(version=version) == CCF_DEFAULTS


@pytest.mark.parametrize("durability", ["Periodic", "None"])
def test_node_that_does_not_wait_for_its_disk_keeps_the_defaults(durability):
    assert limits(durability=durability) == CCF_DEFAULTS


@pytest.mark.parametrize(
    ("fields", "expected"),
    [
        ({"consensus": {"maxUncommittedTxCount": 40000}}, (40000, 5000)),
        ({"consensus": {"maxUncommittedTxCount": 0}}, (0, 5000)),
        ({"ledgerSignatures": {"txCount": 10}}, (400, 10)),
    ],
)
def test_value_in_the_spec_wins(fields, expected):
    assert limits(**fields) == expected


@pytest.mark.parametrize("durability", ["Synchronous", "Periodic"])
@pytest.mark.parametrize(("limit", "interval"), [(1, 1), (400, 100), (800, 200), (2000, 500), (10000, 2500)])
def test_node_signs_four_times_within_the_limit_in_the_spec(durability, limit, interval):
    assert limits(durability=durability, consensus={"maxUncommittedTxCount": limit}) == (limit, interval)


@pytest.mark.parametrize("durability", ["Synchronous", "Periodic"])
@pytest.mark.parametrize("command", list(Command))
def test_node_without_a_memory_limit_holds_more_unwritten_bytes_than_by_default(command, durability):
    assert unwritten_bytes(command=command, durability=durability) == "128MB"


@pytest.mark.parametrize(
    ("memory", "expected"),
    [("100Mi", "16MB"), ("512Mi", "64MB"), ("1Gi", "128MB"), ("1G", "119MB"), (2**31, "256MB"), ("64Gi", "256MB")],
)
def test_unwritten_bytes_are_an_eighth_of_the_memory_limit_within_bounds(memory, expected):
    assert unwritten_bytes(pods={"resources": {"limits": {"memory": memory}}}) == expected


@pytest.mark.parametrize("memory", ["plenty", 0])
def test_memory_limit_that_limits_nothing_is_ignored(memory):
    assert unwritten_bytes(pods={"resources": {"limits": {"memory": memory}}}) == "128MB"


@pytest.mark.parametrize("workers", [None, 2])
def test_sole_node_gets_no_more_room_for_commits_that_a_crash_loses(workers):
    assert unwritten_bytes(nodes=1, workerThreads=workers) == "16MB"


@pytest.mark.parametrize("nodes", [1, 3])
def test_node_accepts_any_batch_of_entries_but_keeps_the_size_of_its_ledger_reads(nodes):
    config = configuration(nodes=nodes)

    assert largest_message(nodes=nodes) == "4GB"
    assert "max_read_size" not in config["ledger"]
    assert "memory" not in config


@pytest.mark.parametrize(
    ("memory", "expected"),
    [
        ({"circuitSize": "16MB"}, ("16MB", "4GB")),
        ({"circuitSize": "1GB"}, ("1GB", "4GB")),
        ({"maxMsgSize": "64MB"}, ("128MB", "64MB")),
    ],
)
def test_size_in_the_spec_wins(memory, expected):
    assert (unwritten_bytes(memory=memory), largest_message(memory=memory)) == expected


@pytest.mark.parametrize("version", ["6.0.28", "7.0.18", None])
def test_release_with_a_ring_buffer_keeps_its_sizes(version):
    assert (unwritten_bytes(version=version), largest_message(version=version)) == ("16MB", "64MB")
