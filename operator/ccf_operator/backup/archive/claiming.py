"""Claims an archive for a recovery, so that no other site recovers the same service."""

from contextlib import suppress

from ccf_operator.backup.archive import rules
from ccf_operator.backup.archive.expiry import hold_claim
from ccf_operator.backup.archive.log_writer import LogWriter, NoConditionalWrites
from ccf_operator.backup.archive.records import ArchiveDamaged, Claim, Head
from ccf_operator.backup.archive.signalling import is_copy, is_written_by_alias
from ccf_operator.backup.store_errors import StoreFailed
from ccf_operator.contract.archive import ArchiveOrder, ArchiveReport, Result
from ccf_operator.contract.site_signals import Heartbeat

_RESULTS: dict[type[Exception], Result] = {
    rules.Superseded: Result.SUPERSEDED,
    rules.WrongArchive: Result.WRONG_ARCHIVE,
    ArchiveDamaged: Result.DAMAGED,
    NoConditionalWrites: Result.NO_CONDITIONAL_WRITES,
}


def claim(order: ArchiveOrder, log: LogWriter) -> ArchiveReport:
    """Claim the archive, and report its final end. Without a site or confirmed fencing, only read the end.

    While the result is Working, call this again with the same log.
    """
    log.allows_gap = order.service is None  # The followers of a standby may have the lost record.
    try:
        if order.site.departure is not None:
            close_location(order, log)
            return _describe_end(order, log)
        if order.site.name is None and order.fenced_epoch is None:
            return read_owner(order, log)
        return hold_claim(order, log) or write_claim(order, log)
    except rules.Superseded as error:
        return _with_signs_of_life(order, log, describe_error(error, log.head))
    except (StoreFailed, ValueError) as error:
        return describe_error(error, log.head)


def read_owner(order: ArchiveOrder, log: LogWriter) -> ArchiveReport:
    """Report the end of the archive, and write nothing. Raises Refused if the order's service must not run."""
    head = log.refresh_head()
    if order.service is None:  # A network without a service cannot be superseded.
        return _with_signs_of_life(order, log, _describe_end(order, log))
    rules.check_owner(head, order)
    return _describe_end(order, log)


def write_claim(order: ArchiveOrder, log: LogWriter) -> ArchiveReport:
    """Append the claim, unless it is already in effect. Raises Refused if the archive does not permit it."""
    is_automatic_promotion = order.service is None and order.fenced_epoch is None
    if is_automatic_promotion and is_copy(log.signals.read(Heartbeat), order):
        raise rules.WrongArchive("The location is a copy of the archive, so only a failover can claim it.")
    log.settle(order, Claim(service=order.service, fenced_epoch=order.fenced_epoch))
    report = _describe_end(order, log)
    if order.site.name is None and not log.has_conditional_writes():  # A site cannot write without them.
        report.is_unprotected = True
    return report


def close_location(order: ArchiveOrder, log: LogWriter) -> None:
    """Close a location that the site has left. Raises Refused if another site has taken over there, or may have."""
    head = log.refresh_head()
    if head is not None and rules.is_owner(head, order):
        if not is_written_by_alias(log.signals, order):
            log.settle(order, Claim(service=order.service))
        return
    try:
        rules.check_known(head, order)
    except rules.WrongArchive:
        if order.known.has_archived:
            raise
        return  # The site never wrote to this location.
    if head is not None and head.owners & order.own_uids.union(order.known.owners):
        rules.check_owner(head, order)


def _describe_end(order: ArchiveOrder, log: LogWriter) -> ArchiveReport:
    report = rules.describe(log.head, Result.DONE)
    report.has_successor = (log.head is not None and order.service in log.head.services[:-1]) or None
    return report


def _with_signs_of_life(order: ArchiveOrder, log: LogWriter, report: ArchiveReport) -> ArchiveReport:
    """Add when and where the owner was last active. A failure to read that must not hide the owner."""
    if (head := log.head) is None:
        return report
    with suppress(StoreFailed):
        heartbeat = log.signals.read(Heartbeat)
        report.is_copy = is_copy(heartbeat, order) or None
        if heartbeat is not None and heartbeat.owner == head.ownership.owner.uid:
            report.served_at = heartbeat.served_at
        if head.ownership.is_recovering:
            report.claimed_at = log.written_at(head.number)
    return report


def describe_error(error: Exception, head: Head | None = None) -> ArchiveReport:
    """Return the report of any archive pod for an error, with the last known state of the archive."""
    result = next((result for kind, result in _RESULTS.items() if isinstance(error, kind)), Result.FAILED)
    report = rules.describe(head, result, (str(error) or type(error).__name__)[:600])
    if result is Result.WRONG_ARCHIVE:  # Nothing at that location applies to this site.
        return ArchiveReport(result=result, problem=report.problem)
    report.failure = error.failure if isinstance(error, StoreFailed) else None
    report.stopped_by = head.attempt if head is not None and isinstance(error, rules.Outdated) else None
    return report
