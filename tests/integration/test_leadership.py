"""Tests leader election between several operators that have the chart's RBAC permissions."""

import os
import signal
import subprocess
from collections.abc import Callable, Iterator
from contextlib import ExitStack
from pathlib import Path
from typing import Any
from unittest.mock import patch

import httpx
import pytest
import yaml
from prometheus_client.parser import text_string_to_metric_families

from ccf_operator.controller.replicas.election import LeaseTimes
from ccf_operator.controller.settings import load
from ccf_operator.kube.errors import Conflict
from ccf_operator.kube.gateway import Gateway
from ccf_operator.model import labels
from integration.conftest import CHART, OPERATOR_NAMESPACE, Helm
from integration.control_plane import ControlPlane
from integration.manifests import minimal
from integration.objects import first_pod, provide, until
from integration.operator_process import OperatorProcess, operator
from integration.plain_http import plain_client

LEASE = "ccf-operator-leader"
"""The name of the Lease in the chart."""

Start = Callable[[str], OperatorProcess]


@pytest.fixture
def start(
    helm: Helm, control_plane: ControlPlane, operator_kubeconfig: Path, namespace: str, tmp_path: Path
) -> Iterator[Start]:
    """A function that starts an operator as the named pod of a chart with two replicas. No Lease exists at first."""
    arguments = ("--namespace", OPERATOR_NAMESPACE, "--set", "replicas=2", "--show-only", "templates/leadership.yaml")
    objects = helm("template", "ccf-operator", str(CHART), *arguments)
    control_plane.kubectl("create", "namespace", OPERATOR_NAMESPACE)  # it may already exist
    applied = control_plane.kubectl("apply", "-f", "-", stdin=objects)
    assert applied.returncode == 0, applied.stderr
    control_plane.kubectl("delete", "lease", LEASE, "--namespace", OPERATOR_NAMESPACE, "--ignore-not-found")
    with ExitStack() as running:

        def started(pod: str) -> OperatorProcess:
            variables = {"CCF_OPERATOR_LEASE": LEASE, "POD_NAMESPACE": OPERATOR_NAMESPACE, "POD_NAME": pod}
            return running.enter_context(operator(operator_kubeconfig, namespace, tmp_path / f"{pod}.log", **variables))

        yield started


async def leads(one: OperatorProcess) -> bool | None:
    """Return whether the operator reports that it is the leader, or None if it does not respond."""
    async with plain_client() as client:
        try:
            text = (await client.get(f"http://127.0.0.1:{one.health_port}/metrics")).text
        except httpx.TransportError:
            return None
    [metric] = [it for it in text_string_to_metric_families(text) if it.name == "ccf_operator_leader"]
    return metric.samples[0].value == 1


async def stands_by(one: OperatorProcess) -> bool:
    """Return whether the operator reports that it is not the leader."""
    return await leads(one) is False


async def test_passive_replica_takes_over_when_the_leader_is_killed_or_stopped(
    start: Start,
    gateway: Gateway,
    namespace: str,
    create_network: Callable[[dict[str, Any]], dict[str, Any]],
) -> None:
    first = start("first")
    await until("the first leads", lambda: leads(first))
    second = start("second")
    await until("the second stands by", lambda: stands_by(second))
    first.kill()
    await until("the second leads", lambda: leads(second))
    await provide(gateway, namespace)
    create_network(minimal())
    await first_pod(gateway, namespace)

    third = start("third")
    await until("the third stands by", lambda: stands_by(third))
    second.process.send_signal(signal.SIGTERM)
    await until("the third leads", lambda: leads(third))
    assert second.process.wait(60) == 0
    lease = await gateway.get_lease(OPERATOR_NAMESPACE, LEASE)
    assert lease is not None
    assert (lease["spec"]["holderIdentity"], lease["spec"]["leaseTransitions"]) == ("third", 3)


async def test_an_outdated_backup_status_is_rejected(gateway: Gateway, namespace: str) -> None:
    spec = {"network": "bank", "destination": {"persistentVolumeClaim": {"claimName": "kept"}}}
    metadata = {"name": "first", "namespace": namespace}
    await gateway.create({"apiVersion": labels.API_VERSION, "kind": "CCFBackup", "metadata": metadata, "spec": spec})
    read = await gateway.find(labels.BACKUP_KIND, namespace, "first")
    assert read is not None
    stored = await gateway.write_status(labels.BACKUP_KIND, read, {"attempts": 2})
    with pytest.raises(Conflict):
        await gateway.write_status(labels.BACKUP_KIND, read, {"attempts": 1})
    assert (await gateway.write_status(labels.BACKUP_KIND, stored, {"attempts": 3}))["status"]["attempts"] == 3


@pytest.mark.parametrize(
    ("values", "times"),
    [
        ("shards=1", LeaseTimes()),
        ("leaderElection=null", LeaseTimes()),  # as after `helm upgrade --reuse-values` from an older chart
        (
            "leaderElection.leaseDurationSeconds=30,leaderElection.renewIntervalSeconds=10,"
            "leaderElection.pollIntervalSeconds=1.5",
            LeaseTimes(30, 10, 1.5),
        ),
    ],
)
def test_the_chart_sets_the_lease_times(helm: Helm, values: str, times: LeaseTimes) -> None:
    rendered = helm("template", str(CHART), "--set", f"replicas=2,{values}", "--show-only", "templates/deployment.yaml")
    [container] = yaml.safe_load(rendered)["spec"]["template"]["spec"]["containers"]
    with patch.dict(os.environ, {one["name"]: one.get("value", "field") for one in container["env"]}, clear=True):
        assert load([]).lease_times == times


@pytest.mark.parametrize(
    "value", ["leaseDurationSeconds=2", "leaseDurationSeconds=15s", "renewIntervalSeconds=0", "pollIntervalSeconds=3"]
)
def test_the_chart_rejects_invalid_lease_times(binaries: Path, value: str) -> None:
    command = [str(binaries / "helm"), "template", str(CHART), "--set", f"replicas=2,leaderElection.{value}"]
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    assert done.returncode != 0
    assert value.partition("=")[0] in done.stderr
