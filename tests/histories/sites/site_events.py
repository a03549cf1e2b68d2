"""The events of two sites. An even `pick` selects east, and an odd one selects west unless it is vacant."""

from collections.abc import Callable
from enum import IntEnum
from functools import cache

from ccf_operator.contract.archive import Task
from histories.service.events import EVENT_HANDLERS, Event
from histories.sites.site_administrator import edit_spec, offers_failover
from histories.sites.site_invariants import ledgers_on
from histories.sites.two_sites import UNTIL_IDLE, TwoSites
from model.bucket_model import Bucket, Upload
from model.ccf_model import has_opened, last_tx_id
from model.kubernetes_model import IMAGES
from model.site_history import Site, active_site
from model.site_objects import (
    back_up,
    manifests_of,
    prepare_cluster,
    restore,
    restore_ledger,
    with_disks_of,
    without_files,
)

EAST = 0
WEST = 1
_HOUR = 3600
_DAY = 24 * _HOUR


def apply_events(sites: TwoSites, sequence: list[Event]) -> None:
    for event in sequence:
        site = sites.in_use[event.pick % len(sites.in_use)]
        sites.trace.append(f"{event} at {site.region}")
        if event.kind in SITE_EVENTS:
            SITE_EVENTS[event.kind](sites, site, event.how)
        else:
            EVENT_HANDLERS[event.kind](site, event.pick // 2, event.how)
        sites.invariants.check()


# Faults


def _crash_nodes(sites: TwoSites, site: Site, how: int) -> None:
    """Crash the nodes of this site or, if it has none, of the other."""
    site = site if site.processes() else sites.other(site)
    for pod in site.processes():
        site.kill(pod.name)


def _lose_site(sites: TwoSites, site: Site, how: int) -> None:
    sites.write()
    sites.administrator.fence(site, unsynced=how % 2 * 3)


def _repair(sites: TwoSites, site: Site, how: int) -> None:
    """Repair this site, unless only the other one is down."""
    other = sites.other(site)
    sites.administrator.repair(other if sites.offline | sites.isolated == {other} else site)


def _crash_archive_pods(sites: TwoSites, site: Site, how: int) -> None:
    sites.invariants.record_hindrance(site)
    for pod in list(site.archive_pods.values())[how % 2 :]:
        pod.kill()


def _crash_operator(sites: TwoSites, site: Site, how: int) -> None:
    site.crashes_after = how


def _spoil_upload(sites: TwoSites, site: Site, how: int) -> None:
    for connection in site.connections:
        connection.next_uploads.append(list(Upload)[how % 3])


def _deliver(sites: TwoSites, site: Site, how: int) -> None:
    for bucket in sites.locations:
        bucket.deliver()


# Decisions


def _standby(sites: TwoSites, site: Site) -> Site:
    """Return this site if it offers a failover, or else the other. If neither does, let lost sites return first."""
    if not any(map(offers_failover, sites.sites)):
        for lost in [lost for lost in sites.sites if lost in sites.offline]:
            sites.administrator.repair(lost)
        sites.run(UNTIL_IDLE)
    return site if offers_failover(site) else sites.other(site)


def _switch_over(sites: TwoSites, site: Site, how: int) -> None:
    for active in sites.serving()[:1]:
        sites.administrator.decide(active, lambda active=active: active.switch_over(sites.other(active).name))


def _abort_failover(sites: TwoSites, site: Site, how: int) -> None:
    """Begin a failover whose claim is slow or fails, and change your mind."""
    site = _standby(sites, site)
    SITE_EVENTS[("store outage", "read only", "bad upload", "pause pods")[how % 4]](sites, site, 6)
    sites.administrator.fail_over(site)
    sites.run(1 + how // 4)
    sites.administrator.abort(site)


def _draft_failover(sites: TwoSites, site: Site, how: int) -> None:
    site = _standby(sites, site)
    if offers_failover(site):
        site.fail_over(site.status.archive.active_site)
        sites.administrator.drafts.append((site, site.decisions.pop()))


def _merge_late(sites: TwoSites, site: Site, how: int) -> None:
    """Merge the Failover decisions of false alarms, long after they were prepared. No site is fenced."""
    _draft_failover(sites, site, how)
    sites.pass_time((13 * _HOUR, 30 * _DAY)[how % 2])
    sites.run(how // 2)
    while sites.administrator.drafts:
        sites.administrator.create(*sites.administrator.drafts.pop())
        sites.note(site, "old decision merged")


def _delete_decisions(sites: TwoSites, site: Site, how: int) -> None:
    sites.administrator.deleted_decisions[site] += [decision for decision in site.decisions if decision.state]
    site.decisions.clear()


def _apply_decisions_again(sites: TwoSites, site: Site, how: int) -> None:
    _delete_decisions(sites, site, how)
    deleted = sites.administrator.deleted_decisions[site]
    while deleted:
        sites.administrator.create(site, deleted.pop(-(how % 2)), keeps_name=True)
        sites.note(site, "old decision applied again")


def _follow_advice(sites: TwoSites, site: Site, how: int) -> None:
    sites.run(UNTIL_IDLE, waits=False)
    for advised in site, sites.other(site):
        sites.administrator.follow_advice(advised, takes_risks=how % 4 != 3)
    sites.run(UNTIL_IDLE, with_members=how < 6, waits=False)


# Objects


def _delete_archive(sites: TwoSites, site: Site, how: int) -> None:
    site.archive = None
    if how % 2:
        edit_spec(site, standby=None)


def _recreate_network(sites: TwoSites, site: Site, how: int) -> None:
    """Delete the CCFNetwork and apply it again, perhaps before its CCFArchive. Its finalizer needs a working site."""
    sites.administrator.repair(site)
    site.delete_and_apply()
    edit_spec(site, restore=None)
    sites.note(site, "network recreated")
    if how % 2:
        _delete_archive(sites, site, how // 2)


def _restore_cluster(sites: TwoSites, site: Site, how: int) -> None:
    backups = sites.administrator.backups[site]
    backup = backups[-1] if backups and how >= 4 else back_up(site)
    restore(site, backup, with_status=how % 4 == 2)
    sites.administrator.repair(site)
    sites.note(site, "cluster restored")
    for decision in backup.decisions:
        sites.administrator.create(site, decision, keeps_name=True)
    if how % 4 == 1:
        site.archive = None


def _delete_volumes(sites: TwoSites, site: Site, how: int) -> None:
    """Delete the oldest, the newest or all PVCs, except those of running nodes."""
    names = list(site.cluster.claims)
    for name in (names[:1], names[-1:], names)[how % 3]:
        site.lose_claim(name)
    if len(site.cluster.claims) < len(names):
        sites.note(site, "PVC deleted")
        sites.invariants.record_hindrance(site)
    site.pass_time(1)


def _restore_status(sites: TwoSites, site: Site, how: int) -> None:
    site.restore_older_status((1, 2, 3, 5, 8, 12, 16, 24)[how])


def _change_image(sites: TwoSites, site: Site, how: int) -> None:
    """Use an image that cannot be pulled, one that works, or one with an older version of CCF."""
    edits = ({"image": "ccf:missing"}, {"image": IMAGES[1]}, {"image": "ccf:6", "ccf_version": "6.0.0"})
    site.cluster.probes.answers |= {IMAGES[1]: "CCF host: ccf-7.0.34\n", "ccf:6": "CCF host: ccf-6.0.0\n"}
    edit_spec(site, **edits[how % 3])


def _replace_node(sites: TwoSites, site: Site, how: int) -> None:
    """Replace a node, which leaves a spare volume."""
    for active in sites.serving()[:1]:
        active.roll_out(replace=[active.processes()[0].name])
        sites.run(UNTIL_IDLE, with_members=True)


def _stop_archiving(sites: TwoSites, site: Site, how: int) -> None:
    """Delete the CCFArchive of a network with a spare volume, which may have missed a recovery."""
    _replace_node(sites, site, how)
    for active in sites.serving()[:1]:
        if how % 2:
            _crash_nodes(sites, active, how)
            sites.run(UNTIL_IDLE, with_members=True)
        _delete_archive(sites, active, 1)
        sites.run(UNTIL_IDLE)


# Clusters without a standby


class Source(IntEnum):
    """What a new cluster is built from."""

    OLDER_DISKS = 0
    OLDER_DISKS_AND_STATUS = 1
    GIT = 2
    BACKUP = 3
    ARCHIVE = 4
    CURRENT_DISKS = 5
    CHOSEN_BACKUP = 6
    EMPTY_DISKS = 7
    DISKS_OLDER_THAN_PVCS = 8
    SOME_DISKS_OLDER_THAN_PVCS = 9


def _original(sites: TwoSites) -> Site:
    """Return the site to copy. Late uploads arrive first, because a claim among them changes which one that is."""
    for bucket in sites.locations:
        bucket.deliver()
    sites.invariants.check()
    return next((site for site in sites.serving() if site is not sites.clone), sites.invariants.promoted)


def _copy_cluster(sites: TwoSites, original: Site, source: Source) -> Site:
    """Build a new cluster in the other region, with the original's CCFArchive."""
    administrator = sites.administrator
    site = sites.other(original)
    backups = administrator.backups[original]
    current = back_up(original)
    backup = backups[-1] if backups and source is not Source.CURRENT_DISKS else current
    administrator.vacate(site)
    prepare_cluster(site, original)
    if source is Source.EMPTY_DISKS:
        backup = without_files(backup, *sorted(backup.volumes)[::2])
    elif source is Source.DISKS_OLDER_THAN_PVCS:
        backup = with_disks_of(current, backup)
    elif source is Source.SOME_DISKS_OLDER_THAN_PVCS:
        backup = with_disks_of(current, backup, *sorted(current.volumes.keys() & backup.volumes.keys())[::2])
    is_backup = source in (Source.BACKUP, Source.CHOSEN_BACKUP)
    has_disks = not is_backup and source not in (Source.GIT, Source.ARCHIVE)
    restore(site, backup if has_disks else manifests_of(original), with_status=source is Source.OLDER_DISKS_AND_STATUS)
    sites.vacant = None
    site.archive = None
    administrator.destinations[site] = list(administrator.destinations[original])
    administrator.apply_archive(site)
    if source is Source.ARCHIVE and has_opened(ledger := sites.archived(site)):
        restore_ledger(site, ledger, is_archive=True)
    elif is_backup and (ledgers := list(filter(has_opened, ledgers_on(backup.volumes)))):
        site.copied_from = backup.uid
        restore_ledger(site, max(ledgers, key=last_tx_id), backup="monday" if source is Source.CHOSEN_BACKUP else None)
    sites.note(site, f"cluster built from {source.name}")
    return site


def _replace_cluster(sites: TwoSites, site: Site, how: int, *, keeps_running: bool = False) -> None:
    original = _original(sites)
    sites.write()
    if keeps_running:
        sites.isolated.add(original)
        sites.administrator.set_access(original, is_down=True)
    else:
        sites.administrator.fence(original)
    sites.invariants.promoted = _copy_cluster(sites, original, Source(how % len(Source)))


def _mix_backups(sites: TwoSites, site: Site, how: int) -> None:
    """Recover the service, and replace the cluster with its current PVCs over older disks. The original may run on."""
    if (original := _original(sites)) in sites.serving():
        if how % 4 >= 2:  # These disks may reach further than the archive, which never gets the later service.
            original.paused_tasks.add(Task.ARCHIVE)
            sites.write()
            sites.administrator.backups[original].append(back_up(original))
        _crash_nodes(sites, original, how)
        sites.run(UNTIL_IDLE, with_members=True)
    source = (Source.DISKS_OLDER_THAN_PVCS, Source.SOME_DISKS_OLDER_THAN_PVCS)[how % 2]
    _replace_cluster(sites, site, source, keeps_running=how >= 6)


def _clone_cluster(sites: TwoSites, site: Site, how: int) -> None:
    if (original := _original(sites)) in sites.serving():
        sites.invariants.promoted = original
        sites.clone = _copy_cluster(sites, original, Source(how % len(Source)))
        sites.note(sites.clone, "cloned")


def _newest(sites: TwoSites) -> Site:
    return sites.clone or sites.invariants.promoted


def _follow_runbook(sites: TwoSites, site: Site, how: int) -> None:
    """Follow the status of the new cluster until it serves, or for only a few steps."""
    site = _newest(sites)
    for _ in range((6, 6, 6, 6, 6, 3, 2, 1)[how]):
        sites.run(UNTIL_IDLE, with_members=True)
        if site in sites.serving() and not offers_failover(site):
            return
        sites.administrator.follow_advice(site, takes_risks=True)


# Locations


def _move(sites: TwoSites, site: Site, how: int) -> None:
    """Move to an empty location or to a copy. The other site stays, or follows now or after a while."""
    destination = Bucket()
    if how % 2:
        destination.put_copies(sites.administrator.destinations[site][-1].objects)
    sites.administrator.apply_archive(site, destination)
    if how >= 4:
        sites.run(UNTIL_IDLE if how >= 6 else 0)
        sites.administrator.apply_archive(sites.other(site), destination)


def _copy_bucket(sites: TwoSites, site: Site, how: int) -> None:
    copy = Bucket()
    copy.put_copies(sites.administrator.destinations[site][-1].objects)
    sites.bucket.other_locations.append(copy)


def _revert_move(sites: TwoSites, site: Site, how: int) -> None:
    for reverted in (site, sites.other(site))[: 1 + how % 2]:
        sites.administrator.apply_archive(reverted, sites.administrator.destinations[reverted][-2:][0])


def _use_any_location(sites: TwoSites, site: Site, how: int) -> None:
    sites.administrator.apply_archive(site, sites.locations[how % len(sites.locations)])


@cache
def _foreign_objects() -> dict[str, bytes]:
    return active_site("north", nodes=1).bucket.objects


def _use_foreign_location(sites: TwoSites, site: Site, how: int) -> None:
    destination = Bucket()
    destination.put_copies(_foreign_objects())
    sites.administrator.apply_archive(site, destination)


def _empty_bucket(sites: TwoSites, site: Site, how: int) -> None:
    """Delete all objects at the site's current or first location."""
    bucket = sites.administrator.destinations[site][how % 2 - 1]
    if any(path.startswith("files/") for path in bucket.objects):
        sites.administrator.deleted_objects[bucket] = bucket.objects
        bucket.objects = {}
        sites.note(site, "bucket emptied")


SITE_EVENTS: dict[str, Callable[[TwoSites, Site, int], None]] = {
    "run": lambda sites, site, how: sites.run((UNTIL_IDLE, 0, 1, 1, 2, 3, 5, 8)[how]),
    "run with members": lambda sites, site, how: sites.run(UNTIL_IDLE, with_members=True),
    "members": lambda sites, site, how: sites.serve_requests(site),
    "write": lambda sites, site, how: sites.write(),
    "pause": lambda sites, site, how: sites.pass_time((35, 130, 700, 1000, _HOUR, 7 * _HOUR, _DAY, 30 * _DAY)[how]),
    "crash nodes": _crash_nodes,
    "crash archive pods": _crash_archive_pods,
    "crash operator": _crash_operator,
    "stop operator": lambda sites, site, how: sites.offline.add(site),
    "lose site": _lose_site,
    "store outage": lambda sites, site, how: sites.administrator.set_access(site, is_down=True),
    "read only": lambda sites, site, how: sites.administrator.set_access(site, is_read_only=True),
    "bad upload": _spoil_upload,
    "deliver": _deliver,
    "pause pods": lambda sites, site, how: site.paused_tasks.add(list(Task)[how % 4]),
    "repair": _repair,
    "failover": lambda sites, site, how: sites.administrator.fail_over(_standby(sites, site)),
    "unfenced failover": lambda sites, site, how: sites.fail_over(_standby(sites, site)),
    "aborted failover": _abort_failover,
    "switchover": _switch_over,
    "abort": lambda sites, site, how: sites.administrator.abort(site),
    "advice": _follow_advice,
    "draft failover": _draft_failover,
    "merge late": _merge_late,
    "delete decisions": _delete_decisions,
    "apply decisions again": _apply_decisions_again,
    "toggle standby": lambda sites, site, how: edit_spec(site, standby=not site.spec.standby),
    "delete archive": _delete_archive,
    "apply archive": lambda sites, site, how: sites.administrator.apply_archive(site),
    "recreate network": _recreate_network,
    "back up cluster": lambda sites, site, how: sites.administrator.backups[site].append(back_up(site)),
    "restore cluster": _restore_cluster,
    "delete volumes": _delete_volumes,
    "lose status": lambda sites, site, how: site.lose_status(),
    "restore status": _restore_status,
    "change image": _change_image,
    "replace node": _replace_node,
    "stop archiving": _stop_archiving,
    "replace cluster": _replace_cluster,
    "replace running cluster": lambda sites, site, how: _replace_cluster(sites, site, how, keeps_running=True),
    "mix backups": _mix_backups,
    "clone cluster": _clone_cluster,
    "new prefix": lambda sites, site, how: sites.administrator.apply_archive(_newest(sites), Bucket()),
    "no access yet": lambda sites, site, how: sites.administrator.set_access(_newest(sites), is_down=True),
    "grant access": lambda sites, site, how: sites.administrator.repair(_newest(sites)),
    "runbook": _follow_runbook,
    "original returns": lambda sites, site, how: sites.administrator.repair(sites.other(_newest(sites))),
    "move": _move,
    "copy bucket": _copy_bucket,
    "revert move": _revert_move,
    "any location": _use_any_location,
    "foreign location": _use_foreign_location,
    "empty bucket": _empty_bucket,
}
