import asyncio
from collections.abc import Callable

import pytest

from ccf_operator.ccf.node_responses import NodeAnswers
from ccf_operator.controller.observe.node_poller import SILENT_SECONDS, NodePoller, Target

pytestmark = pytest.mark.component

NODE_A, NODE_B = Target("10.0.0.1", "aa"), Target("10.0.0.2", "bb")


class Nodes:
    """Nodes that respond only after the test calls `let`."""

    def __init__(self) -> None:
        self.asked: list[tuple[str, str | None]] = []
        self.reached = {NODE_A.host: True, NODE_B.host: True}
        self.speaks = {host: asyncio.Event() for host in self.reached}
        self.says_first: dict[str, NodeAnswers] = {}
        self.asked_for_platform: list[str] = []
        self.given_up = 0
        self.heard = asyncio.Event()

    def let(self, *nodes: Target) -> None:
        for node in nodes:
            self.speaks[node.host].set()

    async def ask(
        self,
        host: str,
        port: int,
        *,
        expected_node_id: str | None,
        timeout: float = 2.0,  # noqa: ASYNC109
        so_far: Callable[[NodeAnswers], None],
        with_platform: bool = False,
    ) -> NodeAnswers:
        self.asked.append((host, expected_node_id))
        self.asked_for_platform += [host] if with_platform else []
        if host in self.says_first:
            so_far(self.says_first[host])
        try:
            await self.speaks[host].wait()
        except asyncio.CancelledError:
            self.given_up += 1
            raise
        return NodeAnswers(reached=self.reached[host], problem=host)


def poller_of(nodes: Nodes) -> NodePoller:
    return NodePoller(nodes.ask, nodes.heard.set)


async def test_nodes_are_polled_concurrently_and_results_are_keyed_by_name() -> None:
    nodes = Nodes()
    reconcile_pass = asyncio.create_task(poller_of(nodes).answers({"a": NODE_A, "b": NODE_B}))
    while len(nodes.asked) < 2:  # noqa: ASYNC110 - both requests start before either response
        await asyncio.sleep(0)
    nodes.let(NODE_A, NODE_B)
    found = await reconcile_pass
    assert sorted(nodes.asked) == [("10.0.0.1", "aa"), ("10.0.0.2", "bb")]
    assert {name: answers.problem for name, answers in found.items()} == {"a": NODE_A.host, "b": NODE_B.host}


async def test_platform_is_requested_only_from_nodes_without_a_known_platform() -> None:
    nodes = Nodes()
    nodes.let(NODE_A, NODE_B)
    poller = poller_of(nodes)
    await poller.answers({"a": NODE_A, "b": NODE_B}, without_platform={"b"})
    await poller.answers({"a": NODE_A, "b": NODE_B})
    assert (len(nodes.asked), nodes.asked_for_platform) == (4, [NODE_B.host])


async def test_slow_node_does_not_block_a_reconcile_and_its_response_is_used_in_the_next() -> None:
    nodes, both = Nodes(), {"a": NODE_A, "b": NODE_B}
    poller = poller_of(nodes)
    nodes.let(NODE_A)
    async with asyncio.timeout(30):
        found = await poller.answers(both)
    assert (found["a"].reached, found["b"].reached) == (True, False)
    assert not nodes.heard.is_set()

    nodes.let(NODE_B)
    await nodes.heard.wait()
    assert (await poller.answers(both))["b"].reached
    assert nodes.asked.count((NODE_B.host, "bb")) == 1, "the question of the first pass was answered in the second"


async def test_unresponsive_node_is_not_waited_for_again_until_it_responds(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    nodes, both = Nodes(), {"a": NODE_A, "b": NODE_B}
    poller = poller_of(nodes)
    nodes.let(NODE_A)
    await poller.answers(both)
    monkeypatch.setattr("ccf_operator.controller.observe.node_poller.SILENT_SECONDS", 60.0)
    async with asyncio.timeout(30):
        assert not (await poller.answers(both))["b"].reached

    nodes.let(NODE_B)
    await nodes.heard.wait()
    await poller.answers(both)
    nodes.speaks[NODE_B.host].clear()
    asyncio.get_running_loop().call_later(0.2, nodes.let, NODE_B)
    assert (await poller.answers(both))["b"].reached, "it is waited for like any other again"


async def test_failed_poll_does_not_wake_the_loop() -> None:
    nodes = Nodes()
    poller = poller_of(nodes)
    nodes.reached[NODE_B.host] = False
    await poller.answers({"b": NODE_B})
    nodes.let(NODE_B)
    assert not (await poller.answers({"b": NODE_B}))["b"].reached
    assert not nodes.heard.is_set()


async def test_previously_responsive_node_is_waited_for() -> None:
    nodes, both = Nodes(), {"a": NODE_A, "b": NODE_B}
    poller = poller_of(nodes)
    nodes.let(NODE_A, NODE_B)
    await poller.answers(both)
    nodes.speaks[NODE_B.host].clear()
    asyncio.get_running_loop().call_later(2 * SILENT_SECONDS, nodes.let, NODE_B)
    assert (await poller.answers(both))["b"].reached


async def test_terminating_node_does_not_block_a_reconcile_even_if_it_responded_before() -> None:
    nodes, ending = Nodes(), Target(NODE_B.host, "bb", ending=True)
    poller = poller_of(nodes)
    nodes.let(ending)
    assert (await poller.answers({"b": ending}))["b"].reached
    nodes.speaks[NODE_B.host].clear()
    async with asyncio.timeout(30):
        assert not (await poller.answers({"b": ending}))["b"].reached


async def test_every_reconcile_sends_a_new_request() -> None:
    nodes = Nodes()
    poller = poller_of(nodes)
    nodes.let(NODE_A)
    for _ in range(3):
        await poller.answers({"a": NODE_A})
    assert len(nodes.asked) == 3


async def test_stale_response_is_requested_again(monkeypatch: pytest.MonkeyPatch) -> None:
    nodes = Nodes()
    poller = poller_of(nodes)
    await poller.answers({"b": NODE_B})
    nodes.let(NODE_B)
    await nodes.heard.wait()
    monkeypatch.setattr("ccf_operator.controller.observe.node_poller.FRESH_SECONDS", -1.0)
    await poller.answers({"b": NODE_B})
    assert len(nodes.asked) == 2


async def test_request_is_cancelled_when_the_node_is_no_longer_polled() -> None:
    nodes = Nodes()
    poller = poller_of(nodes)
    nodes.let(NODE_A)
    await poller.answers({"a": NODE_A, "b": NODE_B})
    await poller.answers({"a": NODE_A})
    await asyncio.sleep(0)
    assert nodes.given_up == 1


# Nodes are awaited until their request finishes


async def test_node_is_marked_awaited_until_it_responds_or_the_request_fails() -> None:
    nodes = Nodes()
    poller = poller_of(nodes)
    assert (await poller.answers({"b": NODE_B}))["b"].awaited
    assert (await poller.answers({"b": NODE_B}))["b"].awaited, "it may still answer what the first pass asked"
    nodes.reached[NODE_B.host] = False
    nodes.let(NODE_B)
    assert not (await poller.answers({"b": NODE_B}))["b"].awaited
    nodes.speaks[NODE_B.host].clear()
    assert not (await poller.answers({"b": NODE_B}))["b"].awaited, "it is silent, and holds nobody up any more"

    nodes.reached[NODE_B.host] = True
    nodes.let(NODE_B)
    await nodes.heard.wait()
    assert (await poller.answers({"b": NODE_B}))["b"].reached
    nodes.speaks[NODE_B.host].clear()
    nodes_before = len(nodes.asked)
    asking_again = await poller.answers({"b": Target(NODE_B.host, "bb", ending=True)})
    assert asking_again["b"].awaited
    assert len(nodes.asked) == nodes_before + 1


async def test_partial_response_is_returned_only_while_it_is_fresh(monkeypatch: pytest.MonkeyPatch) -> None:
    nodes = Nodes()
    poller = poller_of(nodes)
    await poller.answers({})  # The node appears after the operator has started.
    nodes.says_first[NODE_B.host] = NodeAnswers(reached=True, node_id="bb")
    found = (await poller.answers({"b": NODE_B}))["b"]
    assert (found.reached, found.node_id, found.awaited) == (True, "bb", True)
    monkeypatch.setattr("ccf_operator.controller.observe.node_poller.FRESH_SECONDS", -1.0)
    assert not (await poller.answers({"b": NODE_B}))["b"].reached, "it may have ended since"


async def test_wait_for_a_previously_responsive_node_is_bounded(monkeypatch: pytest.MonkeyPatch) -> None:
    nodes = Nodes()
    poller = poller_of(nodes)
    nodes.let(NODE_B)
    assert (await poller.answers({"b": NODE_B}))["b"].reached
    nodes.speaks[NODE_B.host].clear()
    monkeypatch.setattr("ccf_operator.controller.observe.node_poller.ASK_SECONDS", 0.1)
    async with asyncio.timeout(30):
        assert (await poller.answers({"b": NODE_B}))["b"].awaited
    nodes.let(NODE_B)
    await nodes.heard.wait()
    assert (await poller.answers({"b": NODE_B}))["b"].reached


async def test_first_poll_after_startup_waits_for_nodes_with_a_recorded_id(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr("ccf_operator.controller.observe.node_poller.ASK_SECONDS", 60.0)
    nodes = Nodes()
    asyncio.get_running_loop().call_later(2 * SILENT_SECONDS, nodes.let, NODE_A)
    found = await poller_of(nodes).answers({"known": NODE_A, "new": Target(NODE_B.host, None)})
    assert (found["known"].reached, found["new"].reached) == (True, False)


async def test_slow_node_is_waited_for_after_its_late_response_became_stale(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr("ccf_operator.controller.observe.node_poller.FRESH_SECONDS", -1.0)
    nodes = Nodes()
    poller = poller_of(nodes)
    await poller.answers({})  # The node appears after the operator has started.
    assert not (await poller.answers({"b": NODE_B}))["b"].reached
    nodes.let(NODE_B)
    await nodes.heard.wait()
    nodes.speaks[NODE_B.host].clear()
    asyncio.get_running_loop().call_later(0.01, nodes.let, NODE_B)
    assert (await poller.answers({"b": NODE_B}))["b"].reached
