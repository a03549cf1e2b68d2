"""Tests the contents of the watch cache, and when it falls back to the API server."""

from dataclasses import dataclass, field
from typing import Any

from ccf_operator.kube.applied import is_as_applied, with_digest
from ccf_operator.kube.gateway import Gateway, Raw
from ccf_operator.kube.watch_cache import CACHE_MAX_AGE, CachedReads, WatchCache
from ccf_operator.model import labels
from unit.controller.api_server import ApiServer

PODS = "/api/v1/namespaces/default/pods"


def raw_object(kind: str, name: str, network: str = "bank", **metadata: Any) -> Raw:
    known = {"name": name, "namespace": "default", "uid": name, "resourceVersion": "1"}
    return {"apiVersion": "v1", "kind": kind, "metadata": {**known, "labels": {labels.NETWORK: network}, **metadata}}


@dataclass
class Watched:
    """Holds a fake API server and a cache. The test delivers the watch events with `show`."""

    server: ApiServer = field(default_factory=ApiServer)
    now: float = 0.0

    def __post_init__(self) -> None:
        self.reads = CachedReads(WatchCache(lambda: self.now), Gateway(self.server))

    def show(self, kind: str | None, *objects: Raw) -> None:
        for raw in objects:
            self.reads.cache.show({"type": kind, "object": raw})

    async def pods(self, network: str = "bank") -> list[str]:
        return [raw["metadata"]["name"] for raw in await self.reads.list_pods("default", network)]


async def test_lists_reflect_watch_events_without_api_requests() -> None:
    watched = Watched()
    watched.show(
        None,
        raw_object("Pod", "b"),
        raw_object("Pod", "a"),
        raw_object("Pod", "v", "vault"),
        raw_object("ConfigMap", "a"),
    )
    watched.show("ADDED", raw_object("Pod", "c"), raw_object("Pod", "d", namespace="elsewhere"))
    assert await watched.pods() == ["a", "b", "c"]

    watched.show("DELETED", raw_object("Pod", "a"))
    watched.show("MODIFIED", raw_object("Pod", "b", "vault"))

    assert (await watched.pods(), await watched.pods("vault")) == (["c"], ["b", "v"])
    assert watched.server.read == []


async def test_delete_event_does_not_remove_a_newer_object_with_the_same_name() -> None:
    watched = Watched()
    watched.show("ADDED", raw_object("Pod", "a", uid="second"))
    watched.show("DELETED", raw_object("Pod", "a", uid="first"))

    assert await watched.pods() == ["a"]


async def test_object_missing_from_a_relist_is_fetched_once() -> None:
    watched = Watched()
    listed, gone, still, changed = (raw_object("Pod", name) for name in ("listed", "gone", "still", "changed"))
    watched.show(None, listed, gone, still, changed)
    watched.server.objects = {
        f"{PODS}/still": still,
        f"{PODS}/changed": raw_object("Pod", "changed", resourceVersion="2"),
    }

    watched.show(None, listed)

    for _ in range(2):
        assert await watched.pods() == ["listed", "still"]
    assert watched.server.read == [f"{PODS}/changed", f"{PODS}/gone", f"{PODS}/still"]


async def test_relist_with_all_objects_causes_no_api_request() -> None:
    watched = Watched()
    for _ in range(3):
        watched.show(None, raw_object("Pod", "a"), raw_object("Pod", "b"), raw_object("Service", "a"))

    assert await watched.pods() == ["a", "b"]
    assert watched.server.read == []


async def test_object_deleted_without_an_event_expires_from_the_cache() -> None:
    watched = Watched()
    watched.show(None, raw_object("Pod", "a"))
    watched.now = CACHE_MAX_AGE
    assert await watched.pods() == ["a"]

    watched.now += 1

    assert await watched.pods() == []


async def test_uncached_object_is_read_from_the_api_server() -> None:
    watched = Watched()
    watched.show(None, raw_object("Node", "shown", namespace=None))
    watched.server.objects["/api/v1/nodes/other"] = raw_object("Node", "other", namespace=None)

    assert set(await watched.reads.get_machines(["shown", "other", "gone"])) == {"shown", "other"}
    assert sorted(watched.server.read) == ["/api/v1/nodes/gone", "/api/v1/nodes/other"]


async def test_cache_keeps_field_managers_and_drops_large_fields() -> None:
    watched, manifest = Watched(), with_digest(raw_object("Service", "bank"))
    ours = {"manager": labels.FIELD_MANAGER, "fieldsV1": {"f:spec": {}}}
    files = {
        **raw_object("ConfigMap", "node", labels={labels.NODE: "node"}, managedFields=[ours]),
        "data": {"a": "large"},
    }
    watched.show(None, files)
    kept = str(await watched.reads.get_config_map("default", "node"))
    assert "large" not in kept
    assert "f:spec" not in kept

    for writers, as_applied in (([ours], True), ([ours, {"manager": "kubectl"}], False)):
        watched.show("MODIFIED", {**manifest, "metadata": {**manifest["metadata"], "managedFields": writers}})
        shown = await watched.reads.shown("Service", "default", "bank")
        assert shown is not None
        assert is_as_applied(shown, manifest) is as_applied
