import asyncio
import subprocess
import sys
from collections.abc import Iterator, MutableMapping
from datetime import UTC, datetime, timedelta
from typing import Any

import pytest
from structlog.testing import capture_logs

from ccf_operator.api.attempt_status import AttemptResult, AttemptStep, AttemptSummary, Timeline
from ccf_operator.controller.networks.reconcile import trace_attempt
from ccf_operator.domain.presentation.attempt_parts import TITLES
from ccf_operator.runtime import logs, tracing
from ccf_operator.runtime.cancellation import cancel_and_wait
from support.collector import Collector, collecting
from unit.controller.built_loops import Built

START = datetime(2026, 1, 1, tzinfo=UTC)


@pytest.fixture
def collector(monkeypatch: pytest.MonkeyPatch) -> Iterator[Collector]:
    monkeypatch.setattr(tracing, "_tracer", None)
    with collecting() as found:
        yield found


def test_recovery_is_traced_with_one_span_for_each_step(collector: Collector) -> None:
    timeline = Timeline(proven_at=START, fenced_at=START + timedelta(seconds=2))
    ended = START + timedelta(seconds=7)
    past = AttemptSummary(number=3, result=AttemptResult.ABANDONED, timeline=timeline, ended_at=ended)
    provider = tracing.configure(collector.address)
    with capture_logs([logs._trace]) as lines, tracing.span("reconcile"):
        trace_attempt("prod", "bank", past)
    provider.shutdown()
    [trace] = [span.trace_id.hex() for span in collector.spans if span.name == "recovery"]
    assert [(line["attempt"], line["trace_id"]) for line in lines] == [(3, trace)]
    fencing, reading = TITLES[AttemptStep.FENCED], TITLES[AttemptStep.RECOVERED]
    assert collector.parts_of("recovery") == [[fencing, reading]]
    took = {span.name: (span.end_time_unix_nano - span.start_time_unix_nano) / 1e9 for span in collector.spans}
    assert {name: took[name] for name in ("recovery", fencing, reading)} == {
        "recovery": 7,
        fencing: 2,
        reading: 5,
    }


async def test_log_line_of_a_failed_reconcile_has_its_trace_id(collector: Collector) -> None:
    provider = tracing.configure(collector.address)
    failed: asyncio.Queue[str | None] = asyncio.Queue()

    def note(_logger: object, _method: str, line: MutableMapping[str, Any]) -> MutableMapping[str, Any]:
        if line["event"] == "reconcile failed":
            failed.put_nowait(line.get("trace_id"))
        return line

    with capture_logs([note]):
        running = asyncio.create_task(Built()("prod", "bank", "uid").run())
        named = await failed.get()
        await cancel_and_wait(running)
    provider.shutdown()
    assert named in [span.trace_id.hex() for span in collector.spans if span.name == "reconcile"]


@pytest.mark.component
def test_opentelemetry_is_not_imported_when_tracing_is_disabled() -> None:
    script = (
        "import sys, ccf_operator.controller.application\n"
        "from ccf_operator.runtime import tracing\n"
        "with tracing.span('x'): assert tracing.trace_id() is None\n"
        "print([name for name in sys.modules if name.startswith('opentelemetry')])"
    )
    assert subprocess.run([sys.executable, "-c", script], capture_output=True, text=True).stdout == "[]\n"
