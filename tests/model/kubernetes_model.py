"""A model of Kubernetes with failing hosts, disconnected kubelets, PVCs, a scheduler, and pods with finalizers."""

import json
from collections.abc import Iterator
from dataclasses import dataclass, field, replace
from datetime import datetime, timedelta

from ccf_operator.api.durability import Durability
from ccf_operator.api.node_status import Command, NodePlatform, NodeRecord, PodState
from ccf_operator.api.spec import CCFNetworkSpec
from ccf_operator.api.status import NetworkStatus
from ccf_operator.contract.layout import STAGE
from ccf_operator.contract.scrub_report import ScrubReport, dump_report
from ccf_operator.domain.observation import (
    ClaimView,
    ContainerView,
    EventView,
    MachineView,
    PersistentVolumeView,
    PodView,
    SyncReport,
    Terminated,
    staged_with,
)
from ccf_operator.domain.rollout.revisions import revision_of
from ccf_operator.domain.service_identity import IdentityView
from ccf_operator.domain.staging_pods import needs_staging_pod
from ccf_operator.kube.parsing.pods import pod_labels
from ccf_operator.model import labels, names
from ccf_operator.model.quantities import to_bytes
from ccf_operator.model.txid import TxID
from ccf_operator.render.pod import GRACE_SECONDS
from model.ccf_model import (
    Ccf,
    Generation,
    Log,
    Process,
    configurations,
    has_opened,
    last_tx_id,
    read_lineage,
    recoveries_in,
    service_of,
)
from model.image_probes import ImageProbes
from model.releases import RELEASES
from model.storage_driver import StorageDriver, repeated_event
from simulator.versions import Version

IMAGE = "ccf:7"
"""The initial image of the nodes."""
IMAGES = (IMAGE, "ccf:8")
"""The images that can be pulled and that work."""
CRASHING_IMAGE = "ccf:7-crashes"
"""An image that can be pulled, but whose nodes crash at startup."""
PULLED = frozenset({*IMAGES, *RELEASES, CRASHING_IMAGE})
"""All images that can be pulled."""
STORAGE_CLASSES = ("standard", "fast")
"""The existing StorageClasses. The first is the default."""
COPYING_RUNTIME = "kata-without-shared-fs"
"""A RuntimeClass that gives a pod a copy of its volume, so that the node's writes never reach the volume."""
HOST_MEMORY = 32 * 2**30
"""The most memory that a pod can request on an ordinary host, in bytes."""
_EARLY_REPLIES = Version.parse("7.0.15")
FIRST_UID = "0f1e2d3c-0000-0000-0000-000000000000"


class Violation(AssertionError):
    """An invariant was violated."""


def requested_memory(spec: CCFNetworkSpec) -> int:
    """Return the memory that a node's pod requests, in bytes."""
    return to_bytes(str(spec.pods.resources.get("requests", {}).get("memory", 0))) or 0


@dataclass
class Machine:
    name: str
    uid: str
    boot: int = 0
    on: bool = True
    cut: bool = False
    """Whether its kubelet is disconnected from the API server. Its pods keep running."""
    tainted: bool = False
    exists: bool = True
    """Whether its Node object exists."""
    cordoned: bool = False
    lingers: bool = False
    """Whether its pods remain after it was declared lost, because no controller has deleted them yet."""
    cached: list[Generation] = field(default_factory=list)
    """The generations that were written through its page cache since it booted."""
    memory: int = HOST_MEMORY
    """The most memory that one pod can request on it, in bytes."""

    @property
    def works(self) -> bool:
        return self.on and not self.cut

    @property
    def given_up(self) -> bool:
        """Whether the host was declared lost, by a taint or by deleting its Node."""
        return self.tainted or not self.exists

    @property
    def forgets_pods(self) -> bool:
        """Whether a controller removes its pods without asking its kubelet."""
        return not self.lingers and (not self.exists or (self.tainted and not self.works))

    @property
    def first_uid(self) -> str:
        """The UID of its original Node object."""
        return f"uid-{self.name}"


@dataclass
class Pod:
    record: NodeRecord
    """The node's record at the time of the pod's creation."""
    uid: str
    owner_uid: str
    lineage: list[int]
    possibly_opened: list[int]
    """The generations of failed attempts, which `stage` also inspects."""
    recoveries: int
    """The recovery count of the service being recovered."""
    labels: dict[str, str]
    created_at: datetime
    annotations: dict[str, str] = field(default_factory=dict)
    machine: str | None = None
    finalizer: bool = True
    deleting: bool = False
    grace_ends_at: datetime | None = None
    process: Process | None = None
    stage_code: int | None = None
    stage_message: str = ""
    is_late: bool = False
    """Whether a crashed operator's delayed request created it. Its node may already have run and terminated."""
    impostor: bool = False
    """Whether another process responds at its address."""
    image: str = ""
    platform: NodePlatform | None = NodePlatform.VIRTUAL
    runtime_class: str | None = None
    memory: int = 0
    """The memory that it requests, in bytes."""
    stuck: PodState | None = None
    """The state in which it is stuck."""
    has_lost_sandbox: bool = False
    """Whether its kubelet reports, after a reboot, that it will stay stuck."""
    out_of_memory: bool = False
    """Whether its container was killed for exceeding the memory limit."""
    failed_to_write: bool = False
    """CCF aborted because its volume was full."""
    never_started: bool = False
    """Whether it terminated while stuck. No container is running, and CCF never started."""
    rejected: str | None = None
    """Why its kubelet rejected it. Its process may keep running, but the kubelet reports no container status."""
    reports: str = "deleted"
    """When the kubelet stops a rejected pod and reports the termination: `now`, when `deleted`, or `never`."""
    seen: ContainerView = field(default_factory=ContainerView)
    """The status that the kubelet reported for the container `ccf`."""
    is_staging: bool = False
    """Whether this is a staging pod, which runs only `stage`."""
    is_gated: bool = False
    sync_hangs_since: datetime | None = None
    stage_hangs: bool = False
    """Whether `stage` waits for a disk that hangs. It cannot be killed."""
    grace_seconds: int = GRACE_SECONDS
    killed_at: datetime | None = None
    """When the kubelet sends SIGKILL, because the process did not react to SIGTERM."""
    sidecars: dict[str, ContainerView] = field(default_factory=dict)
    admitted_spec: dict | None = None
    """The spec that a placement rule admitted. Without such a rule, the pod is as its record describes it."""
    mount_failure: tuple[str, str] | None = None
    """The reason and the message of the Event that reports why its volume is not mounted."""

    def fits(self, machine: Machine) -> bool:
        """Return whether a host is large enough for the pod."""
        return self.memory <= machine.memory

    @property
    def awaits_sidecar(self) -> bool:
        """Whether a sidecar has not started, which keeps the pod Pending."""
        return any(not view.running and view.terminated is None for view in self.sidecars.values())

    @property
    def durability(self) -> Durability:
        """The durability that the pod was created for."""
        return self.record.durability.mode if self.record.durability is not None else Durability.NONE

    @property
    def syncs_periodically(self) -> bool:
        return self.record.durability is not None and self.record.durability.syncs_periodically

    @property
    def has_sync_container(self) -> bool:
        return self.syncs_periodically and not self.is_staging and not self.record.own_vm

    @property
    def follows_staging_pod(self) -> bool:
        return self.record.staging is not None and not self.is_staging

    @property
    def name(self) -> str:
        return names.staging_pod(self.record.name) if self.is_staging else self.record.name

    @property
    def volume(self) -> str:
        return self.record.volume

    @property
    def terminal(self) -> bool:
        over = self.rejected is not None and self.process is not None and not self.process.alive
        has_exited = self.stage_code is not None if self.is_staging else self.stage_code not in (None, 0)
        return self.seen.terminated is not None or has_exited or self.never_started or over


@dataclass
class Staged:
    """The data that `stage` prepared in a generation for CCF to start from."""

    ledger: Log = field(default_factory=list)
    is_partial: bool = False
    snapshot: int | None = None
    aborts: bool = False
    has_pid_file: bool = False


@dataclass
class Claim:
    uid: str
    network_uid: str
    machine: str | None = None
    generations: dict[int, Generation] = field(default_factory=dict)
    claimed: dict[int, str] = field(default_factory=dict)
    """Which node has claimed which generation."""
    staged: dict[int, Staged] = field(default_factory=dict)
    histories: dict[int, Log] = field(default_factory=dict)
    """The committed files that `stage` linked or received for the joiner of each generation."""
    lineages: dict[int, list[int]] = field(default_factory=dict)
    """The ancestors of each generation."""
    recoveries: dict[int, int] = field(default_factory=dict)
    """For each generation, the recovery count of the service that its node was created for."""
    attempts: dict[int, int | None] = field(default_factory=dict)
    """For each generation, the attempt that its node was created for."""
    annotations: dict[str, str] = field(default_factory=dict)
    full: bool = False
    """Whether the volume has no free space."""
    is_read_only: bool = False
    """Whether its file system is read-only after an error. `History.heal` does not repair that."""
    hangs: bool = False
    """Whether all I/O on the volume blocks, on any host."""
    damage: int | None = None
    """If the ledger is damaged, the number of entries that a survey finds intact."""
    looks_empty: bool = False
    """Candidates find no ledger, for example because another disk was mounted."""
    foreign: bool = False
    """Whether data from outside the network was put on the volume."""
    storage_class: str = STORAGE_CLASSES[0]
    deleting: bool = False
    retained: bool = True
    """Whether the PersistentVolume is retained when the PVC is deleted."""
    idle: bool = False
    """Whether only released pods, or none, used the PVC when it was deleted. Nothing can then protect it."""
    waits_for: str | None = None
    """The PersistentVolume that it waits to bind, which still refers to the deleted PVC."""
    lost: bool = False
    """Whether its PersistentVolume was deleted. Pods that use it keep running."""
    name: str = ""
    volume: str = ""
    """The name of its PersistentVolume, which is never reused."""
    affinity: tuple[dict[str, frozenset[str]], ...] | None = None
    """The node affinity of its PersistentVolume."""

    def remove_failed_tries(self, attempt: int | None, lineage: list[int], possibly_opened: list[int]) -> None:
        """Do what `stage.failed_tries` does. The generations of the model have no copies of their ancestors."""
        tries = [
            number
            for number in sorted(self.claimed)
            if (self.attempts.get(number), self.lineages.get(number)) == (attempt, lineage)
            and number not in possibly_opened
        ]
        for number in tries[:-1]:
            entries = self.generations[number].entries if number in self.generations else []
            if not any(entry.status for entry in entries[1:]):
                for records in (self.generations, self.claimed, self.staged, self.lineages, self.recoveries):
                    records.pop(number, None)


@dataclass
class Scanner:
    """A helper pod that reads a volume. It finishes as soon as its host is healthy."""

    uid: str
    volume: str
    owner_uid: str
    created_at: datetime
    found: str | None = None
    role: labels.Role = labels.Role.SCANNER
    done_at: datetime | None = None
    exit_code: int = 0
    looks_for: tuple[int, TxID] | None = None
    """The generation and the transaction of a write check."""
    removes: tuple[int, ...] = ()
    """The generations that a scrubber removes if the ledger is intact."""
    fails_to_mount_on: str | None = None
    """The host on which it waits for a storage driver that is down."""


class Kubernetes:
    """The cluster: time passes with `tick`."""

    def __init__(self, ccf: Ccf, machines: int) -> None:
        self.ccf = ccf
        self.machines = {f"m{n}": Machine(f"m{n}", f"uid-m{n}") for n in range(machines)}
        self.pods: dict[str, Pod] = {}
        self.orphans: list[Pod] = []
        """Pods that were removed while their processes ran; their kubelets do not know that yet."""
        self.claims: dict[str, Claim] = {}
        self.released: dict[str, Claim] = {}
        """The contents of retained volumes whose PVCs are gone, by PersistentVolume name."""
        self.destroyed: list[str] = []
        """Volumes that were destroyed with a PVC that was deleted while in use."""
        self.provisioned: list[str] = []
        """The PVC name of each volume that was ever provisioned."""
        self.default_class = STORAGE_CLASSES[0]
        """The class that admission writes into a new PVC without one. A PVC keeps it if the default changes."""
        self.storage = StorageDriver()
        self.namespace_terminating = False
        self.scanners: dict[str, Scanner] = {}
        self.probes = ImageProbes()
        self.config_maps: set[str] = set()
        self.deleted_config_maps: set[str] = set()
        """ConfigMaps that were deleted, but not by the operator."""
        self.answer_to_stage: list[str] = []
        """The nodes that the `stage` container of a candidate reaches, even if the operator cannot."""
        self.oom_container: str | None = None
        """Which container of the next candidates needs more memory than it gets: `stage` or `ccf`."""
        self.denies_candidates = False
        """Whether `stage` lacks the permission to read the volumes of the next candidates."""
        self.snapshot: int | None = None
        """The seqno of the snapshot that candidates start from, if allowed. It cannot be sent to joiners."""
        self.has_long_ledgers = False
        """Whether candidates, if allowed, leave the start of their ledgers to comparers. CCF does not read it."""
        self.sticks: list[PodState] = []
        """The state in which each of the next pods gets stuck."""
        self.stuck_after_staging: set[str] = set()
        """The nodes whose own pod gets stuck after their staging pod has succeeded."""
        self.spoiled = dict[str, str]()
        """Maps an image to another image whose behaviour its new pods have."""
        self.platform: NodePlatform | None = NodePlatform.VIRTUAL
        """The platform that new nodes report. With None, their reports cannot be read."""
        self.supports_synchronous_writes = True
        """Whether the volumes' file system obeys the flag for synchronous writes."""
        self.classes_without_synchronous_writes: set[str] = set()
        """The StorageClasses whose file system does not obey it, even if the others do."""
        self.has_shared_storage = False
        """Whether every host can mount every volume, even while another host writes to it."""
        self.cached_in_vms = 0
        """How many unsynced entries a pod with its own VM loses when it terminates."""
        self.sidecar_faults: dict[str, ContainerView] = {}
        """The state that a sidecar with this name gets instead of starting. The kubelet retries while it waits."""
        self._grace_left: dict[str, timedelta] = {}
        """The time until SIGKILL, by pod name."""
        self.uids = 0
        self.network_uid = FIRST_UID
        self.identity: IdentityView | None = None
        """The content of the service identity ConfigMap."""
        self.forgetful = False
        """Whether the status was restored or edited, so that plans can be older than the volumes."""

    # Operator actions

    def create_claim(self, name: str, storage_class: str | None = None, size: str = "10Gi") -> None:
        if name not in self.claims:
            others = sum(volume == name for volume in self.provisioned)
            self.provisioned.append(name)
            volume = f"pv-{name}" if others == 0 else f"pv-{name}.{others}"
            self.claims[name] = Claim(self._uid(), self.network_uid, name=name, volume=volume)
            self.claims[name].storage_class = storage_class or self.default_class
            if self.storage.disks:
                self.storage.add_disk(name, size)

    def reclaim(self, name: str, volume: str) -> None:
        if name not in self.claims:
            self.claims[name] = Claim(self._uid(), self.network_uid, waits_for=volume, name=name, volume=volume)

    def annotate_claim(self, name: str, uid: str, annotation: str | None, key: str = labels.VOLUME_ANNOTATION) -> None:
        claim = self.claims.get(name)
        if claim is not None and claim.uid == uid:
            claim.annotations = {name: text for name, text in (claim.annotations | {key: annotation}).items() if text}

    def scan(self, volume: str, claim_uid: str, now: datetime) -> None:
        name = names.volume_scanner("bank", claim_uid)
        if volume in self.claims and self.claims[volume].uid == claim_uid and name not in self.scanners:
            self.scanners[name] = Scanner(self._uid(), volume, self.network_uid, now)

    def scrub(self, name: str, volume: str, now: datetime) -> None:
        if volume in self.claims and name not in self.scanners:
            self.scanners[name] = Scanner(self._uid(), volume, self.network_uid, now, role=labels.Role.SCRUBBER)

    def check_writes(self, record: NodeRecord, tx_id: TxID, now: datetime) -> None:
        name = names.write_checker(record.name)
        self.scrub(name, record.volume, now)
        if name in self.scanners:
            self.scanners[name].looks_for = record.generation, tx_id

    def compare(self, name: str, volume: str, now: datetime) -> None:
        if volume in self.claims and name not in self.scanners:
            self.scanners[name] = Scanner(self._uid(), volume, self.network_uid, now, role=labels.Role.COMPARER)

    def create_node(
        self,
        name: str,
        status: NetworkStatus,
        now: datetime,
        image: str,
        *,
        is_late: bool,
        admitted_spec: dict | None = None,
    ) -> None:
        record = status.node(name)
        assert record is not None, "a node is created only when it is on record"
        self.config_maps.add(name)
        is_staging = needs_staging_pod(record)
        if (names.staging_pod(name) if is_staging else name) in self.pods:
            return
        lineage, possibly_opened, recoveries = list[int](), list[int](), status.service.recovery_count
        if record.command is Command.RECOVER:
            assert status.attempt is not None
            candidate = next(c for c in status.attempt.candidates if c.node == name)
            lineage, possibly_opened = list(candidate.lineage), list(candidate.possibly_opened)
            recoveries = status.attempt.base_recovery_count
        role = labels.Role.CANDIDATE if record.command is Command.RECOVER else labels.Role.NODE
        network = names.NetworkRef("bank", "default", self.network_uid)
        marks = {
            **labels.node_labels(network, name, record.volume, record.generation, record.command.value),
            labels.ROLE: role.value,
        }
        made = Pod(
            record, self._uid(), self.network_uid, lineage, possibly_opened, recoveries, marks, now, is_late=is_late
        )
        made.is_staging, made.image = is_staging, IMAGE if is_staging else self.spoiled.get(image, image)
        made.is_gated, made.stuck = made.follows_staging_pod, self._where_stuck(made)
        made.platform, made.admitted_spec = self.platform, admitted_spec
        self.pods[made.name] = made

    def _where_stuck(self, pod: Pod) -> PodState | None:
        if pod.follows_staging_pod and pod.name in self.stuck_after_staging:
            return PodState.STAGED
        if not self.sticks or pod.follows_staging_pod:
            return None if pod.image in PULLED else PodState.PULLING
        state = self.sticks.pop(0)
        if pod.is_staging and state is PodState.STAGED:
            self.stuck_after_staging.add(pod.record.name)
            return None
        return state

    def ungate(self, name: str, uid: str) -> None:
        if (pod := self.pods.get(name)) is not None and pod.uid == uid:
            pod.is_gated = False

    def would_destroy_volume(self, name: str) -> bool:
        """Return whether removing this node pod or helper pod would destroy a volume."""
        pod, reader = self.pods.get(name), self.scanners.get(name)
        volume = pod.volume if pod is not None else reader.volume if reader is not None else ""
        claim = self.claims.get(volume)
        if claim is None or not claim.deleting or claim.retained or self.namespace_terminating:
            return False
        return name in self._users(volume)

    def _users(self, volume: str) -> set[str]:
        """Return the scheduled pods that use a PVC. They block its deletion, even after they terminate."""
        nodes = {pod.name for pod in self.pods.values() if pod.volume == volume and pod.machine is not None}
        return nodes | {name for name, pod in self.scanners.items() if pod.volume == volume and pod.found is not None}

    def delete_pod(self, name: str, uid: str, grace_seconds: int | None = None) -> None:
        self.probes.delete(name, uid)
        if name in self.scanners and self.scanners[name].uid == uid:
            del self.scanners[name]
        pod = self.pods.get(name)
        if pod is not None and pod.uid == uid:
            pod.deleting = True
            pod.grace_seconds = min(pod.grace_seconds, grace_seconds or GRACE_SECONDS)
            self._remove_if_done(pod)

    def release_pod(self, name: str, uid: str) -> None:
        pod = self.pods.get(name)
        if pod is not None and pod.uid == uid:
            pod.deleting, pod.finalizer = True, False
            self._remove_if_done(pod)

    def hold_pod(self, name: str, uid: str) -> None:
        pod = self.pods.get(name)
        if pod is not None and pod.uid == uid and not pod.deleting:
            pod.finalizer = True

    def label(self, name: str, uid: str, changes: tuple[tuple[str, str | None], ...]) -> None:
        pod = self.pods.get(name)
        if pod is None or pod.uid != uid:
            return
        for key, value in changes:
            if value is None:
                pod.labels.pop(key, None)
            else:
                pod.labels[key] = value

    def annotate_pod(self, name: str, uid: str, changes: tuple[tuple[str, str | None], ...]) -> None:
        if (pod := self.pods.get(name)) is not None and pod.uid == uid:
            pod.annotations = {key: value for key, value in (pod.annotations | dict(changes)).items() if value}

    def _uid(self) -> str:
        self.uids += 1
        return f"uid-{self.uids}"

    def _remove_if_done(self, pod: Pod) -> None:
        machine = self.machines.get(pod.machine or "")
        gone = machine is None or machine.forgets_pods
        if pod.deleting and not pod.finalizer and (pod.terminal or gone) and self.pods.pop(pod.name, None) is not None:
            self.orphans.append(pod)

    # Controllers and kubelets

    def tick(self, now: datetime) -> None:
        self._grace_left.clear()
        self._expand_disks(now)
        for pod in self.pods_and_orphans():
            if pod.syncs_periodically and pod.process is not None and pod.sync_hangs_since is None:
                pod.process.disk.sync()  # The sync also runs once after CCF has exited.
        for pod in list(self.pods.values()):
            if not pod.is_gated:
                self._schedule(pod)
        self.probes.tick(now)
        self._stop_orphans()
        self._protect_claims()
        for pod in list(self.pods.values()):
            machine = self.machines.get(pod.machine or "")
            self._remove_if_done(pod)  # Its termination was reported in an earlier tick.
            if machine is not None and machine.given_up and not machine.lingers:
                pod.deleting = True  # pod garbage collection, or eviction by the taint
            if machine is not None and machine.works and machine.exists:
                self._sync(pod, machine, now)
        for scanner in self.scanners.values():
            claim = self.claims.get(scanner.volume)
            is_blocked = self.storage.is_down and claim is not None and scanner.found is None
            scanner.fails_to_mount_on = claim.machine if is_blocked else None
            if is_blocked:
                continue
            machine = self._helper_host(scanner, claim) if claim is not None and not claim.hangs else None
            if claim is None or machine is None or not machine.works or not machine.exists or machine.tainted:
                continue
            scanner.done_at = scanner.done_at or now
            if scanner.looks_for is not None:
                generation, tx_id = scanner.looks_for
                disk = claim.generations.get(generation, Generation(0))
                is_found = disk.base < tx_id.seqno <= disk.base + len(disk.entries)
                scanner.found, scanner.exit_code = "", 0 if is_found else 4
            elif scanner.role is labels.Role.SCRUBBER:
                report = ScrubReport(True, None, None, 0, None, 1, int(not claim.full), 1)
                scanner.found = dump_report(self.storage.measured(scanner.volume, report))
            elif scanner.role is labels.Role.COMPARER:
                scanner.found, scanner.exit_code = ("", 0) if claim.damage is None else ("a file has changed", 1)
            else:
                scanner.found = json.dumps(
                    {
                        "annotation": _scanned_annotation(claim),
                        "manifests": {
                            "networks": [claim.network_uid],
                            "volumes": [scanner.volume],
                            "generations": sorted(claim.claimed),
                        },
                        "problems": [],
                    }
                )

    def _expand_disks(self, now: datetime) -> None:
        self.storage.tick(now)
        for name in self.storage.disks if self.storage.expands_online else ():
            if any(self._writers(name)):
                self._grow_file_system(name)

    def _grow_file_system(self, volume: str) -> None:
        if volume in self.claims and self.storage.grow_file_system(volume):
            self.drain(volume)

    def _helper_host(self, scanner: Scanner, claim: Claim) -> Machine | None:
        """Return the host on which a helper pod has mounted its volume."""
        return self.machines.get(claim.machine or "")

    def begin_to_delete_claim(self, name: str, *, retained: bool) -> None:
        """Mark a PVC for deletion. It is removed when no pod uses it."""
        claim = self.claims[name]
        held = any(user in self.scanners or self.pods[user].finalizer for user in self._users(name))
        claim.deleting, claim.retained, claim.idle = True, retained, not held

    def _protect_claims(self) -> None:
        """Remove the terminating PVCs that no pod uses, and retain or destroy their volumes."""
        for name, claim in list(self.claims.items()):
            if not claim.deleting or self._users(name):
                continue
            del self.claims[name]
            if claim.machine is not None and claim.retained:
                self.released[claim.volume] = claim
            elif claim.machine is not None and not claim.idle:
                self.destroyed.append(claim.volume)

    def retain(self, volume: str) -> None:
        """Set a PersistentVolume's reclaim policy to Retain."""
        for claim in self.claims.values():
            if claim.volume == volume:
                claim.retained = True

    def rebind(self, volume: str) -> None:
        """Clear a PersistentVolume's reference to its deleted PVC, so that the waiting PVC binds."""
        waiting = next((name for name, claim in self.claims.items() if claim.waits_for == volume), None)
        held = self.released.get(volume)
        if waiting is not None and held is not None:
            claim = self.claims[waiting]
            del self.released[volume]
            held.uid, held.deleting, held.annotations = claim.uid, False, {}
            self.claims[waiting] = held

    def _stop_orphans(self) -> None:
        """Stop the processes of removed pods, as a kubelet does before it starts other pods."""
        for pod in list(self.orphans):
            machine = self.machines[pod.machine or ""] if pod.machine is not None else None
            if pod.process is None or not pod.process.alive:
                self.orphans.remove(pod)
            elif machine is not None and machine.works and machine.exists:
                self._end(pod.process)

    def _schedule(self, pod: Pod) -> None:
        claim = self.claims.get(pod.volume)
        if pod.machine is not None or pod.deleting or claim is None or claim.deleting or claim.waits_for or claim.lost:
            return
        if claim.storage_class not in STORAGE_CLASSES:
            return
        held = {
            p.machine
            for p in self.pods.values()
            if p.machine
            and not p.terminal
            and not p.rejected
            and p.labels.get(labels.ROLE) != labels.Role.CANDIDATE.value
        }
        free = [
            m.name
            for m in self.machines.values()
            if m.works
            and m.exists
            and not m.tainted
            and not m.cordoned
            and pod.fits(m)
            and (claim.machine in (None, m.name) or self.has_shared_storage)
            and (m.name not in held or pod.labels.get(labels.ROLE) == labels.Role.CANDIDATE.value)
        ]
        if free:
            pod.machine = claim.machine = claim.machine if claim.machine in free else free[0]

    def _why_unschedulable(self, pod: Pod) -> str:
        is_too_large = any(machine.exists and not pod.fits(machine) for machine in self.machines.values())
        return "Insufficient memory" if is_too_large else "no machine"

    def _sync(self, pod: Pod, machine: Machine, now: datetime) -> None:
        if pod.rejected is not None:
            self._report_rejected(pod, now)
            return
        if pod.process is None and pod.stage_code is None and not pod.stage_hangs:
            self._start_containers(pod)
        if pod.process is not None and pod.process.alive and pod.deleting:
            self._stop(pod, pod.process, now)
        elif pod.process is not None and pod.process.alive:
            pod.seen = ContainerView(running=True, started_at=pod.seen.started_at or now)
            for name, view in pod.sidecars.items():
                if not view.running and view.terminated is None:
                    pod.sidecars[name] = self.sidecar_faults.get(name, ContainerView(running=True, ready=True))
        elif pod.process is not None and pod.seen.terminated is None:
            pod.seen = ContainerView(started_at=now, terminated=_ccf_termination(pod))

    def _start_containers(self, pod: Pod) -> None:
        pod.mount_failure = self.storage.mount_failure(pod.machine)
        if pod.stuck is not None or pod.mount_failure is not None:
            pod.never_started = pod.never_started or pod.deleting
            return
        if pod.deleting and pod.follows_staging_pod:
            pod.never_started = True
            return
        if pod.deleting:
            pod.stage_code = 137
            return
        if pod.volume not in self.claims or pod.record.name not in self.config_maps:
            return  # The kubelet waits for the PVC and the ConfigMap.
        if self.claims[pod.volume].hangs:
            pod.stage_hangs = not pod.follows_staging_pod
            return
        self._grow_file_system(pod.volume)
        if not pod.follows_staging_pod:
            self._stage(pod)
        if not pod.is_staging and pod.stage_code in (None, 0):
            self._start_ccf(pod)

    def _stop(self, pod: Pod, process: Process, now: datetime) -> None:
        """Send SIGTERM, and SIGKILL after the grace period."""
        if process.runs and not process.waits_for_disk:
            process.unwritten = 0  # CCF finishes its queued writes before it exits normally.
            self._end(process)
            pod.seen = ContainerView(started_at=now, terminated=Terminated(0, "Completed"))
            return
        pod.killed_at = pod.killed_at or now + timedelta(seconds=pod.grace_seconds)
        if now < pod.killed_at:
            self._grace_left[pod.name] = pod.killed_at - now
            return
        self._end(process)
        if not process.alive:
            pod.seen = ContainerView(started_at=now, terminated=Terminated(137, "Error"))

    def _report_rejected(self, pod: Pod, now: datetime) -> None:
        """Stop a rejected pod and report its termination, at the time that `reports` selects."""
        if pod.process is None:
            pod.never_started = True
        elif pod.deleting or pod.reports == "now":
            ran = pod.process.alive
            self._end(pod.process)
            if pod.reports != "never" and not pod.process.alive:
                pod.seen = ContainerView(terminated=Terminated(137, "Error" if ran else "ContainerStatusUnknown"))

    def _stage(self, pod: Pod) -> None:
        """Simulate the `stage` program."""
        claim, generation = self.claims[pod.volume], pod.record.generation
        pod.out_of_memory = self.oom_container is not None and pod.record.command is Command.RECOVER
        if pod.out_of_memory and self.oom_container == STAGE:
            pod.stage_code = 137
            return
        if self.denies_candidates and pod.record.command is Command.RECOVER:
            pod.stage_code, pod.stage_message = 1, "PermissionError: [Errno 13] Permission denied"
            return
        if claim.claimed.get(generation) == pod.record.name and pod.is_late:
            pod.stage_code = 3  # `stage` refuses a generation that has its manifest
            return
        if generation in claim.claimed:
            if self.forgetful:
                self._refuse(pod, claim, generation)
                return
            raise Violation(f"{pod.name} is to write generation {generation} of {pod.volume}, which is taken")
        if (self.forgetful or pod.is_late) and max(claim.claimed, default=-1) > generation:
            self._refuse(pod, claim, generation)
            return
        if pod.record.command is Command.RECOVER and self.answer_to_stage:
            report = {"version": 1, "outcome": "Written", "alive": self.answer_to_stage}
            pod.stage_code, pod.stage_message = 7, json.dumps(report)
            return
        if claim.is_read_only:
            error = "OSError: [Errno 30] Read-only file system"
            pod.stage_code, pod.stage_message = 9, json.dumps({"version": 1, "outcome": "DiskError", "error": error})
            return
        if pod.record.command is Command.RECOVER:
            claim.remove_failed_tries(pod.record.attempt, pod.lineage, pod.possibly_opened)
        if claim.full or not self.storage.fits_ledger(pod.volume):
            pod.stage_code, pod.stage_message = (
                8,
                json.dumps(
                    {"version": 1, "outcome": "NoRoom", "error": "2 bytes would be written", "missingBytes": 1234567}
                ),
            )
            return
        claim.claimed[generation], claim.lineages[generation] = pod.record.name, pod.lineage
        claim.recoveries[generation], claim.attempts[generation] = pod.recoveries, pod.record.attempt
        if self.snapshot is not None and pod.record.history is not None and pod.record.history.required:
            pod.stage_code = 10
            pod.stage_message = json.dumps({"version": 1, "outcome": "NoSnapshot", "error": "none can be had"})
            return
        claim.generations.setdefault(generation, Generation(0))
        if pod.record.command is Command.RECOVER:
            self._require_no_writer(pod)
            self._survey(pod, claim)
        else:
            pod.stage_code, claim.staged[generation] = 0, Staged()
            history = pod.record.history
            if history is not None and history.fresh_snapshot is not None and history.least_snapshot is None:
                pod.stage_message = json.dumps({"version": 1, "outcome": "Staged", "shortLedger": True})
        if pod.stage_code == 0 and pod.durability is Durability.SYNCHRONOUS:
            self._enable_synchronous_writes(pod, claim, claim.generations[generation])

    def _enable_synchronous_writes(self, pod: Pod, claim: Claim, disk: Generation) -> None:
        """Set the flag and report it. A pod's own VM mounts the volume differently, which `stage` cannot see."""
        works = self.supports_synchronous_writes and claim.storage_class not in self.classes_without_synchronous_writes
        disk.is_synchronous = works and not pod.record.own_vm
        report = json.loads(pod.stage_message) if pod.stage_message else {"version": 1, "outcome": "Staged"}
        pod.stage_message = json.dumps(report | {"sync": {"latencyMs": 1} if works else {"problem": "It is zfs."}})

    def _require_no_writer(self, pod: Pod) -> None:
        """A writer on another host is an exception. It was wrongly declared lost, and `stage` can miss it."""
        running = [p for p in self._writers(pod.volume) if not _is_late(pod, p)]
        if running := [p for p in running if p.machine == pod.machine or not self.has_shared_storage]:
            raise Violation(f"candidate {pod.name} starts on {pod.volume} while {running[0].name} writes to it")

    def _start_ccf(self, pod: Pod) -> None:
        claim, generation = self.claims[pod.volume], pod.record.generation
        if (staged := claim.staged.get(generation)) is None:
            raise Violation(f"{pod.name} starts on generation {generation} of {pod.volume}, which was not staged")
        pod.stage_code, disk = 0, claim.generations[generation]
        if pod.runtime_class == COPYING_RUNTIME:
            disk = Generation(0)
        if staged.has_pid_file:
            if not self.forgetful:
                raise Violation(f"{pod.name} starts a second time on generation {generation} of {pod.volume}")
            pod.seen = ContainerView(terminated=Terminated(103, "Error"))
            return
        staged.has_pid_file = True
        if pod.record.command is Command.RECOVER:
            self._require_no_writer(pod)
            self._recover(pod, staged, disk)
            pod.out_of_memory = self.oom_container is not None
            if pod.out_of_memory and pod.process is not None:
                self._end(pod.process)
        else:
            pod.process = (
                self.ccf.start(pod.name, disk)
                if pod.record.command is Command.START
                else self.ccf.join(pod.name, pod.record.join_target or "", pod.record.service_certificate, disk)
            )
        assert pod.process is not None
        self.machines[pod.machine or ""].cached.append(disk)
        pod.process.version = RELEASES.get(pod.image, pod.process.version)
        pod.process.has_one_worker = bool(pod.record.has_one_worker)
        pod.process.cached_in_vm = self.cached_in_vms if pod.record.own_vm else 0
        pod.process.replies_before_writing = Version.parse(pod.record.image_version or "6.0.0") >= _EARLY_REPLIES
        if pod.image == CRASHING_IMAGE:
            self._end(pod.process)

    def _refuse(self, pod: Pod, claim: Claim, generation: int) -> None:
        """Fail `stage` because its plan is older than the volume."""
        later = [number for number in sorted(claim.claimed, reverse=True) if number >= generation]
        found = [
            {
                "generation": number,
                "node": claim.claimed[number],
                "command": "Recover" if claim.lineages.get(number) else "Join",
                "recoveryCount": claim.recoveries.get(number, 0),
            }
            for number in later
        ]
        pod.stage_code, pod.stage_message = 6, json.dumps({"version": 1, "outcome": "Outdated", "claims": found})

    def pods_and_orphans(self) -> tuple[Pod, ...]:
        """Return all pods that can have a process, including pods that were removed while it ran."""
        return (*self.pods.values(), *self.orphans)

    def _writers(self, volume: str) -> Iterator[Pod]:
        for pod in self.pods_and_orphans():
            if pod.volume == volume and pod.process is not None and pod.process.alive:
                yield pod

    def _survey(self, pod: Pod, claim: Claim) -> None:
        if any(number not in claim.generations for number in pod.lineage):
            pod.stage_code = 4
            return
        log = read_lineage(claim.generations[number] for number in pod.lineage)
        if not log or claim.looks_empty:
            pod.stage_code = 4 if log is None else 5
            return
        for number in pod.lineage:
            claim.generations[number].sync()
        whole = log if claim.damage is None else log[: claim.damage]
        is_partial, planned = len(whole) < len(log), pod.record.history
        uncompared = self.has_long_ledgers and planned is not None and planned.compare_ms is not None
        whole = log if uncompared else whole
        found = {**_survey(whole, len(log)), **_later_services(claim, pod), "uncomparedBytes": int(uncompared)}
        snapshot = self.snapshot if planned is not None and planned.least_snapshot is not None else None
        report = {"version": 1, "outcome": "Staged", "survey": found, "snapshot": snapshot, "synced": pod.lineage[-1]}
        pod.stage_code, pod.stage_message = 0, json.dumps(report)
        claim.staged[pod.record.generation] = Staged(whole or log[:1], is_partial, snapshot, aborts=not whole)

    def _recover(self, pod: Pod, staged: Staged, disk: Generation) -> None:
        if staged.aborts:
            pod.process = self.ccf.recover(pod.name, staged.ledger, disk)
            self._end(pod.process)
            return
        disk.base = len(staged.ledger)
        pod.process = self.ccf.recover(pod.name, staged.ledger, disk)
        pod.process.partial, pod.process.startup_seqno = staged.is_partial, staged.snapshot or 0

    def _end(self, process: Process) -> None:
        process.kill()

    def collect(self, owner_uid: str) -> None:
        """Garbage-collect the objects of a deleted network, except those that a finalizer holds."""
        self.config_maps.clear()
        self.identity = None
        for name, pod in [*self.pods.items(), *self.scanners.items(), *self.probes.pods.items()]:
            if pod.owner_uid == owner_uid:
                self.delete_pod(name, pod.uid)

    # Faults

    def reject(self, name: str, why: str, *, runs_on: bool, reports: str) -> None:
        """Reject a pod as a kubelet does, with a reason but no container status."""
        pod = self.pods[name]
        pod.rejected, pod.reports, pod.seen = why, reports, ContainerView()
        if pod.process is not None and not runs_on:
            self._end(pod.process)

    def kill(self, name: str) -> None:
        """Kill a pod's process, even if the pod was removed while it ran."""
        named = [pod.process for pod in self.pods_and_orphans() if pod.name == name]
        assert named, f"nothing of the name {name} was ever there, or all of it is gone"
        for process in named:
            if process is not None:
                self._end(process)

    def fill(self, volume: str) -> None:
        """Fill a volume, which terminates the nodes that write to it (CCF facts §14.6)."""
        self.claims[volume].full = True
        for pod in self._writers(volume):
            assert pod.process is not None
            pod.failed_to_write = True
            self._end(pod.process)

    def drain(self, volume: str) -> None:
        """Free the disk space of a full volume."""
        self.claims[volume].full = False

    def hang_disk(self, volume: str, now: datetime) -> None:
        """Block all I/O on a volume. A reboot terminates its writer, but does not repair it."""
        self.claims[volume].hangs = True
        for pod in self._writers(volume):
            assert pod.process is not None
            pod.process.wait_for_disk()
            pod.sync_hangs_since = pod.sync_hangs_since or now

    def thaw_disk(self, volume: str) -> None:
        """Let the blocked I/O finish. A process continues, unless it got SIGKILL in the meantime."""
        if volume in self.claims:
            self.claims[volume].hangs = False
        for pod in self.pods_and_orphans():
            if pod.volume != volume:
                continue
            pod.stage_hangs = False
            pod.sync_hangs_since = None
            if pod.process is not None:
                pod.process.finish_write()

    def power_off(self, name: str, *, unsynced: int = 0) -> None:
        """Cut the power. Each ledger loses up to `unsynced` entries that are not synced, even if CCF has exited."""
        machine = self.machines[name]
        machine.on = False
        for pod in self.pods_and_orphans():
            if pod.machine == name and pod.process is not None and pod.process.alive:
                pod.process.terminate()
        while machine.cached:
            machine.cached.pop().lose_cache(unsynced)

    def power_on(self, name: str, *, says: str = "Unknown") -> None:
        """Boot a host. Its kubelet reports `says` as the termination reason of the earlier containers."""
        machine = self.machines[name]
        if machine.on:
            return
        machine.on, machine.boot = True, machine.boot + 1
        self.readmit_host(name)
        for pod in self.pods.values():
            pod.has_lost_sandbox |= pod.machine == name and pod.stuck is PodState.STAGED
            if pod.machine == name and pod.stage_hangs:
                pod.stage_hangs, pod.stage_code = False, 255
            reported = pod.seen.terminated is not None or pod.rejected is not None
            if pod.machine == name and pod.process is not None and not reported:
                pod.seen = ContainerView(terminated=Terminated(255, says))

    def declare_host_lost(self, name: str, *, deleted: bool, lingers: bool) -> None:
        """Declare a host lost, even if it is still running."""
        machine = self.machines[name]
        machine.tainted, machine.exists = machine.tainted or not deleted, machine.exists and not deleted
        machine.lingers = lingers

    def readmit_host(self, name: str) -> None:
        """Remove the taint, or register the Node again with a new UID."""
        machine = self.machines[name]
        machine.tainted = machine.lingers = False
        if not machine.exists:
            machine.exists, machine.uid = True, self._uid()

    def disconnect_host(self, name: str) -> None:
        """Disconnect a host from the API server and the operator. Its pods keep running."""
        self.machines[name].cut = True
        self._mute(name, mute=True)

    def reconnect_nodes(self, name: str) -> None:
        """Let the operator reach a host's nodes again. Its kubelet can stay disconnected."""
        self._mute(name, mute=False)

    def _mute(self, name: str, *, mute: bool) -> None:
        for pod in self.pods_and_orphans():
            if pod.machine == name and pod.process is not None:
                pod.process.mute = mute

    # Observations

    def outline(self) -> list[tuple[object, ...]]:
        """Return a summary of the pods and processes, which is used to detect changes."""
        pods = [
            (pod.name, pod.uid, pod.machine, pod.deleting, pod.stage_code, pod.seen, sorted(pod.labels.items()))
            for pod in self.pods.values()
        ]
        processes = [
            (it.pod, len(it.log), it.commit, it.view, it.alive, it.leads, it.reading)
            for it in self.ccf.processes.values()
        ]
        scanners = [(name, pod.found) for name, pod in self.scanners.items()]
        claims = [(name, *claim.annotations.values()) for name, claim in self.claims.items()]
        return [*pods, *processes, *scanners, *claims, *self._grace_left.items()]

    def pod_views(self) -> dict[str, PodView]:
        nodes = {pod.name: _without_init_container(pod, self._view(pod)) for pod in self.pods.values()}
        readers = {name: _scanner_view(name, pod) for name, pod in self.scanners.items()}
        return nodes | readers | self.probes.views()

    def _view(self, pod: Pod) -> PodView:
        is_running = pod.seen.running and not pod.awaits_sidecar
        started = pod.stage_code is not None and (pod.rejected is None or pod.seen.terminated is not None)
        has_sandbox = pod.stuck is not PodState.ATTACHING and pod.mount_failure is None
        return PodView(
            name=pod.name,
            uid=pod.uid,
            labels=dict(pod.labels),
            finalizers=(labels.POD_FINALIZER,) if pod.finalizer else (),
            deleting=pod.deleting,
            grace_ends_at=pod.grace_ends_at,
            created_at=pod.created_at,
            phase="Failed" if pod.terminal or pod.rejected else ("Running" if is_running else "Pending"),
            sidecars=dict(pod.sidecars),
            has_deadline=pod.terminal,
            has_lost_sandbox=pod.has_lost_sandbox and not pod.never_started and not pod.rejected,
            ready=pod.seen.running,
            ip="10.0.0.1" if pod.machine and has_sandbox and not pod.rejected else None,
            machine=pod.machine,
            owner_uid=pod.owner_uid,
            stage=ContainerView(terminated=_stage_termination(pod))
            if started
            else (ContainerView() if pod.rejected else _stuck_stage(pod)),
            ccf=_ccf_view(pod),
            unschedulable=None if pod.machine else self._why_unschedulable(pod),
            spec_digest=pod.record.spec_digest,
            revision=revision_of(pod.record),
            join_target=pod.record.join_target,
            join_port=pod.record.join_port,
            safe_to_evict=pod.annotations.get(labels.SAFE_TO_EVICT),
            manages_safe_to_evict=labels.MANAGES_SAFE_TO_EVICT in pod.annotations,
            reason=pod.rejected or "",
            claim=pod.volume,
            generation=pod.record.generation,
            runtime_class=pod.runtime_class,
            own_vm=bool(pod.record.own_vm),
            has_one_worker=bool(pod.record.has_one_worker),
            durability=pod.durability,
            syncer=ContainerView(running=pod.seen.running) if pod.has_sync_container else None,
        )

    def sync_reports(self, now: datetime) -> dict[str, SyncReport]:
        """Return what the `sync` containers of the running nodes report."""
        return {
            pod.name: SyncReport((now - (pod.sync_hangs_since or now)).total_seconds())
            for pod in self.pods.values()
            if pod.has_sync_container and pod.seen.running and self.machines[pod.machine or ""].works
        }

    def event_views(self, now: datetime) -> dict[str, tuple[EventView, ...]]:
        """Return the Events of the storage driver and the volume controller, by the UID of their object."""
        found = {pod.uid: (*pod.mount_failure, pod.created_at) for pod in self.pods.values() if pod.mount_failure}
        for helper in self.scanners.values():
            if failure := self.storage.mount_failure(helper.fails_to_mount_on):
                found[helper.uid] = *failure, helper.created_at
        for claim in self.claims.values():
            if claim.storage_class not in STORAGE_CLASSES and claim.machine is None:
                missing = f'storageclass.storage.k8s.io "{claim.storage_class}" not found'
                found[claim.uid] = "ProvisioningFailed", missing, now
        return {uid: (repeated_event(*event, now),) for uid, event in found.items()}

    def default_classes(self) -> dict[str, str]:
        """Return what a dry run shows about each Pending PVC."""
        return {claim.uid: self.default_class for claim in self.claims.values() if claim.machine is None}

    def claim_views(self) -> dict[str, ClaimView]:
        views = {
            name: ClaimView(
                name,
                claim.uid,
                "Lost" if claim.lost else "Bound" if claim.machine else "Pending",
                claim.waits_for or (claim.volume or f"pv-{name}" if claim.machine or claim.lost else None),
                {labels.NETWORK_UID: claim.network_uid},
                dict(claim.annotations),
                deleting=claim.deleting,
                storage_class=claim.storage_class,
            )
            for name, claim in self.claims.items()
        }
        return {name: self.storage.with_sizes(view) for name, view in views.items()}

    def volume_views(self) -> dict[str, PersistentVolumeView]:
        bound = {
            claim.volume or f"pv-{name}": claim
            for name, claim in self.claims.items()
            if claim.machine is not None and not claim.lost
        }
        return {
            name: PersistentVolumeView(
                name,
                f"uid-{name}",
                "Retain" if claim.retained else "Delete",
                claim=("default", claim.name or name.removeprefix("pv-")),
                claim_uid=claim.uid,
                affinity=claim.affinity,
            )
            for name, claim in (bound | self.released).items()
        }

    def machine_views(self) -> dict[str, MachineView]:
        return {
            m.name: MachineView(m.name, m.uid, m.works, f"boot-{m.name}-{m.boot}", m.tainted, cordoned=m.cordoned)
            for m in self.machines.values()
            if m.exists
        }


def _without_init_container(pod: Pod, view: PodView) -> PodView:
    """Adjust the view of a staging pod, or of the pod that follows it. Other views are returned unchanged."""
    if pod.is_staging:
        phase = "Succeeded" if pod.stage_code == 0 else view.phase
        return replace(view, is_staging=True, phase=phase, ccf=ContainerView(), generation=None, join_port=None)
    if pod.record.staging is None:
        return view
    return replace(
        view,
        stage=staged_with(pod.record.staging.report or ""),
        follows_staging_pod=True,
        is_gated=pod.is_gated,
        unschedulable=None if pod.is_gated else view.unschedulable,
    )


def _is_late(pod: Pod, other: Pod) -> bool:
    """Return whether `pod` is a delayed candidate of an earlier attempt, and does not read what `other` writes."""
    return (pod.record.attempt or 0) < (other.record.attempt or 0) and other.record.generation not in pod.lineage


def _why_killed(pod: Pod) -> str:
    """Return the kubelet's termination reason for a pod's container."""
    return "OOMKilled" if pod.out_of_memory else "Error"


def _ccf_termination(pod: Pod) -> Terminated:
    """Return the termination that a kubelet reports when CCF exits unexpectedly."""
    if pod.failed_to_write:  # From 7.0.19 on, the message need not mention disk space.
        return Terminated(134, "Error", "Ledger operations task failed with exception: Failed to write entry to ledger")
    if pod.process is not None and pod.process.failed_task is not None:  # The stack trace has displaced the cause.
        return Terminated(139, "Error", "  #11: start_thread\nFatal error: Task failed with an exception\n")
    return Terminated(134, "Error") if pod.image == CRASHING_IMAGE else Terminated(137, _why_killed(pod))


def _ccf_view(pod: Pod) -> ContainerView:
    """Return the status that a kubelet reports for the container `ccf`."""
    if pod.never_started and not pod.rejected:
        return ContainerView(waiting_reason="PodInitializing")
    return ContainerView(waiting_reason="ImagePullBackOff") if _lacks_its_image(pod) else pod.seen


def _lacks_its_image(pod: Pod) -> bool:
    """Return whether `stage` has finished and the CCF image cannot be pulled."""
    return pod.stuck is PodState.PULLING and pod.image not in PULLED and pod.machine is not None and not pod.rejected


def _stage_termination(pod: Pod) -> Terminated:
    return Terminated(pod.stage_code or 0, _why_killed(pod) if pod.stage_code else "Completed", pod.stage_message)


def _stuck_stage(pod: Pod) -> ContainerView:
    """Return the status that a kubelet reports for `stage` while the model has no exit code for it."""
    if pod.stage_hangs:
        return ContainerView(running=True)
    match pod.stuck if pod.machine is not None else None:
        case PodState.PULLING if _lacks_its_image(pod):
            return ContainerView(terminated=Terminated(0))
        case PodState.PULLING:
            return ContainerView(waiting_reason="ImagePullBackOff")
        case PodState.CREATING:
            return ContainerView(waiting_reason="CreateContainerConfigError")
        case PodState.STAGING if not pod.never_started:
            return ContainerView(running=True)
        case PodState.STAGED:
            return ContainerView(terminated=Terminated(0))
    return ContainerView()


def _scanner_view(name: str, pod: Scanner) -> PodView:
    ended = Terminated(pod.exit_code, message=pod.found, finished_at=pod.done_at) if pod.found is not None else None
    return PodView(
        name=name,
        uid=pod.uid,
        labels=pod_labels(name, {labels.ROLE: pod.role.value}),
        finalizers=(),
        deleting=False,
        created_at=pod.created_at,
        phase="Succeeded" if pod.found is not None else "Pending",
        ready=False,
        ip=None,
        machine=pod.fails_to_mount_on,
        owner_uid=pod.owner_uid,
        stage=ContainerView(),
        ccf=ContainerView(),
        unschedulable=None if pod.found is not None or pod.fails_to_mount_on else "no machine",
        scanner=ContainerView(terminated=ended),
        claim=pod.volume,
    )


def _scanned_annotation(claim: Claim) -> dict[str, object] | None:
    """Return the annotation for the volume's newest ledger of an opened service."""
    for number in sorted(claim.generations, reverse=True):
        lineage = [*claim.lineages.get(number, []), number]
        log = read_lineage(claim.generations[n] for n in lineage if n in claim.generations)
        if log and has_opened(log):
            key = service_of(log)
            return {
                "lineage": lineage,
                "nextGeneration": max(claim.generations) + 1,
                "serviceCertificate": f"PEM {key}",
                "serviceKey": key,
                "recoveryCount": recoveries_in(log),
            }
    return None


def _survey(log: Log, written: int) -> dict[str, object]:
    """Return the survey of a ledger that should have `written` entries, and whose intact part is `log`."""
    last = configurations(log)[-4:]
    return {
        "lastSigned": str(last_tx_id(log)) if log else None,
        "committedEnd": 0,
        "sound": len(log) == written,
        "problems": [] if len(log) == written else ["bits"],
        "configurations": [sorted(nodes) for _, nodes in last],
        "configurationSeqnos": [seqno for seqno, _ in last],
        "recoveryCount": recoveries_in(log) if log else None,
        "serviceKey": service_of(log),
        "opened": has_opened(log),
    }


def _later_services(claim: Claim, pod: Pod) -> dict[str, list[str]]:
    """Return the later services that opened, according to the generations of failed attempts."""
    opened = []
    for number in pod.possibly_opened:
        ancestors = [*claim.lineages.get(number, []), number]
        if all(n in claim.generations for n in ancestors):
            log = read_lineage(claim.generations[n] for n in ancestors)
            if log and has_opened(log) and recoveries_in(log) > pod.recoveries:
                opened.append(service_of(log) or "")
    return {"doubts": [f"service {key[:8]} was opened" for key in opened], "openedLater": opened}
