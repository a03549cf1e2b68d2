"""Which port joiners use when some nodes have no join interface."""

from dataclasses import replace

import pytest

from ccf_operator.api.node_status import NodeRecord, TerminationEvidence
from ccf_operator.ccf.versions.version import CCFVersion, version_or_none
from ccf_operator.domain.decide import decide
from ccf_operator.domain.effects import ApplyNetworkPolicy
from ccf_operator.domain.nodes.join_interface import endpoints_to_close, port_to_join_through, wanted_network_policy
from support.domain.given import START, configuration, observation, pod, quorum, record, status, terminated

NEW = record("new", join_port=8444)


@pytest.mark.parametrize(
    ("target", "other", "port"),
    [
        (NEW, NEW, 8444),
        (record("old"), NEW, 8080),
        (NEW, record("old"), 8080),
        (NEW, record("old", ended=terminated()), 8444),
        (record("new", join_port=8444, closed_endpoints=["/node/join"]), record("old"), 8444),
    ],
)
def test_joiner_uses_the_join_port_only_if_the_client_port_is_closed_or_all_nodes_have_it(
    target: NodeRecord, other: NodeRecord, port: int
) -> None:
    assert port_to_join_through(status(target, other), target) == port


@pytest.mark.parametrize(
    ("other", "joins"),
    [
        (record("joiner", join_port=8444, join_address="new:8444"), ["/node/join"]),
        (record("old"), []),
        (record("old", ended=terminated()), ["/node/join"]),
        (record("joiner", join_port=8444, join_address="old:8080"), []),
        (record("joiner", join_port=8444, join_address="old:8080", joined_at=START), ["/node/join"]),
    ],
)
def test_new_nodes_refuse_joins_on_the_client_port_unless_a_joiner_may_use_it(
    other: NodeRecord, joins: list[str]
) -> None:
    assert endpoints_to_close(status(NEW, other), CCFVersion.parse("7.0.24")) == [
        *joins,
        "/node/network/nodes/{node_id}",
    ]


@pytest.mark.parametrize(
    ("other", "peers_too"),
    [
        (NEW, False),
        (record("old"), True),
        (record("old", ended=terminated()), False),
        (record("old", ended=terminated(TerminationEvidence.OUT_OF_SERVICE)), True),
    ],
)
def test_operator_interface_is_closed_to_peers_once_no_older_node_can_run(other: NodeRecord, peers_too: bool) -> None:
    assert wanted_network_policy(status(NEW, other).nodes) == ApplyNetworkPolicy(peers_too)


def test_reconcile_applies_the_network_policy() -> None:
    observed = observation(status(record("a"), configuration=configuration("a")), answers=quorum("a"))
    assert ApplyNetworkPolicy(peers_use_operator_interface=True) in decide(observed).effects


def test_join_port_is_restored_from_the_pod_after_an_operator_rollback() -> None:
    made = {"a": replace(pod("a"), join_port=8444), "b": pod("b")}
    observed = observation(status(record("a"), record("b"), configuration=configuration("a", "b")), pods=made)
    assert [node.join_port for node in decide(observed).status.nodes] == [8444, None]


@pytest.mark.parametrize(
    ("version", "is_closed"),
    [("6.0.0", True), ("6.0.16", True), (None, True), ("6.0.17", False), ("7.0.0-dev5", False)],
)
def test_new_nodes_refuse_snapshot_requests_unless_ccf_is_known_to_do_so(version: str | None, is_closed: bool) -> None:
    closed = endpoints_to_close(status(NEW), version_or_none(version))
    assert [path in closed for path in ("/node/snapshot", "/node/snapshot/{snapshot_name}")] == [is_closed] * 2
