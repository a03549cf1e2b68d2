"""This module defines the report of `stage`, the init container that prepares a node's volume.

The report is the container's termination message: one JSON object of at most 3 KiB. The limit is needed because the
kubelet keeps only the end of a message that is too long, and that part would not be valid JSON.
"""

from __future__ import annotations

import json
from dataclasses import dataclass, field
from enum import IntEnum, StrEnum
from functools import lru_cache
from typing import Annotated, Any

from ccf_operator.contract.typed_json import ReadAs, Reader, TxIDText
lazy from ccf_operator.contract.pod_report import read_report

VERSION = 1
LIMIT = 3 * 1024


class Outcome(StrEnum):
    """The result of preparing a generation."""

    STAGED = "Staged"
    CLAIMED = "Claimed"
    MISSING = "Missing"
    EMPTY = "Empty"
    OUTDATED = "Outdated"
    WRITTEN = "Written"
    BAD_PLAN = "BadPlan"
    FAILED = "Failed"
    NO_ROOM = "NoRoom"
    DISK_ERROR = "DiskError"
    NO_SNAPSHOT = "NoSnapshot"
    NEWER_FORMAT = "NewerFormat"


def _known_outcome(name: str) -> Outcome:
    return Outcome(name) if name in list(Outcome) else Outcome.FAILED


class ExitCode(IntEnum):
    """The exit codes of `stage`."""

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
    """The disk or its file system has failed. For a node's init container, a read-only volume counts too."""
    NO_SNAPSHOT = 10
    """A joining node requires a snapshot and could not get one."""
    NEWER_FORMAT = 11
    """A later release wrote the volume. Nothing on it was changed."""
    COPIED_POD = 12
    """The helper pod is a copy, and did nothing."""


@dataclass(frozen=True)
class SurveyReport:
    """The result of reading and verifying a ledger (see `ccf.ledger.survey`), shortened for a termination message.

    `configurations` holds the CCF node IDs of the last consensus configurations, oldest first, and
    `configuration_seqnos` holds the seqno at which each was set.

    `later_services` holds the keys of later services that other generations on the volume show as opened.
    `possible_later_services` has one sentence for each generation that may hold such a service.

    `uncompared_bytes` is the size of previously verified files that were not checked for changes. The survey is valid
    only if those files are unchanged. `deferrable` means that they were verified recently, and that CCF can open the
    service without them.
    """

    last_signed: TxIDText | None = None
    last_entry: TxIDText | None = None
    committed_end: int = 0
    sound: bool = False
    problems: tuple[str, ...] = ()
    configurations: tuple[tuple[str, ...], ...] = ()
    configuration_seqnos: tuple[int, ...] = ()
    recovery_count: int | None = None
    service_key: str | None = None
    opened: bool = False
    later_services: tuple[str, ...] = field(default=(), metadata={"alias": "openedLater"})
    possible_later_services: tuple[str, ...] = field(default=(), metadata={"alias": "doubts"})
    uncompared_bytes: int = 0
    deferrable: bool = False

    def to_json(self) -> dict[str, Any]:
        """Return the survey as it appears in a report."""
        later = {"doubts": list(self.possible_later_services), "openedLater": list(self.later_services)}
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
            **(later if self.possible_later_services else {}),
            **({"uncomparedBytes": self.uncompared_bytes} if self.uncompared_bytes else {}),
            **({"deferrable": True} if self.deferrable else {}),
        }


@dataclass(frozen=True)
class Reservation:
    """A generation on the volume that already belongs to a node.

    The fields other than `generation` come from the generation's manifest file, and are None if that is unreadable.
    """

    generation: int
    node: str | None = None
    command: str | None = None
    recovery_count: int | None = None

    def to_json(self) -> dict[str, Any]:
        """Return the reservation as it appears in a report."""
        return {
            "generation": self.generation,
            "node": self.node,
            "command": self.command,
            "recoveryCount": self.recovery_count,
        }


@dataclass(frozen=True)
class DiskSpaceReport:
    """The free space on the volume, and the size of the ledger that the node starts with.

    `free_bytes` is None if the file system does not report it.
    """

    free_bytes: int | None = None
    ledger_bytes: int = 0


@dataclass(frozen=True)
class SyncCheck:
    """The result of enabling synchronous writes: the duration of one write if that succeeded, or else the problem."""

    latency_ms: int | None = None
    problem: str | None = None


@dataclass(frozen=True)
class Report:
    """The result of one run of `stage`.

    `survey` is None if no ledger was surveyed. `error` explains any outcome other than Staged. If the plan is outdated,
    `reservations` lists the generations that other nodes have reserved, newest first.
    """

    outcome: Annotated[Outcome, ReadAs(str, _known_outcome)] = Outcome.FAILED
    generation: int | None = None
    survey: SurveyReport | None = None
    error: str | None = None
    copied: tuple[str, ...] = ()
    reservations: tuple[Reservation, ...] = field(default=(), metadata={"alias": "claims"})
    alive: tuple[str, ...] = ()
    """The nodes that are still writing to the volume, as far as their names are known.

    This is set only if `stage` did not read the volume because of such nodes.
    """
    snapshot: int | None = None
    """The seqno of the snapshot that the node starts from, or None if it replays or copies the entire ledger."""
    short_ledger: bool = False
    """Whether a joiner has no snapshot because it has measured the ledger and found little to copy."""
    missing_bytes: int | None = None
    """The additional free space that is needed, if the volume is too full and the amount is known."""
    room: DiskSpaceReport | None = None
    """The disk space on the volume. It is set if the generation was staged."""
    layout_version: int | None = None
    """The layout version of the volume, if it is newer than this release supports."""
    sync: SyncCheck | None = None
    """It is set if the plan requests synchronous writes and the generation was staged."""
    synced: int | None = None
    """The last generation of the ledger that a candidate has synced to the disk."""
    unwritable: bool = False
    """Whether the outcome is Failed because the pod's user may not write to the root of the volume."""

    @property
    def exit_code(self) -> ExitCode:
        """Return the exit code that corresponds to the outcome."""
        return ExitCode[self.outcome.name]

    def to_json(self) -> dict[str, Any]:
        """Return the complete report as a JSON object."""
        report: dict[str, Any] = {"version": VERSION, "generation": self.generation, "outcome": self.outcome.value}
        if self.error is not None:
            report["error"] = self.error
        if self.reservations:
            report["claims"] = [reservation.to_json() for reservation in self.reservations]
        if self.alive:
            report["alive"] = list(self.alive)
        if self.copied:
            report["copied"] = list(self.copied)
        if self.snapshot is not None:
            report["snapshot"] = self.snapshot
        if self.short_ledger:
            report["shortLedger"] = True
        if self.missing_bytes is not None:
            report["missingBytes"] = self.missing_bytes
        if self.layout_version is not None:
            report["layoutVersion"] = self.layout_version
        if self.sync is not None:
            report["sync"] = {"latencyMs": self.sync.latency_ms, "problem": self.sync.problem}
        if self.synced is not None:
            report["synced"] = self.synced
        if self.unwritable:
            report["unwritable"] = True
        if self.room is not None:
            report["room"] = {"freeBytes": self.room.free_bytes, "ledgerBytes": self.room.ledger_bytes}
        return {**report, "survey": self.survey.to_json() if self.survey is not None else None}


@lru_cache(maxsize=64)  # every reconcile reads the report of every node
def parse_report(text: str) -> Report | None:
    """Parse a report that `termination_message` wrote in any release. Return None for any other text.

    Missing keys get empty values, and unknown keys are ignored. An unknown outcome is read as Failed.
    """
    return read_report(Reader(Report, converts_scalars=True, camel_case=True).read, text)


def termination_message(report: Report) -> str:
    """Return the report as at most LIMIT bytes of JSON, with `truncated` set if anything was omitted.

    The least important data is dropped first: the names of copied files, the ends of long messages, and then problems
    and the oldest configurations, one at a time.
    """
    full = report.to_json()
    if _fits(full):
        return _dump(full)
    short = {**full, "truncated": True}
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
