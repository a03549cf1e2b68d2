"""Runs member commands with --url against the nodes of a sandbox."""

import asyncio
import json
import re
import shlex
from dataclasses import dataclass
from pathlib import Path

import pytest
from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.hazmat.primitives.serialization import load_pem_private_key

from ccf_operator.cli.app import run
from ccf_operator.cli.errors import Exit
from ccf_operator.member.connection import connect
from contract.sandbox import RunningNode, Sandbox

KNOWN = "--known-service service_cert.pem"


@dataclass
class Members:
    """Runs the plugin for alice and bob, who must both vote and both submit a share."""

    sandbox: Sandbox
    capsys: pytest.CaptureFixture[str]
    url: str = ""
    out: str = ""
    err: str = ""

    def use(self, node: RunningNode) -> None:
        self.url = f"https://{node.node.address('primary')}"

    async def paste(self, line):
        code = await asyncio.to_thread(run, shlex.split(line))
        self.out, self.err = self.capsys.readouterr()
        return code

    async def run(self, line):
        return await self.paste(f"{line} --url {self.url}")

    async def read(self, line):
        assert await self.run(f"{line} -o json") == Exit.DONE, self.err
        return json.loads(self.out)

    async def attempt(self, who, line):
        return await self.run(f"{line} --cert {who}_cert.pem --key {who}_key.pem --yes")

    async def sign(self, who, line):
        """Return the types of the messages that were signed."""
        assert await self.attempt(who, f"{line} -o json") == Exit.DONE, self.err
        return [one["type"] for one in json.loads(self.out)["signed"]]

    async def sign_externally(self, who, line, file):
        """Prepare a message, and run the `finish` commands that the plugin suggests."""
        assert await self.run(f"prepare {line} --cert {who}_cert.pem --out {file}") == Exit.DONE, self.err
        while found := re.search(r"(?m)^  kubectl-ccf (finish (\S+) .*)", self.out):
            write_signature(who, found[2])
            assert await self.paste(found[1]) == Exit.DONE, self.err

    def failed(self):
        return re.findall(r"(?m)^  - (\w+):", self.err)

    async def has_status(self, status):
        async with connect(self.url) as connection:
            return connection.summary.status == status


def save(file, text):
    Path(file).write_text(text)


def write_signature(who, file):
    key = load_pem_private_key(Path(f"{who}_key.pem").read_bytes(), None)
    assert isinstance(key, ec.EllipticCurvePrivateKey)
    Path(f"{file}.sig").write_bytes(key.sign(Path(f"{file}.tbs").read_bytes(), ec.ECDSA(hashes.SHA384())))
