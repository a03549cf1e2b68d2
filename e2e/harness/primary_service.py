"""Measures how long the Service `<network>-primary` lags an election, as a client sees it."""

import ssl
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor

import httpx

from e2e.harness.connectivity import Direct
from e2e.harness.consortium import CLIENT_PORT
from e2e.harness.network import Network
from e2e.harness.waiting import eventually

TIMEOUT = 0.5
"""Seconds after which a probe times out, because the Service can still lead to a node that does not respond."""


def lag_after(network: Network, fault: Callable[[str], None]) -> str:
    """Apply `fault` to the primary, and return the time from the election until the Service leads to its winner."""
    if not isinstance(network.setting.connectivity, Direct):
        fault(network.primary())
        return "unknown, because Services cannot be reached from outside this cluster"
    kubectl, name = network.kubectl, f"{network.name}-primary"
    context = ssl.create_default_context(cadata=network.identity()["service_cert.pem"])
    service = kubectl.get("service", name)["spec"]["clusterIP"]

    def is_primary(ip: str, other_than: str | None) -> bool:
        with httpx.Client(verify=context, trust_env=False, timeout=TIMEOUT) as client:
            url = f"https://{ip}:{CLIENT_PORT}/node/network/nodes/self"
            node = client.get(url, extensions={"sni_hostname": f"{name}.{kubectl.namespace}.svc"}).json()
        return bool(node["primary"]) and node["node_id"] != other_than

    def wait(ips: list[str], other_than: str | None = None) -> float:
        eventually(f"{ips} has a primary", lambda: any(is_primary(ip, other_than) for ip in ips), within=60, every=0.05)
        return time.monotonic()

    wait([service])
    old = network.record(network.primary())
    backups = [kubectl.get("pod", one)["status"]["podIP"] for one in network.trusted() if one != old["name"]]
    with ThreadPoolExecutor() as pool:
        elected, followed = (pool.submit(wait, ips, old["nodeId"]) for ips in (backups, [service]))
        fault(old["name"])
        lag = followed.result() - elected.result()

    def have_moved() -> bool:
        primary, members = (kubectl.names("pods", f"ccf.dev/{label}") for label in ("primary", "governance"))
        return len(primary) == 1 and primary <= members and old["name"] not in members

    eventually("the Services no longer select the old primary", have_moved, within=30)
    return f"{lag:.1f} s"
