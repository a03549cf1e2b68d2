"""Follows the pages that set up, take and restore backups, with a running network and an S3 server."""

import asyncio
from collections.abc import Iterator
from pathlib import Path

import pytest
import yaml

from ccf_operator.model import labels
from integration.backups import CHUNKS_OF_10
from integration.bucket import KEY, KEYS, SECRET, serving_bucket
from integration.conftest import OPERATOR_NAMESPACE
from integration.control_plane import ControlPlane
from integration.world.world import World, running_world
from support.docs.pages import Block, Reading
from support.docs.terminal import Terminal


@pytest.fixture
def terminal(world: World, personal_environment: dict[str, str], tmp_path: Path) -> Iterator[Terminal]:
    """Open a terminal with the bucket's credentials and the keys of the only member."""
    [alice] = world.consortium.members
    (tmp_path / "cert.pem").write_text(alice.certificate_pem)
    (tmp_path / "key.pem").write_text(alice.key_pem)
    (tmp_path / "enc.pem").write_text(alice.encryption_key_pem or "")
    with serving_bucket(tmp_path / "s3") as endpoint, Terminal(tmp_path, personal_environment) as opened:
        opened.run(f"export ENDPOINT={endpoint} KEY_ID={KEY} SECRET_KEY={SECRET}")
        opened.run("export CCF_MEMBER_CERT=cert.pem CCF_MEMBER_KEY=key.pem CCF_MEMBER_ENC_KEY=enc.pem")
        yield opened


def write_directory(terminal: Terminal, parent: Path, world: World) -> None:
    """Run `init` for the running network's image and member, and let its node run on the test's kubelet."""
    running = world.watch.versions[-1]["spec"]
    terminal.run("openssl rsa -in enc.pem -pubout -out enc_pubk.pem")
    options = f"--image {running['image']} --nodes 1 --member alice=cert.pem,enc_pubk.pem --operator-member"
    options += f" --operator-service-account {OPERATOR_NAMESPACE}/ccf-operator"
    terminal.run(f"XDG_CONFIG_HOME={parent / 'config'} kubectl ccf init bank -n {world.namespace} {options}")
    file = parent / "bank" / "network.yaml"
    manifest = yaml.safe_load(file.read_text())
    manifest["spec"] |= {name: running[name] for name in ("storage", "networkPolicy", "pods") if name in running}
    file.write_text(yaml.safe_dump(manifest))


@pytest.mark.extended
async def test_documented_commands_back_up_and_restore_a_network(
    world: World, terminal: Terminal, fresh_control_plane: ControlPlane, tmp_path: Path
) -> None:
    """The network is restored on another cluster, in another namespace, with fewer nodes."""
    production = Reading("get-started/create-a-network.md", __file__)
    page = Reading("operate/back-up-and-restore.md", __file__)

    async def follow(*blocks: Block) -> str:
        return await asyncio.to_thread(terminal.follow, blocks, within=120)

    async def names_a_backup(output: str) -> bool:
        """Return whether the output has the name and the TxID of a backup."""
        listed = await world.api.get(f"{world.path.rsplit('/', 2)[0]}/{labels.BACKUP_PLURAL}")
        return any(one["metadata"]["name"] in output and one["status"]["txID"] in output for one in listed["items"])

    await world.operator()
    await world.open(snapshots=CHUNKS_OF_10)
    for _ in range(12):
        await world.write()
    await asyncio.to_thread(terminal.run, "kubectl ccf cert bank > service_cert.pem")  # as at the opening
    first_backup, scheduling = production.section("Set up nightly backups")
    production.finish()
    assert await names_a_backup(await follow(first_backup))
    assert await names_a_backup(await follow(*page.section("Take a backup")))
    only_in_the_scheduled_one = await world.write()
    for _ in range(12):
        await world.write()
    await follow(scheduling)
    assert "bank-nightly" in await follow(*page.section("Check a schedule"))
    schedule = f"{world.path.rsplit('/', 2)[0]}/{labels.SCHEDULE_PLURAL}/bank-nightly"
    await world.api.patch(f"{schedule}/status", {"status": {"lastScheduledAt": "2020-01-01T00:00:00Z"}})
    await world.api.patch(schedule, {"spec": {"retention": {"keepLast": 25}}})  # triggers a reconcile
    made = "kubectl wait --for=jsonpath='{.status.verified.name}' ccfbs/bank-nightly --timeout=1m"
    await asyncio.to_thread(terminal.run, made)
    assert await names_a_backup(await follow(*page.section("Verify a backup")))
    write_directory(terminal, tmp_path, world)

    page.finish()
    page = Reading("operate/restore-a-backup.md", __file__)
    [listing] = page.section("List the stored backups")
    delete, prepare, restore, *recovery = page.section("Restore the network")
    await follow(delete)
    await world.watch.until("the end of the network", lambda s: s.gone)
    terminal.run(f"export KUBECONFIG={fresh_control_plane.kubeconfig}")
    terminal.run(
        "kubectl create secret generic backup-keys " + " ".join(f"--from-literal={k}={v}" for k, v in KEYS.items())
    )
    assert await names_a_backup(await follow(listing))
    (tmp_path / "elsewhere").mkdir()
    async with running_world(
        fresh_control_plane, "default", tmp_path / "elsewhere", world.consortium.members
    ) as elsewhere:
        await elsewhere.operator()
        assert "-restored" in await follow(prepare, restore)
        await follow(*recovery)
        await elsewhere.running(1)
        assert (tmp_path / "service_cert.pem").read_text().strip() == elsewhere.certificate().strip()
        [node] = elsewhere.watch.nodes(serving=True)
        lost = await world.consortium.missing(elsewhere.node(node["name"]), elsewhere.certificate())
        assert only_in_the_scheduled_one not in lost
        terminal.run("sed -i /^namespace:/d bank/kustomization.yaml && kubectl apply -k bank")
        assert "restore" in (await elsewhere.api.get(elsewhere.path))["spec"]
    page.finish()
