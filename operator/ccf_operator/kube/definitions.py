"""Checks that the operator's CRDs are installed and have every field that the operator writes.

With an outdated or edited CRD, the API server silently drops fields. The check runs at startup, periodically, and after
any error that suggests a CRD problem. The operator is not ready until all CRDs are complete. It does not reconcile
networks, backups or schedules while the CRD of that kind is incomplete.

CCFArchive is optional. Without its CRD or the permission to list it, the operator is ready and does not watch it.
"""

import asyncio
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
from functools import cache
from typing import Any

from ccf_operator.api import crd
from ccf_operator.api.served_fields import lacking
from ccf_operator.kube.errors import KubeError, Unavailable
from ccf_operator.kube.gateway import Gateway
from ccf_operator.model import labels
from ccf_operator.model.backoff import Backoff
from ccf_operator.runtime import logs
from ccf_operator.runtime.interruptible_sleep import interruptible_sleep

CRD_CHECK_INTERVAL = 60.0
"""Seconds between two checks while all CRDs are complete."""
PROBLEM_BACKOFF = Backoff(1.0, 5.0)
"""Seconds between two checks while a CRD is missing or outdated."""
_MAX_LISTED = 5
"""How many missing fields a message lists."""

_log = logs.get(__name__)


@dataclass(frozen=True)
class Definition:
    """The state of one CRD: whether it is served, and which fields its schema lacks."""

    kind: str
    plural: str
    served: bool
    lacks: tuple[str, ...] = ()

    @property
    def problem(self) -> str | None:
        """A message that describes the problem with this CRD, or None if there is none."""
        name = f"CRD {self.plural}.{labels.GROUP}"
        if not self.served:
            return f"{self.kind} is not served in {labels.API_VERSION}. {name} is missing or not established yet."
        if self.lacks:
            more = f" and {len(self.lacks) - _MAX_LISTED} more" if len(self.lacks) > _MAX_LISTED else ""
            return (
                f"{name} does not match the operator's version: it lacks {', '.join(self.lacks[:_MAX_LISTED])}{more}. "
                "Install the CRDs of this operator version."
            )
        return None


@dataclass
class Definitions:
    """Tracks the state of the operator's CRDs on the API server."""

    gateway: Gateway
    namespaces: Sequence[str] = ()
    """The namespaces that the operator manages. Empty means all namespaces."""
    listeners: set[Callable[[], None]] = field(default_factory=set)
    """Called when the state of a CRD changes."""
    found: tuple[Definition, ...] | None = None
    """The state of each CRD, or None until the first check succeeds."""
    _refresh: asyncio.Event = field(default_factory=asyncio.Event)
    _may_list_archives: bool = False

    @property
    def problems(self) -> tuple[str, ...]:
        """The problems with all of the operator's CRDs."""
        if self.found is None:
            return ("The operator has not checked its CRDs with the API server yet.",)
        return tuple(one.problem for one in self.found if one.problem is not None)

    def problem_of(self, kind: str) -> str | None:
        """Return why objects of a kind cannot be reconciled, or None if their CRD is served and complete."""
        if self.found is None:
            return self.problems[0]
        return next((one.problem for one in self.found if one.kind == kind), None)

    @property
    def served(self) -> frozenset[str]:
        """The operator's kinds that the API server serves."""
        return frozenset(one.kind for one in self.found or () if one.served)

    def refresh(self) -> None:
        """Request an early check, because an error suggests that a CRD is missing or outdated."""
        self._may_list_archives = False
        self._refresh.set()

    async def run(self) -> None:
        """Check the CRDs periodically until cancelled."""
        failures = 0
        while True:
            self._refresh.clear()
            try:
                await self.check()
            except KubeError as error:
                _log.warning("failed to check CRDs", error=str(error))
            except Exception:
                _log.exception("failed to check CRDs")
            failures = failures + 1 if self.problems else 0
            if self.problems:
                await asyncio.sleep(PROBLEM_BACKOFF.delay(failures))
                continue
            await interruptible_sleep(self._refresh, CRD_CHECK_INTERVAL)

    async def check(self) -> None:
        """Check the CRDs now. Raises KubeError if the request fails, and keeps the previous state in that case."""
        found = await self._discover()
        if found == self.found:
            return
        self.found = found
        for problem in self.problems:
            _log.error("CRD is missing or outdated", problem=problem)
        if not self.problems:
            _log.info("all CRDs are up to date")
        for listener in tuple(self.listeners):
            listener()

    async def _discover(self) -> tuple[Definition, ...]:
        resources = await self.gateway.served_resources()
        schemas = await self._schemas() if resources else {}
        has_archives = labels.ARCHIVE_PLURAL in resources and await self._check_archive_permission()
        return tuple(
            Definition(
                kind,
                plural,
                served={plural, f"{plural}/status"} <= resources,
                lacks=_missing_fields(expected, schemas[kind]) if kind in schemas else (),
            )
            for kind, plural, expected in _expected()
            if has_archives or kind != labels.ARCHIVE_KIND
        )

    async def _check_archive_permission(self) -> bool:
        if not self._may_list_archives:
            allowed = [await self.gateway.may_list(labels.ARCHIVE_KIND, one) for one in self.namespaces or (None,)]
            self._may_list_archives = all(allowed)
        if not self._may_list_archives:
            _log.warning("ignoring CCFArchives, because the operator does not have permission to list them")
        return self._may_list_archives

    async def _schemas(self) -> dict[str, Any]:
        """Return the served schemas by kind, or an empty dictionary if the API server refuses the request.

        Without the schemas, the operator still detects dropped fields when it writes a status.
        """
        try:
            return await self.gateway.served_schemas()
        except Unavailable:
            raise
        except KubeError as error:
            _log.warning("failed to read CRD schemas", error=str(error))
            return {}


@cache
def _expected() -> tuple[tuple[str, str, dict[str, Any]], ...]:
    """Return each kind with its plural and its CRD. The result is cached, because generating it blocks the loop."""
    return (
        (labels.KIND, labels.PLURAL, crd.definition(stubs=False)),
        (labels.DECISION_KIND, labels.DECISION_PLURAL, crd.decision_definition()),
        (labels.BACKUP_KIND, labels.BACKUP_PLURAL, crd.backup_definition()),
        (labels.SCHEDULE_KIND, labels.SCHEDULE_PLURAL, crd.schedule_definition()),
        (labels.ARCHIVE_KIND, labels.ARCHIVE_PLURAL, crd.archive_definition()),
    )


def _missing_fields(expected: dict[str, Any], served: dict[str, Any]) -> tuple[str, ...]:
    """Return the status fields that the served schema lacks. The status is the only part that the operator writes."""
    [version] = expected["spec"]["versions"]
    wanted = version["schema"]["openAPIV3Schema"]["properties"]["status"]
    found = (served.get("properties") or {}).get("status")
    if found is None:
        return () if served.get("x-kubernetes-preserve-unknown-fields") else (".status",)
    return tuple(lacking(wanted, found, ".status"))
