"""Writes a long ledger with one process of `CCF_EXECUTABLE` on loopback, which is far cheaper than with a cluster."""

import asyncio
import shutil
from contextlib import AbstractContextManager, nullcontext
from dataclasses import dataclass
from pathlib import Path

from ccf_operator.ccf.governance.actions import set_js_app, trigger_snapshot
from ccf_operator.ccf.governance.messages import Action
from contract.real_nodes import EXECUTABLE, RealSandbox
from contract.sandbox import RunningNode
from contract.services import snapshots_of
from e2e.bench.__main__ import say
from e2e.bench.cached_ledger import CACHE, save_identities
from e2e.bench.filled_network import NO_SNAPSHOTS
from e2e.harness.client import Client, lengthen_ledger
from e2e.harness.consortium import Consortium, NodeInterface, retry
from e2e.harness.environment import NotReady
from e2e.harness.kubectl import Kubectl
from e2e.harness.tx_ids import tx_id
from e2e.harness.waiting import eventually

CHUNK = 5_000_000
"""The approximate size of a ledger file with default settings, in bytes."""
_LARGEST_ENTRY = 100_000


@dataclass(frozen=True)
class Shape:
    """A ledger of `files` times `file_size` bytes. Files with many entries can come out larger, and so fewer."""

    files: int
    file_size: int = CHUNK

    @property
    def entry_size(self) -> int:
        return min(self.file_size, _LARGEST_ENTRY)

    @property
    def entries_per_file(self) -> int:
        return self.file_size // self.entry_size


class _Loopback:
    """Connects to a node whose "pod" is its loopback address."""

    def to(self, kubectl: Kubectl, pod: str, port: int) -> AbstractContextManager[str]:
        return nullcontext(f"{pod}:{port}")


def generated_ledger(shape: Shape) -> Path:
    """Return a directory for `open_by_adoption`. Create it if needed, or raise NotReady if that is impossible."""
    cached = CACHE / f"{shape.files}-files-of-{shape.file_size}"
    if cached.exists():
        return cached
    if EXECUTABLE is None:
        raise NotReady("set CCF_EXECUTABLE to the js_generic of CCF_IMAGE, so that it can write the ledger")
    say(f"writing {shape.files} ledger files of {shape.file_size} bytes")
    partial = cached.with_name(f"{cached.name}.partial")
    shutil.rmtree(partial, ignore_errors=True)
    partial.mkdir(parents=True)
    asyncio.run(_generate(partial, shape)).rename(cached)
    shutil.rmtree(partial)
    return cached


async def _generate(root: Path, shape: Shape) -> Path:
    consortium = Consortium()
    sandbox = RealSandbox(root, consortium.members, threshold=consortium.threshold, signature_delay=1)
    try:
        node = await sandbox.start(
            ledger={"chunk_size": f"{shape.file_size}B"},
            ledger_signatures={"tx_count": shape.entries_per_file},  # Only a signature ends a file.
            snapshots={"tx_count": NO_SNAPSHOTS},
        )
        await sandbox.serving(node)
        certificate = await node.service_certificate()
        interface = NodeInterface(Kubectl("false", None, ""), _Loopback(), node.host, node.host, certificate)
        await asyncio.to_thread(_fill, node, interface, consortium, shape)
    finally:
        await sandbox.close()
    save_identities(node.directory, certificate, consortium)
    return node.directory


def _fill(node: RunningNode, interface: NodeInterface, consortium: Consortium, shape: Shape) -> None:
    """Open the service, write the files, and leave it with the journal application and a snapshot."""
    consortium.open(interface)
    consortium.pass_actions(interface, [_install_filler(shape.entry_size)])
    retry("the application is open", lambda: Client().write(interface))
    lengthen_ledger(interface, shape.files * shape.entries_per_file, 1)
    consortium.install_app(interface)
    (last,) = Client().write(interface)

    def has_snapshot() -> bool:
        consortium.pass_actions(interface, [trigger_snapshot()])  # CCF can skip a requested snapshot.
        return any(seqno > tx_id(last.tx_id)[1] for seqno, _ in snapshots_of(node))

    eventually("the node has created a snapshot", has_snapshot, within=300, every=2)


def _install_filler(size: int) -> Action:
    """Return the action for an application that writes `size` bytes for each request, and so parses no large body."""
    module = f"""export function fill() {{
      ccf.kv["filler"].set(new ArrayBuffer(1), new ArrayBuffer({size}));
      return {{ statusCode: 200 }};
    }}"""
    endpoint = {
        "js_module": "filler.js",
        "js_function": "fill",
        "forwarding_required": "always",
        "authn_policies": ["no_auth"],
        "mode": "readwrite",
        "openapi": {},
    }
    return set_js_app({"endpoints": {"/journal": {"post": endpoint}}}, {"filler.js": module})
