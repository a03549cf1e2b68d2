"""The demo runs one member agent for each member, from the agent's chart, in the network's namespace.

Pods reach the governance Service on every cluster, and are removed with the namespace. Real members must run their
agents elsewhere.
"""

import json
from collections.abc import Mapping
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from typing import Any

from ccf_operator.member import witness_file
from ccf_operator.member.records import Witnessed
from e2e.demo import manifests
from e2e.harness.agents import virtual_policy
from e2e.harness.consortium import CLIENT_PORT
from e2e.harness.environment import ROOT, NotReady
from e2e.harness.kubectl import Object
from e2e.harness.network import Network
from support.consortium.members import GeneratedMember

CHART = ROOT / "charts" / "ccf-member-agent"
OLD_SERVICE_DOWN_FOR = "5s"


def pod_name(member: str) -> str:
    """Return the name of the pod that runs a member's agent."""
    return f"{_name(member)}-0"


@dataclass(frozen=True)
class AgentPods:
    """The agents of one network. `image` is the operator's image, which contains the agent."""

    network: Network
    helm: str
    image: str
    storage_class: str = ""

    @property
    def url(self) -> str:
        """The address of the governance Service."""
        return self._address(f"{self.network.name}-governance")

    def objects(self, service_certificate: str, join_policy: Mapping[str, Any]) -> list[Object]:
        """Return every member's Secret and the objects of its chart. Raises NotReady."""
        if not join_policy.get("virtual", {}).get("hostData"):
            raise NotReady("The nodes do not run on the Virtual platform. The demo has no policy for other platforms.")
        policy = virtual_policy(
            join_policy,
            oldServiceDownFor=OLD_SERVICE_DOWN_FOR,
            pollInterval="1s",
            otherUrls=[self._address(self.network.name)],
        )
        objects = []
        for member in self.network.consortium.members:
            values = {
                "fullnameOverride": _name(member.name),
                "url": self.url,
                "serviceCertificate": service_certificate,
                "policy": policy,
                "member": {"existingSecret": _name(member.name)},
                "image": manifests.image_values(self.image),
                "state": {"storageClassName": self.storage_class},
                "podLabels": {manifests.LABEL: manifests.OWNER},
            }
            objects += [_secret(member), *manifests.render(self.helm, self.network.kubectl, CHART, member.name, values)]
        return objects

    def witnessed(self) -> dict[str, Witnessed]:
        """Return what each member's agent has stored about the service. Raises KubectlFailed."""
        return {
            member: witness_file.from_document(json.loads(text)["witnessed"])
            for member, text in self._read("state.json").items()
        }

    def audit_logs(self) -> dict[str, str]:
        """Return the audit log of each member's agent. Raises KubectlFailed."""
        return self._read("audit.jsonl")

    def _read(self, file: str) -> dict[str, str]:
        def read(member: str) -> str:
            return self.network.kubectl.run("exec", pod_name(member), "-c", "agent", "--", "cat", f"/state/{file}")

        members = [member.name for member in self.network.consortium.members]
        with ThreadPoolExecutor(len(members)) as pool:
            return dict(zip(members, pool.map(read, members), strict=True))

    def _address(self, service: str) -> str:
        domain = f"{self.network.kubectl.namespace}.svc.{self.network.setting.cluster_domain}"
        return f"https://{service}.{domain}:{CLIENT_PORT}"


def _name(member: str) -> str:
    return f"{member}-agent"


def _secret(member: GeneratedMember) -> Object:
    files = {"cert.pem": member.certificate_pem, "key.pem": member.key_pem, "enc-key.pem": member.encryption_key_pem}
    return {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": _name(member.name)}, "stringData": files}
