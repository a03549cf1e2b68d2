"""A small model of CCF services, and of member agents that run the real decisions, checks and state format on them.

The model keeps its own record of what each agent saw and signed. The invariants use that record, and raise `Violation`.
"""

import json
from collections import Counter
from dataclasses import dataclass, field, replace
from datetime import timedelta
from typing import NamedTuple

from ccf_operator.agent import decide, memory, served_certificate
from ccf_operator.agent.observation import Observation, Problem, missed_service, plan_reads
from ccf_operator.agent.settings import Mode, Settings
from ccf_operator.ccf.governance.state import ProposalState
from ccf_operator.member import agent_state as state
from ccf_operator.member.findings import CheckName, Finding, Result
from ccf_operator.member.opening import opening_actions
from ccf_operator.member.records import ServiceView, Summary
from ccf_operator.model.txid import TxID
from support.consortium import views


class Violation(AssertionError):
    def __init__(self, invariant):
        super().__init__(invariant)
        self.invariant = invariant


def require(holds, invariant):
    if not holds:
        raise Violation(invariant)


class Entry(NamedTuple):
    """A committed transaction. Two services can commit different entries with the same TxID."""

    tx_id: TxID
    author: str


class Service:
    """One service. A flaw is "node" (a trusted node runs other code), "rules" or "proposal" (an extra action)."""

    def __init__(self, name, rules, previous=None, keep=None):
        self.name, self.rules, self.previous = name, rules, previous
        self.identity = views.identity(name)
        self.ancestors = [previous, *previous.ancestors] if previous else []
        self.ledger = previous.ledger[:keep] if previous else []
        self.view = self.ledger[-1].tx_id.view + 2 if previous else 2
        self.created = self.commit()
        self.status = "Recovering" if previous else "Opening"
        self.proposals = dict(previous.proposals) if previous else {}
        self.shares, self.flaws = set(), set()
        self.opening = None
        self.alive, self.hidden = True, False
        self.proposed = 0
        self.by_hand = bool(previous and previous.by_hand)  # Members opened it, or an ancestor, without their agents.

    def commit(self):
        self.ledger.append(Entry(TxID(self.view, len(self.ledger) + 1), self.name))
        return self.ledger[-1]

    def open(self):
        self.status, self.opening = "Open", self.commit()

    def elect(self):
        """Change the view, and roll back whatever the members sent in the current stage."""
        self.view += 1
        if self.status != "Open":
            self.shares.clear()
            self.proposals = {key: replace(one, ballots=frozenset()) for key, one in list(self.proposals.items())[:-1]}
        self.commit()

    def opening_actions(self):
        return (views.opening(self.name, self.previous.name),) if self.previous else None

    def receive(self, member, kind, content):
        """Apply a message as CCF's default constitution does. A late or repeated message changes nothing."""
        if kind == "Propose":
            self.proposed += 1
            key = views.id_of(f"{self.name} {self.proposed}")
            self.proposals[key] = ProposalState(key, member, "Open", frozenset(), content)
        elif kind == "Vote" and content in self.proposals:
            proposal = self.proposals[content]
            self.proposals[content] = proposal = replace(proposal, ballots=proposal.ballots | {member})
            if 2 * len(proposal.ballots) > len(self.rules.members):
                del self.proposals[content]
                if self.status == "Recovering":
                    self.status = "WaitingForRecoveryShares"
        elif kind == "SubmitShare" and self.status == "WaitingForRecoveryShares":
            self.shares.add(member)
        self.commit()
        if self.status == "WaitingForRecoveryShares" and len(self.shares) >= self.rules.recovery_threshold:
            self.open()

    def summary(self):
        return Summary(self.identity, views.id_of("node-0"), self.status, len(self.ancestors), self.created.tx_id)

    def read_view(self, ask):
        nodes = {views.id_of("node-0"): views.virtual("node-0")}
        if "node" in self.flaws:
            nodes[views.id_of("rogue")] = views.virtual("rogue", b"\x66" * 32)
        proposals = tuple(self.proposals.values())
        if "proposal" in self.flaws and self.previous:
            proposals += (views.proposal(*self.opening_actions(), {"name": "set_user", "args": {}}),)
        committed = {entry.tx_id for entry in self.ledger}
        return ServiceView(
            summary=self.summary(),
            previous=self.previous.identity if self.previous else None,
            nodes=nodes,
            governance=replace(self.rules, constitution="changed") if "rules" in self.flaws else self.rules,
            proposals=proposals,
            transactions={tx_id: "Committed" if tx_id in committed else "Invalid" for tx_id in ask},
            encrypted_share=views.SHARE,
        )

    def prove(self, known):
        """Stand for `check_descent`. A receipt shows the author of an entry, but other code can replay any receipt."""
        entries = {Entry(known.tx_id, one.name) for one in self.ancestors if one.identity.key == known.identity.key}
        is_proven = "node" in self.flaws or entries.intersection(self.ledger)
        return Finding(CheckName.LINEAGE, Result.PASSED if is_proven else Result.FAILED, "")

    def witness(self):
        last, proposals = self.ledger[-1].tx_id, frozenset(self.proposals)
        read = {"governance": self.rules, "governance_read_after": last, "open_proposals": proposals}
        return views.witnessed(self.name, tx_id=last, **read)


class Agent:
    """A daemon that can stop between any two steps of a poll. Only `disk` and `times` survive a crash."""

    def __init__(self, world, settings, first):
        self.world, self.settings, self.route = world, settings, first
        self.disk = json.dumps(state.to_document(state.initial_state(first.identity)))
        self.follows, self.commits = first, set()
        self.released = {}  # For each service that was followed, the service that got the share.
        self.last_heard = {}
        self.times = self.witnessed_at = None
        self.first_offered = {}
        self.has_key = True
        self.decision = self.position = None
        self.crash()

    def crash(self):
        if self.position:
            self.world.reached[f"crash after {self.position}"] += 1
        self.state, self.memory = replace(state.from_document(json.loads(self.disk)), times=self.times), memory.Memory()
        self._steps, self.position = iter(()), None
        self.judgement, self.accepted = None, set()

    def step(self):
        """Do the next step, and return whether the poll continues."""
        if self.position is None:
            self._steps = self._poll()
        self.position = next(self._steps, None)
        self._check_served_certificate()
        return self.position is not None

    def poll(self):
        while self.step():
            pass
        return self.decision

    def probe_while_connecting(self):
        """Look for the earlier services before a poll has reached any node."""
        self.memory = memory.note_probes(self.memory, self._observe(None))
        self.world.reached["wait that runs during a slow connection"] += bool(self.memory.silent_since)

    def trust(self, service):
        self.crash()
        self.store(state.trust(self.state, service.identity))
        if self.state.witnessed.tx_id is None:
            self.commits.clear()

    def store(self, new):
        if new != self.state:
            self.disk, self.state = json.dumps(state.to_document(new)), new
            self.times = new.times or self.times
            self.follows = self.world.by_key[new.witnessed.identity.key]
            if tx_id := new.witnessed.tx_id:
                self.commits.add(self.follows.ledger[tx_id.seqno - 1])

    def _poll(self):
        service, observation = self.route, self._observe(self.route if self.route.alive else None)
        flaws = set(service.flaws)
        yield "reading"
        now = views.NOW + timedelta(seconds=self.world.clock)
        self.decision = decision = decide.decide(self.state, observation, self.settings, now, self.memory)
        self._check_witnessing(service, observation, decision)
        self.memory = decision.memory
        self.judgement = served_certificate.judge(self.judgement, decision, observation)
        if decision.verdict == "Witnessing":
            self.accepted = {service}
        elif decision.verdict == "Refused":
            self.world.reached["refusal of the served service"] += service in self.accepted
            self.accepted.discard(service)
        self._check_served_certificate()  # The decision is not on the disk yet.
        self.world.reached.update(f"refusal by {check}" for check in decision.failed_checks)
        self.world.reached[decision.verdict.value] += 1
        yield from self.carry_out(decision, lambda: self._sign(service, flaws, observation, decision))

    def _check_witnessing(self, service, observation, decision):
        follows = self.world.by_key[decision.state.witnessed.identity.key]
        if follows is not self.follows:
            has_history = self.follows in follows.ancestors and self.commits <= set(follows.ledger)
            require(has_history, "a followed service has every witnessed commit")
            self.world.reached["catching up"] += observation.descent is not None
        if service is follows and observation.witnessed:
            self.witnessed_at, self.first_offered = self.world.clock, {}
        elif observation.view:
            self.first_offered.setdefault(service, self.world.clock)

    def served(self):
        """Return the service whose certificate the agent would serve in Observe mode, or None."""
        served = served_certificate.served_identity(Mode.OBSERVE, self.judgement, self.state.witnessed)
        return None if isinstance(served, served_certificate.Withheld) else self.world.by_key[served.key]

    def _check_served_certificate(self):
        if (service := self.served()) is not None:
            require(service.opening is not None, "a served certificate is of an open service")
            require(service in self.accepted, "a served certificate is of the last accepted service")
            require(service is self.follows and self.commits, "a served certificate is on the disk")

    def carry_out(self, decision, sign):
        self.store(decision.state)
        if decision.action != "Nothing":
            yield f"storing for {decision.action}"
            if not self.has_key:
                self.world.reached["key outage during a recovery"] += 1
                return
            sign()
            yield f"signing {decision.action}"

    def _observe(self, service):
        world = self.world
        summary = service.summary() if service else None
        plan = plan_reads(self.state, summary)
        observed = [one for one in world.services if one.alive and (one is service or not one.hidden)]
        view = service.read_view(plan.ask) if plan.view else None
        missed = missed_service(self.state, view)
        asked = {identity.key for identity in (*plan.probe, missed) if identity}
        self.last_heard |= {one: world.clock for one in observed if one is service or one.identity.key in asked}
        return Observation(
            at=world.clock,
            summary=summary,
            view=view,
            descent=service.prove(self.state.witnessed) if missed else None,
            witnessed=service.witness() if plan.witness else None,
            answering={key: ("https://address",) * (world.by_key[key] in observed) for key in asked},
            problem=None if service else Problem.UNREACHABLE,
        )

    def _sign(self, service, flaws, observation, decision):
        require(self.settings.mode is Mode.ACT, "Observe signs nothing")
        require(self.follows in service.ancestors, "only a successor gets a signature")
        require(self.commits and self.commits <= set(service.ledger), "the successor has every witnessed commit")
        require(not flaws, "a flawed service gets no signature")
        silence = observation.at - self.last_heard.get(self.follows, -1e9)
        require(silence >= self.settings.old_service_down_for, "the old service is down")
        if limit := self.settings.max_blind_time:
            require(round(self.first_offered[service] - self.witnessed_at, 3) <= limit, "the blind time is limited")
        content = None
        if decision.action == "SubmitShare":
            for ancestor in service.ancestors[: service.ancestors.index(self.follows) + 1]:
                require(self.released.setdefault(ancestor, service) is service, "one share for each identity")
            self.world.reached["share for a second generation"] += self.follows.previous is not None
            self.world.reached["share for the successor of an unopened service"] += service.previous is not self.follows
        else:
            content = opening_actions(observation.view) if decision.action == "Propose" else decision.proposal_id
            shown = {one.proposal_id: one.actions for one in observation.view.proposals}
            actions = content if decision.action == "Propose" else shown[content]
            require(actions == service.opening_actions(), "only the opening is signed")
        self.world.reached["signature after an abandoned vote"] += bool(
            self.state.current_successors(state.Stage.ABANDONED)
        )
        self.world.in_flight.append((service, self.settings.member_id, decision.action, content))


@dataclass
class World:
    """Starts with one open service, and one agent for each member. `choices` changes each agent's settings."""

    members: int = 3
    threshold: int = 2
    choices: dict = field(default_factory=dict)

    def __post_init__(self):
        members = [views.member(f"member-{index}") for index in range(self.members)]
        self.rules = views.governance(members, recovery_threshold=self.threshold)
        self.services, self.by_key, self.in_flight = [], {}, []
        self.clock, self.reached = 1000.0, Counter()
        self.first = self.start()
        self.first.open()
        base = Settings(Mode.ACT, views.POLICY, old_service_down_for=0.0)
        self.agents = [
            Agent(self, replace(base, member_id=one.member_id, **self.choices), self.first)
            for one in self.rules.members
        ]

    def start(self, previous=None, keep=None):
        """Start a new service, or recover one from the first `keep` entries of another's ledger."""
        service = Service(f"service-{len(self.services)}", self.rules, previous, keep)
        self.services.append(service)
        self.by_key[service.identity.key] = service
        return service

    def recover(self, previous):
        """Do what the operator does: stop every service, recover the complete ledger, and show it to all members."""
        for service in self.services:
            service.alive = False
        successor = self.start(previous)
        for agent in self.agents:
            agent.route = successor
        return successor

    def deliver(self, index=0):
        service, *message = self.in_flight.pop(index)
        if not service.alive:
            return
        was_open = service.opening is not None
        service.receive(*message)
        if service.opening and not was_open and not service.by_hand:
            for other in self.services:
                if other.opening and not other.by_hand and other.ledger[0] == service.ledger[0]:
                    require(other.opening in service.ledger or self._accepts_forks(), "two services never both open")

    def deliver_all(self):
        while self.in_flight:
            self.deliver()

    def _accepts_forks(self):
        return 2 * self.threshold <= self.members and any(one.settings.accept_minority_threshold for one in self.agents)

    def run(self, agents, seconds, latency=0.02):
        """Run the agents concurrently without faults. Each waits as its decisions say, and a step takes `latency`."""
        end, due = self.clock + seconds, dict.fromkeys(agents, self.clock)
        while (at := min(due.values())) < end:
            agent, self.clock = min(due, key=due.get), at
            due[agent] = at + (latency if agent.step() else agent.decision.delay)
            self.deliver_all()
        self.clock = end
