"""Tests two operators that run at the same time, as during a rollout. They may cause delays, but no damage."""

import asyncio
import functools
from contextlib import suppress

import pytest

from ccf_operator.contract.stage_report import ExitCode
from ccf_operator.controller import components
from ccf_operator.kube.gateway import Gateway
from ccf_operator.model import labels
from integration.world.api import Raw
from integration.world.audit import reused_pod_names
from integration.world.network_watch import PATIENCE, NetworkWatch
from integration.world.operators import RunningOperator
from integration.world.proxy import Call
from integration.world.world import World

REFUSED_AS_CLAIMED = {ExitCode.CLAIMED, ExitCode.OUTDATED}
"""The exit codes of `stage` for a generation that is already claimed, without and with newer generations."""


@pytest.mark.quick
async def test_operator_applies_no_effects_after_losing_a_status_conflict(
    world: World, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Both operators try to write each status at the same moment, throughout a recovery."""
    # A slow write that continued in the background would look like an effect of the next reconcile.
    monkeypatch.setattr(components, "PATIENCE", None)
    together = Rendezvous()
    first = await world.operator(before=functools.partial(together.meet, 0))
    second = await world.operator(before=functools.partial(together.meet, 1))

    await world.open()
    await world.write()
    world.kubelet.kill(*world.majority())
    await world.recovered()

    await world.assert_no_data_loss()
    assert reused_pod_names(world.watch) == []
    assert [past["number"] for past in world.watch.status["history"]] == [1]
    for one in (first, second):
        assert any(call.status == 409 for call in one.proxy.calls if writes_status(call)), "it never lost"
        assert any(call.status == 200 for call in one.proxy.calls if writes_status(call)), "it never won"
        assert writes_after_conflict(one) == []


@pytest.mark.extended
@pytest.mark.parametrize("configured", [True, False], ids=["with its ConfigMap", "without"])
async def test_pod_creation_delayed_past_a_recovery_does_not_start_a_second_node(
    world: World, configured: bool
) -> None:
    """The first operator's request for a candidate pod is delayed while the second operator recovers the network.

    When the request arrives, the candidate with that name has lost and its pod is gone. Unless `configured` is set, its
    ConfigMap and its record are also gone.
    """
    held, arrive, gone = asyncio.Event(), asyncio.Event(), asyncio.Event()
    names: list[str] = []

    async def hold(call: Call) -> None:
        if call.method == "POST" and call.path.endswith("/pods") and _is_losing_candidate(call.json):
            names.append(call.json["metadata"]["name"])
            held.set()
            await arrive.wait()
        elif held.is_set() and writes_status(call):  # it would choose a winner without waiting for its request
            await world.watch.until("the first of its name", lambda s: names[0] in s.pod_uids)
        elif held.is_set():  # the first operator also cleans up
            await keep_its_configuration(call)

    async def keep_its_configuration(call: Call) -> None:
        if configured and call.method == "DELETE" and call.path.endswith(f"/configmaps/{names[0]}"):
            arrive.set()
            await gone.wait()

    await world.operator(before=hold)
    await world.open()
    await world.write()
    await world.until_replicated()
    world.kubelet.kill(*[one["name"] for one in world.watch.nodes(serving=True)])
    async with asyncio.timeout(PATIENCE):
        await held.wait()
    name = names[0]
    await world.operator(before=keep_its_configuration)
    if configured:
        refused = "a second of its name that stage refuses"
        await world.watch.until(
            refused, lambda s: len(s.pod_uids.get(name, ())) == 2 and _stage_exit(s, name) in REFUSED_AS_CLAIMED
        )
        gone.set()
    await world.recovered()
    await world.watch.until("that the first is forgotten", lambda s: not s.nodes(name=name))
    arrive.set()

    await world.watch.until("a second of its name", lambda s: len(s.pod_uids[name]) == 2)
    await world.watch.until("the end of that", lambda s: name not in s.pods)
    assert world.kubelet.runs[name].node is None, "CCF ran on a generation that was claimed"
    await world.running()
    await world.assert_no_data_loss()


@pytest.mark.extended
@pytest.mark.parametrize("method", ["GET", "PATCH"])
async def test_stalled_operator_does_not_republish_the_old_service_certificate(
    world: World, method: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    """One operator stalls for a whole recovery, just before it publishes the old service's certificate."""
    monkeypatch.setattr(
        Gateway, "connect", functools.partial(Gateway.connect, call_timeout=4 * PATIENCE, write_timeout=4 * PATIENCE)
    )
    path = f"/api/v1/namespaces/{world.namespace}/configmaps/bank-service-identity"
    held, go = asyncio.Event(), asyncio.Event()

    async def stop(call: Call) -> None:
        if call.path == path and call.method == method and not held.is_set():
            held.set()
            await go.wait()

    await world.operator()
    await world.open()
    # At startup, an operator rewrites only the objects that another client has changed.
    await world.api.patch(path, {"metadata": {"annotations": {"example.com/owner": "payments"}}})
    slow = await world.operator(before=stop)
    async with asyncio.timeout(PATIENCE):
        await held.wait()
    world.kubelet.kill(*world.majority())
    await world.recovered()
    go.set()

    await slow.proxy.until(lambda call: call.path == path and call.method == "PATCH" and call.status == 200)
    assert (await world.api.get(path))["data"]["service_cert.pem"].strip() == world.certificate().strip()
    published = [
        call.json["data"] for call in slow.proxy.calls if call.path == path and call.status == 200 and call.body
    ]
    assert {data["recovery_count"] for data in published} == {"1"}


class Rendezvous:
    """Briefly delays a status write until the other operator also writes. The two operators take turns to win."""

    def __init__(self) -> None:
        self._waiting: asyncio.Future[Call] | None = None
        self._first: Call | None = None
        self._meetings = 0

    async def meet(self, who: int, call: Call) -> None:
        """Wait for the other operator's write. If it is that operator's turn, also wait for its response."""
        if not writes_status(call):
            return
        if self._waiting is not None and not self._waiting.done() and self._first is not None:
            self._meetings += 1
            other = self._first
            self._waiting.set_result(call)
        else:
            self._waiting, self._first = asyncio.get_running_loop().create_future(), call
            await asyncio.wait({waiting := self._waiting}, timeout=0.2)
            if not waiting.done():
                waiting.cancel()
                return
            other = waiting.result()
        if self._meetings % 2 == who:
            await _answered(other)


async def _answered(call: Call) -> None:
    with suppress(TimeoutError):
        async with asyncio.timeout(5):
            while not call.status:  # noqa: ASYNC110 - the proxy has no event for a single call
                await asyncio.sleep(0.005)


def writes_status(call: Call) -> bool:
    """Return whether a request is a compare-and-swap of the status."""
    return call.method == "PUT" and call.path.endswith("/status")


def writes_after_conflict(operator: RunningOperator) -> list[str]:
    """Return the writes, except status writes, that followed a status conflict without a new observation."""
    wrong, lost = [], False
    for call in operator.proxy.calls:
        if call.method == "GET" and call.path.endswith("/pods") and not call.watches:
            lost = False
        elif call.writes and lost and not writes_status(call):
            wrong.append(str(call))
        if writes_status(call):
            lost = call.status == 409
    return wrong


def _is_losing_candidate(pod: Raw) -> bool:
    """Return whether a pod is the candidate on the last of three volumes. Among equal ledgers, the first one wins."""
    claims = [volume.get("persistentVolumeClaim", {}).get("claimName", "") for volume in pod["spec"]["volumes"]]
    return pod["metadata"]["labels"][labels.ROLE] == labels.Role.CANDIDATE.value and any(
        claim.endswith("-2") for claim in claims
    )


def _stage_exit(watch: NetworkWatch, pod: str) -> int | None:
    status = (watch.pods.get(pod, {}).get("status") or {}).get("initContainerStatuses") or [{}]
    code: int | None = status[0].get("state", {}).get("terminated", {}).get("exitCode")
    return code
