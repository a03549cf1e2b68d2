"""Records the connections that pods open on the local test cluster, including those that a NetworkPolicy refuses."""

import json
import re
import secrets
import subprocess
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from typing import NamedTuple

from e2e.cluster.commands import inside, run
from e2e.cluster.layout import DNS_ADDRESS, POD_RANGE
from e2e.harness.kubectl import Kubectl
from support.network_policies import Pod

_RULES = """
table ip {table} {{
  set seen {{ type ipv4_addr . ipv4_addr . inet_proto . inet_service; flags dynamic; size 65535; }}
  chain record {{
    type filter hook prerouting priority 0;
    ip saddr {pods} tcp flags & (syn | ack) == syn add @seen {{ ip saddr . ip daddr . meta l4proto . th dport }}
    ip saddr {pods} meta l4proto udp ct direction original add @seen {{ ip saddr . ip daddr . meta l4proto . th dport }}
  }}
}}
"""
"""The chain runs after the translation of Service addresses, as a NetworkPolicy does."""

_POD_LINE = r'jsonpath={.status.podIP} {.metadata.uid} {.metadata.namespace} {.metadata.labels}{"\n"}'
_DNS = Pod("kube-system", {"k8s-app": "kube-dns"}, DNS_ADDRESS)
"""The local cluster runs CoreDNS as a process. On other clusters, it is this pod."""


class Connection(NamedTuple):
    source: Pod
    target: Pod
    port: int
    protocol: str


@contextmanager
def recording_connections(kubectl: Kubectl) -> Iterator[list[Connection]]:
    """Yield a list that is filled on exit. It omits the addresses that more than one pod had in the meantime."""
    table, connections = f"ccf_connections_{secrets.token_hex(4)}", list[Connection]()
    watch = [kubectl.program, "get", "pods", "--all-namespaces", "--watch", "--output", _POD_LINE]
    with tempfile.TemporaryFile("w+") as log:
        run(inside("nft", "-f", "-"), stdin=_RULES.format(table=table, pods=POD_RANGE))
        with subprocess.Popen(watch, stdout=log, env=kubectl.environment()) as watcher:
            try:
                yield connections
                assert watcher.poll() is None, "the watch of the pods ended early"
                seen = run(inside("nft", "--numeric", "list", "set", "ip", table, "seen"))
            finally:
                watcher.terminate()
                run(inside("nft", "delete", "table", "ip", table))
        log.seek(0)
        owners = _owners(log.read())
    for source, target, protocol, port in re.findall(r"([\d.]+) \. ([\d.]+) \. (\w+) \. (\d+)", seen):
        ends = [owners.get(ip, [Pod("", {}, ip)]) for ip in (source, target)]
        if all(len(pods) == 1 for pods in ends):
            name = {"6": "TCP", "17": "UDP"}.get(protocol, protocol.upper())
            connections.append(Connection(ends[0][0], ends[1][0], int(port), name))


def _owners(log: str) -> dict[str, list[Pod]]:
    """Return the pods that had each address, with their first labels."""
    pods = {DNS_ADDRESS: {"dns": _DNS}}
    for ip, uid, namespace, labels in re.findall(r"(?m)^([\d.]+) (\S+) (\S+) (.*)\n", log):
        pods.setdefault(ip, {}).setdefault(uid, Pod(namespace, json.loads(labels or "{}"), ip))
    return {ip: list(by_uid.values()) for ip, by_uid in pods.items()}
