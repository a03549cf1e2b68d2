"""Keeps what a member last saw of each open service, in the format of the member agent's state.

The member did not ask for this record, so a difference from it or a problem with its file is only ever a warning.
"""

from __future__ import annotations

import json
import os
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from dataclasses import replace
from pathlib import Path

from ccf_operator.ccf.states import ServiceState
from ccf_operator.cli.arguments.key_files import config_directory, writing_to
from ccf_operator.cli.arguments.target import Target, digest
from ccf_operator.cli.cluster.kubectl import KubectlFailed
from ccf_operator.cli.display.terminal import not_yet_shown, warn
from ccf_operator.cli.errors import Failure
from ccf_operator.cli.sessions.knowledge import read_agent_state
from ccf_operator.cli.sessions.service import Check, ServiceFinding
from ccf_operator.cli.sessions.session import Session
from ccf_operator.member import agent_state, checks, reading
from ccf_operator.member.durable_files import replace_file
from ccf_operator.member.errors import AccessError
from ccf_operator.member.findings import Result
from ccf_operator.member.ledger_checks import why_not_continued
from ccf_operator.member.records import Witnessed

_ERRORS = (Failure, KubectlFailed, AccessError, OSError, ValueError, RuntimeError)  # RuntimeError: no home directory


async def record_file(target: Target) -> Path:
    """Return the path of a network's record, which may not exist."""
    return config_directory() / "services" / f"{digest(await target.identify())}.json"


async def forget_record(target: Target) -> bool:
    """Delete a network's record, and return whether there was one. Raises Failure."""
    file = await record_file(target)
    with writing_to(file.parent), suppress(FileNotFoundError):
        file.unlink()
        return True
    return False


async def with_record(target: Target, session: Session) -> Session:
    """Add the record to the member's knowledge if the service continues it, and warn about any difference."""
    known = session.known
    forget = f"To delete the record, run: {target.command('forget-service')}"
    try:
        record = _latest(await record_file(target), session.expected.recovered_from or session.expected.key)
    except _ERRORS:
        return _with_problem(session, f"Your record of this service is unreadable, or from a newer plugin. {forget}")
    if record is None:
        return session
    try:
        async with session.access.connected(session.expected.key) as connection:
            view = await reading.read_view(connection, filter(None, [record.tx_id]))
    except AccessError as error:
        return _with_problem(session, f"The plugin cannot compare the service with your record: {error}")
    if problem := why_not_continued(view, record):
        problem = f"This service does not continue the one that you last governed. {problem}"
        if known.witnessed is not None and known.witnessed.identity.key == session.expected.key != record.identity.key:
            return _with_warning(session, f"{problem} Your --known-service or --witness file replaces that record.")
        return _with_problem(session, f"{problem} Ask the other members why. {forget}")
    if known.witnessed is None and record.identity.key not in (session.expected.key, session.expected.recovered_from):
        # A fork can also name the recorded service as its predecessor.
        change = f"The service was recovered and has a new key ({session.expected.key[:8]}…)."
        session = _with_warning(session, f"{change} Unless you voted for that key, compare it with the other members.")
    rules = checks.check_governance(view.governance, record.governance)
    if rules.result is Result.FAILED and known.agent is None and session.expected.recovered_from is None:
        session = _with_warning(session, f"Governance has changed since your last command. {rules.message}")
    return replace(session, known=replace(known, record=record))


async def remember(target: Target, session: Session) -> None:
    """Record the committed state of the session's service, if it is open and the member can sign for it."""
    if session.bad or session.unconfirmed or session.known.record_problem or session.expected.recovered_from:
        return
    with warning_if_not_recorded():
        async with session.access.connected(session.expected.key) as connection:
            if (await reading.read_summary(connection))[0].status != ServiceState.OPEN:
                return
            seen = await reading.witness(connection, Witnessed(connection.summary.identity))
        file = await record_file(target)
        with writing_to(file.parent):
            if _may_replace(_read(file), seen, session):
                document = agent_state.to_file(agent_state.Stored(agent_state.State(seen), member=None))
                replace_file(file, json.dumps(document).encode())


@contextmanager
def warning_if_not_recorded() -> Iterator[None]:
    """Turn an error into a warning, because the member's messages have already taken effect."""
    try:
        yield
    except _ERRORS as error:
        for message in not_yet_shown([f"Your record of the service was not updated: {error}"]):
            warn(message)


def _may_replace(stored: Witnessed | None, seen: Witnessed, session: Session) -> bool:
    """Protect a later record, which a concurrent command may have written."""
    if stored is None or stored.tx_id is None or seen.tx_id is None:
        return True
    if stored.identity.key == seen.identity.key:
        return stored.tx_id.seqno < seen.tx_id.seqno
    checked = session.known.record
    if checked is not None and checked.tx_id is not None and checked.identity.key == stored.identity.key:
        return stored.tx_id.seqno <= checked.tx_id.seqno
    return session.known.witnessed is not None


def _latest(file: Path, default_key: str) -> Witnessed | None:
    """Return the latest record of the service in `file`. Each cluster and URL that leads to it has its own file."""
    own = _read(file)
    key = own.identity.key if own is not None else default_key
    records = []
    for other in file.parent.glob("*.json"):
        with suppress(Failure):
            if (record := _read(other)) is not None and record.identity.key == key:
                records.append(record)
    return max(records, key=lambda record: record.tx_id.seqno if record.tx_id else 0, default=own)


def _read(file: Path) -> Witnessed | None:
    return read_agent_state(file).witnessed if os.path.lexists(file) else None


def _with_warning(session: Session, message: str) -> Session:
    return replace(session, checks=(*session.checks, Check(ServiceFinding.DOUBT, message)))


def _with_problem(session: Session, problem: str) -> Session:
    return replace(_with_warning(session, problem), known=replace(session.known, record_problem=problem))
