"""Whether the API server serves our kinds, with every field that the operator writes.

An API server that serves an older definition, or one that somebody has cut down, drops fields without a word. It is
asked at the start, now and then, and whenever something gives reason to doubt; until all of them are there whole the
operator is not ready, and nothing is done for networks, backups or their schedules while their own is not.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Any

from ccf_operator.api import crd
from ccf_operator.api.served_fields import lacking
from ccf_operator.kube.errors import KubeError, Unavailable
from ccf_operator.kube.gateway import Gateway
from ccf_operator.model import labels, logs
from ccf_operator.model.backoff import Backoff
from ccf_operator.model.interruptible_sleep import interruptible_sleep

WELL_SECONDS = 60.0
"""How often the API server is asked while nothing is amiss."""
PROBLEM_BACKOFF = Backoff(1.0, 5.0)
"""Seconds between two checks while a CRD is missing or outdated."""
_NAMED = 5
"""How many fields that are missing are named."""

_log = logs.get(__name__)


@dataclass(frozen=True)
class Definition:
    """What is known of one kind: whether it is served, and what its schema lacks."""

    kind: str
    plural: str
    served: bool
    lacks: tuple[str, ...] = ()

    @property
    def problem(self) -> str | None:
        """What is amiss, in a sentence."""
        name = f"CustomResourceDefinition {self.plural}.{labels.GROUP}"
        if not self.served:
            return f"{self.kind} is not served in {labels.API_VERSION}: {name} is missing, or not established yet"
        if self.lacks:
            more = f" and {len(self.lacks) - _NAMED} more" if len(self.lacks) > _NAMED else ""
            return f"{name} is not of this version: it lacks {', '.join(self.lacks[:_NAMED])}{more}"
        return None


@dataclass
class Definitions:
    """The kinds of ours, as the API server serves them."""

    gateway: Gateway
    listeners: set[Callable[[], None]] = field(default_factory=set)
    """Called when what is known has changed."""
    found: tuple[Definition, ...] | None = None
    """None until the API server has been asked."""
    _refresh: asyncio.Event = field(default_factory=asyncio.Event)

    @property
    def problems(self) -> tuple[str, ...]:
        """What is amiss with any of our kinds."""
        if self.found is None:
            return ("the API server has not said yet which kinds it serves",)
        return tuple(one.problem for one in self.found if one.problem is not None)

    def problem_of(self, kind: str) -> str | None:
        """Why nothing may be done for the objects of a kind: its definition is not served, or not whole."""
        if self.found is None:
            return self.problems[0]
        return next((one.problem for one in self.found if one.kind == kind), None)

    @property
    def served(self) -> frozenset[str]:
        """The kinds of ours that are served."""
        return frozenset(one.kind for one in self.found or () if one.served)

    def refresh(self) -> None:
        """Ask again soon: something did not behave as a definition that is whole."""
        self._refresh.set()

    async def run(self) -> None:
        """Ask for ever."""
        failures = 0
        while True:
            self._refresh.clear()
            try:
                await self.check()
            except KubeError as error:
                _log.warning("it could not be found out which kinds are served", error=str(error))
            except Exception:
                _log.exception("it could not be found out which kinds are served")
            failures = failures + 1 if self.problems else 0
            if self.problems:
                await asyncio.sleep(PROBLEM_BACKOFF.delay(failures))
                continue
            await interruptible_sleep(self._refresh, WELL_SECONDS)

    async def check(self) -> None:
        """Ask now. Raises KubeError where the API server cannot be asked; what was known before then stays known."""
        found = await self._ask()
        if found == self.found:
            return
        self.found = found
        for problem in self.problems:
            _log.error("a definition is not as it must be", problem=problem)
        if not self.problems:
            _log.info("our kinds are served with every field")
        for listener in tuple(self.listeners):
            listener()

    async def _ask(self) -> tuple[Definition, ...]:
        resources = await self.gateway.served_resources()
        schemas = await self._schemas() if resources else {}
        return tuple(
            Definition(
                kind,
                plural,
                served={plural, f"{plural}/status"} <= resources,
                lacks=_lacks(made, schemas[kind]) if kind in schemas else (),
            )
            for kind, plural, made in (
                (labels.KIND, labels.PLURAL, crd.definition(deprecated_fields=False)),
                (labels.DECISION_KIND, labels.DECISION_PLURAL, crd.decision_definition()),
                (labels.BACKUP_KIND, labels.BACKUP_PLURAL, crd.backup_definition()),
                (labels.SCHEDULE_KIND, labels.SCHEDULE_PLURAL, crd.schedule_definition()),
            )
        )

    async def _schemas(self) -> dict[str, Any]:
        """The schemas by kind; none where they may not be read: a status that is not kept is found out all the same."""
        try:
            return await self.gateway.served_schemas()
        except Unavailable:
            raise
        except KubeError as error:
            _log.warning("the schemas of our kinds cannot be read", error=str(error))
            return {}


def _lacks(made: dict[str, Any], served: dict[str, Any]) -> tuple[str, ...]:
    """What the operator writes, and the served schema has no place for: all of the status."""
    [version] = made["spec"]["versions"]
    wanted = version["schema"]["openAPIV3Schema"]["properties"]["status"]
    found = (served.get("properties") or {}).get("status")
    if found is None:
        return () if served.get("x-kubernetes-preserve-unknown-fields") else (".status",)
    return tuple(lacking(wanted, found, ".status"))
