"""A node's work within a service: running consensus over the replica, signing, and cleaning up retired nodes."""

import asyncio
from collections.abc import Callable, Mapping
from random import Random
from typing import Any

from simulator import nodes_table, raft_messages, snapshotter
from simulator.config import Config
from simulator.kv import Entry, Tx, TxID
from simulator.links import Links
from simulator.pending_nodes import PendingNodes
from simulator.raft import BecameLeader, Committed, ConfigurationsCommitted, LostLeadership, Raft
from simulator.replica import Replica
from simulator.snapshotter import Snapshotter
from simulator.versions import Behaviour


class Participation:
    """Drives one Raft instance with the clock of the running event loop."""

    def __init__(
        self,
        node_id: str,
        config: Config,
        replica: Replica,
        links: Links,
        *,
        random: Random,
        log: Callable[[str], None],
        may_snapshot: Callable[[], bool],
        on_leading: Callable[[], None],
    ) -> None:
        """`on_leading` is called whenever this node becomes the primary."""
        self._config = config
        self._replica = replica
        self._links = links
        self._log = log
        self._signed_at = self._now()
        self._chunk_after_signature = False
        self._signs = True
        self._may_snapshot = may_snapshot
        self._on_leading = on_leading
        self._pending = PendingNodes(config.pending_node_timeout)
        self._snapshots = Snapshotter(config, replica, self._now())
        self._raft = Raft(
            node_id,
            replica,
            self._send,
            random=random,
            now=self._now(),
            message_timeout=config.message_timeout,
            election_timeout=config.election_timeout,
            max_uncommitted=config.max_uncommitted,
            pre_votes=config.build.has(Behaviour.PRE_VOTE),
            keeps_unsigned=config.build.has(Behaviour.FOLLOWERS_KEEP_UNSIGNED_ENTRIES),
            commits_early=config.build.has(Behaviour.COMMITS_BEFORE_RECONFIGURATION),
            nodes=replica.trusted(),
        )

    @property
    def view(self) -> int:
        return self._raft.view

    @property
    def primary_id(self) -> str | None:
        return self._raft.leader

    @property
    def is_primary(self) -> bool:
        return self._raft.is_leader

    @property
    def committed(self) -> TxID:
        return self._raft.committed

    @property
    def at_capacity(self) -> bool:
        return self._raft.at_capacity or self._replica.ledger.is_backlogged

    def configuration(self) -> Mapping[str, str]:
        return self._raft.configurations[-1].nodes if self._raft.configurations else {}

    def details(self) -> Mapping[str, Any]:
        return self._raft.details(self._now())

    def status(self, txid: TxID) -> str:
        return self._raft.status(txid)

    def view_history(self) -> tuple[TxID, ...]:
        return self._raft.view_starts

    def lead(self, view: int, create: Tx, *, chunk_before: bool) -> TxID:
        """Become the primary as the first node of a service, and append the transaction that creates the service."""
        self._raft.become_primary(view, self._now())
        txid = self._replicate(self._replica.prepare(create, view, chunk_before=chunk_before))
        self._handle_raft_events()
        return txid

    def follow(self) -> None:
        """Become a backup after joining."""
        self._raft.become_backup(self._now())

    def execute(self, tx: Tx) -> TxID:
        """Append the writes of a transaction as the primary. Raises raft.NotLeader."""
        txid = self._replicate(self._replica.prepare(tx, self._raft.view))
        self._sign_if_many()
        self._handle_raft_events()
        return txid

    def hand_over(self) -> None:
        """Nominate a successor if this node is the primary."""
        self._raft.nominate_successor()

    def record_join_request(self, node_id: str) -> None:
        self._pending.record_request(node_id, self._now())

    def suspend_signatures(self) -> None:
        """Suspend timed signatures until `resume_signatures` is called."""
        self._signs = False

    def resume_signatures(self) -> None:
        """Resume timed signatures."""
        self._signs = True

    def end_chunk_at_next_signature(self) -> None:
        self._chunk_after_signature = True

    def snapshot_at_next_signature(self) -> None:
        self._chunk_after_signature = True
        if self._may_snapshot():
            self._snapshots.ask()

    def receive(self, sender: str, payload: bytes) -> None:
        try:
            message = raft_messages.decode(payload)
        except raft_messages.BadMessage:
            return
        if isinstance(message, raft_messages.AppendEntries) and self._replica.ledger.is_backlogged:
            return
        self._raft.receive(sender, message, self._now())
        self._handle_raft_events()

    async def run(self) -> None:
        """Run the timers until the task is cancelled."""
        next_check = self._now() + self._config.signature_delay
        while True:
            # Sleep until something is due. Idle ticks would use nearly half of a node's CPU time.
            due = min(next_check, self._raft.next_tick(self._now()))
            await asyncio.sleep(max(self._config.tick, due - self._now()))
            self._raft.tick(self._now())
            if self._now() >= next_check:
                self._sign_if_due()
                self._remove_expired_nodes()
                next_check = self._next_check()
            self._handle_raft_events()

    def _next_check(self) -> float:
        since = self._now() - self._signed_at
        delay = self._config.signature_delay
        return self._now() + (delay - since if since < delay else delay)

    def _sign_if_due(self) -> None:
        unsigned = self._replica.store.current.seqno > self._replica.store.last_signed.seqno
        old_enough = self._now() - self._signed_at >= self._config.signature_delay
        if self._signs and self._raft.is_leader and (unsigned or self._raft.should_sign) and old_enough:
            self._sign()

    def _sign_if_many(self) -> None:
        store = self._replica.store
        if store.current.seqno - store.last_signed.seqno >= self._config.signature_tx_count:
            self._sign()

    def _sign(self) -> None:
        self._signed_at = self._now()
        takes_snapshot = self._may_snapshot() and self._snapshots.is_due(self._replica.last + 1, self._now())
        chunk_after = self._chunk_after_signature or takes_snapshot
        self._chunk_after_signature = False
        self._replicate(self._replica.prepare_signature(self._raft.view, chunk_after=chunk_after))
        if takes_snapshot:
            self._snapshots.take(self._now())

    def _replicate(self, entry: Entry) -> TxID:
        return self._raft.replicate(entry.raw, self._now())

    def _handle_raft_events(self) -> None:
        """Handle Raft's events, including any new events that this causes."""
        while events := self._raft.take_events():
            for event in events:
                match event:
                    case BecameLeader(view):
                        self._log(f"Becoming leader {self._raft.node_id}: {view}")
                        self._clean_up()
                        self._on_leading()
                    case ConfigurationsCommitted():
                        self._clean_up()
                    case LostLeadership(view):
                        self._log(f"Stepping down as leader in {view}")
                        self._snapshots.forget()
                    case Committed(txid):
                        self._prove_snapshots(txid.seqno)
        for node_id, address in self.configuration().items():
            self._links.associate(node_id, address)

    def _prove_snapshots(self, committed: int) -> None:
        self._snapshots.complete(committed)
        if not self._raft.is_leader:
            return
        for seqno, state in self._snapshots.pop_committed_states(committed).items():
            writes, digest = snapshotter.evidence(seqno, state)
            txid = self._replicate(self._replica.prepare_claim(writes, self._raft.view, digest))
            self._snapshots.write(seqno, txid.seqno, state)

    def _clean_up(self) -> None:
        """Mark nodes whose retirement is committed (CCF facts §7.2)."""
        if not self._raft.is_leader:
            return
        store = self._replica.store
        tx = store.begin()
        if nodes_table.mark_retired_committed(tx, store.begin(committed=True)):
            self._replicate(self._replica.prepare(tx, self._raft.view))

    def _remove_expired_nodes(self) -> None:
        if not self._raft.is_leader:
            return
        tx = self._replica.store.begin()
        pending = [node_id for node_id, row in nodes_table.rows(tx).items() if row["status"] == "Pending"]
        expired = self._pending.expired(pending, self._now())
        for node_id in expired:
            nodes_table.remove(tx, node_id)
        if expired:
            self._log(f"Removing pending nodes that ask no more: {', '.join(expired)}")
            self._replicate(self._replica.prepare(tx, self._raft.view))

    def _send(self, to: str, message: raft_messages.Message) -> None:
        self._links.send(to, raft_messages.encode(message))

    @staticmethod
    def _now() -> float:
        return asyncio.get_running_loop().time()
