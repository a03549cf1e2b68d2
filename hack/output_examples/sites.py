"""The output in the runbooks about lost clusters, failovers and archives."""

from ccf_operator.api.reasons import Reason
from hack.excerpts import OMISSION, SUMMARY, lines_with, sections
from hack.site_commands import ANSWER, failover_output, status_output
from model.ccf_model import last_tx_id  # type: ignore[import-not-found]
from model.site_history import Site  # type: ignore[import-not-found]
from model.steps.restore_steps import decide, new_cluster, original, take_over  # type: ignore[import-not-found]
from model.steps.site_steps import fence, replaced, run, sites  # type: ignore[import-not-found]
from support.consortium.refusals import truncated_view  # type: ignore[import-not-found]


def _status(site: Site, reason: Reason, title: str = SUMMARY) -> str:
    """Return a section of the status screen. Fail if the site does not have the reason that the page describes."""
    assert site.status.reason == reason, site.status.message
    return sections(status_output(site), title)


def _failover(site: Site, fenced_site: str) -> str:
    """Return the archive, the warning, the prompt and the result. The other lines repeat these or the page."""
    preview, answer, result = failover_output(site, fenced_site).partition(ANSWER)
    shown = sections(preview, "Archive", "Before you decide", "Is ")
    return f"{shown}{answer}\n{OMISSION}\n{lines_with(result, 'Final TxID')}"


def _restored(site_name: str | None, *, has_old_key: bool = False) -> Site:
    """Return a network whose restored disks are older than its archive, after their adoption."""
    old, backup, _ = original(site_name)
    fence(old)
    new = new_cluster(old, backup)
    new.connection.refuses_login = has_old_key
    return decide(new, Reason.VOLUMES_FOUND)


def _standby_of_lost_site() -> Site:
    """Return a standby whose archive ends where the recovered ledger ends in the examples of the member agent."""
    east, west = sites()
    first_missing = truncated_view("Open").summary.create_tx_id.seqno
    while last_tx_id(east.leader().log).seqno < first_missing - 1:
        east.write()
    fence(run(east, after=20))
    return run(run(west), after=180)


def status_with_an_old_key() -> str:
    return _status(_restored("east", has_old_key=True), Reason.ARCHIVE_UNREACHABLE)


def status_of_a_restored_copy() -> str:
    return _status(_restored(None), Reason.SUPERSEDED)


def failover_of_a_restored_copy() -> str:
    return _failover(_restored(None), "unnamed")


def status_before_the_approval() -> str:
    return _status(take_over(_restored(None)), Reason.APPROVAL_REQUIRED)


def archive_after_the_restore() -> str:
    site = take_over(_restored(None))
    site.run_to_completion(rounds=8, decides=True)
    return _status(run(site, after=20), Reason.RUNNING, "Archive")


def status_of_the_standby() -> str:
    return _status(_standby_of_lost_site(), Reason.NOT_FOLLOWING)


def failover_to_the_standby() -> str:
    return _failover(_standby_of_lost_site(), "east")


def status_of_the_old_site() -> str:
    east, _ = replaced(standby=False)
    return _status(run(run(east)), Reason.SUPERSEDED)


EXAMPLES = {
    "archive-unreachable": status_with_an_old_key,
    "restored-superseded": status_of_a_restored_copy,
    "restored-failover": failover_of_a_restored_copy,
    "restored-approval": status_before_the_approval,
    "restored-archive": archive_after_the_restore,
    "standby-without-heartbeat": status_of_the_standby,
    "standby-failover": failover_to_the_standby,
    "old-site-superseded": status_of_the_old_site,
}
