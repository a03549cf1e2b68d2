"""The reasons of the Kubernetes events that the operator publishes for networks and backups.

Users filter and alert on them, so a value is never renamed. `status.pendingEvents` stores the reason as a plain string,
because another release of the operator may have written one that is not listed here.
"""

from __future__ import annotations

from enum import StrEnum


class EventReason(StrEnum):
    """The reason of an event."""

    # The network has entered a phase.
    CREATING = "Creating"
    AWAITING_OPEN = "AwaitingOpen"
    RUNNING = "Running"
    DEGRADED = "Degraded"
    AWAITING_MEMBERS = "AwaitingMembers"
    BLOCKED = "Blocked"
    DELETING = "Deleting"
    SERVICE_OPENED = "ServiceOpened"
    CERTIFICATE_RENEWED = "CertificateRenewed"

    # The quorum verdict has changed.
    QUORUM_UNKNOWN = "QuorumUnknown"
    QUORUM_HEALTHY = "QuorumHealthy"
    QUORUM_DEGRADED = "QuorumDegraded"
    QUORUM_SUSPECTED = "QuorumSuspected"
    QUORUM_LOST = "QuorumLost"

    # Nodes and governance.
    START_FAILED = "StartFailed"
    JOIN_FAILED = "JoinFailed"
    NODE_ENDED = "NodeEnded"
    NODE_REPLACED = "NodeReplaced"
    NODE_RETIRED = "NodeRetired"
    NODE_RETURNED = "NodeReturned"
    OPERATOR_MEMBER_SIGNS = "OperatorMemberSigns"
    REFUSED = "Refused"
    REKEY_STALLED = "RekeyStalled"
    UNEXPECTED_ANSWER = "UnexpectedAnswer"

    # Volumes.
    BACKFILL_COMPLETE = "BackfillComplete"
    BACKFILL_FAILED = "BackfillFailed"
    CLAIM_ACCEPTED = "ClaimAccepted"
    GENERATIONS_REMOVED = "GenerationsRemoved"
    LEDGER_DAMAGED = "LedgerDamaged"

    # Something that the network needs is being deleted. See `DeletionReason`.
    NAMESPACE_TERMINATING = "NamespaceTerminating"
    CLAIMS_TERMINATING = "ClaimsTerminating"
    VOLUMES_TERMINATING = "VolumesTerminating"
    CLAIMS_REPLACED = "ClaimsReplaced"
    VOLUMES_MISSING = "VolumesMissing"
    MACHINES_TERMINATING = "MachinesTerminating"

    # Images and rollouts.
    FALLBACK_IMAGE = "FallbackImage"
    IMAGE_CHANGED = "ImageChanged"
    IMAGE_VERSION_UNKNOWN = "ImageVersionUnknown"
    NEWER_VERSION = "NewerVersion"
    ROLLOUT_STARTED = "RolloutStarted"
    ROLLOUT_RESUMED = "RolloutResumed"
    ROLLOUT_STOPPED = "RolloutStopped"
    ROLLOUT_COMPLETE = "RolloutComplete"
    REBALANCING = "Rebalancing"
    REBALANCE_FAILED = "RebalanceFailed"

    # Disaster recovery.
    ENDING_NODES = "EndingNodes"
    START_WITHDRAWN = "StartWithdrawn"
    RECOVERY_STARTED = "RecoveryStarted"
    RECOVERY_RESUMED = "RecoveryResumed"
    FENCING = "Fencing"
    VOLUME_SNAPSHOT_TAKEN = "VolumeSnapshotTaken"
    VOLUME_SNAPSHOT_SKIPPED = "VolumeSnapshotSkipped"
    CANDIDATE_RESULT = "CandidateResult"
    FORK = "Fork"
    WINNER_CHOSEN = "WinnerChosen"
    DEAD_END_SUSPECTED = "DeadEndSuspected"
    SERVICE_DISCARDED = "ServiceDiscarded"
    PRIVATE_DATA_EXPOSED = "PrivateDataExposed"
    RECOVERY_SUCCEEDED = "RecoverySucceeded"
    RECOVERY_SETTLED = "RecoverySettled"
    RECOVERY_SUPERSEDED = "RecoverySuperseded"
    RECOVERY_ABANDONED = "RecoveryAbandoned"
    FETCHING_ARCHIVE = "FetchingArchive"
    HANDED_OVER = "HandedOver"
    SUPERSEDED = "Superseded"
    ARCHIVE_NOT_OWNED = "ArchiveNotOwned"
    LOCATION_LEFT_OPEN = "LocationLeftOpen"

    # A recovery needs a decision, or has received one.
    APPROVAL_REQUIRED = "ApprovalRequired"
    LEDGER_UNDECRYPTABLE = "LedgerUndecryptable"
    MAY_HAVE_OPENED = "MayHaveOpened"
    NOTHING_RECOVERED = "NothingRecovered"
    TWO_SERVICES = "TwoServices"
    STANDING_APPROVAL_APPLIED = "StandingApprovalApplied"
    DECISION_APPLIED = "DecisionApplied"
    DECISION_REFUSED = "DecisionRefused"

    # A standby.
    STANDBY = "Standby"
    PROMOTED = "Promoted"
    PROMOTION_WITHDRAWN = "PromotionWithdrawn"

    # The status was outdated, lost or edited.
    STATUS_OUTDATED = "StatusOutdated"
    STATUS_CURRENT = "StatusCurrent"
    STATUS_RESUMED = "StatusResumed"
    ADOPTION_TAKEN_BACK = "AdoptionTakenBack"
    START_TAKEN_BACK = "StartTakenBack"
    END_TAKEN_BACK = "EndTakenBack"
    STOP_TAKEN_BACK = "StopTakenBack"
    CONFIGURATION_CORRECTED = "ConfigurationCorrected"
    HIGH_WATER_MARK_CORRECTED = "HighWaterMarkCorrected"
    NODE_ID_CORRECTED = "NodeIdCorrected"

    # Backups. Except for the last, these are also reasons of a CCFBackup's conditions.
    COPIED = "Copied"
    ENDS_EARLY = "EndsEarly"
    ADOPTED = "Adopted"
    GONE = "Gone"
    NAME_TAKEN = "NameTaken"
    WHOLE = "Whole"
    DAMAGED = "Damaged"
    TRYING_AGAIN = "TryingAgain"
    FAILED = "Failed"
    STORE_UNREACHABLE = "StoreUnreachable"
    STORE_FAILING = "StoreFailing"
    STORE_FULL = "StoreFull"
    ACCESS_DENIED = "AccessDenied"
    NO_BUCKET = "NoBucket"
    WRONG_REGION = "WrongRegion"
    WRONG_ADDRESSING_STYLE = "WrongAddressingStyle"
    CLOCK_SKEW = "ClockSkew"
    OBJECT_ARCHIVED = "ObjectArchived"
    REQUEST_REJECTED = "RequestRejected"
    NO_PROGRESS = "NoProgress"
    OTHER_BRANCH = "OtherBranch"
    VERIFICATION_FAILED = "VerificationFailed"
