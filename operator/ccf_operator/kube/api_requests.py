"""Generic requests to the API server, by kind and name. The gateway's methods are built from them."""

import asyncio
import json
from collections.abc import Awaitable, Callable, Mapping
from enum import StrEnum
from functools import partial
from typing import Any
from urllib.parse import quote

import aiohttp
from kubernetes.aio.utils import DEFAULT_RETRY, on_error

from ccf_operator.kube.errors import Conflict, Invalid, NotFound, Unavailable, WouldStopNode, from_answer
from ccf_operator.kube.request_queue import Lane, RequestQueue
from ccf_operator.model import labels, patch_guard

Raw = dict[str, Any]

Answered = Callable[[str, int], None]
"""Called after each request with its method and status code. Code 0 means that there was no response."""

_RESOURCES = {
    "Pod": ("v1", "pods"),
    "PersistentVolumeClaim": ("v1", "persistentvolumeclaims"),
    "PersistentVolume": ("v1", "persistentvolumes"),
    "ConfigMap": ("v1", "configmaps"),
    "Secret": ("v1", "secrets"),
    "Service": ("v1", "services"),
    "Node": ("v1", "nodes"),
    "Namespace": ("v1", "namespaces"),
    "RoleBinding": ("rbac.authorization.k8s.io/v1", "rolebindings"),
    "PodDisruptionBudget": ("policy/v1", "poddisruptionbudgets"),
    "NetworkPolicy": ("networking.k8s.io/v1", "networkpolicies"),
    "SelfSubjectAccessReview": ("authorization.k8s.io/v1", "selfsubjectaccessreviews"),
    "Lease": ("coordination.k8s.io/v1", "leases"),
    "LimitRange": ("v1", "limitranges"),
    "Event": ("events.k8s.io/v1", "events"),
    labels.VOLUME_SNAPSHOT_KIND: (labels.VOLUME_SNAPSHOT_API_VERSION, "volumesnapshots"),
    labels.KIND: (labels.API_VERSION, labels.PLURAL),
    labels.DECISION_KIND: (labels.API_VERSION, labels.DECISION_PLURAL),
    labels.BACKUP_KIND: (labels.API_VERSION, labels.BACKUP_PLURAL),
    labels.ARCHIVE_KIND: (labels.API_VERSION, labels.ARCHIVE_PLURAL),
    labels.SCHEDULE_KIND: (labels.API_VERSION, labels.SCHEDULE_PLURAL),
}
"""The API version and the plural of each kind that the operator uses."""
_PAGE = 500

WRITE_TIMEOUT = 50.0
"""The seconds to wait for a write.

A write can wait 15 s in the API server's queue. The API server then gives admission up to 34 s, and responds itself.
If the operator gave up earlier, the API server would abandon a write that a webhook only delays.
"""


class Outcome(StrEnum):
    """The result of a write that identifies its object by UID."""

    DONE = "done"
    """The API server accepted the write, or there was nothing to change."""
    GONE = "gone"
    """No object of that name exists."""
    REPLACED = "replaced"
    """The object was deleted, and a different object now has its name."""


def resource_path(kind: str, namespace: str | None, name: str | None = None, subresource: str = "") -> str:
    """Return the URL path of an object, or of the collection if `name` is None. `subresource` can be `status`."""
    api_version, plural = _RESOURCES[kind]
    parts = ["api" if "/" not in api_version else "apis", *api_version.split("/")]
    if namespace is not None:
        parts += ["namespaces", namespace]
    parts.append(plural)
    if name is not None:
        parts.append(name)
    if subresource:
        parts.append(subresource)
    return "/" + "/".join(quote(part, safe="") for part in parts)


def is_out_of_date(error: Exception) -> bool:
    """Return whether a write may have been rejected because the object has changed since it was read."""
    # Some API servers report a UID mismatch as a conflict, and others as a change to an immutable field.
    return isinstance(error, (Conflict, Invalid))


def _lane_of(method: str, path: str) -> Lane:
    """Return the lane of a request. A late renewal of the Lease is useless, so it has the limits of a read."""
    resource = path.partition("/namespaces/")[2].split("/")[1:2]
    if method == "GET" or resource == ["leases"]:
        return Lane.READS
    return Lane.POD_WRITES if resource == ["pods"] else Lane.OTHER_WRITES


class ApiRequests:
    """Sends requests to the API server through a `RequestQueue`. A request's timeout starts when it leaves the queue.

    Requests raise only `KubeError` (see `kube.errors`).
    """

    def __init__(
        self,
        client: Any,
        *,
        call_timeout: float = 10.0,
        write_timeout: float = WRITE_TIMEOUT,
        identity: str = "ccf-operator",
        answered: Answered = lambda _method, _code: None,
        has_patch_guard: bool = False,
    ) -> None:
        """`client` comes from `kube.connection.connect`. `identity` is the reporter of Events.

        `call_timeout` limits reads and requests for the Lease, and `write_timeout` all other writes, in seconds.
        `has_patch_guard` is whether the cluster refuses pod updates that would stop a node.
        """
        self._client = client
        self._read_timeout, self._write_timeout = call_timeout, write_timeout
        self._identity = identity
        self._answered = answered
        self._has_patch_guard = has_patch_guard
        self._turns = RequestQueue()

    def is_busy(self) -> bool:
        """Return whether so many requests are in flight that another one would slow them down."""
        return self._turns.is_busy

    async def find(self, kind: str, namespace: str | None, name: str) -> Raw | None:
        """Return an object, or None if it does not exist."""
        try:
            return await self._request("GET", resource_path(kind, namespace, name))
        except NotFound:
            return None

    async def list_all(
        self,
        kind: str,
        namespace: str | None,
        selector: str = "",
        *,
        fields: str = "",
        accept: str = "application/json",
    ) -> list[Raw]:
        """Return the objects of a kind that match the label `selector` and the field selector `fields`."""
        query = {"limit": str(_PAGE)}
        if selector:
            query["labelSelector"] = selector
        if fields:
            query["fieldSelector"] = fields
        items: list[Raw] = []
        while True:
            page = await self._request("GET", resource_path(kind, namespace), query=query, accept=accept)
            items += page.get("items") or []
            token = (page.get("metadata") or {}).get("continue")
            if not token:
                return items
            query["continue"] = token

    async def _json_patch(self, kind: str, namespace: str, name: str, patch: list[Raw], subresource: str = "") -> Raw:
        return await self._patch(kind, namespace, name, patch, "application/json-patch+json", subresource)

    async def _merge_patch(self, kind: str, namespace: str, name: str, patch: Mapping[str, Any]) -> Raw:
        return await self._patch(kind, namespace, name, dict(patch), "application/merge-patch+json")

    async def _try_patch(self, kind: str, namespace: str, name: str, patch: Raw) -> None:
        path, query = resource_path(kind, namespace, name), {"dryRun": "All"}
        await self._request("PATCH", path, body=patch, query=query, content_type="application/merge-patch+json")

    async def _patch(
        self, kind: str, namespace: str, name: str, patch: Raw | list[Raw], content_type: str, subresource: str = ""
    ) -> Raw:
        """Send a patch. Without the patch guard, try it in a dry run first if it could stop a node (rule 45).

        That is best effort, because a webhook can be silent in the dry run and respond to the real request.
        """
        path, query = resource_path(kind, namespace, name, subresource), {"fieldManager": labels.FIELD_MANAGER}
        send = partial(self._request, "PATCH", path, body=patch, content_type=content_type)
        before = await self.find(kind, namespace, name) if kind == "Pod" and not self._has_patch_guard else None
        if before is not None and patch_guard.is_guarded(before):
            after = await send(query={**query, "dryRun": "All"})
            if changes := patch_guard.harmful_changes(before, after):
                raise WouldStopNode(f"{patch_guard.REFUSAL}. In a dry run, admission changed {' and '.join(changes)}.")
        return await send(query=query)

    async def _patch_by_uid(self, kind: str, namespace: str, name: str, uid: str, patch: Raw) -> Outcome:
        patch = {**patch, "metadata": {**patch.get("metadata", {}), "uid": uid}}
        return await self._outcome(kind, namespace, name, uid, self._merge_patch(kind, namespace, name, patch))

    async def _outcome(self, kind: str, namespace: str, name: str, uid: str, patching: Awaitable[Raw]) -> Outcome:
        """Wait for a patch that requires this UID, and return its outcome."""
        try:
            await patching
        except NotFound:
            return Outcome.GONE
        except Conflict, Invalid:
            # Some API servers report a UID mismatch as a conflict, and others as a change to an immutable field.
            outcome = await self._check_uid(kind, namespace, name, uid)
            if outcome is Outcome.DONE:
                raise
            return outcome
        return Outcome.DONE

    async def _check_uid(self, kind: str, namespace: str, name: str, uid: str) -> Outcome:
        existing = await self.find(kind, namespace, name)
        if existing is None:
            return Outcome.GONE
        return Outcome.DONE if existing["metadata"]["uid"] == uid else Outcome.REPLACED

    async def delete(
        self, kind: str, namespace: str, name: str, uid: str | None, grace_seconds: int | None = None
    ) -> Outcome:
        """Delete the object with this UID. If `uid` is None, delete whichever object has the name."""
        options: Raw = {"apiVersion": "v1", "kind": "DeleteOptions", "propagationPolicy": "Background"}
        if uid is not None:
            options["preconditions"] = {"uid": uid}
        if grace_seconds is not None:
            options["gracePeriodSeconds"] = grace_seconds
        try:
            await self._request("DELETE", resource_path(kind, namespace, name), body=options)
        except NotFound:
            return Outcome.GONE
        except Conflict:
            if uid is None:
                raise
            outcome = await self._check_uid(kind, namespace, name, uid)
            if outcome is Outcome.DONE:
                raise
            return outcome
        return Outcome.DONE

    async def _remove_finalizer(self, kind: str, namespace: str, name: str, uid: str, finalizer: str) -> Outcome:
        async def remove() -> Outcome:
            existing = await self.find(kind, namespace, name)
            if existing is None:
                return Outcome.GONE
            if existing["metadata"]["uid"] != uid:
                return Outcome.REPLACED
            finalizers = existing["metadata"].get("finalizers") or []
            if finalizer not in finalizers:
                return Outcome.DONE
            place = f"/metadata/finalizers/{finalizers.index(finalizer)}"
            patch = [
                {"op": "test", "path": "/metadata/uid", "value": uid},
                {"op": "test", "path": place, "value": finalizer},
                {"op": "remove", "path": place},
            ]
            try:
                await self._json_patch(kind, namespace, name, patch)
            except NotFound:
                return Outcome.GONE
            return Outcome.DONE

        return await on_error(DEFAULT_RETRY, is_out_of_date, remove)

    async def _request(
        self,
        method: str,
        path: str,
        *,
        body: Raw | list[Raw] | None = None,
        query: Mapping[str, str] | None = None,
        content_type: str = "application/json",
        accept: str = "application/json",
    ) -> Raw:
        headers = {"Accept": accept, "Content-Type": content_type}
        status, content = await self._fetch(method, path, query or {}, headers, body)
        try:
            parsed = json.loads(content)
        except ValueError as error:
            raise Unavailable(f"The response to {method} {path} is not JSON.", status=status) from error
        if not isinstance(parsed, dict):
            raise Unavailable(f"The response to {method} {path} is not a JSON object.", status=status)
        return parsed

    async def _fetch(
        self, method: str, path: str, query: Mapping[str, str], headers: dict[str, str], body: object = None
    ) -> tuple[int, bytes]:
        """Return the HTTP status and body of a successful response. Raises KubeError otherwise."""
        lane = _lane_of(method, path)
        timeout = self._read_timeout if lane is Lane.READS else self._write_timeout
        try:
            async with self._turns.turn(lane), asyncio.timeout(timeout):
                request = await self._client.param_serialize(
                    method,
                    path,
                    query_params=list(query.items()),
                    header_params=headers,
                    body=body,
                    auth_settings=["BearerToken"],
                )
                answer = await self._client.call_api(*request, _request_timeout=aiohttp.ClientTimeout(total=timeout))
                content: bytes = await answer.read()
        except TimeoutError as error:
            self._answered(method, 0)
            raise Unavailable(f"The API server did not respond to {method} {path} within {timeout:g} s.") from error
        except (aiohttp.ClientError, OSError) as error:
            self._answered(method, 0)
            raise Unavailable(f"The request {method} {path} failed: {type(error).__name__}: {error}") from error
        self._answered(method, answer.status)
        if not 200 <= answer.status <= 299:
            # In kubernetes 37.0.2, only the synchronous client waits for Retry-After by default. The asyncio client
            # ignores it on a 429, whatever `Configuration.retries` is, unless `client_go_retries` is set.
            refusal = from_answer(answer.status, content, answer.headers.get("Retry-After", ""))
            self._turns.hold_back(refusal.retry_after)
            raise refusal
        return answer.status, content
