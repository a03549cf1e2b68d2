import asyncio

from ccf_operator.controller.observe.sync_poller import HEALTHY_SECONDS, SyncPoller

HEALTHY = {"ageSeconds": 0.05, "error": None}
HOSTS = {"a": "10.0.0.1"}


class Sidecar:
    """A `sync` container, and a poller whose clock the test moves."""

    def __init__(self):
        self.now, self.wakes, self.answer = 0.0, 0, None
        self.poller = SyncPoller(self._wake, self._ask, lambda: self.now)
        self.poller.latest(HOSTS)

    def _wake(self):
        self.wakes += 1

    async def _ask(self, _host, _port):
        return self.answer

    async def poll(self, answer, after=HEALTHY_SECONDS):
        """Poll as an idle network does, and return the report that a reconcile would get."""
        self.answer, self.now = answer, self.now + after
        self.poller.refresh()
        await asyncio.gather(*asyncio.all_tasks() - {asyncio.current_task()})
        return self.poller.latest(HOSTS)["a"]


async def test_an_idle_network_is_woken_only_when_the_health_changes():
    sidecar = Sidecar()
    await sidecar.poll(HEALTHY)
    await sidecar.poll({**HEALTHY, "ageSeconds": 0.09})
    assert sidecar.wakes == 1
    assert (await sidecar.poll({**HEALTHY, "ageSeconds": 15})).is_overdue
    assert sidecar.wakes == 2
    assert not (await sidecar.poll(HEALTHY)).is_overdue
    assert sidecar.wakes == 3


async def test_one_lost_request_is_not_a_failure_but_lasting_silence_is():
    sidecar = Sidecar()
    await sidecar.poll(HEALTHY)
    assert not (await sidecar.poll(None)).is_overdue
    assert not (await sidecar.poll({"ageSeconds": "soon"}, after=6)).is_overdue
    assert (await sidecar.poll(None, after=6)).is_overdue
