"""A network that is deleted and created again, and finds its old volumes."""

from __future__ import annotations

from ccf_operator.model import labels
from integration.world.api import Raw
from integration.world.network_watch import NetworkWatch
from integration.world.world import NETWORK, World


def decidable(watch: NetworkWatch) -> Raw | None:
    """What was found, once a decision can be made about it."""
    found: Raw = watch.status.get("orphanedVolumes") or {}
    return found if "token" in found else None


async def create_again(world: World) -> None:
    manifest = {
        "apiVersion": labels.API_VERSION,
        "kind": labels.KIND,
        "metadata": {"name": NETWORK},
        "spec": world.watch.versions[-1]["spec"],
    }
    world.watch.versions.clear()  # it is another object
    await world.api.ask("POST", world.path.rpartition("/")[0], manifest)
