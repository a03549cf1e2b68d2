"""A node is disregarded only after CCF has listed it as removable, and while no configuration contains it."""

import pytest

from ccf_operator.api.attempt_status import Candidate, Survey
from support.domain.given import attempt, configuration, node_id, record, status


def attempt_that_finds_the_node_at(seqno):
    survey = Survey.model_construct(configurations=[[node_id("x")]], configuration_seqnos=[seqno])
    return attempt(Candidate(volume="a", lineage=[0], survey=survey), configuration_seqno=10)


CONFIGURATIONS = {
    "committed": {"configuration": configuration(*"abx")},
    "pending": {"configuration": configuration(*"abc", pending=["abx"])},
    "discovered": {"attempt": attempt_that_finds_the_node_at(11)},
}


@pytest.mark.parametrize("where", CONFIGURATIONS)
def test_retired_node_counts_while_a_configuration_contains_it(where):
    node = record("x", stop="Retired")
    assert not status(node, **CONFIGURATIONS[where]).is_removed(node)


@pytest.mark.parametrize(("stop", "is_removed"), [("Retired", True), ("Fenced", False), (None, False)])
def test_node_of_an_earlier_configuration_is_removed_once_it_is_retired(stop, is_removed):
    node = record("x", stop=stop)
    known = status(node, configuration=configuration(*"abc"), attempt=attempt_that_finds_the_node_at(9))
    assert known.is_removed(node) is is_removed
