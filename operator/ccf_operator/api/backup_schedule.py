"""These models define CCFBackupSchedule, which sets when a network is backed up and how many backups are kept.

A schedule is a separate object, like a CronJob or a Velero schedule, for three reasons. Backups can have different RBAC
permissions than the network. A network can have several schedules with different destinations. A schedule also survives
when its network is deleted and restored.
"""

from __future__ import annotations

from enum import StrEnum
from typing import Annotated

from pydantic import Field, StringConstraints

from ccf_operator.api.backup import CopyOptions, Retention
from ccf_operator.api.base import Moment, RecordedTxID, StatusModel
from ccf_operator.api.status import Condition

CRON_PATTERN = r"^[0-9A-Za-z*,/#-]+( [0-9A-Za-z*,/#-]+){4}$"


class CCFBackupScheduleSpec(CopyOptions):
    """When to back up a network, where to store the backups and how many to keep."""

    schedule: Annotated[str, StringConstraints(pattern=CRON_PATTERN, max_length=100)] = Field(
        description="Schedule in cron format, in UTC. The five fields are minute, hour, day of the month, month and "
        "day of the week."
    )
    retention: Retention = Field(
        description="How many backups of this schedule to keep. The others are deleted after a newer backup is "
        "verified."
    )
    suspend: bool = Field(default=False, description="If true, the schedule creates no new backups.")


class ScheduleCondition(StrEnum):
    """The condition types of a CCFBackupSchedule."""

    SCHEDULED = "Scheduled"


class VerifiedBackup(StatusModel):
    """A backup that was verified and found intact."""

    name: str = Field(description="Name of the CCFBackup.")
    tx_id: RecordedTxID = Field(alias="txID", description="TxID of the last transaction in the backup.")
    completed_at: Moment = Field(description="Time when the backup was completed.")
    first_service_key: str | None = Field(
        default=None, description="Key fingerprint of the service that started the backup's ledger."
    )


class CCFBackupScheduleStatus(StatusModel):
    """The observed state of the schedule."""

    conditions: list[Condition] = Field(
        default_factory=list,
        description="Conditions of the schedule. Scheduled: backups are created at the scheduled times.",
    )
    last_scheduled_at: Moment | None = Field(default=None, description="Scheduled time of the most recent backup.")
    next_at: Moment | None = Field(default=None, description="Time when the next backup is due.")
    verified: VerifiedBackup | None = Field(
        default=None, description="The most recent backup that was verified and found intact."
    )

    def condition(self, kind: ScheduleCondition) -> Condition | None:
        """Return the condition of this type, or None if it is not set."""
        return next((one for one in self.conditions if one.type == kind), None)
