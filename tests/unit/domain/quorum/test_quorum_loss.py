import pytest
from hypothesis import given
from hypothesis import strategies as st

from ccf_operator.domain.quorum.quorum_loss import Testimony as Witness
from ccf_operator.domain.quorum.quorum_loss import (
    agreed_primary,
    deciding_minority,
    has_lost_majority,
    judge_loss,
    majority,
    possible_configurations,
)

A, B, C, D, E = "aaaaaaaa", "bbbbbbbb", "cccccccc", "dddddddd", "eeeeeeee"


def members(*ids: str) -> frozenset[str]:
    return frozenset(ids)


@pytest.mark.parametrize(("size", "quorum", "deciding"), [(1, 1, 1), (2, 2, 1), (3, 2, 2), (4, 3, 2), (5, 3, 3)])
def test_majority_and_deciding_minority_follow_the_configuration_size(size: int, quorum: int, deciding: int) -> None:
    assert (majority(size), deciding_minority(size)) == (quorum, deciding)


@given(st.integers(1, 9).flatmap(lambda n: st.tuples(st.just(n), st.integers(0, n))))
def test_majority_is_lost_exactly_when_fewer_than_a_majority_remain(case: tuple[int, int]) -> None:
    size, gone = case
    nodes = frozenset(str(i) for i in range(size))
    ended = frozenset(str(i) for i in range(gone))
    assert has_lost_majority(nodes, ended) == (size - gone < size // 2 + 1)


def is_loss_proven(
    ended: frozenset[str],
    *testimonies: Witness,
    committed: frozenset[str] = members(A, B, C),
    pending: tuple[frozenset[str], ...] = (),
    maybe_trusted: frozenset[str] = members(),
) -> bool:
    return judge_loss(possible_configurations(committed, pending, maybe_trusted), ended, testimonies).proven


def test_terminated_majority_proves_the_loss() -> None:
    assert is_loss_proven(members(B, C))


def test_terminated_minority_does_not_prove_the_loss() -> None:
    assert not is_loss_proven(members(B))


def test_nothing_is_proven_without_a_committed_configuration() -> None:
    assert not is_loss_proven(members(B, C), committed=members())


def test_possibly_trusted_joiners_can_prevent_the_proof() -> None:
    assert is_loss_proven(members(A, B))
    assert not is_loss_proven(members(A), committed=members(A), maybe_trusted=members(B, C))
    assert not is_loss_proven(members(A, B), maybe_trusted=members(D, E))


def test_pending_configuration_must_also_be_lost() -> None:
    assert not is_loss_proven(members(A, B), pending=(members(A, B, C, D, E),))


def test_a_survivor_with_a_newer_living_configuration_vetoes() -> None:
    survivor = Witness(C, (members(C, D, E),), None)
    assert not is_loss_proven(members(A, B), survivor)


def test_a_survivor_that_sees_a_living_primary_vetoes() -> None:
    assert not is_loss_proven(members(A, B), Witness(C, (members(A, B, C),), D))


def test_survivor_that_reports_a_terminated_primary_does_not_veto() -> None:
    assert is_loss_proven(members(A, B), Witness(C, (members(A, B, C),), A))


def test_a_survivor_that_still_leads_a_lost_configuration_does_not_veto() -> None:
    assert is_loss_proven(members(A, B), Witness(C, (members(A, B, C),), C))


def test_a_primary_needs_a_majority_that_agrees_in_the_same_view() -> None:
    config = [members(A, B, C)]
    assert agreed_primary(config, {A: (A, 2), B: (A, 2)}) == A
    assert agreed_primary(config, {A: (A, 2), B: (None, 3), C: (None, 3)}) is None
    assert agreed_primary(config, {A: (A, 2), B: (B, 4), C: (B, 4)}) == B
    assert agreed_primary(config, {A: (A, 2), B: (A, 3)}) is None
    assert agreed_primary([*config, members(A, D, E)], {A: (A, 2), B: (A, 2)}) is None
