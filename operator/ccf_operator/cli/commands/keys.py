"""Implements the `keys` commands, which save, show and forget the paths of key files."""

from __future__ import annotations

from pathlib import Path
from typing import Annotated

import typer

from ccf_operator.cli.arguments import saved_keys
from ccf_operator.cli.arguments.key_files import encryption_key_paths, key_directory, signing_key_paths
from ccf_operator.cli.arguments.options import Output, on_service
from ccf_operator.cli.arguments.target import Target
from ccf_operator.cli.arguments.user_options import UserOptions
from ccf_operator.cli.connections.user_requests import tls_context
from ccf_operator.cli.display.formatting import Format
from ccf_operator.cli.display.output import write
from ccf_operator.cli.display.terminal import console
from ccf_operator.cli.errors import Exit, Failure
from ccf_operator.cli.governance.identity import load_certificate, load_encryption_key, load_member

keys = typer.Typer(
    no_args_is_help=True,
    help="Save the paths of your key files for later commands.\n\nThe paths apply to one network in one context and "
    "namespace, or to one URL. Options and environment variables override them.",
)


@keys.command("save")
@on_service
async def save(
    target: Target,
    *,
    cert: Annotated[Path | None, typer.Option(metavar="FILE", help="Your member certificate.")] = None,
    key: Annotated[Path | None, typer.Option(metavar="FILE", help="Your signing key, unless it is in an HSM.")] = None,
    enc_key: Annotated[Path | None, typer.Option(metavar="FILE", help="Your RSA encryption key.")] = None,
    member: Annotated[
        str | None, typer.Option(metavar="NAME", help="A member whose keys the plugin generated.")
    ] = None,
    identity: UserOptions,
) -> None:
    """Save the paths of a member's files, a user's files, or both.

    --cert and --member replace all saved paths of the member. The command checks the files, and does not copy them.
    """
    user = identity.files(target)
    if member is not None:
        if cert or key or enc_key:
            raise Failure(Exit.USAGE, "You cannot specify both --member and a member's files.", "Omit one of them.")
        directory = key_directory(target.name)
        pair = signing_key_paths(directory, member)
        cert, key, enc_key = pair.public, pair.private, encryption_key_paths(directory, member).private
    if cert is None and (key or enc_key or user is None):
        raise Failure(Exit.USAGE, "A certificate is missing.", "Specify --cert for a member or --user-cert for a user.")
    for file in filter(None, (cert, key, enc_key, identity.user_cert, identity.user_key)):
        if str(file) == "-" or not file.is_file():
            raise Failure(Exit.NOT_FOUND, f"{file} is not a regular file.", "Check the path. You cannot save a pipe.")
    tls_context(user)
    if enc_key is not None:
        load_encryption_key(enc_key)
    if cert is not None:
        load_certificate(cert)
        if key is not None:
            load_member(cert, key)
        await saved_keys.save_member(target, cert, key, enc_key)
    if user is not None:
        await saved_keys.save_user(target, user.cert, user.key)
    _print(target, await saved_keys.load(target))


@keys.command("show")
@on_service
async def show(target: Target, output: Output = Format.TEXT) -> None:
    """Show the saved paths."""
    saved = await saved_keys.load(target)
    if output is Format.TEXT:
        _print(target, saved)
    else:
        write(saved.model_dump(mode="json", by_alias=True, include={"member", "user"}), output)


@keys.command("forget")
@on_service
async def forget(target: Target) -> None:
    """Forget the saved paths, and keep the key files."""
    await saved_keys.forget(target)
    console().print(f"No paths are saved for {target.label} now. Your key files are unchanged.")


def _print(target: Target, saved: saved_keys.SavedKeys) -> None:
    lines = [
        f"  {prefix}{name.replace('_', '-')} {path}"
        for prefix, files in (("--", saved.member), ("--user-", saved.user))
        for name, path in files or ()
        if path is not None
    ]
    title = f"Commands for {target.label} use these files:" if lines else f"No paths are saved for {target.label}."
    console().print("\n".join([title, *lines]), soft_wrap=True)
