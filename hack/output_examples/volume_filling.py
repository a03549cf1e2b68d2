"""The output in docs/runbooks/volume-filling.md."""

from hack.excerpts import SUMMARY, sections, status_screen
from support.cli.incidents import volumes_full  # type: ignore[import-not-found]
from support.cli.phases import observe_history  # type: ignore[import-not-found]


def status_with_full_volumes() -> str:
    return sections(status_screen(observe_history(volumes_full())), SUMMARY)


EXAMPLES = {"full-volumes-status": status_with_full_volumes}
