"""The member agent's durable state, its transitions and its JSON document. The plugin reads it with `--witness`.

No transition removes the record of a released share, so the agent never releases a second one for the same identity.
"""

from __future__ import annotations

from contextlib import suppress
from dataclasses import dataclass, replace
from enum import StrEnum
from typing import Any, Literal

from pydantic import AwareDatetime, BaseModel, ConfigDict, Field, StrictBool, ValidationError

from ccf_operator.inputs.user_text import BadInput
from ccf_operator.member import witness_file
from ccf_operator.member.records import Identity, Witnessed
from ccf_operator.model.identity import BadCertificate, key_fingerprint

FORMAT_VERSION = 1
# The cluster can offer any number of services, so only the latest ones that the agent did not sign for are kept.
MAX_VERIFIED = 4
_MAX_OPENED = 2  # two keys already exclude every successor


class Stage(StrEnum):
    """Records how far the agent went with a recovered service. Each stage is stored before the step that it names."""

    VERIFIED = "Verified"
    """The service passed the checks. This is no commitment: it only lets a later service be recovered from this one."""
    VOTED = "Voted"
    SHARE_RELEASED = "ShareReleased"
    ABANDONED = "Abandoned"
    """The agent voted for the service and then moved on. The service never gets the share."""


@dataclass(frozen=True)
class Successor:
    """A recovered service that the agent met before it was open.

    `ancestors` holds the key of the identity that the agent witnessed then, and of each service between the two.
    `outdated` is true if the checks that it passed no longer count. Either the member chose it with `reserve_share`, or
    the agent has witnessed other transactions since then. The successor may have reused their TxIDs, so a service that
    was recovered from it cannot prove that it contains them.
    """

    identity: Identity
    ancestors: frozenset[str]
    stage: Stage
    outdated: bool = False


class WitnessTimes(BaseModel):
    """When the agent last confirmed its record, and when it then first saw the recovered service with key `offered`."""

    model_config = ConfigDict(frozen=True, extra="forbid")

    version: Literal[1] = 1
    confirmed_at: AwareDatetime
    offered: str | None = None
    offered_at: AwareDatetime | None = None


@dataclass(frozen=True)
class State:
    """Everything that must survive a restart. `left` holds the keys of services that the agent no longer follows."""

    witnessed: Witnessed
    successors: tuple[Successor, ...] = ()
    left: frozenset[str] = frozenset()
    opened: frozenset[str] = frozenset()
    """The keys of successors that the agent saw open, but does not follow."""
    times: WitnessTimes | None = None
    """Kept only for `maxBlindTime`. It is stored in its own file, and not in `state.json`."""

    def successor(self, key: str) -> Successor | None:
        """Return the record of the service with this key, if there is one."""
        return next((each for each in self.successors if each.identity.key == key), None)

    def stage_of(self, key: str) -> Stage | None:
        """Return how far the agent went with the service that has this key."""
        return record.stage if (record := self.successor(key)) else None

    def current_successors(self, *stages: Stage) -> tuple[Successor, ...]:
        """Return the successors of the witnessed identity. If stages are given, return only those in one of them."""
        key = self.witnessed.identity.key
        return tuple(each for each in self.successors if key in each.ancestors and each.stage in (stages or Stage))

    @property
    def verified_keys(self) -> frozenset[str]:
        """Return the keys of the unopened successors from which a later service may have been recovered."""
        return frozenset(each.identity.key for each in self.current_successors() if not each.outdated)

    def has_reserved_share(self, key: str) -> bool:
        """Return whether this service has the share, or is promised it, so that the agent gives it to no other."""
        return any(each.identity.key == key for each in self.current_successors(Stage.SHARE_RELEASED))

    def has_known(self, key: str) -> bool:
        """Return whether the agent follows the service, has followed it, or has recorded it as a successor."""
        return key == self.witnessed.identity.key or key in self.left or self.successor(key) is not None

    def has_given_up(self, key: str) -> bool:
        """Return whether the agent left or abandoned the service. Only `trust` makes it follow such a service."""
        return key != self.witnessed.identity.key and (key in self.left or self.stage_of(key) is Stage.ABANDONED)


@dataclass(frozen=True)
class Stored:
    """The content of `state.json`. `member` is None until the agent runs with a member's certificate."""

    state: State
    member: str | None


def initial_state(identity: Identity) -> State:
    """Return the state of an agent that knows only the certificate that its member trusts."""
    return State(Witnessed(identity))


def trust(state: State, identity: Identity) -> State:
    """Return the state after the member names the service to follow. This is `ccf-member-agent trust`.

    Naming the service that the agent already follows changes nothing. Otherwise, the agent signs nothing until it has
    witnessed the named service open. It still refuses a second successor of any identity that it released a share for.
    """
    if identity.key == state.witnessed.identity.key:
        return state
    return follow(state, Witnessed(identity))


def reserve_share(state: State, identity: Identity) -> State:
    """Return the state after the member decides to submit its share by hand. This is `ccf-member-agent reserve-share`.

    The agent then signs for no other successor. It has not verified this one, so all checks still apply to it.
    """
    witnessed = state.witnessed.identity.key
    if identity.key == witnessed or state.has_reserved_share(identity.key):
        return state
    earlier = state.successor(identity.key)
    ancestors = frozenset({witnessed, *(earlier.ancestors if earlier else ())})
    others = (_abandon_vote(each) for each in state.successors if each is not earlier)
    return replace(state, successors=(*others, Successor(identity, ancestors, Stage.SHARE_RELEASED, outdated=True)))


def advance_witness(state: State, witnessed: Witnessed) -> State:
    """Record a later observation of the witnessed service."""
    overtaken = state.current_successors() if witnessed.tx_id != state.witnessed.tx_id else ()
    successors = tuple(replace(each, outdated=True) if each in overtaken else each for each in state.successors)
    # A service that still commits was not replaced, so a fork of it must not block its later recovery.
    opened = state.opened if witnessed.tx_id == state.witnessed.tx_id else frozenset()
    return replace(state, witnessed=witnessed, successors=successors, opened=opened)


def follow(state: State, witnessed: Witnessed) -> State:
    """Make another service the witnessed one, and leave the previous one and the other successors signed for."""
    key = witnessed.identity.key
    released = {each.identity.key for each in state.current_successors(Stage.SHARE_RELEASED)}
    signed = (each for each in state.successors if each.stage is not Stage.VERIFIED)
    successors = tuple(replace(_abandon_vote(each), outdated=True) for each in signed)
    return State(witnessed, successors, (state.left | released | {state.witnessed.identity.key}) - {key})


def note_verified(state: State, identity: Identity, ancestors: frozenset[str]) -> State:
    """Record that a recovered service passed the checks, unless it already has a record."""
    if state.successor(identity.key):
        return state
    successors = (*state.successors, Successor(identity, ancestors, Stage.VERIFIED))
    forgotten = [each for each in successors if each.stage is Stage.VERIFIED][:-MAX_VERIFIED]
    return replace(state, successors=tuple(each for each in successors if each not in forgotten))


def note_opened(state: State, key: str, previous: Identity | None) -> State:
    """Record that a service is open, if it is a successor of the witnessed one. It need not pass any check."""
    lineage = {state.witnessed.identity.key, *(each.identity.key for each in state.current_successors())}
    is_successor = key in lineage or (previous is not None and previous.key in lineage)
    return replace(state, opened=state.opened | {key}) if is_successor and len(state.opened) < _MAX_OPENED else state


def commit(state: State, key: str, stage: Stage) -> State:
    """Record that the agent is about to sign for a verified successor, and abandon any other that it voted for."""

    def advance(each: Successor) -> Successor:
        if each.identity.key != key:
            return _abandon_vote(each)
        return each if each.stage is Stage.SHARE_RELEASED else replace(each, stage=stage)

    return replace(state, successors=tuple(map(advance, state.successors)))


def _abandon_vote(successor: Successor) -> Successor:
    return replace(successor, stage=Stage.ABANDONED) if successor.stage is Stage.VOTED else successor


class _SuccessorDocument(BaseModel):
    model_config = ConfigDict(extra="forbid")

    certificate: str = Field(min_length=1)
    key: str = Field(min_length=1)
    ancestors: list[str] = Field(min_length=1)
    stage: Stage
    outdated: StrictBool


class _StateDocument(BaseModel):
    model_config = ConfigDict(extra="forbid")

    version: Literal[1]
    witnessed: dict[str, Any]
    successors: list[_SuccessorDocument]
    left: list[str]
    opened: list[str] = Field(default_factory=list)


def to_file(stored: Stored) -> dict[str, Any]:
    """Return the content of `state.json`."""
    return {**to_document(stored.state), "member": stored.member}


def from_file(document: object) -> Stored:
    """Parse the content of `state.json`. Raises BadInput."""
    if not isinstance(document, dict):
        raise _damaged("it is not a JSON object")
    state = from_document({key: value for key, value in document.items() if key != "member"})
    if not isinstance(member := document.get("member", False), str | None):
        raise _damaged("member is missing or invalid")
    return Stored(state, member)


def to_document(state: State) -> dict[str, Any]:
    """Return the fields of `state.json` that hold the state."""
    return {
        "version": FORMAT_VERSION,
        "witnessed": witness_file.to_document(state.witnessed),
        "successors": [
            {
                "certificate": each.identity.certificate,
                "key": each.identity.key,
                "ancestors": sorted(each.ancestors),
                "stage": each.stage.value,
                "outdated": each.outdated,
            }
            for each in state.successors
        ],
        "left": sorted(state.left),
        **({"opened": sorted(state.opened)} if state.opened else {}),
    }


def from_document(document: object) -> State:
    """Parse the fields of `to_document`. Raises BadInput, because a part that is skipped could be a released share."""
    version = document.get("version") if isinstance(document, dict) else None
    if isinstance(version, int) and version > FORMAT_VERSION:
        raise BadInput(
            f"The agent's state has format {version}, but this agent reads only format {FORMAT_VERSION}",
            "Run the version of the agent that wrote it, or a later one",
        )
    try:
        parsed = _StateDocument.model_validate(document)
    except ValidationError as error:
        first = error.errors()[0]
        raise _damaged(f"{'.'.join(map(str, first['loc'])) or 'the document'} is not valid") from None
    if len({each.key for each in parsed.successors}) < len(parsed.successors):
        raise _damaged("it lists a successor twice")
    successors = tuple(map(_read_successor, parsed.successors))
    witnessed = witness_file.from_document(parsed.witnessed, "The agent's state")
    return State(witnessed, successors, frozenset(parsed.left), frozenset(parsed.opened))


def _read_successor(found: _SuccessorDocument) -> Successor:
    with suppress(BadCertificate):
        if key_fingerprint(found.certificate) == found.key:
            identity = Identity(found.certificate, found.key)
            return Successor(identity, frozenset(found.ancestors), found.stage, found.outdated)
    raise _damaged("the certificate of a successor does not match its key")


def _damaged(problem: str) -> BadInput:
    return BadInput(
        f"The agent's state is damaged: {problem}",
        "Do not replace it during a recovery, because it records whether your share was released",
    )
