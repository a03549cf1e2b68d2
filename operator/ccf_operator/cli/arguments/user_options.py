"""Defines the options that select a user of the application."""

from __future__ import annotations

from dataclasses import dataclass
from pathlib import Path
from typing import Annotated

import typer

from ccf_operator.cli.arguments import key_owners
from ccf_operator.cli.arguments.key_files import signing_key_paths
from ccf_operator.cli.arguments.saved_keys import UserFiles
from ccf_operator.cli.arguments.target import Target
from ccf_operator.cli.errors import Exit, Failure


@dataclass(frozen=True)
class UserOptions:
    """Groups the options that name a user's files."""

    user: Annotated[str | None, typer.Option(metavar="NAME", help="A user whose key the plugin generated.")] = None
    user_cert: Annotated[Path | None, typer.Option(metavar="FILE", help="A user's certificate (PEM).")] = None
    user_key: Annotated[Path | None, typer.Option(metavar="FILE", help="That user's private key (PEM).")] = None

    async def files(self, target: Target) -> UserFiles | None:
        """Return the files that the options name, if any. Raises Failure for an invalid combination."""
        match self.user, self.user_cert, self.user_key:
            case None, None, None:
                return None
            case None, Path() as cert, Path() as key:
                return UserFiles(cert=cert, key=key)
            case str(name), None, None:
                pair = signing_key_paths(await key_owners.find(target, key_owners.Role.USER, name), name)
                if not pair.private.exists():
                    why = f"{pair.private.parent} has no key for user {name}."
                    raise Failure(Exit.NOT_FOUND, why, "Check the name, or specify --user-cert and --user-key.")
                return UserFiles(cert=pair.public, key=pair.private)
        fix = "Specify either --user, or both --user-cert and --user-key."
        raise Failure(Exit.USAGE, "The options do not identify one user.", fix)
