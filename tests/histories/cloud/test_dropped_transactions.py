"""The only copy of transactions that a recovery dropped stays on its volume. Other old generations can go."""

import pytest

from ccf_operator.api.decision import Action
from ccf_operator.contract.volume_annotation import read_annotation, write_annotation
from ccf_operator.model import labels
from model.cloud import production_network, upgrade_node_pool
from model.kubernetes_model import IMAGES
from model.steps.scenarios import is_awaiting_members, kill, opened, reconcile_until
from model.steps.volumes import lose_host, run_for


def holders_of(history, entry):
    """Return each volume and generation that has a ledger entry."""
    claims = history.cluster.claims.values()
    return {(it.name, number) for it in claims for number, disk in it.generations.items() if entry in disk.entries}


def assert_kept(history, entry):
    assert history.is_healthy()
    assert entry not in history.leader().log
    kept = {(volume.name, number) for volume in history.status.volumes for number in volume.kept_generations or ()}
    assert holders_of(history, entry) & kept


def upgrade(history, image):
    history.correct_image(IMAGES[image])
    history.run_to_completion()


def replace_all(history):
    history.roll_out(replace=[n.name for n in history.status.live_nodes()])
    history.run_to_completion()


@pytest.mark.parametrize("returns", ["before the next attempt", "after the opening"])
def test_commits_of_a_discarded_service_are_kept(returns):
    history = opened()
    kill(history)
    reconcile_until(history, lambda: is_awaiting_members(history))
    lagging = next(pod for pod in history.processes() if not pod.process.leads)
    lagging.process.slow = True
    history.accept()
    history.submit_shares()
    history.pass_time(2)
    history.write()
    dropped = history.committed[len(history.committed)]
    for pod in [pod for pod in history.processes() if pod is not lagging]:
        lose_host(history, pod.machine)
    kill(history)
    for _ in range(40):
        run_for(history, 120, 60)
        if is_awaiting_members(history):
            break
        if history.needs_approval():
            history.make_requested_decision()
            if returns.startswith("before"):
                history.reconcile()
                break
    history.run_to_completion(decides=True)
    for _ in range(3):
        if {n for n, _ in holders_of(history, dropped)} <= {n.volume for n in history.status.live_nodes()}:
            break
        replace_all(history)
    assert_kept(history, dropped)


@pytest.mark.parametrize("unseen", [False, True])
def test_commits_beyond_a_pinned_volume_are_kept(unseen):
    history = opened()
    history.spec = history.spec.model_copy(update={"recovery": type(history.spec.recovery)(mode="Manual")})
    lagging = next(pod for pod in history.processes() if not pod.process.leads)
    lagging.process.slow = True
    history.write()
    dropped = history.committed[len(history.committed)]
    kill(history)
    reconcile_until(history, lambda: history.status.reason == "ApprovalRequired")
    history.decide(Action.PIN, volume=lagging.volume)
    history.settle()
    history.make_requested_decision()
    reconcile_until(history, lambda: is_awaiting_members(history))
    if unseen:
        history.accept()
        history.submit_shares()
        history.pass_time(2)
        kill(history)
    history.run_to_completion(decides=True)
    assert_kept(history, dropped)


@pytest.mark.parametrize("event", ["approved power cut", "unseen opening"])
def test_spares_without_dropped_transactions_are_not_kept(event):
    history = opened()
    upgrade(history, 1)
    history.write()
    history.settle()
    log = list(history.leader().log)
    if event == "approved power cut":
        for host in {pod.machine for pod in history.processes()}:
            history.cluster.power_off(host)
            history.cluster.power_on(host)
    kill(history)
    if event == "unseen opening":
        reconcile_until(history, lambda: is_awaiting_members(history))
        history.accept()
        history.submit_shares()
        history.pass_time(2)
        kill(history)
    history.run_to_completion(decides=True)
    upgrade(history, 0)
    assert history.leader().log[: len(log)] == log
    assert not any(volume.kept_generations for volume in history.status.volumes)


@pytest.mark.parametrize("memory", ["intact", "lost before the reuse", "lost after the reuse", "of release 0.4.0"])
def test_only_copy_of_dropped_transactions_is_kept_after_its_volume_is_reused(memory):
    history = production_network("abc")
    history.settle()
    survivor = next(pod for pod in history.processes() if not pod.process.leads)
    survivor.process.slow = True
    history.write()
    dropped = history.committed[len(history.committed)]
    for pod in [pod for pod in history.processes() if pod is not survivor]:
        lose_host(history, pod.machine)
    run_for(history, 1200, 60, lambda: history.status.reason == "ApprovalRequired")
    history.make_requested_decision()
    run_for(history, 200, 20, lambda: is_awaiting_members(history))
    history.run_to_completion()
    assert dropped not in history.leader().log
    if memory == "lost before the reuse":
        history.lose_status()
        history.run_to_completion()
    upgrade_node_pool(history)
    if memory == "lost after the reuse":
        history.lose_status()
        history.run_to_completion()
    elif memory == "of release 0.4.0":
        forget_kept_generations(history)
    history.roll_out(replace=[node.name for node in history.status.live_nodes()])
    history.cluster.add_host("a")
    history.run_to_completion()
    claims = history.cluster.claims
    holders = {name for name in claims if any(dropped in disk.entries for disk in claims[name].generations.values())}
    assert {volume.name for volume in history.status.volumes if volume.kept_generations} == holders != set()
    assert not holders.intersection(history.status.surplus_claims.names if history.status.surplus_claims else ())


def forget_kept_generations(history):
    for volume in history.status.volumes:
        claim = history.cluster.claims[volume.name]
        annotation = read_annotation(claim.annotations[labels.VOLUME_ANNOTATION])
        volume.kept_generations = annotation.kept_generations = None
        history.cluster.annotate_claim(claim.name, claim.uid, write_annotation(annotation), labels.VOLUME_ANNOTATION)


def open_without_reading_a_volume(history):
    """Cut the power, and approve a service from two of the disks. Return the name of the third volume."""
    *rebooted, unread = history.processes()
    history.cluster.power_off(unread.machine)
    for pod in rebooted:
        history.cluster.power_off(pod.machine)
        history.cluster.power_on(pod.machine)
    run_for(history, 900, 20, history.needs_approval)
    history.decide(Action.APPROVE)
    reconcile_until(history, lambda: is_awaiting_members(history))
    history.accept()
    history.submit_shares()
    return unread.volume


def test_unread_volume_is_not_redundant_if_the_recovery_had_no_proof():
    history = opened()
    unread = open_without_reading_a_volume(history)
    reconcile_until(history, lambda: history.status.attempt is None)
    assert history.status.volume(unread).continued_by is None
    history.run_to_completion()
    assert not is_redundant(history, unread)


def test_unread_volume_is_not_redundant_if_a_service_without_a_proof_opened_unobserved():
    history = opened()
    unread = open_without_reading_a_volume(history)
    history.pass_time(2)
    kill(history)
    run_for(history, 600, 20, lambda: history.status.recoveries == 1)
    history.run_to_completion()
    assert history.status.recoveries == 2
    assert not is_redundant(history, unread)


def is_redundant(history, name):
    volume = history.status.volume(name)
    return history.status.service.public_key in (volume.service, volume.continued_by) and not volume.kept_generations


def test_spares_of_an_earlier_service_stay_redundant_after_an_unobserved_opening():
    history = opened()
    upgrade(history, 1)
    spares = set(history.cluster.claims) - {node.volume for node in history.status.live_nodes()}
    kill(history)
    history.run_to_completion()
    kill(history)
    reconcile_until(history, lambda: is_awaiting_members(history))
    history.accept()
    history.submit_shares()
    history.pass_time(2)
    kill(history)
    history.run_to_completion()
    assert history.status.recoveries == 3
    assert {is_redundant(history, spare) for spare in spares} == {True}
