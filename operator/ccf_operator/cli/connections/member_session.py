"""Opens the session that a member's command line asks for, and signs a message after the last checks."""

from __future__ import annotations

from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import asynccontextmanager
from dataclasses import replace
from typing import Any

from rich.console import Console

from ccf_operator.ccf.governance.gov_api import Member
from ccf_operator.ccf.governance.messages import MessageType, Request
from ccf_operator.cli.arguments.options import ServiceOptions, SigningOptions, checked_url
from ccf_operator.cli.arguments.repeated_options import RepeatedOptions
from ccf_operator.cli.arguments.target import Target
from ccf_operator.cli.cluster.connectivity import Route
from ccf_operator.cli.connections.cluster_access import open_session
from ccf_operator.cli.connections.url_access import open_url_session, unknown_service
from ccf_operator.cli.display.formatting import Format
from ccf_operator.cli.display.output import message_console, write
from ccf_operator.cli.display.terminal import SHOWN, warn
from ccf_operator.cli.governance import confirmation, member_actions, removals
from ccf_operator.cli.governance.identity import load_member
from ccf_operator.cli.governance.policy_check import NO_POLICY, PolicyCheck
from ccf_operator.cli.governance.proposal_messages import opens_service, recheck_actions, supported_actions
from ccf_operator.cli.governance.share_order import require_usable_shares
from ccf_operator.cli.governance.signing import SigningResult, document
from ccf_operator.cli.governance.sole_node import require_safe_rekey
from ccf_operator.cli.sessions.knowledge import load_knowledge
from ccf_operator.cli.sessions.member_checks import (
    record_choice,
    require_own_key_holders,
    require_reserved_share,
    with_opening_checks,
)
from ccf_operator.cli.sessions.record_comparison import with_record
from ccf_operator.cli.sessions.service_record import remember
from ccf_operator.cli.sessions.session import Session
from ccf_operator.member.agent_state import Stage

Show = Callable[[Console, Session], None]
Afterwards = Callable[[], Awaitable[dict[str, Any]]]
"""Runs if a command succeeds, and returns further fields for its JSON or YAML output."""


@asynccontextmanager
async def session_of(
    target: Target, options: ServiceOptions, *, signs: bool = False, policy: PolicyCheck = NO_POLICY
) -> AsyncIterator[Session]:
    """Open a session through the cluster or at the URL. Raises Failure if that fails or the options are invalid."""
    known = load_knowledge(options, has_url=target.url is not None)
    # A member accepts a failed check for one command, so suggested commands do not repeat that.
    repeated = RepeatedOptions(replace(options, accept_failed=None).flags, policy.options.flags)
    if target.url is None:
        opening = open_session(
            target.kubectl,
            target.label,
            node=options.node,
            connectivity=options.connectivity,
            known=known,
            repeated=repeated,
        )
    else:
        unused = {"--node": options.node is not None, "--connectivity": options.connectivity is not Route.AUTO}
        checked_url(target.url, [flag for flag, is_set in unused.items() if is_set])
        if signs and known.witnessed is None:
            raise unknown_service(target)
        opening = open_url_session(target, known, repeated)
    async with opening as session:
        if session.expected.key not in SHOWN.get(set()):  # Only the sessions with one service share what was shown.
            SHOWN.set({session.expected.key})
        if (unconfirmed := session.unconfirmed) is not None and not signs:
            warn(f"{unconfirmed.why} {unconfirmed.fix}")
        yield await with_record(target, session) if signs else session


async def require_allowed(session: Session, request: Request, policy: PolicyCheck, out: Console) -> Session:
    """Raise Failure unless the member can sign this message. Print the results of further checks to `out`.

    Any message that supports the opening of a recovered service gets the checks of `open`, unless the session already
    has them. A share always gets them, because CCF can trust more nodes until the service waits for shares. Return the
    session with those checks, for `record_signature`.
    """
    session.require_signable()
    is_share = request.type is MessageType.RECOVERY_SHARE
    # Only the commands that sign nothing but an opening or a share start with the checks of an opening.
    actions = await supported_actions(session, request) if session.offered is None else ()
    await require_usable_shares(session, actions)
    await require_safe_rekey(session, actions)
    if session.expected.recovered_from is not None and (is_share or opens_service(actions)):
        session = await with_opening_checks(session, policy.policy)
        confirmation.show_checks(out, session.checks)
        session.require_safe()
        if is_share:
            require_reserved_share(session)
            await require_own_key_holders(session)
    await policy.require_for(session, request, out)
    return session


def record_signature(allowed: Session, request: Request) -> None:
    """Record a message for a recovered service, just before it is sent. Raises Failure if it must not be sent."""
    record_choice(allowed, Stage.SHARE_RELEASED if request.type is MessageType.RECOVERY_SHARE else Stage.VOTED)


async def sign(
    target: Target,
    build: member_actions.Build,
    show: Show,
    signing: SigningOptions,
    service: ServiceOptions,
    policy: PolicyCheck = NO_POLICY,
    *,
    opens: bool = False,
    afterwards: Afterwards | None = None,
) -> None:
    """Show the message that `build` returns, prompt the member, and sign and send it with a key file."""
    member = load_member(signing.cert, signing.key)
    done, nothing = await sign_messages(target, build, show, member, signing, service, policy, opens=opens)
    details = await afterwards() if afterwards else {}
    if signing.output is not Format.TEXT:
        write(document(target.name, member.member_id, done, nothing) | details, signing.output)


async def sign_messages(
    target: Target,
    build: member_actions.Build,
    show: Show,
    member: Member,
    signing: SigningOptions,
    service: ServiceOptions,
    policy: PolicyCheck,
    *,
    opens: bool,
) -> tuple[list[SigningResult], str]:
    """Sign like `sign`, but return the messages that were sent, and the explanation if there were none."""
    out = message_console(signing.output)
    async with session_of(target, service, signs=True, policy=policy) as connected:
        session = await with_opening_checks(connected, policy.policy) if opens else connected
        show(out, session)
        request = await build(session, member.member_id)
        if isinstance(request, str):
            nothing, done = request, []
            out.print(request, soft_wrap=True)
        else:
            allowed = await require_allowed(session, request.request, policy, out)
            confirmation.show_request(out, request, member.member_id)
            confirmation.confirm("Sign and send this?", "You declined, so nothing was signed.", skip_prompt=signing.yes)
            if not signing.yes:  # the network may have changed while the prompt was open
                if actions := await supported_actions(session, request.request):
                    recheck_actions(await session.refreshed(), actions)
                allowed = await require_allowed(connected, request.request, policy, out)
            record_signature(allowed, request.request)
            if not opens:
                removals.record(await supported_actions(session, request.request))
            nothing, done = "", await confirmation.sign_and_send(out, session, member, request)
        await remember(target, session)
    return done, nothing
