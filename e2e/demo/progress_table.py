"""While the demo waits, it shows a table of the nodes or of the recovery's candidates."""

from dataclasses import dataclass

from ccf_operator.api.attempt_status import Attempt, Candidate
from ccf_operator.api.node_status import NodeRecord
from ccf_operator.api.status import NetworkStatus


@dataclass(frozen=True)
class ProgressTable:
    """A table of text. `unfinished` summarizes the rows that are still in progress, and is empty if there are none."""

    headings: tuple[str, ...]
    rows: tuple[tuple[str, ...], ...]
    unfinished: str = ""


def draw(status: NetworkStatus) -> ProgressTable:
    """Return the candidates while a recovery has no winner. Otherwise, return the nodes that have not terminated."""
    if status.attempt is not None and status.attempt.winner is None:
        return candidates(status.attempt)
    alive = [record for record in status.nodes if record.ended is None]
    return ProgressTable(
        ("node", "command", "volume", "state"),
        tuple((r.name, r.command.value, r.volume, _state(r)) for r in alive),
        ", ".join(f"{r.name} {_state(r)}" for r in alive if r.joined_at is None),
    )


def candidates(attempt: Attempt) -> ProgressTable:
    """Return one row for each surviving volume, and mark the winner."""
    chosen = attempt.winner.volume if attempt.winner is not None else None
    rows = tuple(
        (c.volume, c.node or "–", str(c.tx_id or "–"), "winner" if c.volume == chosen else _progress(c))
        for c in attempt.candidates
    )
    unfinished = ", ".join(f"{c.volume} {_progress(c)}" for c in attempt.candidates if c.result is None)
    return ProgressTable(("volume", "candidate", "TxID", "state"), rows, unfinished)


def _progress(candidate: Candidate) -> str:
    if candidate.result is not None:
        return candidate.result.value
    if candidate.stage == "Reading" and candidate.progress:
        return f"{candidate.stage} {candidate.progress}"
    return candidate.stage


def _state(record: NodeRecord) -> str:
    if record.stop is not None:
        return "stopping"
    if record.serving:
        return "serving"
    if record.joined_at is not None:
        return "joined"
    return "starting" if record.pod_uid is not None else "planned"
