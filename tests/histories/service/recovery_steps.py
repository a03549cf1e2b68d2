"""Steps for the histories in which a recovery waits for its joiners."""

import re

import pytest

from model.governed import GovernedHistory
from model.history import History
from model.steps.scenarios import is_awaiting_members, kill, reconcile_until

BOTH = pytest.mark.parametrize("kind", [History, GovernedHistory], ids=["members only", "operator member"])


def with_candidates(kind=History, nodes=3, **spec):
    history = kind(nodes, storage={"durability": "Synchronous"}, **spec)
    history.settle()
    history.open()
    history.settle()
    history.write()
    kill(history)
    reconcile_until(history, lambda: history.status.attempt and len(history.processes()) == nodes)
    return history


def wait(history, seconds):
    """Let the operator work for this long, or until it asks the members."""
    began = history.now
    while (history.now - began).total_seconds() < seconds and not is_awaiting_members(history):
        history.reconcile()
        history.reconcile()
        history.pass_time(12)


def set_nodes(history, nodes):
    history.spec = history.spec.model_copy(update={"nodes": nodes})
    history.generation += 1


def replace_as_advised(history, advice=None):
    """Run the `kubectl ccf replace` commands of the status, or those of earlier `advice`."""
    named = re.findall(r"kubectl ccf replace \S+ (\S+)", advice or history.status.next_step)
    history.roll_out(replace=[*history.spec.rollout.replace, *named])


def joined(history):
    return sum(record.joined_at is not None for record in history.status.live_nodes() if record.stop is None)
