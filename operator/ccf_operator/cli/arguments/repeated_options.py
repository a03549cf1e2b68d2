"""Repeats a member's own checks in suggested commands, so that a member who pastes a command does not skip them."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass

_ACCEPTS_POLICY = frozenset({"attestation", "open", "propose", "share", "submit-share", "trust", "vote"})


@dataclass(frozen=True)
class RepeatedOptions:
    """Holds the options that state what the member knows, and the attestation options."""

    known: Sequence[str] = ()
    policy: Sequence[str] = ()

    def accepted_by(self, verb: str) -> list[str]:
        """Return the options that a member command accepts. `verb` can include a group, as in `prepare open`."""
        return [*self.known, *(self.policy if verb.removeprefix("prepare ") in _ACCEPTS_POLICY else ())]


NO_OPTIONS = RepeatedOptions()
