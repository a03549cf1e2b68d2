"""Explains why a starting node replays, compares or copies the whole of a long ledger. No decision depends on it."""

from ccf_operator.api.node_status import Command, Fallback, NodeRecord
from ccf_operator.api.status import NetworkStatus
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.presentation.message import listed
from ccf_operator.domain.staging_pods import stage_report
from ccf_operator.domain.volumes.ledger_length import LedgerLength, ledger_length
from ccf_operator.domain.volumes.ledgers import is_known_damaged
from ccf_operator.domain.volumes.snapshots import least_snapshot
from ccf_operator.model import names

_EXPLANATIONS = {
    Fallback.EXCLUSIVE_VOLUME: "replay the whole ledger, because the volumes are ReadWriteOncePod",
    Fallback.SNAPSHOT_FAILED: "replay the whole ledger, because an earlier try with a snapshot failed",
    Fallback.SCRUB_FAILED: "replay the whole ledger, because a scrub showed that helper pods cannot read a volume",
    Fallback.LEDGER_DAMAGED: "replay or copy the whole ledger, because the local copy is damaged",
    Fallback.NO_SNAPSHOT: "replay the whole ledger, because no usable snapshot was found",
    Fallback.COMPARISON_FAILED: "compare all ledger files first, because an earlier try failed without that",
    Fallback.NOT_DEFERRED: "compare all ledger files first, for the reason in status.attempt.candidates[].deferral",
    Fallback.NEW_VOLUME: "copy the whole ledger to a new volume",
}


def fallback_of(context: ReadOnlyContext, record: NodeRecord) -> Fallback | None:
    """Return the main reason why a node that has not finished starting needs the whole ledger, if it does."""
    status = context.status
    report = stage_report(context.pod(record))
    survey = report.survey if report is not None else None
    surveyed = survey.last_signed.seqno if survey is not None and survey.last_signed is not None else 0
    if not _is_starting(record) or ledger_length(status, context.spec, surveyed) is not LedgerLength.LONG:
        return None
    candidate = status.attempt.candidate_of(record.name) if status.attempt is not None else None
    reused = status.volume(record.volume) if record.command is Command.JOIN else None
    applies = {
        Fallback.EXCLUSIVE_VOLUME: least_snapshot(status, context.spec) is None,
        Fallback.SNAPSHOT_FAILED: candidate and candidate.failed_snapshot,
        Fallback.SCRUB_FAILED: candidate and record.history and record.history.least_snapshot is None,
        Fallback.LEDGER_DAMAGED: (survey and not survey.sound) or (reused and is_known_damaged(reused)),
        Fallback.NO_SNAPSHOT: report and report.snapshot is None,
        Fallback.COMPARISON_FAILED: candidate and candidate.compares_first,
        Fallback.NOT_DEFERRED: names.comparer(record.name) in context.observation.pods,
        Fallback.NEW_VOLUME: reused and not reused.lineage,
    }
    return next((fallback for fallback in applies if applies[fallback]), None)


def _is_starting(record: NodeRecord) -> bool:
    """Return whether a node has yet to load an existing ledger. A backfill continues that after the node has joined."""
    has_started = record.serving or record.joined_at is not None or record.command is Command.START
    return not has_started or record.backfill is not None


def describe_fallbacks(status: NetworkStatus) -> list[str]:
    """Return one sentence for each fallback that a live node uses."""
    return [
        f"{listed('Node', nodes)} must {explanation}."
        for fallback, explanation in _EXPLANATIONS.items()
        if (nodes := [it.name for it in status.live_nodes() if it.fallback is fallback and it.stop is None])
    ]
