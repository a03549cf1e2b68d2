"""The members and a client of a network whose pods run in this process."""

import asyncio
import ssl
import time
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

import httpx

from ccf_operator.ccf.governance.actions import (
    add_virtual_host_data,
    certificate_time,
    transition_node_to_trusted,
    transition_service_to_open,
)
from integration.world.images import program
from simulator.node import SimulatedNode
from simulator.quote import host_data
from support.consortium.member_client import MemberClient
from support.consortium.members import GeneratedMember
from support.consortium.sample_app import install_journal

FIXTURES = Path(__file__).resolve().parents[2] / "fixtures/ccf"
FILES = ("validate.js", "apply.js", "resolve.js", "actions.js")


ELECTION_SECONDS = 30.0
"""The time allowed for electing a new primary on a heavily loaded host."""


class NotWritten(Exception):
    """A node could neither accept nor forward a write, which happens while the primary changes."""


@dataclass(frozen=True)
class Written:
    """An entry of the journal that was reported as committed."""

    key: str
    value: str
    tx_id: str


@dataclass
class Consortium:
    """Calls one node at a time, over TLS that verifies the service certificate."""

    members: Sequence[GeneratedMember]
    operator: GeneratedMember | None = None
    """The operator member, which has no recovery share. It is not one of `members`."""
    constitution: Mapping[str, str] = field(default_factory=lambda: _constitution())
    committed: list[Written] = field(default_factory=list)

    def config_maps(self, network: str) -> list[dict[str, Any]]:
        """Return the ConfigMaps that a network's manifest refers to."""
        everybody = [*self.members, *([self.operator] if self.operator is not None else [])]
        held = {f"{member.name}_cert.pem": member.certificate_pem for member in everybody}
        keys = {f"{member.name}_enc_pubk.pem": member.encryption_public_key_pem for member in self.members}
        return [
            {"metadata": {"name": f"{network}-members"}, "data": {**held, **keys}},
            {"metadata": {"name": f"{network}-constitution"}, "data": dict(self.constitution)},
        ]

    async def open(self, node: SimulatedNode, certificate: str) -> None:
        """Wait until the node serves a service-endorsed certificate, then open the service and install the journal."""
        async with asyncio.timeout(ELECTION_SECONDS):
            while not await self._serves_clients(node, certificate):  # noqa: ASYNC110
                await asyncio.sleep(0.02)  # that certificate is being committed
        async with self.client(node, certificate) as client:
            for member in self.members:
                await client.activate(member)
            actions = [
                install_journal(),
                transition_service_to_open(certificate),
            ]
            await client.pass_proposal(self.members, actions)

    async def allow_code(self, node: SimulatedNode, certificate: str, image: str) -> None:
        """Allow nodes of another image to join."""
        async with self.client(node, certificate) as client:
            allowed = add_virtual_host_data(host_data(program(image)))
            await client.pass_proposal(self.members, [allowed])

    async def trust(self, node: SimulatedNode, certificate: str, joiner: str) -> None:
        """Trust the joiner with this CCF node id."""
        async with self.client(node, certificate) as client:
            action = transition_node_to_trusted(joiner, certificate_time(time.time()))
            await client.pass_proposal(self.members, [action])

    async def accept_recovery(self, node: SimulatedNode, certificate: str) -> None:
        """Accept a recovered service and submit shares."""
        async with self.client(node, certificate) as client:
            previous = (await client.get("/node/service/previous_identity"))["previous_service_identity"]
            opening = transition_service_to_open(certificate, previous)
            await client.pass_proposal(self.members, [opening])
            for member in self.members:
                if (await client.submit_share(member)).complete:
                    return

    async def write(self, node: SimulatedNode, certificate: str) -> Written:
        """Write a journal entry and wait until it is committed.

        On a busy host, an election can start at any time. Nodes then refuse a write without applying it, so this method
        retries, as CCF's clients do.
        """
        key = f"entry-{len(self.committed)}"
        async with asyncio.timeout(ELECTION_SECONDS):
            while _has_no_primary(answer := await self._post(node, certificate, key)):  # noqa: ASYNC110
                await asyncio.sleep(0.05)  # wait for the election to finish
        if answer.is_server_error:
            raise NotWritten(answer.text)
        assert answer.status_code == 200, answer.text
        written = Written(key, f"of {key}", answer.headers["x-ms-ccf-transaction-id"])
        async with self.client(node, certificate) as client:
            await client.wait_for_commit(written.tx_id)
        self.committed.append(written)
        return written

    async def _serves_clients(self, node: SimulatedNode, certificate: str) -> bool:
        try:
            await self._ask(node, certificate, "GET", "/node/state")
        except httpx.ConnectError:
            return False
        return True

    async def _post(self, node: SimulatedNode, certificate: str, key: str) -> httpx.Response:
        return await self._ask(node, certificate, "POST", "/app/journal", {"key": key, "value": f"of {key}"})

    async def missing(self, node: SimulatedNode, certificate: str) -> list[Written]:
        """Return the entries that were reported as committed, but are no longer committed or have the wrong value."""
        lost = []
        # Reuse one connection, because a TLS handshake costs far more than a request.
        async with _connect(certificate) as http:
            for entry in self.committed:
                status = await _request(http, node, "GET", f"/node/tx?transaction_id={entry.tx_id}")
                found = await _request(http, node, "GET", f"/app/journal?key={entry.key}")
                if status.json()["status"] != "Committed" or found.json().get("value") != entry.value:
                    lost.append(entry)
        return lost

    async def receipt(self, node: SimulatedNode, certificate: str, tx_id: str) -> None:
        """Wait until a node returns a receipt for a transaction. The node may need to read its ledger first."""
        path = f"/node/receipt?transaction_id={tx_id}"
        async with asyncio.timeout(ELECTION_SECONDS):
            while (answer := await self._ask(node, certificate, "GET", path)).status_code == 202:  # noqa: ASYNC110
                await asyncio.sleep(0.05)  # the node is reading its ledger
        assert answer.status_code == 200, answer.text

    def client(self, node: SimulatedNode, certificate: str) -> MemberClient:
        return MemberClient(node.address("client"), certificate, server_name=_name(node), poll_interval=0.02)

    async def _ask(
        self, node: SimulatedNode, certificate: str, method: str, path: str, body: object = None
    ) -> httpx.Response:
        async with _connect(certificate) as http:
            return await _request(http, node, method, path, body)


def _connect(certificate: str) -> httpx.AsyncClient:
    return httpx.AsyncClient(verify=ssl.create_default_context(cadata=certificate), trust_env=False, timeout=10)


async def _request(
    http: httpx.AsyncClient, node: SimulatedNode, method: str, path: str, body: object = None
) -> httpx.Response:
    """Send a request, and retry if CCF refuses it because the session began in an earlier view (CCF facts §1)."""
    url = f"https://{node.address('client')}{path}"
    while True:
        answer = await http.request(method, url, json=body, extensions={"sni_hostname": _name(node)})
        if answer.status_code != 500 or "SessionConsistencyLost" not in answer.text:
            return answer


def _constitution() -> dict[str, str]:
    return {name: (FIXTURES / "constitution" / name).read_text() for name in FILES}


def _name(node: SimulatedNode) -> str:
    """Return the node's published host name, which is also in its certificate."""
    return node.config.interfaces["client"].published.rpartition(":")[0]


def _has_no_primary(answer: httpx.Response) -> bool:
    return answer.status_code == 503 and "unknown primary" in answer.json()["error"]["message"]
