from typing import Any

import pytest

from ccf_operator.api.node_status import NeverRan, StopReason
from ccf_operator.api.service_status import HighWaterMark
from ccf_operator.api.status import JoinFailures
from ccf_operator.api.volume_status import LedgerCheck, StagedDiskSpace
from ccf_operator.contract.stage_report import DiskSpaceReport, ExitCode, Outcome, Report, termination_message
from ccf_operator.domain.membership.joiner_planning import WantedJoiners
from ccf_operator.domain.obstacles.sources import find_obstacles
from ccf_operator.domain.presentation.obstacles import advise_on_obstacles
from ccf_operator.domain.steps.joiners import plan_joiners
from ccf_operator.domain.steps.records import update_records
from ccf_operator.domain.volumes.disk_space import known_ledger_bytes
from ccf_operator.domain.volumes.reuse import free_volumes
from ccf_operator.domain.volumes.room import missing_room
from support.domain.given import (
    NEW,
    OLD,
    START,
    at,
    attempt,
    candidate,
    claim,
    context,
    ended_container,
    pod,
    record,
    spec,
    status,
    terminated,
    volume,
)

GIGABYTE = 10**9


def scrubbed(free: int, ledger: int = GIGABYTE, **fields: Any) -> LedgerCheck:
    return LedgerCheck(at=START, generation=0, ledger_bytes=ledger, free_bytes=free, **fields)


def staged(free: int, ledger: int = 0, generation: int = 0) -> StagedDiskSpace:
    return StagedDiskSpace(at=START, generation=generation, ledger_bytes=ledger, free_bytes=free)


def mark(committed: int) -> HighWaterMark:
    return HighWaterMark(tx_id=f"2.{committed}", service=OLD, seen_at=START)


def missing_space(
    check: LedgerCheck | None, storage: dict[str, str] | None = None, committed: int = 10_000, **of: Any
) -> int:
    one, other = volume("v-a", check=check, **of), volume("v-b", check=scrubbed(10 * GIGABYTE))
    network = status(volumes=[one, other], high_water_mark=mark(committed))
    return missing_room(context(network, spec=spec(storage=storage or {})), one)


@pytest.mark.parametrize(
    ("known", "expected"),
    [
        ({"check": None}, 0),
        ({"check": scrubbed(GIGABYTE // 10)}, 0),
        ({"check": scrubbed(GIGABYTE // 10 - 7)}, 7),
        ({"check": scrubbed(0), "committed": 9_999}, GIGABYTE // 10),
        ({"check": scrubbed(0, damage="ledger_1-9.committed: …")}, GIGABYTE),
        ({"check": scrubbed(GIGABYTE // 10 - 5), "service": NEW}, 5),
        ({"check": scrubbed(GIGABYTE // 2 - 5, ledger=GIGABYTE // 2), "service": NEW}, 5),
        ({"check": scrubbed(GIGABYTE - 5, damage="ledger_1-9.committed: …"), "service": NEW}, 5),
        ({"check": scrubbed(0, ledger=0), "lineage": ()}, GIGABYTE),
        ({"check": scrubbed(0), "storage": {"accessMode": "ReadWriteOncePod"}}, GIGABYTE),
        ({"check": None, "room": staged(GIGABYTE // 10 - 7)}, 7),
        ({"check": scrubbed(GIGABYTE // 10 - 7), "room": staged(GIGABYTE)}, 7),
        ({"check": scrubbed(0), "room": staged(GIGABYTE, generation=1)}, 0),
        ({"check": LedgerCheck(at=START, generation=0, problem="…"), "room": staged(GIGABYTE // 10 - 7)}, 7),
    ],
    ids=[
        "never scrubbed",
        "just room for what comes after a snapshot",
        "not quite",
        "a few large transactions, which a snapshot skips",
        "its own is damaged: all must be copied",
        "it has missed a recovery",
        "and half of the ledger has come since",
        "and its own is damaged",
        "it holds none",
        "no snapshot may be used",
        "never scrubbed, but its node has told",
        "scrubbed since its node has told",
        "a later node has told",
        "scrubbed in vain",
    ],
)
def test_missing_disk_space_depends_on_how_much_of_the_ledger_must_be_copied(
    known: dict[str, Any], expected: int
) -> None:
    assert missing_space(**known) == expected


def test_full_volume_is_retried_after_an_hour() -> None:
    """The volume is no longer measured, and an administrator may have freed disk space."""
    of = status(record("a", ended=terminated(after=100)), volumes=[volume("v-a", check=scrubbed(0))])
    assert missing_room(context(of, after=100 + 3599), of.volumes[0]) > 0
    assert missing_room(context(of, after=100 + 3600), of.volumes[0]) == 0


def test_joiner_uses_only_volumes_with_enough_disk_space() -> None:
    volumes = [volume("v-a", check=scrubbed(5)), volume("v-b", check=scrubbed(GIGABYTE))]
    ctx = context(status(volumes=volumes), claims={name: claim(name) for name in ("v-a", "v-b")})
    assert [it.name for it in free_volumes(ctx)] == ["v-b"]


def test_disk_space_reported_by_stage_is_recorded_once() -> None:
    reported = termination_message(Report(Outcome.STAGED, 1, room=DiskSpaceReport(free_bytes=5, ledger_bytes=9)))
    of = status(record("a", generation=1), volumes=[volume("v-a", room=staged(GIGABYTE))])
    observed = {
        "pods": {"a": pod("a", stage=ended_container(0, message=reported))},
        "claims": {"v-a": claim("v-a", capacity="1Gi")},
    }
    for after in (3, 60):
        update_records(ctx := context(of, after=after, **observed))
        of = ctx.status
    assert of.volumes[0].room == StagedDiskSpace(at=at(3), generation=1, ledger_bytes=9, free_bytes=5, capacity="1Gi")


@pytest.mark.parametrize(
    ("other", "expected"),
    [({}, 900), ({"stop": StopReason.LOSER}, 500), ({"ended": terminated()}, 500), ({"generation": 1}, 500)],
    ids=["the longest", "not that of a loser", "nor of a node that has ended", "nor of one before it on its volume"],
)
def test_joiner_is_planned_with_the_largest_ledger_size_of_the_current_nodes(
    other: dict[str, Any], expected: int
) -> None:
    volumes = [volume("v-a", room=staged(GIGABYTE, 500)), volume("v-b", check=scrubbed(GIGABYTE, 900), service=NEW)]
    ctx = context(status(record("a"), record("b", **other), volumes=volumes))
    plan_joiners(ctx, WantedJoiners(1, ctx.status.nodes[0], "PEM", ctx.node_spec))
    assert [it.least_ledger_bytes for it in ctx.status.nodes[2:]] == [expected]


@pytest.mark.parametrize(
    "known",
    [
        {"attempt": attempt(candidate("b", missing_bytes=7))},
        {"join_failures": JoinFailures(count=1, last_at=START, full_volume="v-b", missing_bytes=7)},
        {"volumes": [volume("v-a", room=staged(0, 500)), volume("v-b", room=staged(493))]},
    ],
    ids=["for a candidate", "for the last joiner", "for the next joiner"],
)
def test_required_action_reports_the_missing_bytes(known: dict[str, Any]) -> None:
    ctx = context(status(record("a"), **known), claims={name: claim(name) for name in ("v-a", "v-b")})
    step = advise_on_obstacles(find_obstacles(ctx), "bank")
    assert step is not None
    assert step.required is not None
    assert (step.required.targets, step.required.missing_bytes) == (["PersistentVolumeClaim v-b"], 7)
    assert step.required.errno == "ENOSPC"


def test_ledger_size_stays_known_when_all_nodes_started_on_empty_volumes() -> None:
    of = status(record("a", least_ledger_bytes=900), volumes=[volume("v-a", room=staged(GIGABYTE))])
    assert known_ledger_bytes(of) == 900


def test_spare_volume_provides_the_ledger_size_except_in_a_recovery() -> None:
    volumes = [volume("v-a", check=scrubbed(0, 900))]
    assert known_ledger_bytes(status(volumes=volumes)) == 900
    assert known_ledger_bytes(status(volumes=volumes, attempt=attempt())) == 0


def test_full_volumes_are_ranked_last_with_the_oldest_failure_first() -> None:
    refused = {"never_ran": NeverRan.STAGE_FAILED, "exit_code": ExitCode.NO_ROOM}
    nodes = [
        record(name, ended=terminated(after=it).model_copy(update=refused)) for name, it in {"a": 9, "b": 5}.items()
    ]
    names = ("v-a", "v-b", "v-c")
    ctx = context(status(*nodes, volumes=[volume(it) for it in names]), claims={it: claim(it) for it in names})
    ctx.status.configuration = None
    assert [it.name for it in free_volumes(ctx)] == ["v-c", "v-b", "v-a"]
