"""A service with a quorum is not Ready while it commits nothing or refuses new connections."""

import json
import shlex
from dataclasses import replace
from datetime import timedelta

import pytest

from ccf_operator.api.ccf_settings import ClientInterface
from ccf_operator.api.status import Phase
from ccf_operator.ccf.node_responses import Sessions
from ccf_operator.cli.cluster.waiting import is_serving
from ccf_operator.cli.drill.original import is_down
from ccf_operator.domain.draft import Draft
from ccf_operator.domain.presentation.availability import has_outage
from model.checks.offered_steps import offered_steps
from model.governed import opened
from model.steps.running_service import backups, living
from model.steps.stalls import (
    FREE,
    FULL,
    READY,
    REFUSING,
    condition,
    report,
    run,
    with_full_nodes,
    with_stuck_backups,
)


@pytest.mark.parametrize("stalled", [with_full_nodes, with_stuck_backups])
def test_stall_is_reported_and_changes_no_node(stalled, wording):
    history = stalled()
    pods = set(history.cluster.pods)
    assert len(run(history, 900, step=60)) == 1
    status = history.status
    assert (status.phase, status.ready_nodes, set(history.cluster.pods)) == (Phase.RUNNING, "3/3", pods)
    assert condition(history, "Stalled") == ("True", status.reason)
    assert is_serving(status) is (stalled is with_full_nodes)
    assert f"{status.message}\n{status.next_step}" == wording


def test_network_is_ready_as_soon_as_it_commits_again():
    history = with_stuck_backups()
    history.heal()
    history.write()
    assert run(history, 1) == {READY}


def test_advised_recovery_ends_stalled_commits():
    history = with_stuck_backups()
    history.start_recovery()
    history.settle()
    history.run_to_completion()
    assert (history.status.recoveries, condition(history)) == (1, READY)
    history.check_nothing_is_lost()


def test_busy_service_with_a_signature_in_flight_records_no_stall():
    history = opened()
    model = history.ccf.answers
    history.ccf.answers = lambda node: replace(model(node), state=replace(model(node).state, last_signed_seqno=10**6))
    for _ in range(15):
        history.write()
        for _ in range(2):
            history.reconcile()
            assert history.status.commit_stall is None
        history.pass_time(5)


@pytest.mark.parametrize("other", [FREE, {}], ids=["has room", "has no metrics"])
def test_network_stays_ready_unless_every_node_is_known_to_be_full(other):
    history = opened()
    report(history, FULL, **{backups(history)[0].pod: other})
    assert run(history, 90) == {READY}


def test_only_interfaces_for_clients_count():
    history = with_full_nodes(FREE | {"partners": Sessions(5, 5)})
    report(history, FREE | {"join": Sessions(5, 5)})
    run(history, 40)
    assert run(history, 70) == {READY}


@pytest.mark.parametrize(("gap", "expected"), [(5, REFUSING), (20, READY)])
def test_leak_with_short_gaps_is_reported_steadily_and_separate_bursts_are_not(gap, expected):
    history, seen = opened(), []
    for sessions, seconds in [(FULL, 20), (FREE, gap)] * 6:
        report(history, sessions)
        seen.append(run(history, seconds))
    assert set().union(*seen[7:]) == {expected}


@pytest.mark.parametrize("after", [FREE, {}], ids=["room", "no metrics"])
def test_reported_limit_ends_after_half_a_minute_without_evidence(after):
    history = with_full_nodes()
    report(history, after)
    assert run(history, 25) == {REFUSING}
    run(history, 15)
    assert (condition(history), history.status.next_step) == (READY, "")


def test_start_in_the_future_restarts_the_minute():
    history = opened()
    report(history, FULL)
    run(history, 30)
    history.status.connection_stall.since += timedelta(hours=8)
    assert run(history, 55) == {READY}
    assert REFUSING in run(history, 15)


def test_advised_limit_rolls_out_without_failing_a_gitops_sync():
    history = opened()
    old = {node.pod for node in living(history)}
    report(history, {"client": Sessions(0, 2000)}, **dict.fromkeys(old, FULL))
    run(history, 70)
    [patch] = offered_steps(history.status.next_step)[-1].commands
    limits = json.loads(shlex.split(patch)[-1])["spec"]["clientInterface"]
    history.spec = history.spec.model_copy(update={"client_interface": ClientInterface(**limits)})
    history.generation += 1
    for _ in range(150):
        history.reconcile()
        assert condition(history, "Stalled")[0] == "False"
        if condition(history) == READY:
            break
        history.pass_time(2)
    assert old.isdisjoint(record.name for record in history.status.nodes if record.serving)


@pytest.mark.parametrize("stalled", [with_full_nodes, with_stuck_backups])
def test_drill_sees_each_stall_that_the_alert_sees(stalled):
    history = stalled()
    assert has_outage(Draft.of(history.observe()))
    assert is_down(history.status)
    assert not is_down(opened().status)
