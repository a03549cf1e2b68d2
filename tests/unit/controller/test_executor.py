from dataclasses import replace
from typing import Any

import pytest

from ccf_operator.api.node_status import Command
from ccf_operator.api.service_status import Configuration
from ccf_operator.api.spec import CCFNetworkSpec
from ccf_operator.api.status import NetworkStatus
from ccf_operator.controller.execute.executor import Executor, Failure
from ccf_operator.controller.network_object import to_wire
from ccf_operator.controller.observe.observer import Observer
from ccf_operator.controller.operator_member import OperatorMember
from ccf_operator.domain.draft import Draft
from ccf_operator.domain.effects import (
    CreateClaim,
    CreateNode,
    FillVolume,
)
from ccf_operator.domain.nodes.new_records import new_node
from ccf_operator.domain.nodes.outdated_pods import has_outdated_spec
from ccf_operator.domain.observation import ContainerView, Observation
from ccf_operator.kube.gateway import Gateway
from ccf_operator.model import labels
from ccf_operator.model.names import NetworkRef
from ccf_operator.render.claim import claim
from ccf_operator.render.node_spec import Platform
from support.domain.given import context, observation, spec, status, volume
from unit.controller.api_server import Answer, ApiServer


def plan_node(command: Command, **fields: object) -> Draft:
    """Return a draft in which a node is planned from a spec with these fields."""
    ctx = context(status(), stage_image="operator:1", spec=spec(**fields))
    node = new_node(ctx, volume("v-a"), command, ctx.spec)
    node.join_address, node.service_certificate = "a:8080", "PEM"
    ctx.status.nodes.append(node)
    return ctx


async def create(server: ApiServer, of: Draft, now: CCFNetworkSpec, stage_image: str = "operator:1") -> list[Failure]:
    """Create the planned node as an operator that has read the spec `now`, and return the failures."""
    gateway = Gateway(server)
    executor = Executor(gateway, Platform(stage_image), OperatorMember(gateway.get_secret))
    [record] = of.status.nodes
    return await executor.execute((CreateNode(record.name),), {}, observation(of.status, spec=now), of.status)


async def observe(server: ApiServer, of: Draft) -> Observation:
    """Return the observation for the next reconcile."""
    gateway = Gateway(server)
    raw = {
        "metadata": {"namespace": of.namespace, "name": of.name, "uid": of.uid},
        "spec": of.spec.model_dump(mode="json", by_alias=True, exclude_none=True),
        "status": to_wire(of.status),
    }
    return await Observer(gateway, member=OperatorMember(gateway.get_secret)).observe(raw)


def containers(pod: dict[str, Any] | None) -> dict[str, tuple[str, list[str]]]:
    """Image and command of each container."""
    assert pod is not None, "it was not created"
    every = [*pod["spec"]["initContainers"], *pod["spec"]["containers"]]
    return {one["name"]: (one["image"], one["command"]) for one in every}


@pytest.mark.parametrize("key", [labels.MANAGED_BY, labels.NETWORK])
async def test_recorded_pod_and_pvc_are_observed_after_their_labels_change(key: str) -> None:
    """Webhooks often set labels on every new object, especially `app.kubernetes.io/managed-by`."""
    server, of = ApiServer(), plan_node(Command.JOIN)
    [record] = of.status.nodes
    of.status.volumes.append(volume("v-a", uid=None))
    gateway = Gateway(server)
    executor = Executor(gateway, Platform("operator:1"), OperatorMember(gateway.get_secret))
    wanted = (CreateClaim("v-a"), CreateNode(record.name))
    assert not await executor.execute(wanted, {}, observation(of.status, spec=of.spec), of.status)
    for made in server.objects.values():
        made["metadata"]["labels"][key] = "another"

    observed = await observe(server, of)

    assert set(observed.pods) == {record.name}
    assert set(observed.claims) == {"v-a"}


async def test_pvc_of_an_earlier_network_is_found_with_any_managed_by_label() -> None:
    """Otherwise the operator would start a new service and ignore the committed ledger."""
    server, of = ApiServer(), context(status())
    gateway = Gateway(server)
    made = claim(of.spec, NetworkRef("bank", "default", "before"), "v-a", "a")
    made["metadata"]["labels"][labels.MANAGED_BY] = "another"
    await gateway.create(made)
    assert set((await observe(server, context(NetworkStatus()))).claims) == {"v-a"}


async def test_retried_pod_uses_the_images_and_command_that_were_planned() -> None:
    server, of = ApiServer(refuses={"pods"}), plan_node(Command.JOIN)
    [record] = of.status.nodes
    assert len(await create(server, of, of.spec)) == 1
    server.refuses.clear()

    assert not await create(server, of, spec(image="ccf:8", command=["/opt/other"]), "operator:2")

    made = containers(server.find("pods", record.name))
    assert made["ccf"] == (of.spec.image, of.spec.command)
    assert made["stage"][0] == "operator:1"


async def test_node_planned_by_an_earlier_operator_uses_the_current_spec() -> None:
    server, of = ApiServer(), plan_node(Command.JOIN)
    [record] = of.status.nodes
    record.image, record.entrypoint = None, []

    assert not await create(server, of, spec(image="ccf:8"), "operator:2")

    made = containers(server.find("pods", record.name))
    assert (made["ccf"][0], made["stage"][0]) == ("ccf:8", "operator:2")


@pytest.mark.parametrize("changed", [{"consensus": {"electionTimeout": "9s"}}, {"pods": {"runAsUser": 2000}}])
async def test_pod_is_not_created_when_its_config_map_comes_from_another_spec(changed: dict[str, Any], wording) -> None:
    server, of = ApiServer(refuses={"pods"}), plan_node(Command.JOIN)
    [record] = of.status.nodes
    await create(server, of, of.spec)
    server.refuses.clear()

    [failure] = await create(server, of, spec(**changed))

    assert failure.why == wording
    assert server.find("pods", record.name) is None


@pytest.mark.parametrize("left", ["configmaps", "pods"])
async def test_objects_of_another_node_with_the_same_name_are_not_reused_or_changed(left: str, wording) -> None:
    """The operator can plan the same name again after an older status is restored."""
    server, of = ApiServer(), plan_node(Command.JOIN)
    [record] = of.status.nodes
    before = plan_node(Command.JOIN, image="ccf:8")
    await create(server, before, before.spec)
    server.objects = {path: one for path, one in server.objects.items() if left in path}
    there = server.find(left, record.name)

    [failure] = await create(server, of, of.spec)

    assert failure.why == wording
    assert server.find(left, record.name) == there
    assert left == "pods" or server.find("pods", record.name) is None


async def test_node_is_outdated_when_the_config_map_with_its_name_belongs_to_another_node() -> None:
    server, of = ApiServer(refuses={"pods"}), plan_node(Command.JOIN)
    [record] = of.status.nodes
    await create(server, of, of.spec)

    assert not has_outdated_spec(Draft.of(await observe(server, of)), record)
    record.generation += 1
    assert has_outdated_spec(Draft.of(await observe(server, of)), record)


@pytest.mark.parametrize("command", [Command.JOIN, Command.START])
@pytest.mark.parametrize("left", ["configmaps", "pods"])
async def test_pod_and_config_map_rendered_differently_by_two_operators_are_not_combined(
    left: str, command: Command, wording
) -> None:
    """An upgraded operator can render the same record differently. Here it has another cluster domain."""
    server, of = ApiServer(), plan_node(command)
    [record] = of.status.nodes
    assert not await create(server, of, of.spec)
    server.objects = {path: one for path, one in server.objects.items() if left in path}
    gateway = Gateway(server)
    upgraded = Executor(gateway, Platform("operator:1", "cluster.example"), OperatorMember(gateway.get_secret))
    pods = (await observe(server, of)).pods
    observed = observation(of.status, spec=of.spec, pods=pods)

    [failure] = await upgraded.execute((CreateNode(record.name),), {}, observed, of.status)

    assert failure.why == wording
    assert len(server.objects) == 1
    after = context(of.status, pods=pods, refusals=upgraded.refusals, spec=of.spec)
    assert has_outdated_spec(after, after.status.nodes[0]), "one of another name takes its place"


async def upgrade_with_other_defaults(command: Command, left: str, monkeypatch):
    """Create a node with other defaults, and keep only its `left` object."""
    server, of = ApiServer(), plan_node(command, ccfVersion="7.0.24")
    with monkeypatch.context() as released:
        released.setattr("ccf_operator.render.ccf_config.CLOSED_ENDPOINTS", {})
        released.setattr("ccf_operator.render.ccf_config.initial_threshold", lambda _: 0)
        assert not await create(server, of, of.spec)
    server.objects = {path: one for path, one in server.objects.items() if left in path}
    gateway = Gateway(server)
    return server, of, Executor(gateway, Platform("operator:2"), OperatorMember(gateway.get_secret))


@pytest.mark.parametrize("command", [Command.JOIN, Command.START])
@pytest.mark.parametrize("left", ["configmaps", "pods"])
async def test_half_created_node_with_other_defaults_is_replaced(left, command, monkeypatch) -> None:
    server, of, upgraded = await upgrade_with_other_defaults(command, left, monkeypatch)
    pods = (await observe(server, of)).pods
    observed = observation(of.status, spec=of.spec, pods=pods)

    assert await upgraded.execute((CreateNode(of.status.nodes[0].name),), {}, observed, of.status)

    assert len(server.objects) == 1
    after = context(of.status, pods=pods, refusals=upgraded.refusals, spec=of.spec)
    assert has_outdated_spec(after, after.status.nodes[0])


async def test_running_node_with_other_defaults_gets_its_config_map_back_and_stays(monkeypatch) -> None:
    """Its backfill pod mounts the ConfigMap."""
    server, of, upgraded = await upgrade_with_other_defaults(Command.JOIN, "pods", monkeypatch)
    [record], [pod] = of.status.nodes, (await observe(server, of)).pods.values()
    record.node_id, record.pod_uid = "0e", pod.uid
    pods = {pod.name: replace(pod, ccf=ContainerView(running=True))}
    observed = observation(of.status, spec=of.spec, pods=pods)

    assert not await upgraded.execute((CreateNode(record.name),), {}, observed, of.status)

    assert sorted(made["kind"] for made in server.objects.values()) == ["ConfigMap", "Pod"]
    after = context(of.status, pods=pods, refusals=upgraded.refusals, spec=of.spec)
    assert not has_outdated_spec(after, after.status.nodes[0])


async def test_config_map_of_an_earlier_operator_without_a_config_digest_is_accepted() -> None:
    server, of = ApiServer(refuses={"pods"}), plan_node(Command.JOIN)
    await create(server, of, of.spec)
    server.refuses.clear()
    for made in server.objects.values():
        del made["metadata"]["annotations"][labels.CONFIG_DIGEST]

    assert not await create(server, of, of.spec)


async def test_values_that_change_between_reconciles_do_not_block_pod_creation() -> None:
    """Each reconcile generates a new token for the joiner, and may observe a different configuration."""
    server, of = ApiServer(refuses={"pods"}), plan_node(Command.JOIN)
    [record] = of.status.nodes
    await create(server, of, of.spec)
    server.refuses.clear()
    of.status.configuration = Configuration(service="1" * 64, nodes=["0e"], seqno=7, seen_at=of.now)
    of.status.service.recovery_count += 1

    assert not await create(server, of, of.spec)
    assert server.find("pods", record.name) is not None


async def test_throttled_effect_waits_for_the_retry_after_delay() -> None:
    gateway = Gateway(ApiServer(refuses={"persistentvolumeclaims"}, refusal=Answer(429, {}, {"Retry-After": "60"})))
    executor = Executor(gateway, Platform("operator:1"), OperatorMember(gateway.get_secret))
    observed = observation(status())
    tried = [len(await executor.execute((CreateClaim("v"),), {}, observed, observed.status)) for _ in range(2)]
    assert tried == [1, 0]


async def test_pvc_restored_from_one_snapshot_is_not_accepted_for_another() -> None:
    gateway = Gateway(ApiServer())
    executor = Executor(gateway, Platform("operator:1"), OperatorMember(gateway.get_secret))
    monday, tuesday = (
        observation(status(), spec=spec(restore={"source": {"volumeSnapshot": {"name": name}}}))
        for name in ("monday", "tuesday")
    )
    assert await executor.execute((FillVolume("v"),), {}, monday, monday.status) == []
    [failure] = await executor.execute((FillVolume("v"),), {}, tuesday, tuesday.status)
    assert "pvc/v" in failure.why
