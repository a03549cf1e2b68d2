"""Parses Kubernetes quantities such as `10Gi`, and formats sizes for messages."""

from __future__ import annotations

import math
import re
from decimal import Decimal
from fractions import Fraction

_UNITS = {
    "": Decimal(1),
    **{unit: Decimal(1000) ** -power for power, unit in enumerate("mun", 1)},
    **{unit: Decimal(1000) ** power for power, unit in enumerate("kMGTPE", 1)},
    **{f"{unit}i": Decimal(1024) ** power for power, unit in enumerate("KMGTPE", 1)},
}
_QUANTITY = re.compile(r"\+?([0-9]+\.?[0-9]*|\.[0-9]+)(?:[eE]([-+]?[0-9]{1,2})|([a-zA-Z]*))")


def to_bytes(quantity: str) -> int | None:
    """Return a quantity in bytes, rounded up, or None if it is invalid or negative."""
    value = parse_quantity(quantity)
    return None if value is None else math.ceil(value)


def parse_quantity(quantity: int | str) -> Fraction | None:
    """Return the exact value of any quantity, such as `250m` or `1e9`, or None if it is invalid or negative."""
    found = _QUANTITY.fullmatch(str(quantity))
    if found is None or (unit := _UNITS.get(found[3] or "")) is None:
        return None
    return Fraction(Decimal(f"{found[1]}e{found[2] or 0}")) * Fraction(unit)


def readable_size(size: int) -> str:
    """Format a number of bytes for a message, such as `1.4 GiB`."""
    value, units = float(size), iter(("KiB", "MiB", "GiB", "TiB", "PiB"))
    unit = "B"
    while value >= 1024 and (larger := next(units, None)) is not None:
        value, unit = value / 1024, larger
    return f"{value:.1f} {unit}" if unit != "B" and value < 100 else f"{value:.0f} {unit}"
