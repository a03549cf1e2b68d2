"""The mutations that offer a harmful step without a warning."""

from ccf_operator.domain.presentation.consequences import LOSES_NOTHING
from histories.mutations.mutation import Mutation, UnitTest


def _without_warning(how: str, function: str, step: str) -> Mutation:
    return Mutation(
        28,
        f"{how} is offered without a warning",
        f"domain.presentation.consequences.{function}",
        lambda *_, **__: LOSES_NOTHING,
        UnitTest("histories.test_offered_steps", "test_step_that_loses_a_commit_has_a_warning", {"name": step}),
    )


MUTATIONS = (
    _without_warning("the taint", "of_taint", "taint"),
    _without_warning("an approval", "of_decision", "approve"),
    _without_warning("an approval without the archive", "of_decision", "approve without the archive"),
    _without_warning("resuming under a standing approval", "of_continuing", "resume"),
    Mutation(
        28,
        "the abort of a switchover is offered without a warning",
        "domain.presentation.consequences.of_decision",
        lambda *_, **__: LOSES_NOTHING,
        UnitTest(
            "histories.test_promises_of_no_loss",
            "test_abort_of_a_switchover_has_a_warning_if_the_standing_approval_then_loses_commits",
            {},
        ),
    ),
)
