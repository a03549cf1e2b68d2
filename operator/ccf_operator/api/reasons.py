"""This module defines the reasons for the phase and the conditions of a CCFNetwork.

Reasons are part of the API. Users write alerts for them, so a reason is never renamed.
"""

from __future__ import annotations

from enum import StrEnum
from typing import Annotated

from pydantic import BeforeValidator, WithJsonSchema


class Reason(StrEnum):
    """Why a network is in its phase. `status.reason`, Ready, Reconciling, Stalled and Progressing use it."""

    INPUTS_MISSING = "InputsMissing"
    PROBING_IMAGE = "ProbingImage"
    IMAGE_REFUSED = "ImageRefused"
    RESTORING = "Restoring"
    DRILL_FINISHED = "DrillFinished"
    AWAITING_ARCHIVE = "AwaitingArchive"
    FOLLOWING = "Following"
    NOT_FOLLOWING = "NotFollowing"
    AWAITING_TAKEOVER = "AwaitingTakeover"
    PROMOTING = "Promoting"
    STARTING = "Starting"
    JOINING = "Joining"
    MEMBERS_MUST_OPEN = "AwaitingMembers"
    RUNNING = "Running"
    ROLLING_OUT = "RollingOut"
    ROLLOUT_STOPPED = "RolloutStopped"
    COMMITS_STALLED = "CommitsStalled"
    CONNECTION_LIMIT_REACHED = "ConnectionLimitReached"
    NODES_MISSING = "NodesMissing"
    SERVICE_UNAVAILABLE = "ServiceUnavailable"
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
    LEDGER_UNDECRYPTABLE = "LedgerUndecryptable"
    CHECKING_NODES = "CheckingNodes"
    PLATFORM_MISMATCH = "PlatformMismatch"
    LEDGER_NOT_ON_VOLUME = "LedgerNotOnVolume"
    FOREIGN_NODE = "ForeignNode"
    POLICY_NOT_ENFORCED = "PolicyNotEnforced"
    SYNCHRONOUS_FAILED = "SynchronousFailed"
    CLAIMING_ARCHIVE = "ClaimingArchive"
    ARCHIVE_UNREACHABLE = "ArchiveUnreachable"
    FETCHING_ARCHIVE = "FetchingArchive"
    HANDING_OVER = "HandingOver"
    SWITCHOVER_BLOCKED = "SwitchoverBlocked"
    HANDED_OVER = "HandedOver"
    SUPERSEDED = "Superseded"
    DELETED = "Deleted"


def _known_reason(value: object) -> Reason | None:
    if isinstance(value, Reason):  # the plugin passes an unknown reason as an instance that is not an enum member
        return value
    return next((reason for reason in Reason if reason == value), None)


KnownReason = Annotated[Reason | None, BeforeValidator(_known_reason), WithJsonSchema({"type": "string"})]
"""A reason in a status. An empty value, or one that this release does not know, is read as None."""


class MemberReason(StrEnum):
    """The reasons of the OperatorMemberUsable condition, which explain whether the operator can act as its member."""

    USABLE = "Usable"
    NOT_ASKED = "ServiceNotAsked"
    NOT_ACTIVE = "NotActiveYet"
    SECRET_FORBIDDEN = "SecretForbidden"
    SECRET_MISSING = "SecretMissing"
    SECRET_UNUSABLE = "SecretUnusable"
    NOT_A_MEMBER = "NotAMember"
    RECOVERY_MEMBER = "RecoveryMember"
    REFUSED = "Refused"
    WOULD_BLOCK_RECOVERY = "WouldBlockRecovery"
    CONSTITUTION_UNCHECKED = "ConstitutionUnchecked"


DOUBTING_REASONS = (Reason.LOSS_DOUBTED, Reason.TWO_SERVICES)
"""While a recovery attempt has one of these reasons, the old service may be running, so members must not act."""
