"""These are the demo's steps. They use only manifests, kubectl, the CCF API and externally injected faults."""

import hashlib
from collections.abc import Callable
from datetime import UTC, datetime

from ccf_operator.api.status import NetworkStatus, Phase
from ccf_operator.ccf.states import TransactionStatus
from ccf_operator.member.records import Witnessed
from ccf_operator.model.txid import TxID
from e2e.demo import manifests, progress_table, timeline
from e2e.demo.agent_pods import OLD_SERVICE_DOWN_FOR, AgentPods
from e2e.demo.agent_watch import AgentWatch
from e2e.demo.consortium_actions import ConsortiumActions
from e2e.demo.formatting import seconds
from e2e.demo.screen import Screen
from e2e.demo.status_diff import Tone
from e2e.demo.status_watch import Follower, Stuck
from e2e.demo.timeline import CREATION, RECOVERY, Who
from e2e.harness.client import Written
from e2e.harness.consortium import NodeInterface, retry
from e2e.harness.faults import LocalCluster
from e2e.harness.network import Network
from e2e.harness.waiting import eventually

START_WITHIN, RECOVER_WITHIN, NOTICE_WITHIN = 300.0, 300.0, 120.0
"""Timeouts in seconds: for pods to start, for a recovery step to finish, and for the operator to detect a change."""


class Scenario:
    """One run of the scenario on one network."""

    def __init__(self, network: Network, agents: AgentPods, screen: Screen) -> None:
        self._network, self._agents, self._screen = network, agents, screen
        self._follower = Follower(network, screen)
        self._consortium = ConsortiumActions(network.consortium, screen)
        self._watch = AgentWatch(agents.audit_logs, screen)
        self._milestones: dict[str, datetime] = {}

    def run(self) -> None:
        """Run every step in an empty namespace. Raises NeedsAdministrator, Stuck, Lost or the error of a step."""
        self._open_network()
        self._start_agents()
        self._write_entries()
        if isinstance(self._network.setting.faults, LocalCluster):
            self._cut_power()
        else:
            self._stop_one_node()
            self._stop_majority()
        self._watch_operator()
        self._watch_agents()
        self._verify_entries()
        self._show_timings()

    def _open_network(self) -> None:
        network = self._network
        self._screen.chapter("Create a network and open it")
        network.create()
        self._mark("applied")
        self._screen.say("kubectl", f"Applied CCFNetwork {network.name} with {network.nodes} nodes.")
        self._screen.say("demo", "The network has the settings and the constitution of: kubectl ccf init --unattended")
        self._follower.until("Waiting for the nodes to join", _in_phase(Phase.AWAITING_OPEN), within=START_WITHIN)
        self._mark("awaitingOpen")
        interface = network.interface()
        self._consortium.activate(interface)
        self._consortium.open(interface)
        self._mark("openVoted")
        self._follower.until("Waiting for every node to be ready", self._serves(0), within=NOTICE_WITHIN)
        self._mark("serves")
        self._screen.say("operator", f"All {network.nodes} nodes are ready.", Tone.GOOD)
        self._consortium.install_app(network.interface())

    def _start_agents(self) -> None:
        self._screen.chapter("Start an agent for each member")
        interface = self._network.interface()
        join_policy = self._retry(
            "Reading the join policy", lambda: interface.ask(lambda client: client.get("/gov/service/join-policy"))
        )
        manifests.create(self._network.kubectl, self._agents.objects(interface.service_certificate, join_policy))
        self._screen.say("kubectl", f"Created the agents. They connect to {self._agents.url}.")
        self._screen.say(
            "demo",
            "The agents' policy accepts the Virtual platform (acceptVirtual). Do not accept it in production. Its "
            "attestation proves nothing, so the cluster's administrator could obtain the shares and decrypt the "
            "ledger. For the same reason, real members run their agents outside this cluster.",
            Tone.ASK,
        )
        self._screen.say(
            "demo", f"The agents sign only after the old service is down for {OLD_SERVICE_DOWN_FOR} (default: 2m)."
        )
        for member, seen in self._wait_for_witnesses("Waiting for the agents to start").items():
            self._screen.say(member, f"The agent witnesses the service with key {seen.identity.key}.", Tone.GOOD)

    def _write_entries(self) -> None:
        self._screen.chapter("Write entries as a client")
        self._write(self._network.interface(), 3)

    def _cut_power(self) -> None:
        faults = self._network.setting.faults
        self._write_last_entries(self._network.interface())
        self._screen.chapter("Cut the power of all Kubernetes nodes")
        self._screen.say(
            "demo", "The network has spec.storage.durability: Synchronous, so committed entries are on the disks."
        )
        self._mark("killed")
        try:
            faults.power_off("all")
            self._screen.say(
                "fault",
                "The power is off. The CCF nodes, the operator and the agents are gone, and so is every write to a "
                "ledger's volume that was only in the page cache.",
                Tone.BAD,
            )
        finally:
            with self._screen.waiting("Waiting for the Kubernetes nodes to boot"):
                faults.power_on("all")
        self._mark("booted")
        self._screen.say("fault", "The power is back, and the Kubernetes nodes are ready.")

    def _stop_one_node(self) -> None:
        self._screen.chapter("Stop one node: the operator replaces it")
        primary = self._network.primary()
        victim = next(name for name in self._network.serving() if name != primary)
        self._kill(victim)
        self._write(self._network.interface(primary), 1)
        self._follower.until("Waiting for the replacement", self._has_replaced(victim), within=START_WITHIN)
        self._screen.say("operator", f"Replaced node {victim}. The operator member needed no votes.", Tone.GOOD)
        self._write_last_entries(self._network.interface(primary))

    def _write_last_entries(self, interface: NodeInterface) -> None:
        kept = self._write(interface, 3)
        self._screen.say("client", f"Transaction {kept.tx_id} is committed, so it must survive the recovery.")
        for member, seen in self._wait_for_witnesses("Waiting for the agents to record it", kept).items():
            self._screen.say(member, f"The agent recorded TxID {seen.tx_id}, and refuses any ledger that lacks it.")

    def _stop_majority(self) -> None:
        self._screen.chapter("Stop two nodes together: the service loses quorum")
        self._kill(self._network.primary(), self._network.backups()[0])
        self._mark("killed")

    def _watch_operator(self) -> None:
        self._follower.until("Waiting for proof that quorum is lost", lambda s: s.attempt, within=NOTICE_WITHIN)
        chosen = self._follower.until(
            "Waiting for the candidates to recover their ledgers",
            lambda s: s.attempt and s.attempt.winner,
            within=RECOVER_WITHIN,
        )
        assert chosen.attempt is not None
        self._screen.progress(progress_table.candidates(chosen.attempt))
        self._follower.until(
            "Waiting for the other candidates to stop and for new nodes to join",
            _was_offered,
            within=RECOVER_WITHIN,
        )

    def _watch_agents(self) -> None:
        self._screen.chapter("The agents check the recovered service and open it")
        self._screen.say("demo", "The demo signs nothing now. It shows the audit log of each member's agent.")
        self._follower.until(
            "Waiting for the agents to open the service",
            self._serves(recoveries=1),
            within=RECOVER_WITHIN,
            meanwhile=self._watch.poll,
        )
        self._mark("servesAgain")
        self._screen.say("operator", f"All {self._network.nodes} nodes are ready again.", Tone.GOOD)

    def _verify_entries(self) -> None:
        self._screen.chapter("Verify that no committed entry is lost")
        network, client = self._network, self._network.client
        before, after = (network.identity()[f"{which}.pem"] for which in ("previous_service_cert", "service_cert"))
        self._screen.say(
            "client", f"The new service certificate is {_fingerprint(after)} (previously {_fingerprint(before)})."
        )
        interface, kept = network.interface(), client.committed[-1]
        state = self._retry("Checking the last transaction", lambda: client.status(interface, kept.tx_id))
        self._expect(
            state == TransactionStatus.COMMITTED, f"Transaction {kept.tx_id} from before the failure is {state}."
        )
        value = self._retry("Reading its entry", lambda: client.read(interface, kept.key))
        self._expect(value == kept.value, f"Its key {kept.key} has the value {value}.")
        missing = self._retry("Reading all entries", lambda: _describe(client.missing(interface)))
        everything = f"All {len(client.committed)} entries are committed and have their original values."
        self._expect(not missing, everything if not missing else f"These entries are missing: {missing}.")
        self._mark("readBack")
        latest = self._write(interface, 1)
        witnesses = self._wait_for_witnesses("Waiting for the agents to follow the recovered service", latest)
        self._watch.poll()
        self._milestones |= self._watch.milestones(network.consortium.threshold)
        for member, seen in witnesses.items():
            signed = self._watch.describe_signed(member)
            self._screen.say(member, f"The agent now witnesses the service with key {seen.identity.key}. {signed}")

    def _show_timings(self) -> None:
        self._screen.chapter("Timings")
        status = NetworkStatus.model_validate(self._network.status())
        milestones = {**timeline.milestones(status.history[0].timeline), **self._milestones}
        self._screen.text("From kubectl apply until the service was ready:")
        self._screen.steps(timeline.steps(CREATION, milestones, "applied"))
        self._screen.text("From the loss of quorum until the last entry was verified:")
        taken = timeline.steps(RECOVERY, milestones, "killed")
        self._screen.steps(taken)
        agents = timeline.share(taken, Who.AGENTS)
        self._screen.text(
            f"The service reopened {seconds((milestones['open'] - milestones['killed']).total_seconds())} after it "
            f"lost quorum, without a manual step. The agents' steps took {seconds(agents)} of that time."
        )

    def _wait_for_witnesses(self, what: str, entry: Written | None = None) -> dict[str, Witnessed]:
        """Return the agents' records as soon as each has a TxID, which must not precede `entry`."""

        def read() -> dict[str, Witnessed]:
            records = self._agents.witnessed()
            for member, seen in records.items():
                if seen.tx_id is None or (entry is not None and seen.tx_id < TxID.parse(entry.tx_id)):
                    raise Stuck(f"The agent of {member} has recorded only TxID {seen.tx_id}.")
            return records

        with self._screen.waiting(what):
            return eventually(what, read, within=START_WITHIN, every=1)

    def _kill(self, *pods: str) -> None:
        self._network.kill(*pods)
        for pod in pods:
            self._screen.say("fault", f"Stopped the CCF process of node {pod}.", Tone.BAD)

    def _write(self, interface: NodeInterface, number: int) -> Written:
        entries = self._retry(
            "Waiting for the entries to be committed", lambda: self._network.client.write(interface, number)
        )
        for entry in entries:
            self._screen.say("client", f"Wrote {entry.key} = {entry.value}. Transaction {entry.tx_id} is committed.")
        return entries[-1]

    def _retry[T](self, what: str, act: Callable[[], T]) -> T:
        with self._screen.waiting(what):
            return retry(what, act, within=NOTICE_WITHIN)

    def _expect(self, fulfilled: bool, text: str) -> None:
        self._screen.say("client", text, Tone.GOOD if fulfilled else Tone.BAD)
        if not fulfilled:
            raise Lost(text)

    def _serves(self, recoveries: int) -> Callable[[NetworkStatus], bool]:
        ready = f"{self._network.nodes}/{self._network.nodes}"
        return lambda s: s.phase is Phase.RUNNING and s.recoveries == recoveries and s.ready_nodes == ready

    def _has_replaced(self, node: str) -> Callable[[NetworkStatus], bool]:
        serves = self._serves(recoveries=0)
        return lambda s: serves(s) and not any(one.name == node and one.serving for one in s.nodes)

    def _mark(self, milestone: str) -> None:
        self._milestones[milestone] = datetime.now(UTC)


class Lost(Exception):
    """A committed entry is missing after the recovery."""


def _in_phase(phase: Phase) -> Callable[[NetworkStatus], bool]:
    return lambda status: status.phase is phase


def _was_offered(status: NetworkStatus) -> bool:
    """Return whether the members were offered the recovered service. The agents can accept it between two polls."""
    is_accepted = status.attempt is not None and status.attempt.timeline.accepted_at is not None
    return status.phase is Phase.AWAITING_MEMBERS or is_accepted or status.recoveries > 0


def _describe(missing: list[Written]) -> str:
    return ", ".join(f"{entry.key} at {entry.tx_id}" for entry in missing)


def _fingerprint(pem: str) -> str:
    return hashlib.sha256(pem.encode()).hexdigest()
