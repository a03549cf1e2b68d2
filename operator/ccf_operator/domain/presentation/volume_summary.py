"""Builds the messages and conditions for volumes that are filling up, expanding, or being backfilled."""

from __future__ import annotations

from enum import StrEnum

from ccf_operator.api.required_action import ActionKind
from ccf_operator.api.spec import AccessMode, Storage
from ccf_operator.api.status import NetworkStatus
from ccf_operator.domain.archive.standby import followed_volumes
from ccf_operator.domain.cluster.expansion import pending_expansions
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
from ccf_operator.domain.sentences import join_sentences
from ccf_operator.domain.volumes.disk_space import describe_use, volumes_in_use
from ccf_operator.domain.volumes.scrub_reasons import is_scrubbed
from ccf_operator.model.quantities import readable_size

TRIES_OF_BACKFILL = 3
"""How many times a backfill may fail before the status asks an administrator to act."""


class FillingReason(StrEnum):
    """Reasons of the VolumeFilling condition."""

    NEARLY_FULL = "NearlyFull"
    FILLING = "Filling"
    ROOM_LEFT = "RoomLeft"
    NOT_MEASURED = "NotMeasured"


class ExpansionReason(StrEnum):
    """Reasons of the VolumesExpanding condition."""

    EXPANDING = "Expanding"
    REFUSED = "Refused"
    FAILED = "Failed"
    OVERSIZED = "Oversized"
    NONE = "None"


def summarize_filling(context: ReadOnlyContext) -> ConditionState:
    """Return the VolumeFilling condition, which covers the volumes of serving nodes or of a standby."""
    measured = followed_volumes(context) if context.status.is_standby else volumes_in_use(context)
    filling = [use for use in measured.values() if use is not None and use.is_filling]
    if filling:
        fullest = sorted(filling, key=lambda use: (use.free / use.size, use.volume))
        reason = FillingReason.NEARLY_FULL if fullest[0].is_nearly_full else FillingReason.FILLING
        problem = join_sentences(*map(describe_use, fullest), "A node terminates when its volume is full.")
        patch = offers.change_setting(context, '{"spec":{"storage":{"size":"SIZE"}}}')
        grow = Step(
            f"To expand the volumes, replace SIZE with a size above {context.spec.storage.size} and run:", patch
        )
        return ConditionState(True, reason, str(Message(problem, (grow,))))
    if not (is_scrubbed(context.spec.storage) or context.status.is_standby):
        return ConditionState(None, FillingReason.NOT_MEASURED, describe_no_scrubbing(context.spec.storage))
    unknown = [volume for volume, use in measured.items() if use is None]
    if unknown or not measured:
        message = f"The operator has not measured {listed('volume', unknown)} yet." if unknown else ""
        return ConditionState(None, FillingReason.NOT_MEASURED, message)
    return ConditionState(False, FillingReason.ROOM_LEFT, "")


def describe_no_scrubbing(storage: Storage) -> str:
    """Explain why the operator does not scrub the volumes, and what the consequences are."""
    consequences = (
        "Corruption is found only during a recovery, free disk space is not monitored, and old snapshots are not "
        "removed."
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


def summarize_expansion(context: ReadOnlyContext) -> ConditionState:
    """Return the VolumesExpanding condition, which reports the volumes that are smaller than `spec.storage.size`."""
    pending = pending_expansions(context)
    if not pending:
        return _summarize_oversized(context)
    size = context.spec.storage.size
    for one in pending:
        if one.refusal is not None and not one.refusal.passing:
            message = (
                f"Kubernetes refused to expand PVC {one.volume} from {one.capacity} to {size}: {one.refusal.message}"
            )
            return ConditionState(False, ExpansionReason.REFUSED, message)
    for one in pending:
        if one.problem is not None:
            message = f"The expansion of PVC {one.volume} to {size} has failed: {one.problem}"
            return ConditionState(True, ExpansionReason.FAILED, message)
    growing = listed("PVC", [f"{one.volume} ({one.capacity})" for one in pending])
    return ConditionState(True, ExpansionReason.EXPANDING, f"Kubernetes is expanding {growing} to {size}.")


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
