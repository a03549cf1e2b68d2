"""Reads the proposals and ballots that members write. CCF records both in the public part of the ledger."""

from __future__ import annotations

import json
from collections.abc import Sequence
from pathlib import Path
from typing import Any

from ccf_operator.ccf.governance.actions import ActionName
from ccf_operator.ccf.governance.messages import Action
from ccf_operator.cli.arguments.user_files import name_of, read_text, refusing_bad_input
from ccf_operator.cli.errors import Exit, Failure
from ccf_operator.inputs import limits, user_keys
from ccf_operator.inputs.user_text import parse_json

_SHAPE = 'Write JSON in this form: {"actions": [{"name": "...", "args": {...}}]}'
_STANDARD_ACTIONS = frozenset({*ActionName, "set_user"})
"""Actions whose arguments are an object. An action of a custom constitution can take any JSON value."""


def read_proposal(file: Path) -> list[Action]:
    """Return the actions in a proposal file. Raises Failure if the file is invalid."""
    name = name_of(file)
    text = read_text(file, "the proposal", limits.PROPOSAL, "Provide the path of a JSON file with the actions")
    _refuse_private_key(text, name)
    with refusing_bad_input():
        proposal = parse_json(text, name)
        if not isinstance(proposal, dict) or not isinstance(proposal.get("actions"), list):
            raise Failure(Exit.USAGE, f'{name} is not a proposal: it has no list named "actions"', _SHAPE)
    return checked_actions(proposal["actions"], name)


def checked_actions(actions: Sequence[Any], name: str) -> list[Action]:
    """Return the actions with their certificates and keys in standard form. Raises Failure if one is invalid."""
    _refuse_private_key(json.dumps(list(actions)), name)
    with refusing_bad_input():
        return [_action(one, f"actions[{index}]", name) for index, one in enumerate(actions)]


def read_ballot(file: Path) -> str:
    """Return the JavaScript in a ballot file. Raises Failure if the file is invalid."""
    fix = "Specify yes, no, or the path of a JavaScript file that exports vote()"
    text = read_text(file, "the ballot", limits.PROPOSAL, fix)
    _refuse_private_key(text, name_of(file))
    return text


def _refuse_private_key(text: str, name: str) -> None:
    if user_keys.embeds_private_key(text):
        raise Failure(
            Exit.USAGE,
            f"{name} contains a private key, which CCF would write to the ledger unencrypted",
            "Remove the private key. CCF needs only certificates and public keys",
        )


def _action(action: Any, place: str, name: str) -> Action:
    if not isinstance(action, dict) or not isinstance(action.get("name"), str):
        raise Failure(Exit.USAGE, f'{place} in {name} is not an object with a "name" string', _SHAPE)
    args = action.get("args")
    if args and not isinstance(args, dict) and action["name"] in _STANDARD_ACTIONS:
        raise Failure(Exit.USAGE, f"{place}.args in {name} is not an object", _SHAPE)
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
