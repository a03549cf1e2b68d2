"""Follows docs/operate/hsm-keys.md on a running network, with keys in SoftHSM."""

import asyncio
import json
import subprocess
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

import pytest

from integration.control_plane import ControlPlane
from integration.world.world import running_world
from support.consortium.members import GeneratedMember, generate_member
from support.docs.pages import Reading
from support.docs.terminal import Terminal
from support.programs.debian import installed
from support.required_actions import required

PIN = "5678"


@dataclass(frozen=True, repr=False)
class MemberWithHsm(GeneratedMember):
    """A member whose private keys are not available to the test."""

    encryption_public_key: str = ""

    @property
    def encryption_public_key_pem(self) -> str:
        return self.encryption_public_key


@dataclass(frozen=True)
class Workstation:
    """Alice, whose keys are in an HSM, and bob, whose keys are in files of the same directory."""

    terminal: Terminal
    directory: Path

    async def alice(self, commands: str) -> str:
        return await asyncio.to_thread(self.terminal.run, commands)

    async def bob(self, command: str) -> str:
        return await self.alice(f"{command} --cert bob_cert.pem --key bob_privk.pem --yes")


@pytest.fixture
def workstation(personal_environment: dict[str, str], tmp_path: Path) -> Iterator[Workstation]:
    softhsm = installed("softhsm2-util", "softhsm2", "opensc", "openssl", "libengine-pkcs11-openssl")
    home = tmp_path / "home"
    (home / "tokens").mkdir(parents=True)
    (home / "softhsm2.conf").write_text(f"directories.tokendir = {home / 'tokens'}\n")
    (home / "pin").write_text(PIN)
    environment = {**personal_environment, "HOME": str(home), "SOFTHSM2_CONF": str(home / "softhsm2.conf")}
    token = [softhsm, "--init-token", "--free", "--label", "alice", "--so-pin", "1234", "--pin", PIN]
    subprocess.run(token, env=environment, check=True, capture_output=True)
    with Terminal(home, environment) as terminal:
        yield Workstation(terminal, home)


@pytest.mark.runs_ccf
@pytest.mark.extended
async def test_documented_commands_open_and_recover_a_network_with_hsm_keys(
    workstation: Workstation,
    control_plane: ControlPlane,
    operator_kubeconfig: Path,
    namespace: str,
    tmp_path: Path,
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setenv("KUBECONFIG", str(operator_kubeconfig))
    page = Reading("operate/hsm-keys.md", __file__)
    for heading in ("Prerequisites", "Create the keys"):
        for block in page.section(heading):
            await workstation.alice(block.text)
    made = (
        (workstation.directory / "alice_cert.pem").read_text(),
        (workstation.directory / "alice_enc_pubk.pem").read_text(),
    )
    alice = MemberWithHsm(made[0], "", None, "alice", made[1])
    bob = generate_member("bob")
    (workstation.directory / "bob_cert.pem").write_text(bob.certificate_pem)
    (workstation.directory / "bob_privk.pem").write_text(bob.key_pem)

    async with running_world(control_plane, namespace, tmp_path, [alice, bob]) as world:
        await world.operator()
        await world.create(1, recoveryThreshold=1, recovery={"standingApproval": {"allVolumesVerified": True}})
        await world.watch.until("members are asked to open", lambda s: s.status.get("phase") == "AwaitingOpen")
        await workstation.bob("kubectl ccf ack bank")
        acknowledge, again, opening = page.section("Open a new network")
        assert "sha384" in await workstation.alice(acknowledge.text)
        await workstation.alice(again.text)
        await workstation.alice(opening.text)
        [proposal] = json.loads(await workstation.alice("kubectl ccf proposals bank -o json 2>/dev/null"))
        assert proposal["voted"] == [alice.member_id]
        await workstation.bob("kubectl ccf open bank")
        await world.running(1)

        [key_test] = page.section("Test the keys")
        assert "share: passed" in await workstation.alice(key_test.text)

        (workstation.directory / "service_cert.pem").write_text(world.certificate())
        world.kubelet.kill(*(one["name"] for one in world.watch.nodes(serving=True)))
        await world.until_awaiting_members()
        await workstation.bob("kubectl ccf open bank")
        accept, share = page.section("Accept a recovered service")
        await workstation.alice(accept.text)
        await world.watch.until("shares are requested", lambda s: required(s.status) == "SubmitShares")
        await workstation.alice(share.text)
        await world.running(1)
    page.finish()
    left = {file.name for file in workstation.directory.glob("submit*")}
    assert left == {"submit.sig"}, "the share stays in the clear"
