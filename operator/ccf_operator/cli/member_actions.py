"""What each of the members' commands makes of its arguments: something to sign, whoever signs it and wherever."""

from __future__ import annotations

from collections.abc import Awaitable, Callable
from pathlib import Path

from ccf_operator.ccf.governance import messages
from ccf_operator.ccf.states import MemberStatus
from ccf_operator.cli import proposal_messages
from ccf_operator.cli.errors import Exit, Failure
from ccf_operator.cli.identity import load_encryption_key, read_share
from ccf_operator.cli.proposal_file import read_ballot, read_proposal
from ccf_operator.cli.session import Session
from ccf_operator.cli.signing import SigningRequest

Build = Callable[[Session, str], Awaitable[SigningRequest | str]]
"""Of a session and a member's id: what to sign, or a sentence where nothing is left to."""


async def build_ack(at: Session, member: str) -> SigningRequest | str:
    """An acknowledgement; a sentence where the member is active already."""
    found = await proposal_messages.insist_on_member(at, member, MemberStatus.ACCEPTED, MemberStatus.ACTIVE)
    if found.status == MemberStatus.ACTIVE:
        return "you are active already"
    return proposal_messages.acknowledge(at, member)


def build_proposal(file: Path) -> Build:
    """A proposal of the actions in a file. Raises Failure."""
    actions = read_proposal(file)

    async def build(at: Session, member: str) -> SigningRequest | str:
        await proposal_messages.insist_on_member(at, member, MemberStatus.ACTIVE)
        return proposal_messages.propose_actions(at, actions)

    return build


def build_vote(proposal_id: str, choice: str) -> Build:
    """A ballot: `yes`, `no`, or the JavaScript of a file. Raises Failure."""
    plain = {"yes": (messages.YES, "a vote for"), "no": (messages.NO, "a vote against")}
    source, words = plain.get(choice) or (read_ballot(Path(choice)), f"the ballot in {choice} on")

    async def build(at: Session, member: str) -> SigningRequest | str:
        await proposal_messages.insist_on_member(at, member, MemberStatus.ACTIVE)
        one = await proposal_messages.proposal(at, proposal_id)
        return proposal_messages.vote(at, one, member, source, words)

    return build


def build_withdrawal(proposal_id: str) -> Build:
    """The withdrawal of one's own proposal."""

    async def build(at: Session, member: str) -> SigningRequest | str:
        return proposal_messages.withdraw(at, await proposal_messages.proposal(at, proposal_id), member)

    return build


async def build_trust(at: Session, member: str) -> SigningRequest | str:
    """A proposal that replaces ended nodes by those that wait to be trusted; a sentence where there are none."""
    await proposal_messages.insist_on_member(at, member, MemberStatus.ACTIVE)
    actions = await proposal_messages.replacements(at)
    if not actions and (rollout := at.network.status.rollout) is not None and rollout.waiting:
        return f"nothing is signed: the new node's turn has not come ({rollout.message}); run this again once it has"
    if not actions:
        return "no node waits that could join now, and none that has ended is still part of the service"
    return await proposal_messages.propose_or_vote(at, actions, member)


def build_renewal(days: int | None) -> Build:
    """A proposal that renews certificates, or a vote for it."""

    async def build(at: Session, member: str) -> SigningRequest | str:
        await proposal_messages.insist_on_member(at, member, MemberStatus.ACTIVE)
        return await proposal_messages.propose_or_vote(at, proposal_messages.renewal(at, days), member)

    return build


def build_share(encryption_key: Path | None, share: Path | None) -> Build:
    """One's recovery share. Raises Failure."""
    if (encryption_key is None) == (share is None):
        raise Failure(
            Exit.USAGE,
            "your share must be decrypted: here with --enc-key, or elsewhere (--share)",
            "give --enc-key FILE; for a key in an HSM see kubectl ccf share --help",
        )

    clear = read_share(share) if share is not None else None

    async def build(at: Session, member: str) -> SigningRequest | str:
        if (unneeded := await proposal_messages.insist_on_waiting_for_shares(at)) is not None:
            return unneeded
        await proposal_messages.insist_on_member(at, member, MemberStatus.ACTIVE)
        if clear is not None:
            return proposal_messages.submit_share(at, member, clear)
        assert encryption_key is not None
        return proposal_messages.submit_share(at, member, await _decrypted(at, member, encryption_key))

    return build


async def _decrypted(at: Session, member: str, key: Path) -> bytes:
    encrypted = await proposal_messages.encrypted_share(at, member)
    try:
        return messages.decrypt_share(load_encryption_key(key), encrypted)
    except (ValueError, TypeError) as error:
        raise Failure(
            Exit.USAGE,
            f"your share cannot be decrypted with {key}: {error}",
            "give the RSA key whose public part the consortium has as yours",
        ) from error
