"""Prepares the shell and the files for a scenario that follows a documentation page."""

import os
import shutil
import sys
from pathlib import Path

import yaml

from e2e.harness.network import Network, Setting
from support.docs.terminal import Terminal


def open_terminal(setting: Setting, directory: Path) -> Terminal:
    """Open a shell in `directory` with the plugin, CCF's tools, and kubectl set to the scenario's namespace."""
    kubectl = setting.kubectl
    kubeconfig = kubectl.kubeconfig or os.environ.get("KUBECONFIG") or str(Path.home() / ".kube/config")
    shutil.copy(kubeconfig, directory / "kubeconfig")
    path = os.pathsep.join([str(Path(kubectl.program).parent), str(Path(sys.executable).parent), os.environ["PATH"]])
    terminal = Terminal(directory, {**os.environ, "KUBECONFIG": str(directory / "kubeconfig"), "PATH": path})
    terminal.run(f"kubectl config set-context --current --namespace={kubectl.namespace}")
    return terminal


def write_user_files(bank: Network, directory: Path) -> None:
    """Write the keys of the network's only member, and the manifests that an administrator would keep in git."""
    [member] = bank.consortium.members
    (directory / "cert.pem").write_text(member.certificate_pem)
    (directory / "key.pem").write_text(member.key_pem)
    (directory / "enc.pem").write_text(member.encryption_key_pem or "")
    manifests = [*bank.consortium.config_maps(bank.name), bank.manifest()]
    (directory / "bank.yaml").write_text(yaml.safe_dump_all(manifests))
