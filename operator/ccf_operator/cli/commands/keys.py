"""Implements the `keys` commands, which manage the saved paths of key files and test a member's keys."""

from __future__ import annotations

import sys
from collections.abc import Awaitable
from contextlib import suppress
from pathlib import Path
from typing import Annotated

import typer

from ccf_operator.ccf.governance.parsing import parse_members
from ccf_operator.cli.arguments import key_owners, saved_keys
from ccf_operator.cli.arguments.key_files import encryption_key_paths, signing_key_paths
from ccf_operator.cli.arguments.options import Certificate, EncryptionKey, Key, Output, ServiceOptions, on_service
from ccf_operator.cli.arguments.target import Target
from ccf_operator.cli.arguments.user_options import UserOptions
from ccf_operator.cli.connections.member_session import session_of
from ccf_operator.cli.connections.user_requests import tls_context
from ccf_operator.cli.display.formatting import Format
from ccf_operator.cli.display.output import write
from ccf_operator.cli.display.terminal import console
from ccf_operator.cli.errors import Exit, Failure
from ccf_operator.cli.governance.identity import load_certificate, load_encryption_key, load_member, parse_certificate
from ccf_operator.cli.governance.proposal_messages import encrypted_share
from ccf_operator.inputs.user_text import BadInput
from ccf_operator.member.governance_checks import why_not_active
from ccf_operator.member.keys import KeyFailure, Keys, Operation, file_decrypter, on_use, pem_signer

keys = typer.Typer(
    no_args_is_help=True,
    help="Save the paths of your key files, and test your keys.\n\nThe paths apply to one network in one cluster, "
    "context and namespace, or to one URL. Options and environment variables override them.",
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
    user = await identity.files(target)
    if member is not None:
        if cert or key or enc_key:
            raise Failure(Exit.USAGE, "You cannot specify both --member and a member's files.", "Omit one of them.")
        directory = await key_owners.find(target, key_owners.Role.MEMBER, member)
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
        if key is None:
            load_certificate(cert)
        else:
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
        write(saved.model_dump(by_alias=True, include={"member", "user"}), output)


@keys.command("forget")
@on_service
async def forget(target: Target) -> None:
    """Forget the saved paths, and keep the key files."""
    await saved_keys.forget(target)
    console().print(f"No paths are saved for {target.label} now. Your key files are unchanged.")


@keys.command("check")
@on_service
async def check(
    target: Target,
    *,
    cert: Certificate,
    key: Key,
    enc_key: EncryptionKey = None,
    sign_command: Annotated[str | None, typer.Option(metavar="CMD", help="Run this instead of using --key.")] = None,
    decrypt_command: Annotated[
        str | None, typer.Option(metavar="CMD", help="Run this instead of using --enc-key.")
    ] = None,
    command_timeout: Annotated[int, typer.Option(metavar="SECONDS", min=1, max=600, help="Limit for each run.")] = 30,
    service: ServiceOptions,
    output: Output = Format.TEXT,
) -> None:
    """Test that your keys can sign and can decrypt your recovery share.

    It sends no signature or share, and prints no share. For an HSM, specify the same commands as for the member agent.
    Only a recovery shows whether the shares decrypt the ledger.
    """
    certificate = load_certificate(cert)
    if sign_command is not None:
        signer = _external(sign_command, "--sign-command", command_timeout)
    else:
        signer = on_use(lambda: pem_signer(load_member(cert, key).key_pem))
        with suppress(Failure):  # The key selects the certificate in a chain. The test reports a bad key.
            certificate = parse_certificate(load_member(cert, key).certificate_pem, str(cert))
    decrypter = None
    if decrypt_command is not None:
        decrypter = _external(decrypt_command, "--decrypt-command", command_timeout)
    elif enc_key is not None:
        decrypter = on_use(lambda: file_decrypter(load_encryption_key(enc_key).encode(), str(enc_key)))
    problems = await _find_problems(target, service, Keys(certificate, signer, decrypter))
    if output is Format.TEXT:
        for name, problem in problems.items():
            console().print(f"✗ {name}: {problem}" if problem else f"✓ {name}: passed", soft_wrap=True)
    else:
        checks = {name: {"passed": problem is None, "problem": problem} for name, problem in problems.items()}
        write({"network": target.name, "memberId": certificate.member_id, "checks": checks}, output)
    if any(problems.values()):
        fix = "Correct each problem. If a key is lost, ask the members to replace it while the service is open."
        raise Failure(Exit.CHECK_FAILED, "Your keys are not ready for a recovery.", fix)


async def _find_problems(target: Target, service: ServiceOptions, own: Keys) -> dict[str, str | None]:
    """Return each test's problem, or None. The session ends first, so the node cannot observe the decryption."""
    member_id = own.certificate.member_id
    async with session_of(target, service) as session:
        session.require_safe()
        members = await session.read("/gov/service/members", parse_members)
        has_share = await session.find(f"/gov/recovery/encrypted-shares/{member_id}") is not None
        share = await encrypted_share(session, member_id) if has_share else None
    member = next((member for member in members if member.member_id == member_id), None)
    problems = {"membership": why_not_active(member, member_id), "signing": await _fault(own.test_signer())}
    if member is None or not (member.recovers or own.decrypter):
        return problems
    if share is None:
        problems["share"] = "You have no share. An open service issues one to each active recovery member."
    elif own.decrypter is None:
        problems["share"] = "You have a recovery share. Specify --enc-key or --decrypt-command."
    else:
        problems["share"] = await _fault(own.test_decrypter(member)) or await _fault(own.decrypt(share))
    return problems


async def _fault(test: Awaitable[object]) -> str | None:
    try:
        await test
    except (KeyFailure, BadInput, Failure) as error:
        return f"{error}."
    return None


def _external(command: str, option: str, timeout: int) -> Operation:
    if sys.platform != "win32":
        from ccf_operator.member.external_command import parse_command

        return on_use(lambda: parse_command(command, option, timeout).run)
    raise Failure(Exit.USAGE, f"{option} is not available on Windows.", "Run the plugin in WSL.")


def _print(target: Target, saved: saved_keys.SavedKeys) -> None:
    lines = [
        f"  {prefix}{name.replace('_', '-')} {path}"
        for prefix, files in (("--", saved.member), ("--user-", saved.user))
        for name, path in files or ()
        if path is not None
    ]
    title = f"Commands for {target.label} use these files:" if lines else f"No paths are saved for {target.label}."
    console().print("\n".join([title, *lines]), soft_wrap=True)
