"""What was verified of the ledger on a volume, kept there for whoever reads it next: `verified/ledger.json`.

Nothing depends on it but time: a file that is missing, torn or wrong is as good as none. So it is not synced either.
"""

from __future__ import annotations

import os
from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING

from ccf_operator.contract.layout import VERIFIED
from ccf_operator.model.limits import CHECKPOINT, read_file

if TYPE_CHECKING:
    from ccf_operator.ccf.ledger.checkpoints import VerifiedLedger

NAME = "ledger.json"


def read_verified(volume: Path) -> VerifiedLedger:
    """What the last survey of this volume's ledger has verified; nothing where that cannot be read."""
    from ccf_operator.ccf.ledger.checkpoints import NOTHING, load

    try:
        return load(read_file(volume / VERIFIED / NAME, CHECKPOINT))
    except (OSError, ValueError):
        return NOTHING


def forget_verified(volume: Path) -> None:
    """Have the next survey of this volume read all. A full disk does not hinder that, and one that does lets no node
    start either."""
    with suppress(OSError):
        (volume / VERIFIED / NAME).unlink()


def write_verified(directory: Path, ledger: VerifiedLedger) -> None:
    """Keep what was verified, in the directory `verified` of a volume. Raises OSError."""
    from ccf_operator.ccf.ledger.checkpoints import dump

    directory.mkdir(mode=0o700, exist_ok=True)
    new = directory / f"{NAME}.{os.getpid()}"
    new.write_bytes(dump(ledger))
    new.replace(directory / NAME)
