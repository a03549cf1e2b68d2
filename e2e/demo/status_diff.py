"""What is new between two reads of a network's status, told in lines."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass
from enum import StrEnum

from ccf_operator.api.attempt_status import Attempt, AttemptResult, AttemptSummary, Candidate, CandidateResult
from ccf_operator.api.node_status import Command, NodeRecord
from ccf_operator.api.service_status import Verdict
from ccf_operator.api.status import NetworkStatus, Phase


class Tone(StrEnum):
    """How a line is meant."""

    PLAIN = "plain"
    GOOD = "good"
    BAD = "bad"
    ASK = "ask"


@dataclass(frozen=True)
class StatusChange:
    """A line, and how it is meant."""

    text: str
    tone: Tone = Tone.PLAIN


_PHASES = {Phase.RUNNING: Tone.GOOD, Phase.DEGRADED: Tone.BAD, Phase.BLOCKED: Tone.BAD}
_VERDICTS = {Verdict.HEALTHY: Tone.GOOD, Verdict.UNKNOWN: Tone.PLAIN}
_RESULTS = {AttemptResult.SUCCEEDED: Tone.GOOD}


def changes(before: NetworkStatus, after: NetworkStatus) -> list[StatusChange]:
    """All changes, in the order the operator works in: nodes, quorum, attempt, phase, what is asked of members."""
    return [
        *_nodes(before, after),
        *_quorum(before, after),
        *_attempt(before.attempt, after),
        *_ended_attempts(before.history, after.history),
        *_phase(before, after),
        *_asked(before, after),
    ]


def _nodes(before: NetworkStatus, after: NetworkStatus) -> Iterator[StatusChange]:
    for record in after.nodes:
        known = before.node(record.name)
        if known is None and record.command is not Command.RECOVER:
            yield StatusChange(f"starts {record.name} ({record.command.value}), volume {record.volume}")
        if record.joined_at is not None and (known is None or known.joined_at is None):
            yield StatusChange(f"{record.name} {_has_become(record)}", Tone.GOOD)
        if record.ended is not None and (known is None or known.ended is None):
            yield _end(known, record)


def _has_become(record: NodeRecord) -> str:
    return "has caught up: it is part of the service" if record.command is Command.JOIN else "is part of the service"


def _end(known: NodeRecord | None, record: NodeRecord) -> StatusChange:
    assert record.ended is not None
    if known is not None and known.stop is not None:
        return StatusChange(f"{record.name} has ended, as it was told to ({known.stop})")
    code = "" if record.ended.exit_code is None else f", exit code {record.ended.exit_code}"
    return StatusChange(f"{record.name} has ended: {record.ended.evidence.value}{code}", Tone.BAD)


def _quorum(before: NetworkStatus, after: NetworkStatus) -> Iterator[StatusChange]:
    verdict = after.quorum.verdict
    if verdict is not before.quorum.verdict and verdict is not Verdict.UNKNOWN:
        yield StatusChange(f"verdict {verdict.value}: {after.quorum.message}", _VERDICTS.get(verdict, Tone.BAD))


def _attempt(before: Attempt | None, status: NetworkStatus) -> Iterator[StatusChange]:
    attempt = status.attempt
    if attempt is None:
        return
    if before is None or before.number != attempt.number:
        before = None
        yield from _begun(attempt)
    known = {c.volume: c for c in before.candidates} if before is not None else {}
    for candidate in attempt.candidates:
        yield from _candidate(known.get(candidate.volume), candidate)
    if attempt.winner is not None and (before is None or before.winner is None):
        winner = attempt.winner
        yield StatusChange(f"the winner is {winner.node} with {winner.tx_id}, from {winner.volume}", Tone.GOOD)
    if attempt.timeline.losers_gone_at is not None and (before is None or before.timeline.losers_gone_at is None):
        yield StatusChange("every other candidate has provably ended: one service is left to vote on")


def _begun(attempt: Attempt) -> Iterator[StatusChange]:
    number = len(attempt.candidates)
    yield StatusChange(f"attempt {attempt.number} begins, on this proof:")
    for evidence in attempt.evidence:
        yield StatusChange(f"  {evidence.node}: {evidence.observation}")
    yield StatusChange(f"one candidate on each of {number} surviving volumes; what they held is only read")


def _candidate(before: Candidate | None, after: Candidate) -> Iterator[StatusChange]:
    if after.node is not None and (before is None or before.node is None):
        yield StatusChange(f"{after.volume} is fenced; its candidate is {after.node}")
    if after.result is not None and (before is None or before.result is None):
        if after.result is CandidateResult.RECOVERED:
            yield StatusChange(f"{after.volume}: Recovered {after.tx_id}", Tone.GOOD)
        elif after.result is CandidateResult.SURPASSED:
            yield StatusChange(
                f"{after.volume}: verified up to {after.tx_id}; its recovery is not waited for", Tone.GOOD
            )
        else:
            yield StatusChange(f"{after.volume}: {after.result.value}: {after.detail or 'no detail'}", Tone.BAD)


def _ended_attempts(before: list[AttemptSummary], after: list[AttemptSummary]) -> Iterator[StatusChange]:
    known = {summary.number for summary in before}
    for summary in reversed(after):
        if summary.number not in known:
            text = f"attempt {summary.number} {summary.result.value}: {summary.message}"
            yield StatusChange(text, _RESULTS.get(summary.result, Tone.BAD))


def _phase(before: NetworkStatus, after: NetworkStatus) -> Iterator[StatusChange]:
    if after.phase is not before.phase:
        message = f": {after.message}" if after.message else ""
        yield StatusChange(f"phase {after.phase.value}{message}", _PHASES.get(after.phase, Tone.PLAIN))


def _asked(before: NetworkStatus, after: NetworkStatus) -> Iterator[StatusChange]:
    if after.next_step and after.next_step != before.next_step:
        yield StatusChange(after.next_step, Tone.ASK)
