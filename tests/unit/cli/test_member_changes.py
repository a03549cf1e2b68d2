from dataclasses import replace
from pathlib import Path

import pytest

from ccf_operator.ccf.governance import actions
from ccf_operator.cli.errors import Exit, Failure
from ccf_operator.cli.governance.consortium import ConsortiumMember
from ccf_operator.cli.governance.member_changes import (
    Membership,
    NewMember,
    can_give_shares_later,
    plan_addition,
    plan_removal,
    recovery_warning,
)
from ccf_operator.cli.new_network.options import read_constitution
from support.consortium.members import generate_member

ERIN = generate_member("erin")
NEW = NewMember(ERIN.certificate_pem, ERIN.encryption_public_key_pem, None, is_owner=False)
MAJORITIES = [(threshold, count) for count in range(1, 8) for threshold in range(count // 2 + 1, count + 1)]


def consortium(threshold, count):
    return Membership(
        tuple(ConsortiumMember(f"m{n}", f"{n}", "Active", "Participant") for n in range(count)), threshold
    )


def holders(state):
    return {one.name for one in state.people if one.recovery == "Participant"}


def add(state, replaced, is_built_in):
    """Run the command and acknowledge until nothing is due. Return each step with the state after it."""
    history = []
    while not isinstance(
        step := plan_addition(state, NEW, state.find(replaced), None, gives_shares_later=is_built_in), str
    ):
        state = state.after(step.actions)
        assert sum(one.status == "Active" for one in state.people if one.name in holders(state)) >= state.threshold
        history.append((step, state))
        assert len(history) <= 2
        state = replace(state, people=tuple(replace(one, status="Active") for one in state.people))
    return history


@pytest.mark.parametrize("is_built_in", [True, False])
@pytest.mark.parametrize("replaced", ["", "0"])
@pytest.mark.parametrize(("threshold", "count"), MAJORITIES)
def test_no_step_leaves_a_minority_or_two_shares_unless_the_constitution_forces_it(
    threshold, count, replaced, is_built_in
):
    history = add(consortium(threshold, count), replaced, is_built_in)
    is_forced = not is_built_in and (threshold == count if replaced else count == 1)
    for step, state in history:
        has_two_shares = bool(replaced) and {"m0", "erin"} <= holders(state)
        is_unsafe = has_two_shares or state.threshold * 2 <= len(holders(state))
        assert is_unsafe == (is_forced and step is history[0][0])
        assert is_unsafe == ("run this command again as soon as" in (step.warning or ""))
    final = history[-1][1]
    assert holders(final) == {"erin", *(f"m{n}" for n in range(bool(replaced), count))}
    assert final.threshold == max(threshold, len(holders(final)) // 2 + 1)


def test_second_proposal_waits_for_the_acknowledgement():
    (first, between), _ = add(consortium(2, 3), "", is_built_in=True)
    assert "run this command again" in first.then
    assert "not complete" in plan_addition(between, NEW, None, None, gives_shares_later=True)


def test_member_without_a_share_does_not_change_the_threshold():
    voter = replace(NEW, encryption_key=None)
    step = plan_addition(consortium(1, 3), voter, None, None, gives_shares_later=True)
    assert (step.actions, step.warning) == ([voter.action()], None)


def test_requested_minority_threshold_is_kept_with_a_warning():
    step = plan_addition(consortium(2, 3), NEW, None, 2, gives_shares_later=True)
    assert step.actions == [NEW.action()]
    assert "2 of 4" in step.warning


def test_removal_changes_the_threshold_before_the_rekey():
    step = plan_removal(consortium(3, 4), "0", 2)
    assert (step.actions, step.warning) == ([actions.set_recovery_threshold(2), actions.remove_member("0")], None)


@pytest.mark.parametrize(("threshold", "code"), [(None, Exit.UNSAFE), (4, Exit.USAGE)])
def test_removal_that_prevents_a_recovery_is_refused(threshold, code):
    with pytest.raises(Failure) as refused:
        plan_removal(consortium(3, 3), "0", threshold)
    assert refused.value.code is code


@pytest.mark.parametrize(
    ("action", "warns"),
    [
        (NEW.action(), True),
        (replace(NEW, is_owner=True).action(), True),
        (actions.set_recovery_threshold(1), True),
        (actions.set_member(ERIN.certificate_pem, member_data={"is_operator": True}), False),
        ({"name": "set_member", "args": {"cert": "not a certificate"}}, False),
        ({"name": "set_recovery_threshold", "args": [1]}, False),
    ],
)
def test_written_proposal_gets_a_warning_if_agents_would_refuse_its_result(action, warns):
    assert ("agents refuse" in (recovery_warning(consortium(2, 3), [action]) or "")) is warns


def test_only_the_built_in_constitution_gives_shares_later():
    assert can_give_shares_later("\n".join(read_constitution(()).values()))
    assert not can_give_shares_later((Path(__file__).parents[2] / "fixtures/ccf/constitution/actions.js").read_text())
