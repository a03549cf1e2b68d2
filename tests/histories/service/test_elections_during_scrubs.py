"""Random elections while a full scrub takes its time, followed by the loss of the quorum."""

from dataclasses import replace
from datetime import datetime
from random import Random

import pytest

from ccf_operator.domain.observation import ContainerView
from model.deferred_history import ScrubbedKubernetes, scrubbed
from model.steps.running_service import primary


class SlowDisks(ScrubbedKubernetes):
    """The helper pods that read a volume run, and never finish."""

    def tick(self, now: datetime) -> None:
        readers, self.scanners = self.scanners, {}
        super().tick(now)
        self.scanners = readers


def scrubbing():
    history = scrubbed()
    history.cluster.__class__ = SlowDisks
    observe = history.observe

    def observe_running_readers(*arguments):
        seen = observe(*arguments)
        running = {"phase": "Running", "unschedulable": None, "scanner": ContainerView(running=True)}
        readers = {name: replace(seen.pods[name], **running) for name in history.cluster.scanners}
        return replace(seen, pods={**seen.pods, **readers})

    history.observe = observe_running_readers
    history.pass_time(history.spec.storage.scrub_interval.total_seconds())
    history.reconcile()
    return history


def hold_election(history, random):
    """The primary stalls, and the other nodes are slow to reach each other. All nodes keep running."""
    processes = list(history.ccf.processes.values())
    for side, process in enumerate(processes):
        process.side = side
    for _ in range(random.randint(1, 3)):
        history.pass_time(random.uniform(1, 5))
        history.reconcile()
    assert history.status.quorum.unseen_since is not None
    random.shuffle(processes)
    for process in processes:
        process.side = 0
        history.pass_time(random.uniform(0, 3))
        history.reconcile()


@pytest.mark.parametrize("seed", range(5))
def test_full_scrub_outlasts_elections_and_stops_when_a_recovery_begins(seed):
    history, random = scrubbing(), Random(seed)
    [(name, scrubber)] = history.cluster.scanners.items()
    for _ in range(3):
        view = primary(history).view
        hold_election(history, random)
        history.write()
        history.reconcile()
        assert primary(history).view > view
        assert history.cluster.scanners.get(name) is scrubber

    for pod in random.sample(history.processes(), random.randint(2, 3)):
        history.cluster.kill(pod.name)
    for _ in range(10):
        history.pass_time(1)
        history.reconcile()
        if history.status.attempt is not None:
            break
    assert history.status.attempt is not None
    assert name not in history.cluster.scanners
