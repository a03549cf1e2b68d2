"""This module prints the demo. Each line shows the elapsed time and who acts.

While the demo waits, a terminal shows a live progress display. Other outputs get a plain progress line periodically.
"""

import threading
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from typing import Protocol

from rich.console import Console, Group, RenderableType
from rich.live import Live
from rich.padding import Padding
from rich.spinner import Spinner
from rich.table import Table
from rich.text import Text

from e2e.demo.formatting import fold, seconds, shorten
from e2e.demo.progress_table import ProgressTable
from e2e.demo.status_diff import Tone
from e2e.demo.timeline import Step, Who, bar

TIME, MARGIN = 9, 18
"""Width of the time column, and width of the time and speaker columns together."""
HEARTBEAT = 10.0
"""Seconds between progress lines if the output is not a terminal."""
STEP = 57
"""Width of a timeline row without its bar."""

_TONES = {Tone.PLAIN: "", Tone.GOOD: "color(28)", Tone.BAD: "bold red", Tone.ASK: "color(166)"}
_SPEAKERS = {"operator": "cyan", "client": "green", "fault": "bold red", "kubectl": "blue"}
_BARS = {Who.CLUSTER: "red", Who.OPERATOR: "cyan", Who.MEMBERS: "magenta", Who.AGENTS: "magenta", Who.CLIENT: "green"}


class Wait(Protocol):
    """The progress display of a wait."""

    def show(self, detail: str, progress: ProgressTable | None = None) -> None:
        """Show the current state."""


class Screen:
    """Prints the scenario to a console."""

    def __init__(self, console: Console) -> None:
        self._console = console
        self._began = time.monotonic()
        self._chapters = 0

    @property
    def width(self) -> int:
        return self._console.width

    def chapter(self, title: str) -> None:
        """Print the numbered heading of the next step."""
        self._chapters += 1
        self._console.print()
        self._console.rule(Text(f"{self._chapters}. {title}", style="bold"), align="left")

    def say(self, speaker: str, text: str, tone: Tone = Tone.PLAIN) -> None:
        """Print a line of the scenario. Long IDs are shortened, except in commands."""
        if tone is Tone.COMMAND:
            self.command(" " * MARGIN + text)
            return
        lead = text[: len(text) - len(text.lstrip())]
        lines = fold(shorten(text), self.width - MARGIN - len(lead))
        line = Text(f"{self._elapsed():>{TIME - 2}}  ", style="dim", end="")
        line.append(f"{speaker:<{MARGIN - TIME}}", style=f"not dim {_SPEAKERS.get(speaker, 'magenta')}")
        for number, part in enumerate(lines):
            indent = lead if number == 0 else "\n" + " " * MARGIN + lead
            line.append(indent + part, style=f"not dim {_TONES[tone]}")
        self._print(line)

    def text(self, text: str) -> None:
        """Print a paragraph."""
        for line in fold(text, self.width):
            self._print(Text(line))

    def item(self, text: str) -> None:
        """Print an item of a list."""
        self._print(Text("  - " + "\n    ".join(fold(text, self.width - 4))))

    def command(self, command: str) -> None:
        """Print a command without shortening or wrapping it, so that you can paste it."""
        self._print(Text(f"  {command}", style="bold"))

    def progress(self, progress: ProgressTable) -> None:
        """Print a table that remains on the screen."""
        self._console.print(_indented(_table(progress), TIME))

    def steps(self, steps: Sequence[Step]) -> None:
        """Print a timeline with each step's actor, start and duration."""
        total = max((step.end for step in steps), default=0.0)
        table = Table(box=None, padding=(0, 1), pad_edge=False)
        for heading, justify in (("step", "left"), ("by", "left"), ("start", "right"), ("took", "right"), ("", "left")):
            table.add_column(heading, justify=justify, no_wrap=True)  # type: ignore[arg-type]
        for step in steps:
            begin, length = bar(step, total, max(self.width - STEP, 8))
            drawn = Text(" " * begin + self._block * length, style=_BARS[step.who])
            table.add_row(step.title, step.who.value, f"+{step.begin:.1f}", seconds(step.took), drawn)
        self._console.print(_indented(table, 2))

    @contextmanager
    def waiting(self, what: str) -> Iterator[Wait]:
        """Show a progress display until the context exits."""
        if self._console.is_terminal:
            spinner = "dots" if self._unicode else "line"
            shown = _LiveDisplay(what, spinner, self.width)
            with Live(shown, console=self._console, refresh_per_second=8, transient=True):
                yield shown
        else:
            with self.heartbeat(what) as wait:
                yield wait

    @contextmanager
    def heartbeat(self, what: str, every: float = HEARTBEAT) -> Iterator[Wait]:
        """Print a plain progress line every `every` seconds until the context exits."""
        beat = _Heartbeat(what, every, lambda line: self.say("", line))
        beat.start()
        try:
            yield beat
        finally:
            beat.stop()

    @property
    def _unicode(self) -> bool:
        return self._console.encoding.startswith("utf")

    @property
    def _block(self) -> str:
        return "█" if self._unicode else "#"

    def _elapsed(self) -> str:
        minutes, left = divmod(time.monotonic() - self._began, 60)
        return f"{int(minutes)}:{left:04.1f}"

    def _print(self, line: Text) -> None:
        self._console.print(line, soft_wrap=True, highlight=False)


class _LiveDisplay:
    """Shows what the demo is waiting for, the elapsed time, the current state and a table."""

    def __init__(self, what: str, spinner: str, width: int) -> None:
        self._what, self._width = what, width
        self._spinner = Spinner(spinner)
        self._began = time.monotonic()
        self._detail = ""
        self._progress: ProgressTable | None = None

    def show(self, detail: str, progress: ProgressTable | None = None) -> None:
        self._detail, self._progress = detail, progress

    def __rich__(self) -> RenderableType:
        waited = seconds(time.monotonic() - self._began)
        self._spinner.update(text=Text(f"{self._what} ({waited})", style="bold", no_wrap=True, overflow="ellipsis"))
        parts: list[RenderableType] = []
        if self._progress is not None and self._progress.rows:
            parts.append(_table(self._progress))
        parts.append(self._spinner)
        if self._detail:
            lines = fold(shorten(self._detail), self._width - MARGIN)[:3]
            parts.append(Text("\n".join(lines), style="dim"))
        return _indented(Group(*parts), TIME)


class _Heartbeat:
    """A thread that prints a progress line periodically until the wait ends."""

    def __init__(self, what: str, every: float, say: Callable[[str], None]) -> None:
        self._what, self._every, self._say = what, every, say
        self._detail = ""
        self._over = threading.Event()
        self._thread = threading.Thread(target=self._beat, daemon=True)
        self._began = time.monotonic()

    def start(self) -> None:
        self._thread.start()

    def stop(self) -> None:
        self._over.set()
        self._thread.join()

    def show(self, detail: str, progress: ProgressTable | None = None) -> None:
        self._detail = (progress.unfinished if progress is not None else "") or detail

    def _beat(self) -> None:
        while not self._over.wait(self._every):
            waited = seconds(time.monotonic() - self._began)
            detail = f": {self._detail}" if self._detail else ""
            self._say(f"… {self._what}{detail} ({waited})")


def _table(progress: ProgressTable) -> Table:
    table = Table(box=None, padding=(0, 1), pad_edge=False, header_style="dim")
    for heading in progress.headings:
        table.add_column(heading, no_wrap=True)
    for row in progress.rows:
        table.add_row(*row)
    return table


def _indented(renderable: RenderableType, columns: int) -> Padding:
    return Padding(renderable, (0, 0, 0, columns), expand=False)
