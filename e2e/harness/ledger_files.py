"""Replaces ledger files on volumes that are accessible from this host."""

import json
import shutil
from collections.abc import Mapping, Sequence
from pathlib import Path

from e2e.harness.network import Network


def replace_files(ledger: Path, other: Path) -> None:
    """Replace the files in `ledger` with those in `other`. The copies get the owner of `ledger`."""
    owner = ledger.stat()
    for file in ledger.iterdir():
        file.unlink()
    for file in other.iterdir():
        copied = ledger / file.name
        copied.write_bytes(file.read_bytes())  # A synchronous directory would flush each block of `copyfile`.
        shutil.chown(copied, owner.st_uid, owner.st_gid)


def import_onto_volumes(network: Network, given: Mapping[str, Sequence[Path]], service_certificate: str) -> None:
    """Delete a new network, and import the files of another service onto its volumes.

    `given` lists source directories for each volume. Each replaces the directory of that name in the first generation.
    """
    network.delete()
    annotation = f"ccf.dev/recovery={json.dumps({'serviceCertificate': service_certificate})}"
    for volume, directories in given.items():
        generation = network.setting.faults.volume_path(network.kubectl, volume) / "gen-0"
        for directory in directories:
            replace_files(generation / directory.name, directory)
        network.kubectl.run("annotate", "--overwrite", "pvc", volume, annotation)
