"""What docs/how-to/back-up-and-restore.md tells people to do, done on a network that really runs, and an S3 server."""

from __future__ import annotations

import asyncio
import json
from collections.abc import Iterator
from pathlib import Path

import pytest

from ccf_operator.model import labels
from integration.backups import CHUNKS_OF_10
from integration.bucket import KEY, KEYS, SECRET, serving_bucket
from integration.control_plane import ControlPlane
from integration.world.world import NETWORK, World, living
from pages import Reading
from terminal import Terminal


@pytest.fixture
def terminal(personal_environment: dict[str, str], tmp_path: Path) -> Iterator[Terminal]:
    with serving_bucket(tmp_path / "s3") as endpoint, Terminal(tmp_path, personal_environment) as opened:
        opened.run(f"export ENDPOINT={endpoint} KEY_ID={KEY} SECRET_KEY={SECRET}")
        yield opened


async def test_the_page(world: World, terminal: Terminal, fresh_control_plane: ControlPlane, tmp_path: Path) -> None:
    """The network is restored on another cluster, in another namespace, with fewer nodes."""
    page = Reading("how-to/back-up-and-restore.md", __file__)

    async def follow(section: str) -> str:
        return await asyncio.to_thread(terminal.follow, page.section(section), within=120)

    async def names_a_backup(output: str) -> bool:
        """Return whether the output has the name and the TxID of a backup."""
        listed = await world.api.get(f"{world.path.rsplit('/', 2)[0]}/{labels.BACKUP_PLURAL}")
        return any(one["metadata"]["name"] in output and one["status"]["txID"] in output for one in listed["items"])

    await world.operator()
    await world.open(snapshots=CHUNKS_OF_10)
    for _ in range(12):
        await world.write()
    assert await names_a_backup(await follow("Make a backup"))
    only_in_the_scheduled_one = await world.write()
    for _ in range(12):
        await world.write()
    assert "bank-hourly" in await follow("Make backups on a schedule")
    schedule = f"{world.path.rsplit('/', 2)[0]}/{labels.SCHEDULE_PLURAL}/bank-hourly"
    await world.api.patch(f"{schedule}/status", {"status": {"lastScheduledAt": "2020-01-01T00:00:00Z"}})
    await world.api.patch(schedule, {"spec": {"retention": {"keepLast": 25}}})  # its status wakes nobody
    made = "kubectl wait --for=jsonpath='{.status.verified.name}' ccfbs/bank-hourly --timeout=1m"
    await asyncio.to_thread(terminal.run, made)
    assert await names_a_backup(await follow("Verify it again"))
    spec = {**world.watch.versions[-1]["spec"], "nodes": 1}
    manifest = {
        "apiVersion": labels.API_VERSION,
        "kind": labels.KIND,
        "metadata": {"name": NETWORK},
        "spec": spec,
    }
    (tmp_path / "bank.yaml").write_text(json.dumps(manifest))

    await world.delete()
    await world.watch.until("the end of the network", lambda s: s.gone)
    terminal.run(f"export KUBECONFIG={fresh_control_plane.kubeconfig}")
    terminal.run(
        "kubectl create secret generic backup-keys " + " ".join(f"--from-literal={k}={v}" for k, v in KEYS.items())
    )
    (tmp_path / "elsewhere").mkdir()
    async with living(fresh_control_plane, "default", tmp_path / "elsewhere", world.consortium.members) as elsewhere:
        await elsewhere.provide()
        await elsewhere.operator()
        assert "-restored" in await follow("Restore")
        await elsewhere.recovered(1)
        [node] = elsewhere.watch.nodes(serving=True)
        lost = await world.consortium.missing(elsewhere.node(node["name"]), elsewhere.certificate())
        assert only_in_the_scheduled_one not in lost
    page.finish()
