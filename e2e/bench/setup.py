"""The steps that all runs share: killing the majority of an open network, and reopening it as its members."""

import asyncio
import ssl
import time
from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass

import httpx

from ccf_operator.domain.quorum.quorum_loss import majority
from ccf_operator.kube.gateway import Raw
from ccf_operator.model import names
from e2e.bench.milestones import Milestone, address
from e2e.bench.recorder import Recorder
from e2e.harness.consortium import NodeInterface, retry
from e2e.harness.network import Network
from e2e.harness.waiting import NeverHappened

STEP_TIMEOUT = 600.0
"""The timeout of each step, in seconds. Without snapshots, joiners need two minutes to copy a gigabyte."""
POLL_INTERVAL = 0.05
"""Seconds between two requests to a node."""

Marks = dict[Milestone, float]


@dataclass(frozen=True)
class Setup:
    """The state of a network just before it loses its majority."""

    network: Network
    recorder: Recorder
    before: Raw
    """The CCFNetwork object while the network was healthy."""
    killed: Sequence[str]
    survivor: str

    @property
    def old(self) -> list[str]:
        """All nodes from before the loss."""
        return [*self.killed, self.survivor]

    def kill(self) -> float:
        """Kill the processes of the majority concurrently, and return the time of completion."""
        with ThreadPoolExecutor() as pool:
            list(pool.map(self.network.kill, self.killed))
        return time.monotonic()

    def let_members_open(self, winner: str, certificate: str, nodes: Sequence[str]) -> Marks:
        """Vote and submit the shares through the winner, and wait until a quorum of the nodes is open."""
        asked = time.monotonic()
        network = self.network
        interface = network.interface(winner, certificate)
        retry("the members accept", lambda: network.consortium.accept_recovery(interface))
        retry("the members submit shares", lambda: network.consortium.submit_shares(interface))
        return {Milestone.ASKED: asked, **self._finish(interface, nodes)}

    def let_agents_open(self, winner: str, certificate: str, nodes: Sequence[str]) -> Marks:
        """Wait, without acting, until the members' agents have opened a quorum of the nodes."""
        return {Milestone.ASKED: time.monotonic(), **self._finish(self.network.interface(winner, certificate), nodes)}

    def _finish(self, interface: NodeInterface, nodes: Sequence[str]) -> Marks:
        """Wait for the opening, and then check that every committed entry is readable."""
        network = self.network
        asyncio.run(self._open(nodes))
        marks = {Milestone.OPEN: time.monotonic()}
        missing = retry("all committed entries are readable", lambda: [network.client.missing(interface)])
        if missing[-1]:
            raise RuntimeError(f"committed before, missing now: {missing[-1]}")
        return marks

    def address(self, pod: str) -> str:
        """The address of a running node."""
        return self.recorder.wait_for(f"{pod} runs", lambda events: address(events, pod), within=STEP_TIMEOUT)

    async def _open(self, nodes: Sequence[str]) -> None:
        """Wait until `ready/app` succeeds on a quorum of the nodes, which means that the opening is committed."""
        async with node_client() as http:
            deadline = time.monotonic() + STEP_TIMEOUT
            while time.monotonic() < deadline:
                answers = await asyncio.gather(*(_is_ready(http, self.address(node)) for node in nodes))
                if sum(answers) >= majority(len(nodes)):
                    return
                await asyncio.sleep(POLL_INTERVAL)
        raise NeverHappened(f"the service is open on a quorum: not within {STEP_TIMEOUT:g} s")


def node_client() -> httpx.AsyncClient:
    """Return a client for the nodes. It skips TLS verification, which a benchmark does not need."""
    context = ssl.create_default_context()
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    return httpx.AsyncClient(verify=context, trust_env=False, timeout=2.0)


def url(node_address: str, path: str) -> str:
    """Return the URL of a path on a node's client interface. The NetworkPolicy closes the other interfaces."""
    return f"https://{node_address}:{names.CLIENT_PORT}{path}"


async def _is_ready(http: httpx.AsyncClient, node_address: str) -> bool:
    try:
        return (await http.get(url(node_address, "/node/ready/app"))).status_code == 204
    except httpx.HTTPError:
        return False
