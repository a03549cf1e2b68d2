"""Acts as the only member of a twin. Its transactions are proposals, so they work with any application."""

from __future__ import annotations

import asyncio
import base64
from dataclasses import dataclass, field

from cryptography.hazmat.primitives.asymmetric import ec, rsa
from rich.console import Console

from ccf_operator.api.required_action import ActionKind
from ccf_operator.ccf.governance import gov_api, messages
from ccf_operator.ccf.governance.actions import set_member_data, trigger_ledger_chunk
from ccf_operator.ccf.states import TransactionStatus
from ccf_operator.cli.arguments.key_files import self_signed_certificate
from ccf_operator.cli.cluster.kubectl import Object
from ccf_operator.cli.errors import Exit, Failure
from ccf_operator.cli.governance import confirmation, member_actions, proposal_messages
from ccf_operator.cli.governance.signing import SigningRequest, SigningResult
from ccf_operator.cli.sessions.session import Session
from ccf_operator.inputs import user_keys
from ccf_operator.member.errors import Incomplete, Untrusted
from ccf_operator.member.receipts import receipt_of, verified
from ccf_operator.member.records import Identity
from ccf_operator.model.txid import TxID

_DO_NOT_USE = "Do not rely on this image and storage until you know the cause. Attach the report to a bug."


@dataclass
class Consortium:
    """One member, whose keys exist only in memory, and the transactions that it saw committed."""

    member: gov_api.Member
    member_spec: Object
    committed: dict[TxID, Identity] = field(default_factory=dict)
    """The service that signed each transaction. A receipt keeps that signature after a recovery."""

    async def act(self, session: Session, kind: ActionKind) -> None:
        """Do what the operator asks of the members. Raises Failure."""
        if kind is ActionKind.SUBMIT_SHARES:
            await self._send(session, await self._share(session))
        elif kind in (ActionKind.OPEN_SERVICE, ActionKind.ACCEPT_SERVICE):
            for build in (member_actions.build_ack, proposal_messages.open_service):
                await self._send(session, await build(session, self.member.member_id))
        else:
            await self._send(session, await member_actions.build_trust(session, self.member.member_id))

    async def commit(self, session: Session) -> None:
        """Commit a proposal and a ballot, and close the ledger file. Raises Failure."""
        data = {"transactions": len(self.committed)}
        actions = [set_member_data(self.member.member_id, data), trigger_ledger_chunk()]
        identity = Identity(session.expected.certificate, session.expected.key)
        for sent in await self._send(session, proposal_messages.propose_actions(session, actions)):
            assert sent.answer.transaction_id is not None
            self.committed[TxID.parse(sent.answer.transaction_id)] = identity

    async def verify(self, session: Session) -> None:
        """Check that a node has every transaction and its receipt. Raises Failure, with CHECK_FAILED if it is final."""
        with session.explaining_errors():  # CCF first loads each entry from its disk, so ask for all at once.
            receipts = await asyncio.gather(*(_receipt_if_ready(session, tx_id) for tx_id in self.committed))
        for (tx_id, identity), receipt in zip(self.committed.items(), receipts, strict=True):
            with session.explaining_errors():
                state = await session.client.transaction_status(str(tx_id))
            if state != TransactionStatus.COMMITTED:
                code = Exit.CHECK_FAILED if state == TransactionStatus.INVALID else Exit.NOT_NOW
                why = f"Transaction {tx_id} was committed, but node {session.node} reports it as {state}."
                raise Failure(code, why, _DO_NOT_USE)
            if receipt is None:
                raise Failure(Exit.NOT_NOW, f"Node {session.node} has no receipt for transaction {tx_id}.", _DO_NOT_USE)
            try:
                verified(receipt, tx_id, identity)
            except Untrusted as error:
                why = f"Node {session.node} returned a wrong receipt: {error}"
                raise Failure(Exit.CHECK_FAILED, why, _DO_NOT_USE) from error

    async def _share(self, session: Session) -> SigningRequest | str:
        if (unneeded := await proposal_messages.check_shares_needed(session)) is not None:
            return unneeded
        assert self.member.encryption_key_pem is not None
        encrypted = await proposal_messages.encrypted_share(session, self.member.member_id)
        share = messages.decrypt_share(self.member.encryption_key_pem, base64.b64encode(encrypted).decode())
        return proposal_messages.submit_share(session, self.member.member_id, share)

    async def _send(self, session: Session, request: SigningRequest | str) -> list[SigningResult]:
        if isinstance(request, str):
            return []
        session.require_signable()
        return await confirmation.sign_and_send(Console(quiet=True), session, self.member, request)


def new_consortium() -> Consortium:
    """Generate the member's keys."""
    key = ec.generate_private_key(ec.SECP384R1())
    encryption_key = rsa.generate_private_key(65537, 2048)
    certificate = self_signed_certificate(key, "drill")
    public_key = user_keys.public_key_pem(encryption_key.public_key())
    return Consortium(
        gov_api.Member(certificate, user_keys.private_key_pem(key), user_keys.private_key_pem(encryption_key)),
        {"name": "drill", "certificate": {"value": certificate}, "encryptionPublicKey": {"value": public_key}},
    )


async def _receipt_if_ready(session: Session, tx_id: TxID) -> bytes | None:
    """Return a transaction's receipt, or None if the node does not provide it yet. The drill then asks again."""
    try:
        return await receipt_of(session.client, tx_id)
    except Incomplete:
        return None
