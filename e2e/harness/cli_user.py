"""A user who works only with `kubectl` and `kubectl ccf`."""

import json
import re
import subprocess
import sys
from dataclasses import dataclass
from pathlib import Path

import yaml

from e2e.harness.kubectl import Kubectl
from e2e.harness.network import Network

DOCS = Path(__file__).parents[2] / "docs"


@dataclass(frozen=True)
class CliUser:
    """Runs the plugin with a kubeconfig and a directory of member keys.

    Members use a separate kubeconfig that has only the documented RBAC permissions.
    """

    bank: Network
    keys: Path
    member_kubeconfig: Path

    def ccf(self, *words: str) -> str:
        """Run `kubectl ccf`, assert that it succeeds, and return its output."""
        done = self.run(*words)
        assert done.returncode == 0, f"{words}: {done.stdout}\n{done.stderr}"
        return done.stdout

    def run(self, *words: str) -> subprocess.CompletedProcess[str]:
        """Run `kubectl ccf` without checking the exit code."""
        kubectl = self.bank.kubectl
        return subprocess.run(
            [sys.executable, "-m", "ccf_operator.cli", *words, "--namespace", kubectl.namespace],
            capture_output=True,
            text=True,
            stdin=subprocess.DEVNULL,
            env={**kubectl.environment(), "KUBECTL": kubectl.program},
            check=False,
            timeout=120,
        )

    def member(self, name: str, command: str, *words: str) -> str:
        """Run a command as a member whose key is in a file."""
        return self.ccf(command, self.bank.name, *words, *self.signing(name))

    def signing(self, name: str) -> tuple[str, ...]:
        """Return the options to sign with a member's key file, without a prompt."""
        keys = ("--cert", self.file(name, "cert"), "--key", self.file(name, "privk"))
        return (*keys, "--yes", "--kubeconfig", str(self.member_kubeconfig))

    def member_with_external_signer(self, name: str, command: str, *words: str) -> None:
        """Run a command as a member whose key only openssl reads, as if it were in an HSM."""
        file = self.keys / f"{name}-{command}"
        for old in self.keys.glob(f"{name}-{command}*"):
            old.unlink()
        cert = self.file(name, "cert")
        who = ("--kubeconfig", str(self.member_kubeconfig))
        self.ccf("prepare", command, self.bank.name, *words, "--cert", cert, "--out", str(file), *who)
        while file.exists():
            signature = f"{file}.sig"
            signer = ["openssl", "dgst", "-sha384", "-sign", self.file(name, "privk"), "-out", signature, f"{file}.tbs"]
            subprocess.run(signer, check=True)
            self.ccf("finish", self.bank.name, str(file), "--signature", signature, *who)
            file = file.with_name(f"{file.name}-2")

    def file(self, name: str, kind: str) -> str:
        return str(self.keys / f"{name}_{kind}.pem")


def prepare_cli_user(bank: Network, keys: Path) -> CliUser:
    """Write the members' key files and kubeconfig to `keys`."""
    for member in bank.consortium.members:
        (keys / f"{member.name}_cert.pem").write_text(member.certificate_pem)
        (keys / f"{member.name}_privk.pem").write_text(member.key_pem)
        (keys / f"{member.name}_enc_privk.pem").write_text(member.encryption_key_pem or "")
    return CliUser(bank, keys, documented_kubeconfig(bank.kubectl, "member-tasks.md", keys / "kubeconfig"))


def documented_kubeconfig(kubectl: Kubectl, page: str, file: Path) -> Path:
    """Write a kubeconfig for a ServiceAccount with the Role that a page in `docs/operate` specifies."""
    [role] = re.findall(r"```yaml\n(.*?kind: Role\n.*?)```", (DOCS / "operate" / page).read_text(), re.DOTALL)
    name = yaml.safe_load(role)["metadata"]["name"]
    account = {"kind": "ServiceAccount", "name": name, "namespace": kubectl.namespace}
    kubectl.apply(
        yaml.safe_load(role),
        {"apiVersion": "v1", "kind": "ServiceAccount", "metadata": {"name": name}},
        {
            "apiVersion": "rbac.authorization.k8s.io/v1",
            "kind": "RoleBinding",
            "metadata": {"name": name},
            "roleRef": {"apiGroup": "rbac.authorization.k8s.io", "kind": "Role", "name": name},
            "subjects": [account],
        },
    )
    config = json.loads(kubectl.run("config", "view", "--raw", "--minify", "--output", "json"))
    [user] = config["users"]
    user["user"] = {"token": kubectl.run("create", "token", name).strip()}
    file.write_text(json.dumps(config))
    return file
