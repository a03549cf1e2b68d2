"""The operator reads the platform of running nodes, and checks their volumes from outside their RuntimeClass."""

import uuid


async def test_a_runtime_that_copies_the_volume_is_found_before_the_service_opens(world):
    runtime = f"kata-{uuid.uuid4().hex[:8]}"
    runtime_class = {"apiVersion": "node.k8s.io/v1", "kind": "RuntimeClass", "metadata": {"name": runtime}}
    await world.api.ask("POST", "/apis/node.k8s.io/v1/runtimeclasses", {**runtime_class, "handler": "kata"})
    await world.operator()
    await world.create(1, pods={"runtimeClassName": runtime})
    await world.watch.until("members are asked to open", lambda s: s.status.get("phase") == "AwaitingOpen")
    [first] = world.watch.status["nodes"]
    assert (first["platform"], first["writeCheck"]["result"]) == ("Virtual", "Found")

    world.kubelet.trouble.copying_runtimes.add(runtime)
    await world.api.patch(world.path, {"spec": {"nodes": 2}})
    await world.watch.until("the service is blocked", lambda s: s.status.get("reason") == "LedgerNotOnVolume")
    status = world.watch.status
    assert [node["writeCheck"]["result"] for node in status["nodes"]] == ["Found", "Missing"]
    assert [one["reason"] for one in status["conditions"] if one["type"] == "Recoverable"] == ["LedgerNotOnVolume"]
    assert status["requiredAction"]["actor"] == "Person"
