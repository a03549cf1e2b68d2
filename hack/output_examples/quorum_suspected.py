"""The output in docs/runbooks/quorum-suspected.md."""

from hack.excerpts import SUMMARY, lines_with, sections, status_screen
from support.cli.host_outage import hosts_off, recovered_after_one_host_returned  # type: ignore[import-not-found]
from support.cli.phases import observe  # type: ignore[import-not-found]


def status_with_two_hosts_off() -> str:
    return sections(status_screen(observe(hosts_off())), SUMMARY)


def candidates_after_one_host_returned() -> str:
    attempt = sections(status_screen(observe(recovered_after_one_host_returned()), verbose=True), "Recovery attempt")
    return lines_with(attempt, "Recovery attempt", "VOLUME", " Recovered ", " Unreachable ")


EXAMPLES = {
    "quorum-suspected-status": status_with_two_hosts_off,
    "quorum-suspected-host-returned": candidates_after_one_host_returned,
}
