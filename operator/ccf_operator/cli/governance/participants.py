"""Identifies the users and members that a command line names, and checks changes to them against the service."""

from __future__ import annotations

import json
import os
import re
from collections.abc import Mapping, Sequence
from contextlib import suppress
from pathlib import Path
from typing import Any

from ccf_operator.ccf.governance.actions import ActionName, set_user
from ccf_operator.ccf.governance.equivalence import are_equivalent
from ccf_operator.ccf.governance.messages import Action, member_id
from ccf_operator.ccf.governance.parsing import UserRow, parse_members, parse_service_info, parse_users
from ccf_operator.ccf.response_parsing import parse_version
from ccf_operator.ccf.states import VotingState
from ccf_operator.ccf.versions.capabilities import Capability, supports
from ccf_operator.ccf.versions.version import CCFVersion
from ccf_operator.cli.arguments.key_files import KeyPair
from ccf_operator.cli.arguments.user_files import name_of, read_bytes, refusing_bad_input
from ccf_operator.cli.display.terminal import warn
from ccf_operator.cli.errors import Exit, Failure
from ccf_operator.cli.governance import consortium
from ccf_operator.cli.governance.consortium import common_name
from ccf_operator.cli.governance.member_changes import Membership, recovery_warning
from ccf_operator.cli.governance.proposal_check import arguments_of
from ccf_operator.cli.governance.proposal_messages import Proposed
from ccf_operator.cli.sessions.session import Session
from ccf_operator.inputs import user_keys
from ccf_operator.inputs.user_text import parse_json
from ccf_operator.model.identity import BadCertificate, key_fingerprint

_ID = "[0-9a-fA-F]{64}"


def read_certificate(file: Path) -> str:
    """Return the certificate in a file as PEM, without anything else that the file contains. Raises Failure."""
    with refusing_bad_input():
        certificates = user_keys.read_certificates(read_bytes(file, "the certificate"), name_of(file))
        user_keys.check_single_identity(certificates, name_of(file))
    return user_keys.certificate_pem(certificates[0])


def stored_certificate(files: KeyPair) -> str | None:
    """Return the certificate of a key pair, or None if it does not exist. Raises Failure."""
    return read_certificate(files.public) if os.path.lexists(files.public) else None


def parse_data(text: str | None) -> dict[str, Any] | None:
    """Return the value of --data. Raises BadInput or Failure."""
    if text is None:
        return None
    if user_keys.embeds_private_key(text) or user_keys.embeds_private_key(json.dumps(parse_json(text, "--data"))):
        raise Failure(Exit.USAGE, "--data contains a private key.", "Remove it. CCF stores the data unencrypted.")
    if not isinstance(data := parse_json(text, "--data"), dict):
        raise Failure(Exit.USAGE, "--data is not a JSON object.", """Use this form: --data '{"role": "auditor"}'""")
    return data


def stated_id(who: str) -> str | None:
    """Return the ID if `who` is a complete ID or a certificate file. Raises Failure if the file is invalid."""
    if re.fullmatch(_ID, who):
        return who.lower()
    is_file = os.path.isfile(who) or who == "-" or "/" in who or os.sep in who or who.endswith(".pem")
    return member_id(read_certificate(Path(who))) if is_file else None


def find(kind: str, who: str, names: Mapping[str, str | None]) -> str:
    """Return the only ID in `names` that has this name or a prefix of at least 8 digits. Raises Failure."""
    if re.fullmatch(_ID, who):  # Anyone can put another's ID in a certificate as a name.
        names = dict.fromkeys(names)
    found = [one for one, name in names.items() if name == who or (len(who) >= 8 and one.startswith(who.lower()))]
    if not found:
        raise Failure(Exit.NOT_FOUND, f"The service has no {kind} {who}.", "Check the name, ID or certificate file.")
    if len(found) > 1:
        why = f"More than one {kind} matches {who}: {', '.join(found)}"
        raise Failure(Exit.USAGE, why, "Specify the ID or the certificate file.")
    return found[0]


async def users(session: Session) -> dict[str, UserRow]:
    """Return the service's users by ID."""
    return {one.user_id: one for one in await session.read("/gov/service/users", parse_users)}


async def warn_about_shared_keys(session: Session, actions: Sequence[Action]) -> None:
    """Warn if a new member or user has the key of another. This is no error, because a renewal can keep its key."""
    additions = [action for action in actions if action["name"] in ("set_member", "set_user")]
    if not additions:
        return
    members = await session.read("/gov/service/members", parse_members)
    holders = [("member", member.certificate, member.encryption_key) for member in members]
    holders += [("user", user.certificate, None) for user in (await users(session)).values()]
    for action in additions:
        pem = str(arguments_of(action).get("cert"))
        encryption = str(arguments_of(action).get("encryption_pub_key")).split()
        for role, other, key in holders:
            with suppress(BadCertificate):
                is_shared = key_fingerprint(other) == key_fingerprint(pem) or (key or "-").split() == encryption
                if is_shared and (f"set_{role}", member_id(other)) != (action["name"], member_id(pem)):
                    warn(f"The {role} {member_id(other)[:8]}… has the same key. Give each member and user its own.")


def user_names(rows: Mapping[str, UserRow]) -> dict[str, str | None]:
    """Map user IDs to the common names in their certificates."""
    return {user: common_name(row.certificate) for user, row in rows.items()}


async def has_data(session: Session, user: UserRow, data: object) -> bool:
    """Return whether a user is known to have this data. It compares JSON, in which true differs from 1."""
    try:
        version = CCFVersion.parse(await session.read("/node/version", parse_version))
    except ValueError:
        return False
    expected = data if supports(version, Capability.PLAIN_USER_DATA) else {"user_data": data}
    return json.dumps(expected, sort_keys=True) == json.dumps(user.details, sort_keys=True)


def proposed_user(
    session: Session, listed: Sequence[Proposed], name: str, stored: str | None, data: object
) -> str | None:
    """Return the certificate of an open proposal that adds a user with this name or the `stored` certificate.

    Raises Failure if proposals for this name differ from each other or from the command.
    """
    found: dict[str, bool] = {}
    for one in listed:
        for action in one.actions if one.state == VotingState.OPEN else ():
            pem = str(arguments_of(action).get("cert"))
            if action["name"] == "set_user" and (pem == stored or common_name(pem) == name):
                found[pem] = found.get(pem) or are_equivalent(one.actions, [set_user(pem, data)])
    if len(found) > 1 or not all(found.values()):
        raise Failure(
            Exit.USAGE,
            f"The open proposals for user {name} differ from each other or from this command.",
            f"Check --data, or specify --user-cert. To see them, run:\n  {session.access.command('proposals')}",
        )
    return next(iter(found), None)


async def membership(session: Session) -> Membership:
    """Return the service's members and its recovery threshold. Raises Failure if either cannot be read."""
    _, threshold = await session.read("/gov/service/info", parse_service_info)
    if threshold is None:
        raise Failure(Exit.NOT_NOW, "The service reports no recovery threshold.", "Retry when the service is open.")
    return Membership(tuple(await consortium.members(session)), threshold)


async def warn_about_recovery(session: Session, actions: Sequence[Action]) -> None:
    """Warn if a proposal that a member wrote would put a recovery at risk."""
    relevant = (ActionName.SET_MEMBER, ActionName.REMOVE_MEMBER, ActionName.SET_RECOVERY_THRESHOLD)
    if not any(action["name"] in relevant for action in actions):
        return
    if warning := recovery_warning(await membership(session), actions):
        warn(warning)
