"""Signs ballots, withdrawals and recovery shares with a key that the test holds."""

from ccf_operator.ccf.governance import messages
from ccf_operator.ccf.governance.gov_api import Member
from ccf_operator.ccf.governance.messages import Message


def ballot(member: Member, proposal_id: str, source: str, *, created_at: int) -> Message:
    """Return a signed ballot. `source` is a JavaScript module that exports `vote(proposal, proposerId)`, like `YES`."""
    return member.sign(messages.ballot(member.member_id, proposal_id, source, created_at))


def recovery_share(member: Member, encrypted_share: str, *, created_at: int) -> Message:
    """Decrypt the member's share (base64, from `/gov/recovery/encrypted-shares`) and sign its submission.

    Raises ValueError if the member has no RSA encryption key, or if the share was encrypted for another key.
    """
    if member.encryption_key_pem is None:
        raise ValueError(f"member {member.member_id} has no encryption key")
    share = messages.decrypt_share(member.encryption_key_pem, encrypted_share)
    return member.sign(messages.recovery_share(member.member_id, share, created_at))


def withdrawal(member: Member, proposal_id: str, *, created_at: int) -> Message:
    """Return a signed message that withdraws an open proposal that this member submitted."""
    return member.sign(messages.withdrawal(proposal_id, created_at))
