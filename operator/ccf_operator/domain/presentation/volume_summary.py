"""Volumes that fill, that are to grow, or that are backfilled, in words."""

from __future__ import annotations

from enum import StrEnum
from typing import NamedTuple

from ccf_operator.api.required_action import ActionKind
from ccf_operator.api.spec import AccessMode, Storage
from ccf_operator.domain.cluster.expansion import pending_expansions
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.nodes.scrubbing import is_scrubbed
from ccf_operator.domain.nodes.volume_use import VolumeUse, volumes_in_use
from ccf_operator.domain.presentation.next_step import NextStep, for_person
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


class StorageSummary(NamedTuple):
    """Status, reason and message of a condition; None stands for Unknown."""

    status: bool | None
    reason: str
    message: str


def summarize_filling(context: ReadOnlyContext) -> StorageSummary:
    """Whether a volume of a node that serves is filling, how full each such is, and the command that helps."""
    measured = volumes_in_use(context)
    filling = [use for use in measured.values() if use is not None and use.is_filling]
    if filling:
        fullest = sorted(filling, key=lambda use: (use.free / use.size, use.volume))
        reason = FillingReason.NEARLY_FULL if fullest[0].is_nearly_full else FillingReason.FILLING
        words = "; ".join(map(describe_use, fullest))
        return StorageSummary(True, reason, f"{words}. A node whose volume is full ends. {advise_growth(context)}")
    if not is_scrubbed(context.spec.storage):
        return StorageSummary(None, FillingReason.NOT_MEASURED, describe_no_scrubbing(context.spec.storage))
    unknown = [volume for volume, use in measured.items() if use is None]
    if unknown or not measured:
        return StorageSummary(None, FillingReason.NOT_MEASURED, ", ".join(unknown))
    return StorageSummary(False, FillingReason.ROOM_LEFT, "")


def describe_no_scrubbing(storage: Storage) -> str:
    """Why volumes that are not scrubbed are not, and what goes without that."""
    lacking = "damage shows only in a recovery, free room is not watched, and old snapshots stay"
    if storage.access_mode is AccessMode.READ_WRITE_ONCE_POD:
        return (
            f"no second pod can read a ReadWriteOncePod volume: {lacking}; no node starts from a snapshot, so each "
            "joiner writes the whole ledger anew"
        )
    return f"spec.storage.scrubInterval is 0s: {lacking}"


def describe_backfills(context: ReadOnlyContext) -> str:
    """Which volumes of nodes that run still receive the beginning of the ledger, and how that goes; empty: none."""
    said = []
    for record in context.live_nodes():
        if (backfill := record.backfill) is None or record.started_at is None or record.stop is not None:
            continue
        read = f" ({readable_size(backfill.read.done)} so far)" if backfill.read and backfill.read.done else ""
        failed = f"; the last try failed: {backfill.message}" if backfill.message else ""
        said.append(
            f"{record.name} gets no clients until the earlier ledger is copied to {record.volume}{read}{failed}"
        )
    return "; ".join(said)


def advise_on_backfills(context: ReadOnlyContext) -> NextStep | None:
    """What a person can do about a backfill that fails again and again."""
    for record in context.live_nodes():
        if record.backfill is not None and record.backfill.no_room:
            continue  # that is an obstacle, with its own advice
        if record.backfill is not None and record.backfill.failures >= TRIES_OF_BACKFILL and record.stop is None:
            delete = f"kubectl -n {context.namespace} delete pod {record.name}"
            words = (
                f"mend what the message says of {record.volume}; it is tried again by itself. Or, while the other "
                f"nodes are well, have {record.name} replaced by one that gets the ledger before it starts: {delete}"
            )
            return for_person(words, ActionKind.END_NODES, [record.name], delete)
    return None


def describe_use(use: VolumeUse) -> str:
    """How full a volume is."""
    return f"{use.volume} is {use.used_percent}% full, with {readable_size(use.free)} free"


def advise_growth(context: ReadOnlyContext) -> str:
    """How to have the volumes grow."""
    return (
        f"Have the volumes grow, from {context.spec.storage.size}: kubectl -n {context.namespace} patch ccf "
        f"""{context.name} --type merge -p '{{"spec":{{"storage":{{"size":"SIZE"}}}}}}'"""
    )


def summarize_expansion(context: ReadOnlyContext) -> StorageSummary:
    """Whether volumes are growing to the size of the spec, and what keeps them from it."""
    pending = pending_expansions(context)
    if not pending:
        return StorageSummary(False, ExpansionReason.NONE, "")
    size = context.spec.storage.size
    for one in pending:
        if one.refusal is not None and not one.refusal.passing:
            words = f"{one.volume} stays at {one.capacity} instead of {size}: {one.refusal.message}"
            return StorageSummary(False, ExpansionReason.REFUSED, words)
    for one in pending:
        if one.problem is not None:
            return StorageSummary(True, ExpansionReason.FAILED, f"{one.volume} has not grown to {size}: {one.problem}")
    growing = ", ".join(f"{one.volume} ({one.capacity})" for one in pending)
    return StorageSummary(True, ExpansionReason.EXPANDING, f"{growing}: to {size}")
