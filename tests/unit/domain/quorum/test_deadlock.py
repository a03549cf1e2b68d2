"""The service is a to e. The members have voted to replace d and e by j and k, and c, d and e have terminated."""

from dataclasses import replace

import pytest

from ccf_operator.api.attempt_status import Timeline
from ccf_operator.api.node_status import StopReason
from ccf_operator.api.required_action import ActionKind
from ccf_operator.controller.observe.node_poller import FRESH_SECONDS, NODE_POLL_TIMEOUT
from ccf_operator.domain.presentation.silent_nodes_advice import advise_on_suspected_loss
from ccf_operator.domain.quorum.quorum_loss import Deadlock
from ccf_operator.domain.quorum.survivors import SETTLE_TIME, judge_deadlock
from support.domain.given import (
    NEW,
    answers,
    at,
    attempt,
    config,
    configuration,
    context,
    pending,
    pod,
    record,
    service,
    status,
    terminated,
    view,
)

BEFORE, AFTER = config(*"abcde"), config(*"abcjk", seqno=30)


def blocked(name, **fields):
    return answers(name, **{"configs": [BEFORE, AFTER], "last_signed": 31, **fields})


def observe(*, ended="cde", running="abjk", after=60, known=None, versions=None, **said):
    living = (record(name, ccf_version=(versions or {}).get(name)) for name in running)
    nodes = [*(record(name, ended=terminated()) for name in ended), *living]
    of = status(*nodes, configuration=known or configuration(*"abcde"), service=service(recovery_count=1))
    observed = {name: said.get(name, blocked(name)) for name in running}
    return context(of, after=after, answers={n: a for n, a in observed.items() if a is not None})


def judge(**given):
    return judge_deadlock(observe(**given))


def advise(**given):
    ctx = observe(**given)
    return advise_on_suspected_loss(ctx, view(ctx))


def test_deadlock_is_confirmed_only_if_the_committed_configuration_has_lost_its_majority() -> None:
    assert judge() is Deadlock.CONFIRMED
    assert judge(ended="de", running="abcjk") is Deadlock.NOT_SHOWN


@pytest.mark.parametrize(
    "joiner",
    [
        pending("j"),
        replace(answers("j"), network=None),
        answers("j", configs=[config("a", seqno=1)]),
        answers("j", configs=[config("x", seqno=99)], key=NEW, recovery_count=0),
    ],
    ids=["pending", "no ledger", "older configuration", "earlier service"],
)
def test_a_joiner_that_is_behind_does_not_prevent_the_proof(joiner) -> None:
    assert judge(j=joiner) is Deadlock.CONFIRMED


@pytest.mark.parametrize(
    "joiner",
    [None, blocked("j", configs=None), replace(blocked("j"), network=None), blocked("j", key=NEW, recovery_count=2)],
    ids=["no answer", "no consensus", "unknown service", "later service"],
)
def test_every_running_node_must_report_its_state(joiner) -> None:
    assert judge(j=joiner) is Deadlock.NOT_SHOWN


def test_unresponsive_node_outside_every_configuration_prevents_the_proof() -> None:
    assert judge(running="abjkr", r=None) is Deadlock.NOT_SHOWN


def test_a_member_without_a_record_prevents_the_proof() -> None:
    assert judge(running="abj") is Deadlock.NOT_SHOWN


def test_one_survivor_that_knows_of_the_commit_prevents_the_proof() -> None:
    assert judge(k=blocked("k", configs=[AFTER])) is Deadlock.NOT_SHOWN


def test_commit_seen_only_by_the_operator_does_not_prevent_the_proof() -> None:
    assert judge(known=configuration(*"abcjk", seqno=30)) is Deadlock.CONFIRMED


def test_a_primary_keeps_the_acknowledgements_of_terminated_nodes() -> None:
    assert judge(a=blocked("a", primary="a", acks={"c": 29, "d": 20, "e": 20})) is Deadlock.CONFIRMED
    assert judge(a=blocked("a", primary="a", acks={"c": 30, "d": 20, "e": 20})) is Deadlock.NOT_SHOWN
    assert judge(a=blocked("a", primary="a", acks={"d": 20, "e": 20})) is Deadlock.NOT_SHOWN


def test_a_survivor_with_an_unknown_leadership_state_may_be_the_primary() -> None:
    reported = blocked("a", primary="a", acks={"c": 30, "d": 20, "e": 20})
    for leadership, expected in (("Candidate", Deadlock.CONFIRMED), ("Hibernating", Deadlock.NOT_SHOWN)):
        assert judge(a=replace(reported, consensus=replace(reported.consensus, leadership=leadership))) is expected


def test_answers_count_only_if_they_are_newer_than_every_termination() -> None:
    assert judge(after=NODE_POLL_TIMEOUT + FRESH_SECONDS) is Deadlock.EXPECTED
    assert judge(after=SETTLE_TIME.total_seconds()) is Deadlock.CONFIRMED


def test_a_dead_pending_configuration_must_be_signed_on_every_survivor() -> None:
    died = {"ended": "cjk", "running": "abde"}
    assert judge(**died) is Deadlock.CONFIRMED
    assert judge(**died, d=blocked("d", last_signed=29)) is Deadlock.NOT_SHOWN
    assert judge(**died, d=blocked("d", configs=[BEFORE])) is Deadlock.NOT_SHOWN
    assert judge(**died, d=pending("d")) is Deadlock.NOT_SHOWN


def judge_unsigned(version_of_d="7.0.24", **said):
    """The pending configuration is dead, and no survivor has a signature after it. All but d run CCF 7.0.24."""
    unsigned = {name: blocked(name, last_signed=29) for name in "abde"}
    versions = dict.fromkeys("abe", "7.0.24") | {"d": version_of_d}
    return judge(ended="cjk", running="abde", versions=versions, **unsigned | said)


@pytest.mark.parametrize("version", ["7.0.0-dev10", "ccf-7.0.24", "7.0.99"])
def test_an_unsigned_dead_configuration_blocks_nodes_that_keep_unsigned_entries(version) -> None:
    assert judge_unsigned(version) is Deadlock.CONFIRMED


@pytest.mark.parametrize("version", ["7.0.0-dev9", "6.0.28", "8.0.0", "unknown", None])
def test_a_node_of_an_older_or_unknown_version_must_have_the_signature(version) -> None:
    assert judge_unsigned(version) is Deadlock.NOT_SHOWN
    assert judge_unsigned(version, d=blocked("d")) is Deadlock.CONFIRMED


def test_a_survivor_that_lacks_the_unsigned_configuration_can_be_elected() -> None:
    assert judge_unsigned(d=blocked("d", configs=[BEFORE])) is Deadlock.NOT_SHOWN


def test_a_candidate_may_still_win_and_discard_an_unsigned_configuration() -> None:
    def judge_in(leadership):
        said = blocked("d", last_signed=29)
        return judge_unsigned(d=replace(said, consensus=replace(said.consensus, leadership=leadership)))

    assert judge_in("PreVoteCandidate") is Deadlock.CONFIRMED
    assert judge_in("Candidate") is Deadlock.NOT_SHOWN
    assert judge_in("Hibernating") is Deadlock.NOT_SHOWN


@pytest.mark.parametrize(("seconds", "expected"), [(10, Deadlock.EXPECTED), (70, Deadlock.NOT_SHOWN)])
def test_a_fenced_node_that_no_longer_answers_is_expected_to_terminate(seconds, expected) -> None:
    nodes = [
        *(record(name, ended=terminated()) for name in "cde"),
        *map(record, "bjk"),
        record("a", stop=StopReason.FENCED),
    ]
    running = attempt(timeline=Timeline(proven_at=at(20)))
    of = status(*nodes, configuration=configuration(*"abcde"), attempt=running)
    pods = {name: pod(name, deleting=name == "a") for name in "abjk"}
    ctx = context(of, after=20 + seconds, pods=pods, answers={name: blocked(name) for name in "bjk"})
    assert judge_deadlock(ctx) is expected


def test_no_action_is_required_while_a_deadlock_is_being_confirmed(wording) -> None:
    step = advise(after=5)
    assert step.required is None
    assert step.next_step == wording


def test_an_administrator_decides_if_the_survivors_may_roll_back(wording) -> None:
    step = advise(ended="cjk", running="abde", d=blocked("d", configs=[BEFORE]))
    assert (step.required.kind, step.required.targets) == (ActionKind.END_NODES, ["a", "b", "e"])
    assert step.next_step == wording
