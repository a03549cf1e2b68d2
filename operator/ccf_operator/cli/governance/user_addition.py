"""Selects the certificate that `user add` proposes, and keeps the user's files.

Members can remove a user without this computer taking part, and CCF's API does not list removed users. Any stored
certificate that is neither a user nor in an open proposal may therefore have leaked. It gets replaced, unless the
service has resolved no proposal since the key was generated, as between `prepare` and `finish`.
"""

from __future__ import annotations

import os
from pathlib import Path
from typing import Any

from cryptography.hazmat.primitives.asymmetric import ec

from ccf_operator.ccf.governance.actions import set_user
from ccf_operator.ccf.governance.messages import Action, member_id
from ccf_operator.ccf.governance.parsing import UserRow
from ccf_operator.ccf.states import VotingState
from ccf_operator.cli.arguments import key_files, key_owners, saved_keys
from ccf_operator.cli.arguments.mistaken_values import is_key_file
from ccf_operator.cli.arguments.target import Target, digest
from ccf_operator.cli.display.terminal import note, warn
from ccf_operator.cli.errors import Exit, Failure
from ccf_operator.cli.governance import consortium, participants, removals
from ccf_operator.cli.governance.proposal_messages import Proposed, proposals
from ccf_operator.cli.governance.user_validity import refuse_unusable
from ccf_operator.cli.sessions.session import Session
from ccf_operator.inputs.user_keys import private_key_pem
from ccf_operator.member.durable_files import replace_file


class UserAddition:
    """Holds the state of one `user add`. `file` is the value of --user-cert. Every method can raise Failure."""

    def __init__(
        self, target: Target, owner: key_owners.Owner, file: Path | None, data: dict[str, Any] | None, *, dry_run: bool
    ) -> None:
        self._target = target
        self._owner = owner
        self._name = owner.name
        self._file = file
        self._data = data
        self._dry_run = dry_run
        if file is None:
            self._refuse_file_as_name()
        self._files = self._find_files()
        self._stored = None if file else participants.stored_certificate(self._files)
        self._certificate = participants.read_certificate(file) if file else None
        self._new_key: ec.EllipticCurvePrivateKey | None = None

    def stated_action(self) -> Action | None:
        """Return the action if --user-cert determines it."""
        if self._certificate is None:
            return None
        if self._dry_run and (warning := refuse_unusable(self._certificate)):  # Otherwise, the review shows it.
            warn(warning)
        return set_user(self._certificate, self._data)

    def offline_action(self) -> Action | None:
        """Return the action for the stored certificate, for a dry run that cannot reach the service."""
        if self._stored is None or member_id(self._stored) in removals.recorded():
            return None
        key_owners.report_reuse(self._files.public.parent, self._name)
        if warning := refuse_unusable(self._stored):
            warn(warning)
        warn(f"Without the service, the plugin cannot check whether the members have removed {self._files.public}.")
        return set_user(self._stored, self._data)

    async def resolve(self, session: Session) -> Action | str:
        """Return the action, or why none is needed. This writes no file."""
        listed = await proposals(session)  # If a proposal is accepted between the two reads, both contain its user.
        users = await participants.users(session)
        pem = self._certificate or self._known_certificate(session, users, listed) or self._unused(session, listed)
        self._certificate = pem
        if pem == self._stored:
            key_owners.report_reuse(self._files.public.parent, self._name)
        current = users.get(member_id(pem))
        validity = refuse_unusable(pem) if current is None or self._data is None else None
        if current is not None and (self._data is None or await participants.has_data(session, current, self._data)):
            return f"{self._name} is already a user. {validity or ''}".strip()
        if validity and self._dry_run:
            warn(validity)
        return set_user(pem, self._data)

    def store_new_key(self) -> None:
        """Write the generated key, if there is one."""
        if self._new_key is None or self._certificate is None:
            return
        with key_owners.locked(self._target):
            if participants.stored_certificate(self._find_files()) != self._stored:
                why = f"Another command has changed the files of user {self._name}."
                raise Failure(Exit.NOT_NOW, why, "Run this command again.")
            files = key_files.signing_key_paths(key_owners.vacate(self._target, self._owner), self._name)
            replace_file(files.private, private_key_pem(self._new_key).encode())
            replace_file(files.public, self._certificate.encode())

    async def conclude(self) -> dict[str, Any]:
        """Remember the user for later commands, and print its paths. Return them for JSON or YAML output."""
        assert self._certificate is not None
        files = self._find_files()
        cert, key = self._file, None
        if participants.stored_certificate(files) == self._certificate:
            cert = files.public
            key = files.private if files.private.exists() else None
        elif files.public.exists() or files.private.exists():
            warn(f"{files.public.parent} keeps the files of another user named {self._name}.")
        elif consortium.common_name(self._certificate) != self._name:  # `user remove` needs a copy to find the name.
            with key_owners.reserving(self._target, self._owner) as directory:
                replace_file(directory / files.public.name, self._certificate.encode())
        user_id = member_id(self._certificate)
        if key is not None:
            note(f"The key of user {self._name} (ID {user_id}) is in {key}.\nIts certificate is in {cert}.")
            try:
                await self._save_as_default(files)
            except Failure as failure:  # The vote has taken effect, so the command must still print its result.
                warn(f"Your default user was not updated. {failure.why} {failure.fix}")
        return {"user": {"name": self._name, "userId": user_id, "cert": _path(cert), "key": _path(key)}}

    def _find_files(self) -> key_files.KeyPair:
        return key_files.signing_key_paths(key_owners.directory_for(self._target, self._owner), self._name)

    def _refuse_file_as_name(self) -> None:
        if not is_key_file(self._name):
            return
        if key_files.is_valid_name(self._name) and key_owners.existing(self._target, self._name):
            return  # An earlier release created a user with this name.
        command = self._target.command("user add", "NAME", "--user-cert", self._name)
        why = f"{self._name} is a file name, but this argument is the name of the user."
        raise Failure(Exit.USAGE, why, f"Specify the user's certificate with --user-cert:\n  {command}")

    def _known_certificate(self, session: Session, users: dict[str, UserRow], listed: list[Proposed]) -> str | None:
        """Return the certificate that the service has for this name, as a user or in an open proposal."""
        if self._stored is not None and member_id(self._stored) in users:
            return self._stored
        names = participants.user_names(users)
        if self._name in names.values():
            pem = users[participants.find("user", self._name, names)].certificate
        elif proposed := participants.proposed_user(session, listed, self._name, self._stored, self._data):
            pem = proposed
            self._refuse_removed(session, pem, listed)
        else:
            return None
        if self._stored is not None and member_id(pem) == member_id(self._stored):
            return self._stored
        if self._stored is not None and member_id(self._stored) not in _removed_ids(listed):
            why = f"{self._files.public} differs from the certificate that the service has for {self._name}."
            fix = "Specify the right certificate with --user-cert. If another member has replaced the key, use 'vote'."
            raise Failure(Exit.USAGE, why, fix)
        warn(f"The certificate of {self._name} comes from the service. Check its ID: {member_id(pem)}")
        return pem

    def _refuse_removed(self, session: Session, pem: str, listed: list[Proposed]) -> None:
        if member_id(pem) in _removed_ids(listed):
            raise Failure(
                Exit.UNSAFE,
                f"An open proposal adds {self._name} with a certificate that was removed (ID {member_id(pem)}).",
                "If the key has leaked, ask the proposer to withdraw the proposal. Otherwise, specify the certificate "
                f"with --user-cert. To see the proposal, run:\n  {session.access.command('proposals')}",
            )

    def _unused(self, session: Session, listed: list[Proposed]) -> str:
        """Return a certificate that the service has never admitted: the stored one, or a new one."""
        recorded = key_owners.existing(self._target, self._name).get(self._files.public.parent)
        if self._stored is not None and recorded is not None:
            is_unused = recorded.origin == _origin(self._stored, session, listed)
            if is_unused and member_id(self._stored) not in removals.recorded():
                return self._stored
        pem = self._generate()
        self._owner = self._owner.model_copy(update={"origin": _origin(pem, session, listed)})
        return pem

    def _generate(self) -> str:
        if self._stored is not None:
            warn(
                f"{self._files.public} is not a user of this service and may have been removed, so {self._name} needs "
                "a new key. To admit an old certificate, specify it with --user-cert."
            )
        if self._dry_run:
            why = f"User {self._name} has no certificate yet, and --dry-run does not generate keys."
            raise Failure(Exit.USAGE, why, "Specify --user-cert, or omit --dry-run.")
        self._new_key = key_files.new_signing_key()
        return key_files.self_signed_certificate(self._new_key, self._name)

    async def _save_as_default(self, files: key_files.KeyPair) -> None:
        """Make the user the default if there is none, or if the default is the key that this command replaced."""
        default = (await saved_keys.load(self._target)).user
        if default is None or (files != self._files and default.cert == self._files.public):
            await saved_keys.save_user(self._target, files.public, files.private)
            note(f"Saved {self._name} as your default user for {self._target.label}.")


def _origin(pem: str, session: Session, listed: list[Proposed]) -> str:
    """Return a digest that changes whenever a proposal resolves, because CCF always keeps the last resolved one."""
    resolved = sorted(proposal.proposal_id for proposal in listed if proposal.state != VotingState.OPEN)
    return digest([member_id(pem), session.expected.key, resolved])


def _removed_ids(listed: list[Proposed]) -> set[str]:
    """Return the removals that are known. CCF keeps an accepted proposal only until the next one resolves."""
    accepted = (action for proposal in listed if proposal.state == VotingState.ACCEPTED for action in proposal.actions)
    return removals.recorded() | removals.removed_by(accepted)


def _path(file: Path | None) -> str | None:
    return str(file.absolute()) if file is not None and os.path.isfile(file) else None
