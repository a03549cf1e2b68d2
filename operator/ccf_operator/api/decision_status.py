"""This model defines the status of a CCFRecoveryDecision."""

from __future__ import annotations

from datetime import datetime
from typing import Self

from pydantic import Field

from ccf_operator.api.base import Moment, StatusModel
from ccf_operator.api.decision import DecisionState
from ccf_operator.api.health import HealthCondition
from ccf_operator.api.status import Condition


class CCFRecoveryDecisionStatus(StatusModel):
    """The outcome of the decision."""

    state: DecisionState | None = Field(
        default=None,
        description="Whether the operator applied or refused the decision. Absent until the operator processes it.",
    )
    message: str = Field(default="", description="What the operator did, or why it refused the decision.")
    at: Moment | None = Field(default=None, description="Time when the operator processed the decision.")
    observed_generation: int | None = Field(
        default=None, description="It is -1 until the operator processes the decision, and absent afterwards."
    )
    conditions: list[Condition] = Field(
        default_factory=list, description="A refused decision has the condition Stalled."
    )

    @classmethod
    def of(cls, state: DecisionState, message: str, at: datetime) -> Self:
        """Return the status of a decision with this outcome."""
        conditions = [HealthCondition.STALLED.because(state, message, at)] if state is DecisionState.REFUSED else []
        return cls(state=state, message=message, at=at, conditions=conditions)
