"""Reading what images have answered when they were asked, and what refused joiners attest. No pass waits for it.

It is in the log of the pod, and nowhere else: a program that ends well leaves no other message, and one that fails only
its last words.
"""

from __future__ import annotations

import asyncio
import time
from collections.abc import Awaitable, Callable, Iterable, Mapping
from dataclasses import dataclass, field

from ccf_operator.contract.layout import CCF
from ccf_operator.domain.observation import PodView, ProbeOutput, is_image_probe, is_refused_for_its_code
from ccf_operator.kube.errors import KubeError

AGAIN = 5.0
"""Seconds after which a log is read again that could not be read."""

ReadLog = Callable[[str, str, str], Awaitable[str]]
"""The log of a container, by namespace, pod and name. Raises KubeError."""


@dataclass
class _Known:
    reading: asyncio.Task[None] | None = None
    output: ProbeOutput | None = None
    due: float = 0.0


@dataclass
class ProbeReader:
    """Reads for one network. `notify` is called when something new was read; `clock` gives seconds."""

    read_log: ReadLog
    notify: Callable[[], None] = lambda: None
    clock: Callable[[], float] = time.monotonic
    _known: dict[str, _Known] = field(default_factory=dict)

    def said(self, namespace: str, pods: Iterable[PodView], owner: str) -> Mapping[str, ProbeOutput]:
        """What is known of each such pod's output, by its UID; each log is read once."""
        ended = {
            pod.uid: pod.name
            for pod in pods
            if (is_image_probe(pod) or is_refused_for_its_code(pod))
            and pod.owner_uid == owner
            and pod.ccf.terminated is not None
        }
        self._known = {uid: self._known.get(uid) or _Known() for uid in ended}
        for uid, known in self._known.items():
            is_read = known.output is not None and known.output.text is not None
            if not is_read and (known.reading is None or known.reading.done()) and self.clock() >= known.due:
                known.reading = asyncio.create_task(self._read(namespace, ended[uid], known))
        return {uid: known.output for uid, known in self._known.items() if known.output is not None}

    async def _read(self, namespace: str, pod: str, known: _Known) -> None:
        try:
            known.output = ProbeOutput(await self.read_log(namespace, pod, CCF))
        except KubeError as error:
            known.output, known.due = ProbeOutput(problem=str(error)), self.clock() + AGAIN
        self.notify()
