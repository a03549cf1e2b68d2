"""Finds the committed ledger files that a node wrote although its volume already had their entries."""

from dataclasses import dataclass
from pathlib import Path

from ccf_operator.ccf.ledger.files import LedgerFile, chain, ledger_files
from ccf_operator.contract.layout import HISTORY, LEDGER


@dataclass(frozen=True)
class Inventory:
    """The committed files of a volume at one time. They reach the seqno `end`."""

    volume: Path
    inodes: frozenset[int]
    end: int


def take_inventory(volume: Path) -> Inventory:
    """Record the committed files that a volume has now."""
    files = _committed_files(volume)
    end = max((file.last or 0 for file in chain(files)), default=0)
    return Inventory(volume, frozenset(file.stat().st_ino for file in files), end)


def check_copies(before: Inventory, snapshot: int) -> int:
    """Raise RuntimeError if a node has copied a file of the inventory instead of linking it.

    CCF itself always replicates the entries after the `snapshot` seqno. Return how many bytes it duplicated that way.
    """
    known = [file for file in _committed_files(before.volume) if (file.last or 0) <= before.end]
    duplicates = [file for file in known if file.stat().st_ino not in before.inodes]
    copied = [file for file in duplicates if file.directory.name == HISTORY or file.first <= snapshot]
    if copied:
        raise RuntimeError(f"{len(copied)} files were copied although the volume had them, such as {copied[0].path}")
    return sum(file.stat().st_size for file in duplicates)


def _committed_files(volume: Path) -> list[LedgerFile]:
    directories = [*volume.glob(f"gen-*/{HISTORY}"), *volume.glob(f"gen-*/{LEDGER}")]
    return [file for directory in directories for file in ledger_files(directory) if file.committed]
