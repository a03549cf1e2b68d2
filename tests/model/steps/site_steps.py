"""Steps and assertions for the tests of two sites."""

from copy import deepcopy
from functools import cache

from ccf_operator.api.decision import Action
from ccf_operator.api.restore_status import RestoredBackup
from ccf_operator.contract.volume_annotation import read_annotation, write_annotation
from ccf_operator.model.labels import VOLUME_ANNOTATION
from model.ccf_model import last_tx_id
from model.site_history import Site, active_site
from model.steps.scenarios import is_awaiting_members, kill


def run(site, after=0):
    site.pass_time(after)
    for _ in range(3):
        site.reconcile()
    site.settle()
    return site


def change(site, **fields):
    site.spec = site.spec.model_copy(update=fields)
    site.generation += 1


@cache
def _sites(nodes):
    east = active_site(nodes=1)
    change(east, standby=True)
    return east, run(Site(east.bucket, "west", nodes, standby=True))


def sites(nodes=1):
    return deepcopy(_sites(nodes))


def health(site):
    true = {one.type for one in site.status.conditions if one.status == "True"}
    return site.status.phase, site.status.reason, *sorted(true & {"Ready", "Reconciling", "Stalled"})


def assert_follows(site):
    assert health(site) == ("Creating", "Following", "Ready")
    assert not site.cluster.pods


def assert_recovers(site, ledger):
    site.run_to_completion(rounds=6)
    assert health(site) == ("Running", "Running", "Ready"), site.status.message
    assert site.leader().log[: len(ledger)] == ledger
    assert site.status.history[0].tx_id == last_tx_id(ledger)
    assert (site.role, site.status.promotion) == ("Active", None)


def adopt_as_another_network(site, source):
    """Adopt the volumes as a deletion has left them, as a copy of the running network, or as a restored backup."""
    while_running = {name: dict(one.annotations) for name, one in site.cluster.claims.items()}
    site.delete_and_apply()
    site.archive_pods.clear()
    for name, volume in site.cluster.claims.items():
        if source != "deletion":
            volume.annotations = while_running[name]
        if source == "backup":
            annotation = read_annotation(volume.annotations[VOLUME_ANNOTATION])
            annotation.backup, annotation.final = RestoredBackup(name="monday"), True
            volume.annotations[VOLUME_ANNOTATION] = write_annotation(annotation)
    run(site).decide(Action.ADOPT, token=site.status.orphaned_volumes.token)
    return run(site)


def fence(site):
    kill(site)
    site.archive_pods.clear()


def commit(site):
    """Commit a transaction that the operator sees, and return the ledger."""
    site.write()
    return list(run(site, after=20).leader().log)


def replaced(*, standby=True):
    """Return east, which was fenced and has not noticed yet, and west, which has taken over."""
    east, west = sites()
    change(east, standby=standby)
    ledger = commit(east)
    fence(east)
    west.fail_over("east")
    assert_recovers(west, ledger)
    return east, run(west)


def assert_stays_down(site, reason):
    for _ in range(16):
        site.reconcile()
        assert not is_awaiting_members(site)
    assert site.status.reason == reason, site.status.message
