"""Tests the example client in docs/examples, which follows the service identity across recoveries and file updates."""

from __future__ import annotations

import asyncio
import importlib.util
import itertools
import os
import sys
from collections.abc import AsyncIterator
from dataclasses import dataclass, field
from pathlib import Path
from types import ModuleType
from typing import Any

import httpx
import pytest

from ccf_operator.api.service_status import ServiceStatus
from ccf_operator.model.names import NetworkRef
from ccf_operator.render.service_identity import identity_config_map
from contract.sandbox import RunningNode, Sandbox, until

EXAMPLE = Path(__file__).resolve().parents[2] / "docs/examples/following_client.py"


def _example() -> ModuleType:
    spec = importlib.util.spec_from_file_location("following_client", EXAMPLE)
    assert spec is not None
    assert spec.loader is not None
    module = importlib.util.module_from_spec(spec)
    sys.modules[spec.name] = module
    spec.loader.exec_module(module)
    return module


following = _example()


@dataclass
class Mount:
    """A ConfigMap as the kubelet mounts it. Each file links through `..data`, which is replaced atomically."""

    directory: Path
    _numbers: Any = field(default_factory=itertools.count)

    @property
    def bundle(self) -> Path:
        return self.directory / "bundle.pem"

    def show(self, service: ServiceStatus) -> None:
        data = identity_config_map(NetworkRef("default", "bank", "uid"), service)["data"]
        version = f"..version-{next(self._numbers)}"
        (self.directory / version).mkdir(parents=True)
        for name, content in data.items():
            (self.directory / version / name).write_text(content)
        (self.directory / "..data_tmp").symlink_to(version)
        os.replace(self.directory / "..data_tmp", self.directory / "..data")
        for name in data:
            if not (self.directory / name).is_symlink():
                (self.directory / name).symlink_to(f"..data/{name}")


@dataclass
class Followed:
    """A one-node service, its mounted identity, and a client that follows that identity."""

    sandbox: Sandbox
    mount: Mount
    node: RunningNode
    certificate: str
    client: Any

    async def recover(self) -> RunningNode:
        """Kill the node, and recover its service at the same address with a new certificate."""
        self.node.node.kill()
        recovered = await self.sandbox.recover("r0", self.certificate, ledger=self.node.ledger, host=self.node.host)
        await self.sandbox.serving(recovered)
        await self.sandbox.open(recovered, previous=self.certificate)
        await self.sandbox.submit_shares(recovered)

        async def is_open() -> bool:
            return await recovered.status("/node/ready/app") == 204

        await until(is_open)
        return recovered

    async def network(self) -> dict[str, Any]:
        answer = await self.client.request("GET", "/node/network")
        assert answer.status_code == 200
        network: dict[str, Any] = answer.json()
        return network


@pytest.fixture
async def followed(sandbox: Sandbox, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> AsyncIterator[Followed]:
    monkeypatch.setattr(following, "LOOK_AGAIN", 0.02)
    node = await sandbox.start("n0")
    await sandbox.activate(node)
    await sandbox.open(node)
    certificate = await node.service_certificate()
    mount = Mount(tmp_path / "mount")
    mount.show(ServiceStatus(certificate=certificate))
    client = following.FollowingClient(f"https://{node.node.address('primary')}", mount.bundle, patience=20)
    yield Followed(sandbox, mount, node, certificate, client)
    await client.aclose()


async def test_client_connects_to_the_recovered_service_after_the_bundle_changes(followed: Followed) -> None:
    assert (await followed.network())["recovery_count"] == 0
    recovered = await followed.recover()
    asked = asyncio.create_task(followed.network())
    done, _ = await asyncio.wait({asked}, timeout=0.3)
    assert not done, "a service that the file does not know must not be believed"
    new = await recovered.service_certificate()
    followed.mount.show(ServiceStatus(certificate=new, previous_certificate=followed.certificate, recovery_count=1))
    network = await asyncio.wait_for(asked, 10)
    assert (network["recovery_count"], network["service_certificate"]) == (1, new)


async def test_client_fails_after_its_timeout_if_the_service_stays_untrusted(followed: Followed) -> None:
    await followed.recover()
    followed.client.patience = 0.1
    with pytest.raises(httpx.ConnectError, match="CERTIFICATE_VERIFY_FAILED"):
        await followed.network()


async def test_requests_in_progress_succeed_while_the_bundle_changes(followed: Followed) -> None:
    other = ServiceStatus(certificate=followed.certificate, previous_certificate=followed.certificate)
    asked = []
    for number in range(20):
        asked.append(asyncio.create_task(followed.network()))
        await asyncio.sleep(0)
        followed.mount.show(other if number % 2 else ServiceStatus(certificate=followed.certificate))
    assert [one["recovery_count"] for one in await asyncio.gather(*asked)] == [0] * 20
    await followed.network()
    assert followed.client._before == [], "connections of earlier files are closed once they are idle"


async def test_client_does_not_wait_for_a_new_bundle_when_the_node_is_down(followed: Followed) -> None:
    followed.node.node.kill()
    with pytest.raises(httpx.ConnectError):
        await asyncio.wait_for(followed.network(), 5)
