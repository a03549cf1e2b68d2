import pytest

from ccf_operator.api.service_status import LedgerVersions
from ccf_operator.ccf.versions.upgrades import updated_versions
from ccf_operator.ccf.versions.version import CCFVersion
from ccf_operator.model.txid import TxID

KNOWN = LedgerVersions(oldest="6.0.2", newest="6.0.28", running="6.0.2", running_since=0)


@pytest.mark.parametrize(
    ("known", "trusted", "expected"),
    [
        (None, [], None),
        (None, ["7.0.3", "7.0.1"], LedgerVersions(oldest="7.0.1", newest="7.0.3", running="7.0.1")),
        (KNOWN, [], KNOWN),
        (KNOWN, ["6.0.2", "6.0.28"], KNOWN),
        (KNOWN, ["6.0.28"], KNOWN.model_copy(update={"running": "6.0.28", "running_since": 40})),
        (KNOWN, ["7.0.1"], LedgerVersions(oldest="6.0.2", newest="7.0.1", running="7.0.1", running_since=40)),
    ],
)
def test_version_range_keeps_every_version_that_wrote_the_ledger(
    known: LedgerVersions | None, trusted: list[str], expected: LedgerVersions | None
) -> None:
    assert updated_versions(known, set(map(CCFVersion.parse, trusted)), TxID(2, 40)) == expected
