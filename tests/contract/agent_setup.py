"""Sets up member agents for a simulated service, as processes or in the test's own event loop."""

import asyncio
import shlex
import sys
from functools import cache

from ccf_operator.agent import configuration
from ccf_operator.agent.loop import Agent as Loop
from ccf_operator.agent.member_requests import read_identity
from ccf_operator.agent.options import parser
from ccf_operator.agent.sites import Sites
from ccf_operator.agent.state_directory import StateDirectory
from ccf_operator.member.agent_state import Stored, initial_state
from contract.sandbox import RunningNode, Sandbox, until
from e2e.harness.agents import Agent, virtual_policy
from support.consortium.members import GeneratedMember, generate_member

OAEP = "-pkeyopt rsa_padding_mode:oaep -pkeyopt rsa_oaep_md:sha256 -pkeyopt rsa_mgf1_md:sha256"


@cache
def member(number: int) -> GeneratedMember:
    """Return the same member in every test, because RSA keys are slow to generate."""
    return generate_member(f"member{number}")


async def agent_for(sandbox: Sandbox, node: RunningNode, who: GeneratedMember, name: str = "", **policy) -> Agent:
    """Write the files of an agent, but do not start it."""
    async with await sandbox.client(node) as client:
        join_policy = await client.get("/gov/service/join-policy")
    directory, url = sandbox.root / f"agent-{name or who.name}", f"https://{node.node.address('primary')}"
    return Agent(directory, who, url, await node.service_certificate(), virtual_policy(join_policy, **policy))


def use_openssl(agent: Agent) -> None:
    """Put the agent's keys behind commands, as with an HSM."""
    agent.key_options = [
        f"--sign-command=openssl dgst -sha384 -sign {agent.key_file}",
        f"--decrypt-command=openssl pkeyutl -decrypt -inkey {agent.encryption_key_file} {OAEP}",
    ]


def python_command(source: str) -> str:
    return shlex.join([sys.executable, "-S", "-c", source])


async def in_process(agent: Agent) -> Loop:
    """Return the loop that a process would run on the agent's files. The test calls `poll` itself."""
    options = parser().parse_args(agent.arguments)
    config = await asyncio.to_thread(configuration.load, options)
    return reopen(agent, config)


def reopen(agent: Agent, config: configuration.Configuration) -> Loop:
    """Return a new loop that knows only what is on the disk."""
    directory = StateDirectory(agent.state_dir)
    directory.create()
    if (stored := directory.load()) is None:
        identity = read_identity((agent.directory / "service_cert.pem").read_bytes(), "the certificate")
        stored = Stored(initial_state(identity), config.settings.member_id)
        directory.save(stored)
    sites = Sites((config.url, *config.site_urls), config.other_urls)
    return Loop(sites, config.settings, config.keys, directory, stored)


async def poll_until(loop: Loop, holds) -> None:
    """Poll until `holds(status)` is true."""

    async def poll() -> bool:
        await loop.poll()
        return bool(holds(loop.report.document()))

    await until(poll)


async def recover_in_place(sandbox: Sandbox, old: RunningNode, name: str = "r0") -> RunningNode:
    """Kill the only node, and recover its ledger at the same address."""
    previous = await old.service_certificate()
    old.node.kill()
    await old.node.stop()
    new = await sandbox.recover(name, previous, ledger=old.ledger, host=old.host)
    await sandbox.serving(new)
    return new


async def service_status(node: RunningNode) -> str:
    return str((await node.get("/node/network"))["service_status"])
