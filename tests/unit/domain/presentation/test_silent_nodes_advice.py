"""The advice for unresponsive nodes, which depends on the state of their pods and Kubernetes nodes."""

import re
from dataclasses import replace
from typing import Any

import pytest

from ccf_operator.api.attempt_status import AttemptPhase
from ccf_operator.api.decision import Action, CCFRecoveryDecisionSpec
from ccf_operator.api.node_status import Command, Machine, NodeRecord, Silence, UnresponsiveCause
from ccf_operator.api.required_action import ActionKind
from ccf_operator.api.service_status import QuorumStatus, Verdict
from ccf_operator.api.status import NetworkStatus
from ccf_operator.ccf.node_responses import ConnectionFailure, NodeAnswers
from ccf_operator.domain.decide import decide
from ccf_operator.domain.draft import Draft
from ccf_operator.domain.membership.scaling import MembershipChanges
from ccf_operator.domain.nodes.liveness import evidence_of_life, is_reported_running
from ccf_operator.domain.observation import ContainerView, DecisionView, MachineView, OperatorView, PodView
from ccf_operator.domain.presentation.message import optional
from ccf_operator.domain.presentation.network_advice import check_operator_network
from ccf_operator.domain.quorum.service import view_service
from ccf_operator.model import labels
from support.domain.given import (
    NEW,
    OLD,
    answers,
    at,
    attempt,
    candidate,
    chosen_node,
    claim,
    config,
    configuration,
    context,
    ended_container,
    machine,
    observation,
    pod,
    quorum,
    record,
    service,
    status,
    terminated,
    view,
)
from unit.domain.presentation.summaries import Summary, summarize

NAMES = "abc"
TIMED_OUT = NodeAnswers(silence=ConnectionFailure(UnresponsiveCause.TIMED_OUT, "connection timed out"))
READY = {"m1": machine()}
NOT_READY = {"m1": machine(ready=False)}
TRAFFIC_LABEL = {labels.TRAFFIC: "true"}
DESTRUCTIVE_STEPS = ("kubectl taint", "delete pod", "delete ccf", "delete its Node object", "recovery start", '"Start"')
"""Fragments of advice that stops a node, directly or indirectly."""


def silence(ip: str = "10.0.0.1") -> Silence:
    return Silence(since=at(0), cause=UnresponsiveCause.TIMED_OUT, address=f"{ip}:8443", words="connection timed out")


def unresponsive_service(**fields: Any) -> NetworkStatus:
    nodes = [record(n, silence=silence(), command=Command.START if n == "a" else Command.JOIN) for n in NAMES]
    known: dict[str, Any] = {
        "configuration": configuration(*NAMES),
        "quorum": QuorumStatus(verdict=Verdict.SUSPECTED, unseen_since=at(0), message="no quorum seen"),
    }
    return status(*nodes, **{**known, **fields})


def pods(**fields: Any) -> dict[str, PodView]:
    return {name: pod(name, labels=TRAFFIC_LABEL, **fields) for name in NAMES}


def summary_of(of: NetworkStatus, **observed: Any) -> Summary:
    ctx = context(of, **{"after": 60, "pods": pods(), **observed})
    winner = of.attempt.winner if of.attempt is not None else None
    recovering = view_service(ctx, winner.public_key, ctx.status.nodes) if winner is not None else None
    return summarize(ctx, view(ctx), recovering, MembershipChanges())


def network_comes_first(text: str) -> bool:
    """Return whether the advice checks the network before any command that stops a node."""
    return 0 <= text.find("kubectl get networkpolicy") < first_destructive_index(text)


def first_destructive_index(text: str) -> int:
    return min((text.index(one) for one in DESTRUCTIVE_STEPS if one in text), default=len(text))


# Evidence from Kubernetes that a node is running


@pytest.mark.parametrize(
    ("pod_view", "machines", "alive"),
    [
        (pod("a"), READY, True),
        (pod("a"), NOT_READY, False),
        (pod("a"), {"m1": machine(out_of_service=True)}, False),
        (pod("a"), {}, False),
        (pod("a", ready=True), None, True),
        (pod("a", ready=False), None, False),
        (pod("a", ccf=ContainerView()), READY, False),
        (pod("a", ccf=ended_container()), READY, False),
        (pod("a", uid="another"), READY, False),
        (None, READY, False),
    ],
)
def test_node_counts_as_running_only_if_its_pod_and_host_confirm_it(
    pod_view: PodView | None, machines: dict[str, MachineView] | None, alive: bool
) -> None:
    ctx = context(status(record("a")), pods={} if pod_view is None else {"a": pod_view}, machines=machines)
    assert is_reported_running(ctx, ctx.status.nodes[0]) is alive


@pytest.mark.parametrize(
    ("behind", "ready", "counts"),
    [
        pytest.param(NAMES, NAMES, [3, 3, 3, 3], id="all endpoints ready"),
        pytest.param(NAMES, "a", [3, 3, 1, 3], id="one endpoint ready"),
        pytest.param("", "", [3, 3], id="no endpoints"),
    ],
)
def test_evidence_of_life_counts_running_pods_and_ready_endpoints(
    behind: str, ready: str, counts: list[int], wording
) -> None:
    observed_pods = {n: pod(n, labels=TRAFFIC_LABEL if n in behind else {}, ready=n in ready) for n in NAMES}
    ctx = context(unresponsive_service(), pods=observed_pods)
    reported = evidence_of_life(ctx, ctx.status.nodes)
    assert sorted(map(int, re.findall(r"\b\d+\b", reported))) == sorted(counts)
    assert "m1" in reported
    assert ("bank" in reported) == bool(behind)
    assert reported == wording


# Combinations of pod, host and operator state


@pytest.mark.parametrize("others_reached", [True, False])
@pytest.mark.parametrize("ready", [True, False])
@pytest.mark.parametrize("machine_ready", [True, False])
@pytest.mark.parametrize("running", [True, False])
def test_advice_depends_on_pod_state_host_state_and_operator_isolation(
    running: bool, machine_ready: bool, ready: bool, others_reached: bool, wording
) -> None:
    observed_pods = pods(ready=ready) if running else {}
    operator = OperatorView(pods=6, networks=2, unreached_since=None if others_reached else at(0))
    summary = summary_of(
        unresponsive_service(), pods=observed_pods, machines=READY if machine_ready else NOT_READY, operator=operator
    )
    if not others_reached and running and machine_ready:
        assert summary.reason == "OperatorIsolated"
        assert first_destructive_index(summary.next_step) == len(summary.next_step), summary.next_step
        return
    assert summary.reason == "QuorumSuspected"
    assert '"Start"' in summary.next_step, "it stays possible"
    assert network_comes_first(summary.next_step) is (running and machine_ready)
    if running and machine_ready:
        assert summary.required.kind is ActionKind.FIX_NETWORK
        assert "kubectl taint" not in summary.next_step
    elif machine_ready:
        assert "crictl ps" in summary.next_step
    else:
        assert "kubectl taint" in summary.next_step
    assert summary.next_step == wording


def test_network_checks_precede_the_taint_if_only_some_hosts_are_down(wording) -> None:
    observed_pods = {**pods(), "c": pod("c", machine="m2")}
    summary = summary_of(
        unresponsive_service(), pods=observed_pods, machines={"m1": machine(), "m2": machine("m2", ready=False)}
    )
    assert network_comes_first(summary.next_step)
    assert "kubectl taint" in summary.next_step
    assert summary.next_step == wording


def test_responsive_nodes_without_a_primary_get_advice_to_check_the_peer_port(wording) -> None:
    responses = {n: answers(n, configs=[config(*NAMES)]) for n in NAMES}
    summary = summary_of(unresponsive_service(), answers=responses)
    assert network_comes_first(summary.next_step)
    assert "8081" in summary.next_step
    assert "kubectl taint" not in summary.next_step
    assert summary.next_step == wording


def test_advice_does_not_stop_an_unresponsive_minority_that_still_runs() -> None:
    degraded = QuorumStatus(verdict=Verdict.DEGRADED, message="a leads, without c")
    of = unresponsive_service(quorum=degraded)
    of.nodes[0].silence = of.nodes[1].silence = None
    responses = quorum("a", "b", members=NAMES)
    summary = summary_of(of, answers=responses)
    assert summary.reason == "NodesSilent"
    assert network_comes_first(summary.next_step)
    assert first_destructive_index(summary.next_step) == len(summary.next_step)
    dark = summary_of(of, answers=responses, pods={**pods(), "c": pod("c", machine="m2")}, machines={**READY})
    assert "kubectl taint" in dark.next_step


def test_fenced_node_without_proof_of_termination_gets_advice_to_check_its_container(wording) -> None:
    of = unresponsive_service(quorum=QuorumStatus(verdict=Verdict.DEGRADED, message="a leads, without c"))
    of.nodes[2] = record("c", stop="Fenced", started_at=at(0))
    over = pod("c", phase="Failed", reason="NodeAffinity", deleting=True, ccf=ContainerView())
    summary = summary_of(of, answers=quorum("a", "b", members=NAMES), pods={**pods(), "c": over})
    assert "crictl ps" in summary.next_step
    assert summary.next_step == wording


@pytest.mark.parametrize("left", [{}, {"c": pod("c", machine="m2", deleting=True)}], ids=["pod gone", "machine down"])
def test_fenced_node_with_a_missing_pod_or_failed_host_gets_advice_to_taint(left: dict[str, PodView]) -> None:
    of = unresponsive_service(quorum=QuorumStatus(verdict=Verdict.DEGRADED, message="a leads, without c"))
    of.nodes[2] = record("c", stop="Fenced", started_at=at(0))
    others = {name: it for name, it in pods().items() if name != "c"}
    machines = {**READY, "m2": machine("m2", ready=False)}
    summary = summary_of(of, answers=quorum("a", "b", members=NAMES), pods={**others, **left}, machines=machines)
    assert "kubectl taint" in summary.next_step


def test_missing_pod_on_a_healthy_host_gets_advice_to_check_its_container(wording) -> None:
    of = unresponsive_service()
    of.nodes[2] = record("c", stop="Fenced", started_at=at(0), machine=Machine(name="m1"))
    summary = summary_of(of, pods={name: it for name, it in pods().items() if name != "c"}, machines={**READY})
    assert "crictl ps --name ccf" in summary.next_step
    assert "m1" in summary.next_step
    assert summary.next_step == wording


def test_doubted_loss_with_a_missing_pod_advises_a_container_check_and_an_abort(wording) -> None:
    of = unresponsive_service(attempt=attempt(candidate("a"), phase="Recovering", reason="LossDoubted"))
    of.nodes[2] = record("c", stop="Fenced", started_at=at(0), machine=Machine(name="m1"))
    summary = summary_of(of, pods={name: it for name, it in pods().items() if name != "c"}, machines={**READY})
    assert summary.required.decision is Action.ABORT
    assert "crictl ps" in summary.next_step
    assert summary.next_step == wording


# Operator isolation


def test_operator_connectivity_is_checked_first_if_there_is_only_one_network() -> None:
    operator = OperatorView("op-1", "ops", "m9", pods=3, networks=1, unreached_since=at(0))
    summary = summary_of(unresponsive_service(), operator=operator)
    assert summary.reason == "QuorumSuspected"
    own, nodes = summary.next_step.index("networkpolicy -n ops"), summary.next_step.index("networkpolicy -n default")
    assert own < nodes < first_destructive_index(summary.next_step)
    assert "kubectl -n ops exec op-1 -- python3 -c" in summary.next_step


def test_isolated_operator_reports_its_own_host(wording) -> None:
    operator = OperatorView("op-1", "ops", "m9", pods=6, networks=2, unreached_since=at(0))
    summary = summary_of(unresponsive_service(), operator=operator)
    assert summary.reason == "OperatorIsolated"
    assert "m9" in summary.message
    assert summary.message == wording
    assert "spec.nodeName=m9" in summary.next_step


# Before the service exists, or is open


def starting(**fields: Any) -> NodeRecord:
    return record("a", command=Command.START, node_id=None, silence=silence(), **fields)


def test_unresponsive_first_node_has_a_next_step(wording) -> None:
    of = status(starting(), service=service(opened_at=None, public_key=None))
    summary = summary_of(of)
    assert summary.reason == "Starting"
    assert "10.0.0.1:8443" in summary.message
    assert summary.message == wording
    assert network_comes_first(summary.next_step)
    dark = summary_of(of, machines=NOT_READY)
    assert not network_comes_first(dark.next_step)
    assert "kubectl taint" in dark.next_step


def test_ipv6_only_pod_network_is_reported() -> None:
    of = status(starting(), service=service(opened_at=None, public_key=None))
    of.nodes[0].silence = silence("[fd00::7]")
    summary = summary_of(of, pods={"a": pod("a", ip="fd00::7")})
    assert "[fd00::7]:8443" in summary.message
    assert "IPv4" in summary.next_step


def test_network_checks_precede_deletion_while_nodes_of_an_unopened_service_run(wording) -> None:
    of = unresponsive_service(service=service(opened_at=None))
    summary = summary_of(of)
    assert summary.reason == "QuorumSuspected"
    assert network_comes_first(summary.next_step)
    assert "delete ccf" in summary.next_step
    assert summary.next_step == wording
    dark = summary_of(of, machines=NOT_READY).next_step
    assert not network_comes_first(dark)
    assert "kubectl -n default delete ccf" in dark
    cut_off = OperatorView(pods=6, networks=2, unreached_since=at(0))
    assert first_destructive_index((summary := summary_of(of, operator=cut_off)).next_step) == len(summary.next_step)


# During a recovery


def test_unresponsive_candidate_is_reported_with_network_checks(wording) -> None:
    node = record("r-a", volume="v-a", command=Command.RECOVER, attempt=1, silence=silence(), node_id=None)
    of = status(node, attempt=attempt(candidate("a"), phase=AttemptPhase.RECOVERING))
    summary = summary_of(of, pods={"r-a": pod("r-a")})
    assert "10.0.0.1:8443" in summary.message
    assert summary.message == wording
    assert network_comes_first(summary.next_step)
    of = status(node, attempt=attempt(candidate("a"), phase=AttemptPhase.AWAITING_APPROVAL, reason="NothingRecovered"))
    assert network_comes_first(summary_of(of, pods={"r-a": pod("r-a")}).next_step)


def test_network_checks_precede_stopping_an_unresponsive_recovered_network() -> None:
    winner = record("r-a", volume="v-a", command=Command.RECOVER, attempt=1)
    running = attempt(phase=AttemptPhase.AWAITING_MEMBERS, winner=chosen_node("r-a"), leaderless_since=at(0))
    summary = summary_of(status(winner, attempt=running), pods={"r-a": pod("r-a")})
    assert summary.reason == "NoPrimary"
    assert network_comes_first(summary.next_step)
    assert "delete pod" in summary.next_step
    responses = {"r-a": answers("r-a", key=NEW, configs=[config("r-a")])}
    answering = summary_of(status(winner, attempt=running), pods={"r-a": pod("r-a")}, answers=responses).next_step
    assert not network_comes_first(answering)
    assert "delete pod r-a" in answering
    cut_off = OperatorView(pods=6, networks=2, unreached_since=at(0))
    summary = summary_of(status(winner, attempt=running), pods={"r-a": pod("r-a")}, operator=cut_off)
    assert summary.reason == "OperatorIsolated"
    assert first_destructive_index(summary.next_step) == len(summary.next_step)


def test_advice_for_a_stuck_loser_inspects_the_pod_before_tainting_a_ready_host(wording) -> None:
    winner = record("r-a", volume="v-a", command=Command.RECOVER, attempt=1)
    left = record("r-b", volume="v-b", command=Command.RECOVER, attempt=1, stop="Loser")
    running = attempt(phase=AttemptPhase.JOINING, winner=chosen_node("r-a"), network=configuration("r-a"))
    responses = quorum("r-a", key=NEW, status="Recovering")
    both = {name: pod(name) for name in ("r-a", "r-b")}
    summary = summary_of(status(winner, left, attempt=running), answers=responses, pods=both)
    assert summary.reason == "LosersRemain"
    assert summary.next_step.index("kubectl -n default describe pod r-b") < summary.next_step.index("kubectl taint")
    assert summary.next_step == wording


# Starting a recovery while nodes still run


def test_start_decision_is_applied_with_a_warning_that_nodes_still_run(wording) -> None:
    of = unresponsive_service()
    observed = observation(of, after=60, pods=pods(), claims={v.name: claim(v.name) for v in of.volumes})
    token = decide(observed).status.recovery_token
    spec = CCFRecoveryDecisionSpec(network="bank", token=token or "", action=Action.START)
    started = decide(replace(observed, decisions=(DecisionView("d", "uid-d", at(60), spec),)))
    [known] = started.status.decisions
    assert started.status.start is not None
    ctx = context(of, after=60, pods=pods())
    assert evidence_of_life(ctx, ctx.status.nodes) in known.message
    assert known.message == wording


def test_network_checks_are_complete_commands_on_their_own_lines() -> None:
    ctx: Draft = context(unresponsive_service(), operator=OperatorView("op-1", "ops", "m9"))
    reported = optional(*check_operator_network(ctx, ctx.status.nodes)).next_step
    for command in (
        "kubectl get networkpolicy -n default",
        "kubectl -n default get endpointslices -l kubernetes.io/service-name=bank-nodes -o wide",
        """kubectl -n ops exec op-1 -- python3 -c "import socket; socket.create_connection(('10.0.0.1', 8443), 3)\"""",
    ):
        assert command in reported.splitlines()
    assert OLD not in reported


def test_unreachable_candidate_records_the_connection_error(wording) -> None:
    made = {"volume": "v-a", "generation": 1, "command": Command.RECOVER, "attempt": 1}
    node = record("r-a", silence=silence(), node_id=None, **made)
    waits = candidate("a", started_at=at(0), progress_at=at(0))
    dead = [record(name, ended=terminated()) for name in NAMES]
    of = status(*dead, node, attempt=attempt(waits, phase=AttemptPhase.RECOVERING), configuration=configuration(*NAMES))
    observed = observation(of, after=4000, pods={"r-a": pod("r-a")}, answers={"r-a": TIMED_OUT})
    found = decide(observed).status.attempt
    assert found is not None
    assert "10.0.0.1:8443" in found.candidates[0].detail
    assert "connection timed out" in found.candidates[0].detail
    assert found.candidates[0].detail == wording


def test_isolated_operator_advises_network_checks_before_an_abort(wording) -> None:
    node = record("r-a", volume="v-a", command=Command.RECOVER, attempt=1, silence=silence(), node_id=None)
    of = status(node, attempt=attempt(candidate("a"), phase=AttemptPhase.AWAITING_APPROVAL, reason="NothingRecovered"))
    cut_off = OperatorView(pods=6, networks=2, unreached_since=at(0))
    summary = summary_of(of, pods={"r-a": pod("r-a")}, operator=cut_off)
    assert summary.next_step.index("kubectl get networkpolicy") < summary.next_step.index('"Abort"')
    required = summary.required
    assert (required.kind, required.decision, required.command) == (ActionKind.FIX_NETWORK, None, None)
    assert summary.next_step == wording
