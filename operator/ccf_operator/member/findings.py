"""The names and results of the checks that precede a vote or a recovery share."""

from __future__ import annotations

from dataclasses import dataclass
from enum import StrEnum


class CheckName(StrEnum):
    """Names each check. The names appear in the audit log, in metrics and in alerts."""

    PLATFORM = "Platform"
    CODE = "Code"
    CHANNEL = "Channel"
    TRUSTED_NODES = "TrustedNodes"
    JOIN_POLICY = "JoinPolicy"
    PROPOSALS = "Proposals"
    LINEAGE = "Lineage"
    NO_ROLLBACK = "NoRollback"
    GOVERNANCE = "Governance"
    THRESHOLD = "Threshold"
    OLD_SERVICE_DOWN = "OldServiceDown"
    ONE_SUCCESSOR = "OneSuccessor"


POLICY_CHECKS = frozenset({CheckName.PLATFORM, CheckName.CODE, CheckName.TRUSTED_NODES})
"""The checks that apply a member's attestation policy. A member who provides a policy cannot accept their failure."""


class Result(StrEnum):
    """Lists the results of a check. `UNKNOWN` means that the member lacks the knowledge that the check needs."""

    PASSED = "Passed"
    FAILED = "Failed"
    UNKNOWN = "Unknown"


@dataclass(frozen=True)
class Finding:
    """The result of one check. `message` states the evidence, and no decision reads it."""

    check: CheckName
    result: Result
    message: str
