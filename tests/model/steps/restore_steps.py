"""Steps for the tests in which a new cluster replaces a lost one."""

from copy import deepcopy
from functools import cache

from ccf_operator.api.reasons import Reason
from ccf_operator.contract.archive import Task
from model.bucket_model import Connection
from model.site_history import active_site
from model.site_objects import back_up, restore
from model.steps.scenarios import is_awaiting_members, reconcile_until
from model.steps.site_steps import commit, fence, run

_active_site = cache(active_site)


def original(name):
    """Return a network whose archive reaches further than the backup of its cluster, that backup, and its ledger."""
    site = deepcopy(_active_site(name, 1))
    last_night = back_up(site)
    return site, last_night, commit(site)


def new_cluster(old, backup):
    """Restore a backup into a second cluster that uses the same bucket."""
    new = deepcopy(old, {id(old.bucket): old.bucket})
    new.ccf.written += 10**5
    restore(new, backup, with_status=False)
    return new


def decide(site, reason):
    """Make the decision that the status asks for with this reason."""
    assert run(site).status.reason == reason, site.status.message
    site.make_requested_decision()
    return run(run(site), after=50)


def asks_for_failover(site):
    """Return whether an administrator must act, and the first command in the status is the failover."""
    command = next(line for line in site.status.next_step.splitlines() if line.startswith("kubectl"))
    return site.status.required_action.actor == "Person" and command.startswith("kubectl ccf failover bank")


def take_over(site):
    """Create the Failover decision that the status names."""
    owner = site.status.archive.active_site
    assert "Failover" in site.status.next_step, site.status.next_step
    site.fail_over(owner)
    return run(run(site), after=30)


def open_without_bucket(site):
    """Open the service of restored volumes while the bucket is unreachable."""
    site.connection.is_down = True
    decide(site, "VolumesFound")
    if site.name is not None:
        decide(site, "ArchiveUnreachable")
    decide(site, "ApprovalRequired")
    site.accept()
    site.submit_shares()
    commit(run(site))
    return site


def head_of(site):
    return Connection(site.bucket).open_log().refresh_head()


def recover_without_archiving(site):
    """Recover a site while its archiver is stalled, and return the ledger of the service that was never archived."""
    site.paused_tasks = {Task.ARCHIVE}
    fence(site)
    reconcile_until(site, lambda: is_awaiting_members(site))
    site.accept()
    site.pass_time(1)
    site.submit_shares()
    site.pass_time(1)
    ledger = commit(site)
    run(run(site), after=100)
    assert head_of(site).service != site.status.service.public_key
    return ledger


def restored(name="east"):
    """The disks of a lost cluster are restored, and its archive reaches further."""
    old, backup, _ = original(name)
    committed = dict(old.committed)
    fence(old)
    new = run(run(new_cluster(old, backup)))
    new.committed = committed
    return new


def archive_unreachable():
    site = restored()
    site.connection.is_down = True
    decide(site, "VolumesFound")
    assert site.status.reason == Reason.ARCHIVE_UNREACHABLE
    return site


def archive_waived():
    return decide(archive_unreachable(), "ArchiveUnreachable")
