"""A managed cluster. It replaces its hosts in every upgrade, and its disks belong to a zone instead of a host."""

import copy
import json
from collections import Counter
from dataclasses import dataclass, replace
from datetime import datetime, timedelta
from functools import cache
from hashlib import sha256

from ccf_operator.api.node_status import Command
from ccf_operator.api.volume_status import VolumeRecord
from ccf_operator.contract.scrub_report import dump_report, parse_report
from ccf_operator.domain.effects import ScrubVolume
from ccf_operator.domain.observation import ContainerView, CSIVolume, EventView, ReadProgress
from ccf_operator.model import labels
from ccf_operator.model.names import scrubber
from model.ccf_model import Generation, Log, digest
from model.checks.cloud_invariants import VoteTimer, check_other_copies_exist, check_surplus_claims
from model.deferred_history import SNAPSHOT, ScrubbedHistory, ScrubbedKubernetes
from model.kubernetes_model import STORAGE_CLASSES, Violation
from model.ledger_files import count_kept_files, count_present_files
from model.steps.scenarios import has_winner, names
from model.zones import PREFERRED, ZonedHistory, ZonedKubernetes

_KILLED_BY_REBOOT = 255
_DRIVER = "disks.example.com"
UNSYNCED = 2
"""How many entries a ledger loses with its page cache, unless it is synchronous."""
_REPLICATED = 3
"""How many of the newest committed entries a joiner gets from CCF, because they follow the last snapshot."""
_PHASE_DELAY = timedelta(seconds=1)
_QUEUE_FLUSH = timedelta(minutes=5)
"""After this time, the scheduler retries a pod even if no event suggests that it can run now."""
_LONGEST_COPY = timedelta(minutes=2)


@dataclass
class Attachment:
    host: str
    ready_at: datetime
    detached_at: datetime | None = None
    """When the disk becomes free, unless a pod on the same host needs it before then."""
    abandoned_at: datetime | None = None
    """When the Node was deleted, if its kubelet still had the disk mounted."""
    is_deleted: bool = False


@dataclass
class Transfer:
    """The ledger files that a joiner starts from, and when it has received those that it lacks."""

    files: Log
    missing: int
    done_at: datetime


class CloudKubernetes(ZonedKubernetes):
    """A disk attaches to one host of its zone at a time. `Claim.machine` is the last such host.

    The scheduler takes pods in the order of their creation, and does not know where a disk is attached.
    """

    pods_per_host = 3
    """`init` requests one CPU for each node, so three fit on a host with four CPUs. Helper pods always fit."""
    detach_time = timedelta(seconds=10)
    attach_time = timedelta(seconds=15)
    force_detach_time: timedelta | None = timedelta(minutes=7)
    """How long a deleted Node keeps a mounted disk. None stands for `disable-force-detach-on-timeout`."""
    read_time = timedelta(0)
    """How long a helper pod reads its volume."""
    copy_time = timedelta(0)
    """How long a joiner takes to receive one ledger file."""

    def __init__(self, ccf, zones, key=labels.ZONE):
        super().__init__(ccf, zones, key)
        self.attachments: dict[str, Attachment] = {}
        """The attached disks, by PVC name."""
        self.moves = 0
        """How often a disk was attached to another host than its last."""
        self.removed: set[str] = set()
        """The hosts whose VMs were deleted. They never return."""
        self.unattachable: set[str] = set()
        """The PVCs whose disks the cloud fails to attach."""
        self.candidate_delays: dict[str, timedelta] = {}
        """How long after their creation the candidates on each PVC start."""
        self.transfers: dict[str, Transfer] = {}
        """The transfers of all joiners, by pod UID."""
        self.autoscaler = None
        self._helper_hosts: dict[str, str] = {}
        self._helper_starts: dict[str, datetime] = {}
        self._terminated_at: dict[str, datetime] = {}
        """When the termination of each pod was reported, by UID."""
        self._next_try_at: dict[str, datetime] = {}
        """When the scheduler looks at each of these pods again, by UID."""
        self._now = None

    # Hosts

    def hosts(self, zone=None):
        """Return the names of the hosts whose VMs exist."""
        return [name for name in self.machines if name not in self.removed and zone in (None, self.zone(name))]

    def remove_host(self, name, *, unsynced=0):
        """Delete a VM and its Node. `declare_host_lost` deletes only the Node, and the VM keeps running."""
        self.power_off(name, unsynced=unsynced)
        self.declare_host_lost(name, deleted=True, lingers=False)
        self.removed.add(name)
        # Random events select among the first hosts.
        self.machines = dict(sorted(self.machines.items(), key=lambda item: item[0] in self.removed))

    def power_on(self, name, **options):
        if name in self.removed or self.machines[name].on:
            return
        super().power_on(name, **options)
        for pod in self.copying_pods():
            if pod.machine == name:
                pod.stage_code = _KILLED_BY_REBOOT
        for scanner in self.scanners.values():
            if self._is_reading(scanner) and self._helper_hosts[scanner.uid] == name:
                scanner.found = "a part of the progress log"
                scanner.exit_code = _KILLED_BY_REBOOT

    def readmit_host(self, name):
        if name not in self.removed:
            super().readmit_host(name)

    def is_empty(self, host):
        helpers = (self._helper_hosts.get(pod.uid) for pod in self.scanners.values() if pod.found is None)
        return host not in {*(pod.machine for pod in self.pods_and_orphans()), *helpers}

    # The scheduler

    def fits_new_host(self, pod, zone):
        """Return whether the volume and the required terms of a pod allow a new host in a zone."""
        claim = self.claims.get(pod.volume)
        if claim is None or (claim.machine is not None and self.zone(claim.machine) != zone):
            return False
        host = self.add_host(zone)
        fits = self._passes_filters(pod, self._terms[pod.uid], host)
        del self.machines[host], self.labels[host]
        return fits

    def preferred_zones(self, pod):
        terms = self._terms[pod.uid]["affinity"].get("nodeAffinity", {}).get(PREFERRED, ())
        return [
            zone for term in terms[:1] for it in term["preference"].get("matchExpressions", ()) for zone in it["values"]
        ]

    def _hosts_for(self, claim):
        zone = self.zone(claim.machine) if claim.machine is not None else None
        return [host.name for host in self.host_views() if host.schedulable and zone in (None, host.domain(self.key))]

    def _schedule(self, pod):
        claim = self.claims.get(pod.volume)
        if pod.machine is not None or pod.deleting or claim is None or claim.deleting or claim.waits_for or claim.lost:
            return
        if claim.storage_class not in STORAGE_CLASSES:
            return
        if self._is_left_in_queue(pod, claim):
            return
        terms = self._terms[pod.uid]
        load = Counter(other.machine for other in self.pods.values() if self._occupies_host(other))
        feasible = [
            host
            for host in self._hosts_for(claim)
            if host not in self.full and load[host] < self.pods_per_host and self._passes_filters(pod, terms, host)
        ]
        if feasible:
            best = self._best_hosts(pod, feasible)
            pod.machine = min(best, key=lambda host: (load[host], -self._pods_in_zone(host)))
            claim.machine = claim.machine or pod.machine
            claim.affinity = ({self.key: frozenset({self.zone(pod.machine)})},)

    def _is_left_in_queue(self, pod, claim):
        """The scheduler retries a pod when another one frees resources, but not when it stops attracting the pod."""
        required = self._hosts_required_by_affinity(pod)
        if required and required.isdisjoint(self._hosts_for(claim)):
            self._next_try_at.setdefault(pod.uid, self._now + _QUEUE_FLUSH)
        return self._now < self._next_try_at.get(pod.uid, self._now)

    def _occupies_host(self, pod):
        """A kubelet reports the termination of CCF before it makes the pod's phase final."""
        is_phase_final = self._now - self._terminated_at.get(pod.uid, self._now) >= _PHASE_DELAY
        return not pod.rejected and not (pod.terminal and is_phase_final)

    def _remove_if_done(self, pod):
        """A kubelet removes a deleted pod only after it has made its phase final."""
        host = self.machines.get(pod.machine or "")
        if host is None or host.forgets_pods or not self._occupies_host(pod):
            super()._remove_if_done(pod)

    def _helper_host(self, scanner, claim):
        """A helper pod runs alongside the node that uses its volume, or else on any host in the zone."""
        if scanner.uid not in self._helper_hosts and claim.machine is not None:
            hosts = [pod.machine for pod in self._writers(scanner.volume)] or self._hosts_for(claim)
            if hosts:
                self._helper_hosts[scanner.uid] = hosts[0]
        host = self.machines.get(self._helper_hosts.get(scanner.uid))
        if host is None or not host.works or scanner.found is not None or not self._attach(scanner.volume, host.name):
            return None
        started_at = self._helper_starts.setdefault(scanner.uid, self._now)
        return host if self._now - started_at >= self.read_time else None

    # Disks

    def tick(self, now):
        self._now = now
        for pod in self.pods_and_orphans():
            if pod.process is not None:
                pod.process.disk.committed = pod.process.commit
        for name, scanner in list(self.scanners.items()):
            host = self.machines.get(self._helper_hosts.get(scanner.uid))
            if host is not None and host.forgets_pods:
                del self.scanners[name]
        for volume, attachment in list(self.attachments.items()):
            is_held = self._is_held(volume, attachment)
            attachment.detached_at = None if is_held else attachment.detached_at or now + self.detach_time
            if volume not in self.claims or (not is_held and attachment.detached_at <= now):
                self.detach(volume)
        super().tick(now)
        terminated = (pod.uid for pod in self.pods.values() if pod.terminal)
        self._terminated_at = {uid: self._terminated_at.get(uid, now) for uid in terminated}
        if self.autoscaler is not None:
            self.autoscaler.tick(self, now)

    def declare_host_lost(self, name, *, deleted, lingers):
        super().declare_host_lost(name, deleted=deleted, lingers=lingers)
        for attachment in self.attachments.values():
            if deleted and attachment.host == name and attachment.detached_at is None:
                attachment.abandoned_at = attachment.abandoned_at or self._now

    def detach(self, volume):
        """Take a disk from its host. A process that still uses the disk fails at its next write."""
        attachment = self.attachments.pop(volume)
        for pod in list(self._writers(volume)):
            if pod.machine == attachment.host and attachment.abandoned_at is not None:
                pod.process.terminate()
                pod.process.disk.lose_cache(UNSYNCED)

    def _is_held(self, volume, attachment):
        """A disk stays while a process writes to it, and on an unreachable host until that has the taint.

        Kubernetes takes it from a deleted Node after a timeout, even if the host still runs.
        """
        host = self.machines[attachment.host]
        if host.exists:
            attachment.abandoned_at = None
        if attachment.is_deleted:
            return False
        if attachment.abandoned_at is not None:
            timeout = self.force_detach_time
            return not host.forgets_pods or timeout is None or self._now - attachment.abandoned_at < timeout
        if any(pod.machine == host.name for pod in self._writers(volume)):
            return True
        if not host.works or not host.exists:
            return not host.forgets_pods
        pods = (pod for pod in self.pods.values() if pod.volume == volume and not pod.terminal and not pod.rejected)
        helpers = (pod for pod in self.scanners.values() if pod.volume == volume and pod.found is None)
        return host.name in {*(pod.machine for pod in pods), *(self._helper_hosts.get(pod.uid) for pod in helpers)}

    def _attach(self, volume, host):
        """Begin to attach a disk if it is free, and return whether the host can mount it."""
        if volume in self.claims and volume not in self.attachments and volume not in self.unattachable:
            self.attachments[volume] = Attachment(host, self._now + self.attach_time)
            self.moves += self.claims[volume].machine != host
            self.claims[volume].machine = host
        attachment = self.attachments.get(volume)
        return attachment is not None and attachment.host == host and attachment.ready_at <= self._now

    def _sync(self, pod, machine, now):
        if not _has_started(pod) and pod.deleting and not self._is_mounted(pod):
            pod.never_started = True
        elif _has_started(pod) or self._attach(pod.volume, machine.name):
            super()._sync(pod, machine, now)

    def _is_mounted(self, pod):
        attachment = self.attachments.get(pod.volume)
        return attachment is not None and attachment.host == pod.machine and attachment.ready_at <= self._now

    def seconds_until_a_disk_is_ready(self):
        """Return the time until the next disk is attached or detached, or 0 if none is in progress."""
        times = (attachment.detached_at or attachment.ready_at for attachment in self.attachments.values())
        return min(((time - self._now).total_seconds() for time in times if time > self._now), default=0)

    # Ledger files

    def _start_containers(self, pod):
        claim = self.claims.get(pod.volume)
        can_write = claim is not None and not (claim.hangs or claim.full or claim.is_read_only)
        runs_stage = not (pod.deleting or pod.stuck or pod.follows_staging_pod) and pod.record.name in self.config_maps
        can_mount = self.storage.mount_failure(pod.machine) is None
        if can_write and can_mount and runs_stage and self._now < self._staged_at(pod, claim):
            return
        super()._start_containers(pod)
        if pod.stage_code == 0 and pod.uid in self.transfers:
            claim.histories[pod.record.generation] = self.transfers[pod.uid].files

    def _staged_at(self, pod, claim):
        if pod.record.command is Command.RECOVER:
            delay = self.candidate_delays.get(pod.volume)
            return self._now if delay is None else pod.created_at + delay
        target = self.ccf.processes.get(pod.record.join_target)
        if pod.record.history is None or pod.record.history.backfill or target is None:
            return self._now
        if pod.uid not in self.transfers:
            self.transfers[pod.uid] = self._begin_transfer(pod, claim, target)
        return self.transfers[pod.uid].done_at

    def _begin_transfer(self, pod, claim, target):
        wanted = target.log[: target.commit][:-_REPLICATED]
        kept = 0
        if self._is_intact(claim):
            kept = count_kept_files(claim, pod.record.history, target.log)
            if kept < (present := count_present_files(claim, pod.record.history, wanted, target.log)):
                raise Violation(f"{pod.name} copies files that {pod.volume} has: it keeps {kept} of {present}")
        missing = len(wanted[kept:])
        return Transfer(wanted, missing, self._now + min(missing * self.copy_time, _LONGEST_COPY))

    def _is_intact(self, claim):
        return claim.damage is None and not claim.looks_empty

    def copying_pods(self):
        return [pod for pod in self.pods.values() if self._is_copying(pod)]

    def _is_copying(self, pod):
        return pod.uid in self.transfers and not _has_started(pod)

    def copy_progress(self):
        """Return what the `stage` containers report while they receive files."""
        reachable = (pod for pod in self.copying_pods() if self.machines[pod.machine].works)
        return {pod.name: ReadProgress(0, self.transfers[pod.uid].missing, awaits_history=True) for pod in reachable}

    # Observations

    def _view(self, pod):
        view = super()._view(pod)
        if self._is_copying(pod):
            return replace(view, stage=ContainerView(running=True))
        return view if _has_started(pod) or self._is_mounted(pod) else replace(view, ip=None)

    def volume_views(self):
        views = super().volume_views()
        return {name: replace(view, csi=CSIVolume(_DRIVER, f"disk-of-{name}")) for name, view in views.items()}

    def delete_attachment(self, name):
        """Delete a VolumeAttachment, so that the driver detaches its disk."""
        for volume, attachment in list(self.attachments.items()):
            identity = f"disk-of-{self.claims[volume].volume}{_DRIVER}{attachment.host}"
            if name == f"csi-{sha256(identity.encode()).hexdigest()}":
                attachment.is_deleted = True

    def attach_events(self):
        """Return the Events of the pods that wait for a disk which another host has, by pod UID."""
        message = "Multi-Attach error: Volume is already exclusively attached to one node"
        return {
            pod.uid: (EventView("FailedAttachVolume", message, pod.created_at, pod.created_at),)
            for pod in self.pods.values()
            if pod.machine is not None and (attachment := self.attachments.get(pod.volume))
            if attachment.host != pod.machine
        }

    def pod_views(self):
        views = super().pod_views()
        for name, scanner in self.scanners.items():
            if host := self._helper_hosts.get(scanner.uid):
                views[name] = replace(views[name], machine=host, unschedulable=None)
            if scanner.exit_code == _KILLED_BY_REBOOT:
                killed = replace(views[name].scanner.terminated, reason="Unknown", finished_at=self._now)
                views[name] = replace(views[name], phase="Failed", scanner=ContainerView(terminated=killed))
            elif self._is_reading(scanner):
                running = ContainerView(running=True, started_at=self._helper_starts[scanner.uid])
                views[name] = replace(views[name], phase="Running", scanner=running)
        return views

    def _is_reading(self, scanner):
        return scanner.found is None and scanner.uid in self._helper_starts

    def outline(self):
        is_busy = self.seconds_until_a_disk_is_ready() or any(map(self._is_reading, self.scanners.values()))
        is_busy = is_busy or any(pod.terminal and self._occupies_host(pod) for pod in self.pods.values())
        return [*super().outline(), (is_busy and self._now,)]


class LongLedgerKubernetes(CloudKubernetes, ScrubbedKubernetes):
    """Ledgers take time to read and have snapshots, so that their comparison can be deferred."""

    read_time = timedelta(seconds=4)
    copy_time = timedelta(seconds=5)

    def __init__(self, ccf, zones):
        super().__init__(ccf, zones)
        self.has_long_ledgers = True

    def _is_intact(self, claim):
        return super()._is_intact(claim) and claim.name not in self.corrupted


class CloudHistory(ZonedHistory, ScrubbedHistory):
    """A network with an operator member, whose backfill pods run and whose scrubbers remove generations."""

    def __init__(self, *arguments, **pods):
        super().__init__(*arguments, **pods)
        self.vote_timer = VoteTimer()
        self.counts = Counter()
        """How often each thing happened, which shows what a search has covered."""

    def observe(self, between=lambda: None):
        progress, events = self.cluster.copy_progress(), self.cluster.attach_events()
        observation = super().observe(between)
        return replace(observation, read=progress, events=events | observation.events)

    def _do(self, plan, observation, stop_after):
        self.vote_timer.check(self)
        check_surplus_claims(self)
        self.counts["reconcile"] += 1
        self.counts.update(f"obstacle {it.reason}" for it in self.status.obstacles if it.source == "APIServer")
        if self.status.refused_labels is not None:
            self.counts["refused labels in an attempt" if self.status.attempt else "refused labels"] += 1
        if self.status.surplus_claims is not None:
            self.counts["surplus PVC"] += 1
        if self.vote_timer.is_running:
            self.counts["majority before a copy ends" if observation.read else "majority before the vote"] += 1
        return super()._do(plan, observation, stop_after)

    def settle(self, passes=80):
        """Also wait for a vote that is due. The caller may skip minutes next, which would hide a delay."""
        super().settle(passes)
        for _ in range(passes):
            if not self.vote_timer.is_running:
                return
            self.reconcile()

    def carry_out(self, effect, status):
        super().carry_out(effect, status)
        if isinstance(effect, ScrubVolume) and (pod := self.cluster.scanners.get(scrubber(effect.node))):
            pod.removes = effect.remove

    def pass_time(self, seconds):
        super().pass_time(seconds)
        for pod in self.cluster.scanners.values():
            report = parse_report(pod.found or "") if pod.removes else None
            if report is not None and report.damage is None and pod.volume in self.cluster.claims:
                self._remove_generations(self.cluster.claims[pod.volume], pod.removes)
                pod.found = dump_report(replace(report, removed=pod.removes))

    def _remove_generations(self, claim, numbers):
        present = claim.generations.keys() & numbers
        check_other_copies_exist(self, (claim.generations[number] for number in present), "a removed generation")
        for number in present:
            claim.generations[number] = Generation(0)
            claim.histories.pop(number, None)
            self.counts["removed generation"] += 1

    def heal(self):
        super().heal()
        self.cluster.unattachable.clear()
        self.cluster.candidate_delays.clear()


def _has_started(pod):
    """Return whether the kubelet no longer waits for the pod's volume."""
    return pod.process is not None or pod.stage_code is not None or pod.rejected is not None or pod.terminal


@cache
def _production_network(zones, model):
    history = CloudHistory(3, zones, hostSpread="Required")
    history.spec = history.spec.model_copy(update={"storage": type(history.spec.storage)(durability="Synchronous")})
    history.cluster = model(history.ccf, zones)
    if history.cluster.has_long_ledgers:
        snapshots = history.spec.snapshots.model_copy(update={"tx_count": SNAPSHOT})
        history.spec = history.spec.model_copy(update={"snapshots": snapshots})
    history.cluster.settings = history.spec.pods
    history.run_to_completion()
    assert history.is_healthy(), history.status.message
    return history


def production_network(zones="abca", model=CloudKubernetes):
    """Return an open network of three nodes with synchronous writes. `zones` has the zone of each host."""
    return copy.deepcopy(_production_network(zones, model))


def try_to_drain(history, host, passes):
    """Cordon a host and evict its pods. Return whether it was empty within that many reconciles."""
    history.cluster.machines[host].cordoned = True
    for _ in range(passes):
        history.reconcile()
        if not (pods := [pod for pod in history.cluster.pods.values() if pod.machine == host]):
            return True
        for pod in pods:
            if not pod.deleting:
                history.evict(pod.name)
        history.pass_time(max(5, history.cluster.seconds_until_a_disk_is_ready()))
    return False


def drain(history, host):
    assert try_to_drain(history, host, 200), history.status.message


def replace_host(history, host):
    """Add a host in the same zone, drain the old one, and delete it."""
    history.cluster.add_host(history.cluster.zone(host))
    drain(history, host)
    history.cluster.remove_host(host)
    history.write()


def upgrade_node_pool(history):
    """Replace each host in turn."""
    for host in history.cluster.hosts():
        replace_host(history, host)
    history.settle()
    assert history.is_healthy(), history.status.message


def lose_quorum(history, limit):
    """Crash two CCF processes, and return the time until there is a winner, or None. All disks and hosts stay."""
    history.write()
    history.settle()
    for name in names(history)[:2]:
        history.kill(name)
    return time_until_winner(history, limit)


def time_until_winner(history, limit):
    began = history.now
    while history.now - began < limit:
        history.reconcile()
        if has_winner(history):
            return history.now - began
        history.pass_time(min(60, (history.now - began).total_seconds() // 4))
    return None


def with_leftover_volumes(count, zones="abca", model=CloudKubernetes):
    """Return a production network with `count` more volumes, as pool upgrades under release 0.3.0 left them.

    They are older than the current volumes, their nodes are retired, and their hosts are deleted. The operator has not
    reconciled since. To save time, they are copies of the volumes that one upgrade leaves.
    """
    history, originals = copy.deepcopy(_upgraded_without_reuse(zones, model))
    history.status.volumes[:0] = [
        _add_leftover(history, _FIRST_LEFTOVER + index, *originals[index % len(originals)]) for index in range(count)
    ]
    history.statuses.clear()
    return history


_FIRST_LEFTOVER = 100
_FIRST_CURRENT = 500


@cache
def _upgraded_without_reuse(zones, model):
    """Upgrade the pool, and take each volume away as soon as it is spare. Return the history and those volumes."""
    history = production_network(zones, model)
    history.status.counters.next_node = history.status.counters.next_volume = _FIRST_CURRENT
    originals = []
    for host in history.cluster.hosts():
        replace_host(history, host)
        history.settle()
        used = {node.volume for node in history.status.nodes}
        for record in [volume for volume in history.status.volumes if volume.name not in used]:
            originals.append((record, history.cluster.claims[record.name]))
            history.lose_claim(record.name)
            history.status.volumes.remove(record)
    history.settle()
    return history, originals


def _add_leftover(history, number, record, original):
    """Create a PVC with a copy of the original's ledger, and return a record with only the fields of release 0.3.0."""
    name = f"{record.name.rpartition('-')[0]}-{number}"
    node = f"{original.claimed[0].rpartition('-')[0]}-{number}"
    annotation = json.loads(original.annotations[labels.VOLUME_ANNOTATION]) | {"nodeId": digest(node)}
    history.cluster.create_claim(name)
    claim = history.cluster.claims[name]
    history.cluster.claims[name] = replace(
        copy.deepcopy(original),
        name=name,
        uid=claim.uid,
        volume=claim.volume,
        claimed={0: node},
        annotations={labels.VOLUME_ANNOTATION: json.dumps(annotation)},
    )
    return VolumeRecord(
        name=name,
        uid=claim.uid,
        persistent_volume=claim.volume,
        persistent_volume_uid=f"uid-{claim.volume}",
        **record.model_dump(include={"lineage", "service", "next_generation", "storage_class", "storage", "machine"}),
    )
