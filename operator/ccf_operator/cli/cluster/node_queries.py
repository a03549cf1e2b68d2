"""Queries the CCF nodes directly. Each node must prove its identity before its responses are used."""

from __future__ import annotations

import asyncio
from collections.abc import Mapping

from ccf_operator.ccf.node_client import ask
from ccf_operator.ccf.node_responses import NodeAnswers
from ccf_operator.cli.cluster.connectivity import NoRoute, Routes
from ccf_operator.cli.cluster.network import Network, Pod
from ccf_operator.model.names import OPERATOR_PORT

ANSWER_TIMEOUT = 4.0


async def query_pod(pod_routes: Routes, pod: Pod, expected_node_id: str | None) -> NodeAnswers:
    """Query the node in a pod. Errors are not raised. They are reported in the result's `problem` field."""
    answers = await _query(pod_routes, pod, expected_node_id)
    if not answers.reached and await pod_routes.discard(pod):
        return await _query(pod_routes, pod, expected_node_id)
    return answers


async def _query(pod_routes: Routes, pod: Pod, expected_node_id: str | None) -> NodeAnswers:
    try:
        address = await pod_routes.to(pod, OPERATOR_PORT)
    except NoRoute as error:
        return NodeAnswers(problem=str(error))
    host, _, port = address.rpartition(":")
    return await ask(host.strip("[]"), int(port), expected_node_id=expected_node_id, timeout=ANSWER_TIMEOUT)


async def query_nodes(pod_routes: Routes, network: Network) -> Mapping[str, NodeAnswers]:
    """Query all running pods with the network's label concurrently, and return the results by pod name.

    This includes foreign pods, which the operator did not create. The status has no ID for them, so any is accepted.
    """
    known = {record.name: record.node_id for record in network.status.nodes}
    running = [pod for pod in network.pods.values() if pod.running]
    foreign = {pod.name for pod in network.foreign_pods}
    answers = await asyncio.gather(
        *(query_pod(pod_routes, pod, None if pod.name in foreign else known.get(pod.name)) for pod in running)
    )
    return {pod.name: found for pod, found in zip(running, answers, strict=True)}
