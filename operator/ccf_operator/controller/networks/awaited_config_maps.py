"""Polls the ConfigMaps that networks are waiting for.

A network that cannot start is reconciled less and less often, so this poll wakes it when a ConfigMap changes. A watch
is not practical: users create these ConfigMaps without the operator's label, and watching all ConfigMaps of a cluster
is expensive.
"""

import asyncio
from collections import deque
from collections.abc import Callable
from dataclasses import dataclass, field

from ccf_operator.kube import request_queue
from ccf_operator.kube.errors import KubeError
from ccf_operator.kube.gateway import Gateway
from ccf_operator.runtime import logs

EVERY_SECONDS = 2.0
AT_ONCE = 10
"""How many ConfigMaps each poll reads, in rotation. With more ConfigMaps, a change takes longer to detect."""

ConfigMapKey = tuple[str, str]
"""Namespace and name of a ConfigMap."""

_log = logs.get(__name__)


@dataclass
class AwaitedConfigMaps:
    """Wakes networks when a ConfigMap that they wait for appears or changes."""

    gateway: Gateway
    _waiting: dict[ConfigMapKey, dict[str, Callable[[], None]]] = field(default_factory=dict)
    _versions: dict[ConfigMapKey, str | None] = field(default_factory=dict)
    _order: deque[ConfigMapKey] = field(default_factory=deque)

    def expect(self, network: str, namespace: str, names: frozenset[str], wake: Callable[[], None]) -> None:
        """Call `wake` when one of these ConfigMaps changes. This replaces earlier calls for the same network UID."""
        keys = {(namespace, name) for name in names}
        for key in [key for key, waiting in self._waiting.items() if network in waiting and key not in keys]:
            self._leave(key, network)
        for key in keys:
            if key not in self._waiting:
                self._waiting[key], self._versions[key] = {}, None
                self._order.append(key)
            self._waiting[key][network] = wake

    def forget(self, network: str) -> None:
        """Stop polling for the network with this UID."""
        self.expect(network, "", frozenset(), lambda: None)

    async def run(self) -> None:
        """Poll until cancelled."""
        request_queue.priority.set(request_queue.Priority.BACKGROUND)
        while True:
            await asyncio.sleep(EVERY_SECONDS)
            await self.poll()

    async def poll(self) -> None:
        """Read the next batch of ConfigMaps, and wake the networks that wait for a changed one."""
        for key in self._next():
            try:
                version = await self.gateway.version_of_config_map(*key)
            except KubeError as error:
                _log.warning("failed to read ConfigMap", config_map="/".join(key), error=str(error))
                continue
            if key in self._waiting and self._versions[key] != version:
                self._versions[key] = version
                for wake in self._waiting[key].values():
                    wake()

    def _next(self) -> list[ConfigMapKey]:
        number = min(AT_ONCE, len(self._order))
        chosen = [self._order[index] for index in range(number)]
        self._order.rotate(-number)
        return chosen

    def _leave(self, key: ConfigMapKey, network: str) -> None:
        waiting = self._waiting[key]
        waiting.pop(network, None)
        if not waiting:
            del self._waiting[key], self._versions[key]
            self._order.remove(key)
