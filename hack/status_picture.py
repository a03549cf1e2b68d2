"""Draws the README's picture of `kubectl ccf status`.

The operator's decision code recovers a network in the simulation that the unit tests use, and the plugin's renderer
prints the resulting status. `tests` must be on the Python path.
"""

import io
import sys

from rich.console import Console
from rich.segment import Segment, SegmentLines
from rich.terminal_theme import DEFAULT_TERMINAL_THEME
from rich.text import Text

from ccf_operator.ccf.versions.releases import NEWEST
from ccf_operator.cli.display.terminal import plain
from ccf_operator.cli.views.screen import screen
from hack.written_page import write_page
from model.world import World  # type: ignore[import-not-found]
from support.cli.phases import observe  # type: ignore[import-not-found]

COLUMNS = 100

# Rich's default template loads a web font and draws a window frame.
TEMPLATE = """\
<svg viewBox="0 0 {terminal_width} {terminal_height}" xmlns="http://www.w3.org/2000/svg">
<style>
.{unique_id}-matrix {{ font-family: Menlo, Consolas, "DejaVu Sans Mono", monospace; font-size: {char_height}px; }}
{styles}
</style>
<defs>{lines}</defs>
<rect width="100%" height="100%" rx="8" fill="#ffffff" stroke="#d0d7de"/>
<g transform="translate(15, 12) scale(0.98)">{backgrounds}<g class="{unique_id}-matrix">{matrix}</g></g>
</svg>
"""


def screen_after_quorum_loss() -> list[list[Segment]]:
    """Return the lines of the status screen after two of three nodes have terminated and the ledger is recovered."""
    world = World(ccfVersion=str(NEWEST))
    world.settle()
    world.open()
    world.settle()
    world.write(1200)
    world.settle()
    world.kill(*world.serving()[:2])
    world.settle()
    observed = observe(world)
    shown = screen(observed.network, observed.node_answers, observed.now, verbose=False)
    return plain(COLUMNS).render_lines(shown, pad=False)


def picture() -> str:
    """Return the screen as an SVG image."""
    lines = screen_after_quorum_loss()
    console = Console(width=COLUMNS, record=True, file=io.StringIO())
    console.print(Text("$ kubectl ccf status bank", style="dim"))
    console.print(SegmentLines(lines, new_lines=True), end="")
    return console.export_svg(theme=DEFAULT_TERMINAL_THEME, code_format=TEMPLATE, unique_id="status")


if __name__ == "__main__":
    write_page(picture(), sys.argv[1:])
