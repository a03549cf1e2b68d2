"""The baseline: a script that recovers with the same steps and pods as the operator, but decides nothing.

It deletes the old pods, creates all candidates, waits until all have recovered, deletes the losers, creates the
joiners, and lets the members vote. It checks none of its assumptions, so it is useful only for comparison.
"""

import asyncio
import time
from collections.abc import Callable, Iterable, Sequence
from datetime import UTC, datetime
from typing import Any

import httpx

from ccf_operator.api.attempt_status import Attempt, AttemptPhase, Candidate
from ccf_operator.api.node_status import Command, NodeRecord
from ccf_operator.api.status import NetworkStatus
from ccf_operator.api.volume_status import VolumeRecord
from ccf_operator.ccf.states import StartupState
from ccf_operator.controller.network_object import network_ref, spec_of, status_of
from ccf_operator.domain.default_durability import with_default_durability
from ccf_operator.domain.observation import SpecReferences
from ccf_operator.kube.gateway import Gateway
from ccf_operator.model import labels, names
from ccf_operator.render.node_objects import node_objects
from ccf_operator.render.node_spec import Platform, order
from e2e.bench.milestones import Milestone, all_ended, all_gone
from e2e.bench.recorder import WatchEvent
from e2e.bench.setup import POLL_INTERVAL, STEP_TIMEOUT, Marks, Setup, node_client, url


def recover(setup: Setup, platform: Platform) -> tuple[str, Marks]:
    """Run all steps. Return the winner, and the times of the steps that pod events do not show."""
    script = Script(setup, platform)
    marks = asyncio.run(script.until_joined())
    nodes = [script.winner.name, *(joiner.name for joiner in script.joiners)]
    return script.winner.name, {**marks, **setup.let_members_open(script.winner.name, script.certificate, nodes)}


async def remove_pod_finalizers(setup: Setup) -> None:
    """Remove the operator's finalizer, so that deleted pods disappear as soon as the kubelet has stopped them."""
    async with await Gateway.connect(setup.network.kubectl.kubeconfig) as gateway:
        for pod in setup.network.pods():
            metadata = pod["metadata"]
            await gateway.remove_pod_finalizer(metadata["namespace"], metadata["name"], metadata["uid"])


class Script:
    """The precomputed plan of a recovery, and its steps."""

    def __init__(self, setup: Setup, platform: Platform) -> None:
        self._setup, self._platform = setup, platform
        self._network, self._status = network_ref(setup.before), status_of(setup.before)
        self._spec = with_default_durability(spec_of(setup.before), self._status)
        self._used = [_volume_of(self._status, node) for node in setup.old]
        self.certificate = self._status.service.certificate or ""
        self.candidates = [self._plan(volume, Command.RECOVER) for volume in self._used]
        self.winner = self.candidates[-1]
        """The candidate on the survivor's volume. No other ledger is longer."""
        self.losers = self.candidates[:-1]
        self.joiners = [self._plan(volume, Command.JOIN) for volume in self._used[:-1]]
        self._status.attempt = _attempt(self._status, self.candidates)

    async def until_joined(self) -> Marks:
        """Run all steps before the members' vote."""
        async with await Gateway.connect(self._setup.network.kubectl.kubeconfig) as gateway, node_client() as http:
            killed = set(self._setup.killed)
            await self._wait("the majority has terminated", lambda events: all_ended(events, killed))
            await self._delete(gateway, self._setup.old)
            await self.create(gateway, self.candidates)
            await self._until(
                http, self.candidates, lambda state: state["state"] == StartupState.PART_OF_PUBLIC_NETWORK
            )
            recovered = time.monotonic()
            await self._delete(gateway, [loser.name for loser in self.losers])
            answer = await http.get(url(self._setup.address(self.winner.name), "/node/network"))
            self.certificate = answer.json()["service_certificate"]
            for joiner in self.joiners:
                joiner.join_target, joiner.service_certificate = self.winner.name, self.certificate
                host = names.host(
                    self.winner.name, self._network.name, self._network.namespace, self._platform.cluster_domain
                )
                joiner.join_address = names.authority(host, names.JOIN_PORT)
            await self.create(gateway, self.joiners)
            # A joiner can report this state before it has replicated anything (CCF facts §8.8).
            await self._until(
                http,
                self.joiners,
                lambda state: state["state"] == StartupState.PART_OF_PUBLIC_NETWORK and state["last_signed_seqno"] > 0,
            )
            return {Milestone.RECOVERED: recovered, Milestone.JOINED: time.monotonic()}

    def _plan(self, volume: VolumeRecord, command: Command) -> NodeRecord:
        number = self._status.counters.next_node
        self._status.counters.next_node += 1
        survivor = self._status.node(self._setup.survivor)
        assert survivor is not None
        record = NodeRecord(
            name=names.node_name(self._network.name, self._network.uid, number),
            volume=volume.name,
            generation=volume.next_generation,
            command=command,
            attempt=1,
            join_port=names.JOIN_PORT,
            closed_endpoints=survivor.closed_endpoints,
            image_version=survivor.image_version,
            snapshot_interval_ms=survivor.snapshot_interval_ms,
            service_certificate=self.certificate,
            planned_at=datetime.now(UTC),
        )
        volume.next_generation += 1
        self._status.nodes.append(record)
        return record

    async def create(self, gateway: Gateway, records: Iterable[NodeRecord]) -> None:
        """Create the ConfigMap and the pod of each planned node."""
        await asyncio.gather(*(self._create_one(gateway, record) for record in records))

    async def _create_one(self, gateway: Gateway, record: NodeRecord) -> None:
        wanted = order(self._platform, self._network, self._spec, self._status, SpecReferences(), record.name)
        config_map, pod = node_objects(wanted)
        pod["metadata"]["finalizers"].remove(labels.POD_FINALIZER)
        await gateway.create(config_map)
        await gateway.create(pod)

    async def _delete(self, gateway: Gateway, pods: Sequence[str]) -> None:
        """Delete pods and wait until they are gone."""
        events = self._setup.recorder.events
        uids = {event.name: event.object["metadata"]["uid"] for event in events if event.kind == "pods"}
        await asyncio.gather(*(gateway.delete_pod(self._network.namespace, pod, uids[pod]) for pod in pods))
        await self._wait("deleted pods are gone", lambda so_far: all_gone(so_far, pods))

    async def _wait(self, what: str, find: Callable[[list[WatchEvent]], object]) -> None:
        await asyncio.to_thread(self._setup.recorder.wait_for, what, find, within=STEP_TIMEOUT)

    async def _until(
        self, http: httpx.AsyncClient, records: Iterable[NodeRecord], check: Callable[[Any], bool]
    ) -> None:
        await asyncio.gather(*(self._until_one(http, record, check) for record in records))

    async def _until_one(self, http: httpx.AsyncClient, record: NodeRecord, check: Callable[[Any], bool]) -> None:
        address = await asyncio.to_thread(self._setup.address, record.name)
        async with asyncio.timeout(STEP_TIMEOUT):
            while not await _state_matches(http, address, check):  # noqa: ASYNC110 — a node can only be polled
                await asyncio.sleep(POLL_INTERVAL)


async def _state_matches(http: httpx.AsyncClient, address: str, check: Callable[[Any], bool]) -> bool:
    try:
        answer = await http.get(url(address, "/node/state"))
    except httpx.HTTPError:
        return False
    return answer.status_code == 200 and check(answer.json())


def _volume_of(status: NetworkStatus, node: str) -> VolumeRecord:
    record = status.node(node)
    assert record is not None
    volume = status.volume(record.volume)
    assert volume is not None
    return volume


def _attempt(status: NetworkStatus, candidates: Sequence[NodeRecord]) -> Attempt:
    """Return an attempt with only the fields that are needed to render the candidates' configuration."""
    lineage = {volume.name: list(volume.lineage) for volume in status.volumes}
    return Attempt(
        number=1,
        phase=AttemptPhase.RECOVERING,
        base_service=status.service.public_key or "",
        base_certificate=status.service.certificate or "",
        base_recovery_count=status.service.recovery_count,
        configuration=list(status.configuration.nodes) if status.configuration is not None else [],
        candidates=[
            Candidate(volume=record.volume, lineage=lineage[record.volume], node=record.name) for record in candidates
        ],
    )
