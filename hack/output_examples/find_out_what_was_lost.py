"""The output in docs/runbooks/find-out-what-was-lost.md, from a ledger that a real CCF node wrote."""

import subprocess
import sys
from pathlib import Path
from tempfile import TemporaryDirectory

from ccf_operator.stage.listing import list_generations
from hack.excerpts import OMISSION, lines_with
from support.ledgers.volumes import LEDGERS, put_ledger  # type: ignore[import-not-found]

LONGER_LEDGER = "lagging/n0"


def generations() -> str:
    with TemporaryDirectory() as volume:
        put_ledger(Path(volume), 0, LONGER_LEDGER)
        return list_generations(Path(volume))


def first_dropped_transactions() -> str:
    reader = [sys.executable, "-m", "ccf.read_ledger", "--uncommitted", "--insecure-skip-verification"]
    entries = subprocess.check_output([*reader, LEDGERS / LONGER_LEDGER / "ledger"], text=True)
    return f"{lines_with(entries, 'txid 2.77 ', 'txid 2.78 ', 'txid 2.79 ')}\n  {OMISSION}"


EXAMPLES = {"lost-generations": generations, "lost-transactions": first_dropped_transactions}
