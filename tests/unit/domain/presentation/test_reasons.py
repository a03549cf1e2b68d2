import itertools

import pytest

from ccf_operator.api.reasons import Reason
from ccf_operator.api.status import Phase
from ccf_operator.domain.presentation.reasons import MEANINGS, Health
from ccf_operator.domain.recovery.awaited_steps import AwaitedStep
from support.domain.given import attempt


def test_every_reason_has_one_meaning_in_each_of_its_phases() -> None:
    places = [(phase, meaning.reason) for meaning in MEANINGS for phase in meaning.phases]
    assert len(places) == len(set(places))
    assert {reason for _, reason in places} == set(Reason)
    assert {phase for phase, _ in places} == set(Phase)


def test_every_awaited_step_is_a_reason() -> None:
    assert {awaited.value for awaited in AwaitedStep} <= {reason.value for reason in Reason}


def test_only_a_serving_network_needs_no_advice() -> None:
    assert [m.reason for m in MEANINGS if not m.do] == [m.reason for m in MEANINGS if m.health is Health.SERVES]


def test_every_blocked_reason_needs_an_administrator() -> None:
    assert {m.health for m in MEANINGS if Phase.BLOCKED in m.phases} == {Health.PERSON}


def test_a_reason_is_one_camel_case_word() -> None:
    assert all(reason.value.isalpha() and reason.value[0].isupper() for reason in Reason)


def test_descriptions_contain_no_pipes_or_newlines() -> None:
    assert not [text for text in itertools.chain(*((m.means, m.do) for m in MEANINGS)) if set("|\n") & set(text)]


@pytest.mark.parametrize(
    ("word", "read"), [("TwoServices", Reason.TWO_SERVICES), ("SomethingNew", None), ("", None), (None, None)]
)
def test_unknown_attempt_reason_parses_as_none(word: str | None, read: Reason | None) -> None:
    assert attempt(reason=word).reason is read
