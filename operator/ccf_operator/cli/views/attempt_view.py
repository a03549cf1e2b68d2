"""Renders the current recovery attempt and the history of finished attempts for a terminal."""

from __future__ import annotations

from collections.abc import Sequence
from datetime import datetime

from rich.console import Group, RenderableType
from rich.text import Text

from ccf_operator.api.attempt_status import (
    Approval,
    Attempt,
    AttemptPhase,
    AttemptResult,
    AttemptSummary,
    Candidate,
    CandidateResult,
    CandidateStage,
    DataLoss,
    LossVerdict,
    Start,
    Timeline,
)
from ccf_operator.api.reasons import Reason
from ccf_operator.api.status import NetworkStatus
from ccf_operator.cli.cluster.network import Network
from ccf_operator.cli.display.formatting import clock, mebibytes, shorten, since, span
from ccf_operator.cli.display.output import Rows, Steps, marked, titled
from ccf_operator.cli.display.status_text import paragraphs
from ccf_operator.domain.backup_text import describe_backups, restored_backups
from ccf_operator.domain.presentation.leading_cause import awaits_space, is_only_obstructed, is_volume_full
from ccf_operator.domain.recovery.archive_copies import archive_copies
from ccf_operator.domain.recovery.data_loss.sentences import describe_cause, describe_verdict
from ccf_operator.domain.recovery.data_loss.verdict import recorded_data_loss
from ccf_operator.domain.sentences import join_sentences

_REASONS_WITH_LOSS = (Reason.APPROVAL_REQUIRED, Reason.MAY_HAVE_OPENED, Reason.NOTHING_RECOVERED)
"""With these reasons, the status message names every possible loss."""


def attempt_section(network: Network, attempt: Attempt, now: datetime) -> RenderableType:
    """Render the current attempt with its progress, its candidates and the possible data loss."""
    status = network.status
    waits = attempt.phase in (AttemptPhase.AWAITING_APPROVAL, AttemptPhase.AWAITING_MEMBERS)
    style = "ask" if waits else "busy"
    parts: list[RenderableType] = [Text(attempt.phase.value, style)]
    if attempt.reason not in (None, status.reason):  # otherwise the network's message above already gives the reason
        parts = [Text.assemble((attempt.phase.value, style), f"  {attempt.reason}"), *paragraphs(attempt.message)]
    if attempt.start is not None:
        parts.append(Text(f"Started by {describe_decision(attempt.start)}"))
    parts += map(Text, describe_backups(restored_backups(status)))
    parts.append(_candidates(network, attempt, now))
    parts += archive_notes(status, attempt)
    parts.append(timeline_line(attempt.timeline))
    if attempt.base_high_water_mark:
        parts.append(
            Text.assemble(("Last commit that this operator knows  ", "dim"), str(attempt.base_high_water_mark))
        )
    return titled(f"Recovery attempt {attempt.number}", *parts, *unreported_risks(status))


def unreported_risks(status: NetworkStatus) -> list[RenderableType]:
    """Render the forks of the current attempt, and the possible losses that the status message does not name."""
    if status.attempt is None:
        return []
    is_premature = is_only_obstructed(status) or awaits_space(status)  # A repair lets the operator read more ledgers.
    is_in_message = status.attempt.phase is AttemptPhase.AWAITING_APPROVAL and status.reason in _REASONS_WITH_LOSS
    unsaid = [] if is_premature or is_in_message else status.attempt.possible_loss
    return [
        *(marked("Possible data loss:", shorten(line), "bad") for line in unsaid),
        *(marked("Fork:", shorten(line), "bad") for line in status.attempt.forks),
    ]


def describe_decision(decided: Approval | Start) -> str:
    """Return the name of a decision, followed by its reason if it has one."""
    return f"{decided.decision}: {decided.reason}" if decided.reason else decided.decision


def _candidates(network: Network, attempt: Attempt, now: datetime) -> RenderableType:
    rows = Rows("", "volume", "result", "TxID", "candidate", "", network=network.name)
    chosen = attempt.winner.volume if attempt.winner is not None else None
    for candidate in attempt.candidates:
        won = candidate.volume == chosen
        rows.add(
            Text("★" if won else "", style="good"),
            candidate.volume,
            _result(network.status, candidate, now),
            str(candidate.tx_id or "–"),
            candidate.node or "–",
            Text("chosen" if won else "", style="good"),
        )
    return Group(rows, *details(attempt.candidates))


def archive_notes(status: NetworkStatus, attempt: Attempt) -> list[RenderableType]:
    """Return a line that names the candidates from the archive, unless they are already described as backups."""
    copies = [volume for volume in archive_copies(status, attempt) if volume not in restored_backups(status)]
    return [archive_note(copies)] if copies else []


def archive_note(volumes: Sequence[str]) -> RenderableType:
    """Render the names of the volumes that hold a copy of the archive."""
    return Text(f"Copied from the archive: {', '.join(volumes)}")


def verdict_line(loss: DataLoss) -> RenderableType:
    """Render whether a recovery lost committed transactions, and why that is not ruled out."""
    text = join_sentences(describe_verdict(loss), describe_cause(loss))
    return marked("✓", text, "good") if loss.verdict is LossVerdict.RULED_OUT else marked("✗", text, "bad")


def details(candidates: Sequence[Candidate]) -> list[RenderableType]:
    """Return one line for each candidate that has a detail message."""
    return [Text(f"{one.volume}: {shorten(one.detail)}", style="dim") for one in candidates if one.detail]


_STYLES = {CandidateResult.RECOVERED: "good", CandidateResult.SURPASSED: "dim"}


def _result(status: NetworkStatus, candidate: Candidate, now: datetime) -> Text:
    style = "busy" if candidate.result is None else _STYLES.get(candidate.result, "bad")
    return Text(describe_result(status, candidate, now), style=style)


def describe_result(status: NetworkStatus, candidate: Candidate, now: datetime) -> str:
    """Describe the result of a candidate, or its progress if it has none."""
    if candidate.result is CandidateResult.UNREACHABLE and is_volume_full(status, candidate.volume):
        return "Volume full"
    return candidate.result.value if candidate.result is not None else describe_progress(candidate, now)


def describe_progress(candidate: Candidate, now: datetime) -> str:
    """Describe the progress of a candidate that has no result yet."""
    if candidate.stage is CandidateStage.READING:
        compared = candidate.compared
        if compared is None:
            # From CCF 7.0.11, a replaying node reports no seqno.
            return f"Reading {candidate.progress or since(candidate.started_at, now)}".rstrip()
        return f"Comparing {mebibytes(compared.done)} of {mebibytes(compared.total)} MiB"
    if candidate.stage is CandidateStage.STAGING and candidate.read is not None and candidate.read.total > 0:
        return f"Staging {mebibytes(candidate.read.done)} of {mebibytes(candidate.read.total)} MiB"
    return f"{candidate.stage} {since(candidate.created_at, now)}".rstrip()


def timeline_line(timeline: Timeline) -> RenderableType:
    """Render the completed steps, each with the time that had elapsed since the first step."""
    done = timeline.reached()
    if not done:
        return Steps(())
    first = done[0][1]
    return Steps(
        (f"{done[0][0]} {clock(first)} UTC", *(f"{word} +{span(moment - first)}" for word, moment in done[1:]))
    )


def history_section(network: str, history: Sequence[AttemptSummary]) -> RenderableType:
    """Render the finished attempts, newest first."""
    rows = Rows("attempt", "result", "TxID", "duration", "finished (UTC)", "data loss", "volume", network=network)
    for past in history:
        good = past.result is AttemptResult.SUCCEEDED
        begun = past.timeline.suspected_at or past.timeline.proven_at
        rows.add(
            str(past.number),
            Text(past.result.value, style="good" if good else "warn"),
            str(past.tx_id or "–"),
            span(past.ended_at - begun) if begun is not None else "–",
            clock(past.ended_at),
            _loss_cell(recorded_data_loss(past)) if good else "–",
            _winner_cell(past),
        )
    notes = [Text(f"Attempt {past.number}: {shorten(past.message)}", style="dim") for past in history if past.message]
    return titled("History", rows, *notes)


def _loss_cell(loss: DataLoss) -> Text:
    if loss.verdict is LossVerdict.RULED_OUT:
        return Text("none found" if loss.handed_over else "none", style="good")
    return Text("certain", style="bad") if loss.verdict is LossVerdict.CERTAIN else Text("possible", style="warn")


def _winner_cell(past: AttemptSummary) -> str:
    if past.winner_volume in (past.archive_copies or ()):
        return f"{past.winner_volume} (from the archive)"
    return past.winner_volume or "–"
