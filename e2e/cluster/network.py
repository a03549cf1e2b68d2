"""Manages the cluster's network namespace, its link to the host, and the packet filters that inject faults."""

import json
import re
import socket
from collections.abc import Iterable, Sequence
from pathlib import Path

from e2e.cluster.commands import attempt, inside, run
from e2e.cluster.layout import (
    ALL_MACHINES,
    API_ADDRESS,
    API_PORT,
    API_SERVICE_ADDRESS,
    CLUSTER_DOMAIN,
    DNS_ADDRESS,
    DNS_SERVICE_ADDRESS,
    HOST_ADDRESS,
    KUBELET_PORT,
    LINK_PREFIX,
    NETNS,
    POD_RANGE,
    SERVICE_RANGE,
    VETH_INSIDE,
    VETH_OUTSIDE,
    Machine,
)

_TABLE = "ccf_faults"

_FAULT_RULES = f"""
table inet {_TABLE} {{
  set partitioned {{ type ipv4_addr . ipv4_addr; }}
  set lost {{ type ipv4_addr; flags interval; }}
  set isolated {{ type ipv4_addr; flags interval; }}
  set cut_api {{ type ipv4_addr; }}
  set cut_kubelets {{ type ipv4_addr; }}
  chain faults {{
    ip saddr . ip daddr @partitioned drop
    ip saddr @lost drop
    ip daddr @lost drop
    ip saddr @isolated ip daddr != @isolated ip daddr != {HOST_ADDRESS} drop
    ip daddr @isolated ip saddr != @isolated ip saddr != {HOST_ADDRESS} drop
    ip saddr @cut_api drop
    ip daddr @cut_api drop
    ip daddr @cut_kubelets tcp dport {KUBELET_PORT} drop
    ip saddr @cut_kubelets tcp sport {KUBELET_PORT} drop
  }}
  chain forward {{ type filter hook forward priority -10; jump faults; }}
  chain output {{ type filter hook output priority -10; jump faults; }}
  chain input {{ type filter hook input priority -10; jump faults; }}
}}
"""


def exists() -> bool:
    return Path(f"/run/netns/{NETNS}").exists()


def create() -> None:
    """Create the namespace, the link, the routes and the empty fault table."""
    run(["ip", "netns", "add", NETNS])
    run(["ip", "link", "add", VETH_OUTSIDE, "type", "veth", "peer", "name", VETH_INSIDE, "netns", NETNS])
    run(["ip", "address", "add", f"{HOST_ADDRESS}/{LINK_PREFIX}", "dev", VETH_OUTSIDE])
    run(["ip", "link", "set", VETH_OUTSIDE, "up"])
    inner = [API_ADDRESS, DNS_ADDRESS]
    inner += [address for machine in ALL_MACHINES for address in (machine.address, machine.api_address)]
    lines = [f"link set {link} up" for link in ("lo", VETH_INSIDE)]
    lines += [f"address add {address}/{LINK_PREFIX} dev {VETH_INSIDE}" for address in inner]
    run(["ip", "-netns", NETNS, "-batch", "-"], stdin="\n".join(lines))
    # Without the second setting, Service traffic between two pods on the same node bypasses netfilter.
    for setting in ("ipv4/ip_forward", "bridge/bridge-nf-call-iptables"):
        run(inside("sh", "-c", f"echo 1 > /proc/sys/net/{setting}"))
    for target in (POD_RANGE, SERVICE_RANGE):
        run(["ip", "route", "add", target, "via", API_ADDRESS, "dev", VETH_OUTSIDE])
    _nft(_FAULT_RULES)


def destroy() -> None:
    """Delete the network namespace, which also removes the link and the routes."""
    if exists():
        run(["ip", "netns", "delete", NETNS])
    attempt(["ip", "link", "delete", VETH_OUTSIDE])


def foreign_routes() -> list[str]:
    """Return the host's routes into the cluster's address ranges that the cluster did not add."""
    ranges = (POD_RANGE, SERVICE_RANGE, f"{HOST_ADDRESS}/{LINK_PREFIX}")
    routes = [route for target in ranges for route in run(["ip", "route", "show", "root", target]).splitlines()]
    return [route.strip() for route in routes if VETH_OUTSIDE not in route]


def partition(ones: Iterable[str], others: Iterable[str], namespace: str) -> None:
    """Drop every packet between an address of `ones` and an address of `others`, both ways, for a namespace."""
    pairs = {(a, b) for a in ones for b in others if a != b}
    both = sorted(pairs | {(b, a) for a, b in pairs})
    elements = [f'{a} . {b} comment "{namespace}"' for a, b in both]
    if elements:
        _nft(f"add element inet {_TABLE} partitioned {{ {', '.join(elements)} }}")


def heal_partitions(namespace: str | None = None) -> None:
    """Remove all partitions, or only those that were created for a namespace."""
    if namespace is None:
        _nft(f"flush set inet {_TABLE} partitioned")
        return
    pairs = re.findall(rf'(\S+ \. \S+) comment "{re.escape(namespace)}"', partitions())
    if pairs:
        _nft(f"delete element inet {_TABLE} partitioned {{ {', '.join(pairs)} }}")


def partitions() -> str:
    return run(inside("nft", "list", "set", "inet", _TABLE, "partitioned"))


def cut_api(machine: Machine) -> None:
    """Cut one kubelet off from the API server, both ways, without touching its pods' packets."""
    _nft(
        f"add element inet {_TABLE} cut_api {{ {machine.api_address} }}\n"
        f"add element inet {_TABLE} cut_kubelets {{ {machine.address} }}"
    )


def restore_api(machine: Machine) -> None:
    """Undo `cut_api`, and reset the stalled connections, so that clients do not wait for a retransmission.

    A kubelet that was not disconnected keeps its connections, because it would back off for up to a minute.
    """
    if _remove_elements({"cut_api": machine.api_address, "cut_kubelets": machine.address}):
        _reset_connections(machine)


def isolate(machines: Sequence[Machine]) -> None:
    """Cut these Kubernetes nodes off from the rest of the cluster. Their pods still reach each other and the host."""
    _nft(f"add element inet {_TABLE} isolated {{ {', '.join(machine.pod_range for machine in machines)} }}")
    for machine in machines:
        cut_api(machine)


def end_isolation(machine: Machine) -> None:
    """Undo `isolate`. Does nothing if the Kubernetes node is not isolated."""
    if _remove_elements({"isolated": machine.pod_range}):
        restore_api(machine)


def disconnect(machines: Iterable[Machine]) -> None:
    """Drop every packet from and to these Kubernetes nodes and their pods."""
    lost = ", ".join(f"{machine.pod_range}, {machine.address}, {machine.api_address}" for machine in machines)
    _nft(f"add element inet {_TABLE} lost {{ {lost} }}")


def unplug_pods(machine: Machine) -> None:
    """Delete the links of a Kubernetes node's killed pods.

    Unclosed connections keep a pod's network namespace alive for a minute. It would answer for its address, which a
    new pod gets after the reboot, and reset that pod's connections.
    """
    links = json.loads(run(["ip", "-netns", NETNS, "-json", "link", "show"]))
    commands = [f"link delete {link['ifname']}\n" for link in links if link.get("master") == machine.bridge]
    attempt(["ip", "-netns", NETNS, "-force", "-batch", "-"], stdin="".join(commands))  # Some vanish meanwhile.


def reconnect(machine: Machine) -> None:
    end_isolation(machine)
    for element in (machine.pod_range, machine.address, machine.api_address):
        _remove_elements({"lost": element})
    _reset_connections(machine)


def _remove_elements(elements: dict[str, str]) -> list[str]:
    """Remove an address from each named set, and return the names of the sets that contained it."""
    held = []
    for name, element in elements.items():
        listed = run(inside("nft", "list", "set", "inet", _TABLE, name))
        if element in listed.replace(",", " ").split():
            _nft(f"delete element inet {_TABLE} {name} {{ {element} }}")
            held.append(name)
    return held


def _reset_connections(machine: Machine) -> None:
    for place in (f"{machine.api_address}:{API_PORT}", f"{machine.address}:{KUBELET_PORT}"):
        for side in ("src", "dst"):
            attempt(inside("ss", "-K", side, place))


def _nft(script: str) -> None:
    run(inside("nft", "-f", "-"), stdin=script)


def dns_answers() -> bool:
    """Whether the API server's own name resolves through the DNS service's address."""
    labels = f"kubernetes.default.svc.{CLUSTER_DOMAIN}".split(".")
    name = b"".join(bytes([len(label)]) + label.encode() for label in labels) + b"\0"
    query = b"\x12\x34\x01\x00\x00\x01\x00\x00\x00\x00\x00\x00" + name + b"\x00\x01\x00\x01"
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as asking:
        asking.settimeout(0.5)
        try:
            asking.sendto(query, (DNS_SERVICE_ADDRESS, 53))
            answer = asking.recv(512)
        except OSError:
            return False
    return socket.inet_aton(API_SERVICE_ADDRESS) in answer
