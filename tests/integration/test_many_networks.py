"""Networks that cannot start must not delay the recovery of another network."""

import asyncio
from collections import Counter

import pytest

from ccf_operator.kube.request_queue import AT_ONCE, MAX_LOW_PRIORITY_REQUESTS, Lane
from integration.manifests import minimal
from integration.world.proxy import Call

BROKEN = 60


class Load:
    """Counts the concurrent requests of each lane, both in total and for the networks that cannot start."""

    def __init__(self) -> None:
        self.most: Counter[str] = Counter()
        self._now = {lane: Counter() for lane in Lane}

    async def begins(self, call: Call) -> None:
        if not call.watches:
            now = self._now[self._lane(call)]
            now.update(self._kinds(call))
            self.most |= now
            await asyncio.sleep(0.02)  # simulates a busy API server

    async def ends(self, call: Call) -> None:
        if not call.watches:
            self._now[self._lane(call)].subtract(self._kinds(call))

    def _lane(self, call: Call) -> Lane:
        if not call.writes:
            return Lane.READS
        return Lane.POD_WRITES if "/pods" in call.path else Lane.OTHER_WRITES

    def _kinds(self, call: Call) -> list[str]:
        return ["all", *(["broken"] if "broken-" in f"{call.path} {call.query}" else [])]


@pytest.mark.extended
async def test_networks_that_cannot_start_do_not_starve_a_recovery(world, monkeypatch):
    # Under load, the operator drops this optional read on purpose. The test looks for other timeouts.
    monkeypatch.setattr("ccf_operator.controller.observe.observer.SERVICES_TIMEOUT", None)
    load = Load()
    collection = world.path.rpartition("/")[0]
    for number in range(BROKEN):
        name = f"broken-{number}"
        missing = {"configMapRef": {"name": f"{name}-constitution"}}
        await world.api.ask("POST", collection, minimal(name, constitution=missing))
    operator = await world.operator(before=load.begins, after=load.ends)
    await world.open()
    await world.write()
    world.kubelet.kill(*world.majority())
    await world.recovered()

    await world.assert_no_data_loss()
    assert operator.proxy.abandoned_count == 0, "a request has timed out"
    assert load.most["all"] <= AT_ONCE
    assert load.most["broken"] <= MAX_LOW_PRIORITY_REQUESTS
    seen = {call.path for call in operator.proxy.calls}
    assert all(f"{collection}/broken-{number}" in seen for number in range(BROKEN)), "nobody is forgotten"
