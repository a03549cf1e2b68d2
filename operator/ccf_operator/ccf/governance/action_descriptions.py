"""Describes the actions of a proposal in plain English, for the status and for members who are about to sign."""

from __future__ import annotations

import json
import re
from collections.abc import Callable, Iterable, Mapping
from datetime import UTC, datetime
from typing import Any

from ccf_operator.ccf.governance.actions import ActionName, certificate_seconds
from ccf_operator.ccf.governance.messages import Action, member_id
from ccf_operator.model.identity import BadCertificate, key_fingerprint, shorten
from ccf_operator.model.plurals import counted

THE_OPERATOR = "the operator"
"""The name shown for the operator member. It never votes, so it is never listed as a missing voter."""

_FIXED_DESCRIPTIONS: dict[str, str] = {
    "trigger_ledger_rekey": "encrypt new ledger entries with a new secret, and give every recovery member a new share",
    "trigger_recovery_shares_refresh": "give every recovery member a new share of the same secret",
    ActionName.TRIGGER_SNAPSHOT: "create a snapshot",
    "trigger_ledger_chunk": "start a new ledger file",
    "remove_js_app": "remove the application",
}


_UNREADABLE = (KeyError, TypeError, AttributeError, ValueError, OverflowError, RecursionError)
"""The errors that malformed arguments can raise. A member can sign a proposal with any arguments."""


def describe_action(action: Action, names: Mapping[str, str]) -> str:
    """Summarize any action as a lower-case verb phrase. `names` maps node and member IDs to their names."""
    return known_description(action, names) or f"{action.get('name')} {_summarize(action.get('args') or {})}"


def known_description(action: Action, names: Mapping[str, str]) -> str | None:
    """Summarize an action, or return None if it has no description or its arguments are malformed."""
    name, args = str(action.get("name")), action.get("args") or {}
    if name in _FIXED_DESCRIPTIONS:
        return _FIXED_DESCRIPTIONS[name]
    try:
        return _DESCRIBERS[name](args, names) if name in _DESCRIBERS else None
    except _UNREADABLE:
        return None


_POWERS = {
    "(set|remove)_member": "changes who can vote or hold a recovery share",
    "set_member_data": "sets member data, which the constitution can use to grant special rights",
    "set_constitution": "replaces the constitution, which decides all future proposals",
    "set_recovery_threshold": "changes how many members can decrypt the ledger together",
    r"(add|set|remove)_(node_code|(snp|virtual)_\w+)|(set|remove)_node_join_policy": (
        "changes which code or hardware can join the service and receive its secrets"
    ),
    "(set|remove)_js_app": "changes the application code, which can read and write private data",
    "(set|remove)_(jwt_issuer|ca_cert_bundle)|set_jwt_public_signing_keys": "changes whose tokens the service accepts",
    "(set|remove)_user|set_user_data": "changes who can use the application, or with which rights",
    "set_(service_configuration|js_runtime_options|node_data)": "changes settings of the service or its nodes",
}
"""The effects of the actions that move power, by a pattern for the action's name."""


def power_warnings(action: Action) -> list[str]:
    """Return a sentence for each way in which an action can change who controls the service or its data."""
    name, args = action["name"], action.get("args")
    effects = [effect for pattern, effect in _POWERS.items() if re.fullmatch(pattern, name)]
    if not effects and name not in _DESCRIBERS and name not in _FIXED_DESCRIPTIONS:
        effects.append("has an action that the plugin does not know. Read the constitution to see what it does")
    if name == ActionName.SET_MEMBER and isinstance(args, dict):
        if args.get("member_data"):
            effects.append(_POWERS[ActionName.SET_MEMBER_DATA])
        if args.get("recovery_role") == "Owner":
            effects.append("adds a recovery owner, who can recover the service and decrypt its ledger alone")
    return [f"The proposal {effect}." for effect in effects]


_MAX_LENGTH = 300


def _summarize(args: object) -> str:
    try:
        text = shorten(json.dumps(args))
        return (
            text if len(text) <= _MAX_LENGTH else f"{text[:_MAX_LENGTH]}… and {len(text) - _MAX_LENGTH} more characters"
        )
    except _UNREADABLE:
        return "with arguments that cannot be shown"


def describe_actions(actions: Iterable[Action], names: Mapping[str, str]) -> list[str]:
    """Describe each action as a lower-case verb phrase."""
    return [describe_action(action, names) for action in actions]


def _opening(args: Mapping[str, Any], names: Mapping[str, str]) -> str:
    following, previous = key_in(args["next_service_identity"]), key_in(args.get("previous_service_identity"))
    origin = f", recovered from the service with key {previous[:8]}…" if previous else ""
    return f"open the service with key {(following or 'unreadable')[:8]}…{origin}"


def _node(args: Mapping[str, Any], names: Mapping[str, str]) -> str:
    return _named(str(args["node_id"]), names)


def _named(identity: str, names: Mapping[str, str]) -> str:
    return f"{names[identity]} ({identity[:8]}…)" if identity in names else f"{identity[:8]}… (name unknown)"


def _member(args: Mapping[str, Any], names: Mapping[str, str]) -> str:
    identity = str(args["member_id"]) if "member_id" in args else member_id(str(args["cert"]))
    if names.get(identity) == THE_OPERATOR:
        return f"the operator member ({identity[:8]}…)"
    return f"member {_named(identity, names)}" if identity in names else f"member {identity[:8]}…"


def _validity(args: Mapping[str, Any]) -> str:
    days, begins = args.get("validity_period_days"), certificate_seconds(args["valid_from"])
    start = args["valid_from"] if begins is None else f"{datetime.fromtimestamp(begins, UTC):%Y-%m-%d %H:%M:%S} UTC"
    return f"from {start}" + (f" for {counted(days, 'day')}" if days is not None else "")


_DESCRIBERS: dict[str, Callable[[Mapping[str, Any], Mapping[str, str]], str]] = {
    ActionName.TRANSITION_SERVICE_TO_OPEN: _opening,
    ActionName.TRANSITION_NODE_TO_TRUSTED: lambda a, n: (
        f"trust node {_node(a, n)} and add it to the service, with a certificate valid {_validity(a)}"
    ),
    ActionName.REMOVE_NODE: lambda a, n: f"permanently remove node {_node(a, n)} from the service",
    "set_node_certificate_validity": lambda a, n: f"renew the certificate of node {_node(a, n)}, valid {_validity(a)}",
    ActionName.SET_ALL_NODES_CERTIFICATE_VALIDITY: lambda a, n: (
        f"renew the certificates of all nodes, valid {_validity(a)}"
    ),
    ActionName.SET_SERVICE_CERTIFICATE_VALIDITY: lambda a, n: f"renew the service's certificate, valid {_validity(a)}",
    ActionName.SET_RECOVERY_THRESHOLD: lambda a, n: (
        f"set the number of shares required for a recovery to {int(a['recovery_threshold'])}"
    ),
    ActionName.SET_MEMBER: lambda a, n: (
        f"add or replace {_member(a, n)}"
        + (", with a recovery share" if a.get("encryption_pub_key") else "")
        + (", as an owner who can recover the service alone" if a.get("recovery_role") == "Owner" else "")
    ),
    ActionName.REMOVE_MEMBER: lambda a, n: f"remove {_member(a, n)}",
    ActionName.SET_CONSTITUTION: lambda a, n: (
        f"replace the whole constitution ({len(a['constitution'])} characters of JavaScript)"
    ),
    "set_js_app": lambda a, n: (
        f"install an application of {counted(len(a['bundle']['modules']), 'module')} and "
        f"{counted(len(a['bundle']['metadata']['endpoints']), 'endpoint')}, replacing the current application"
    ),
}


def key_in(pem: object) -> str | None:
    """Return the public key fingerprint of a certificate in an action, or None if the value is not a certificate."""
    try:
        return key_fingerprint(pem) if isinstance(pem, str) else None
    except BadCertificate:
        return None
