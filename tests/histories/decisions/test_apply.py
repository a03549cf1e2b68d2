import pytest

from ccf_operator.api.attempt_status import Approval, Attempt, AttemptPhase, AttemptResult, CandidateResult, Winner
from ccf_operator.api.decision import Action
from ccf_operator.api.status import Phase
from ccf_operator.domain.recovery.ranking import best_candidate
from ccf_operator.domain.recovery.tokens import attempt_token
from ccf_operator.kube.parsing.objects import decision_view
from model.world import UID, World


def with_possible_loss() -> World:
    """A network that has lost two of its three volumes, and then all its nodes."""
    world = World().running()
    for name in sorted(world.claims)[1:]:
        del world.claims[name]
    world.kill(*world.living())
    world.settle()
    return world


def winner_of(world: World) -> Winner:
    assert world.status.attempt is not None
    assert world.status.attempt.winner is not None
    return world.status.attempt.winner


def approved_loss(world: World) -> list[str]:
    """Check that a winner is chosen, and return the approved data loss."""
    assert winner_of(world) is not None
    return world.attempt.approved_loss


def awaiting_approval(world: World) -> Attempt:
    attempt = world.status.attempt
    assert attempt is not None
    assert attempt.phase is AttemptPhase.AWAITING_APPROVAL
    return attempt


def manual_recovery() -> World:
    """A network in mode Manual whose three candidates have recovered."""
    world = World(recovery={"mode": "Manual"}).running()
    world.kill(*world.living())
    world.settle()
    return world


def test_recovery_with_possible_data_loss_continues_only_after_approval(wording) -> None:
    world = with_possible_loss()
    attempt = awaiting_approval(world)
    assert world.phase() is Phase.BLOCKED
    assert attempt.possible_loss
    assert attempt.token in world.status.next_step
    decision = world.decide(Action.APPROVE, attempt.token, reason="the rest is gone")
    world.settle()
    assert world.answer(decision) == "Applied"
    assert approved_loss(world) == attempt.possible_loss
    world.accept()
    world.settle()
    past = world.status.history[0]
    assert past.result is AttemptResult.SUCCEEDED
    assert past.approval is not None
    assert past.approval.decision == decision
    assert past.approval.reason == "the rest is gone"
    assert past.approval.possible_loss == attempt.possible_loss
    assert world.status.service.approved_loss is not None
    assert world.status.message == wording


def test_lossless_recovery_records_no_approved_loss() -> None:
    world = World().running()
    world.kill(*world.living())
    world.settle()
    world.accept()
    world.settle()
    assert world.status.history[0].result is AttemptResult.SUCCEEDED
    assert world.status.service.approved_loss is None


def test_manual_mode_chooses_no_winner_before_approval() -> None:
    world = manual_recovery()
    attempt = awaiting_approval(world)
    assert attempt.possible_loss == []
    assert attempt.winner is None
    world.decide(Action.APPROVE, attempt.token)
    world.settle()
    assert approved_loss(world) == []


@pytest.mark.parametrize("token", ["", "nonsense", "1-00000000-00000000"])
def test_a_wrong_token_approves_nothing(token: str) -> None:
    world = with_possible_loss()
    decision = world.decide(Action.APPROVE, token or awaiting_approval(world).token.rpartition("-")[0])
    world.settle()
    assert world.answer(decision) == "Refused"
    assert awaiting_approval(world).approval is None


def test_approval_token_is_refused_after_the_possible_loss_changes() -> None:
    world = manual_recovery()
    token = awaiting_approval(world).token
    attempt = awaiting_approval(world)
    world.decide(Action.EXCLUDE, token, volume=attempt.candidates[0].volume)
    world.settle()
    world.decide(Action.EXCLUDE, token, volume=attempt.candidates[1].volume)
    world.settle()
    assert awaiting_approval(world).possible_loss
    decision = world.decide(Action.APPROVE, token)
    world.settle()
    assert world.answer(decision) == "Refused"
    assert awaiting_approval(world).approval is None
    assert awaiting_approval(world).token in world.answered[decision][0][1]


def test_loss_that_grows_after_approval_requires_a_new_approval(wording) -> None:
    world = manual_recovery()
    attempt = awaiting_approval(world)
    world.decide(Action.APPROVE, attempt.token)
    for candidate in attempt.candidates[:2]:
        world.decide(Action.EXCLUDE, attempt.token, volume=candidate.volume)
    world.settle()
    assert awaiting_approval(world).approval is not None
    assert awaiting_approval(world).winner is None
    assert awaiting_approval(world).approval.decision in world.status.message
    assert world.status.message == wording


def test_approval_with_the_same_loss_text_but_another_token_does_not_apply() -> None:
    world = with_possible_loss()
    attempt = awaiting_approval(world)
    best = best_candidate(attempt)
    assert best is not None
    attempt.approval = Approval(
        decision="earlier",
        uid="uid-earlier",
        token=f"{attempt_token(UID, attempt)}-00000000",
        at=world.now,
        volume=best.volume,
        tx_id=best.tx_id,
        possible_loss=attempt.possible_loss,
    )
    world.settle()
    assert awaiting_approval(world).winner is None


def test_token_of_a_previous_attempt_is_refused() -> None:
    world = manual_recovery()
    first = awaiting_approval(world)
    world.decide(Action.ABORT, first.token)
    world.settle()
    assert world.status.paused is not None
    world.decide(Action.RESUME, world.status.paused.token)
    world.settle()
    assert awaiting_approval(world).number == first.number + 1
    late = [
        world.decide(action, first.token, volume=volume)
        for action, volume in [
            (Action.APPROVE, None),
            (Action.ABORT, None),
            (Action.PIN, first.candidates[0].volume),
            (Action.EXCLUDE, first.candidates[0].volume),
        ]
    ]
    world.settle()
    assert {world.answer(name) for name in late} == {"Refused"}
    assert awaiting_approval(world).number == first.number + 1


def test_an_excluded_volume_is_neither_chosen_nor_counted() -> None:
    world = manual_recovery()
    attempt = awaiting_approval(world)
    excluded = attempt.candidates[0]
    world.decide(Action.EXCLUDE, attempt.token, volume=excluded.volume)
    world.settle()
    found = next(c for c in awaiting_approval(world).candidates if c.volume == excluded.volume)
    assert found.result is CandidateResult.EXCLUDED
    assert excluded.node not in world.living()
    world.decide(Action.APPROVE, awaiting_approval(world).token)
    world.settle()
    assert winner_of(world).volume != excluded.volume


def test_nothing_is_started_on_a_volume_that_was_excluded_before_it_was_fenced() -> None:
    world = World(recovery={"mode": "Manual"}).running()
    silent, *others = world.living()
    world.silence(silent)
    world.kill(*others)
    world.step()
    attempt = world.status.attempt
    assert attempt is not None
    volume = next(r.volume for r in world.status.nodes if r.name == silent)
    world.decide(Action.EXCLUDE, attempt.token, volume=volume)
    world.step()
    world.kill(silent)
    world.settle()
    assert awaiting_approval(world).number == attempt.number
    assert all(r.volume != volume for r in world.status.nodes if r.attempt == attempt.number)


def test_the_pinned_volume_is_chosen() -> None:
    world = manual_recovery()
    attempt = awaiting_approval(world)
    last = attempt.candidates[-1]
    world.decide(Action.PIN, attempt.token, volume=last.volume)
    world.settle()
    assert awaiting_approval(world).possible_loss == []
    world.decide(Action.APPROVE, awaiting_approval(world).token)
    world.settle()
    assert winner_of(world).volume == last.volume


def test_pinning_a_lagging_volume_requires_approval_even_in_automatic_mode(wording) -> None:
    world = World().running()
    world.write(5)
    *_, behind = world.living()
    pod = world.pods[behind]
    assert pod.process is not None
    pod.process.slow = True
    world.write(5)
    world.step()
    pod.process.slow = False
    world.kill(*world.living())
    world.step()
    attempt = world.status.attempt
    assert attempt is not None
    world.decide(Action.PIN, attempt.token, volume=pod.volume)
    world.settle()
    assert any(pod.volume in loss for loss in awaiting_approval(world).possible_loss)
    assert awaiting_approval(world).possible_loss == wording
    assert awaiting_approval(world).winner is None


def test_abort_stops_all_nodes_and_pauses_recovery_until_a_resume() -> None:
    world = manual_recovery()
    attempt = awaiting_approval(world)
    decision = world.decide(Action.ABORT, attempt.token, reason="the machines come back tonight")
    world.settle()
    assert world.answer(decision) == "Applied"
    assert world.status.attempt is None
    assert world.status.history[0].result is AttemptResult.ABANDONED
    assert "the machines come back tonight" in world.status.history[0].message
    assert world.living() == []
    assert world.status.reason == "RecoveryPaused"
    paused = world.status.paused
    assert paused is not None
    assert paused.token in world.status.next_step
    for _ in range(30):
        world.step()
    assert world.status.attempt is None
    world.decide(Action.RESUME, paused.token)
    world.settle()
    assert awaiting_approval(world).number == attempt.number + 1


def test_abort_is_refused_after_members_accept_the_recovered_service() -> None:
    world = manual_recovery()
    token = awaiting_approval(world).token
    world.decide(Action.APPROVE, token)
    world.settle()
    assert world.phase() is Phase.AWAITING_MEMBERS
    world.vote()
    refused = world.decide(Action.ABORT, token)
    world.step()
    assert world.answer(refused) == "Refused"
    assert world.status.attempt is not None


def test_abort_keeps_the_commits_of_a_service_that_opened_between_reconciles() -> None:
    world = World().running()
    world.kill(*world.living())
    while (attempt := world.status.attempt) is None or attempt.winner is None:
        world.step()
    assert attempt.phase is AttemptPhase.JOINING
    world.accept()
    made = next(it for it in world.services if it.key == attempt.winner.public_key)
    committed = world.write_to(made, 5)
    world.kill(*world.living())
    decision = world.decide(Action.ABORT, attempt.token)
    world.settle()
    assert world.answer(decision) == "Applied"
    assert world.status.paused is not None
    world.decide(Action.RESUME, world.status.paused.token)
    world.settle()
    assert awaiting_approval(world).base_attempt == attempt.number
    assert max(c.tx_id for c in awaiting_approval(world).candidates if c.tx_id) == committed


@pytest.mark.parametrize("passes", [1, 2, 3, 4, 60])
def test_attempt_can_be_aborted_at_any_step_before_members_accept(passes: int) -> None:
    world = World().running()
    committed = world.write(5)
    world.kill(*world.living())
    for _ in range(passes):
        world.step()
    attempt = world.status.attempt
    assert attempt is not None
    decision = world.decide(Action.ABORT, attempt.token)
    world.settle()
    assert world.answer(decision) == "Applied"
    assert world.living() == []
    paused = world.status.paused
    assert paused is not None
    world.decide(Action.RESUME, paused.token)
    world.settle()
    assert winner_of(world).tx_id >= committed
    assert approved_loss(world) == []
    world.accept()
    world.settle()
    assert world.phase() is Phase.RUNNING


def test_abandoning_a_possibly_opened_service_requires_approval() -> None:
    world = World().running()
    world.kill(*world.living())
    world.settle()
    world.vote()
    world.step()
    kept = world.pods[world.living()[0]].volume
    world.kill(*world.living())
    for volume in set(world.claims) - {kept}:
        del world.claims[volume]
    world.settle()
    assert world.status.reason == "MayHaveOpened"
    asked = awaiting_approval(world)
    assert asked.token in world.status.next_step
    decision = world.decide(Action.APPROVE, asked.token)
    world.settle()
    assert world.answer(decision) == "Applied"
    past = world.status.history[0]
    assert past.result is AttemptResult.SUPERSEDED
    assert decision in past.message
    assert past.approval is not None
    assert past.approval.possible_loss == asked.possible_loss
    assert world.status.attempt is not None
    assert world.status.attempt.base_attempt is None
    assert world.status.attempt.approval is None, "what follows is another loss"


def test_decision_is_applied_once_despite_repeated_operator_crashes() -> None:
    world = manual_recovery()
    attempt = awaiting_approval(world)
    decision = world.decide(Action.ABORT, attempt.token)
    for _ in range(3):
        world.step(crash_after=0)
    assert world.answered == {}
    assert [d.name for d in world.status.decisions] == [decision]
    paused = world.status.paused
    assert paused is not None
    world.settle()
    assert world.answer(decision) == "Applied"
    assert len(world.status.history) == 1


def test_old_decision_records_are_pruned_only_after_their_results_are_written() -> None:
    world = manual_recovery()
    for _ in range(30):
        world.decide(Action.APPROVE, "nonsense")
    world.step(crash_after=0)
    assert len(world.status.decisions) == 30
    world.settle()
    assert len(world.answered) == 30
    world.step()
    assert len(world.status.decisions) == 20


def test_possible_loss_names_the_ledgers_that_show_the_service_was_opened(wording) -> None:
    world = World().running()
    world.kill(*world.living())
    world.settle()
    world.accept()
    gone, other, kept = (world.pods[name].volume for name in world.living())
    world.kill(*world.living())
    del world.claims[gone], world.claims[other]
    world.settle()
    world.decide(Action.PIN, awaiting_approval(world).token, volume=gone)
    world.settle()
    assert world.status.reason == "MayHaveOpened"
    losses = awaiting_approval(world).possible_loss
    assert any(kept in loss for loss in losses)
    assert not any(other in loss for loss in losses)
    assert losses == wording


@pytest.mark.parametrize(
    ("state", "conditions", "rewritten"),
    [("Refused", [], True), ("Refused", [{"type": "Stalled"}], False), ("Applied", [], False)],
)
def test_only_a_refusal_without_the_stalled_condition_is_answered_again(state, conditions, rewritten) -> None:
    world = World()
    raw = {
        "metadata": {"name": "old", "uid": "old"},
        "spec": {"network": "bank", "token": "1", "action": "Start"},
        "status": {"state": state, "message": "Why.", "at": "2026-01-01T00:00:00.000Z", "conditions": conditions},
    }
    world.history.decisions.append(decision_view(raw))
    world.step()
    assert world.answered == ({"old": [("Refused", "Why.")]} if rewritten else {})
    assert not world.status.decisions
