"""Evaluates a constitution: validate, resolve, apply (CCF facts §6.3)."""

import os
from collections.abc import Callable, Mapping
from typing import Any

from simulator import service, shares
from simulator.gov_tables import BYTECODE, JWT_KEYS, MODULES, json_items, read_json, service_status, write_json
from simulator.gov_types import NodeHooks
from simulator.javascript import Access, Script, ScriptError
from simulator.kv import Tx
from simulator.versions import Behaviour

_PARAMETERS = {"validate": (1, 1), "resolve": (3, 4), "apply": (2, 2)}


def validate(tx: Tx, source: str, proposal: str, log: Callable[[str], None]) -> Any:
    """Return the result of the constitution's `validate(proposal)`. Raises ScriptError."""
    return _read_only(tx, source, log).call("validate", proposal)


def resolve(
    tx: Tx,
    source: str,
    proposal: str,
    proposer: str,
    votes: Mapping[str, bool],
    proposal_id: str,
    log: Callable[[str], None],
) -> str:
    """Return the proposal state from the constitution's `resolve`, or "" if it is not a string. Raises ScriptError."""
    ballots = [{"member_id": member, "vote": votes[member]} for member in sorted(votes)]
    state = _read_only(tx, source, log).call("resolve", proposal, proposer, ballots, proposal_id)
    return state if isinstance(state, str) else ""


def apply(tx: Tx, source: str, proposal: str, proposal_id: str, hooks: NodeHooks) -> None:
    """Run the constitution's `apply` on `tx`. Raises ScriptError."""

    def transition(previous: str | None, following: str) -> None:
        try:
            service.transition_service_to_open(tx, hooks, previous, following)
        except RuntimeError as error:
            raise RuntimeError(f"Unable to open service: {error}") from error

    def rekey() -> None:
        if service_status(tx) != "Open":
            raise RuntimeError("Could not rekey ledger")
        secret = os.urandom(shares.LEDGER_SECRET_BYTES)
        shares.issue_recovery_shares(tx, hooks.ledger_secrets(tx), new_secret=secret)
        hooks.share_new_ledger_secret(tx, secret)

    def refresh_shares() -> None:
        recovers = service_status(tx) in ("Recovering", "WaitingForRecoveryShares")
        if recovers and hooks.has(Behaviour.NO_NEW_SHARES_WHILE_RECOVERING):
            raise RuntimeError("Could not refresh recovery shares")
        shares.shuffle_recovery_shares(tx, hooks.ledger_secrets(tx))

    script = Script(tx, Access.GOVERNANCE_WRITE, hooks.log)
    script.enable("governance", {"validateConstitution": lambda text: _check_constitution(tx, text, hooks.log)})
    script.enable(
        "apply",
        {
            "transitionServiceToOpen": transition,
            "refreshAppBytecodeCache": lambda: _refresh_bytecode(tx),
            "replaceJwtKeys": lambda issuer, keys: _replace_jwt_keys(tx, issuer, keys),
            "triggerLedgerRekey": rekey,
            "triggerRecoverySharesRefresh": refresh_shares,
            "triggerLedgerChunk": lambda: hooks.trigger_ledger_chunk(tx),
            "triggerSnapshot": lambda: hooks.trigger_snapshot(tx),
            "getLatestLedgerSecretSeqno": lambda: max(hooks.ledger_secrets(tx)),
            "generateEndorsedCertificate": hooks.generate_endorsed_certificate,
            "generateNetworkCertificate": hooks.generate_network_certificate,
        },
    )
    script.load(source)
    script.call("apply", proposal, proposal_id)


def _refresh_bytecode(tx: Tx) -> None:
    """Write a placeholder for each module's bytecode. The simulator always runs the source."""
    for name, _ in list(tx.items(BYTECODE)):
        tx.remove(BYTECODE, name)
    for name, _ in list(tx.items(MODULES)):
        tx.put(BYTECODE, name, b"bytecode")


def _replace_jwt_keys(tx: Tx, issuer: str, keys: list[dict[str, Any]]) -> None:
    """Record an issuer's key IDs. The keys are not stored, because the simulator does not verify tokens."""
    for kid, rows in json_items(tx, JWT_KEYS):
        if others := [row for row in rows if row["issuer"] != issuer]:
            write_json(tx, JWT_KEYS, others, kid.encode())
        else:
            tx.remove(JWT_KEYS, kid.encode())
    for key in keys:
        rows = read_json(tx, JWT_KEYS, key["kid"].encode()) or []
        write_json(tx, JWT_KEYS, [*rows, {"issuer": issuer, "constraint": key.get("issuer")}], key["kid"].encode())


def _read_only(tx: Tx, source: str, log: Callable[[str], None]) -> Script:
    script = Script(tx, Access.GOVERNANCE_READ, log)
    script.enable("governance", {"validateConstitution": lambda text: _check_constitution(tx, text, log)})
    script.load(source)
    return script


def _check_constitution(tx: Tx, source: object, log: Callable[[str], None]) -> bool:
    """Implement ccf.gov.validateConstitution: return True, or raise a TypeError that describes the problem."""
    if not isinstance(source, str) or not source:
        raise TypeError("constitution is not a string" if not isinstance(source, str) else "constitution is empty")
    script = Script(tx, Access.GOVERNANCE_READ, log)
    try:
        script.load(source)
    except ScriptError as error:
        raise TypeError(f"proposed constitution does not evaluate: {error.reason}") from error
    for function, (fewest, most) in _PARAMETERS.items():
        arity = script.arity(function)
        if arity is None:
            raise TypeError(f"proposed constitution does not export a function named {function}")
        if not fewest <= arity <= most:
            raise TypeError(
                f"proposed constitution exports function {function} with {arity} args, expected {fewest} to {most}"
            )
    return True
