"""Builds the actions of `user add` and `user remove`."""

from __future__ import annotations

from dataclasses import dataclass
from pathlib import Path
from typing import Annotated

import typer

from ccf_operator.ccf.governance import actions
from ccf_operator.ccf.governance.messages import Action, member_id
from ccf_operator.cli.arguments import key_files, key_owners
from ccf_operator.cli.arguments.target import Target
from ccf_operator.cli.changes.change import Change, Data, Who
from ccf_operator.cli.errors import Failure
from ccf_operator.cli.governance import participants
from ccf_operator.cli.governance.user_addition import UserAddition
from ccf_operator.cli.sessions.session import Session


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
            resolve=user.resolve,
            stated_action=user.stated_action(),
            afterwards=user.conclude,
            before_signing=user.store_new_key,
            offline_action=user.offline_action,
        )


@dataclass(frozen=True)
class RemoveUser:
    """Vote to remove a user.

    The name of a user is the common name in its certificate, or the name that you gave to 'user add' on this computer.
    The command deletes no key files.
    """

    who: Who

    async def change(self, target: Target, *, dry_run: bool) -> Change:
        stated_id = participants.stated_id(self.who)

        async def resolve(session: Session) -> Action:
            names_by_id = participants.user_names(await participants.users(session))
            local_id = await _id_of_local_user(target, self.who)
            if local_id is not None and local_id in names_by_id:
                names_by_id[local_id] = self.who
            user_id = participants.find("user", stated_id or self.who, names_by_id)
            return actions.remove_user(user_id)

        return Change(resolve=resolve, stated_action=actions.remove_user(stated_id) if stated_id else None)


async def _id_of_local_user(target: Target, name: str) -> str | None:
    """Return the ID of the user whose certificate `user add` stored under this name on this computer, if any."""
    try:
        directory = await key_owners.find(target, key_owners.Role.USER, name)
        certificate = participants.stored_certificate(key_files.signing_key_paths(directory, name))
    except Failure:  # A common name need not be a valid file name.
        return None
    return member_id(certificate) if certificate else None
