"""Polls the `sync` container of each node in the background, also while the network is idle.

The poller wakes the network's loop only when a container's health changes.
"""

import time
from collections.abc import Awaitable, Callable, Mapping

from ccf_operator.controller.observe.background_reader import BackgroundReader, Reading
from ccf_operator.controller.observe.stage_poller import read_json
from ccf_operator.domain.observation import SyncReport
from ccf_operator.model import names
from ccf_operator.model.text import quoted

HEALTHY_SECONDS, UNHEALTHY_SECONDS = 20.0, 2.0
"""The shortest interval between two polls of a container."""

_UNRESPONSIVE = f"The sync container does not respond on port {names.STAGE_PORT}."


class SyncPoller:
    """Polls the `sync` containers of one network."""

    def __init__(
        self,
        notify: Callable[[], None],
        ask: Callable[[str, int], Awaitable[object]] = read_json,
        clock: Callable[[], float] = time.monotonic,
    ) -> None:
        """`notify` wakes the network's loop, and `ask` sends one request."""
        self._ask = ask
        self._reader = BackgroundReader(self._read, notify, clock)

    def latest(self, hosts: Mapping[str, str]) -> dict[str, SyncReport]:
        """Return the last known reports by pod name, and start the polls that are due. `hosts` maps names to IPs."""
        found = self._reader.latest(hosts.items())
        return {name: report for (name, _host), report in found.items()}

    def refresh(self) -> None:
        """Start the polls that are due, for the same pods as before."""
        self._reader.latest(list(self._reader.readings))

    async def _read(self, pod: tuple[str, str], reading: Reading[SyncReport]) -> bool:
        before, report = reading.value, _parse(await self._ask(pod[1], names.STAGE_PORT))
        if report is None:  # The age counts from the first failed poll, so that one lost request is not a failure.
            is_repeated = before is not None and before.problem is not None
            report = SyncReport(before.age + reading.age if before is not None and is_repeated else 0, _UNRESPONSIVE)
        reading.update(report)
        reading.repeat_after(UNHEALTHY_SECONDS if report.problem or report.is_overdue else HEALTHY_SECONDS)
        return before is None or (before.is_overdue, before.problem) != (report.is_overdue, report.problem)


def _parse(found: object) -> SyncReport | None:
    if not isinstance(found, dict):
        return None
    age, error = found.get("ageSeconds"), found.get("error")
    if not isinstance(age, int | float) or not 0 <= age <= 2**53:
        return None
    return SyncReport(age, f"The sync failed: {quoted(error[:100])}." if isinstance(error, str) else None)
