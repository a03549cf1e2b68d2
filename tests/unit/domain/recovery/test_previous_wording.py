"""Approval tokens of previous operator releases stay valid when the wording changes."""

from dataclasses import replace

from ccf_operator.api.attempt_status import Approval, Attempt, Candidate, CandidateResult
from ccf_operator.domain.recovery.approval import current_approval
from ccf_operator.domain.recovery.data_loss.findings import (
    AttemptNotRead,
    BelowHighWaterMark,
    BeyondPinned,
    CommittedBeside,
    CommittedSince,
    ConfigurationName,
    ConfigurationOrigin,
    ConfigurationsNotReported,
    ConfigurationUnknown,
    DiskDoubt,
    LaterServiceLost,
    LaterServicePossible,
    LossAssessment,
    NothingRecovered,
    PriorNetworkOpened,
    TooFewLedgers,
)
from ccf_operator.domain.recovery.data_loss.sentences import describe_assessment
from ccf_operator.model.txid import TxID

EARLY, LATE = TxID(2, 10), TxID(2, 20)
RELEASED_DOUBTS = ("EndNotSeen", "MachineDeleted", "MachineRestarted", "OutOfService")
EVERY_FINDING = LossAssessment(
    (
        NothingRecovered(),
        NothingRecovered("bank-1"),
        TooFewLedgers(ConfigurationName(ConfigurationOrigin.COMMITTED), 3, 2, 1),
        TooFewLedgers(ConfigurationName(ConfigurationOrigin.PENDING), 1, 1, 1, ((DiskDoubt.END_NOT_SEEN, 1),)),
        TooFewLedgers(
            ConfigurationName(ConfigurationOrigin.FOUND, 7, "bank-1"),
            9,
            5,
            8,
            tuple((DiskDoubt(it), 2) for it in RELEASED_DOUBTS),
        ),
        ConfigurationUnknown(),
        ConfigurationsNotReported("bank-1"),
        LaterServicePossible("bank-1", "text from stage"),
        AttemptNotRead("bank-1", None),
        AttemptNotRead("bank-1", "0123456789abcdef"),
        BelowHighWaterMark(LATE, EARLY),
        BeyondPinned("bank-1", LATE, "bank-0", EARLY),
        LaterServiceLost("text from the adoption"),
        PriorNetworkOpened("bank-1", 1, LATE),
        CommittedBeside(EARLY, LATE),
        CommittedSince(EARLY, LATE),
        CommittedSince(EARLY, None),
    )
)


def attempt(approved_with=None):
    best = Candidate.model_construct(volume="bank-0", result=CandidateResult.RECOVERED, tx_id=EARLY)
    approval = Approval.model_construct(token=approved_with) if approved_with else None
    return Attempt.model_construct(number=2, base_service="key", candidates=[best], approval=approval)


def test_a_stored_token_approves_the_same_loss_and_no_other():
    approved = attempt(approved_with="2-bc2326c5-15fcc65e")  # A released operator computed it. Never update it.
    approved.possible_loss = describe_assessment(EVERY_FINDING)
    assert current_approval("uid", approved, EVERY_FINDING) is not None
    assert current_approval("uid", approved, replace(EVERY_FINDING, findings=EVERY_FINDING.findings[1:])) is None
