"""Each condition of a switchover, of a recovery's archive claim and of a standby's image holds by itself."""

from dataclasses import replace

import pytest

from ccf_operator.api.attempt_status import ArchiveClaim, ArchiveClaimState
from ccf_operator.api.image_status import ImageProblem, ImageRecord
from ccf_operator.api.reasons import Reason
from ccf_operator.api.service_status import QuorumStatus, Verdict
from ccf_operator.api.site_status import ArchiveMemory, OpenLocation, Promotion, SiteRole, SiteStatus
from ccf_operator.contract.archive import Ownership, Result, Site, Standbys
from ccf_operator.contract.backup_report import Failure
from ccf_operator.domain.archive.claim import (
    AWAITED_FOR,
    REPEAT_AFTER,
    VALID_FOR,
    archive_claim_hold,
    archive_claim_obstacle,
    archive_claim_pod,
    is_just_promoted,
    proof_of_ownership,
    updated_archive_claim,
)
from ccf_operator.domain.archive.pods import location_digest
from ccf_operator.domain.archive.readiness import image_problem
from ccf_operator.domain.archive.switchover import handover_hold, handover_pod, switchover_obstacle
from ccf_operator.domain.archive.takeover import has_stopped
from ccf_operator.domain.helper_pods.policy import ARCHIVE_RETRY
from ccf_operator.domain.observation import ContainerView, Terminated
from ccf_operator.model.txid import TxID
from support.domain.given import (
    NEW,
    OLD,
    START,
    UID,
    at,
    attempt,
    chosen_node,
    configuration,
    context,
    prior_network,
    quorum,
    record,
    recovered,
    status,
    terminated,
)
from support.domain.given_archive import archive_view, report, task_pod

HERE = location_digest(context(status(), archive=archive_view()))
OWNERSHIP = Ownership(epoch=1, owner=Site(uid=UID, name="east"))
MOVED = {"location": "elsewhere"}
UNCLOSED = {"memory": ArchiveMemory(others=[OpenLocation(location="elsewhere")])}


def east(site=None, network=None, archiver=None, reports=None, **observed):
    """Return a healthy active site whose archiver is up to date, with these changes."""
    known = {
        "archive": SiteStatus(**{"role": SiteRole.ACTIVE, "location": HERE} | (site or {})),
        "configuration": configuration("a", "b", "c"),
    }
    current = report(ownership=OWNERSHIP, standbys=Standbys(written_at=START)).model_copy(update=reports or {})
    seen = {"archive": archive_view(), "answers": quorum("a", "b", "c"), "archive_reports": {"p": current}}
    seen["pods"] = {"p": task_pod(**{"spec_digest": f"order@{HERE}"} | (archiver or {}))}
    return context(status(*map(record, "abc"), **known | (network or {})), **seen | observed)


def recovering(state, **changes):
    running = attempt(claim=ArchiveClaim(state=state, since=START) if state else None)
    return east(network={"attempt": running}, **changes)


def test_healthy_site_may_switch_over_to_another_site_only():
    assert switchover_obstacle(east(), "west") is None
    assert "This is site east" in switchover_obstacle(east(), "east")


NO_SWITCHOVER = {
    "no site name": (east(archive=archive_view(site=None)), "sets spec.site"),
    "no primary": (east(answers={}), "has a primary"),
    "earlier service": (east(network={"prior_networks": [prior_network()]}), "no unresolved recovery"),
    "moved archive": (east(site=MOVED), "being moved"),
    "unclosed location": (east(site=UNCLOSED), "being moved"),
    "no report": (east(archive_reports={}), "not up to date"),
    "superseded archiver": (east(reports={"result": Result.SUPERSEDED}), "not up to date"),
    "failing archiver": (east(reports={"problem": "denied"}), "not up to date"),
    "stopped archiver": (east(archiver={"scanner": ContainerView()}), "not up to date"),
    "another service": (east(reports={"service": NEW}), "not up to date"),
    "lag": (east(reports={"lag_seconds": 91}), "not up to date"),
    "standbys not read": (east(reports={"standbys": None}), "not up to date"),
}


@pytest.mark.parametrize(("network", "why"), NO_SWITCHOVER.values(), ids=NO_SWITCHOVER)
def test_switchover_needs_a_healthy_service_and_a_current_archive(network, why):
    assert why in switchover_obstacle(network, "west")


def test_handover_waits_for_a_site_name_a_claim_and_a_proof():
    assert "sets spec.site" in handover_hold(recovering(None, archive=None)).message
    assert handover_hold(recovering(ArchiveClaimState.PENDING)).reason is Reason.CLAIMING_ARCHIVE
    assert "may be missing" in handover_hold(recovering(ArchiveClaimState.CONFIRMED)).message


@pytest.mark.parametrize(
    ("verdict", "ended", "starts"),
    [(Verdict.LOST, terminated(), True), (Verdict.LOST, None, False), (Verdict.SUSPECTED, terminated(), False)],
)
def test_handover_starts_only_once_no_service_can_run(verdict, ended, starts):
    known = {"attempt": attempt(recovered("a", "2.20")), "quorum": QuorumStatus(verdict=verdict)}
    network = east(network=known | {"nodes": [record("r-a", attempt=1, ended=ended)]})
    assert (handover_pod(network).wanted.create is not None) is starts


def test_site_cannot_claim_an_archive_in_which_a_takeover_would_not_show():
    assert archive_claim_obstacle(east()) is None
    assert archive_claim_obstacle(context(status())) is None
    assert "no CCFArchive" in archive_claim_obstacle(east(archive=None))
    assert "Change it back" in archive_claim_obstacle(east(site=MOVED))
    assert "not closed" in archive_claim_obstacle(east(site=UNCLOSED))


def test_failed_claim_holds_a_recovery_only_at_a_site():
    unnamed = {"memory": ArchiveMemory(is_unnamed=True)}
    assert archive_claim_hold(recovering(ArchiveClaimState.FAILED, archive=None)).reason is Reason.ARCHIVE_UNREACHABLE
    assert archive_claim_hold(recovering(ArchiveClaimState.FAILED, site=unnamed)) is None
    assert archive_claim_hold(recovering(ArchiveClaimState.PENDING, site=unnamed)).reason is Reason.CLAIMING_ARCHIVE
    assert archive_claim_hold(recovering(ArchiveClaimState.PENDING, site=unnamed, archive=None)) is None
    assert archive_claim_hold(recovering(None)) is None


def test_current_report_of_the_archiver_proves_ownership():
    assert proof_of_ownership(east()).ownership == OWNERSHIP


NO_PROOF = {
    "no report": east(archive_reports={}),
    "error": east(reports={"result": Result.DAMAGED, "problem": "damaged"}),
    "no owner": east(reports={"ownership": None}),
    "handed over": east(reports={"ownership": OWNERSHIP.model_copy(update={"handed_to": "west"})}),
    "another network": east(reports={"ownership": Ownership(epoch=1, owner=Site(uid="another", name="east"))}),
    "another site name": east(reports={"ownership": Ownership(epoch=1, owner=Site(uid=UID, name="west"))}),
    "another service": east(reports={"service": NEW}),
    "another location": east(archiver={"spec_digest": "order@elsewhere"}),
}


@pytest.mark.parametrize("network", NO_PROOF.values(), ids=NO_PROOF)
def test_other_reports_prove_no_ownership(network):
    assert proof_of_ownership(network) is None


def test_standby_image_must_be_probed_and_must_start():
    def problem(**found):
        images = [ImageRecord(image="ccf:7", at=START, detail="details", **found)]
        return image_problem(east(site={"role": SiteRole.STANDBY}, network={"images": images}))

    assert problem(version="7.0.0-dev5") is None
    assert "not been probed" in problem()
    assert "cannot be pulled" in problem(problem=ImageProblem.NOT_STARTED)


PENDING, CONFIRMED, FAILED = ArchiveClaimState.PENDING, ArchiveClaimState.CONFIRMED, ArchiveClaimState.FAILED
EXPIRED = VALID_FOR.total_seconds() + 1
CLAIMED = report(result=Result.DONE, ownership=OWNERSHIP.model_copy(update={"is_recovering": True}))


def claiming(result=CLAIMED, state=PENDING, pod=None, **changes):
    """Return a recovering site whose claim pod has exited at the start, with this result."""
    order = archive_claim_pod(recovering(state, **changes)).wanted.create
    exited = ContainerView(terminated=Terminated(0, message=result.model_dump_json(by_alias=True)))
    known = {"scanner": exited, "spec_digest": order.digest}
    claimer = task_pod(order.subject.name, "claim", **known | (pod or {}))
    return recovering(state, pods={claimer.name: claimer}, **changes)


DENIED = report(result=Result.WORKING, failure=Failure.ACCESS_DENIED, problem="denied")
NO_SITE = {"site": {"memory": ArchiveMemory(is_unnamed=True)}, "archive": archive_view(site=None)}
RETRIED = ARCHIVE_RETRY.total_seconds() + 1
CLAIM_STATES = {
    "fresh result": (claiming(), CONFIRMED),
    "old result": (claiming(after=EXPIRED), FAILED),
    "terminating pod": (claiming(pod={"deleting": True}), PENDING),
    "result from the future": (claiming(pod={"created_at": at(3600)}), PENDING),
    "failed pod": (claiming(report(result=Result.DAMAGED, problem="damaged")), FAILED),
    "moved archive": (claiming(site=MOVED), FAILED),
    "waiver of a moved archive": (recovering(ArchiveClaimState.WAIVED, site=MOVED), ArchiveClaimState.WAIVED),
    "no result yet": (recovering(PENDING), PENDING),
    "no result in time": (recovering(PENDING, after=AWAITED_FOR.total_seconds() + 1), FAILED),
    "slow writes": (recovering(PENDING, after=AWAITED_FOR.total_seconds() + 1, are_writes_slow=True), PENDING),
    "first failure without a site": (claiming(DENIED, **NO_SITE), PENDING),
    "failed retry without a site": (
        claiming(DENIED, pod={"created_at": at(RETRIED)}, after=RETRIED, **NO_SITE),
        FAILED,
    ),
    "old waiver": (recovering(ArchiveClaimState.WAIVED, after=EXPIRED), ArchiveClaimState.WAIVED),
    "recent confirmation": (recovering(CONFIRMED, after=EXPIRED - 1), CONFIRMED),
    "expired confirmation": (recovering(CONFIRMED, after=EXPIRED), PENDING),
}


@pytest.mark.parametrize(("network", "state"), CLAIM_STATES.values(), ids=CLAIM_STATES)
def test_claim_is_confirmed_only_by_a_recent_result(network, state):
    assert updated_archive_claim(network).state is state


def test_claim_records_the_end_of_its_own_service_or_a_later_service():
    later = updated_archive_claim(claiming(CLAIMED.model_copy(update={"service": NEW, "recovery_count": 1})))
    assert (later.tx_id, later.later_service) == (None, NEW)
    assert updated_archive_claim(claiming()).tx_id == CLAIMED.tx_id


def test_unconfirmed_claim_keeps_the_last_known_end_of_its_own_service():
    def end(service, known=None):
        running = attempt(claim=ArchiveClaim(since=START, tx_id=known))
        archive = replace(archive_view(), service=service, tx_id=TxID(2, 30))
        return updated_archive_claim(east(network={"attempt": running}, archive=archive)).tx_id

    assert end(OLD) == TxID(2, 30)
    assert end(OLD, known="2.40") == TxID(2, 40)
    assert end(NEW) is None


def test_unconfirmed_claim_names_its_problem():
    denied = updated_archive_claim(claiming(DENIED))
    assert (denied.problem, denied.failure) == ("denied", Failure.ACCESS_DENIED)
    assert "Check the clocks" in updated_archive_claim(claiming(pod={"created_at": at(3600)})).problem
    assert "has not finished" in updated_archive_claim(recovering(PENDING, after=EXPIRED)).problem


def test_claim_pod_is_repeated_once_its_result_is_old():
    assert not archive_claim_pod(claiming()).wanted.outdated
    assert archive_claim_pod(claiming(after=REPEAT_AFTER.total_seconds() + 1)).wanted.outdated


def test_claim_pod_proves_ownership_only_if_it_has_claimed():
    assert proof_of_ownership(claiming()) is not None
    assert proof_of_ownership(claiming(site=UNCLOSED)) is None
    assert proof_of_ownership(claiming(report(result=Result.DONE, ownership=OWNERSHIP))) is None


def promoted(claimed_at=START, service=OLD, tx_id="2.20", winner=None, after=0):
    site = {"promotion": Promotion(claimed_at=claimed_at, service=service), "tx_id": tx_id}
    return east(site=site, network={"attempt": attempt(winner=winner)}, after=after)


def test_recent_promotion_confirms_the_claim():
    assert updated_archive_claim(promoted()).state is CONFIRMED


@pytest.mark.parametrize(
    "change",
    [{"claimed_at": None}, {"service": NEW}, {"tx_id": None}, {"winner": chosen_node("r-a")}, {"after": 31}],
    ids=lambda change: next(iter(change)),
)
def test_other_promotion_does_not_replace_the_claim_pod(change):
    assert not is_just_promoted(promoted(**change))


def test_superseded_site_has_not_stopped_until_its_pvcs_record_that():
    site = {"role": SiteRole.SUPERSEDED, "memory": ArchiveMemory(active_site="west")}
    stopped = {"nodes": [record("a", ended=terminated())]}
    assert not has_stopped(east(site=site, network=stopped, pods={}))
    assert has_stopped(east(site=site, network=stopped, pods={}, claims={}))
