"""The models show what CCF and a kubelet show when a node hangs. No operator runs after the faults."""

import pytest

from ccf_operator.ccf.node_responses import Ack
from model.governed import opened
from model.steps.running_service import backups, primary


def consensus(history, process):
    return history.ccf.answers(process).consensus


@pytest.mark.parametrize(
    ("fault", "age_ms", "follows"),
    [
        ("side", 60_010, False),
        ("drops_incoming", 60_010, False),
        ("drops_outgoing", 60_010, True),
        ("rejects_entries", 10, False),
    ],
)
def test_primary_keeps_the_last_ack_of_a_faulty_backup(fault, age_ms, follows):
    history = opened()
    node = backups(history)[0]
    seqno = len(node.log)
    setattr(node, fault, True)
    history.write()
    history.pass_time(60)
    assert consensus(history, primary(history)).acks[node.node_id] == Ack(seqno, age_ms)
    assert (consensus(history, node).primary_id is not None) is follows
    assert (node.commit > seqno) is follows


def test_election_resets_the_acks():
    history = opened()
    node = primary(history)
    node.frozen = True
    history.pass_time(5)
    assert consensus(history, primary(history)).acks[node.node_id] == Ack(0, 0)
    history.pass_time(5)
    assert consensus(history, primary(history)).acks[node.node_id] == Ack(0, 5000)


def test_hung_process_terminates_after_the_grace_period():
    history = opened()
    node = backups(history)[0]
    node.frozen = True
    history.delete_by_hand(node.pod)
    for seconds in (0, 29, 1):
        assert node.alive
        history.pass_time(seconds)
    assert history.cluster.pods[node.pod].seen.terminated.exit_code == 137


def test_writer_of_a_hung_disk_terminates_only_after_the_thaw():
    history = opened()
    node = backups(history)[0]
    volume = history.hang_disk(node.pod)
    history.delete_by_hand(node.pod)
    history.pass_time(0)
    history.pass_time(3600)
    assert history.cluster.pods[node.pod].seen.running
    history.cluster.thaw_disk(volume)
    assert not node.alive


@pytest.mark.parametrize("was_primary", [False, True])
def test_removed_node_returns_with_its_old_configuration_and_no_primary(was_primary):
    history = opened()
    node = primary(history) if was_primary else backups(history)[0]
    before = node.nodes()
    node.frozen = True
    history.pass_time(5)
    history.ccf.change_nodes(primary(history), before - {node.node_id})
    node.frozen = False
    history.pass_time(5)
    reported = consensus(history, node)
    assert [config.nodes for config in reported.configs] == [before]
    assert (reported.membership, reported.primary_id) == ("Active", None)


@pytest.mark.parametrize(("version", "responds"), [("7.0.18", False), ("7.0.19", True)])
def test_node_with_a_hung_disk_sends_nothing_but_responds_in_newer_releases(version, responds):
    history = opened()
    node = backups(history)[0]
    node.version, seqno = version, len(node.log)
    history.hang_disk(node.pod)
    history.write()
    history.pass_time(60)
    assert consensus(history, primary(history)).acks[node.node_id] == Ack(seqno, 60_010)
    assert history.ccf.answers(node).reached is responds
    assert (node.commit > seqno) is responds


@pytest.mark.parametrize("is_killed", [False, True])
def test_entries_that_wait_for_a_hung_disk_are_lost_with_the_process(is_killed):
    history = opened()
    node = backups(history)[0]
    node.version, seqno = "7.0.19", len(node.log)
    volume = history.hang_disk(node.pod)
    history.write()
    if is_killed:
        history.kill(node.pod)
    history.cluster.thaw_disk(volume)
    assert (len(node.log) == seqno) is is_killed
