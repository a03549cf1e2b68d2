"""Turns the arguments of each member command into a signing request.

The commands that sign with a key file and the `prepare` commands share these builders.
"""

from __future__ import annotations

import base64
from collections.abc import Awaitable, Callable
from pathlib import Path

from ccf_operator.ccf.governance import messages
from ccf_operator.ccf.governance.actions import since_yesterday
from ccf_operator.ccf.states import MemberStatus
from ccf_operator.cli.arguments.user_files import name_of
from ccf_operator.cli.display.terminal import warn
from ccf_operator.cli.errors import Exit, Failure
from ccf_operator.cli.governance import participants, proposal_messages
from ccf_operator.cli.governance.identity import load_encryption_key, read_share
from ccf_operator.cli.governance.policy_check import NO_POLICY, PolicyCheck
from ccf_operator.cli.governance.proposal_file import read_ballot, read_proposal
from ccf_operator.cli.governance.signing import SigningRequest
from ccf_operator.cli.sessions.member_checks import require_reserved_share
from ccf_operator.cli.sessions.session import Session

Build = Callable[[Session, str], Awaitable[SigningRequest | str]]
"""A builder takes a session and a member ID. It returns the request, or a message if there is nothing to sign."""


async def build_ack(session: Session, member: str) -> SigningRequest | str:
    """Build the request that makes a member active, or return a message if the member is already active."""
    found = await proposal_messages.require_member(session, member, MemberStatus.ACCEPTED, MemberStatus.ACTIVE)
    try:
        session.access.require_no_hold()
    except Failure as hold:
        if hold.code is Exit.UNSAFE:  # An acknowledgement opens nothing, so it is not refused.
            warn(hold.why)
    if found.status == MemberStatus.ACTIVE:
        return "You are already an active member."
    return proposal_messages.acknowledge(session, member)


def build_proposal(file: Path) -> Build:
    """Return a builder that proposes the actions in a file. Raises Failure if the file is invalid.

    If an earlier run lost only its vote, the builder repeats that vote instead of creating a second proposal.
    """
    actions = read_proposal(file)

    async def build(session: Session, member: str) -> SigningRequest | str:
        await proposal_messages.require_member(session, member, MemberStatus.ACTIVE)
        await participants.warn_about_shared_keys(session, actions)
        await participants.warn_about_recovery(session, actions)
        if (unfinished := await proposal_messages.lacking_own_vote(session, actions, member)) is not None:
            return proposal_messages.vote(session, unfinished, member, messages.YES, "A vote for")
        return proposal_messages.propose_actions(session, actions, name_of(file))

    return build


def build_vote(proposal_id: str, choice: str) -> Build:
    """Return a builder for a ballot. `choice` is `yes`, `no` or a ballot file.

    Raises Failure if the file is invalid.
    """
    plain = {"yes": (messages.YES, "A vote for"), "no": (messages.NO, "A vote against")}
    source, words = plain.get(choice) or (read_ballot(Path(choice)), f"The ballot in {choice} for")

    async def build(session: Session, member: str) -> SigningRequest | str:
        await proposal_messages.require_member(session, member, MemberStatus.ACTIVE)
        one = await proposal_messages.proposal(session, proposal_id)
        request = proposal_messages.vote(session, one, member, source, words)
        await participants.warn_about_recovery(session, one.actions)
        return request

    return build


def build_withdrawal(proposal_id: str) -> Build:
    """Return a builder that withdraws the member's own proposal."""

    async def build(session: Session, member: str) -> SigningRequest | str:
        return proposal_messages.withdraw(session, await proposal_messages.proposal(session, proposal_id), member)

    return build


async def build_trust(session: Session, member: str) -> SigningRequest | str:
    """Build a proposal that trusts pending nodes and removes terminated ones, or a message if there are none."""
    await proposal_messages.require_member(session, member, MemberStatus.ACTIVE)
    actions = session.access.node_changes(await proposal_messages.node_rows(session), since_yesterday(session.now()))
    if isinstance(actions, str):
        return actions
    return await proposal_messages.propose_or_vote(session, actions, member)


def build_renewal(days: int | None) -> Build:
    """Return a builder that proposes a certificate renewal, or votes for an existing proposal."""

    async def build(session: Session, member: str) -> SigningRequest | str:
        await proposal_messages.require_member(session, member, MemberStatus.ACTIVE)
        return await proposal_messages.propose_or_vote(session, proposal_messages.renewal(session, days), member)

    return build


def build_share(encryption_key: Path | None, share: Path | None, policy: PolicyCheck = NO_POLICY) -> Build:
    """Return a builder that submits the member's recovery share. Raises Failure if the options are invalid."""
    if (encryption_key is None) == (share is None):
        raise Failure(
            Exit.USAGE,
            "Specify exactly one of --enc-key and --share.",
            "Use --enc-key FILE to decrypt your share locally, or --share FILE if you have already decrypted it. If "
            "your key is in an HSM, run:\n  kubectl ccf share --help",
        )

    clear = read_share(share) if share is not None else None

    async def build(session: Session, member: str) -> SigningRequest | str:
        if (unneeded := await proposal_messages.check_shares_needed(session)) is not None:
            return unneeded
        await proposal_messages.require_member(session, member, MemberStatus.ACTIVE)
        if clear is not None:
            return proposal_messages.submit_share(session, member, clear)
        assert encryption_key is not None
        session.require_signable()  # before the share is decrypted
        require_reserved_share(session)
        await policy.require_trusted_nodes(session)
        return proposal_messages.submit_share(session, member, await _decrypted(session, member, encryption_key))

    return build


async def _decrypted(session: Session, member: str, key: Path) -> bytes:
    encrypted = base64.b64encode(await proposal_messages.encrypted_share(session, member)).decode()
    try:
        return messages.decrypt_share(load_encryption_key(key), encrypted)
    except (ValueError, TypeError) as error:
        raise Failure(
            Exit.USAGE,
            f"The key in {key} cannot decrypt your recovery share: {error}",
            "Provide the RSA private key that matches the encryption public key registered for you in the consortium.",
        ) from error
