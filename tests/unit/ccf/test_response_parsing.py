import traceback

import pytest

from ccf_operator.ccf import response_parsing
from ccf_operator.ccf.governance.parsing import parse_actions
from ccf_operator.model.txid import TxID, recovered_tx_id
from support.recorded_node import RECORDINGS

PARSERS = {
    "/node/state": response_parsing.parse_state,
    "/node/network": response_parsing.parse_network,
    "/node/network/nodes": response_parsing.parse_nodes,
    "/node/consensus": response_parsing.parse_consensus,
    "/node/commit": response_parsing.parse_commit,
    "/node/network/removable_nodes": response_parsing.parse_removable,
    "/node/service/previous_identity": response_parsing.parse_previous_identity,
    "/node/version": response_parsing.parse_version,
}


def recorded(path: str, moment: str | None = None, node: str | None = None) -> list[object]:
    return [
        a["answer"]["body"]
        for a in RECORDINGS
        if a["path"] == path
        and a["answer"].get("status") == 200
        and (moment is None or a["moment"] == moment)
        and (node is None or a["node"] == node)
    ]


@pytest.mark.parametrize("path", PARSERS)
def test_every_recorded_answer_parses(path: str) -> None:
    bodies = recorded(path)
    assert bodies
    for body in bodies:
        PARSERS[path](body)


@pytest.mark.parametrize("path", PARSERS)
@pytest.mark.parametrize("body", [None, [], "text", 7, {}, {"nodes": 3, "details": [], "node_id": 1}])
def test_response_with_the_wrong_structure_is_unreadable(path: str, body: object) -> None:
    with pytest.raises(response_parsing.Unreadable):
        PARSERS[path](body)


def test_recovered_txid_is_parsed_from_a_candidate_that_has_read_its_ledger() -> None:
    (body,) = recorded("/node/network", "recover node has read its public ledger", "recover_from_most_complete")
    network = response_parsing.parse_network(body)
    assert (network.service_status, network.recovery_count) == ("Recovering", 1)
    assert network.create_tx_id is not None
    assert recovered_tx_id(network.create_tx_id) == TxID(4, 35)
    assert network.primary_id is not None


@pytest.mark.parametrize("count", [-1, 2**63])
def test_counter_outside_the_range_of_the_status_is_unreadable(count: int) -> None:
    (state, *_), (network, *_) = recorded("/node/state"), recorded("/node/network")
    assert isinstance(state, dict)
    assert isinstance(network, dict)
    with pytest.raises(response_parsing.Unreadable):
        response_parsing.parse_state({**state, "last_signed_seqno": count})
    with pytest.raises(response_parsing.Unreadable):
        response_parsing.parse_network({**network, "recovery_count": count})


def test_a_service_without_quorum_names_no_primary() -> None:
    moment = "two of three nodes killed, 9 s later"
    (network,) = {response_parsing.parse_network(body) for body in recorded("/node/network", moment)}
    (consensus,) = [response_parsing.parse_consensus(body) for body in recorded("/node/consensus", moment)]
    assert (network.service_status, network.primary_id) == ("Open", None)
    assert (consensus.leadership, consensus.primary_id) == ("PreVoteCandidate", None)
    assert [len(config.nodes) for config in consensus.configs] == [3]


def test_primary_reports_an_acknowledgement_from_each_peer() -> None:
    leaders = [
        c
        for c in map(response_parsing.parse_consensus, recorded("/node/consensus", "service Open, three nodes"))
        if c.leadership == "Leader"
    ]
    (leader,) = leaders
    (config,) = leader.configs
    assert set(leader.acks) | {leader.primary_id} == config.nodes


def test_a_configuration_needs_no_reconfiguration_id() -> None:
    details = {"configs": [{"idx": 7, "nodes": {"a": {}}}], "membership_state": "Active", "current_view": 3}
    [config] = response_parsing.parse_consensus({"details": details}).configs
    assert (config.seqno, config.nodes) == (7, {"a"})


def test_responses_parse_with_and_without_optional_fields() -> None:
    state = {"node_id": "ab", "state": "Pending", "last_signed_seqno": 0, "startup_seqno": 0}
    assert response_parsing.parse_state(state).recovery_target_seqno is None
    reading = {**state, "state": "ReadingPrivateLedger", "recovery_target_seqno": 3948, "last_recovered_seqno": 800}
    assert response_parsing.parse_state(reading).recovery_target_seqno == 3948
    retired = {
        "details": {"configs": [], "membership_state": "Retired", "retirement_phase": "Signed", "current_view": 3}
    }
    assert response_parsing.parse_consensus(retired).retirement_phase == "Signed"
    assert response_parsing.parse_commit({"transaction_id": "2.20"}) == TxID(2, 20)


@pytest.mark.parametrize("text", ["2", "a.b", "2.-1", "", "2.3.4"])
def test_commit_with_an_invalid_txid_is_unreadable(text: str) -> None:
    with pytest.raises(response_parsing.Unreadable):
        response_parsing.parse_commit({"transaction_id": text})


STATE = {"node_id": "ab", "state": "Pending", "last_signed_seqno": 0, "startup_seqno": 0}
DETAILS = {"configs": [], "membership_state": "Active", "current_view": 3}


@pytest.mark.parametrize(
    "change",
    [{"startup_seqno": True}, {"startup_seqno": "1"}, {"startup_seqno": 1.0}, {"stop_notice": 0}, {"node_id": 1}],
)
def test_values_are_not_converted_between_json_types(change):
    with pytest.raises(response_parsing.Unreadable, match=next(iter(change))):
        response_parsing.parse_state(STATE | change)


def test_null_is_the_same_as_an_absent_key_and_unknown_keys_are_ignored():
    nulls = dict.fromkeys(["stop_notice", "acks", "leadership_state", "primary_id", "added_later"])
    assert response_parsing.parse_state(STATE | nulls) == response_parsing.parse_state(STATE)
    for details in (DETAILS, DETAILS | nulls):
        consensus = response_parsing.parse_consensus({"details": details})
        assert (consensus.acks, consensus.leadership, consensus.primary_id) == ({}, "None", None)


@pytest.mark.parametrize(
    ("path", "body"),
    [
        ("/node/state", STATE | {"startup_seqno": "CONTENT"}),
        ("/node/state", STATE | {"CONTENT\ud800": 1}),
        ("/node/commit", {"transaction_id": "CONTENT"}),
        ("/node/consensus", {"details": DETAILS | {"acks": {"CONTENT": None}}}),
        ("/node/consensus", {"details": DETAILS | {"acks": {"CONTENT": {"seqno": "CONTENT"}}}}),
        ("/node/network/nodes", {"nodes": [{"node_id": "a", "status": "b", "rpc_interfaces": {"CONTENT": 1}}]}),
        ("/node/service/previous_identity", {"previous_service_identity": "CONTENT"}),
    ],
)
def test_an_error_does_not_quote_the_answer(path, body, wording):
    with pytest.raises(response_parsing.Unreadable) as raised:
        PARSERS[path](body)
    assert "CONTENT" not in "".join(traceback.format_exception(raised.value))
    assert str(raised.value) == wording


def test_actions_are_returned_exactly_as_proposed():
    action = {"args": {"a": [None]}, "name": "custom", "\ud800": 1}
    [parsed] = parse_actions({"actions": [action], "\ud800": 1})
    assert list(parsed.items()) == list(action.items())
