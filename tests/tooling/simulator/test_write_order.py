"""The simulator writes a ledger file in CCF's order, which decides what a power cut leaves."""

import io
import os

import pytest

from simulator.ledger import LedgerDirectory
from simulator.ledger_crypto import new_key
from simulator.ledger_file import LedgerFile
from simulator.ledger_format import EntryFlags
from tooling.simulator.writing_node import WritingNode, journal


class RecordedFile(io.FileIO):
    """Records the system calls that change the file."""

    def __init__(self, path):
        super().__init__(path, "w+")
        self.calls = []

    def write(self, data):
        self.calls.append(("write", self.tell(), bytes(data)))
        return super().write(data)

    def truncate(self, size=None):
        self.calls.append(("truncate", size))
        return super().truncate(size)


def test_entries_are_written_one_by_one_then_the_position_table_and_then_the_header(tmp_path):
    raw = RecordedFile(tmp_path / "ledger_1")
    file = LedgerFile(tmp_path / "ledger_1", io.BufferedRandom(raw), 1)
    file.write(b"first")
    file.write(b"second")
    assert raw.calls == [("write", 8, b"first")]
    file.finish()
    file.close()
    assert raw.calls[1:] == [
        ("write", 13, b"second"),
        ("write", 0, bytes(8)),
        ("truncate", 19),
        ("write", 19, (8).to_bytes(4, "little") + (13).to_bytes(4, "little")),
        ("write", 0, (19).to_bytes(8, "little")),
    ]


@pytest.mark.parametrize(("sync_committed", "expected"), [(True, ["ledger_1"]), (False, [])])
def test_only_a_committed_chunk_is_synced_and_before_it_is_renamed(tmp_path, monkeypatch, sync_committed, expected):
    synced = []
    monkeypatch.setattr(os, "fsync", lambda file: synced.append(os.path.basename(os.readlink(f"/proc/self/fd/{file}"))))
    node = WritingNode(LedgerDirectory(tmp_path / "ledger", sync_committed=sync_committed))
    node.store.secrets.add(1, new_key())
    node.write(node.create_writes("Opening"))
    node.sign(flags=EntryFlags.FORCE_CHUNK_AFTER)
    node.write(journal("in the open chunk"))
    node.sign()
    assert synced == []
    node.commit()
    assert synced == expected
