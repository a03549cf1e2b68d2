"""What `stage` says at its end: one JSON object, at most 3 KiB as the container's termination message.

Of a longer message the kubelet keeps only the end, which would be no JSON.
"""

from __future__ import annotations

import json
from dataclasses import dataclass
from enum import IntEnum, StrEnum
from functools import lru_cache
from typing import Any

from ccf_operator.contract.pod_report import UNREADABLE, load_report
from ccf_operator.model.txid import TxID

VERSION = 1
LIMIT = 3 * 1024


class Outcome(StrEnum):
    """What became of the generation."""

    STAGED = "Staged"
    CLAIMED = "Claimed"
    MISSING = "Missing"
    EMPTY = "Empty"
    OUTDATED = "Outdated"
    WRITTEN = "Written"
    BAD_PLAN = "BadPlan"
    FAILED = "Failed"
    NO_ROOM = "NoRoom"
    NO_SNAPSHOT = "NoSnapshot"
    NEWER_FORMAT = "NewerFormat"


class ExitCode(IntEnum):
    """How `stage` ends."""

    STAGED = 0
    FAILED = 1
    BAD_PLAN = 2
    CLAIMED = 3
    MISSING = 4
    EMPTY = 5
    OUTDATED = 6
    WRITTEN = 7
    NO_ROOM = 8
    DISK_ERROR = 9
    """Of a scrubber: the disk or its file system has failed."""
    NO_SNAPSHOT = 10
    """Of a joiner: it may start only from a snapshot, and has got none."""
    NEWER_FORMAT = 11
    """A later release wrote the volume. Nothing on it was changed."""


@dataclass(frozen=True)
class SurveyReport:
    """What a ledger holds, as `ccf.ledger.survey` has found it, without what a termination message has no room for.

    `configurations`: CCF ids of the nodes of the last consensus configurations, oldest first; `configuration_seqnos`:
    where each was set. `later_services`: public keys of later services that generations beside the ledger show to have
    been opened; `possible_later_services`: a sentence for each of these generations that may hold one.
    `uncompared_bytes`: of files that were verified before and not compared since; all this holds if they are unchanged.
    """

    last_signed: TxID | None
    last_entry: TxID | None
    committed_end: int
    sound: bool
    problems: tuple[str, ...]
    configurations: tuple[tuple[str, ...], ...]
    configuration_seqnos: tuple[int, ...]
    recovery_count: int | None
    service_key: str | None
    opened: bool
    later_services: tuple[str, ...] = ()
    possible_later_services: tuple[str, ...] = ()
    uncompared_bytes: int = 0

    def to_json(self) -> dict[str, Any]:
        """The survey as it stands in a report."""
        beside = {"doubts": list(self.possible_later_services), "openedLater": list(self.later_services)}
        return {
            "lastSigned": None if self.last_signed is None else str(self.last_signed),
            "lastEntry": None if self.last_entry is None else str(self.last_entry),
            "committedEnd": self.committed_end,
            "sound": self.sound,
            "problems": list(self.problems),
            "configurations": [list(nodes) for nodes in self.configurations],
            "configurationSeqnos": list(self.configuration_seqnos),
            "recoveryCount": self.recovery_count,
            "serviceKey": self.service_key,
            "opened": self.opened,
            **(beside if self.possible_later_services else {}),
            **({"uncomparedBytes": self.uncompared_bytes} if self.uncompared_bytes else {}),
        }


@dataclass(frozen=True)
class GenerationClaim:
    """A generation that somebody has claimed; what its manifest says of whom, None where it does not read."""

    generation: int
    node: str | None = None
    command: str | None = None
    recovery_count: int | None = None

    def to_json(self) -> dict[str, Any]:
        """The claim as it stands in a report."""
        return {
            "generation": self.generation,
            "node": self.node,
            "command": self.command,
            "recoveryCount": self.recovery_count,
        }


@dataclass(frozen=True)
class RoomReport:
    """Bytes that are free on the volume (None: its file system does not tell), and that the ledger has which the node
    begins with."""

    free_bytes: int | None
    ledger_bytes: int


@dataclass(frozen=True)
class Report:
    """`survey` is None if there was none. `error` says why, if not Staged.

    `claims`, where the plan is out of date: the generations that others have claimed, newest first.
    """

    outcome: Outcome
    generation: int | None = None
    survey: SurveyReport | None = None
    error: str | None = None
    copied: tuple[str, ...] = ()
    claims: tuple[GenerationClaim, ...] = ()
    alive: tuple[str, ...] = ()
    """Names of the nodes that still write, where that is why the volume was not read, as far as they are known."""
    snapshot: int | None = None
    """Seqno of the snapshot that the node starts from; None: it reads or copies the ledger from its first entry."""
    missing_bytes: int | None = None
    """How much more of the volume would have to be free, where that is too little and is known."""
    room: RoomReport | None = None
    """Of a generation that is staged."""
    layout_version: int | None = None
    """The layout version of the volume, if it is newer than this release supports."""

    @property
    def exit_code(self) -> ExitCode:
        """The exit code that goes with the outcome."""
        return ExitCode[self.outcome.name]

    def to_json(self) -> dict[str, Any]:
        """The whole report."""
        report: dict[str, Any] = {"version": VERSION, "generation": self.generation, "outcome": self.outcome.value}
        if self.error is not None:
            report["error"] = self.error
        if self.claims:
            report["claims"] = [claim.to_json() for claim in self.claims]
        if self.alive:
            report["alive"] = list(self.alive)
        if self.copied:
            report["copied"] = list(self.copied)
        if self.snapshot is not None:
            report["snapshot"] = self.snapshot
        if self.missing_bytes is not None:
            report["missingBytes"] = self.missing_bytes
        if self.layout_version is not None:
            report["layoutVersion"] = self.layout_version
        if self.room is not None:
            report["room"] = {"freeBytes": self.room.free_bytes, "ledgerBytes": self.room.ledger_bytes}
        return {**report, "survey": self.survey.to_json() if self.survey is not None else None}


@lru_cache(maxsize=64)  # every pass reads the report of every node
def parse_report(text: str) -> Report | None:
    """What `termination_message` has made, of an earlier or a later version, too; None for anything else.

    What is absent counts as not found, and unknown keys are passed over. An unknown outcome is read as Failed.
    """
    try:
        found = load_report(text)
        outcome, survey, room = found.get("outcome"), found.get("survey"), found.get("room")
        return Report(
            outcome=Outcome(outcome) if outcome in list(Outcome) else Outcome.FAILED,
            generation=_number(found.get("generation")),
            survey=_parse_survey(survey) if survey is not None else None,
            error=str(found["error"]) if found.get("error") is not None else None,
            copied=_texts(found.get("copied")),
            claims=tuple(map(_parse_claim, found.get("claims") or ())),
            alive=_texts(found.get("alive")),
            snapshot=_number(found.get("snapshot")),
            missing_bytes=_number(found.get("missingBytes")),
            layout_version=_number(found.get("layoutVersion")),
            room=RoomReport(_number(room.get("freeBytes")), int(room.get("ledgerBytes") or 0)) if room else None,
        )
    except UNREADABLE:
        return None


def _parse_survey(found: dict[str, Any]) -> SurveyReport:
    last_signed, last_entry = found.get("lastSigned"), found.get("lastEntry")
    return SurveyReport(
        last_signed=TxID.parse(last_signed) if last_signed else None,
        last_entry=TxID.parse(last_entry) if last_entry else None,
        committed_end=int(found.get("committedEnd") or 0),
        sound=bool(found.get("sound", False)),
        problems=_texts(found.get("problems")),
        configurations=tuple(_texts(nodes) for nodes in found.get("configurations") or ()),
        configuration_seqnos=tuple(int(seqno) for seqno in found.get("configurationSeqnos") or ()),
        recovery_count=_number(found.get("recoveryCount")),
        service_key=found.get("serviceKey") or None,
        opened=bool(found.get("opened", False)),
        later_services=_texts(found.get("openedLater")),
        possible_later_services=_texts(found.get("doubts")),
        uncompared_bytes=int(found.get("uncomparedBytes") or 0),
    )


def _parse_claim(found: dict[str, Any]) -> GenerationClaim:
    node, command, count = found.get("node"), found.get("command"), found.get("recoveryCount")
    return GenerationClaim(
        generation=int(found["generation"]),
        node=str(node) if node is not None else None,
        command=str(command) if command is not None else None,
        recovery_count=count if isinstance(count, int) else None,
    )


def _number(found: Any) -> int | None:
    return int(found) if found is not None else None


def _texts(found: Any) -> tuple[str, ...]:
    return tuple(str(one) for one in found or ())


def termination_message(report: Report) -> str:
    """The report in at most LIMIT bytes of JSON, marked `truncated` where something was left out.

    What decisions need least goes first: names of copied files, long sentences, then problems and the oldest
    configurations one by one.
    """
    whole = report.to_json()
    if _fits(whole):
        return _dump(whole)
    short = {**whole, "truncated": True}
    short.pop("copied", None)
    if "error" in short:
        short["error"] = short["error"][:300]
    while not _fits(short) and len(short.get("claims", ())) > 1:
        short["claims"] = short["claims"][:-1]
    survey = short["survey"]
    if survey is not None:
        survey = short["survey"] = {**survey, "problems": [problem[:120] for problem in survey["problems"]]}
        if "doubts" in survey:
            survey["doubts"] = [why[:120] for why in survey["doubts"][:4]]
        while not _fits(short) and len(survey["problems"]) > 1:
            survey["problems"] = survey["problems"][:-1]
        while not _fits(short) and survey["configurations"]:
            survey["configurations"] = survey["configurations"][1:]
            survey["configurationSeqnos"] = survey["configurationSeqnos"][1:]
    while not _fits(short) and short.get("error"):
        short["error"] = short["error"][: len(short["error"]) // 2]
    return _dump(short)


def _fits(report: dict[str, Any]) -> bool:
    return len(_dump(report).encode()) <= LIMIT


def _dump(report: dict[str, Any]) -> str:
    return json.dumps(report, separators=(",", ":"))
