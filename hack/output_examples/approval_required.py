"""The output in docs/runbooks/approval-required.md."""

from textwrap import fill

from ccf_operator.cli.views.attempt_view import history_section
from hack.excerpts import COLUMNS, SUMMARY, printed, sections, status_screen
from support.cli.host_outage import both_hosts_tainted, reopened_with_approved_loss  # type: ignore[import-not-found]
from support.cli.phases import observe  # type: ignore[import-not-found]


def status_with_two_volumes_unread() -> str:
    return sections(status_screen(observe(both_hosts_tainted()), verbose=True), SUMMARY, "Recovery attempt")


def history() -> str:
    return printed(history_section("bank", reopened_with_approved_loss().status.history))


def approved_loss() -> str:
    return fill(reopened_with_approved_loss().status.service.approved_loss, COLUMNS)


EXAMPLES = {
    "approval-required-status": status_with_two_volumes_unread,
    "history-after-approved-loss": history,
    "approval-required-approved-loss": approved_loss,
}
