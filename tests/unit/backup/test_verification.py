"""Tests the verification of existing backups and volume snapshots."""

import hashlib
import json
import shutil
from collections.abc import Callable
from pathlib import Path

import pytest

from ccf_operator.backup.manifest import digest_manifest, load
from ccf_operator.backup.verification import verify_stored, verify_volume
from ccf_operator.model.txid import TxID
from contract.sandbox import FIXTURES
from support.backups.copies import copy, order, store_in
from support.ledgers.volumes import fingerprints, silent, with_snapshots

MANIFEST = "backups/first.json"


def first_chunk(store: Path) -> Path:
    return store / "files" / str(json.loads((store / MANIFEST).read_text())["chunks"][0]["digest"])


def duplicate_services(store: Path) -> None:
    document = json.loads((store / MANIFEST).read_text())
    (store / MANIFEST).write_text(json.dumps({**document, "services": document["services"] * 2}))


@pytest.mark.parametrize(
    ("harm", "told"),
    [
        (lambda store: first_chunk(store).unlink(), "ledger_1-42.committed"),
        (lambda store: first_chunk(store).write_text("other"), "ledger_1-42.committed"),
        (lambda store: (store / MANIFEST).unlink(), "first"),
        (lambda store: (store / MANIFEST).write_text("{"), ""),
        (duplicate_services, ""),
    ],
    ids=["chunk gone", "chunk changed", "manifest gone", "manifest torn", "chain of services"],
)
def test_verification_names_the_damage_and_changes_nothing(
    tmp_path: Path, harm: Callable[[Path], object], told: str, wording
) -> None:
    with_snapshots(tmp_path / "volume")
    copy(tmp_path / "volume", store := store_in(tmp_path / "store"), order("first"))
    whole = verify_stored(store, "first", tmp_path / "scratch", silent)
    assert (whole.verified, whole.tx_id) == (True, TxID(2, 167))
    harm(tmp_path / "store")
    before = fingerprints(tmp_path / "store")
    damaged = verify_stored(store, "first", tmp_path / "scratch", silent)
    assert damaged.verified is False
    assert told in damaged.problem
    assert damaged.problem.partition(": ")[0] == wording  # the rest may be a library's
    assert fingerprints(tmp_path / "store") == before


@pytest.mark.parametrize(
    ("ledger", "whole"),
    [
        ("intact", True),
        ("tail-truncated", True),
        ("tail-zero-length", True),
        ("committed-chunk-bits-flipped", False),
        ("middle-chunk-missing", False),
    ],
)
def test_volume_verification_accepts_a_torn_tail_but_rejects_damage(tmp_path: Path, ledger: str, whole: bool) -> None:
    shutil.copytree(FIXTURES / "ledgers" / "damaged" / ledger / "ledger", tmp_path / "gen-0" / "ledger")
    assert verify_volume(tmp_path, 0, silent).verified is whole


def test_empty_volume_fails_verification(tmp_path: Path) -> None:
    assert verify_volume(tmp_path, 0, silent).verified is False


def test_a_manifest_of_an_earlier_operator_keeps_its_digest() -> None:
    """A new field must default to None. Otherwise, every backup would be reported as damaged after an upgrade."""
    document = {
        **{"version": 1, "backup": "b", "backupUid": "u", "network": "n", "namespace": "s", "networkUid": "v"},
        **{"node": "n-0", "createdAt": "2026-03-01T12:00:00.123456Z", "txId": "2.9", "recoveryCount": 0},
        "services": [{"certificate": "PEM", "recoveryCount": 0, "since": 1}],
        "chunks": [{"name": "ledger_1-9.committed", "size": 1, "digest": "0" * 64, "end": "1" * 64}],
        "snapshots": [],
        "versions": {"oldest": "6.0.1", "newest": "7.0.22", "running": "7.0.22", "runningSince": 5},
    }
    stored = json.dumps(document, indent=1).encode()
    assert digest_manifest(load(stored)) == hashlib.sha256(stored).hexdigest()
