"""Verifies a backup: every ledger entry, the Merkle root at each signature, and the sequence of services.

Only a few chunks are on disk at a time, regardless of the size of the ledger.
"""

from collections import deque
from collections.abc import Callable, Iterable, Iterator, Sequence
from concurrent.futures import Future
from dataclasses import replace
from functools import partial
from itertools import chain
from pathlib import Path

from ccf_operator.backup.incremental import NO_BASE, Base
from ccf_operator.backup.manifest import (
    BadManifest,
    Manifest,
    ServiceIdentity,
    StoredFile,
    digest_manifest,
    distinct_services,
)
from ccf_operator.backup.object_store import BackupStore, Corrupted
from ccf_operator.backup.parallel import map_in_parallel, transfers
from ccf_operator.ccf.ledger.checkpoints import NOTHING, VerifiedLedger
from ccf_operator.ccf.ledger.entries import Entry, read_entries
from ccf_operator.ccf.ledger.files import LedgerFile, named_file
from ccf_operator.ccf.ledger.lineage import Lineage, read_lineage
from ccf_operator.ccf.ledger.public_tables import SERVICE_TABLE, PublicState
from ccf_operator.ccf.ledger.snapshots import is_proven, snapshot_file
from ccf_operator.ccf.ledger.survey import Survey, survey_lineage
from ccf_operator.contract.backup_report import BackupReport
from ccf_operator.model.identity import key_fingerprint
from ccf_operator.runtime.json_log import Say
from ccf_operator.stage.generations import recorded_lineage
from ccf_operator.stage.history import ledger_directories
from ccf_operator.stage.reading import Reading
from ccf_operator.stage.scan import scan_volume
from ccf_operator.stage.surveying import survey_whole
from ccf_operator.stage.volume_check import check_volume

Fetch = Callable[[StoredFile, Path], None]
"""Downloads a file of a backup to a new path. Raises Corrupted, FileNotFoundError or StoreFailed."""

_BATCH_FILES = 64
BATCH_BYTES = 64 << 20
"""How many bytes of chunks are downloaded before they are verified."""


class BackupDamaged(Exception):
    """A file of the backup is missing or changed, or the ledger does not match the manifest."""


def verify_stored(store: BackupStore, backup: str, scratch: Path, say: Say) -> BackupReport:
    """Verify the named backup without writing to backup storage. Raises StoreFailed or OSError."""
    try:
        manifest = store.manifest(backup)
    except FileNotFoundError:
        return BackupReport(verified=False, problem=f"Backup {backup} no longer exists in the backup storage.")
    except BadManifest as error:
        return BackupReport(verified=False, problem=str(error))
    if (problem := verify(fetch_from_store(store), manifest, scratch, say)) is not None:
        return BackupReport(verified=False, problem=problem)
    return replace(describe_backup(manifest), verified=True)


def verify_volume(volume: Path, generation: int | None, say: Say) -> BackupReport:
    """Verify a generation's ledger on a copy of a volume, up to its last signature. Raises OSError.

    If `generation` is None, verify the generation that a restore would use.
    """
    check_volume(volume)
    if generation is None:
        if (found := scan_volume(volume, say)).annotation is None:
            return BackupReport(verified=False, problem=" ".join(found.problems))
        generation = found.annotation.lineage[-1]
    try:
        lineage = read_lineage(ledger_directories(volume, recorded_lineage(volume, generation)))
    except FileNotFoundError as error:
        return BackupReport(verified=False, problem=f"The volume is missing {error.filename}.")
    survey = survey_whole(lineage, say, Reading())
    if not survey.sound or not survey.opened:
        problem = " ".join(survey.problems) or "The ledger does not show that a service was opened."
        return BackupReport(verified=False, problem=problem)
    return BackupReport(
        tx_id=survey.last_signed,
        recovery_count=survey.recovery_count or 0,
        service_key=survey.service_key,
        first_service_key=survey.first_service_key,
        bytes=sum(file.stat().st_size for file in (*lineage.committed, *lineage.tail)),
        verified=True,
    )


def describe_backup(manifest: Manifest) -> BackupReport:
    """Return a report of a backup's content, based only on its manifest."""
    return BackupReport(
        tx_id=manifest.tx_id,
        manifest_digest=digest_manifest(manifest),
        recovery_count=manifest.recovery_count,
        service_key=key_fingerprint(manifest.services[-1].certificate),
        first_service_key=key_fingerprint(manifest.services[0].certificate),
        bytes=sum(file.size for file in manifest.files),
    )


def fetch_from_store(store: BackupStore) -> Fetch:
    """Return a function that downloads files from `store`."""
    return lambda file, target: store.read_file(file.digest, target)


def verify(fetch: Fetch, manifest: Manifest, scratch: Path, say: Say) -> str | None:
    """Verify an entire backup. Return the problem, or None if it is intact. Raises StoreFailed or OSError."""
    try:
        read_back(fetch, manifest, NO_BASE, scratch, say)
    except BackupDamaged as damage:
        return str(damage)
    return None


def read_back(fetch: Fetch, manifest: Manifest, base: Base, scratch: Path, say: Say) -> VerifiedLedger:
    """Download and verify the files that a backup adds to its base, and check that the ledger matches the manifest.

    Return the verification state after the last chunk. `scratch` is the download directory. It must contain no chunks,
    and none are left in it afterwards. Raises BackupDamaged, StoreFailed or OSError.
    """
    fetched: list[Path] = []

    def fetch_named(file: StoredFile) -> None:
        fetched.append(scratch / file.name)
        try:
            fetch(file, scratch / file.name)
        except (Corrupted, FileNotFoundError) as error:
            raise BackupDamaged(f"File {file.name} is missing or damaged: {error}") from error

    _raise_if_damaged(broken_chain(manifest))
    services = list(base.services)
    survey = survey_lineage(Lineage((), ()), verified=base.verified)
    try:
        for batch in _batches(manifest.chunks[len(base.chunks) :]):
            map_in_parallel(fetch_named, batch)
            files = tuple(chunk_files(batch, scratch))
            survey = survey_lineage(Lineage(files, ()), verified=survey.verified)
            if not survey.sound:
                raise BackupDamaged(" ".join(survey.problems))
            say("verified", backup=manifest.backup, chunks=survey.verified.skipped, of=len(manifest.chunks))
            services += service_chain(files)
            while fetched:
                fetched.pop().unlink()
        _raise_if_damaged(contradiction(manifest, survey, services))
        snapshots = [one for one in manifest.snapshots if one not in base.snapshots]
        map_in_parallel(fetch_named, snapshots)
        _raise_if_damaged(unproven_snapshot((scratch / one.name for one in snapshots), survey))
    finally:
        for path in fetched:
            path.unlink(missing_ok=True)
    return survey.verified


def survey_while_fetching(
    chunks: Sequence[LedgerFile],
    missing: Sequence[StoredFile],
    fetch: Callable[[StoredFile], None],
    say: Say,
    verified: VerifiedLedger = NOTHING,
) -> Survey:
    """Fetch the missing files in order, and verify each chunk while the next download. Raises what `fetch` does."""
    with transfers(fetch, missing) as futures:
        pending = deque(missing)
        awaited: list[Future[None]] = []

        def await_chunk(chunk: LedgerFile, offset: int) -> None:
            if offset == 0:
                if pending and pending[0].name == chunk.name:
                    pending.popleft()
                    awaited[:] = [next(futures)]
                    awaited[0].result()
                say("surveying", file=chunk.name)

        survey = survey_lineage(Lineage(tuple(chunks), ()), await_chunk, verified)
        for future in chain(awaited, futures):  # Raise these errors first, or a full disk would count as damage.
            future.result()
    return survey


def _raise_if_damaged(problem: str | None) -> None:
    if problem is not None:
        raise BackupDamaged(problem)


def chunk_files(chunks: Iterable[StoredFile], directory: Path) -> Iterator[LedgerFile]:
    """Return the chunks of a backup with the paths that they have after a download to `directory`."""
    return filter(None, (named_file(directory, chunk.name) for chunk in chunks))


def broken_chain(manifest: Manifest) -> str | None:
    """Return an error message if the manifest's chunks do not form one contiguous ledger, or None if they do.

    Verification reads only the contiguous chunks, so it would not notice damage in any other chunk.
    """
    end = 0
    for file in map(partial(named_file, Path()), (chunk.name for chunk in manifest.chunks)):
        if file is None or file.first != end + 1 or file.last is None:
            return "The manifest does not list one contiguous ledger from the first entry."
        end = file.last
    return None


def _batches(chunks: tuple[StoredFile, ...]) -> Iterator[list[StoredFile]]:
    batch: list[StoredFile] = []
    for chunk in chunks:
        if batch and (len(batch) == _BATCH_FILES or sum(file.size for file in batch) + chunk.size > BATCH_BYTES):
            yield batch
            batch = []
        batch.append(chunk)
    if batch:
        yield batch


def service_chain(
    chunks: Iterable[LedgerFile], advance: Callable[[], None] = lambda: None
) -> tuple[ServiceIdentity, ...]:
    """Return the services that wrote these chunks. The transaction that creates a service always starts a chunk.

    A service can appear more than once (see `distinct_services`). Raises OSError.
    """
    found: list[ServiceIdentity] = []
    for chunk in chunks:
        advance()
        with chunk.path.open("rb") as reading:
            first = next(read_entries(reading, chunk.stat().st_size, (SERVICE_TABLE,), chunk.first, 0), None)
        if not isinstance(first, Entry) or SERVICE_TABLE not in first.tables:
            continue
        state = PublicState()
        state.apply(chunk.first, first.tables)
        if state.service is not None:
            row = state.service
            found.append(
                ServiceIdentity(certificate=row.certificate, recovery_count=row.recovery_count, since=chunk.first)
            )
    return tuple(found)


def contradiction(manifest: Manifest, survey: Survey, services: Sequence[ServiceIdentity]) -> str | None:
    """Return a message that describes how the manifest differs from the verified ledger, or None if they agree.

    The ledger is signed and the manifest is not, so the manifest is valid only if the ledger confirms it.
    """
    if survey.last_signed is None:
        return f"The ledger has no signature, but the manifest says that it ends at {manifest.tx_id}."
    if survey.last_signed != manifest.tx_id:
        return f"The ledger ends at {survey.last_signed}, but the manifest says that it ends at {manifest.tx_id}."
    if (survey.recovery_count, distinct_services(services)) != (manifest.recovery_count, manifest.services) or (
        survey.service_key != key_fingerprint(services[-1].certificate)
    ):
        return "The service in the ledger differs from the service in the manifest."
    return None


def unproven_snapshot(paths: Iterable[Path], survey: Survey) -> str | None:
    """Return an error message for the first snapshot that the ledger does not confirm, or None if it confirms all.

    CCF records the digest of each snapshot in the ledger, and calls that record evidence. Raises OSError.
    """
    for path in paths:
        named = snapshot_file(path)
        if named is None or not is_proven(named, survey):
            return f"Snapshot {path.name} does not match the evidence in the ledger."
    return None
