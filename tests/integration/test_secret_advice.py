"""Runs the command that the status offers for a refused login against a real API server."""

import asyncio
import base64
import json

import pytest

from ccf_operator.domain.presentation import offers
from integration.world.world import World
from support.docs.terminal import Terminal
from support.domain.given import context, status


@pytest.mark.parametrize("how", ["create", "apply", "apply --server-side"])
async def test_updating_the_credentials_keeps_the_other_keys(world: World, terminal: Terminal, tmp_path, how) -> None:
    file = tmp_path / "keys.env"
    file.write_text("AWS_ACCESS_KEY_ID=new\n")

    def update() -> dict[str, str]:
        old = "--from-literal=AWS_ACCESS_KEY_ID=old --from-literal=ca.crt=authority"
        terminal.run(f"kubectl create secret generic keys {old} --dry-run=client -o yaml | kubectl {how} -f -")
        network = context(status(), namespace=world.namespace)
        terminal.run(offers.update_secret(network, "keys", f"--from-env-file={file}").command)
        stored = json.loads(terminal.run("kubectl get secret keys -o jsonpath='{.data}'"))
        return {key: base64.b64decode(value).decode() for key, value in stored.items()}

    assert await asyncio.to_thread(update) == {"AWS_ACCESS_KEY_ID": "new", "ca.crt": "authority"}
