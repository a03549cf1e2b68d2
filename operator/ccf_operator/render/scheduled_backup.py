"""Renders the CCFBackup that a CCFBackupSchedule creates."""

from __future__ import annotations

from typing import Any

from ccf_operator.api.backup import CopyOptions
from ccf_operator.api.backup_schedule import CCFBackupScheduleSpec
from ccf_operator.model import labels


def scheduled_backup(namespace: str, schedule: str, spec: CCFBackupScheduleSpec, name: str) -> dict[str, Any]:
    """Return the CCFBackup. It has no owner reference, because the stored backup outlives the schedule."""
    copied = spec.model_dump(mode="json", by_alias=True, exclude_none=True, include=set(CopyOptions.model_fields))
    retention = spec.retention.model_dump(mode="json", by_alias=True)
    return {
        "apiVersion": labels.API_VERSION,
        "kind": labels.BACKUP_KIND,
        "metadata": {"name": name, "namespace": namespace, "annotations": {labels.STARTED_AS: ""}},
        "spec": {**copied, "schedule": {"name": schedule, **retention}},
    }
