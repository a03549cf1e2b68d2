"""Stores the agent's state, and makes sure that only one process changes it.

The state records which service got the member's share. If it cannot be read, the agent therefore refuses to start, and
never replaces it with an empty one.
"""

import fcntl
import json
import os
import time
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass, replace
from enum import StrEnum
from pathlib import Path

from pydantic import ValidationError

from ccf_operator.inputs import limits
from ccf_operator.inputs.user_text import BadInput, decode_text, parse_json
from ccf_operator.member.agent_state import Stored, WitnessTimes, from_file, to_file
from ccf_operator.member.durable_files import TEMPORARY_SUFFIX, replace_file
from ccf_operator.model.stored_formats import AGENT_STATE, WITNESS_TIMES, NewerFormat
from ccf_operator.runtime.disk_sync import sync_directory

_KEEP_IT = (
    "Do not restore an older copy, because it may not record that your share was released. During a recovery, use the "
    "plugin instead of the agent. When the service is open, start the agent with an empty directory"
)
_LOCK_PAUSE = 0.1


class InUse(BadInput):
    """Another process holds the lock of the state directory."""


class Request(StrEnum):
    """Lists the commands that change the state, in the order in which pending ones are applied."""

    RESERVE_SHARE = "reserve-share"
    TRUST = "trust"


@dataclass(frozen=True)
class StateDirectory:
    """The files of one agent. Only the holder of the lock may write the state and the audit log."""

    path: Path

    @property
    def state_file(self) -> Path:
        return self.path / "state.json"

    @property
    def times_file(self) -> Path:
        return self.path / "witness-times.json"

    @property
    def audit_file(self) -> Path:
        return self.path / "audit.jsonl"

    def request_file(self, request: Request) -> Path:
        """Return the file with the certificate that a command has named, until the holder of the lock applies it."""
        return self.path / f"{request}.pem"

    def pending_requests(self) -> list[Request]:
        """Return the requests that have not been applied yet."""
        return [one for one in Request if os.path.exists(self.request_file(one))]

    def create(self) -> None:
        """Create the directory if it does not exist. Raises OSError."""
        if missing := [one for one in (self.path, *self.path.parents) if not one.exists()]:
            self.path.mkdir(mode=0o700, parents=True, exist_ok=True)
            for one in missing:
                sync_directory(one.parent)

    @contextmanager
    def lock(self, wait: float = 0.0) -> Iterator[None]:
        """Hold the lock, which also ends with the process. Raises InUse after `wait` seconds, or OSError."""
        with open(os.open(self.path / "lock", os.O_RDWR | os.O_CREAT, 0o600), "rb") as file:
            deadline = time.monotonic() + wait
            while not _try_lock(file.fileno()):
                if time.monotonic() >= deadline:
                    raise InUse(f"Another agent is using {self.path}", "Run only one agent for each member and service")
                time.sleep(_LOCK_PAUSE)
            for leftover in self.path.glob(f".*.json.*{TEMPORARY_SUFFIX}"):
                leftover.unlink()
            yield

    def is_in_use(self) -> bool:
        """Return whether a process holds the lock. This changes no file. Raises OSError."""
        try:
            with (self.path / "lock").open("rb") as file:
                return not _try_lock(file.fileno(), fcntl.LOCK_SH)
        except FileNotFoundError:
            return False

    def load(self) -> Stored | None:
        """Return the stored state, or None if no agent has used the directory. Raises BadInput or OSError."""
        name = str(self.state_file)
        if not os.path.lexists(self.state_file):
            if os.path.lexists(self.audit_file):
                raise BadInput(f"{name} is missing, although {self.path} has an audit log", _KEEP_IT)
            return None
        try:
            document = parse_json(decode_text(limits.read_file(self.state_file, limits.AGENT_STATE), name), name)
            if isinstance(document, dict):
                AGENT_STATE.check(document.get("version"), name)
            stored = from_file(document)
            return replace(stored, state=replace(stored.state, times=self._load_times()))
        except NewerFormat as error:
            raise BadInput(str(error), "Do not delete the file") from None
        except (BadInput, limits.LimitExceeded) as error:
            cause = error.problem if isinstance(error, BadInput) else str(error)
            raise BadInput(f"Cannot use {name}: {cause}", _KEEP_IT) from None

    def _load_times(self) -> WitnessTimes | None:
        """Return None for a missing or damaged file, which fails `maxBlindTime` until the agent witnesses again."""
        try:
            content = limits.read_file(self.times_file, limits.AGENT_STATE)
            WITNESS_TIMES.check_json(content, str(self.times_file))
            return WitnessTimes.model_validate_json(content)
        except FileNotFoundError, ValidationError, limits.LimitExceeded:
            return None

    def load_existing(self) -> Stored:
        """Return the stored state. Raises BadInput, also if there is none, or OSError."""
        if (stored := self.load()) is None:
            raise BadInput(f"{self.path} has no state", "Check --state-dir")
        return stored

    def save(self, stored: Stored) -> None:
        """Replace the state durably. Raises OSError."""
        content = json.dumps(to_file(stored)).encode() + b"\n"
        try:
            limits.AGENT_STATE.check(len(content), "the state")
            limits.check_json(content.decode(), "the state")
        except limits.LimitExceeded as error:  # the next start could not read it
            raise OSError(str(error)) from None
        replace_file(self.state_file, content)
        if stored.state.times is not None:  # written last, so that a crash can only make the record look older
            replace_file(self.times_file, stored.state.times.model_dump_json().encode() + b"\n")
        else:
            self.times_file.unlink(missing_ok=True)


def _try_lock(descriptor: int, kind: int = fcntl.LOCK_EX) -> bool:
    try:
        fcntl.flock(descriptor, kind | fcntl.LOCK_NB)
    except BlockingIOError:
        return False
    return True
