"""Mutation tests: for each recovery rule, the tests catch an operator that breaks it.

Most rules apply to decisions, and a simulation scenario detects the violation. The rules for rendered objects, `stage`
and node connections are covered by the unit tests of those components.
"""

import re
from inspect import signature
from pathlib import Path
from pkgutil import resolve_name
from typing import get_args

import pytest

from ccf_operator.domain import effects
from histories.mutations import (
    admission,
    cloud,
    components,
    decisions,
    fixed_scenarios,
    hangs,
    offers,
    openings,
    service,
    sites,
    undecryptable,
    verdicts,
)
from histories.mutations.mutation import PACKAGE, Mutation, UnitTest
from model.checks.invariants import rules_checked
from model.steps import scenarios

RULES_PAGE = Path(__file__).parents[3] / "docs" / "development" / "recovery-rules.md"
RULES = {int(number) for number in re.findall(r"^(\d+)\. ", RULES_PAGE.read_text(), re.MULTILINE)}
NOT_RAISED = pytest.fail.Exception
"""The failure of a test whose expected exception is not raised."""

FAMILIES = (
    fixed_scenarios,
    service,
    sites,
    hangs,
    cloud,
    admission,
    decisions,
    components,
    offers,
    openings,
    undecryptable,
    verdicts,
)
MUTATIONS = [mutation for family in FAMILIES for mutation in family.MUTATIONS]


def test_every_mutation_target_is_a_public_name() -> None:
    assert [mutation.target for mutation in MUTATIONS if re.search(r"\._[a-z]", mutation.target)] == []


def test_every_mutation_names_an_existing_target_and_test() -> None:
    for mutation in MUTATIONS:
        resolve_name(f"{PACKAGE}.{mutation.target}")
        if isinstance(test := mutation.caught_by, UnitTest):
            signature(test.function).bind_partial(**test.parameters)


def test_every_rule_has_a_mutation() -> None:
    assert {mutation.rule for mutation in MUTATIONS} == RULES


def test_every_decision_rule_has_an_invariant_or_a_listed_exception() -> None:
    """Some rules have no invariant that runs in every history.

    The Kubernetes model checks rule 3 when a candidate starts. Rules 19 to 21 do not apply to decisions. Rule 23 needs
    failing nodes, and rules 24 to 27 need long ledgers. Rules 28, 29 and 32 have their own histories, with faulty
    endpoints, zones and foreign nodes. Rules 33 to 36, 41 and 42 need an archive, and rule 37 needs a drill. The
    histories with hangs check rules 38 to 40, 43 and 49, and those with admission webhooks check rules 44 and 45.
    Those with foreign joiners check rules 46 and 47, and those with late hosts check rule 48.
    Those with a ledger that cannot be decrypted check rule 50.
    """
    assert rules_checked() | {3, 19, 20, 21, 23, 24, 25, 26, 27, 28, 29, *range(32, 51)} == RULES


def test_no_effect_deletes_a_volume() -> None:
    """Rule 16: the operator has no effect that deletes a PVC."""
    destroying = {kind.__name__ for kind in get_args(effects.Effect) if kind.__name__.startswith(("Delete", "Remove"))}
    assert destroying == {
        "DeletePod",
        "DeleteConfigMap",
        "DeleteRetiredNode",
        "RemoveFinalizer",
        "RemoveRecoveryBudget",
    }


@pytest.mark.slow
@pytest.mark.parametrize("mutation", MUTATIONS, ids=str)
async def test_a_broken_rule_is_caught(mutation: Mutation, monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    (tmp_path / "as it is").mkdir()
    (tmp_path / "broken").mkdir()
    if isinstance(mutation.caught_by, UnitTest):
        await mutation.show(tmp_path / "as it is")
    else:
        assert mutation.caught_by in scenarios.ALL, "test_scenarios.py shows that it ends well as it is"
    mutation.apply(monkeypatch)
    with pytest.raises((AssertionError, NOT_RAISED)):
        await mutation.show(tmp_path / "broken")
