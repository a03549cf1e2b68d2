import pytest

from ccf_operator.api.attempt_status import Attempt, CandidateResult
from ccf_operator.domain.recovery.data_loss.assessment import assess_ledgers
from ccf_operator.domain.recovery.data_loss.findings import AttemptNotRead, DiskDoubt
from ccf_operator.domain.recovery.data_loss.sentences import describe_assessment
from support.domain.given import NEW, attempt, candidate, node_id, recovered, survey


def possible_losses(of: Attempt, *, unproven: str = "") -> list[str]:
    """Return the possible losses, assuming that only the disks of the nodes in `unproven` may have lost writes."""
    doubtful = {node_id(name) for name in unproven}
    return describe_assessment(assess_ledgers(of, lambda node: DiskDoubt.OUT_OF_SERVICE if node in doubtful else None))


def test_loss_is_possible_if_nothing_was_recovered() -> None:
    assert possible_losses(attempt())


def test_damaged_ledger_does_not_count_toward_the_proof() -> None:
    damaged = candidate("a", result=CandidateResult.DAMAGED, tx_id="9.99", survey=survey("9.99"))
    assert possible_losses(attempt(damaged, recovered("b", "2.20"))), (
        "one of three ledgers cannot show what the others had"
    )


@pytest.mark.parametrize(("size", "needed"), [(1, 1), (2, 1), (3, 2), (4, 2), (5, 3), (9, 5)])
def test_recovered_ledgers_must_intersect_every_majority(size: int, needed: int) -> None:
    names = "abcdefghi"[:size]

    def falls_short(ledgers: int) -> bool:
        found = [recovered(name, "2.20", survey=survey(configurations={10: names})) for name in names[:ledgers]]
        return bool(possible_losses(attempt(*found, members=names)))

    assert not falls_short(needed)
    assert needed == 1 or falls_short(needed - 1)


def test_ledger_on_a_failed_host_does_not_count_toward_the_proof(wording) -> None:
    of = attempt(recovered("a", "2.20"), recovered("b", "2.20"), recovered("c", "2.20"))
    assert not possible_losses(of, unproven="c")
    [finding] = assess_ledgers(of, lambda node: None if node == node_id("a") else DiskDoubt.OUT_OF_SERVICE).findings
    assert (finding.size, finding.needed, finding.doubts) == (3, 2, ((DiskDoubt.OUT_OF_SERVICE, 2),))
    [loss] = possible_losses(of, unproven="bc")
    assert loss == wording


def test_each_doubt_about_a_ledger_has_its_own_explanation(wording) -> None:
    of = attempt(recovered("a", "2.20"), recovered("b", "2.20"))
    reported = {}
    for doubt in DiskDoubt:
        [reported[doubt.name]] = describe_assessment(assess_ledgers(of, lambda _node, doubt=doubt: doubt))
    assert len(set(reported.values())) == len(DiskDoubt)
    assert reported == wording


def test_volume_counts_only_for_the_node_that_wrote_it_last() -> None:
    of = attempt(recovered("a", "2.20"), recovered("b", "2.20"))
    of.node_volumes = {node_id("a"): "v-a"}
    assert possible_losses(of)


def test_proof_must_cover_a_later_configuration_found_in_a_ledger(wording) -> None:
    # The members changed to c, d and e unobserved. The ledgers of a and b do not show what those nodes committed.
    later = survey(configurations={10: "abc", 40: "cde"})
    of = attempt(recovered("a", "2.50", survey=later), recovered("b", "2.20"))
    [loss] = possible_losses(of)
    assert "40" in loss
    assert loss == wording


def test_proof_must_cover_a_configuration_that_shrank() -> None:
    shrunk = survey(configurations={10: "abc", 30: "bc", 40: "c"})
    assert possible_losses(attempt(recovered("a", "2.20"), recovered("b", "2.50", survey=shrunk)))
    assert not possible_losses(
        attempt(recovered("a", "2.20"), recovered("b", "2.50", survey=shrunk), recovered("c", "2.50"))
    )


def test_proof_ignores_earlier_configurations() -> None:
    grown = survey(configurations={1: "a", 5: "ab", 10: "abc"})
    assert not possible_losses(attempt(recovered("a", "2.20", survey=grown), recovered("b", "2.20", survey=grown)))


def test_proof_must_cover_a_pending_configuration() -> None:
    of = attempt(recovered("a", "2.20"), recovered("b", "2.20"), pending=[[node_id(n) for n in "cde"]])
    assert possible_losses(of)


def test_loss_is_possible_if_the_survey_omits_configurations() -> None:
    # Only the last few configurations are reported; here they begin after the one that was known.
    untold = survey(configurations={40: "abc", 50: "abd", 60: "abe", 70: "abc"})
    [loss] = possible_losses(attempt(recovered("a", "2.80", survey=untold), recovered("b", "2.20")))[-1:]
    assert "v-a" in loss


def test_best_ledger_below_the_high_water_mark_is_a_loss() -> None:
    candidates = [recovered("a", "2.20"), recovered("b", "2.20")]
    assert not possible_losses(attempt(*candidates, base_high_water_mark="2.20"))
    [loss] = possible_losses(attempt(*candidates, base_high_water_mark="2.21"))
    assert "2.21" in loss
    assert "2.20" in loss


def test_ledger_with_a_later_view_but_a_lower_seqno_than_the_high_water_mark_is_a_loss() -> None:
    # A committed entry stays in every later view: where 2.99 was committed, a branch that ends at 4.60 lacks it.
    assert possible_losses(attempt(recovered("a", "4.60"), recovered("b", "4.60"), base_high_water_mark="2.99"))


def test_unread_volume_of_a_possibly_opened_service_is_reported(wording) -> None:
    unread = candidate("c", result=CandidateResult.UNREACHABLE, possibly_opened=[1])
    of = attempt(recovered("a", "2.20"), recovered("b", "2.20"), unread, node_volumes={})
    assessment = assess_ledgers(of, lambda _: None, NEW)
    assert AttemptNotRead("v-c", NEW) in assessment.findings
    (reported,) = [loss for loss in describe_assessment(assessment) if "v-c" in loss]
    assert reported == wording


def test_configurations_without_a_recovered_ledger_share_one_finding() -> None:
    pending = [[node_id("b")], [node_id("b"), node_id("c")]]
    (reported,) = possible_losses(attempt(recovered("a", "2.20"), node_volumes={}, pending=pending))
    assert reported.endswith("The same applies to 2 other configurations.")


def test_unread_volumes_share_one_finding() -> None:
    unread = (candidate(name, result=CandidateResult.UNREACHABLE, possibly_opened=[1]) for name in "bc")
    losses = possible_losses(attempt(recovered("a", "2.20"), *unread))
    (reported,) = [loss for loss in losses if "could not be read" in loss]
    assert "v-b, v-c" in reported
