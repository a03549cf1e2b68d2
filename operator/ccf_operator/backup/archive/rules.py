"""Decides who may append which record to an archive, and what state results. These functions are pure."""

from __future__ import annotations

from datetime import datetime

from ccf_operator.api.site_status import Absence
from ccf_operator.backup.archive.records import Change, Claim, Handover, Head, Index, Segment
from ccf_operator.contract.archive import ArchiveOrder, ArchiveReport, Ownership, Result

_UNRELATED = (
    "The archive belongs to another network, such as one that this network was restored from. To start a new archive, "
    "set spec.destination.prefix of the CCFArchive to an unused prefix."
)
_FOREIGN = (
    "The location has another archive than the one that this site has written. Correct spec.destination of the "
    "CCFArchive. To follow that archive as a standby instead, recreate the CCFNetwork and ignore its volumes."
)
_OLDER = (
    "The location has an older state of this network's archive. Set spec.destination of the CCFArchive to the location "
    "that was used last. A running service can also move to an unused prefix. If another site serves from here, "
    "recreate this CCFNetwork as a standby and ignore its volumes."
)


class Refused(ValueError):
    """The record may not follow the archive's newest record."""


class Superseded(Refused):
    """The writer's network does not own the archive."""


class WrongArchive(Refused):
    """The location does not have the archive that the writer's site knows."""


class Outdated(Refused):
    """The writer's own network has claimed the archive for a recovery since the writer started."""


def is_owner(head: Head, order: ArchiveOrder) -> bool:
    """Return whether the order's network owns the archive."""
    return head.ownership.handed_to is None and head.ownership.owner.uid in order.own_uids


def _is_unrelated(head: Head, order: ArchiveOrder) -> bool:
    # A service that an administrator opened on copied volumes keeps running until the archive is claimed again.
    may_be_serving = order.node is not None or order.site.departure is not None
    is_unchanged = head.ownership.open_epoch <= order.known.epoch
    own = order.own_uids if may_be_serving and is_unchanged else order.own_uids.union(order.known.owners)
    return head.owners.isdisjoint(own) and order.service not in (None, *head.services)


def check_known(head: Head | None, order: ArchiveOrder) -> None:
    """Raise WrongArchive if the location is empty, foreign or older, compared with the archive that the site knows.

    TxIDs do not count, because a replaced site can be ahead of the archive.
    """
    known = order.known
    if head is None or head.number == 0:
        if known.has_archived:
            raise WrongArchive("The location is empty, but this site has archived before.")
    elif known.owners and head.owners.isdisjoint(known.owners):
        if known.has_archived:
            raise WrongArchive(_FOREIGN)
    else:
        found = head.ownership
        has_ancestor = head.recovery_count < known.recovery_count
        # The epoch starts again if the followed site stops archiving and resumes in an empty location.
        may_have_resumed = found.active_site == known.active_site and not has_ancestor
        # A failover can replace a site before it has archived its latest service.
        may_have_replaced = known.is_familiar or (found.awaits_service and not known.owners)
        has_earlier_owner = found.open_epoch < known.epoch and not may_have_resumed
        if has_earlier_owner or (has_ancestor and not may_have_replaced and not is_owner(head, order)):
            raise WrongArchive(_OLDER)


def check_owner(head: Head | None, order: ArchiveOrder) -> None:
    """Raise Refused unless the archive is empty or the order's network owns it.

    Superseded stops a site's nodes, so it is not raised for a network that only uses the wrong location.
    """
    if head is None or is_owner(head, order):
        return
    owner, handed_to = head.ownership.owner, head.ownership.handed_to
    if _is_unrelated(head, order):
        raise Refused(_UNRELATED)
    check_known(head, order)
    if handed_to is not None:
        raise Superseded(f"Site {owner.name} has handed the archive over to site {handed_to}.")
    where = f" at site {head.ownership.active_site}" if owner.name else ""
    raise Superseded(f"The archive belongs to the CCFNetwork with UID {owner.uid}{where}.")


def check_writer(head: Head | None, order: ArchiveOrder) -> None:
    """Raise Refused unless the pod may append ledger data or a handover."""
    check_owner(head, order)
    if order.to_site is not None:  # Only a running service may fill an empty location.
        check_known(head, order)
    if head is None or (not head.ownership.is_recovering and order.service == head.service and order.to_site is None):
        return  # The current service stays archived even if a lost status has lowered the attempt numbers.
    stopped_by = order.attempt if order.to_site is None else order.attempt + 1  # A handover follows its own claim.
    if head.ownership.owner.uid == order.site.uid and head.attempt >= stopped_by:
        raise Outdated(f"Recovery attempt {head.attempt} has claimed the archive.")


def is_applied(head: Head, order: ArchiveOrder, change: Change) -> bool:
    """Return whether this claim or handover is already in effect, so that a repeated one writes nothing."""
    if isinstance(change, Handover):
        return head.handover == change and not is_owner(head, order)
    is_claimed = head.ownership.is_recovering and head.ownership.owner == order.site
    is_current = order.attempt <= head.attempt and max(order.known.epoch, order.ends_epoch + 1) <= head.ownership.epoch
    return isinstance(change, Claim) and is_claimed and is_current


def advance(head: Head | None, order: ArchiveOrder, change: Change, now: datetime) -> Head:
    """Return the state after the order's pod has appended `change`. Raises Refused if it may not."""
    head = head or Head(number=0, ownership=Ownership(epoch=0, owner=order.site))
    if not isinstance(change, Claim):
        check_writer(head, order)
    starts_epoch = isinstance(change, Claim | Handover) or head.ownership.owner != order.site
    after = head.model_copy(update={"number": head.number + 1})
    after.ownership = Ownership(epoch=head.ownership.epoch + starts_epoch, owner=order.site)
    after.ownership.is_recovering = head.ownership.is_recovering and order.to_site is not None
    if head.ownership.owner.uid != order.site.uid:
        after.former_owners = tuple(sorted({*head.former_owners, head.ownership.owner.uid}))
        after.attempt = -1  # Each network counts its own attempts.
    was_owner = not order.own_uids.isdisjoint(order.known.owners)
    if was_owner and order.site.departure is None:  # A new location continues the archive.
        after.former_owners = tuple(sorted({*after.former_owners} | {*order.known.owners} - {order.site.uid}))
        after.ownership.epoch = max(after.ownership.epoch, order.known.epoch)
    match change:
        case Segment():
            _add_segment(after, change)
        case Index():
            _add_index(after, change)
        case Claim():
            after.ownership.is_lossless = _check_claim(head, order, change)
            after.ownership.is_recovering, after.attempt = True, order.attempt
        case Handover():
            _check_handover(head, order, change)
            after.ownership.handed_to, after.ownership.is_recovering, after.handover = change.to_site, False, change
    if (after.service, after.tx_id) != (head.service, head.tx_id):
        after.archived_at, after.handover = now, None
    return after


def _add_segment(head: Head, segment: Segment) -> None:
    if head.service not in (None, segment.service):
        raise Refused("The archive ends with the ledger of another service.")
    if not head.seqno + 1 == segment.first_seqno <= segment.tx_id.seqno:
        raise Refused(f"A segment from seqno {segment.first_seqno} cannot follow seqno {head.seqno}.")
    head.services, head.tx_id = head.services or (segment.service,), segment.tx_id


def _add_index(head: Head, index: Index) -> None:
    keys = tuple(one.key for one in index.services)
    if keys[-1] == head.service:
        if index.tx_id.seqno < head.indexed_seqno:
            raise Refused(f"The archive already has closed chunks up to seqno {head.indexed_seqno}.")
    elif keys[-1] in head.services:
        raise Refused("The archive already has the ledger of a later service.")
    elif head.services:
        if not set(keys) & set(head.services):
            raise Refused(_UNRELATED)
        if head.service not in keys or index.services[keys.index(head.service) + 1].since <= head.seqno:
            head.abandoned += ((head.start, head.number - 1),)
    if keys[-1] != head.service or index.tx_id.seqno > head.seqno:
        head.tx_id = index.tx_id
    head.services, head.recovery_count = keys, index.recovery_count
    head.index, head.indexed_seqno, head.start = head.number, index.tx_id.seqno, index.start


def _check_claim(head: Head, order: ArchiveOrder, claim: Claim) -> bool:
    """Raise Refused unless the network may claim the archive. Return whether the claim accepts a handover."""
    if order.site.departure is not None:
        check_owner(head, order)
        return False
    check_known(head, order)
    if claim.service is None and head.service is None:
        raise Refused("The archive has no transactions.")
    is_destination = order.site.name is not None and head.ownership.handed_to == order.site.name
    # A destination that is recovering an earlier service from its own volumes would fork the ledger.
    if is_destination and claim.service in (None, head.service):
        return True
    if claim.fenced_epoch != head.ownership.epoch or _is_unrelated(head, order):
        check_owner(head, order)
    if head.ownership.owner.departure is Absence.MOVED:
        raise WrongArchive(_OLDER)
    return head.ownership.is_lossless and is_owner(head, order) and head.attempt == order.attempt


def _check_handover(head: Head, order: ArchiveOrder, handover: Handover) -> None:
    if order.site.name in (None, handover.to_site):
        raise Refused("A handover needs two sites with different names.")
    if (handover.service, handover.tx_id) != (head.service, head.tx_id):
        raise Refused(f"The archive ends at {head.tx_id}, which is not the end of the stopped service's ledger.")


def is_obsolete(head: Head, number: int) -> bool:
    """Return whether a record can be deleted. The one before a needed record stays, so that readers can link them."""
    return number < head.start - 1 and not any(first - 1 <= number <= last for first, last in head.abandoned)


def describe(head: Head | None, result: Result = Result.WORKING, problem: str | None = None) -> ArchiveReport:
    """Return a report with the archive's owner and end."""
    report = ArchiveReport(result=result, problem=problem)
    if head is not None:
        report.ownership, report.archived_at = head.ownership, head.archived_at
        report.former_owners = head.former_owners
        report.has_abandoned_branch = bool(head.abandoned) or None
        report.service, report.recovery_count, report.tx_id = head.service, head.recovery_count, head.tx_id
    return report
