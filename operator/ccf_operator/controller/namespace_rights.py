"""Keeps the operator's RoleBinding in a namespace for as long as the operator needs it.

Deleting a namespace deletes all its objects concurrently, including that RoleBinding. Without the RoleBinding, the
operator could not remove its finalizers from pods and networks. The chart therefore puts a finalizer on the
RoleBinding.

If the namespace is being deleted, the operator removes that finalizer when no network and no pod with the operator's
finalizer is left. If only the RoleBinding is being deleted, the operator removes the finalizer immediately. That
includes a namespace that the operator no longer watches, where the RoleBinding still grants the permission to do so.
"""

import asyncio
from dataclasses import dataclass, field

from ccf_operator.kube import request_queue
from ccf_operator.kube.errors import Forbidden, KubeError
from ccf_operator.kube.gateway import Gateway, Outcome
from ccf_operator.model import labels
from ccf_operator.runtime import logs

POLL_INTERVAL = 5.0
"""Seconds between two reads of a namespace's RoleBinding."""

_log = logs.get(__name__)


@dataclass
class RoleBindingFinalizers:
    """Manages the finalizer of the RoleBinding with this name in each namespace."""

    gateway: Gateway
    binding: str
    namespaces: tuple[str, ...]
    """The namespaces in which the operator needs the RoleBinding. Empty if it has cluster-wide permissions."""
    _may_have_former: bool = field(default=True, init=False)

    async def run(self) -> None:
        """Check the RoleBindings periodically until cancelled."""
        request_queue.priority.set(request_queue.Priority.BACKGROUND)
        while True:
            await self.release_unneeded()
            await asyncio.sleep(POLL_INTERVAL)

    async def release_unneeded(self) -> None:
        """Check the RoleBinding once in each namespace that is or was watched. Failures are logged."""
        for namespace in (*self.namespaces, *await self._former_namespaces()):
            try:
                if await self.let_go(namespace):
                    _log.info("removed finalizer from operator RoleBinding", namespace=namespace)
            except Forbidden:
                continue  # The RoleBinding is gone, or the permissions were granted in another way.
            except KubeError as error:
                _log.warning("failed to check operator RoleBinding", namespace=namespace, error=str(error))

    async def _former_namespaces(self) -> list[str]:
        """Return the other namespaces that still have the RoleBinding."""
        if not self._may_have_former:
            return []
        try:
            bindings = await self.gateway.list_role_bindings(self.binding)
        except Forbidden:
            return []  # The permissions were granted in another way, or are not applied yet.
        except KubeError as error:
            _log.warning("failed to list operator RoleBindings", error=str(error))
            return []
        former = sorted({one["metadata"]["namespace"] for one in bindings} - set(self.namespaces))
        # No more can appear, because a change of the watched namespaces restarts the operator.
        self._may_have_former = bool(former)
        return former

    async def let_go(self, namespace: str) -> bool:
        """Remove the finalizer from the namespace's RoleBinding if the RoleBinding is terminating and no longer needed.

        Return whether the finalizer was removed. Raises KubeError.
        """
        found = await self.gateway.get_role_binding(namespace, self.binding)
        if found is None or not found["metadata"].get("deletionTimestamp"):
            return False
        if labels.RIGHTS_FINALIZER not in (found["metadata"].get("finalizers") or ()):
            return False
        if await self._is_binding_needed(namespace):
            return False
        uid = str(found["metadata"]["uid"])
        return await self.gateway.remove_rights_finalizer(namespace, self.binding, uid) is Outcome.DONE

    async def _is_binding_needed(self, namespace: str) -> bool:
        """Return whether a watched, terminating namespace has a network, or a pod with the operator's finalizer."""
        if namespace not in self.namespaces or not await self.gateway.is_namespace_terminating(namespace):
            return False
        if await self.gateway.list_networks(namespace):
            return True
        pods = await self.gateway.list_managed_pods(namespace)
        return any(labels.POD_FINALIZER in (pod["metadata"].get("finalizers") or ()) for pod in pods)
