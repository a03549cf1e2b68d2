"""Which proposals can rekey the ledger, and which services could commit an entry that nothing decrypts."""

import pytest

from ccf_operator.ccf.governance import actions
from ccf_operator.cli.governance.sole_node import find_rekey, may_commit_bad_entry
from support.cli import phases
from support.consortium.members import generate_operator_member
from unit.cli.sessions import cluster_session

HOLDER, VOTER = generate_operator_member("holder"), generate_operator_member("voter")


@pytest.mark.parametrize(
    ("action", "rekeys"),
    [
        (actions.trigger_ledger_rekey(), True),
        (actions.remove_member(HOLDER.member_id), True),
        (actions.set_member(HOLDER.certificate_pem), True),
        (actions.remove_member(VOTER.member_id), False),
        (actions.set_member(VOTER.certificate_pem, "a key"), False),
        (actions.set_member_data(HOLDER.member_id, {}), False),
        (actions.trigger_recovery_shares_refresh(), False),
        (actions.set_member("no certificate"), False),
        ({"name": "remove_member", "args": {"member_id": [HOLDER.member_id]}}, False),
    ],
)
def test_only_a_rekey_or_a_change_of_a_share_holder_is_found(action, rekeys):
    assert find_rekey([actions.trigger_snapshot(), action], {HOLDER.member_id}) == (action["name"] if rekeys else None)


def node(name, status="Trusted", data=None):
    return {"node_id": name, "status": status, "node_data": data}


ONE_WORKER = {"hasOneWorker": True}


@pytest.mark.parametrize(
    ("nodes", "is_at_risk"),
    [
        ([node("a")], True),
        ([node("a", data=ONE_WORKER)], False),
        ([node("recorded")], False),
        ([node("a"), node("b")], False),
        ([node("a"), node("b", "Pending", ONE_WORKER), node("recorded", "Retired")], True),
        ([node("a", data={"hasOneWorker": "true"})], True),
        ([node("a", data=["hasOneWorker"])], True),
        ([], True),
    ],
)
def test_a_sole_node_is_at_risk_unless_its_data_or_the_status_shows_one_worker(nodes, is_at_risk):
    assert may_commit_bad_entry({"recorded"}, {"nodes": nodes}) is is_at_risk


def test_cluster_access_knows_the_nodes_that_the_status_records_with_one_worker():
    network = phases.observe(phases.running()).network
    record = network.status.nodes[1]
    record.has_one_worker = True
    assert cluster_session(network).access.one_worker_nodes == {record.node_id}
