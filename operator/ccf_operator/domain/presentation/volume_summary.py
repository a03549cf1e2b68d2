"""Volumes that fill, that are to grow, or that are backfilled, in words."""

from __future__ import annotations

from enum import StrEnum

from ccf_operator.api.required_action import ActionKind
from ccf_operator.api.spec import AccessMode, Storage
from ccf_operator.api.status import NetworkStatus
from ccf_operator.domain.cluster.expansion import pending_expansions
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.nodes.scrubbing import is_scrubbed
from ccf_operator.domain.nodes.volume_use import describe_use, volumes_in_use
from ccf_operator.domain.presentation.message import (
    ConditionState,
    Message,
    Step,
    commands_for,
    for_person,
)
from ccf_operator.model.quantities import readable_size

TRIES_OF_BACKFILL = 3
"""After how many failures of a backfill a person is asked."""


class FillingReason(StrEnum):
    """Reasons of the condition VolumeFilling."""

    NEARLY_FULL = "NearlyFull"
    FILLING = "Filling"
    ROOM_LEFT = "RoomLeft"
    NOT_MEASURED = "NotMeasured"


class ExpansionReason(StrEnum):
    """Reasons of the condition VolumesExpanding."""

    EXPANDING = "Expanding"
    REFUSED = "Refused"
    FAILED = "Failed"
    NONE = "None"


def summarize_filling(context: ReadOnlyContext) -> ConditionState:
    """Whether a volume of a node that serves is filling, how full each such is, and the command that helps."""
    measured = volumes_in_use(context)
    filling = [use for use in measured.values() if use is not None and use.is_filling]
    if filling:
        fullest = sorted(filling, key=lambda use: (use.free / use.size, use.volume))
        reason = FillingReason.NEARLY_FULL if fullest[0].is_nearly_full else FillingReason.FILLING
        problem = f"{'; '.join(map(describe_use, fullest))}. A node whose volume is full ends"
        patch = commands_for(context).patch('{"spec":{"storage":{"size":"SIZE"}}}')
        grow = Step(f"Have the volumes grow, from {context.spec.storage.size}", patch)
        return ConditionState(True, reason, str(Message(problem, (grow,))))
    if not is_scrubbed(context.spec.storage):
        return ConditionState(None, FillingReason.NOT_MEASURED, describe_no_scrubbing(context.spec.storage))
    unknown = [volume for volume, use in measured.items() if use is None]
    if unknown or not measured:
        return ConditionState(None, FillingReason.NOT_MEASURED, ", ".join(unknown))
    return ConditionState(False, FillingReason.ROOM_LEFT, "")


def describe_no_scrubbing(storage: Storage) -> str:
    """Why volumes that are not scrubbed are not, and what goes without that."""
    lacking = "damage shows only in a recovery, free room is not watched, and old snapshots stay"
    if storage.access_mode is AccessMode.READ_WRITE_ONCE_POD:
        return (
            f"no second pod can read a ReadWriteOncePod volume: {lacking}; no node starts from a snapshot, so each "
            "joiner writes the whole ledger anew"
        )
    return f"spec.storage.scrubInterval is 0s: {lacking}"


def describe_backfills(status: NetworkStatus) -> str:
    """Which volumes of nodes that run still receive the beginning of the ledger, and how that goes; empty: none."""
    said = []
    for record in status.live_nodes():
        if (backfill := record.backfill) is None or record.started_at is None or record.stop is not None:
            continue
        read = f" ({readable_size(backfill.read.done)} so far)" if backfill.read and backfill.read.done else ""
        failed = f"; the last try failed: {backfill.message}" if backfill.message else ""
        said.append(
            f"{record.name} gets no clients until the earlier ledger is copied to {record.volume}{read}{failed}"
        )
    return "; ".join(said)


def advise_on_backfills(context: ReadOnlyContext) -> Message | None:
    """What a person can do about a backfill that fails again and again."""
    for record in context.status.live_nodes():
        if record.backfill is not None and record.backfill.no_room:
            continue  # that is an obstacle, with its own advice
        if record.backfill is not None and record.backfill.failures >= TRIES_OF_BACKFILL and record.stop is None:
            step = Step(
                f"mend what the message says of {record.volume}; it is tried again by itself. Or, while the other "
                f"nodes are well, have {record.name} replaced by one that gets the ledger before it starts",
                commands_for(context).delete_pods([record.name]),
            )
            return for_person(ActionKind.END_NODES, step, targets=[record.name], command=step.command)
    return None


def summarize_expansion(context: ReadOnlyContext) -> ConditionState:
    """Whether volumes are growing to the size of the spec, and what keeps them from it."""
    pending = pending_expansions(context)
    if not pending:
        return ConditionState(False, ExpansionReason.NONE, "")
    size = context.spec.storage.size
    for one in pending:
        if one.refusal is not None and not one.refusal.passing:
            words = f"{one.volume} stays at {one.capacity} instead of {size}: {one.refusal.message}"
            return ConditionState(False, ExpansionReason.REFUSED, words)
    for one in pending:
        if one.problem is not None:
            return ConditionState(True, ExpansionReason.FAILED, f"{one.volume} has not grown to {size}: {one.problem}")
    growing = ", ".join(f"{one.volume} ({one.capacity})" for one in pending)
    return ConditionState(True, ExpansionReason.EXPANDING, f"{growing}: to {size}")
