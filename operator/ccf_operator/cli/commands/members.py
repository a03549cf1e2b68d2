"""Implements the member commands.

Each signing command describes the message, prompts for confirmation, signs with a key file and sends the message.
"""

from __future__ import annotations

from pathlib import Path
from typing import Annotated

import typer
from rich.text import Text

from ccf_operator.ccf.states import MemberStatus, VotingState
from ccf_operator.cli.arguments.options import (
    AttestationOptions,
    Certificate,
    DecryptedShare,
    EncryptionKey,
    Out,
    Output,
    RemoveNodes,
    ServiceOptions,
    SigningOptions,
    TrustNodes,
    on_service,
)
from ccf_operator.cli.arguments.target import Target
from ccf_operator.cli.connections.member_session import session_of, sign
from ccf_operator.cli.display.formatting import Format
from ccf_operator.cli.display.output import Rows, message_console, print_sections, titled, write
from ccf_operator.cli.display.terminal import console
from ccf_operator.cli.governance import confirmation, consortium, member_actions, proposal_messages
from ccf_operator.cli.governance.identity import load_certificate
from ccf_operator.cli.governance.offline_signing import write_new
from ccf_operator.cli.governance.policy_check import PolicyCheck
from ccf_operator.cli.governance.recoverability import recoverability
from ccf_operator.cli.sessions.record_files import forget_record
from ccf_operator.cli.views import governance_view
from ccf_operator.model.command_lines import shell_words

ProposalId = Annotated[str, typer.Argument(metavar="PROPOSAL", help="Proposal ID, or a unique prefix of it.")]
Choice = Annotated[
    str,
    typer.Argument(
        metavar="yes|no|FILE", help="Your vote, or a ballot file: JavaScript that exports vote(), or CCF's JSON form."
    ),
]
ProposalFile = Annotated[
    Path, typer.Argument(metavar="FILE", help='JSON file in the form {"actions": [{"name": ..., "args": {...}}]}.')
]
Days = Annotated[
    int | None,
    typer.Option("--days", min=1, help="Validity period in days. The default is the maximum that the service allows."),
]
All = Annotated[bool, typer.Option("--all", "-a", help="Include proposals that are no longer open.")]
Shown = Annotated[
    str | None,
    typer.Option("--show", metavar="PROPOSAL", help="Show only this proposal, with large values instead of digests."),
]


@on_service
async def members(target: Target, service: ServiceOptions, output: Output = Format.TEXT) -> None:
    """List the members and count their recovery shares.

    The command warns you if the active members hold too few recovery shares, if the absence of one member would make
    a recovery impossible, or if member agents would refuse the recovery threshold. It cannot test whether the shares
    decrypt the ledger.
    """
    async with session_of(target, service) as session:
        session.require_safe()
        listed = await consortium.members(session)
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


@on_service
async def forget_service(target: Target) -> None:
    """Delete your record of a service."""
    await forget_record(target)
    console().print(f"You have no record of {target.label} now. Your next vote on the open service creates one.")


@on_service
async def ack(target: Target, signing: SigningOptions, service: ServiceOptions) -> None:
    """Acknowledge the service state to become an active member."""
    await sign(target, member_actions.build_ack, confirmation.show_service, signing, service)


@on_service
async def open_(
    target: Target, signing: SigningOptions, service: ServiceOptions, attesting: AttestationOptions
) -> None:
    """Vote to open a new or recovered service.

    The command shows the service and checks the node's key, the service key, the previous service, the recovered TxID
    and the trusted nodes. For a recovered service, it also runs the checks of the member agent. It then proposes to
    open the service, or votes for the same proposal from another member. Members run the command one at a time until
    the proposal is accepted.
    """
    policy = PolicyCheck.load(attesting)
    await sign(target, proposal_messages.open_service, confirmation.show_service, signing, service, policy, opens=True)


@on_service
async def proposals(
    target: Target, service: ServiceOptions, every: All = False, show: Shown = None, output: Output = Format.TEXT
) -> None:
    """List open proposals with their actions and votes."""
    async with session_of(target, service) as session:
        session.require_safe()
        states = [] if every or show is not None else [VotingState.OPEN]
        governance = await governance_view.read_governance(session, *states, prefix=show)
    if output is not Format.TEXT:
        write([one.document(governance.people) for one in governance.ballots], output)
        return
    out = console()
    if not governance.ballots:
        out.print("No open proposals found." if not every else "No proposals found.")
    for one in governance.ballots:
        print_sections(out, governance_view.proposal_section(one, governance.people, session, full=show is not None))


@on_service
async def propose(
    target: Target,
    file: ProposalFile,
    signing: SigningOptions,
    service: ServiceOptions,
    attesting: AttestationOptions,
    trust_nodes: TrustNodes = None,
) -> None:
    """Submit a proposal from a file and vote for it."""
    target = target.with_nodes(trust_nodes)
    policy = PolicyCheck.load(attesting)
    build = member_actions.build_proposal(file)
    await sign(target, build, confirmation.show_service_summary, signing, service, policy)


@on_service
async def vote(
    target: Target,
    proposal_id: ProposalId,
    choice: Choice,
    signing: SigningOptions,
    service: ServiceOptions,
    attesting: AttestationOptions,
    trust_nodes: TrustNodes = None,
) -> None:
    """Vote on a proposal.

    You cannot change your vote afterwards. If the proposal has already closed, the exit code is 4, whether or not CCF
    has deleted the proposal.
    """
    target = target.with_nodes(trust_nodes)
    policy = PolicyCheck.load(attesting)
    build = member_actions.build_vote(proposal_id, choice)
    await sign(target, build, confirmation.show_service_summary, signing, service, policy)


@on_service
async def withdraw(target: Target, proposal_id: ProposalId, signing: SigningOptions, service: ServiceOptions) -> None:
    """Withdraw your own open proposal."""
    build = member_actions.build_withdrawal(proposal_id)
    await sign(target, build, confirmation.show_service_summary, signing, service)


@on_service
async def trust(
    target: Target,
    signing: SigningOptions,
    service: ServiceOptions,
    attesting: AttestationOptions,
    trust_nodes: TrustNodes = None,
    remove_nodes: RemoveNodes = None,
) -> None:
    """Vote to trust new nodes and remove terminated nodes.

    One proposal trusts the operator's pending nodes. It also removes the nodes whose termination is proven and the
    nodes that a rollout is replacing now. The command submits that proposal if necessary and votes for it.

    With --url, the plugin cannot tell which nodes these are. Name them with --trust-node and --remove-node.
    """
    target = target.with_nodes(trust_nodes, remove_nodes)
    policy = PolicyCheck.load(attesting)
    await sign(target, member_actions.build_trust, confirmation.show_service_summary, signing, service, policy)


@on_service
async def renew(target: Target, signing: SigningOptions, service: ServiceOptions, days: Days = None) -> None:
    """Vote to renew the service and node certificates.

    The command submits the proposal if necessary and votes for it. The keys do not change.
    """
    build = member_actions.build_renewal(days)
    await sign(target, build, confirmation.show_service_summary, signing, service)


@on_service
async def submit_share(
    target: Target,
    signing: SigningOptions,
    service: ServiceOptions,
    attesting: AttestationOptions,
    enc_key: EncryptionKey = None,
    share: DecryptedShare = None,
) -> None:
    """Submit your recovery share.

    The recovered service needs enough shares to decrypt its ledger. The command runs the same checks as 'open', and
    sends your share to the service that the members accepted.
    """
    policy = PolicyCheck.load(attesting)
    build = member_actions.build_share(enc_key, share, policy)
    await sign(target, build, confirmation.show_service, signing, service, policy, opens=True)


@on_service
async def fetch_share(
    target: Target, cert: Certificate, out: Out, service: ServiceOptions, attesting: AttestationOptions
) -> None:
    """Download your encrypted recovery share to a file.

    Use this command if your encryption key is in an HSM or a key vault, and decrypt the share there.
    """
    policy = PolicyCheck.load(attesting)
    async with session_of(target, service, policy=policy) as session:
        session.require_safe()
        await policy.require_share_recipients(session)
        member = load_certificate(cert).member_id
        encrypted = await proposal_messages.encrypted_share(session, member)
    write_new(out, encrypted)
    shown = console()
    shown.print(
        f"File {out} is encrypted with your RSA key (OAEP with SHA-256, also for MGF1). Decrypt it and prepare the "
        "submission. For example, with a key file:"
    )
    shown.print(
        f"  openssl pkeyutl -decrypt -inkey KEY -in {shell_words(str(out))} "
        "-pkeyopt rsa_padding_mode:oaep -pkeyopt rsa_oaep_md:sha256 | "
        f"{session.access.command('prepare submit-share', '--share', '-', '--out', 'submit')}",
        soft_wrap=True,
    )
