"""Implements the commands `trust` and `reserve-share`, whether or not the agent is running.

A command leaves the certificate in the state directory. The holder of the lock applies it between two polls, so the
state always has a single writer.
"""

import os
import time
from contextlib import suppress
from dataclasses import replace

from ccf_operator.agent import audit_log
from ccf_operator.agent.state_directory import InUse, Request, StateDirectory
from ccf_operator.inputs import limits, user_keys
from ccf_operator.inputs.user_text import BadInput
from ccf_operator.member.agent_state import State, Stored, reserve_share, trust
from ccf_operator.member.durable_files import replace_file
from ccf_operator.member.records import Identity
from ccf_operator.model.identity import BadCertificate, key_fingerprint
from ccf_operator.runtime.disk_sync import sync_directory

WAIT = 180.0
"""How long the command waits for a running agent, in seconds. A slow service can delay a poll for minutes."""
_EFFECTS = {
    Request.RESERVE_SHARE: (reserve_share, audit_log.Event.SHARE_RESERVED),
    Request.TRUST: (trust, audit_log.Event.TRUSTED),
}


def read_identity(content: bytes, name: str) -> Identity:
    """Return the identity of the first certificate in the content of the file `name`. Raises BadInput."""
    pem = user_keys.certificate_pem(user_keys.read_certificates(content, name)[0])
    try:
        return Identity(pem, key_fingerprint(pem))
    except BadCertificate:
        raise BadInput(f"{name} has a key of an unknown type", "Provide the service's certificate") from None


def submit(directory: StateDirectory, request: Request, identity: Identity) -> State:
    """Leave a request, and return the state when it is applied, or after `WAIT`. Raises BadInput or OSError."""
    directory.load_existing()
    if (owner := directory.state_file.stat().st_uid) != os.geteuid():
        raise BadInput(f"{directory.state_file} belongs to user {owner}", "Run this command as the agent's user")
    replace_file(directory.request_file(request), identity.certificate.encode())
    deadline = time.monotonic() + WAIT
    while request in directory.pending_requests() and time.monotonic() < deadline:
        with suppress(InUse), directory.lock(wait=0.1):
            for pending in directory.pending_requests():
                apply(directory, pending, directory.load_existing())
    return directory.load_existing().state


def apply(directory: StateDirectory, request: Request, stored: Stored) -> tuple[Stored, dict[str, str] | None]:
    """Apply a request, if it is pending. Return the state and the fields of its entry in the audit log.

    The caller holds the lock. Raises BadInput or OSError. The request then stays, and applying it again gives the same
    state.
    """
    file = directory.request_file(request)
    try:
        identity = read_identity(limits.read_file(file, limits.KEY_FILE), str(file))
    except FileNotFoundError:
        return stored, None
    except BadInput, limits.LimitExceeded:
        raise BadInput(f"{file} is damaged", f"Delete it, and run the {request} command again") from None
    change, event = _EFFECTS[request]
    previous = stored.state.witnessed
    stored = replace(stored, state=change(stored.state, identity))
    entry = {"service": identity.key, "previous": previous.identity.key}
    if previous.tx_id is not None and stored.state.witnessed.tx_id is None:
        entry["discardedTxId"] = str(previous.tx_id)
    # The entry comes first, so that a crash or a full disk cannot discard the TxID without a trace.
    audit_log.append(directory.audit_file, event, **entry)
    directory.save(stored)
    file.unlink()
    sync_directory(directory.path)
    return stored, entry
