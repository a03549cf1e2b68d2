"""A backup tool binds a restored PVC only after it has downloaded the disk, which can outlast the scan's deadline."""

from ccf_operator.api.reasons import Reason
from model.site_history import active_site
from model.site_objects import back_up, restore
from model.steps.restore_steps import decide
from model.steps.site_steps import fence, run


def restored_with_pending_claim():
    """Restore three PVCs, and wait until the scan of the unbound one is overdue. Return the site and that PVC."""
    site = active_site(None, 3)
    backup = back_up(site)
    fence(site)
    restore(site, backup, with_status=False)
    site.archive = None
    pending = site.cluster.claims[min(site.cluster.claims)]
    pending.machine, pending.waits_for = None, "pv-being-downloaded"
    return run(run(site), after=site.spec.recovery.start_deadline.total_seconds()), pending


def test_overdue_scan_finishes_when_the_disk_arrives():
    site, pending = restored_with_pending_claim()
    early = site.status.orphaned_volumes
    assert "cannot be scheduled" in early.volumes[0].shows
    pending.machine, pending.waits_for = "m0", None
    found = run(run(site)).status.orphaned_volumes
    assert all(volume.shows.startswith("The volume has a ledger") for volume in found.volumes)
    assert found.token not in (None, early.token)


def test_recovery_without_the_late_disk_requires_approval():
    site, _ = restored_with_pending_claim()
    decide(site, Reason.VOLUMES_FOUND)
    run(site, after=site.spec.recovery.start_deadline.total_seconds())
    assert site.status.reason == Reason.APPROVAL_REQUIRED, site.status.message
