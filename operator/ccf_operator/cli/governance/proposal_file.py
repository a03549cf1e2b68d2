"""Reads the proposals and ballots that members write. CCF records both in the public part of the ledger."""

from __future__ import annotations

import json
import re
from collections.abc import Sequence
from pathlib import Path
from typing import Any

from ccf_operator.ccf.governance.actions import ActionName
from ccf_operator.ccf.governance.messages import YES, Action, MessageType, Request
from ccf_operator.ccf.versions.releases import NEWEST
from ccf_operator.cli.arguments.user_files import name_of, read_text, refusing_bad_input
from ccf_operator.cli.constitution.sample_service import make_sample
from ccf_operator.cli.constitution.trial import try_constitution, warn_about
from ccf_operator.cli.display.terminal import warn
from ccf_operator.cli.errors import Exit, Failure
from ccf_operator.cli.governance.app_check import ReportFault, check_and_complete, warn_about_fault
from ccf_operator.constitution import engine
from ccf_operator.inputs import limits, user_keys
from ccf_operator.inputs.user_text import decode_text, parse_json, refuse_fenced_script

_SHAPE = 'Write JSON in this form: {"actions": [{"name": "...", "args": {...}}]}'
_BALLOT_SHAPE = f'Write a JavaScript module that exports vote(), or JSON in this form: {{"ballot": "{YES}"}}'
_STANDARD_ACTIONS = frozenset({*ActionName, "set_user"})
"""Actions whose arguments are an object. An action of a custom constitution can take any JSON value."""


def read_proposal(file: Path) -> list[Action]:
    """Return the actions in a proposal file. Raises Failure if the file is invalid."""
    name = name_of(file)
    text = read_text(file, "the proposal", limits.PROPOSAL, "Provide the path of a JSON file with the actions")
    _refuse_private_key(text, name)
    with refusing_bad_input():
        return _actions_in(parse_json(text, name), name)


def _actions_in(proposal: Any, name: str) -> list[Action]:
    if not isinstance(proposal, dict) or not isinstance(proposal.get("actions"), list):
        raise Failure(Exit.USAGE, f'{name} is not a proposal: it has no list named "actions"', _SHAPE)
    return checked_actions(proposal["actions"], name)


def checked_actions(actions: Sequence[Any], name: str, report: ReportFault = warn_about_fault) -> list[Action]:
    """Return the actions with their certificates and keys in standard form. Raises Failure if one is invalid."""
    _refuse_private_key(json.dumps(list(actions)), name)
    with refusing_bad_input():
        return [_action(one, f"actions[{index}]", name, report) for index, one in enumerate(actions)]


def read_ballot(file: Path) -> str:
    """Return the JavaScript in a ballot file, which is a module or CCF's JSON. Raises Failure if it is invalid."""
    fix = "Specify yes, no, or the path of a JavaScript file that exports vote()"
    text = read_text(file, "the ballot", limits.PROPOSAL, fix)
    name = name_of(file)
    with refusing_bad_input():
        if not re.match(r'\s*\{\s*"', text):
            return _script_in({"ballot": text}, name)
        # The ballots in CCF's documentation continue on a new line after each \n, which JSON does not allow.
        return _script_in(parse_json(text.replace("\\n\n", "\\n"), name), name)


def check_prepared(request: Request, name: str) -> None:
    """Raise Failure if a prepared proposal or ballot is invalid. Its file may have been edited."""
    check = {MessageType.PROPOSAL: _actions_in, MessageType.BALLOT: _script_in}.get(request.type)
    if check is not None:
        with refusing_bad_input():
            check(parse_json(decode_text(request.payload, name), name), name)


def _script_in(ballot: Any, name: str) -> str:
    if not isinstance(ballot, dict) or not isinstance(script := ballot.get("ballot"), str):
        raise Failure(Exit.USAGE, f'{name} is not a ballot: it has no string named "ballot"', _BALLOT_SHAPE)
    _refuse_private_key(script, name)
    refuse_fenced_script(script, f"The ballot in {name}")
    _require_exports(script, ["vote"], f"The ballot in {name}", _BALLOT_SHAPE)
    return script


def _require_exports(script: str, functions: Sequence[str], subject: str, fix: str) -> None:
    if not engine.IS_INSTALLED:
        warn(f"{subject}: skipped the check of its syntax and exports. {engine.MISSING} {engine.INSTALL}")
        return
    try:
        exported = engine.exported_functions(script)
    except ValueError:
        raise Failure(Exit.USAGE, f"{subject} contains a NUL character or invalid Unicode", fix) from None
    except engine.Thrown as error:
        if "ccf." in script and (str(error).startswith("TypeError") or engine.untried(str(error))):
            return  # the module compiles, but loading it may need the service's tables or functions
        raise Failure(Exit.USAGE, f"{subject} cannot be loaded as JavaScript: {error}", fix) from None
    for function in functions:
        if function not in exported:
            raise Failure(Exit.USAGE, f"{subject} does not export a function named {function}", fix)


def _refuse_private_key(text: str, name: str) -> None:
    if user_keys.embeds_private_key(text):
        raise Failure(
            Exit.USAGE,
            f"{name} contains a private key, which CCF would write to the ledger unencrypted",
            "Remove the private key. CCF needs only certificates and public keys",
        )


def _action(action: Any, place: str, name: str, report: ReportFault) -> Action:
    if not isinstance(action, dict) or not isinstance(action.get("name"), str):
        raise Failure(Exit.USAGE, f'{place} in {name} is not an object with a "name" string', _SHAPE)
    args = action.get("args")
    if args and not isinstance(args, dict) and action["name"] in _STANDARD_ACTIONS:
        raise Failure(Exit.USAGE, f"{place}.args in {name} is not an object", _SHAPE)
    if args and action["name"] == ActionName.SET_CONSTITUTION and isinstance(args.get("constitution"), str):
        fix = "Provide the JavaScript of all the constitution's files, joined into one string"
        _require_exports(args["constitution"], list(engine.Function), f"{place}.args.constitution in {name}", fix)
        if engine.IS_INSTALLED:
            warn_about(try_constitution(args["constitution"], NEWEST, make_sample()))
    match action:  # A custom constitution can define another form of bundle.
        case {"name": "set_js_app", "args": {"bundle": {"modules": list()} as bundle}}:
            check_and_complete(bundle, name, report)
    if not args or action["name"] not in (ActionName.SET_MEMBER, "set_user"):
        return action
    args = dict(args)
    if isinstance(args.get("cert"), str):
        where = f"{place}.args.cert in {name}"
        certificates = user_keys.read_certificates(args["cert"], where)
        user_keys.check_single_identity(certificates, where)
        if action["name"] == ActionName.SET_MEMBER:
            user_keys.member_key(certificates[0], where)
        args["cert"] = user_keys.certificate_pem(certificates[0])
    if isinstance(key := args.get("encryption_pub_key"), str) and key:
        where = f"{place}.args.encryption_pub_key in {name}"
        args["encryption_pub_key"] = user_keys.public_key_pem(user_keys.read_encryption_public_key(key, where))
    return {**action, "args": args}
