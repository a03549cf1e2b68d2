"""Each condition of a standing approval withholds it by itself."""

import pytest

from ccf_operator.api.attempt_status import ArchiveClaim, ArchiveClaimState, CandidateResult
from ccf_operator.api.node_status import StopReason, TerminationEvidence
from ccf_operator.api.restore_status import Adopted
from ccf_operator.api.service_status import HighWaterMark, QuorumStatus
from ccf_operator.api.spec import StandingApproval
from ccf_operator.domain.recovery.data_loss.coverage import has_read_every_ledger
from ccf_operator.domain.recovery.data_loss.findings import (
    ConfigurationName,
    ConfigurationOrigin,
    ConfigurationUnknown,
    LossAssessment,
    TooFewLedgers,
)
from ccf_operator.domain.recovery.standing_approval import (
    ARCHIVE_WAIT,
    Covered,
    NotCovered,
    judge_standing_approval,
)
from support.domain.given import (
    NEW,
    OLD,
    START,
    at,
    attempt,
    candidate,
    context,
    failed_write_check,
    host_record,
    machine,
    prior_network,
    record,
    recovered,
    spec,
    status,
    survey,
    terminated,
    volume,
)

TOO_FEW = TooFewLedgers(ConfigurationName(ConfigurationOrigin.COMMITTED), size=3, needed=2, recovered=1)
BOTH_CASES = {"allVolumesVerified": True, "outOfService": {"rpo": "60s"}}
BEST = recovered("a", "2.20")
ADOPTED = Adopted(decision="adopt", at=START)
TAINTED = terminated(TerminationEvidence.OUT_OF_SERVICE, after=30)


def mark(**fields):
    return HighWaterMark(**{"tx_id": "2.20", "service": OLD, "seen_at": START, "confirmed_at": START} | fields)


def archive(state):
    return {"claim": ArchiveClaim(state=state, since=START)}


def recovery(node=None, ledger=None, of=None, network=None, others=(), **observed):
    """Return a recovery that has verified three volumes. `node` and `ledger` change those of node c."""
    last = record("c", **{"ended": terminated(), "machine": host_record("m2")} | (node or {}))
    known = {
        "attempt": attempt(BEST, recovered("b", "2.20"), ledger or recovered("c", "2.20"), **(of or {})),
        "high_water_mark": mark(),
        "quorum": QuorumStatus(since=at(10)),
        "volumes": [volume("v-a"), volume("v-b"), volume("v-c", machine="m2")],
    }
    nodes = [record("a", ended=terminated()), record("b", ended=terminated()), last, *others]
    return context(status(*nodes, **known | (network or {})), **observed)


def outage(**changes):
    """Return a recovery in which the Kubernetes node of c is out of service."""
    known = {
        "node": {"ended": TAINTED},
        "ledger": candidate("c", result=CandidateResult.UNREACHABLE),
        "machines": {"m2": machine("m2", out_of_service=True)},
    }
    return recovery(**known | changes)


def judge(network, standing=BOTH_CASES, finding=TOO_FEW):
    return judge_standing_approval(network, StandingApproval.model_validate(standing), BEST, LossAssessment((finding,)))


LOST_WRITES = {"ended": terminated(), "write_check": failed_write_check()}
COVERED = {
    "all volumes verified": recovery(),
    "confirmed archive": recovery(of=archive(ArchiveClaimState.CONFIRMED)),
    "archive awaited long enough": recovery(of=archive(ArchiveClaimState.FAILED), after=ARCHIVE_WAIT.total_seconds()),
    "mark of another service": recovery(network={"high_water_mark": mark(tx_id="2.30", service=NEW)}),
    "lost writes of a removed node": recovery(others=[record("d", stop=StopReason.RETIRED, **LOST_WRITES)]),
    "late termination of a candidate": outage(others=[record("r-b", attempt=1, ended=terminated(after=61))]),
    "tainted host": outage(),
    "host deleted after its taint": outage(machines={}),
    "window equals the RPO": outage(network={"quorum": QuorumStatus(since=at(60))}),
}


@pytest.mark.parametrize("network", COVERED.values(), ids=COVERED)
def test_recovery_within_the_terms_is_covered(network):
    assert isinstance(judge(network), Covered)


NOT_COVERED = {
    "manual mode": (recovery(spec=spec(recovery={"mode": "Manual"})), "mode is Manual"),
    "adopted volumes": (recovery(network={"adopted": ADOPTED}), "were adopted"),
    "pinned volume": (recovery(of={"pinned": "v-a"}), "is pinned"),
    "excluded volume": (recovery(of={"excluded": ["v-c"]}), "is excluded"),
    "later commit": (recovery(network={"high_water_mark": mark(tx_id="2.30")}), "2.30 is known to be missing"),
    "failed write check": (recovery(node={"write_check": failed_write_check()}), "not to have reached"),
    "lost writes of a joiner": (recovery(others=[record("d", **LOST_WRITES)]), "not to have reached"),
    "lost writes in the base attempt": (
        recovery(node={"attempt": 1, **LOST_WRITES}, of={"number": 2, "base_attempt": 1}),
        "not to have reached",
    ),
    "deleted host": (recovery(node={"ended": terminated(TerminationEvidence.MACHINE_DELETED)}), "was deleted"),
    "running node": (recovery(node={"ended": None}), "may still be running"),
    "voter without a record": (recovery(node={"node_id": None}), "knows no volume"),
    "voter without a candidate": (recovery(ledger=recovered("d", "2.20")), "knows no volume"),
    "unreadable archive": (recovery(of=archive(ArchiveClaimState.FAILED)), "waits up to"),
    "unfinished candidate": (outage(ledger=candidate("c")), "could be read"),
    "surveyed volume": (
        outage(ledger=candidate("c", result=CandidateResult.UNREACHABLE, survey=survey("2.30"))),
        "could be read",
    ),
    "taint removed": (outage(machines={"m2": machine("m2")}), "no out-of-service taint"),
    "unreadable hosts": (outage(machines=None), "no out-of-service taint"),
    "volume without a record": (outage(network={"volumes": []}), "no out-of-service taint"),
    "host deleted without a taint": (outage(machines={}, node={}), "no out-of-service taint"),
    "taint on another host": (
        outage(machines={}, node={"ended": TAINTED, "machine": host_record("m3")}),
        "no out-of-service taint",
    ),
    "taint on an unknown host": (
        outage(machines={}, node={"ended": TAINTED, "machine": None}),
        "no out-of-service taint",
    ),
    "earlier service": (outage(network={"prior_networks": [prior_network()]}), "has no limit"),
    "no mark": (outage(network={"high_water_mark": None}), "has not confirmed"),
    "mark of another service": (outage(network={"high_water_mark": mark(service=NEW)}), "has not confirmed"),
    "unconfirmed mark": (outage(network={"high_water_mark": mark(confirmed_at=None)}), "has not confirmed"),
    "unknown time of the loss": (outage(network={"quorum": QuorumStatus()}), "has not confirmed"),
    "clock set back": (outage(network={"high_water_mark": mark(confirmed_at=at(31))}), "has not confirmed"),
    "late quorum loss": (outage(network={"quorum": QuorumStatus(since=at(61))}), "exceeds the RPO"),
    "late termination": (outage(node={"ended": terminated(after=61)}), "exceeds the RPO"),
}


@pytest.mark.parametrize(("network", "why"), NOT_COVERED.values(), ids=NOT_COVERED)
def test_recovery_beyond_the_terms_is_not_covered(network, why):
    verdict = judge(network)
    assert isinstance(verdict, NotCovered)
    assert why in verdict.why


def test_finding_other_than_too_few_ledgers_is_not_covered():
    assert "another reason" in judge(recovery(), finding=ConfigurationUnknown()).why


def test_case_that_the_spec_omits_is_not_covered():
    assert "allVolumesVerified is not set" in judge(recovery(), {"outOfService": {"rpo": "60s"}}).why
    assert "outOfService is not set" in judge(outage(), {"allVolumesVerified": True}).why


@pytest.mark.parametrize("network", [recovery(), recovery(of=archive(ArchiveClaimState.CONFIRMED))])
def test_every_ledger_is_read_once_all_volumes_are_verified(network):
    assert has_read_every_ledger(network.status)


UNREAD = {
    "no attempt": recovery(network={"attempt": None}),
    "adopted volumes": recovery(network={"adopted": ADOPTED}),
    "unknown voters": recovery(of={"members": ()}),
    "voter without a candidate": recovery(ledger=recovered("d", "2.20")),
    "unreachable volume": outage(),
    "waived archive": recovery(of=archive(ArchiveClaimState.WAIVED)),
}


@pytest.mark.parametrize("network", UNREAD.values(), ids=UNREAD)
def test_not_every_ledger_is_read_while_a_later_one_may_exist(network):
    assert not has_read_every_ledger(network.status)
