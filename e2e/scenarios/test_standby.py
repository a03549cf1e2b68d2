"""A network moves between two sites. Each has its own namespace and operator, and they share only a bucket."""

import pytest

from ccf_operator.cli.errors import Exit
from e2e.harness.cli_user import prepare_cli_user
from e2e.harness.running_agents import running_agents, wait_until_witnessed
from e2e.harness.shared_bucket import WRITE
from e2e.harness.site_pairs import fail_over, open_pair, switch_over
from e2e.harness.sites import is_ready
from e2e.harness.waiting import eventually

pytestmark = [pytest.mark.extended, pytest.mark.alone]


@pytest.fixture
def sites(environment, operator, sites):
    """An active site with three nodes, and a standby with one. A client writes to whichever site serves."""
    operator.scale(0)
    for site in sites:
        environment.install_own_operator(site.network.kubectl.namespace)
    east, west = sites
    east.network.nodes = 3
    open_pair(east, west)
    return sites


@pytest.mark.extended(minutes=7)
def test_agents_accept_a_switchover_and_the_way_back_after_a_store_outage(sites, tmp_path):
    east, west = sites
    nodes = east.network.uids()
    with east.bucket.outage():
        for site in sites:
            site.wait_for_archive("the outage is reported", lambda it: not is_ready(it) and it["lagSeconds"] > 0)
        east.network.writer.wait_for_more()
    east.wait_until_caught_up(east)
    west.wait_until_following(east)
    to_read_only_site = east.network.decide("Switchover", east.network.status()["recoveryToken"], toSite="west")
    assert to_read_only_site["status"]["state"] == "Refused"
    assert "acknowledged" in to_read_only_site["status"]["message"]
    assert east.network.uids() == nodes

    with running_agents(east.network, west.network) as agents:
        for old, new in ((east, west), (west, east)):
            new.wait_until_following(old)
            switch_over(old, new, tmp_path)
            wait_until_active(new, agents)
            assert old.network.running_pod_uids() == set()
            assert new.network.missing() == []
            old.stand_by()
        assert [one for agent in agents for one in agent.audit("Decision") if one["verdict"] == "Refused"] == []
    west.wait_until_following(east)
    east.network.check_nothing_is_missing()


@pytest.mark.extended(minutes=5)
def test_failovers_lose_only_what_they_announce_and_a_returning_site_stays_down(sites, tmp_path, measured):
    east, west = sites
    west.bucket.allow("west", WRITE)
    unfenced = prepare_cli_user(west.network, tmp_path).run("failover", "bank", "--fenced-site", "east", "--yes")
    assert unfenced.returncode == Exit.REFUSED, unfenced.stdout
    assert "is not fenced" in " ".join(unfenced.stderr.split())
    west.wait_until_following(east)

    with running_agents(east.network, west.network, acceptLoss={"maxTransactions": 10_000}) as agents:
        with east.bucket.outage():
            east.network.write()
            unarchived = east.network.client.committed[-1]
            wait_until_witnessed(east.network, agents)
            east.crash()
        lost = fail_over(east, west, tmp_path)
        wait_until_active(west, agents)
        assert unarchived in lost
        assert set(west.network.missing()) == lost

        uploads, volumes = east.bucket.requests("east")["PutObject"], east.network.volumes()
        east.operator.scale(1)
        status = east.network.wait_for("the old site stops", lambda status: status["reason"] == "Superseded")
        assert (status["phase"], status["archive"]["activeSite"], status["recoveries"]) == ("Blocked", "west", 0)
        eventually("its nodes have stopped", lambda: not east.network.running_pod_uids(), within=60)
        assert east.bucket.requests("east")["PutObject"] == uploads
        east.stand_by()
        east.wait_until_following(west)
        assert east.network.volumes() > volumes

        destroy(west)
        lost_under_load = fail_over(west, east, tmp_path)
        wait_until_active(east, agents)
        assert set(east.network.missing()) == lost | lost_under_load
        measured("entries lost with the destroyed site", len(lost_under_load))


def destroy(site):
    bank = site.network
    site.crash()
    for volume in bank.volumes():
        bank.setting.faults.wipe(bank.kubectl, volume)
    bank.kubectl.delete("namespace", [bank.kubectl.namespace], "--wait=false")


def wait_until_active(site, agents):
    bank = site.network
    bank.wait_for_phase("Running", within=240)
    bank.writer.wait_for_more()
    site.wait_until_caught_up(site)
    wait_until_witnessed(bank, agents)
