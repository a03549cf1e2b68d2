"""Implements the member commands.

Each signing command describes the message, prompts for confirmation, signs with a key file and sends the message.
"""

from __future__ import annotations

import base64
import shlex
from collections.abc import Callable
from contextlib import AbstractAsyncContextManager
from dataclasses import replace
from pathlib import Path
from typing import Annotated

import typer
from rich.console import Console
from rich.text import Text

from ccf_operator.ccf.states import MemberStatus, VotingState
from ccf_operator.cli import confirmation, consortium, governance_view, member_actions, proposal_messages
from ccf_operator.cli.errors import Exit, Failure
from ccf_operator.cli.identity import load_certificate, load_member, load_service_certificate
from ccf_operator.cli.kubectl import Kubectl
from ccf_operator.cli.network import load
from ccf_operator.cli.offline_signing import write_new
from ccf_operator.cli.options import (
    Certificate,
    DecryptedShare,
    EncryptionKey,
    Format,
    NetworkName,
    Out,
    Output,
    ServiceOptions,
    SigningOptions,
    on_cluster,
)
from ccf_operator.cli.output import Rows, message_console, print_sections, titled, write
from ccf_operator.cli.recoverability import recoverability
from ccf_operator.cli.service import KnownService, expected_service
from ccf_operator.cli.session import Session, open_session
from ccf_operator.cli.share_report import report_share
from ccf_operator.cli.signing import document
from ccf_operator.cli.terminal import console
from ccf_operator.model.command_lines import plugin_command
from ccf_operator.model.txid import TxID

Show = Callable[[Console, Session], None]

ProposalId = Annotated[str, typer.Argument(metavar="PROPOSAL", help="Proposal ID, or a unique prefix of it.")]
Choice = Annotated[
    str, typer.Argument(metavar="yes|no|FILE", help="Your vote, or a JavaScript file that exports vote().")
]
ProposalFile = Annotated[
    Path, typer.Argument(metavar="FILE", help='JSON file in the form {"actions": [{"name": ..., "args": {...}}]}.')
]
Days = Annotated[
    int | None,
    typer.Option("--days", min=1, help="Validity period in days. The default is the maximum that the service allows."),
]
All = Annotated[bool, typer.Option("--all", "-a", help="Include proposals that are no longer open.")]


@on_cluster
async def members(kubectl: Kubectl, name: NetworkName, service: ServiceOptions, output: Output = Format.TEXT) -> None:
    """List the members and check that they can recover.

    The command warns you if the active members hold too few recovery shares, or if the absence of one member would make
    a recovery impossible.
    """
    async with session_of(kubectl, name, service) as session:
        session.require_safe()
        listed = await consortium.members(kubectl, session)
        threshold = (await session.get("/gov/service/info")).get("configuration", {}).get("recoveryThreshold")
    assessment = recoverability(listed, threshold)
    if output is not Format.TEXT:
        write([{**one.document(), "recoveryThreshold": threshold} for one in listed], output)
        if assessment.is_warning:
            message_console(output).print(Text(assessment.words, style=assessment.style))
        return
    rows = Rows("member", "id", "status", "recovery", "since")
    for one in listed:
        rows.add(one.name, f"{one.member_id[:8]}…", one.status, one.recovery, str(one.since or "–"))
    active = sum(one.status == MemberStatus.ACTIVE for one in listed)
    note = governance_view.count_active(active, len(listed), threshold)
    print_sections(
        console(), titled("Members", rows, Text(note, style="dim"), Text(assessment.words, style=assessment.style))
    )


@on_cluster
async def ack(kubectl: Kubectl, name: NetworkName, signing: SigningOptions, service: ServiceOptions) -> None:
    """Acknowledge the service state to become an active member."""
    await _sign(kubectl, name, member_actions.build_ack, confirmation.show_service, signing, service)


@on_cluster
async def open_(kubectl: Kubectl, name: NetworkName, signing: SigningOptions, service: ServiceOptions) -> None:
    """Vote to open a new or recovered service.

    The command shows the service and checks the node's key, the service key, the previous service, the recovered TxID
    and the trusted nodes. It then proposes to open the service, or votes for the same proposal from another member.
    Members run the command one at a time until the proposal is accepted.
    """
    await _sign(kubectl, name, proposal_messages.open_service, confirmation.show_service, signing, service)


@on_cluster
async def proposals(
    kubectl: Kubectl, name: NetworkName, service: ServiceOptions, every: All = False, output: Output = Format.TEXT
) -> None:
    """List open proposals with their actions and votes."""
    async with session_of(kubectl, name, service) as session:
        session.require_safe()
        governance = await governance_view.read_governance(kubectl, session, *([] if every else [VotingState.OPEN]))
    if output is not Format.TEXT:
        write([one.document(governance.people) for one in governance.ballots], output)
        return
    out = console()
    if not governance.ballots:
        out.print("No open proposals found." if not every else "No proposals found.")
    for one in governance.ballots:
        print_sections(
            out,
            governance_view.proposal_section(
                one, governance.people, proposal_messages.names(session), session.expected
            ),
        )


@on_cluster
async def propose(
    kubectl: Kubectl, name: NetworkName, file: ProposalFile, signing: SigningOptions, service: ServiceOptions
) -> None:
    """Submit a proposal from a file and vote for it."""
    build = member_actions.build_proposal(file)
    await _sign(kubectl, name, build, confirmation.show_service_summary, signing, service)


@on_cluster
async def vote(
    kubectl: Kubectl,
    name: NetworkName,
    proposal_id: ProposalId,
    choice: Choice,
    signing: SigningOptions,
    service: ServiceOptions,
) -> None:
    """Vote on a proposal.

    You cannot change your vote afterwards.
    """
    build = member_actions.build_vote(proposal_id, choice)
    await _sign(kubectl, name, build, confirmation.show_service_summary, signing, service)


@on_cluster
async def withdraw(
    kubectl: Kubectl, name: NetworkName, proposal_id: ProposalId, signing: SigningOptions, service: ServiceOptions
) -> None:
    """Withdraw your own open proposal."""
    build = member_actions.build_withdrawal(proposal_id)
    await _sign(kubectl, name, build, confirmation.show_service_summary, signing, service)


@on_cluster
async def trust(kubectl: Kubectl, name: NetworkName, signing: SigningOptions, service: ServiceOptions) -> None:
    """Vote to trust new nodes and remove terminated nodes.

    One proposal trusts the operator's pending nodes. It also removes the nodes whose termination is proven and the
    nodes that a rollout is replacing now. The command submits that proposal if necessary and votes for it.
    """
    await _sign(kubectl, name, member_actions.build_trust, confirmation.show_service_summary, signing, service)


@on_cluster
async def renew(
    kubectl: Kubectl, name: NetworkName, signing: SigningOptions, service: ServiceOptions, days: Days = None
) -> None:
    """Vote to renew the service and node certificates.

    The command submits the proposal if necessary and votes for it. The keys do not change.
    """
    build = member_actions.build_renewal(days)
    await _sign(kubectl, name, build, confirmation.show_service_summary, signing, service)


@on_cluster
async def submit_share(
    kubectl: Kubectl,
    name: NetworkName,
    signing: SigningOptions,
    service: ServiceOptions,
    enc_key: EncryptionKey = None,
    share: DecryptedShare = None,
) -> None:
    """Submit your recovery share.

    The recovered service needs enough shares to decrypt its ledger. The command runs the same checks as 'open', and
    sends your share to the service that the members accepted.
    """
    build = member_actions.build_share(enc_key, share)
    await _sign(kubectl, name, build, confirmation.show_service, signing, service)


@on_cluster
async def fetch_share(
    kubectl: Kubectl, name: NetworkName, cert: Certificate, out: Out, service: ServiceOptions
) -> None:
    """Download your encrypted recovery share to a file.

    Use this command if your encryption key is in an HSM or a key vault, and decrypt the share there.
    """
    async with session_of(kubectl, name, service) as session:
        session.require_safe()
        member = load_certificate(cert).member_id
        encrypted = await proposal_messages.encrypted_share(session, member)
    write_new(out, base64.b64decode(encrypted))
    shown = console()
    shown.print(
        f"File {out} is encrypted with your RSA key (OAEP with SHA-256, also for MGF1). Decrypt it and prepare the "
        "submission. For example, with a key file:"
    )
    shown.print(
        f"  openssl pkeyutl -decrypt -inkey KEY -in {shlex.quote(str(out))} "
        "-pkeyopt rsa_padding_mode:oaep -pkeyopt rsa_oaep_md:sha256 | "
        f"{plugin_command('prepare', 'submit-share', name, '--share', '-', '--out', 'submit')}",
        soft_wrap=True,
    )


async def _sign(
    kubectl: Kubectl,
    name: str,
    build: member_actions.Build,
    show: Show,
    signing: SigningOptions,
    service: ServiceOptions,
) -> None:
    member = load_member(signing.cert, signing.key)
    out = message_console(signing.output)
    async with session_of(kubectl, name, service) as session:
        show(out, session)
        request = await build(session, member.member_id)
        if isinstance(request, str):
            nothing, done = request, []
            out.print(request)
        else:
            confirmation.show_request(out, request, member.member_id)
            confirmation.confirm("Sign and send this?", "You declined, so nothing was signed.", skip_prompt=signing.yes)
            # The network may have changed while the prompt was open.
            if not signing.yes and (actions := await proposal_messages.supported_actions(session, request.request)):
                network = await load(kubectl, name)
                now = replace(session, network=network, expected=expected_service(network))
                proposal_messages.recheck_actions(now, actions)
            nothing, done = "", await confirmation.sign_and_send(out, session, member, request)
            await report_share(out, kubectl, session, request.request, done[-1].answer.body, member.member_id)
    if signing.output is not Format.TEXT:
        write(document(name, member.member_id, done, nothing), signing.output)


def session_of(kubectl: Kubectl, name: str, service: ServiceOptions) -> AbstractAsyncContextManager[Session]:
    """Open a session with the node that the options select."""
    file, tx_id = service.known_service, service.known_txid
    pem = load_service_certificate(file) if file is not None else None
    known = KnownService(pem, _tx_id(tx_id) if tx_id is not None else None)
    return open_session(kubectl, name, node=service.node, connectivity=service.connectivity, known=known)


def _tx_id(text: str) -> TxID:
    try:
        return TxID.parse(text)
    except ValueError as error:
        raise Failure(
            Exit.USAGE, str(error), "Specify the TxID as VIEW.SEQNO, for example: --known-txid 2.1204"
        ) from error
