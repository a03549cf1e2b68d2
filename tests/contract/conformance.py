"""A common interface to simulated nodes and to the model of CCF that the random histories use.

The same script must leave both in the same observable state, which is what the operator sees when it queries each node.
"""

import time
from collections.abc import Iterable
from dataclasses import dataclass, field, fields
from typing import Protocol

from ccf_operator.api.node_status import Command
from ccf_operator.ccf.governance.actions import (
    certificate_time,
    remove_node,
    transition_node_to_trusted,
    trigger_ledger_chunk,
)
from ccf_operator.ccf.node_client import ask, remove_row
from ccf_operator.ccf.node_responses import NodeAnswers
from ccf_operator.model.txid import TxID
from contract.sandbox import RunningNode, Sandbox, until
from model import ccf_model
from model.ccf_model import Ccf, Generation, Process

TICKS = 12
"""The number of ticks after which the model has settled."""


@dataclass(frozen=True)
class Observed:
    """What one node reports, with names instead of IDs and keys. It omits random outcomes, such as who is elected."""

    state: str | None
    service: str | None = None
    recoveries: int | None = None
    knows_primary: bool = False
    configuration: frozenset[str] = frozenset()
    rows: frozenset[tuple[str, str]] = frozenset()
    open_to_clients: bool | None = None
    has_last_write: bool | None = None
    """Whether the node knows that the last write is committed."""
    created_after_last_write: bool | None = None
    """Whether its service was created on a ledger that holds the last write."""
    removable: frozenset[str] = frozenset()
    previous: str | None = None
    """The node that created the service before this one."""
    store_not_ready: bool = False


class Consortium(Protocol):
    """The events that a script can apply to nodes, which it identifies by name."""

    async def start(self, name: str) -> None: ...
    async def join(self, name: str, target: str) -> None: ...
    async def open(self) -> None: ...
    async def change(self, *, trust: Iterable[str] = (), remove: Iterable[str] = ()) -> None: ...
    async def write(self) -> None: ...
    async def kill(self, *names: str) -> None: ...
    async def cut(self, name: str) -> None: ...
    async def heal(self) -> None: ...
    async def recover(self, name: str, of: str) -> None: ...
    async def submit_shares(self) -> None: ...
    async def delete_row(self, name: str) -> None: ...


def observed(
    responses: NodeAnswers, names: dict[str, str], services: dict[str, str], last_write: TxID | None
) -> Observed:
    """Summarise a node's responses. `names` maps node IDs to node names, and `services` maps public keys to them."""
    state = responses.startup_state(Command.JOIN)  # Only joiners are observed before they are in a service.
    if responses.network is None or responses.consensus is None:
        return Observed(state, store_not_ready=responses.store_not_ready)
    commit, created = responses.commit, responses.network.create_tx_id
    return Observed(
        state=state,
        service=responses.network.service_status,
        recoveries=responses.network.recovery_count,
        knows_primary=responses.network.primary_id is not None,
        configuration=frozenset(names[one] for one in responses.consensus.configs[-1].nodes)
        if responses.consensus.configs
        else frozenset(),
        rows=frozenset((names[row.node_id], row.status) for row in responses.nodes),
        open_to_clients=responses.ready_app,
        has_last_write=commit is not None and commit >= last_write if last_write is not None else None,
        created_after_last_write=created is not None and created > last_write if last_write is not None else None,
        removable=frozenset(names[one] for one in responses.removable),
        previous=services[responses.previous_identity_key] if responses.previous_identity_key is not None else None,
    )


def differences(simulated: dict[str, Observed], model: dict[str, Observed]) -> list[str]:
    """Return one line for each field in which the simulator and the model differ."""
    if simulated.keys() != model.keys():
        return [f"simulated {sorted(simulated)}, model {sorted(model)}"]
    return [
        f"{name}.{key.name}: simulated {getattr(simulated[name], key.name)}, model {getattr(model[name], key.name)}"
        for name in simulated
        for key in fields(Observed)
        if getattr(simulated[name], key.name) != getattr(model[name], key.name)
    ]


@dataclass
class Model:
    """Drives the model, which settles immediately after each event."""

    ccf: Ccf = field(default_factory=Ccf)
    last_write: TxID | None = None

    def _leading(self) -> Process:
        [leader] = filter(None, (self.ccf.leader(key) for key in self._services()))
        return leader

    def _services(self) -> set[str | None]:
        return {ccf_model.service_of(p.log) for p in self.ccf.processes.values() if p.runs and p.log}

    def _settle(self) -> None:
        for _ in range(TICKS):
            self.ccf.tick()

    async def start(self, name: str) -> None:
        self.ccf.start(name, Generation(0))
        self._settle()

    async def join(self, name: str, target: str) -> None:
        certificate = f"PEM {ccf_model.service_of(self.ccf.processes[target].log)}"
        self.ccf.join(name, self.ccf.processes[target].pod, certificate, Generation(0))
        self._settle()

    async def open(self) -> None:
        leader = self._leading()
        recovering = ccf_model.status_of(leader.log) == ccf_model.RECOVERING
        self.ccf.change_status(leader, ccf_model.WAITING if recovering else ccf_model.OPEN)
        self._settle()

    async def change(self, *, trust: Iterable[str] = (), remove: Iterable[str] = ()) -> None:
        leader = self._leading()
        added = {self.ccf.processes[name].node_id for name in trust}
        gone = {self.ccf.processes[name].node_id for name in remove}
        self.ccf.change_nodes(leader, (leader.nodes() | added) - gone)
        self._settle()

    async def write(self) -> None:
        leader = self._leading()
        seqno, entry = self.ccf.write(leader)
        self.last_write = TxID(entry.view, seqno)
        self._settle()

    async def kill(self, *names: str) -> None:
        for process in [self.ccf.processes[name] for name in names]:
            process.alive = False
        self._settle()

    async def cut(self, name: str) -> None:
        self.ccf.processes[name].side = 1
        self._settle()

    async def heal(self) -> None:
        for process in self.ccf.processes.values():
            process.side = 0
        self._settle()

    async def recover(self, name: str, of: str) -> None:
        base = self.ccf.processes[of].log
        self.ccf.recover(name, base, Generation(len(base)))
        self._settle()

    async def submit_shares(self) -> None:
        leader = self._leading()
        self.ccf.begin_reading(leader, 1)
        self._settle()

    async def delete_row(self, name: str) -> None:
        self.ccf.rows_gone.add(self.ccf.processes[name].node_id)
        self._settle()

    def observe(self) -> dict[str, Observed]:
        """Return what each running node reports."""
        names = {p.node_id: p.pod for p in self.ccf.processes.values()}
        services = {ccf_model.digest(f"service of {pod}"): pod for pod in self.ccf.processes}
        return {
            p.pod: observed(self.ccf.answers(p), names, services, self.last_write)
            for p in self.ccf.processes.values()
            if p.alive
        }


@dataclass
class Simulated:
    """Drives simulated nodes, which need real time to settle."""

    sandbox: Sandbox
    last_write: TxID | None = None
    services: dict[str, str] = field(default_factory=dict)
    dead: set[str] = field(default_factory=set)
    previous_certificate: str | None = None

    @property
    def living(self) -> dict[str, RunningNode]:
        return {name: one for name, one in self.sandbox.nodes.items() if name not in self.dead}

    async def name_of_leader(self) -> str:
        leader = await self._leading()
        return next(name for name, node in self.sandbox.nodes.items() if node is leader)

    async def _leading(self) -> RunningNode:
        """Wait for the node that most running nodes report as the primary, and return it."""
        found: list[RunningNode] = []

        async def agreed() -> bool:
            responses = [(await self._ask(one)).network for one in self.living.values()]
            ids = [one.primary_id for one in responses if one is not None and one.primary_id is not None]
            most = max(ids, key=ids.count, default="")
            found[:] = [one for one in self.living.values() if one.node.node_id == most]
            return bool(found) and 2 * ids.count(most) >= len(ids)

        await until(agreed)
        return found[0]

    async def _ask(self, one: RunningNode) -> NodeAnswers:
        host, _, port = one.node.address("operator").rpartition(":")
        return await ask(host, int(port), expected_node_id=None, timeout=5.0)

    async def _record_service(self, name: str) -> None:
        one = self.sandbox.nodes[name]
        await self.sandbox.serving(one)
        network = (await self._ask(one)).network
        assert network is not None
        self.services[network.service_key] = name

    async def start(self, name: str) -> None:
        await self._record_service((await self.sandbox.start(name)).name)

    async def join(self, name: str, target: str) -> None:
        await self.sandbox.join(name, self.sandbox.nodes[target])

    async def open(self) -> None:
        leader = await self._leading()
        if self.previous_certificate is None:
            await self.sandbox.activate(leader)
        await self.sandbox.open(leader, previous=self.previous_certificate)

    async def change(self, *, trust: Iterable[str] = (), remove: Iterable[str] = ()) -> None:
        valid_from = certificate_time(time.time())
        actions = [transition_node_to_trusted(self.sandbox.nodes[one].node.node_id, valid_from) for one in trust]
        actions += [remove_node(self.sandbox.nodes[one].node.node_id) for one in remove]
        await self.sandbox.propose(await self._leading(), *actions)

    async def write(self) -> None:
        passed = await self.sandbox.propose(await self._leading(), trigger_ledger_chunk())
        assert passed.transaction_id is not None
        self.last_write = TxID.parse(passed.transaction_id)

    async def kill(self, *names: str) -> None:
        for one in [self.sandbox.nodes[name] for name in names]:
            one.node.kill()
            self.dead.add(one.name)

    async def cut(self, name: str) -> None:
        apart = self.sandbox.nodes[name]
        for one in self.living.values():
            if one is not apart:
                one.node.links.cut.add(apart.node.node_id)
                apart.node.links.cut.add(one.node.node_id)

    async def heal(self) -> None:
        for one in self.living.values():
            one.node.links.cut.clear()

    async def recover(self, name: str, of: str) -> None:
        old = self.sandbox.nodes[of]
        self.previous_certificate = (old.directory / "service_cert.pem").read_text()
        await self.sandbox.recover(name, self.previous_certificate, ledger=old.ledger)
        await self._record_service(name)

    async def submit_shares(self) -> None:
        await self.sandbox.submit_shares(await self._leading())

    async def delete_row(self, name: str) -> None:
        leader = await self._leading()
        host, _, port = leader.node.address("operator").rpartition(":")
        await remove_row(host, int(port), leader.node.node_id, self.sandbox.nodes[name].node.node_id)

    async def quiet(self) -> bool:
        """Return whether every node that knows a primary has committed all its entries."""
        for one in self.living.values():
            responses = await self._ask(one)
            primary = responses.network.primary_id if responses.network is not None else None
            if primary is not None and (
                responses.commit is None or responses.commit.seqno != one.node.store.current.seqno
            ):
                return False
        return True

    async def observe(self) -> dict[str, Observed]:
        """Return what each running node reports."""
        names = {one.node.node_id: name for name, one in self.sandbox.nodes.items()}
        return {
            name: observed(await self._ask(one), names, self.services, self.last_write)
            for name, one in self.living.items()
        }
