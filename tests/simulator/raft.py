"""CCF's consensus as a pure state machine: views, elections, replication, commit and reconfiguration.

It has no I/O, clock or global randomness. Times are seconds on any monotonic clock, and must not decrease. Each
participating node has one Raft. A Pending node has none (CCF facts §0, §1.1, §7, §9).

CCF differs from textbook Raft in these ways:
- Only signatures are committable, and logs are compared by their last signature.
- A new leader drops its unsigned entries, and commits nothing until it has signed in its own view.
- A commit needs a majority in every active configuration. From 7.0.25, only those up to the signature count
  (`commits_early`).
- A leader steps down within its view if no majority acknowledges it for one election timeout (CheckQuorum).
- No state survives a restart, because a node never comes back.
- From 7.0.0, a node that loses its leader stays in its view until a majority would vote for it (`pre_votes`).
- From 7.0.0, a node that becomes a follower keeps its unsigned entries (`keeps_unsigned`).
"""

import enum
from collections import deque
from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import dataclass
from random import Random
from typing import Any, Literal, Protocol, assert_never

from simulator.kv import TxID
from simulator.raft_messages import (
    AppendEntries,
    AppendEntriesResponse,
    Message,
    ProposeRequestVote,
    RequestPreVote,
    RequestPreVoteResponse,
    RequestVote,
    RequestVoteResponse,
)
from simulator.view_history import ViewHistory

TxStatus = Literal["Unknown", "Pending", "Committed", "Invalid"]

MAX_BATCH_ENTRIES = 200
MAX_BATCH_BYTES = 256 * 1024
MAX_BATCHES_PER_SEND = 16
"""The limit for one follower in one round. Acknowledgements and heartbeats trigger the remaining batches."""
IMMEDIATE_SEND_BYTES = 20_000
"""A leader does not wait for the next heartbeat once it has this much to replicate."""


class Leadership(enum.StrEnum):
    NONE = "None"
    LEADER = "Leader"
    FOLLOWER = "Follower"
    PRE_VOTE_CANDIDATE = "PreVoteCandidate"
    CANDIDATE = "Candidate"


class Membership(enum.StrEnum):
    ACTIVE = "Active"
    RETIRED = "Retired"


class RetirementPhase(enum.StrEnum):
    ORDERED = "Ordered"
    SIGNED = "Signed"
    COMPLETED = "Completed"
    RETIRED_COMMITTED = "RetiredCommitted"


class NotLeader(Exception):
    """This node is not the leader, so it cannot append to the log."""


class EntryRejected(Exception):
    """`Log.append` found an entry that is malformed, out of order or wrongly signed. The log is unchanged."""


class EntriesUnavailable(Exception):
    """`Log.read` cannot get these entries from the host's ledger (CCF facts §8.8)."""


@dataclass(frozen=True)
class Appended:
    """What consensus needs to know about an appended entry."""

    txid: TxID
    is_signature: bool
    nodes: Mapping[str, str] | None
    """The Trusted nodes (ID -> node-to-node "host:port") if the entry wrote to the nodes table, and otherwise None."""


class Log(Protocol):
    """A node's log: its store and its ledger directory together."""

    @property
    def last(self) -> int:
        """Seqno of the last entry; 0 if empty."""

    def view_at(self, seqno: int) -> int:
        """View of the entry at `seqno`, which the log holds."""

    def read(self, first: int, last: int) -> Sequence[bytes]:
        """Entries `first`..`last`, which the log holds. Raises EntriesUnavailable."""

    def append(self, entry: bytes) -> Appended:
        """Apply the entry after `last` to the store, and write it to the ledger. Raises EntryRejected."""

    def truncate(self, seqno: int) -> None:
        """Remove the entries after `seqno`, which is never below the commit point."""

    def commit(self, seqno: int) -> Collection[str]:
        """Commit the entries up to `seqno` permanently.

        Return the IDs of the nodes that the newly committed entries marked as `retired_committed`, or deleted.
        """


@dataclass(frozen=True)
class BecameLeader:
    """The node must now sign in `view`, and mark retired nodes as CCF's retired-node cleanup does."""

    view: int


@dataclass(frozen=True)
class LostLeadership:
    view: int


@dataclass(frozen=True)
class Committed:
    txid: TxID


@dataclass(frozen=True)
class ConfigurationsCommitted:
    """An old configuration is no longer active. A leader must now mark retired nodes."""


Event = BecameLeader | LostLeadership | Committed | ConfigurationsCommitted


@dataclass(frozen=True)
class Configuration:
    seqno: int
    nodes: Mapping[str, str]  # id -> node-to-node "host:port"

    @property
    def quorum(self) -> int:
        return len(self.nodes) // 2 + 1


@dataclass
class _Peer:
    sent: int  # highest seqno sent
    matched: int  # highest seqno known to match
    last_ack: float


class Raft:
    """The consensus state of one node.

    Call `tick` no later than `next_tick`, `receive` for each message, and `replicate` for each new entry on a leader.
    After each call, handle `take_events()`. `send` must not block, fail or call back. Any entries that `log` already
    holds count as committed.
    """

    def __init__(
        self,
        node_id: str,
        log: Log,
        send: Callable[[str, Message], None],
        *,
        random: Random,
        now: float,
        message_timeout: float = 0.1,
        election_timeout: float = 5.0,
        max_uncommitted: int = 10_000,
        pre_votes: bool = False,
        keeps_unsigned: bool = False,
        commits_early: bool = False,
        nodes: Mapping[str, str] | None = None,
    ) -> None:
        """`nodes` are the nodes that are Trusted at the end of the log. An empty log has none."""
        self.node_id = node_id
        self._log = log
        self._send = send
        self._random = random
        self._now = now
        self._message_timeout = message_timeout
        self._election_timeout = election_timeout
        self._max_uncommitted = max_uncommitted
        self._pre_votes = pre_votes
        self._keeps_unsigned = keeps_unsigned
        self._commits_early = commits_early

        self._view = 0
        self._last = log.last
        self._commit = log.last
        self._history = ViewHistory.from_log(log.last, log.view_at)
        self._committable: deque[int] = deque()  # signatures after the commit point
        self._configurations: list[Configuration] = []
        self._known_nodes = nodes or {}
        self._peers: dict[str, _Peer] = {}
        self._leadership = Leadership.NONE
        self._leader: str | None = None
        self._voted_for: str | None = None
        self._votes: set[str] = set()
        self._may_roll_back = False
        self._should_sign = False
        self._unsent_bytes = 0
        self._ticking = False
        self._election_at = now
        self._heartbeat_at = now
        self._phase: RetirementPhase | None = None
        self._retired_at: int | None = None
        self._retirement_signed_at: int | None = None
        self._events: list[Event] = []

    # Queries.

    @property
    def view(self) -> int:
        """Current view; entries of a leader carry it."""
        return self._view

    @property
    def last(self) -> TxID:
        return TxID(self._view_of(self._last), self._last)

    @property
    def committed(self) -> TxID:
        return TxID(self._view_of(self._commit), self._commit)

    @property
    def is_leader(self) -> bool:
        """True if `replicate` is allowed ("can replicate")."""
        return self._leadership is Leadership.LEADER

    @property
    def leader(self) -> str | None:
        """The ID of the primary, as far as this node knows."""
        return self._leader

    @property
    def leadership(self) -> Leadership:
        return self._leadership

    @property
    def membership(self) -> Membership:
        return Membership.ACTIVE if self._phase is None else Membership.RETIRED

    @property
    def retirement_phase(self) -> RetirementPhase | None:
        """None unless retired."""
        return self._phase

    @property
    def ticking(self) -> bool:
        """Whether this node may call elections, which is true once a signed configuration in the log contains it."""
        return self._ticking

    @property
    def should_sign(self) -> bool:
        """Whether this node is a new leader that has not signed in its view yet."""
        return self.is_leader and self._should_sign

    @property
    def at_capacity(self) -> bool:
        """Whether so many entries are uncommitted that users' writes get 503 TooManyPendingTransactions."""
        return 0 < self._max_uncommitted <= self._last - self._commit

    @property
    def configurations(self) -> tuple[Configuration, ...]:
        """The active configurations, oldest first. There are several while a reconfiguration is uncommitted."""
        return tuple(self._configurations)

    @property
    def view_starts(self) -> tuple[TxID, ...]:
        """First transaction of every view in the log (`view_history`)."""
        return self._history.starts

    def view_at(self, seqno: int) -> int | None:
        """View of the transaction at `seqno`; None if the log does not hold it."""
        return self._view_of(seqno) or None

    def status(self, txid: TxID) -> TxStatus:
        """Return the status that `/node/tx` reports."""
        is_committed = txid.seqno <= self._commit
        if self._view_of(txid.seqno) == txid.view:
            return "Committed" if is_committed else "Pending"
        if is_committed or self.committed.view > txid.view:
            return "Invalid"
        return "Unknown"

    def details(self, now: float) -> dict[str, Any]:
        """Return the `details` object of `/node/consensus` (CCF facts §1.1)."""
        details: dict[str, Any] = {
            "configs": [
                {
                    "idx": one.seqno,
                    "rid": one.seqno,
                    "nodes": {node: {"address": address} for node, address in one.nodes.items()},
                }
                for one in self._configurations
            ],
            "acks": {
                node: {
                    "seqno": peer.matched,
                    "last_received_ms": int((now - peer.last_ack) * 1000) if self.is_leader else 0,
                }
                for node, peer in self._peers.items()
            },
            "membership_state": str(self.membership),
            "leadership_state": str(self._leadership),
            "primary_id": self._leader,
            "current_view": self._view,
            "reconfiguration_type": "OneTransaction",
            "ticking": self._ticking,
        }
        if self._phase is not None:
            details["retirement_phase"] = str(self._phase)
        return details

    def take_events(self) -> list[Event]:
        """Return the events since the last call, in order."""
        events, self._events = self._events, []
        return events

    # Inputs.

    def become_primary(self, view: int, now: float) -> None:
        """Become the leader without an election. Call this right after construction, then `replicate` the create entry.

        Use it only for the first node of a new service (view 2) or of a recovered one (recovered view + 2).
        """
        if self._leadership is not Leadership.NONE:
            raise ValueError(f"{self.node_id} is already {self._leadership}")
        self._now = now
        self._view = view
        self._become_leader()

    def become_backup(self, now: float) -> None:
        """Wait for a leader's entries as a newly trusted joiner. Call this right after construction."""
        if self._leadership is not Leadership.NONE:
            raise ValueError(f"{self.node_id} is already {self._leadership}")
        self._now = now
        if self._known_nodes:
            self._configure(Configuration(self._last, dict(self._known_nodes)))
        self._become_follower()

    def tick(self, now: float) -> None:
        """Advance the time, and run any heartbeat, election or CheckQuorum that is due."""
        self._now = now
        if self.is_leader:
            if now >= self._heartbeat_at:
                self._send_to_all()
            if not all(self._has_responsive_quorum(one) for one in self._configurations):
                self._become_follower()
        elif self._may_stand_for_election() and now >= self._election_at:
            if self._pre_votes:
                self._become_pre_vote_candidate()
            else:
                self._become_candidate()

    def next_tick(self, now: float) -> float:
        """Return when the next heartbeat or election is due.

        The result is at most one heartbeat interval away, because a message can make this node the leader at any time.
        """
        if self.is_leader:
            return self._heartbeat_at
        heartbeat = now + self._message_timeout
        return min(heartbeat, self._election_at) if self._may_stand_for_election() else heartbeat

    def _may_stand_for_election(self) -> bool:
        return self._ticking and self._phase is not RetirementPhase.RETIRED_COMMITTED

    def nominate_successor(self) -> None:
        """If this node is the leader, ask the most up-to-date peer to call an election."""
        successor = max(self._peers, key=self._successor_rank, default=None) if self.is_leader else None
        if successor is not None:
            self._send(successor, ProposeRequestVote(self._view))

    def replicate(self, entry: bytes, now: float) -> TxID:
        """Append the leader's next entry, which must belong to the current view, and schedule its replication.

        Raises NotLeader, or EntryRejected from the log.
        """
        if not self.is_leader:
            raise NotLeader(f"{self.node_id} is {self._leadership} in view {self._view}")
        self._now = now
        appended = self._log.append(entry)
        if appended.txid != TxID(self._view, self._last + 1):
            self._log.truncate(self._last)
            raise EntryRejected(f"{appended.txid} in view {self._view} after {self._last}")
        self._record(appended)
        self._unsent_bytes += len(entry)
        if self._unsent_bytes >= IMMEDIATE_SEND_BYTES:
            self._send_to_all()
        if not self._others():
            self._advance_commit()
        return appended.txid

    def receive(self, sender: str, message: Message, now: float) -> None:
        """Handle a message from `sender`, which the transport has authenticated."""
        self._now = now
        match message:
            case AppendEntries():
                self._on_append_entries(sender, message)
            case AppendEntriesResponse():
                self._on_append_entries_response(sender, message)
            case RequestVote():
                self._on_request_vote(sender, message)
            case RequestVoteResponse():
                self._on_request_vote_response(sender, message)
            case RequestPreVote():
                self._on_request_pre_vote(sender, message)
            case RequestPreVoteResponse():
                self._on_request_pre_vote_response(sender, message)
            case ProposeRequestVote():
                if message.view == self._view and self._may_stand_for_election():
                    self._become_candidate()
            case _:
                assert_never(message)

    # Follower.

    def _on_append_entries(self, leader: str, message: AppendEntries) -> None:
        if message.view > self._view or (message.view == self._view and self._leadership is Leadership.CANDIDATE):
            self._enter_view(message.view)
        elif message.view < self._view:
            self._reject(leader, TxID(self._view, self._last))
            return
        if self._leadership is Leadership.PRE_VOTE_CANDIDATE:
            # No rollback here, because the node has acknowledged the entries that it holds.
            self._leadership = Leadership.FOLLOWER

        own_view = self._view_of(message.previous.seqno)
        if own_view != message.previous.view:
            if own_view == 0:
                self._reject(leader, TxID(self._view, self._last))
            else:
                guess = self._possible_match(message.previous)
                self._reject(leader, TxID(self._view_of(guess), guess))
            return

        self._restart_election_timer()
        self._leader = leader
        if message.previous.seqno < self._commit:
            return
        if not self._follow(leader, message):
            return
        # After the message's last entry, this log may still hold entries that the leader has replaced.
        self._commit_up_to(min(message.commit, message.last.seqno))
        self._send(leader, AppendEntriesResponse(TxID(self._view, message.last.seqno), True))

    def _follow(self, leader: str, message: AppendEntries) -> bool:
        """Append the message's new entries. Return False if the message cannot be acknowledged."""
        for seqno, entry in enumerate(message.entries, message.previous.seqno + 1):
            if seqno <= self._last:
                if self._view_of(seqno) == message.last.view:
                    continue
                if not self._may_roll_back:
                    return False
                self._rollback(seqno - 1)
                self._may_roll_back = False
            try:
                appended = self._log.append(entry)
            except EntryRejected:
                self._reject(leader, TxID(self._view, self._last))
                return False
            if appended.txid != TxID(message.last.view, seqno):
                self._log.truncate(self._last)
                self._reject(leader, TxID(self._view, self._last))
                return False
            self._record(appended)
            if appended.is_signature:
                self._commit_up_to(min(message.commit, seqno))
        return True

    def _reject(self, leader: str, guess: TxID) -> None:
        self._send(leader, AppendEntriesResponse(guess, False))

    def _on_request_vote(self, candidate: str, request: RequestVote) -> None:
        if request.view < self._view:
            self._send(candidate, RequestVoteResponse(self._view, False))
            return
        if request.view > self._view:
            self._enter_view(request.view)
        granted = (
            self._leader is None
            and self._voted_for in (None, candidate)
            and request.last_committable >= self._last_committable()
        )
        if granted:
            self._restart_election_timer()
            self._voted_for = candidate
        self._send(candidate, RequestVoteResponse(self._view, granted))

    def _on_request_pre_vote(self, candidate: str, request: RequestPreVote) -> None:
        """Report how this node would vote, ignoring its earlier votes and whether it has a leader."""
        if request.view > self._view:
            self._enter_view(request.view)
        granted = request.view == self._view and request.last_committable >= self._last_committable()
        self._send(candidate, RequestPreVoteResponse(self._view, granted))

    # Leader.

    def _send_to_all(self) -> None:
        self._heartbeat_at = self._now + self._message_timeout
        self._unsent_bytes = 0
        for node in list(self._peers):
            self._send_entries(node, MAX_BATCHES_PER_SEND)

    def _send_entries(self, node: str, batches: int) -> None:
        """Send the entries that the node has not been sent yet, or a heartbeat if there are none."""
        peer = self._peers[node]
        for _ in range(batches):
            previous = TxID(self._view_of(peer.sent), peer.sent)
            entries: Sequence[bytes] = ()
            if peer.sent < self._last:
                try:
                    entries = self._batch(peer.sent + 1)
                except EntriesUnavailable:
                    return
            end = peer.sent + len(entries)
            last = TxID(self._view_of(end), end)
            self._send(node, AppendEntries(self._view, previous, last, self._commit, tuple(entries)))
            peer.sent = end
            if end >= self._last:
                return

    def _batch(self, first: int) -> Sequence[bytes]:
        """Return entries of one view, starting at `first`. The batch stays within the limits, but is never empty."""
        end_of_view = self._history.end_of_view_at(first)
        last = min(self._last if end_of_view is None else end_of_view, first + MAX_BATCH_ENTRIES - 1)
        entries = self._log.read(first, last)
        size = 0
        for count, entry in enumerate(entries):
            size += len(entry)
            if count and size > MAX_BATCH_BYTES:
                return entries[:count]
        return entries

    def _on_append_entries_response(self, follower: str, response: AppendEntriesResponse) -> None:
        peer = self._peers.get(follower)
        if peer is None or not self.is_leader:
            return
        peer.last_ack = self._now
        if response.upto.view > self._view:
            self._enter_view(response.upto.view)
            return
        if not response.matched:
            # Resend with the next heartbeat, because one lost batch makes every later batch fail too.
            peer.sent = max(min(self._possible_match(response.upto), peer.sent), peer.matched)
            return
        if response.upto.view != self._view or response.upto.seqno < peer.matched:
            return
        peer.matched = response.upto.seqno
        peer.sent = max(peer.sent, peer.matched)
        self._advance_commit()
        if self.is_leader and peer.sent < self._last and follower in self._peers:
            self._send_entries(follower, 1)

    def _advance_commit(self) -> None:
        """A commit can end a configuration. Older releases notice that only at the next acknowledgement."""
        while (seqno := self._highest_agreed_signature()) is not None and self._view_of(seqno) == self._view:
            self._commit_at(seqno)
            if not self._commits_early or not self.is_leader:
                return

    def _highest_agreed_signature(self) -> int | None:
        agreed = [(one.seqno, self._agreed(one)) for one in self._configurations]
        for signature in reversed(self._committable):
            needed = [held for start, held in agreed if start <= signature or not self._commits_early]
            if needed and signature <= min(needed):
                return signature
        return None

    def _agreed(self, configuration: Configuration) -> int:
        """Return the highest seqno that a majority of the configuration holds."""
        held = sorted(self._last if node == self.node_id else self._peers[node].matched for node in configuration.nodes)
        return held[(len(held) - 1) // 2]

    def _has_responsive_quorum(self, configuration: Configuration) -> bool:
        heard = sum(
            node == self.node_id or self._now - self._peers[node].last_ack < self._election_timeout
            for node in configuration.nodes
        )
        return heard >= configuration.quorum

    # Role changes.

    def _become_pre_vote_candidate(self) -> None:
        if not self._configurations:
            return
        self._leadership = Leadership.PRE_VOTE_CANDIDATE
        self._leader = None
        self._votes = set()
        self._restart_election_timer()
        for node in self._others():
            self._send(node, RequestPreVote(self._view, self._last_committable()))
        self._count_vote(self.node_id)

    def _on_request_pre_vote_response(self, voter: str, response: RequestPreVoteResponse) -> None:
        if voter not in self._peers:
            return
        if response.view > self._view:
            self._enter_view(response.view)
        elif response.view == self._view and self._leadership is Leadership.PRE_VOTE_CANDIDATE and response.granted:
            self._count_vote(voter)

    def _become_candidate(self) -> None:
        if not self._configurations:
            return
        self._lose_leadership()
        self._leadership = Leadership.CANDIDATE
        self._leader = None
        self._view += 1
        self._voted_for = self.node_id
        self._votes = set()
        self._restart_election_timer()
        for node in self._others():
            self._send(node, RequestVote(self._view, self._last_committable()))
        self._count_vote(self.node_id)

    def _on_request_vote_response(self, voter: str, response: RequestVoteResponse) -> None:
        if voter not in self._peers:
            return
        if response.view > self._view:
            self._enter_view(response.view)
        elif response.view == self._view and self._leadership is Leadership.CANDIDATE and response.granted:
            self._count_vote(voter)

    def _count_vote(self, voter: str) -> None:
        self._votes.add(voter)
        if not all(len(self._votes & one.nodes.keys()) >= one.quorum for one in self._configurations):
            return
        if self._leadership is Leadership.PRE_VOTE_CANDIDATE:
            self._become_candidate()
        else:
            self._become_leader()

    def _become_leader(self) -> None:
        if self._phase is RetirementPhase.RETIRED_COMMITTED:
            return
        self._rollback(self._last_committable().seqno)
        self._leadership = Leadership.LEADER
        self._leader = self.node_id
        self._should_sign = True
        for peer in self._peers.values():
            peer.sent, peer.matched, peer.last_ack = self._last, 0, self._now
        self._events.append(BecameLeader(self._view))
        self._send_to_all()

    def _become_follower(self) -> None:
        """Become a follower in the same view. Signed entries stay until a new leader contradicts them."""
        self._lose_leadership()
        self._leadership = Leadership.FOLLOWER
        self._leader = None
        self._restart_election_timer()
        if not self._keeps_unsigned:
            self._rollback(self._last_committable().seqno)

    def _enter_view(self, view: int) -> None:
        self._view = view
        self._voted_for = None
        self._votes = set()
        self._become_follower()
        self._may_roll_back = True

    def _lose_leadership(self) -> None:
        if self.is_leader:
            self._events.append(LostLeadership(self._view))

    def _restart_election_timer(self) -> None:
        self._election_at = self._now + self._election_timeout * self._random.uniform(0.5, 1.0)

    # The log.

    def _view_of(self, seqno: int) -> int:
        """Return the view of `seqno`, or 0 if `seqno` is 0 or is not in the log."""
        return self._history.view_at(seqno) if seqno <= self._last else 0

    def _possible_match(self, txid: TxID) -> int:
        return self._history.last_up_to_view(txid.view, min(txid.seqno, self._last))

    def _last_committable(self) -> TxID:
        seqno = self._committable[-1] if self._committable else self._commit
        return TxID(self._view_of(seqno), seqno)

    def _committable_up_to(self, seqno: int) -> int | None:
        return next((one for one in reversed(self._committable) if one <= seqno), None)

    def _record(self, appended: Appended) -> None:
        """Update the state after the log has grown by one entry."""
        self._last = appended.txid.seqno
        self._history.append(appended.txid)
        if appended.nodes is not None:
            self._configure(Configuration(self._last, dict(appended.nodes)))
        if not appended.is_signature:
            return
        if self._phase is RetirementPhase.ORDERED:
            self._phase = RetirementPhase.SIGNED
            self._retirement_signed_at = self._last
        self._committable.append(self._last)
        self._should_sign = False
        if not self._ticking and self._configurations and self.node_id in self._configurations[-1].nodes:
            self._ticking = True
            self._election_at = self._now + self._election_timeout

    def _commit_up_to(self, seqno: int) -> None:
        committable = self._committable_up_to(seqno)
        if committable is not None:
            self._commit_at(committable)

    def _commit_at(self, seqno: int) -> None:
        self._commit = seqno
        while self._committable and self._committable[0] <= seqno:
            self._committable.popleft()
        signed_at = self._retirement_signed_at
        if self._phase is RetirementPhase.SIGNED and signed_at is not None and seqno >= signed_at:
            self._phase = RetirementPhase.COMPLETED
        self._events.append(Committed(self.committed))
        self._forget(self._log.commit(seqno))
        ended = [one for one in self._configurations[1:] if one.seqno <= seqno]
        if ended:
            del self._configurations[: len(ended)]
            self._events.append(ConfigurationsCommitted())

    def _rollback(self, seqno: int) -> None:
        if seqno >= self._last:
            return
        self._log.truncate(seqno)
        self._last = seqno
        self._history.rollback(seqno)
        while self._committable and self._committable[-1] > seqno:
            self._committable.pop()
        while self._configurations and self._configurations[-1].seqno > seqno:
            self._configurations.pop()
        if self._phase is RetirementPhase.SIGNED and (self._retirement_signed_at or 0) > seqno:
            self._retirement_signed_at = None
            self._phase = RetirementPhase.ORDERED
        if self._phase is RetirementPhase.ORDERED and (self._retired_at or 0) > seqno:
            self._retired_at = None
            self._phase = None

    # Configurations.

    def _others(self) -> list[str]:
        """Return the other nodes in the active configurations. Only their votes and acknowledgements count."""
        nodes = dict.fromkeys(node for one in self._configurations for node in one.nodes)
        return [node for node in nodes if node != self.node_id]

    def _configure(self, configuration: Configuration) -> None:
        latest = self._configurations[-1].nodes if self._configurations else {}
        if self.node_id in latest and self.node_id not in configuration.nodes:
            self._phase = RetirementPhase.ORDERED
            self._retired_at = configuration.seqno
        if self._configurations and configuration.nodes == latest:
            return
        self._configurations.append(configuration)
        for node in self._others():
            if node not in self._peers:
                self._peers[node] = _Peer(configuration.seqno, 0, self._now)
                if self.is_leader:
                    self._send_entries(node, 1)

    def _forget(self, retired: Collection[str]) -> None:
        """Stop sending to these retired nodes. Every later leader knows that they are gone, so none needs them."""
        for node in retired:
            if self._configurations and node in self._configurations[-1].nodes:
                continue  # It has joined again since its row was deleted.
            if node != self.node_id:
                self._peers.pop(node, None)
            elif self._phase is RetirementPhase.COMPLETED:
                self._hand_over()

    def _hand_over(self) -> None:
        """Nominate a successor and stop participating, because this node's retirement is committed."""
        self.nominate_successor()
        self._lose_leadership()
        self._phase = RetirementPhase.RETIRED_COMMITTED
        self._leadership = Leadership.NONE
        self._leader = None

    def _successor_rank(self, node: str) -> tuple[int, int]:
        latest = max((one.seqno for one in self._configurations if node in one.nodes), default=0)
        return self._peers[node].matched, latest
