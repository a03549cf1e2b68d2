"""Detects when an operator treats a network as idle."""

import asyncio

from integration.world.operators import RunningOperator
from integration.world.proxy import Call

QUIET = 7.0
"""A network is idle after this many seconds without a request. Reconciles would otherwise be 5 s apart."""


def about_network(call: Call) -> bool:
    """Return whether a request concerns a network, and not the operator's own RBAC permissions or CRDs."""
    return not call.watches and "/namespaces/" in call.path and "rolebindings" not in call.path


async def until_network_idle(operator: RunningOperator) -> None:
    """Wait until the operator sends no more requests about a network, other than watches."""
    async with asyncio.timeout(120):
        while True:
            asked = len(operator.proxy.calls)
            await asyncio.sleep(QUIET)
            if not any(about_network(call) for call in operator.proxy.calls[asked:]):
                return
