"""What the watch cache holds, and when it asks the API server."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import Any

from ccf_operator.kube.applied import is_as_applied, with_digest
from ccf_operator.kube.gateway import Gateway, Raw
from ccf_operator.kube.watch_cache import CACHE_MAX_AGE, CachedReads, WatchCache
from ccf_operator.model import labels
from unit.controller.api_server import ApiServer

PODS = "/api/v1/namespaces/default/pods"


def made(kind: str, name: str, network: str = "bank", **metadata: Any) -> Raw:
    known = {"name": name, "namespace": "default", "uid": name, "resourceVersion": "1"}
    return {"apiVersion": "v1", "kind": kind, "metadata": {**known, "labels": {labels.NETWORK: network}, **metadata}}


@dataclass
class Watched:
    """An API server, and a cache that is told of it by hand."""

    server: ApiServer = field(default_factory=ApiServer)
    now: float = 0.0

    def __post_init__(self) -> None:
        self.reads = CachedReads(WatchCache(lambda: self.now), Gateway(self.server))

    def show(self, kind: str | None, *objects: Raw) -> None:
        for raw in objects:
            self.reads.cache.show({"type": kind, "object": raw})

    async def pods(self, network: str = "bank") -> list[str]:
        return [raw["metadata"]["name"] for raw in await self.reads.list_pods("default", network)]


async def test_lists_follow_the_events_and_cost_no_request() -> None:
    watched = Watched()
    watched.show(None, made("Pod", "b"), made("Pod", "a"), made("Pod", "v", "vault"), made("ConfigMap", "a"))
    watched.show("ADDED", made("Pod", "c"), made("Pod", "d", namespace="elsewhere"))
    assert await watched.pods() == ["a", "b", "c"]

    watched.show("DELETED", made("Pod", "a"))
    watched.show("MODIFIED", made("Pod", "b", "vault"))

    assert (await watched.pods(), await watched.pods("vault")) == (["c"], ["b", "v"])
    assert watched.server.read == []


async def test_the_end_of_an_object_does_not_take_its_successor_along() -> None:
    watched = Watched()
    watched.show("ADDED", made("Pod", "a", uid="second"))
    watched.show("DELETED", made("Pod", "a", uid="first"))

    assert await watched.pods() == ["a"]


async def test_what_a_new_list_does_not_show_is_asked_for_once() -> None:
    watched = Watched()
    listed, gone, still, changed = (made("Pod", name) for name in ("listed", "gone", "still", "changed"))
    watched.show(None, listed, gone, still, changed)
    watched.server.objects = {f"{PODS}/still": still, f"{PODS}/changed": made("Pod", "changed", resourceVersion="2")}

    watched.show(None, listed)

    for _ in range(2):
        assert await watched.pods() == ["listed", "still"]
    assert watched.server.read == [f"{PODS}/changed", f"{PODS}/gone", f"{PODS}/still"]


async def test_a_new_list_that_shows_all_again_costs_no_request() -> None:
    watched = Watched()
    for _ in range(3):
        watched.show(None, made("Pod", "a"), made("Pod", "b"), made("Service", "a"))

    assert await watched.pods() == ["a", "b"]
    assert watched.server.read == []


async def test_what_has_gone_without_any_sign_does_not_count_for_ever() -> None:
    watched = Watched()
    watched.show(None, made("Pod", "a"))
    watched.now = CACHE_MAX_AGE
    assert await watched.pods() == ["a"]

    watched.now += 1

    assert await watched.pods() == []


async def test_what_no_watch_shows_is_read_from_the_api_server() -> None:
    watched = Watched()
    watched.show(None, made("Node", "shown", namespace=None))
    watched.server.objects["/api/v1/nodes/other"] = made("Node", "other", namespace=None)

    assert set(await watched.reads.get_machines(["shown", "other", "gone"])) == {"shown", "other"}
    assert sorted(watched.server.read) == ["/api/v1/nodes/gone", "/api/v1/nodes/other"]


async def test_who_has_written_is_kept_and_what_is_large_is_not() -> None:
    watched, manifest = Watched(), with_digest(made("Service", "bank"))
    ours = {"manager": labels.FIELD_MANAGER, "fieldsV1": {"f:spec": {}}}
    files = {**made("ConfigMap", "node", labels={labels.NODE: "node"}, managedFields=[ours]), "data": {"a": "large"}}
    watched.show(None, files)
    kept = str(await watched.reads.get_config_map("default", "node"))
    assert "large" not in kept
    assert "f:spec" not in kept

    for writers, as_applied in (([ours], True), ([ours, {"manager": "kubectl"}], False)):
        watched.show("MODIFIED", {**manifest, "metadata": {**manifest["metadata"], "managedFields": writers}})
        shown = await watched.reads.shown("Service", "default", "bank")
        assert shown is not None
        assert is_as_applied(shown, manifest) is as_applied
