from ccf_operator.api.decision import Action
from ccf_operator.api.required_action import ActionKind
from ccf_operator.domain.presentation.message import (
    Message,
    Step,
    decision_step,
    for_decision,
    for_person,
    optional,
)
from ccf_operator.domain.presentation.offers import commands_for
from support.domain.given import context, status


def test_each_command_stands_alone_on_its_line() -> None:
    message = optional(Step("A."), Step("B:", "run b"), Step("C:", "run c"))
    assert message.next_step.splitlines() == ["A.", "B:", "run b", "C:", "run c"]


def test_quoted_text_gets_a_period() -> None:
    assert Message("A.").with_details(None, "B: quoted", "", "C: quoted").problem == "A. B: quoted. C: quoted."


def test_a_final_command_gets_no_period() -> None:
    steps = (Step("B:", "run b"),)
    assert str(Message("A: quoted", steps)) == "A: quoted. B:\nrun b"
    assert str(Message("", steps)) == "B:\nrun b"


def test_later_advice_does_not_replace_earlier_advice() -> None:
    first, second = optional(Step("a")), for_person(ActionKind.FIX_INPUTS, Step("b"))
    assert Message("p").with_advice(None).with_advice(first).with_advice(second) == Message("p", first.steps)


def test_later_advice_supplies_the_required_action_only_if_there_is_none() -> None:
    inputs, network = for_person(ActionKind.FIX_INPUTS, Step("a")), for_person(ActionKind.FIX_NETWORK, Step("b"))
    assert inputs.followed_by(network).required == inputs.required
    assert optional(Step("a")).followed_by(network).required == network.required


def test_a_decision_offers_the_plugin_first_and_requires_the_first_plain_command() -> None:
    ctx = context(status())
    adopt, ignore = (
        decision_step(ctx, "A:", Action.ADOPT, "t", volume="v"),
        decision_step(ctx, "B:", Action.IGNORE, "t"),
    )
    message = for_decision(Action.ADOPT, Step("Look:", "kubectl get pv"), adopt, ignore)
    plain = commands_for(ctx).decide(Action.ADOPT, "t", volume="v")
    assert (message.required.decision, message.required.command) == (Action.ADOPT, plain)
    lines = message.next_step.splitlines()
    assert lines.index("kubectl ccf recovery adopt bank --volume v -n default") < lines.index(plain)
