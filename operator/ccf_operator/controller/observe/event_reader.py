"""Reads the Events about stuck pods and PVCs in the background.

The API server scans all Events of a namespace to find those about one object. The operator therefore reads them only
for objects that have been stuck for a few seconds, one object at a time, and less often the longer they stay stuck.
"""

import asyncio
import time
from collections.abc import Awaitable, Callable, Collection, Iterable, Mapping
from typing import Any

from ccf_operator.controller.observe.background_reader import BackgroundReader, Reading
from ccf_operator.domain.observation import ClaimView, EventView, PodView
from ccf_operator.domain.obstacles.kubernetes_events import is_stuck, is_unbound
from ccf_operator.kube.errors import KubeError
from ccf_operator.kube.parsing.events import event_view
from ccf_operator.model.backoff import Backoff

FIRST, LONGEST = 5.0, 30.0
"""Seconds for which an object must be stuck before the first read, and the longest interval between two reads."""

ListEvents = Callable[[str, str], Awaitable[list[dict[str, Any]]]]
"""Lists the Events in a namespace about the object with a given UID. Raises KubeError."""


def stuck(pods: Iterable[PodView], claims: Iterable[ClaimView], owner: str, volumes: Collection[str]) -> frozenset[str]:
    """Return the UIDs of the network's pods and PVCs that are stuck and whose status gives no reason."""
    waiting = {pod.uid for pod in pods if pod.owner_uid == owner and is_stuck(pod)}
    return frozenset(waiting | {claim.uid for claim in claims if claim.name in volumes and is_unbound(claim)})


class EventReader:
    """Reads the Events for one network."""

    def __init__(
        self,
        list_events: ListEvents,
        notify: Callable[[], None] = lambda: None,
        clock: Callable[[], float] = time.monotonic,
    ) -> None:
        """`notify` is called when the Events about an object have changed."""
        self._list_events = list_events
        self._reader = BackgroundReader(self._read, notify, clock, first_delay=FIRST)
        self._one_at_a_time = asyncio.Lock()

    def latest(self, namespace: str, uids: Collection[str]) -> Mapping[str, tuple[EventView, ...]]:
        """Return the last known Events about these objects by UID, and start the reads that are due."""
        found = self._reader.latest([(namespace, uid) for uid in sorted(uids)])
        return {uid: events for (_, uid), events in found.items() if events}

    async def _read(self, key: tuple[str, str], reading: Reading[tuple[EventView, ...]]) -> bool:
        async with self._one_at_a_time:
            reading.repeat_after(Backoff(FIRST, LONGEST).delay(reading.count + 1))
            try:
                listed = await self._list_events(*key)
            except KubeError:
                return False  # The status shows less detail, and a stuck pod waits for its deadline.
        previous = reading.value or ()
        reading.update(tuple(view for raw in listed if (view := event_view(raw)) is not None))
        return reading.value != previous
