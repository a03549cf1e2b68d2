"""Follows docs/operate/high-availability.md, and checks that resharding keeps the pods of every network."""

import json
from collections.abc import Callable
from contextlib import ExitStack
from pathlib import Path
from typing import Any

import httpx
from prometheus_client.parser import text_string_to_metric_families

from ccf_operator.controller.replicas.sharding import Shard
from ccf_operator.kube.gateway import Gateway
from integration.manifests import minimal
from integration.objects import provide, until
from integration.operator_process import OperatorProcess, operator
from integration.plain_http import plain_client
from support.docs.pages import Reading
from support.docs.terminal import Terminal

RELEASE = "ccf-operator"
"""The operator's namespace in the documented commands."""


async def test_networks_are_split_between_two_operators(
    terminal: Terminal,
    kubeconfig: Path,
    gateway: Gateway,
    namespace: str,
    create_network: Callable[[dict[str, Any]], dict[str, Any]],
    tmp_path: Path,
) -> None:
    page = Reading("operate/high-availability.md", __file__)
    terminal.run(
        f"helm install ccf-operator charts/ccf-operator --namespace {RELEASE} --create-namespace "
        f"--set crd.install=false,watchNamespaces={{{namespace}}}"
    )
    with ExitStack() as running:

        def start_deployed() -> list[OperatorProcess]:
            """Start one operator process for each Deployment, as a kubelet would start its pod."""
            found = json.loads(terminal.run(f"kubectl get deployments --namespace {RELEASE} --output json"))["items"]
            return [
                running.enter_context(operator(kubeconfig, namespace, tmp_path / f"{name}.log", **variables))
                for name, variables in ((one["metadata"]["name"], environment(one)) for one in found)
            ]

        async def has_pods(*names: str) -> bool:
            return all([await gateway.list_pods(namespace, name) for name in names])

        await provide(gateway, namespace)
        before, after = (names_in_each_shard(namespace, prefix) for prefix in ("bank", "later"))
        for name in before:
            create_network(minimal(name))
        first_upgrade, then_look = page.section("Run two replicas")
        terminal.run(first_upgrade.text)
        [alone] = start_deployed()
        await until("a pod of each network", lambda: has_pods(*before))
        pods = {name: [pod["metadata"]["uid"] for pod in await gateway.list_pods(namespace, name)] for name in before}

        assert "ccf-operator-pod" in terminal.run(then_look.text)

        terminal.follow(page.section("Split networks into shards"))
        shards = start_deployed()
        assert len(shards) == 2

        async def all_are_managed() -> list[set[str]] | None:
            found = [await managed_networks(one) for one in shards]
            return found if set.union(*found) == set(before) else None

        first, second = await until("an operator for each network", all_are_managed)
        assert alone.stop() == 0
        assert first
        assert second
        assert not first & second
        for name in after:
            create_network(minimal(name))
        await until("a pod of each new network", lambda: has_pods(*after))
        assert {
            name: [pod["metadata"]["uid"] for pod in await gateway.list_pods(namespace, name)] for name in before
        } == pods
    page.finish()


def names_in_each_shard(namespace: str, prefix: str) -> list[str]:
    """Return one network name for each of two shards."""
    names = [f"{prefix}-{number}" for number in range(50)]
    return [next(name for name in names if Shard(index, 2).has(namespace, name)) for index in range(2)]


def environment(deployment: dict[str, Any]) -> dict[str, str]:
    """Return the environment variables of the container in one of the Deployment's pods."""
    [container] = deployment["spec"]["template"]["spec"]["containers"]
    variables = {one["name"]: one["value"] for one in container["env"] if "value" in one}
    return {**variables, "POD_NAMESPACE": RELEASE, "POD_NAME": f"{deployment['metadata']['name']}-pod"}


async def managed_networks(one: OperatorProcess) -> set[str]:
    """Names of the networks that an operator shows in its metrics."""
    async with plain_client() as client:
        try:
            text = (await client.get(f"http://127.0.0.1:{one.health_port}/metrics")).text
        except httpx.TransportError:
            return set()
    samples = [it for metric in text_string_to_metric_families(text) for it in metric.samples]
    return {it.labels["network"] for it in samples if it.name == "ccf_network_nodes_wanted"}
