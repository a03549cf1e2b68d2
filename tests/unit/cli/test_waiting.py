"""Tests when `create` and `reopen` stop waiting for the operator, and which signals cancel a wait."""

import signal
import subprocess
import sys

import pytest

from ccf_operator.api.reasons import Reason
from ccf_operator.cli.cluster.kubectl import Kubectl
from ccf_operator.cli.cluster.waiting import Progress, is_serving
from ccf_operator.cli.commands.new_network import has_started
from ccf_operator.cli.commands.reopen import can_continue
from ccf_operator.cli.display.terminal import console
from ccf_operator.cli.errors import Failure
from support.cli import phases
from support.cli.kubectl_stub import stub


def status_of(world):
    return phases.observe(world()).network.status


def test_create_waits_until_the_service_can_be_opened():
    worlds = (phases.creating, phases.awaiting_open, phases.running)
    assert [has_started(status_of(world)) for world in worlds] == [False, True, True]


def test_create_stops_if_the_volumes_of_a_previous_network_exist():
    with pytest.raises(Failure) as raised:
        has_started(status_of(phases.volumes_found))
    assert "recovery ignore" in raised.value.fix


@pytest.mark.parametrize("world", [phases.ending, phases.suspected, phases.recovering, phases.awaiting_approval])
def test_reopen_waits_until_the_operator_requests_the_vote(world):
    assert not can_continue(status_of(world), None)


def test_reopen_submits_a_share_only_to_the_accepted_attempt_that_got_the_vote():
    status = status_of(phases.awaiting_members)
    number = status.attempt.number
    assert can_continue(status, None)
    assert not can_continue(status, number)
    accepted = status.model_copy(update={"reason": Reason.RECOVERY_SHARES})
    assert can_continue(accepted, number)
    with pytest.raises(Failure, match="has replaced it"):
        can_continue(accepted, number - 1)


def test_reopen_stops_waiting_if_other_members_have_opened_the_service():
    assert can_continue(status_of(phases.recovered), 1)


def test_reopen_refuses_a_new_service():
    with pytest.raises(Failure, match="never been open"):
        can_continue(status_of(phases.awaiting_open), None)


async def test_wait_shows_the_next_step_of_the_administrator_and_times_out(tmp_path, monkeypatch, capsys):
    kubectl, network = stub(tmp_path), phases.network_object(phases.awaiting_approval())
    kubectl.put("ccfnetworks", network)
    monkeypatch.setenv("KUBECTL", kubectl.program)
    with pytest.raises(Failure, match="Timed out"):
        await Progress(Kubectl(), network["metadata"]["name"], console(), 0).until("the service", is_serving)
    assert "recovery approve" in capsys.readouterr().out


SIGNALLED = """
import asyncio, signal, sys, typer
from ccf_operator.cli.cluster.waiting import cancelled_by_termination

ignored, handled = map(int, sys.argv[1:])
signal.signal(ignored, signal.SIG_IGN)
signal.signal(handled, signal.SIG_DFL)

async def wait():
    with cancelled_by_termination():
        signal.raise_signal(ignored)
        signal.raise_signal(handled)
        await asyncio.Event().wait()

try:
    asyncio.run(wait())
except typer.Exit as end:
    sys.exit(end.exit_code)
"""


@pytest.mark.component
@pytest.mark.parametrize(("ignored", "handled"), [(signal.SIGHUP, signal.SIGTERM), (signal.SIGTERM, signal.SIGHUP)])
def test_only_a_signal_that_was_not_ignored_cancels_a_wait(ignored, handled):
    assert subprocess.call([sys.executable, "-c", SIGNALLED, str(ignored), str(handled)], timeout=60) == 128 + handled
