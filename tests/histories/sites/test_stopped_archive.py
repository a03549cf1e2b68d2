"""A network that has stopped archiving recovers unattended, whichever volumes it reuses."""

import pytest

from ccf_operator.model.labels import ARCHIVE_ANNOTATION
from model.bucket_model import Bucket
from model.cloud import CloudHistory, CloudKubernetes, replace_host
from model.site_history import Site
from model.steps.scenarios import is_awaiting_members, kill
from model.steps.site_steps import change, run


class CloudSite(Site, CloudHistory):
    def __init__(self):
        super().__init__(Bucket(), "east", 3, zones="abca", hostSpread="Required")
        change(self, storage=type(self.spec.storage)(durability="Synchronous"), recovery=type(self.spec.recovery)())
        self.cluster = CloudKubernetes(self.ccf, "abca")
        self.cluster.settings = self.spec.pods


@pytest.fixture
def site():
    """A site with a spare volume from an earlier service."""
    site = CloudSite()
    site.run_to_completion()
    replace_host(site, next(pod.machine for pod in site.processes() if site.cluster.zone(pod.machine) == "a"))
    site.settle()
    kill(site)
    site.run_to_completion()
    return run(site)


def remembering(site):
    return [name for name, claim in site.cluster.claims.items() if ARCHIVE_ANNOTATION in claim.annotations]


def stop_as_release_040_did(site):
    """Stop archiving, but leave the memory on the spare volume."""
    [spare] = set(site.cluster.claims) - {record.volume for record in site.status.live_nodes()}
    memory = site.cluster.claims[spare].annotations[ARCHIVE_ANNOTATION]
    site.archive = None
    run(run(site))
    site.cluster.annotate_claim(spare, site.cluster.claims[spare].uid, memory, ARCHIVE_ANNOTATION)


def test_every_volume_forgets_the_archive(site):
    assert len(remembering(site)) == 4
    site.archive = None
    assert (run(run(site)).status.archive, remembering(site)) == (None, [])


def test_memory_that_an_earlier_release_left_is_removed(site):
    stop_as_release_040_did(site)
    assert remembering(run(site)) == []


def test_reused_spare_volume_does_not_bring_the_archive_back(site):
    stop_as_release_040_did(site)
    cluster = site.cluster
    kill(site)
    site.pass_time(1)
    for host in cluster.hosts("b"):
        cluster.power_off(host)
        cluster.declare_host_lost(host, deleted=False, lingers=False)
    for _ in range(4):
        run(site, after=30)
    assert is_awaiting_members(site), site.status.message
