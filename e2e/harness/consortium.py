"""Acts as the members of the consortium. Only the test process has their private keys."""

import asyncio
import ssl
import time
from collections.abc import Awaitable, Callable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Any

import httpx

from ccf_operator.ccf.governance.actions import (
    certificate_time,
    remove_node,
    transition_node_to_trusted,
    transition_service_to_open,
)
from ccf_operator.ccf.governance.messages import Action
from ccf_operator.ccf.states import VotingState
from e2e.harness.connectivity import Connectivity
from e2e.harness.kubectl import Kubectl, Object
from e2e.harness.waiting import eventually
from support.consortium.member_client import MemberClient
from support.consortium.members import GeneratedMember, generate_member
from support.consortium.sample_app import install_journal

CLIENT_PORT, OPERATOR_PORT = 8080, 8443
FIXTURES = Path(__file__).parents[2] / "tests" / "fixtures" / "ccf"
CONSTITUTION_FILES = ("validate.js", "apply.js", "resolve.js", "actions.js")


X509_V_FLAG_NO_CHECK_TIME = 0x200000


def strict_tls_context(service_certificate: str) -> ssl.SSLContext:
    """Return a TLS context that trusts the service certificate and checks validity periods."""
    return ssl.create_default_context(cadata=service_certificate)


def tls_context_ignoring_expiry(service_certificate: str) -> ssl.SSLContext:
    """Return a TLS context that trusts the service certificate and accepts expired certificates."""
    context = strict_tls_context(service_certificate)
    context.verify_flags |= ssl.VerifyFlags(X509_V_FLAG_NO_CHECK_TIME)
    return context


@dataclass(frozen=True)
class NodeInterface:
    """One node's client interface: its pod, its TLS server name, and the service certificate to verify it with."""

    kubectl: Kubectl
    connectivity: Connectivity
    pod: str
    server_name: str
    service_certificate: str
    trust: Callable[[str], ssl.SSLContext] = field(default=strict_tls_context)

    def ignoring_expiry(self) -> NodeInterface:
        """Return a copy that also accepts expired certificates."""
        return replace(self, trust=tls_context_ignoring_expiry)

    def ask[T](self, operation: Callable[[MemberClient], Awaitable[T]]) -> T:
        """Connect a governance client to the node, and return the result of `operation`."""

        async def connect_and_run(address: str) -> T:
            transport = httpx.AsyncHTTPTransport(
                verify=self.trust(self.service_certificate), limits=httpx.Limits(max_keepalive_connections=0)
            )
            async with MemberClient(
                address, self.service_certificate, server_name=self.server_name, transport=transport
            ) as client:
                return await operation(client)

        with self.connectivity.to(self.kubectl, self.pod, CLIENT_PORT) as address:
            return asyncio.run(connect_and_run(address))


def _test_constitution() -> dict[str, str]:
    return {name: (FIXTURES / "constitution" / name).read_text() for name in CONSTITUTION_FILES}


@dataclass(frozen=True)
class Consortium:
    """The members, the recovery threshold and the constitution."""

    threshold: int = 2
    members: Sequence[GeneratedMember] = field(
        default_factory=lambda: [generate_member(name) for name in ("alice", "bob", "carol")]
    )
    operator: GeneratedMember | None = None
    """The operator member, which has no recovery share and is not in `members`."""
    constitution: Mapping[str, str] = field(default_factory=_test_constitution)
    """The content of each file by its name, in the order in which CCF concatenates them."""

    def config_maps(self, network: str) -> list[Object]:
        """The ConfigMaps that the manifest of a network refers to: certificates, and the constitution."""
        everybody = [*self.members, *([self.operator] if self.operator is not None else [])]
        certificates = {f"{m.name}_cert.pem": m.certificate_pem for m in everybody}
        keys = {f"{m.name}_enc_pubk.pem": m.encryption_public_key_pem for m in self.members}
        return [
            _config_map(f"{network}-members", {**certificates, **{k: v for k, v in keys.items() if v is not None}}),
            _config_map(f"{network}-constitution", dict(self.constitution)),
        ]

    def references(self, network: str) -> dict[str, Any]:
        """Return the spec fields for the members, the constitution and the recovery threshold."""
        config_map = f"{network}-members"

        def key_ref(key: str) -> dict[str, Any]:
            return {"configMapKeyRef": {"name": config_map, "key": key}}

        def named(m: GeneratedMember, **rest: Any) -> dict[str, Any]:
            return {"name": m.name, "certificate": key_ref(f"{m.name}_cert.pem"), **rest}

        members = [named(m, encryptionPublicKey=key_ref(f"{m.name}_enc_pubk.pem")) for m in self.members]
        operator = [named(self.operator, data={"is_operator": True})] if self.operator is not None else []
        return {
            "members": [*members, *operator],
            "constitution": {"configMapRef": {"name": f"{network}-constitution"}, "files": list(self.constitution)},
            "recoveryThreshold": self.threshold,
        }

    def activate(self, interface: NodeInterface) -> None:
        """Every member acknowledges the state and becomes active."""

        async def acknowledge(client: MemberClient) -> None:
            for member in self.members:
                await client.activate(member)

        interface.ask(acknowledge)

    def pass_actions(self, interface: NodeInterface, actions: Sequence[Action]) -> None:
        """Propose the actions as one member, and vote until the proposal is accepted."""
        interface.ask(lambda client: client.pass_proposal(self.members, actions))

    def open(self, interface: NodeInterface) -> None:
        """Open a new service."""
        self.activate(interface)
        self.pass_actions(interface, [transition_service_to_open(interface.service_certificate)])

    def install_app(self, interface: NodeInterface) -> None:
        """Install the journal application that the client uses."""

        self.pass_actions(interface, [install_journal()])

    def accept_recovery(self, interface: NodeInterface) -> None:
        """Vote to open a recovered service, with the service identities that the node itself reports."""

        async def accept(client: MemberClient) -> None:
            network = await client.get("/node/network")
            previous = (await client.get("/node/service/previous_identity"))["previous_service_identity"]
            action = transition_service_to_open(network["service_certificate"], previous)
            await client.pass_proposal(self.members, [action])

        interface.ask(accept)

    def vote(self, interface: NodeInterface, proposal: str) -> None:
        """The members vote for a proposal until it is accepted."""

        async def ballots(client: MemberClient) -> None:
            for member in self.members:
                if (await client.vote(member, proposal)).state == VotingState.ACCEPTED:
                    return
            raise AssertionError(f"all members voted for proposal {proposal}, and it is not accepted")

        interface.ask(ballots)

    def submit_shares(self, interface: NodeInterface) -> int:
        """Submit shares until the threshold is reached, and return their number."""

        async def submit(client: MemberClient) -> int:
            for number, member in enumerate(self.members, 1):
                if (await client.submit_share(member)).complete:
                    return number
            raise AssertionError("all members submitted their shares and the service did not begin to recover")

        return interface.ask(submit)

    def trust(self, interface: NodeInterface, node_ids: Sequence[str], *, remove: Sequence[str] = ()) -> None:
        """Trust pending nodes and remove others, in one proposal."""
        since = certificate_time(time.time() - 60)
        actions = [transition_node_to_trusted(node, since) for node in node_ids]
        self.pass_actions(interface, [*actions, *(remove_node(node) for node in remove)])


def retry[T](what: str, act: Callable[[], T], *, within: float = 30) -> T:
    """Retry an action that CCF may refuse temporarily, as during an election or before a certificate commits.

    Raises NeverHappened with the last error after `within` seconds.
    """
    done: list[T] = []

    def attempt() -> bool:
        done.append(act())
        return True

    eventually(what, attempt, within=within)
    return done[-1]


def _config_map(name: str, data: dict[str, str]) -> Object:
    return {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": name}, "data": data}
