"""Verifies and uploads the closed chunks and the snapshot that an archive's next index lists."""

from collections.abc import Container
from dataclasses import replace
from datetime import UTC, datetime
from functools import cached_property
from pathlib import Path

from ccf_operator.backup.archive.live_ledger import LiveLedger
from ccf_operator.backup.catalog_reading import read_catalog
from ccf_operator.backup.copying import KnownFiles
from ccf_operator.backup.incremental import NO_BASE, UNVERIFIED, recorded_verification
from ccf_operator.backup.manifest import Manifest, ServiceIdentity, StoredFile, digest_end
from ccf_operator.backup.object_store import BackupStore, digest_file
from ccf_operator.backup.retention import GRACE
from ccf_operator.backup.store_errors import StoreFailed
from ccf_operator.backup.verification import service_chain
from ccf_operator.ccf.ledger import checkpoints
from ccf_operator.ccf.ledger.entries import Damaged
from ccf_operator.ccf.ledger.files import LedgerFile
from ccf_operator.ccf.ledger.lineage import Lineage
from ccf_operator.ccf.ledger.snapshots import snapshot_file
from ccf_operator.ccf.ledger.survey import survey_lineage
from ccf_operator.contract.archive import ArchiveOrder


class Indexer:
    """The verified and stored files of a ledger. `survey` is the state of the verification after the last chunk.

    It continues from the newest checkpoint of the archive's `index` that suits the volume, so a new pod reads little.
    """

    def __init__(self, order: ArchiveOrder, store: BackupStore, ledger: LiveLedger, index: Manifest | None) -> None:
        self._order, self._store, self._listed = order, store, store.files()
        verified = self._usable_part(index, ledger) if index is not None else UNVERIFIED
        self._indexed = set(index.files[verified.skipped :] if index is not None else ())
        self.survey = survey_lineage(Lineage((), ()), verified=verified)
        self.chunks: list[StoredFile] = []
        self.added_bytes = 0
        self.snapshots: tuple[StoredFile, ...] = ()
        self._services: list[ServiceIdentity] = []
        if index is None:
            return
        self.chunks += index.chunks[: verified.skipped]
        self._services += (one for one in index.services if one.since <= self.seqno)
        for one in filter(self._listed.has, index.snapshots):
            named = snapshot_file(Path(one.name))
            if named is not None and (self.survey.service_key == order.service or named.evidence <= self.seqno):
                self.snapshots = (one,)

    def _usable_part(self, index: Manifest, ledger: LiveLedger) -> checkpoints.VerifiedLedger:
        """Omit the chunks that are no longer stored, are on another branch, or end inside a chunk of this volume."""
        intact = next((at for at, one in enumerate(index.chunks) if not self._listed.has(one)), len(index.chunks))
        verified = recorded_verification(index).first(intact)
        ends = {checkpoint.last_signed.seqno for checkpoint in verified.checkpoints}
        by_last = {file.last: file for file in ledger.files.values() if file.last in ends}
        for one in reversed(verified.checkpoints):
            seqno = one.last_signed.seqno
            if one.service is not None and one.service.key == self._order.service:  # A service has only one ledger.
                is_usable = seqno in by_last or seqno + 1 in ledger.files
            else:
                is_usable = seqno in by_last and digest_file(by_last[seqno].path) == index.chunks[one.files - 1].digest
            if is_usable:
                return verified.first(one.files)
        return UNVERIFIED

    @property
    def seqno(self) -> int:
        """The last seqno of the chunks, or 0."""
        return self.survey.signed_seqno

    def add(self, file: LedgerFile) -> None:
        """Verify and store the next chunk. Raises Damaged, Corrupted, StoreFailed or OSError, and then adds nothing."""
        digest, before = digest_file(file.path), self.survey.verified
        survey = survey_lineage(Lineage((file,), ()), verified=before)
        if not survey.sound:
            raise Damaged(" ".join(survey.problems))
        services = service_chain([file])
        self.chunks.append(self.upload(file.path, digest))
        self.added_bytes += self.chunks[-1].size
        self._services += services
        # Keep a checkpoint for twice as many chunks as the largest power of two that divides its number. An index then
        # has few checkpoints, and one of them is close to any recent branch point.
        kept = (one for one in before.checkpoints if len(self.chunks) - one.files <= 2 * (one.files & -one.files))
        verified = replace(survey.verified, checkpoints=(*kept, survey.verified.checkpoints[-1]))
        self.survey = replace(survey, verified=verified)

    def upload(self, path: Path, digest: str) -> StoredFile:
        """Store a file unless the archive or a backup already has it. Any thread can call this.

        Compute `digest` before you verify the file. The upload then fails if the file has changed since.
        """
        file = StoredFile(name=path.name, size=path.stat().st_size, digest=digest, end=digest_end(path))
        if not self._is_stored(file):
            self._store.add_file(path, file.digest, file.size)
        return file

    def _is_stored(self, file: StoredFile) -> bool:
        is_reusable = self._listed.has(file) and (file in self._indexed or file.digest in self._reusable)
        if file.digest in self._listed and not is_reusable:
            return False
        # A backup may have uploaded it since the listing. Replacing it would make the next backup a full one.
        try:
            self._store.probe_file(file.digest)
        except FileNotFoundError, StoreFailed:  # If the storage has failed, the upload reports that.
            return False
        return True

    @cached_property
    def _reusable(self) -> Container[str]:
        since = datetime.now(UTC) - GRACE / 2  # An older file could be deleted before an index lists it.
        return KnownFiles.of(self._listed, read_catalog(self._store).backups, NO_BASE, since).stored

    def manifest(self) -> Manifest:
        """Return the body of an index. There must be at least one chunk."""
        order = self._order
        return Manifest(
            backup="archive",
            backup_uid=order.site.uid,
            network=order.network,
            namespace=order.namespace,
            network_uid=order.site.uid,
            node=order.node or "",
            created_at=datetime.now(UTC),
            tx_id=str(self.survey.last_signed),
            recovery_count=self.survey.recovery_count or 0,
            services=tuple(self._services),
            chunks=tuple(self.chunks),
            snapshots=self.snapshots,
            versions=order.versions,
            checkpoint=checkpoints.dump(replace(self.survey.verified, files=())).decode(),
        )
