"""Skipped candidates, deferred comparisons and spare volumes, each combined with a second event."""

import errno
import json
import os
from dataclasses import replace

import pytest

from ccf_operator.api.attempt_status import Deferral
from ccf_operator.api.spec import Recovery
from ccf_operator.contract.scrub_report import dump_report, parse_report
from ccf_operator.domain.effects import ScrubVolume
from ccf_operator.model import labels, names
from ccf_operator.stage.room import report_failure
from model.cloud import LongLedgerKubernetes, production_network, replace_host, upgrade_node_pool
from model.deferred_history import scrubbed
from model.kubernetes_model import IMAGES
from model.steps.scenarios import kill, opened, reconcile_until
from model.steps.volumes import host_in, lose_host, run_for


def test_recovery_waits_for_the_only_volume_whose_host_kept_its_power():
    history = opened()
    history.settle()
    cluster = history.cluster
    survivor = cluster.pods[history.leader().pod]
    history.write()
    history.write()
    for host in [pod.machine for pod in history.processes() if pod is not survivor]:
        cluster.power_off(host, unsynced=2)
        cluster.power_on(host)
    history.kill(survivor.name)
    began, sync = history.now, cluster._sync

    def start_late(pod, machine, now):
        if pod is survivor or pod.volume != survivor.volume or (now - began).total_seconds() >= 10:
            sync(pod, machine, now)

    cluster._sync = start_late
    reconcile_until(history, history.needs_approval)
    assert max(it.tx_id for it in history.status.attempt.candidates).seqno == len(history.committed)


@pytest.mark.parametrize("has_spare", [False, True], ids=["control: new network", "spare in the failed zone"])
def test_node_of_a_failed_zone_is_replaced_when_an_autoscaler_adds_a_host_elsewhere(has_spare):
    history = production_network("abc")
    if has_spare:
        replace_host(history, host_in(history, "c"))
    history.settle()
    lose_host(history, host_in(history, "c"))
    run_for(history, 30, 5)
    new = history.cluster.add_host("a")
    assert run_for(history, 600, 10, lambda: new in history.trusted_machines()) < 120


def test_read_only_spares_get_one_try_each_and_do_not_stop_a_rollout():
    history = production_network("aabbcc")
    upgrade_node_pool(history)
    spares = set(history.cluster.claims) - {node.volume for node in history.status.live_nodes()}
    stage, tried = history.cluster._stage, []

    def stage_unless_read_only(pod):
        if pod.volume not in spares:
            return stage(pod)
        tried.append(pod.volume)
        report = report_failure(OSError(errno.EROFS, os.strerror(errno.EROFS)), pod.record.generation)
        pod.stage_code, pod.stage_message = report.exit_code, json.dumps(report.to_json())
        return None

    history.cluster._stage = stage_unless_read_only
    history.correct_image(IMAGES[1])
    run_for(history, 600, 10)
    assert (history.is_healthy(), history.status.reason) == (True, "Running")
    assert len(tried) == len(set(tried)) > 1


@pytest.mark.parametrize("is_lost", [False, True], ids=["control: status kept", "status lost"])
def test_skipped_history_is_not_called_verified_before_it_is_read(is_lost):
    history = scrubbed()
    cluster = history.cluster
    snapshots = history.spec.snapshots.model_copy(update={"tx_count": 4})
    history.spec = history.spec.model_copy(update={"snapshots": snapshots})
    history.refused = frozenset({ScrubVolume})
    kill(history)
    history.settle()
    history.accept()
    history.submit_shares()
    history.settle()
    assert history.status.attempt is None
    cluster.corrupted = frozenset({max(cluster.claims)})
    read_all_bytes_only_in_whole_scrubs(history)
    if is_lost:
        history.lose_status()
    history.heal()
    run_for(history, 3600, 60)
    assert next(it.reason for it in history.status.conditions if it.type == "LedgersIntact") == "Damaged"


def read_all_bytes_only_in_whole_scrubs(history):
    """A whole scrub takes eight minutes. An incremental one ends at once, and misses damage in older files."""
    cluster, whole = history.cluster, {}
    carry_out, tick, host, views = history.carry_out, cluster.tick, cluster._helper_host, cluster.pod_views

    def record(effect, status):
        carry_out(effect, status)
        if isinstance(effect, ScrubVolume) and effect.whole:
            whole.setdefault(cluster.scanners[names.scrubber(effect.node)].uid, history.now)

    def finishes(pod, claim):
        return None if pod.uid in whole and (history.now - whole[pod.uid]).total_seconds() < 480 else host(pod, claim)

    def report(now):
        tick(now)
        for pod in cluster.scanners.values():
            if pod.uid not in whole and (found := parse_report(pod.found or "")) is not None:
                pod.found = dump_report(replace(found, whole=False, damage=None))

    def labelled():
        marked = {labels.WHOLE_SCRUB: "true"}
        return {name: replace(it, labels=it.labels | marked) if it.uid in whole else it for name, it in views().items()}

    history.carry_out, cluster.tick, cluster._helper_host, cluster.pod_views = record, report, finishes, labelled


@pytest.mark.parametrize("copies", [1, 0], ids=["control: one copy remains", "no copy remains"])
def test_comparison_is_deferred_only_while_a_second_copy_exists(copies):
    history = scrubbed(corrupted=1)
    history.spec = history.spec.model_copy(update={"recovery": Recovery(mode="Manual")})
    kill(history)
    reconcile_until(history, lambda: history.status.reason == "ApprovalRequired")
    for pod in [pod for pod in history.processes() if pod.volume not in history.cluster.corrupted][copies:]:
        lose_host(history, pod.machine)
        history.lose_claim(pod.volume)
    run_for(history, 60, 10)
    (damaged,) = (it for it in history.status.attempt.candidates if it.volume in history.cluster.corrupted)
    assert (damaged.deferral is Deferral.DEFERRED) is bool(copies)
    assert (damaged.result == "Recovered") is bool(copies)


@pytest.mark.parametrize("zones", ["abc", "abcbc"], ids=["control: no host", "disks do not attach"])
def test_last_readable_volume_is_compared_while_the_others_are_awaited(zones):
    history = production_network(zones, LongLedgerKubernetes)
    cluster = history.cluster
    lost = {pod.volume: pod.machine for pod in history.processes() if cluster.zone(pod.machine) != "a"}
    attach = cluster._attach
    cluster._attach = lambda name, host: name not in lost and attach(name, host)
    for host in lost.values():
        cluster.remove_host(host)
    run_for(history, 300, 15)
    assert any(candidate.compared_at for candidate in history.status.attempt.candidates)
