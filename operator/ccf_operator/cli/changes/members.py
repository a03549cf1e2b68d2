"""Builds the actions of `member add` and `member remove`."""

from __future__ import annotations

from dataclasses import dataclass
from pathlib import Path
from typing import Annotated, Any

import typer

from ccf_operator.api.spec import RecoveryRole
from ccf_operator.ccf.governance import actions
from ccf_operator.ccf.governance.messages import Action, member_id
from ccf_operator.ccf.governance.parsing import parse_members, parse_service_info
from ccf_operator.ccf.governance.state import MemberState
from ccf_operator.cli.arguments.target import Target
from ccf_operator.cli.arguments.user_files import name_of
from ccf_operator.cli.changes.change import Change, Data, Who
from ccf_operator.cli.display.terminal import warn
from ccf_operator.cli.errors import Exit, Failure
from ccf_operator.cli.governance import consortium, participants
from ccf_operator.cli.governance.identity import load_encryption_public_key
from ccf_operator.cli.sessions.session import Session
from ccf_operator.inputs import user_keys
from ccf_operator.model.identity import load_certificate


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
        certificate = participants.read_certificate(self.file)
        data = participants.parse_data(self.data)
        user_keys.member_key(load_certificate(certificate), name_of(self.file))  # Refuses an unsupported key.
        encryption_key = load_encryption_public_key(self.public_key) if self.public_key is not None else None
        if self.role is not None:
            _check_role(self.role, has_encryption_key=encryption_key is not None)
        member = _NewMember(certificate, encryption_key, data, is_owner=self.role is RecoveryRole.OWNER)
        return Change(resolve=member.resolve, stated_action=member.action())


def _check_role(role: RecoveryRole, *, has_encryption_key: bool) -> None:
    needs_key = role is not RecoveryRole.NON_PARTICIPANT
    if needs_key and not has_encryption_key:
        why = f"The role {role} requires an encryption key."
        raise Failure(Exit.USAGE, why, "Add --enc-pub-key, or change --recovery-role.")
    if has_encryption_key and not needs_key:
        why = f"The role {role} does not take an encryption key."
        raise Failure(Exit.USAGE, why, "Omit --enc-pub-key, or change --recovery-role.")


@dataclass(frozen=True)
class _NewMember:
    """Holds the checked arguments of `member add`. The certificate and the key are PEM."""

    certificate: str
    encryption_key: str | None
    data: dict[str, Any] | None
    is_owner: bool

    def action(self) -> Action:
        # The key implies the other two roles, and CCF's default constitution rejects a role without a key.
        role = RecoveryRole.OWNER.value if self.is_owner else None
        return actions.set_member(self.certificate, self.encryption_key, self.data, role)

    async def resolve(self, session: Session) -> Action | str:
        """Return the action, or a message if the member exists. Raises Failure if it has other settings."""
        members = await session.read("/gov/service/members", parse_members)
        existing = next((member for member in members if member.member_id == member_id(self.certificate)), None)
        if existing is None:
            return self.action()
        if self._has_settings_of(existing):
            return f"Member {existing.member_id[:8]}… already exists, with the status {existing.status}."
        raise Failure(
            Exit.USAGE,
            f"Member {existing.member_id[:8]}… exists with other settings. Adding it again can deactivate it.",
            "To change the member, use 'propose' with the action set_member_data or set_member.",
        )

    def _has_settings_of(self, existing: MemberState) -> bool:
        """Compare the settings. The key's line endings do not count, and neither does the data without --data."""
        has_same_key = (existing.encryption_key or "").split() == (self.encryption_key or "").split()
        has_same_role = (existing.recovery_role == RecoveryRole.OWNER) == self.is_owner
        has_same_data = self.data is None or self.data == existing.data
        return has_same_key and has_same_role and has_same_data


@dataclass(frozen=True)
class RemoveMember:
    """Vote to remove a member.

    The command refuses if the remaining members could not recover the service.
    """

    who: Who

    async def change(self, target: Target, *, dry_run: bool) -> Change:
        stated_id = participants.stated_id(self.who)

        async def resolve(session: Session) -> Action:
            members = await consortium.members(session)
            names_by_id = {member.member_id: member.name for member in members}
            removed_id = participants.find("member", stated_id or self.who, names_by_id)
            _, threshold = await session.read("/gov/service/info", parse_service_info)
            if warning := participants.removal_warning(members, removed_id, threshold):
                warn(warning)
            return actions.remove_member(removed_id)

        return Change(resolve=resolve, stated_action=actions.remove_member(stated_id) if stated_id else None)
