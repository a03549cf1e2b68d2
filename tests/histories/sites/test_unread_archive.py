"""A network without a site waits a while for an unreadable archive, which may have the only copy of a transaction."""

import pytest

from model.bucket_model import Bucket, Connection
from model.site_history import Site
from model.steps.running_service import wait
from model.steps.scenarios import has_winner, reconcile_until


@pytest.fixture
def site():
    """A power cut has taken the last archived transaction from the volume, and the bucket is still down."""
    recovery = {"standingApproval": {"allVolumesVerified": True}}
    site = Site(Bucket(), None, 1, storage={"durability": "None"}, recovery=recovery)
    site.run_to_completion()
    site.write()
    wait(site, 2)
    site.write()
    site.pass_time(1)  # The archiver uploads it, and the operator does not see it.
    for machine in site.cluster.machines:
        site.cluster.power_off(machine, unsynced=1)
    site.heal()
    site.connection.is_down = True
    return site


@pytest.mark.parametrize("reason", ["ClaimingArchive", "ApprovalRequired"])
def test_standing_approval_keeps_the_transactions_of_an_archive_that_returns(site, reason):
    reconcile_until(site, lambda: site.status.reason == reason and site.status.attempt.claim.problem)
    site.connection.is_down = False
    reconcile_until(site, lambda: has_winner(site))
    assert site.status.attempt.winner.tx_id == Connection(site.bucket).open_log().refresh_head().tx_id


def test_standing_approval_continues_without_a_lost_archive_and_records_that(site):
    reconcile_until(site, lambda: site.status.reason == "ApprovalRequired")
    assert "archive could not be read" in site.status.message
    site.pass_time(300)
    reconcile_until(site, lambda: has_winner(site))
    assert "archive could not be read" in site.status.attempt.approval.reason
