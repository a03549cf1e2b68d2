"""Decides what each command that changes something can lose.

The status, `kubectl ccf recovery plan`, the plugin's prompts and `--dry-run` all show these texts. The functions
therefore read only `Stakes`, and nothing that only the operator observes.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator, Sequence
from typing import assert_never

from ccf_operator.api.attempt_status import Attempt
from ccf_operator.api.decision import Action
from ccf_operator.api.reasons import Reason
from ccf_operator.api.service_status import Verdict
from ccf_operator.api.status import NetworkStatus
from ccf_operator.domain.adoption.older_disks import describe_loss_of_adoption
from ccf_operator.domain.presentation.consequence import Consequence, Harmful, Harmless
from ccf_operator.domain.protection.write_check import lacks_ledger
from ccf_operator.domain.quorum.quorum_loss import majority
from ccf_operator.domain.recovery.data_loss.coverage import unread_archive
from ccf_operator.domain.recovery.data_loss.verdict import winners_loss
from ccf_operator.domain.recovery.ranking import best_candidate
from ccf_operator.domain.recovery.stakes import Stakes
from ccf_operator.domain.recovery.stalled_candidates import ExclusionRisk, judge_exclusion
from ccf_operator.domain.recovery.standing_approval import (
    accepted_losses,
    may_apply_at_deadline,
    nodes_on_deleted_hosts,
)
from ccf_operator.domain.recovery.undecryptable import is_lossless_alternative
from ccf_operator.domain.sentences import join_sentences

WAIT = "The operator checks again automatically, and you lose no data by waiting."
_WAIT_IN_MANUAL_MODE = (
    "To wait without losing data, set spec.recovery.mode to Manual. Otherwise, the operator can stop waiting and "
    "accept a loss without asking you."
)
_WAIT_FOR_HOSTS = "If a host of this cluster is only off or cut off, bring it back and wait for it. That loses no data."
_FIND_USED_SERVICE = (
    "Find out which of the two services clients have used since the recovery began. You lose no data until you decide."
)
_LEAVE_NODES = "You lose no data while you leave the nodes alone."
_LEAVE_STOPPED = "You lose no data while no recovery runs."
_CONTINUES = "This step lets a recovery continue."
_COPY_LEDGERS = "The ledgers are safe while their pods run. Copy them out of the pods first."
_ASKS_FIRST = "The operator asks you before it recovers with a possible loss."
_ANNOUNCED = "The loss that the failover announced needs no further approval."
_ONLY_COPY = "A host that is off, but will return with its disk, may hold the only copy of committed transactions."
_FORK = "two services can commit, and you can never merge their ledgers"

LOSES_NOTHING = Harmless("This command loses no data.")
GOVERNANCE = Harmless("")
"""A member's proposal or vote removes nothing from the ledger, and the plugin shows its effect before it signs."""
REPLACE_STUCK_JOINERS = Harmless(
    "This loses no data. If a node has joined in the meantime, the operator replaces it in a rollout."
)
DELETE_LEDGER = Harmful(
    "You lose no data while you keep the PVC.",
    "Deleting a PVC destroys its ledger, including any transactions that no other copy holds.",
)
DISCARD_LEDGERS = Harmful(
    "You lose no data while the pods exist.",
    "Kubernetes then deletes the volumes. You permanently lose every transaction that no backup or archive holds.",
)
FORGET_POD = Harmful(
    "You lose no data while the pod keeps its finalizers.",
    f"If the container still runs, a recovery can fork the service. Then {_FORK}.",
)
ALLOW_VIRTUAL = Harmful(
    "You lose and expose no data while the service stays closed.",
    "Without SEV-SNP, anyone who controls a host can read the service's keys and its private data.",
)
ALLOW_UNVERIFIED_VOLUMES = Harmful(
    "You lose no data while the service stays closed.",
    "Each of these nodes loses its ledger when its pod terminates. A disaster can then lose every transaction.",
)
ALLOW_UNENFORCED_POLICY = Harmful(
    "You expose no data while a new or recovered service stays closed.",
    "A pod that joins just before the members open a new or recovered service can read all private data.",
)
OPEN_ALONE = Harmful(
    WAIT,
    "Until another node joins, a failure of the only node or its disk can lose every new transaction, even a committed "
    "one.",
)
SYNC_PERIODICALLY = Harmful(
    "You lose no data while the service stays closed.",
    "A power cut can then lose the last commits. The current nodes sync nothing until a rollout after the opening has "
    "replaced them.",
)


def of_decision(
    stakes: Stakes, action: Action, *, volume: str | None = None, stopped_nodes: Sequence[str] = ()
) -> Consequence:
    """Return what a CCFRecoveryDecision can lose."""
    status = stakes.status
    match action:
        case Action.START:
            return _of_start(stakes)
        case Action.RESUME:
            return of_continuing(stakes)
        case Action.APPROVE:
            return _of_approval(stakes)
        case Action.ABORT:
            return _of_naming_nodes(stopped_nodes) if stopped_nodes else _of_abort(stakes)
        case Action.PIN:
            return _of_pin(stakes, volume)
        case Action.EXCLUDE:
            return of_exclusion(stakes, [volume] if volume is not None else [])
        case Action.ADOPT:
            return _of_adoption(stakes, volume)
        case Action.IGNORE:
            return Harmful(
                "You lose no data while the operator waits for your decision.",
                "Ignoring is permanent. The operator keeps the volumes but never recovers from them, so the network "
                "loses every transaction of their service.",
            )
        case Action.FAILOVER:
            return _of_failover(status)
        case Action.SWITCHOVER:
            return Harmless("A switchover loses no data. The operator hands over only a complete ledger.")
        case _:
            assert_never(action)


def of_taint(stakes: Stakes) -> Consequence:
    """Return what can be lost by declaring a Kubernetes node out of service, or by deleting its Node object."""
    if _has_quorum(stakes.status):
        return Harmful(
            _WAIT_FOR_HOSTS,
            "The other nodes hold every committed transaction, so the taint loses none now. But if the host still "
            "runs, a later recovery can fork the ledger.",
        )
    risk = f"{_ONLY_COPY} The taint lets a recovery begin without it. If the host still runs, the ledger can fork."
    return Harmful(_WAIT_FOR_HOSTS, join_sentences(risk, *_who_accepts_loss(stakes)))


def of_detaching(stakes: Stakes) -> Consequence:
    """Return what can be lost by deleting the VolumeAttachment of a deleted Node."""
    return Harmful(
        describe_waiting(stakes),
        "Deleting the VolumeAttachment of a VM that still runs can damage the ledger. Never remove its finalizer, "
        "because two hosts could then write to the disk.",
    )


def of_stopping(stakes: Stakes, nodes: Collection[str]) -> Consequence:
    """Return what can be lost by deleting these pods."""
    status = stakes.status
    if _others_form_quorum(status, nodes):
        return Harmless("This command loses no data while the other nodes form a quorum.")
    if destroyed := _describe_destroyed_ledgers(status, nodes):
        return Harmful(_COPY_LEDGERS, destroyed)
    risk = (
        "The node of a deleted pod never returns, although its volume stays. Without a quorum, a recovery follows, "
        "which can lose the transactions on a disk that it cannot read."
    )
    return Harmful(_LEAVE_NODES, join_sentences(risk, *_who_accepts_loss(stakes)))


def of_deleting_network(status: NetworkStatus) -> Consequence:
    """Return what can be lost by deleting the CCFNetwork."""
    if destroyed := _describe_destroyed_ledgers(status, [record.name for record in status.nodes]):
        return Harmful(_COPY_LEDGERS, destroyed)
    return Harmless("This command keeps the volumes, so it loses no data.")


def of_continuing(stakes: Stakes) -> Consequence:
    """Return what can be lost by letting a recovery continue that is paused, disabled or waiting."""
    if not _may_lose_unasked(stakes):
        return Harmless(f"This command loses no data. {_ASKS_FIRST}")
    if not _may_skip_volume_unasked(stakes):
        safe_step = describe_waiting(stakes) if stakes.status.attempt is not None else _LEAVE_STOPPED
        return Harmful(safe_step, join_sentences(_CONTINUES, *_who_accepts_loss(stakes)))
    return Harmful(_WAIT_FOR_HOSTS, join_sentences(_CONTINUES, _ONLY_COPY, *_who_accepts_loss(stakes)))


def of_opening(status: NetworkStatus) -> Consequence:
    """Return what the members lose by opening a service."""
    if winners_loss(status) is None:
        return GOVERNANCE
    return Harmful(
        "Nothing more is lost while the service stays closed.",
        "The recovered ledger may lack committed transactions. Opening the service makes that loss final.",
    )


def of_exclusion(stakes: Stakes, volumes: Collection[str]) -> Consequence:
    """Return what can be lost by excluding these volumes from the attempt."""
    final = "This attempt never reads an excluded volume again."
    loss = "If the disk is only slow, you can lose committed transactions that no other volume holds."
    match judge_exclusion(stakes, volumes):
        case ExclusionRisk.NONE:
            return Harmless("This command loses no data. The other volumes hold every committed transaction.")
        case ExclusionRisk.LATER_SERVICE:
            later = (
                "A volume that a later release wrote can hold a later service. If you exclude it, you can lose all "
                "transactions of that service, and that loss needs no approval."
            )
            return Harmful(describe_waiting(stakes), f"{final} {later}")
        case ExclusionRisk.NEEDS_APPROVAL:
            return Harmful(
                describe_waiting(stakes),
                join_sentences(final, loss, *_who_accepts_loss_after_choice(stakes, "an exclusion")),
            )


def describe_waiting(stakes: Stakes) -> str:
    """Return how to wait for the attempt in progress without losing anything."""
    return _WAIT_IN_MANUAL_MODE if may_apply_at_deadline(stakes.status, stakes.recovery) else WAIT


def _of_start(stakes: Stakes) -> Consequence:
    status = stakes.status
    if destroyed := _describe_destroyed_ledgers(status, [record.name for record in status.nodes]):
        return Harmful(_COPY_LEDGERS, join_sentences(destroyed, *_who_accepts_loss(stakes)))
    outage = None if status.quorum.verdict is Verdict.LOST else "A recovery stops every node, and you cannot undo that."
    if _may_have_host_off(status):
        return Harmful(_WAIT_FOR_HOSTS, join_sentences(outage, _ONLY_COPY, *_who_accepts_loss(stakes)))
    risk = "It can lose the transactions on a disk that it cannot read."
    return Harmful(_LEAVE_NODES, join_sentences(outage, risk, *_who_accepts_loss(stakes)))


def _of_approval(stakes: Stakes) -> Consequence:
    status, attempt = stakes.status, stakes.status.attempt
    assert attempt is not None
    if attempt.reason is Reason.TWO_SERVICES:
        loss = "Approving stops the old service. You permanently lose the transactions that only it committed."
        return Harmful(_FIND_USED_SERVICE, join_sentences(loss, *attempt.possible_loss))
    if attempt.reason is Reason.ARCHIVE_UNREACHABLE:
        rival = "the original network still runs, or another site" if status.copied_from else "another site"
        return Harmful(
            describe_waiting(stakes),
            "Approving continues without the archive, and loses the transactions that only the archive has. If "
            f"{rival} has taken over, {_FORK}.",
        )
    if attempt.reason is Reason.MAY_HAVE_OPENED:
        loss = "Approving discards the service of the earlier attempt. You permanently lose everything it committed."
        return Harmful(describe_waiting(stakes), loss)
    risks = list(_risks_of_choice(stakes, attempt))
    return Harmful(describe_waiting(stakes), join_sentences(*risks)) if risks else LOSES_NOTHING


def _risks_of_choice(stakes: Stakes, attempt: Attempt) -> Iterator[str]:
    if attempt.possible_loss or stakes.newer_volumes or attempt.lossless_since is None:
        best = best_candidate(attempt)
        end = f" up to TxID {best.tx_id}" if best is not None else ""
        yield f"Approving recovers the ledger{end}. You permanently lose any committed transactions that it lacks."
    if checks := list(_checks_of_deleted_hosts(stakes.status, attempt)):
        yield join_sentences(*checks, f"Otherwise, {_FORK}.")
    if unread_archive(attempt) is not None:
        yield "The archive was not read, so you also lose the transactions that only the archive has."
    if stakes.status.adopted is not None and stakes.status.promotion is None:
        yield f"If the service runs anywhere else, {_FORK}."


def _checks_of_deleted_hosts(status: NetworkStatus, attempt: Attempt) -> Iterator[str]:
    """Yield how to rule out that the nodes of deleted Nodes still run. A Node's name may now belong to a new VM."""
    deleted = {one.machine.name for one in nodes_on_deleted_hosts(status, attempt) if one.machine}
    in_use = {one.machine.name for one in status.live_nodes() if one.machine}
    if gone := sorted(deleted - in_use):
        yield f"Make sure that the VMs of the deleted Nodes are off ({', '.join(gone)})."
    if reused := sorted(deleted & in_use):
        yield (
            f"Leave the Nodes that have registered again running ({', '.join(reused)}), but make sure that no VM still "
            "runs a CCF node from before their deletion."
        )


def _of_abort(stakes: Stakes) -> Consequence:
    status, attempt = stakes.status, stakes.status.attempt
    if attempt is None and status.promotion is not None:
        return Harmless("This command loses no data. Keep the other site fenced until this site is a standby again.")
    if attempt is None:
        return LOSES_NOTHING
    if attempt.to_site is not None:  # An ordinary recovery follows without a pause.
        return of_continuing(stakes)
    if attempt.reason is Reason.TWO_SERVICES:
        loss = "Aborting discards the recovered service. You permanently lose the transactions that only it committed."
        return Harmful(_FIND_USED_SERVICE, loss)
    return Harmless("This command loses no data, but recovery stays paused until you resume it.")


def _of_naming_nodes(nodes: Sequence[str]) -> Consequence:
    return Harmful(
        "You lose no data while the operator waits for these nodes.",
        f"You confirm that these CCF processes have stopped: {', '.join(sorted(nodes))}. If one of them still runs, a "
        f"recovery can fork the service. Then {_FORK}.",
    )


def _of_pin(stakes: Stakes, volume: str | None) -> Consequence:
    if volume is not None and is_lossless_alternative(stakes.status, volume):
        return LOSES_NOTHING
    loss = f"A pin selects volume {volume} even if another has more. You can lose the transactions that it lacks."
    return Harmful(describe_waiting(stakes), join_sentences(loss, *_who_accepts_loss_after_choice(stakes, "a pin")))


def _of_adoption(stakes: Stakes, volume: str | None) -> Consequence:
    found = stakes.status.orphaned_volumes
    wait = "You lose no data while the operator waits for your decision."
    losses = describe_loss_of_adoption(found, volume) if found is not None else []
    if volume is not None and found is not None and found.to_choose_from:
        other_services = "You lose the transactions that only the services on the other volumes committed."
        return Harmful(wait, join_sentences(other_services, *losses))
    if losses:
        return Harmful(wait, join_sentences(*losses, "The operator asks you before it recovers with that loss."))
    return Harmless(f"This command loses no data. {_ASKS_FIRST}")


def _of_failover(status: NetworkStatus) -> Consequence:
    known = status.archive.possible_loss if status.archive is not None else None
    losses = known or ["Any transactions that did not reach the archive are lost."]
    return Harmful(
        "If the archive's owner can return with its disks, waiting for it loses no data.",
        join_sentences("A failover is permanent.", *losses, f"If a CCF node of the owner still runs, {_FORK}."),
    )


def _has_quorum(status: NetworkStatus) -> bool:
    is_open = status.service.opened_at is not None and status.attempt is None and status.start is None
    is_current = status.outdated is None and not status.is_superseded
    return is_open and is_current and status.quorum.verdict in (Verdict.HEALTHY, Verdict.DEGRADED)


def _may_have_host_off(status: NetworkStatus) -> bool:
    """Return whether a node has terminated, or is unresponsive on a Kubernetes node that is not known to be Ready."""
    if status.quorum.verdict is Verdict.LOST:
        return True
    voters = status.configuration.nodes if status.configuration is not None else ()
    nodes = [record for record in status.nodes if record.ended is None or record.node_id in voters]
    return any(record.ended or (record.silence and not record.silence.machine_ready) for record in nodes)


def _others_form_quorum(status: NetworkStatus, nodes: Collection[str]) -> bool:
    """Return whether the service keeps a majority of each of its configurations without these nodes."""
    known = status.configuration
    if known is None or not _has_quorum(status):
        return False
    others = (record for record in status.live_nodes() if record.name not in nodes and record.stop is None)
    working = {record.node_id for record in others if record.absence is None}
    return all(len(working & set(voters)) >= majority(len(voters)) for voters in (known.nodes, *known.pending))


def _describe_destroyed_ledgers(status: NetworkStatus, nodes: Collection[str]) -> str | None:
    unsaved = [record.name for record in status.live_nodes() if record.name in nodes and lacks_ledger(record)]
    if not unsaved:
        return None
    return f"The ledgers of these nodes are destroyed, because only their pods have them: {', '.join(unsaved)}."


def _may_lose_unasked(stakes: Stakes) -> bool:
    return bool(accepted_losses(stakes.recovery)) or stakes.status.promotion is not None


def _may_skip_volume_unasked(stakes: Stakes) -> bool:
    """Return whether a recovery can continue without the disk of a host that is off, and without a decision."""
    standing = stakes.recovery.standing_approval
    accepts_lost_hosts = standing is not None and standing.out_of_service is not None
    return accepts_lost_hosts or stakes.status.promotion is not None


def _who_accepts_loss(stakes: Stakes) -> Iterator[str]:
    """Yield which loss this network accepts in advance, and that any other loss needs an approval."""
    yield from accepted_losses(stakes.recovery)
    if stakes.status.promotion is not None:
        yield _ANNOUNCED
    yield "The operator asks you before any other loss." if _may_lose_unasked(stakes) else _ASKS_FIRST


def _who_accepts_loss_after_choice(stakes: Stakes, choice: str) -> Iterator[str]:
    if stakes.status.promotion is None:
        yield "The operator shows the possible loss and waits for your decision before it continues."
    else:
        yield "If more can be lost than the failover announced, the operator waits for your decision."
    if stakes.recovery.standing_approval is not None:
        yield f"The standing approval does not apply after {choice}."
