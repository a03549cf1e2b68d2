"""Tests a complete recovery with the real operator, a real API server and running nodes."""

import pytest

from ccf_operator.model import labels
from integration.world.audit import reused_pod_names
from integration.world.world import World


def selected_for_members(watch) -> set[str]:
    return {name for name, pod in watch.pods.items() if labels.GOVERNANCE in pod["metadata"]["labels"]}


@pytest.mark.quick
async def test_network_recovers_all_committed_writes_after_losing_its_majority(world: World) -> None:
    await world.operator()
    await world.open()
    written = await world.write()
    before = world.certificate()

    lost = world.majority()
    world.kubelet.kill(*lost)
    volumes = {world.kubelet.runs[name].claim for name in lost}
    ledgers = {name: digest for name, digest in world.files().items() if name.partition("/")[0] in volumes}
    await world.until_awaiting_members()
    winner = world.watch.attempt["winner"]
    await world.watch.until(  # The members are asked before a trusted joiner has caught up.
        "all nodes have caught up", lambda s: sum(bool(node.get("joinedAt")) for node in s.nodes(attempt=1)) == 3
    )
    recovered = {node["name"] for node in world.watch.nodes(attempt=1) if node.get("joinedAt")}
    await world.watch.until("members can reach the recovered service", lambda s: selected_for_members(s) == recovered)
    backup = min(name for name in recovered if not world.leads(name))
    await world.consortium.accept_recovery(world.node(backup), winner["serviceCertificate"])
    await world.running()

    await world.assert_no_data_loss()
    assert world.certificate() != before
    [attempt] = world.watch.status["history"]
    assert attempt["result"] == "Succeeded"
    assert int(attempt["txID"].partition(".")[2]) >= int(written.tx_id.partition(".")[2])
    assert reused_pod_names(world.watch) == []
    assert ledgers
    assert ledgers.items() <= world.files().items(), "the recovery changed a file of the lost service"
