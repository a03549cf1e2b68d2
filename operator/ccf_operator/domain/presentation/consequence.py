"""Defines what a command can lose. `consequences.py` decides that for each command."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass

WARNING = "Warning:"


@dataclass(frozen=True)
class Harmless:
    """The command loses no data. `note` says so after the command."""

    note: str

    def __str__(self) -> str:
        return self.note


@dataclass(frozen=True)
class Harmful:
    """The command can lose committed transactions, fork the ledger or expose it.

    The reader sees `safe_step` first, then the `warning`, and only then the command.
    """

    safe_step: str
    """What the reader can do instead without losing anything, even if that is only to wait."""
    warning: str

    def __str__(self) -> str:
        return f"{WARNING} {self.warning}"


Consequence = Harmless | Harmful


def safe_steps(consequences: Iterable[Consequence | None]) -> list[str]:
    """Return the steps that lose nothing and that precede commands with these consequences, once each."""
    return list(dict.fromkeys(one.safe_step for one in consequences if isinstance(one, Harmful)))
