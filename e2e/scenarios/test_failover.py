"""A standby replaces a site whose objects were deleted. Both use the shared operator."""

import pytest

from e2e.harness.shared_bucket import WRITE
from e2e.harness.site_pairs import fail_over, open_by_members, open_pair


@pytest.mark.extended(minutes=4)
def test_replaced_site_that_returns_before_its_ccfarchive_offers_no_second_service(sites, tmp_path):
    east, west = sites
    replaced = east.network
    open_pair(east, west)

    replaced.delete()
    replaced.kubectl.delete("ccfarchive", [replaced.name])
    lost = fail_over(east, west, tmp_path)

    replaced.spec["standby"] = True
    replaced.create()
    open_by_members(west)
    nodes = west.network.running_pod_uids()
    replaced.adopt()
    status = replaced.wait_for(
        "the recovery waits for input", lambda it: it.get("attempt") and it["phase"] in ("Blocked", "AwaitingMembers")
    )
    assert status["reason"] == "ArchiveUnreachable"
    assert "winner" not in status["attempt"]

    east.create_archive(WRITE)
    east.wait_until_following(west)
    assert west.network.running_pod_uids() == nodes
    assert set(west.network.missing()) == lost
