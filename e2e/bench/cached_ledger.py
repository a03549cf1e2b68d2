"""A long ledger that is written once for each image and size, and adopted by the networks of later runs."""

import dataclasses
import json
import re
import shutil
from collections.abc import Sequence
from pathlib import Path

from ccf_operator.ccf.ledger.snapshots import KEPT
from ccf_operator.contract.layout import LEDGER, SNAPSHOTS
from e2e.bench.__main__ import say
from e2e.bench.filled_network import READ_TIMEOUT, fill_ledger, new_network, propose_snapshot
from e2e.harness.consortium import Consortium
from e2e.harness.environment import ROOT, Environment
from e2e.harness.ledger_files import import_onto_volumes
from e2e.harness.network import Network
from e2e.harness.waiting import eventually
from support.consortium.members import GeneratedMember

CACHE = ROOT / "build" / "bench-ledgers"

_CERTIFICATE, _MEMBERS = "service_cert.pem", "members.json"


def cached_ledger(environment: Environment, size: int) -> Path:
    """Return a directory with a ledger of `size` bytes, its final snapshot and its members. Create it if needed."""
    cached = CACHE / re.sub(r"[^\w.-]", "_", f"{environment.setting.image}-{size}")
    if cached.exists():
        say(f"using the cached ledger {cached.relative_to(ROOT)}")
        return cached
    partial = cached.with_name(f"{cached.name}.partial")
    shutil.rmtree(partial, ignore_errors=True)
    with new_network(environment) as network:
        fill_ledger(network.open(), size)
        _save(network, partial)
    return partial.rename(cached)


def open_by_adoption(network: Network, cached: Path, directories: Sequence[str]) -> None:
    """Recover a new network from three volumes that hold these `directories` of a cached ledger."""
    say("adopting the ledger")
    members = [GeneratedMember(**member) for member in json.loads((cached / _MEMBERS).read_text())]
    network.consortium = Consortium(members=members)
    network.create()
    network.wait_for_phase("AwaitingOpen")
    given = {volume: [cached / name for name in directories] for volume in network.volumes()}
    import_onto_volumes(network, given, (cached / _CERTIFICATE).read_text())
    network.create()
    network.adopt(READ_TIMEOUT)
    network.approve_if_required(READ_TIMEOUT)
    network.let_members_recover(within=READ_TIMEOUT)


def _save(network: Network, directory: Path) -> None:
    volume = network.volume_of(network.primary())
    generation = network.setting.faults.volume_path(network.kubectl, volume) / "gen-0"
    least = propose_snapshot(network)

    def snapshot_exists() -> bool:
        return any(int(it.name.split("_")[1]) >= least for it in (generation / SNAPSHOTS).glob("*.committed"))

    eventually("the primary has created a snapshot", snapshot_exists, within=60)
    certificate = network.identity()[_CERTIFICATE]
    network.delete()
    for name in (LEDGER, SNAPSHOTS):
        shutil.copytree(generation / name, directory / name, ignore=shutil.ignore_patterns(KEPT))
    (directory / _CERTIFICATE).write_text(certificate)
    (directory / _MEMBERS).write_text(json.dumps([dataclasses.asdict(it) for it in network.consortium.members]))
