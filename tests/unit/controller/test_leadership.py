"""Runs the leader election of two replicas on a fake clock, against an API server that is slow or fails."""

import asyncio
import functools
import random
from collections.abc import Awaitable, Callable, Coroutine
from dataclasses import dataclass, field
from typing import Any

import pytest

from ccf_operator.controller.replicas.election import LeaseTimes
from ccf_operator.controller.replicas.leadership import Leadership
from ccf_operator.kube.gateway import Gateway
from unit.controller import virtual_time
from unit.controller.api_server import Answer, ApiServer

LEASES = "/apis/coordination.k8s.io/v1/namespaces/operators/leases"
THROTTLED = Answer(429, {"reason": "TooManyRequests"}, {"Retry-After": "1"})
FORBIDDEN = Answer(403, {"reason": "Forbidden"})

Fault = Callable[[str, str, str], Awaitable[Answer | None]]
"""Receives the replica, the method and the path. It can delay the request, or answer instead of the API server."""


def on_fake_clock(test: Callable[..., Coroutine[Any, Any, None]]) -> Callable[..., None]:
    @functools.wraps(test)
    def run(**arguments: Any) -> None:
        virtual_time.run(test(**arguments))

    return run


async def healthy(_replica: str, _method: str, _path: str) -> None:
    await asyncio.sleep(0.01)


def slow(seconds: Callable[[], float]) -> Fault:
    return lambda *_: asyncio.sleep(seconds())


def failing(how: Answer | str, only: Callable[[str, str, str], bool] = lambda *_: True) -> Fault:
    async def fault(*request: str) -> Answer | None:
        await asyncio.sleep(0.01)
        if not only(*request):
            return None
        if isinstance(how, Answer):
            return how
        if how == "hangs":
            await asyncio.Future()
        raise ConnectionRefusedError

    return fault


def is_lease(_replica: str, _method: str, path: str) -> bool:
    return path.startswith(LEASES)


def is_lease_write(replica: str, method: str, path: str) -> bool:
    return is_lease(replica, method, path) and method != "GET"


@dataclass
class Client:
    cluster: Cluster
    replica: str

    async def param_serialize(self, *arguments: Any, **options: Any) -> Any:
        return await self.cluster.server.param_serialize(*arguments, **options)

    async def call_api(self, method: str, path: str, *rest: Any, **_: object) -> Answer:
        answer = await self.cluster.fault(self.replica, method, path)
        answer = answer or await self.cluster.server.call_api(method, path, *rest)
        await asyncio.sleep(self.cluster.answer_delay)
        return answer


@dataclass
class Cluster:
    fault: Fault = healthy
    answer_delay: float = 0.0
    times: LeaseTimes = field(default_factory=LeaseTimes)
    server: ApiServer = field(default_factory=ApiServer)
    active: set[str] = field(default_factory=set)
    activations: list[str] = field(default_factory=list)
    tasks: dict[str, asyncio.Task[None]] = field(default_factory=dict)

    def start(self, *names: str, lease: str = "leader") -> None:
        for name in names:
            self.tasks[name] = asyncio.create_task(self._replica(name, lease))

    async def _replica(self, name: str, lease: str) -> None:
        leadership = Leadership(Gateway(Client(self, name)), "operators", lease, name, times=self.times)

        async def work(ended: asyncio.Event) -> None:
            self.active.add(name)
            self.activations.append(name)
            try:
                await ended.wait()
            finally:
                self.active.discard(name)

        while True:
            await leadership.lead(work, asyncio.Event())

    async def start_leader_and_passive_replica(self) -> None:
        self.start("a")
        await self.after(25)
        self.start("b")
        assert await self.after(25) == {"a"}

    def kill(self, name: str) -> None:
        """Stop a replica without letting it release the Lease."""
        others, refused = self.fault, failing("refused")
        self.fault = lambda replica, *rest: (refused if replica == name else others)(replica, *rest)
        self.tasks[name].cancel()

    async def after(self, seconds: float) -> set[str]:
        await asyncio.sleep(seconds)
        return self.active

    @property
    def lease(self) -> dict[str, Any]:
        return dict(self.server.objects[f"{LEASES}/leader"]["spec"])


@pytest.mark.parametrize("direction", ["request", "answer"])
@pytest.mark.parametrize("latency", [0.01, 0.5, 1.1, 1.6, 3, 5, 7, 9.9])
@on_fake_clock
async def test_one_replica_leads_and_the_other_takes_over_at_any_latency(latency: float, direction: str) -> None:
    cluster = Cluster(slow(lambda: latency)) if direction == "request" else Cluster(answer_delay=latency)
    cluster.start("a", "b")
    [leader] = await cluster.after(2 * latency + 0.1)
    await cluster.after(200)
    assert cluster.activations == [leader]
    cluster.kill(leader)
    assert await cluster.after(8.5 + 7 * latency) == {"a", "b"} - {leader}


@pytest.mark.parametrize("seed", range(3))
@pytest.mark.parametrize("trouble", ["step", "jitter", "throttling"])
@on_fake_clock
async def test_the_leader_stays_when_the_api_server_degrades(trouble: str, seed: int) -> None:
    cluster, dice = Cluster(), random.Random(seed)
    await cluster.start_leader_and_passive_replica()
    await cluster.after(dice.random())
    cluster.fault = {
        "step": slow(lambda: 9.9),
        "jitter": slow(lambda: dice.uniform(0, 9)),
        "throttling": failing(THROTTLED, lambda *_: dice.random() < 0.5),
    }[trouble]
    await cluster.after(300)
    assert (cluster.activations, cluster.active) == (["a"], {"a"})
    cluster.kill("a")
    assert await cluster.after(90) == {"b"}


@pytest.mark.parametrize("seed", range(3))
@on_fake_clock
async def test_a_replica_stays_active_when_slow_requests_also_time_out(seed: int) -> None:
    """Several timeouts in a row look like a dead leader, so the leader can change."""
    cluster, dice = Cluster(), random.Random(seed)
    await cluster.start_leader_and_passive_replica()
    cluster.fault = slow(lambda: dice.uniform(4, 11))
    for _ in range(300):
        assert await cluster.after(1)
    leader = cluster.lease["holderIdentity"]
    cluster.kill(leader)
    assert await cluster.after(120) == {"a", "b"} - {leader}


@pytest.mark.parametrize("seconds", [5, 8, 30, 120])
@pytest.mark.parametrize("how", ["refused", "hangs", THROTTLED], ids=["refused", "hangs", "throttled"])
@on_fake_clock
async def test_an_outage_changes_neither_the_leader_nor_a_later_takeover(how: Answer | str, seconds: int) -> None:
    cluster = Cluster()
    await cluster.start_leader_and_passive_replica()
    cluster.fault = failing(how)
    await cluster.after(seconds)
    cluster.fault = healthy
    await cluster.after(25)
    assert (cluster.activations, cluster.active) == (["a"], {"a"})
    cluster.kill("a")
    assert await cluster.after(8.5) == {"b"}


@pytest.mark.parametrize("only", [is_lease, is_lease_write])
@pytest.mark.parametrize("how", [FORBIDDEN, THROTTLED, "hangs"], ids=["forbidden", "throttled", "hangs"])
@pytest.mark.parametrize("has_dead_leader", [False, True])
@on_fake_clock
async def test_replicas_work_while_only_the_lease_is_unusable(
    has_dead_leader: bool, how: Answer | str, only: Callable[..., bool]
) -> None:
    cluster = Cluster()
    if has_dead_leader:
        cluster.start("dead")
        await cluster.after(2)
        cluster.kill("dead")
    cluster.start("a", "b")
    await cluster.after(1 if has_dead_leader else 0)
    cluster.fault = failing(how, only)
    assert await cluster.after(60) == {"a", "b"}
    cluster.fault = healthy
    for _ in range(60):
        assert await cluster.after(0.5)
    assert cluster.active == {cluster.lease["holderIdentity"]}


@on_fake_clock
async def test_a_leader_stops_only_when_it_sees_another_holder() -> None:
    cluster = Cluster()
    await cluster.start_leader_and_passive_replica()
    cluster.fault = failing("refused", lambda replica, *_: replica == "a")
    assert await cluster.after(30) == {"a", "b"}
    cluster.fault = healthy
    assert await cluster.after(1.5) == {"b"}


@pytest.mark.parametrize("latency", [5, 9])
@on_fake_clock
async def test_leadership_settles_when_the_active_replica_delays_its_own_requests(latency: int) -> None:
    cluster = Cluster()
    await cluster.start_leader_and_passive_replica()
    cluster.fault = lambda replica, *_: asyncio.sleep(latency if replica in cluster.active else 0.01)
    await cluster.after(120)
    settled = list(cluster.activations)
    assert len(await cluster.after(700)) == 1
    assert cluster.activations == settled


@pytest.mark.parametrize("latency", [0.01, 1.6])
@pytest.mark.parametrize("moment", [0.0, 0.7, 1.4, 2.1])
@on_fake_clock
async def test_a_leader_that_shuts_down_releases_the_lease(latency: float, moment: float) -> None:
    cluster = Cluster(answer_delay=latency)
    await cluster.start_leader_and_passive_replica()
    await cluster.after(moment)
    cluster.tasks["a"].cancel()
    assert await cluster.after(0.6 + 5 * latency) == {"b"}


@on_fake_clock
async def test_a_released_lease_is_not_taken_again_during_shutdown() -> None:
    cluster = Cluster()
    leadership = Leadership(Gateway(Client(cluster, "a")), "operators", "leader", "a")

    async def work(_ended: asyncio.Event) -> None:
        await cluster.after(3)
        assert cluster.lease["holderIdentity"] == "a"
        await leadership.give_back()
        await cluster.after(10)

    await leadership.lead(work, asyncio.Event())
    assert cluster.lease["holderIdentity"] == ""


@on_fake_clock
async def test_a_deleted_lease_is_recreated() -> None:
    cluster = Cluster()
    await cluster.start_leader_and_passive_replica()
    cluster.server.objects.clear()
    assert await cluster.after(3) == {cluster.lease["holderIdentity"]}


@on_fake_clock
async def test_each_shard_has_one_leader_on_a_slow_api_server() -> None:
    cluster = Cluster(answer_delay=5)
    cluster.start("0a", "0b", lease="shard-0")
    cluster.start("1a", "1b", lease="shard-1")
    await cluster.after(200)
    assert sorted(name[0] for name in cluster.activations) == ["0", "1"]


@on_fake_clock
async def test_a_passive_replica_respects_the_duration_that_the_leader_is_configured_with() -> None:
    cluster = Cluster(times=LeaseTimes(duration=60, renew_interval=20))
    cluster.start("a")
    await cluster.after(1)
    cluster.times = LeaseTimes()
    cluster.start("b")
    await cluster.after(100)
    cluster.kill("a")
    assert await cluster.after(55) == set()
    assert await cluster.after(10) == {"b"}
