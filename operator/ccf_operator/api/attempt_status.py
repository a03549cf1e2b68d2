"""These models record disaster recovery attempts in the status of a CCFNetwork.

Every decision of an attempt is stored here, so that the operator can continue the attempt after a restart.
"""

from __future__ import annotations

from datetime import datetime
from enum import StrEnum

from pydantic import Field

from ccf_operator.api.base import Internal, Moment, OpenEnum, RecordedTxID, StatusModel
from ccf_operator.api.node_status import StageProgress
from ccf_operator.api.reasons import KnownReason
from ccf_operator.api.service_status import (
    Configuration,
    QuorumEvidence,
)


class CandidateStage(StrEnum):
    """The progress of a recovery candidate."""

    FENCING = "Fencing"
    REFUSED = "Refused"
    """The API server rejects the request to create the candidate's pod."""
    NOT_CREATED = "NotCreated"
    UNSCHEDULED = "Unscheduled"
    ATTACHING = "Attaching"
    PULLING = "Pulling"
    CREATING = "Creating"
    STAGING = "Staging"
    STAGED = "Staged"
    READING = "Reading"
    DONE = "Done"


class CandidateResult(StrEnum):
    """The outcome of a recovery candidate."""

    RECOVERED = "Recovered"
    EMPTY = "Empty"
    DAMAGED = "Damaged"
    WRONG_SERVICE = "WrongService"
    UNREACHABLE = "Unreachable"
    TIMED_OUT = "TimedOut"
    EXCLUDED = "Excluded"
    SURPASSED = "Surpassed"
    """The operator did not wait for the candidate, because the winner has every committed transaction."""


class Deferral(OpenEnum):
    """Whether a candidate's older ledger files are compared after the opening, or why they are compared first."""

    DEFERRED = "Deferred"
    AWAITING_SECOND_COPY = "AwaitingSecondCopy"
    DISABLED = "Disabled"
    NOT_SCRUBBED = "NotScrubbed"
    NO_SNAPSHOT = "NoSnapshot"
    NOT_VERIFIED = "NotVerified"
    NO_SECOND_COPY = "NoSecondCopy"
    OTHER = "Other"


class SpecTrial(OpenEnum):
    """Whether the candidates use a spec whose rollout has stopped, because the previous revision fails too."""

    RUNNING = "Running"
    FAILED = "Failed"
    OTHER = "Other"


class AttemptPhase(StrEnum):
    """The phases of a disaster recovery attempt, in order."""

    FENCING = "Fencing"
    RECOVERING = "Recovering"
    AWAITING_APPROVAL = "AwaitingApproval"
    JOINING = "Joining"
    AWAITING_MEMBERS = "AwaitingMembers"


class AttemptResult(StrEnum):
    """The outcome of a finished attempt."""

    SUCCEEDED = "Succeeded"
    ABANDONED = "Abandoned"
    SUPERSEDED = "Superseded"


class Survey(StatusModel):
    """A summary of the ledger that the `stage` init container found on a volume."""

    last_signed: RecordedTxID | None = Field(default=None, description="TxID of the last signature in the ledger.")
    service_key: str | None = Field(default=None, description="Key fingerprint of the service that wrote the ledger.")
    sound: bool = Field(default=True, description="Whether the ledger appeared to be intact.")
    problems: list[str] = Field(default_factory=list, description="Problems that were found in the ledger.")
    configurations: Internal[list[list[str]]] = Field(
        default_factory=list, description="The last consensus configurations in the public ledger, oldest first."
    )
    configuration_seqnos: Internal[list[int]] = Field(
        default_factory=list, description="Sequence number at which each of these configurations was set."
    )
    opened: bool = Field(
        default=False,
        description="Whether the ledger shows that its service was opened. If so, clients may have used the service.",
    )
    later_services: Internal[list[str]] = Field(
        default_factory=list,
        alias="openedLater",
        description="Key fingerprints of later services that were opened, according to other generations on the "
        "volume.",
    )
    possible_later_services: Internal[list[str]] = Field(
        default_factory=list,
        alias="doubts",
        description="Other generations on the volume that may hold a later service that was opened. Each item is a "
        "sentence about one generation.",
    )
    uncompared_bytes: int | None = Field(
        default=None,
        description="Size in bytes of previously verified files that the init container did not check for changes. A "
        "separate pod checks them while the candidate runs, unless the candidate's `deferral` is Deferred.",
    )
    deferrable: Internal[bool | None] = Field(
        default=None, description="Whether the unchecked files were verified recently, and CCF can open without them."
    )


class VolumeSnapshotState(StrEnum):
    """The state of the VolumeSnapshot of a candidate's volume."""

    PENDING = "Pending"
    TAKEN = "Taken"
    SKIPPED = "Skipped"


class VolumeSnapshotRecord(StatusModel):
    """The VolumeSnapshot that `spec.recovery.snapshotBefore` requests for one volume."""

    name: str = Field(description="Name of the VolumeSnapshot.")
    requested_at: Moment = Field(description="Time when the volume was fenced and the VolumeSnapshot was requested.")
    state: VolumeSnapshotState = Field(
        default=VolumeSnapshotState.PENDING,
        description="State of the VolumeSnapshot. Pending: the candidate is waiting for it. Taken: it exists. "
        "Skipped: the candidate started without it.",
    )
    problem: str | None = Field(
        default=None, description="Error that the API server or the storage driver reported for the VolumeSnapshot."
    )


class Candidate(StatusModel):
    """A CCF node that runs in `Recover` mode on a surviving volume, to find out how much of the ledger is there."""

    volume: str = Field(description="Name of the PVC that the candidate recovers from.")
    claim_uid: Internal[str | None] = Field(default=None, description="UID of the PVC when the attempt began.")
    lineage: Internal[list[int]] = Field(description="Generations of the volume that hold the ledger to recover.")
    possibly_opened: Internal[list[int]] = Field(
        default_factory=list,
        alias="doubtful",
        description="Generations that failed attempts wrote. They are inspected because they may hold a service that "
        "was opened.",
    )
    generation: Internal[int | None] = Field(
        default=None, description="Generation that the candidate writes. Set after its volume is fenced."
    )
    node: str | None = Field(
        default=None, description="Name of the node that runs as this candidate. Set after its volume is fenced."
    )
    created_at: Moment | None = Field(
        default=None, description="Time when the volume was fenced and the operator requested the candidate's pod."
    )
    started_at: Moment | None = Field(default=None, description="Time when the candidate's container started.")
    progress: int = Field(
        default=0,
        description="Last signed sequence number that the candidate reported while it replayed the ledger. CCF 7.0.11 "
        "and later do not report it.",
    )
    progress_at: Internal[Moment | None] = Field(
        default=None,
        description="Time when `progress` last increased. For a node that reports no progress, the time when it last "
        "responded during the replay.",
    )
    stage: CandidateStage = Field(
        default=CandidateStage.FENCING,
        description="Progress of the candidate. Fencing: its volume is not fenced yet. Refused: the API server "
        "rejects its pod. Reading: CCF is replaying the ledger. Done: the candidate has finished. The other values "
        "are those of `status.nodes[].state`.",
    )
    read: StageProgress | None = Field(
        default=None, description="Progress of the init container. Set while it reads the ledger."
    )
    result: CandidateResult | None = Field(
        default=None,
        description="Outcome of the candidate. Surpassed means that the candidate was not needed, so the operator did "
        "not wait for it.",
    )
    tx_id: RecordedTxID | None = Field(
        default=None,
        alias="txID",
        description="TxID (view.seqno) up to which the ledger was recovered. For a Surpassed candidate, the TxID up "
        "to which it was verified.",
    )
    detail: str | None = Field(
        default=None,
        description="Explanation of a result other than Recovered. If there is no result yet, what blocks the "
        "candidate.",
    )
    create_tx_id: Internal[RecordedTxID | None] = Field(
        default=None, alias="createTxID", description="TxID at which the candidate created its new service."
    )
    service_certificate: Internal[str | None] = Field(
        default=None, description="Certificate (PEM) of the candidate's new service."
    )
    service_key: Internal[str | None] = Field(
        default=None, description="SHA-256 digest of the public key of the candidate's new service."
    )
    silent_since: Internal[Moment | None] = Field(
        default=None, description="Time when the candidate stopped responding after it had recovered its ledger."
    )
    tries: Internal[int] = Field(
        default=0,
        description="Number of this candidate's nodes that terminated for a reason unrelated to the ledger. After a "
        "pod that could not start, the number is at most four.",
    )
    aborts: int | None = Field(
        default=None,
        description="Number of times that CCF has aborted since the volume was last found full. A ledger that passes "
        "verification counts as Damaged only after three aborts.",
    )
    out_of_memory: bool = Field(
        default=False, description="Whether the candidate's last failed node exceeded its memory limit."
    )
    missing_bytes: int | None = Field(
        default=None,
        description="Additional free space, in bytes, that a node needs to start on the volume. Set if the volume was "
        "too full for the last node.",
    )
    retry_at: Internal[Moment | None] = Field(
        default=None, description="Earliest time at which the candidate's next node can start after a failure."
    )
    unstarted: Internal[int] = Field(
        default=0, description="Number of consecutive nodes of this candidate that never started."
    )
    spec_digest: Internal[str | None] = Field(
        default=None,
        description="Digest of the spec fields from which the objects of the candidate's last node were created.",
    )
    survey: Survey | None = Field(
        default=None, description="What the init container found on the volume before CCF started."
    )
    compared: StageProgress | None = Field(
        default=None,
        description="Progress of the pod that checks previously verified files for changes. Set while that pod runs.",
    )
    compared_at: Internal[Moment | None] = Field(
        default=None, description="Time when the check found that all previously verified files were unchanged."
    )
    deferral: Deferral | None = Field(
        default=None,
        description="Deferred if older files are checked for changes after the service opens. Otherwise, the reason "
        "why they are checked first. Absent if the init container left no files to check.",
    )
    compares_first: bool | None = Field(
        default=None,
        description="Whether the candidate checks all files for changes before CCF starts. Set after one of its nodes "
        "failed without that check.",
    )
    snapshot: int | None = Field(
        default=None,
        description="Sequence number of the snapshot that the candidate starts from. If absent, it replays the ledger "
        "from the first entry.",
    )
    failed_snapshot: int | None = Field(
        default=None,
        description="Sequence number of a snapshot from which this candidate, or the winner of an immediately "
        "preceding attempt, failed. If set, the candidate starts without a snapshot.",
    )
    volume_snapshot: VolumeSnapshotRecord | None = Field(
        default=None,
        description="The VolumeSnapshot of the candidate's volume. Set if `spec.recovery.snapshotBefore` requests one.",
    )

    @property
    def awaits_comparison(self) -> bool:
        """Return whether previously verified files must still be compared before the survey counts."""
        is_left = self.survey is not None and bool(self.survey.uncompared_bytes) and self.compared_at is None
        return is_left and self.deferral is not Deferral.DEFERRED


class StandingCase(OpenEnum):
    """The case of `spec.recovery.standingApproval` that approved a recovery."""

    ALL_VOLUMES_VERIFIED = "AllVolumesVerified"
    OUT_OF_SERVICE = "OutOfService"
    OTHER = "Other"
    """A value that this release does not know."""


class Approval(StatusModel):
    """An administrator's approval to recover a ledger even though transactions may be missing from it."""

    decision: str = Field(description="Name of the CCFRecoveryDecision, or `spec.recovery.standingApproval`.")
    uid: str = Field(description="UID of the CCFRecoveryDecision. Empty for a standing approval.")
    standing: StandingCase | None = Field(
        default=None,
        description="The case of `spec.recovery.standingApproval` that applied. Absent if a CCFRecoveryDecision gave "
        "the approval.",
    )
    token: str = Field(description="Token that the approval was given for.")
    at: Moment = Field(description="Time when the operator saw the decision, or applied the standing approval.")
    reason: str = Field(
        default="", description="Reason that the author of the decision gave, or why the standing approval applied."
    )
    volume: str | None = Field(
        default=None, description="Volume that held the best ledger at the time of the approval."
    )
    tx_id: RecordedTxID | None = Field(
        default=None, alias="txID", description="Last TxID of the ledger on that volume."
    )
    possible_loss: list[str] = Field(
        default_factory=list, description="The possible data loss that the status showed at the time of the approval."
    )


class Winner(StatusModel):
    """The candidate that the operator chose. This record does not change after it is written."""

    node: str = Field(description="Name of the winner's node.")
    volume: str = Field(description="Name of the winner's PVC.")
    tx_id: RecordedTxID = Field(alias="txID", description="TxID up to which the ledger was recovered.")
    create_tx_id: RecordedTxID = Field(
        alias="createTxID", description="TxID at which the winner created the new service."
    )
    recovery_count: int = Field(description="Number of recoveries that CCF reports for the new service.")
    service_certificate: str = Field(description="Certificate (PEM) of the new service.")
    public_key: str = Field(description="SHA-256 digest of the new service's public key.")
    chosen_at: Moment = Field(description="Time when the operator chose the winner.")


class AttemptStep(StrEnum):
    """The steps of an attempt, in order."""

    SUSPECTED = "suspected"
    PROVEN = "proven"
    FENCED = "fenced"
    RECOVERED = "recovered"
    CHOSEN = "chosen"
    LOSERS_GONE = "losers gone"
    JOINED = "joined"
    ACCEPTED = "accepted"
    OPEN = "open"


class Timeline(StatusModel):
    """The time at which each step of an attempt was completed."""

    suspected_at: Moment | None = Field(default=None, description="Time when the operator stopped seeing a quorum.")
    proven_at: Moment | None = Field(default=None, description="Time when the loss of quorum was proven.")
    fenced_at: Moment | None = Field(
        default=None, description="Time when every candidate's volume was either fenced or abandoned."
    )
    recovered_at: Moment | None = Field(
        default=None, description="Time when every candidate that the operator waited for had a result."
    )
    chosen_at: Moment | None = Field(default=None, description="Time when the winner was recorded.")
    losers_gone_at: Moment | None = Field(
        default=None, description="Time when all other candidates were proven to have terminated."
    )
    joined_at: Moment | None = Field(
        default=None, description="Time when the joining nodes had caught up with the winner."
    )
    accepted_at: Moment | None = Field(default=None, description="Time when the members accepted the new service.")
    open_at: Moment | None = Field(default=None, description="Time when the service was open on a quorum of nodes.")

    def reached(self) -> list[tuple[AttemptStep, datetime]]:
        """Return the completed steps in order, each with its completion time."""
        moments = ((step, getattr(self, f"{step.name.lower()}_at")) for step in AttemptStep)
        return [(step, at) for step, at in moments if at is not None]


class Start(StatusModel):
    """A recovery that an administrator started. The loss of quorum does not have to be proven."""

    token: str = Field(
        description="Token that a CCFRecoveryDecision must contain to cancel this recovery. It is the token of the "
        "attempt."
    )
    attempt: int = Field(description="Number of the attempt that this decision starts.")
    decision: str = Field(description="Name of the CCFRecoveryDecision.")
    at: Moment = Field(description="Time when the recovery was requested.")
    reason: str = Field(default="", description="Reason that the author of the decision gave.")
    ending_since: Moment | None = Field(
        default=None,
        description="Time when the operator began to terminate the service's nodes. You can cancel the recovery only "
        "before that.",
    )
    to_site: str | None = Field(default=None, description="Destination of a switchover.")


class ArchiveClaimState(StrEnum):
    """Whether a recovery attempt may rely on owning the archive."""

    PENDING = "Pending"
    CONFIRMED = "Confirmed"
    FAILED = "Failed"
    WAIVED = "Waived"
    """An administrator allowed the attempt to continue without the claim."""
    HANDING_OVER = "HandingOver"


class ArchiveClaim(StatusModel):
    """What a recovery attempt knows about the network's archive."""

    state: ArchiveClaimState = Field(default=ArchiveClaimState.PENDING, description="State of the claim.")
    since: Moment = Field(description="Time when the claim was last requested or confirmed, or failed.")
    problem: str | None = Field(default=None, description="Why the claim or the handover last failed.")
    failure: Internal[str | None] = Field(
        default=None, description="Storage failure behind `problem` or `fetchProblem`, such as AccessDenied."
    )
    tx_id: RecordedTxID | None = Field(default=None, alias="txID", description="Last archived TxID of the service.")
    epoch: Internal[int | None] = Field(default=None, description="Epoch in which the winner was chosen.")
    later_service: str | None = Field(default=None, description="Key fingerprint of a later service in the archive.")
    volume: str | None = Field(default=None, description="PVC to which the archive is copied.")
    fetch_problem: str | None = Field(default=None, description="Why that copy last failed.")

    @property
    def latest_problem(self) -> str | None:
        """Why the attempt cannot use the archive, if it cannot."""
        return self.fetch_problem or self.problem


class RecoveryBase(StatusModel):
    """The starting point of an attempt: the last known state of the service, and the volumes that hold its ledger."""

    base_service: str = Field(description="Key fingerprint of the service that is being recovered.")
    base_certificate: Internal[str] = Field(description="Certificate (PEM) of the service that is being recovered.")
    base_recovery_count: Internal[int] = Field(description="Recovery count of the service that is being recovered.")
    base_high_water_mark: RecordedTxID | None = Field(
        default=None, description="Highest committed TxID that the operator saw on the service that is being recovered."
    )
    base_attempt: int | None = Field(
        default=None,
        description="Number of the attempt that created the service that is being recovered. Set if the members may "
        "have opened that service without the operator seeing it. The service is then listed in "
        "`status.priorNetworks`.",
    )
    configuration: list[str] = Field(
        description="CCF node IDs in the last committed consensus configuration of the service that is being recovered."
    )
    configuration_seqno: Internal[int] = Field(
        default=0, description="Sequence number at which that configuration was set."
    )
    pending: Internal[list[list[str]]] = Field(
        default_factory=list,
        description="Consensus configurations that may have replaced `configuration` by the time the loss of quorum "
        "was proven.",
    )
    node_volumes: dict[str, str] = Field(
        default_factory=dict,
        description="PVC name for each CCF node ID in the configuration, as known when the attempt began.",
    )
    candidates: list[Candidate] = Field(
        default_factory=list,
        description="The recovery candidates. The volume of a node that had left the service has one only if it is "
        "pinned or excluded, or may reduce a loss.",
    )


class Attempt(RecoveryBase):
    """One disaster recovery attempt, with every decision that it has made."""

    number: int = Field(description="Number of the attempt.")
    phase: AttemptPhase = Field(description="Current phase of the attempt.")
    token: str = Field(
        default="",
        description="Token that a CCFRecoveryDecision about this attempt must contain. While the attempt waits for "
        "approval, the token also identifies the best candidate and the possible data loss, so it changes when they "
        "change.",
    )
    reason: KnownReason = Field(
        default=None, description="Why the attempt is waiting, as one CamelCase word. Absent if it is not waiting."
    )
    message: str = Field(default="", description="Human-readable explanation of `reason`.")
    evidence: list[QuorumEvidence] = Field(
        default_factory=list, description="Observations that prove the loss of quorum."
    )
    possible_loss: list[str] = Field(
        default_factory=list, description="Data loss that the operator cannot rule out. Each item is one sentence."
    )
    approved_loss: list[str] = Field(
        default_factory=list, description="Possible data loss in the chosen ledger that an administrator has approved."
    )
    forks: list[str] = Field(
        default_factory=list, description="Ledgers that have diverged from the best ledger. Each item is one sentence."
    )
    tried: Internal[list[str]] = Field(
        default_factory=list,
        description="Volumes that the immediately preceding failed attempts chose. If several ledgers end at the same "
        "TxID, the operator prefers a volume that is not listed here.",
    )
    undecryptable_seqnos: list[int] | None = Field(
        default=None,
        description="Sequence numbers of the entries at which CCF failed to decrypt the ledger in earlier attempts of "
        "this recovery. If set, an administrator must pin a volume.",
    )
    older_ledgers: Internal[dict[str, RecordedTxID] | None] = Field(
        default=None, description="Last TxID of each older volume that was read and could not win, by PVC name."
    )
    lossless_since: Internal[Moment | None] = Field(
        default=None, description="Time since which the candidates' results have ruled out data loss."
    )
    has_newer_volume: Internal[bool | None] = Field(
        default=None,
        description="True if the attempt has seen a volume that a later release of the operator wrote. That volume "
        "may hold a later service, even if it was excluded or deleted.",
    )
    without_room_since: Internal[Moment | None] = Field(
        default=None,
        description="Time since which a candidate has fit on no Kubernetes node that works. Set only after a rollout "
        "has stopped.",
    )
    spec_trial: Internal[SpecTrial | None] = Field(
        default=None,
        description="Running: candidates use the spec although its rollout has stopped, because they failed with the "
        "previous revision. Failed: they failed with the spec too, and use the previous revision again.",
    )
    is_loss_certain: Internal[bool | None] = Field(
        default=None, description="True if the winner was known to lack a committed transaction when it was chosen."
    )
    excluded: list[str] = Field(
        default_factory=list, description="Volumes that an administrator has excluded from this attempt."
    )
    pinned: str | None = Field(default=None, description="Volume that an administrator has chosen to recover from.")
    approval: Approval | None = Field(
        default=None,
        description="An administrator's approval. It applies only to the choice and the possible data loss that were "
        "shown at the time.",
    )
    start: Start | None = Field(
        default=None, description="The decision with which an administrator started this attempt, if any."
    )
    claim: Internal[ArchiveClaim | None] = Field(default=None, description="The claim on the network's archive.")
    winner: Winner | None = Field(
        default=None, description="The candidate that the operator chose to recover the service from."
    )
    network: Internal[Configuration | None] = Field(
        default=None,
        description="Consensus configuration of the recovering network. Set after other nodes have joined the winner.",
    )
    leaderless_since: Internal[Moment | None] = Field(
        default=None, description="Time since which the recovering network has had no visible primary."
    )
    stuck_since: Internal[Moment | None] = Field(
        default=None, description="Time since which the recovering network has been in a state that CCF cannot leave."
    )
    stuck_at: Internal[RecordedTxID | None] = Field(
        default=None, description="TxID that the primary had committed at `stuckSince`."
    )
    timeline: Timeline = Field(
        default_factory=Timeline, description="Time at which each step of the attempt was completed."
    )

    @property
    def to_site(self) -> str | None:
        """Return the destination if the attempt is a switchover."""
        return self.start.to_site if self.start is not None else None

    @property
    def is_handing_over(self) -> bool:
        """Return whether a switchover has chosen its ledger."""
        return self.claim is not None and self.claim.state is ArchiveClaimState.HANDING_OVER

    @property
    def approver(self) -> str:
        """Return who approved `approved_loss`, as the subject of a sentence."""
        is_standing = self.approval is not None and self.approval.standing is not None
        return "The standing approval" if is_standing else "An administrator"

    def candidate_of(self, node: str) -> Candidate | None:
        """Return the candidate that runs as the named node, or None if there is none."""
        return next((one for one in self.candidates if one.node == node), None)


class AttemptCrash(StatusModel):
    """The termination of a recovered service's nodes before it opened."""

    out_of_memory: bool = Field(default=False, description="Whether a node ran out of memory.")
    memory: str | None = Field(
        default=None, description="Memory limit of that node, or its request if it had no limit. Absent if unknown."
    )


class CandidateOutcome(StatusModel):
    """What a candidate of a finished attempt found."""

    result: CandidateResult | None = Field(default=None, description="Result of the candidate, if it had one.")
    tx_id: RecordedTxID | None = Field(
        default=None, alias="txID", description="TxID up to which the ledger was recovered or verified."
    )


class LossVerdict(OpenEnum):
    """Whether a recovery lost committed transactions."""

    RULED_OUT = "RuledOut"
    POSSIBLE = "Possible"
    CERTAIN = "Certain"
    OTHER = "Other"
    """A value that this release does not know. It counts as POSSIBLE."""


class LossCause(OpenEnum):
    """Why the loss of committed transactions is possible or certain."""

    COMMIT_MISSING = "CommitMissing"
    NOT_PROVEN = "NotProven"
    DISKS_TRUSTED = "DisksTrusted"
    """Only in verdicts that an earlier release stored."""
    ARCHIVE_NOT_READ = "ArchiveNotRead"
    EARLIER_ATTEMPT = "EarlierAttempt"
    NOT_RECORDED = "NotRecorded"
    OTHER = "Other"


class DataLoss(StatusModel):
    """Whether a recovered service lacks transactions that were committed before the recovery."""

    verdict: LossVerdict = Field(
        description="RuledOut: the operator has proved that no committed transaction was lost. Possible: some may have "
        "been lost. Certain: some were lost."
    )
    cause: LossCause | None = Field(
        default=None,
        description="Why a loss is not ruled out. CommitMissing: the ledger lacks a known commit. NotProven: the "
        "attempt reported a possible loss. DisksTrusted: it assumed that no disk lost writes. ArchiveNotRead: it "
        "could not read the archive. EarlierAttempt: a failed attempt of the same recovery is the cause. NotRecorded: "
        "the status holds no proof.",
    )
    requires_late_write: bool | None = Field(
        default=None,
        description="True if a tainted or deleted Node is the only doubt. A transaction was then lost only if that "
        "host still wrote after its disk was read.",
    )
    handed_over: bool | None = Field(
        default=None,
        description="True if the verdict RuledOut rests on a switchover. The previous site found nothing missing, "
        "but this site cannot check that proof.",
    )


class AttemptSummary(StatusModel):
    """A summary of a finished attempt."""

    number: int = Field(description="Number of the attempt.")
    result: AttemptResult = Field(
        description="Outcome of the attempt. Succeeded: the service was recovered. Abandoned: the attempt was "
        "cancelled. Superseded: the attempt could not succeed, and another one followed."
    )
    message: str = Field(default="", description="Human-readable explanation of the result.")
    winner_volume: str | None = Field(default=None, description="Name of the winner's PVC.")
    tx_id: RecordedTxID | None = Field(
        default=None, alias="txID", description="TxID up to which the ledger was recovered."
    )
    service: Internal[str | None] = Field(default=None, description="Key fingerprint of the winner's service.")
    data_loss: DataLoss | None = Field(
        default=None,
        description="Whether the winner's service lacks committed transactions. Absent if the attempt had no winner, "
        "or if an earlier release of the operator finished it. An absent value does not rule out a loss.",
    )
    discarded_service: Internal[bool | None] = Field(
        default=None, description="Whether the attempt ended by giving up a service that clients may have used."
    )
    failed_snapshot: int | None = Field(
        default=None,
        description="Sequence number of the snapshot that the winner started from. Set if the winner then exited with "
        "an error, or if the joining nodes could not get a snapshot.",
    )
    crash: Internal[AttemptCrash | None] = Field(
        default=None, description="Set if the attempt lost nodes when they may have been decrypting the ledger."
    )
    undecryptable_seqnos: Internal[list[int] | None] = Field(
        default=None,
        description="Sequence numbers of the entries at which CCF failed to decrypt the ledger, in this attempt or in "
        "an earlier one of the same recovery. The next attempt inherits them.",
    )
    candidates: dict[str, str] = Field(
        default_factory=dict, description="Result and TxID of each candidate, by PVC name."
    )
    outcomes: Internal[dict[str, CandidateOutcome] | None] = Field(
        default=None, description="The content of `candidates` as values."
    )
    archive_copies: list[str] | None = Field(
        default=None, description="PVC names of the candidates whose ledger was copied from the archive."
    )
    approval: Approval | None = Field(
        default=None, description="An administrator's approval of the possible data loss, if any."
    )
    start: Start | None = Field(
        default=None, description="The decision with which an administrator started the attempt, if any."
    )
    timeline: Timeline = Field(
        default_factory=Timeline, description="Time at which each step of the attempt was completed."
    )
    ended_at: Moment = Field(description="Time when the attempt finished.")

    def outcome(self, volume: str) -> CandidateOutcome | None:
        """Return what the candidate on a volume found, or None if the volume had no candidate."""
        return (self.outcomes or {}).get(volume)


class Opening(StrEnum):
    """How likely it is that the members opened a recovered network before it was lost."""

    POSSIBLE = "Possible"
    """The members were asked to open it, had time to open it, or a volume shows that they did. It is recovered next."""
    DOUBTFUL = "Doubtful"
    """The members were not asked to open it. The previous service is recovered, unless a volume shows an opening."""


class PriorNetwork(StatusModel):
    """A recovered network that was lost before the operator knew whether the members had opened it.

    If the members opened it, the next attempt must recover this network. Otherwise, its ledger is ignored.
    """

    opening: Opening = Field(
        description="How likely it is that the members opened this network. Possible: they were asked to open it, or "
        "had time to, so it is recovered next. Doubtful: they were not asked, so it is recovered only if a volume "
        "shows that they opened it anyway."
    )
    attempt: int = Field(description="Number of the attempt that created this network.")
    public_key: str = Field(description="SHA-256 digest of the public key of this network's service.")
    certificate: str = Field(description="Service certificate (PEM) of this network.")
    recovery_count: int = Field(description="Number of recoveries that CCF reported for this network.")
    configuration: Internal[Configuration] = Field(description="Last known consensus configuration of this network.")
    lineages: Internal[dict[str, list[int]]] = Field(
        default_factory=dict, description="Generations that hold this network's ledger, by PVC name."
    )
    node_volumes: dict[str, str] = Field(
        default_factory=dict, description="PVC name for each CCF node ID of this network."
    )
    base_high_water_mark: Internal[RecordedTxID | None] = Field(
        default=None,
        description="Highest known TxID of the previous service when this network's winner was chosen. If the "
        "operator sees a later committed TxID, the previous service had resumed.",
    )


class Paused(StatusModel):
    """Recovery is paused because an administrator aborted an attempt, or because foreign nodes keep joining."""

    token: str = Field(description="Token that a CCFRecoveryDecision must contain to resume recovery.")
    attempt: int = Field(description="Number of the aborted attempt.")
    decision: str = Field(
        description="Name of the CCFRecoveryDecision that aborted the attempt. Empty if the operator paused recovery."
    )
    at: Moment = Field(description="Time when the attempt was aborted.")
    reason: str = Field(default="", description="Reason that the author of the decision gave.")

    @classmethod
    def automatic(cls, token: str, attempt: int, at: Moment) -> Paused:
        """Return the pause with which the operator stops foreign nodes from joining further services."""
        return cls(token=token, attempt=attempt, decision="", at=at)

    @property
    def is_automatic(self) -> bool:
        """Return whether the operator paused recovery, and no decision did."""
        return not self.decision
