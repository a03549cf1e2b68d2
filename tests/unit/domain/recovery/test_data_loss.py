from __future__ import annotations

import pytest

from ccf_operator.api.attempt_status import Attempt, CandidateResult
from ccf_operator.domain.recovery.data_loss.assessment import assess_ledgers
from ccf_operator.domain.recovery.data_loss.findings import AttemptNotRead, DiskDoubt
from ccf_operator.domain.recovery.data_loss.sentences import describe_assessment
from unit.domain.given import NEW, attempt, candidate, node_id, recovered, survey


def missing(of: Attempt, *, unproven: str = "") -> list[str]:
    """What may be, where the disks of all nodes but those of these names are known to hold all that was written."""
    doubtful = {node_id(name) for name in unproven}
    return describe_assessment(assess_ledgers(of, lambda node: DiskDoubt.OUT_OF_SERVICE if node in doubtful else None))


def test_where_nothing_was_recovered_all_is_missing() -> None:
    assert missing(attempt())


def test_only_what_was_recovered_proves_anything() -> None:
    damaged = candidate("a", result=CandidateResult.DAMAGED, tx_id="9.99", survey=survey("9.99"))
    assert missing(attempt(damaged, recovered("b", "2.20"))), "one of three ledgers cannot show what the others had"


@pytest.mark.parametrize(("size", "needed"), [(1, 1), (2, 1), (3, 2), (4, 2), (5, 3), (9, 5)])
def test_as_many_ledgers_are_needed_as_every_majority_meets(size: int, needed: int) -> None:
    names = "abcdefghi"[:size]

    def falls_short(ledgers: int) -> bool:
        found = [recovered(name, "2.20", survey=survey(configurations={10: names})) for name in names[:ledgers]]
        return bool(missing(attempt(*found, members=names)))

    assert not falls_short(needed)
    assert needed == 1 or falls_short(needed - 1)


def test_a_ledger_whose_machine_went_down_with_its_node_proves_less(wording) -> None:
    of = attempt(recovered("a", "2.20"), recovered("b", "2.20"), recovered("c", "2.20"))
    assert not missing(of, unproven="c")
    [finding] = assess_ledgers(of, lambda node: None if node == node_id("a") else DiskDoubt.OUT_OF_SERVICE).findings
    assert (finding.size, finding.needed, finding.doubts) == (3, 2, ((DiskDoubt.OUT_OF_SERVICE, 2),))
    [loss] = missing(of, unproven="bc")
    assert loss == wording


def test_each_doubt_about_a_ledger_has_its_own_explanation(wording) -> None:
    of = attempt(recovered("a", "2.20"), recovered("b", "2.20"))
    told = {}
    for doubt in DiskDoubt:
        [told[doubt.name]] = describe_assessment(assess_ledgers(of, lambda _node, doubt=doubt: doubt))
    assert len(set(told.values())) == len(DiskDoubt)
    assert told == wording


def test_a_volume_that_the_node_did_not_write_last_proves_nothing_of_it() -> None:
    of = attempt(recovered("a", "2.20"), recovered("b", "2.20"))
    of.node_volumes = {node_id("a"): "v-a"}
    assert missing(of)


def test_a_later_configuration_found_in_a_ledger_must_be_met_too(wording) -> None:
    # Members had moved on to c, d and e when the operator was not looking: a and b prove nothing of what those did.
    later = survey(configurations={10: "abc", 40: "cde"})
    of = attempt(recovered("a", "2.50", survey=later), recovered("b", "2.20"))
    [loss] = missing(of)
    assert "40" in loss
    assert loss == wording


def test_a_configuration_that_shrank_must_be_met_too() -> None:
    shrunk = survey(configurations={10: "abc", 30: "bc", 40: "c"})
    assert missing(attempt(recovered("a", "2.20"), recovered("b", "2.50", survey=shrunk)))
    assert not missing(attempt(recovered("a", "2.20"), recovered("b", "2.50", survey=shrunk), recovered("c", "2.50")))


def test_an_earlier_configuration_does_not_matter() -> None:
    grown = survey(configurations={1: "a", 5: "ab", 10: "abc"})
    assert not missing(attempt(recovered("a", "2.20", survey=grown), recovered("b", "2.20", survey=grown)))


def test_a_configuration_under_way_must_be_met_too() -> None:
    of = attempt(recovered("a", "2.20"), recovered("b", "2.20"), pending=[[node_id(n) for n in "cde"]])
    assert missing(of)


def test_more_changes_than_a_survey_can_tell_are_a_doubt() -> None:
    # Only the last few configurations are reported; here they begin after the one that was known.
    untold = survey(configurations={40: "abc", 50: "abd", 60: "abe", 70: "abc"})
    [loss] = missing(attempt(recovered("a", "2.80", survey=untold), recovered("b", "2.20")))[-1:]
    assert "v-a" in loss


def test_the_best_must_not_be_below_the_high_water_mark() -> None:
    candidates = [recovered("a", "2.20"), recovered("b", "2.20")]
    assert not missing(attempt(*candidates, base_high_water_mark="2.20"))
    [loss] = missing(attempt(*candidates, base_high_water_mark="2.21"))
    assert "2.21" in loss
    assert "2.20" in loss


def test_a_ledger_that_is_too_short_cannot_hold_what_was_committed_in_an_earlier_view() -> None:
    # A committed entry stays in every later view: where 2.99 was committed, a branch that ends at 4.60 lacks it.
    assert missing(attempt(recovered("a", "4.60"), recovered("b", "4.60"), base_high_water_mark="2.99"))


def test_a_service_that_may_have_been_opened_unseen_is_named(wording) -> None:
    unread = candidate("c", result=CandidateResult.UNREACHABLE, possibly_opened=[1])
    of = attempt(recovered("a", "2.20"), recovered("b", "2.20"), unread, node_volumes={})
    assessment = assess_ledgers(of, lambda _: None, NEW)
    assert AttemptNotRead("v-c", NEW) in assessment.findings
    (told,) = [loss for loss in describe_assessment(assessment) if "v-c" in loss]
    assert NEW[:8] in told
    assert told == wording
