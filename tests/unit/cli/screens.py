"""Renders the status screen as plain text."""

from __future__ import annotations

from ccf_operator.cli.display.terminal import plain
from ccf_operator.cli.views.screen import screen
from unit.cli.phases import ObservedNetwork


def shown(observed: ObservedNetwork, width: int = 80, *flags: str) -> str:
    out = plain(width)
    with out.capture() as captured:
        out.print(screen(observed.network, observed.node_answers, observed.now, flags), crop=False)
    return "".join(f"{line.rstrip()}\n" for line in captured.get().splitlines())
