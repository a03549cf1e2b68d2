"""These functions describe the differences between two versions of a network's status."""

from collections.abc import Iterator
from dataclasses import dataclass
from enum import StrEnum

from ccf_operator.api.attempt_status import Attempt, AttemptResult, AttemptSummary, Candidate, CandidateResult
from ccf_operator.api.node_status import Command, NodeRecord
from ccf_operator.api.service_status import Verdict
from ccf_operator.api.status import NetworkStatus, Phase


class Tone(StrEnum):
    """The kind of a line, which determines its style."""

    PLAIN = "plain"
    GOOD = "good"
    BAD = "bad"
    ASK = "ask"
    COMMAND = "command"


@dataclass(frozen=True)
class StatusChange:
    """One line of output."""

    text: str
    tone: Tone = Tone.PLAIN


_PHASES = {Phase.RUNNING: Tone.GOOD, Phase.DEGRADED: Tone.BAD, Phase.BLOCKED: Tone.BAD}
_VERDICTS = {Verdict.HEALTHY: Tone.GOOD, Verdict.UNKNOWN: Tone.PLAIN}
_RESULTS = {AttemptResult.SUCCEEDED: Tone.GOOD}


def changes(before: NetworkStatus, after: NetworkStatus) -> list[StatusChange]:
    """Return the changes in the order in which they happen: nodes, quorum, attempt, phase and next step.

    The next step of a recovery is omitted, because the agents perform it.
    """
    has_next_step = after.attempt is None and after.next_step != before.next_step
    return [
        *_nodes(before, after),
        *_quorum(before, after),
        *_attempt(before.attempt, after),
        *_ended_attempts(before.history, after.history),
        *_phase(before, after),
        *(next_step_lines(after.next_step) if has_next_step else ()),
    ]


def next_step_lines(next_step: str) -> list[StatusChange]:
    """Split `status.nextStep` into prose and commands. The operator puts each command on its own line."""
    lines = [line.strip() for line in next_step.splitlines() if line.strip()]
    return [StatusChange(line, Tone.COMMAND if line.startswith(("kubectl ", "echo ")) else Tone.ASK) for line in lines]


def _nodes(before: NetworkStatus, after: NetworkStatus) -> Iterator[StatusChange]:
    for record in after.nodes:
        known = before.node(record.name)
        if known is None and record.command is not Command.RECOVER:
            yield StatusChange(f"Starting node {record.name} ({record.command.value}) on volume {record.volume}.")
        if record.joined_at is not None and (known is None or known.joined_at is None):
            yield StatusChange(_joined(record), Tone.GOOD)
        if record.ended is not None and (known is None or known.ended is None):
            yield _end(known, record)


def _joined(record: NodeRecord) -> str:
    caught_up = "has caught up and " if record.command is Command.JOIN else ""
    return f"Node {record.name} {caught_up}is part of the service."


def _end(known: NodeRecord | None, record: NodeRecord) -> StatusChange:
    assert record.ended is not None
    if known is not None and known.stop is not None:
        return StatusChange(f"Node {record.name} stopped as the operator requested ({known.stop}).")
    code = "" if record.ended.exit_code is None else f", exit code {record.ended.exit_code}"
    return StatusChange(f"Node {record.name} has terminated ({record.ended.evidence.value}{code}).", Tone.BAD)


def _quorum(before: NetworkStatus, after: NetworkStatus) -> Iterator[StatusChange]:
    verdict = after.quorum.verdict
    if verdict is not before.quorum.verdict and verdict is not Verdict.UNKNOWN:
        yield StatusChange(
            f"The quorum verdict is {verdict.value}. {after.quorum.message}", _VERDICTS.get(verdict, Tone.BAD)
        )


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
        yield StatusChange(
            f"The winner is {winner.node}, which recovered {winner.volume} up to {winner.tx_id}.", Tone.GOOD
        )
    if attempt.timeline.losers_gone_at is not None and (before is None or before.timeline.losers_gone_at is None):
        yield StatusChange("All other candidates have terminated, so the members can accept only one service.")


def _begun(attempt: Attempt) -> Iterator[StatusChange]:
    yield StatusChange(f"Recovery attempt {attempt.number} has started. This evidence proves that quorum is lost:")
    for evidence in attempt.evidence:
        yield StatusChange(f"  {evidence.node}: {evidence.observation}")
    yield StatusChange(
        f"Each volume that can hold the latest commit gets a candidate ({len(attempt.candidates)} in total). "
        "Its ledger is not modified."
    )


def _candidate(before: Candidate | None, after: Candidate) -> Iterator[StatusChange]:
    if after.node is not None and (before is None or before.node is None):
        yield StatusChange(f"Volume {after.volume} is fenced. Its candidate is {after.node}.")
    if after.result is not None and (before is None or before.result is None):
        if after.result is CandidateResult.RECOVERED:
            yield StatusChange(f"Volume {after.volume} is Recovered up to {after.tx_id}.", Tone.GOOD)
        elif after.result is CandidateResult.SURPASSED:
            state = f"verified up to {after.tx_id}" if after.tx_id is not None else "not needed"
            yield StatusChange(
                f"Volume {after.volume} is {state}. The operator does not wait for its recovery.",
                Tone.GOOD,
            )
        else:
            yield StatusChange(
                f"Volume {after.volume} has the result {after.result.value}. {after.detail or ''}", Tone.BAD
            )


def _ended_attempts(before: list[AttemptSummary], after: list[AttemptSummary]) -> Iterator[StatusChange]:
    known = {summary.number for summary in before}
    for summary in reversed(after):
        if summary.number not in known:
            text = f"Attempt {summary.number} ended with the result {summary.result.value}. {summary.message}"
            yield StatusChange(text, _RESULTS.get(summary.result, Tone.BAD))


def _phase(before: NetworkStatus, after: NetworkStatus) -> Iterator[StatusChange]:
    if after.phase is not before.phase:
        message = f" {after.message}" if after.message else ""
        yield StatusChange(f"The phase is {after.phase.value}.{message}", _PHASES.get(after.phase, Tone.PLAIN))
