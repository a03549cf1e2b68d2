"""The output of a member agent whose last four transactions are missing from a recovered ledger."""

import json
import textwrap
from pathlib import Path
from tempfile import TemporaryDirectory

from hack.excerpts import COLUMNS, OMISSION
from support.consortium import refusals, views  # type: ignore[import-not-found]

_RECOVERED = views.identity("new")


def _fields(status: str, *names: str) -> str:
    """Return some fields of the agent's status. Long lines are wrapped, as in a terminal."""
    document = json.loads(status)
    *lines, closing = json.dumps({name: document[name] for name in names}, indent=2).splitlines()
    wrapped = (textwrap.fill(line, COLUMNS, subsequent_indent="    ", break_on_hyphens=False) for line in lines)
    return "\n".join([*wrapped, f"  {OMISSION}", closing])


def status_before_the_opening() -> str:
    with TemporaryDirectory() as path:
        directory = refusals.after_poll(Path(path), refusals.truncated_view("Recovering"))
        return _fields(refusals.status_output(directory), "verdict", "failures", "nextStep")


def _request(command: str, service_status: str) -> str:
    with TemporaryDirectory() as path:
        directory = refusals.after_poll(Path(path), refusals.truncated_view(service_status))
        return str(refusals.request_output(directory, command, _RECOVERED))


def reserve_share() -> str:
    return _request("reserve-share", "WaitingForRecoveryShares")


def trust() -> str:
    return _request("trust", "Open")


EXAMPLES = {
    "agent-refused-status": status_before_the_opening,
    "agent-reserve-share": reserve_share,
    "agent-trust": trust,
}
