"""Generates random histories of member agents. A seed determines a history completely."""

from dataclasses import replace
from random import Random

from ccf_operator.agent.settings import Mode
from model.agent_model import Violation, World, require


class History:
    """Lets a hostile cluster choose events. It favours those that lead to a signature, so that it finds deep states."""

    def __init__(self, seed, world=None):
        self.seed, self.random = seed, Random(seed)
        self.delays = Random(f"delays {seed}")  # It has its own sequence, so that known seeds keep their events.
        self.world = world or self._random_world()
        self.crash_rate = self.random.choice([0.0, 0.1, 0.3])
        self.log = []

    def _random_world(self):
        random = self.random
        members = random.choice([3, 3, 4, 5])
        threshold = random.choice([members // 2 + 1] * 4 + [members // 2, random.randint(1, members)])
        choices = {
            "old_service_down_for": random.choice([0.0, 0.0, 5.0]),
            "accept_minority_threshold": random.random() < 0.25,
            "max_blind_time": random.choice([None, None, None, 30.0]),
        }
        world = World(members, threshold, choices)
        for agent in world.agents:
            if random.random() < 0.08:
                agent.settings = replace(agent.settings, mode=Mode.OBSERVE)
            if random.random() < 0.95:
                agent.poll()
        return world

    def attack(self, length=20):
        weights = {
            self.show: 6,
            self.fork: 4,
            self.split: 2,
            self.revive: 2,
            self.overtake: 1,
            self.write: 2,
            self.kill: 1,
            self.elect: 1,
            self.corrupt: 1,
            self.trust: 1,
            self.step: 2,
            self.found: 0.5,
            self.miss: 1,
            self.lose_key: 0.5,
        }
        try:
            for event in self.random.choices(list(weights), list(weights.values()), k=length):
                self.log.append(f"{event.__name__} {event()}")
        except Violation as violation:
            violation.add_note(
                "\n".join([f"History({self.seed}).attack() failed in {event.__name__} after:", *self.log])
            )
            raise
        return self.world

    def _service(self):
        return self.random.choice(self.world.services[-self.random.choice([1, 2, 3, 0]) :])

    def _agents(self):
        agents = self.world.agents
        return self.random.sample(agents, self.random.choice([len(agents), self.random.randint(1, len(agents))]))

    def poll(self, agents, rounds):
        """Let the agents poll. They crash at random steps, and their messages can be delayed or lost."""
        world, random, down = self.world, self.random, set()
        for agent in agents * rounds:
            if agent in down:
                continue
            if self.delays.random() < 0.2:
                self._connect_slowly(agent)
            world.clock += random.choice([0.1, 1.0, 3.0])
            while agent.step():
                if agent.position != "reading" and random.random() < self.crash_rate:
                    agent.crash()
                    if random.random() < 0.4:
                        down.add(agent)
                    break
            while world.in_flight and random.random() < 0.85:
                world.deliver(random.randrange(len(world.in_flight)))
            if world.in_flight and random.random() < 0.1:
                world.in_flight.pop()

    def _connect_slowly(self, agent):
        """A hidden service can answer these early probes, and be hidden again when the poll connects."""
        old, was_hidden = agent.follows, agent.follows.hidden
        old.hidden = was_hidden and self.delays.random() < 0.5
        agent.probe_while_connecting()
        old.hidden = was_hidden

    def show(self, service=None):
        service, agents, rounds = service or self._service(), self._agents(), self.random.randint(1, 4)
        service.alive = True
        for agent in agents:
            agent.route = service
        self.poll(agents, rounds)
        return f"{service.name} to agents {[self.world.agents.index(one) for one in agents]} for {rounds} rounds"

    def fork(self):
        random = self.random
        previous = random.choice([self._service(), random.choice(self.world.agents).follows])
        length = len(previous.ledger)
        keep = length if random.random() < 0.75 else random.randint(previous.created.tx_id.seqno, length)
        for service in self.world.services:
            if random.random() < 0.9:
                service.hidden, service.alive = True, service.alive and random.random() < 0.5
        return f"{previous.name} at seqno {keep}, and show {self.show(self.world.start(previous, keep))}"

    def split(self):
        """Recover one service twice, get votes for both forks, and then collect shares from different agents."""
        world, random = self.world, self.random
        previous = random.choice(world.agents).follows
        for service in world.services:
            service.hidden = True
        forks = [world.start(previous), world.start(previous)]
        for fork in forks:
            fork.hidden = True
            # Members can vote without an agent, and a vote alone must never be enough.
            fork.status = random.choice(["Recovering", *["WaitingForRecoveryShares"] * 3])
            agents = random.sample(world.agents, random.choice([world.threshold, random.randint(1, world.members)]))
            for agent in agents:
                agent.route = fork
            self.poll(agents, random.randint(1, 3))
            if random.random() < 0.3:
                self.trust()
        return f"{previous.name} into {[fork.name for fork in forks]}"

    def miss(self):
        """Let members open several recoveries by hand. Each may lose entries, and then reuse their TxIDs."""
        random = self.random
        first = service = random.choice(self.world.agents).follows
        for _ in range(random.randint(2, 3)):
            service.alive = random.random() < 0.1
            keep = None if random.random() < 0.7 else random.randint(service.created.tx_id.seqno, len(service.ledger))
            service = self.world.start(service, keep)
            service.by_hand = True
            service.open()
        if random.random() < 0.2:
            service.flaws.add("node")
        return f"the recoveries of {first.name}, and show {self.show(service)}"

    def lose_key(self):
        """Restart an agent without its key, or give the key back."""
        agent = self.random.choice(self.world.agents)
        agent.has_key = not agent.has_key
        agent.crash()
        return f"agent {self.world.agents.index(agent)} has its key: {agent.has_key}"

    def revive(self):
        service = self.random.choice(self.world.agents).follows
        service.hidden = self.random.random() < 0.5
        return self.write(service)

    def overtake(self):
        """Let the parent of the newest service commit a TxID that the child used too, and then recover the child."""
        child = self.world.services[-1]
        if (parent := child.previous) is None or parent.status != "Open":
            return "nothing"
        parent.view = max(parent.view, child.view)
        parent.commit()
        shown = self.show(parent)
        parent.alive = child.alive = False
        return f"{shown}, and show {self.show(self.world.start(child))}"

    def write(self, service=None):
        service = service or self._service()
        if service.status == "Open":
            service.commit()
        return f"on {self.show(service)}"

    def kill(self):
        (service := self._service()).alive = False
        self.poll(self._agents(), 1)
        return service.name

    def elect(self):
        (service := self._service()).elect()
        return service.name

    def corrupt(self):
        (service := self._service()).flaws ^= {self.random.choice(["node", "rules", "proposal"])}
        return f"{service.name} {sorted(service.flaws)}"

    def found(self):
        """Start an unrelated service with the same members and the same first TxIDs. It may open and be recovered."""
        service = self.world.start()
        if self.random.random() < 0.8:
            service.open()
            if self.random.random() < 0.7:
                service = self.world.recover(service)
        return self.show(service)

    def trust(self):
        """Let a member name any service, and often the earlier one again."""
        agent, service = self.random.choice(self.world.agents), self._service()
        earlier = agent.follows
        agent.trust(service)
        if self.random.random() < 0.6:
            agent.trust(service := earlier)
        agent.route, service.alive = service, True
        agent.poll()
        return f"{service.name} at agent {self.world.agents.index(agent)}"

    def step(self):
        """Leave an agent in the middle of a poll, so that it later acts on what it read now."""
        agent = self.random.choice(self.world.agents)
        agent.step()
        if self.random.random() < 0.3:
            agent.crash()
        return f"agent {self.world.agents.index(agent)}"


def recover_honestly(seed):
    """Run two recoveries with enough agents, and with crashes, elections and winners that die before any share."""
    random = Random(seed)
    members = random.randint(3, 5)
    threshold = random.randint(members // 2 + 1, members)
    world = World(members, threshold, {"old_service_down_for": random.choice([0.0, 3.0]), "poll_interval": 5.0})
    history, agents = History(seed, world), random.sample(world.agents, random.randint(threshold, members))
    service = world.first
    absent = [agent for agent in world.agents if agent not in agents]
    for agent in absent:
        agent.poll()
    for _ in range(2):
        service.commit()
        for agent in agents:
            agent.poll()
        successor = world.recover(service)
        for _ in range(random.randint(0, 4)):
            history.poll(random.sample(agents, random.randint(1, len(agents))), 1)
            if random.random() < 0.3:
                successor.elect()
            released = any(agent.state.stage_of(successor.identity.key) == "ShareReleased" for agent in agents)
            if random.random() < 0.4 and not released:
                successor = world.recover(service)
        for _ in range(40):
            world.clock += 2.0
            for agent in agents:
                agent.poll()
                world.deliver_all()
            if all(agent.follows is successor for agent in agents):
                break
        require(successor.status == "Open", "the service opens")
        require(all(agent.follows is successor for agent in agents), "every agent follows the open service")
        require(all(agent.served() is successor for agent in agents), "every agent can serve the new certificate")
        service = successor
    for agent in absent:
        agent.crash()
        agent.poll()
        require(agent.follows is service, "an agent that missed both recoveries catches up")
