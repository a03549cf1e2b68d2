"""Implements the commands of `ccf-member-agent`. Each raises BadInput, or OSError for the state directory."""

import asyncio
import gc
import json
import os
import resource
import sys
from argparse import Namespace
from collections.abc import Callable
from contextlib import ExitStack
from dataclasses import replace
from functools import cache
from pathlib import Path

from ccf_operator import __version__
from ccf_operator.agent import audit_log, configuration, member_requests, monitoring
from ccf_operator.agent.audit_log import Event
from ccf_operator.agent.configuration import Configuration
from ccf_operator.agent.loop import Agent
from ccf_operator.agent.sites import Sites
from ccf_operator.agent.state_directory import Request, StateDirectory
from ccf_operator.agent.status import describe_status
from ccf_operator.ccf.states import ServiceState
from ccf_operator.inputs.user_text import BadInput
from ccf_operator.member.agent_state import Stage, State, Stored, initial_state
from ccf_operator.member.records import Identity
from ccf_operator.runtime import json_log as log
from ccf_operator.runtime.cancellation import cancel_and_wait
from ccf_operator.runtime.signals import not_ignored

_LOCK_WAIT = 1.0
"""A command that changes the state holds the lock for a moment, and so does an agent that is exiting."""


def run(options: Namespace) -> int:
    """Run the agent until it receives SIGTERM or SIGINT."""
    config = configuration.load(options)
    directory = StateDirectory(options.state_dir)
    read_service = cache(lambda: configuration.read(options.service_cert, "--service-cert"))  # a pipe is read once
    _starting_state(directory, config, options, read_service)  # refuse bad input before anything is created
    with ExitStack() as stack:
        directory.create()
        stack.enter_context(directory.lock(_LOCK_WAIT))
        stored, is_changed = _starting_state(directory, config, options, read_service)
        sites = Sites((config.url, *config.site_urls), config.other_urls)
        agent = Agent(sites, config.settings, config.keys, directory, stored)
        host, port = options.listen
        try:
            address = stack.enter_context(monitoring.serve(host, port, lambda: agent.report))
        except OSError as error:
            problem = f"Cannot listen on {host}, port {port}: {error.strerror}"
            raise BadInput(problem, "Choose another address with --listen") from None
        if is_changed:
            directory.save(stored)
        _record_start(directory, config, stored)
        _warn_of_ignored_certificate(stored.state, options.service_cert)
        log.info("Listening", address=address)
        resource.setrlimit(resource.RLIMIT_CORE, (0, 0))  # a core dump would contain the keys
        gc.freeze()
        # Unlike `asyncio.run`, this does not wait for a DNS lookup that hangs in a thread.
        asyncio.new_event_loop().run_until_complete(_run_until_signal(agent))
        log.info("Stopped")
    return 0


def _starting_state(
    directory: StateDirectory, config: Configuration, options: Namespace, read_service: Callable[[], bytes]
) -> tuple[Stored, bool]:
    """Return the state to start with, and whether it differs from the one on the disk."""
    member, service = config.settings.member_id, options.service_cert
    if (stored := directory.load()) is None:
        if service is None:
            fix = "Check --state-dir. For the first start, name the service that you trust with --service-cert"
            raise BadInput(f"{directory.path} has no state", fix)
        identity = member_requests.read_identity(read_service(), str(service))
        return Stored(initial_state(identity), member), True
    if member in (None, stored.member):
        return stored, False
    # Another member's directory does not record where this member's share went. That mix-up needs two current members.
    governance = stored.state.witnessed.governance
    may_be_mixed_up = governance is None or {member, stored.member} <= {one.member_id for one in governance.members}
    if may_be_mixed_up and stored.member not in (None, options.previous_member):
        problem = f"{directory.state_file} belongs to member {stored.member}, but --cert is of member {member}"
        raise BadInput(
            problem,
            "Check --cert. Each member needs its own --state-dir. If you corrected or rotated your certificate, set "
            "--previous-member (member.previousId in the chart) to the first of these IDs",
        )
    return replace(stored, member=member), True


def _warn_of_ignored_certificate(state: State, file: Path | None) -> None:
    """Warn if --service-cert names an unknown service. A restart does not need the file, so it may be gone."""
    if file is None or str(file) == "-" or not os.path.isfile(file):  # reading a pipe could block
        return
    try:
        key = member_requests.read_identity(configuration.read(file, "--service-cert"), str(file)).key
    except BadInput as error:
        log.warning("The agent ignores --service-cert, because it already has a state.", error=error.problem)
        return
    if not state.has_known(key):
        log.warning(
            "The agent ignores --service-cert, which names a service that it has never known. Only the first start "
            "uses this option. If the agent refuses a recovery, follow docs/runbooks/agent-refused.md instead of this "
            "advice. Warning: The trust command permanently discards the agent's record of its service. Only if the "
            "first certificate was wrong, and you have compared the new key with the other members, run: "
            "ccf-member-agent trust --state-dir DIR CERT",
            ignored=key,
            service=state.witnessed.identity.key,
        )


def _record_start(directory: StateDirectory, config: Configuration, stored: Stored) -> None:
    settings = config.settings
    fields = {
        "version": __version__,
        "mode": settings.mode,
        "member": settings.member_id,
        "url": config.url,
        "policySha256": config.policy_digest,
        "service": stored.state.witnessed.identity.key,
    }
    log.info("Started", **fields)
    try:
        audit_log.append(directory.audit_file, Event.STARTED, **fields)
    except OSError as error:  # the loop meets the same error, and raises an alert
        log.error("Cannot write the audit log", error=str(error))


async def _run_until_signal(agent: Agent) -> None:
    stop = asyncio.Event()
    for number in not_ignored("SIGTERM", "SIGINT"):
        asyncio.get_running_loop().add_signal_handler(number, stop.set)
    task = asyncio.create_task(agent.run())
    task.add_done_callback(lambda _: stop.set())
    await stop.wait()
    await cancel_and_wait(task)
    if not task.cancelled():
        task.result()


def status(options: Namespace) -> int:
    """Print the verdict and the next step, then the stored state and the last decision."""
    directory = StateDirectory(options.state_dir)
    stored = directory.load_existing()
    decision = audit_log.last_entry(directory.audit_file, Event.DECISION)
    document = describe_status(stored, decision, is_running=directory.is_in_use())
    print(json.dumps(document, indent=2))
    return 0


def trust(options: Namespace) -> int:
    """Make the agent follow the service that has a certificate."""
    directory, identity = StateDirectory(options.state_dir), _named_service(options)
    if not options.force:
        _refuse_mistaken_certificate(directory, Request.TRUST, identity)
    if member_requests.submit(directory, Request.TRUST, identity).witnessed.identity.key != identity.key:
        return _not_applied(directory, Request.TRUST)
    print(f"The agent follows the service with key {identity.key}.")
    # A running agent applies the request itself, so only its entry shows which TxID it had by then.
    entry = audit_log.last_entry(directory.audit_file, Event.TRUSTED) or {}
    if entry.get("service") == identity.key and "discardedTxId" in entry:
        print(f"It discarded its record of the service with key {entry['previous']}.")
        print(f"The last TxID that it saw there was {entry['discardedTxId']}. The audit log keeps this TxID.")
    return 0


def reserve_share(options: Namespace) -> int:
    """Record that the member submits its share by hand to the recovered service that has a certificate."""
    directory, identity = StateDirectory(options.state_dir), _named_service(options)
    before = directory.load_existing().state
    if identity.key in (before.witnessed.identity.key, *before.left):
        problem = "CERT is the certificate of a service that the agent follows or has left"
        raise BadInput(problem, "Provide the certificate of the recovered service that is waiting for shares")
    if not options.force:
        _refuse_mistaken_certificate(directory, Request.RESERVE_SHARE, identity)
    state = member_requests.submit(directory, Request.RESERVE_SHARE, identity)
    if not state.has_reserved_share(identity.key):
        return _not_applied(directory, Request.RESERVE_SHARE)
    if others := {one.identity.key for one in state.current_successors(Stage.SHARE_RELEASED)} - {identity.key}:
        print(
            f"Your share was already released to the service with key {min(others)}. The agent now signs for neither "
            "service. If you submit your share, both services could open.",
            file=sys.stderr,
        )
        return 1
    print(f"The agent signs for no recovered service except the one with key {identity.key}.")
    return 0


def _named_service(options: Namespace) -> Identity:
    name = "The standard input" if str(options.certificate) == "-" else str(options.certificate)
    return member_requests.read_identity(configuration.read(options.certificate, "CERT"), name)


def _refuse_mistaken_certificate(directory: StateDirectory, request: Request, identity: Identity) -> None:
    """Raise BadInput if the last decision contradicts the request. This catches a wrong file, not a false service."""
    directory.load_existing()
    if (decision := audit_log.last_entry(directory.audit_file, Event.DECISION)) is None:
        return
    seen = decision.get("evidence", {}).get("service")
    if not seen:
        problem = "The agent read no service in its last poll, so it cannot confirm CERT"
        fix = "Try again when the agent reaches the service"
    elif seen["key"] != identity.key:
        problem = f"CERT has the key {identity.key}, but the agent last saw the service with key {seen['key']}"
        fix = "Get the service's current certificate, and compare its key with the other members"
    elif request is Request.TRUST and seen["status"] != ServiceState.OPEN:
        problem = "The service is not open yet, and trust would discard the record that the checks need"
        fix = "Accept the service with the plugin, and run this command after it opens"
    else:
        return
    raise BadInput(problem, f"{fix}. If you are sure, add --force. You cannot undo this command")


def _not_applied(directory: StateDirectory, request: Request) -> int:
    file = directory.request_file(request)
    print(f"The agent has not applied the request. Check its log. To cancel, delete {file}.", file=sys.stderr)
    return 1
