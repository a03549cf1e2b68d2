"""A model of CCF as the operator sees it: logs, elections, commits, joining, recovery and node responses.

Entries are signed by default. The model is independent of the operator's decisions, and follows CCF facts §7 to §9.
"""

import hashlib
import math
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field, replace
from functools import cache
from itertools import pairwise

from ccf_operator.api.node_status import UnresponsiveCause
from ccf_operator.ccf.node_responses import (
    Ack,
    ConnectionFailure,
    ConsensusConfig,
    ConsensusDetails,
    NetworkInfo,
    NodeAnswers,
    NodeRow,
    NodeState,
)
from ccf_operator.model.txid import TxID
from model.releases import DEFAULT_VERSION
from simulator.versions import Behaviour, Version

OPENING, OPEN, RECOVERING, WAITING = "Opening", "Open", "Recovering", "WaitingForRecoveryShares"
_parsed = cache(Version.parse)


@cache
def digest(text: str) -> str:
    return hashlib.sha256(text.encode()).hexdigest()


@dataclass(frozen=True)
class Entry:
    """One transaction. `what` is unique. The optional fields are set only if the transaction changes them."""

    view: int
    what: str
    service: str | None = None
    status: str | None = None
    nodes: frozenset[str] | None = None
    elected: bool = False
    """Whether this is the first entry of a newly elected primary."""
    signed: bool = True
    """False if no signature follows it directly. The next signed entry then signs it too."""
    snapshot_by: str | None = None
    """The CCF version of the primary, if it created a snapshot at this entry."""
    is_undecryptable: bool = False
    """Whether a rekey raced with a write, so that the primary encrypted it with the wrong secret."""


Log = list[Entry]


def last_tx_id(log: Log) -> TxID:
    return TxID(log[-1].view, len(log)) if log else TxID(0, 0)


def signed_part(log: Log) -> Log:
    return log if not log or log[-1].signed else signed_part(log[:-1])


def service_of(log: Log) -> str | None:
    return next((e.service for e in reversed(log) if e.service is not None), None)


def status_of(log: Log) -> str | None:
    return next((e.status for e in reversed(log) if e.status is not None), None)


def created_at(log: Log) -> TxID | None:
    return next((TxID(e.view, n) for n, e in reversed(list(enumerate(log, 1))) if e.service is not None), None)


def recoveries_in(log: Log) -> int:
    return sum(e.service is not None for e in log) - 1


def previous_service(log: Log) -> str | None:
    keys = [e.service for e in log if e.service is not None]
    return keys[-2] if len(keys) > 1 else None


def has_opened(log: Log) -> bool:
    """Whether the last service in this log was open before the log's end."""
    made = created_at(log)
    return made is not None and any(e.status == OPEN for e in log[made.seqno - 1 :])


def configurations(log: Log) -> list[tuple[int, frozenset[str]]]:
    return [(n, e.nodes) for n, e in enumerate(log, 1) if e.nodes is not None]


@dataclass
class Generation:
    """The entries in one generation of a volume. The first `base` entries of the ledger are in its ancestors."""

    base: int
    entries: Log = field(default_factory=list)
    synced: int = 0
    """How many of the entries are certain to be on the disk. The others may be only in a page cache."""
    is_synchronous: bool = False
    """Whether every write really reaches the disk before it returns, whatever the operator has recorded."""
    committed: int = 0
    """The seqno at which its committed files end. Only the model of a managed cluster sets it."""

    def sync(self) -> None:
        self.synced = len(self.entries)

    def lose_cache(self, unsynced: int) -> None:
        """Lose up to this many of the last entries. Linux had written back the earlier ones, and always the first."""
        if not self.is_synchronous:
            del self.entries[max(len(self.entries) - unsynced, self.synced, 1) :]
        self.sync()


@dataclass
class Process:
    """A CCF process."""

    pod: str
    prefix: Log
    disk: Generation
    target: str | None = None
    claims_name: str | None = None
    """The name that it publishes instead of its pod's name."""
    alive: bool = True
    frozen: bool = False
    """Whether it hangs, as after SIGSTOP. Only SIGKILL terminates it."""
    waits_for_disk: bool = False
    """Whether it hangs in a write. No signal terminates it until the write returns."""
    written_before_hang: Log | None = None
    """Its entries on the disk, while only a worker thread waits for that disk. It receives but cannot send."""
    is_kill_pending: bool = False
    drops_incoming: bool = False
    """Whether the messages from its peers are lost."""
    drops_outgoing: bool = False
    """Whether its messages to its peers are lost."""
    rejects_entries: bool = False
    """Whether it replies to the primary but accepts no entry (CCF facts §14.6). It still votes."""
    logs_refusals: bool = False
    """Whether it has just logged that it cannot decrypt an entry."""
    logged_secrets: frozenset[int] = frozenset()
    """The seqnos of the new ledger secrets in its log."""
    has_one_worker: bool = False
    """Whether the thread that waits for its disk is also the only one that answers requests."""
    has_too_many_uncommitted: bool = False
    """Whether clients keep it at `consensus.max_uncommitted_tx_count`. The entries that it admitted still commit."""
    has_write_backlog: bool = False
    """Whether its disk keeps it at `ledger.max_pending_append_bytes`."""
    acks: dict[str, Ack] = field(default_factory=dict)
    """What it has received from each node since it became the primary."""
    mute: bool = False
    slow: bool = False
    answers_after: float = 0.0
    """The response delay in seconds."""
    gets: int = 10**6
    """The maximum number of entries that it receives."""
    lags_by: float = 0.0
    """The seconds that an entry takes to reach it. While clients write, it is then never level with the primary."""
    never_arrives: bool = False
    """Whether its join requests are lost, although the operator reaches it."""
    side: int = 0
    commit: int = 0
    view: int = 0
    leads: bool = False
    primary: str | None = None
    registered: bool = False
    row_in: str | None = None
    """The key of the service whose node table has a Pending row for it. The row outlives the process."""
    joined: str | None = None
    """The state that a joiner reports once it learns that it is trusted, even before it receives any entry."""
    certificate: str | None = None
    """The certificate of the service that a joiner is configured to join."""
    partial: bool = False
    """Whether part of a candidate's ledger was unreadable."""
    startup_seqno: int = 0
    """The seqno of the snapshot that it started from."""
    lie: int = 0
    """Selects the value that a candidate reports incorrectly. See `Ccf.answers`."""
    replaying: bool = False
    """Whether a candidate is still replaying the public ledger."""
    reading: int = 0
    """The ticks that remain while it reads its private ledger."""
    rotten: bool = False
    """Whether it crashes while it reads its private ledger."""
    unreadable_seqno: int | None = None
    """An entry that its disk fails to return while it reads its private ledger."""
    failed_task: str | None = None
    """The exception with which it aborted."""
    decrypted: bool = False
    replies_before_writing: bool = False
    """Whether it reports a commit before it writes it if it needs no other node, as from CCF 7.0.15."""
    unwritten: int = 0
    """How many of its last entries it has not passed to the kernel yet."""
    cached_in_vm: int = 0
    """How many unsynced entries are lost with the pod's own VM when the process terminates."""
    version: str = DEFAULT_VERSION
    """The CCF version that it runs."""

    @property
    def node_id(self) -> str:
        return digest(self.pod)

    @property
    def log(self) -> Log:
        return self.prefix + self.disk.entries

    @property
    def runs(self) -> bool:
        return self.alive and not self.is_blocked

    @property
    def is_blocked(self) -> bool:
        """Whether all of its threads hang."""
        return self.frozen or (self.waits_for_disk and (self.written_before_hang is None or self.has_one_worker))

    @property
    def is_overloaded(self) -> bool:
        """Whether it answers application and governance requests with 503, including reads. `/node/*` is exempt."""
        limits_count = self.has_too_many_uncommitted and (self.leads or self.has(Behaviour.BACKUPS_PUSH_BACK))
        return limits_count or (self.has_write_backlog and self.has(Behaviour.LEDGER_BACKLOG_PUSHES_BACK))

    @property
    def ignores_primary(self) -> bool:
        """Whether its backlog makes it drop a primary's entries and heartbeats without a reply. It still votes."""
        return self.has_write_backlog and not self.leads and self.has(Behaviour.LEDGER_BACKLOG_PUSHES_BACK)

    def has(self, behaviour: Behaviour) -> bool:
        return _parsed(self.version).has(behaviour)

    def reaches(self, other: Process) -> bool:
        """Return whether the network delivers its messages to `other`."""
        return self is other or (self.written_before_hang is None and self._has_route_to(other))

    def _has_route_to(self, other: Process) -> bool:
        return self.side == other.side and not self.drops_outgoing and not other.drops_incoming

    def can_call(self, other: Process) -> bool:
        """Return whether it gets a response to an HTTP request, which waits for no ledger write."""
        return self._has_route_to(other) and other._has_route_to(self)

    def is_connected_to(self, other: Process) -> bool:
        return self.reaches(other) and other.reaches(self)

    def append(self, entry: Entry) -> None:
        self.disk.entries.append(entry)
        self.unwritten = 0

    def wait_for_disk(self) -> None:
        if not self.waits_for_disk and self.has(Behaviour.LEDGER_WRITTEN_BY_TASK):
            self.written_before_hang = self.disk.entries[: len(self.disk.entries) - self.unwritten]
        self.waits_for_disk = True

    def finish_write(self) -> None:
        """Continue after the disk has returned. A pending SIGKILL discards the queued writes."""
        if self.is_kill_pending:
            self.terminate()
        self.waits_for_disk, self.written_before_hang = False, None

    def terminate(self) -> None:
        if self.alive and self.written_before_hang is not None:
            self.take(self.prefix + self.written_before_hang)
            self.unwritten = 0
        if self.alive and self.unwritten:
            del self.disk.entries[-self.unwritten :]
        if self.alive and self.cached_in_vm:
            self.disk.lose_cache(self.cached_in_vm)
        self.alive = self.leads = False

    def kill(self) -> None:
        if self.waits_for_disk:
            self.is_kill_pending = True
        else:
            self.terminate()

    def take(self, log: Log) -> None:
        """Copy the primary's log, and discard conflicting entries."""
        assert log[: len(self.prefix)] == self.prefix, "a node never changes what its ancestors hold"
        disk, entries = self.disk, log[len(self.prefix) :]
        while disk.entries[: disk.synced] != entries[: disk.synced]:
            disk.synced -= 1
        disk.entries[:] = entries

    def discard_unsigned(self) -> None:
        if self.disk.entries and not self.disk.entries[-1].signed:
            self.take(signed_part(self.log))

    def become_follower(self) -> None:
        self.leads, self.primary = False, None
        if not self.has(Behaviour.FOLLOWERS_KEEP_UNSIGNED_ENTRIES):
            self.discard_unsigned()

    def active(self) -> list[tuple[int, frozenset[str]]]:
        """Return the configurations that need a quorum, according to this node's log."""
        log = self.log
        found: list[tuple[int, frozenset[str]]] = []
        for seqno in range(len(log), 0, -1):
            if (nodes := log[seqno - 1].nodes) is not None:
                found.insert(0, (seqno, nodes))
                if seqno <= self.commit:
                    break
        return found

    def voters_on(self, seqno: int) -> list[frozenset[str]]:
        """Return the configurations whose majorities must hold an entry before this primary commits it."""
        if self.has(Behaviour.COMMITS_BEFORE_RECONFIGURATION) and self.log[seqno - 1].signed:
            return [nodes for since, nodes in self.active() if since <= seqno]
        return [nodes for _, nodes in self.active()]

    def decryptable_part(self) -> Log:
        """Return the entries that this primary's followers accept."""
        log = self.log
        return next((log[:n] for n in range(self.commit, len(log)) if log[n].is_undecryptable), log)

    def nodes(self) -> frozenset[str]:
        return self.active()[-1][1] if self.active() else frozenset()


def majority_of(nodes: frozenset[str], some: set[str]) -> bool:
    return len(nodes & some) > len(nodes) // 2


class Ccf:
    """All CCF processes, including terminated ones, and the communication between them."""

    def __init__(self) -> None:
        self.processes: dict[str, Process] = {}
        self.written = 0
        self.clock = 0.0
        self._written_at: dict[str, float] = {}
        """The clock when each entry was created."""
        self.rows_gone: set[str] = set()
        self.next_joiners_get: list[int] = []
        """The maximum number of entries that each of the next joiners receives."""
        self.next_joiners_lag: list[float] = []
        """The value of `lags_by` for each of the next joiners."""
        self.next_joiners_arrive: list[bool] = []
        """Whether the requests of each of the next joiners reach their target."""
        self.always_reports_state = False
        """Whether nodes answer `/node/state` before they are in a service, as releases before 7.0.11 do."""
        self.replays_slowly = False
        """Whether new candidates keep replaying until a test clears their `replaying`."""
        self.checks_startup_seqnos = False
        """Whether joiners have snapshots, so that a primary can refuse one that starts before its own."""
        self.started_too_early: list[str] = []
        """The pods of the joiners that it has refused."""
        self.version = DEFAULT_VERSION
        """The CCF version of new processes, unless their image is one of `RELEASES`."""

    # Starting

    def start(self, pod: str, disk: Generation) -> Process:
        process = Process(pod, [], disk, view=2, version=self.version)
        key = digest(f"service of {pod}")
        process.append(Entry(2, self._new("create"), key, OPENING, frozenset({process.node_id})))
        return self._lead(process)

    def recover(self, pod: str, base: Log, disk: Generation) -> Process:
        view = base[-1].view + 2
        process = Process(pod, list(base), disk, view=view, replaying=self.replays_slowly, version=self.version)
        key = digest(f"service of {pod}")
        nodes = frozenset({process.node_id})
        process.append(Entry(process.view, self._new("create"), key, RECOVERING, nodes))
        return self._lead(process)

    def join(self, pod: str, target: str, certificate: str | None, disk: Generation) -> Process:
        process = Process(pod, [], disk, target=target, certificate=certificate, version=self.version)
        if self.next_joiners_get:
            process.gets = self.next_joiners_get.pop(0)
        if self.next_joiners_lag:
            process.lags_by = self.next_joiners_lag.pop(0)
        if self.next_joiners_arrive:
            process.never_arrives = not self.next_joiners_arrive.pop(0)
        self.processes[pod] = process
        return process

    def _lead(self, process: Process) -> Process:
        process.leads, process.primary, process.commit = True, process.node_id, len(process.log)
        self.processes[process.pod] = process
        return process

    def _new(self, what: str) -> str:
        self.written += 1
        name = f"{what} {self.written}"
        self._written_at[name] = self.clock
        return name

    # Consensus and replication

    def group(self, process: Process) -> list[Process]:
        """Return the processes of the same service that `process` can reach, including itself."""
        key = service_of(process.log)
        nodes = process.nodes()
        return [
            p
            for p in self.processes.values()
            if p.runs and p.is_connected_to(process) and (p.node_id in nodes or service_of(p.log) == key)
        ]

    def leader(self, key: str | None) -> Process | None:
        """Return the service's primary if it has a quorum."""
        for process in self.processes.values():
            if process.leads and process.runs and service_of(process.log) == key and self._has_quorum(process):
                return process
        return None

    def _has_quorum(self, process: Process) -> bool:
        there = {p.node_id for p in self.group(process) if p.view <= process.view and not p.ignores_primary}
        return all(majority_of(nodes, there) for _, nodes in process.active())

    def tick(self, seconds: float = 0) -> None:
        """Advance one step: primaries step down, nodes hold elections, joiners register, and logs replicate."""
        self.clock += seconds
        for process in list(self.processes.values()):
            process.unwritten = 0
            if process.leads:
                process.acks = {node: _aged(ack, seconds) for node, ack in process.acks.items()}
            if process.leads and process.runs and not self._has_quorum(process):
                process.become_follower()
        for process in sorted(self.processes.values(), key=lambda p: (last_tx_id(p.log), p.pod), reverse=True):
            if process.runs and process.log:
                self._maybe_elect(process)
        for process in list(self.processes.values()):
            if process.runs and not process.log and process.joined is None and not process.never_arrives:
                self._ask_to_join(process)
        for process in list(self.processes.values()):
            if process.reading and process.runs:
                process.reading -= 1
                if not process.reading:
                    self.end_of_reading(process)
        for process in list(self.processes.values()):
            if process.leads and process.runs:
                self.spread(process)

    def _maybe_elect(self, process: Process) -> None:
        group = self.group(process)
        if leaders := [p for p in group if p.leads and self._has_quorum(p) and p.view >= process.view]:
            accepts_entries = not (process.rejects_entries or process.ignores_primary)
            gets_heartbeats = process.node_id in self._known(leaders[0]) and accepts_entries
            if not process.leads and not gets_heartbeats:
                process.primary = None
            return
        if not any(process.node_id in nodes for _, nodes in process.active()):
            return  # A retiring node can still become primary (CCF facts §7.2).
        votes = {p.node_id for p in group if last_tx_id(signed_part(p.log)) <= last_tx_id(signed_part(process.log))}
        process.primary = None
        if not process.leads:
            process.become_follower()
        if all(majority_of(nodes, votes) for _, nodes in process.active()):
            for other in group:
                other.leads = False
            process.discard_unsigned()
            process.view = max(p.view for p in group) + 1
            process.leads, process.primary = True, process.node_id
            process.acks = {}
            process.rejects_entries = False
            process.append(Entry(process.view, self._new("election"), elected=True))
            if process.decrypted and status_of(process.log) == WAITING and process.has(Behaviour.NEXT_PRIMARY_OPENS):
                self.change_status(process, OPEN)

    def spread(self, leader: Process, to: Iterable[Process] | None = None) -> None:
        """Replicate to the followers that are not slow, and commit."""
        known = self._known(leader) - {leader.node_id}

        def listens(process: Process) -> bool:
            return process.runs and leader.reaches(process) and not process.ignores_primary

        reached, accepted = list(filter(listens, self.processes.values())), leader.decryptable_part()
        served: set[str] = set()
        for follower in reached if to is None else list(filter(listens, to)):
            if follower.node_id not in known or follower.slow or follower.view > leader.view:
                continue
            if follower.rejects_entries:
                follower.view, follower.primary, follower.leads = leader.view, None, False
                continue
            arrived = min(follower.gets, self._arrived(follower, leader.log))
            follower.take(accepted[:arrived])
            served.add(follower.pod)
            follower.logs_refusals = len(accepted) < arrived
            follower.view, follower.primary, follower.leads = leader.view, leader.node_id, False
        self._commit(leader)
        leader.acks = self._acks(leader)
        for follower in reached:
            if follower.primary == leader.node_id and (follower.pod in served or follower.log == leader.log):
                follower.commit = max(follower.commit, min(leader.commit, len(signed_part(follower.log))))

    def _arrived(self, follower: Process, log: Log) -> int:
        """Return how many entries of the primary's log a follower already has, or has had the time to receive."""
        count, own, sent_by = len(log), follower.log, self.clock - follower.lags_by
        while count and self._written_at.get(log[count - 1].what, -math.inf) > sent_by:
            if own[count - 1 : count] == [log[count - 1]]:
                break
            count -= 1
        return count

    def _acks(self, process: Process) -> dict[str, Ack]:
        """Return an entry for every other node in the active configurations. Only a primary receives replies."""
        acks = {node: process.acks.get(node, Ack(0, 0)) for node in sorted(self._known(process) - {process.node_id})}
        if not process.leads:
            return {node: Ack(ack.seqno, 0) for node, ack in acks.items()}
        for peer in self.group(process):
            if peer.node_id in acks and peer.view <= process.view and not peer.ignores_primary:
                acks[peer.node_id] = Ack(acks[peer.node_id].seqno if peer.rejects_entries else len(peer.log), 10)
        return acks

    def _known(self, leader: Process) -> frozenset[str]:
        return frozenset[str]().union(*(nodes for _, nodes in leader.active()))

    def _commit(self, leader: Process) -> None:
        log = leader.log
        group = [p for p in self.group(leader) if not p.ignores_primary]
        for seqno in range(len(signed_part(log)), leader.commit, -1):
            entry = log[seqno - 1]
            have = {p.node_id for p in group if len(p.log) >= seqno and p.log[seqno - 1] == entry}
            if entry.view == leader.view and all(majority_of(nodes, have) for nodes in leader.voters_on(seqno)):
                leader.commit = seqno
                return

    def _ask_to_join(self, joiner: Process) -> None:
        target = self.processes.get(joiner.target or "")
        if target is None or not target.runs or not joiner.can_call(target) or not target.log:
            return
        leader = self.leader(service_of(target.log))
        if leader is None or not joiner.can_call(leader):
            return
        if joiner.certificate != f"PEM {service_of(leader.log)}":
            joiner.alive = False  # It cannot verify the certificate of its join target (CCF facts §7.1).
            return
        if self.checks_startup_seqnos and joiner.startup_seqno < leader.startup_seqno:
            self.started_too_early.append(joiner.pod)
            joiner.alive = False  # StartupSeqnoIsOld
            return
        joiner.registered, joiner.row_in = True, service_of(leader.log)
        if status_of(leader.log) in (OPENING, RECOVERING) and joiner.node_id not in leader.nodes():
            self.change_nodes(leader, leader.nodes() | {joiner.node_id})
        if joiner.node_id in leader.nodes():
            joiner.joined = _node_state(leader)

    # Member and client actions

    def remove_pending_rows(self, node_ids: set[str]) -> None:
        for process in self.processes.values():
            if process.node_id in node_ids and not process.log:
                process.registered, process.row_in = False, None

    def change_nodes(self, leader: Process, nodes: frozenset[str], *, signed: bool = True) -> None:
        leader.append(Entry(leader.view, self._new("nodes"), nodes=nodes, signed=signed))
        self.spread(leader)

    def change_status(self, leader: Process, status: str) -> None:
        leader.append(Entry(leader.view, self._new(status), status=status))

    def create_snapshot(self, leader: Process) -> None:
        leader.append(Entry(leader.view, self._new("snapshot"), snapshot_by=leader.version))
        self.spread(leader)

    def rekey(self, leader: Process, *, races: bool) -> None:
        """Replace the ledger secret. A race needs a second worker (CCF facts §14.10)."""
        leader.append(Entry(leader.view, self._new("rekey"), is_undecryptable=races and not leader.has_one_worker))
        leader.logged_secrets |= {len(leader.log) + 1}
        leader.append(Entry(leader.view, self._new("write")))
        self.spread(leader)

    def begin_reading(self, leader: Process, ticks: int) -> None:
        """Start reading the private ledger on each node that knows of the last recovery share."""
        for process in self.group(leader):
            if status_of(process.log) == WAITING:
                process.reading = ticks

    def end_of_reading(self, process: Process) -> None:
        """Finish reading. Before 7.0.18, a node opens the service only if it is the primary now (CCF facts §8.8)."""
        process.reading = 0
        for seqno, entry in list(enumerate(process.log, 1))[process.startup_seqno :]:
            if entry.is_undecryptable or seqno == process.unreadable_seqno:
                reached = f"{seqno - 1}/{len(process.log)}"
                process.failed_task = f"Private recovery did not reach public ledger seqno: {reached}"
                break
        if process.rotten or process.failed_task is not None:
            process.alive = process.leads = False
            return
        process.decrypted = True
        if process.leads and status_of(process.log) == WAITING:
            self.change_status(process, OPEN)

    def write(self, leader: Process, to: Iterable[Process] | None = None) -> tuple[int, Entry]:
        """Append a client transaction, and replicate it to all followers or only to `to`."""
        entry, unwritten = Entry(leader.view, self._new("write")), leader.unwritten
        leader.append(entry)
        if leader.replies_before_writing and self._known(leader) == {leader.node_id}:
            leader.unwritten = unwritten + 1
        seqno = len(leader.log)
        self.spread(leader, to)
        return seqno, entry

    # Node responses

    def answers(self, process: Process) -> NodeAnswers:
        if process.mute or process.is_blocked:
            return NodeAnswers(
                problem="timed out", silence=ConnectionFailure(UnresponsiveCause.NO_REPLY, "connected, then nothing")
            )
        log = process.log
        if process.replaying or (not log and process.joined is None):
            return self._before_service(process)
        if not log:
            assert process.joined is not None
            state = NodeState(process.node_id, process.joined, 0, 0, False)
            knows_none = ConsensusDetails((), {}, "Active", "Follower", None, 0)
            return NodeAnswers(
                reached=True,
                node_id=process.node_id,
                state=state,
                consensus=knows_none,
                ready_app=False,
                ready_gov=False,
            )
        key, status, made = service_of(log), status_of(log), created_at(log)
        assert key is not None
        assert status is not None
        where = "ReadingPrivateLedger" if process.reading else _node_state(process)
        committed = log[: process.commit]
        previous = previous_service(log)
        removed = process.node_id not in process.nodes()
        primary = None if removed and not process.leads else process.primary
        reported = NodeAnswers(
            reached=True,
            node_id=process.node_id,
            state=NodeState(process.node_id, where, len(signed_part(log)), process.startup_seqno, False),
            version=process.version,
            network=NetworkInfo(status, f"PEM {key}", key, process.view, primary, recoveries_in(log), made),
            nodes=tuple(self._rows(process)),
            consensus=ConsensusDetails(
                configs=tuple(ConsensusConfig(n, n, nodes) for n, nodes in process.active()),
                acks=self._acks(process),
                membership="Retired" if removed else "Active",
                leadership="Leader" if process.leads else "Follower",
                primary_id=primary,
                view=process.view,
            ),
            commit=last_tx_id(committed) if committed else None,
            ready_app=service_of(committed) == key and status_of(committed) == OPEN,
            ready_gov=True,
            removable=self.removable(process),
            previous_identity=f"PEM {previous}" if previous else None,
            previous_identity_key=previous,
        )
        return _falsified(reported, process.lie) if status == RECOVERING and len(process.nodes()) == 1 else reported

    def _before_service(self, process: Process) -> NodeAnswers:
        """Return the response of a joiner that is not trusted yet, or of a candidate that is still replaying."""
        answers = NodeAnswers(
            reached=True, node_id=process.node_id, has_no_consensus=True, ready_app=False, ready_gov=False
        )
        if not self.always_reports_state:
            return replace(answers, store_not_ready=True)
        state = "ReadingPublicLedger" if process.replaying else "Pending"
        return replace(answers, state=NodeState(process.node_id, state, len(process.prefix), 0, False))

    def _rows(self, process: Process) -> Iterator[NodeRow]:
        trusted = process.nodes()
        ever = frozenset[str]().union(*(nodes for _, nodes in configurations(process.log)))
        listed = ever - self._rows_gone(process)
        for other in self.processes.values():
            where = {"client": f"{other.claims_name or other.pod}.bank-nodes:8080"}
            if other.node_id in trusted:
                yield NodeRow(other.node_id, "Trusted", other.node_id == process.primary, where)
            elif other.node_id in listed:
                yield NodeRow(other.node_id, "Retired", False, where)
            elif other.registered and not other.log and (other.alive or other.row_in == service_of(process.log)):
                yield NodeRow(other.node_id, "Pending", False, where)

    def removable(self, process: Process) -> frozenset[str]:
        """Return the nodes whose rows can be deleted, because their retirement is marked as committed.

        The primary marks a node immediately if a proposal removes it. The nodes of a lost service are marked at the
        next reconfiguration or election (CCF facts §7.2).
        """
        committed = process.log[: process.commit]
        found = configurations(committed)
        marked = set[str]()
        for (_, before), (seqno, nodes) in pairwise(found):
            later = seqno < found[-1][0] or any(e.elected for e in committed[seqno:])
            if committed[seqno - 1].service is None or later:
                marked |= before - nodes
        return frozenset(marked) - (found[-1][1] if found else frozenset()) - self._rows_gone(process)

    def _rows_gone(self, process: Process) -> frozenset[str]:
        """Return the deleted rows that a node knows of. A removed node receives no more updates."""
        return frozenset(self.rows_gone) if process.node_id in process.nodes() else frozenset()


def _aged(ack: Ack, seconds: float) -> Ack:
    return Ack(ack.seqno, ack.last_received_ms + round(seconds * 1000))


def _node_state(process: Process) -> str:
    """Return the state that a node in a service reports. Nodes that join through it inherit this state."""
    if process.joined is not None and not process.decrypted:
        return process.joined
    return "PartOfPublicNetwork" if recoveries_in(process.log) > 0 and not process.decrypted else "PartOfNetwork"


def _falsified(told: NodeAnswers, how: int) -> NodeAnswers:
    """Falsify a candidate's response: its recovery count (1), previous service (2) or ledger length (3)."""
    network = told.network
    assert network is not None
    assert network.create_tx_id is not None
    match how:
        case 1:
            return replace(told, network=replace(network, recovery_count=network.recovery_count + 1))
        case 2:
            return replace(told, previous_identity_key=digest("another service"))
        case 3:
            beyond = TxID(network.create_tx_id.view, network.create_tx_id.seqno + 7)
            return replace(told, network=replace(network, create_tx_id=beyond))
        case _:
            return told


def read_lineage(generations: Iterable[Generation]) -> Log | None:
    """Return the combined log of the generations, or None if there is a gap between them."""
    log: Log = []
    for generation in generations:
        if generation.base > len(log):
            return None
        log = log[: generation.base] + generation.entries
    return log


def damaged(generation: Generation, keep: int) -> Generation:
    """Return a copy of the generation in which only the first `keep` entries are readable."""
    return replace(generation, entries=generation.entries[:keep])
