"""Two sites of a released operator are upgraded one at a time. Each has its own operator, but they share the CRDs."""

import pytest

from e2e.harness.environment import build_checkout, selected_ccf_version
from e2e.harness.shared_bucket import WRITE
from e2e.harness.site_pairs import fail_over, open_by_members, open_pair, switch_over
from e2e.harness.waiting import eventually
from support.releases.released_checkouts import LATEST_RELEASE, unpack

pytestmark = [pytest.mark.extended, pytest.mark.alone]


@pytest.mark.extended(minutes=4)
def test_released_sites_can_fail_over_after_each_upgrade(environment, operator, sites, tmp_path):
    released = build_checkout(environment, unpack(LATEST_RELEASE, tmp_path))
    operator.scale(0)
    for site in sites:
        site.network.spec["ccfVersion"] = selected_ccf_version()
        released.install_own_operator(site.network.kubectl.namespace)
    east, west = sites
    open_pair(east, west)

    upgrade_without_restarts(west, environment, active=east, standby=west)
    east.crash()
    lost = fail_over(east, west, tmp_path)
    east.stand_by(WRITE)
    east.operator.scale(1)
    open_by_members(west)
    east.wait_until_following(west)

    assert "Warning" not in switch_over(west, east, tmp_path)  # East still runs the release.
    open_by_members(east)
    west.wait_until_following(east)

    upgrade_without_restarts(east, environment, active=east, standby=west)
    east.crash()
    lost |= fail_over(east, west, tmp_path)
    open_by_members(west)
    assert set(west.network.missing()) == lost


def upgrade_without_restarts(site, environment, *, active, standby):
    """Upgrade a site's operator. Check that new entries still reach the standby, with the same nodes and volumes."""
    nodes = active.network.running_pod_uids()
    volumes = site.network.volumes()
    task = "archive" if site is active else "follow"

    def images():
        return {container["image"] for pod in site.pods(task) for container in pod["spec"]["containers"]}

    assert environment.operator_image not in images()
    environment.install_own_operator(site.network.kubectl.namespace)
    eventually(f"the {task} pod has the new image", lambda: images() == {environment.operator_image}, within=180)
    standby.wait_until_following(active)
    assert "rollout" not in active.network.status()
    assert active.network.running_pod_uids() == nodes
    assert site.network.volumes() == volumes
