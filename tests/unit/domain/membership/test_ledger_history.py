import json
from dataclasses import replace
from typing import Any

import pytest

from ccf_operator.api.attempt_status import Deferral
from ccf_operator.api.node_status import Backfill, LedgerHistory, StopReason
from ccf_operator.api.service_status import HighWaterMark, LedgerVersions
from ccf_operator.api.status import JoinFailures
from ccf_operator.api.volume_status import LedgerCheck, StagedDiskSpace
from ccf_operator.ccf.node_responses import NodeAnswers
from ccf_operator.domain.effects import DeletePod, Effect, SendHistory
from ccf_operator.domain.membership.ledger_history import (
    history_for_joiner,
    is_copying_long_ledger,
    may_fetch_snapshot,
    sender_changes,
)
from ccf_operator.domain.observation import ContainerView, PodView, ReadProgress, Terminated
from ccf_operator.domain.volumes.ledger_length import LARGE_LEDGER
from ccf_operator.domain.volumes.snapshots import least_snapshot_of_candidates
from ccf_operator.model import labels, names
from ccf_operator.model.txid import TxID
from support.domain.given import (
    NEW,
    OLD,
    START,
    answers,
    attempt,
    candidate,
    chosen_node,
    claim,
    context,
    pending,
    pod,
    record,
    service,
    spec,
    status,
    survey,
    terminated,
    volume,
)

LEADER = record("a")
SMALL = spec(snapshots={"txCount": 100})


def primary_answers(last_signed: int, startup: int = 0) -> dict[str, NodeAnswers]:
    return {"a": started_from(startup, answers("a", primary="a", last_signed=last_signed))}


def started_from(seqno: int, said: NodeAnswers) -> NodeAnswers:
    assert said.state is not None
    return replace(said, state=replace(said.state, startup_seqno=seqno))


def planned_history(
    last_signed: int, startup: int = 0, lineage: tuple[int, ...] = (0,), **fields: Any
) -> LedgerHistory | None:
    of = fields.pop("of", status(LEADER))
    ctx = context(of, answers=primary_answers(last_signed, startup), **{"spec": SMALL, **fields})
    return history_for_joiner(ctx, volume("v-b", lineage), LEADER, ctx.spec)


def test_joiner_copies_a_short_ledger_without_a_snapshot() -> None:
    assert planned_history(99) is None
    assert planned_history(100) == LedgerHistory(least_snapshot=100, lineage=[0], service=OLD, joins=OLD)


def test_joiner_requires_a_snapshot_at_least_as_recent_as_the_startup_snapshot_of_its_target() -> None:
    found = planned_history(50, startup=40)
    assert found is not None
    assert (found.least_snapshot, found.required) == (40, True)


@pytest.mark.parametrize(("image", "least"), [("6.0.28", None), ("7.0.22", 1)])
def test_joiner_of_the_next_major_version_requires_a_snapshot(image: str, least: int | None) -> None:
    # Even with a short ledger: the joiner would split it into different files than its peers.
    written = LedgerVersions(oldest="6.0.28", newest="6.0.28", running="6.0.28", running_since=0)
    found = planned_history(50, of=status(LEADER, service=service(versions=written)), spec=spec(ccfVersion=image))
    assert (found.least_snapshot if found is not None and found.required else None) == least


@pytest.mark.parametrize(
    ("version", "recoveries", "startup", "expected"),
    [
        ("7.0.7", 2, 0, (30, 30, False)),
        ("7.0.7", 2, 20, (20, 30, True)),
        ("7.0.7", 0, 0, None),
        ("7.0.8", 2, 0, None),
    ],
)
def test_joiner_that_could_mistake_an_earlier_service_prefers_a_snapshot_of_its_own(
    version: str, recoveries: int, startup: int, expected: tuple[int, int, bool] | None
) -> None:
    recovered = status(LEADER, service=service(recovery_count=recoveries, create_tx_id=TxID(6, 30)))
    found = planned_history(50, startup, of=recovered, spec=spec(ccfVersion=version))
    assert (found and (found.least_snapshot, found.recent_snapshot, found.required)) == expected


def test_no_history_transfer_is_planned_with_read_write_once_pod() -> None:
    alone = spec(snapshots={"txCount": 100}, storage={"accessMode": "ReadWriteOncePod"})
    assert planned_history(1000, spec=alone) is None


def test_required_snapshot_is_planned_even_with_read_write_once_pod() -> None:
    alone = spec(snapshots={"txCount": 100}, storage={"accessMode": "ReadWriteOncePod"})
    found = planned_history(1000, startup=400, spec=alone)
    assert found is not None
    assert (found.least_snapshot, found.required) == (400, True)


SCRUBBED = LedgerCheck(at=START, generation=0, newest_snapshot=300)
SCRUB_FAILED = LedgerCheck(at=START, generation=0, newest_snapshot=300, problem="its pod did not start")


@pytest.mark.parametrize(
    ("mode", "checks", "least"),
    [
        pytest.param(
            "ReadWriteOnce", [SCRUBBED, SCRUBBED, SCRUBBED], 100, id="every volume can be read beside its node"
        ),
        pytest.param("ReadWriteOnce", [None, None, None], 100, id="nobody has tried"),
        pytest.param("ReadWriteOnce", [SCRUBBED, SCRUB_FAILED, SCRUBBED], None, id="one cannot, and its node may lead"),
        pytest.param("ReadWriteOncePod", [None, None, None], None, id="no second pod can mount them"),
        pytest.param(
            "ReadWriteOncePod", [SCRUBBED, SCRUBBED, SCRUBBED], None, id="what they have now helps no new volume"
        ),
    ],
)
def test_candidates_use_snapshots_only_if_every_joiner_can_be_sent_one(
    mode: str, checks: list[LedgerCheck | None], least: int | None
) -> None:
    wanted = spec(snapshots={"txCount": 100}, storage={"accessMode": mode})
    assert least_snapshot_of_candidates(status(), wanted, checks) == least


@pytest.mark.parametrize(
    ("size", "committed", "least"),
    [
        pytest.param(LARGE_LEDGER - 1, 80, 100, id="short in bytes too"),
        pytest.param(LARGE_LEDGER, 80, 40, id="few large entries"),
        pytest.param(LARGE_LEDGER, 1000, 100, id="no more is asked than of small ones"),
    ],
)
def test_snapshot_that_skips_half_of_a_large_ledger_is_used(size: int, committed: int, least: int) -> None:
    """The ledger was measured on the volume of a node that no longer exists, as in a recovery."""
    measured = volume("v-c", check=LedgerCheck(at=START, generation=0, ledger_bytes=size, free_bytes=size))
    mark = HighWaterMark(tx_id=f"2.{committed}", service=OLD, seen_at=START)
    of = status(LEADER, volumes=[measured], high_water_mark=mark, attempt=attempt(winner=chosen_node("a")))
    joiner = planned_history(committed, of=of)
    assert (joiner.least_snapshot if joiner is not None else None) == (least if least <= committed else None)
    assert least_snapshot_of_candidates(of, SMALL, [measured.check]) == least


@pytest.mark.parametrize(("created", "until"), [("4.21", "2.20"), ("2.1", None), (None, None)])
def test_ledger_of_another_service_is_listed_but_not_trusted(created: str | None, until: str | None) -> None:
    ctx = context(status(LEADER, service=service(create_tx_id=created)), answers=primary_answers(200), spec=SMALL)
    found = history_for_joiner(ctx, volume("v-b", (3,), service=NEW), LEADER, ctx.spec)
    assert found == LedgerHistory(least_snapshot=100, lineage=[3], service=None, until=until, joins=OLD)


def test_ledger_of_the_current_service_is_reused_beyond_the_recovery_point() -> None:
    found = planned_history(200, of=status(LEADER, service=service(create_tx_id="4.21")))
    assert found == LedgerHistory(least_snapshot=100, lineage=[0], service=OLD, joins=OLD)


@pytest.mark.parametrize(
    ("generation", "damage", "lineage"),
    [
        pytest.param(2, None, [2, 3], id="whole"),
        pytest.param(3, "rot", [], id="damaged"),
        pytest.param(2, "rot", [], id="damaged before it was gone on with"),
        pytest.param(1, "rot", [2, 3], id="a damaged ledger has been replaced"),
    ],
)
def test_ledger_known_to_be_damaged_is_not_reused(generation: int, damage: str | None, lineage: list[int]) -> None:
    ctx = context(status(LEADER), answers=primary_answers(200), spec=SMALL)
    used = volume("v-b", (2, 3), check=LedgerCheck(at=START, generation=generation, damage=damage))
    found = history_for_joiner(ctx, used, LEADER, ctx.spec)
    assert found is not None
    assert found.lineage == lineage


@pytest.mark.parametrize(
    ("fields", "whose"),
    [
        ({"compared_at": START}, OLD),
        ({}, None),
        ({"deferral": Deferral.DISABLED}, None),
        ({"deferral": Deferral.AWAITING_SECOND_COPY}, OLD),
        ({"deferral": Deferral.NO_SECOND_COPY}, OLD),
        ({"deferral": Deferral.NO_SECOND_COPY, "compares_first": True}, None),
    ],
)
def test_ledger_with_an_unfinished_comparison_is_reused_only_as_far_as_verified(
    fields: dict[str, Any], whose: str | None
) -> None:
    uncompared = survey("2.20").model_copy(update={"uncompared_bytes": 1000})
    loser = candidate("b", survey=uncompared, **fields)
    ctx = context(status(LEADER, attempt=attempt(loser)), answers=primary_answers(200), spec=SMALL)
    found = history_for_joiner(ctx, volume("v-b", (2, 3)), LEADER, ctx.spec)
    assert found is not None
    assert (found.lineage, found.service) == ([2, 3], whose)


def test_local_snapshot_should_be_about_as_recent_as_that_of_the_primary() -> None:
    found = planned_history(1050)
    assert found is not None
    assert (found.least_snapshot, found.recent_snapshot) == (100, 850)


def test_recovery_joiner_reuses_the_old_ledger_up_to_the_recovered_txid() -> None:
    of = status(LEADER, attempt=attempt(winner=chosen_node("a")))
    found = planned_history(200, of=of)
    assert found == LedgerHistory(least_snapshot=100, lineage=[0], service=OLD, until="2.20", joins=NEW)


# The sender

JOINER = record("j", join_target="a", node_id=None, history=LedgerHistory())
STAGING_POD = pod("j", stage=ContainerView(running=True), ccf=ContainerView())
AWAITS_HISTORY = {"j": ReadProgress(0, 0, awaits_history=True)}
SENDER = names.history_sender("j")


def sender(on: str = "v-a", **fields: Any) -> PodView:
    return pod(SENDER, labels={labels.ROLE: labels.Role.SENDER.value}, claim=on, **fields)


def changes(*others: PodView, joiner: Any = JOINER, leader: Any = LEADER, **fields: Any) -> list[Effect]:
    pods = {one.name: one for one in (pod("a"), STAGING_POD, *others)}
    ctx = context(status(leader, joiner), **{"pods": pods, "read": AWAITS_HISTORY, **fields})
    return list(sender_changes(ctx))


def test_missing_history_is_sent_from_the_join_target() -> None:
    assert changes() == [SendHistory(node="j", source="a", receiver="j")]
    assert changes(sender()) == []


@pytest.mark.parametrize("phase", ["Failed", "Succeeded"])
def test_finished_sender_is_deleted_so_that_it_can_be_recreated(phase: str) -> None:
    assert changes(sender(phase=phase)) == [DeletePod(pod=SENDER, uid=f"uid-{SENDER}")]


@pytest.mark.parametrize(
    "fields",
    [
        {"read": {"j": ReadProgress(5, 9)}},
        {"joiner": JOINER.model_copy(update={"stop": StopReason.NOT_NEEDED})},
        {"joiner": JOINER.model_copy(update={"ended": terminated()})},
        {"leader": record("a", ended=terminated())},
        {"leader": record("a", stop=StopReason.RETIRED)},
    ],
    ids=["served", "stopped", "ended", "the source has ended", "the source stops"],
)
def test_sender_is_deleted_when_the_transfer_is_done_or_either_node_stops(fields: dict[str, Any]) -> None:
    assert changes(**fields) == []
    assert changes(sender(), **fields) == [DeletePod(pod=SENDER, uid=f"uid-{SENDER}")]
    assert changes(sender(deleting=True), **fields) == []


@pytest.mark.parametrize(
    ("no_snapshot", "generation", "silent", "source"),
    [
        pytest.param(True, 1, "", "b", id="the next"),
        pytest.param(True, 2, "", "c", id="the one after it"),
        pytest.param(True, 3, "", "a", id="and round again"),
        pytest.param(True, 1, "b", "c", id="none that is silent"),
        pytest.param(True, 1, "abc", "a", id="there is no other"),
        pytest.param(False, 1, "", "a", id="the last joiner has failed otherwise"),
    ],
)
def test_source_rotates_after_a_joiner_received_no_snapshot(
    no_snapshot: bool, generation: int, silent: str, source: str
) -> None:
    serving = [record(name, serving=True) for name in "abc"]
    failures = JoinFailures(count=1, last_at=START, no_snapshot=no_snapshot)
    ctx = context(
        status(*serving, JOINER.model_copy(update={"generation": generation}), join_failures=failures),
        pods={"j": STAGING_POD},
        read=AWAITS_HISTORY,
        claims={it.volume: claim(it.volume) for it in serving},
        answers={name: answers(name) for name in "abc" if name not in silent},
    )
    assert list(sender_changes(ctx)) == [SendHistory(node="j", source=source, receiver="j")]


@pytest.mark.parametrize("failures", [JoinFailures(count=1, last_at=START, no_snapshot=True), None])
def test_sender_on_the_volume_of_a_terminated_node_is_deleted(failures: JoinFailures | None) -> None:
    nodes = [record("a", serving=True), record("b", ended=terminated())]
    ctx = context(
        status(*nodes, JOINER, join_failures=failures),
        pods={"j": STAGING_POD, SENDER: sender("v-b")},
        read=AWAITS_HISTORY,
        claims={it.volume: claim(it.volume) for it in nodes},
        answers={"a": answers("a")},
    )
    assert list(sender_changes(ctx)) == [DeletePod(SENDER, f"uid-{SENDER}")]


def test_transfer_is_neither_started_nor_stopped_without_a_progress_report() -> None:
    assert changes(read={}) == []
    assert changes(sender(), read={}) == []


# Joiners that copy the entire ledger


@pytest.mark.parametrize(
    ("last_signed", "joiner", "said", "after", "expected"),
    [
        (100, {}, "PartOfNetwork", 999, True),
        (99, {}, "PartOfNetwork", 999, True),
        (100, {}, None, 59, True),
        (100, {}, None, 60, False),
        (100, {}, "Pending", 0, False),
        (100, {"history": LedgerHistory()}, "PartOfNetwork", 999, True),
        (100, {"history": LedgerHistory()}, None, 59, True),
        (100, {"history": LedgerHistory(required=True)}, None, 59, False),
        (100, {"joined_at": START}, "PartOfNetwork", 0, False),
        (100, {"stop": StopReason.NOT_NEEDED}, "PartOfNetwork", 0, False),
        (100, {"join_target": "another"}, "PartOfNetwork", 0, False),
    ],
    ids=[
        "it does",
        "few entries of unknown size",
        "it was just planned",
        "it is not heard",
        "it waits for the members",
        "it has found no snapshot",
        "nobody knows of a snapshot",
        "it must have one",
        "it is done",
        "it stops",
        "from another",
    ],
)
def test_active_joiner_without_a_snapshot_counts_as_copying_a_long_ledger(
    last_signed: int, joiner: dict[str, Any], said: str | None, after: int, expected: bool
) -> None:
    coming = record("j", **{"join_target": "a", **joiner})
    responses = {**primary_answers(last_signed), **({"j": answers("j", state=said)} if said is not None else {})}
    ctx = context(status(LEADER, coming), answers=responses, spec=SMALL, after=after)
    assert is_copying_long_ledger(ctx, LEADER) is expected


def test_a_waiting_joiner_that_refuses_to_report_its_state_copies_nothing():
    responses = {**primary_answers(100), "j": pending("j")}
    ctx = context(status(LEADER, record("j", join_target="a")), answers=responses, spec=SMALL)
    assert not is_copying_long_ledger(ctx, LEADER)


@pytest.mark.parametrize(
    ("known", "expected"),
    [
        ({"volumes": [volume("v-a", check=LedgerCheck(at=START, generation=0, newest_snapshot=50))]}, False),
        ({"volumes": [volume("v-a", check=LedgerCheck(at=START, generation=0, newest_snapshot=49))]}, True),
        ({"attempt": attempt(candidates=[candidate("v-a", snapshot=60)])}, False),
        ({"attempt": attempt(candidates=[candidate("v-a")])}, True),
    ],
    ids=["scrubbing has found one", "one that is too old", "a candidate has started from one", "no candidate has"],
)
def test_joiners_that_will_find_a_snapshot_start_concurrently(known: dict[str, Any], expected: bool) -> None:
    coming = record("j", join_target="a", history=LedgerHistory(least_snapshot=50))
    assert is_copying_long_ledger(
        context(status(LEADER, coming, **known), answers=primary_answers(100), spec=SMALL), LEADER
    ) is (expected)


@pytest.mark.parametrize(("size", "expected"), [(LARGE_LEDGER - 1, False), (LARGE_LEDGER, True)])
def test_ledger_with_few_large_entries_counts_as_long(size: int, expected: bool) -> None:
    measured = volume("v-a", room=StagedDiskSpace(at=START, generation=0, ledger_bytes=size))
    of = status(LEADER, record("j", join_target="a"), volumes=[measured], attempt=attempt())
    assert is_copying_long_ledger(context(of, answers=primary_answers(9), spec=SMALL), LEADER) is expected


@pytest.mark.parametrize(("report", "expected"), [({}, True), ({"shortLedger": True}, False)])
def test_unmeasured_ledger_is_copied_in_turn_unless_the_joiner_finds_it_short(report, expected):
    staged = Terminated(0, "Completed", message=json.dumps({"version": 1, "outcome": "Staged", **report}))
    ctx = context(
        status(LEADER, record("j", join_target="a")),
        answers={**primary_answers(9), "j": answers("j")},
        pods={"j": pod("j", stage=ContainerView(terminated=staged))},
    )
    assert is_copying_long_ledger(ctx, LEADER) is expected


def test_joiners_of_a_service_that_has_never_opened_start_concurrently():
    of = status(LEADER, record("j", join_target="a"), service=service(opened_at=None))
    assert not is_copying_long_ledger(context(of, answers=primary_answers(9)), LEADER)


@pytest.mark.parametrize(("last_signed", "expected"), [(99, False), (500, True)], ids=["young", "long"])
def test_joiners_of_a_recovery_copy_only_a_long_ledger_in_turn_even_on_their_old_volumes(last_signed, expected):
    used = volume("v-j", check=LedgerCheck(at=START, generation=0))
    joiner = record("j", join_target="a", attempt=1, generation=1)
    of = status(LEADER, joiner, volumes=[used], attempt=attempt(winner=chosen_node("a")))
    assert is_copying_long_ledger(context(of, answers=primary_answers(last_signed), spec=SMALL), LEADER) is expected


def test_joiner_that_started_from_a_snapshot_is_not_copying_a_long_ledger() -> None:
    coming = record("j", join_target="a", history=LedgerHistory())
    responses = {**primary_answers(100), "j": started_from(50, answers("j", state="PartOfNetwork"))}
    assert not is_copying_long_ledger(context(status(LEADER, coming), answers=responses, spec=SMALL), LEADER)


@pytest.mark.parametrize(
    ("measured", "expected"),
    [({}, False), ({89: 900}, False), ({90: 900}, True), ({110: 900}, True), ({50: 900, 100: 901}, False)],
)
def test_backfilled_joiner_fetches_a_snapshot_only_if_most_of_the_ledger_was_measured(
    measured: dict[int, int], expected: bool
) -> None:
    joiner = record("j", backfill=Backfill(), least_ledger_bytes=900)
    checks = [
        LedgerCheck(at=START, generation=0, up_to=TxID(2, at), ledger_bytes=size) for at, size in measured.items()
    ]
    of = status(LEADER, volumes=[volume(f"v-{index}", check=check) for index, check in enumerate(checks)])
    assert not may_fetch_snapshot(of, joiner)
    of.high_water_mark = HighWaterMark(tx_id=TxID(2, 100), service=OLD, seen_at=START)
    assert may_fetch_snapshot(of, joiner) is expected


@pytest.mark.parametrize(("snapshot", "expected"), [(180, (NEW, 151)), (140, (None, 100))])
def test_continued_ledger_is_reused_only_with_a_later_snapshot(snapshot: int, expected: object) -> None:
    scrubbed = volume("v-a", check=LedgerCheck(at=START, generation=0, newest_snapshot=snapshot))
    of = status(LEADER, volumes=[scrubbed], service=service(create_tx_id="4.151"))
    ctx = context(of, answers=primary_answers(200), spec=SMALL)
    found = history_for_joiner(ctx, volume("v-b", service=NEW, continued_by=OLD), LEADER, ctx.spec)
    assert found is not None
    assert (found.service, found.least_snapshot) == expected
