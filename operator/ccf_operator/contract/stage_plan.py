"""This module defines the plan, a JSON file in which the operator tells `stage` how to prepare a node's volume.

`stage` is the init container of a node's pod. It creates the node's generation before CCF starts.
"""

from __future__ import annotations

import json
import re
from dataclasses import dataclass, field
from typing import Annotated, Any

from ccf_operator.contract.typed_json import InvalidField, ReadAs, Reader, TxIDText, load_document
from ccf_operator.model.names import NetworkRef
from ccf_operator.model.node_command import Command
from ccf_operator.model.stored_formats import STAGE_PLAN, VOLUME_LAYOUT, NewerFormat


class BadPlan(ValueError):
    """The plan is invalid. The message explains why."""


def _non_negative(number: int) -> int:
    if number < 0:
        raise ValueError(f"{number} is negative")
    return number


def _host_and_port(address: str) -> str:
    if not re.fullmatch(r"[\w.:\[\]-]+:\d{1,5}", address):
        raise ValueError(f"{address!r} is not a host:port address")
    return address


_Number = Annotated[int, ReadAs(int, _non_negative)]
_Address = Annotated[str, ReadAs(str, _host_and_port)]


@dataclass(frozen=True)
class Former:
    """A node of the previous service that may still be running, because no kubelet has reported its termination.

    Before a recovery, `stage` connects to this last known address to check whether the node with this ID responds.
    """

    node: str
    node_id: str
    address: str
    port: _Number

    def to_json(self) -> dict[str, Any]:
        """Return the node as it appears in the plan."""
        return {"node": self.node, "nodeId": self.node_id, "address": self.address, "port": self.port}


@dataclass(frozen=True)
class FreshSnapshot:
    """A snapshot at or after `seqno`, which the operator has requested from the node at the address `primary`."""

    seqno: _Number
    primary: _Address

    def to_json(self) -> dict[str, Any]:
        """Return the request as it appears in the plan."""
        return {"seqno": self.seqno, "primary": self.primary}


@dataclass(frozen=True)
class HistoryPlan:
    """The settings that let a node start from a snapshot instead of replaying or copying the ledger before it.

    The snapshot must be at or after the seqno `least_snapshot`. If `least_snapshot` is None, the node uses no snapshot
    other than a `fresh` one.

    A joining node can reuse ledger files that are already on its volume. `lineage` lists the generations that hold
    those files, and `service` is the key of the service that wrote them. They match the ledger of the joined service up
    to `until`, or up to their last committed transaction if `until` is None. If `service` is None, an earlier service
    wrote the files, and they may not match at all.

    If `required` is true, the joined service rejects a node that starts before `least_snapshot`. `joins` is the key of
    the joined service. `token` authenticates the joining node and the pod that sends it the missing ledger files.
    """

    least_snapshot: _Number | None = None
    recent_snapshot: _Number = 0
    """A joining node uses a snapshot before this seqno only if no later snapshot is available."""
    fresh: FreshSnapshot | None = None
    """The snapshot that a joining node waits for, unless it has little to copy."""
    lineage: tuple[_Number, ...] = ()
    service: str | None = None
    until: TxIDText | None = None
    required: bool = False
    joins: str | None = None
    token: str = ""
    backfill: bool = False
    """Whether a joining node can start from a snapshot alone, because the earlier ledger is copied while it runs."""
    snapshot_sources: tuple[_Address, ...] = ()
    """The `host:port` addresses from which a joining node can fetch a snapshot, starting with its join target.

    A backfilled node has them only if `StagePlan.least_ledger_bytes` covers nearly the entire ledger.
    """
    chunk_sources: tuple[_Address, ...] = ()
    """The nodes from which a joining node or its backfill can fetch ledger files, in the order in which to try them."""
    compare_ms: int | None = None
    """Milliseconds that a candidate spends checking whether previously verified ledger files have changed.

    A separate comparer pod checks the remaining files. If this is None, the candidate checks all files.
    """
    cose_only: bool = False
    """Whether the node's CCF version ignores a snapshot with a JSON receipt, so that the node must not be given one."""

    def to_json(self) -> dict[str, Any]:
        """Return the settings as they appear in the plan, without default values."""
        every: dict[str, Any] = {
            "leastSnapshot": self.least_snapshot,
            "recentSnapshot": self.recent_snapshot or None,
            "fresh": self.fresh.to_json() if self.fresh is not None else None,
            "required": self.required or None,
            "lineage": list(self.lineage) or None,
            "service": self.service,
            "until": str(self.until) if self.until is not None else None,
            "joins": self.joins,
            "token": self.token or None,
            "backfill": self.backfill or None,
            "snapshotSources": list(self.snapshot_sources) or None,
            "chunkSources": list(self.chunk_sources) or None,
            "compareMs": self.compare_ms,
            "coseOnly": self.cose_only or None,
        }
        return {key: value for key, value in every.items() if value is not None}


@dataclass(frozen=True)
class RecoveredLedger:
    """Describes to a joiner of a recovery the ledger that its volume already has.

    The generations in `lineage` hold a ledger of `service`. The winner recovered that service up to `until`.
    """

    lineage: tuple[_Number, ...]
    service: str
    until: TxIDText

    def to_json(self) -> dict[str, Any]:
        """Return the ledger as it appears in the plan."""
        return {"lineage": list(self.lineage), "service": self.service, "until": str(self.until)}


@dataclass(frozen=True)
class StagePlan:
    """The plan for one node: which generation it reserves, and which generations it recovers from.

    `lineage` lists the generations of the old ledger, oldest first, and is set only for `Recover`. `possibly_opened`
    lists generations of failed attempts, whose service may have been opened without the operator seeing it.

    `recovery_count` and `service_certificate` (PEM) describe the service that the node starts from. `former` lists
    nodes that may still be writing. `configuration` holds the CCF node IDs that were known to take part in consensus.
    """

    network: NetworkRef
    volume: str
    node: str
    generation: _Number
    command: Command
    lineage: tuple[_Number, ...] = ()
    attempt: int | None = None
    planned_at: str | None = None
    """An ISO 8601 time that distinguishes two plans for the same node. Previous operator releases did not set it."""
    possibly_opened: tuple[_Number, ...] = field(default=(), metadata={"alias": "doubtful"})
    service_certificate: str | None = None
    recovery_count: _Number = 0
    configuration: tuple[str, ...] = ()
    former: tuple[Former, ...] = ()
    history: HistoryPlan | None = None
    """How the node obtains a snapshot and the earlier ledger files.

    If this is None, the node gets no history directory. A candidate then reads the ledger directly from the older
    generations on its volume.
    """
    least_ledger_bytes: int | None = None
    """A lower bound for the size of the ledger that the node joins, which `stage` compares with the free disk space.

    If this is None, `stage` does not check the disk space.
    """
    synchronous: bool = False
    """Whether to make the writes to the generation's ledger synchronous."""
    recovered: RecoveredLedger | None = None
    """It is set for a joiner of a recovery whose volume holds a ledger of the service that is being recovered."""

    @property
    def recovers(self) -> bool:
        """Return whether the node is a recovery candidate."""
        return self.command is Command.RECOVER

    @property
    def recorded(self) -> dict[str, Any]:
        """Return the fields to store in the generation's manifest, which survives the deletion of the CCFNetwork."""
        return {
            "version": VOLUME_LAYOUT.version,
            "network": {"name": self.network.name, "namespace": self.network.namespace, "uid": self.network.uid},
            "volume": self.volume,
            "node": self.node,
            "generation": self.generation,
            "command": self.command.value,
            "attempt": self.attempt,
            **({"plannedAt": self.planned_at} if self.planned_at is not None else {}),
            "lineage": list(self.lineage),
            **({"doubtful": list(self.possibly_opened)} if self.possibly_opened else {}),
            **({"former": [node.to_json() for node in self.former]} if self.former else {}),
            "serviceCertificate": self.service_certificate,
            "recoveryCount": self.recovery_count,
            "configuration": list(self.configuration),
        }


def dump_plan(plan: StagePlan) -> str:
    """Return the plan as JSON that `parse_plan` can read."""
    history = {"history": plan.history.to_json()} if plan.history is not None else {}
    size = {"leastLedgerBytes": plan.least_ledger_bytes} if plan.least_ledger_bytes is not None else {}
    sync = {"synchronous": True} if plan.synchronous else {}
    recovered = {"recovered": plan.recovered.to_json()} if plan.recovered is not None else {}
    document = {**plan.recorded, "version": STAGE_PLAN.version, **history, **size, **sync, **recovered}
    return json.dumps(document, indent=2) + "\n"


def parse_plan(text: str) -> StagePlan:
    """Parse and validate a plan. Raises BadPlan if it is invalid."""
    try:
        document = load_document(text, "the plan")
        version = document.get("version") if isinstance(document, dict) else None
        STAGE_PLAN.check(version, "the plan")
        plan = Reader(StagePlan, camel_case=True).read(document)
    except (NewerFormat, InvalidField) as error:
        raise BadPlan(str(error)) from error
    except ValueError as error:
        raise BadPlan(f"The plan is not valid JSON: {error}.") from error
    if version != STAGE_PLAN.version:
        raise BadPlan(f"The field 'version' must be {STAGE_PLAN.version}, but it is {version!r}.")
    _check_generations(plan)
    return plan


def _check_generations(plan: StagePlan) -> None:
    if plan.recovers and not plan.lineage:
        raise BadPlan("The command Recover requires a lineage.")
    if not plan.recovers and plan.lineage:
        raise BadPlan(f"The command {plan.command} does not allow a lineage.")
    lineages = {
        "lineage": plan.lineage,
        "history.lineage": plan.history.lineage if plan.history else (),
        "recovered.lineage": plan.recovered.lineage if plan.recovered else (),
    }
    for name, lineage in lineages.items():
        if list(lineage) != sorted({*lineage}) or any(old >= plan.generation for old in lineage):
            raise BadPlan(f"The {name} {list(lineage)} must be ascending and below generation {plan.generation}.")
    if any(it >= plan.generation or it in plan.lineage for it in plan.possibly_opened):
        raise BadPlan(
            f"The doubtful generations {list(plan.possibly_opened)} must be below generation {plan.generation} "
            "and must not be in the lineage."
        )
