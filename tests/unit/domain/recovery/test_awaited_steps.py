from dataclasses import replace
from typing import Any

import pytest

from ccf_operator.ccf.node_responses import NodeAnswers
from ccf_operator.domain.quorum.service import ServiceView
from ccf_operator.domain.recovery.awaited_steps import (
    AwaitedStep,
    DecryptionProgress,
    awaited_step,
    decryption_progress,
)
from support.domain.given import NEW, context, quorum, record, status, view

WAITING = "WaitingForRecoveryShares"


def recovering_answers(
    *names: str, status: str = WAITING, state: str = "PartOfNetwork", **fields: object
) -> dict[str, NodeAnswers]:
    known = {"key": NEW, "view": 5, "commit": "5.40"}
    return quorum(*names, status=status, state=state, **{**known, **fields})  # type: ignore[arg-type]


def service_view(answers: dict[str, NodeAnswers]) -> ServiceView:
    return view(context(status(*map(record, answers)), answers=answers), NEW)


def with_state(answers: dict[str, NodeAnswers], name: str, state: str, **fields: Any) -> dict[str, NodeAnswers]:
    """Return a copy of the answers in which one node has a different state."""
    reported = answers[name]
    assert reported.state is not None
    return {**answers, name: replace(reported, state=replace(reported.state, state=state, **fields))}


@pytest.mark.parametrize(
    ("status", "state", "awaited"),
    [
        ("Recovering", "PartOfPublicNetwork", AwaitedStep.ACCEPT_SERVICE),
        (WAITING, "PartOfPublicNetwork", AwaitedStep.RECOVERY_SHARES),
        (WAITING, "ReadingPrivateLedger", AwaitedStep.DECRYPTING),
        (WAITING, "PartOfNetwork", AwaitedStep.DEAD_END),
        ("Opening", "PartOfNetwork", AwaitedStep.OPENING),
        ("Open", "PartOfNetwork", AwaitedStep.OPENING),
        ("Open", "ReadingPrivateLedger", AwaitedStep.OPENING),
    ],
)
def test_awaited_step_follows_the_state_of_the_primary(status: str, state: str, awaited: AwaitedStep) -> None:
    assert awaited_step(service_view(recovering_answers("a", "b", status=status, state=state))) is awaited


def test_shares_are_awaited_even_if_a_backup_is_decrypting() -> None:
    behind = with_state(recovering_answers("a", "b", "c", state="PartOfPublicNetwork"), "b", "ReadingPrivateLedger")
    assert awaited_step(service_view(behind)) is AwaitedStep.RECOVERY_SHARES


def test_decrypting_backup_rules_out_a_dead_end() -> None:
    # If it is the primary when it finishes, it opens the service.
    assert (
        awaited_step(service_view(with_state(recovering_answers("a", "b", "c"), "c", "ReadingPrivateLedger")))
        is AwaitedStep.DECRYPTING
    )


def test_dead_end_requires_a_commit_in_the_view_of_the_primary() -> None:
    # The failed primary may have committed an opening that is not visible yet.
    assert awaited_step(service_view(recovering_answers("a", "b", commit="4.40"))) is AwaitedStep.OPENING


@pytest.mark.parametrize(
    ("version", "awaited"),
    [
        (None, AwaitedStep.DEAD_END),
        ("ccf-6.0.28", AwaitedStep.DEAD_END),
        ("ccf-7.0.17", AwaitedStep.DEAD_END),
        ("ccf-7.0.18", AwaitedStep.OPENING),
        ("ccf-7.0.22", AwaitedStep.OPENING),
    ],
)
def test_no_dead_end_in_versions_whose_next_primary_opens_the_service(
    version: str | None, awaited: AwaitedStep
) -> None:
    answers = {name: replace(reported, version=version) for name, reported in recovering_answers("a", "b").items()}
    assert awaited_step(service_view(answers)) is awaited


def test_no_step_is_awaited_without_a_primary() -> None:
    alone = {"a": recovering_answers("a", "b", "c")["a"]}
    assert awaited_step(service_view(alone)) is None


def test_decryption_progress_is_that_of_the_slowest_node() -> None:
    both = recovering_answers("a", "b", state="ReadingPrivateLedger")
    both = with_state(both, "a", "ReadingPrivateLedger", last_recovered_seqno=90, recovery_target_seqno=100)
    both = with_state(both, "b", "ReadingPrivateLedger", last_recovered_seqno=30, recovery_target_seqno=100)
    assert decryption_progress(service_view(both)) == DecryptionProgress(30, 100)


def test_decryption_progress_is_unknown_if_no_node_reports_it() -> None:
    assert decryption_progress(service_view(recovering_answers("a", "b"))) is None
    assert decryption_progress(service_view(recovering_answers("a", "b", state="ReadingPrivateLedger"))) is None, (
        "they do not say how far they are"
    )


def test_a_voter_that_may_still_be_decrypting_rules_out_a_dead_end():
    stuck = recovering_answers("a", "b", "c")
    assert awaited_step(service_view(stuck)) is AwaitedStep.DEAD_END
    for reported in (
        with_state(stuck, "c", "Hibernating"),
        {**stuck, "c": replace(stuck["c"], state=None)},
    ):
        assert awaited_step(service_view(reported)) is AwaitedStep.DECRYPTING
