"""Follows docs/operate/member-tasks.md and renew-certificates.md on a running network with two members."""

import asyncio
import json
from collections.abc import AsyncIterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import pytest
import pytest_asyncio

from ccf_operator.model.identity import expires_at, key_fingerprint
from integration.control_plane import ControlPlane
from integration.world.world import World, running_world
from support.consortium.members import GeneratedMember, generate_member
from support.docs.pages import Reading
from support.docs.terminal import Terminal
from support.required_actions import nodes_to_trust

THRESHOLD = {"actions": [{"name": "set_recovery_threshold", "args": {"recovery_threshold": 1}}]}


@dataclass
class Members:
    """Runs commands as alice or bob. They share a terminal and a directory, but have their own key files."""

    terminal: Terminal

    async def alice(self, commands: str) -> str:
        return await asyncio.to_thread(self.terminal.run, commands)

    async def bob(self, commands: str) -> str:
        his = "export CCF_MEMBER_CERT=bob_cert.pem CCF_MEMBER_KEY=bob_privk.pem CCF_MEMBER_ENC_KEY=bob_enc_privk.pem"
        return await self.alice(f"(\n{his}\n{commands}\n)")

    async def both(self, commands: str) -> str:
        return await self.alice(commands) + await self.bob(commands)


async def proposals(members: Members, *options: str) -> list[dict[str, Any]]:
    return json.loads(await members.alice(f"kubectl ccf proposals bank -o json {' '.join(options)} 2>/dev/null"))


async def state_of(members: Members, proposal_id: str) -> str:
    """Return a proposal's state. CCF forgets a decided proposal when it decides the next one."""
    [proposal] = [one for one in await proposals(members, "--all") if one["proposalId"] == proposal_id]
    return proposal["state"]


async def open_proposal(members: Members) -> str:
    """Return the ID of the only open proposal."""
    [proposal] = await proposals(members)
    return proposal["proposalId"]


@pytest_asyncio.fixture
async def world(
    control_plane: ControlPlane,
    operator_kubeconfig: Path,
    namespace: str,
    tmp_path: Path,
    monkeypatch: pytest.MonkeyPatch,
) -> AsyncIterator[World]:
    """A network that waits for its members, alice and bob, to open it."""
    monkeypatch.setenv("KUBECONFIG", str(operator_kubeconfig))
    people = [generate_member("alice"), generate_member("bob")]
    async with running_world(control_plane, namespace, tmp_path, people) as world:
        await world.operator()
        await world.create(recoveryThreshold=2)
        await world.watch.until("members are asked to open", lambda s: s.status.get("phase") == "AwaitingOpen")
        yield world


@pytest_asyncio.fixture
async def members(world: World, personal_environment: dict[str, str], tmp_path: Path) -> AsyncIterator[Members]:
    keys = tmp_path / "keys"
    keys.mkdir()
    for one in world.consortium.members:
        _write_keys(one, keys)
    (keys / "proposal.json").write_text(json.dumps(THRESHOLD))
    with Terminal(keys, personal_environment) as terminal:
        yield Members(terminal)


def _write_keys(one: GeneratedMember, directory: Path) -> None:
    (directory / f"{one.name}_cert.pem").write_text(one.certificate_pem)
    (directory / f"{one.name}_privk.pem").write_text(one.key_pem)
    (directory / f"{one.name}_enc_privk.pem").write_text(one.encryption_key_pem or "")


@pytest.mark.extended
async def test_documented_member_commands_open_recover_and_govern_a_network(world: World, members: Members) -> None:
    page = Reading("operate/member-tasks.md", __file__)

    [begin] = page.section("Prerequisites")
    assert "kubectl ccf ack bank" in await members.alice(begin.text)

    opening = "".join(block.text for block in page.section("Open a new network"))
    await members.bob("kubectl ccf ack bank")
    await members.both(opening)
    await world.running()

    [key_test] = page.section("Test your keys")
    assert "share: passed" in await members.alice(key_test.text)

    world.kubelet.kill(*world.majority())
    await world.until_awaiting_members()
    accept, share, check = page.section("Accept a recovered service")
    assert world.watch.attempt["winner"]["txID"] in await members.both(accept.text)
    await members.both(share.text)
    await members.alice(check.text)
    await world.running()

    look, propose, trust, renew = page.section("Vote on proposals")
    await members.bob("kubectl ccf propose bank proposal.json")
    his = await open_proposal(members)
    await members.alice(look.text.replace("3f2a91", his[:8]))
    assert await state_of(members, his) == "Accepted"
    ask, take_back = propose.text.splitlines()
    await members.alice(ask)
    hers = await open_proposal(members)
    await members.alice(take_back.replace("7b01c4", hers[:8]))
    assert await state_of(members, hers) == "Withdrawn"

    world.kubelet.kill(world.watch.nodes(serving=True)[0]["name"])
    await world.watch.until("a node waits to be trusted", lambda s: nodes_to_trust(s.status))
    await members.both(trust.text)
    await world.running()

    before = world.certificate()
    await members.both(renew.text)
    await world.watch.until(
        "the service has another certificate", lambda s: s.status["service"]["certificate"] != before
    )
    page.finish()


@pytest.mark.extended
async def test_documented_commands_renew_the_certificates(world: World, members: Members) -> None:
    """Clients and later joiners get the renewed certificate. Labels that users added are kept."""
    page = Reading("operate/renew-certificates.md", __file__)
    await members.alice("export CCF_MEMBER_CERT=alice_cert.pem CCF_MEMBER_KEY=alice_privk.pem")
    await members.both("kubectl ccf ack bank")
    await members.both("kubectl ccf open bank")
    await world.running()

    look, renew, fetch = page.section("Renew the certificates")
    shown = await members.alice(look.text)
    assert all(one["name"].removeprefix("bank") in shown for one in world.watch.nodes(serving=True))

    [mark] = page.section("Use trust-manager")
    assert f"{expires_at(world.certificate()):%Y-%m-%dT%H:%M:%SZ}" in await members.alice(mark.text)

    before = world.certificate()
    await members.both(renew.text)
    await world.watch.until("the certificate is another", lambda s: s.status["service"]["certificate"] != before)
    assert key_fingerprint(world.certificate()) == key_fingerprint(before)

    await members.alice(fetch.text)
    assert (await members.alice("cat service_cert.pem")).strip().endswith(world.certificate().strip())
    await world.until_events_published()
    mounted = "kubectl get configmap bank-service-identity -o jsonpath='{.data.service_cert\\.pem}'"
    assert world.certificate().strip() in await members.alice(mounted)
    selected = await members.alice("kubectl get configmaps -l example.com/trust=ledgers -o json")
    [source] = json.loads(selected)["items"]
    assert source["data"]["bundle.pem"].strip() == world.certificate().strip()
    annotations = source["metadata"]["annotations"]
    assert annotations["example.com/owner"] == "payments"
    assert annotations["ccf.dev/not-after"] == f"{expires_at(world.certificate()):%Y-%m-%dT%H:%M:%SZ}"

    known = {one["name"] for one in world.watch.nodes()}
    world.kubelet.kill(world.watch.nodes(serving=True)[0]["name"])
    joiner = await world.watch.until(
        "another joins", lambda s: next((one for one in s.nodes() if one["name"] not in known), None)
    )
    assert joiner["serviceCertificate"] == world.certificate()
    page.finish()
