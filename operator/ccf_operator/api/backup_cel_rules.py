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
    ".spec.schedule": (
        Rule("!self.contains('TZ=')", "Remove TZ or CRON_TZ from the schedule, and set spec.timeZone instead."),
    ),
    ".spec.timeZone": (
        # getHours fails if the API server does not know the zone. It accepts offsets and local zones, which have no
        # IANA name.
        Rule(
            "!self.contains(':') && !(self in ['Local', 'localtime']) && "
            "timestamp('2000-01-01T00:00:00Z').getHours(self) >= 0",
            "Use the IANA name of a time zone, such as Europe/Berlin or Etc/UTC.",
        ),
    ),
    ".spec.destination": LOCATION_RULES,
}
