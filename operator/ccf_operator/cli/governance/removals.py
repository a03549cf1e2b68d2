"""Remembers the users and members whose removal you supported. CCF's API does not list the removed ones.

All networks share the record, because a leaked key stays leaked after you restore, rename or recreate a network.
"""

from __future__ import annotations

from collections.abc import Iterable
from pathlib import Path

from pydantic import BaseModel

from ccf_operator.ccf.governance.messages import Action
from ccf_operator.cli.arguments.key_files import config_directory, writing_to
from ccf_operator.cli.arguments.saved_keys import read_record
from ccf_operator.cli.governance.proposal_check import arguments_of
from ccf_operator.cli.sessions.service_record import warning_if_not_recorded
from ccf_operator.member.durable_files import replace_file
from ccf_operator.model.stored_formats import REMOVALS

_ID_ARGUMENTS = {"remove_user": "user_id", "remove_member": "member_id"}


class _Stored(BaseModel):
    version: int = REMOVALS.version
    ids: list[str]


def removed_by(actions: Iterable[Action]) -> set[str]:
    """Return the IDs of the users and members that the actions remove."""
    removing = (action for action in actions if action["name"] in _ID_ARGUMENTS)
    return {str(arguments_of(action).get(_ID_ARGUMENTS[action["name"]])) for action in removing}


def recorded() -> set[str]:
    """Return the recorded IDs. Raises Failure if the record is invalid."""
    stored = read_record(_file(), _Stored, REMOVALS)
    return set(stored.ids) if stored else set()


def record(actions: Iterable[Action]) -> None:
    """Record whom the actions remove. An error is only a warning, because it must not delay the removal."""
    if removed := removed_by(actions):
        with warning_if_not_recorded(), writing_to(_file().parent):
            stored = _Stored(ids=sorted(recorded() | removed))
            replace_file(_file(), stored.model_dump_json(indent=2).encode())


def _file() -> Path:
    return config_directory() / "removals" / "ids.json"
