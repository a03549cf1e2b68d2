"""The status screen shows how much a joiner still has to receive."""

from dataclasses import replace

import pytest

from model.hang_history import Setup, network
from model.steps.running_service import backups, primary
from support.cli.phases import ObservedNetwork, observe_history
from support.cli.screens import shown


def with_copying_joiner(entries: int):
    """Return a network whose joiner has received this many entries, and the joiner's name."""
    history = network(Setup())
    history.ccf.next_joiners_get = [entries]
    history.kill(backups(history)[0].pod)
    before = primary(history).nodes()
    while primary(history).nodes() <= before:
        history.reconcile()
    for _ in range(30):
        history.write()
    history.reconcile()
    return history, history.status.nodes[-1].name


def row(observed: ObservedNetwork, node: str) -> list[str]:
    return [words for line in shown(observed, 160).splitlines() if (words := line.split())[:1] == [node]][-1]


@pytest.mark.parametrize("reports_commit", [True, False])
def test_joiner_is_shown_as_catching_up_with_what_it_lacks(reports_commit: bool) -> None:
    history, joiner = with_copying_joiner(3)
    observed = observe_history(history)
    if not reports_commit:
        observed.node_answers[joiner] = replace(observed.node_answers[joiner], network=None, commit=None)
    cells = row(observed, joiner)
    assert "catching up" in " ".join(cells)
    assert cells[-1] == str(primary(history).commit - 3)


def test_joiner_that_has_acknowledged_nothing_has_no_lag() -> None:
    """It may be loading a snapshot that covers almost everything."""
    history, joiner = with_copying_joiner(0)
    assert row(observe_history(history), joiner)[-1] == "–"
