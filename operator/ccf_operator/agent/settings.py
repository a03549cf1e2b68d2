"""The part of a member's configuration that decisions depend on."""

from dataclasses import dataclass
from enum import StrEnum

from ccf_operator.attestation.policy import Policy


class Mode(StrEnum):
    """Selects whether the agent signs, or only reports what it would sign."""

    ACT = "Act"
    OBSERVE = "Observe"


@dataclass(frozen=True)
class Settings:
    """Holds the member's choices. Durations are in seconds. `member_id` may be None only in Observe mode."""

    mode: Mode
    attestation: Policy | None
    member_id: str | None = None
    old_service_down_for: float = 120.0
    accept_minority_threshold: bool = False
    poll_interval: float = 1.0
    max_blind_time: float | None = None
    max_lost_transactions: int = 0
