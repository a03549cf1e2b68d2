from datetime import UTC, datetime, timedelta
from xml.etree import ElementTree

from ccf_operator.api.attempt_status import AttemptResult, AttemptStep, AttemptSummary, Timeline
from ccf_operator.cli.display.terminal import plain
from ccf_operator.cli.views.attempt_timeline import AttemptTimeline, attempt_timeline, document, render_bars, render_svg
from ccf_operator.domain.presentation.attempt_parts import TITLES
from support.cli import phases

START = datetime(2026, 1, 1, tzinfo=UTC)


def after(seconds: float) -> datetime:
    return START + timedelta(seconds=seconds)


def finished_timeline(
    timeline: Timeline, ended: float, result: AttemptResult = AttemptResult.SUCCEEDED
) -> AttemptTimeline:
    summary = AttemptSummary(number=4, result=result, timeline=timeline, ended_at=after(ended))
    found = attempt_timeline("bank", summary, after(10**6))
    assert found is not None
    return found


DAY_OF_VOTING = Timeline(
    suspected_at=START,
    proven_at=after(4),
    fenced_at=after(5),
    recovered_at=after(13),
    chosen_at=after(14),
    losers_gone_at=after(16),
    joined_at=after(24),
    accepted_at=after(24 + 86400),
    open_at=after(24 + 86400 + 6),
)


def lines(timeline: AttemptTimeline, width: int = 80) -> list[str]:
    out = plain(width)
    with out.capture() as captured:
        out.print(render_bars(timeline))
    return captured.get().splitlines()


def test_a_step_starts_when_the_previous_step_ends() -> None:
    assert {one["step"]: one["seconds"] for one in document(finished_timeline(DAY_OF_VOTING, 86430))["parts"]} == {
        "proven": 4,
        "fenced": 1,
        "recovered": 8,
        "chosen": 1,
        "losers gone": 2,
        "joined": 10,
        "accepted": 86400,
        "open": 6,
    }


def test_a_long_vote_does_not_hide_the_automatic_steps(wording) -> None:
    found = {line.partition("  ")[0]: line for line in lines(finished_timeline(DAY_OF_VOTING, 86430))}
    assert found[TITLES[AttemptStep.RECOVERED]].count("█") >= 3
    assert "24h00m" in found[TITLES[AttemptStep.ACCEPTED]]
    assert "\n".join(found.values()) == wording
    assert max(map(len, found.values())) <= 80


def test_an_abandoned_attempt_ends_in_its_last_step() -> None:
    stopped = finished_timeline(Timeline(proven_at=START, fenced_at=after(2)), 60, AttemptResult.ABANDONED)
    assert [(row.step, row.took.total_seconds()) for row in stopped.rows] == [
        (AttemptStep.FENCED, 2),
        (AttemptStep.RECOVERED, 58),
    ]


def test_the_current_step_has_no_end_time() -> None:
    waiting = phases.awaiting_members()
    assert waiting.status.attempt is not None
    found = attempt_timeline("bank", waiting.status.attempt, waiting.now + timedelta(hours=1))
    assert found is not None
    *done, last = document(found)["parts"]
    assert (last["step"], last["ended"], last["people"]) == ("accepted", None, True)
    assert last["seconds"] >= 3600
    assert None not in [one["ended"] for one in done]


def test_the_svg_has_one_bar_within_bounds_for_each_step() -> None:
    timeline = finished_timeline(DAY_OF_VOTING, 86430)
    root = ElementTree.fromstring(render_svg(timeline))
    bars = [one.attrib for one in root.iter("{http://www.w3.org/2000/svg}rect") if one.get("height") == "16"]
    assert len(bars) == len(timeline.rows)
    assert all(220 <= float(bar["x"]) <= float(bar["x"]) + float(bar["width"]) <= 811 for bar in bars)
