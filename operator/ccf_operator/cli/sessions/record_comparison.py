"""Compares a service with the member's record of it, before the member signs.

This module only warns. `member_checks` refuses to open a recovered service that contradicts the record.
Some warnings also set `Knowledge.record_problem`, which keeps `service_record` from overwriting the evidence.
"""

from __future__ import annotations

from dataclasses import replace

from ccf_operator.cli.arguments.target import Target
from ccf_operator.cli.sessions.catching_up import wait_for_transaction
from ccf_operator.cli.sessions.record_files import RECORD_ERRORS, latest_records, record_file
from ccf_operator.cli.sessions.service import Check, ServiceFinding
from ccf_operator.cli.sessions.session import Session
from ccf_operator.cli.sessions.successor_record import signed_keys
from ccf_operator.member import governance_checks, reading
from ccf_operator.member.errors import AccessError
from ccf_operator.member.findings import Result
from ccf_operator.member.ledger_checks import why_not_continued
from ccf_operator.member.records import ServiceView, Witnessed


async def with_record(target: Target, session: Session) -> Session:
    """Add the record to the member's knowledge if the service continues it, and warn about any difference.

    Raises Failure if the session's node has not reached the recorded transaction.
    """
    forget = target.command("forget-service")
    last_open_key = session.expected.recovered_from or session.expected.key
    try:
        records = latest_records(await record_file(target), last_open_key)
    except RECORD_ERRORS:
        problem = (
            f"Your record of this service is unreadable, or from a newer plugin. To delete the record, run:\n  {forget}"
        )
        return _with_record_problem(replace(session, known=replace(session.known, records=None)), problem)
    if not records:
        return session

    session, record = replace(session, known=replace(session.known, records=records)), records[0]
    if record.identity.key == session.expected.key and record.tx_id is not None:
        await wait_for_transaction(session, record.tx_id)  # The record can come from a node that is ahead of this one.
    try:
        view = await _read_service(session, record)
    except AccessError as error:
        return _with_record_problem(session, f"The plugin cannot compare the service with your record: {error}")
    return _compare(session, view, record, forget)


async def _read_service(session: Session, record: Witnessed) -> ServiceView:
    """Read the state of the service, including whether it has the recorded transaction."""
    tx_ids = [record.tx_id] if record.tx_id is not None else []
    async with session.access.connected(session.expected.key) as connection:
        return await reading.read_view(connection, tx_ids)


def _compare(session: Session, view: ServiceView, record: Witnessed, forget: str) -> Session:
    if session.expected.recovered_from == record.identity.key:  # `member_checks` makes the comparison.
        return replace(session, known=replace(session.known, record=record))
    if evidence := why_not_continued(view, record):
        problem = f"This service does not continue the one that you last governed. {evidence}"
        if _member_chose_a_replacement(session, record):
            session = replace(session, known=replace(session.known, has_chosen_service=True))
            return _with_warning(session, f"{problem} You chose this service, so it replaces that record.")
        how_to_forget = "To delete the record, run"
        if session.expected.recovered_from is not None:  # Without the record, nothing would refuse a fork or a loss.
            how_to_forget = "Delete the record only if the network was deleted and created again"
        return _with_record_problem(session, f"{problem} Ask the other members why. {how_to_forget}: {forget}")

    if warning := _new_key_warning(session, record):
        session = _with_warning(session, warning)
    if warning := _governance_warning(session, view, record):
        session = _with_warning(session, warning)
    return replace(session, known=replace(session.known, record=record))


def _member_chose_a_replacement(session: Session, record: Witnessed) -> bool:
    """Return whether the record describes another service, and the member named this one or signed for its recovery."""
    if record.identity.key == session.expected.key:  # Naming a service does not excuse its loss of a transaction.
        return False
    named = session.known.witnessed
    if named is not None and named.identity.key == session.expected.key:
        return True
    return session.expected.recovered_from is None and session.expected.key in signed_keys()


def _new_key_warning(session: Session, record: Witnessed) -> str | None:
    """Warn about a recovery that finished since the record. A fork can also name the same predecessor."""
    if session.known.witnessed is not None:  # The key is checked against the member's own file instead.
        return None
    if record.identity.key == session.expected.key:
        return None
    return (
        f"The service was recovered and has a new key ({session.expected.key[:8]}…). "
        "Unless you voted for that key, compare it with the other members."
    )


def _governance_warning(session: Session, view: ServiceView, record: Witnessed) -> str | None:
    if session.known.agent is not None:  # The state of the member's agent takes precedence over the record.
        return None
    finding = governance_checks.check_governance(view.governance, record.governance)
    if finding.result is Result.FAILED:
        return f"Governance has changed since your last command. {finding.message}"
    return None


def _with_warning(session: Session, message: str) -> Session:
    return replace(session, checks=(*session.checks, Check(ServiceFinding.DOUBT, message)))


def _with_record_problem(session: Session, problem: str) -> Session:
    return replace(_with_warning(session, problem), known=replace(session.known, record_problem=problem))
