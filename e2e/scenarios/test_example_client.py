"""What the manual's example client sees with `init --unattended` and the manual's policy for member agents."""

import time
from contextlib import ExitStack

import pytest

from e2e.harness.client_events import crash_majority, drain_primary
from e2e.harness.example_clients import Connections, running_application
from e2e.harness.recommended_setup import open_recommended
from e2e.harness.running_agents import documented_settings, running_agents, running_observer


@pytest.mark.alone
@pytest.mark.ccf_release
def test_clients_continue_after_a_drain_and_a_majority_crash_without_a_manual_step(setting, measured, tmp_path):
    bank = open_recommended(setting)
    bank.kubectl.apply(bank.manifest(rollout={"rebalance": "Manual"}))  # The uncordon would start a second rollout.
    bank.write()
    with ExitStack() as stack:
        stack.enter_context(running_agents(bank, **documented_settings(bank)))
        certificate_url = stack.enter_context(running_observer(bank, tmp_path))
        inside = stack.enter_context(running_application(bank, Connections.NEW))
        outside = stack.enter_context(running_application(bank, Connections.KEPT, agent=certificate_url))

        for event in (drain_primary, crash_majority):
            began = time.time()
            event(bank)
            for application in (inside, outside):
                application.wait_for_commits(2, sent_after=time.time())
                assert "Unknown" not in application.uncommitted(began)
            measured(f"longest gap in {event.__name__}", f"{inside.longest_gap(began):.1f} s")
            if event is drain_primary:
                assert bank.status()["recoveries"] == 0
                # The handover itself can refuse a write. Without it, writes fail or wait until the next election.
                failures = inside.failures(began)
                measured("failed new connections in the drain", failures)
                assert not any(failure.startswith(("504", "ReadTimeout")) for failure in failures), failures
                assert len(failures) <= 2, failures

        bank.client.committed += [*inside.committed(), *outside.committed()]
    assert [past.get("approval") for past in bank.status()["history"]] == [None]
    assert bank.missing() == []
