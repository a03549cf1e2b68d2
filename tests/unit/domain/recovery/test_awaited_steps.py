from __future__ import annotations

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
from unit.domain.given import NEW, context, quorum, record, status, view

WAITING = "WaitingForRecoveryShares"


def led(*names: str, status: str = WAITING, state: str = "PartOfNetwork", **fields: object) -> dict[str, NodeAnswers]:
    known = {"key": NEW, "view": 5, "commit": "5.40"}
    return quorum(*names, status=status, state=state, **{**known, **fields})  # type: ignore[arg-type]


def service_view(answers: dict[str, NodeAnswers]) -> ServiceView:
    return view(context(status(*map(record, answers)), answers=answers), NEW)


def other(answers: dict[str, NodeAnswers], name: str, state: str, **fields: Any) -> dict[str, NodeAnswers]:
    """The same, but one node is in another state."""
    said = answers[name]
    assert said.state is not None
    return {**answers, name: replace(said, state=replace(said.state, state=state, **fields))}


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
def test_by_the_state_of_the_primary(status: str, state: str, awaited: AwaitedStep) -> None:
    assert awaited_step(service_view(led("a", "b", status=status, state=state))) is awaited


def test_a_backup_in_another_state_does_not_change_what_the_primary_takes() -> None:
    behind = other(led("a", "b", "c", state="PartOfPublicNetwork"), "b", "ReadingPrivateLedger")
    assert awaited_step(service_view(behind)) is AwaitedStep.RECOVERY_SHARES


def test_it_is_no_dead_end_while_a_backup_is_still_reading() -> None:
    # It may be the primary when it is done, and opens the service then.
    assert awaited_step(service_view(other(led("a", "b", "c"), "c", "ReadingPrivateLedger"))) is AwaitedStep.DECRYPTING


def test_nor_before_the_primary_has_committed_in_its_own_view() -> None:
    # An opening that the dead primary had committed may still come to light.
    assert awaited_step(service_view(led("a", "b", commit="4.40"))) is AwaitedStep.OPENING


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
def test_nor_where_the_next_primary_opens_the_service_itself(version: str | None, awaited: AwaitedStep) -> None:
    answers = {name: replace(said, version=version) for name, said in led("a", "b").items()}
    assert awaited_step(service_view(answers)) is awaited


def test_without_a_primary_nothing_is_said() -> None:
    alone = {"a": led("a", "b", "c")["a"]}
    assert awaited_step(service_view(alone)) is None


def test_progress_is_that_of_the_node_farthest_behind() -> None:
    both = led("a", "b", state="ReadingPrivateLedger")
    both = other(both, "a", "ReadingPrivateLedger", last_recovered_seqno=90, recovery_target_seqno=100)
    both = other(both, "b", "ReadingPrivateLedger", last_recovered_seqno=30, recovery_target_seqno=100)
    assert decryption_progress(service_view(both)) == DecryptionProgress(30, 100)


def test_nobody_reading_means_no_progress() -> None:
    assert decryption_progress(service_view(led("a", "b"))) is None
    assert decryption_progress(service_view(led("a", "b", state="ReadingPrivateLedger"))) is None, (
        "they do not say how far they are"
    )


def test_a_voter_that_may_still_be_decrypting_rules_out_a_dead_end():
    stuck = led("a", "b", "c")
    assert awaited_step(service_view(stuck)) is AwaitedStep.DEAD_END
    for said in (
        other(stuck, "c", "Hibernating"),
        {**stuck, "c": replace(stuck["c"], state=None)},
    ):
        assert awaited_step(service_view(said)) is AwaitedStep.DECRYPTING
