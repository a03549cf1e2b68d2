"""The status names the cause when it asks for votes that the operator member would have made unnecessary."""

from dataclasses import replace

import pytest

from ccf_operator.api.reasons import MemberReason
from ccf_operator.api.required_action import ActionKind
from ccf_operator.domain.observation import OperatorMemberView
from model.governed import GovernedHistory


class HistoryWithSecretProblem(GovernedHistory):
    problem: MemberReason | None = None

    def observe(self, *arguments):
        observation = super().observe(*arguments)
        if self.problem is None:
            return observation
        return replace(observation, operator_member=OperatorMemberView("bank-operator", problem=self.problem))


@pytest.mark.parametrize("problem", [MemberReason.SECRET_FORBIDDEN, MemberReason.SECRET_MISSING])
def test_request_for_votes_names_the_problem_and_ends_with_its_repair(problem):
    history = HistoryWithSecretProblem()
    history.settle()
    history.open()
    history.settle()
    history.problem = problem
    history.kill(list(history.status.live_nodes())[-1].name)
    history.settle()

    assert history.requires_action(ActionKind.TRUST_OR_REMOVE_NODES)
    assert f"Secret bank-operator is not usable ({problem})" in history.status.message
    assert "repair the operator member" in history.status.next_step

    history.problem = None
    history.settle()
    assert history.is_healthy()
    assert problem not in history.status.message
