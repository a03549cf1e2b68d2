"""One node's copy of the store and the ledger. It notifies the node about applied and committed entries."""

import json
from collections import deque
from collections.abc import Collection, Mapping, Sequence
from typing import Protocol

from simulator import nodes_table, secrets_table
from simulator.gov_tables import ENDORSED_CERTIFICATES, NODES, SERVICE_INFO, SINGLETON
from simulator.identity import KeyPair
from simulator.kv import AppliedEntry, Entry, OutOfOrder, Store, Tx, Writes
from simulator.ledger import LedgerDirectory, NoEntry
from simulator.ledger_crypto import DecryptionFailed, LedgerSecrets
from simulator.ledger_format import EntryFlags, MalformedEntry, split_entries
from simulator.merkle import BadSignature, Signer, SignMode
from simulator.raft import Appended, EntriesUnavailable, EntryRejected
from simulator.secrets_table import EncryptionKey
from simulator.service_identity import ServiceIdentity
from simulator.shares import EncryptedSecretsHistory
from simulator.snapshots import SNAPSHOT_EVIDENCE
from simulator.versions import Behaviour, LedgerSignMode


class Observer(Protocol):
    """Receives notifications from the replica. The node implements it."""

    def has(self, behaviour: Behaviour) -> bool: ...

    def rekeyed(self, seqno: int, secrets: Mapping[int | None, bytes]) -> None:
        """An applied entry brought ledger secrets for this node."""
        ...

    def secrets_committed(self, secrets: Mapping[int | None, bytes]) -> None: ...

    def endorsed(self, certificate: str) -> None:
        """This node's endorsed certificate is committed."""
        ...

    def service_committed(self, status: str, certificate: str) -> None:
        """A service info row for this node's service is committed."""
        ...

    def snapshot_proven(self, seqno: int) -> None:
        """The evidence of a snapshot is committed."""
        ...


class Replica:
    """The only path for new entries, so that the store, the ledger and the history always agree."""

    def __init__(
        self,
        node_id: str,
        key: KeyPair,
        encryption_key: EncryptionKey,
        ledger: LedgerDirectory,
        sign_mode: LedgerSignMode,
        observer: Observer,
    ) -> None:
        self._node_id = node_id
        self._key = key
        self._encryption_key = encryption_key
        self._sign_mode = sign_mode
        self._observer = observer
        self.ledger = ledger
        self.secrets = LedgerSecrets()
        self.store = Store(self.secrets)
        self.secrets_history = EncryptedSecretsHistory()
        self.service: ServiceIdentity | None = None
        self._uncommitted: deque[tuple[int, Writes]] = deque()

    @property
    def uncommitted(self) -> int:
        return len(self._uncommitted)

    def prepare(self, tx: Tx, view: int, *, chunk_before: bool = False) -> Entry:
        flags = EntryFlags.FORCE_CHUNK_BEFORE if chunk_before else EntryFlags.NONE
        return self.store.prepare(tx.writes, view, flags=flags)

    def prepare_claim(self, writes: Writes, view: int, claims: bytes) -> Entry:
        """Prepare an entry whose receipt shows the digest `claims`."""
        return self.store.prepare(writes, view, claims=claims)

    def prepare_signature(self, view: int, *, chunk_after: bool) -> Entry:
        flags = EntryFlags.FORCE_CHUNK_AFTER if chunk_after else EntryFlags.NONE
        return self.store.prepare_signature(view, self._signer(), flags=flags)

    # raft.Log

    @property
    def last(self) -> int:
        return self.store.current.seqno

    def view_at(self, seqno: int) -> int:
        return self.store.view_at(seqno) or 0

    def read(self, first: int, last: int) -> Sequence[bytes]:
        if self.ledger.is_behind:
            raise EntriesUnavailable("earlier writes have not finished")
        try:
            entries = list(split_entries(self.ledger.read_range(first, last)))
        except NoEntry as error:
            raise EntriesUnavailable(str(error)) from error
        if not entries:
            raise EntriesUnavailable(f"no entries {first} - {last}")
        return entries

    def append(self, entry: bytes) -> Appended:
        try:
            applied = self.store.apply(entry)
        except (MalformedEntry, BadSignature, DecryptionFailed, OutOfOrder) as error:
            raise EntryRejected(str(error)) from error
        if applied.is_signature:
            self.ledger.append_signature(entry)
        else:
            self.ledger.append(entry)
        self._note(applied)
        nodes = self.trusted() if NODES in applied.writes else None
        return Appended(applied.txid, applied.is_signature, nodes)

    def truncate(self, seqno: int) -> None:
        self.store.rollback(seqno)
        self.ledger.truncate(seqno)
        self.secrets_history.rollback(seqno)
        while self._uncommitted and self._uncommitted[-1][0] > seqno:
            self._uncommitted.pop()

    def commit(self, seqno: int) -> Collection[str]:
        self.store.compact(seqno)
        self.ledger.commit(seqno)
        retired: list[str] = []
        while self._uncommitted and self._uncommitted[0][0] <= seqno:
            writes = self._uncommitted.popleft()[1]
            retired += _retired_committed(writes)
            if self._observer.has(Behaviour.DELETED_NODES_ARE_FORGOTTEN):
                retired += [key.decode() for key, row in writes.get(NODES, {}).items() if row is None]
            self._committed(writes)
        return retired

    def note_replayed(self, applied: AppliedEntry) -> None:
        """Record an entry that a recovery replayed from the existing ledger."""
        self.secrets_history.observe(applied.txid.seqno, applied.writes)

    def endorsed_certificate(self) -> str | None:
        return nodes_table.endorsed_certificate(self.store.begin(), self._node_id)

    def trusted(self) -> dict[str, str]:
        """Node-to-node addresses of the Trusted nodes, by id."""
        return {
            node_id: row["node_to_node_interface"]["published_address"]
            for node_id, row in nodes_table.rows(self.store.begin()).items()
            if row["status"] == "Trusted"
        }

    def _signer(self) -> Signer:
        certificate, service = self.endorsed_certificate(), self.service
        assert certificate is not None
        assert service is not None
        mode = SignMode.DUAL if self._sign_mode is LedgerSignMode.DUAL else SignMode.COSE_ONLY
        return Signer(self._node_id, self._key.private, certificate, service.key.private, mode=mode)

    def _note(self, applied: AppliedEntry) -> None:
        seqno, writes = applied.txid.seqno, applied.writes
        self.secrets_history.observe(seqno, writes)
        self._uncommitted.append((seqno, writes))
        secrets = secrets_table.received(writes, self._node_id, self._encryption_key)
        if secrets:
            self._observer.rekeyed(seqno, secrets)

    def _committed(self, writes: Writes) -> None:
        certificate = writes.get(ENDORSED_CERTIFICATES, {}).get(self._node_id.encode())
        if certificate is not None:
            self._observer.endorsed(certificate.decode())
        raw = writes.get(SERVICE_INFO, {}).get(SINGLETON)
        if raw is not None:
            info = json.loads(raw)
            # Ignore the rows of earlier services that this one was recovered from.
            if self.service is not None and self.service.matches_service(info["cert"]):
                self.service.certificate = info["cert"]
                self._observer.service_committed(info["status"], info["cert"])
        evidence = writes.get(SNAPSHOT_EVIDENCE, {}).get(SINGLETON)
        if evidence is not None:
            self._observer.snapshot_proven(json.loads(evidence)["version"])
        secrets = secrets_table.received(writes, self._node_id, self._encryption_key)
        if secrets:
            self._observer.secrets_committed(secrets)


def _retired_committed(writes: Writes) -> list[str]:
    rows = writes.get(NODES, {}).items()
    return [key.decode() for key, value in rows if value is not None and json.loads(value).get("retired_committed")]
