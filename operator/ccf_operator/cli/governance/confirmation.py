"""Shows a member the service and the message to sign, prompts for confirmation, and sends the signed message."""

from __future__ import annotations

import sys

import typer
from rich.console import Console
from rich.text import Text

from ccf_operator.ccf.governance.gov_api import Member
from ccf_operator.ccf.governance.messages import Message, MessageType, Request
from ccf_operator.cli.display.output import labelled_values, marked, print_sections, titled
from ccf_operator.cli.display.terminal import SHOWN, not_yet_shown
from ccf_operator.cli.errors import Exit, Failure
from ccf_operator.cli.governance.signing import SigningRequest, SigningResult, follow_up, outcome
from ccf_operator.cli.sessions.service import Check, ServiceFinding
from ccf_operator.cli.sessions.session import Session


def show_service(out: Console, session: Session) -> None:
    """Show the service's identities and the results of the safety checks. Raises Failure (UNSAFE) if a check failed."""
    if rows := not_yet_shown(session.access.describe(session.expected)):
        print_sections(out, titled("Service", labelled_values(rows)))
    show_checks(out, session.checks)
    session.require_safe()


def show_service_summary(out: Console, session: Session) -> None:
    """Show one line if the service is open and passed all checks. Otherwise, show the details.

    Raises Failure (UNSAFE) after showing the details if a check failed.
    """
    if not session.access.is_open or any(one.finding is not ServiceFinding.GOOD for one in session.checks):
        show_service(out, session)
    else:
        out.print(Text.assemble(("✓ ", "good"), f"Node {session.node} belongs to the expected service."))
        out.print()


def show_request(out: Console, signing: SigningRequest, member: str) -> None:
    """Describe the messages that the member is about to sign."""
    lines = [marked("-", line) if isinstance(line, str) else line for line in signing.lines]
    print_sections(out, titled(signing.title, *lines, Text(f"Signer: member {member[:8]}…", style="dim")))


def confirm(question: str, otherwise: str, *, skip_prompt: bool) -> None:
    """Prompt for confirmation unless `skip_prompt` is set.

    Raises Failure (DECLINED) if there is no terminal, or with the message `otherwise` if the user declines.
    """
    if skip_prompt:
        return
    try:
        answer = typer.confirm(question, default=False, err=True) if sys.stdin.isatty() else None
    except typer.Abort as abort:
        if sys.platform != "win32" or not isinstance(abort.__context__, EOFError):
            raise
        answer = None  # Windows reports NUL as a terminal.
    if answer is None:
        raise Failure(
            Exit.DECLINED,
            "The plugin cannot prompt for confirmation because the standard input is not a terminal.",
            "Review the output above, then run the command again with --yes.",
        )
    if not answer:
        raise Failure(Exit.DECLINED, otherwise, "Run the command again when you are ready.")


async def sign_and_send(out: Console, session: Session, member: Member, signing: SigningRequest) -> list[SigningResult]:
    """Sign and send the request and its follow-up message, if it has one. Raises Failure if either fails."""
    if signing.before_signing is not None:
        signing.before_signing()
    first = await deliver(out, session, member.member_id, signing.request, member.sign(signing.request))
    second = follow_up(signing.then, member.member_id, first.answer.body, session.now())
    if second is None:
        return [first]
    return [first, await deliver(out, session, member.member_id, second, member.sign(second))]


async def deliver(out: Console, session: Session, member: str, request: Request, message: Message) -> SigningResult:
    """Send a signed message, wait until it is committed, and print the result. Raises Failure if that fails.

    The function does not wait after a recovery share. A share can start the recovery of the private ledger, which
    suspends commits (CCF facts §8.2).
    """
    is_share = request.type is MessageType.RECOVERY_SHARE
    answer = await (session.send(message) if is_share else session.post(message))
    out.print(Text.assemble(("✓ ", "good"), outcome(request, answer.body)), soft_wrap=True)
    if is_share and answer.body is not None:
        await session.access.report_share(out, session.expected.key, answer.body, member)
    return SigningResult(request, answer)


def show_checks(out: Console, checks: tuple[Check, ...]) -> None:
    """Show the failures, one warning for each cause, and one line for the rest. Later calls show only what changed."""
    shown = SHOWN.get(set())
    for outdated in [item for item in shown if isinstance(item, Check) and item not in checks]:
        shown -= {outdated, outdated.what}
    new = not_yet_shown(checks)
    first_results = not_yet_shown(check.name for check in new)
    causes: dict[str, list[Check]] = {}
    for check in new:
        if check.finding is ServiceFinding.DOUBT:
            cause = check.summary if check.summary and check.name in first_results else check.what
            causes.setdefault(cause, []).append(check)
    lines = [marked("✗", Text(check.what, "bad"), "bad") for check in new if check.finding is ServiceFinding.BAD]
    for cause in not_yet_shown(causes):
        names = ", ".join(check.name for check in causes[cause] if check.name and check.summary == cause)
        lines.append(marked("!", Text(f"{names}: {cause}" if names else cause, "warn"), "warn"))
    failed = {check.name for check in checks if check.finding is ServiceFinding.BAD}
    passed = [check for check in new if check.finding is ServiceFinding.GOOD and check.name not in failed]
    labels = [f"{check.name or 'identity'} {check.summary}".strip() for check in passed if check.name in first_results]
    if labels:
        lines.append(marked("✓", f"Passed: {', '.join(dict.fromkeys(labels))}", "good"))
    lines += [marked("✓", check.what, "good") for check in passed if check.name not in first_results]
    if lines:
        print_sections(out, titled("Safety checks", *lines))
