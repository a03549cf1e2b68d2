"""Messages about a ledger that has no signature, and therefore no last signed transaction."""

from types import SimpleNamespace

from ccf_operator.backup.verification import contradiction
from ccf_operator.domain.recovery.results import describe_shortfall
from ccf_operator.model.txid import TxID

UNSIGNED = SimpleNamespace(sound=True, last_signed=None)
CLAIMED = TxID.parse("2.10")


def test_a_backup_without_a_signature_contradicts_its_manifest(wording) -> None:
    assert contradiction(SimpleNamespace(tx_id=CLAIMED), UNSIGNED, ()) == wording


def test_a_candidate_cannot_recover_a_ledger_without_a_signature(wording) -> None:
    assert describe_shortfall(CLAIMED, UNSIGNED) == wording
