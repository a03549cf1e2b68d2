"""A network that is down, empty or restored checks who owns its archive, and never claims the archive that way."""

import pytest

from ccf_operator.api.restore_status import BackupSearch, SearchResult
from ccf_operator.api.service_status import QuorumStatus, Verdict
from ccf_operator.api.site_status import ArchiveMemory, ForeignArchive, Original, SiteRole, SiteStatus
from ccf_operator.contract.archive import ArchiveOrder, Result
from ccf_operator.domain.archive.claim import REPEAT_AFTER, owner_check_pod
from support.domain.given import NEW, START, context, ended_container, record, service, status
from support.domain.given_archive import archive_view, report, task_pod

DOWN = {"quorum": QuorumStatus(verdict=Verdict.LOST)}
EMPTY = {"service": service(opened_at=None)}
RESTORED = {
    "archive": SiteStatus(role=SiteRole.ACTIVE, memory=ArchiveMemory(original=Original(uid="u", replaced_at=START)))
}
FOREIGN = ForeignArchive(location="here", service=NEW, tx_id="2.20")
UNCLAIMED = {"archive": SiteStatus(role=SiteRole.ACTIVE, foreign=FOREIGN)}


def network(fields, **observed):
    return context(status(**fields), **{"archive": archive_view()} | observed)


def searched(result, **location):
    return EMPTY | {"backup_searches": [BackupSearch(pod="search", result=result, since=START, **location)]}


CHECKED = {
    "lost quorum": network(DOWN),
    "suspected loss": network({"quorum": QuorumStatus(verdict=Verdict.SUSPECTED)}),
    "restored while the original owns the archive": network(RESTORED),
    "empty network": network(EMPTY),
    "archive is not empty": network(searched(SearchResult.FOUND, archive="bank")),
    "only the backups are empty": network(searched(SearchResult.EMPTY, schedule="daily")),
}


@pytest.mark.parametrize("checking", CHECKED.values(), ids=CHECKED)
def test_owner_is_checked_by_a_pod_that_cannot_claim(checking):
    order = ArchiveOrder.model_validate_json(owner_check_pod(checking).wanted.create.order_json)
    assert order.site.name is None


NOT_CHECKED = {
    "no archive": network(DOWN, archive=None),
    "superseded site": network(DOWN | {"archive": SiteStatus(role=SiteRole.SUPERSEDED)}),
    "running service": network({}),
    "standby": network(EMPTY | {"archive": SiteStatus(role=SiteRole.STANDBY)}),
    "archive is empty": network(searched(SearchResult.EMPTY, archive="bank")),
    "first node needs the quota": network(EMPTY | {"nodes": [record("a", pod_uid=None)]}),
}


@pytest.mark.parametrize("other", NOT_CHECKED.values(), ids=NOT_CHECKED)
def test_other_network_does_not_check_the_owner(other):
    assert owner_check_pod(other) is None


@pytest.mark.parametrize(
    ("fields", "is_repeated"),
    [(DOWN, True), (EMPTY | UNCLAIMED, True), (EMPTY, False)],
    ids=["down", "unclaimed", "empty"],
)
def test_old_check_is_repeated_only_if_the_network_relies_on_it(fields, is_repeated):
    wanted = owner_check_pod(network(fields)).wanted
    exited = ended_container(0, message=report(result=Result.DONE).model_dump_json(by_alias=True))
    check = task_pod(wanted.name, "claim", scanner=exited, spec_digest=wanted.create.digest)
    later = network(fields, pods={check.name: check}, after=REPEAT_AFTER.total_seconds() + 1)
    assert owner_check_pod(later).wanted.outdated is is_repeated
