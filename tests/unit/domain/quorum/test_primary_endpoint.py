"""Tests which pod gets the label that the primary Service selects."""

import pytest

from ccf_operator.api.node_status import Backfill, StopReason
from ccf_operator.domain.quorum.primary_endpoint import primary_label_changes
from ccf_operator.model import labels
from support.domain import given
from support.domain.given import NEW, OLD

HEALTHY = given.quorum("a", "b", "c")
ALONE = given.quorum("a", members="abc")


def changes(labeled, answers, deleting="", **fields_of_a):
    """Return the changes in order, for the nodes a, b and c and the foreign pod x."""
    nodes = [given.record(name, **{"serving": True, **(fields_of_a if name == "a" else {})}) for name in "abc"]
    pods = {
        name: given.pod(name, labels={labels.PRIMARY: "true"} if name in labeled else {}, deleting=name in deleting)
        for name in "abcx"
    }
    context = given.context(given.status(*nodes), pods=pods, answers=answers)
    return [(one.pod, one.service) for one in primary_label_changes(context)]


def test_only_the_primary_gets_the_label_even_during_its_backfill() -> None:
    assert changes("bx", HEALTHY) == [("b", None), ("x", None)]
    assert changes("", HEALTHY, backfill=Backfill.model_construct()) == [("a", OLD)]
    assert changes("a", HEALTHY) == []


def test_deposed_primary_loses_the_label_although_it_still_claims_to_lead() -> None:
    answers = ALONE | given.quorum("b", "c", members="abc", view=3)
    assert changes("a", answers) == [("a", None)]
    assert changes("", answers) == [("b", OLD)]


def test_without_a_visible_majority_the_label_stays_until_the_primary_steps_down() -> None:
    assert changes("a", {}) == changes("a", ALONE) == changes("", ALONE) == []
    assert changes("a", {"a": given.answers("a", configs=[given.config(*"abc")])}) == [("a", None)]


def test_primary_of_another_service_gets_no_label() -> None:
    assert changes("", given.quorum("a", "b", "c", key=NEW)) == []


@pytest.mark.parametrize(
    "fields", [{"serving": False}, {"stop": StopReason.REPLACED}, {"ended": given.terminated()}, {"deleting": "a"}]
)
def test_primary_that_must_not_serve_loses_the_label(fields) -> None:
    assert changes("a", HEALTHY, **fields) == [("a", None)]
