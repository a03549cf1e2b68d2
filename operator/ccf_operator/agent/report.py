"""What the agent shows about itself at its endpoints."""

from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from datetime import UTC, datetime
from enum import StrEnum
from typing import Any

from ccf_operator.agent.audit_entries import describe_witnessed
from ccf_operator.agent.decide import Decision
from ccf_operator.agent.observation import Observation
from ccf_operator.agent.served_certificate import Judgement, judge
from ccf_operator.agent.settings import Mode
from ccf_operator.ccf.governance.messages import MessageType
from ccf_operator.member.findings import CheckName
from ccf_operator.member.records import Witnessed

_SHARED_ADDRESS_TIME = 30.0
"""For how many seconds a refused service counts as present while the address leads to the witnessed one."""


class Problem(StrEnum):
    """Lists the faults, other than failed checks, that would keep the agent from helping in a recovery."""

    MEMBERSHIP = "Membership"
    KEYS = "Keys"
    ATTESTATION = "Attestation"
    THRESHOLD = "Threshold"
    STORAGE = "Storage"
    READING = "Reading"
    SENDING = "Sending"
    SHARES = "Shares"
    INTERNAL = "Internal"


@dataclass(frozen=True)
class Report:
    """A snapshot of the agent. Times are Unix times, and 0 means never. `decision` is None before the first poll."""

    mode: Mode
    member: str | None
    witnessed: Witnessed
    """The record that is on the disk."""
    witnessed_at: float = 0.0
    self_tested_at: float = 0.0
    decision: Decision | None = None
    error: str = ""
    """Why the last poll could not read the service."""
    problems: Mapping[Problem, str] = field(default_factory=dict)
    signed: Mapping[MessageType, int] = field(default_factory=dict)
    refusal: Decision | None = None
    """The last refusal, until a poll shows that its cause is gone."""
    refused_at: float = 0.0
    """The time of that refusal on the monotonic clock."""
    judgement: Judgement | None = None

    def after(self, decision: Decision, observation: Observation) -> Report:
        """Return the report after a poll."""
        judgement = judge(self.judgement, decision, observation)
        report = replace(self, decision=decision, error=observation.detail, judgement=judgement)
        if decision.needs_member:
            return replace(report, refusal=decision, refused_at=observation.at)
        if self.refusal is None or observation.problem or observation.is_lagging or observation.unprobed:
            return report
        witnessed, refused = self.refusal.state.witnessed.identity.key, self.refusal.memory.service
        is_other = decision.memory.service == witnessed != refused
        is_recent = observation.at - self.refused_at < _SHARED_ADDRESS_TIME
        return report if is_other and is_recent else replace(report, refusal=None)

    @property
    def is_ready(self) -> bool:
        """Whether a poll has finished. The result does not matter, so that metrics stay reachable in an outage."""
        return self.decision is not None or bool(self.problems)

    @property
    def failed_checks(self) -> tuple[CheckName, ...]:
        return self.refusal.failed_checks if self.refusal else ()

    @property
    def needs_member(self) -> bool:
        return bool(self.problems) or self.refusal is not None

    @property
    def ready_shares(self) -> int:
        """How many shares the agent would add to a recovery. An Owner's share meets the threshold alone."""
        governance = self.witnessed.governance
        is_able = self.mode is Mode.ACT and self.self_tested_at and not self.needs_member
        if not is_able or governance is None or self.member not in governance.share_holders:
            return 0
        owners = [member.member_id for member in governance.members if member.recovery_role == "Owner"]
        return governance.recovery_threshold if self.member in owners else 1

    def document(self) -> dict[str, Any]:
        """Return the body of `/status`."""
        shown = self.refusal or self.decision
        findings = shown.findings if shown else ()
        return {
            "mode": self.mode,
            "member": self.member,
            "ready": self.is_ready,
            "verdict": self.decision and self.decision.verdict,
            "needsMember": self.needs_member,
            "failedChecks": list(self.failed_checks),
            "findings": [{"check": one.check, "result": one.result, "message": one.message} for one in findings],
            "error": self.error or None,
            "problems": dict(self.problems),
            "witnessed": describe_witnessed(self.witnessed),
            "witnessedAt": _time(self.witnessed_at),
            "selfTestedAt": _time(self.self_tested_at),
        }


def _time(seconds: float) -> str | None:
    return datetime.fromtimestamp(seconds, UTC).isoformat(timespec="seconds") if seconds else None
