"""Uploads a stored file again from the ledger's volume if it is missing, damaged or archived.

Backups share files, so without this repair every later backup would also be unusable.
"""

import random
from collections.abc import Sequence
from pathlib import Path

from ccf_operator.backup.manifest import StoredFile
from ccf_operator.backup.object_store import BackupStore, Corrupted
from ccf_operator.backup.parallel import map_in_parallel
from ccf_operator.backup.store_errors import Archived
from ccf_operator.backup.stored_files import FileListing
from ccf_operator.ccf.ledger.snapshots import KEPT
from ccf_operator.runtime.json_log import Say
from ccf_operator.stage.generations import recorded_lineage
from ccf_operator.stage.history import ledger_directories, snapshot_directories

SAMPLE = 10
"""How many files of each of three kinds are checked first. A request for every file would make each backup costly."""
_MIN_ARCHIVED_SIZE = 128 << 10
"""By default, the lifecycle rules of AWS S3 skip smaller objects."""


class Repairs:
    """The repairs of one backup. Its methods raise Corrupted if the file on the volume has another digest."""

    def __init__(self, volume: Path, generation: int, store: BackupStore, say: Say) -> None:
        lineage = recorded_lineage(volume, generation)
        snapshots = snapshot_directories(volume, lineage)
        self._directories = [*ledger_directories(volume, lineage), *snapshots, *(it / KEPT for it in snapshots)]
        self._store, self._say = store, say
        self._sizes: list[int] = []

    @property
    def sent_bytes(self) -> int:
        """The number of bytes that were uploaded again."""
        return sum(self._sizes)

    def fetch(self, file: StoredFile, target: Path) -> None:
        """Download a file, and repair the stored copy first if necessary."""
        try:
            self._store.read_file(file.digest, target)
        except (Corrupted, FileNotFoundError, Archived) as error:
            target.unlink(missing_ok=True)
            self.upload(file, str(error))
            self._store.read_file(file.digest, target)

    def replace_archived(self, files: Sequence[StoredFile], stored: FileListing) -> None:
        """Repair the archived files among `files`, which the backup does not download. `stored` is an earlier listing.

        A listing does not show that an object is archived. Lifecycle rules archive the oldest objects first, so this
        checks the oldest files, the oldest large files and a random sample. It checks all if one of those is archived.
        """
        reused = sorted((one for one in files if one.digest in stored), key=lambda one: stored[one.digest].written_at)
        sample = {*reused[:SAMPLE], *[one for one in reused if one.size >= _MIN_ARCHIVED_SIZE][:SAMPLE]}
        others = [file for file in reused if file not in sample]
        sample.update(random.sample(others, min(len(others), 3 * SAMPLE - len(sample))))
        if any(map_in_parallel(self._replace_if_unreadable, sample)):
            map_in_parallel(self._replace_if_unreadable, (file for file in others if file not in sample))

    def _replace_if_unreadable(self, file: StoredFile) -> bool:
        try:
            self._store.probe_file(file.digest)
        except (FileNotFoundError, Archived) as error:
            self.upload(file, str(error))
            return True
        return False

    def upload(self, file: StoredFile, why: str) -> None:
        """Replace a stored file. Raises FileNotFoundError if the volume lacks it."""
        self._say("uploading file again", file=file.name, why=why)
        if not (sources := [path for directory in self._directories if (path := directory / file.name).is_file()]):
            raise FileNotFoundError(f"File {file.name} is no longer on the volume.")
        self._store.replace_file(sources[-1], file.digest, file.size)
        self._sizes.append(file.size)
