"""Tests networks without `spec.ccfVersion`, for which the operator reads the version from the image."""

import pytest

from integration.world.world import World
from support.required_actions import required


@pytest.mark.extended
async def test_ccf_7_0_field_in_the_spec_does_not_block_the_recovery_of_a_6_0_network(world: World) -> None:
    await world.operator()
    await world.open(ccfVersion=None, image="registry.example/ccf-simulator:6.0.28")
    await world.write()
    await world.watch.until("what the nodes are made of is on record", lambda s: "currentRevision" in s.status)
    changes = {"ledger": {"maxTransactionSize": "1MB"}}
    await world.api.patch(world.path, {"spec": changes})
    await world.watch.until("a rollout has begun", lambda s: "rollout" in s.status)
    world.kubelet.kill(*world.majority())
    await world.recovered()
    await world.assert_no_data_loss()


async def test_older_ccf_image_is_not_used_even_for_recovery_until_downgrades_are_allowed(world: World) -> None:
    await world.operator()
    await world.open(ccfVersion=None, image="registry.example/ccf-simulator:7.0.34")
    await world.write()
    await world.watch.until("what the nodes are made of is on record", lambda s: "currentRevision" in s.status)
    await world.api.patch(world.path, {"spec": {"image": "registry.example/ccf-simulator:7.0.0"}})
    await world.watch.until("it is refused", lambda s: required(s.status) == "FixInputs")
    world.kubelet.kill(*world.majority())
    await world.recovered()
    await world.assert_no_data_loss()
    assert {node["imageVersion"] for node in world.watch.status["nodes"]} == {"7.0.34"}

    await world.api.patch(world.path, {"spec": {"rollout": {"allowDowngrade": True}}})
    await world.watch.until(
        "a node is made of it", lambda s: any(one["imageVersion"] == "7.0.0" for one in s.status["nodes"])
    )
