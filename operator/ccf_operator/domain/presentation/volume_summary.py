"""Builds the messages and conditions for volumes that are filling up, expanding, or being backfilled."""

from __future__ import annotations

import json
from collections.abc import Sequence
from datetime import datetime
from enum import StrEnum

from ccf_operator.api.obstacle_status import ExpansionState
from ccf_operator.api.required_action import ActionKind
from ccf_operator.api.spec import AccessMode, Storage
from ccf_operator.api.status import NetworkStatus
from ccf_operator.domain.archive.standby import followed_volumes
from ccf_operator.domain.cluster.expansion import (
    Expansion,
    describe_expansion,
    expansion_of,
    pending_expansions,
    stalled_expansions,
)
from ccf_operator.domain.cluster.storage_limits import abandoned_claims, oversized_claims
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.presentation import offers
from ccf_operator.domain.presentation.message import (
    ConditionState,
    Message,
    Step,
    for_person,
    listed,
)
from ccf_operator.domain.presentation.offers import Offer, commands_for
from ccf_operator.domain.sentences import join_sentences
from ccf_operator.domain.volumes.disk_space import describe_use, known_ledger_bytes, volumes_in_use
from ccf_operator.domain.volumes.measurement_age import is_current, unmeasured_volumes
from ccf_operator.domain.volumes.room import size_for_replacements
from ccf_operator.domain.volumes.scrub_reasons import is_scrubbed
from ccf_operator.model.quantities import readable_size, to_bytes

TRIES_OF_BACKFILL = 3
"""How many times a backfill may fail before the status asks an administrator to act."""


class FillingReason(StrEnum):
    """Reasons of the VolumeFilling condition."""

    NEARLY_FULL = "NearlyFull"
    FILLING = "Filling"
    SIZE_TOO_SMALL = "SizeTooSmall"
    ROOM_LEFT = "RoomLeft"
    NOT_MEASURED = "NotMeasured"
    MEASUREMENT_OUTDATED = "MeasurementOutdated"


class ExpansionReason(StrEnum):
    """Reasons of the VolumesExpanding condition."""

    EXPANDING = "Expanding"
    STALLED = "Stalled"
    REFUSED = "Refused"
    FAILED = "Failed"
    REMOUNT_REQUIRED = "RemountRequired"
    OVERSIZED = "Oversized"
    NONE = "None"


STUCK_EXPANSIONS = (
    ExpansionReason.REFUSED,
    ExpansionReason.FAILED,
    ExpansionReason.REMOUNT_REQUIRED,
    ExpansionReason.STALLED,
)
"""The reasons of an expansion that does not finish automatically."""


def summarize_filling(context: ReadOnlyContext) -> ConditionState:
    """Return the VolumeFilling condition, which covers the volumes of serving nodes or of a standby."""
    measured = followed_volumes(context) if context.status.is_standby else volumes_in_use(context)
    # An old measurement still proves that a volume is filling, because a ledger only grows.
    if filling := [use for use in measured.values() if use is not None and use.is_filling]:
        fullest = sorted(filling, key=lambda use: (use.free / use.size, use.volume))
        reason = FillingReason.NEARLY_FULL if fullest[0].is_nearly_full else FillingReason.FILLING
        problem = join_sentences(*map(describe_use, fullest), "A node terminates when its volume is full.")
        return ConditionState(True, reason, str(Message(problem, (_expand(context, [it.volume for it in filling]),))))
    if (size := size_for_replacements(context)) is not None:
        return _summarize_small_size(context, size)
    if not (is_scrubbed(context.spec.storage) or context.status.is_standby):
        return ConditionState(None, FillingReason.NOT_MEASURED, describe_no_scrubbing(context.spec.storage))
    if outdated := unmeasured_volumes(context):
        message = (
            f"The free space on {listed('volume', outdated)} is unknown, because scrubs fail or are overdue. See the "
            "LedgersIntact condition and status.obstacles."
        )
        return ConditionState(None, FillingReason.MEASUREMENT_OUTDATED, message)
    unknown = [volume for volume, use in measured.items() if use is None or _has_old_check(context, volume)]
    if unknown or not measured:
        message = f"The operator has not measured {listed('volume', unknown)} yet." if unknown else ""
        return ConditionState(None, FillingReason.NOT_MEASURED, message)
    return ConditionState(False, FillingReason.ROOM_LEFT, "")


def _has_old_check(context: ReadOnlyContext, name: str) -> bool:
    """Return whether a reused volume has only an outdated measurement from before its node."""
    volume = context.status.volume(name) if not context.status.is_standby else None
    return volume is not None and volume.check is not None and not is_current(context, volume.check)


def _expand(context: ReadOnlyContext, volumes: Sequence[str]) -> Step:
    """Advise a size that expands all of these volumes, unless they are already expanding."""
    if all(expansion_of(context, volume) for volume in volumes):
        return Step("The size was already raised. See the VolumesExpanding condition.")
    capacities = (claim.capacity for volume in volumes if (claim := context.claim(volume)) is not None)
    largest = max((context.spec.storage.size, *capacities), key=lambda size: to_bytes(size) or 0)
    return Step(f"To expand the volumes, replace SIZE with a size above {largest} and run:", _set_size(context, "SIZE"))


def _set_size(context: ReadOnlyContext, size: str) -> Offer:
    return offers.change_setting(context, json.dumps({"spec": {"storage": {"size": size}}}, separators=(",", ":")))


def _summarize_small_size(context: ReadOnlyContext, size: str) -> ConditionState:
    problem = (
        f"The ledger has {readable_size(known_ledger_bytes(context.status))}, but a new PVC requests only "
        f"{context.spec.storage.size}. The replacement of a node may not have enough disk space."
    )
    step = Step("To give new PVCs the size of the existing ones, run:", _set_size(context, size))
    return ConditionState(True, FillingReason.SIZE_TOO_SMALL, str(Message(problem, (step,))))


def describe_no_scrubbing(storage: Storage) -> str:
    """Explain why the operator does not scrub the volumes, and what the consequences are."""
    consequences = (
        "Corruption is found only during a recovery, free disk space is not monitored, and only new nodes of CCF 7 "
        "delete old snapshots."
    )
    if storage.access_mode is AccessMode.READ_WRITE_ONCE_POD:
        return (
            f"The operator cannot verify ReadWriteOncePod volumes, because a second pod cannot mount them. "
            f"{consequences} Nodes do not start from snapshots, so each joiner writes the entire ledger again."
        )
    return f"The operator does not verify the volumes, because spec.storage.scrubInterval is 0s. {consequences}"


def describe_backfills(status: NetworkStatus) -> str:
    """Describe the running nodes that still receive the start of the ledger. The result is empty if there are none."""
    sentences = []
    for record in status.live_nodes():
        if (backfill := record.backfill) is None or record.started_at is None or record.stop is not None:
            continue
        read = f" ({readable_size(backfill.read.done)} so far)" if backfill.read and backfill.read.done else ""
        sentences.append(
            f"Node {record.name} serves no clients until the older ledger files are copied to volume "
            f"{record.volume}{read}."
        )
        if backfill.message:
            sentences.append(f"The last copy failed: {backfill.message}")
    return join_sentences(*sentences)


def advise_on_backfills(context: ReadOnlyContext) -> Message | None:
    """Advise on a backfill that keeps failing. Return None if there is none."""
    for record in context.status.live_nodes():
        if record.backfill is not None and record.backfill.no_room:
            continue  # A full volume is an obstacle, which has its own advice.
        if record.backfill is not None and record.backfill.failures >= TRIES_OF_BACKFILL and record.stop is None:
            repair = Step(
                f"Fix the problem that status.message reports for volume {record.volume}. The operator retries the "
                "copy automatically."
            )
            step = Step(
                f"Alternatively, if the other nodes are healthy, replace node {record.name}. Its replacement receives "
                "the ledger before it starts:",
                offers.delete_pods(context, [record.name]),
            )
            return for_person(ActionKind.END_NODES, repair, step, targets=[record.name], command=step.command)
    return None


def summarize_expansion(context: ReadOnlyContext, since: datetime | None = None) -> ConditionState:
    """Return the VolumesExpanding condition, which reports the volumes that are smaller than `spec.storage.size`.

    `since` is when that condition became True, or None if it is not True yet.
    """
    pending = pending_expansions(context)
    if not pending:
        return _summarize_oversized(context)
    first = min(pending, key=lambda one: list(ExpansionState).index(one.state))
    problem = describe_expansion(first, f"PVC {first.volume}")
    match first.state:
        case ExpansionState.REFUSED:
            return ConditionState(False, ExpansionReason.REFUSED, problem)
        case ExpansionState.FAILED:
            return ConditionState(True, ExpansionReason.FAILED, problem)
        case ExpansionState.REMOUNT_REQUIRED:
            message = Message(problem, (_remount(context, first.volume),))
            return ConditionState(True, ExpansionReason.REMOUNT_REQUIRED, str(message))
        case _:
            if stalled := stalled_expansions(context, pending, since):
                return _summarize_stalled(context, stalled)
            growing = listed("PVC", [f"{one.volume} ({one.capacity})" for one in pending])
            return ConditionState(
                True, ExpansionReason.EXPANDING, f"Kubernetes is expanding {growing} to {first.size}."
            )


def _summarize_stalled(context: ReadOnlyContext, stalled: Sequence[Expansion]) -> ConditionState:
    volumes = [one.volume for one in stalled]
    problem = (
        f"Kubernetes has not yet expanded {listed('PVC', volumes)} to {stalled[0].size}, and no PVC condition reports "
        "an error."
    )
    steps = [
        Step(
            "Check that the storage driver supports expansion, and that its resizer runs. To see the events, run:",
            commands_for(context).kubectl("describe", "pvc", *volumes),
        )
    ]
    if context.status.attempt is None and any(it.serving and it.volume in volumes for it in context.status.nodes):
        text = (
            "If the driver expands only detached disks, replace the nodes one at a time, and do not delete their pods."
        )
        steps.append(Step(text))
    return ConditionState(True, ExpansionReason.STALLED, str(Message(problem, tuple(steps))))


def _remount(context: ReadOnlyContext, volume: str) -> Step:
    node = next(record.name for record in context.status.current_nodes() if record.volume == volume)
    text = "Replace the nodes one at a time, and do not delete their pods. To replace the next one, run:"
    return Step(text, offers.replace_node(context, node))


def _summarize_oversized(context: ReadOnlyContext) -> ConditionState:
    """Return the VolumesExpanding condition when no volume has to grow. It names the PVCs that request too much."""
    size = context.spec.storage.size
    if abandoned := [claim.name for claim in abandoned_claims(context)]:
        problem = f"These unused PVCs request more than {size} and count against quotas: {', '.join(abandoned)}."
        delete = offers.delete_unbound_claims(context, abandoned)
        step = Step("They were never bound. To delete them, run:", delete)
        return ConditionState(False, ExpansionReason.OVERSIZED, str(Message(problem, (step,))))
    if oversized := oversized_claims(context):
        claims = ", ".join(f"{one.name} (requests {one.requested}, has {one.capacity})" for one in oversized)
        message = (
            f"These PVCs request more than {size}: {claims}. Volumes cannot shrink. To cancel an unfinished expansion, "
            "set spec.storage.size slightly above what the PVC has."
        )
        return ConditionState(False, ExpansionReason.OVERSIZED, message)
    return ConditionState(False, ExpansionReason.NONE, "")
