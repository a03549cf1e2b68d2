"""This module holds the CEL rules of CCFBackup and CCFBackupSchedule, keyed by field path as in `api.cel_rules`."""

from __future__ import annotations

from ccf_operator.api.cel_rules import LOCATION_RULES, Rule

BACKUP_RULES: dict[str, tuple[Rule, ...]] = {
    ".spec": (Rule("self == oldSelf", "The spec of a CCFBackup cannot be changed. Create a new CCFBackup instead."),),
    ".spec.destination": LOCATION_RULES,
}

SCHEDULE_RULES: dict[str, tuple[Rule, ...]] = {
    ".spec.network": (
        Rule("self == oldSelf", "The network of a schedule cannot be changed. Create a new CCFBackupSchedule instead."),
    ),
    ".spec.destination": LOCATION_RULES,
}
