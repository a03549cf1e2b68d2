import asyncio
import socket
from pathlib import Path

import pytest

from ccf_operator.ccf.ledger.lineage import read_lineage
from ccf_operator.controller.observe import stage_poller
from ccf_operator.controller.observe.stage_poller import ask
from ccf_operator.domain.observation import ReadProgress
from ccf_operator.stage.progress import serve_progress
from ccf_operator.stage.reading import Reading
from ccf_operator.stage.surveying import survey_with_progress
from support.ledgers.volumes import put_ledger


def free_port(host: str = "127.0.0.1") -> int:
    with socket.socket(socket.AF_INET) as found:
        found.bind((host, 0))
        return int(found.getsockname()[1])


def test_progress_accumulates_across_files() -> None:
    reading = Reading()
    reading.expect(100)
    reading.enter("ledger_1")
    reading.reach(30)
    reading.reach(20)
    assert reading.to_json() == {"done": 30, "total": 100, "file": "ledger_1"}
    reading.reach(60)
    reading.enter("ledger_2")
    reading.reach(50)
    assert reading.to_json() == {"done": 110, "total": 110, "file": "ledger_2"}, "files may have grown"


def test_survey_progress_advances_within_each_file_and_reaches_the_total(tmp_path: Path) -> None:
    put_ledger(tmp_path, 0, "damaged/intact")
    ledger = tmp_path / "gen-0" / "ledger"
    seen = set[tuple[str, int]]()

    class Watched(Reading):
        def reach(self, offset: int) -> None:
            super().reach(offset)
            seen.add((self.file, offset))

    reading = Watched()
    survey_with_progress(read_lineage([ledger]), lambda *_event, **_facts: None, reading)
    assert reading.done == reading.total == sum(file.stat().st_size for file in ledger.iterdir())
    assert len(seen) > 2 * len(list(ledger.iterdir())), "more than the beginning and the end of each file"


async def test_progress_is_served_until_reading_ends() -> None:
    reading, port = Reading(total=100), free_port()
    reading.enter("ledger_1")
    with serve_progress(reading, f"127.0.0.1:{port}"):
        assert await ask("127.0.0.1", port) == ReadProgress(0, 100, "ledger_1")
        reading.reach(30)
        assert await ask("127.0.0.1", port) == ReadProgress(30, 100, "ledger_1")
    assert await ask("127.0.0.1", port) is None


async def test_progress_is_served_when_the_address_has_no_host() -> None:
    port = free_port()
    with serve_progress(Reading(total=1), f":{port}"):
        assert await ask("127.0.0.1", port) == ReadProgress(0, 1)


@pytest.mark.parametrize("address", ["192.0.2.1:80", "127.0.0.1:x", "nothing"])
def test_unusable_progress_address_raises_no_error(address: str) -> None:
    with serve_progress(Reading(), address):
        pass


async def test_idle_connection_does_not_block_other_progress_requests() -> None:
    port = free_port()
    with serve_progress(Reading(total=1), f"127.0.0.1:{port}"), socket.create_connection(("127.0.0.1", port)):
        assert await ask("127.0.0.1", port) == ReadProgress(0, 1)


@pytest.mark.parametrize(
    "said",
    [
        b"",
        b"HTTP/1.0 200 OK\r\n\r\n",
        b"HTTP/1.0 200 OK\r\n\r\n[]",
        b'\r\n\r\n{"done": 5, "total": 3}',
        b'\r\n\r\n{"done": -1, "total": 3}',
        b'\r\n\r\n{"done": true, "total": 3}',
        b'\r\n\r\n{"done": "1", "total": 3}',
        b'\r\n\r\n{"done": 1, "total": ' + b"9" * 400 + b"}",
        b"x" * 10_000,
    ],
)
async def test_malformed_progress_response_is_ignored(said: bytes) -> None:
    async def answer(_reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        writer.write(said)
        writer.close()

    async with await asyncio.start_server(answer, "127.0.0.1", 0) as server:
        assert await ask("127.0.0.1", server.sockets[0].getsockname()[1]) is None


async def test_progress_request_to_an_unresponsive_server_times_out(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(stage_poller, "ASK_SECONDS", 0.01)
    with socket.create_server(("127.0.0.1", 0)) as deaf:
        assert await ask("127.0.0.1", deaf.getsockname()[1]) is None
