"""Checks that an open service descends from the witnessed one, over recoveries that the member missed (CCF facts §15).

`/node/tx` cannot show this, because a service in between may have reused the witnessed TxID. The receipt can: a node of
the witnessed service signed it, and the open service endorses that service's key. CCF derives the receipt's commit
evidence from the ledger secret, so attested code cannot produce it from a forged ledger. Other code can replay it.
"""

from cryptography.hazmat.primitives.serialization import Encoding

from ccf_operator.inputs import limits
from ccf_operator.member.errors import Untrusted
from ccf_operator.member.evidence_text import short
from ccf_operator.member.findings import CheckName, Finding, Result
from ccf_operator.member.receipts import verified
from ccf_operator.member.records import Identity, Witnessed
from ccf_operator.model.identity import endorsed_by, key_fingerprint, load_certificate


def check_descent(service: Identity, known: Witnessed, receipt: bytes | None) -> Finding:
    """Return a `Lineage` finding. `receipt` is what `service` returned for `known.receipt_tx_id`, if anything."""
    new, old, tx_id = f"Service {short(service.key)}", f"service {short(known.identity.key)}", known.receipt_tx_id
    if problem := _problem(service, known, receipt):
        message = f"{new} does not prove that it descends from {old}, which you last saw: {problem}."
        return Finding(CheckName.LINEAGE, Result.FAILED, message)
    return Finding(CheckName.LINEAGE, Result.PASSED, f"{new} endorses {old}, and proves its transaction {tx_id}.")


def _problem(service: Identity, known: Witnessed, receipt: bytes | None) -> str | None:
    if known.receipt_tx_id is None:
        return "your record has no receipt"
    if receipt is None:
        return f"it has not returned a receipt for transaction {known.receipt_tx_id}"
    try:
        verified(receipt, known.receipt_tx_id, known.identity)
    except Untrusted as error:
        return str(error)
    return None if _endorses(receipt, service, known.identity) else "its receipt does not endorse that service"


def _endorses(receipt: bytes, service: Identity, earlier: Identity) -> bool:
    try:
        [pem] = limits.load_json(receipt)["service_endorsements"]  # CCF skips the services in between
        der = load_certificate(pem).public_bytes(Encoding.DER)
        return key_fingerprint(pem) == earlier.key and endorsed_by(der, service.certificate)
    except ValueError, KeyError, TypeError:  # a COSE receipt has no endorsements
        return False
