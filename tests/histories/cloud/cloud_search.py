"""Generates and runs the histories of a network that grows old on a managed cluster."""

import argparse
import gc
from dataclasses import dataclass, replace
from datetime import timedelta
from functools import partial
from itertools import groupby
from random import Random

from ccf_operator.api.attempt_status import AttemptPhase, SpecTrial
from ccf_operator.api.rollout_status import RolloutPhase
from ccf_operator.api.spec import Retention
from ccf_operator.domain.nodes.ledger_sources import uncompared_volumes
from ccf_operator.domain.nodes.preferred_hosts import HOST_WAIT
from ccf_operator.domain.recovery.candidates import EXHAUSTED_DELAY
from ccf_operator.domain.volumes.scrub_reasons import MIN_INTERVAL
from ccf_operator.model import labels
from histories.cloud.cloud_events import (
    CLOUD,
    ON_DEMAND,
    admission_change,
    apply_cloud_events,
    change_pod_settings,
    outlast_start_deadlines,
    repair,
    restart_with_memory,
)
from histories.seeded_search import search_seeds, shrink
from histories.service.events import EVENT_HANDLERS, HARMLESS, Event
from histories.service.power_events import DISASTERS
from model.admission import Policy
from model.autoscaler import Autoscaler, check_spread_or_alert
from model.checks.late_hosts import check_nothing_is_blamed, check_verified_volumes_are_kept
from model.cloud import (
    CloudKubernetes,
    LongLedgerKubernetes,
    production_network,
    time_until_winner,
    with_leftover_volumes,
)
from model.kubernetes_model import HOST_MEMORY, Violation
from model.steps.admission import is_ready, reopen_through_members_address, run_until, with_label
from model.steps.deleted_nodes import (
    ASSERTED,
    approve_in_advance,
    delete_majority,
    release_disks_as_advised,
    write_until_the_choice,
)
from model.steps.running_service import run_for
from model.steps.scenarios import assert_healthy_without_loss, has_winner, is_awaiting_members, reconcile_until

_PROGRESS = ("pass", "passes", "wait for disks", "write", "accept", "shares")
_MAINTENANCE = ("replace host", "reclaim host", "day", "delete surplus", "kill", "new image", "capacity")
_AGEING = ("replace host", "replace nodes", "read-only spare", "unreported exit")
_HOST_FAILURES = ("zone failure", "reclaim host", "stranded disk")
_QUORUM_LOSSES = ("crash", "reboot", "late primary")
_BOOT_SECONDS = (20, 60, 150, 300)
_DELETION = "delete the Nodes of a majority"


def _random_events(random, count, *groups):
    """Each group of events is equally likely, whatever its size."""
    kinds = [random.choice(list(random.choice(groups))) for _ in range(count)]
    return [Event(kind, random.randrange(32), random.randrange(8)) for kind in kinds]


def _around(random, disasters, faults):
    return [
        *_random_events(random, random.randrange(8), CLOUD, CLOUD, faults, _PROGRESS),
        *(Event(kind) for kind in ("many writes", "day", "corrupt history") if random.random() < 0.3),
        *_random_events(random, 1, disasters),
        *_random_events(random, random.randrange(20), CLOUD, faults, _PROGRESS, _PROGRESS),
    ]


def _after_approved_loss(random):
    """The disks with the dropped transactions return. Nodes reuse them, leave them, and remove old generations."""
    events = _random_events(random, 1, ["approved loss"])
    for kinds in (["replace nodes", "new image"], ["day"], ["replace nodes", "replace host", "crash"]):
        events += [Event("repair"), *_random_events(random, 1, kinds)]
    faults = _random_events(random, random.randrange(3), CLOUD, EVENT_HANDLERS)
    return _scatter(random, faults, events)


def _scatter(random, faults, events):
    for fault in faults:
        events.insert(random.randint(0, len(events)), fault)
    return events


def _with_data_loss(random):
    events = _after_approved_loss(random) if random.random() < 0.4 else _around(random, DISASTERS, EVENT_HANDLERS)
    return _scatter(random, [Event("lose status")] * (random.random() < 0.3), events)


@dataclass(frozen=True)
class Setup:
    """The network at the start."""

    leftovers: int = 0
    zones: str = "abc"
    long_ledgers: bool = False
    retention: str = "KeepAll"
    approves_deleted_nodes: bool = False


def old_network(setup):
    model = LongLedgerKubernetes if setup.long_ledgers else CloudKubernetes
    if setup.leftovers:
        history = with_leftover_volumes(setup.leftovers, setup.zones, model)
    else:
        history = production_network(setup.zones, model)
    changes = {"storage": history.spec.storage.model_copy(update={"retention": Retention(setup.retention)})}
    history.spec = history.spec.model_copy(update=changes)
    if setup.approves_deleted_nodes:
        approve_in_advance(history, ASSERTED)
    history.counts.clear()
    return history


def assert_reopens_unattended(history):
    """Only the members act. Failed hosts stay down, and no capacity is added."""
    assert time_until_winner(history, timedelta(minutes=2)), history.status.message
    reconcile_until(history, lambda: history.status.attempt.phase is AttemptPhase.AWAITING_MEMBERS, passes=200)
    history.reconcile()
    history.accept()
    history.submit_shares()
    reconcile_until(history, lambda: history.status.attempt is None)
    assert history.status.history[0].approval is None
    history.check_nothing_is_lost()


def recovers_unattended(history, sequence):
    *maintenance, disaster = sequence
    for event in maintenance:
        apply_cloud_events(history, [event])
        repair(history)
        assert history.is_healthy(), history.status.message
    apply_cloud_events(history, [Event("day")] * (disaster.how > 3))
    apply_cloud_events(history, [disaster, *[Event("crash")] * (disaster.kind in _HOST_FAILURES)])
    assert_reopens_unattended(history)


def recovers_on_full_hosts(history, sequence):
    """Each host has room for one node. A disk moves only if its host is lost while its next pod waits for the room."""
    cluster = history.cluster
    for zone in "abc":
        cluster.add_host(zone)
    cluster.pods_per_host, moves = 1, cluster.moves
    apply_cloud_events(history, sequence)
    if not history.counts["lost an awaited host"]:
        assert_reopens_unattended(history)
        assert cluster.moves == moves
        return
    run_for(history, HOST_WAIT.total_seconds() + 5, pause=1)
    waiting = [pod for pod in cluster.pods.values() if pod.machine is None and not pod.deleting]
    assert [pod.name for pod in waiting if history.now - pod.created_at > HOST_WAIT + timedelta(seconds=3)] == []
    recovers_when_repaired(history, [])


def recovers_when_repaired(history, sequence):
    """Reclaimed VMs can need an approval, but their disks have every commit."""
    apply_cloud_events(history, sequence)
    committed = dict(history.committed)
    _await_next_tries(history)
    repair(history, decides=True)
    history.settle()
    # A postponed scrub must not start while the network should idle. It can find damage, which replaces a node.
    history.pass_time(MIN_INTERVAL.total_seconds())
    repair(history)
    assert_healthy_without_loss(history)
    assert not uncompared_volumes(history.status)
    assert committed.items() <= history.committed.items()


def _await_next_tries(history):
    """After a repair, an administrator approves no loss before the next try that the status announces."""
    attempt = history.status.attempt
    is_failing = history.cluster.oom_container is not None or history.cluster.denies_candidates
    if attempt is not None and (is_failing or any(candidate.tries for candidate in attempt.candidates)):
        history.heal()
        run_for(history, EXHAUSTED_DELAY.total_seconds() + 30, pause=30)


def loses_only_what_was_approved(history, sequence):
    apply_cloud_events(history, sequence)
    repair(history, rounds=8, decides=True)
    if history.status.attempt is not None and not history.status.next_step:
        repair(history, rounds=3, decides=True)  # The last decision has only just let the recovery continue.
    if history.leader() is not None and history.status.attempt is None and history.status.outdated is None:
        history.check_nothing_is_lost()
    else:
        assert history.status.next_step, (history.status.reason, history.status.message)


def keeps_its_zones_or_alerts(history, sequence):
    """An autoscaler provides the hosts. The first event only selects its settings, and the zone spread."""
    variant, *events = sequence
    _start_autoscaler(history, variant)
    for event in events:
        apply_cloud_events(history, [event])
        _settle_with_autoscaler(history)
        check_spread_or_alert(history)
    history.check_nothing_is_lost()


def waits_for_late_hosts(history, sequence):
    """An autoscaler provides every host that a pod needs, but takes minutes. The first event selects its settings."""
    variant, *events = sequence
    _start_autoscaler(history, variant)
    for event in events:
        history.statuses.clear()
        apply_cloud_events(history, [event])
        _wait_for_late_hosts(history)
        check_nothing_is_blamed(history.statuses)
        if not history.cluster.full:  # The operator takes a full host in another zone for a free one.
            check_verified_volumes_are_kept(history.statuses)
    history.check_nothing_is_lost()


def _wait_for_late_hosts(history):
    """Only the members act."""
    for _ in range(60):
        run_for(history, 60, pause=15)
        if is_awaiting_members(history):
            history.counts["recovery with an autoscaler"] += 1
            history.accept()
            history.submit_shares()
        elif history.is_healthy() and len(history.cluster.pods) == history.spec.nodes:
            return
    raise AssertionError(history.status.message)


def _start_autoscaler(history, variant):
    cluster = history.cluster
    cluster.autoscaler = Autoscaler(
        follows_preferences=bool(variant.pick % 2),
        zones="".join(sorted({cluster.zone(host) for host in cluster.hosts()})),
        boot_seconds=_BOOT_SECONDS[variant.pick // 2 % len(_BOOT_SECONDS)],
    )
    change_pod_settings(history, zoneSpread="Required" if variant.how % 2 else "Preferred")
    _settle_with_autoscaler(history)


def _settle_with_autoscaler(history):
    """Add no host, and wait until the autoscaler has removed the empty ones."""
    history.heal()
    for _ in range(30):
        run_for(history, 100, pause=10)
        if history.is_healthy() and len(history.cluster.hosts()) == history.spec.nodes:
            return
    is_blocked = history.cluster.autoscaler.sold_out and history.status.next_step
    assert history.is_healthy() or is_blocked, history.status.message


def serves_clients_despite_admission(history, sequence):
    """A webhook is silent or mirrors images, and changes at any moment of a recovery. Only the members act."""
    *changes, disaster = sequence
    history.watch()
    history.cluster.add_host("b")
    for event in changes:
        values = admission_change(event.pick, event.how)
        values["policy"] = Policy.MIRRORS if event.pick % 3 else None
        history.admission.changes.append((history.asked + event.pick * event.how // 4, values))
    apply_cloud_events(history, [disaster])
    try:
        reopen_through_members_address(history, seconds=1800)
        run_until(history, lambda: is_ready(history), seconds=1800)
    except AssertionError as error:
        # If the policy disappears and returns, a replacement can be refused too. The status must then name the repair.
        refused = history.status.refused_labels
        if (
            isinstance(error, Violation)
            or len(changes) < 2
            or refused is None
            or "CREATE" not in history.status.next_step
        ):
            raise
        history.counts["replacement refused too"] += 1
        repair(history)
        assert history.is_healthy(), history.status.message
    history.check_nothing_is_lost()


def outlives_unschedulable_spec(history, sequence):
    """Nobody corrects the spec until the network has all its nodes again, and has recovered from a quorum loss."""
    *events, disaster = sequence
    history.cluster.add_host("b")
    apply_cloud_events(history, events)
    _wait_until_stopped(history)
    apply_cloud_events(history, [disaster])
    assert_reopens_unattended(history)
    repair(history)
    assert history.is_healthy(), history.status.message
    history.check_nothing_is_lost()


def _wait_until_stopped(history):
    for _ in range(20):
        outlast_start_deadlines(history, 1)
        if _has_stopped_with_all_nodes(history):
            return
    raise AssertionError(history.status.message)


def _has_stopped_with_all_nodes(history):
    rollout = history.status.rollout
    return history.status.ready_nodes == "3/3" and rollout is not None and rollout.phase is RolloutPhase.STOPPED


def _with_unschedulable_spec(random):
    """One node fails before, during or after the rollout."""
    events = _random_events(random, 1, ["unschedulable spec"])
    events += _random_events(random, random.randrange(3), ("passes", "write", "start deadlines"))
    fault = _random_events(random, 1, ("kill", "reclaim host", "stranded disk", "replace host", "unreported exit"))
    return [*_scatter(random, fault, events), *_random_events(random, 1, ("crash", "reboot"))]


def recovers_with_a_stopped_spec(history, sequence):
    """A rollout to smaller pods stops for lack of a host. Some hosts then shrink, among other faults."""
    resize, *faults = sequence
    history.request_memory(str(HOST_MEMORY // 2))
    repair(history)
    used = sorted({pod.machine for pod in history.processes()})
    for machine in history.cluster.machines.values():
        machine.tainted = machine.name not in used
    history.request_memory(str(HOST_MEMORY // 8))
    _wait_until_stopped(history)
    apply_cloud_events(history, [Event("crash", resize.pick)])
    restart_with_memory(history, used[resize.how % 3 :], HOST_MEMORY // 4)
    for event in faults:
        run_for(history, 90 + 5 * event.pick, pause=30)
        apply_cloud_events(history, [event])
    history.counts["trial of a stopped spec"] += any(status.tries_stopped_spec for status in history.statuses)
    attempts = (status.attempt for status in history.statuses if status.attempt is not None)
    if any(attempt.spec_trial is SpecTrial.FAILED for attempt in attempts):
        history.counts["failed trial of a stopped spec"] += 1
    recovers_when_repaired(history, [])


def keeps_clients_during_rollouts(history, sequence):
    """A policy begins to refuse the labels of new nodes at any moment of a rollout."""
    history.watch()
    history.cluster.add_host("b")
    history.admission.changes.append((history.asked + sequence[0].pick, {"policy": Policy.PREFIXES}))
    for event in sequence:
        apply_cloud_events(history, [event])
        for _ in range(6):
            run_for(history, 30, pause=10)
            assert len(with_label(history, labels.TRAFFIC)) >= 2, history.status.message
    recovers_when_repaired(history, [])


def survives_deleted_nodes(history, sequence):
    """The Nodes of a majority are deleted, with or without their VMs, and clients keep writing.

    Without later faults, only the members act. With them, an administrator can be needed, but no commit is lost.
    """
    deletion = next((event for event in sequence if event.kind == _DELETION), Event(_DELETION))
    position = sequence.index(deletion) if deletion in sequence else len(sequence)
    for event in sequence[:position]:
        apply_cloud_events(history, [event])
        repair(history)
    delete_majority(history, deletion.pick, deletion.how)
    later_faults = sequence[position + 1 :]
    for event in later_faults:
        run_for(history, 15 * event.pick, pause=60)
        history.write()
        apply_cloud_events(history, [event])
    advice = ""
    if deletion.how % 3 == 1:
        run_for(history, 90, pause=15)
        advice = history.status.next_step
        history.counts["deleted VolumeAttachment"] += release_disks_as_advised(history)
    write_until_the_choice(history)
    committed = dict(history.committed)
    if not later_faults and history.cluster.pods_per_host > 1:
        assert has_winner(history), history.status.message
    approval = history.status.attempt.approval if history.status.attempt is not None else None
    history.counts["deleted Nodes approved in advance"] += approval is not None and approval.standing is not None
    recovers_when_repaired(history, [])
    assert committed.items() <= history.committed.items()
    release_disks_as_advised(history, advice)  # The same commands, long after they were printed.
    attachments = history.cluster.attachments
    assert [pod.name for pod in history.processes() if attachments[pod.volume].is_deleted] == []


KINDS = {
    recovers_unattended: lambda random: [
        *_random_events(random, random.randrange(5), _MAINTENANCE, _AGEING),
        Event("many writes"),
        *_random_events(random, 1, _HOST_FAILURES, (*_QUORUM_LOSSES, "late primary after power cut")),
    ],
    recovers_on_full_hosts: lambda random: [
        *_random_events(random, random.randrange(3), ("write", "many writes")),
        *_random_events(random, 1, ["crash"]),
        *_random_events(random, random.randrange(3), ["lose awaited host"], ("pass", "wait for disks")),
    ],
    recovers_when_repaired: lambda random: _around(random, _QUORUM_LOSSES, HARMLESS),
    loses_only_what_was_approved: _with_data_loss,
    keeps_its_zones_or_alerts: lambda random: _random_events(
        random,
        random.randrange(2, 6),
        ON_DEMAND,
        ON_DEMAND,
        ("replace nodes", "new image", "kill", "day", "reclaim host"),
    ),
    serves_clients_despite_admission: lambda random: [
        *_random_events(random, random.randrange(1, 4), ["admission"]),
        *_random_events(random, 1, ("crash", "reboot")),
    ],
    outlives_unschedulable_spec: _with_unschedulable_spec,
    survives_deleted_nodes: lambda random: [
        *_random_events(random, random.randrange(3), _MAINTENANCE, _AGEING),
        *_random_events(random, 1, [_DELETION]),
        *_random_events(random, random.choice((0, 0, 1, 2, 4)), CLOUD, HARMLESS),
    ],
    recovers_with_a_stopped_spec: lambda random: _random_events(random, random.randrange(2, 6), CLOUD, HARMLESS),
    keeps_clients_during_rollouts: lambda random: _random_events(
        random, random.randrange(1, 4), ("new image", "replace nodes"), ("write", "day", "capacity")
    ),
    waits_for_late_hosts: lambda random: _random_events(
        random,
        random.randrange(3, 5),
        ("rollout on a busy cluster", "new image"),
        ("retire host", "lose host", "rollout on a busy cluster"),
        ("lose majority hosts",),
    ),
}


_WITH_RETRIES = (recovers_when_repaired, loses_only_what_was_approved, recovers_with_a_stopped_spec)


@dataclass(frozen=True)
class Script:
    setup: Setup
    events: list[Event]


def script_of(check, seed, *, with_extra_faults=True):
    random = Random(f"{check.__name__} {seed}")
    leftovers = random.choice((0, 2, 7))
    setup = Setup(
        leftovers,
        zones=random.choice(("abc", "abca")),
        # The snapshot interval of long ledgers is below the API's minimum, so their settings cannot be restored.
        long_ledgers=random.random() < 0.6 and check not in (outlives_unschedulable_spec, recovers_with_a_stopped_spec),
        retention=random.choice(list(Retention)).value,
    )
    events = KINDS[check](random)
    if with_extra_faults and check in (recovers_when_repaired, loses_only_what_was_approved):
        events = _scatter(random, _random_events(random, random.randrange(4), ["admission"]), events)
        if random.random() < 0.4:
            events = _scatter(random, _random_events(random, 1, ["unschedulable spec"]), events)
        setup = replace(setup, approves_deleted_nodes=random.random() < 0.5)
    if with_extra_faults and check in _WITH_RETRIES and random.random() < 0.4:
        position = random.randint(1, len(events))
        events[position:position] = _random_events(random, 1, ["failing candidates"])
    if check is survives_deleted_nodes:
        setup = replace(setup, approves_deleted_nodes=True)
    if check is waits_for_late_hosts:
        setup = replace(setup, approves_deleted_nodes=True, zones=random.choice(("abc", "aaa")))
    return Script(setup, events)


def play(check, script):
    """Return the network after a history, and its failure if it has one."""
    history = old_network(script.setup)
    try:
        check(history, script.events)
    except Exception as error:
        return history, error
    return history, None


def _history_of(seed):
    check = list(KINDS)[seed % len(KINDS)]
    return check, script_of(check, seed)


def play_seed(seed):
    return play(*_history_of(seed))


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("first", type=int, help="the first seed, or the only seed, whose history is then printed")
    parser.add_argument("end", type=int, nargs="?", help="the seed after the last one")
    parser.add_argument("--shrink", action="store_true", help="shorten the history of a single seed that fails")
    arguments = parser.parse_args()
    gc.freeze()
    gc.set_threshold(20_000)
    if arguments.end is not None:
        return int(not search_seeds(range(arguments.first, arguments.end), play_seed))
    check, script = _history_of(arguments.first)
    if arguments.shrink:
        script = shrink(script, partial(play, check))
    history, error = play(check, script)
    messages = (message for message, _ in groupby(status.message for status in history.statuses))
    print(*messages, check.__name__, script, repr(error), sep="\n")
    return int(error is not None)


if __name__ == "__main__":
    raise SystemExit(main())
