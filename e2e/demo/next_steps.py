"""These functions suggest commands to inspect the network, experiment with it, and remove it after the demo."""

import os
import shlex
import sys
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path

from e2e.demo.agent_pods import pod_name
from e2e.harness.client import Written
from e2e.harness.consortium import CLIENT_PORT
from e2e.harness.environment import ROOT
from e2e.harness.faults import CLUSTER, LocalCluster
from e2e.harness.kubectl import Kubectl
from e2e.harness.network import Network


@dataclass(frozen=True)
class Hint:
    """Commands to run, and a sentence that introduces them."""

    purpose: str
    commands: Sequence[str]


def inspection(kubectl: Kubectl, name: str, operator: tuple[str, str]) -> list[Hint]:
    """Return the commands that show the network. `operator` is the namespace and name of the operator's Deployment."""
    setup = [f"export KUBECONFIG={shlex.quote(kubectl.kubeconfig)}"] if kubectl.kubeconfig else []
    for directory in (os.path.dirname(kubectl.program), os.path.dirname(sys.executable)):  # kubectl and the plugin
        if directory and directory not in os.environ.get("PATH", "").split(os.pathsep):
            setup.append(f"export PATH={shlex.quote(directory)}:$PATH")
    prefix = _command(kubectl)
    hints = []
    if kubectl.kubeconfig and _runs_with_sudo():
        hints.append(Hint("Only root can use the local test cluster, so start a root shell:", ["sudo -s"]))
        setup.append("export PYTHONDONTWRITEBYTECODE=1")  # Otherwise, root would own files in the checkout.
    if setup:
        hints.append(Hint("Set up your shell in this directory:", setup))
    return [
        *hints,
        Hint(
            "Inspect the network, its events, its status and the operator's log:",
            [
                f"{prefix} get ccf,pods,pvc -o wide",
                f"{prefix} events --for ccfnetwork/{name}",
                f"{prefix} get ccf {name} -o yaml",
                f"{_command(kubectl.within(operator[0]))} logs deploy/{operator[1]}",
            ],
        ),
    ]


def experiments(network: Network, entry: Written, certificate: Path, keys: Path) -> list[Hint]:
    """Return the commands that read an entry and an audit log, stop another node, and add a user."""
    interface, kubectl = network.interface(), network.kubectl
    hints = []
    if isinstance(network.setting.faults, LocalCluster):
        address = kubectl.get("pod", interface.pod)["status"]["podIP"]
        kill = f"{_relative(CLUSTER)} process kill {interface.pod} --namespace {kubectl.namespace}"
    else:
        address = "127.0.0.1"
        kill = f"{_command(kubectl)} exec {interface.pod} -c ccf -- /bin/sh -c 'kill -HUP 1'"
        forward = f"{_command(kubectl)} port-forward pod/{interface.pod} {CLIENT_PORT}"
        hints.append(Hint("Forward a node's port in a second terminal:", [forward]))
    read = [
        f"host={interface.server_name}:{CLIENT_PORT}",
        f"curl --cacert {_relative(certificate)} --resolve $host:{address} \\",
        f'  "https://$host/app/journal?key={entry.key}"',
    ]
    agent = pod_name(network.consortium.members[0].name)
    return [
        *hints,
        Hint("Read an entry as a client:", read),
        Hint("Read an agent's audit log:", [f"{_command(kubectl)} exec {agent} -- cat /state/audit.jsonl"]),
        Hint(
            "Stop a node, which the operator then replaces. If you stop two nodes together, the operator and the "
            "agents recover the service again:",
            [kill],
        ),
        Hint("Add a user. This needs the votes of two members:", _add_user(network, keys)),
    ]


def _add_user(network: Network, keys: Path) -> list[str]:
    flags = shlex.join([*network.kubectl.context_flags, "-n", network.kubectl.namespace])
    lines = []
    for member in network.consortium.members[:2]:
        certificate, key = (_relative(keys / f"{member.name}_{kind}.pem") for kind in ("cert", "privk"))
        lines += [f"kubectl ccf user add {network.name} dave {flags} \\", f"  --cert {certificate} --key {key}"]
    return lines


def removal(kubectl: Kubectl) -> list[Hint]:
    """Return the commands that remove the demo. Only an existing cluster is addressed by a context."""
    if kubectl.context:
        return [Hint("Remove what the demo created:", [f"make demo-clean KUBE_CONTEXT={shlex.quote(kubectl.context)}"])]
    return [
        Hint(f"Remove namespace {kubectl.namespace}, with the network and its PVCs:", [_as_root("make demo-clean")]),
        Hint("Remove the local test cluster:", [_as_root("make cluster-down")]),
    ]


def after_failed_start() -> list[Hint]:
    """Return the options that you have if the local test cluster could not be prepared."""
    return [
        Hint("Retry. The demo reuses what it has already built:", [_as_root("make demo")]),
        Hint("Run the demo on the current context of your kubeconfig instead:", ["make demo CLUSTER=existing"]),
        Hint("Remove the local test cluster:", [_as_root("make cluster-down")]),
    ]


def _runs_with_sudo() -> bool:
    return "SUDO_USER" in os.environ


def _as_root(command: str) -> str:
    return f'sudo env "PATH=$PATH" {command}' if _runs_with_sudo() else command


def _command(kubectl: Kubectl) -> str:
    return shlex.join(["kubectl", *kubectl.context_flags, "-n", kubectl.namespace])


def _relative(path: Path) -> str:
    return shlex.quote(str(path.relative_to(ROOT) if path.is_relative_to(ROOT) else path))
