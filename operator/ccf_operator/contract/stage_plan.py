"""The plan that `stage` is given: one JSON file, made by the operator."""

from __future__ import annotations

import json
import re
from dataclasses import dataclass
from typing import Any, TypeVar

from ccf_operator.model.names import NetworkRef
from ccf_operator.model.node_command import Command
from ccf_operator.model.stored_formats import STAGE_PLAN, VOLUME_LAYOUT, NewerFormat
from ccf_operator.model.txid import TxID

T = TypeVar("T")


class BadPlan(ValueError):
    """The plan cannot be followed; says why."""


@dataclass(frozen=True)
class Former:
    """A node of the service being recovered whose end no kubelet has reported: where it was last, and its CCF id."""

    node: str
    node_id: str
    address: str
    port: int

    def to_json(self) -> dict[str, Any]:
        """As the plan has it."""
        return {"node": self.node, "nodeId": self.node_id, "address": self.address, "port": self.port}


@dataclass(frozen=True)
class HistoryPlan:
    """How a node is spared the ledger before a snapshot, at or after the seqno `least_snapshot` (None: at none).

    Of a joiner: `lineage` are the generations of its volume that hold the ledger of the service with the key `service`,
    which is part of the one joined up to `until` (None: as far as it is committed). `required`: whoever starts before
    `least_snapshot` is refused. `joins` is the key of the service joined; `token` is known to whoever sends it what it
    lacks. Without a `service` the ledger is of an earlier one, and may or may not be part of the one joined.
    """

    least_snapshot: int | None
    recent_snapshot: int = 0
    """Of a joiner: a snapshot before this seqno is used only if no later one can be had."""
    lineage: tuple[int, ...] = ()
    service: str | None = None
    until: TxID | None = None
    required: bool = False
    joins: str | None = None
    token: str = ""
    backfill: bool = False
    """Of a joiner: it may start with a snapshot alone, for what came before is copied while it runs."""
    snapshot_sources: tuple[str, ...] = ()
    """Of a joiner: `host:port` of the nodes that may serve a snapshot; first whom it joins through.

    One that is backfilled has them only where `StagePlan.least_ledger_bytes` is of nearly all of the ledger.
    """
    chunk_sources: tuple[str, ...] = ()
    """Of a joiner that is backfilled: the nodes that may serve files of the ledger, in the order to ask them."""
    compare_ms: int | None = None
    """Of a candidate: for how long files that were verified before are compared, the rest being left to a comparer.
    None: all are."""

    def to_json(self) -> dict[str, Any]:
        """As the plan has it: without what is left at its default."""
        every: dict[str, Any] = {
            "leastSnapshot": self.least_snapshot,
            "recentSnapshot": self.recent_snapshot or None,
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
        }
        return {key: value for key, value in every.items() if value is not None}


@dataclass(frozen=True)
class StagePlan:
    """Which generation to claim, for whom, and from which generations to recover.

    `lineage`: generations of the old ledger, oldest first; only with `Recover`. `possibly_opened`: generations that
    failed attempts wrote, which may hold a service that was opened unseen; `recovery_count` is that of the service that
    the node starts from, `service_certificate` its PEM. `former`: nodes that may write still. `configuration`: CCF ids
    of the nodes that were known to take part in consensus.
    """

    network: NetworkRef
    volume: str
    node: str
    generation: int
    command: Command
    lineage: tuple[int, ...] = ()
    attempt: int | None = None
    planned_at: str | None = None
    """ISO 8601. It tells one planning of a node from another; earlier operators did not say it."""
    possibly_opened: tuple[int, ...] = ()
    service_certificate: str | None = None
    recovery_count: int = 0
    configuration: tuple[str, ...] = ()
    former: tuple[Former, ...] = ()
    history: HistoryPlan | None = None
    """None: the node has nothing but what it writes, and a candidate its older generations as they are."""
    least_ledger_bytes: int | None = None
    """Of a joiner: how large the ledger that it joins is known to be at least. None: its room is not checked."""

    @property
    def recovers(self) -> bool:
        """Whether the node is a candidate."""
        return self.command is Command.RECOVER

    @property
    def recorded(self) -> dict[str, Any]:
        """What the manifest of the generation keeps: it remains when the network's object is gone."""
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
    """The plan as JSON, which `parse_plan` reads."""
    history = {"history": plan.history.to_json()} if plan.history is not None else {}
    size = {"leastLedgerBytes": plan.least_ledger_bytes} if plan.least_ledger_bytes is not None else {}
    return json.dumps({**plan.recorded, "version": STAGE_PLAN.version, **history, **size}, indent=2) + "\n"


def parse_plan(text: str) -> StagePlan:
    """Raises BadPlan."""
    try:
        plan = json.loads(text)
    except (ValueError, RecursionError) as error:
        raise BadPlan(f"not JSON: {error}") from error
    if not isinstance(plan, dict):
        raise BadPlan("not a JSON object")
    try:
        STAGE_PLAN.check(plan.get("version"), "the plan")
    except NewerFormat as newer:
        raise BadPlan(str(newer)) from newer
    if plan.get("version") != STAGE_PLAN.version:
        raise BadPlan(f"'version' should be {STAGE_PLAN.version}, is {plan.get('version')!r}")
    said = _need(plan, "command", str)
    if said not in list(Command):
        raise BadPlan(f"command {said!r} is none of {', '.join(Command)}")
    command = Command(said)
    generation = _number(plan.get("generation"), "generation")
    lineage = tuple(_number(it, "lineage") for it in _need(plan, "lineage", list))
    if command is Command.RECOVER and not lineage:
        raise BadPlan("Recover without a lineage")
    if command is not Command.RECOVER and lineage:
        raise BadPlan(f"{command} with a lineage")
    if list(lineage) != sorted({*lineage}) or any(old >= generation for old in lineage):
        raise BadPlan(f"lineage {list(lineage)} is not ascending and below generation {generation}")
    possibly_opened = tuple(_number(it, "doubtful") for it in plan.get("doubtful") or ())
    if any(it >= generation or it in lineage for it in possibly_opened):
        raise BadPlan(f"doubtful {list(possibly_opened)} is not below generation {generation} and beside the lineage")
    network = _need(plan, "network", dict)
    return StagePlan(
        network=NetworkRef(**{key: _need(network, key, str) for key in ("uid", "name", "namespace")}),
        volume=_need(plan, "volume", str),
        node=_need(plan, "node", str),
        generation=generation,
        command=command,
        lineage=lineage,
        attempt=plan.get("attempt"),
        planned_at=plan.get("plannedAt"),
        possibly_opened=possibly_opened,
        service_certificate=plan.get("serviceCertificate"),
        recovery_count=_number(plan.get("recoveryCount") or 0, "recoveryCount"),
        configuration=tuple(plan.get("configuration") or ()),
        former=tuple(_former(it) for it in plan.get("former") or ()),
        history=_history(_need(plan, "history", dict), generation) if "history" in plan else None,
        least_ledger_bytes=_need(plan, "leastLedgerBytes", int) if "leastLedgerBytes" in plan else None,
    )


def _history(found: dict[str, Any], generation: int) -> HistoryPlan:
    lineage = tuple(_number(it, "history.lineage") for it in found.get("lineage") or ())
    if list(lineage) != sorted({*lineage}) or any(old >= generation for old in lineage):
        raise BadPlan(f"history.lineage {list(lineage)} is not ascending and below generation {generation}")
    least, until = found.get("leastSnapshot"), found.get("until")
    try:
        return HistoryPlan(
            least_snapshot=None if least is None else _number(least, "history.leastSnapshot"),
            recent_snapshot=_number(found.get("recentSnapshot") or 0, "history.recentSnapshot"),
            lineage=lineage,
            service=found.get("service"),
            until=None if until is None else TxID.parse(until),
            required=bool(found.get("required")),
            joins=found.get("joins"),
            token=str(found.get("token") or ""),
            backfill=bool(found.get("backfill")),
            snapshot_sources=_addresses(found, "snapshotSources"),
            chunk_sources=_addresses(found, "chunkSources"),
            compare_ms=_need(found, "compareMs", int) if "compareMs" in found else None,
        )
    except (ValueError, TypeError) as error:
        raise BadPlan(f"'history': {error}") from error


def _addresses(found: dict[str, Any], key: str) -> tuple[str, ...]:
    addresses = tuple(_need(found, key, list)) if key in found else ()
    if not all(isinstance(one, str) and re.fullmatch(r"[\w.:\[\]-]+:\d{1,5}", one) for one in addresses):
        raise BadPlan(f"{key!r} should be addresses with ports, is {found[key]!r}")
    return addresses


def _former(found: object) -> Former:
    if not isinstance(found, dict):
        raise BadPlan(f"'former' should name nodes, has {found!r}")
    return Former(
        node=_need(found, "node", str),
        node_id=_need(found, "nodeId", str),
        address=_need(found, "address", str),
        port=_number(found.get("port"), "port"),
    )


def _need(plan: dict[str, Any], key: str, kind: type[T]) -> T:
    value = plan.get(key)
    if not isinstance(value, kind):
        raise BadPlan(f"{key!r} should be {kind.__name__}, is {value!r}")
    return value


def _number(value: object, key: str) -> int:
    if not isinstance(value, int) or isinstance(value, bool) or value < 0:
        raise BadPlan(f"{key!r} should be a generation number, is {value!r}")
    return value
