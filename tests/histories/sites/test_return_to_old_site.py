"""The runbook's steps for an old site that returns before the members have accepted the failover's service."""

import pytest

from ccf_operator.api.decision import Action
from ccf_operator.contract.archive import Task
from model.steps.scenarios import is_awaiting_members, reconcile_until
from model.steps.site_steps import assert_follows, assert_recovers, change, commit, fence, run, sites


@pytest.mark.parametrize("standby", [False, True])
def test_abort_and_failover_to_the_old_site_keep_what_it_never_archived(standby):
    east, west = sites()
    change(east, standby=standby)
    east.paused_tasks = {Task.ARCHIVE}
    ledger = commit(east)
    fence(east)
    run(west, after=180).fail_over("east")
    reconcile_until(west, lambda: is_awaiting_members(west))
    assert west.status.archive.tx_id.seqno < len(ledger)

    west.decide(Action.ABORT)
    assert (run(run(west)).status.reason, west.cluster.pods) == ("RecoveryPaused", {})
    east.heal()
    run(run(east, after=60)).fail_over("west")
    assert_recovers(east, ledger)
    assert_follows(run(run(west, after=60)))
