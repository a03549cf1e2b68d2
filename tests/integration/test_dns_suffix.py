"""Running simulated nodes move from cluster DNS to a zone that external-dns manages."""

import socket

import pytest

from integration.operator_member import SECRET, Grant, secret_of, usable
from integration.rollouts import complete
from integration.world.cluster_dns import DOMAIN
from integration.world.world import World
from support.consortium.members import generate_operator_member

ZONE = "ccf.test"


@pytest.fixture
def records(monkeypatch: pytest.MonkeyPatch) -> dict[str, str]:
    """The records under `.test`, for the nodes and the operator. No such name reaches the system's resolver."""
    known: dict[str, str] = {}
    system = socket.getaddrinfo

    def resolve(host, *arguments, **options):
        if isinstance(host, str) and host.endswith(".test"):
            if host not in known:
                raise socket.gaierror(socket.EAI_NONAME, f"{host} is not known")
            host = known[host]
        return system(host, *arguments, **options)

    monkeypatch.setattr(socket, "getaddrinfo", resolve)
    return known


async def external_dns(world: World) -> dict[str, str]:
    """Return the records that one synchronization of external-dns creates in `ZONE`."""
    service = await world.api.get(f"/api/v1/namespaces/{world.namespace}/services/bank-nodes")
    domains = service["metadata"]["annotations"]["external-dns.kubernetes.io/hostname"].split(",")
    return {
        f"{hostname}.{domain}": address
        for domain in domains
        if domain.endswith(f".{ZONE}")
        for pod in world.watch.pods.values()
        if (hostname := pod["spec"].get("hostname"))
        if (address := world.kubelet.dns.address_of(f"{hostname}.bank-nodes.{world.namespace}.{DOMAIN}"))
    }


async def change_suffix(world: World, suffix: str) -> str:
    """Change the suffix, and return the ID of the joiner once it runs and waits for its record."""
    await world.api.patch(world.path, {"spec": {"dnsSuffix": suffix}})
    [node_id] = await world.watch.until(
        f"a joiner waits for its record under {suffix}",
        lambda s: [one["nodeId"] for one in s.nodes(awaitsDNS=True, dnsSuffix=suffix) if "nodeId" in one],
    )
    return str(node_id)


@pytest.mark.extended
async def test_wrong_dns_suffix_keeps_quorum_and_the_corrected_suffix_replaces_the_node(
    records: dict[str, str], world: World, grant: Grant
) -> None:
    grant()
    world.consortium.operator = generate_operator_member("operator")
    await world.api.ask("POST", f"/api/v1/namespaces/{world.namespace}/secrets", secret_of(world.consortium.operator))
    await world.operator()
    await world.open(1, governance={"operatorMember": {"secretRef": {"name": SECRET}}})
    await world.watch.until("the operator's member is active", usable)

    unreachable = await change_suffix(world, "mistyped.test")
    await world.write()
    await change_suffix(world, ZONE)
    records.update(await external_dns(world))
    await world.watch.until("the node is replaced", complete)
    # A write that the retiring primary accepts can be rolled back.
    await world.watch.until("the old node has stopped", lambda s: sum("ended" not in one for one in s.nodes()) == 1)
    await world.running(1)
    await world.write()
    await world.assert_no_data_loss()

    [node] = world.watch.nodes(serving=True)
    published = {one.published.partition(":")[0] for one in world.node(node["name"]).config.interfaces.values()}
    assert published == {f"{node['name']}.bank-nodes.{world.namespace}.{ZONE}"}
    trusted = {one for status in world.watch.statuses() for one in (status.get("configuration") or {}).get("nodes", [])}
    assert unreachable not in trusted
