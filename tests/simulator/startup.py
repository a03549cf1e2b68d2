"""The three ways in which a node enters a service: `Start`, `Join` and `Recover` (CCF facts §2, §7, §8)."""

import asyncio
import json
from collections.abc import Sequence
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Any

from simulator import create, joining, nodes_table, snapshots, tls
from simulator.config import (
    Address,
    BadThreshold,
    Config,
    ConfigError,
    JoinCommand,
    RecoverCommand,
    SnapshotFetch,
    StartCommand,
)
from simulator.exits import BAD_START, NodeExit, abort, fatal_error, refusal, startup_failure, unreadable_file
from simulator.files import handling_write_errors
from simulator.gov_tables import SERVICE_INFO, read_json
from simulator.identity import KeyPair, Validity
from simulator.join_client import Joiner
from simulator.kv import TxID
from simulator.ledger_crypto import new_key
from simulator.ledger_replay import PublicReplay
from simulator.proxy import Connector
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
        raise refusal(node.config.build, BAD_START, str(error)) from error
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
    authenticates = build.has(Behaviour.JOINERS_AUTHENTICATE_SNAPSHOTS)
    try:
        context = tls.joiner_context(service_certificate, node.self_signed.encode(), node.key.private_pem)
        fetching = fetcher(node, command.fetch, service_certificate, checks_service=not authenticates)
    except OSError as error:
        raise abort(f"The service certificate does not parse: {error}") from error
    if command.transparent_statement is not None and not command.transparent_statement.exists():
        raise unreadable_file(build, command.transparent_statement)
    context.check_hostname = build.has(Behaviour.JOIN_CHECKS_HOST_NAME)
    node.started_from = _newest_snapshot(node)
    had = int(node.started_from is not None or not command.fetch_recent_snapshot)

    async def fetch(target: Address) -> None:
        nonlocal had
        since = node.startup_seqno + 1 if build.has(Behaviour.FETCH_ONLY_NEWER) else 0
        path = await fetching.fetch(target, since=since)
        if path is not None:
            had += 1
            node.started_from = snapshots.read(path.read_bytes(), path.name, build)

    when_refused = build.has(Behaviour.FETCH_WHEN_REFUSED)
    if command.fetch_recent_snapshot and not when_refused:
        await fetch(command.target)
    joiner = Joiner(
        command,
        lambda: joining.request_body(node.applicant, node.startup_seqno, build, had),
        Connector(context, node.environment if build.has(Behaviour.JOINS_USE_LIBCURL) else {}),
        build=build,
        fetch=fetch if command.fetch_recent_snapshot and when_refused else None,
        log=node.log,
    )
    joined = await joiner.join()
    if authenticates and joined.snapshot_signers is not None:
        _authenticate_snapshot(node, joined.snapshot_signers)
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


def _authenticate_snapshot(node: SimulatedNode, signers: Sequence[str]) -> None:
    """Raise NodeExit unless one of these services signed the joiner's snapshot."""
    snapshot = node.started_from
    if snapshot is None or any(snapshot.receipt.matches_service(one) for one in signers):
        return
    summary = "Failed to verify startup snapshot"
    cause = "Snapshot receipt signature verification failed under the join response's trusted snapshot service identity"
    raise fatal_error(node.config.build, f"{summary}: {cause}", summary)


def service_certificate_of(config: Config) -> str:
    """Read the certificate of the service to join. Raises NodeExit."""
    path = config.service_certificate_file
    return _read_certificate(config, "service certificate", path, unreadable_file(config.build, path))


def previous_identity_of(config: Config, command: RecoverCommand) -> str:
    """Read the certificate of the service to recover. Raises NodeExit."""
    path = command.previous_service_identity
    older_exit = abort(f"Previous service identity does not exist: {path}")
    return _read_certificate(config, "previous service identity", path, older_exit)


def _read_certificate(config: Config, what: str, path: Path, older_exit: NodeExit) -> str:
    try:
        return path.read_text()
    except OSError as error:
        if config.build.has(Behaviour.UNREADABLE_INPUTS_ARE_NAMED):
            raise startup_failure(config.build, f"Could not read {what} from {path}") from error
        raise older_exit from error


async def recover(node: SimulatedNode, command: RecoverCommand, previous: str) -> None:
    """Read the public ledger, then continue it as a new service. Raises NodeExit, LedgerError."""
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
    renames_in = config.snapshots_directory if isinstance(config.command, JoinCommand) else None
    found = snapshots.newest((config.snapshots_directory, *also), config.build, accepts, renames_in=renames_in)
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


def fetcher(
    node: SimulatedNode, how: SnapshotFetch, service_certificate: str, *, checks_service: bool = True
) -> Fetcher:
    """Build the client that downloads snapshots from other nodes. Raise OSError if the certificate does not parse."""
    config = node.config
    verifies = checks_service and config.build.has(Behaviour.FETCH_WHEN_REFUSED)
    return Fetcher(
        how,
        Connector(tls.client_context(service_certificate), node.environment),
        config.build,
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
