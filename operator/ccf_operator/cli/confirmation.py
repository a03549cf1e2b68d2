"""Shows a member the service and the message to sign, prompts for confirmation, and sends the signed message."""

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
from ccf_operator.cli.output import checks, labelled_values, marked, print_sections, titled
from ccf_operator.cli.service import ServiceFinding
from ccf_operator.cli.session import Session
from ccf_operator.cli.signing import SigningRequest, SigningResult, follow_up, outcome
from ccf_operator.model.txid import recovered_tx_id


def show_service(out: Console, session: Session) -> None:
    """Show the service's identities and the results of the safety checks. Raises Failure (UNSAFE) if a check failed."""
    rows: list[tuple[str, Any]] = [("Network", f"{session.network.name}  in namespace {session.network.namespace}")]
    answers = session.node_answers[session.node]
    if answers.network is not None:
        rows.append(("Service key", grouped(answers.network.service_key)))
    if session.expected.recovered_from is not None:
        rows.append(("Previous service key", grouped(answers.previous_identity_key or "none")))
    attempt = session.network.status.attempt
    if attempt is not None and attempt.winner is not None:
        rows.append(("Recovered up to", _recovered_up_to(answers)))
        rows.append(("Operator's choice", f"TxID {attempt.winner.tx_id}, in recovery attempt {attempt.number}"))
        if attempt.base_high_water_mark:
            rows.append(("Last known commit", f"TxID {attempt.base_high_water_mark}, as observed by the operator"))
    print_sections(out, titled("Service", labelled_values(rows)), checks(session.checks))
    session.require_safe()


def _recovered_up_to(answers: NodeAnswers) -> str:
    created = answers.network.create_tx_id if answers.network is not None else None
    try:
        return f"TxID {recovered_tx_id(created)}" if created is not None else "not reported by the node"
    except ValueError:
        return f"none: a service that was created at {created} is not a recovered service"


def show_service_summary(out: Console, session: Session) -> None:
    """Show one line if the service is open and passed all checks. Otherwise, show the details.

    Raises Failure (UNSAFE) after showing the details if a check failed.
    """
    status = session.network.status
    waits = status.attempt is not None or status.service.opened_at is None
    if waits or session.bad or any(one.finding is ServiceFinding.DOUBT for one in session.checks):
        show_service(out, session)
    else:
        out.print(Text.assemble(("✓ ", "good"), f"Node {session.node} belongs to the expected service."))
        out.print()


def show_request(out: Console, signing: SigningRequest, member: str) -> None:
    """Describe the messages that the member is about to sign."""
    lines = [marked("-", line) for line in signing.lines]
    print_sections(out, titled(signing.title, *lines, Text(f"Signer: member {member[:8]}…", style="dim")))


def confirm(question: str, otherwise: str, *, skip_prompt: bool) -> None:
    """Prompt for confirmation unless `skip_prompt` is set.

    Raises Failure (DECLINED) if there is no terminal, or with the message `otherwise` if the user declines.
    """
    if skip_prompt:
        return
    if not sys.stdin.isatty():
        raise Failure(
            Exit.DECLINED,
            "The plugin cannot prompt for confirmation because the standard input is not a terminal.",
            "Review the output above, then run the command again with --yes.",
        )
    if not typer.confirm(question, default=False, err=True):
        raise Failure(Exit.DECLINED, otherwise, "Run the command again when you are ready.")


async def sign_and_send(out: Console, session: Session, member: Member, signing: SigningRequest) -> list[SigningResult]:
    """Sign and send the request and its follow-up message, if it has one. Raises Failure if either fails."""
    first = await deliver(out, session, signing.request, member.sign(signing.request))
    second = follow_up(signing.then, member.member_id, first.answer.body, session.now())
    return [first] if second is None else [first, await deliver(out, session, second, member.sign(second))]


async def deliver(out: Console, session: Session, request: Request, message: Message) -> SigningResult:
    """Send a signed message, wait until it is committed, and print the result. Raises Failure if that fails.

    The function does not wait after a recovery share. A share can start the recovery of the private ledger, which
    suspends commits (CCF facts §8.2).
    """
    answer = await (session.send(message) if request.type is MessageType.RECOVERY_SHARE else session.post(message))
    out.print(Text.assemble(("✓ ", "good"), outcome(request, answer.body)), soft_wrap=True)
    return SigningResult(request, answer)
