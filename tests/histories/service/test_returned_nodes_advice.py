"""The advice about nodes that outlived a taint is true, and the plan gives it once."""

from ccf_operator.api.reasons import Reason
from ccf_operator.cli.cluster.network import Network
from ccf_operator.cli.views.recovery_plan import plan
from ccf_operator.domain.nodes.signs_of_life import describe_signs_of_life
from model.steps.returned_majority import seen_running
from model.steps.running_service import backups, run_for
from model.steps.scenarios import opened


def test_advice_warns_that_a_returning_kubelet_stops_nodes_without_pods():
    history = seen_running()
    old = history.status.service.public_key
    run_for(history, 900, pause=28)
    assert history.status.reason == Reason.LOSS_DOUBTED
    assert "To keep" not in history.status.next_step
    assert "A kubelet that reconnects stops" in history.status.next_step
    assert history.ccf.leader(old) is not None
    for host in history.cluster.machines.values():
        history.cluster.readmit_host(host.name)
        host.cut = False
    run_for(history, 60)
    assert history.ccf.leader(old) is None


def test_plan_that_repeats_the_status_gives_the_evidence_once():
    history = seen_running()
    run_for(history, 60)
    shown = plan(Network("bank", "default", history.cluster.network_uid, {}, history.status, {}))
    assert shown.now.count(describe_signs_of_life(history.status)) == 1


def test_wrong_taint_on_a_service_with_a_quorum_has_a_next_step():
    history = opened()
    host = history.cluster.pods[backups(history)[0].pod].machine
    history.cluster.disconnect_host(host)
    history.cluster.declare_host_lost(host, deleted=False, lingers=True)
    history.cluster.reconnect_nodes(host)
    run_for(history, 60)
    assert history.status.attempt is None
    assert describe_signs_of_life(history.status) in history.status.message
    assert "--stopped-node" in history.status.next_step
