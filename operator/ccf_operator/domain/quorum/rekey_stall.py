"""Decides when to stop a primary whose entries the other nodes cannot decrypt (rule 49).

A rekey that races with a write can encrypt one entry with the wrong secret (CCF facts §14.10). The backups refuse that
entry but keep replying, so nothing commits and no election begins. A new primary rolls the entry back.
"""

from dataclasses import dataclass, replace

from ccf_operator.api.ccf_settings import LogLevel
from ccf_operator.api.node_status import NodeRecord, StopReason
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.observation import StallLog
from ccf_operator.domain.quorum.node_verdict import keeps_running
from ccf_operator.domain.quorum.service import ServiceView, view_recorded_service
from ccf_operator.domain.quorum.stalls import updated_commit_stall
from ccf_operator.domain.quorum.unheard_by_primary import replies_to_primary
from ccf_operator.model.txid import TxID


@dataclass(frozen=True)
class RefusedEntries:
    """A stall in which backups reply to the primary, but may be unable to decrypt its entries."""

    primary: NodeRecord
    commit: TxID
    backups: list[NodeRecord]
    """The nodes whose logs show the refusal, or cannot show it."""
    is_logged: bool
    """Whether the log of any of them shows it."""
    has_successors: bool
    """Whether enough of them hold every commit to elect a primary and to commit without this one."""


@dataclass(frozen=True)
class WantedLogs:
    """The nodes whose logs can explain a stall."""

    backups: tuple[str, ...] = ()
    primary: str | None = None


def logs_to_read(context: ReadOnlyContext) -> WantedLogs:
    """Return the logs to read. There are no backups among them while the service commits."""
    observed = view_recorded_service(context)
    return WantedLogs(tuple(record.name for record in _stalled_backups(context, observed)), observed.primary)


def primary_to_stop(context: ReadOnlyContext, observed: ServiceView) -> NodeRecord | None:
    """Return the primary if a rekey has stalled its commits, and the other nodes can continue without it."""
    refused = find_refused_entries(context, observed)
    if refused is None or not has_uncommitted_rekey(context, observed, refused):
        return None
    if was_another_primary_stopped(context, refused.primary):
        return None
    refusing = [record for record in refused.backups if stall_log(context, record).has_refusal]
    return refused.primary if can_take_over(context, observed, refusing, refused.commit) else None


def find_refused_entries(context: ReadOnlyContext, observed: ServiceView) -> RefusedEntries | None:
    """Return the stall if the backups refuse the primary's entries, or if their logs cannot rule that out."""
    primary, commit = context.status.node(observed.primary or ""), observed.commit()
    backups = [record for record in _stalled_backups(context, observed) if _may_refuse(context, record)]
    if primary is None or commit is None or not backups:
        return None
    if (pod := context.pod(primary)) is None or pod.deleting:
        return None  # An election follows when the primary has terminated.
    return RefusedEntries(
        primary,
        commit,
        backups,
        is_logged=any(stall_log(context, record).has_refusal for record in backups),
        has_successors=can_take_over(context, _without_refused_configurations(observed, backups), backups, commit),
    )


def _stalled_backups(context: ReadOnlyContext, observed: ServiceView) -> list[NodeRecord]:
    """Return the nodes that reply to the primary while nothing commits, but lack its last signature."""
    if updated_commit_stall(context, observed) is None:
        return []
    last_signed = _last_signed(observed, observed.primary)
    return [
        record
        for record in context.status.service_nodes()
        if record.name in observed.answers and replies_to_primary(observed, record)
        if _last_signed(observed, record.name) < last_signed
    ]


def _without_refused_configurations(observed: ServiceView, backups: list[NodeRecord]) -> ServiceView:
    """Drop the pending configurations that no backup has. They follow the refused entry, and go with the primary."""
    reported = [observed.answers[record.name].consensus for record in backups]
    if None in reported:
        return observed
    received = {config for consensus in reported if consensus is not None for config in consensus.configs}
    committed, *pending = observed.configs
    return replace(observed, configs=(committed, *(config for config in pending if config in received)))


def _may_refuse(context: ReadOnlyContext, record: NodeRecord) -> bool:
    log = stall_log(context, record)
    return log.has_refusal or log.is_unreadable or context.spec.log_level is LogLevel.FATAL


def has_uncommitted_rekey(context: ReadOnlyContext, observed: ServiceView, refused: RefusedEntries) -> bool:
    """Return whether the primary has logged a new secret for entries that it has signed, but not committed."""
    last_signed = _last_signed(observed, refused.primary.name)
    return any(refused.commit.seqno < seqno <= last_signed for seqno in stall_log(context, refused.primary).new_secrets)


def was_another_primary_stopped(context: ReadOnlyContext, primary: NodeRecord) -> bool:
    """Return whether this rule has stopped another node since the last commit. A second stop would not help."""
    mark = context.status.high_water_mark
    stopped = (it for it in context.status.nodes if it.stop is StopReason.REKEY_STALLED and it.name != primary.name)
    return any(record.ended is None or mark is None or record.ended.at > mark.seen_at for record in stopped)


def can_take_over(context: ReadOnlyContext, observed: ServiceView, backups: list[NodeRecord], commit: TxID) -> bool:
    """Return whether the backups that stay and hold every commit are a majority of every active configuration."""
    able = (record for record in backups if keeps_running(context, record) and holds_commit(observed, record, commit))
    return observed.is_quorum({record.node_id for record in able})


def holds_commit(observed: ServiceView, record: NodeRecord, commit: TxID) -> bool:
    """Return whether a backup has every entry up to `commit`.

    A backup does not acknowledge the good entries that arrive together with one that it refuses. Its own last signature
    then counts, if it has committed in the same view. All its later entries are from the primary of that view.
    """
    ack, own_commit = observed.ack_of(record.node_id), observed.answers[record.name].commit
    if ack is not None and ack.seqno >= commit.seqno:
        return True
    is_in_view = own_commit is not None and own_commit.view == commit.view
    return is_in_view and _last_signed(observed, record.name) >= commit.seqno


def _last_signed(observed: ServiceView, node: str | None) -> int:
    answers = observed.answers.get(node or "")
    return answers.state.last_signed_seqno if answers is not None and answers.state is not None else 0


def stall_log(context: ReadOnlyContext, record: NodeRecord) -> StallLog:
    return context.observation.stall_logs.get(record.name, StallLog())
