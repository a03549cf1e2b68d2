"""The reasons that a CCFNetwork gives for its phase and its conditions.

They are part of the API: people write alerts for them, and none is ever renamed.
"""

from __future__ import annotations

from enum import StrEnum
from typing import Annotated

from pydantic import BeforeValidator, WithJsonSchema


class Reason(StrEnum):
    """Why a network is in its phase: `status.reason`, and the reason of Ready, Reconciling, Stalled and Progressing."""

    INPUTS_MISSING = "InputsMissing"
    PROBING_IMAGE = "ProbingImage"
    IMAGE_REFUSED = "ImageRefused"
    RESTORING = "Restoring"
    STARTING = "Starting"
    JOINING = "Joining"
    MEMBERS_MUST_OPEN = "AwaitingMembers"
    RUNNING = "Running"
    ROLLING_OUT = "RollingOut"
    ROLLOUT_STOPPED = "RolloutStopped"
    NODES_MISSING = "NodesMissing"
    NODES_ENDED = "NodesEnded"
    NODES_SILENT = "NodesSilent"
    QUORUM_SUSPECTED = "QuorumSuspected"
    OPERATOR_ISOLATED = "OperatorIsolated"
    ENDING_NODES = "EndingNodes"
    BETWEEN_ATTEMPTS = "BetweenAttempts"
    FENCING = "Fencing"
    TAKING_VOLUME_SNAPSHOTS = "TakingVolumeSnapshots"
    VOLUME_SNAPSHOT_REQUIRED = "VolumeSnapshotRequired"
    CANDIDATES = "Candidates"
    TRYING_AGAIN = "TryingAgain"
    BEST_IS_SILENT = "BestIsSilent"
    LOSS_DOUBTED = "LossDoubted"
    TWO_SERVICES = "TwoServices"
    LOSERS_REMAIN = "LosersRemain"
    NO_PRIMARY = "NoPrimary"
    ELECTING = "Electing"
    ACCEPT_SERVICE = "AcceptService"
    RECOVERY_SHARES = "RecoveryShares"
    DECRYPTING = "Decrypting"
    OPENING = "Opening"
    DEAD_END_SUSPECTED = "DeadEndSuspected"
    NAME_TAKEN = "NameTaken"
    VOLUMES_FOUND = "VolumesFound"
    STATUS_OUTDATED = "StatusOutdated"
    START_FAILED = "StartFailed"
    LOST_BEFORE_OPEN = "LostBeforeOpen"
    RECOVERY_DISABLED = "RecoveryDisabled"
    RECOVERY_PAUSED = "RecoveryPaused"
    VOLUMES_TAKEN = "VolumesTaken"
    NOTHING_RECOVERED = "NothingRecovered"
    APPROVAL_REQUIRED = "ApprovalRequired"
    MAY_HAVE_OPENED = "MayHaveOpened"
    DELETED = "Deleted"


def _known(word: object) -> Reason | None:
    if isinstance(word, Reason):  # the plugin passes an unknown reason as an instance that is no member
        return word
    return next((reason for reason in Reason if reason == word), None)


KnownReason = Annotated[Reason | None, BeforeValidator(_known), WithJsonSchema({"type": "string"})]
"""A reason in a status, where a word that this version does not know, or none, is read as None."""


class MemberReason(StrEnum):
    """Why the operator can or cannot act as the member that the spec names: reason of OperatorMemberUsable."""

    USABLE = "Usable"
    NOT_ASKED = "ServiceNotAsked"
    NOT_ACTIVE = "NotActiveYet"
    SECRET_FORBIDDEN = "SecretForbidden"
    SECRET_MISSING = "SecretMissing"
    SECRET_UNUSABLE = "SecretUnusable"
    NOT_A_MEMBER = "NotAMember"
    RECOVERY_MEMBER = "RecoveryMember"
    REFUSED = "Refused"
