"""Implements `app`, `user` and `member`, which build a proposal from their arguments.

Each command is a dataclass of its own arguments. `_sign` adds the options for signing, and `external` adds those for
preparing, so that both forms always propose the same actions.
"""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Coroutine, Iterator
from contextlib import suppress
from copy import deepcopy
from dataclasses import dataclass, replace
from functools import partial, update_wrapper
from pathlib import Path
from typing import Annotated, Any, Protocol

import typer

from ccf_operator.api.spec import RecoveryRole
from ccf_operator.ccf.governance import actions, messages
from ccf_operator.ccf.governance.equivalence import are_equivalent
from ccf_operator.ccf.governance.messages import Action, member_id
from ccf_operator.ccf.governance.parsing import parse_members, parse_service_info
from ccf_operator.ccf.states import MemberStatus, VotingState
from ccf_operator.cli.arguments import key_files, key_owners
from ccf_operator.cli.arguments.options import AttestationOptions, ServiceOptions, SigningOptions, on_service
from ccf_operator.cli.arguments.target import Target
from ccf_operator.cli.arguments.user_files import name_of, refusing_bad_input
from ccf_operator.cli.cluster.kubectl import KubectlFailed
from ccf_operator.cli.connections.member_session import Afterwards, session_of, sign
from ccf_operator.cli.display.formatting import Format
from ccf_operator.cli.display.output import write
from ccf_operator.cli.display.terminal import note, warn
from ccf_operator.cli.errors import Exit, Failure
from ccf_operator.cli.governance import app_bundle, confirmation, consortium, participants, proposal_messages
from ccf_operator.cli.governance.app_check import warn_about_fault
from ccf_operator.cli.governance.identity import load_encryption_public_key
from ccf_operator.cli.governance.policy_check import PolicyCheck
from ccf_operator.cli.governance.proposal_file import checked_actions
from ccf_operator.cli.governance.signing import SigningRequest
from ccf_operator.cli.governance.user_addition import UserAddition
from ccf_operator.cli.sessions.session import Session
from ccf_operator.inputs import limits, user_keys
from ccf_operator.inputs.user_text import BadInput
from ccf_operator.model.identity import load_certificate

_DEFAULT_PAYLOAD_LIMIT = limits.MIB - 512
"""CCF's default limit for a request, less the COSE headers and the signature."""
_UNAVAILABLE = (Exit.NOT_FOUND, Exit.CLUSTER, Exit.UNREACHABLE, Exit.NOT_NOW)

Data = Annotated[str | None, typer.Option("--data", metavar="JSON", help="JSON object to store in the public ledger.")]
Who = Annotated[
    str, typer.Argument(metavar="NAME|ID|FILE", help="Name, ID (at least its first 8 digits) or certificate file.")
]
DryRun = Annotated[bool, typer.Option("--dry-run", help="Print the proposal without signing or sending it.")]


@dataclass(frozen=True)
class Change:
    """Holds what a command proposes.

    `action` is set if the arguments alone determine it. `resolve` consults the service, and returns the action or why
    none is needed. A dry run that cannot reach the service uses `offline` instead.
    """

    action: Action | None
    resolve: Callable[[Session], Awaitable[Action | str]]
    afterwards: Afterwards | None = None
    before_signing: Callable[[], None] | None = None
    offline: Callable[[], Action | None] | None = None
    is_checked: bool = False

    async def build(self, session: Session, member: str) -> SigningRequest | str:
        """Build the proposal, or a vote if the same proposal is open."""
        await proposal_messages.require_member(session, member, MemberStatus.ACTIVE)
        action = await self.resolve(session)
        if isinstance(action, str):
            return action
        actions = [action] if self.is_checked else checked_actions([action], "the proposal")
        await participants.warn_about_shared_keys(session, actions)
        source = "the proposal that --dry-run prints"
        request = await proposal_messages.propose_or_vote(session, actions, member, source)
        return request if isinstance(request, str) else replace(request, before_signing=self.before_signing)


class Arguments(Protocol):
    """Holds the arguments of one command. The docstring of the class is the command's help."""

    async def change(self, target: Target, *, dry_run: bool) -> Change:
        """Read and check the arguments. Raises BadInput or Failure."""


@dataclass(frozen=True)
class DeployApp:
    """Vote to install a JavaScript application.

    It replaces the current application, and keeps the data. If the directory has a build in dist/, the command deploys
    that build.
    """

    path: Annotated[
        Path,
        typer.Argument(metavar="PATH", help="Directory with app.json and src/, bundle.json, or set_js_app proposal."),
    ]
    allow_broken_endpoints: Annotated[
        bool, typer.Option("--allow-broken-endpoints", help="Only warn about endpoints and modules that cannot work.")
    ] = False

    async def change(self, target: Target, *, dry_run: bool) -> Change:
        if (path := app_bundle.locate_app(self.path)) != self.path:
            note(f"Using the build in {path}.")
        original = app_bundle.read_app(path, self._report)
        [action] = checked_actions([deepcopy(original)], name_of(path), self._report)
        size = len(messages.proposal([action], 0).payload)
        limits.PROPOSAL.check(size, name_of(path))
        if size > _DEFAULT_PAYLOAD_LIMIT:
            warn(
                f"The proposal has {size / limits.MIB:.1f} MB. CCF refuses it or closes the connection unless "
                "spec.clientInterface.httpConfiguration.maxBodySize is larger. The default is 1MB."
            )

        async def resolve(session: Session) -> Action:
            # An older plugin proposes the bundle without adding `forwarding_required`.
            for proposal in await proposal_messages.proposals(session) if action != original else ():
                if proposal.state == VotingState.OPEN and are_equivalent(proposal.actions, [original]):
                    return original
            return action

        return Change(action, resolve, is_checked=True)

    def _report(self, fault: BadInput) -> None:
        if not self.allow_broken_endpoints:
            fix = f"{fault.fix}\nTo deploy the application anyway, add --allow-broken-endpoints"
            raise BadInput(fault.problem, fix)
        warn_about_fault(fault)


@dataclass(frozen=True)
class AddUser:
    """Vote to add a user, or to replace a user's data.

    Without --user-cert, the command looks for the user in the service and in open proposals. For a new or removed user,
    it generates a new key and prints its path. The first user whose key you hold becomes the default for 'call'.
    """

    user: Annotated[str, typer.Argument(metavar="NAME", help="Name of the user.")]
    user_cert: Annotated[
        Path | None, typer.Option("--user-cert", metavar="FILE", help="Certificate of a user who already has a key.")
    ] = None
    data: Data = None

    async def change(self, target: Target, *, dry_run: bool) -> Change:
        data = participants.parse_data(self.data)
        owner = key_owners.Owner(role=key_owners.Role.USER, name=self.user, network=await key_owners.network_of(target))
        user = UserAddition(target, owner, self.user_cert, data, dry_run=dry_run)
        return Change(
            user.stated_action(),
            user.resolve,
            afterwards=user.conclude,
            before_signing=user.store_new_key,
            offline=user.offline_action,
        )


@dataclass(frozen=True)
class RemoveUser:
    """Vote to remove a user.

    The name of a user is the common name in its certificate, or the name that you gave to 'user add' on this computer.
    The command deletes no key files.
    """

    who: Who

    async def change(self, target: Target, *, dry_run: bool) -> Change:
        stated = participants.stated_id(self.who)

        async def resolve(session: Session) -> Action:
            names = participants.user_names(await participants.users(session))
            with suppress(Failure):  # A common name need not be a valid file name.
                directory = await key_owners.find(target, key_owners.Role.USER, self.who)
                pem = participants.stored_certificate(key_files.signing_key_paths(directory, self.who))
                if pem and member_id(pem) in names:
                    names[member_id(pem)] = self.who
            return actions.remove_user(participants.find("user", stated or self.who, names))

        return Change(actions.remove_user(stated) if stated else None, resolve)


@dataclass(frozen=True)
class AddMember:
    """Vote to add a member.

    After the proposal is accepted, the new member runs 'ack' to become active.
    """

    file: Annotated[Path, typer.Argument(metavar="FILE", help="Certificate of the new member.")]
    public_key: Annotated[
        Path | None,
        typer.Option(
            "--enc-pub-key", metavar="FILE", help="Public RSA key of the new member, who then gets a recovery share."
        ),
    ] = None
    role: Annotated[
        RecoveryRole | None,
        typer.Option(
            "--recovery-role", help="The default with --enc-pub-key is Participant. An Owner can recover alone."
        ),
    ] = None
    data: Data = None

    async def change(self, target: Target, *, dry_run: bool) -> Change:
        pem, data, key = participants.read_certificate(self.file), participants.parse_data(self.data), None
        user_keys.member_key(load_certificate(pem), name_of(self.file))
        if self.public_key is not None:
            key = load_encryption_public_key(self.public_key)
        if self.role is not None and (self.role is RecoveryRole.NON_PARTICIPANT) != (key is None):
            why = f"The role {self.role} {'does not take' if key else 'requires'} an encryption key."
            raise Failure(Exit.USAGE, why, f"{'Omit' if key else 'Add'} --enc-pub-key, or change --recovery-role.")
        # The key implies the other two roles, and CCF's default constitution rejects a role without a key.
        is_owner = self.role is RecoveryRole.OWNER
        action = actions.set_member(pem, key, data, RecoveryRole.OWNER.value if is_owner else None)

        async def resolve(session: Session) -> Action | str:
            members = await session.read("/gov/service/members", parse_members)
            if (one := next((one for one in members if one.member_id == member_id(pem)), None)) is None:
                return action
            has_same_key = (one.encryption_key or "").split() == (key or "").split()
            if has_same_key and (one.recovery_role == RecoveryRole.OWNER) == is_owner and data in (None, one.data):
                return f"Member {one.member_id[:8]}… already exists, with the status {one.status}."
            raise Failure(
                Exit.USAGE,
                f"Member {one.member_id[:8]}… exists with other settings. Adding it again can deactivate it.",
                "To change the member, use 'propose' with the action set_member_data or set_member.",
            )

        return Change(action, resolve)


@dataclass(frozen=True)
class RemoveMember:
    """Vote to remove a member.

    The command refuses if the remaining members could not recover the service.
    """

    who: Who

    async def change(self, target: Target, *, dry_run: bool) -> Change:
        stated = participants.stated_id(self.who)

        async def resolve(session: Session) -> Action:
            people = await consortium.members(session)
            removed = participants.find("member", stated or self.who, {one.member_id: one.name for one in people})
            _, threshold = await session.read("/gov/service/info", parse_service_info)
            if warning := participants.removal_warning(people, removed, threshold):
                warn(warning)
            return actions.remove_member(removed)

        return Change(actions.remove_member(stated) if stated else None, resolve)


async def _sign(
    target: Target,
    arguments: Arguments,
    signing: SigningOptions,
    service: ServiceOptions,
    attesting: AttestationOptions,
    dry_run: DryRun = False,
) -> None:
    with refusing_bad_input():
        change = await arguments.change(target, dry_run=dry_run)
    if dry_run:
        await _print_proposal(target, change, service, signing.output)
        return
    show, policy = confirmation.show_service_summary, PolicyCheck.load(attesting)
    await sign(target, change.build, show, signing, service, policy, afterwards=change.afterwards)


async def _resolve_dry_run(target: Target, change: Change, service: ServiceOptions) -> Action | str:
    try:
        async with session_of(target, service) as session:
            session.require_safe()
            return await change.resolve(session)
    except (Failure, KubectlFailed) as error:
        is_unavailable = isinstance(error, KubectlFailed) or error.code in _UNAVAILABLE
        if is_unavailable and change.offline is not None and (action := change.offline()):
            return action
        raise


async def _print_proposal(target: Target, change: Change, service: ServiceOptions, form: Format) -> None:
    action = change.action or await _resolve_dry_run(target, change, service)
    if isinstance(action, str):
        note(action)
    else:
        write({"actions": [action]}, form)


_GROUPS: dict[str, tuple[str, dict[str, type[Arguments]]]] = {
    "app": ("Deploy a JavaScript application.", {"deploy": DeployApp}),
    "user": ("Add and remove the users of the application.", {"add": AddUser, "remove": RemoveUser}),
    "member": ("Add and remove the members of the consortium.", {"add": AddMember, "remove": RemoveMember}),
}


def groups(run: Callable[..., Coroutine[Any, Any, None]]) -> Iterator[typer.Typer]:
    """Yield the command groups. Each command calls `run`, with its own dataclass as the parameter `arguments`."""
    for name, (summary, commands) in _GROUPS.items():
        group = typer.Typer(name=name, no_args_is_help=True, help=summary)
        for verb, arguments in commands.items():
            command = update_wrapper(partial(run), run)
            command.__annotations__ = {**run.__annotations__, "arguments": arguments}
            group.command(verb, help=arguments.__doc__)(on_service(command))
        yield group


app, user, member = groups(_sign)
