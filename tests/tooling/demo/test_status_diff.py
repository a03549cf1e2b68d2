from __future__ import annotations

from ccf_operator.api.attempt_status import AttemptResult, AttemptSummary, CandidateResult, Timeline
from ccf_operator.api.node_status import Command
from ccf_operator.api.service_status import QuorumStatus, Verdict
from ccf_operator.api.status import NetworkStatus, Phase
from e2e.demo.status_diff import StatusChange, Tone, changes
from tooling.demo.statuses import NOON, attempt, candidate, killed, node, winner

NOTHING = NetworkStatus()
PLAIN = StatusChange("").tone


def check(told: list[StatusChange], wording, *expected: tuple[Tone, str]) -> None:
    """Each change has its tone and mentions its facts, which are separated by spaces."""
    for change, (tone, facts) in zip(told, expected, strict=True):
        assert change.tone is tone
        assert all(fact in change.text for fact in facts.split())
    assert [change.text for change in told] == wording


def test_the_same_status_again_is_no_news() -> None:
    status = NetworkStatus(
        phase=Phase.RECOVERING,
        nodes=[node("bank-0", ended=killed())],
        attempt=attempt(candidate("ledger-0", node="bank-3")),
        quorum=QuorumStatus(verdict=Verdict.LOST),
        next_step="do something",
    )
    assert changes(status, status) == []


def test_nodes_start_join_and_end(wording) -> None:
    planned = NetworkStatus(nodes=[node("bank-0", Command.START)])
    joined = NetworkStatus(nodes=[node("bank-0", Command.START, joined_at=NOON)])
    ended = NetworkStatus(nodes=[node("bank-0", Command.START, joined_at=NOON, ended=killed())])
    check(changes(NOTHING, planned), wording, (PLAIN, "bank-0 Start ledger-bank-0"))
    check(changes(planned, joined), wording, (Tone.GOOD, "bank-0"))
    check(changes(joined, ended), wording, (Tone.BAD, "bank-0 ContainerTerminated 137"))


def test_a_node_that_was_told_to_stop_is_no_bad_news(wording) -> None:
    stopping = NetworkStatus(nodes=[node("bank-1", stop="Loser")])
    ended = NetworkStatus(nodes=[node("bank-1", stop="Loser", ended=killed())])
    check(changes(stopping, ended), wording, (PLAIN, "bank-1 Loser"))


def test_a_node_stopped_after_its_end_was_not_told_to() -> None:
    running = NetworkStatus(nodes=[node("bank-1")])
    ended = NetworkStatus(nodes=[node("bank-1", stop="Fenced", ended=killed())])
    assert [change.tone for change in changes(running, ended)] == [Tone.BAD]


def test_verdicts_come_with_their_reason(wording) -> None:
    lost = NetworkStatus(quorum=QuorumStatus(verdict=Verdict.LOST, message="two have ended"))
    check(changes(NOTHING, lost), wording, (Tone.BAD, "Lost two have ended"))
    assert changes(lost, NOTHING) == []


def test_an_attempt_begins_with_its_proof(wording) -> None:
    told = changes(NOTHING, NetworkStatus(attempt=attempt(candidate("ledger-0"))))
    assert [change.text for change in told] == wording
    assert "  bank-0: ended" in [change.text for change in told]


def test_results_of_candidates_come_one_by_one(wording) -> None:
    begun = NetworkStatus(attempt=attempt(candidate("ledger-0"), candidate("ledger-1")))
    one = NetworkStatus(
        attempt=attempt(
            candidate("ledger-0", node="bank-3", result=CandidateResult.RECOVERED, tx_id="2.31"),
            candidate("ledger-1", node="bank-4"),
        )
    )
    two = NetworkStatus(
        attempt=attempt(
            candidate("ledger-0", node="bank-3", result=CandidateResult.RECOVERED, tx_id="2.31"),
            candidate("ledger-1", node="bank-4", result=CandidateResult.DAMAGED, detail="a chunk is cut"),
        )
    )
    check(
        changes(begun, one),
        wording,
        (PLAIN, "ledger-0 bank-3"),
        (Tone.GOOD, "ledger-0 Recovered 2.31"),
        (PLAIN, "ledger-1 bank-4"),
    )
    check(changes(one, two), wording, (Tone.BAD, "ledger-1 Damaged a chunk is cut"))


def test_the_winner_is_told_once(wording) -> None:
    recovered = candidate("ledger-0", node="bank-3", result=CandidateResult.RECOVERED, tx_id="2.31")
    before = NetworkStatus(attempt=attempt(recovered))
    after = NetworkStatus(attempt=attempt(recovered, winner=winner("ledger-0", "bank-3", "2.31")))
    check(changes(before, after), wording, (Tone.GOOD, "bank-3 2.31 ledger-0"))
    gone = after.model_copy(deep=True)
    assert gone.attempt is not None
    gone.attempt.timeline = Timeline(losers_gone_at=NOON)
    [change] = changes(after, gone)
    assert change.text == wording


def test_a_second_attempt_is_told_from_its_beginning(wording) -> None:
    first = NetworkStatus(attempt=attempt(candidate("ledger-0", node="bank-3")))
    second = first.model_copy(deep=True)
    assert second.attempt is not None
    second.attempt.number = 2
    told = [change.text for change in changes(first, second)]
    assert told == [change.text for change in changes(NOTHING, second)]
    assert told == wording


def test_ends_of_attempts_are_told_oldest_first(wording) -> None:
    def summary(number: int, result: AttemptResult) -> AttemptSummary:
        return AttemptSummary(number=number, result=result, message="why", ended_at=NOON)

    history = [summary(2, AttemptResult.SUCCEEDED), summary(1, AttemptResult.SUPERSEDED)]
    check(
        changes(NOTHING, NetworkStatus(history=history)),
        wording,
        (Tone.BAD, "1 Superseded why"),
        (Tone.GOOD, "2 Succeeded why"),
    )


def test_what_is_asked_of_people_is_told_when_it_changes() -> None:
    asking = NetworkStatus(phase=Phase.CREATING, next_step="members: vote")
    assert changes(NOTHING, asking) == [StatusChange("members: vote", Tone.ASK)]
    assert changes(asking, NOTHING) == []


def test_phases_are_told_with_their_message(wording) -> None:
    running = NetworkStatus(phase=Phase.RUNNING, message="the service is open")
    check(changes(NOTHING, running), wording, (Tone.GOOD, "Running the service is open"))


def test_the_members_get_no_instructions_during_a_recovery() -> None:
    recovering = NetworkStatus(attempt=attempt())
    assert changes(recovering, recovering.model_copy(update={"next_step": "vote"})) == []
