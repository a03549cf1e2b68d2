from typing import Any

import pytest

from ccf_operator.api.attempt_status import Attempt, CandidateResult
from ccf_operator.domain.recovery.ranking import best_candidate, find_forks, surpassed_candidates
from support.domain.given import NEW, OLD, attempt, candidate, recovered, survey


def best(of: Attempt) -> str | None:
    found = best_candidate(of)
    return found.volume if found is not None else None


def test_a_greater_view_beats_any_seqno() -> None:
    # CCF facts §8.3: 4.60 is the committed branch. An isolated primary continued to append up to 2.99.
    of = attempt(recovered("a", "2.99"), recovered("b", "4.60"), recovered("c", "2.41"))
    assert best(of) == "v-b"
    [fork] = find_forks(of)
    assert "v-a" in fork, "it goes on beyond where v-b began to differ; v-c does not"


def test_seqnos_are_compared_as_numbers_and_equal_ledgers_by_name() -> None:
    assert best(attempt(recovered("a", "2.9"), recovered("b", "2.100"))) == "v-b"
    assert best(attempt(recovered("b", "2.20"), recovered("a", "2.20"))) == "v-a"


@pytest.mark.parametrize("a", [None, 10, 20])
@pytest.mark.parametrize("b", [None, 10, 20])
@pytest.mark.parametrize("shorter", [None, 10, 20])
def test_snapshots_do_not_affect_the_ranking(a: int | None, b: int | None, shorter: int | None) -> None:
    # A snapshot only shortens the replay.
    of = attempt(
        recovered("s", "2.19", snapshot=shorter), recovered("b", "2.20", snapshot=b), recovered("a", "2.20", snapshot=a)
    )
    assert best(of) == "v-a"


@pytest.mark.parametrize("shorter", [None, 10])
@pytest.mark.parametrize("longer", [None, 10])
def test_longer_ledger_wins_even_if_a_shorter_one_recovers_first(shorter: int | None, longer: int | None) -> None:
    first = recovered("a", "2.19", snapshot=shorter)
    replaying = candidate("b", survey=survey("2.20"), stage="Reading", snapshot=longer)
    assert surpassed_candidates(attempt(first, replaying)) == [], "it is waited for"
    assert best(attempt(first, recovered("b", "2.20", snapshot=longer))) == "v-b"


@pytest.mark.parametrize(
    "result",
    [
        CandidateResult.EMPTY,
        CandidateResult.DAMAGED,
        CandidateResult.WRONG_SERVICE,
        CandidateResult.UNREACHABLE,
        CandidateResult.TIMED_OUT,
    ],
)
def test_only_a_recovered_candidate_can_win(result: CandidateResult) -> None:
    other = candidate("a", result=result, tx_id="9.99", survey=survey("9.99"))
    assert best(attempt(other, recovered("b", "2.20"))) == "v-b"
    assert best(attempt(other)) is None


def is_surpassed(last_signed: str | None = "2.20", *, sound: bool = True, service: str | None = OLD, **of: Any) -> bool:
    """Return whether a surveyed candidate without a result is surpassed by a candidate that recovered 2.20."""
    read = survey(last_signed).model_copy(update={"sound": sound, "service_key": service})
    other = candidate("b", **{"survey": read, "stage": "Reading", **of})
    return surpassed_candidates(attempt(recovered("a", "2.20"), other)) == [other]


def test_candidate_that_cannot_exceed_the_best_ledger_is_not_awaited() -> None:
    assert is_surpassed()
    assert is_surpassed("2.19")
    assert not is_surpassed("2.21")
    assert not is_surpassed("3.5")


@pytest.mark.parametrize(
    "known",
    [
        {"last_signed": "1.25"},
        {"last_signed": None},
        {"sound": False},
        {"service": NEW},
        {"service": None},
        {"survey": None},
        {"stage": "Staging"},
        {"result": CandidateResult.DAMAGED},
    ],
    ids=[
        "on another branch",
        "empty",
        "damaged",
        "of another service",
        "whose",
        "unread",
        "read by the node before it",
        "with a result",
    ],
)
def test_candidate_is_not_surpassed_unless_its_ledger_is_a_known_prefix_of_the_best(known: dict[str, Any]) -> None:
    assert not is_surpassed(**known)


def test_untried_equal_candidate_is_awaited_if_the_best_was_already_tried() -> None:
    """The first ledger failed to decrypt. An equal ledger may succeed."""
    read = survey().model_copy(update={"service_key": OLD})
    others = [candidate(name, survey=read, stage="Reading") for name in "bc"]
    of = attempt(recovered("a", "2.20"), *others, tried=["v-a", "v-b"])
    assert surpassed_candidates(of) == others[:1]


def test_no_candidate_is_surpassed_when_a_volume_is_pinned() -> None:
    read = survey().model_copy(update={"service_key": OLD})
    of = attempt(recovered("a", "2.20"), candidate("b", survey=read), pinned="v-a")
    assert surpassed_candidates(of) == []


def test_attempt_without_candidates_has_no_best_candidate() -> None:
    assert best(attempt()) is None
