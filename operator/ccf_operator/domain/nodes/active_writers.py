"""Nodes that were said to have ended and that `stage` has found alive: they have not, and no word counts against that.

A candidate that has found such a writer is not used, and what it has seen takes the proof of the loss back.
"""

from __future__ import annotations

from ccf_operator.api.node_status import Ended, EndEvidence, NeverRan, NodeRecord
from ccf_operator.contract.stage_report import ExitCode, Report, parse_report


def found_active_writer(record: NodeRecord) -> bool:
    """Whether the `stage` of a candidate's node has ended for that."""
    ended = record.ended
    return ended is not None and ended.never_ran is NeverRan.STAGE_FAILED and ended.exit_code == ExitCode.WRITTEN


def active_writers(nodes: list[NodeRecord], candidate: NodeRecord) -> list[NodeRecord]:
    """The writers that a candidate's `stage` has found, of which it is on record that they have ended.

    An end that a kubelet has reported stands. Where the report does not say who writes, every node that used the volume
    may.
    """
    report = _report_of(candidate.ended)
    names = set(report.alive) if report is not None else set[str]()
    return [
        record
        for record in nodes
        if record is not candidate
        and (record.name in names or (not names and record.volume == candidate.volume))
        and record.ended is not None
        and record.ended.evidence is not EndEvidence.CONTAINER_TERMINATED
    ]


def describe_writer(candidate: NodeRecord) -> str:
    """Return the evidence from a candidate's `stage` container that a writer is still alive."""
    report = _report_of(candidate.ended)
    why = (report.error if report is not None else None) or "it still writes"
    return f"stage on {candidate.volume} has found it alive: {why[:300]}"


def _report_of(ended: Ended | None) -> Report | None:
    return parse_report(ended.message) if ended is not None and ended.message else None
