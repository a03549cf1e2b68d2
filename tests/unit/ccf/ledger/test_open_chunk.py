"""An interrupted write to an uncommitted file is never damage, and damage before a signature is never sound."""

import io
import struct
from collections.abc import Iterator
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from random import Random

import pytest

from ccf_operator.ccf.ledger.entries import Damaged, TornTail, read_entries
from ccf_operator.ccf.ledger.survey import Survey, survey
from ccf_operator.ccf.ledger.unfinished import BLOCK
from ccf_operator.stage.staging import stage
from simulator.merkle import SignMode
from support.ledgers.volumes import fingerprints, plan, silent
from support.ledgers.written_service import WrittenService

REAL = Path(__file__).parents[3] / "fixtures" / "ccf" / "ledgers" / "damaged" / "intact" / "ledger"
PAGE = 4096


@dataclass
class Chunk:
    """An open chunk, with the positions of its entries and the position at which each signed seqno ends."""

    path: Path
    first: int

    def __post_init__(self) -> None:
        self.raw, self.positions, self.signatures, at = self.path.read_bytes(), [], {}, 8
        while at < len(self.raw):
            self.positions.append(at)
            at += 8 + int.from_bytes(self.raw[at + 2 : at + 8], "little")
            if b"public:ccf.internal.tree" in self.raw[self.positions[-1] : at]:
                self.signatures[self.first + len(self.positions) - 1] = at
        self.table = struct.pack(f"<{len(self.positions)}I", *self.positions)
        self.closed = struct.pack("<Q", len(self.raw)) + self.raw[8:] + self.table
        self.last_signed = max(self.signatures)
        self.last_signature_at = self.positions[self.last_signed - self.first]

    def signed_within(self, size: int) -> int:
        return max((seqno for seqno, end in self.signatures.items() if end <= size), default=self.first - 1)

    def survey(self, content: bytes) -> Survey:
        self.path.write_bytes(content)
        return survey([self.path.parent])


def random_chunk(directory: Path, random: Random, unsigned: int = 0) -> Chunk:
    service = WrittenService(directory, sign_mode=random.choice(list(SignMode)))
    service.create()
    service.sign(end_chunk=True)
    for _ in range(3):
        for _ in range(random.randrange(1, 5)):
            table, size = random.choice(["app.records", "public:app.records"]), random.choice([0, 30, 500, 6000])
            service.write({table: {b"key": random.choice([bytes, random.randbytes])(size)}})
        service.sign(commit=False)
    service.write_transactions(unsigned)
    service.close()
    return Chunk(directory / "ledger_3", 3)


@pytest.fixture
def chunk(tmp_path: Path) -> Chunk:
    return random_chunk(tmp_path / "gen-0" / "ledger", Random(1))


@pytest.fixture
def real(tmp_path: Path) -> Chunk:
    for file in REAL.iterdir():
        (tmp_path / file.name).write_bytes(file.read_bytes())
    return Chunk(tmp_path / "ledger_168", 168)


def overwritten(content: bytes, at: int, new: bytes) -> bytes:
    return (content[:at] + new + content[at + len(new) :])[: len(content)]


def flipped(content: bytes, at: int, bit: int) -> bytes:
    return overwritten(content, at, bytes([content[at] ^ 1 << bit]))


def damaged_versions(chunk: Chunk, random: Random) -> Iterator[tuple[str, bytes]]:
    """Yield the chunk with one kind of damage each time. The last signature stays as it is."""
    raw, end = chunk.raw, chunk.last_signature_at
    for _ in range(40):
        entry = random.choice([at for at in chunk.positions if at < end])
        for at in (random.randrange(end), entry + random.randrange(53), entry + random.randrange(2, 5)):
            bit = random.randrange(8)
            yield f"bit {bit} of byte {at}", flipped(raw, at, bit)
        at = random.choice([entry, entry + random.randrange(8), max(8, random.randrange(end) // 512 * 512)])
        size = min(random.choice([8, 512, PAGE]), end - at)
        yield f"{size} zeros at {at}", overwritten(raw, at, bytes(size))
        yield f"{size} random bytes at {at}", overwritten(raw, at, random.randbytes(size))
        short = random.randrange(60)
        size = (len(raw) - short - entry - 8).to_bytes(6, "little")
        yield f"the entry at {entry} ends {short} bytes before the file", overwritten(raw, entry + 2, size)


@pytest.mark.parametrize("seed", range(4))
@pytest.mark.component
def test_damage_before_a_valid_signature_is_always_detected(tmp_path: Path, seed: int) -> None:
    random = Random(seed)
    chunk = random_chunk(tmp_path / "ledger", random, unsigned=seed % 2)
    versions = damaged_versions(chunk, random)
    assert [name for name, content in versions if content != chunk.raw and chunk.survey(content).sound] == []


@pytest.mark.parametrize("seed", range(4))
@pytest.mark.component
def test_write_interrupted_at_any_offset_is_not_reported_as_damage(tmp_path: Path, seed: int) -> None:
    """After a power cut, the file can also have its final header, or zeros in place of the lost bytes."""
    random = Random(seed)
    chunk = random_chunk(tmp_path / "ledger", random)
    writes = chunk.raw + chunk.table
    near_entries = [at + random.randrange(60) for at in chunk.positions]
    in_table = range(len(chunk.raw), len(writes) + 1, 3)
    for size in (*range(9), *near_entries, *random.sample(range(len(writes)), 25), *in_table, len(writes)):
        for content in (writes, chunk.closed) if size >= 8 else (writes,):
            found = chunk.survey(content[:size])
            assert (found.sound, found.last_signed.seqno) == (True, chunk.signed_within(size)), (size, found.problems)
            found = chunk.survey(content[:size].ljust(random.choice([len(writes), size + PAGE]), b"\0"))
            assert found.sound, (size, found.problems)
            # Only the Merkle tree is at the end of a signature, and the reader does not need it.
            assert chunk.signed_within(size) <= found.last_signed.seqno <= chunk.signed_within(size + 64), size


def test_a_zeroed_page_in_a_real_chunk_is_damage(real: Chunk, wording) -> None:
    found = real.survey(overwritten(real.raw, PAGE, bytes(PAGE)))
    assert not found.sound
    assert found.problems == wording


@pytest.mark.parametrize("entry", [2, -1], ids=["transaction", "last signature"])
def test_a_flipped_bit_in_a_size_in_a_real_chunk_is_damage(real: Chunk, entry: int, wording) -> None:
    found = real.survey(flipped(real.raw, real.positions[entry] + 4, 4))
    assert not found.sound
    assert found.problems == wording


def test_a_real_chunk_with_a_table_but_no_header_loses_nothing(real: Chunk, wording) -> None:
    found = real.survey(real.raw + real.table)
    assert (found.sound, str(found.last_signed)) == (True, "2.183")
    assert found.problems == wording


def test_a_flipped_bit_in_the_header_is_damage(chunk: Chunk) -> None:
    assert [bit for bit in range(64) if chunk.survey(flipped(chunk.raw, *divmod(bit, 8))).sound] == []


def test_a_wrong_position_table_is_damage(chunk: Chunk) -> None:
    assert not chunk.survey(chunk.raw + flipped(chunk.table, 4, 0)).sound


def test_a_committed_file_must_be_closed(chunk: Chunk) -> None:
    """CCF refuses to read such a file."""
    chunk.path = chunk.path.rename(chunk.path.with_name(f"ledger_3-{chunk.last_signed}.committed"))
    assert chunk.survey(chunk.closed).sound
    for content in (chunk.raw, chunk.raw + chunk.table, chunk.closed[:-4]):
        assert not chunk.survey(content).sound


def test_zeros_from_the_middle_of_a_node_record_are_a_torn_tail(tmp_path: Path) -> None:
    service = WrittenService(tmp_path)
    service.create()
    service.sign()
    service.set_node_statuses({"b": "Trusted", "c" * 64: "Trusted"})
    service.close()
    content = (tmp_path / "ledger_1").read_bytes()
    (tmp_path / "ledger_1").write_bytes(overwritten(content, content.rindex(b'{"status"', 0, -64) + 5, bytes(PAGE)))
    found = survey([tmp_path])
    assert (found.sound, found.last_entry.seqno) == (True, 2)


def test_a_client_cannot_make_a_torn_entry_look_like_damage(tmp_path: Path) -> None:
    service = WrittenService(tmp_path)
    service.create()
    service.sign()
    service.write({"public:app.records": {b"key": (REAL / "ledger_168").read_bytes()}, "app.records": {b"k": b"v"}})
    service.close()
    content = (tmp_path / "ledger_1").read_bytes()
    for missing in (0, 1, PAGE):
        (tmp_path / "ledger_1").write_bytes(content[: len(content) - missing])
        assert survey([tmp_path]).sound


class CountingFile(io.BytesIO):
    total = largest = 0

    def read(self, size=-1, /):
        data = super().read(size)
        self.total, self.largest = self.total + len(data), max(self.largest, len(data))
        return data


@pytest.mark.parametrize("filler", [b"\0", b"\x01", b"\x01" + bytes(52)], ids=["zeros", "versions", "empty entries"])
def test_the_search_for_later_entries_is_linear_and_reads_in_blocks(chunk: Chunk, filler: bytes) -> None:
    content = flipped(chunk.raw[: chunk.positions[1]], 8 + 6, 0) + filler * (10 * BLOCK // len(filler))
    file = CountingFile(content)
    with pytest.raises(TornTail):
        list(read_entries(file, len(content), (), 3, 0))
    assert file.total < 3 * len(content)
    assert file.largest < 2 * BLOCK


@pytest.mark.parametrize("before_boundary", [0, 1, 52, 53])
def test_a_later_entry_is_found_across_blocks(chunk: Chunk, before_boundary: int) -> None:
    private_at = 8 + 44 + int.from_bytes(chunk.raw[44:52], "little")
    content = flipped(chunk.raw[:private_at], 8 + 6, 0) + b"x" * (BLOCK - before_boundary)
    content += chunk.raw[chunk.positions[1] :][:60]
    with pytest.raises(Damaged, match="wrong size"):
        list(read_entries(io.BytesIO(content), len(content), (), 3, 0))


def test_a_file_that_changes_after_its_size_was_read_is_not_damaged(chunk: Chunk) -> None:
    """A running node appends to the file, closes it, and truncates it in a rollback."""
    states = [chunk.raw[:at] for at in (0, *chunk.positions, chunk.positions[2] + 70)]
    states += [chunk.raw, chunk.raw + chunk.table[:6], chunk.raw + chunk.table, chunk.closed]
    damaged = []
    for before in states:
        for after in states:
            try:
                with suppress(TornTail):
                    list(read_entries(io.BytesIO(after), len(before), (), 3, 0))
            except Damaged as damage:
                damaged.append((len(before), len(after), str(damage)))
    assert damaged == []


UNFINISHED = {
    "table without header": lambda chunk: chunk.raw + chunk.table,
    "part of the table": lambda chunk: chunk.raw + chunk.table[:10],
    "header without table": lambda chunk: chunk.closed[: len(chunk.raw)],
    "header with part of the table": lambda chunk: chunk.closed[:-8],
    "header with zeros for the table": lambda chunk: chunk.closed[: len(chunk.raw)] + bytes(len(chunk.table)),
    "zeros": lambda chunk: chunk.raw + bytes(PAGE),
    "open": lambda chunk: chunk.raw,
}


@pytest.mark.parametrize("is_followed", [False, True], ids=["last", "followed"])
@pytest.mark.parametrize("state", UNFINISHED)
def test_stage_gives_ccf_a_clean_copy(chunk: Chunk, tmp_path: Path, state: str, is_followed: bool) -> None:
    chunk.path.write_bytes(UNFINISHED[state](chunk))
    if is_followed:
        chunk.path.with_name(f"ledger_{chunk.last_signed + 1}").touch()
    before = fingerprints(chunk.path.parent)

    found = stage(tmp_path, plan(1, lineage=(0,)), silent).survey

    assert (found.sound, found.last_signed.seqno) == (True, chunk.last_signed)
    assert (tmp_path / "gen-1/ledger/ledger_3").read_bytes() == (chunk.closed if is_followed else chunk.raw)
    assert fingerprints(chunk.path.parent) == before


def test_stage_removes_a_header_that_points_beyond_the_file(chunk: Chunk, tmp_path: Path) -> None:
    """CCF would ignore the whole file."""
    chunk.path.write_bytes(chunk.closed[: chunk.last_signature_at + 100])
    assert stage(tmp_path, plan(1, lineage=(0,)), silent).survey.sound
    assert (tmp_path / "gen-1/ledger/ledger_3").read_bytes() == chunk.raw[: chunk.last_signature_at]


def test_a_torn_file_before_a_gap_is_damage(chunk: Chunk) -> None:
    chunk.path.with_name(f"ledger_{chunk.last_signed + 1}").touch()
    assert not chunk.survey(chunk.raw[:-100]).sound
