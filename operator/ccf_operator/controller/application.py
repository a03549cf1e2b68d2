"""Runs the operator: the watches, the leader election and the health server."""

import asyncio
from functools import partial
from typing import Any, cast

import kopf

from ccf_operator.controller import health
from ccf_operator.controller.components import Operator
from ccf_operator.controller.metrics import Metrics
from ccf_operator.controller.observe.observer import Clock, now
from ccf_operator.controller.replicas.leadership import Leadership
from ccf_operator.controller.settings import Settings
from ccf_operator.controller.watches.kopf_handlers import CLUSTER_KINDS, registry
from ccf_operator.controller.watches.kopf_runner import KopfRunner, run_operator
from ccf_operator.kube.definitions import Definitions
from ccf_operator.kube.gateway import Gateway
from ccf_operator.runtime.cancellation import cancel_and_wait


async def serve(settings: Settings, stop: asyncio.Event | None = None, clock: Clock = now) -> None:
    """Run the operator until it receives a signal or `stop` is set.

    Raises `kubernetes.aio.config.ConfigException` if there is no configuration for reaching the API server.
    """
    metrics = Metrics(settings.shard)
    connect = partial(
        Gateway.connect,
        identity=settings.pod_name,
        answered=metrics.api_answered,
        has_patch_guard=settings.has_patch_guard,
    )
    async with await connect() as gateway:
        definitions = Definitions(gateway, settings.namespaces)
        runner = KopfRunner(definitions, stop if stop is not None else asyncio.Event())
        operator: Operator | None = None
        leadership = None
        if settings.lease:
            # The operator's reconciles use another gateway, so Lease requests never wait in their queue.
            leadership = Leadership(
                gateway, settings.pod_namespace, settings.lease, settings.pod_name, times=settings.lease_times
            )

        async def run_kopf(ended: asyncio.Event) -> None:
            nonlocal operator
            allowed = await asyncio.gather(*map(gateway.may_list, CLUSTER_KINDS))
            listable = frozenset(kind for kind, may in zip(CLUSTER_KINDS, allowed, strict=True) if may)
            operator = Operator(await connect(), settings, definitions, leadership, clock, metrics)
            handlers = registry(operator, listable)

            @kopf.on.startup(registry=handlers, id="signals")
            async def handle_signals(**_: Any) -> None:
                # Reinstall our signal handlers, because kopf replaces them during its startup.
                asyncio.get_running_loop().call_soon(runner.handle_signals)

            # Create this task before kopf starts. kopf waits for all tasks that are created later.
            leading = asyncio.create_task(operator.lead(ended), name="leading")
            leading.add_done_callback(lambda done: None if done.cancelled() else ended.set())
            try:
                await run_operator(
                    registry=handlers,
                    standalone=True,
                    # Without an identity, kopf would look up the user name, and the image's user has none.
                    identity=cast(Any, settings.pod_name),  # kopf's type for it is not public
                    clusterwide=not settings.namespaces,
                    namespaces=settings.namespaces,
                    stop_flag=ended,
                )
                if leading.done():
                    leading.result()
            finally:
                await cancel_and_wait(leading)

        async with health.serving(
            settings.health_port,
            lambda: len(operator.loops) if operator is not None else 0,
            metrics.networks_measured,
            lambda: runner.problems,
            metrics.exposition,
        ):
            await runner.run(run_kopf)
