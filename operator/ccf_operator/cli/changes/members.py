"""Builds the actions of `member add` and `member remove`."""

from __future__ import annotations

from dataclasses import dataclass, replace
from pathlib import Path
from typing import Annotated, Any

import typer

from ccf_operator.api.spec import RecoveryRole
from ccf_operator.ccf.governance import actions
from ccf_operator.ccf.governance.parsing import parse_members
from ccf_operator.ccf.governance.state import MemberState
from ccf_operator.cli.arguments.target import Target
from ccf_operator.cli.arguments.user_files import name_of
from ccf_operator.cli.changes.change import Change, Data, Proposal, Who
from ccf_operator.cli.display.terminal import note, warn
from ccf_operator.cli.errors import Exit, Failure
from ccf_operator.cli.governance import member_changes, participants
from ccf_operator.cli.governance.consortium import ConsortiumMember, common_name
from ccf_operator.cli.governance.identity import load_encryption_public_key
from ccf_operator.cli.governance.member_changes import Membership, NewMember
from ccf_operator.cli.sessions.session import Session
from ccf_operator.inputs import user_keys
from ccf_operator.model.identity import load_certificate

Threshold = Annotated[
    int | None,
    typer.Option(
        "--recovery-threshold", min=1, max=254, help="Number of shares that a recovery needs after the change."
    ),
]


@dataclass(frozen=True)
class AddMember:
    """Vote to add a member, or to replace one.

    After the proposal is accepted, the new member runs 'ack' to become active. Then run the same command again. If
    necessary, it proposes the new share, a higher recovery threshold and the removal of the replaced member together.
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
    replaced: Annotated[
        str | None,
        typer.Option("--replace", metavar="NAME|ID|FILE", help="Member to remove, for example to rotate its keys."),
    ] = None
    threshold: Threshold = None

    async def change(self, target: Target, *, dry_run: bool) -> Change:
        certificate = participants.read_certificate(self.file)
        data = participants.parse_data(self.data)
        user_keys.member_key(load_certificate(certificate), name_of(self.file))  # Refuses an unsupported key.
        encryption_key = load_encryption_public_key(self.public_key) if self.public_key is not None else None
        if self.role is not None:
            _check_role(self.role, has_encryption_key=encryption_key is not None)
        member = NewMember(certificate, encryption_key, data, is_owner=self.role is RecoveryRole.OWNER)
        if encryption_key is not None and data is not None and data.get("is_operator") is True:
            raise Failure(Exit.USAGE, "An operator member must not hold a recovery share.", "Omit --enc-pub-key.")
        replaced = None if self.replaced is None else participants.stated_id(self.replaced) or self.replaced
        if replaced == member.member_id:
            raise Failure(Exit.USAGE, "A member cannot replace itself.", "Give the new member a new certificate.")
        addition = _Addition(member, replaced, self.threshold, dry_run)
        is_stated = encryption_key is None and replaced is None and self.threshold is None
        return Change(
            resolve=addition.resolve, stated_action=member.action() if is_stated else None, afterwards=addition.conclude
        )


def _check_role(role: RecoveryRole, *, has_encryption_key: bool) -> None:
    needs_key = role is not RecoveryRole.NON_PARTICIPANT
    if needs_key and not has_encryption_key:
        why = f"The role {role} requires an encryption key."
        raise Failure(Exit.USAGE, why, "Add --enc-pub-key, or change --recovery-role.")
    if has_encryption_key and not needs_key:
        why = f"The role {role} does not take an encryption key."
        raise Failure(Exit.USAGE, why, "Omit --enc-pub-key, or change --recovery-role.")


@dataclass
class _Addition:
    """Compares the arguments of `member add` with the service, and remembers the step that follows the proposal."""

    member: NewMember
    replaced: str | None
    threshold: int | None
    is_dry_run: bool
    then: str | None = None

    async def resolve(self, session: Session) -> Proposal | str:
        """Return the proposal that is due, or a message if none is. Raises Failure if the arguments do not fit."""
        now = await participants.membership(session)
        records = await session.read("/gov/service/members", parse_members)
        gives_shares_later = member_changes.can_give_shares_later(await session.constitution())

        member = self.member
        existing = next((one for one in records if one.member_id == member.member_id), None)
        if existing is not None:
            _check_settings(member, existing, gives_shares_later=gives_shares_later)
            if member.data is None and isinstance(existing.data, dict):  # set_member would erase the data.
                member = replace(member, data=existing.data)
        is_added = existing is not None and _has_key(existing, member.encryption_key)
        try:
            old = self._replaced_member(now)
        except Failure as failure:
            if failure.code is not Exit.NOT_FOUND or not is_added:
                raise
            return (
                f"Member {member.member_id[:8]}… already exists, and the service has no other member {self.replaced}."
            )
        if not is_added or member.encryption_key is None:  # The member also lacks its key between the two proposals.
            _check_one_share(member, old, records)
        if not is_added and member.encryption_key is not None and old is None:
            _warn_about_namesakes(member, now)

        step = member_changes.plan_addition(now, member, old, self.threshold, gives_shares_later=gives_shares_later)
        if isinstance(step, str):
            return step
        if step.warning is not None:
            warn(step.warning)
        self.then = step.then
        if self.is_dry_run:
            await self.conclude()
        return step.actions

    async def conclude(self) -> dict[str, Any]:
        """Print the next step last, so that an accepted first proposal does not look like the end of the change."""
        if self.then is not None:
            note(self.then)
        return {}

    def _replaced_member(self, now: Membership) -> ConsortiumMember | None:
        if self.replaced is None:
            return None
        # The new certificate often has the name of the old one.
        others = {one.member_id: one.name for one in now.people if one.member_id != self.member.member_id}
        return now.find(participants.find("member", self.replaced, others))


def _has_key(record: MemberState, key: str | None) -> bool:
    """Compare an encryption key with a member's. Line endings do not count."""
    return (record.encryption_key or "").split() == (key or "").split()


def _check_settings(member: NewMember, existing: MemberState, *, gives_shares_later: bool) -> None:
    """Raise Failure unless the existing member has these settings, or lacks only a share that it can still get."""
    has_same_role = (existing.recovery_role == RecoveryRole.OWNER) == member.is_owner
    has_same_share = _has_key(existing, member.encryption_key) and has_same_role
    can_get_share = gives_shares_later and not existing.recovers
    has_same_data = member.data is None or member.data == existing.data
    if not (has_same_data and (has_same_share or can_get_share)):
        raise Failure(
            Exit.USAGE,
            f"Member {existing.member_id[:8]}… exists with other settings. Adding it again can deactivate it.",
            "To change its key or its role, add a new certificate with --replace. To change its data, use 'propose' "
            "with the action set_member_data.",
        )


def _check_one_share(member: NewMember, old: ConsortiumMember | None, records: tuple[MemberState, ...]) -> None:
    """Raise Failure if the party behind the new member would lose its share, or would get a second one."""
    if member.encryption_key is None:
        if old is not None and old.is_recovery_member:
            raise Failure(
                Exit.USAGE,
                f"Member {old.name} holds a recovery share, but its replacement would not.",
                "Add --enc-pub-key. To remove the share, omit --replace, and run 'member remove' afterwards.",
            )
        return
    for record in records:
        if _has_key(record, member.encryption_key) and (old is None or old.member_id != record.member_id):
            raise Failure(
                Exit.USAGE,
                f"Member {record.member_id[:8]}… has the same encryption key, so its holder would get two shares.",
                f"Use another key, or replace that member with: --replace {record.member_id[:8]}",
            )


def _warn_about_namesakes(member: NewMember, now: Membership) -> None:
    """Warn about a rotation that lacks --replace. This is no error, because different parties can use one name."""
    for one in now.people:
        if one.is_recovery_member and one.name == common_name(member.certificate):
            warn(
                f"Member {one.member_id[:8]}… has the same name and holds a recovery share. If both belong to one "
                f"party, add: --replace {one.member_id[:8]}"
            )


@dataclass(frozen=True)
class RemoveMember:
    """Vote to remove a member.

    The command refuses if the remaining members could not recover the service. The recovery threshold changes only with
    --recovery-threshold.
    """

    who: Who
    threshold: Threshold = None

    async def change(self, target: Target, *, dry_run: bool) -> Change:
        stated_id = participants.stated_id(self.who)

        async def resolve(session: Session) -> Proposal:
            now = await participants.membership(session)
            names_by_id = {member.member_id: member.name for member in now.people}
            removed_id = participants.find("member", stated_id or self.who, names_by_id)
            step = member_changes.plan_removal(now, removed_id, self.threshold)
            if step.warning is not None:
                warn(step.warning)
            return step.actions

        stated_action = actions.remove_member(stated_id) if stated_id and self.threshold is None else None
        return Change(resolve=resolve, stated_action=stated_action)
