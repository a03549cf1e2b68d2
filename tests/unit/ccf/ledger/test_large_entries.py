"""A ledger entry can have any size, and a damaged size never makes the reader allocate it."""

import io
import struct

import pytest

from ccf_operator.ccf.ledger.checkpoints import digest_all_bytes
from ccf_operator.ccf.ledger.entries import read_entries
from ccf_operator.ccf.ledger.survey import survey
from ccf_operator.stage.checkpoint_file import NAME
from support.address_space import run_within_1_gb, sparse_file
from support.ledgers.written_service import NODES, WrittenService

pytestmark = pytest.mark.component

HUGE = 1_100_000_000
BLOCK = 1 << 18
SURVEY = """
import sys
from pathlib import Path
from ccf_operator.ccf.ledger.survey import survey
found = survey([Path(sys.argv[1])])
print(found.sound, found.last_entry, *found.problems)
"""


def sized(data: bytes) -> bytes:
    return struct.pack("<Q", len(data)) + data


def table(name: str, value_size: int) -> bytes:
    """A table with one row, up to the start of the row's value."""
    return sized(name.encode()) + struct.pack("<QQQ", 0, 0, 1) + sized(b"key") + struct.pack("<Q", value_size)


def open_file(tables: bytes, missing: int = 0) -> bytes:
    """The start of a ledger file whose only entry, 2.1, has these public tables and `missing` more bytes of them."""
    public = struct.pack("<Bqq", 0, 1, 0) + tables
    size = len(public) + missing
    header = b"\1\0" + (36 + size).to_bytes(6, "little")
    return bytes(8) + header + struct.pack("<16xQIQ", 1, 2, size) + public


def test_a_position_table_that_claims_the_whole_file_is_damage(tmp_path, wording) -> None:
    sparse_file(tmp_path / "ledger_1-5.committed", 1_500_000_000, struct.pack("<Q", 8))
    assert run_within_1_gb(SURVEY, tmp_path) == wording


@pytest.mark.linux
def test_an_entry_larger_than_the_address_space_is_read(tmp_path) -> None:
    start = open_file(table(NODES, 21) + b'{"status": "Trusted"}' + bytes(8) + table("public:app", HUGE), HUGE + 8)
    sparse_file(tmp_path / "ledger_1", len(start) + HUGE + 8, start)
    assert run_within_1_gb(SURVEY, tmp_path) == "True 2.1"


def test_a_node_record_past_the_limit_is_reported(tmp_path, wording) -> None:
    size = 129 << 20
    start = open_file(table(NODES, size), size + 8)
    sparse_file(tmp_path / "ledger_1", len(start) + size + 8, start)
    found = survey([tmp_path])
    assert not found.sound
    assert found.problems == wording


def test_a_table_is_found_wherever_a_block_ends() -> None:
    for size in range(BLOCK - 140, BLOCK - 60):
        content = open_file(table("public:app", size) + bytes(size + 8) + table(NODES, 2) + b"{}" + bytes(8))
        [entry] = read_entries(io.BytesIO(content), len(content), [NODES], 1, 0)
        assert entry.tables == {NODES: {b"key": b"{}"}}


@pytest.mark.parametrize("nodes", [{}, {NODES: {b"n1": b'{"status": "Trusted"}'}}], ids=["alone", "with a node"])
def test_a_signed_ledger_with_a_large_public_entry_is_sound(tmp_path, nodes) -> None:
    service = WrittenService(tmp_path)
    service.create()
    service.write({"public:app": {b"a": bytes(3 * BLOCK), b"b": None}, "private": {b"a": bytes(2 * BLOCK)}, **nodes})
    service.write_transactions(3)
    service.sign(end_chunk=True)
    service.close()
    found = survey([tmp_path])
    assert (found.sound, found.last_signed) == (True, (2, 6))
    assert ("n1" in found.configurations[-1].nodes) == bool(nodes)
    [file] = found.verified.files
    assert file.digest == digest_all_bytes(tmp_path / file.name, lambda _offset: None)


def test_oversized_checkpoint_file_is_ignored(tmp_path) -> None:
    sparse_file(tmp_path / "verified" / NAME, HUGE)
    code = """
import sys
from pathlib import Path
from ccf_operator.stage.checkpoint_file import read_verified
print(read_verified(Path(sys.argv[1])).skipped)
"""
    assert run_within_1_gb(code, tmp_path) == "0"
