"""Implements signing with an HSM or a key vault. `prepare` writes a message to sign, and `finish` sends it."""

from __future__ import annotations

import shlex
from pathlib import Path
from typing import Annotated, Any

import typer
from rich.console import Console
from rich.text import Text

from ccf_operator.cli import confirmation, member_actions, proposal_messages
from ccf_operator.cli.commands import members
from ccf_operator.cli.commands.members import Choice, Days, ProposalFile, ProposalId, Show
from ccf_operator.cli.connectivity import Route
from ccf_operator.cli.errors import Exit, Failure
from ccf_operator.cli.identity import load_certificate
from ccf_operator.cli.kubectl import Kubectl
from ccf_operator.cli.offline_signing import UnsignedMessage, load, read_signature, tbs_path
from ccf_operator.cli.options import (
    Connectivity,
    DecryptedShare,
    EncryptionKey,
    Format,
    Known,
    KnownTxID,
    NetworkName,
    Output,
    PreparingOptions,
    ServiceOptions,
    on_cluster,
)
from ccf_operator.cli.output import message_console, write
from ccf_operator.cli.share_report import report_share
from ccf_operator.cli.signing import Then, document, follow_up
from ccf_operator.model.command_lines import plugin_command

prepare = typer.Typer(
    no_args_is_help=True,
    help="Prepare a message for signing with an HSM or a key vault.\n\nEach subcommand runs the same checks as the "
    "command with the same name. It then writes the message to a file, and the bytes to sign to a second file "
    "with the suffix .tbs. Sign the .tbs file, then run 'finish'.",
)

PreparedFile = Annotated[Path, typer.Argument(metavar="FILE", help="File that 'prepare' wrote.")]
Signature = Annotated[
    Path,
    typer.Option(
        "--signature",
        metavar="FILE",
        help="Signature of the .tbs file, as DER or as r and s concatenated. It can be binary, base64, hex or JSON.",
    ),
]


@prepare.command("ack")
@on_cluster
async def ack(kubectl: Kubectl, name: NetworkName, preparing: PreparingOptions, service: ServiceOptions) -> None:
    """Acknowledge the service state to become an active member.

    This requires two signatures: one to request the state digest, and one to acknowledge it.
    """
    await _prepare(kubectl, name, member_actions.build_ack, confirmation.show_service, preparing, service)


@prepare.command("open")
@on_cluster
async def open_(kubectl: Kubectl, name: NetworkName, preparing: PreparingOptions, service: ServiceOptions) -> None:
    """Vote to open a new or recovered service.

    If you are the first member, this requires two signatures: one for the proposal, and one for your vote.
    """
    await _prepare(kubectl, name, proposal_messages.open_service, confirmation.show_service, preparing, service)


@prepare.command("propose")
@on_cluster
async def propose(
    kubectl: Kubectl, name: NetworkName, file: ProposalFile, preparing: PreparingOptions, service: ServiceOptions
) -> None:
    """Submit a proposal from a file and vote for it.

    This requires two signatures: one for the proposal, and one for your vote.
    """
    build = member_actions.build_proposal(file)
    await _prepare(kubectl, name, build, confirmation.show_service_summary, preparing, service)


@prepare.command("vote")
@on_cluster
async def vote(
    kubectl: Kubectl,
    name: NetworkName,
    proposal_id: ProposalId,
    choice: Choice,
    preparing: PreparingOptions,
    service: ServiceOptions,
) -> None:
    """Vote on a proposal."""
    build = member_actions.build_vote(proposal_id, choice)
    await _prepare(kubectl, name, build, confirmation.show_service_summary, preparing, service)


@prepare.command("withdraw")
@on_cluster
async def withdraw(
    kubectl: Kubectl, name: NetworkName, proposal_id: ProposalId, preparing: PreparingOptions, service: ServiceOptions
) -> None:
    """Withdraw your own open proposal."""
    build = member_actions.build_withdrawal(proposal_id)
    await _prepare(kubectl, name, build, confirmation.show_service_summary, preparing, service)


@prepare.command("trust")
@on_cluster
async def trust(kubectl: Kubectl, name: NetworkName, preparing: PreparingOptions, service: ServiceOptions) -> None:
    """Vote to trust new nodes and remove terminated nodes."""
    await _prepare(kubectl, name, member_actions.build_trust, confirmation.show_service_summary, preparing, service)


@prepare.command("renew")
@on_cluster
async def renew(
    kubectl: Kubectl, name: NetworkName, preparing: PreparingOptions, service: ServiceOptions, days: Days = None
) -> None:
    """Vote to renew the service and node certificates."""
    build = member_actions.build_renewal(days)
    await _prepare(kubectl, name, build, confirmation.show_service_summary, preparing, service)


@prepare.command("submit-share")
@on_cluster
async def submit_share(
    kubectl: Kubectl,
    name: NetworkName,
    preparing: PreparingOptions,
    service: ServiceOptions,
    enc_key: EncryptionKey = None,
    share: DecryptedShare = None,
) -> None:
    """Submit your recovery share.

    The prepared files contain your unencrypted share. 'finish' deletes them after it submits the share.
    """
    build = member_actions.build_share(enc_key, share)
    await _prepare(kubectl, name, build, confirmation.show_service, preparing, service)


async def _prepare(
    kubectl: Kubectl,
    name: str,
    build: member_actions.Build,
    show: Show,
    preparing: PreparingOptions,
    service: ServiceOptions,
) -> None:
    certificate, form = load_certificate(preparing.cert), preparing.output
    out = message_console(form)
    async with members.session_of(kubectl, name, service) as session:
        show(out, session)
        request = await build(session, certificate.member_id)
    if isinstance(request, str):
        out.print(request)
        if form is not Format.TEXT:
            write(document(name, certificate.member_id, [], request), form)
        return
    confirmation.show_request(out, request, certificate.member_id)
    unsigned = UnsignedMessage(name, service.node, certificate, request.title, request.request, request.then)
    files = _save(out, unsigned, preparing.out, service)
    if form is not Format.TEXT:
        write({"network": name, "member": certificate.member_id, **files}, form)


def _save(out: Console, unsigned: UnsignedMessage, file: Path, service: ServiceOptions) -> dict[str, Any]:
    """Write the files to sign and print the next steps. Return their paths for JSON or YAML output."""
    to_be_signed = unsigned.save(file)
    out.print(Text.assemble("Prepared message: ", (str(file), "command")), soft_wrap=True)
    out.print(Text.assemble("Bytes to sign:    ", (str(to_be_signed), "command")), soft_wrap=True)
    out.print(
        f"Sign the bytes with ECDSA and {unsigned.digest_name}, then send the message. For example, with a key file:"
    )
    signature = f"{file}.sig"
    signing = ["openssl", "dgst", f"-{unsigned.digest_name}", "-sign", "KEY", "-out", signature, str(to_be_signed)]
    out.print(f"  {shlex.join(signing)}", soft_wrap=True)
    checks = {"--known-service": service.known_service, "--known-txid": service.known_txid}
    flags = "".join(f" {flag} {shlex.quote(str(value))}" for flag, value in checks.items() if value is not None)
    finishing = plugin_command("finish", unsigned.network, str(file), "--signature", signature)
    out.print(f"  {finishing}{flags}", soft_wrap=True)
    if unsigned.is_secret:
        out.print("Both files contain your unencrypted share. Keep them private. 'finish' deletes them.", style="warn")
    return {"file": str(file), "toBeSigned": str(to_be_signed), "digest": unsigned.digest_name}


@on_cluster
async def finish(
    kubectl: Kubectl,
    name: NetworkName,
    file: PreparedFile,
    signature: Signature,
    output: Output = Format.TEXT,
    connectivity: Connectivity = Route.AUTO,
    known_service: Known = None,
    known_txid: KnownTxID = None,
) -> None:
    """Send a prepared message with its signature.

    The command checks the service again before it sends the message. If a second signature is required, it writes the
    next message to FILE-2.
    """
    unsigned, second = load(file), file.with_name(f"{file.name}-2")
    if unsigned.network != name:
        raise Failure(
            Exit.USAGE,
            f"File {file} was prepared for network {unsigned.network}.",
            "Specify that network, or prepare the message again.",
        )
    if unsigned.then is not Then.NOTHING and second.exists():
        raise Failure(
            Exit.USAGE,
            f"The plugin needs to write the second message to {second}, but that file already exists.",
            "Delete or move the file.",
        )
    message, member = unsigned.sign(read_signature(signature)), unsigned.certificate.member_id
    out = message_console(output)
    service = ServiceOptions(unsigned.node, connectivity, known_service, known_txid)
    async with members.session_of(kubectl, name, service) as session:
        confirmation.show_service_summary(out, session)
        session.require_safe()
        proposal_messages.recheck_actions(session, await proposal_messages.supported_actions(session, unsigned.request))
        done = await confirmation.deliver(out, session, unsigned.request, message)
        await report_share(out, kubectl, session, unsigned.request, done.answer.body, member)
        following = follow_up(unsigned.then, member, done.answer.body, session.now())
    if unsigned.is_secret:
        for secret in (file, tbs_path(file)):
            secret.unlink(missing_ok=True)
        out.print(f"Deleted the files that contained your share: {file}, {tbs_path(file)}", soft_wrap=True)
    left: dict[str, Any] = {}
    if following is not None:
        out.print("\nOne more signature is needed:")
        again = UnsignedMessage(name, unsigned.node, unsigned.certificate, unsigned.title, following, Then.NOTHING)
        left = {"next": _save(out, again, second, service)}
    if output is not Format.TEXT:
        write(document(name, member, [done]) | left, output)
