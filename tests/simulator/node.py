"""A simulated CCF node. One `SimulatedNode` stands for one node process, and many can share an event loop."""

import asyncio
import base64
import contextlib
import errno
import json
import logging
import os
import ssl
import traceback
from collections.abc import Callable, Coroutine, Mapping
from functools import partial
from pathlib import Path
from random import Random
from typing import Any

from simulator import exits, files, frontend, http1, identity, raft, secrets_table, startup, tls
from simulator.config import Address, BackupFetch, Config, Interface, JoinCommand, RecoverCommand, StartCommand
from simulator.exits import PID_FILE_EXISTS, NodeExit, Uncaught, abort
from simulator.faults import Faults
from simulator.frontend import Frontend
from simulator.gov_tables import SERVICE_INFO, read_json
from simulator.http1 import Request, Response
from simulator.identity import KeyPair, Validity
from simulator.identity_history import IdentityHistory
from simulator.kv import Store, Tx, TxID
from simulator.ledger import LedgerDirectory, LedgerError, is_empty
from simulator.ledger_queue import QueuedLedger
from simulator.ledger_replay import NoSignature
from simulator.links import Links
from simulator.node_call import interface_of
from simulator.nodes_table import NodeInfo
from simulator.participation import Participation
from simulator.private_recovery import PrivateRecovery
from simulator.replica import Replica
from simulator.secrets_table import EncryptionKey
from simulator.service_identity import ServiceIdentity, starting_now
from simulator.snapshots import Snapshot, delete_oldest
from simulator.tls import Listener
from simulator.transport import Credentials, ForwardFailed, Transport
from simulator.versions import Behaviour

_READS_LEDGER = "consensus::LedgerEnclave::get_entry_size(unsigned char const*, unsigned long)"
_WRITES_LEDGER = "asynchost::LedgerFile::write_entry(unsigned char const*, unsigned long, bool)"
"""The functions that a stack trace names."""


class SimulatedNode:
    """Call `await start()`, then `await wait()` for the exit. `stop()` exits cleanly, and `kill()` acts like SIGKILL.

    `start` raises NodeExit if the node exits during startup. `faults` is the only source of injected faults.
    """

    def __init__(
        self,
        config: Config,
        *,
        faults: Faults | None = None,
        random: Random | None = None,
        environment: Mapping[str, str] | None = None,
    ) -> None:
        self.config = config
        self.environment = environment or {}
        self.faults = faults or Faults()
        self._random = random or Random()
        self.key = KeyPair.generate(config.node_certificate.curve)
        self.node_id = self.key.fingerprint
        self._logger = logging.getLogger(f"simulator.node.{self.node_id[:8]}")
        self.state = "Uninitialized"
        self.stop_notice = False
        self.member_frontend_open = False
        self.user_frontend_open = False
        self.recovery_progress: tuple[int, int] | None = None
        self.started_from: Snapshot | None = None
        self.identity_history = IdentityHistory()
        self.consensus: Participation | None = None
        self._listeners: dict[str, Listener] = {}
        self._tasks: set[asyncio.Task[None]] = set()
        self._after: dict[int, list[Callable[[], None]]] = {}
        self._exit: asyncio.Future[NodeExit] | None = None
        self._service_context: ssl.SSLContext | None = None
        self._transport: Transport | None = None
        self._ledger: LedgerDirectory | None = None
        self._ended = False
        self._closing: asyncio.Future[None] | None = None

    # Lifecycle.

    async def start(self) -> None:
        self._exit = asyncio.get_running_loop().create_future()
        try:
            self._create_pid_file()
            await self._start_host()
            self._start_node()
        except NodeExit:
            self.kill()
            raise

    async def wait(self) -> NodeExit:
        """Wait for the node to exit, and return the reason. The exit code is 0 after `stop`."""
        assert self._exit is not None
        return await asyncio.shield(self._exit)

    async def stop(self) -> None:
        """Shut down cleanly, as on SIGTERM."""
        if self._ended:
            return
        self.log("Shutting down enclave gracefully...")
        self.replica.ledger.close()
        self._end()
        if self._transport is not None:
            await self._transport.stop()
        self._finish(exits.stopped())

    def kill(self) -> None:
        """Stop immediately, as on SIGKILL. The node writes, sends and answers nothing more."""
        self._end()
        if self._transport is not None:
            self._closing = asyncio.ensure_future(self._transport.stop())
        self._finish(NodeExit(137, "killed"))

    def fail(self, error: BaseException) -> None:
        """Exit because of an error that is fatal in CCF."""
        build = self.config.build
        by_task = build.has(Behaviour.LEDGER_WRITTEN_BY_TASK)
        if isinstance(error, NodeExit):
            reason = error
        elif isinstance(error, LedgerError) and by_task:
            task = "Ledger operations" if isinstance(error, NoSignature) else "Committed ledger read"
            reason = exits.task_failure(build, task, str(error), _READS_LEDGER)
        elif isinstance(error, LedgerError):
            reason = abort(str(error))
        elif isinstance(error, OSError) and error.errno == errno.ENOSPC:
            leads = self.consensus is not None and self.consensus.is_primary
            if by_task:
                reason = exits.task_failure(
                    build, "Ledger operations", "Failed to write entry to ledger", _WRITES_LEDGER
                )
            else:
                reason = exits.disk_full("ccf::node_outbound" if leads else "::consensus::ledger_append")
        else:
            reason = abort("".join(traceback.format_exception(error)))
        self._finish(reason)
        self.kill()

    def handle_stop_notice(self) -> None:
        """Act as on the first SIGTERM when `ignore_first_sigterm` is set."""
        self.stop_notice = True
        if self.consensus is not None and self.config.build.has(Behaviour.STOP_NOTICE_HANDS_OVER):
            self.consensus.hand_over()

    def spawn(self, work: Coroutine[Any, Any, None]) -> None:
        """Run `work` in the background. If it raises an exception, the node exits."""
        task = asyncio.get_running_loop().create_task(work)
        self._tasks.add(task)
        task.add_done_callback(self._task_done)

    def address(self, interface: str) -> str:
        """Return the address that the interface is actually bound to."""
        return str(self._listeners[interface].address)

    def close_interface(self, interface: str) -> Address:
        """Stop listening, as if the interface hung or another process took its address. Return that address."""
        listener = self._listeners[interface]
        address = listener.address
        listener.close()
        return address

    def open_interface(self, interface: str) -> None:
        """Reopen an interface that `close_interface` closed."""
        listener = self._listeners[interface] = self._listener(self.config.interfaces[interface])
        listener.open()
        listener.start()

    def _task_done(self, task: asyncio.Task[None]) -> None:
        self._tasks.discard(task)
        if not task.cancelled() and (error := task.exception()) is not None:
            self.fail(error)

    def _finish(self, reason: NodeExit) -> None:
        if self._exit is not None and not self._exit.done():
            self._exit.set_result(reason)

    def _end(self) -> None:
        self._ended = True
        if self._ledger is not None:
            self._ledger.abandon()
        for task in list(self._tasks):
            task.cancel()
        for listener in self._listeners.values():
            listener.close()

    async def _start_host(self) -> None:
        """Open the ledger and the port for other nodes."""
        config = self.config
        if isinstance(config.command, StartCommand):
            self._require_empty_ledgers()
        ledger = self._ledger = self._open_ledger()
        config.snapshots_directory.mkdir(exist_ok=True)
        if config.max_snapshots is not None and config.cleanup_interval:
            self.spawn(delete_oldest(config.snapshots_directory, config.max_snapshots, config.cleanup_interval))
        self.encryption_key = await asyncio.to_thread(EncryptionKey)
        self.replica = Replica(self.node_id, self.key, self.encryption_key, ledger, config.build.sign_mode, self)
        self._credentials = Credentials(self.key, None, None)
        self._transport = Transport(
            config.n2n_bind,
            config.n2n_published,
            self._credentials,
            on_message=self._receive,
            on_forward=self._answer_forwarded,
        )
        self.links = Links(self._transport, ledger)
        try:
            address = await self._transport.start()
        except OSError as error:
            raise exits.peer_port_in_use(config.build, config.n2n_bind) from error
        self._write(config.n2n_address_file, json.dumps({"node_to_node_interface": str(address)}))

    def _open_ledger(self) -> LedgerDirectory:
        config = self.config
        queued = partial(QueuedLedger, on_error=self.fail, max_pending_bytes=config.max_pending_append_bytes)
        open_ledger = queued if config.build.has(Behaviour.LEDGER_WRITTEN_BY_TASK) else LedgerDirectory
        try:
            return open_ledger(
                config.ledger_directory,
                config.read_only_ledgers,
                chunk_size=config.chunk_size,
                file_mode=config.file_mode,
                sync_committed=config.build.has(Behaviour.COMMITTED_CHUNKS_ARE_SYNCED),
            )
        except LedgerError as error:
            raise exits.host_failure(config.build, str(error)) from error

    def _start_node(self) -> None:
        try:
            self._create_node()
        except (Uncaught, LedgerError) as error:
            caught = self.config.build.has(Behaviour.ERRORS_ARE_CAUGHT)
            raise exits.startup_failure(self.config.build, str(error)) if caught else abort(str(error)) from error

    def _create_node(self) -> None:
        if self._ended:
            return
        config, command = self.config, self.config.command
        self._listen()
        self._identify()
        self.state = "Initialized"
        self.faults.reach("listening")
        work: Coroutine[Any, Any, None]
        match command:
            case StartCommand():
                startup.start(self, command)
                work = self._no_op()
            case JoinCommand():
                self.state = "Pending"
                work = startup.join(self, command, startup.service_certificate_of(config))
            case RecoverCommand():
                self.state = "ReadingPublicLedger"
                work = startup.recover(self, command, startup.previous_identity_of(config, command))
        self._start_listeners()
        self.spawn(work)

    def _start_listeners(self) -> None:
        for listener in self._listeners.values():
            listener.start()

    def _require_empty_ledgers(self) -> None:
        config = self.config
        read_only = config.read_only_ledgers if config.build.has(Behaviour.START_REFUSES_READ_ONLY_LEDGERS) else ()
        for directory in (config.ledger_directory, *read_only):
            if not is_empty(directory):
                raise exits.used_ledger_directory(config.build, directory)

    async def _no_op(self) -> None:
        return

    def _create_pid_file(self) -> None:
        path, pid = self.config.pid_file, str(os.getpid())
        with files.handling_write_errors(path, pid, self.config.build):
            try:
                with files.create(path, self.config.file_mode) as file:
                    file.write(pid.encode())
            except FileExistsError as error:
                reason = f"PID file {path} already exists"
                raise exits.refusal(self.config.build, PID_FILE_EXISTS, reason) from error

    def _listen(self) -> None:
        for name, interface in self.config.interfaces.items():
            listener = self._listeners[name] = self._listener(interface)
            try:
                listener.open()
            except OSError as error:
                raise abort(f"bind() failed for {interface.bind.host}") from error
        addresses = {name: str(one.address) for name, one in self._listeners.items()}
        self._write(self.config.rpc_addresses_file, json.dumps(addresses))

    def _listener(self, interface: Interface) -> Listener:
        contexts: dict[str, Callable[[], ssl.SSLContext | None]] = {
            "Node": lambda: self._node_context,
            "Service": lambda: self._service_context,
            "Unsecured": lambda: None,
        }

        async def session(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
            answers = Frontend(self, interface)
            await http1.serve(
                reader,
                writer,
                lambda request: self._answer(answers, request),
                idle_timeout=self.config.idle_connection_timeout,
                max_body=interface.max_body,
            )

        return Listener(
            interface.bind,
            session,
            contexts[interface.authority],
            encrypted=interface.authority != "Unsecured",
            max_sessions=interface.max_sessions_hard,
            soft_limit=interface.max_sessions_soft,
            awaits_certificate=self.has(Behaviour.LISTENS_ONLY_WITH_CERTIFICATE),
        )

    async def _answer(self, answers: Frontend, request: Request) -> Response:
        try:
            return await answers.answer(request)
        except (NodeExit, LedgerError) as error:
            self.fail(error)
            raise ConnectionResetError from error
        except Exception as error:
            self._logger.exception("Exception thrown while processing %s", request.target)
            return Response.error(500, "InternalError", f"Exception thrown: {error}")

    def _identify(self) -> None:
        """Create the node's certificate, its signing request and the description that it sends to a service."""
        certificate = self.config.node_certificate
        names = certificate.alt_names or tuple(_alt_name(one.published) for one in self.config.interfaces.values())
        self._alt_names = tuple(dict.fromkeys(names))
        self._sign_self(starting_now(certificate.validity_days))
        data = self.config.node_data
        self.applicant = NodeInfo.from_config(
            self.config,
            node_id=self.node_id,
            csr=identity.signing_request(self.key, certificate.subject, self._alt_names),
            public_key=self.key.public_pem,
            encryption_key=self.encryption_key.public_pem,
            certificate=self.self_signed,
            node_data=None if data is None else startup.read_json_file(data),
        )
        self._write(self.config.node_certificate_file, self.self_signed)
        if self.config.build.has(Behaviour.ATTESTATION_IS_LOGGED):
            info = self.applicant.quote_info
            quote = base64.urlsafe_b64encode(base64.b64decode(info["quote"])).decode()
            self.log(f'Initial node attestation ("{info["format"]}"): {quote}')
        if isinstance(self.config.command, JoinCommand):
            self.log(f"Created join node n[{self.node_id}]")

    def _sign_self(self, validity: Validity) -> None:
        subject = self.config.node_certificate.subject
        self.self_signed = identity.self_signed(self.key, subject, self._alt_names, validity)
        self._node_context = tls.server_context(self.self_signed.encode(), self.key.private_pem)

    def _write(self, path: Path | None, text: str) -> None:
        if path is None:
            return
        with files.handling_write_errors(path, text, self.config.build):
            files.write(path, text, self.config.file_mode)

    # Called by the `startup` module.

    def adopt(self, service: ServiceIdentity, endorsed: str) -> None:
        """Become part of `service`. `endorsed` is the certificate that the service issued to this node."""
        self.replica.service = service
        self._credentials.service_key = service.key.public_der
        self._credentials.certificate = endorsed

    def participate(self) -> Participation:
        self.consensus = Participation(
            self.node_id,
            self.config,
            self.replica,
            self.links,
            random=self._random,
            log=self.log,
            may_snapshot=lambda: self.state == "PartOfNetwork",
            on_leading=lambda: self.spawn(PrivateRecovery(self).retry_opening()),
        )
        return self.consensus

    # replica.Observer

    def rekeyed(self, seqno: int, secrets: Mapping[int | None, bytes]) -> None:
        if self.state == "PartOfNetwork" and None in secrets:
            self.replica.secrets.add(seqno + 1, secrets[None])

    def secrets_committed(self, secrets: Mapping[int | None, bytes]) -> None:
        recovered = {version: secret for version, secret in secrets.items() if version is not None}
        if self.state == "PartOfPublicNetwork" and recovered:
            self.state = "ReadingPrivateLedger"
            self.spawn(PrivateRecovery(self).run(recovered))

    def endorsed(self, certificate: str) -> None:
        self._credentials.certificate = certificate
        self._service_context = tls.server_context(certificate.encode(), self.key.private_pem)
        self._sign_self(Validity.of(certificate))
        self.member_frontend_open = True
        self._start_listeners()

    def service_committed(self, status: str, certificate: str) -> None:
        if status == "Open" and not self.user_frontend_open:
            self.log(f"Service open at seqno {self.store.current.seqno}")
            self.user_frontend_open = True
            self.replica.ledger.complete_recovery()
            if self.config.build.has(Behaviour.IDENTITY_HISTORY_FETCH_STOPS_INFERRED):
                service = read_json(self.store.begin(), SERVICE_INFO)
                self.spawn(self.identity_history.fetch(self.ledger, service, self.config.identity_history_fetch))

    def snapshot_proven(self, seqno: int) -> None:
        how, consensus = self.config.backup_fetch, self.consensus
        if how is not None and consensus is not None and not consensus.is_primary and self.state == "PartOfNetwork":
            self.spawn(self._fetch_snapshot(how, seqno))

    async def _fetch_snapshot(self, how: BackupFetch, seqno: int) -> None:
        assert self.consensus is not None
        primary = self.consensus.primary_id
        address = None if primary is None else interface_of(self.store.begin(), primary, how.interface)
        if address is None:
            self.log(f"Cannot fetch a snapshot: the primary has no interface {how.interface}")
            return
        fetcher = startup.fetcher(self, how, self._service().certificate)
        await fetcher.fetch(Address.parse(address), since=seqno)

    # frontend.Host

    @property
    def store(self) -> Store:
        return self.replica.store

    @property
    def ledger(self) -> LedgerDirectory:
        return self.replica.ledger

    @property
    def startup_seqno(self) -> int:
        """The seqno of the snapshot that the node started from, or 0 if there was none."""
        return 0 if self.started_from is None else self.started_from.txid.seqno

    def can_write(self) -> bool:
        return self.consensus is not None and self.consensus.is_primary and self.state != "ReadingPrivateLedger"

    def record_join_request(self, node_id: str) -> None:
        if self.consensus is not None:
            self.consensus.record_join_request(node_id)

    def execute(self, tx: Tx) -> TxID:
        assert self.consensus is not None
        txid = self.consensus.execute(tx)
        for effect in self._after.pop(id(tx), ()):
            effect()
        return txid

    def discard(self, tx: Tx) -> None:
        self._after.pop(id(tx), None)

    def at_capacity(self) -> bool:
        return self.consensus is not None and self.consensus.at_capacity

    async def forward(self, request: Request, interface: Interface) -> Response:
        assert self.consensus is not None
        primary = self.consensus.primary_id
        assert primary is not None
        try:
            reply = await self.links.forward(
                primary, _pack_request(request, interface.name), within=interface.forwarding_timeout
            )
        except ForwardFailed:
            message = f"Request was forwarded to node {primary}, but no response was received."
            named = self.config.build.has(Behaviour.FORWARDING_TIMEOUT_IS_NAMED)
            return Response.error(504, "ForwardingTimeout" if named else "InternalError", message)
        return _unpack_response(reply)

    def metrics(self) -> Mapping[str, Any]:
        errors = {"parsing": 0, "request_header_too_large": 0, "request_payload_too_large": 0}
        if self.has(Behaviour.LONG_TARGETS_ARE_COUNTED):
            errors["request_target_too_long"] = 0
        interfaces = {
            name: {
                "active": one.active,
                "errors": errors,
                "hard_cap": self.config.interfaces[name].max_sessions_hard,
                "peak": one.peak,
                "soft_cap": self.config.interfaces[name].max_sessions_soft,
            }
            for name, one in self._listeners.items()
        }
        active, peak = (sum(one[key] for one in interfaces.values()) for key in ("active", "peak"))  # type: ignore[misc]
        return {"active": active, "interfaces": interfaces, "peak": peak}

    def secrets_for_joiner(self) -> Mapping[int, bytes]:
        return dict(self.replica.secrets.items())

    def service_private_key(self) -> bytes:
        return self._service().key.private_pem

    def endorse(self, csr: str, validity: Validity) -> str:
        return self._service().endorse(csr, validity)

    # gov_types.NodeHooks

    def has(self, behaviour: Behaviour) -> bool:
        return self.config.build.has(behaviour)

    def startup_state(self) -> str:
        return self.state

    def state_root(self, tx: Tx) -> bytes:
        return self.store.tree.root(tx.snapshot + 1)

    def view_at(self, seqno: int) -> int | None:
        return self.store.view_at(seqno)

    def transaction_status(self, view: int, seqno: int) -> str:
        return "Unknown" if self.consensus is None else self.consensus.status(TxID(view, seqno))

    def committed(self) -> tuple[int, int]:
        return TxID(0, 0) if self.consensus is None else self.consensus.committed

    def ledger_secrets(self, tx: Tx) -> Mapping[int, bytes]:
        return dict(self.replica.secrets.items())

    def share_new_ledger_secret(self, tx: Tx, secret: bytes) -> None:
        secrets_table.broadcast(tx, {None: secret})

    def initiate_private_recovery(self, tx: Tx, secrets: Mapping[int, bytes]) -> None:
        if self.state != "PartOfPublicNetwork":
            raise RuntimeError(f"Node is {self.state}, expected PartOfPublicNetwork")
        secrets_table.broadcast(tx, secrets)

    def encrypted_ledger_secrets(self) -> tuple[Mapping[str, Any], ...]:
        return self.replica.secrets_history.values()

    def generate_endorsed_certificate(self, csr: str, valid_from: str, days: int) -> str:
        with _as_runtime_error():
            return self._service().endorse(csr, Validity.parse(valid_from, days))

    def generate_network_certificate(self, valid_from: str, days: int) -> str:
        with _as_runtime_error():
            return self._service().renew(Validity.parse(valid_from, days))

    def trigger_ledger_chunk(self, tx: Tx) -> None:
        assert self.consensus is not None
        self._after.setdefault(id(tx), []).append(self.consensus.end_chunk_at_next_signature)

    def trigger_snapshot(self, tx: Tx) -> None:
        assert self.consensus is not None
        self._after.setdefault(id(tx), []).append(self.consensus.snapshot_at_next_signature)

    def log(self, message: str) -> None:
        self._logger.info(message)

    def _service(self) -> ServiceIdentity:
        if self.replica.service is None:
            raise RuntimeError("this node is not part of a service")
        return self.replica.service

    # Node to node.

    def _receive(self, sender: str, payload: bytes) -> None:
        if self.consensus is None or self._ended or not self.links.accepts_from(sender):
            return
        try:
            self.consensus.receive(sender, payload)
        except Exception as error:
            self.fail(error)

    async def _answer_forwarded(self, sender: str, packed: bytes) -> bytes:
        name, request = _unpack_request(packed)
        interface = self.config.interfaces.get(name) or next(iter(self.config.interfaces.values()))
        try:
            response = await frontend.answer_forwarded(self, interface, request)
        except (NodeExit, LedgerError, raft.EntryRejected) as error:
            self.fail(error)
            raise
        await self.ledger.written()
        return _pack_response(response)


def _alt_name(address: str) -> str:
    host = address.rpartition(":")[0].strip("[]")
    return f"iPAddress:{host}" if host.replace(".", "").isdigit() or ":" in host else f"dNSName:{host}"


@contextlib.contextmanager
def _as_runtime_error() -> Any:
    try:
        yield
    except ValueError as error:
        raise RuntimeError(str(error)) from error


def _pack_request(request: Request, interface: str) -> bytes:
    body, certificate = (base64.b64encode(one).decode() for one in (request.body, request.certificate))
    return json.dumps([interface, request.method, request.target, dict(request.headers), body, certificate]).encode()


def _unpack_request(packed: bytes) -> tuple[str, Request]:
    interface, method, target, headers, body, certificate = json.loads(packed)
    return interface, Request(method, target, headers, base64.b64decode(body), base64.b64decode(certificate))


def _pack_response(response: Response) -> bytes:
    body = base64.b64encode(response.body).decode()
    return json.dumps([response.status, dict(response.headers), body]).encode()


def _unpack_response(packed: bytes) -> Response:
    status, headers, body = json.loads(packed)
    return Response(status, base64.b64decode(body), headers)
