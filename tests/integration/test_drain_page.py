"""Follows docs/operate/drain-nodes.md, with and without an operator member."""

import asyncio
from collections.abc import Iterator
from pathlib import Path

import pytest

from ccf_operator.model.labels import SAFE_TO_EVICT
from integration.budgets import allowed
from integration.operator_member import SECRET, usable
from integration.rollouts import complete
from integration.world.world import World
from support.docs.pages import Reading
from support.docs.terminal import Terminal

pytestmark = pytest.mark.usefixtures("controllers")


@pytest.fixture
def terminal(world: World, personal_environment: dict[str, str], tmp_path: Path) -> Iterator[Terminal]:
    """Open a terminal with the keys of the only voting member."""
    [alice] = world.consortium.members
    (tmp_path / "cert.pem").write_text(alice.certificate_pem)
    (tmp_path / "key.pem").write_text(alice.key_pem)
    hers = {"CCF_MEMBER_CERT": "cert.pem", "CCF_MEMBER_KEY": "key.pem"}
    with Terminal(tmp_path, {**personal_environment, **hers}) as opened:
        yield opened


@pytest.mark.extended
async def test_documented_commands_drain_a_host_with_and_without_an_operator_member(
    governed: World, terminal: Terminal
) -> None:
    world, page = governed, Reading("operate/drain-nodes.md", __file__)

    async def run(text: str) -> str:
        return await asyncio.to_thread(terminal.run, text)

    def backup() -> str:
        return min({str(one["name"]) for one in world.watch.nodes(serving=True)} - {world.majority()[0]})

    await world.operator()
    await world.open(
        governance={"operatorMember": {"secretRef": {"name": SECRET}}},
        pods={"hostSpread": "Preferred"},
        recovery={"quorumLossWindow": "30s"},
    )
    await world.watch.until("the operator's member is active", usable)

    await world.watch.until(
        "the Cluster Autoscaler may move the nodes",
        lambda s: all(
            s.pods[one["name"]]["metadata"]["annotations"].get(SAFE_TO_EVICT) for one in s.nodes(serving=True)
        ),
    )

    [after_replacement] = page.section("Block evictions until a node is replaced")
    assert "bank-trusted" in await run(after_replacement.text)
    await allowed(world, 0)

    machine = world.machine(backup())
    await run(f"K8S_NODE={machine}")
    drain, progress, over = page.section("Drain with an operator member")
    await run(drain.text)
    assert machine in await run(progress.text)
    await world.watch.until("that it is complete", complete)
    await run(over.text)

    await world.api.patch(world.path, {"spec": {"governance": None}})
    await world.running()
    await run(f"K8S_NODE={world.machine(backup())}")
    cordon, trust, drain = page.section("Drain without an operator member")
    await run(cordon.text)
    await run(trust.text)
    await run(drain.text)

    await world.assert_no_data_loss()
    page.finish()
