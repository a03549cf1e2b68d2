"""Signing with a key that is elsewhere (an HSM, a key vault): `prepare` writes what is to be signed, `finish` sends."""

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
from ccf_operator.cli.offline_signing import UnsignedMessage, beside, load, read_signature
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
from ccf_operator.cli.output import for_people, write
from ccf_operator.cli.share_report import report_share
from ccf_operator.cli.signing import Then, document, follow_up
from ccf_operator.model.command_lines import plugin_command

prepare = typer.Typer(
    no_args_is_help=True,
    help="Write what is to be signed, for a key that is elsewhere.\n\n"
    "Checks and explains it, as the commands of the same name do, and writes it to a file with the bytes to sign "
    "beside it (.tbs); then 'finish'.",
)

PreparedFile = Annotated[Path, typer.Argument(metavar="FILE", help="What 'prepare' has written.")]
Signature = Annotated[
    Path,
    typer.Option("--signature", metavar="FILE", help="The signature: DER or r and s; binary, base64 or JSON."),
]


@prepare.command("ack")
@on_cluster
async def ack(kubectl: Kubectl, name: NetworkName, preparing: PreparingOptions, service: ServiceOptions) -> None:
    """Acknowledge the service's state.

    Takes two signatures: of a request for its digest, then of the digest."""
    await _prepare(kubectl, name, member_actions.build_ack, confirmation.show_service, preparing, service)


@prepare.command("open")
@on_cluster
async def open_(kubectl: Kubectl, name: NetworkName, preparing: PreparingOptions, service: ServiceOptions) -> None:
    """Accept the service that is offered, new or recovered.

    Takes two signatures where you are the first: of the proposal, and of your vote."""
    await _prepare(kubectl, name, proposal_messages.open_service, confirmation.show_service, preparing, service)


@prepare.command("propose")
@on_cluster
async def propose(
    kubectl: Kubectl, name: NetworkName, file: ProposalFile, preparing: PreparingOptions, service: ServiceOptions
) -> None:
    """Propose what a file says, and vote for it. Takes two signatures."""
    build = member_actions.build_proposal(file)
    await _prepare(kubectl, name, build, confirmation.show_in_short, preparing, service)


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
    await _prepare(kubectl, name, build, confirmation.show_in_short, preparing, service)


@prepare.command("withdraw")
@on_cluster
async def withdraw(
    kubectl: Kubectl, name: NetworkName, proposal_id: ProposalId, preparing: PreparingOptions, service: ServiceOptions
) -> None:
    """Withdraw your own open proposal."""
    build = member_actions.build_withdrawal(proposal_id)
    await _prepare(kubectl, name, build, confirmation.show_in_short, preparing, service)


@prepare.command("trust")
@on_cluster
async def trust(kubectl: Kubectl, name: NetworkName, preparing: PreparingOptions, service: ServiceOptions) -> None:
    """Let new nodes in and dead ones out, in one proposal."""
    await _prepare(kubectl, name, member_actions.build_trust, confirmation.show_in_short, preparing, service)


@prepare.command("renew")
@on_cluster
async def renew(
    kubectl: Kubectl, name: NetworkName, preparing: PreparingOptions, service: ServiceOptions, days: Days = None
) -> None:
    """Renew the certificates of the service and its nodes."""
    build = member_actions.build_renewal(days)
    await _prepare(kubectl, name, build, confirmation.show_in_short, preparing, service)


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
    """Hand in your recovery share.

    What is written holds it in the clear; 'finish' removes it when the share is in."""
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
    out = for_people(form)
    async with members.session_of(kubectl, name, service) as at:
        show(out, at)
        made = await build(at, certificate.member_id)
    if isinstance(made, str):
        out.print(made)
        if form is not Format.TEXT:
            write(document(name, certificate.member_id, [], made), form)
        return
    confirmation.show_request(out, made, certificate.member_id)
    unsigned = UnsignedMessage(name, service.node, certificate, made.title, made.request, made.then)
    files = _save(out, unsigned, preparing.out, service)
    if form is not Format.TEXT:
        write({"network": name, "member": certificate.member_id, **files}, form)


def _save(out: Console, unsigned: UnsignedMessage, file: Path, service: ServiceOptions) -> dict[str, Any]:
    """Write what is to be signed, and say how; the same for programs."""
    to_be_signed = unsigned.save(file)
    out.print(Text.assemble("written: ", (str(file), "command"), ", to be signed: ", (str(to_be_signed), "command")))
    out.print(f"Sign the second with ECDSA and {unsigned.digest_name}, and finish; with a key file, for instance:")
    signature = f"{file}.sig"
    signing = ["openssl", "dgst", f"-{unsigned.digest_name}", "-sign", "KEY", "-out", signature, str(to_be_signed)]
    out.print(f"  {shlex.join(signing)}", soft_wrap=True)
    checks = {"--known-service": service.known_service, "--known-txid": service.known_txid}
    flags = "".join(f" {flag} {shlex.quote(str(value))}" for flag, value in checks.items() if value is not None)
    finishing = plugin_command("finish", unsigned.network, str(file), "--signature", signature)
    out.print(f"  {finishing}{flags}", soft_wrap=True)
    if unsigned.is_secret:
        out.print("Both hold your share in the clear: keep them to yourself; 'finish' removes them.", style="warn")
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
    """Send what 'prepare' has written.

    With the signature made elsewhere. The service is checked again. Where a second signature follows, the next file
    to sign is written beside this one."""
    unsigned, second = load(file), file.with_name(f"{file.name}-2")
    if unsigned.network != name:
        raise Failure(
            Exit.USAGE, f"{file} was prepared for network {unsigned.network}", "name that network, or prepare anew"
        )
    if unsigned.then is not Then.NOTHING and second.exists():
        raise Failure(
            Exit.USAGE, f"{second} exists, where the second message to sign would be written", "remove it, or move it"
        )
    message, member = unsigned.sign(read_signature(signature)), unsigned.certificate.member_id
    out = for_people(output)
    service = ServiceOptions(unsigned.node, connectivity, known_service, known_txid)
    async with members.session_of(kubectl, name, service) as at:
        confirmation.show_in_short(out, at)
        at.insist()
        proposal_messages.insist_on_the_same(at, await proposal_messages.supported_actions(at, unsigned.request))
        done = await confirmation.deliver(out, at, unsigned.request, message)
        await report_share(out, kubectl, at, unsigned.request, done.answer.body, member)
        following = follow_up(unsigned.then, member, done.answer.body, at.now())
    if unsigned.is_secret:
        for secret in (file, beside(file)):
            secret.unlink(missing_ok=True)
        out.print(f"removed, for your share was in them: {file}, {beside(file)}", soft_wrap=True)
    left: dict[str, Any] = {}
    if following is not None:
        out.print("\nOne more signature is needed:")
        again = UnsignedMessage(name, unsigned.node, unsigned.certificate, unsigned.title, following, Then.NOTHING)
        left = {"next": _save(out, again, second, service)}
    if output is not Format.TEXT:
        write(document(name, member, [done]) | left, output)
