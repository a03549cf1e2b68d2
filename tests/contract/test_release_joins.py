"""How nodes of the newest release join: proxies, and snapshots of earlier services and of earlier releases.

The nodes are real if CCF_EXECUTABLE is set, except in the tests that compare versions.
"""

import asyncio
import logging
import re
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from pathlib import Path

import pytest

from ccf_operator.ccf.governance.actions import add_virtual_host_data
from ccf_operator.ccf.joiner_log import last_join_error
from contract.proxies import serve
from contract.real_nodes import EXECUTABLE, RealSandbox
from contract.sandbox import RunningNode, Sandbox, until
from contract.services import another_snapshot, copy_snapshots_to, open_service, recovering, reopen
from contract.versions import LATEST, LTS
from simulator import quote
from simulator.exits import INTERNAL_ERROR
from simulator.versions import Build

pytestmark = pytest.mark.extended


@pytest.fixture
async def newest(tmp_path: Path) -> AsyncIterator[Sandbox]:
    made = (RealSandbox if EXECUTABLE else Sandbox)(tmp_path, election_timeout=10.0, build=Build.of(LATEST))
    yield made
    await made.close()


@asynccontextmanager
async def refusing_proxy() -> AsyncIterator[tuple[str, asyncio.Queue[bytes]]]:
    """Yield the URL of a proxy that refuses every tunnel, and the first line of each request."""
    requests: asyncio.Queue[bytes] = asyncio.Queue()

    async def refuse(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        requests.put_nowait((await reader.readuntil(b"\r\n\r\n")).splitlines()[0])
        writer.write(b"HTTP/1.1 403 Forbidden\r\ncontent-length: 0\r\n\r\n")

    async with serve(refuse) as url:
        yield url.replace("https:", "http:"), requests


@pytest.mark.parametrize(
    ("variable", "exemptions"),
    [
        ("HTTPS_PROXY", {}),
        ("all_proxy", {"NO_PROXY": "localhost,.svc"}),
        ("HTTPS_PROXY", {"no_proxy": "localhost", "NO_PROXY": "127.0.0.0/8"}),
    ],
)
async def test_joiner_keeps_asking_a_proxy_that_refuses_it(newest: Sandbox, variable, exemptions) -> None:
    service = await newest.start()
    await newest.serving(service)
    async with refusing_proxy() as (url, requests), asyncio.timeout(60):
        joiner = await newest.join("n1", service, environment={variable: url, **exemptions})
        asked = {await requests.get() for _ in range(3)}
    assert asked == {f"CONNECT {service.node.address('primary')} HTTP/1.1".encode()}
    assert await joiner.status("/node/ready/gov") == 503
    if EXECUTABLE:  # The simulator's errors are not those of libcurl.
        assert re.fullmatch(r"[A-Z].+ \(\d+\)", last_join_error((joiner.directory / "log").read_text()) or "")


@pytest.mark.parametrize(
    ("variable", "exemptions"),
    [("HTTP_PROXY", {}), ("HTTPS_PROXY", {"NO_PROXY": "localhost, 127.0.0.0/8"}), ("HTTPS_PROXY", {"no_proxy": "*"})],
)
async def test_exempt_joiner_connects_directly(newest: Sandbox, variable, exemptions) -> None:
    service = await newest.start()
    await newest.serving(service)
    async with refusing_proxy() as (url, requests):
        await newest.serving(await newest.join("n1", service, environment={variable: url, **exemptions}))
    assert requests.empty()


async def recovered_service(sandbox: Sandbox) -> tuple[RunningNode, Path]:
    """Return a recovered service, and a snapshot of the service before it."""
    first = await open_service(sandbox)
    _, snapshot = await another_snapshot(sandbox, first)
    second, previous = await recovering(sandbox, "second", first)
    await reopen(sandbox, second, previous)
    return second, snapshot


@pytest.mark.parametrize("is_shared", [True, False], ids=["the recovery started from it", "only the joiner has it"])
async def test_joiner_of_a_recovery_can_start_from_a_snapshot_of_an_earlier_service(
    newest: Sandbox, is_shared: bool
) -> None:
    second, snapshot = await recovered_service(newest)
    if is_shared:
        copy_snapshots_to(newest, "third", snapshot)
    third, _ = await recovering(newest, "third", second)
    copy_snapshots_to(newest, "joiner", snapshot)
    joiner = await newest.join("joiner", third)
    await newest.serving(joiner)
    assert (await joiner.get("/node/state"))["startup_seqno"] == int(snapshot.name.split("_")[1])


async def test_joiner_of_a_recovery_exits_with_a_snapshot_of_an_unrelated_service(newest: Sandbox) -> None:
    stranger = await newest.start("stranger")
    await newest.activate(stranger)
    await newest.open(stranger)
    copy_snapshots_to(newest, "joiner", (await another_snapshot(newest, stranger))[1])
    recovered, _ = await recovering(newest, "recovered", await open_service(newest))
    ended = await (await newest.join("joiner", recovered)).ended()
    assert (ended.code, "Failed to verify startup snapshot" in ended.reason) == (INTERNAL_ERROR, True)


async def test_joiner_with_an_earlier_services_snapshot_waits_until_the_primary_has_its_identity_history(
    newest: Sandbox, tmp_path: Path, caplog: pytest.LogCaptureFixture
) -> None:
    """The primary lacks the first ledger file, which has the first service's identity, until a backfill brings it."""
    second, snapshot = await recovered_service(newest)
    previous = await second.service_certificate()
    await second.node.stop()
    (backfill := tmp_path / "backfill").mkdir()
    [first_file] = second.ledger.glob("ledger_1-*")
    withheld = first_file.move_into(tmp_path)
    for name in ("third", "joiner"):
        copy_snapshots_to(newest, name, snapshot)
    patience = {"max_attempts": 10**9, "retry_interval": "50ms"}
    third = await newest.recover(
        "third", previous, ledger=second.ledger, read_only=[backfill], identity_history_fetch=patience
    )
    await newest.serving(third)
    await reopen(newest, third, previous)
    caplog.set_level(logging.INFO, "simulator")
    joiner = await newest.join("joiner", third)

    async def is_told_to_wait() -> bool:
        log = (joiner.directory / "log").read_text() if EXECUTABLE else caplog.text
        return "Snapshot endorsement chain is still loading" in log

    # The trusted joiner is part of the majority, so this proposal commits only after it has joined.
    trusting = asyncio.create_task(newest.trust(third, joiner))
    await until(is_told_to_wait)
    withheld.move_into(backfill)
    await trusting
    await newest.serving(joiner)


@pytest.mark.parametrize(("version", "is_used"), [("7.0.24", True), ("7.0.25", False)])
async def test_snapshot_of_ccf_6_is_ignored_since_7_0_25(sandbox: Sandbox, version: str, is_used: bool) -> None:
    build = Build.of(version)
    old = await open_service(sandbox, build=Build.of(LTS))
    await sandbox.propose(old, add_virtual_host_data(quote.host_data(build)))
    seqno, snapshot = await another_snapshot(sandbox, old)
    for name in ("joiner", "recovered"):
        copy_snapshots_to(sandbox, name, snapshot)

    joiner = await sandbox.join("joiner", old, build=build)
    await sandbox.trust(old, joiner)
    await sandbox.serving(joiner)
    recovered, _ = await recovering(sandbox, "recovered", old, build=build)

    assert joiner.node.startup_seqno == recovered.node.startup_seqno == (seqno if is_used else 0)
    kept = [one.name for one in (joiner.directory / "snapshots").glob(f"{snapshot.name}*")]
    assert kept == [snapshot.name if is_used else f"{snapshot.name}.ignored"]
