"""Tests the differences between CCF versions. `simulator/versions.py` lists the sources.

A test has `inferred` in its name if the behaviour was neither measured nor found in the source of that exact version.
"""

import logging
import shutil
import stat
import time
from pathlib import Path
from typing import Any

import pytest

from ccf_operator.ccf.governance import gov_api
from ccf_operator.ccf.governance.actions import add_virtual_host_data
from ccf_operator.controller.operator_member import NotSigned, OperatorMember, Recipient
from ccf_operator.domain.effects import AcknowledgeState
from ccf_operator.model import names
from contract.sandbox import RunningNode, Sandbox, until
from contract.services import copy_snapshots_to, newest_snapshot, open_service, snapshots_of, write
from contract.versions import FIRST, LATEST, LTS, interfaces
from integration.operator_member import secret_of
from simulator import merkle, quote, snapshots
from simulator.exits import INTERNAL_ERROR, NodeExit
from simulator.versions import Build, LedgerSignMode

pytestmark = pytest.mark.extended


async def service_with_snapshots(sandbox: Sandbox, *features: str, **more: Any) -> RunningNode:
    """Open a service, commit 60 more transactions, and wait for a snapshot among them."""
    host = sandbox.new_host()
    node = await open_service(sandbox, 60, host=host, network=interfaces(host, *features), **more)
    await newest_snapshot(node, after=50)
    return node


async def is_pending(service: RunningNode, joiner: RunningNode) -> bool:
    rows = (await service.get("/node/network/nodes?status=Pending"))["nodes"]
    return joiner.node.node_id in [row["node_id"] for row in rows]


def mode(path: Path) -> int:
    return stat.S_IMODE(path.stat().st_mode)


ANSWERS = {
    "GET /node/memory": {LTS: 200, FIRST: 404, LATEST: 404},
    "GET /node/ledger_chunk?since=1": {LTS: 404, FIRST: 308, LATEST: 308},
    "POST /node/snapshot:create": {LTS: 404, FIRST: 204, LATEST: 204},
    "GET /node/receipt/cose?transaction_id=2.1": {LTS: 404, FIRST: 200, LATEST: 200},
    "GET /gov/service/info": {LTS: 400, FIRST: 400, LATEST: 200},
    "GET /gov/service/info?api-version=latest": {LTS: 400, FIRST: 400, LATEST: 200},
    "GET /gov/service/info?api-version=2024-07-01": {LTS: 200, FIRST: 200, LATEST: 200},
}
"""Statuses by version, on an interface with all features."""


@pytest.mark.parametrize("version", [LTS, FIRST, LATEST])
async def test_endpoints_range_responses_and_file_modes_match_the_version(sandbox: Sandbox, version: str) -> None:
    sandbox.build = Build.of(version)
    node = await service_with_snapshots(sandbox, "SnapshotRead", "LedgerChunkRead", "SnapshotCreate")
    assert (await node.get("/node/version"))["ccf_version"] == f"ccf-{version}"

    said = {}
    for question in ANSWERS:
        method, _, path = question.partition(" ")
        said[question] = (await node.ask(path, interface="primary", method=method)).status_code
    assert said == {question: statuses[version] for question, statuses in ANSWERS.items()}

    _, newest = snapshots_of(node)[-1]
    path = f"/node/snapshot/{newest.name}"
    whole = await node.ask(path, interface="primary")
    part = await node.ask(path, interface="primary", headers={"range": "bytes=10-20"})
    assert whole.content == newest.read_bytes()
    size, content = len(whole.content), whole.content
    old, new = (206, 206, content[10:20], f"bytes 10-20/{size}"), (200, 206, content[10:21], f"bytes 10-20/{size}")
    answered = (whole.status_code, part.status_code, part.content, part.headers["content-range"])
    assert answered == (old if version == LTS else new)

    refused = await node.ask("/node/snapshot")
    assert (refused.status_code, bool(refused.content)) == (404, version == LATEST)

    made = [node.directory / name for name in ("node.pid", "node_cert.pem")] + [newest, *node.ledger.iterdir()]
    assert {mode(path) == 0o600 for path in made} == {version == LATEST}


@pytest.mark.parametrize(("version", "status"), [("6.0.16", 206), ("6.0.17", 404)])
async def test_every_interface_serves_snapshots_before_6_0_17(sandbox: Sandbox, version: str, status: int) -> None:
    sandbox.build = Build.of(version)
    node = await open_service(sandbox, 60)
    await newest_snapshot(node, after=50)
    answer = await node.ask(f"/node/snapshot/{snapshots_of(node)[-1][1].name}", interface="primary")
    assert answer.status_code == status


async def test_inferred_missing_chunk_redirects_to_the_next_node_or_the_primary(sandbox: Sandbox) -> None:
    sandbox.build = Build.of(LATEST)
    service = await service_with_snapshots(sandbox, "SnapshotRead", "LedgerChunkRead")
    host = sandbox.new_host()
    joiner = await sandbox.join(
        "n1", service, host=host, fetches=True, network=interfaces(host, "SnapshotRead", "LedgerChunkRead")
    )
    await sandbox.trust(service, joiner)
    await until(lambda: joiner.caught_up_with(service))
    seqno = joiner.node.startup_seqno
    assert seqno > 50

    async def redirect_target(node: RunningNode, since: int) -> str:
        answer = await node.ask(f"/node/ledger_chunk?since={since}", interface="primary")
        return str(answer.headers.get("location", answer.status_code))

    before = f"https://{service.node.address('primary')}/node/ledger_chunk?since="
    assert await redirect_target(joiner, 1) == f"{before}1", "to the next node"
    assert await redirect_target(joiner, 100_000) == f"{before}100000", "to the primary"
    assert await redirect_target(service, 100_000) == "404"
    there = await redirect_target(service, 1)
    chunk = await service.ask(there.partition(service.node.address("primary"))[2], interface="primary")
    [first] = service.ledger.glob("ledger_1-*.committed")
    assert (chunk.status_code, chunk.content) == (200, first.read_bytes())
    known = await service.ask(
        f"/node/ledger_chunk/{first.name}", interface="primary", headers={"if-none-match": chunk.headers["etag"]}
    )
    assert known.status_code == 304


class TestJoining:
    @pytest.mark.parametrize(
        ("version", "fetches", "features", "outcome"),
        [
            (LTS, True, ["SnapshotRead"], "from a snapshot"),
            (FIRST, True, ["SnapshotRead"], "from the start"),
            (LATEST, True, ["SnapshotRead"], "from a snapshot"),
            (LATEST, False, [], "from the start"),
        ],
    )
    async def test_empty_joiner_uses_a_snapshot_depending_on_its_version_and_settings(
        self, sandbox: Sandbox, version: str, fetches: bool, features: list[str], outcome: str
    ) -> None:
        sandbox.build = Build.of(version)
        service = await service_with_snapshots(sandbox, *features)
        host = sandbox.new_host()
        joiner = await sandbox.join("n1", service, host=host, fetches=fetches, network=interfaces(host))
        await until(lambda: is_pending(service, joiner))
        assert (joiner.node.startup_seqno > 50) == (outcome == "from a snapshot")

    async def test_inferred_empty_joiner_with_fetch_enabled_waits_if_no_snapshot_is_served(
        self, sandbox: Sandbox, caplog: pytest.LogCaptureFixture
    ) -> None:
        caplog.set_level(logging.INFO)
        sandbox.build = Build.of(LATEST)
        service = await service_with_snapshots(sandbox)
        joiner = await sandbox.join("n1", service, fetches=True)

        async def refused_twice() -> bool:
            return caplog.text.count("StartupSeqnoIsOld") >= 2

        await until(refused_twice)
        assert joiner.node.state == "Pending"
        assert not await is_pending(service, joiner)

    async def test_joiners_of_older_versions_do_not_have_to_fetch_a_snapshot(self, sandbox: Sandbox) -> None:
        service = await service_with_snapshots(sandbox, build=Build.of(LATEST))
        older = [Build.of(version) for version in (LTS, FIRST)]
        await sandbox.propose(service, *(add_virtual_host_data(quote.host_data(one)) for one in older))
        for build in older:
            joiner = await sandbox.join(str(build.version), service, build=build)
            await until(lambda joiner=joiner: is_pending(service, joiner))  # type: ignore[misc]
            assert joiner.node.startup_seqno == 0

    @pytest.mark.parametrize(("version", "uses_the_snapshot"), [("7.0.24", True), (LATEST, False)])
    async def test_joiner_ignores_the_snapshot_of_a_6_0_service_since_7_0_25(
        self, sandbox: Sandbox, version: str, uses_the_snapshot: bool
    ) -> None:
        service = await service_with_snapshots(sandbox, build=Build.of(LTS))
        newest = Build.of(version)
        await sandbox.propose(service, add_virtual_host_data(quote.host_data(newest)))
        seqno, snapshot = await newest_snapshot(service)
        copy_snapshots_to(sandbox, "n1", snapshot)
        joiner = await sandbox.join("n1", service, build=newest)
        await sandbox.trust(service, joiner)
        await until(lambda: service.caught_up_with(joiner))
        assert joiner.node.startup_seqno == (seqno if uses_the_snapshot else 0)

    @pytest.mark.parametrize("version", [FIRST, LATEST])
    async def test_join_target_certificate_must_match_its_address_since_7_0_8(
        self, sandbox: Sandbox, version: str
    ) -> None:
        sandbox.build = Build.of(version)
        elsewhere = {"subject_alt_names": ["dNSName:elsewhere.example"], "initial_validity_days": 30}
        service = await sandbox.start(node_certificate=elsewhere)
        await sandbox.serving(service)
        joiner = await sandbox.join("n1", service)
        if version == FIRST:
            await sandbox.serving(joiner)
        else:
            assert (await joiner.ended()).code == INTERNAL_ERROR

    @pytest.mark.parametrize("version", [FIRST, LATEST])
    async def test_unresponsive_pending_nodes_expire_since_7_0_16(self, sandbox: Sandbox, version: str) -> None:
        sandbox.build = Build.of(version)
        more: dict[str, Any] = {"pending_node_timeout": "1s"} if version == LATEST else {}
        service = await open_service(sandbox, **more)
        waiting, silent = [await sandbox.join(name, service) for name in ("n1", "n2")]
        for one in (waiting, silent):
            await until(lambda one=one: is_pending(service, one))  # type: ignore[misc]
        silent.node.kill()

        async def forgotten() -> bool:
            return not await is_pending(service, silent)

        if version == LATEST:
            await until(forgotten)
        else:
            await write(sandbox, service, 20)
            assert not await forgotten()
        assert await is_pending(service, waiting)

    @pytest.mark.parametrize(("expiry", "is_rewritten"), [("1h", True), ("0s", False)])
    async def test_each_join_retry_rewrites_the_row_unless_expiry_is_off(self, sandbox, caplog, expiry, is_rewritten):
        caplog.set_level(logging.INFO)
        sandbox.build = Build.of(LATEST)
        service = await open_service(sandbox, pending_node_timeout=expiry)
        joiner = await sandbox.join("n1", service)
        await until(lambda: is_pending(service, joiner))
        row = f"/node/network/nodes/{joiner.node.node_id}"
        before = (await service.get(row))["last_written"]
        caplog.clear()

        async def has_retried():
            return caplog.text.count("waiting for votes") >= 2

        await until(has_retried)
        assert ((await service.get(row))["last_written"] > before) == is_rewritten

    @pytest.mark.parametrize(("version", "status"), [(FIRST, 200), (LATEST, 503)])
    async def test_from_7_0_12_a_waiting_joiner_does_not_report_its_state(self, sandbox, version, status):
        sandbox.build = Build.of(version)
        service = await open_service(sandbox)
        joiner = await sandbox.join("n1", service)
        await until(lambda: is_pending(service, joiner))
        paths = ("/node/state", "/node/version", "/node/ready/gov", "/node/consensus")
        assert [await joiner.status(path) for path in paths] == [status, 200, 503, 404]
        await sandbox.trust(service, joiner)
        await sandbox.serving(joiner)
        assert await joiner.state() == "PartOfNetwork"


@pytest.mark.parametrize("version", [LTS, LATEST])
async def test_stop_notice_makes_the_primary_hand_over_since_7_0_0(sandbox: Sandbox, version: str) -> None:
    sandbox.build = Build.of(version)
    first = await sandbox.start()
    await sandbox.serving(first)
    second = await sandbox.join("n1", first)
    await sandbox.serving(second)
    await until(lambda: first.caught_up_with(second))
    first.node.handle_stop_notice()

    if version == LATEST:
        await until(lambda: _answers(second, "/node/primary", 200))
    else:
        await write(sandbox, first, 5)
        assert not await _answers(second, "/node/primary", 200)


async def test_backup_fetches_new_snapshots_when_backup_fetch_is_enabled(sandbox: Sandbox) -> None:
    sandbox.build = Build.of(LATEST)
    sandbox.election_timeout = 30  # A busy host must not cause an election, which could make the backup the primary.
    service = await service_with_snapshots(sandbox, "SnapshotRead")
    fetch = {"enabled": True, "target_rpc_interface": "primary", "retry_interval": "100ms", "max_attempts": 50}
    backup = await sandbox.join("n1", service, fetches=True, snapshots={"tx_count": 50, "backup_fetch": fetch})
    await sandbox.trust(service, backup)
    await until(lambda: backup.caught_up_with(service))
    before, _ = snapshots_of(service)[-1]
    await write(sandbox, service, 60)
    seqno, made = await newest_snapshot(service, after=before)
    _, fetched = await newest_snapshot(backup, after=seqno - 1)
    assert fetched.read_bytes() == made.read_bytes()


async def test_time_interval_triggers_a_snapshot(sandbox: Sandbox) -> None:
    sandbox.build = Build.of(LATEST)
    node = await sandbox.start(snapshots={"time_interval": "1s"})
    await sandbox.activate(node)
    await sandbox.open(node)
    opening, _ = await newest_snapshot(node)

    async def another() -> bool:
        await write(sandbox, node, 1)
        return snapshots_of(node)[-1][0] > opening

    await until(another)


@pytest.mark.parametrize(
    ("version", "skipped"), [(LTS, set()), (FIRST, {"unproven"}), (LATEST, {"unproven", "broken"})]
)
async def test_newer_versions_skip_more_kinds_of_damaged_snapshot(
    sandbox: Sandbox, version: str, skipped: set[str]
) -> None:
    """A node that skips the newest snapshot uses the previous one."""
    sandbox.build = Build.of(version)
    service = await service_with_snapshots(sandbox)
    directories = {damage: sandbox.root / damage for damage in ("unproven", "broken")}
    newest = snapshots_of(service)[-1][1]
    flipped = bytearray(newest.read_bytes())
    flipped[len(flipped) // 2] ^= 1
    for directory, content in zip(directories.values(), (flipped, flipped[:40]), strict=True):
        shutil.copytree(service.directory / "snapshots", directory)
        (directory / newest.name).write_bytes(content)

    def skips(damage: str) -> bool:
        try:
            return snapshots.newest([directories[damage]], sandbox.build) is not None
        except NodeExit:
            return False

    assert set(filter(skips, directories)) == skipped


class TestGovernance:
    @pytest.mark.parametrize(("version", "status"), [(FIRST, 200), (LATEST, 404)])
    async def test_member_activates_with_or_without_an_initial_state_digest(
        self, sandbox: Sandbox, version: str, status: int
    ) -> None:
        sandbox.build = Build.of(version)
        node = await sandbox.start()
        await sandbox.serving(node)
        digest = f"/gov/members/state-digests/{sandbox.members[0].member_id}?api-version=2024-07-01"
        assert await node.status(digest) == status
        await sandbox.activate(node)
        assert await node.status(digest) == 200

    async def test_oversized_proposal_is_refused_and_the_node_keeps_committing(self, sandbox: Sandbox) -> None:
        sandbox.build = Build.of(LATEST)
        node = await open_service(sandbox, ledger={"max_transaction_size": "20KB"})
        large = {"name": "set_member_data", "args": {"member_id": "x", "member_data": "x" * 30_000}}
        with pytest.raises(gov_api.GovernanceError, match="413 TransactionTooLarge") as refused:
            await sandbox.propose(node, large)
        assert not refused.value.may_have_been_applied
        await write(sandbox, node, 1)

    async def test_operator_member_does_not_record_back_pressure_as_a_refusal(self, sandbox: Sandbox) -> None:
        sandbox.build, host, member = Build.of(LATEST), sandbox.new_host(), sandbox.members[0]
        network = interfaces(host)
        network["rpc_interfaces"]["operator"]["bind_address"] = f"{host}:{names.OPERATOR_PORT}"
        node = await open_service(sandbox, host=host, network=network, consensus={"max_uncommitted_tx_count": 30})
        to = Recipient(host, node.node.node_id, await node.service_certificate())
        message = AcknowledgeState("n0", member.member_id, "token")

        async def secret(_namespace: str, _name: str) -> dict[str, Any]:
            return secret_of(member)

        async def still_wanted() -> None:
            pass

        signer = OperatorMember(secret)
        with node.without_signatures():
            async with await sandbox.client(node) as client:
                while not node.node.at_capacity():
                    await client.send(gov_api.state_digest_update(member, created_at=int(time.time())))
            assert await node.status("/gov/service/info?api-version=2024-07-01") == 503
            with pytest.raises(NotSigned, match="503 TooManyPendingTransactions"):
                await signer.sign(message, "money", "member", to, still_wanted)
        assert (await signer.see("money", "member")).refused == {}


class TestRecovery:
    @pytest.mark.parametrize(("version", "statuses"), [(FIRST, ["Retired", "Trusted"]), (LATEST, ["Trusted"])])
    async def test_recovery_retires_or_deletes_the_old_nodes_depending_on_the_version(
        self, sandbox: Sandbox, version: str, statuses: list[str]
    ) -> None:
        sandbox.build = Build.of(version)
        old = await sandbox.start()
        await sandbox.serving(old)
        certificate = await old.service_certificate()
        await old.node.stop()
        recovered = await sandbox.recover("r0", certificate, ledger=old.ledger)
        await sandbox.serving(recovered)
        rows = (await recovered.get("/node/network/nodes"))["nodes"]
        assert sorted(row["status"] for row in rows) == statuses

    @pytest.mark.parametrize("version", [LTS, FIRST, LATEST])
    async def test_only_latest_version_recovers_from_an_earlier_services_snapshot_inferred_for_6_0(
        self, sandbox: Sandbox, version: str
    ) -> None:
        sandbox.build = Build.of(version)
        first = await service_with_snapshots(sandbox)
        seqno, snapshot = snapshots_of(first)[-1]
        certificate = await first.service_certificate()
        await first.node.stop()
        second = await sandbox.recover("second", certificate, ledger=first.ledger)
        await sandbox.serving(second)
        await sandbox.open(second, previous=certificate)
        await sandbox.submit_shares(second)
        await until(lambda: _answers(second, "/node/ready/app", 204))
        certificate = await second.service_certificate()
        await second.node.stop()

        copy_snapshots_to(sandbox, "third", snapshot)
        third = await sandbox.recover("third", certificate, ledger=second.ledger)
        if version == LTS:
            assert (await third.ended()).code == 1
        else:
            await sandbox.serving(third)
            assert (await third.get("/node/network"))["recovery_count"] == 2
            assert third.node.startup_seqno == (seqno if version == LATEST else 0)

    @pytest.mark.parametrize("version", [LTS, FIRST, LATEST])
    async def test_snapshot_beyond_the_end_of_the_ledger_sets_the_next_chunk_name_except_in_7_0_0(
        self, sandbox: Sandbox, version: str
    ) -> None:
        sandbox.build = Build.of(version)
        service = await service_with_snapshots(sandbox)
        seqno, snapshot = snapshots_of(service)[-1]
        certificate = await service.service_certificate()
        await service.node.stop()
        short = sandbox.root / "short"
        short.mkdir()
        [first] = service.ledger.glob("ledger_1-*.committed")
        shutil.copy(first, short)
        end = int(first.name.removesuffix(".committed").partition("-")[2])
        copy_snapshots_to(sandbox, "recovered", snapshot)
        recovered = await sandbox.recover("recovered", certificate, ledger=short)
        await sandbox.serving(recovered)
        names = {path.name.partition("-")[0].split(".")[0] for path in recovered.ledger.iterdir()}
        assert {int(name.split("_")[1]) for name in names} == {1, end + 1 if version == FIRST else seqno + 1}


class TestSignMode:
    """Applications that sign the ledger only with COSE."""

    async def test_cose_only_service_can_be_joined_and_recovered(self, sandbox: Sandbox) -> None:
        sandbox.build = Build.of(LATEST, LedgerSignMode.COSE_ONLY)
        service = await service_with_snapshots(sandbox, "SnapshotRead")
        tables = {name for name, *_ in service.node.store.rows()}
        assert tables & merkle.SIGNATURE_TABLES == {merkle.COSE_SIGNATURES, merkle.TREE}
        joiner = await sandbox.join("n1", service, fetches=True)
        await sandbox.trust(service, joiner)
        await until(lambda: joiner.caught_up_with(service))
        certificate = await service.service_certificate()
        for one in (service, joiner):
            await one.node.stop()
        recovered = await sandbox.recover("r0", certificate, ledger=service.ledger)
        await sandbox.serving(recovered)
        await sandbox.open(recovered, previous=certificate)
        await sandbox.submit_shares(recovered)
        await until(lambda: _answers(recovered, "/node/ready/app", 204))

    @pytest.mark.parametrize("mode", [LedgerSignMode.COSE_ONLY, LedgerSignMode.COSE_ALLOW_DUAL_JOIN])
    async def test_dual_signing_node_joins_a_cose_service_only_if_dual_join_is_allowed(
        self, sandbox: Sandbox, mode: LedgerSignMode
    ) -> None:
        dual = Build.of(LATEST)
        service = await open_service(sandbox, build=Build.of(LATEST, mode))
        await sandbox.propose(service, add_virtual_host_data(quote.host_data(dual)))
        joiner = await sandbox.join("n1", service, build=dual)
        if mode is LedgerSignMode.COSE_ONLY:
            ended = await joiner.ended()
            assert (ended.code, "Dual signing mode" in ended.reason) == (INTERNAL_ERROR, True)
        else:
            await until(lambda: is_pending(service, joiner))


async def _answers(node: RunningNode, path: str, status: int) -> bool:
    return await node.status(path) == status
