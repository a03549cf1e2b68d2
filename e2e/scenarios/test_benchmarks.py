"""Runs each cluster benchmark at its smallest size, and checks that its report is complete."""

import re
from collections.abc import Iterable

import pytest

from e2e.bench import __main__ as recoveries
from e2e.bench import archive, backup, cached_ledger, client_outage, durability, footprint, long_ledger, overload
from e2e.cluster import disk_limits
from e2e.harness.faults import LocalCluster

pytestmark = [pytest.mark.extended, pytest.mark.alone]

SIZE = 2_000_000
NUMBER = r"\d+(\.\d+)?"
POSITIVE = r"[1-9]\d*"
LATENCIES = rf"{POSITIVE} commits; 50th centile \d+ ms"


@pytest.fixture(autouse=True)
def _local_cluster(environment):
    if not isinstance(environment.setting.faults, LocalCluster):
        pytest.skip("the benchmarks need the local test cluster")


@pytest.fixture
def _disk_limits():
    if not disk_limits.are_available():
        pytest.skip("the kernel cannot limit the speed of disks")


def assert_reports(lines: Iterable[str], *patterns: str) -> None:
    text = "\n".join(lines)
    assert [pattern for pattern in patterns if not re.search(pattern, text, re.MULTILINE)] == [], text


def test_bench_compares_the_operator_the_script_and_the_agents(environment, monkeypatch, capsys):
    monkeypatch.setattr(recoveries, "prepare", lambda *_, **__: environment)
    monkeypatch.setattr(recoveries, "EARLIER", None)
    monkeypatch.setattr("e2e.bench.earlier_operator.EARLIER", None)
    monkeypatch.setattr(footprint, "SECONDS", 2.0)
    monkeypatch.setattr("sys.argv", ["bench", "--runs=1"])

    code = recoveries.main()

    output = capsys.readouterr()
    assert code == 0, output.err
    assert_reports(
        [output.out],
        rf"^open( +{NUMBER}){{5}}$",
        rf"^one agent, service idle: {POSITIVE} MB",
        rf"^one agent, service committing continuously: {POSITIVE} MB",
    )


@pytest.mark.usefixtures("_disk_limits")
def test_bench_client_outage_reports_the_steps_of_a_majority_crash_and_the_growth(environment, monkeypatch):
    monkeypatch.setattr("e2e.bench.earlier_operator.EARLIER", None)
    options = client_outage.parse_options(
        ["--runs=1", "--events=majority-crash", "--delay=200ms", "--networks=young", "--tail=500"]
    )
    steps = ("crash proven", "winner chosen", "joiners caught up", "members accept", "service open", "client commits")

    assert_reports(
        client_outage.measure(environment, options),
        rf"the ledger grows by {POSITIVE} bytes a second",
        rf"{POSITIVE} entries after the snapshot",
        rf"new connections: longest gap {NUMBER} s",
        rf"kept connections: longest gap {NUMBER} s",
        "steps: " + ", ".join(rf"{step} -?{NUMBER} s" for step in steps),
        rf"all {POSITIVE} committed entries are readable",
    )


def test_bench_ledger_reports_each_kind_of_recovery(environment, monkeypatch, tmp_path):
    monkeypatch.setattr(cached_ledger, "CACHE", tmp_path)

    assert_reports(
        long_ledger.measure(environment, SIZE, runs=1),
        rf"^empty, .* open {NUMBER}$",
        rf"^with snapshots: ledger {POSITIVE} MB, .* open {NUMBER}$",
        rf"^the fullest volume afterwards: {NUMBER} of the ledger",
        rf"^without snapshots: ledger {POSITIVE} MB, .* open {NUMBER}$",
    )


def test_bench_backup_reports_the_latencies_and_a_restore(environment):
    assert_reports(
        backup.measure(environment, SIZE, runs=1, quiet_seconds=2),
        *(rf"^{when} the backup: {LATENCIES}" for when in ("before", "during", "after")),
        rf"^restore: open on three nodes after {NUMBER} s",
    )


def test_bench_archive_reports_the_lag_the_costs_and_a_failover(environment):
    periods = archive.Periods(latency=2, busy=6, settling=0, idle=1, decision=0)

    assert_reports(
        archive.measure(environment, SIZE, periods),
        rf"^commit latency with the archive: {LATENCIES}",
        rf"^requests per day, steady writes, archiver: .*PutObject {POSITIVE}",
        rf"^lag under steady writes.*: {LATENCIES}",
        rf"^lag at full speed: {LATENCIES}",
        rf"^peak memory at full speed.*: archiver {POSITIVE} MB, follower {POSITIVE} MB",
        rf"^seconds after the failover: .*open {NUMBER}$",
    )


@pytest.mark.usefixtures("_disk_limits")
def test_bench_durability_reports_the_throughput_of_each_mode(environment):
    assert_reports(
        durability.measure(environment, ["throughput"], size=500, writes=200, rounds=1, round_seconds=2),
        *(
            rf"^{disks}, {mode}: {POSITIVE} committed entries per second"
            for disks in ("unlimited disks", "200 writes a second")
            for mode in durability.MODES
        ),
        rf"^peak resident memory of a sync container: {NUMBER} MB",
    )


@pytest.mark.usefixtures("_disk_limits")
def test_bench_durability_reports_bursts_with_both_limits(environment):
    results = (
        rf"burst: {POSITIVE} accepted",
        rf"slow backups and a killed primary: no commit for {NUMBER} s",
        rf"slow backups and values of 20000 bytes: the primary needs {POSITIVE} MiB",
    )

    assert_reports(
        durability.measure(environment, ["bursts"], size=500, writes=200, burst_seconds=2),
        *(f"^{whose} limits, {result}" for whose in ("the operator's", "CCF's") for result in results),
    )


@pytest.mark.usefixtures("_disk_limits")
def test_bench_durability_reports_refusals_and_a_long_burst(environment, monkeypatch):
    # The operator reports an overload only after it has lasted for a minute.
    monkeypatch.setattr(overload, "_is_overloaded", lambda _status: True)
    monkeypatch.setattr(overload, "LONG_BURST_SECONDS", 4)
    # A flood of large values keeps the simulator so busy that it holds an election.
    monkeypatch.setattr(overload, "LARGE", 600)
    monkeypatch.setattr(overload, "HUGE", 700)

    assert_reports(
        durability.measure(environment, ["refusals", "long-burst"], size=500, writes=200, burst_seconds=4),
        *(
            rf"^{NUMBER} values of {size} bytes a second, with snapshots: {POSITIVE} accepted"
            for size in (500, 600, 700)
        ),
        rf"^the same during a rollout: .*{POSITIVE}",
        rf"^burst of 4 s: {POSITIVE} accepted",
        rf"^every node and all {POSITIVE} recorded commits remain",
    )
