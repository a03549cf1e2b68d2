"""Support for tests in which a network is deleted and recreated, and finds its old volumes."""

import contextlib

from ccf_operator.model import labels
from integration.world.api import ApiError, Raw
from integration.world.network_watch import NetworkWatch
from integration.world.world import NETWORK, World


def adoptable_volumes(watch: NetworkWatch) -> Raw | None:
    """Return `status.orphanedVolumes` if it has a token for a decision, and otherwise None."""
    found: Raw = watch.status.get("orphanedVolumes") or {}
    return found if "token" in found else None


async def create_again(world: World) -> None:
    manifest = {
        "apiVersion": labels.API_VERSION,
        "kind": labels.KIND,
        "metadata": {"name": NETWORK},
        "spec": world.watch.versions[-1]["spec"],
    }
    world.watch.versions.clear()  # the new network is a different object
    await world.api.ask("POST", world.path.rpartition("/")[0], manifest)


async def collect_garbage(world: World) -> None:
    """Delete the objects that the network owned, because no garbage collector runs here."""
    for kind in ("api/v1/{}/services", "api/v1/{}/configmaps", "apis/policy/v1/{}/poddisruptionbudgets"):
        path = "/" + kind.format(f"namespaces/{world.namespace}")
        listed = await world.api.get(f"{path}?labelSelector={labels.selector_of(NETWORK)}")
        for one in listed["items"]:
            if one["metadata"].get("ownerReferences"):
                with contextlib.suppress(ApiError):  # the operator may have deleted it first
                    await world.api.ask("DELETE", f"{path}/{one['metadata']['name']}")
