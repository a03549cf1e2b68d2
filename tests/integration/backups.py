"""Support for tests that back up a network and then lose its volumes."""

from typing import Any

from ccf_operator.model import labels
from integration.objects import until
from integration.world.api import Raw
from integration.world.world import NETWORK, World

CHUNKS_OF_10 = {"txCount": 10}
"""A snapshot every 10 transactions also closes a ledger chunk."""


async def unlabel_volumes(world: World) -> None:
    """Remove the network label from the network's PVCs, so that the operator cannot find them."""
    claims = f"/api/v1/namespaces/{world.namespace}/persistentvolumeclaims"
    for claim in (await world.api.get(f"{claims}?labelSelector={labels.NETWORK}={NETWORK}"))["items"]:
        await world.api.patch(f"{claims}/{claim['metadata']['name']}", {"metadata": {"labels": {labels.NETWORK: None}}})


KEPT: dict[str, Any] = {"persistentVolumeClaim": {"claimName": "kept"}}


async def backup(world: World, name: str, **options: Any) -> str:
    """Create a CCFBackup of the network, and return its API path."""
    path = f"/apis/{labels.API_VERSION}/namespaces/{world.namespace}/{labels.BACKUP_PLURAL}"
    spec = {"network": NETWORK, "destination": KEPT, **options}
    await world.api.ask(
        "POST",
        path,
        {"apiVersion": labels.API_VERSION, "kind": labels.BACKUP_KIND, "metadata": {"name": name}, "spec": spec},
    )
    return f"{path}/{name}"


async def verified(world: World, path: str) -> Raw:
    """Wait until a backup is verified, and return its status."""

    async def probe() -> Raw | None:
        status: Raw = (await world.api.get(path)).get("status") or {}
        conditions = {one["type"]: one["status"] for one in status.get("conditions") or []}
        return status if conditions.get("Verified") == "True" else None

    found: Raw = await until("a backup that is verified", probe)
    return found


async def create_from_backup(world: World, **restore: Any) -> None:
    """Recreate the network with `spec.restore`."""
    spec = {**world.watch.versions[-1]["spec"], "restore": {"source": KEPT, **restore}}
    world.watch.versions.clear()  # the new network is a different object
    manifest = {
        "apiVersion": labels.API_VERSION,
        "kind": labels.KIND,
        "metadata": {"name": NETWORK},
        "spec": spec,
    }
    await world.api.ask("POST", world.path.rpartition("/")[0], manifest)
