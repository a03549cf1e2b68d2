"""Tests the traces that a collector receives from the operator."""

import json
from collections.abc import Callable
from pathlib import Path
from typing import Any

from ccf_operator.kube.gateway import Gateway
from integration.manifests import minimal
from integration.objects import provide, until
from integration.operator_process import operator
from support.collector import collecting


async def test_reconciles_are_exported_as_traces_whose_ids_appear_in_the_log(
    operator_kubeconfig: Path,
    gateway: Gateway,
    namespace: str,
    create_network: Callable[[dict[str, Any]], dict[str, Any]],
    tmp_path: Path,
) -> None:
    await provide(gateway, namespace)
    create_network(minimal())
    log = tmp_path / "operator.log"
    with collecting() as collector:
        variables = {"OTEL_EXPORTER_OTLP_ENDPOINT": collector.address, "OTEL_BSP_SCHEDULE_DELAY": "200"}
        with operator(operator_kubeconfig, namespace, log, **variables) as running:

            async def written() -> bool:
                wanted = ["observe", "decide", "write status"]
                return any(parts[:3] == wanted and "CreateClaim" in parts for parts in collector.parts_of("reconcile"))

            await until("the trace of a pass that makes a volume", written)
            running.stop()
        sent = {span.trace_id.hex() for span in collector.spans}
    lines = [json.loads(line) for line in log.read_text().splitlines() if line.startswith("{")]
    named = {line["trace_id"] for line in lines if line.get("trace_id")}
    assert named
    assert named <= sent
