"""What the status of a CCFNetwork records of disaster recoveries: everything that an attempt has decided."""

from __future__ import annotations

from datetime import datetime
from enum import StrEnum

from pydantic import Field

from ccf_operator.api.base import Internal, Moment, RecordedTxID, StatusModel
from ccf_operator.api.node_status import StageProgress
from ccf_operator.api.reasons import KnownReason
from ccf_operator.api.service_status import (
    Configuration,
    QuorumEvidence,
)


class CandidateStage(StrEnum):
    """How far a candidate has come."""

    FENCING = "Fencing"
    REFUSED = "Refused"
    """The API server refuses to make its pod."""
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
    """What became of a candidate."""

    RECOVERED = "Recovered"
    EMPTY = "Empty"
    DAMAGED = "Damaged"
    WRONG_SERVICE = "WrongService"
    UNREACHABLE = "Unreachable"
    TIMED_OUT = "TimedOut"
    EXCLUDED = "Excluded"
    SURPASSED = "Surpassed"
    """It was not waited for: its ledger was verified, and ends no later than the chosen one."""


class AttemptPhase(StrEnum):
    """The steps of a disaster recovery, in order."""

    FENCING = "Fencing"
    RECOVERING = "Recovering"
    AWAITING_APPROVAL = "AwaitingApproval"
    JOINING = "Joining"
    AWAITING_MEMBERS = "AwaitingMembers"


class AttemptResult(StrEnum):
    """How an attempt ended."""

    SUCCEEDED = "Succeeded"
    ABANDONED = "Abandoned"
    SUPERSEDED = "Superseded"


class Survey(StatusModel):
    """What the `stage` init container found on a volume, shortened."""

    last_signed: RecordedTxID | None = Field(default=None, description="TxID of the last signature found.")
    service_key: str | None = Field(default=None, description="Public key of the service whose ledger it is.")
    sound: bool = Field(default=True, description="Whether the ledger looked whole.")
    problems: list[str] = Field(default_factory=list, description="What looked wrong.")
    configurations: Internal[list[list[str]]] = Field(
        default_factory=list, description="The last consensus configurations found in the public ledger, oldest first."
    )
    configuration_seqnos: Internal[list[int]] = Field(
        default_factory=list, description="Where each configuration was set."
    )
    opened: bool = Field(
        default=False,
        description="Whether the ledger shows that its service was open, so that clients may have used it.",
    )
    later_services: Internal[list[str]] = Field(
        default_factory=list,
        alias="openedLater",
        description="Public keys of later services that generations beside the ledger show to have been opened.",
    )
    possible_later_services: Internal[list[str]] = Field(
        default_factory=list,
        alias="doubts",
        description="Generations beside the ledger that may hold a later service that was opened; one sentence each.",
    )
    uncompared_bytes: int | None = Field(
        default=None,
        description="Bytes of files that were verified before, and were left to be compared beside the candidate.",
    )


class VolumeSnapshotState(StrEnum):
    """What has become of the VolumeSnapshot of a candidate's volume."""

    PENDING = "Pending"
    TAKEN = "Taken"
    SKIPPED = "Skipped"


class VolumeSnapshotRecord(StatusModel):
    """The VolumeSnapshot that `spec.recovery.snapshotBefore` wants of a volume."""

    name: str = Field(description="Its name.")
    requested_at: Moment = Field(description="When the volume was fenced, and it was asked for.")
    state: VolumeSnapshotState = Field(
        default=VolumeSnapshotState.PENDING,
        description="Pending: the candidate waits for it. Skipped: the candidate has started without it.",
    )
    problem: str | None = Field(default=None, description="What the API server or the storage driver says against it.")


class Candidate(StatusModel):
    """A `Recover` node on a surviving volume."""

    volume: str = Field(description="The volume.")
    claim_uid: Internal[str | None] = Field(default=None, description="UID of the claim when the attempt began.")
    lineage: Internal[list[int]] = Field(description="The generations it recovers from.")
    possibly_opened: Internal[list[int]] = Field(
        default_factory=list,
        alias="doubtful",
        description="Generations of failed attempts that are looked at, for they may hold a service that was opened.",
    )
    generation: Internal[int | None] = Field(
        default=None, description="The generation it writes, once its volume is fenced."
    )
    node: str | None = Field(default=None, description="The node started for it, once its volume is fenced.")
    created_at: Moment | None = Field(default=None, description="When its volume was fenced and its pod wanted.")
    started_at: Moment | None = Field(default=None, description="When its container started.")
    progress: int = Field(
        default=0, description="The last signed seqno it reported while reading. CCF 7.0.12 and later report none."
    )
    progress_at: Internal[Moment | None] = Field(
        default=None,
        description="When that seqno last grew, or when a node that reports none last answered during its replay.",
    )
    stage: CandidateStage = Field(
        default=CandidateStage.FENCING,
        description="How far it has come: as its node's state; Reading: CCF reads the ledger; Done: there is a result.",
    )
    read: StageProgress | None = Field(
        default=None, description="How far its init container has come, while that reads the ledger."
    )
    result: CandidateResult | None = Field(
        default=None,
        description="What became of it. Surpassed is not stored, because older plugins reject it: once the attempt has "
        "a winner, a candidate in the stage Done without a result is Surpassed.",
    )
    tx_id: RecordedTxID | None = Field(
        default=None,
        alias="txID",
        description="TxID (view.seqno) up to which its ledger was recovered; of one that is Surpassed, verified.",
    )
    detail: str | None = Field(
        default=None,
        description="Why, where the result is not Recovered; where there is none yet, what is in the way.",
    )
    create_tx_id: Internal[RecordedTxID | None] = Field(
        default=None, alias="createTxID", description="TxID its service was created at."
    )
    service_certificate: Internal[str | None] = Field(default=None, description="PEM of the service it made.")
    service_key: Internal[str | None] = Field(default=None, description="SHA-256 of that service's public key.")
    silent_since: Internal[Moment | None] = Field(
        default=None, description="Since when it has not answered, where it had recovered before."
    )
    tries: Internal[int] = Field(
        default=0, description="How many of its nodes were ended by something else than the ledger."
    )
    aborts: int | None = Field(
        default=None,
        description="How many times CCF has aborted since the volume was last found full. A ledger that passes "
        "verification counts as Damaged only after three aborts.",
    )
    out_of_memory: bool = Field(
        default=False, description="Whether the last of these needed more memory than its limit."
    )
    missing_bytes: int | None = Field(
        default=None,
        description="How many bytes more must be free on its volume for a node to start, where it was too full for the "
        "last.",
    )
    retry_at: Internal[Moment | None] = Field(
        default=None, description="When its next node may start, after such an end."
    )
    unstarted: Internal[int] = Field(default=0, description="How many of its nodes in a row never started.")
    spec_digest: Internal[str | None] = Field(
        default=None, description="Digest of all of the spec that its last node's objects were made of."
    )
    survey: Survey | None = Field(default=None, description="What was found on the volume before it started.")
    compared: StageProgress | None = Field(
        default=None, description="How far the comparison beside its node has come, while that goes on."
    )
    compared_at: Internal[Moment | None] = Field(default=None, description="When that had found all files unchanged.")
    compares_first: bool | None = Field(
        default=None, description="Whether its nodes compare all files before they start: one has failed without."
    )
    snapshot: int | None = Field(
        default=None,
        description="Seqno of the snapshot that its node starts from; absent: it reads the ledger from entry 1.",
    )
    failed_snapshot: int | None = Field(
        default=None,
        description="Seqno of a snapshot from which a node of it has failed, or the winner of an attempt just before: "
        "it is tried without any.",
    )
    volume_snapshot: VolumeSnapshotRecord | None = Field(
        default=None, description="The VolumeSnapshot of its volume, where the spec wants one before it starts."
    )

    @property
    def awaits_comparison(self) -> bool:
        """Whether its survey rests on files that were verified before and are not known to be unchanged."""
        return self.survey is not None and bool(self.survey.uncompared_bytes) and self.compared_at is None


class Approval(StatusModel):
    """A person's word that a ledger may be recovered in spite of what may be missing."""

    decision: str = Field(description="Name of the CCFRecoveryDecision.")
    uid: str = Field(description="Its UID.")
    token: str = Field(description="The token it was given for.")
    at: Moment = Field(description="When it was seen.")
    reason: str = Field(default="", description="Why, in its author's words.")
    volume: str | None = Field(default=None, description="The volume that was best then.")
    tx_id: RecordedTxID | None = Field(default=None, alias="txID", description="What that volume's ledger ended at.")
    possible_loss: list[str] = Field(default_factory=list, description="What might have been missing, as was shown.")


class Winner(StatusModel):
    """The chosen candidate; written once."""

    node: str = Field(description="Name of the node.")
    volume: str = Field(description="Its volume.")
    tx_id: RecordedTxID = Field(alias="txID", description="Recovered TxID.")
    create_tx_id: RecordedTxID = Field(alias="createTxID", description="TxID its service was created at.")
    recovery_count: int = Field(description="CCF's count of recoveries in it.")
    service_certificate: str = Field(description="PEM of the service it made.")
    public_key: str = Field(description="SHA-256 of that service's public key.")
    chosen_at: Moment = Field(description="When it was chosen.")


class AttemptStep(StrEnum):
    """The steps of an attempt, in their order."""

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
    """When each step of an attempt was done."""

    suspected_at: Moment | None = Field(default=None, description="No quorum was seen any more.")
    proven_at: Moment | None = Field(default=None, description="The loss was proven.")
    fenced_at: Moment | None = Field(default=None, description="Every candidate's volume was fenced or given up.")
    recovered_at: Moment | None = Field(default=None, description="Every candidate had a result that was waited for.")
    chosen_at: Moment | None = Field(default=None, description="The winner was written.")
    losers_gone_at: Moment | None = Field(default=None, description="Every other candidate had provably ended.")
    joined_at: Moment | None = Field(default=None, description="The joiners had caught up.")
    accepted_at: Moment | None = Field(default=None, description="The members accepted the new service.")
    open_at: Moment | None = Field(default=None, description="The service was open on a quorum.")

    def reached(self) -> list[tuple[AttemptStep, datetime]]:
        """The steps that have been done, in their order, each with when."""
        moments = ((step, getattr(self, f"{step.name.lower()}_at")) for step in AttemptStep)
        return [(step, at) for step, at in moments if at is not None]


class Start(StatusModel):
    """A recovery that a person has started: of a service that has not provably lost its quorum, or of one that has."""

    token: str = Field(description="What a CCFRecoveryDecision that calls it off must name: that of the attempt.")
    attempt: int = Field(description="Number of the attempt that it begins.")
    decision: str = Field(description="Name of the CCFRecoveryDecision.")
    at: Moment = Field(description="When.")
    reason: str = Field(default="", description="Why, in its author's words.")
    ending_since: Moment | None = Field(
        default=None, description="Since when the service's nodes are being ended; it can be called off before that."
    )


class RecoveryBase(StatusModel):
    """What an attempt starts from: the service as it was last known, and the volumes that hold its ledger."""

    base_service: str = Field(description="Public key of the service being recovered.")
    base_certificate: Internal[str] = Field(description="PEM of the certificate of the service being recovered.")
    base_recovery_count: Internal[int] = Field(description="Its recovery count.")
    base_high_water_mark: RecordedTxID | None = Field(default=None, description="Its high-water mark.")
    base_attempt: int | None = Field(
        default=None,
        description="The attempt that had recovered that service, where the members may have opened it unseen: it is "
        "one of `status.priorNetworks`.",
    )
    configuration: list[str] = Field(description="Its committed configuration: CCF node ids.")
    configuration_seqno: Internal[int] = Field(default=0, description="Where in the ledger that configuration was set.")
    pending: Internal[list[list[str]]] = Field(
        default_factory=list, description="Configurations that may have replaced it when the loss was proven."
    )
    node_volumes: dict[str, str] = Field(
        default_factory=dict, description="Volume of each node id of the configuration, as known when it began."
    )
    candidates: list[Candidate] = Field(default_factory=list, description="One per surviving volume.")


class Attempt(RecoveryBase):
    """One disaster recovery: everything it has decided."""

    number: int = Field(description="Number of the attempt.")
    phase: AttemptPhase = Field(description="Step it is in.")
    token: str = Field(
        default="",
        description="What a CCFRecoveryDecision about this attempt must name; while approval is awaited it also stands "
        "for the best candidate and for what may be missing from it.",
    )
    reason: KnownReason = Field(default=None, description="Why it waits, where it does.")
    message: str = Field(default="", description="The same in a sentence.")
    evidence: list[QuorumEvidence] = Field(default_factory=list, description="The proof of the loss.")
    possible_loss: list[str] = Field(
        default_factory=list, description="What may be missing, where it cannot be excluded; one sentence each."
    )
    approved_loss: list[str] = Field(
        default_factory=list, description="What a person has accepted to be missing from what was chosen."
    )
    forks: list[str] = Field(
        default_factory=list, description="Ledgers found to be on another branch than the best; one sentence each."
    )
    tried: Internal[list[str]] = Field(
        default_factory=list,
        description="Volumes that the attempts just before had chosen, which led nowhere: of ledgers that end alike, "
        "another is preferred.",
    )
    excluded: list[str] = Field(default_factory=list, description="Volumes that a person has left out.")
    pinned: str | None = Field(default=None, description="The volume that a person has chosen.")
    approval: Approval | None = Field(default=None, description="A person's approval, for what was shown then.")
    start: Start | None = Field(default=None, description="The decision by which a person began it.")
    winner: Winner | None = Field(default=None, description="The chosen candidate.")
    network: Internal[Configuration | None] = Field(
        default=None, description="The consensus configuration of the recovering network, once joiners are part of it."
    )
    leaderless_since: Internal[Moment | None] = Field(
        default=None, description="Since when the recovering network has not shown a primary."
    )
    stuck_since: Internal[Moment | None] = Field(
        default=None, description="Since when the recovering network has been in a state that CCF cannot leave."
    )
    stuck_at: Internal[RecordedTxID | None] = Field(
        default=None, description="TxID that its primary had committed then."
    )
    timeline: Timeline = Field(default_factory=Timeline, description="When each step was done.")


class AttemptSummary(StatusModel):
    """A past attempt."""

    number: int = Field(description="Number of the attempt.")
    result: AttemptResult = Field(description="How it ended.")
    message: str = Field(default="", description="Why, in a sentence.")
    winner_volume: str | None = Field(default=None, description="Volume of the winner.")
    tx_id: RecordedTxID | None = Field(default=None, alias="txID", description="Recovered TxID.")
    failed_snapshot: int | None = Field(
        default=None,
        description="Seqno of the snapshot that the winner had started from, where it then ended by itself with an "
        "error, or its joiners got no snapshot.",
    )
    candidates: dict[str, str] = Field(default_factory=dict, description="Volume: result and TxID.")
    approval: Approval | None = Field(default=None, description="A person's approval of what might have been missing.")
    start: Start | None = Field(default=None, description="The decision by which a person began it.")
    timeline: Timeline = Field(default_factory=Timeline, description="When each step was done.")
    ended_at: Moment = Field(description="When it ended.")


class Opening(StrEnum):
    """How likely it is that the members had opened a recovered network before it was lost."""

    POSSIBLE = "Possible"
    """They had been asked, or had the time, or a volume shows it: this network is recovered next."""
    DOUBTFUL = "Doubtful"
    """They had not been asked: the service before it is recovered, unless a volume shows that they had."""


class PriorNetwork(StatusModel):
    """A recovered network that was lost before it was known whether its members had opened it.

    If they had, it is what must be recovered next; if not, nothing of it counts.
    """

    opening: Opening = Field(
        description="Possible: the members had been asked to open it, or had the time; it is recovered next. Doubtful: "
        "they had not been asked; it is recovered only if a volume shows that they had opened it all the same."
    )
    attempt: int = Field(description="The attempt that made it.")
    public_key: str = Field(description="SHA-256 of its service's public key.")
    certificate: str = Field(description="PEM of its service certificate.")
    recovery_count: int = Field(description="CCF's count of recoveries in it.")
    configuration: Internal[Configuration] = Field(description="Its last known consensus configuration.")
    lineages: Internal[dict[str, list[int]]] = Field(
        default_factory=dict, description="The generations that hold its ledger, by volume."
    )
    node_volumes: dict[str, str] = Field(default_factory=dict, description="Volume of each of its CCF node ids.")
    base_high_water_mark: Internal[RecordedTxID | None] = Field(
        default=None,
        description="Greatest TxID of the service before it that was known when it was chosen: if a later one is seen "
        "committed, that service had come back.",
    )


class Paused(StatusModel):
    """Recovery waits because a person has ended an attempt."""

    token: str = Field(description="What a CCFRecoveryDecision that resumes recovery must name.")
    attempt: int = Field(description="The attempt that was ended.")
    decision: str = Field(description="Name of the CCFRecoveryDecision that ended it.")
    at: Moment = Field(description="When.")
    reason: str = Field(default="", description="Why, in its author's words.")
