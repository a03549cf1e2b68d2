"""Tests one reconcile against a real API server: what it reads and writes, and in which order."""

import asyncio
import itertools
import json
from collections.abc import Callable
from datetime import UTC, datetime
from typing import Any

import pytest

from ccf_operator.api.node_status import Command, NodeRecord
from ccf_operator.api.status import NetworkStatus, Phase
from ccf_operator.ccf.node_responses import NodeAnswers
from ccf_operator.controller.networks.dropped_status_fields import StatusNotPersisted
from ccf_operator.controller.networks.loop import FAILURES_BEFORE_EVENT, NetworkLoop
from ccf_operator.controller.networks.loop_state import Outcome
from ccf_operator.controller.networks.reconcile import Withheld
from ccf_operator.controller.observe.observer import Observer
from ccf_operator.controller.operator_member import OperatorMember
from ccf_operator.domain.decide import Plan
from ccf_operator.domain.effects import ApplyIdentity, CreateClaim, CreateNode, RemoveFinalizer
from ccf_operator.domain.observation import Observation
from ccf_operator.kube.errors import Forbidden
from ccf_operator.kube.gateway import Gateway
from ccf_operator.model import labels, names
from ccf_operator.runtime.cancellation import cancel_and_wait
from integration.control_plane import ControlPlane
from integration.manifests import minimal
from integration.objects import until
from integration.reconcilers import planning, reconciler_of, with_finalizer

Raw = dict[str, Any]
Create = Callable[[Raw], Raw]

NOW = datetime(2026, 1, 1, tzinfo=UTC)
VOLUME = "bank-ledger-x-0"


async def claims(gateway: Gateway, namespace: str) -> list[str]:
    return [claim["metadata"]["name"] for claim in await gateway.list_claims(namespace, "bank")]


@pytest.mark.quick
async def test_finalizer_is_added_before_any_effect_runs(
    gateway: Gateway, namespace: str, create_network: Create
) -> None:
    network = create_network(minimal())
    reconciler = reconciler_of(gateway, network, planning(NetworkStatus(), CreateClaim(VOLUME)))

    assert (await reconciler.reconcile()).outcome is Outcome.CHANGED

    found = await gateway.get_network(namespace, "bank")
    assert found is not None
    assert found["metadata"]["finalizers"] == [labels.NETWORK_FINALIZER]
    assert await claims(gateway, namespace) == []


@pytest.mark.quick
async def test_plan_is_discarded_if_the_spec_changes_during_the_reconcile(
    gateway: Gateway, namespace: str, create_network: Create, control_plane: ControlPlane
) -> None:
    network = await with_finalizer(gateway, create_network(minimal()))
    interference = [True]

    def decide(_: Observation) -> Plan:
        if interference.pop():
            interference.append(False)
            patch = json.dumps({"spec": {"nodes": 5}})
            done = control_plane.kubectl("patch", "ccf", "bank", "--type=merge", "-p", patch, "--namespace", namespace)
            assert done.returncode == 0, done.stderr
        else:
            interference.append(False)
        return Plan(NetworkStatus(phase=Phase.RUNNING), (CreateClaim(VOLUME),), 5.0)

    reconciler = reconciler_of(gateway, network, decide)

    assert (await reconciler.reconcile()).outcome is Outcome.CHANGED
    found = await gateway.get_network(namespace, "bank")
    assert found is not None
    assert found["status"] == {"observedGeneration": -1}
    assert await claims(gateway, namespace) == []

    assert (await reconciler.reconcile()).outcome is Outcome.CHANGED
    found = await gateway.get_network(namespace, "bank")
    assert found is not None
    assert found["status"]["phase"] == "Running"
    assert await claims(gateway, namespace) == [VOLUME]


async def test_status_is_written_if_only_an_annotation_changes_during_the_reconcile(
    gateway: Gateway, namespace: str, create_network: Create, control_plane: ControlPlane
) -> None:
    network = await with_finalizer(gateway, create_network(minimal()))

    def decide(_: Observation) -> Plan:
        done = control_plane.kubectl("annotate", "ccf", "bank", "by=another", "--overwrite", "--namespace", namespace)
        assert done.returncode == 0, done.stderr
        return Plan(NetworkStatus(phase=Phase.RUNNING), (CreateClaim(VOLUME),), 5.0)

    assert (await reconciler_of(gateway, network, decide).reconcile()).outcome is Outcome.CHANGED

    found = await gateway.get_network(namespace, "bank")
    assert found is not None
    assert found["status"]["phase"] == "Running"
    assert found["metadata"]["annotations"] == {"by": "another"}
    assert await claims(gateway, namespace) == [VOLUME]


async def test_unchanged_status_is_not_written(gateway: Gateway, namespace: str, create_network: Create) -> None:
    network = await with_finalizer(gateway, create_network(minimal()))
    reconciler = reconciler_of(gateway, network, planning(NetworkStatus(phase=Phase.RUNNING), CreateClaim(VOLUME)))
    while (await reconciler.reconcile()).outcome is Outcome.CHANGED:
        pass
    before = await gateway.get_network(namespace, "bank")

    assert (await reconciler.reconcile()).outcome is Outcome.SETTLED

    assert await gateway.get_network(namespace, "bank") == before


@pytest.mark.quick
async def test_failed_effect_is_reported_once_and_does_not_stop_other_effects(
    gateway: Gateway, namespace: str, create_network: Create, control_plane: ControlPlane
) -> None:
    network = await with_finalizer(gateway, create_network(minimal()))
    effects = (CreateNode("not-on-record"), ApplyIdentity(), CreateClaim(VOLUME))
    reconciler = reconciler_of(gateway, network, planning(NetworkStatus(), *effects))

    for _ in range(3):
        await reconciler.reconcile()

    assert await claims(gateway, namespace) == [VOLUME]
    listed = control_plane.kubectl("get", "events.events.k8s.io", "--namespace", namespace, "-o", "json")
    told = [event for event in json.loads(listed.stdout)["items"] if event["reason"] == "EffectFailed"]
    named = [name for event in told for name in ("ApplyIdentity", "CreateNode") if name in event["note"]]
    assert len(told) == 2
    assert sorted(named) == ["ApplyIdentity", "CreateNode"]


@pytest.mark.quick
async def test_status_altered_during_the_write_blocks_all_effects_and_the_field_is_named(
    gateway: Gateway, namespace: str, create_network: Create, control_plane: ControlPlane
) -> None:
    """An admission policy could alter the status. Here, the gateway removes a field from the response."""
    network = await with_finalizer(gateway, create_network(minimal()))
    status = NetworkStatus(phase=Phase.RUNNING, message="as decided")

    class AlteringGateway(Gateway):
        async def replace_status(self, *arguments: Any, **named: Any) -> Raw:
            written = await super().replace_status(*arguments, **named)
            return {**written, "status": {key: of for key, of in written["status"].items() if key != "message"}}

    async with await AlteringGateway.connect(str(control_plane.kubeconfig)) as altering:
        reconciler = reconciler_of(altering, network, planning(status, CreateClaim(VOLUME)))
        with pytest.raises(StatusNotPersisted, match=r"\.status\.message"):
            await reconciler.reconcile()

    assert await claims(gateway, namespace) == []


async def test_repeated_reconcile_failure_is_reported_in_one_event(
    gateway: Gateway, namespace: str, create_network: Create, control_plane: ControlPlane
) -> None:
    network = await with_finalizer(gateway, create_network(minimal()))
    failed = asyncio.Event()
    passes = itertools.count(1)

    def decide(_: Observation) -> Plan:
        if next(passes) > FAILURES_BEFORE_EVENT + 1:
            failed.set()
        raise ValueError("not a TxID: 'x.y'")

    running = asyncio.create_task(NetworkLoop(reconciler_of(gateway, network, decide)).run())
    await asyncio.wait_for(failed.wait(), 60)
    await cancel_and_wait(running)

    listed = control_plane.kubectl("get", "events.events.k8s.io", "--namespace", namespace, "-o", "json")
    [told] = [event for event in json.loads(listed.stdout)["items"] if event["reason"] == "ReconcileFailed"]
    assert "ValueError: not a TxID: 'x.y'" in told["note"]
    assert next(passes) <= FAILURES_BEFORE_EVENT + 3, "it must not spin"


async def test_no_effect_runs_until_the_reconciler_is_no_longer_withheld(
    gateway: Gateway, namespace: str, create_network: Create
) -> None:
    network = await with_finalizer(gateway, create_network(minimal()))
    reconciler = reconciler_of(gateway, network, planning(NetworkStatus(phase=Phase.RUNNING), CreateClaim(VOLUME)))
    reconciler.withheld = lambda: "the definition lacks .status.nodes"
    with pytest.raises(Withheld):
        await reconciler.reconcile()
    assert await claims(gateway, namespace) == []

    reconciler.withheld = lambda: None
    await reconciler.reconcile()
    assert await claims(gateway, namespace) == [VOLUME]


async def test_reconciler_ignores_a_recreated_network_with_the_same_name(
    gateway: Gateway, namespace: str, create_network: Create, control_plane: ControlPlane
) -> None:
    first = create_network(minimal())
    control_plane.kubectl("delete", "ccf", "bank", "--namespace", namespace)
    create_network(minimal())
    reconciler = reconciler_of(gateway, first, planning(NetworkStatus(), CreateClaim(VOLUME), RemoveFinalizer()))

    assert (await reconciler.reconcile()).outcome is Outcome.GONE
    assert await claims(gateway, namespace) == []


async def test_only_own_nodes_that_may_be_running_are_queried_with_their_recorded_ids(
    gateway: Gateway, namespace: str, create_network: Create, control_plane: ControlPlane
) -> None:
    network = await with_finalizer(gateway, create_network(minimal()))
    uid = network["metadata"]["uid"]
    running, starting, foreign, silent = "bank-x-0", "bank-x-1", "bank-x-2", "bank-x-3"
    for name, owner in ((running, uid), (starting, uid), (foreign, "someone-else"), (silent, uid)):
        await gateway.create(bare_pod(namespace, name, owner))
    for name in (running, foreign):
        report(control_plane, namespace, name, ip="192.0.2.7", state={"running": {"startedAt": "2026-01-01T00:00:00Z"}})
    for name, ip in ((starting, "192.0.2.8"), (silent, "192.0.2.9")):
        report(control_plane, namespace, name, ip=ip, state={"waiting": {"reason": "PodInitializing"}})
    ids: dict[str, str | None] = {running: "a" * 64, starting: None, foreign: "c" * 64, silent: "d" * 64}
    status = NetworkStatus(
        nodes=[
            NodeRecord(name=name, volume=VOLUME, generation=0, command=Command.JOIN, planned_at=NOW, node_id=node_id)
            for name, node_id in ids.items()
        ]
    )
    asked: list[tuple[str, int, str]] = []

    async def ask(
        host: str,
        port: int,
        *,
        expected_node_id: str | None,
        timeout: float = 2.0,  # noqa: ASYNC109
        so_far: Callable[[NodeAnswers], None],
        with_platform: bool = False,
    ) -> NodeAnswers:
        asked.append((host, port, expected_node_id or "anyone"))
        return NodeAnswers(reached=True)

    written = await gateway.replace_status(
        namespace, "bank", network["metadata"]["resourceVersion"], status.model_dump(mode="json", by_alias=True), uid
    )
    observation = await Observer(gateway, member=OperatorMember(gateway.get_secret), ask=ask).observe(written)

    assert sorted(asked) == [
        ("192.0.2.7", names.OPERATOR_PORT, ids[running]),
        ("192.0.2.9", names.OPERATOR_PORT, ids[silent]),
    ]
    assert set(observation.answers) == {running, silent}
    assert set(observation.pods) == set(ids)


@pytest.mark.quick
async def test_kubernetes_nodes_are_unknown_instead_of_absent_without_read_permission(
    gateway: Gateway, namespace: str, create_network: Create, control_plane: ControlPlane
) -> None:
    network = await with_finalizer(gateway, create_network(minimal()))
    allowed = control_plane.kubectl(
        "create", "rolebinding", "all", "--clusterrole=cluster-admin", f"--user={control_plane.operator_user}",
        "--namespace", namespace,
    )  # fmt: skip
    assert allowed.returncode == 0, allowed.stderr
    pod = bare_pod(namespace, "bank-x-0", network["metadata"]["uid"])
    pod["spec"]["nodeName"] = "machine-1"
    await gateway.create(pod)

    async with await Gateway.connect(str(control_plane.operator_kubeconfig)) as restricted:
        await until("that the right is known", lambda: may_list_pods(restricted, namespace))
        observation = await Observer(restricted, member=OperatorMember(restricted.get_secret)).observe(network)
    everything = await Observer(gateway, member=OperatorMember(gateway.get_secret)).observe(network)

    assert observation.machines is None
    assert everything.machines == {}


async def may_list_pods(gateway: Gateway, namespace: str) -> bool:
    try:
        await gateway.list_pods(namespace, "bank")
    except Forbidden:
        return False
    return True


def bare_pod(namespace: str, name: str, owner: str) -> Raw:
    return {
        "apiVersion": "v1",
        "kind": "Pod",
        "metadata": {
            "name": name,
            "namespace": namespace,
            "labels": {labels.MANAGED_BY: "ccf-operator", labels.NETWORK: "bank"},
            "ownerReferences": [
                {
                    "apiVersion": labels.API_VERSION,
                    "kind": labels.KIND,
                    "name": "bank",
                    "uid": owner,
                    "controller": True,
                }
            ],
        },
        "spec": {"containers": [{"name": "ccf", "image": "app"}]},
    }


def report(control_plane: ControlPlane, namespace: str, pod: str, *, ip: str, state: Raw) -> None:
    """Set a pod's status as its kubelet would."""
    container = {"name": "ccf", "image": "app", "imageID": "", "ready": True, "restartCount": 0, "state": state}
    status = {"status": {"phase": "Running", "podIP": ip, "podIPs": [{"ip": ip}], "containerStatuses": [container]}}
    done = control_plane.kubectl(
        "patch", "pod", pod, "--namespace", namespace, "--subresource=status", "--type=merge", "-p", json.dumps(status)
    )
    assert done.returncode == 0, done.stderr
