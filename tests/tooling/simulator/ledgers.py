"""Ledgers of real CCF nodes, and their entries."""

from pathlib import Path

from simulator.ledger_format import split_entries

LEDGERS = Path(__file__).parents[2] / "fixtures" / "ccf" / "ledgers"


def entries_of(path: Path) -> list[bytes]:
    data = path.read_bytes()
    table = int.from_bytes(data[:8], "little")
    return list(split_entries(data[8 : table or len(data)]))
