import pytest

from ccf_operator.api.attempt_status import AttemptPhase
from ccf_operator.api.reasons import Reason
from ccf_operator.api.service_status import QuorumStatus, ServiceStatus, Verdict
from ccf_operator.api.status import Phase
from ccf_operator.domain.phase.facts import Facts
from ccf_operator.domain.phase.rules import OUTCOMES, RULES, Rule, decide_phase
from ccf_operator.domain.presentation.reasons import MEANINGS
from support.domain.given import OLD, attempt, context, record, recovered, status


def test_the_rules_produce_exactly_the_documented_phases_and_reasons() -> None:
    documented = {(phase, meaning.reason) for meaning in MEANINGS for phase in meaning.phases}
    only_in_conditions = {(Phase.RUNNING, Reason.NODES_MISSING), (Phase.RUNNING, Reason.SERVICE_UNAVAILABLE)}
    assert documented - only_in_conditions == OUTCOMES


def test_no_rule_follows_the_default_of_its_group() -> None:
    assert [rule for _, rules in RULES for rule in rules[:-1] if rule == Rule(rule.phase, rule.reason)] == []


@pytest.mark.parametrize(
    ("deleting", "outdated", "reason"),
    [(True, True, Reason.DELETED), (False, True, Reason.STATUS_OUTDATED), (False, False, Reason.NAME_TAKEN)],
)
def test_the_first_rule_that_applies_wins(deleting: bool, outdated: bool, reason: Reason) -> None:
    ctx = context(status(service=ServiceStatus()), deleting=deleting, name_taken=("Service bank",))
    assert decide_phase(Facts(ctx, is_status_outdated=outdated)).reason is reason


@pytest.mark.parametrize("phase", [Phase.CREATING, Phase.AWAITING_OPEN])
def test_a_suspected_loss_before_the_opening_keeps_the_phase(phase: Phase) -> None:
    unopened, suspected = ServiceStatus(public_key=OLD), QuorumStatus(verdict=Verdict.SUSPECTED)
    state = decide_phase(Facts(context(status(record("a"), phase=phase, service=unopened, quorum=suspected))))
    assert (state.phase, state.reason) == (phase, Reason.QUORUM_SUSPECTED)


def test_an_edited_reason_of_an_attempt_is_not_reported() -> None:
    edited = attempt(recovered("a", "2.20"), phase=AttemptPhase.AWAITING_APPROVAL, reason="Running")
    state = decide_phase(Facts(context(status(attempt=edited))))
    assert (state.phase, state.reason) == (Phase.BLOCKED, Reason.APPROVAL_REQUIRED)
