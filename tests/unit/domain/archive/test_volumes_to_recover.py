"""Each condition for the volumes that a site recovers after a takeover holds by itself (rule 34)."""

import pytest

from ccf_operator.api.restore_status import RestoredBackup
from ccf_operator.api.site_status import ArchiveMemory, Promotion, SiteRole, SiteStatus
from ccf_operator.contract.archive import Result
from ccf_operator.contract.scan_report import ScanReport, dump_report
from ccf_operator.contract.volume_annotation import VolumeAnnotation, write_annotation
from ccf_operator.domain.adoption.volume_annotations import annotation_changes
from ccf_operator.domain.archive.memory import memory_changes
from ccf_operator.domain.archive.standby import followers
from ccf_operator.domain.archive.takeover import (
    FOLLOWER_GRACE,
    has_stopped,
    local_volumes,
    unscanned_volumes,
    volumes_to_recover,
)
from ccf_operator.model import labels, names
from support.domain.given import (
    NEW,
    OLD,
    START,
    UID,
    claim,
    context,
    ended_container,
    pod,
    record,
    spec,
    status,
    terminated,
)
from support.domain.given_archive import BUCKET, archive_view, report, task_pod

EARLIER = "e" * 64
RECOVERY_COUNTS = {EARLIER: 0, OLD: 1, NEW: 2}
"""The archive's latest service is OLD."""

OWNED_ARCHIVE = ArchiveMemory(owned_service=OLD, recovery_count=1)
FOLLOWED, ALSO_FOLLOWED = (names.standby_volume("bank", UID, 1, index) for index in range(2))
ANOTHER_NETWORK = {labels.NETWORK_UID: "another"}


def ledger(service=OLD, **fields):
    known = {"service_certificate": "PEM", "recovery_count": RECOVERY_COUNTS[service], "final": True}
    return VolumeAnnotation(service_key=service, **known | fields)


def pvc(name, annotation=None, memory=None, **fields):
    annotations = {}
    if annotation is not None:
        annotations[labels.VOLUME_ANNOTATION] = write_annotation(annotation)
    if memory is not None:
        annotations[labels.ARCHIVE_ANNOTATION] = memory.model_dump_json(by_alias=True)
    return claim(name, annotations=annotations, **fields)


def scanner(volume, found):
    exited = ended_container(0, message=dump_report(ScanReport(found)))
    name = names.volume_scanner("bank", f"uid-{volume}")
    return task_pod(name, labels={labels.ROLE: labels.Role.SCANNER}, scanner=exited)


def takeover(*claims, pods=(), finished=(FOLLOWED,), promotion=None, role=SiteRole.PROMOTING, **observed):
    """Return a site that has just claimed the archive. The followers on `finished` have reached its end."""
    claimed = Promotion(**{"claimed_at": START, "service": OLD} | (promotion or {}))
    site = status(archive=SiteStatus(role=role, promotion=claimed, tx_id="2.20"))
    seen = {"archive": archive_view(), "claims": {one.name: one for one in (*claims, *map(pvc, finished))}} | observed
    done = report(result=Result.DONE, annotation=ledger(high_water_mark="2.20"))
    exited = ended_container(0, message=done.model_dump_json(by_alias=True))
    following = [
        task_pod(one.wanted.name, "follow", scanner=exited, spec_digest=one.wanted.create.digest)
        for volume, one in followers(context(site, **seen)).items()
        if volume in finished
    ]
    return context(site, pods={one.name: one for one in (*pods, *following)}, **seen)


def services_to_recover(site):
    return {volume: found.service_key for volume, found in volumes_to_recover(site, site.status.promotion).items()}


def test_local_volumes_of_the_archived_service_are_ranked_with_the_followers():
    site = takeover(pvc("same", ledger()), pvc("stale", ledger(EARLIER)), pvc("deleted", ledger(), deleting=True))
    assert services_to_recover(site) == {"same": OLD, FOLLOWED: OLD}


def test_nothing_is_recovered_before_the_claim():
    site = takeover(pvc("v", ledger(final=False)), promotion={"claimed_at": None})
    assert services_to_recover(site) == {}
    assert local_volumes(site, site.status.promotion) == {}


def test_unfinished_follower_is_awaited_only_briefly():
    assert services_to_recover(takeover(pvc(ALSO_FOLLOWED))) == {}
    assert services_to_recover(takeover(pvc(ALSO_FOLLOWED), after=FOLLOWER_GRACE.total_seconds())) == {FOLLOWED: OLD}


def test_successor_that_this_site_never_archived_replaces_the_archived_service():
    site = takeover(pvc("successor", ledger(NEW), OWNED_ARCHIVE), pvc("same", ledger(), OWNED_ARCHIVE))
    assert services_to_recover(site) == {"successor": NEW}


NO_SUCCESSOR = {
    "no memory of the archive": pvc("v", ledger(NEW)),
    "another site has archived since": pvc("v", ledger(NEW), ArchiveMemory(owned_service=EARLIER)),
    "not recovered since": pvc("v", ledger(NEW, recovery_count=1), OWNED_ARCHIVE),
}


@pytest.mark.parametrize("volume", NO_SUCCESSOR.values(), ids=NO_SUCCESSOR)
def test_service_that_may_be_a_fork_does_not_replace_the_archived_service(volume):
    assert services_to_recover(takeover(volume)) == {FOLLOWED: OLD}


def test_empty_volume_counts_only_as_evidence_of_the_archived_service():
    def with_empty_volume(service):
        return takeover(pvc("v", ledger(service, final=False), OWNED_ARCHIVE), pods=[scanner("v", None)])

    assert services_to_recover(with_empty_volume(NEW)) == {FOLLOWED: OLD}
    assert services_to_recover(with_empty_volume(OLD)) == {"v": OLD, FOLLOWED: OLD}


@pytest.mark.parametrize(("annotated", "on_disk"), [(NEW, OLD), (OLD, EARLIER)], ids=["successor", "archived service"])
def test_disk_that_is_older_than_its_annotation_is_ranked_with_the_archive(annotated, on_disk):
    site = takeover(pvc("v", ledger(annotated, final=False), OWNED_ARCHIVE), pods=[scanner("v", ledger(on_disk))])
    assert services_to_recover(site) == {"v": OLD, FOLLOWED: OLD}


BACKUP = pvc("backup", ledger(EARLIER, backup=RestoredBackup(name="monday")))
STANDBY = spec(standby=True)
CHOSEN_BACKUPS = {
    "restored by an administrator": takeover(BACKUP),
    "named in the spec": takeover(BACKUP, spec=spec(restore={"source": {"s3": BUCKET}, "backup": "monday"})),
    "standby without followers": takeover(BACKUP, spec=STANDBY, finished=()),
}


@pytest.mark.parametrize("site", CHOSEN_BACKUPS.values(), ids=CHOSEN_BACKUPS)
def test_backup_that_an_administrator_chose_replaces_the_archived_service(site):
    assert services_to_recover(site) == {"backup": EARLIER}


OTHER_BACKUPS = {
    "standby": takeover(BACKUP, spec=STANDBY),
    "switchover": takeover(BACKUP, promotion={"lossless": True}),
    "spec asks for the latest ledger": takeover(BACKUP, spec=spec(restore={"source": {"s3": BUCKET}})),
}


@pytest.mark.parametrize("site", OTHER_BACKUPS.values(), ids=OTHER_BACKUPS)
def test_other_backup_does_not_roll_the_archive_back(site):
    assert services_to_recover(site) == {FOLLOWED: OLD}


UNSCANNED = pvc("v", ledger(final=False))


def test_choice_waits_for_a_scan_until_its_deadline():
    too_late = spec().recovery.start_deadline.total_seconds() + 1
    assert services_to_recover(takeover(UNSCANNED)) == {}
    assert services_to_recover(takeover(UNSCANNED, after=too_late)) == {"v": OLD, FOLLOWED: OLD}


EARLIER_FOLLOWER = pvc("v", None, OWNED_ARCHIVE, labels=ANOTHER_NETWORK)
SCANNED = {
    "annotation is not final": takeover(UNSCANNED),
    "follower of an earlier network": takeover(EARLIER_FOLLOWER),
    "annotated ledger is missing": takeover(pvc("v", ledger(NEW, final=False)), pods=[scanner("v", None)]),
}


@pytest.mark.parametrize("site", SCANNED.values(), ids=SCANNED)
def test_volume_that_may_change_the_choice_is_scanned(site):
    assert [volume.name for volume in unscanned_volumes(site)] == ["v"]


NOT_SCANNED = {
    "no promotion": context(status(), claims={"v": UNSCANNED}),
    "not claimed": takeover(EARLIER_FOLLOWER, promotion={"claimed_at": None}),
    "already active": takeover(UNSCANNED, role=SiteRole.ACTIVE),
    "final annotation": takeover(pvc("v", ledger())),
    "follower of this network": takeover(pvc("v", None, OWNED_ARCHIVE)),
    "no memory of an archive": takeover(pvc("v", labels=ANOTHER_NETWORK)),
    "unrelated service": takeover(pvc("v", ledger(EARLIER, final=False), OWNED_ARCHIVE, labels=ANOTHER_NETWORK)),
}


@pytest.mark.parametrize("site", NOT_SCANNED.values(), ids=NOT_SCANNED)
def test_other_volumes_are_not_scanned(site):
    assert unscanned_volumes(site) == []


def test_site_has_not_stopped_while_it_has_a_live_node_or_a_node_pod():
    assert has_stopped(context(status(record("a", ended=terminated()))))
    assert not has_stopped(context(status(record("a")), pods={}))
    assert not has_stopped(context(status(), pods={"a": pod("a")}))


def test_superseded_site_has_stopped_only_once_its_pvc_has_both_annotations():
    def superseded(annotations):
        site = SiteStatus(role=SiteRole.SUPERSEDED, memory=ArchiveMemory(active_site="west"))
        stopped = status(record("a", ended=terminated()), archive=site)
        return context(stopped, claims={"v-a": claim("v-a", annotations=annotations)})

    (ledger_update,) = annotation_changes(superseded({}))
    with_ledger = {labels.VOLUME_ANNOTATION: ledger_update.annotation}
    (memory_update,) = memory_changes(superseded(with_ledger))
    with_memory = {labels.ARCHIVE_ANNOTATION: memory_update.annotation}
    assert not has_stopped(superseded(with_ledger))
    assert not has_stopped(superseded(with_memory))
    assert has_stopped(superseded(with_ledger | with_memory))
