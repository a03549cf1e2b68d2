"""Each condition of a Failover decision, and of its abort, refuses the decision by itself."""

import pytest

from ccf_operator.api.decision import Action, CCFRecoveryDecisionSpec, DecisionState, RefusedDecision
from ccf_operator.api.service_status import ServiceStatus
from ccf_operator.api.site_status import Absence, ForeignArchive, Promotion, SiteRole, SiteStatus
from ccf_operator.api.status import Counters, DecisionRecord
from ccf_operator.domain.archive.pods import location_digest
from ccf_operator.domain.decisions import failover
from ccf_operator.domain.decisions.failover import TOKEN_PERIOD, abort_failover, abort_token, fail_over, failover_token
from ccf_operator.domain.observation import DecisionView
from support.domain.given import NEW, OLD, START, answers, context, pod, record, service, spec, status
from support.domain.given_archive import archive_view

HERE = location_digest(context(status(), archive=archive_view()))
PERIOD = TOKEN_PERIOD.total_seconds()
DECIDED = DecisionRecord(name="go", uid="uid-go", action="Failover", state=DecisionState.APPLIED, at=START)


def standby(site=None, network=None, **observed):
    """Return a standby that may take over from site west, with these changes."""
    site = SiteStatus(**{"role": SiteRole.STANDBY, "site": "east", "active_site": "west", "epoch": 1} | (site or {}))
    network = status(**{"archive": site, "service": ServiceStatus(), "decisions": [DECIDED]} | (network or {}))
    return context(network, **{"archive": archive_view(), "spec": spec(standby=True)} | observed)


def unclaimed(opened_at=None, reports="Opening", location=HERE, archived=OLD, key=NEW):
    """Return a network that runs a new service beside the archive of site west."""
    foreign = ForeignArchive(location=location, service=archived, tx_id="2.20")
    return standby(
        site={"role": SiteRole.ACTIVE, "foreign": foreign},
        network={"nodes": [record("a")], "service": service(opened_at=opened_at, public_key=key)},
        spec=spec(),
        answers={"a": answers("a", status=reports)},
    )


def token_of(network):
    return failover_token(network, network.site)


def decision(token, action=Action.FAILOVER, **fields):
    wanted = CCFRecoveryDecisionSpec(network="bank", token=token, action=action, **fields)
    return DecisionView("go", "uid-go", START, wanted)


@pytest.mark.parametrize("network", [standby(), unclaimed(), unclaimed(opened_at=START, reports="Open")])
def test_failover_with_the_current_token_records_the_fenced_epoch(network):
    ruling, _ = fail_over(network, decision(token_of(network), fenced_site="west"))
    assert ruling.promotion == Promotion(decision="go", from_site="west", fenced_epoch=1, fenced_at=START)


OBSTACLES = {
    "active site": (standby(site={"role": SiteRole.ACTIVE}), "not a standby"),
    "second failover": (standby(site={"promotion": Promotion()}), "already taking over"),
    "no CCFArchive": (standby(archive=None), "A failover requires a CCFArchive"),
    "no site name": (standby(archive=archive_view(site=None)), "with spec.site"),
    "owner has moved": (standby(site={"absence": Absence.MOVED}), "has moved"),
    "destination has changed": (standby(site={"location": "elsewhere"}), "has moved"),
    "unclaimed archive is elsewhere": (unclaimed(location="elsewhere"), "has moved"),
    "unknown epoch": (standby(site={"epoch": None}), "does not know which site"),
    "unknown owner": (standby(site={"active_site": None}), "does not know which site"),
    "live node": (standby(network={"nodes": [record("a")], "service": service()}, pods={}), "not terminated"),
    "node pod": (standby(pods={"a": pod("a")}), "not terminated"),
    "unidentified new service": (unclaimed(key=None), "not terminated"),
    "unrecorded opening": (unclaimed(reports="Open"), "just opened"),
}


@pytest.mark.parametrize(("network", "why"), OBSTACLES.values(), ids=OBSTACLES)
def test_obstacle_withholds_the_token_and_refuses_the_failover(network, why):
    assert token_of(network) is None
    with pytest.raises(RefusedDecision, match=why):
        fail_over(network, decision(token_of(standby()), fenced_site="west"))


def test_network_without_a_role_cannot_fail_over():
    with pytest.raises(RefusedDecision, match="not a standby"):
        fail_over(context(status()), decision(token_of(standby()), fenced_site="west"))


def test_damaged_archive_withholds_the_token(monkeypatch):
    monkeypatch.setattr(failover, "is_archive_damaged", lambda _: True)
    assert token_of(standby()) is None


def test_failover_that_names_another_site_is_refused():
    with pytest.raises(RefusedDecision, match="Site west owns the archive"):
        fail_over(standby(), decision(token_of(standby()), fenced_site="north"))


def test_token_of_the_previous_period_is_accepted():
    ruling, _ = fail_over(standby(after=PERIOD), decision(token_of(standby()), fenced_site="west"))
    assert ruling.promotion.from_site == "west"


CHANGES = {
    "two periods": (standby(), standby(after=2 * PERIOD)),
    "network": (standby(), standby(uid="another")),
    "role": (standby(), standby(site={"role": SiteRole.SUPERSEDED})),
    "location": (standby(), standby(archive=archive_view(destination={"s3": {"bucket": "other"}}))),
    "epoch": (standby(), standby(site={"epoch": 2})),
    "attempt": (standby(), standby(network={"counters": Counters(next_attempt=2)})),
    "absence": (standby(), standby(site={"absence": Absence.STOPPED})),
    "owner has returned": (standby(), standby(site={"ended_silence": START})),
    "archived service": (unclaimed(), unclaimed(archived="2" * 64)),
    "own service": (unclaimed(), unclaimed(key="2" * 64)),
}


@pytest.mark.parametrize(("before", "now"), CHANGES.values(), ids=CHANGES)
def test_token_expires_when_the_situation_changes(before, now):
    with pytest.raises(RefusedDecision, match="token has expired"):
        fail_over(now, decision(token_of(before), fenced_site="west"))


def test_unclaimed_promotion_is_aborted_with_its_token():
    promotion = Promotion(decision="go")
    ruling, _ = abort_failover(standby(), promotion, decision(abort_token(standby(), promotion), Action.ABORT))
    assert ruling.promotion == promotion


@pytest.mark.parametrize(
    ("role", "promotion", "why"),
    [
        (SiteRole.PROMOTING, Promotion(decision="go", aborted_by="stop"), "already aborting"),
        (SiteRole.PROMOTING, Promotion(decision="go", claimed_at=START), "cannot be aborted"),
        (SiteRole.PROMOTING, Promotion(), "cannot be aborted"),
        (SiteRole.ACTIVE, Promotion(decision="go"), "cannot be aborted"),
    ],
)
def test_promotion_that_cannot_be_aborted_has_no_token(role, promotion, why):
    network = standby(site={"role": role})
    assert abort_token(network, promotion) is None
    with pytest.raises(RefusedDecision, match=why):
        abort_failover(network, promotion, decision("promotion-00000000", Action.ABORT))


def test_abort_with_another_token_is_refused():
    with pytest.raises(RefusedDecision, match="does not match"):
        abort_failover(standby(), Promotion(decision="go"), decision("promotion-00000000", Action.ABORT))
