"""Reports the health of backups, schedules and decisions in the form that kstatus reads.

Reconciling and Stalled are present only while they are True.
"""

from __future__ import annotations

from datetime import datetime
from enum import StrEnum
from typing import Self

from pydantic import Field

from ccf_operator.api.base import StatusModel
from ccf_operator.api.status import Condition


class HealthCondition(StrEnum):
    """The condition types that kstatus reads. An object with neither of them is healthy."""

    RECONCILING = "Reconciling"
    STALLED = "Stalled"

    def because(self, reason: str, message: str, since: datetime) -> Condition:
        """Return a True condition of this type."""
        return Condition(type=self, status="True", reason=reason, message=message, last_transition_time=since)


class StatusWithHealth(StatusModel):
    """The base class of the statuses of CCFArchive, CCFBackup and CCFBackupSchedule."""

    observed_generation: int | None = Field(
        default=None,
        description="Value of `metadata.generation` that this status is based on. It is -1 before the first reconcile.",
    )
    conditions: list[Condition]

    def condition(self, kind: StrEnum) -> Condition | None:
        """Return the condition of this type, or None if it is not set."""
        return next((one for one in self.conditions if one.type == kind), None)

    def with_health(self, health: Condition | None, before: Self, generation: int | None) -> Self:
        """Return a copy with this health. If the status `before` has that condition, it keeps its transition time."""
        conditions = [one for one in self.conditions if one.type not in tuple(HealthCondition)]
        if health is not None:
            since = (before.condition(HealthCondition(health.type)) or health).last_transition_time
            conditions.append(health.model_copy(update={"last_transition_time": since}))
        return self.model_copy(update={"conditions": conditions, "observed_generation": generation})
