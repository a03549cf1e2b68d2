"""The consensus messages between nodes, and their wire format."""

import json
import struct
from dataclasses import asdict, dataclass

from simulator.kv import TxID


class BadMessage(ValueError):
    """The bytes are not a consensus message."""


@dataclass(frozen=True)
class AppendEntries:
    """A leader's entries after `previous`, all from one view. A message without entries is a heartbeat."""

    view: int  # the leader's view
    previous: TxID  # the entry just before these in the leader's log
    last: TxID  # the last entry, or `previous` in a heartbeat
    commit: int  # the leader's commit seqno
    entries: tuple[bytes, ...] = ()


@dataclass(frozen=True)
class AppendEntriesResponse:
    """If `matched`, the logs agree up to `upto`. Otherwise, `upto` is the best guess of where they agree."""

    upto: TxID  # if matched, the view is the follower's current view
    matched: bool


@dataclass(frozen=True)
class RequestVote:
    view: int
    last_committable: TxID  # last signature of the candidate's log


@dataclass(frozen=True)
class RequestVoteResponse:
    view: int
    granted: bool


@dataclass(frozen=True)
class RequestPreVote:
    """Asks whether the receiver would vote for the sender. `view` is the view before that election."""

    view: int
    last_committable: TxID


@dataclass(frozen=True)
class RequestPreVoteResponse:
    view: int
    granted: bool


@dataclass(frozen=True)
class ProposeRequestVote:
    """A retiring leader asks its successor to call an election now."""

    view: int


Message = (
    AppendEntries
    | AppendEntriesResponse
    | RequestVote
    | RequestVoteResponse
    | RequestPreVote
    | RequestPreVoteResponse
    | ProposeRequestVote
)

_LENGTH = struct.Struct(">I")


def encode(message: Message) -> bytes:
    fields = asdict(message)
    entries: tuple[bytes, ...] = fields.pop("entries", ())
    header = json.dumps([type(message).__name__, fields, [len(entry) for entry in entries]]).encode()
    return b"".join((_LENGTH.pack(len(header)), header, *entries))


def decode(data: bytes) -> Message:
    """Decode the output of `encode`. Raises BadMessage."""
    try:
        (size,) = _LENGTH.unpack_from(data)
        offset = _LENGTH.size + size
        kind, fields, sizes = json.loads(data[_LENGTH.size : offset])
        entries = []
        for length in sizes:
            entries.append(data[offset : offset + length])
            offset += length
        if offset != len(data):
            raise BadMessage(f"{len(data)} bytes where {offset} are told")
        return _build(kind, fields, tuple(entries))
    except (struct.error, KeyError, TypeError, ValueError) as error:
        raise BadMessage(str(error)) from error


def _build(kind: str, fields: dict[str, object], entries: tuple[bytes, ...]) -> Message:
    match kind, fields:
        case "AppendEntries", {"view": int(view), "previous": previous, "last": last, "commit": int(commit)}:
            return AppendEntries(view, _txid(previous), _txid(last), commit, entries)
        case "AppendEntriesResponse", {"upto": upto, "matched": bool(matched)}:
            return AppendEntriesResponse(_txid(upto), matched)
        case "RequestVote", {"view": int(view), "last_committable": last}:
            return RequestVote(view, _txid(last))
        case "RequestVoteResponse", {"view": int(view), "granted": bool(granted)}:
            return RequestVoteResponse(view, granted)
        case "RequestPreVote", {"view": int(view), "last_committable": last}:
            return RequestPreVote(view, _txid(last))
        case "RequestPreVoteResponse", {"view": int(view), "granted": bool(granted)}:
            return RequestPreVoteResponse(view, granted)
        case "ProposeRequestVote", {"view": int(view)}:
            return ProposeRequestVote(view)
    raise BadMessage(f"no message {kind!r} with {sorted(fields)}")


def _txid(value: object) -> TxID:
    match value:
        case [int(view), int(seqno)]:
            return TxID(view, seqno)
    raise BadMessage(f"{value!r} is no transaction id")
