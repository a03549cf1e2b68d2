"""A CCFBackupSchedule: when backups of a network are made, and how many of them stay.

An object of its own, as it is in Velero and as CronJobs are: whoever may edit the network need not be who decides about
copies, several schedules go to several places, and a schedule outlives the network that is deleted and restored.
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
    """When copies are made, and how many stay."""

    schedule: Annotated[str, StringConstraints(pattern=CRON_PATTERN, max_length=100)] = Field(
        description="When, as in a crontab: minute, hour, day of the month, month, day of the week. In UTC."
    )
    retention: Retention = Field(description="How many of its copies stay.")
    suspend: bool = Field(default=False, description="Whether no backups are made for now.")


class ScheduleCondition(StrEnum):
    """The conditions of a schedule."""

    SCHEDULED = "Scheduled"


class VerifiedBackup(StatusModel):
    """A backup that was read back, and is whole."""

    name: str = Field(description="Name of the CCFBackup.")
    tx_id: RecordedTxID = Field(alias="txID", description="The last transaction in it.")
    completed_at: Moment = Field(description="When it was there.")
    first_service_key: str | None = Field(default=None, description="Key of the service that began its ledger.")


class CCFBackupScheduleStatus(StatusModel):
    """What has become of the schedule."""

    conditions: list[Condition] = Field(
        default_factory=list, description="Scheduled: backups are made at the times that the schedule names."
    )
    last_scheduled_at: Moment | None = Field(
        default=None, description="The time of the schedule that the last backup was made for."
    )
    next_at: Moment | None = Field(default=None, description="When the next one is due.")
    verified: VerifiedBackup | None = Field(default=None, description="The newest backup that is verified.")

    def condition(self, kind: ScheduleCondition) -> Condition | None:
        """The condition of a type, if it is set."""
        return next((one for one in self.conditions if one.type == kind), None)
