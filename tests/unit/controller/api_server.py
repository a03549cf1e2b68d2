"""A minimal in-memory API server behind the interface of the Kubernetes client library."""

import json
import re
from dataclasses import dataclass, field
from typing import Any

from ccf_operator.kube.gateway import Raw

_VERSION = "/metadata/resourceVersion"
_COLLECTION = re.compile("/namespaces/[^/]+/[^/]+$")


@dataclass(frozen=True)
class Answer:
    """A response in the form that the client library returns."""

    status: int
    body: Raw
    headers: dict[str, str] = field(default_factory=dict)

    async def read(self) -> bytes:
        return json.dumps(self.body).encode()


@dataclass
class ApiServer:
    """Stores objects by their paths. Creating a resource that is listed in `refuses` returns `refusal`."""

    objects: dict[str, Raw] = field(default_factory=dict)
    refuses: set[str] = field(default_factory=set)
    refusal: Answer = field(default_factory=lambda: Answer(403, {"reason": "Forbidden", "message": "exceeded quota"}))
    read: list[str] = field(default_factory=list)
    """The paths of the objects that were requested individually."""
    _version: int = 0

    def replace(self, path: str, found: Raw) -> None:
        """Store an object at `path` with a new resource version."""
        self._version += 1
        metadata = {"uid": f"uid-{len(self.objects)}", **found["metadata"], "resourceVersion": str(self._version)}
        self.objects[path] = {**found, "metadata": metadata}

    def find(self, resource: str, name: str) -> Raw | None:
        """Return an object in the namespace `default`, or None."""
        return self.objects.get(f"/api/v1/namespaces/default/{resource}/{name}")

    async def param_serialize(
        self,
        method: str,
        path: str,
        *,
        header_params: dict[str, str],
        body: Any = None,
        query_params: Any = (),
        **_: object,
    ) -> tuple[str, str, Any, str, str]:
        return method, path, body, dict(query_params).get("labelSelector", ""), header_params["Accept"]

    async def call_api(self, method: str, path: str, body: Any, selector: str, accept: str, **_: object) -> Answer:
        if method == "GET" and _COLLECTION.search(path):
            listed = [one for place, one in self.objects.items() if place.startswith(f"{path}/")]
            items = [one for one in listed if _is_selected(one, selector)]
            if "as=PartialObjectMetadataList" in accept:
                items = [{"metadata": one["metadata"]} for one in items]
            return Answer(200, {"items": items})
        if method == "GET":
            self.read.append(path)
            found = self.objects.get(path)
            return Answer(200, found) if found is not None else _not_found(path)
        if method == "DELETE":
            return Answer(200, self.objects.pop(path, {}))
        if method == "PATCH":
            if isinstance(body, list):
                path = path.removesuffix("/status")
                if any(self._is_outdated(path, one["value"]) for one in body if one["path"] == _VERSION):
                    return Answer(409, {"reason": "Conflict"})
                self._change(path, body)
            else:
                self.replace(path, _merged(self.objects[path], body))
            return Answer(200, self.objects[path])
        if method == "PUT":
            if path not in self.objects:
                return _not_found(path)
            if self._is_outdated(path, body["metadata"].get("resourceVersion")):
                return Answer(409, {"reason": "Conflict"})
            self.replace(path, body)
            return Answer(200, self.objects[path])
        assert method == "POST"
        if path.rpartition("/")[2] in self.refuses:
            return self.refusal
        place = f"{path}/{body['metadata']['name']}"
        if place in self.objects:
            return Answer(409, {"reason": "AlreadyExists"})
        self.replace(place, body)
        return Answer(201, body)

    def _is_outdated(self, path: str, version: str | None) -> bool:
        return version not in (None, self.objects[path]["metadata"]["resourceVersion"])

    def _change(self, place: str, patch: list[Raw]) -> None:
        """Apply the JSON patch with which the operator writes a status."""
        [status] = [one["value"] for one in patch if (one["op"], one["path"]) == ("add", "/status")]
        self.replace(place, {**self.objects[place], "status": status})


def _merged(found: Raw, patch: Raw) -> Raw:
    """Apply a JSON merge patch."""
    changed = {key: _merged(found.get(key) or {}, one) if isinstance(one, dict) else one for key, one in patch.items()}
    return {key: value for key, value in {**found, **changed}.items() if value is not None}


def _is_selected(found: Raw, selector: str) -> bool:
    labels = found["metadata"].get("labels") or {}
    return all(
        labels.get(key) == value for key, _, value in (one.partition("=") for one in filter(None, selector.split(",")))
    )


def _not_found(path: str) -> Answer:
    return Answer(404, {"reason": "NotFound", "details": {"name": path.rpartition("/")[2]}})
