"""The three ways in which a node enters a service: `Start`, `Join` and `Recover` (CCF facts §2, §7, §8)."""

from __future__ import annotations

import asyncio
import json
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Any

from simulator import create, joining, nodes_table, snapshots, tls
from simulator.config import (
    Address,
    BadThreshold,
    ConfigError,
    JoinCommand,
    RecoverCommand,
    SnapshotFetch,
    StartCommand,
)
from simulator.exits import BAD_START, NodeExit, abort
from simulator.files import handling_write_errors
from simulator.gov_tables import SERVICE_INFO, read_json
from simulator.identity import KeyPair, Validity
from simulator.join_client import Joiner
from simulator.kv import TxID
from simulator.ledger_crypto import new_key
from simulator.ledger_replay import PublicReplay
from simulator.receipts import Receipt
from simulator.service_identity import ServiceIdentity
from simulator.service_lineage import services_before
from simulator.snapshot_fetch import Fetcher
from simulator.snapshots import Accepts, Snapshot
from simulator.versions import Behaviour

if TYPE_CHECKING:
    from simulator.node import SimulatedNode

FIRST = TxID(2, 1)


def start(node: SimulatedNode, command: StartCommand) -> None:
    """Create a new service. Raises NodeExit."""
    try:
        members = create.read_members(command)
        configuration = create.service_configuration(command, members)
        constitution = create.read_constitution(command)
    except BadThreshold as error:
        raise NodeExit(BAD_START, str(error)) from error
    except (ConfigError, ValueError) as error:
        raise abort(str(error)) from error
    service = _new_service(node, command.service_subject, command.service_validity_days)
    node.replica.secrets.add(FIRST.seqno, new_key())
    endorsed = service.endorse(node.applicant.csr, Validity.of(node.self_signed))
    tx = node.store.begin()
    create.write_genesis(
        tx,
        constitution=constitution,
        members=members,
        configuration=configuration,
        service_certificate=service.certificate,
        service_data=_service_data(node),
        applicant=node.applicant,
        endorsed_certificate=endorsed,
        txid=FIRST,
    )
    node.adopt(service, endorsed)
    participation = node.participate()
    participation.lead(FIRST.view, tx, chunk_before=False)
    node.state = "PartOfNetwork"
    node.faults.reach("created")
    node.spawn(participation.run())


async def join(node: SimulatedNode, command: JoinCommand, service_certificate: str) -> None:
    """Send join requests until the node is trusted, then run as a backup. Raises NodeExit."""
    build = node.config.build
    try:
        context = tls.joiner_context(service_certificate, node.self_signed.encode(), node.key.private_pem)
        fetching = fetcher(node, command.fetch, service_certificate)
    except OSError as error:
        raise abort(f"The service certificate does not parse: {error}") from error
    context.check_hostname = build.has(Behaviour.JOIN_CHECKS_HOST_NAME)
    node.started_from = _newest_snapshot(node)
    had = int(node.started_from is not None or not command.fetch_recent_snapshot)

    async def fetch(target: Address) -> None:
        nonlocal had
        since = node.startup_seqno + 1 if build.has(Behaviour.FETCH_ONLY_NEWER) else 0
        path = await fetching.fetch(target, since=since)
        if path is not None:
            had += 1
            node.started_from = snapshots.read(path.read_bytes(), path.name)

    when_refused = build.has(Behaviour.FETCH_WHEN_REFUSED)
    if command.fetch_recent_snapshot and not when_refused:
        await fetch(command.target)
    joiner = Joiner(
        command,
        lambda: joining.request_body(node.applicant, node.startup_seqno, build, had),
        context,
        fetch=fetch if command.fetch_recent_snapshot and when_refused else None,
        log=node.log,
    )
    joined = await joiner.join()
    service = ServiceIdentity(KeyPair.from_pem(joined.service_key), joined.service_certificate)
    for version, secret in joined.ledger_secrets.items():
        node.replica.secrets.add(version, secret)
    node.replica.ledger.begin_join(node.startup_seqno, recovered_up_to=joined.recovered_up_to)
    if node.started_from is not None:
        node.started_from.load_public(node.store, node.replica.secrets_history)
        if not joined.public_only:
            node.started_from.load_private(node.store)
    node.adopt(service, joined.endorsed_certificate)
    participation = node.participate()
    participation.follow()
    node.state = "PartOfPublicNetwork" if joined.public_only else "PartOfNetwork"
    known = read_json(node.store.begin(), SERVICE_INFO)
    if known is not None and known["cert"] == service.certificate:
        node.service_committed(known["status"], known["cert"])
    node.faults.reach("joined")
    await participation.run()


async def recover(node: SimulatedNode, command: RecoverCommand) -> None:
    """Read the public ledger, then continue it as a new service. Raises NodeExit, LedgerError."""
    try:
        previous = command.previous_service_identity.read_text()
    except OSError as error:
        raise abort(f"Previous service identity does not exist: {command.previous_service_identity}") from error
    node.started_from = _newest_snapshot(node, partial(_is_endorsed, node, previous))
    if node.started_from is not None:
        node.started_from.load_public(node.store, node.replica.secrets_history)
        if node.config.build.has(Behaviour.LEDGER_RESUMES_AT_SNAPSHOT):
            node.replica.ledger.resume_at(node.startup_seqno)
    service = _new_service(node, "CN=CCF Service", command.service_validity_days)
    replay = PublicReplay(node.replica.ledger, node.store, node.replica.note_replayed)
    before = node.startup_seqno
    while replay.step():
        await asyncio.sleep(node.faults.replay_delay * (node.store.current.seqno - before))
        before = node.store.current.seqno
        node.faults.reach("replaying")
    point = replay.finish()
    node.replica.secrets_history.rollback(point.last_signed.seqno)
    node.faults.reach("recovered")
    node.replica.secrets.add(point.create.seqno, new_key())
    endorsed = service.endorse(node.applicant.csr, Validity.of(node.self_signed))
    tx = node.store.begin()
    removes = node.config.build.has(Behaviour.RECOVERY_DELETES_OLD_NODES)
    create.write_recovery(
        tx,
        service_certificate=service.certificate,
        service_data=_service_data(node),
        applicant=node.applicant,
        endorsed_certificate=endorsed,
        txid=point.create,
        leave_out=nodes_table.remove_all if removes else nodes_table.retire_all,
    )
    node.adopt(service, endorsed)
    participation = node.participate()
    participation.lead(point.create.view, tx, chunk_before=True)
    node.state = "PartOfPublicNetwork"
    node.faults.reach("created")
    await participation.run()


def _newest_snapshot(node: SimulatedNode, accepts: Accepts = snapshots.accept_any_receipt) -> Snapshot | None:
    config = node.config
    also = () if config.read_only_snapshots is None else (config.read_only_snapshots,)
    found = snapshots.newest((config.snapshots_directory, *also), config.build, accepts)
    if found is not None:
        node.log(f"Found latest local snapshot file at {found.txid}")
    return found


def _is_endorsed(node: SimulatedNode, previous: str, receipt: Receipt, seqno: int) -> bool:
    """Return whether a snapshot belongs to the service that is being recovered, or to one of its predecessors."""
    if receipt.matches_service(previous):
        return True
    if not node.config.build.has(Behaviour.FOLLOWS_SERVICES_TO_SNAPSHOT):
        return False
    return any(receipt.matches_service(one) for one in services_before(node.replica.ledger, previous, after=seqno))


def fetcher(node: SimulatedNode, how: SnapshotFetch, service_certificate: str) -> Fetcher:
    """Build the client that downloads snapshots from other nodes. Raise OSError if the certificate does not parse."""
    config = node.config
    verifies = config.build.has(Behaviour.FETCH_WHEN_REFUSED)
    return Fetcher(
        how,
        tls.client_context(service_certificate),
        config.snapshots_directory,
        config.file_mode,
        (lambda receipt, _: receipt.matches_service(service_certificate)) if verifies else snapshots.accept_any_receipt,
        node.log,
    )


def read_json_file(path: Path) -> Any:
    try:
        return json.loads(path.read_text())
    except (OSError, ValueError) as error:
        raise abort(f"Could not read {path}: {error}") from error


def _new_service(node: SimulatedNode, subject: str, days: int) -> ServiceIdentity:
    service = ServiceIdentity.create(subject, days, node.config.node_certificate.curve)
    with handling_write_errors(node.config.service_certificate_file, service.certificate, node.config.build):
        node.config.service_certificate_file.write_text(service.certificate)
    return service


def _service_data(node: SimulatedNode) -> Any:
    path = node.config.service_data
    return None if path is None else read_json_file(path)
