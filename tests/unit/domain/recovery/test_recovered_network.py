from dataclasses import replace
from typing import Any

import pytest

from ccf_operator.api.attempt_status import (
    Attempt,
    AttemptPhase,
    AttemptResult,
    AttemptSummary,
    Opening,
    PriorNetwork,
    Timeline,
)
from ccf_operator.api.node_status import Command, Ended, NodeRecord, TerminationEvidence
from ccf_operator.api.status import JoinFailures
from ccf_operator.ccf.node_responses import NodeAnswers
from ccf_operator.domain.draft import Draft
from ccf_operator.domain.quorum.quorum_loss import QuorumLoss
from ccf_operator.domain.recovery.awaited_joiners import awaited_joiners
from ccf_operator.domain.recovery.fencing import history_for_candidate
from ccf_operator.domain.recovery.ranking import best_candidate
from ccf_operator.domain.steps.attempt import reconcile_recovered_network
from ccf_operator.domain.steps.attempt_lifecycle import abandon_attempt, begin_attempt
from ccf_operator.model.txid import TxID
from support.domain.given import (
    NEW,
    OLD,
    answers,
    at,
    attempt,
    chosen_node,
    config,
    configuration,
    context,
    machine,
    node_id,
    pod,
    quorum,
    record,
    recovered,
    spec,
    status,
    terminated,
    view,
)

CHOSEN = chosen_node("r-a", service_certificate=f"PEM {NEW}")


def old_node(name: str, **fields: Any) -> NodeRecord:
    return record(name, ended=terminated(), released=True, stop="Fenced", **fields)


def winner(**fields: Any) -> NodeRecord:
    return record("r-a", volume="v-a", generation=1, command=Command.RECOVER, attempt=1, **fields)


def loser(**fields: Any) -> NodeRecord:
    return record("r-b", volume="v-b", generation=1, command=Command.RECOVER, attempt=1, **fields)


def joiner(name: str, **fields: Any) -> NodeRecord:
    known: dict[str, Any] = {"join_target": "r-a", "attempt": 1}
    return record(name, **{**known, **fields})


def running_attempt(**fields: Any) -> Attempt:
    known: dict[str, Any] = {
        "winner": CHOSEN,
        "phase": AttemptPhase.JOINING,
        "timeline": Timeline(proven_at=at(0), chosen_at=at(0)),
        "network": configuration("r-a").model_copy(update={"service": NEW}),
    }
    return attempt(recovered("a", "2.20"), recovered("b", "2.20"), **{**known, **fields})


def recovering_answers(*names: str, status: str = "Recovering", **fields: Any) -> dict[str, NodeAnswers]:
    """Return the answers of a recovering network of these nodes. The first is the primary."""
    state = "PartOfPublicNetwork" if status == "Recovering" else "PartOfNetwork"
    known: dict[str, Any] = {"key": NEW, "status": status, "state": state, "recovery_count": 1, "created": "4.21"}
    return quorum(*names, **{**known, **fields})


LOST = QuorumLoss(True, "")


def reconcile(
    *nodes: NodeRecord,
    of: Attempt | None = None,
    after: float = 0,
    base: Any = None,
    loss: QuorumLoss = LOST,
    **observed: Any,
) -> Draft:
    members = (old_node("a"), old_node("b"), old_node("c"))
    ctx = context(
        status(*members, *nodes, configuration=configuration("a", "b", "c"), attempt=of or running_attempt()),
        after=after,
        **observed,
    )
    assert ctx.status.attempt is not None
    reconcile_recovered_network(ctx, base or view(ctx), loss)
    return ctx


def attempt_of(ctx: Draft) -> Attempt:
    assert ctx.status.attempt is not None
    return ctx.status.attempt


def node(ctx: Draft, name: str) -> NodeRecord:
    found = ctx.status.node(name)
    assert found is not None
    return found


def new_joiners(ctx: Draft) -> list[NodeRecord]:
    return [r for r in ctx.status.nodes if r.name.startswith("bank-")]


def possibly_opened(ctx: Draft) -> PriorNetwork | None:
    return ctx.status.prior_network(Opening.POSSIBLE)


def last_result(ctx: Draft) -> AttemptResult:
    assert ctx.status.attempt is None
    return ctx.status.history[0].result


# Losers and joiners


def test_losers_are_stopped_and_joiners_are_planned_in_the_same_reconcile() -> None:
    ctx = reconcile(winner(), loser(), answers=recovering_answers("r-a"))
    assert node(ctx, "r-b").stop == "Loser"
    assert sorted((r.volume, r.generation) for r in new_joiners(ctx)) == [("v-b", 2), ("v-c", 1)]


def test_volume_of_a_loser_on_an_unready_host_is_not_used_for_a_joiner() -> None:
    down = {"m1": machine(), "m2": machine("m2", ready=False)}
    far = loser(machine=winner().machine and winner().machine.model_copy(update={"name": "m2", "uid": "uid-m2"}))  # type: ignore[union-attr]
    ctx = reconcile(winner(), far, answers=recovering_answers("r-a"), machines=down)
    assert node(ctx, "r-b").stop == "Loser"
    assert [(r.volume, r.generation) for r in new_joiners(ctx)] == [("v-c", 1)]
    assert {r.service_certificate for r in new_joiners(ctx)} == {f"PEM {NEW}"}
    assert {r.join_target for r in new_joiners(ctx)} == {"r-a"}


def test_recovery_pauses_while_the_quorum_loss_is_in_doubt() -> None:
    # A survivor that comes back with a configuration that could still form a majority.
    doubt = QuorumLoss(False, "node s reports a configuration that can still form a majority")
    ctx = reconcile(winner(), loser(), record("s", volume="v-c"), answers=recovering_answers("r-a"), loss=doubt)
    assert [node(ctx, name).stop for name in ("r-a", "r-b", "s")] == [None] * 3
    assert not new_joiners(ctx)
    assert attempt_of(ctx).reason == "LossDoubted"
    joined = [joiner("j1", joined_at=at(1)), joiner("j2", joined_at=at(1))]
    asked = reconcile(winner(), *joined, answers=recovering_answers("r-a", "j1", "j2"), loss=doubt)
    assert attempt_of(asked).phase is AttemptPhase.JOINING
    again = reconcile(winner(), *joined, answers=recovering_answers("r-a", "j1", "j2"), of=attempt_of(asked))
    assert (attempt_of(again).phase, attempt_of(again).reason) == (AttemptPhase.AWAITING_MEMBERS, None)


def test_time_without_a_primary_is_recorded_and_cleared() -> None:
    ctx = reconcile(winner(), joiner("j1"), joiner("j2"), answers={}, after=3)
    assert attempt_of(ctx).leaderless_since == at(3)
    assert attempt_of(reconcile(winner(), answers={}, of=attempt_of(ctx), after=5)).leaderless_since == at(3)
    assert (
        attempt_of(reconcile(winner(), answers=recovering_answers("r-a"), of=attempt_of(ctx), after=9)).leaderless_since
        is None
    )


def test_joiners_write_to_unused_generations() -> None:
    ctx = reconcile(winner(), loser(ended=terminated(), released=True), answers=recovering_answers("r-a"))
    for found in new_joiners(ctx):
        assert all(
            found.generation != other.generation
            for other in ctx.status.nodes
            if other.volume == found.volume and other is not found
        )


@pytest.mark.parametrize("status", ["WaitingForRecoveryShares"])
def test_no_joiner_starts_once_the_members_have_accepted(status: str) -> None:
    # CCF facts §0.18: from then on it would be Pending.
    assert not new_joiners(reconcile(winner(), answers=recovering_answers("r-a", status=status)))


def test_no_joiner_starts_without_a_primary_to_join() -> None:
    assert not new_joiners(reconcile(winner(), answers={}))


def test_members_are_asked_only_after_every_other_candidate_has_terminated() -> None:
    joined = [joiner("j1", joined_at=at(1)), joiner("j2", joined_at=at(1))]
    waiting = reconcile(
        winner(), loser(stop="Loser"), *joined, answers=recovering_answers("r-a", "j1", "j2"), after=500
    )
    assert attempt_of(waiting).phase is AttemptPhase.JOINING
    asked = reconcile(
        winner(), loser(stop="Loser", ended=terminated()), *joined, answers=recovering_answers("r-a", "j1", "j2")
    )
    assert attempt_of(asked).phase is AttemptPhase.AWAITING_MEMBERS


@pytest.mark.parametrize(
    ("result", "winner_volume", "asked"),
    [
        (AttemptResult.ABANDONED, "v-z", False),
        (AttemptResult.SUPERSEDED, None, False),
        (AttemptResult.SUPERSEDED, "v-other", False),
        (AttemptResult.SUPERSEDED, "v-z", True),
    ],
    ids=["chosen, and ended by a person", "none was chosen", "another was chosen", "chosen, and lost for good"],
)
def test_members_are_not_asked_while_they_could_open_a_candidate_of_an_earlier_attempt(
    result: AttemptResult, winner_volume: str | None, asked: bool
) -> None:
    earlier = record("r-z", volume="v-z", command=Command.RECOVER, attempt=1, stop=result.value)
    past = AttemptSummary(number=1, result=result, winner_volume=winner_volume, ended_at=at(-9))
    joined = [joiner(name, attempt=2, joined_at=at(0)) for name in ("j1", "j2")]
    members = (winner().model_copy(update={"attempt": 2}), *joined)
    of = running_attempt(number=2)
    ctx = context(
        status(*members, earlier, configuration=configuration("a", "b", "c"), attempt=of, history=[past]),
        answers=recovering_answers("r-a", "j1", "j2"),
    )
    assert ctx.status.attempt is not None
    reconcile_recovered_network(ctx, view(ctx), LOST)
    assert (attempt_of(ctx).phase is AttemptPhase.AWAITING_MEMBERS) is asked


def test_members_are_not_asked_while_the_recovering_network_has_no_primary() -> None:
    joined = [joiner("j1", joined_at=at(1)), joiner("j2", joined_at=at(1))]
    assert attempt_of(reconcile(winner(), *joined, answers={}, after=500)).phase is AttemptPhase.JOINING


def test_a_joiner_counts_when_it_has_caught_up() -> None:
    lagging = recovering_answers("r-a", "j1", "j2", commit="4.500")
    ctx = reconcile(winner(), joiner("j1"), joiner("j2"), answers=lagging)
    assert node(ctx, "j1").joined_at is None
    assert attempt_of(ctx).phase is AttemptPhase.JOINING
    ctx = reconcile(winner(), joiner("j1"), joiner("j2"), answers=recovering_answers("r-a", "j1", "j2"))
    assert node(ctx, "j1").joined_at is not None
    assert attempt_of(ctx).phase is AttemptPhase.AWAITING_MEMBERS


@pytest.mark.parametrize(
    ("caught_up", "started", "asked_after"),
    [
        pytest.param(30, 5, 90, id="the majority came later"),
        pytest.param(1, 50, 61, id="its container started later"),
    ],
)
def test_joiner_that_never_arrives_delays_a_majority_for_one_minute(caught_up, started, asked_after) -> None:
    nodes = [winner(joined_at=at(0)), joiner("j1", joined_at=at(caught_up)), joiner("j2", started_at=at(started))]
    responses = recovering_answers("r-a", "j1")
    assert attempt_of(reconcile(*nodes, answers=responses, after=asked_after - 1)).phase is AttemptPhase.JOINING
    late = reconcile(*nodes, answers=responses, after=asked_after + 1)
    assert attempt_of(late).phase is AttemptPhase.AWAITING_MEMBERS


def test_winner_waits_without_a_limit_for_joiners_that_never_arrive() -> None:
    nodes = [winner(joined_at=at(0)), joiner("j1", started_at=at(5)), joiner("j2", started_at=at(5))]
    assert attempt_of(reconcile(*nodes, answers=recovering_answers("r-a"), after=86400)).phase is AttemptPhase.JOINING


@pytest.mark.parametrize(
    ("committed", "pending", "first_joined_at", "awaited"),
    [
        pytest.param("r-a j1 j2", [], at(1), [], id="trusted"),
        pytest.param("r-a j1", ["r-a j1 j2"], at(1), [], id="trusted, but not committed yet"),
        pytest.param("r-a j1", [], at(1), ["j2"], id="not trusted"),
        pytest.param("r-a j1 j2", [], None, ["j1", "j2"], id="no majority has caught up"),
    ],
)
def test_majority_does_not_wait_for_a_trusted_joiner(committed, pending, first_joined_at, awaited) -> None:
    pending_ids = [[node_id(name) for name in names.split()] for names in pending]
    network = configuration(*committed.split()).model_copy(update={"service": NEW, "pending": pending_ids})
    nodes = [winner(joined_at=at(0)), joiner("j1", joined_at=first_joined_at), joiner("j2")]
    ctx = context(status(*nodes, attempt=running_attempt(network=network)), after=1)
    assert [one.name for one in awaited_joiners(ctx)] == awaited


def test_joiner_that_is_not_running_delays_the_members_for_one_minute() -> None:
    nodes = [winner(joined_at=at(0)), joiner("j1", joined_at=at(0)), joiner("j2")]
    pods = {"r-a": pod("r-a"), "j1": pod("j1"), "j2": pod("j2", ccf=pod("x").stage)}
    assert (
        attempt_of(reconcile(*nodes, answers=recovering_answers("r-a", "j1"), pods=pods, after=59)).phase
        is AttemptPhase.JOINING
    )
    assert (
        attempt_of(reconcile(*nodes, answers=recovering_answers("r-a", "j1"), pods=pods, after=61)).phase
        is AttemptPhase.AWAITING_MEMBERS
    )


def test_terminated_joiner_is_replaced_after_a_backoff() -> None:
    dead = joiner("j1", ended=terminated(after=100))
    first = reconcile(winner(), dead, joiner("j2"), answers=recovering_answers("r-a", "j2"), after=100)
    assert node(first, "j1").stop is not None
    assert not new_joiners(first)
    assert first.status.join_failures is not None
    assert first.status.join_failures.count == 1
    second = context(first.status, answers=recovering_answers("r-a", "j2"), after=106)
    reconcile_recovered_network(second, view(second), LOST)
    assert len(new_joiners(second)) == 1
    failed_often = first.status.model_copy(update={"join_failures": JoinFailures(count=6, last_at=at(100))})
    for after, expected in ((259, 0), (260, 1)):  # Six failures give a backoff of 160 seconds.
        later = context(failed_often, answers=recovering_answers("r-a", "j2"), after=after)
        reconcile_recovered_network(later, view(later), LOST)
        assert len(new_joiners(later)) == expected


def test_remaining_nodes_of_the_old_service_are_stopped() -> None:
    assert node(reconcile(winner(), record("s", volume="v-c"), answers=recovering_answers("r-a")), "s").stop is not None


def test_scaling_down_to_one_node_during_a_recovery_plans_no_joiners() -> None:
    assert not new_joiners(reconcile(winner(), answers=recovering_answers("r-a"), spec=spec(nodes=1)))


# Failures of the recovering network


def test_attempt_is_superseded_if_the_lone_winner_terminates_before_members_are_asked() -> None:
    ctx = reconcile(winner(ended=terminated()))
    assert last_result(ctx) is AttemptResult.SUPERSEDED
    assert possibly_opened(ctx) is None


def test_attempt_continues_if_the_winner_terminates_after_its_joiners_have_joined() -> None:
    network = configuration("r-a", "j1", "j2").model_copy(update={"service": NEW})
    ctx = reconcile(
        winner(ended=terminated()), joiner("j1"), joiner("j2"), of=running_attempt(network=network), answers={}
    )
    assert attempt_of(ctx).number == 1


@pytest.mark.parametrize(
    "of",
    [
        running_attempt(timeline=Timeline(chosen_at=at(-100))),
        running_attempt(phase=AttemptPhase.AWAITING_MEMBERS),
        running_attempt(timeline=Timeline(chosen_at=at(0), accepted_at=at(5))),
    ],
    ids=["the operator was away for long", "the members were asked", "they had accepted it"],
)
def test_lost_network_that_may_have_opened_is_recorded_as_a_prior_network(of: Attempt) -> None:
    # Clients may have written to it. Those commits must not be lost because the operator was not running.
    ctx = reconcile(winner(ended=terminated()), joiner("j1", ended=terminated()), of=of)
    assert last_result(ctx) is AttemptResult.SUPERSEDED
    prior = possibly_opened(ctx)
    assert prior is not None
    assert (prior.attempt, prior.public_key, prior.recovery_count) == (1, NEW, 1)
    assert prior.lineages == {"v-a": [0, 1], "v-j1": [0]}
    assert prior.node_volumes == {node_id("r-a"): "v-a", node_id("j1"): "v-j1"}


@pytest.mark.parametrize(
    ("snapshot", "exit_code", "since", "replays"),
    [
        pytest.param(167, 134, None, True, id="it gave up"),
        pytest.param(167, 137, None, False, id="it was killed"),
        pytest.param(None, 134, None, False, id="it had no snapshot"),
        pytest.param(167, 134, AttemptResult.SUPERSEDED, True, id="another attempt has led nowhere since"),
        pytest.param(167, 134, AttemptResult.SUCCEEDED, False, id="the service was recovered since"),
    ],
)
def test_next_attempt_uses_no_snapshots_after_a_winner_aborted_with_one(
    snapshot: int | None, exit_code: int, since: AttemptResult | None, replays: bool
) -> None:
    of = running_attempt()
    of.candidates[0].snapshot = snapshot
    ctx = reconcile(winner(ended=terminated().model_copy(update={"exit_code": exit_code})), of=of)
    assert last_result(ctx) is AttemptResult.SUPERSEDED
    if since is not None:
        ctx.status.history.insert(0, AttemptSummary(number=2, result=since, ended_at=at(0)))
    planned = [history_for_candidate(ctx.status, ctx.attempt, ctx.spec, one) for one in begin_attempt(ctx).candidates]
    assert {one.least_snapshot is None for one in planned} == {replays}


@pytest.mark.parametrize(
    ("snapshot", "no_snapshot", "failed_at", "lost_since", "replays"),
    [
        pytest.param(167, True, 5, -60, True, id="a joiner got no snapshot"),
        pytest.param(167, None, 5, -60, False, id="it failed otherwise"),
        pytest.param(167, True, -5, -60, False, id="it was of the service before"),
        pytest.param(None, True, 5, -60, False, id="the winner had none"),
        pytest.param(167, True, 5, 60, False, id="this is another loss"),
    ],
)
def test_next_attempt_uses_no_snapshots_after_joiners_failed_to_get_one(
    snapshot: int | None, no_snapshot: bool | None, failed_at: int, lost_since: int, replays: bool
) -> None:
    of = running_attempt()
    of.candidates[0].snapshot = snapshot
    ctx = reconcile(winner(), of=of, answers=recovering_answers("r-a"), after=10)
    ctx.status.join_failures = JoinFailures(count=1, last_at=at(failed_at), no_snapshot=no_snapshot)
    abandon_attempt(ctx, "a person says so")
    ctx.status.quorum.since = at(lost_since)
    planned = [history_for_candidate(ctx.status, ctx.attempt, ctx.spec, one) for one in begin_attempt(ctx).candidates]
    assert {one.least_snapshot is None for one in planned} == {replays}


def test_winner_that_lost_power_explains_why_its_joiners_got_no_snapshot() -> None:
    of = running_attempt()
    of.candidates[0].snapshot = 167
    lost = winner(ended=terminated().model_copy(update={"exit_code": 255}))
    ctx = context(status(lost, attempt=of, join_failures=JoinFailures(count=1, last_at=at(5), no_snapshot=True)))
    abandon_attempt(ctx, "The power failed.")
    assert ctx.status.history[0].failed_snapshot is None


def test_decryption_failure_is_reported_and_an_equal_ledger_is_chosen_next(wording) -> None:
    # CCF facts §4.6: damage in the private part may show only once the shares are there.
    aborted = terminated().model_copy(
        update={"exit_code": 134, "message": "Private recovery did not reach public ledger seqno"}
    )
    asked = running_attempt(phase=AttemptPhase.AWAITING_MEMBERS, timeline=Timeline(chosen_at=at(0), accepted_at=at(5)))
    ctx = reconcile(winner(ended=aborted), joiner("j1", ended=terminated()), of=asked)
    reported = ctx.status.history[0].message
    assert all(data in reported for data in ("r-a", "v-a", "134", aborted.message))
    assert reported == wording
    assert "j1" not in reported, "it was killed"
    ctx.status.prior_networks = []
    following = begin_attempt(ctx)
    assert following.tried == ["v-a"]
    following.candidates = [recovered("a", "2.20"), recovered("b", "2.20"), recovered("c", "2.18")]
    chosen = best_candidate(following)
    assert chosen is not None
    assert chosen.volume == "v-b"
    following.tried = ["v-a", "v-b"]
    again = best_candidate(following)
    assert again is not None
    assert again.volume == "v-a", "never one that has less"


def test_attempt_is_superseded_if_the_winner_is_blocked_by_a_terminated_joiner() -> None:
    # CCF facts §0.9: a one-node service is permanently blocked if a newly trusted node terminates.
    stuck = answers(
        "r-a",
        configs=[config("r-a"), config("r-a", "j1", seqno=30)],
        key=NEW,
        status="Recovering",
        state="PartOfPublicNetwork",
    )
    ctx = reconcile(winner(), joiner("j1", ended=terminated()), answers={"r-a": stuck})
    assert last_result(ctx) is AttemptResult.SUPERSEDED
    assert possibly_opened(ctx) is None, "whoever leads it last says that it has not been opened"
    silent = reconcile(winner(), joiner("j1", ended=terminated()), answers={})
    assert silent.status.attempt is not None


def dead_end(recovery: Attempt | None = None, after: float = 0, **fields: Any) -> Draft:
    """Two joiners after the winner died between private recovery and the commit of the opening (CCF facts §8.8)."""
    network = configuration("r-a", "j1", "j2").model_copy(update={"service": NEW})
    known: dict[str, Any] = {"status": "WaitingForRecoveryShares", "view": 5, "commit": "5.40"}
    responses = recovering_answers("j1", "j2", members=("r-a", "j1", "j2"), **{**known, **fields})
    of = recovery or running_attempt(network=network, phase=AttemptPhase.AWAITING_MEMBERS)
    return reconcile(winner(ended=terminated()), joiner("j1"), joiner("j2"), of=of, answers=responses, after=after)


def test_persistent_dead_end_supersedes_the_attempt() -> None:
    ctx = dead_end(after=0)
    assert attempt_of(ctx).stuck_since == at(0)
    ctx = dead_end(attempt_of(ctx), after=11)
    assert last_result(ctx) is AttemptResult.SUPERSEDED
    assert possibly_opened(ctx) is None, "its primary says that it has not been opened"
    assert node(ctx, "j1").stop is not None


@pytest.mark.parametrize(
    "other",
    [{"state": "PartOfPublicNetwork"}, {"state": "ReadingPrivateLedger"}, {"commit": "4.40"}, {"status": "Opening"}],
    ids=["shares can be submitted again", "it is being read", "nothing committed since the election", "it opens"],
)
def test_states_that_ccf_can_still_leave_are_not_dead_ends(other: dict[str, Any]) -> None:
    assert attempt_of(dead_end(**other)).stuck_since is None


def test_dead_end_timer_restarts_in_a_new_view() -> None:
    # The second primary may have just been elected, and may be about to open the service.
    ctx = dead_end(after=0)
    ctx = dead_end(attempt_of(ctx), after=11, view=7, commit="7.44")
    assert attempt_of(ctx).stuck_since == at(11)
    assert last_result(dead_end(attempt_of(ctx), after=22, view=7, commit="7.45")) is AttemptResult.SUPERSEDED


def test_dead_end_message_includes_the_observed_commits(wording) -> None:
    ctx = dead_end(attempt_of(dead_end(after=0)), after=11, commit="5.43")
    message = ctx.status.history[0].message
    assert "5.40" in message
    assert "5.43" in message
    assert message == wording


def test_network_is_not_stopped_if_its_next_primary_opens_the_service() -> None:
    # This applies from 7.0.18. With a large ledger, the opening can take longer than the dead-end timeout.
    ctx = dead_end(after=0, version="ccf-7.0.18")
    assert attempt_of(ctx).stuck_since is None
    ctx = dead_end(attempt_of(ctx), after=600, version="ccf-7.0.18")
    assert attempt_of(ctx).number == 1
    assert node(ctx, "j1").stop is None


def test_dead_end_timer_is_cleared_when_the_state_changes() -> None:
    ctx = dead_end(after=0)
    ctx = dead_end(attempt_of(ctx), after=5, state="ReadingPrivateLedger")
    assert attempt_of(ctx).stuck_since is None


# Success


def test_opening_completes_the_attempt_and_records_the_recovered_service() -> None:
    nodes = [winner(joined_at=at(1)), joiner("j1", joined_at=at(1)), joiner("j2", stop="NotJoined")]
    ctx = reconcile(*nodes, answers=recovering_answers("r-a", "j1", status="Open", commit="4.50"), after=9)
    assert last_result(ctx) is AttemptResult.SUCCEEDED
    service = ctx.status.service
    assert (service.public_key, service.recovery_count, service.create_tx_id) == (NEW, 1, TxID(4, 21))
    assert service.previous_certificate == f"PEM {OLD}"
    assert ctx.status.configuration is not None
    assert set(ctx.status.configuration.nodes) == {node_id("r-a"), node_id("j1")}
    assert [r.attempt for r in ctx.status.nodes if r.name in ("r-a", "j1", "j2")] == [None, None, 1]
    won = ctx.status.volume("v-a")
    assert won is not None
    assert (won.lineage, won.service) == ([0, 1], NEW)
    assert ctx.status.high_water_mark is not None
    assert (ctx.status.high_water_mark.tx_id, ctx.status.high_water_mark.service) == (TxID(4, 50), NEW)


def renewed(said: dict[str, NodeAnswers]) -> dict[str, NodeAnswers]:
    """Return a copy of the answers after the members have renewed the service certificate."""
    found = {}
    for name, one in said.items():
        assert one.network is not None
        found[name] = replace(one, network=replace(one.network, service_certificate="PEM renewed"))
    return found


def test_joiners_get_the_renewed_service_certificate() -> None:
    # CCF facts §8.8: joiners abort if they get the expired certificate.
    ctx = reconcile(winner(), answers=renewed(recovering_answers("r-a")))
    assert {r.service_certificate for r in new_joiners(ctx)} == {"PEM renewed"}


def test_clients_get_the_renewed_service_certificate_after_the_opening() -> None:
    nodes = [winner(joined_at=at(1)), joiner("j1", joined_at=at(1))]
    ctx = reconcile(*nodes, answers=renewed(recovering_answers("r-a", "j1", status="Open")))
    assert ctx.status.service.certificate == "PEM renewed"
    assert ctx.status.service.previous_certificate == f"PEM {OLD}"


def test_attempt_succeeds_if_members_open_the_service_before_all_nodes_join() -> None:
    # A loser that still runs can no longer be opened, and new commits must not be lost.
    ctx = reconcile(winner(), loser(stop="Loser"), answers=recovering_answers("r-a", status="Open"))
    assert last_result(ctx) is AttemptResult.SUCCEEDED
    assert node(ctx, "r-b").stop == "Loser"


def test_open_status_does_not_complete_the_attempt_until_the_application_is_ready() -> None:
    responses = recovering_answers("r-a", "j1", "j2", status="Open", ready_app=False)
    nodes = [winner(), joiner("j1", joined_at=at(1)), joiner("j2", joined_at=at(1))]
    assert reconcile(*nodes, answers=responses).status.attempt is not None


def test_attempt_is_abandoned_if_the_old_quorum_returns_before_members_accept() -> None:
    # This happens only if a Kubernetes node was wrongly declared lost.
    survivors = [record("s", volume="v-s"), record("t", volume="v-t")]
    responses = {**recovering_answers("r-a"), **quorum("s", "t")}
    probe = context(status(*survivors, winner(), attempt=running_attempt()), answers=responses)
    ctx = reconcile(winner(), *survivors, answers=responses, base=view(probe))
    assert last_result(ctx) is AttemptResult.ABANDONED
    assert node(ctx, "r-a").stop is not None
    assert node(ctx, "s").stop is None


@pytest.mark.parametrize(("since", "abandoned"), [(30, True), (90, False)])
def test_unresponsive_winner_is_not_abandoned_once_members_could_have_opened_it(since: int, abandoned: bool) -> None:
    survivors = [record("s", volume="v-s"), record("t", volume="v-t")]
    responses = quorum("s", "t")
    probe = context(status(*survivors, winner(), attempt=running_attempt()), answers=responses)
    chosen = running_attempt(timeline=Timeline(proven_at=at(-since), chosen_at=at(-since)))
    ctx = reconcile(
        winner(), *survivors, of=chosen, answers=responses, base=view(probe), loss=QuorumLoss(False, "it is back")
    )
    assert (ctx.status.attempt is None) is abandoned
    assert (node(ctx, "r-a").stop is not None) is abandoned


def test_terminated_joiners_without_a_known_id_do_not_count_as_survivors() -> None:
    known = configuration("r-a", pending=[["r-a", "j1", "j2"]]).model_copy(update={"service": NEW})
    unmet = [joiner(name, node_id=None, ended=terminated()) for name in ("j1", "j2")]
    assert (
        last_result(reconcile(winner(ended=terminated()), *unmet, of=running_attempt(network=known)))
        is AttemptResult.SUPERSEDED
    )


def test_attempt_is_superseded_if_the_host_of_the_winner_is_out_of_service() -> None:
    gone: Ended = terminated(TerminationEvidence.OUT_OF_SERVICE)
    ctx = reconcile(winner(ended=gone))
    assert last_result(ctx) is AttemptResult.SUPERSEDED
    assert ctx.status.volume("v-a").lineage == [0], "the winner's generation is not added"
