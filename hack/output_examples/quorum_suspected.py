"""The output in docs/runbooks/quorum-suspected.md."""

from __future__ import annotations

from hack.excerpts import SUMMARY, sections, status_screen
from support.cli.phases import observe, suspected  # type: ignore[import-not-found]


def status_with_two_hosts_off() -> str:
    return sections(status_screen(observe(suspected())), SUMMARY, "Next")


EXAMPLES = {"quorum-suspected-status": status_with_two_hosts_off}
