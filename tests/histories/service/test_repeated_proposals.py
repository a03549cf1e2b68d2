"""From CCF 7.0.34, equal actions with an equal time are a replay, even with a new signature."""

import pytest

from ccf_operator.ccf.governance import messages
from ccf_operator.ccf.governance.actions import trigger_snapshot
from ccf_operator.ccf.governance.gov_api import GovernanceError
from histories.service.events import apply_events, event_sequence
from histories.service.replacements import serves_until_rolled_out
from model.consortium import MEMBER
from model.releases import BRIDGE, NEWEST
from model.steps.scenarios import names
from model.upgrade_history import running, snapshots_in


def test_only_the_newest_release_refuses_a_proposal_that_was_signed_again():
    older, newest = running(BRIDGE), running(NEWEST)
    request = messages.proposal([trigger_snapshot()], int(newest.now.timestamp()))
    for history in (older, older, newest):
        history.consortium.recent.submit(history.leader(), MEMBER, request)
    with pytest.raises(GovernanceError, match="ProposalReplay"):
        newest.consortium.recent.submit(newest.leader(), MEMBER, request)


def test_each_rollout_gets_its_snapshot_after_proposals_from_the_future():
    history = running(NEWEST)
    apply_events(history, event_sequence(("future proposals", 0, 7)))
    earliest = history.consortium.recent.earliest_time
    for _ in range(2):
        before = len(snapshots_in(history.leader().log))
        for _ in range(40):
            history.write()
        history.pass_time(60)
        history.roll_out(replace=names(history)[:1])
        history.reconcile()
        serves_until_rolled_out(history)
        assert len(snapshots_in(history.leader().log)) > before
    assert history.consortium.recent.earliest_time == earliest
