"""Keeps a verified copy of an archive's ledger in a directory, for a standby or a restore."""

import os
import shutil
import time
from collections import defaultdict
from collections.abc import Iterator, Sequence
from contextlib import suppress
from dataclasses import replace
from io import BytesIO
from math import inf
from pathlib import Path
from typing import NamedTuple

from ccf_operator.backup.archive.local_ledger import LocalLedger, keep_only
from ccf_operator.backup.archive.log import LogReader, Moved
from ccf_operator.backup.archive.record_listing import record_path
from ccf_operator.backup.archive.records import ArchiveDamaged, Head, Record, Segment
from ccf_operator.backup.catalog import Position
from ccf_operator.backup.earlier_versions import EarlierVersions
from ccf_operator.backup.manifest import Manifest, StoredFile, digest_end
from ccf_operator.backup.object_store import BackupStore, Corrupted, digest_file
from ccf_operator.backup.store_errors import Archived
from ccf_operator.backup.verification import broken_chain, chunk_files, survey_while_fetching, unproven_snapshot
from ccf_operator.ccf.ledger.entries import Damaged, entry_ends
from ccf_operator.ccf.ledger.snapshots import snapshot_file
from ccf_operator.ccf.ledger.survey import Survey
from ccf_operator.ccf.ledger.unfinished import FILE_HEADER
from ccf_operator.contract.layout import LEDGER, SNAPSHOTS
from ccf_operator.runtime.disk_sync import sync_directory, sync_files_in
from ccf_operator.runtime.json_log import Say

_CONCURRENT_SEGMENTS = 8


def end_of_service(log: LogReader, head: Head, service: str | None) -> int:
    """Return the last seqno of a service in the ledger of `head`, or 0. A service commits only one ledger."""
    if service == head.service:
        return head.seqno
    if service not in head.services or (manifest := log.manifest(head)) is None:
        return 0
    return Position.of(manifest).end_of(head.services.index(service) + 1)


class _IndexVersion(NamedTuple):
    """The fields of a head that change when the archive gets other closed chunks."""

    service: str | None
    number: int | None
    seqno: int


class Replica:
    """The copy in `directory`, which has the layout of a generation. Only verified data replaces its files.

    Without `resume`, the files of an earlier process are only a cache, whose digests must match the index.
    `warning` explains why the copy lacks the archive's index or snapshot, if a recovery does not need it.
    """

    def __init__(self, volume: Path, directory: Path, log: LogReader, store: BackupStore, say: Say) -> None:
        self._volume, self._log, self._store, self._say = volume, log, store, say
        self._ledger, self._snapshots = directory / LEDGER, directory / SNAPSHOTS
        self._incoming = directory / "incoming"
        for path in (directory, self._ledger, self._snapshots, self._incoming):
            path.mkdir(mode=0o700, exist_ok=True)
        self._local = LocalLedger(volume, self._ledger)
        self._is_resumed = False
        self._compared: defaultdict[Path, dict[int, StoredFile | None]] = defaultdict(dict)
        """What each file was found to be, by its directory and the `hash` of its name."""
        self._installed: _IndexVersion | None = None
        self._applied: Head | None = None
        self._wanted_snapshots: list[StoredFile] = []
        self.manifest: Manifest | None = None
        self.warning: str | None = None

    @property
    def survey(self) -> Survey:
        """The verified part of the copy."""
        return self._local.survey

    @property
    def _seqno(self) -> int:
        return self.survey.signed_seqno

    def resume(self) -> None:
        """Continue from the verified entries on the volume, and never rewind within a branch. Raises OSError."""
        if not self._is_resumed:
            self._installed = self._applied = None
            self._local.load(self._say)
            self._is_resumed = True

    def compare(self) -> Iterator[str]:
        """Read one file in each iteration. After the last one, `resume` and `catch_up` repair any corruption."""
        self._compared.clear()
        for file in self.manifest.snapshots if self.manifest is not None else ():
            self._has(self._snapshots / file.name, file)
            yield file.name
        yield from self._local.compare()
        self._is_resumed = False

    def catch_up(self, head: Head, until: float = inf) -> None:
        """Copy the ledger of `head`, or stop after the chunk or segment that has the seqno `until`.

        Raises Moved, ArchiveDamaged, NewerFormat, StoreFailed or OSError. `resume` and the next call continue the work.
        """
        try:
            self._install_index(head, until)
            if self._applied is not None:
                with suppress(ArchiveDamaged):  # The log may have been written again, with other numbers.
                    self._apply_segments(head, self._applied, until)
            if self._seqno < min(until, head.seqno):
                self._apply_segments(head, self._log.state_at(head, self._seqno), until)
            if self._seqno < until:
                self._check_end(head)
                self._applied = head
            self._local.trim()
        except OSError:
            self._is_resumed = False
            raise
        self._install_snapshot(min(until, self._seqno))

    def finish(self) -> None:
        """Flush the copy to disk. Do not use this object afterwards. Raises OSError."""
        if self._is_resumed:
            self._local.save()
        sync_files_in(self._ledger)
        sync_files_in(self._snapshots)
        shutil.rmtree(self._incoming)
        sync_directory(self._ledger.parent)
        sync_directory(self._volume)

    def _check_end(self, head: Head) -> None:
        if (self.survey.service_key, self.survey.last_signed) != (head.service, head.tx_id):
            raise ArchiveDamaged(f"The ledger does not end with the service and TxID in {record_path(head.number)}.")
        if head.handover is not None and head.handover.root != self.survey.root:
            raise ArchiveDamaged("The archived ledger does not have the Merkle root that the handover records.")

    def _install_index(self, head: Head, until: float) -> None:
        index = _IndexVersion(head.service, head.index, head.indexed_seqno)
        if self._installed == index:
            return
        try:
            self._install_chunks(head, until)
            self.warning = None
        except (ArchiveDamaged, Archived) as damage:
            has_indexed_entries = self.survey.service_key == head.service and self._seqno >= head.indexed_seqno
            if not (self._is_resumed and has_indexed_entries):  # Only a verified copy can do without the index.
                raise
            self.warning = f"{damage} This volume already has the transactions."
        self._installed = index

    def _install_chunks(self, head: Head, until: float) -> None:
        """Use the closed chunks of `head`. After a branch, this rewinds the copy."""
        manifest = self._log.manifest(head)
        if manifest is not None and (problem := broken_chain(manifest)):
            raise ArchiveDamaged(f"The archive's index is damaged. {problem}")
        stored = manifest.chunks if manifest is not None else ()
        # Up to this seqno, the copy and the archive have the same entries. Later ones may be from another branch.
        shared = min(self._seqno, end_of_service(self._log, head, self.survey.service_key))
        closed = {file.name for file in self._local.closed.files}
        is_closed = [file.name in closed for file in stored]
        del closed  # The next steps need the memory.
        has_all_chunks = self._is_resumed and shared >= head.indexed_seqno and all(is_closed)
        if not has_all_chunks:
            missing: list[StoredFile] = []
            for file, chunk, was_verified in zip(stored, chunk_files(stored, self._ledger), is_closed, strict=True):
                is_wanted = chunk.first <= until
                is_shared = was_verified and chunk.first <= shared
                if is_wanted and not is_shared and not self._has(chunk.path, file):
                    missing.append(file)
            self._local.continue_from(self._replace_chunks(head, stored, missing, until).verified)
            if self._is_resumed:
                self._local.recover_tail()
        self.manifest = manifest
        self._wanted_snapshots = list(manifest.snapshots) if manifest is not None else []

    def _replace_chunks(self, head: Head, stored: Sequence[StoredFile], new: list[StoredFile], until: float) -> Survey:
        """Download the chunks `new`, and move them into the ledger only if all of `stored` is sound with them."""
        names = {file.name for file in new}
        keep_only(self._incoming, names)  # Other files are downloads for an earlier index.
        chunks = [
            chunk._replace(directory=self._incoming) if chunk.name in names else chunk
            for chunk in chunk_files(stored, self._ledger)
            if chunk.first <= until
        ]
        del names
        # The checkpoint cannot vouch for any chunk after the first new one.
        up_to_first_new = list(stored).index(new[0]) + 1 if new else len(chunks)
        verified = self._local.closed.matching_metadata(chunks[:up_to_first_new])
        if not verified.skipped:
            verified = replace(verified, read_at=time.time())  # The survey reads every chunk now.
        try:
            survey = survey_while_fetching(chunks, new, self._fetch, self._say, verified)
        except ArchiveDamaged:
            if (newest := self._log.refresh_head()) is not None and head.number < newest.start and until == inf:
                raise Moved("A later index may no longer need the file.") from None
            raise
        if not survey.sound:
            self._local.closed = self._local.closed.first(survey.verified.skipped)  # The volume may be the cause.
            self._is_resumed = False
            raise ArchiveDamaged(f"The archive's closed chunks are damaged. {' '.join(survey.problems)}")
        self._applied = None
        self._compared[self._ledger].clear()
        for file in new:
            (self._incoming / file.name).replace(self._ledger / file.name)
        self._compared[self._incoming].clear()
        return survey

    def _apply_segments(self, head: Head, after: Head | None, until: float) -> None:
        segments = self._log.segments(head, after, _CONCURRENT_SEGMENTS)
        while self._seqno < min(until, head.seqno) and (found := next(segments, None)) is not None:
            self._append(*found)

    def _append(self, segment: Segment, record: Record) -> None:
        if segment.tx_id.seqno > self._seqno:
            entries = record.body
            if segment.first_seqno <= self._seqno:  # The copy already has the first entries.
                ends = entry_ends(BytesIO(content := bytes(FILE_HEADER) + entries), FILE_HEADER)
                entries = content[next((one.offset for one in ends if one.tx_id.seqno == self._seqno), FILE_HEADER) :]
            try:
                self._local.append(entries)
            except Damaged as damage:
                where = f"Record {record_path(record.head.number)}"
                raise ArchiveDamaged(f"{where} does not continue the ledger. {damage}.") from damage
        self._applied = record.head
        self._store.throttle(len(record.body))  # This counts as progress for the deadline of a restore.

    def _install_snapshot(self, seqno: float) -> None:
        """Replace the snapshot as soon as the ledger up to `seqno` can prove the one in the index."""
        for file in tuple(self._wanted_snapshots):
            if (named := snapshot_file(self._snapshots / file.name)) is None or named.evidence > seqno:
                continue
            if not self._has_snapshot(named.path, file):
                try:
                    self._fetch(file)
                    self.warning = unproven_snapshot([self._incoming / file.name], self.survey)
                except (ArchiveDamaged, Archived) as damage:
                    self.warning = str(damage)
                if self.warning is None:  # The earlier snapshot stays until the ledger proves the new one.
                    (self._incoming / file.name).replace(named.path)
                    self._compared[self._snapshots] = {hash(file.name): file}
                    keep_only(self._snapshots, [file.name])
            self._wanted_snapshots.remove(file)

    def _has_snapshot(self, path: Path, file: StoredFile) -> bool:
        if self._is_resumed and hash(file.name) not in self._compared[self._snapshots]:
            with suppress(OSError):
                return digest_end(path) == file.end  # `compare` reads the rest.
        return self._has(path, file)

    def _has(self, path: Path, file: StoredFile) -> bool:
        if not os.path.exists(path):
            return False
        compared = self._compared[path.parent]
        if compared.get(key := hash(file.name)) != file:
            compared[key] = None
            with suppress(OSError):
                compared[key] = file if digest_file(path) == file.digest else None
                self._say("comparing", file=file.name)
        return compared[key] == file

    def _fetch(self, file: StoredFile) -> None:
        if self._has(target := self._incoming / file.name, file):
            return
        target.unlink(missing_ok=True)
        self._compared[self._incoming][hash(file.name)] = None
        self._say("fetching", file=file.name, size=file.size)
        try:
            EarlierVersions(self._store, self._say).read_file(file.digest, target)
        except (Corrupted, FileNotFoundError) as error:
            raise ArchiveDamaged(f"File {file.name} of the archive is missing or damaged: {error}") from error
        self._compared[self._incoming][hash(file.name)] = file
