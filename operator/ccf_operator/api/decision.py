"""These models define CCFRecoveryDecision, which records one decision of an administrator about a disaster recovery.

A decision contains a token from the network's status. The token ensures that the decision applies only to the recovery
and the possible data loss that its author saw.
"""

from __future__ import annotations

from enum import StrEnum
from typing import Annotated

from pydantic import Field, StringConstraints

from ccf_operator.api.base import ApiModel
from ccf_operator.api.references import OBJECT_NAME_PATTERN, SiteName


class Action(StrEnum):
    """The actions that a decision can request."""

    APPROVE = "Approve"
    ABORT = "Abort"
    RESUME = "Resume"
    EXCLUDE = "Exclude"
    PIN = "Pin"
    ADOPT = "Adopt"
    IGNORE = "Ignore"
    START = "Start"
    FAILOVER = "Failover"
    SWITCHOVER = "Switchover"

    @classmethod
    def _missing_(cls, value: object) -> Action | None:
        return cls.IGNORE if value == DEPRECATED_IGNORE else None


DEPRECATED_IGNORE = "Disown"
"""The deprecated name of Ignore. It is still accepted, because existing decisions remain as records."""


STARTING_ACTIONS = (Action.START, Action.SWITCHOVER)
"""The actions that stop a service in order to begin a recovery attempt."""


class DecisionState(StrEnum):
    """The outcome of a decision. A decision has no state until the operator processes it."""

    APPLIED = "Applied"
    REFUSED = "Refused"


NetworkName = Annotated[str, StringConstraints(min_length=1, max_length=40)]
Token = Annotated[str, StringConstraints(min_length=1, max_length=100)]
VolumeName = Annotated[str, StringConstraints(pattern=OBJECT_NAME_PATTERN, max_length=253)]
NodeName = Annotated[str, StringConstraints(pattern=OBJECT_NAME_PATTERN, max_length=253)]
Reason = Annotated[str, StringConstraints(max_length=1000)]


class RefusedDecision(Exception):
    """The operator cannot apply a decision. The message tells its author why."""


class CCFRecoveryDecisionSpec(ApiModel):
    """The decision. The spec cannot be changed after creation."""

    network: NetworkName = Field(description="Name of the CCFNetwork. It must be in the same namespace.")
    token: Token = Field(
        description="Token that identifies the situation you are deciding about. Copy it from the network's "
        "status.attempt.token, status.start.token, status.paused.token, status.orphanedVolumes.token, "
        "status.archive.token or status.recoveryToken. The operator refuses a decision whose token does not match."
    )
    action: Action = Field(
        json_schema_extra={"enum": [*Action, DEPRECATED_IGNORE]},
        description="Action to take. Approve: recover the best ledger and accept the data loss in "
        "status.attempt.possibleLoss. Manual mode requires approval even if no data can be lost. Abort: stop the "
        "attempt, remove what it created and pause recovery. Abort also cancels a Start before any node is "
        "terminated. Resume: allow new attempts after an Abort. Exclude: leave a volume out of this attempt. Pin: "
        "choose the ledger on this volume, if it can be recovered. Adopt: recover the network from the orphaned "
        "volumes. Ignore (deprecated name: Disown): permanently ignore the orphaned volumes and start a new service. "
        "Start: run one recovery now, in any mode. Unless the quorum is already permanently lost, Start first "
        "terminates all nodes. Failover: take the archive over from a fenced site, and accept the data loss in "
        "status.archive.possibleLoss. Switchover: stop this site and hand the service over to a standby.",
    )
    volume: VolumeName | None = Field(
        default=None,
        description="Name of the PVC to Exclude or Pin. With Adopt, if the orphaned volumes belong to several "
        "services, a PVC of the service to recover.",
    )
    stopped_nodes: list[NodeName] | None = Field(
        default=None,
        min_length=1,
        max_length=100,
        description="With Abort, the nodes with aliveEvidence in status.nodes that you have stopped. The operator "
        "discards that evidence. If a named node still runs, a recovery can fork the service. If no attempt can be "
        "aborted, the decision has no other effect. Copy the manifest and its token from status.nextStep.",
    )
    fenced_site: SiteName | None = Field(
        default=None,
        description="With Failover, the site in status.archive.activeSite. By naming it, you confirm that its CCF "
        "nodes have stopped and cannot restart.",
    )
    to_site: SiteName | None = Field(default=None, description="With Switchover, the site that takes over.")
    reason: Reason | None = Field(
        default=None, description="Your reason for the decision. It is recorded in the network's history."
    )
