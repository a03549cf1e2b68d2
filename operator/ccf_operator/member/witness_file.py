"""Converts what a member has witnessed to and from a JSON document.

The agent stores the document, and the plugin reads it. Reading is strict, because a field that is silently dropped
would weaken a check. The file that contains the document has the format version.
"""

from __future__ import annotations

from typing import Annotated, Any

from pydantic import BaseModel, ConfigDict, Field, ValidationError
from pydantic.alias_generators import to_camel

from ccf_operator.ccf.answer_fields import TransactionID
from ccf_operator.ccf.governance.state import MemberState
from ccf_operator.inputs.user_text import BadInput
from ccf_operator.member.records import Governance, Identity, Witnessed
from ccf_operator.model.identity import BadCertificate, key_fingerprint
from ccf_operator.model.text import printable_line

_FIX = "Use a file that ccf-member-agent wrote, and do not edit it"


class _Strict(BaseModel):
    model_config = ConfigDict(strict=True, extra="forbid", alias_generator=to_camel, defer_build=True)


class _Identity(_Strict):
    certificate: str
    key: str


class _Member(_Strict):
    member_id: str
    status: str
    certificate: str
    recovers: bool
    recovery_role: str | None
    data: Any
    encryption_key: str | None


class _Governance(_Strict):
    constitution: str
    members: list[_Member]
    recovery_threshold: Annotated[int, Field(ge=0)]
    join_policy: list[str]


class _Witnessed(_Strict):
    identity: _Identity
    tx_id: TransactionID | None
    receipt: str | None
    receipt_tx_id: TransactionID | None
    governance: _Governance | None
    open_proposals: list[str]
    encrypted_shares: list[str]


def to_document(witnessed: Witnessed) -> dict[str, Any]:
    """Return a document that `json.dumps` accepts."""
    return {
        "identity": {"certificate": witnessed.identity.certificate, "key": witnessed.identity.key},
        "txId": None if witnessed.tx_id is None else str(witnessed.tx_id),
        "receipt": witnessed.receipt,
        "receiptTxId": None if witnessed.receipt_tx_id is None else str(witnessed.receipt_tx_id),
        "governance": None if witnessed.governance is None else _governance_document(witnessed.governance),
        "openProposals": sorted(witnessed.open_proposals),
        "encryptedShares": sorted(witnessed.encrypted_shares),
    }


def _governance_document(governance: Governance) -> dict[str, Any]:
    return {
        "constitution": governance.constitution,
        "members": [
            {to_camel(name): getattr(member, name) for name in _Member.model_fields} for member in governance.members
        ],
        "recoveryThreshold": governance.recovery_threshold,
        "joinPolicy": sorted(governance.join_policy),
    }


def from_document(document: object, source: str = "the witness record") -> Witnessed:
    """Read a document that `to_document` returned. Raises BadInput, which names `source`."""
    try:
        found = _Witnessed.model_validate(document)
    except ValidationError as error:
        first = error.errors(include_url=False)[0]
        field = printable_line(".".join(map(str, first["loc"])), 100) or "the top level"
        problem = {"missing": "is missing", "extra_forbidden": "is unknown"}.get(first["type"], "is invalid")
        raise BadInput(f"{source} is damaged: {field} {problem}", _FIX) from None
    try:
        key = key_fingerprint(found.identity.certificate)
    except BadCertificate:
        raise BadInput(f"{source} is damaged: identity.certificate is not a PEM certificate", _FIX) from None
    if key != found.identity.key:
        raise BadInput(f"{source} is damaged: identity.key does not match the certificate", _FIX)
    return Witnessed(
        identity=Identity(found.identity.certificate, key),
        tx_id=found.tx_id,
        receipt=found.receipt,
        receipt_tx_id=found.receipt_tx_id,
        governance=None if found.governance is None else _governance(found.governance),
        open_proposals=frozenset(found.open_proposals),
        encrypted_shares=frozenset(found.encrypted_shares),
    )


def _governance(found: _Governance) -> Governance:
    members = tuple(MemberState(**dict(member)) for member in found.members)
    return Governance(found.constitution, members, found.recovery_threshold, frozenset(found.join_policy))
