from __future__ import annotations

from ccf_operator.api.decision import Action
from ccf_operator.api.required_action import ActionKind
from ccf_operator.domain.presentation.message import Message, Step, for_decision, for_person, optional


def test_punctuation_never_touches_a_command() -> None:
    message = optional(Step("a"), Step("b", "run b"), Step("c", "run c"))
    assert message.next_step == "a. b: run b . c: run c"


def test_the_first_advice_stays() -> None:
    first, second = optional(Step("a")), for_person(ActionKind.FIX_INPUTS, Step("b"))
    assert Message("p").with_advice(None).with_advice(first).with_advice(second) == Message("p", first.steps)


def test_later_advice_supplies_the_required_action_only_if_there_is_none() -> None:
    inputs, network = for_person(ActionKind.FIX_INPUTS, Step("a")), for_person(ActionKind.FIX_NETWORK, Step("b"))
    assert inputs.followed_by("Also", network).required == inputs.required
    assert optional(Step("a")).followed_by("Also", network).required == network.required


def test_a_decision_requires_its_first_command() -> None:
    message = for_decision(Action.APPROVE, Step("wait"), Step("a", "approve"), Step("b", "abort"))
    assert (message.required.decision, message.required.command) == (Action.APPROVE, "approve")
