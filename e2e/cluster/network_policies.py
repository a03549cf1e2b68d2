"""Enforces NetworkPolicies with kube-router (`go/kube-router`), which is built and started on demand."""

import signal
from pathlib import Path

from e2e.cluster import debian, pki
from e2e.cluster.api import wait_until
from e2e.cluster.binaries import Module, ensure_binaries
from e2e.cluster.commands import attempt, inside, run
from e2e.cluster.daemons import Daemon
from e2e.cluster.layout import CGROUP, PROXY_MACHINE, SERVICE_RANGE

IGNORED_LABEL = "ccf.dev/e2e-ignores-policies"
"""No policy applies to the pods of a namespace that has this label with the value `true` when they are created."""

ENFORCER = Daemon("kube-router")

_MODULE = Module("kube-router", {"kube-router": "ccf.dev/e2e/cluster/kube-router"}, {})
_CHAINS = {chain: f"KUBE-ROUTER-{chain}" for chain in ("INPUT", "FORWARD", "OUTPUT")}
"""The chain of kube-router to which each built-in chain leads."""


def build() -> Path:
    """Build the program unless it is cached, and return its directory. Raises ClusterError."""
    debian.ensure_packages({"ipset": "ipset"})
    return ensure_binaries([_MODULE])


def enforce(programs: Path) -> None:
    """Start kube-router unless it runs, and wait for its first rules. Raises ClusterError."""
    arguments = [
        f"--kubeconfig={pki.administrator_kubeconfig()}",
        f"--hostname-override={PROXY_MACHINE.name}",
        f"--machine-address={PROXY_MACHINE.address}",
        f"--service-cluster-ip-range={SERVICE_RANGE}",
    ]
    ENFORCER.start(inside(programs / "kube-router", *arguments), f"{CGROUP}/control-plane")

    def has_rules() -> bool:
        ENFORCER.require_running()
        return f"-A {_CHAINS['FORWARD']} " in run(inside("iptables-save", "--table=filter"))

    wait_until(has_rules, "the first rules of kube-router", 60)


def ignore() -> None:
    """Stop kube-router, and remove its rules. They would otherwise apply to later pods with the same addresses."""
    ENFORCER.stop(signal.SIGKILL)
    for chain in _CHAINS.values():
        attempt(inside("iptables", "--wait", "--flush", chain))
