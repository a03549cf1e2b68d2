"""The output in the pages of docs/get-started/."""

from ccf_operator.cli.views.history_view import history_list
from hack.excerpts import SUMMARY, printed, sections, status_screen
from support.cli.phases import awaiting_open, observe, recovered  # type: ignore[import-not-found]


def status_of_new_network() -> str:
    return sections(status_screen(observe(awaiting_open())), SUMMARY)


def history_after_recovery() -> str:
    return printed(history_list("bank", recovered().status.history))


EXAMPLES = {"new-network-status": status_of_new_network, "history-after-recovery": history_after_recovery}
