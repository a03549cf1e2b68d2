"""Support for tests in which the network has an operator member."""

import base64
from collections.abc import Callable
from typing import Any

from integration.world.network_watch import NetworkWatch
from integration.world.world import World
from support.consortium.members import GeneratedMember

SECRET = "bank-operator"


CONDITION = "OperatorMemberUsable"


Grant = Callable[[], None]
"""Grants the operator's ServiceAccount permission to read the member's Secret."""


def condition(status: dict[str, Any]) -> dict[str, Any]:
    found = [one for one in status.get("conditions") or [] if one["type"] == CONDITION]
    return found[0] if found else {}


def secret_of(member: GeneratedMember, key: str | None = None) -> dict[str, Any]:
    """Return the Secret with the member's certificate and key. `key` replaces the member's own key."""
    texts = {"tls.crt": member.certificate_pem, "tls.key": key or member.key_pem}
    return {
        "metadata": {"name": SECRET},
        "type": "kubernetes.io/tls",
        "data": {name: base64.b64encode(text.encode()).decode() for name, text in texts.items()},
    }


def usable(watch: NetworkWatch) -> bool:
    return condition(watch.status).get("status") == "True"


def gone(name: str) -> Callable[[NetworkWatch], bool]:
    """Return a predicate that is true when a node has left the status or the service's configuration."""

    def probe(watch: NetworkWatch) -> bool:
        trusted = set((watch.status.get("configuration") or {}).get("nodes") or [])
        return not any(one["name"] == name and one.get("nodeId") in trusted for one in watch.nodes())

    return probe


async def kill_one_node(world: World) -> tuple[str, int]:
    """Kill one serving node. Return its name, and the number of network versions that were seen before the kill."""
    await world.watch.until("the operator's member is active", usable)
    version = len(world.watch.versions)
    [*_, victim] = world.watch.nodes(serving=True)
    world.kubelet.kill(victim["name"])
    await world.watch.until("its end is known", lambda s: any(n["name"] == victim["name"] for n in _ended(s)))
    return str(victim["name"]), version


def _ended(watch: NetworkWatch) -> list[dict[str, Any]]:
    return [node for node in watch.nodes() if node.get("ended")]


SPEC: dict[str, Any] = {"operatorMember": {"secretRef": {"name": SECRET}}}


RENEWAL_WITHOUT_VOTE = ("const OPERATOR_MAY = [", 'const OPERATOR_MAY = ["set_service_certificate_validity",')


def change_constitution(world: World, change: tuple[str, str]) -> None:
    scripts = dict(world.consortium.constitution)
    [name] = [name for name, text in scripts.items() if change[0] in text]
    scripts[name] = scripts[name].replace(*change)
    world.consortium.constitution = scripts
