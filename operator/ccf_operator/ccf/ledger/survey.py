"""Surveying a ledger offline, read-only: what it holds, whether it is whole, whose it is.

CCF itself does not notice, or does not say, much of what can be wrong with a ledger (CCF facts §4.6). The survey reads
every entry, follows the Merkle tree to each signature and verifies signatures, those of nodes and those of services, as
CCF's own offline reader does. What an earlier survey has verified need not be read again (`checkpoints`).
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from enum import Enum
from pathlib import Path
from typing import NamedTuple

from ccf_operator.ccf.ledger.checkpoints import (
    NOTHING,
    Checkpoint,
    DigestingReader,
    VerifiedLedger,
    spread,
    verified_file,
)
from ccf_operator.ccf.ledger.entries import Damaged, Entry, Run, TornTail, read_entries
from ccf_operator.ccf.ledger.files import LedgerFile
from ccf_operator.ccf.ledger.lineage import Lineage, read_lineage
from ccf_operator.ccf.ledger.merkle import MerkleRoot
from ccf_operator.ccf.ledger.public_tables import (
    PUBLIC_STATE_TABLES,
    Configuration,
    PublicState,
    Unreadable,
)
from ccf_operator.ccf.ledger.service_signatures import (
    SERVICE_SIGNATURES_TABLE,
    parse_service_signature,
    verify_service_signature,
)
from ccf_operator.ccf.ledger.signatures import (
    SIGNATURES_TABLE,
    BadSignature,
    parse_signature,
    signer_key,
    verify_signature,
)
from ccf_operator.model.txid import TxID

_TABLES = (SIGNATURES_TABLE, SERVICE_SIGNATURES_TABLE, *PUBLIC_STATE_TABLES)
_MANY = 64
"""Checkpoints that are kept before most of them are dropped."""
Progress = Callable[[LedgerFile, int], None]
"""Told of each file before it is read (0), and now and then up to which byte it has been."""


@dataclass(frozen=True)
class Survey:
    """What a ledger holds.

    last_signed: the last signature up to which everything is proven whole: what a recovery will reach. last_entry: the
    last entry read. committed_end: the last seqno that a committed file's name claims. sound: nothing is damaged or
    missing, and no file may be of another branch; a torn tail, left by a killed writer, is a problem but no damage.
    configurations: the Trusted nodes after their last changes, signed or not. recovery_count, service_key,
    service_certificate (PEM), opened: of the service as of last_signed; opened: it was `Open` before that signature, so
    it may have been open to clients, and opened_at says where. snapshots: digests (SHA-256, hex) of states that the
    ledger tells of, by their seqnos. verified: what the next survey need not read again. first_service_key: of the
    service that began the ledger.
    """

    last_signed: TxID | None
    last_entry: TxID | None
    committed_end: int
    sound: bool
    problems: tuple[str, ...]
    configurations: tuple[Configuration, ...]
    recovery_count: int | None
    service_key: str | None
    service_certificate: str | None
    opened: bool
    opened_at: int | None = None
    snapshots: Mapping[int, str] = field(default_factory=dict)
    verified: VerifiedLedger = field(default=NOTHING, compare=False)
    first_service_key: str | None = None


def survey(ledgers: Sequence[Path], progress: Progress = lambda _file, _offset: None) -> Survey:
    """Survey the ledger in these directories of one lineage, oldest generation first.

    Never raises for what the files hold; what cannot be read is damage. Raises OSError if a directory cannot be listed.
    """
    return survey_lineage(read_lineage(ledgers), progress)


def survey_lineage(
    lineage: Lineage, progress: Progress = lambda _file, _offset: None, verified: VerifiedLedger = NOTHING
) -> Survey:
    """Survey the files of a lineage, but for those before the last checkpoint of `verified`, which must be part of it.

    What is found from a checkpoint on is true if it is sound; else it may be the checkpoint that is not.
    """
    walk = _Walk(lineage, verified, _Verify.LAST_OF_FILE)
    ended = walk.run(progress)
    if walk.on_trust:
        # The signature that should have covered these does not hold: each of them tells how far the ledger does.
        walk = _Walk(lineage, walk.verified, _Verify.ALL)
        ended = walk.run(progress)
    problems = [*lineage.set_aside, *lineage.undecided, *([] if ended is None else [str(ended)])]
    sound = not lineage.undecided and (ended is None or isinstance(ended, TornTail))
    if sound and walk.signed_seqno < lineage.committed_end:
        problems.append(f"proven only up to {walk.signed_seqno}, committed files reach to {lineage.committed_end}")
        sound = False
    service = walk.signed_service
    return Survey(
        last_signed=walk.last_signed,
        last_entry=walk.last_entry,
        committed_end=lineage.committed_end,
        sound=sound,
        problems=tuple(problems),
        configurations=walk.state.configurations,
        recovery_count=None if service is None else service.recovery_count,
        service_key=None if service is None else service.key,
        service_certificate=None if service is None else service.certificate,
        opened=service is not None and service.opened_at is not None and service.opened_at < walk.signed_seqno,
        opened_at=None if service is None else service.opened_at,
        snapshots={one.seqno: one.digest for one in walk.state.snapshots if one.evidence_seqno <= walk.signed_seqno},
        verified=walk.verified,
        first_service_key=None if service is None else service.first_key,
    )


class _Verify(Enum):
    """Which signatures of a file are verified: its last one covers all that is before it."""

    LAST_OF_FILE = "the last one"
    ALL = "all"


class _Signed(NamedTuple):
    """An entry with signatures, the root that they must be over, and the nodes and the service as of that entry."""

    entry: Entry
    root: bytes
    state: PublicState


class _Walk:
    """The state of one pass over a ledger.

    `on_trust`: the last signatures were not verified, and are of an open file or of the service alone. (In a committed
    file it will do that the signature of a node gives the root that it signed, which is compared.)
    """

    def __init__(self, lineage: Lineage, verified: VerifiedLedger, verify: _Verify) -> None:
        self._verify = verify
        self.on_trust = False
        self._deferred: _Signed | None = None
        self._files = [*lineage.committed, *lineage.tail]
        self._by_first: dict[int, LedgerFile] = {}
        for file in sorted(self._files, key=lambda it: (it.committed, it.last or 0)):
            self._by_first[file.first] = file
        self._read_files = list(verified.files[: verified.skipped])
        self._checkpoints = list(verified.checkpoints)
        self._read_at = verified.read_at
        last = verified.checkpoints[-1] if verified.checkpoints else None
        self._tree = MerkleRoot(last.peaks) if last is not None else MerkleRoot()
        self.state = verified.public_state()
        self.last_signed = last.last_signed if last is not None else None
        self.last_entry = self.last_signed
        self.signed_service = self.state.service

    @property
    def signed_seqno(self) -> int:
        return 0 if self.last_signed is None else self.last_signed.seqno

    @property
    def verified(self) -> VerifiedLedger:
        """The committed files that have been found whole."""
        return VerifiedLedger(
            tuple(self._read_files), tuple(self.state.snapshots), spread(self._checkpoints), self._read_at
        )

    def run(self, progress: Progress) -> TornTail | Damaged | OSError | None:
        """Read every file that is left in order; returns what ended that early, TornTail only of the last file."""
        try:
            self._read_files_in_order(progress)
        except (TornTail, Damaged, OSError) as end:
            return end
        return None

    def _read_files_in_order(self, progress: Progress) -> None:
        following = self.signed_seqno + 1
        while file := self._by_first.get(following):
            progress(file, 0)
            as_it_is = verified_file(file)
            try:
                digest = self._read(file, progress)
            except TornTail as torn:
                kind = Damaged if file.committed or self._beyond(file.first) else TornTail
                raise kind(f"{file.path.name}: {torn}") from torn
            except (Damaged, Unreadable, BadSignature) as damage:
                raise Damaged(f"{file.path.name}: {damage}") from damage
            after = following if self.last_entry is None else self.last_entry.seqno + 1
            if file.last is not None and after != file.last + 1:
                raise Damaged(f"{file.path.name}: it holds entries up to {after - 1} only")
            if after == following:
                break
            if file.committed:
                self._read_files.append(as_it_is._replace(digest=digest))
                self._set_checkpoint()
            following = after
        missing = self._beyond(following)
        if missing:
            raise Damaged(f"entries {following} to {missing.first - 1} are missing before {missing.path.name}")

    def _set_checkpoint(self) -> None:
        if self.last_signed is None or self.last_signed != self.last_entry:
            return
        self._checkpoints.append(
            Checkpoint(
                files=len(self._read_files),
                last_signed=self.last_signed,
                peaks=self._tree.peaks,
                nodes=dict(self.state.nodes),
                configurations=self.state.configurations,
                service=self.state.service,
                evidence=len(self.state.snapshots),
                endorser=self.state.endorser,
                certificates=dict(self.state.certificates),
            )
        )
        if len(self._checkpoints) > _MANY:
            self._checkpoints = list(spread(self._checkpoints))

    def _beyond(self, seqno: int) -> LedgerFile | None:
        return min((f for f in self._files if f.first > seqno), key=lambda f: f.first, default=None)

    def _read(self, file: LedgerFile, progress: Progress) -> str:
        """Returns the digest of all bytes of the file."""
        size = file.path.stat().st_size
        view = 0 if self.last_entry is None else self.last_entry.view
        with DigestingReader(file.path) as opened:
            try:
                for read in read_entries(opened, size, _TABLES, file.first, view):
                    if isinstance(read, Run):
                        self._tree.extend(read.leaves)
                        self.last_entry = TxID(read.view, read.seqno)
                    else:
                        self._add(read, file)
                    progress(file, opened.tell())
            finally:
                # Which signature of an open file is the last shows only at its end, whole or not.
                self._verify_deferred()
            progress(file, size)
            return opened.digest

    def _add(self, entry: Entry, file: LedgerFile) -> None:
        self.state.apply(entry.seqno, entry.tables)
        signed = _rows(entry, SIGNATURES_TABLE) or _rows(entry, SERVICE_SIGNATURES_TABLE)
        if signed:
            self._check_signatures(entry, file)
        self._tree.extend([entry.leaf])
        self.last_entry = TxID(entry.view, entry.seqno)
        if signed:
            self.last_signed = self.last_entry
            self.signed_service = self.state.service

    def _check_signatures(self, entry: Entry, file: LedgerFile) -> None:
        """Those that a later one in the same file may cover are not verified, or not yet."""
        covered = self._verify is _Verify.LAST_OF_FILE and not (file.committed and entry.seqno == file.last)
        state = PublicState(self.state.nodes, service=self.state.service, certificates=self.state.certificates)
        signed = _Signed(entry, self._tree.root(), state)
        self._check_of_node(signed, covered)
        self._check_of_service(signed, covered)
        self._deferred = signed if covered and not file.committed else None
        self.on_trust = self._deferred is not None or (covered and not _rows(entry, SIGNATURES_TABLE))

    def _verify_deferred(self) -> None:
        signed, self._deferred = self._deferred, None
        if signed is not None:
            self._check_of_node(signed, covered=False)
            self._check_of_service(signed, covered=False)
            self.on_trust = False

    def _check_of_node(self, signed: _Signed, covered: bool) -> None:
        entry, root, state = signed
        for row in _rows(entry, SIGNATURES_TABLE):
            signature = parse_signature(row)
            _check_place(signature.tx_id, entry)
            if signature.root != root:
                raise Damaged(f"{self._unsigned()} are not what was signed at {entry.view}.{entry.seqno}")
            recorded = state.certificates.get(signature.signer)
            if covered and signature.certificate is not None:
                signer_key(signature, recorded)  # Only the expensive curve operation is left to a later signature.
            else:
                verify_signature(signature, recorded)
            if not state.knows(signature.signer):
                raise BadSignature(f"node {signature.signer[:8]} is not of this service")

    def _check_of_service(self, signed: _Signed, covered: bool) -> None:
        entry, root, state = signed
        if covered and _rows(entry, SIGNATURES_TABLE):
            return
        for row in _rows(entry, SERVICE_SIGNATURES_TABLE):
            signature = parse_service_signature(row)
            _check_place(signature.tx_id, entry)
            if covered:
                continue
            if state.service is None:
                raise BadSignature("no service is known that could have signed this")
            try:
                verify_service_signature(signature, root, state.service.certificate)
            except BadSignature as bad:
                raise BadSignature(f"{self._unsigned()} are not what was signed, or {bad}") from bad

    def _unsigned(self) -> str:
        return f"entries since {'the beginning' if self.last_signed is None else self.last_signed}"


def _rows(entry: Entry, table: str) -> list[bytes]:
    return [row for row in entry.tables.get(table, {}).values() if row is not None]


def _check_place(signed: TxID, entry: Entry) -> None:
    if signed != (entry.view, entry.seqno):
        raise BadSignature(f"entry {entry.view}.{entry.seqno} holds a signature of {signed}")
