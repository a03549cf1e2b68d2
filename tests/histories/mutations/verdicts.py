"""The mutations that make the status give a false verdict on data loss."""

from ccf_operator.api.attempt_status import DataLoss, LossVerdict
from ccf_operator.domain.recovery.data_loss.verdict import HISTORY, judge_data_loss
from histories.mutations.mutation import Mutation, UnitTest
from model.steps import scenarios

_JUDGE = "domain.recovery.data_loss.verdict.judge_data_loss"


def _forget_earlier_attempts(status, attempt):
    return judge_data_loss(status.model_copy(update={"history": []}), attempt)


def _assume_complete_history(status, attempt):
    shorter = status.model_copy(update={"history": status.history[: HISTORY - 1]})
    return judge_data_loss(shorter, attempt)


def _accept_any_winner_as_proven(status, attempt):
    proven = attempt.model_copy(update={"lossless_since": attempt.winner.chosen_at})
    return judge_data_loss(status, proven)


def _always(verdict):
    return lambda *_: DataLoss(verdict=verdict)


def _verdicts(name: str, **parameters: object) -> UnitTest:
    return UnitTest("histories.service.test_loss_verdict", name, parameters)


MUTATIONS = (
    Mutation(
        8,
        "an approved recovery is reported as lossless",
        _JUDGE,
        _always(LossVerdict.RULED_OUT),
        scenarios.administrator_keeps_the_recovered_service,
    ),
    Mutation(
        8,
        "a lossless recovery is reported as a certain loss",
        _JUDGE,
        _always(LossVerdict.CERTAIN),
        scenarios.a_majority_is_killed,
    ),
    Mutation(
        8,
        "the verdict ignores the earlier attempts of a recovery",
        _JUDGE,
        _forget_earlier_attempts,
        _verdicts("test_proven_recovery_after_a_discarded_service_reports_a_possible_loss"),
    ),
    Mutation(
        8,
        "attempts that have left the history count as lossless",
        _JUDGE,
        _assume_complete_history,
        _verdicts("test_loss_is_not_ruled_out_after_its_attempt_has_left_the_history"),
    ),
    Mutation(
        8,
        "a winner that an earlier release chose without a proof counts as complete",
        _JUDGE,
        _accept_any_winner_as_proven,
        _verdicts("test_winner_that_an_earlier_release_chose_without_a_proof_reports_a_possible_loss"),
    ),
)
