"""What the plugin shows if the cluster changes and the operator does not reconcile."""

import json
from collections.abc import Callable
from dataclasses import replace
from datetime import timedelta
from pathlib import Path

import pytest

from ccf_operator.api.node_status import UnresponsiveCause
from ccf_operator.ccf.node_responses import ConnectionFailure, NodeAnswers
from ccf_operator.cli.app import run
from ccf_operator.cli.cluster.kubectl import Kubectl, KubectlFailed
from ccf_operator.cli.cluster.network import from_objects
from ccf_operator.cli.cluster.staleness import CATCH_UP_TIME, Certainty, Difference, Staleness, judge_staleness
from ccf_operator.cli.errors import Exit
from model.world import World
from support.cli import phases
from support.cli.kubectl_stub import Stub, stub
from support.cli.phases import WORLDS, ObservedNetwork
from support.cli.screens import shown

CLAIMS_OF_HEALTH = ("The service is open", "No action is required", "  serving", "3 serving", "open for", "  0\n")
NO_ROUTE = NodeAnswers(problem="Port forwarding failed")
HUNG = NodeAnswers(silence=ConnectionFailure(UnresponsiveCause.NO_REPLY, "connected, then nothing"))


@pytest.fixture
def kubectl(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Stub:
    created = stub(tmp_path)
    monkeypatch.setenv("KUBECTL", created.program)
    return created


def seen(world: World, after: timedelta = CATCH_UP_TIME) -> ObservedNetwork:
    """Return what the plugin reads some time after the last change of the pods."""
    network = from_objects(phases.network_object(world), phases.pod_objects(world))
    return ObservedNetwork(network, dict(world.observe().answers), world.now + after)


def judge(observed: ObservedNetwork) -> Staleness | None:
    return judge_staleness(observed.network, observed.node_answers, observed.now)


def result(observed: ObservedNetwork) -> tuple[Certainty, set[Difference]] | None:
    found = judge(observed)
    return (found.certainty, {finding.difference for finding in found.findings}) if found is not None else None


def with_pods(observed: ObservedNetwork, **changes: object) -> ObservedNetwork:
    pods = {name: replace(pod, **changes) for name, pod in observed.network.pods.items()}
    return replace(observed, network=replace(observed.network, pods=pods))


def crashed() -> World:
    world = phases.running()
    world.kill(*world.serving())
    return world


def all_crashed() -> ObservedNetwork:
    return seen(crashed())


def just_crashed() -> ObservedNetwork:
    return seen(crashed(), CATCH_UP_TIME - timedelta(seconds=1))


def pods_deleted() -> ObservedNetwork:
    observed = seen(phases.running())
    return replace(observed, network=replace(observed.network, pods={}), node_answers={})


def pods_replaced() -> ObservedNetwork:
    return with_pods(seen(phases.running()), uid="copy")


def hosts_off() -> ObservedNetwork:
    observed = with_pods(seen(phases.running()), ready=False)
    return replace(observed, node_answers=dict.fromkeys(observed.node_answers, NO_ROUTE))


def hosts_off_offline() -> ObservedNetwork:
    return replace(hosts_off(), node_answers={})


def nodes_hung() -> ObservedNetwork:
    observed = seen(phases.running())
    return replace(observed, node_answers=dict.fromkeys(observed.node_answers, HUNG))


def one_unreachable() -> ObservedNetwork:
    observed = seen(phases.running())
    return replace(observed, node_answers={**observed.node_answers, min(observed.node_answers): NO_ROUTE})


def other_service() -> ObservedNetwork:
    observed = seen(phases.running())
    observed.network.status.service.public_key = "ab" * 32
    return observed


def no_primary() -> ObservedNetwork:
    observed = seen(phases.running())
    answers = {
        name: replace(one, consensus=replace(one.consensus, primary_id=None, leadership="Candidate"))
        for name, one in observed.node_answers.items()
    }
    return replace(observed, node_answers=answers)


def hosts_returned() -> ObservedNetwork:
    return replace(seen(phases.suspected()), node_answers={})


def partition_healed() -> ObservedNetwork:
    return replace(seen(phases.not_answering()), node_answers=seen(phases.running()).node_answers)


def terminated_node_responds() -> ObservedNetwork:
    observed = seen(phases.degraded())
    return replace(observed, node_answers={**seen(phases.running()).node_answers, **observed.node_answers})


def opened() -> ObservedNetwork:
    world = phases.awaiting_open()
    world.open()
    return seen(world)


def with_metadata(world: World, field: str) -> ObservedNetwork:
    observed = seen(world)
    return replace(observed, network=replace(observed.network, metadata={field: world.now.isoformat()}))


def never_reconciled() -> ObservedNetwork:
    return with_metadata(phases.creating(), "creationTimestamp")


def network_deleted() -> ObservedNetwork:
    return with_metadata(phases.running(), "deletionTimestamp")


CASES = [
    (all_crashed, Certainty.OVERDUE, Difference.POD_TERMINATED),
    (just_crashed, Certainty.OUTDATED, Difference.POD_TERMINATED),
    (pods_deleted, Certainty.OUTDATED, Difference.POD_MISSING),
    (pods_replaced, Certainty.OUTDATED, Difference.POD_MISSING),
    (opened, Certainty.OUTDATED, Difference.SERVICE_OPEN),
    (never_reconciled, Certainty.OVERDUE, Difference.NEVER_RECONCILED),
    (network_deleted, Certainty.OVERDUE, Difference.NETWORK_DELETED),
    (hosts_off, Certainty.UNCONFIRMED, Difference.POD_NOT_READY),
    (hosts_off_offline, Certainty.UNCONFIRMED, Difference.POD_NOT_READY),
    (hosts_returned, Certainty.UNCONFIRMED, Difference.POD_READY_AGAIN),
    (nodes_hung, Certainty.UNCONFIRMED, Difference.NODE_UNRESPONSIVE),
    (one_unreachable, Certainty.UNCONFIRMED, Difference.NODE_UNRESPONSIVE),
    (other_service, Certainty.UNCONFIRMED, Difference.OTHER_SERVICE),
    (no_primary, Certainty.UNCONFIRMED, Difference.NO_PRIMARY),
    (partition_healed, Certainty.UNCONFIRMED, Difference.QUORUM_SEEN),
    (terminated_node_responds, Certainty.UNCONFIRMED, Difference.NODE_ALIVE),
]


@pytest.mark.parametrize(("situation", "certainty", "difference"), CASES)
def test_unrecorded_change_leads_the_screen_and_points_to_the_operator(
    situation: Callable[[], ObservedNetwork], certainty: Certainty, difference: Difference, wording
) -> None:
    observed = situation()
    assert result(observed) == (certainty, {difference})
    text = shown(observed, 100, staleness=judge(observed))
    assert "operator-not-working.md" in "\n".join(text.splitlines()[:20])
    assert [claim for claim in CLAIMS_OF_HEALTH if claim in text] == []
    assert ("probably not working" in text) == (certainty is Certainty.OVERDUE)
    assert text == wording


@pytest.mark.parametrize("name", WORLDS)
def test_status_of_a_working_operator_is_not_stale(name: str) -> None:
    observed = seen(WORLDS[name](), timedelta(0))
    # The model's pods have no history, so their readiness is dated before any failure.
    assert judge(with_pods(observed, ready_changed_at=observed.now - timedelta(days=1))) is None


def test_exit_of_a_node_that_the_operator_stops_counts_only_after_a_minute() -> None:
    world = phases.recovering()
    assert judge(seen(world, CATCH_UP_TIME - timedelta(seconds=1))) is None
    assert result(seen(world)) == (Certainty.OVERDUE, {Difference.POD_TERMINATED})


def test_deleted_pod_that_the_operator_has_noted_is_not_stale() -> None:
    world = phases.running()
    del world.pods[world.serving()[0]]
    assert result(seen(world))[1] >= {Difference.POD_MISSING}
    world.settle()
    assert judge(seen(world)) is None


def test_user_without_access_to_the_nodes_gets_the_status_with_a_caution() -> None:
    observed = seen(phases.running())
    observed = replace(observed, node_answers=dict.fromkeys(observed.node_answers, NO_ROUTE))
    assert judge(observed) is None
    assert "cannot confirm the status" in shown(observed, 100)


def test_stored_commands_are_withheld_if_the_status_is_wrong() -> None:
    observed = seen(phases.suspected())
    observed = replace(observed, network=replace(observed.network, pods={}), node_answers={})
    for record in observed.network.status.nodes:
        record.note = None
    assert "recovery start" in observed.network.status.next_step
    text = shown(observed, 100, staleness=judge(observed))
    assert "recovery start" not in text
    assert "taint" not in text


@pytest.mark.parametrize("situation", [partition_healed, hosts_returned])
def test_stored_commands_follow_a_caution_if_the_operator_may_be_right(
    situation: Callable[[], ObservedNetwork],
) -> None:
    observed = situation()
    text = shown(observed, 100, staleness=judge(observed))
    caution = text.index("only if the operator works")
    assert text.index("operator-not-working.md") < caution < text.index("recovery start")


def test_offline_status_reports_crashed_pods_and_exits_with_0(
    kubectl: Stub, capsys: pytest.CaptureFixture[str]
) -> None:
    phases.put_network(kubectl, crashed())
    assert run(["status", "bank", "--offline"]) == Exit.DONE
    assert "exit code 137" in capsys.readouterr().out
    assert run(["status", "bank", "--offline", "-o", "json"]) == Exit.DONE
    document = json.loads(capsys.readouterr().out)
    assert document["status"]["phase"] == "Running"
    assert [finding["reason"] for finding in document["stale"]["findings"]] == ["PodTerminated"] * 3
    kinds = {call[call.index("get") + 1].partition(".")[0] for call in kubectl.calls()}
    assert kinds == {"ccfnetworks", "pods", "ccfarchives"}, "no other permission is needed"


def test_plan_offers_nothing_if_the_pods_contradict_the_status(
    kubectl: Stub, capsys: pytest.CaptureFixture[str]
) -> None:
    phases.put_network(kubectl, crashed())
    assert run(["recovery", "plan", "bank"]) == Exit.DONE
    said = capsys.readouterr().out
    assert "operator-not-working.md" in said
    assert "recovery start" not in said
    assert run(["recovery", "plan", "bank", "-o", "json"]) == Exit.DONE
    assert {"stale", "choices"} <= json.loads(capsys.readouterr().out).keys()


@pytest.mark.parametrize("flags", [[], ["--dry-run"]])
def test_decision_leads_with_the_evidence_against_the_status(
    kubectl: Stub, capsys: pytest.CaptureFixture[str], flags: list[str]
) -> None:
    phases.put_network(kubectl, crashed())
    run(["recovery", "start", "bank", *flags])
    printed = capsys.readouterr()
    said = " ".join((printed.err if flags else printed.out).split())
    assert said.startswith("The state of the cluster contradicts the stored status")
    assert said.index("may be wrong") < said.index("Before you decide")


def test_pods_that_cannot_be_listed_are_not_reported_as_deleted(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    async def respond(_kubectl: Kubectl, _verb: str, kind: str, *_: str, stdin: str | None = None) -> str:
        if kind == "pods":
            raise KubectlFailed("Error from server (Forbidden): pods is forbidden")
        return json.dumps(phases.network_object(phases.running()))

    monkeypatch.setattr(Kubectl, "run", respond)
    assert run(["status", "bank", "--offline"]) == Exit.CLUSTER
    assert capsys.readouterr().out == ""
