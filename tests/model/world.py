"""A simulated network for tests that span many reconciles. Tests refer to its pods and PVCs by name."""

from collections.abc import Iterator, MutableMapping
from dataclasses import dataclass
from datetime import datetime

from ccf_operator.api.attempt_status import Attempt
from ccf_operator.api.decision import Action, CCFRecoveryDecisionSpec
from ccf_operator.api.service_status import Verdict
from ccf_operator.api.spec import CCFNetworkSpec
from ccf_operator.api.status import NetworkStatus, Phase
from ccf_operator.domain import effects as fx
from ccf_operator.domain.decide import Plan
from ccf_operator.domain.observation import DecisionView, Observation
from ccf_operator.model import labels
from ccf_operator.model.txid import TxID
from model.ccf_model import Ccf, Entry, Process, digest, last_tx_id, service_of, status_of
from model.history import History
from model.kubernetes_model import FIRST_UID, Claim, Machine, Pod, Scanner

UID = FIRST_UID

__all__ = ["UID", "Service", "World", "digest"]


class _RecordingHistory(History):
    """A history that records the results of decisions, and the pods that were deleted while CCF was running."""

    def __init__(self, nodes: int, machines: int, **spec: object) -> None:
        super().__init__(nodes, machines, **spec)
        self.answered: dict[str, list[tuple[str, str]]] = {}
        self.deleted_running: list[str] = []

    def carry_out(self, effect: fx.Effect, status: NetworkStatus) -> None:
        if isinstance(effect, fx.AnswerDecision):
            self.answered.setdefault(effect.decision, []).append((effect.state.value, effect.message))
        if isinstance(effect, fx.DeletePod) and any(pod.name == effect.pod for pod in self.processes()):
            self.deleted_running.append(effect.pod)
        super().carry_out(effect, status)


class _Claims(MutableMapping[str, Claim]):
    """The PVCs by name. Deleting an entry counts as a deletion by an administrator."""

    def __init__(self, history: History) -> None:
        self._history = history

    def __getitem__(self, name: str) -> Claim:
        return self._history.cluster.claims[name]

    def __setitem__(self, name: str, claim: Claim) -> None:
        self._history.cluster.claims[name] = claim

    def __delitem__(self, name: str) -> None:
        self._history.lost_claims.add((name, self._history.cluster.claims.pop(name).uid))

    def __iter__(self) -> Iterator[str]:
        return iter(self._history.cluster.claims)

    def __len__(self) -> int:
        return len(self._history.cluster.claims)


@dataclass(frozen=True)
class Service:
    """A CCF service, derived from the logs of its nodes."""

    ccf: Ccf
    key: str

    @property
    def _newest(self) -> Process:
        mine = [p for p in self.ccf.processes.values() if service_of(p.log) == self.key]
        return max(mine, key=lambda p: (p.commit, last_tx_id(p.log)))

    @property
    def commit(self) -> TxID:
        return last_tx_id(self._newest.log[: self._newest.commit])

    @property
    def members(self) -> frozenset[str]:
        return self._newest.nodes()

    @property
    def status(self) -> str | None:
        return status_of(self._newest.log)


class World:
    """A simulated network and its operator.

    Advance it with `settle` and inspect `status`. Inject faults with `kill`, `silence` or `del world.claims[name]`.
    """

    def __init__(self, nodes: int = 3, **spec: object) -> None:
        self.history = _RecordingHistory(nodes, 9, **spec)

    # State

    @property
    def status(self) -> NetworkStatus:
        return self.history.status

    @status.setter
    def status(self, status: NetworkStatus) -> None:
        self.history.status = status

    @property
    def spec(self) -> CCFNetworkSpec:
        return self.history.spec

    @spec.setter
    def spec(self, spec: CCFNetworkSpec) -> None:
        self.history.spec = spec

    @property
    def generation(self) -> int:
        return self.history.generation

    @generation.setter
    def generation(self, generation: int) -> None:
        self.history.generation = generation

    @property
    def now(self) -> datetime:
        return self.history.now

    @now.setter
    def now(self, now: datetime) -> None:
        self.history.now = now

    @property
    def deleting(self) -> bool:
        return self.history.deleting

    @deleting.setter
    def deleting(self, deleting: bool) -> None:
        self.history.deleting = deleting

    @property
    def gone(self) -> bool:
        return self.history.gone

    @property
    def claims(self) -> _Claims:
        return _Claims(self.history)

    @property
    def pods(self) -> dict[str, Pod]:
        return self.history.cluster.pods

    @property
    def scanners(self) -> dict[str, Scanner]:
        return self.history.cluster.scanners

    @property
    def machines(self) -> dict[str, Machine]:
        return self.history.cluster.machines

    @property
    def annotations(self) -> dict[str, dict[str, str]]:
        """The annotations of each PVC that has any."""
        return {name: claim.annotations for name, claim in self.claims.items() if claim.annotations}

    @property
    def ledgers(self) -> dict[tuple[str, int], list[Entry]]:
        """The ledger entries in each generation of each volume."""
        return {
            (name, number): list(generation.entries)
            for name, claim in self.claims.items()
            for number, generation in claim.generations.items()
        }

    @property
    def answered(self) -> dict[str, list[tuple[str, str]]]:
        return self.history.answered

    @property
    def deleted_running(self) -> list[str]:
        return self.history.deleted_running

    @property
    def services(self) -> list[Service]:
        """Every service that was ever created, including those of candidates, oldest first."""
        made = {digest(f"service of {name}") for name in self.history.ccf.processes}
        keys = (e.service for p in self.history.ccf.processes.values() for e in p.log if e.service in made)
        return [Service(self.history.ccf, key) for key in dict.fromkeys(keys) if key is not None]

    @property
    def service(self) -> Service:
        assert self.status.service.public_key is not None
        return Service(self.history.ccf, self.status.service.public_key)

    @property
    def recovering(self) -> Service:
        """The service of the winner."""
        assert self.attempt.winner is not None
        return Service(self.history.ccf, self.attempt.winner.public_key)

    @property
    def attempt(self) -> Attempt:
        """The attempt in progress; there must be one."""
        assert self.status.attempt is not None
        return self.status.attempt

    def observe(self) -> Observation:
        return self.history.observe()

    def phase(self) -> Phase:
        return self.status.phase

    def verdict(self) -> Verdict:
        return self.status.quorum.verdict

    def serving(self) -> list[str]:
        marked = {pod.name for pod in self.pods.values() if pod.labels.get(labels.TRAFFIC) == "true"}
        return [name for name in self.living() if name in marked]

    def living(self) -> list[str]:
        return sorted(pod.name for pod in self.history.processes())

    def primary_of(self, service: Service) -> str | None:
        leader = self.history.ccf.leader(service.key)
        return leader.node_id if leader is not None else None

    # Reconciles and faults

    def step(self, crash_after: int | None = None) -> Plan:
        """Run one reconcile. With `crash_after`, the operator crashes after that many effects."""
        plan = self.history.reconcile(stop_after=crash_after)
        self.history.late.clear()
        return plan

    def settle(self, limit: int = 80) -> None:
        """Reconcile until nothing changes."""
        self.history.settle(limit)

    def running(self) -> World:
        """Create the network, open its service, and reconcile until nothing changes."""
        self.settle()
        self.open()
        self.settle()
        return self

    def kill(self, *pods: str) -> None:
        for name in pods:
            self.history.kill(name)
        self.history.pass_time(0)

    def silence(self, *pods: str) -> None:
        for name in pods:
            self.history.process(name).mute = True

    def unsilence(self, *pods: str) -> None:
        for name in pods:
            self.history.process(name).mute = False

    def change_boot_ids(self) -> None:
        """Change the boot ID of every Kubernetes node, as if all had rebooted since the last reconcile."""
        for machine in self.machines.values():
            machine.boot += 1

    def forget_annotations(self) -> None:
        for claim in self.claims.values():
            claim.annotations.clear()

    def delete(self) -> None:
        """Delete the CCFNetwork. Its pods terminate and are released, and its PVCs remain."""
        self.deleting = True
        for _ in range(20):
            if self.gone:
                return
            self.step()
        raise AssertionError("the deletion hangs")

    def recreate(self) -> None:
        """Apply the same manifest again, which creates a CCFNetwork with a new UID and no status."""
        self.history.cluster.network_uid = "f" + self.history.cluster.network_uid[1:]
        self.history.deleting = self.history.gone = False
        self.history.cluster.identity = None
        self.history.lose_status()

    def lose_status(self) -> None:
        """Erase the status of the CCFNetwork."""
        self.history.lose_status()

    # Actions of members and clients

    def open(self) -> None:
        self.history.open()
        self.history.pass_time(0)

    def write(self, count: int = 1) -> TxID:
        """Commit transactions in the open service, and return the last TxID."""
        return self.write_to(self.service, count)

    def write_to(self, service: Service, count: int = 1) -> TxID:
        for _ in range(count):
            leader = self.history.ccf.leader(service.key)
            assert leader is not None, "nobody leads it"
            self.history.ccf.write(leader)
            self.history.record_committed(leader)
        return service.commit

    def accept(self) -> None:
        """The members accept the recovered service of the winner and submit their shares."""
        self.vote()
        self.submit()
        self.decrypted()

    def vote(self) -> None:
        assert self.recovering.status == "Recovering"
        self.history.accept()
        self.history.pass_time(0)

    def submit(self) -> None:
        """The members submit their shares; every node begins to decrypt its ledger."""
        leader = self._recovering_leader()
        assert status_of(leader.log) == "WaitingForRecoveryShares", "it takes no shares"
        assert not leader.decrypted, "it takes no shares any more"
        assert not leader.reading, "it takes no shares while it reads"
        self.history.submit_shares(reading=10**9)

    def decrypted(self) -> None:
        self._end_of_reading()
        self.history.pass_time(0)

    def kill_primary_before_opening_commits(self) -> None:
        """The primary has decrypted and dies before the opening is committed (CCF facts §8.8)."""
        leader = self._end_of_reading()
        self.kill(leader.pod)

    def trust(self, name: str, *, remove: str | None = None) -> None:
        """The members trust a pending node and remove another, in one proposal."""
        leader = self.history.leader()
        assert leader is not None
        gone = {digest(remove)} if remove is not None else set()
        self.change_members((leader.nodes() | {digest(name)}) - gone)

    def change_members(self, nodes: frozenset[str]) -> None:
        leader = self.history.leader()
        assert leader is not None
        self.history.ccf.change_nodes(leader, nodes)
        self.history.pass_time(0)

    def decide(self, action: Action, token: str, *, volume: str | None = None, reason: str | None = None) -> str:
        """Create a CCFRecoveryDecision as an administrator, and return its name."""
        if action is Action.START:
            self.history.given_up.add(self.status.service.public_key)
        name = f"decision-{len(self.history.decisions)}"
        spec = CCFRecoveryDecisionSpec(network="bank", token=token, action=action, volume=volume, reason=reason)
        self.history.decisions.append(DecisionView(name, f"uid-{name}", self.now, spec, "kubectl-create"))
        return name

    def answer(self, decision: str) -> str:
        """Return the state of a decision, and check that the operator never reported a different one."""
        states = {state for state, _ in self.answered[decision]}
        assert len(states) == 1, f"{decision} was answered {self.answered[decision]}"
        return states.pop()

    def _recovering_leader(self) -> Process:
        leader = self.history.recovering_leader()
        assert leader is not None
        return leader

    def _end_of_reading(self) -> Process:
        leader = self._recovering_leader()
        assert leader.reading, "nobody reads"
        for process in sorted(self.history.ccf.group(leader), key=lambda p: p.leads):
            self.history.ccf.end_of_reading(process)
        return leader
