"""Runs an agent for every member of a network, so that a recovery needs no manual step."""

import tempfile
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import ExitStack, contextmanager
from pathlib import Path
from typing import Any

import yaml

from ccf_operator.model import names
from ccf_operator.model.identity import key_fingerprint
from e2e.harness.agents import Agent, virtual_policy
from e2e.harness.network import Network
from e2e.harness.tx_ids import tx_id
from support.docs.pages import blocks


def policy(join_policy: Mapping[str, Any]) -> dict[str, Any]:
    """Return a policy with no waiting time for the old service, and with the default poll interval."""
    return {key: value for key, value in virtual_policy(join_policy).items() if key != "pollInterval"}


def documented_settings(network: Network) -> dict[str, Any]:
    """Return the policy that the manual recommends, without its mode and attestation, for this network's addresses."""
    values = next(block for block in blocks("operate/run-a-member-agent.md") if block.language == "yaml")
    documented = yaml.safe_load(values.text)["policy"]
    del documented["mode"], documented["attestation"]
    return documented | {"otherUrls": [_url(network, names.client_service)]}


@contextmanager
def running_agents(network: Network, *standbys: Network, **changes: Any) -> Iterator[Sequence[Agent]]:
    """Run an agent for each member at the governance Service. They have witnessed every write when the block starts.

    The agents also know the addresses of the `standbys`. `changes` replace keys of their policy.
    """
    url, *others = map(_url, (network, *standbys))
    interface = network.interface()
    certificate = interface.service_certificate
    settings = policy(interface.ask(lambda client: client.get("/gov/service/join-policy"))) | changes
    if others:
        settings["siteUrls"] = others
    with tempfile.TemporaryDirectory(prefix="ccf-agents-") as directory, ExitStack() as stack:
        agents = [
            stack.enter_context(Agent(Path(directory, member.name), member, url, certificate, settings))
            for member in network.consortium.members
        ]
        wait_until_witnessed(network, agents)
        try:
            yield agents
        except AssertionError:
            for agent in agents:
                print(agent.member.name, agent.log())
            raise


def _url(network: Network, service: Callable[[str], str] = names.governance_service) -> str:
    address = network.kubectl.get("service", service(network.name))["spec"]["clusterIP"]
    return f"https://{address}:{names.CLIENT_PORT}"


def wait_until_witnessed(network: Network, agents: Sequence[Agent]) -> None:
    """Wait until every agent has witnessed the last entry that a client saw committed."""
    seqno = max(tx_id(entry.tx_id)[1] for entry in network.committed())
    for agent in agents:
        agent.wait_for_witness(seqno, service=key_fingerprint(network.identity()["service_cert.pem"]))


@contextmanager
def running_observer(network: Network, directory: Path) -> Iterator[str]:
    """Run an Observe agent without keys, and yield the URL at which it serves the service certificate."""
    interface = network.interface()
    settings = policy(interface.ask(lambda client: client.get("/gov/service/join-policy"))) | {"mode": "Observe"}
    member = network.consortium.members[0]
    with Agent(directory, member, _url(network), interface.service_certificate, settings, key_options=()) as agent:
        agent.wait_for_witness()
        yield str(agent.get("/service_cert.pem").url)
