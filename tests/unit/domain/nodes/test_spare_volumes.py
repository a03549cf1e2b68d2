"""Scrubbing of volumes on which no node runs."""

from typing import Any

import pytest

from ccf_operator.api.service_status import QuorumStatus, Verdict
from ccf_operator.api.status import Condition, NetworkStatus, Phase
from ccf_operator.api.volume_status import ScrubFailure, StagedDiskSpace
from ccf_operator.contract.scrub_report import dump_report
from ccf_operator.domain.draft import Draft
from ccf_operator.domain.effects import ScrubSpareVolume, ScrubVolume
from ccf_operator.domain.observation import ContainerView, Terminated
from ccf_operator.domain.presentation import offers
from ccf_operator.domain.presentation.conditions import updated_conditions
from ccf_operator.domain.steps.service import update_ledger_checks
from ccf_operator.domain.volumes.ledgers import damaged_spare_volumes
from ccf_operator.domain.volumes.scrubbing import scrub_changes
from ccf_operator.domain.volumes.snapshots import least_snapshot_of_candidates
from ccf_operator.model.txid import TxID
from support.domain.given import at, attempt, claim, configuration, pod, record, volume
from unit.domain.nodes.scrubbed_network import HOUR, NODES, changes, check, context_with, network, report
from unit.domain.nodes.spare_scrubber import DELETE_SCRUBBER, spare_scrubber


def with_spare(spare: dict[str, Any] | None = None, **fields: Any) -> NetworkStatus:
    """Return a network with a spare volume. The volumes of its nodes are due for a scrub after 90 minutes."""
    recent = [check(at=at(HOUR / 2), whole_at=at(HOUR / 2)) for _ in NODES]
    of = network(*recent, configuration=configuration("a", "b"), **fields)
    of.volumes.append(volume("v-s", **{"check": check(), **(spare or {})}))
    return of


def intact_condition(ctx: Draft) -> Condition:
    return next(it for it in updated_conditions(ctx, None) if it.type == "LedgersIntact")


def after_scrub(of: NetworkStatus, **found: Any) -> Draft:
    reported = Terminated(0, message=dump_report(report(**{"up_to": TxID(2, 480), **found})), finished_at=at(HOUR + 5))
    ctx = context_with(
        of, spare_scrubber(phase="Succeeded", scanner=ContainerView(terminated=reported)), after=HOUR + 6
    )
    update_ledger_checks(ctx)
    return ctx


@pytest.mark.parametrize(
    ("spare", "is_due"),
    [
        pytest.param({}, True, id="read whole an interval ago"),
        pytest.param({"check": check(whole_at=at(1))}, False, id="since"),
        pytest.param({"check": None}, True, id="never"),
        pytest.param({"check": None, "room": StagedDiskSpace(at=at(1), generation=0, ledger_bytes=0)}, False, id="new"),
        pytest.param({"check": check(at=at(1), without_node=True, problem="…")}, False, id="tried since"),
        pytest.param({"check": check(damage="…")}, False, id="its node has gone for its damage"),
        pytest.param({"check": check(damage="…", without_node=True)}, True, id="it may have been mended"),
        pytest.param({"lineage": ()}, False, id="without a ledger"),
        pytest.param({"service": "another"}, False, id="of another service"),
    ],
)
def test_spare_volume_with_a_ledger_of_this_service_is_scrubbed_once_per_interval(
    spare: dict[str, Any], is_due: bool
) -> None:
    assert changes(with_spare(spare), after=HOUR) == ([ScrubSpareVolume("v-s", 0)] if is_due else [])


@pytest.mark.parametrize(
    "storage", [{"scrubInterval": "0s"}, {"scrubInterval": "1h", "accessMode": "ReadWriteOncePod"}]
)
def test_spare_volume_is_not_scrubbed_when_scrubbing_is_disabled(storage: dict[str, str]) -> None:
    assert changes(with_spare(), after=HOUR, storage=storage) == []


def test_spare_volume_is_scrubbed_again_early_after_a_disk_error() -> None:
    of = with_spare({"check": check(without_node=True, failure=ScrubFailure.DISK_ERROR)})
    assert changes(of, after=HOUR, storage={"scrubInterval": "24h"}) == [ScrubSpareVolume("v-s", 0)]


def test_interrupted_spare_scrub_is_retried_after_an_hour() -> None:
    evicted = spare_scrubber(phase="Failed", scanner=ContainerView(terminated=Terminated(143, finished_at=at(HOUR))))
    update_ledger_checks(ctx := context_with(with_spare(), evicted, after=HOUR))
    assert changes(ctx.status, after=2 * HOUR - 1, storage={"scrubInterval": "24h"}) == []
    assert changes(ctx.status, after=2 * HOUR, storage={"scrubInterval": "24h"}) == [ScrubSpareVolume("v-s", 0)]


def test_spare_volume_is_not_scrubbed_while_another_pod_mounts_it() -> None:
    assert changes(with_spare(), pod("sender", claim="v-s", deleting=True), after=HOUR) == []


@pytest.mark.parametrize(
    ("fields", "going"),
    [
        pytest.param({"nodes": [*NODES, record("j", volume="v-s", generation=1)]}, "", id="a node is planned there"),
        pytest.param({"nodes": [*NODES, record("j")]}, "", id="one is joining elsewhere"),
        pytest.param({"attempt": attempt()}, "", id="an attempt begins"),
        pytest.param({"quorum": QuorumStatus(verdict=Verdict.SUSPECTED)}, "", id="one may begin"),
        pytest.param({"phase": Phase.DEGRADED, "nodes": NODES[:1]}, "", id="a node is missing"),
        pytest.param({}, "v-s", id="its claim is deleted"),
    ],
)
def test_spare_scrub_stops_when_the_volume_may_be_needed_or_is_deleted(fields: dict[str, Any], going: str) -> None:
    assert changes(with_spare(), spare_scrubber(), after=HOUR) == []
    assert changes(with_spare(**fields), spare_scrubber(), after=HOUR, going=going) == [DELETE_SCRUBBER]
    assert changes(with_spare(**fields), after=HOUR, going=going) == []


def test_unschedulable_spare_scrubber_times_out_early_without_side_effects() -> None:
    pending = spare_scrubber(
        phase="Pending", machine=None, unschedulable="volume node affinity conflict", scanner=ContainerView()
    )
    assert changes(with_spare(), pending, after=HOUR + 60) == []
    update_ledger_checks(ctx := context_with(with_spare(), pending, after=HOUR + 61))
    assert list(scrub_changes(ctx)) == [DELETE_SCRUBBER]
    assert changes(ctx.status, after=1.5 * HOUR - 1) == []
    assert changes(ctx.status, after=3 * HOUR) == [ScrubVolume("a", whole=True)]
    assert (intact_condition(ctx).status, "v-s" in intact_condition(ctx).message) == ("True", True)
    assert least_snapshot_of_candidates(ctx.status, ctx.spec, [it.check for it in ctx.status.volumes]) is not None


def test_intact_spare_volume_is_recorded_and_its_scrubber_is_deleted() -> None:
    ctx = after_scrub(with_spare())
    assert (found := ctx.status.volumes[-1].check) is not None
    assert (found.whole_at, found.up_to) == (at(HOUR + 5), TxID(2, 480))
    assert (list(scrub_changes(ctx)), intact_condition(ctx).status) == ([DELETE_SCRUBBER], "True")


@pytest.mark.parametrize("found", [{"damage": "rot"}, {"up_to": None}], ids=["rotted", "its files are gone"])
def test_damaged_spare_volume_is_reported_with_a_remedy(found: dict[str, Any]) -> None:
    ctx = after_scrub(with_spare(), **found)
    assert [event.reason for event in ctx.status.pending_events] == ["LedgerDamaged"]
    assert (intact_condition(ctx).status, intact_condition(ctx).reason) == ("False", "SpareVolumeDamaged")
    assert "delete pvc v-s" in intact_condition(ctx).message
    assert damaged_spare_volumes(context_with(ctx.status, going="v-s")) == {}
    ctx.status.volumes[0].check = None
    assert "kubectl" not in intact_condition(ctx).message, "it may be the best copy"


def test_retained_volume_is_deleted_only_after_the_deletion_of_its_pvc_is_allowed() -> None:
    command = offers.delete_volume(context_with(with_spare()), claim("v-s", reclaim_policy="Retain")).command
    assert command.split(" && ") == [
        "kubectl -n default annotate pvc v-s ccf.dev/allow-deletion=true --overwrite",
        "kubectl delete pv pv-v-s --wait=false",
        "kubectl -n default delete pvc v-s",
    ]


def test_damaged_spare_volume_with_dropped_transactions_is_not_offered_for_deletion() -> None:
    ctx = after_scrub(with_spare(), damage="rot")
    ctx.status.volumes[-1].kept_generations = [0]
    assert intact_condition(ctx).reason == "SpareVolumeDamaged"
    assert "kubectl" not in intact_condition(ctx).message


def test_damage_that_caused_a_node_replacement_is_not_reported_again() -> None:
    assert intact_condition(context_with(with_spare({"check": check(damage="rot")}))).status == "True"
