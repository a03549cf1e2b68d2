"""Like `many_files`, for the helpers that use backup storage.

    PYTHONPATH=operator:tests:. python -m e2e.bench.many_files_stored 20000 [HELPER ...]

The storage is a directory with eight backups and an archive. The old chunks are empty placeholders. Their transfers and
the verification of their entries are skipped, so the figures show only what the number of files costs.
"""

import argparse
import hashlib
import os
import shutil
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from datetime import UTC, datetime
from pathlib import Path
from typing import Any

from ccf_operator.backup import __main__ as helper
from ccf_operator.backup import verification
from ccf_operator.backup.incremental import NO_BASE, recorded_verification, with_checkpoint
from ccf_operator.backup.listing import list_location
from ccf_operator.backup.manifest import StoredFile, digest_manifest
from ccf_operator.backup.object_store import BackupStore
from ccf_operator.backup.pruning import delete_unneeded_files
from ccf_operator.ccf.ledger import survey
from ccf_operator.ccf.ledger.files import LedgerFile, ledger_file
from ccf_operator.contract.archive import ArchiveOrder, Result, Site
from ccf_operator.contract.backup_order import Location, Retention
from ccf_operator.model.txid import TxID
from support.backups import copies
from support.ledgers.volumes import silent

_PLACEHOLDER = "ledger_0"


def _build(root: Path, files: int) -> None:
    volume = root / "volume"
    store = copies.store_in(root / "bank")
    with copies.written_on(volume) as service:
        for transactions in (files, 1, 1):
            copies.chunk(service, transactions)
        copies.copy(volume, store, copies.order("short", schedule="hourly"), datetime.now(UTC))
        short = store.manifest("short")
        for _ in range(100):
            copies.chunk(service, 1)
    (root / "service").write_text(service.service_key)
    (root / "first").write_text(str(short.tx_id))
    store.remove_manifest("short")
    (root / "replaced").mkdir()
    (volume / "gen-0/ledger" / short.chunks[1].name).rename(root / "replaced" / short.chunks[1].name)
    chunks = [short.chunks[0]]
    for seqno in range(5, files + 6):
        name = f"ledger_{seqno:010}-{seqno:010}.committed"
        digest = hashlib.sha256(name.encode()).hexdigest()
        os.mknod(f"{volume}/gen-0/ledger/{name}")
        os.mknod(f"{root}/bank/files/{digest}")
        chunks.append(StoredFile(name=name, size=0, digest=digest, end=hashlib.sha256().hexdigest()))
    verified = recorded_verification(short)
    last = verified.checkpoints[-1]
    verified = replace(verified, checkpoints=(replace(last, files=last.files + files),))
    long = short.model_copy(update={"chunks": (*chunks, *short.chunks[2:])})
    long = with_checkpoint(long, verified, NO_BASE, store.files())
    for number in range(8):
        store.add_manifest(long := long.model_copy(update={"backup": f"earlier-{number}"}))
    (root / "base").write_text(digest_manifest(long))
    helper.LogWriter(store).append_index(_order(root), long)


def _accept_placeholders(root: Path) -> None:
    """Let a survey read the replaced chunk in place of the last placeholder, and let a download create one."""
    replaced = ledger_file(next((root / "replaced").iterdir()))
    read = survey._Walk._read
    download = BackupStore.read_file

    def read_chunk(walk: Any, file: LedgerFile, progress: survey.Progress) -> str:
        if not file.name.startswith(_PLACEHOLDER):
            return read(walk, file, progress)
        if replaced and file.last == replaced.last:
            read(walk, replaced, progress)
        walk.last_entry = TxID(2, file.first)
        walk.last_signed = walk.last_entry
        return "0" * 32

    def download_file(store: BackupStore, digest: str, target: Path) -> None:
        return os.mknod(target) if target.name.startswith(_PLACEHOLDER) else download(store, digest, target)

    survey._Walk._read = read_chunk
    verification.read_entries = lambda file, size, *rest: survey.read_entries(file, size, *rest) if size else iter(())
    BackupStore.read_file = download_file
    BackupStore.is_intact = lambda _store, _digest: True


def _order(root: Path, site: str = "east") -> ArchiveOrder:
    fields = {"site": Site(uid=site, name=site), "service": (root / "service").read_text()}
    return ArchiveOrder(location=Location("bank"), network="bank", namespace="default", **fields)


def _empty_volume(root: Path) -> Path:
    shutil.rmtree(root / "empty", ignore_errors=True)
    (root / "empty").mkdir()
    return root / "empty"


def _archive(root: Path, store: BackupStore) -> None:
    """Start, ship 100 chunks with the hourly work among them, and then write an index while old files are pruned."""
    commit = TxID.parse((root / "first").read_text())
    now = 0.0
    steps = []
    with ThreadPoolExecutor(2) as pool:
        volume = root / "volume"
        archiver = helper.Archiver(_order(root), volume, lambda: store, lambda: commit, pool, silent, lambda: now)
        for number in range(100):
            commit = TxID(commit.view, commit.seqno + 2)
            now += {50: 3600, 99: 86400}.get(number, 2)
            (volume / "gen-0/ledger/event").mkdir()  # A node's new files would show that inotify works.
            (volume / "gen-0/ledger/event").rmdir()
            if number == 99:
                pool.submit(delete_unneeded_files, store)
            began = time.thread_time()
            archiver.step()
            steps.append(time.thread_time() - began)
    assert (archiver.report().tx_id, archiver.report().problem) == (commit, None), archiver.report()
    print(f"start {steps[0]:.1f} s, chunk {sorted(steps)[50]:.3f} s, hourly {steps[50]:.3f} s, index {steps[99]:.1f} s")


def _follow(root: Path, store: BackupStore) -> None:
    """Fill an empty volume, and read it again as the daily comparison does."""
    follower = helper.Follower(_empty_volume(root), _order(root, "west"), helper.LogReader(store), store, silent)
    for _ in range(2):
        assert (problem := follower.step().problem) is None, problem
        follower._replica._is_resumed = False


def _back_up(root: Path, store: BackupStore, base: str | None) -> None:
    order = copies.order(f"later-{time.time_ns()}", base=base, schedule="hourly", retention=Retention(8, 0))
    report = copies.copy(root / "volume", store, order, datetime.now(UTC))
    assert (report.verified, report.problem) == (True, None), report


HELPERS: dict[str, Callable[[Path, BackupStore], object]] = {
    "archiver": _archive,
    "follower": _follow,
    "incremental": lambda root, store: _back_up(root, store, (root / "base").read_text()),
    "full": lambda root, store: _back_up(root, store, None),
    "verify": lambda root, store: helper.verify_stored(store, "earlier-7", root / "scratch", silent).verified,
    "restore": lambda root, store: helper.restore(_empty_volume(root), copies.wanted(), store, silent),
    "restore-archive": lambda root, store: helper.restore_archive(_empty_volume(root), copies.wanted(), store, silent),
    "list": lambda root, _store: bool(list_location(Location("bank"), root).default),
    "claim": lambda root, store: helper.claim(_order(root), helper.LogWriter(store)).result is Result.DONE,
}
"""A helper that fails raises an error or returns False. The archiver can run once, and only before the claim."""


def run(name: str, root: Path) -> None:
    """Run a helper in this process, and print its figures."""
    _accept_placeholders(root)
    assert HELPERS[name](root, copies.store_in(root / "bank")) is not False
    peak = int(Path("/proc/self/status").read_text().split("VmHWM:")[1].split()[0])
    print(f"{name:16} {peak >> 10:4} MiB {time.process_time():6.1f} s of CPU time", flush=True)


def main() -> None:
    """Build a volume and its storage, and measure each helper in a process of its own."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("files", type=int)
    parser.add_argument("helpers", nargs="*", help=f"any of {', '.join(HELPERS)}")
    parser.add_argument("--directory", type=Path, help="keep the files in this directory, or reuse those in it")
    options = parser.parse_args()
    program = "from e2e.bench.many_files_stored import Path, run, sys; run(sys.argv[1], Path(sys.argv[2]))"
    with tempfile.TemporaryDirectory() as scratch:
        root = options.directory or Path(scratch)
        if not (root / "volume").exists():
            _build(root, options.files)
        for name in options.helpers or HELPERS:
            subprocess.run([sys.executable, "-c", program, name, root], check=True)


if __name__ == "__main__":
    main()
