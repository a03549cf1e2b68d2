"""Stores a member's records of services on the member's computer, in the format of the member agent's state.

Each cluster and URL that leads to a service has its own file, so several files can describe one service.
"""

from __future__ import annotations

import json
import os
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path

from ccf_operator.cli.arguments.key_files import config_directory, writing_to
from ccf_operator.cli.arguments.target import Target, digest
from ccf_operator.cli.cluster.kubectl import KubectlFailed
from ccf_operator.cli.errors import Failure
from ccf_operator.cli.sessions.knowledge import read_agent_state
from ccf_operator.member import agent_state
from ccf_operator.member.durable_files import replace_file
from ccf_operator.member.errors import AccessError
from ccf_operator.member.records import Witnessed

RECORD_ERRORS = (Failure, KubectlFailed, AccessError, OSError, ValueError, RuntimeError)
"""What finding, reading or updating a record can raise. RuntimeError means that the user has no home directory."""


async def record_file(target: Target) -> Path:
    """Return the path of a network's record, which may not exist."""
    return config_directory() / "services" / f"{digest(await target.identify())}.json"


async def forget_record(target: Target) -> bool:
    """Delete a network's record, and return whether there was one. Raises Failure."""
    file = await record_file(target)
    with writing_to(file.parent), suppress(FileNotFoundError):
        file.unlink()
        return True
    return False


def read_record(file: Path) -> Witnessed | None:
    """Return the record in a file, or None if there is no file. Raises Failure if the file is unusable."""
    return read_agent_state(file).witnessed if os.path.lexists(file) else None


def write_record(file: Path, record: Witnessed) -> None:
    """Replace the record in a file. Call this inside `writing_to` for its directory."""
    document = agent_state.to_file(agent_state.Stored(agent_state.State(record), member=None))
    replace_file(file, json.dumps(document).encode())


def latest_record(file: Path, default_key: str) -> Witnessed | None:
    """Return the latest record, in any file, of the service that `file` describes.

    If `file` does not exist, look for the service with `default_key`. Raises Failure if `file` itself is unusable.
    """
    own = read_record(file)
    key = own.identity.key if own is not None else default_key
    same_service = [record for record in _readable_records(file.parent) if record.identity.key == key]
    return max(same_service, key=_seqno, default=own)


def _readable_records(directory: Path) -> Iterator[Witnessed]:
    for file in directory.glob("*.json"):
        try:
            record = read_record(file)
        except Failure:
            continue
        if record is not None:
            yield record


def _seqno(record: Witnessed) -> int:
    return record.tx_id.seqno if record.tx_id is not None else 0
