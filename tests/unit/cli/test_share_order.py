"""Which proposals could issue shares after a rekey, and which constitutions are known to prevent that."""

import pytest

from ccf_operator.cli.governance.share_order import issues_shares_once, shares_after_rekey
from support.docs.pages import ROOT

BUILT_IN = "\n".join(
    file.read_text() for file in sorted((ROOT / "operator/ccf_operator/constitution/default").glob("*.js"))
)


@pytest.mark.parametrize("rekey", ["remove_member", "trigger_ledger_rekey"])
@pytest.mark.parametrize(
    "issuing", ["set_recovery_threshold", "set_service_configuration", "trigger_recovery_shares_refresh"]
)
def test_only_shares_that_follow_a_rekey_are_found(rekey, issuing):
    def found(*names):
        return shares_after_rekey({"name": name} for name in names)

    assert found(rekey, issuing) == found(issuing, rekey, "set_user", issuing) == (rekey, issuing)
    assert found(issuing, rekey, "set_member") is None
    assert found(rekey, rekey) is None


@pytest.mark.parametrize(
    "source",
    [BUILT_IN, BUILT_IN.replace("\n", "\r\n"), BUILT_IN + 'defineAction("nothing", { apply() {} });'],
    ids=["unchanged", "other line ends", "another action"],
)
def test_built_in_constitution_issues_shares_once(source):
    assert issues_shares_once(source)


@pytest.mark.parametrize(
    "source",
    [
        "",
        (ROOT / "tests/fixtures/ccf/constitution/actions.js").read_text(),
        BUILT_IN.replace("requests.rekey = true;", "ccf.node.triggerLedgerRekey();"),
        BUILT_IN.replace("} else if (newShares", "} if (newShares"),
        BUILT_IN + 'defineAction("early", { apply: (_, asked) => updateRecoveryShares(recoveryState(), asked) });',
        BUILT_IN.replace("updateRecoveryShares(before, requests);", "").replace(
            "definition.apply(withoutNulls(args), requests));",
            "{ definition.apply(withoutNulls(args), requests); updateRecoveryShares(before, requests); });",
        ),
    ],
    ids=["empty", "shares for each action", "early rekey", "both calls", "second update", "update in the loop"],
)
def test_other_text_proves_nothing(source):
    assert not issues_shares_once(source)
