"""Showing a member what would be signed, asking, signing, sending."""

from __future__ import annotations

import sys
from typing import Any

import typer
from rich.console import Console
from rich.text import Text

from ccf_operator.ccf.governance.gov_api import Member
from ccf_operator.ccf.governance.messages import Message, MessageType, Request
from ccf_operator.ccf.node_responses import NodeAnswers
from ccf_operator.cli.errors import Exit, Failure
from ccf_operator.cli.formatting import grouped
from ccf_operator.cli.output import checks, labelled_values, marked, say, titled
from ccf_operator.cli.service import ServiceFinding
from ccf_operator.cli.session import Session
from ccf_operator.cli.signing import SigningRequest, SigningResult, follow_up, outcome
from ccf_operator.model.txid import recovered_tx_id


def show_service(out: Console, session: Session) -> None:
    """The service at the other end: identities to compare, and what was checked. Raises Failure (UNSAFE)."""
    rows: list[tuple[str, Any]] = [("network", f"{session.network.name}  in namespace {session.network.namespace}")]
    answers = session.node_answers[session.node]
    if answers.network is not None:
        rows.append(("service key", grouped(answers.network.service_key)))
    if session.expected.recovered_from is not None:
        rows.append(("recovers", grouped(answers.previous_identity_key or "no service at all")))
    attempt = session.network.status.attempt
    if attempt is not None and attempt.winner is not None:
        rows.append(("recovered up to", _recovered_up_to(answers)))
        rows.append(("operator chose", f"TxID {attempt.winner.tx_id}, in recovery attempt {attempt.number}"))
        if attempt.base_high_water_mark:
            rows.append(("committed before", f"TxID {attempt.base_high_water_mark}, as far as the operator saw"))
    say(out, titled("What is offered", labelled_values(rows)), checks(session.checks))
    session.insist()


def _recovered_up_to(answers: NodeAnswers) -> str:
    created = answers.network.create_tx_id if answers.network is not None else None
    try:
        return f"TxID {recovered_tx_id(created)}" if created is not None else "it does not say"
    except ValueError:
        return f"nothing: a service created at {created} was not recovered"


def show_in_short(out: Console, session: Session) -> None:
    """One line where all is well with a service that is open. Raises Failure (UNSAFE), having shown what was checked,
    where it is not."""
    status = session.network.status
    waits = status.attempt is not None or status.service.opened_at is None
    if waits or session.bad or any(one.finding is ServiceFinding.DOUBT for one in session.checks):
        show_service(out, session)
    else:
        out.print(Text.assemble(("✓ ", "good"), f"{session.node} belongs to the service that the operator offers"))
        out.print()


def show_request(out: Console, signing: SigningRequest, member: str) -> None:
    """What would be signed, in words."""
    lines = [marked("-", line) for line in signing.lines]
    say(out, titled(signing.title, *lines, Text(f"signed by member {member[:8]}…", style="dim")))


def confirm(question: str, otherwise: str, *, assured: bool) -> None:
    """Ask the person at the terminal, unless assured beforehand. `otherwise`: what a no comes to.

    Raises Failure (DECLINED)."""
    if assured:
        return
    if not sys.stdin.isatty():
        raise Failure(
            Exit.DECLINED,
            "nobody can be asked: the standard input is not a terminal",
            "look at what is shown above, then give the command again with --yes",
        )
    if not typer.confirm(question, default=False, err=True):
        raise Failure(Exit.DECLINED, otherwise, "give the command again when you have made up your mind")


async def sign_and_send(out: Console, session: Session, member: Member, signing: SigningRequest) -> list[SigningResult]:
    """Sign and send, and what follows from it. Raises Failure."""
    first = await deliver(out, session, signing.request, member.sign(signing.request))
    second = follow_up(signing.then, member.member_id, first.answer.body, session.now())
    return [first] if second is None else [first, await deliver(out, session, second, member.sign(second))]


async def deliver(out: Console, session: Session, request: Request, message: Message) -> SigningResult:
    """Send a signed message and say what became of it. What it wrote is committed then, unless it began the recovery
    of the private ledger, which suspends commits (CCF facts §8.2). Raises Failure."""
    answer = await (session.send(message) if request.type is MessageType.RECOVERY_SHARE else session.post(message))
    out.print(Text.assemble(("✓ ", "good"), outcome(request, answer.body)), soft_wrap=True)
    return SigningResult(request, answer)
