import pytest

from ccf_operator.api.node_status import Command, Silence, TerminationEvidence, UnresponsiveCause
from ccf_operator.api.service_status import Participation, QuorumStatus, Verdict
from ccf_operator.api.status import NetworkStatus
from ccf_operator.ccf.node_responses import NodeAnswers
from ccf_operator.domain.draft import Draft
from ccf_operator.domain.effects import PublishEvent
from ccf_operator.domain.quorum.verdict import judge_quorum, judge_service_loss, verdict_events
from support.domain.given import (
    answers,
    at,
    config,
    configuration,
    context,
    node_id,
    quorum,
    record,
    status,
    terminated,
    view,
)

ABC = configuration("a", "b", "c")
ALIVE = (record("a", command=Command.START), record("b"), record("c"))
TWO_GONE = (
    record("a", ended=terminated()),
    record("b", ended=terminated(TerminationEvidence.OUT_OF_SERVICE)),
    record("c"),
)


def reconcile(of: NetworkStatus, said: dict[str, NodeAnswers], after: float = 0) -> Draft:
    ctx = context(of, answers=said, after=after)
    service_view = view(ctx)
    quorum = judge_quorum(ctx, service_view, judge_service_loss(ctx, service_view))
    ctx.add(*verdict_events(ctx.status.quorum, quorum))
    ctx.status.quorum = quorum
    return ctx


def verdict(of: NetworkStatus, said: dict[str, NodeAnswers], after: float = 0) -> Verdict:
    return reconcile(of, said, after).status.quorum.verdict


def test_verdict_is_healthy_when_all_nodes_follow_the_primary() -> None:
    assert verdict(status(*ALIVE, configuration=ABC), quorum("a", "b", "c")) is Verdict.HEALTHY


def test_terminated_node_degrades_the_verdict_immediately() -> None:
    of = status(*ALIVE[:2], record("c", ended=terminated()), configuration=ABC)
    assert verdict(of, quorum("a", "b", members="abc")) is Verdict.DEGRADED


def test_unresponsive_minority_degrades_the_verdict_only_after_a_delay() -> None:
    ctx = reconcile(status(*ALIVE, configuration=ABC), quorum("a", "b", "c"))
    ctx = reconcile(ctx.status, quorum("a", "b", members="abc"), after=5)
    assert ctx.status.quorum.verdict is Verdict.HEALTHY
    ctx = reconcile(ctx.status, quorum("a", "b", members="abc"), after=40)
    assert ctx.status.quorum.verdict is Verdict.DEGRADED
    ctx = reconcile(ctx.status, quorum("a", "b", "c"), after=45)
    assert ctx.status.quorum.verdict is Verdict.HEALTHY


def test_unresponsive_service_becomes_suspected_after_a_delay_but_never_lost() -> None:
    ctx = reconcile(status(*ALIVE, configuration=ABC, quorum=QuorumStatus(verdict=Verdict.HEALTHY)), {})
    assert ctx.status.quorum.verdict is Verdict.HEALTHY
    assert ctx.status.quorum.unseen_since == at(0)
    ctx = reconcile(ctx.status, {}, after=29)
    assert ctx.status.quorum.verdict is Verdict.HEALTHY
    ctx = reconcile(ctx.status, {}, after=31)
    assert ctx.status.quorum.verdict is Verdict.SUSPECTED
    assert reconcile(ctx.status, {}, after=10**6).status.quorum.verdict is Verdict.SUSPECTED


def test_terminated_majority_is_lost_immediately(wording) -> None:
    ctx = reconcile(status(*TWO_GONE, configuration=ABC), {})
    assert ctx.status.quorum.verdict is Verdict.LOST
    evidence = ctx.status.quorum.evidence
    assert [e.state for e in evidence] == [Participation.ENDED, Participation.ENDED, Participation.SILENT]
    assert "ContainerTerminated" in evidence[0].observation
    assert "MachineOutOfService" in evidence[1].observation
    assert [e.observation for e in evidence] == wording


@pytest.mark.parametrize(
    "survivor",
    [
        answers("c", configs=[config(*"abc"), config("c", "d", "e", seqno=30)]),
        answers("c", configs=[config(*"abc")], primary="d"),
    ],
    ids=["a configuration that can still form a majority", "a living primary"],
)
def test_survivor_with_a_viable_configuration_or_live_primary_vetoes_the_loss(survivor: NodeAnswers) -> None:
    of = status(*TWO_GONE, configuration=ABC, quorum=QuorumStatus(verdict=Verdict.SUSPECTED, unseen_since=at(0)))
    assert verdict(of, {"c": survivor}, after=60) is Verdict.SUSPECTED


def test_stale_primary_of_a_lost_configuration_does_not_veto_the_loss() -> None:
    of = status(*TWO_GONE, configuration=ABC)
    assert verdict(of, {"c": answers("c", configs=[config(*"abc")], primary="c")}) is Verdict.LOST


def test_survivor_without_a_primary_does_not_prove_the_loss() -> None:
    of = status(*ALIVE[:2], record("c", ended=terminated()), configuration=ABC)
    assert verdict(of, {"a": answers("a", configs=[config(*"abc")])}, after=60) is not Verdict.LOST


def test_unchanged_verdict_keeps_its_timestamps_and_emits_no_new_event() -> None:
    first = reconcile(status(*TWO_GONE, configuration=ABC), {})
    second = reconcile(first.status, {}, after=100)
    assert second.status.quorum == first.status.quorum
    assert any(isinstance(e, PublishEvent) for e in first.effects)
    assert not second.effects


def test_responding_joiner_is_reported_as_not_joined(wording) -> None:
    of = status(*ALIVE, configuration=ABC)
    responses = quorum("a", "b", members="abc")
    responses["c"] = NodeAnswers(reached=True, node_id=node_id("c"))
    evidence = reconcile(of, responses).status.quorum.evidence
    [joiner] = [e for e in evidence if e.node == "c"]
    assert joiner.state is Participation.NOT_JOINED
    assert joiner.observation == wording


UNRESPONSIVE = tuple(
    one.model_copy(
        update={
            "silence": Silence(
                since=at(0), cause=UnresponsiveCause.REFUSED, address="10.0.0.1:8443", words="connection refused"
            )
        }
    )
    for one in ALIVE
)


def test_unresponsive_nodes_are_reported_with_the_cause(wording) -> None:
    of = status(*UNRESPONSIVE, configuration=ABC, quorum=QuorumStatus(verdict=Verdict.HEALTHY, unseen_since=at(0)))
    reported = reconcile(of, {}, after=31).status.quorum
    assert reported.verdict is Verdict.SUSPECTED
    assert [one.node for one in reported.evidence] == ["a", "b", "c"]
    for one in reported.evidence:
        assert "10.0.0.1:8443" in one.detail
        assert "connection refused" in one.detail
        assert one.detail.removesuffix(".") in reported.message
    assert reported.message == wording


def test_cause_found_later_does_not_reset_the_evidence_timestamp(wording) -> None:
    responses = quorum("a", "b", members="abc")
    first = reconcile(status(*ALIVE, configuration=ABC), responses)
    assert {one.at for one in first.status.quorum.evidence} == {at(0)}
    known = first.status.model_copy(update={"nodes": [*ALIVE[:2], UNRESPONSIVE[2]]})
    reported = reconcile(known, responses, after=31).status.quorum
    assert reported.verdict is Verdict.DEGRADED
    assert [one.node for one in reported.evidence if one.detail] == ["c"]
    assert reported.message == wording
    assert {one.at for one in reported.evidence} == {at(0)}


def test_loss_is_not_proven_without_a_known_configuration() -> None:
    assert verdict(status(*TWO_GONE, configuration=None), {}, after=60) is not Verdict.LOST


def test_forty_joiners_are_judged_without_enumerating_their_subsets() -> None:
    # Any subset may have been trusted. Of these 2^40 configurations, the one with all joiners decides.
    joiners = [record(f"j{n}") for n in range(40)]
    of = status(*TWO_GONE, *joiners, configuration=ABC)
    assert verdict(of, {}) is not Verdict.LOST
    of = status(*TWO_GONE, *[record(f"j{n}", ended=terminated()) for n in range(40)], configuration=ABC)
    assert verdict(of, {}) is Verdict.LOST
