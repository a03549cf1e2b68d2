"""The output in docs/runbooks/recovery-in-progress.md."""

from hack.excerpts import SUMMARY, sections, status_screen
from support.cli.cloud_outage import two_nodes_deleted  # type: ignore[import-not-found]
from support.cli.phases import observe_history  # type: ignore[import-not-found]


def status_after_two_nodes_are_deleted() -> str:
    return sections(status_screen(observe_history(two_nodes_deleted())), SUMMARY)


EXAMPLES = {"deleted-nodes-status": status_after_two_nodes_are_deleted}
