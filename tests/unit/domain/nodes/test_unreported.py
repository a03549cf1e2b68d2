from typing import Any

import pytest

from ccf_operator.api.node_status import Command, NodeRecord
from ccf_operator.api.service_status import Verdict
from ccf_operator.api.status import NetworkStatus, Phase
from ccf_operator.domain.decide import decide
from ccf_operator.domain.effects import DeletePod, ReleasePod
from ccf_operator.domain.nodes.unreported import (
    describe_unreported,
    unreported_nodes,
    unreported_state,
)
from ccf_operator.domain.observation import ContainerView, PodView, Terminated
from ccf_operator.domain.presentation.machine_advice import advise_on_unreported
from support.domain.given import (
    START,
    answers,
    config,
    configuration,
    context,
    ended_container,
    machine,
    node_id,
    observation,
    pod,
    quorum,
    record,
    spec,
    status,
    terminated,
)

NO_STATUS = ContainerView()


def rejected(name: str, **fields: Any) -> PodView:
    known = {"phase": "Failed", "reason": "NodeAffinity", "message": "Pod was rejected", "stage": NO_STATUS}
    return pod(name, **{**known, "ccf": NO_STATUS, **fields})


@pytest.mark.parametrize(
    ("view", "data"),
    [
        pytest.param(rejected("a"), "NodeAffinity", id="rejected"),
        pytest.param(rejected("a", reason="Evicted"), "Evicted", id="evicted"),
        pytest.param(rejected("a", reason=""), "Failed", id="no reason"),
        pytest.param(pod("a", phase="Pending", ccf=NO_STATUS), "", id="no container status"),
        pytest.param(pod("a", stage=ContainerView(terminated=Terminated(3)), ccf=NO_STATUS), "", id="restarted"),
    ],
)
def test_unreported_state_describes_the_observed_pod_status(view: PodView, data: str, wording) -> None:
    state = unreported_state(record("a"), view)
    assert state
    assert data in state
    assert state == wording


@pytest.mark.parametrize(
    ("of", "view"),
    [
        (record("a"), pod("a")),
        (record("a"), pod("a", phase="Failed", ccf=ended_container())),
        (record("a"), None),
        (record("a", node_id=None), rejected("a")),
    ],
    ids=["runs", "was reported to have ended", "is not there", "was never seen to run"],
)
def test_unambiguous_or_missing_pod_has_no_unreported_state(of: NodeRecord, view: PodView | None) -> None:
    assert unreported_state(of, view) is None


def test_unreported_node_gets_a_note_with_the_cause_and_advice_with_remedies(wording) -> None:
    ctx = context(status(record("a")), pods={"a": rejected("a")})
    note = describe_unreported(ctx, ctx.status.nodes[0]) or ""
    assert "NodeAffinity" in note
    assert "Pod was rejected" in note
    assert note == wording
    todo = "\n".join(map(str, advise_on_unreported(ctx, unreported_nodes(ctx, ctx.status.nodes))))
    assert "m1" in todo
    assert " && kubectl -n default delete pod a\n" in f"{todo}\n"
    assert "out-of-service" in todo


def test_note_on_an_unreported_node_mentions_a_host_reboot(wording) -> None:
    rebooted = {"m1": machine(boot_id="another")}
    ctx = context(status(record("a")), pods={"a": rejected("a")}, machines=rebooted)
    note = describe_unreported(ctx, ctx.status.nodes[0])
    same_boot = context(ctx.status, pods={"a": rejected("a")})
    assert note != describe_unreported(same_boot, ctx.status.nodes[0])
    assert note == wording


def test_rejected_node_that_responds_is_not_listed_as_unreported(wording) -> None:
    ctx = context(status(record("a")), pods={"a": rejected("a")}, answers={"a": answers("a")})
    assert describe_unreported(ctx, ctx.status.nodes[0]) == wording
    assert not unreported_nodes(ctx, ctx.status.nodes)


# Tests through decide()


ABC = (record("a", command=Command.START), record("b"), record("c"))


def network(**fields: Any) -> NetworkStatus:
    return status(*ABC, configuration=configuration("a", "b", "c"), phase=Phase.RUNNING, **fields)


def pods(*gone: str) -> dict[str, PodView]:
    return {n: rejected(n) if n in gone else pod(n) for n in "abc"}


@pytest.mark.parametrize("seconds", [0, 60])
def test_rejected_majority_is_suspected_without_a_recovery_or_pod_deletion(seconds: float) -> None:
    first = decide(observation(network(), pods=pods("a", "b")))
    plan = decide(observation(first.status, after=seconds, pods=pods("a", "b")))
    assert plan.status.attempt is None
    assert not [e for e in plan.effects if isinstance(e, DeletePod | ReleasePod)]
    assert not any(r.ended for r in plan.status.nodes)
    assert plan.status.quorum.verdict is (Verdict.SUSPECTED if seconds else Verdict.UNKNOWN)
    evidence_of = {evidence.node: evidence.observation for evidence in plan.status.quorum.evidence}
    assert "NodeAffinity" in evidence_of["a"]
    if seconds:
        assert " && kubectl -n default delete pod a b\n" in f"{plan.status.next_step}\n"


def test_service_that_still_commits_is_healthy_despite_rejected_pods(wording) -> None:
    plan = decide(observation(network(), pods=pods("a", "b"), answers=quorum("a", "b", "c")))
    assert plan.status.quorum.verdict is Verdict.HEALTHY
    assert plan.status.nodes[0].note
    assert plan.status.nodes[0].note == wording
    assert [r.serving for r in plan.status.nodes] == [False, False, True], "no Service leads to a pod that is Failed"


def test_rejected_minority_degrades_the_network_and_suggests_deleting_the_pod() -> None:
    responses = quorum("a", "b", members="abc")
    first = decide(observation(network(), pods=pods("c"), answers=responses))
    plan = decide(observation(first.status, after=60, pods=pods("c"), answers=responses))
    assert plan.status.phase is Phase.DEGRADED
    assert " && kubectl -n default delete pod c\n" in f"{plan.status.next_step}\n"
    assert not [e for e in plan.effects if isinstance(e, DeletePod | ReleasePod)]


def test_recovery_starts_once_kubelets_report_that_the_rejected_majority_terminated() -> None:
    gone = {n: rejected(n, ccf=ended_container()) if n in "ab" else pod(n) for n in "abc"}
    plan = decide(observation(network(), pods=gone))
    assert plan.status.attempt is not None


def test_quorum_loss_is_not_proven_if_joiners_may_have_run_unobserved() -> None:
    # While the operator was down, members trusted d and e, which made up for b and c. Then both pods were rejected.
    joiners = [record(n, node_id=None) for n in "de"]
    of = status(record("a"), record("b", ended=terminated()), record("c", ended=terminated()), *joiners)
    of.configuration = configuration("a", "b", "c")
    there = {"a": pod("a"), "d": rejected("d"), "e": rejected("e")}
    away = decide(observation(of, pods=there, watched_since=None))
    assert away.status.attempt is None
    assert decide(observation(of, pods=there, watched_since=START)).status.attempt is not None


def test_joiner_in_the_node_table_has_run_even_if_its_pod_was_rejected() -> None:
    new = record("d", node_id=None)
    of = status(*ABC, new, configuration=configuration("a", "b", "c"))
    configs = (config("a", "b", "c", "d"),)
    rows = dict.fromkeys("abcd", "Trusted")
    responses = {n: answers(n, configs=configs, primary="a", rows=rows) for n in "abc"}
    plan = decide(observation(of, pods={**pods(), "d": rejected("d")}, answers=responses, watched_since=START))
    found = plan.status.node("d")
    assert found is not None
    assert (found.node_id, found.ended) == (node_id("d"), None)


@pytest.mark.parametrize(
    ("members", "primary_last"),
    [("abc", True), ("a", False)],
)
def test_responding_node_with_a_failed_pod_is_reported_with_a_replacement_command(
    members: str, primary_last: bool, wording
) -> None:
    known = status(*ABC[: len(members)], configuration=configuration(*members), phase=Phase.RUNNING)
    observed_pods = {n: rejected(n) if n in "ab" else pod(n) for n in members}
    one = spec(nodes=len(members))
    plan = decide(observation(known, pods=observed_pods, answers=quorum(*members), spec=one))
    assert plan.status.phase is Phase.RUNNING
    assert "NodeAffinity" in plan.status.message
    named = "b" if primary_last else "a"
    assert f" && kubectl -n default delete pod {named}\n" in f"{plan.status.next_step}\n"
    assert plan.status.next_step == wording
    well = decide(observation(known, pods={n: pod(n) for n in members}, answers=quorum(*members), spec=one))
    assert well.status.message == wording
    assert not well.status.next_step
