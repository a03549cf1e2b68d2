from typing import Any

import pytest

from ccf_operator.api.attempt_status import Opening, PriorNetwork
from ccf_operator.api.node_status import Backfill, NodeRecord, StopReason
from ccf_operator.api.rollout_status import Revision, RolloutPhase, RolloutStatus
from ccf_operator.api.service_status import LedgerVersions, QuorumStatus, Verdict
from ccf_operator.api.status import NetworkStatus, Phase
from ccf_operator.api.volume_status import LedgerCheck, ReservedGeneration, ScrubFailure
from ccf_operator.contract import backup_report
from ccf_operator.contract.scrub_report import MAX_REMOVED, ScrubReport, dump_report
from ccf_operator.contract.stage_report import ExitCode
from ccf_operator.domain.effects import DeletePod, Effect, ScrubVolume
from ccf_operator.domain.observation import ContainerView, PodView, Terminated
from ccf_operator.domain.steps.service import update_ledger_checks
from ccf_operator.domain.volumes.ledgers import damaged_volumes
from ccf_operator.domain.volumes.scrub_results import removed_generations
from ccf_operator.domain.volumes.scrubbing import scrub_changes
from ccf_operator.model import labels
from ccf_operator.model.txid import TxID
from support.domain.given import (
    START,
    at,
    attempt,
    claim,
    configuration,
    context,
    ended_container,
    host_record,
    pod,
    record,
    service,
    spec,
    terminated,
    volume,
)
from unit.domain.nodes.scrubbed_network import (
    HOUR,
    HOURLY,
    NODES,
    SCRUB,
    changes,
    check,
    context_with,
    network,
    report,
    scrubber,
)


@pytest.mark.parametrize(
    ("given", "seconds", "expected"),
    [
        ((None, None, 99), 60, []),
        ((None, None, 100), 60, [ScrubVolume("a")]),
        ((None, None, 50), HOUR, [ScrubVolume("a", whole=True)]),
        ((check(committed="2.100"), check(committed="2.100"), 199), HOUR - 1, []),
        ((check(committed="2.100"), check(committed="2.100"), 200), 599, []),
        ((check(committed="2.100"), check(committed="2.100"), 200), 600, [ScrubVolume("a")]),
        ((check(committed="2.5000"), check(committed="2.5000"), 5099), 600, []),
        ((check(committed="2.5000"), check(committed="2.5000"), 5100), 600, [ScrubVolume("a")]),
        ((check(at=at(10)), check(at=at(5)), 500), 900, [ScrubVolume("b")]),
        ((check(generation=7), check(at=at(5)), 500), 900, [ScrubVolume("a")]),
    ],
    ids=[
        "a short ledger",
        "a long one",
        "a short one after an hour",
        "hardly grown",
        "grown, but read a moment ago",
        "grown",
        "a long one, grown by less than txCount",
        "by txCount",
        "the one that was read longest ago",
        "another node wrote it then",
    ],
)
def test_volume_is_scrubbed_after_enough_ledger_growth_or_after_the_interval(
    given: tuple[LedgerCheck | None, LedgerCheck | None, int], seconds: float, expected: list[Effect]
) -> None:
    one, other, committed = given
    assert changes(network(one, other, committed=committed), after=seconds) == expected


@pytest.mark.parametrize(
    ("newest", "seconds", "expected"),
    [(50, HOUR, [ScrubVolume("b")]), (50, HOUR - 1, []), (51, HOUR, [])],
    ids=["it has none that is nearly as new", "it was read not long ago", "it has"],
)
def test_volume_is_scrubbed_when_another_volume_has_a_much_newer_snapshot(
    newest: int, seconds: float, expected: list[Effect]
) -> None:
    of = network(check(newest_snapshot=150), check(newest_snapshot=newest), committed=99)
    assert changes(of, after=seconds, storage={"scrubInterval": "24h"}) == expected


@pytest.mark.parametrize(
    ("image", "newest", "expected"),
    [("7.0.22", None, [ScrubVolume("a")]), ("7.0.22", 40, [ScrubVolume("b")]), ("6.0.28", None, [])],
    ids=["an upgrade waits for a snapshot", "the next primary needs it, too", "none is needed"],
)
def test_volume_is_scrubbed_early_when_an_upgrade_waits_for_a_snapshot(
    image: str, newest: int | None, expected: list[Effect]
) -> None:
    written = LedgerVersions(oldest="6.0.28", newest="6.0.28", running="6.0.28")
    of = network(check(newest_snapshot=newest), check(), service=service(versions=written))
    wanted = spec(storage={"scrubInterval": "24h"}, snapshots={"txCount": 100}, ccfVersion=image)
    claims = {it.name: claim(it.name) for it in of.volumes}
    assert list(scrub_changes(context(of, now=at(600), spec=wanted, claims=claims))) == expected


def test_reused_volume_is_fully_scrubbed_early_without_removing_generations() -> None:
    """Removal waits for the scrub interval, because an administrator may still want to undo a recovery."""
    nodes = [record("a", serving=True, joined_at=START, generation=1)]
    of = network(committed=500, nodes=nodes)
    of.volumes[0].lineage = [1]
    tidy = {**HOURLY, "retention": "KeepLineages"}
    assert changes(of, storage=tidy) == [ScrubVolume("a", whole=True)]
    assert changes(of, after=HOUR, storage=tidy) == [ScrubVolume("a", whole=True, remove=(0,))]


@pytest.mark.parametrize(("committed", "expected"), [(163, []), (164, [ScrubVolume("a")])])
def test_ledger_with_large_entries_is_scrubbed_after_fewer_transactions(committed: int, expected: list[Effect]) -> None:
    large = check(committed="2.100", up_to="2.100", ledger_bytes=100 << 20)
    assert changes(network(large, large, committed=committed), after=600) == expected


@pytest.mark.parametrize(
    ("megabytes", "committed", "fields", "expected"),
    [
        pytest.param(1000, 1063, {}, [], id="less than 64 MiB"),
        pytest.param(1000, 1064, {}, [ScrubVolume("a")], id="64 MiB"),
        pytest.param(32_000, 1001, {}, [], id="less than 64 MiB of a large ledger"),
        pytest.param(32_000, 1002, {}, [ScrubVolume("a")], id="64 MiB of a large ledger"),
        pytest.param(1, 9000, {}, [], id="many small transactions"),
        pytest.param(1000, 9000, {"problem": "The pod did not start."}, [], id="after a failed scrub"),
        pytest.param(1000, 9000, {"interruptions": 1}, [], id="after an interrupted scrub"),
        pytest.param(1000, 9000, {"damage": "A file is damaged."}, [], id="damaged"),
    ],
)
def test_large_unverified_part_is_scrubbed_without_a_pause(megabytes, committed, fields, expected):
    last = check(committed="2.1000", up_to="2.1000", ledger_bytes=megabytes << 20, **fields)
    assert changes(network(last, last, committed=committed), after=1) == expected


def test_only_one_volume_is_scrubbed_at_a_time() -> None:
    assert changes(network(committed=500), scrubber()) == []


ROOMY = {"committed": "2.1", "free_bytes": 10**9, "size_bytes": 10**9}


@pytest.mark.parametrize(
    "busy",
    [
        {"phase": Phase.DEGRADED, "configuration": configuration("a", "b", "lost")},
        {"attempt": attempt()},
        {"quorum": QuorumStatus(verdict=Verdict.SUSPECTED, unseen_since=START)},
    ],
    ids=["degraded", "in a recovery", "without a quorum"],
)
def test_scrubbing_stops_when_the_network_is_degraded_recovering_or_without_quorum(busy: dict[str, Any]) -> None:
    of = network(check(**ROOMY), check(**ROOMY), committed=500, **busy)
    assert changes(of) == []
    assert changes(of, scrubber()) == [DeletePod(SCRUB, f"uid-{SCRUB}")]


def degraded(*others: NodeRecord, **fields: Any) -> NetworkStatus:
    """Return a network that has been degraded since START. The volume of `a` has an unneeded generation."""
    nodes = [record("a", serving=True, joined_at=START, generation=1), *others]
    state = {"phase": Phase.DEGRADED, "phase_since": START, "configuration": configuration("a", "lost")}
    of = network(committed=500, nodes=nodes, **{**state, **fields})
    of.volumes[0].lineage = [1]
    of.volumes[0].check = check(**ROOMY)
    return of


@pytest.mark.parametrize(
    ("of", "reads"),
    [
        pytest.param(degraded(), True, id="for an hour"),
        pytest.param(degraded(record("j")), True, id="a joiner has long waited for the members"),
        pytest.param(degraded(phase_since=at(1)), False, id="for less"),
        pytest.param(degraded(record("j", planned_at=at(HOUR - 60))), False, id="a joiner is new"),
        pytest.param(degraded(record("j", joined_at=at(HOUR - 60))), False, id="one has just joined"),
        pytest.param(degraded(attempt=attempt()), False, id="in a recovery"),
        pytest.param(degraded(quorum=QuorumStatus(verdict=Verdict.SUSPECTED)), False, id="without a quorum"),
    ],
)
def test_network_that_stays_degraded_is_scrubbed_without_removing_generations(of: NetworkStatus, reads: bool) -> None:
    tidy = {**HOURLY, "retention": "KeepLineages"}
    assert changes(of, after=HOUR, storage=tidy) == ([ScrubVolume("a", whole=True)] if reads else [])
    assert changes(of, scrubber(created_at=at(HOUR)), after=HOUR) == (
        [] if reads else [DeletePod(SCRUB, f"uid-{SCRUB}")]
    )


def test_scrub_of_a_degraded_network_outlasts_an_election_but_does_not_start_in_one() -> None:
    of = degraded(quorum=QuorumStatus(verdict=Verdict.DEGRADED, unseen_since=at(HOUR)))
    assert changes(of, scrubber(created_at=at(HOUR)), after=HOUR) == []
    assert changes(of, after=HOUR) == []


def test_ledger_growth_alone_does_not_trigger_a_scrub_in_a_degraded_network() -> None:
    assert changes(degraded(), after=HOUR, storage={"scrubInterval": "24h"}) == []


@pytest.mark.parametrize(
    "storage", [{"scrubInterval": "0s"}, {"accessMode": "ReadWriteOncePod"}], ids=["switched off", "one pod alone"]
)
def test_zero_interval_or_read_write_once_pod_disables_scrubbing(storage: dict[str, str]) -> None:
    assert changes(network(committed=500), storage=storage, after=100 * HOUR) == []


def finished_scrubber(report: ScrubReport | None, message: str = "", **fields: Any) -> PodView:
    reported = dump_report(report) if report is not None else message
    end = Terminated(0 if report is not None else 1, message=reported, finished_at=at(50))
    return scrubber(phase="Succeeded", scanner=ContainerView(terminated=end), **fields)


def test_scrub_result_is_recorded_before_the_pod_is_deleted() -> None:
    ctx = context_with(
        network(committed=500), finished_scrubber(report(proven_snapshots=(400,), unproven_snapshots=(490,)))
    )
    update_ledger_checks(ctx)
    found = ctx.status.volumes[0].check
    assert found is not None
    assert (found.proven_snapshots, found.unproven_snapshots) == ([400], [490])
    assert (found.at, found.whole_at, found.up_to, found.committed) == (at(50), at(50), TxID(2, 480), TxID(2, 500))
    assert (found.snapshots, found.newest_snapshot, found.free_bytes, found.size_bytes) == (2, 400, 7, 9)
    assert found.snapshot_bytes == 5
    assert list(scrub_changes(ctx)) == [DeletePod(SCRUB, f"uid-{SCRUB}"), ScrubVolume("b")]


def test_damage_is_reported_once_for_the_affected_volume() -> None:
    ctx = context_with(network(), finished_scrubber(report(damage="ledger_1-9.committed: …")))
    update_ledger_checks(ctx)
    update_ledger_checks(ctx)
    assert damaged_volumes(ctx.status) == {"v-a": "ledger_1-9.committed: …"}
    assert [event.reason for event in ctx.status.pending_events] == ["LedgerDamaged"]


def test_missing_committed_files_count_as_damage_even_if_the_scrubber_reports_none(wording) -> None:
    ctx = context_with(network(check(up_to="2.490"), None, committed=500), finished_scrubber(report()))
    update_ledger_checks(ctx)
    assert "2.490" in damaged_volumes(ctx.status)["v-a"]
    assert damaged_volumes(ctx.status) == wording


def test_damage_in_an_earlier_generation_does_not_apply_to_the_current_node() -> None:
    """A later node on the same volume has its own copy of the ledger."""
    newer = [record("a", serving=True, joined_at=START, generation=1), NODES[1]]
    assert damaged_volumes(context_with(network(check(damage="…"), None, nodes=newer)).status) == {}


@pytest.mark.parametrize(
    ("over", "after", "why"),
    [
        (finished_scrubber(None, "PermissionError: gen-0"), 60, "PermissionError: gen-0"),
        (scrubber(phase="Pending", scanner=ContainerView(waiting_reason="ImagePullBackOff")), 601, ""),
    ],
    ids=["not allowed to read", "without an image"],
)
def test_failed_scrub_is_recorded_and_not_retried_immediately(over: PodView, after: float, why: str, wording) -> None:
    ctx = context_with(network(check(whole_at=None, at=at(-5000)), None, committed=500), over, after=after)
    update_ledger_checks(ctx)
    found = ctx.status.volumes[0].check
    assert found is not None
    assert found.problem
    assert why in found.problem
    assert found.problem == wording
    assert found.up_to == TxID(2, 0), "what was known stays"
    assert list(scrub_changes(ctx)) == [DeletePod(SCRUB, f"uid-{SCRUB}"), ScrubVolume("b")]
    update_ledger_checks(ctx)
    assert ctx.status.volumes[0].check == found, "nothing is new at the next pass"


@pytest.mark.parametrize(
    ("ledger", "after", "given_up"),
    [
        pytest.param(1, 600 + HOUR - 1, False, id="a short ledger, in time"),
        pytest.param(1, 600 + HOUR + 1, True, id="too late"),
        pytest.param(30 << 30, 600 + 4 * HOUR - 1, False, id="a long one, in time"),
        pytest.param(30 << 30, 600 + 4 * HOUR + 1, True, id="too late for that, too"),
        pytest.param(None, 600 + 3 * HOUR - 1, False, id="one that may fill its volume, in time"),
        pytest.param(None, 600 + 3 * HOUR + 1, True, id="too late even so"),
    ],
)
def test_stuck_scrubber_times_out_and_the_next_volume_is_scrubbed(
    ledger: int | None, after: float, given_up: bool, wording
) -> None:
    of = network(check(at=at(-5000), ledger_bytes=ledger), None)
    update_ledger_checks(ctx := context_with(of, scrubber(), after=after, storage={**HOURLY, "size": "20Gi"}))
    found = ctx.status.volumes[0].check
    assert found is not None
    assert bool(found.problem) is given_up
    if given_up:
        assert found.problem == wording
    following = [DeletePod(SCRUB, f"uid-{SCRUB}"), ScrubVolume("b", whole=True)]
    assert list(scrub_changes(ctx)) == (following if given_up else [])
    assert damaged_volumes(ctx.status) == {}


@pytest.mark.parametrize(
    ("before", "now", "damaged"),
    [
        (None, ExitCode.DISK_ERROR, False),
        (ScrubFailure.DISK_ERROR, ExitCode.DISK_ERROR, True),
        (ScrubFailure.OTHER, ExitCode.DISK_ERROR, False),
        (ScrubFailure.DISK_ERROR, ExitCode.FAILED, False),
    ],
)
def test_two_consecutive_disk_errors_mark_the_ledger_as_damaged(
    before: ScrubFailure | None, now: ExitCode, damaged: bool
) -> None:
    failed = scrubber(phase="Failed", scanner=ContainerView(terminated=Terminated(now, finished_at=at(50))))
    ctx = context_with(network(check(at=at(-5000), failure=before), None), failed, after=60)
    update_ledger_checks(ctx)
    assert ("v-a" in damaged_volumes(ctx.status)) is damaged


def test_unneeded_generations_are_removed_only_with_keep_lineages_and_a_full_scrub() -> None:
    nodes = [record("a", serving=True, joined_at=START, generation=7), NODES[1]]
    prior = PriorNetwork(
        opening=Opening.POSSIBLE,
        attempt=1,
        public_key="1",
        certificate="PEM",
        recovery_count=1,
        configuration=configuration("a"),
        lineages={"v-a": [4]},
    )
    of = network(committed=500, nodes=nodes, prior_networks=[prior])
    of.volumes[0] = volume("v-a", (2, 7), possibly_opened=[3], check=check(generation=7))
    of.volumes[1].check = check(at=at(1))
    tidy = {**HOURLY, "retention": "KeepLineages"}
    assert changes(of, after=601, storage=tidy) == [ScrubVolume("a")]
    assert changes(of, after=HOUR) == [ScrubVolume("a", whole=True)]
    assert changes(of, after=HOUR, storage=tidy) == [
        ScrubVolume("a", whole=True, remove=(0, 1, 5, 6), at_least=TxID(2, 0))
    ]


def test_pvc_that_is_being_deleted_is_not_scrubbed() -> None:
    assert changes(network(committed=500), going="v-a") == [ScrubVolume("b")]


def test_scrubber_stuck_in_deletion_does_not_block_other_volumes() -> None:
    """The pod stays in Terminating for as long as its Kubernetes node is down."""
    assert changes(network(committed=500), scrubber(deleting=True)) == [ScrubVolume("b")]


@pytest.mark.parametrize("over", [{"stop": StopReason.RETIRED}, {"ended": terminated()}], ids=["stops", "has ended"])
def test_scrubber_is_deleted_when_its_node_stops_or_terminates(over: dict[str, Any]) -> None:
    nodes = [NODES[0].model_copy(update=over), NODES[1]]
    assert DeletePod(SCRUB, f"uid-{SCRUB}") in changes(network(nodes=nodes), scrubber())


def test_removed_generations_are_reported_in_an_event(wording) -> None:
    ctx = context_with(network(), finished_scrubber(report(removed=(0, 1))))
    update_ledger_checks(ctx)
    [event] = ctx.status.pending_events
    assert all(name in event.message for name in ("v-a", "gen-0", "gen-1"))
    assert event.message == wording


def test_removed_generation_is_reported_once_even_if_later_scrubs_repeat_it() -> None:
    of = network()
    of.volumes[0].removed = [0]
    update_ledger_checks(ctx := context_with(of, finished_scrubber(report(removed=(0, 1)))))
    [event] = ctx.status.pending_events
    assert "gen-1" in event.message
    assert "gen-0" not in event.message
    assert ctx.status.volumes[0].removed == [0, 1]


@pytest.mark.parametrize(
    ("retention", "lineage", "recovering", "removed"),
    [
        pytest.param("KeepLineages", (2,), False, [0, 1], id="the spec says so"),
        pytest.param(None, (2,), False, [], id="it says nothing"),
        pytest.param("KeepAll", (2,), False, [], id="it says to keep all"),
        pytest.param("KeepLineages", (2,), True, [], id="an attempt runs"),
        pytest.param("KeepLineages", (0, 2), False, [1], id="the ledger begins in an older one"),
        pytest.param("KeepLineages", (1,), False, [], id="the node's own is no complete copy yet"),
    ],
)
def test_keep_lineages_removes_only_superseded_generations_outside_a_recovery(
    retention: str | None, lineage: tuple[int, ...], recovering: bool, removed: list[int]
) -> None:
    nodes = [record("a", serving=True, joined_at=START, generation=2)]
    of = network(nodes=nodes, attempt=attempt() if recovering else None)
    of.volumes[0].lineage = list(lineage)
    asked = changes(of, after=HOUR, storage={**HOURLY, **({"retention": retention} if retention else {})})
    assert [number for it in asked if isinstance(it, ScrubVolume) for number in it.remove] == removed


def test_volume_of_a_node_without_a_recorded_host_is_not_scrubbed() -> None:
    nodes = [record("a", serving=True, machine=None), record("b", serving=True, machine=host_record())]
    assert changes(network(committed=500, nodes=nodes)) == [ScrubVolume("b")]


def test_damage_found_by_a_backup_is_reported_once_and_triggers_a_full_scrub() -> None:
    ended = ended_container(1, message=backup_report.dump_report(backup_report.BackupReport(damage="ledger_1-9")))
    copier = pod("backup-1", labels={labels.ROLE: "copier"}, claim="v-b", scanner=ended)
    of = network(check(committed="2.500"), check(), committed=500)
    for _ in range(2):
        update_ledger_checks(ctx := context_with(of, copier))
        of = ctx.status
    assert damaged_volumes(ctx.status) == {"v-b": "ledger_1-9"}
    assert [one.reason for one in of.pending_events] == ["LedgerDamaged"]
    assert changes(of, after=HOUR / 2) == [ScrubVolume(node="b", whole=True)]


@pytest.mark.parametrize(("whole", "damaged"), [(False, {"v-a": "rot"}), (True, {})])
def test_only_a_full_scrub_clears_recorded_damage(whole: bool, damaged: dict[str, str]) -> None:
    ctx = context_with(network(check(damage="rot"), check()), finished_scrubber(report(whole=whole)))
    update_ledger_checks(ctx)
    assert damaged_volumes(ctx.status) == damaged


@pytest.mark.parametrize(("finished", "skew"), [(30, None), (-300, None), (360, None), (-900, -900), (HOUR + 60, 3600)])
def test_implausible_scrubber_finish_time_is_recorded_as_clock_skew(finished: float, skew: int | None) -> None:
    ended = ContainerView(terminated=Terminated(0, finished_at=at(finished)))
    ctx = context_with(network(check(at=at(-600)), None), scrubber(phase="Succeeded", scanner=ended, created_at=START))
    update_ledger_checks(ctx)
    found = ctx.status.volumes[0].check
    assert found is not None
    assert (found.clock_skew_seconds, found.at) == (skew, START if skew else at(finished))


@pytest.mark.parametrize(
    ("phase", "seconds", "expected"),
    [
        (RolloutPhase.STARTING_NODE, 599, []),
        (RolloutPhase.STARTING_NODE, 600, [ScrubVolume("a")]),
        (RolloutPhase.PAUSED, 60, [ScrubVolume("a")]),
        (RolloutPhase.COMPLETE, 60, [ScrubVolume("a")]),
    ],
)
def test_active_rollout_delays_the_first_scrub_by_up_to_ten_minutes(
    phase: RolloutPhase, seconds: float, expected: list[Effect]
) -> None:
    made, paused = Revision(image="ccf", command=["ccf"]), phase is RolloutPhase.PAUSED
    rollout = RolloutStatus(previous=made, to=made, generation=2, total=2, phase=phase, paused=paused, started_at=START)
    assert changes(network(committed=100, rollout=rollout), after=seconds) == expected


@pytest.mark.parametrize(("seconds", "expected"), [(599, []), (600, [ScrubVolume("a")])])
def test_backfill_delays_the_first_scrub_by_up_to_ten_minutes(seconds: float, expected: list[Effect]) -> None:
    nodes = [NODES[0], record("b", serving=True, joined_at=START, backfill=Backfill())]
    assert changes(network(committed=100, nodes=nodes), after=seconds) == expected


def test_only_the_newest_removed_generations_are_recorded_and_none_is_reported_twice() -> None:
    many = report(removed=tuple(range(1, 2000)))
    assert len(dump_report(many)) < 4096
    ctx = context_with(network(committed=500), finished_scrubber(many))
    ctx.status.volumes[0].removed = [0]
    update_ledger_checks(ctx)
    assert ctx.status.volumes[0].removed == list(range(2000 - MAX_REMOVED, 2000))
    assert list(removed_generations(ctx)) == []


@pytest.mark.parametrize(
    ("retention", "after", "pruned"),
    [
        pytest.param("KeepAll", HOUR, [0, 6], id="those that nobody needs, where some were seen"),
        pytest.param("KeepAll", 601, [0, 6], id="also in an incremental scrub"),
        pytest.param("KeepLineages", HOUR, [], id="they go with their generations"),
    ],
)
def test_keep_all_prunes_snapshots_of_unneeded_generations(retention: str, after: float, pruned: list[int]) -> None:
    prior = PriorNetwork(
        opening=Opening.POSSIBLE,
        attempt=1,
        public_key="1",
        certificate="PEM",
        recovery_count=1,
        configuration=configuration("a"),
        lineages={"v-a": [4]},
    )
    nodes = [record("a", serving=True, joined_at=START, generation=7)]
    of = network(committed=500, nodes=nodes, prior_networks=[prior])
    of.volumes = [volume("v-a", (7,), possibly_opened=[3], claimed=[ReservedGeneration(generation=5)])]
    found = report(generations_with_snapshots=(0, 3, 4, 5, 6), free_bytes=10**9, size_bytes=10**9)
    update_ledger_checks(ctx := context_with(of, finished_scrubber(found)))
    assert ctx.status.high_water_mark is not None
    ctx.status.high_water_mark.tx_id = TxID(2, 900)
    [asked] = changes(ctx.status, after=50 + after, storage={**HOURLY, "retention": retention})
    assert isinstance(asked, ScrubVolume)
    assert list(asked.prune) == pruned


def test_shortened_ledger_stays_damaged_until_it_reaches_its_previous_end() -> None:
    nodes = [record("a", serving=True, joined_at=START, generation=1)]
    of = network(check(generation=1, up_to="2.490"), None, nodes=nodes)
    of.volumes = [volume("v-a", (1,), check=of.volumes[0].check)]
    for up_to, is_damaged in [(480, True), (480, True), (490, False)]:
        [asked] = changes(of, after=2 * HOUR, storage={**HOURLY, "retention": "KeepLineages"})
        assert asked == ScrubVolume("a", whole=True, remove=(0,), at_least=TxID(2, 490))
        assert of.volumes[0].check is not None
        of.volumes[0].check.at = START
        update_ledger_checks(ctx := context_with(of, finished_scrubber(report(up_to=TxID(2, up_to)))))
        assert bool(damaged_volumes(ctx.status)) is is_damaged
        of = ctx.status
