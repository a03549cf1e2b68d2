"""Shows how long each step of a recovery attempt took, as bars in a terminal, as an SVG image or as JSON."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass
from datetime import datetime, timedelta
from typing import Any
from xml.etree import ElementTree

from rich.bar import Bar
from rich.console import Group, RenderableType
from rich.table import Table
from rich.text import Text

from ccf_operator.api.attempt_status import Attempt, AttemptPhase, AttemptStep, AttemptSummary
from ccf_operator.cli.display.formatting import clock, span
from ccf_operator.domain.presentation.attempt_parts import TITLES, parts

_BY_MEMBERS = (AttemptStep.ACCEPTED, AttemptStep.OPEN)


@dataclass(frozen=True)
class Row:
    """Holds one step of an attempt. `people` is true if the step waited for members or for an approval."""

    step: AttemptStep
    begun: datetime
    ended: datetime
    finished: bool
    people: bool

    @property
    def took(self) -> timedelta:
        """Return the duration of the step, or its duration so far."""
        return max(self.ended - self.begun, timedelta())


@dataclass(frozen=True)
class AttemptTimeline:
    """Holds the steps of one recovery attempt, ordered by their start time."""

    network: str
    number: int
    outcome: str
    rows: tuple[Row, ...]

    @property
    def begun(self) -> datetime:
        """Return the time at which the first step started."""
        return self.rows[0].begun

    @property
    def took(self) -> timedelta:
        """Return the total duration of the attempt."""
        return max(row.ended for row in self.rows) - self.begun

    @property
    def title(self) -> str:
        """Return a one-line summary of the attempt."""
        return f"Recovery attempt {self.number} of {self.network}: {self.outcome}, {span(self.took)}"


def attempt_timeline(network: str, attempt: Attempt | AttemptSummary, now: datetime) -> AttemptTimeline | None:
    """Return the timeline of a current or past attempt, or None if the status has no timestamps for it."""
    past = isinstance(attempt, AttemptSummary)
    outcome = attempt.result.value if isinstance(attempt, AttemptSummary) else attempt.phase.value
    until = attempt.ended_at if isinstance(attempt, AttemptSummary) else now
    is_decided = attempt.approval is not None and attempt.approval.standing is None
    approved = is_decided or outcome == AttemptPhase.AWAITING_APPROVAL
    rows = tuple(
        Row(
            part.step,
            part.begun,
            part.ended or until,
            past or part.ended is not None,
            part.step in _BY_MEMBERS or (approved and part.step is AttemptStep.CHOSEN),
        )
        for part in parts(attempt.timeline)
    )
    return AttemptTimeline(network, attempt.number, outcome, rows) if rows else None


@dataclass(frozen=True)
class _Placed:
    """Holds the position of a row's bar on an axis from 0 to 1.

    A step that waits for people can take days. If it took longer than all automatic steps together, its bar is limited
    to their total length and is marked as `shortened`. This keeps the other bars visible.
    """

    row: Row
    begin: float
    end: float
    shortened: bool


def _place(timeline: AttemptTimeline) -> list[_Placed]:
    limit = sum((row.took for row in timeline.rows if not row.people), timedelta()) or timedelta.max
    long = [row for row in timeline.rows if row.people and row.took > limit]

    def position(moment: datetime) -> timedelta:
        cut = (max(min(moment, row.ended) - row.begun, timedelta()) * (1 - limit / row.took) for row in long)
        return moment - timeline.begun - sum(cut, timedelta())

    length = max(position(row.ended) for row in timeline.rows) or timedelta(seconds=1)
    return [
        _Placed(row, position(row.begun) / length, position(row.ended) / length, row in long) for row in timeline.rows
    ]


def _length(placed: _Placed) -> str:
    label = span(placed.row.took) + ("" if placed.row.finished else " so far")
    return f"{label} (not to scale)" if placed.shortened else label


def render_bars(timeline: AttemptTimeline) -> RenderableType:
    """Render the timeline as a bar chart for a terminal."""
    grid = Table.grid(padding=(0, 2), expand=True)
    grid.add_column(no_wrap=True)
    grid.add_column(ratio=1)
    grid.add_column(no_wrap=True, justify="right")
    for placed in _place(timeline):
        colour = "color(164)" if placed.row.people else "color(31)"
        begin = min(placed.begin, 1 - _MIN_BAR_LENGTH)
        bar = Bar(1, begin, max(placed.end, begin + _MIN_BAR_LENGTH), color=colour)
        grid.add_row(TITLES[placed.row.step], bar, _length(placed))
    return Group(Text(timeline.title, style="title"), Text(f"Started {clock(timeline.begun)} UTC", style="dim"), grid)


_MIN_BAR_LENGTH = 0.01

_WIDTH, _LEFT, _RIGHT, _LINE, _TOP = 960, 220, 150, 30, 72
_OPERATOR, _PEOPLE, _INK, _FAINT = "#0087af", "#b5179e", "#1f2328", "#656d76"


def render_svg(timeline: AttemptTimeline) -> str:
    """Render the timeline as an SVG document."""
    height = _TOP + _LINE * len(timeline.rows) + 44
    root = ElementTree.Element(
        "svg",
        {
            "xmlns": "http://www.w3.org/2000/svg",
            "viewBox": f"0 0 {_WIDTH} {height}",
            "width": str(_WIDTH),
            "height": str(height),
            "font-family": "system-ui, 'DejaVu Sans', sans-serif",
            "font-size": "14",
        },
    )
    ElementTree.SubElement(root, "rect", {"width": "100%", "height": "100%", "fill": "#ffffff"})
    _write(root, 20, 30, timeline.title, {"font-size": "17", "font-weight": "bold"})
    _write(root, 20, 52, f"Started {clock(timeline.begun)} UTC", {"fill": _FAINT})
    chart_width = _WIDTH - _LEFT - _RIGHT
    for number, placed in enumerate(_place(timeline)):
        top = _TOP + _LINE * number
        if number % 2 == 0:
            band = {"x": "12", "y": str(top), "width": str(_WIDTH - 24), "height": str(_LINE), "fill": "#f6f8fa"}
            ElementTree.SubElement(root, "rect", band)
        _write(root, 20, top + 20, TITLES[placed.row.step])
        bar = {
            "x": f"{_LEFT + chart_width * placed.begin:.1f}",
            "y": str(top + 7),
            "width": f"{max(chart_width * (placed.end - placed.begin), 2):.1f}",
            "height": str(_LINE - 14),
            "rx": "2",
            "fill": _PEOPLE if placed.row.people else _OPERATOR,
        }
        ElementTree.SubElement(root, "rect", bar)
        if placed.shortened:
            middle = _LEFT + chart_width * (placed.begin + placed.end) / 2
            gap = f"M{middle:.1f} {top + _LINE - 5}l8 {10 - _LINE}h5l-8 {_LINE - 10}z"
            ElementTree.SubElement(root, "path", {"d": gap, "fill": "#ffffff"})
        _write(root, _WIDTH - 20, top + 20, _length(placed), {"text-anchor": "end"})
    for x, colour, what in ((20, _OPERATOR, "Operator and nodes"), (250, _PEOPLE, "Waiting for people")):
        swatch = {"x": str(x), "y": str(height - 28), "width": "12", "height": "12", "rx": "2", "fill": colour}
        ElementTree.SubElement(root, "rect", swatch)
        _write(root, x + 18, height - 17, what, {"fill": _FAINT})
    return ElementTree.tostring(root, encoding="unicode") + "\n"


def _write(parent: ElementTree.Element, x: int, y: int, text: str, look: dict[str, str] | None = None) -> None:
    ElementTree.SubElement(parent, "text", {"x": str(x), "y": str(y), "fill": _INK, **(look or {})}).text = text


def document(timeline: AttemptTimeline) -> dict[str, Any]:
    """Return the timeline for JSON or YAML output. Durations are in seconds."""
    return {
        "network": timeline.network,
        "attempt": timeline.number,
        "outcome": timeline.outcome,
        "seconds": timeline.took.total_seconds(),
        "parts": list(_parts(timeline)),
    }


def _parts(timeline: AttemptTimeline) -> Iterator[dict[str, Any]]:
    for row in timeline.rows:
        yield {
            "step": row.step.value,
            "begun": row.begun.isoformat(),
            "ended": row.ended.isoformat() if row.finished else None,
            "seconds": row.took.total_seconds(),
            "people": row.people,
        }
