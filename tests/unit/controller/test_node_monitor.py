"""Tests which changes wake an idle network."""

import asyncio
import json
from collections import Counter
from collections.abc import Callable
from dataclasses import replace
from datetime import UTC, datetime
from pathlib import Path

import pytest

from ccf_operator.api.service_status import HighWaterMark
from ccf_operator.ccf.response_parsing import parse_consensus
from ccf_operator.controller.networks.node_monitor import NodeMonitor
from ccf_operator.domain.steady_state import SteadyNetwork, SteadyNode, opinion
from ccf_operator.model.txid import TxID
from support.domain.given import OLD, at
from support.recorded_node import Answer, Served, serve

SESSION_LOST = 500, b'{"error":{"code":"SessionConsistencyLost"}}'


def commit(seqno: int) -> Answer:
    return 200, json.dumps({"transaction_id": f"2.{seqno}"}).encode()


def consensus(view: int = 2, heard: int = 0) -> Answer:
    configs = [{"idx": 1, "rid": 0, "nodes": {"a": {}, "b": {}}}]
    acks = {"b": {"seqno": heard, "last_received_ms": heard}}
    details = {"configs": configs, "acks": acks, "membership_state": "Active", "current_view": view}
    return 200, json.dumps({"details": details}).encode()


class Node:
    """A node that counts its polls, and whose responses the test can change."""

    def __init__(self) -> None:
        self.answers: dict[str, Answer | None] = {"/node/commit": commit(10), "/node/consensus": consensus()}
        self.asked = 0
        self.on_question: Callable[[int], None] = lambda _: None

    def answer(self, path: str, _: str) -> Answer | None:
        self.asked += path == "/node/commit"
        self.on_question(self.asked)
        return self.answers.get(path, (404, b""))


def steady_network(served: Served, seen_at: datetime | None = None) -> SteadyNetwork:
    said = opinion(parse_consensus(json.loads(consensus()[1])))
    mark = HighWaterMark(tx_id="2.10", service=OLD, seen_at=seen_at or datetime.now(UTC))
    return SteadyNetwork((SteadyNode("127.0.0.1", served.node_id, said),), mark)


def monitor(served: Served, notify: Callable[[], None]) -> NodeMonitor:
    return NodeMonitor(notify, port=served.port, interval=(0.01, 0.02))


async def test_stable_node_is_polled_over_one_connection_without_a_reconcile(tmp_path: Path) -> None:
    node, changed, enough = Node(), asyncio.Event(), asyncio.Event()

    def commits(asked: int) -> None:
        node.answers |= {"/node/commit": commit(10 + asked), "/node/consensus": consensus(heard=asked)}
        if asked == 5:
            enough.set()

    node.on_question = commits
    async with serve(tmp_path, node.answer) as served:
        watch = monitor(served, changed.set)
        async with asyncio.timeout(10), watch.watching(steady_network(served), lambda: False):
            await enough.wait()
        assert served.connections == 1
    assert not changed.is_set()
    assert watch.committed is not None
    assert watch.committed.tx_id >= (2, 14), "what was heard counts though no status says so yet"


async def test_result_of_each_poll_is_reported(tmp_path: Path) -> None:
    node, changed = Node(), asyncio.Event()
    polls: list[bool] = []

    def fails_at_the_third(asked: int) -> None:
        if asked == 3:
            node.answers["/node/commit"] = SESSION_LOST

    node.on_question = fails_at_the_third
    async with serve(tmp_path, node.answer) as served:
        watch = replace(monitor(served, changed.set), polled=polls.append)
        async with asyncio.timeout(10), watch.watching(steady_network(served), lambda: False):
            await changed.wait()
    assert polls == [True, True, False]


@pytest.mark.parametrize(
    "change",
    [
        {"/node/consensus": consensus(view=3), "/node/commit": commit(11)},
        {"/node/commit": SESSION_LOST},
        {"/node/commit": None},
        {"/node/commit": (200, b"rubbish")},
        {"/node/commit": (200, b" " * 100_000)},
    ],
    ids=["another view", "session lost", "silence", "rubbish", "endless"],
)
async def test_view_change_or_bad_response_requests_a_reconcile(
    tmp_path: Path, change: dict[str, Answer | None]
) -> None:
    node, changed = Node(), asyncio.Event()
    node.on_question = lambda asked: node.answers.update(change if asked == 3 else {})
    async with serve(tmp_path, node.answer) as served:
        watching = monitor(served, changed.set).watching(steady_network(served), lambda: False)
        async with asyncio.timeout(10), watching:
            await changed.wait()
    assert node.asked == 3


async def test_new_commit_requests_a_reconcile_when_the_high_water_mark_is_old(tmp_path: Path) -> None:
    node, changed = Node(), asyncio.Event()
    node.on_question = lambda asked: node.answers.update({"/node/commit": commit(11)} if asked == 3 else {})
    async with serve(tmp_path, node.answer) as served:
        watching = monitor(served, changed.set).watching(steady_network(served, seen_at=at(0)), lambda: False)
        async with asyncio.timeout(10), watching:
            await changed.wait()
    assert node.asked == 3


async def test_reconcile_is_requested_when_the_mark_must_be_confirmed(tmp_path: Path) -> None:
    node, changed = Node(), asyncio.Event()
    async with serve(tmp_path, node.answer) as served:
        watch = replace(monitor(served, changed.set), clock=lambda: at(node.asked))
        async with (
            asyncio.timeout(10),
            watch.watching(replace(steady_network(served, seen_at=at(0)), confirm_at=at(3)), lambda: False),
        ):
            await changed.wait()
    assert node.asked == 3


async def test_last_commit_before_a_pause_requests_a_reconcile_once_the_mark_is_old(tmp_path: Path) -> None:
    node, changed, time = Node(), asyncio.Event(), [at(0)]

    def passes(asked: int) -> None:
        node.answers["/node/commit"] = commit(11)
        if asked == 5:
            time.append(at(61))

    node.on_question = passes
    async with serve(tmp_path, node.answer) as served:
        watch = replace(monitor(served, changed.set), clock=lambda: time[-1])
        async with asyncio.timeout(10), watch.watching(steady_network(served, seen_at=at(0)), lambda: False):
            await changed.wait()
    assert node.asked == 5


@pytest.mark.parametrize(("seqno", "seconds", "expected"), [(100, 6, True), (99, 6, False), (100, 4, False)])
def test_due_scrub_requests_a_reconcile_as_soon_as_the_mark_can_advance(seqno, seconds, expected):
    mark = HighWaterMark(tx_id=TxID(2, 10), service="key", seen_at=at(0))
    committed = mark.model_copy(update={"tx_id": TxID(2, seqno)})
    watch = NodeMonitor(lambda: None, clock=lambda: at(seconds), committed=committed)
    assert watch.is_mark_old(SteadyNetwork((), mark, scrub_at=100)) is expected


async def test_commit_of_another_service_requests_no_reconcile(tmp_path: Path) -> None:
    node, changed, enough = Node(), asyncio.Event(), asyncio.Event()
    node.on_question = lambda asked: enough.set() if asked == 3 else None
    async with serve(tmp_path, node.answer) as served:
        watch = monitor(served, changed.set)
        watch.committed = HighWaterMark(tx_id="9.99", service="another", seen_at=at(0))
        async with asyncio.timeout(10), watch.watching(steady_network(served, seen_at=at(0)), lambda: False):
            await enough.wait()
    assert not changed.is_set()


async def test_node_with_an_unexpected_key_receives_no_request(tmp_path: Path) -> None:
    node, changed = Node(), asyncio.Event()
    async with serve(tmp_path, node.answer) as served:
        expected = steady_network(replace(served, node_id="ab" * 32))
        async with asyncio.timeout(10), monitor(served, changed.set).watching(expected, lambda: False):
            await changed.wait()
    assert served.received == b""


async def test_connection_is_opened_before_the_first_poll_is_due(tmp_path: Path) -> None:
    """Otherwise, a node that hangs in the first pause is detected only after that pause and the connection timeout."""
    polled = asyncio.Future[bool]()
    async with serve(tmp_path, Node().answer) as served:
        watch = replace(monitor(served, lambda: None), interval=(3600, 3600), polled=polled.set_result)
        expected = steady_network(replace(served, node_id="ab" * 32))
        async with asyncio.timeout(10), watch.watching(expected, lambda: False):
            assert await polled is False


async def test_possible_watch_gap_requests_a_reconcile(tmp_path: Path) -> None:
    node, changed = Node(), asyncio.Event()
    async with serve(tmp_path, node.answer) as served:
        missed = asyncio.Event()
        node.on_question = lambda asked: missed.set() if asked == 2 else None
        async with asyncio.timeout(10), monitor(served, changed.set).watching(steady_network(served), missed.is_set):
            await changed.wait()
    assert node.asked == 2


async def test_mark_from_the_future_requests_a_reconcile(tmp_path: Path) -> None:
    async with serve(tmp_path, Node().answer) as served:
        watch = replace(monitor(served, lambda: None), clock=lambda: at(0))
        assert [watch.is_mark_old(steady_network(served, seen_at=at(ahead))) for ahead in (4, 60)] == [False, True]


def acks(role: str = "Leader", peer: str = "b", seqno: int = 10, age: int = 0) -> dict[str, Answer]:
    details = json.loads(consensus()[1])["details"]
    details |= {"leadership_state": role, "acks": {peer: {"seqno": seqno, "last_received_ms": age}}}
    return {"/node/consensus": (200, json.dumps({"details": details}).encode())}


def signed(seqno: int) -> dict[str, Answer]:
    state = {"node_id": "a", "state": "PartOfNetwork", "last_signed_seqno": seqno, "startup_seqno": 0}
    return {"/node/state": (200, json.dumps(state).encode())}


def sessions(active: int) -> dict[str, Answer]:
    interfaces = {"client": {"active": active, "soft_cap": 20, "hard_cap": 25}}
    return {"/node/metrics": (200, json.dumps({"sessions": {"interfaces": interfaces}}).encode())}


async def watch_three_nodes(tmp_path: Path, change: dict[str, Answer]) -> tuple[bool, Counter[str]]:
    """Return whether four polls find a change, and the requests that they take."""
    answers = {"/node/commit": commit(10)} | acks() | signed(10) | sessions(19) | change
    requests, changed = Counter[str](), asyncio.Future[bool]()

    def answer(path: str, _: str) -> Answer:
        requests[path] += 1
        return answers[path]

    async with serve(tmp_path, answer) as served:
        said = opinion(parse_consensus(json.loads(answers["/node/consensus"][1])))
        network = replace(steady_network(served), nodes=(SteadyNode("127.0.0.1", served.node_id, said),) * 3)
        watch = monitor(served, lambda: changed.set_result(True))
        watch.notify_routine = lambda: changed.set_result(False)
        async with asyncio.timeout(20), watch.watching(network, lambda: requests["/node/commit"] == 12):
            return await changed, requests


async def test_checks_for_stalls_add_three_requests_to_the_first_four_polls(tmp_path: Path) -> None:
    expected = {"/node/commit": 12, "/node/consensus": 12, "/node/state": 2, "/node/metrics": 1}
    assert await watch_three_nodes(tmp_path, {}) == (False, expected)


@pytest.mark.parametrize(
    ("change", "polls"),
    [(acks(age=30_000), 1), (acks(seqno=9), 2), (signed(12), 2), (sessions(20), 4)],
    ids=["old ack", "ack below the mark", "uncommitted signature", "connection limit"],
)
async def test_fault_that_changes_no_opinion_requests_a_reconcile(tmp_path: Path, change, polls) -> None:
    changed, requests = await watch_three_nodes(tmp_path, change)
    assert (changed, requests["/node/commit"]) == (True, 3 * polls)


@pytest.mark.parametrize(
    "change",
    [acks(role="Follower", seqno=0), acks(peer="retired", seqno=0, age=60_000), {"/node/metrics": (404, b"")}],
    ids=["acks of a backup", "ack of a retired node", "no metrics"],
)
async def test_answer_that_shows_no_fault_requests_no_reconcile(tmp_path: Path, change) -> None:
    changed, _ = await watch_three_nodes(tmp_path, change)
    assert not changed
