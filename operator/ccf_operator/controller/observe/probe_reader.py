"""Reads pod logs in the background, for image probes and for joiners whose attestation was refused.

An image probe is a pod that prints the CCF version of an image. That version and a joiner's attestation appear only in
the pod's log. A container that succeeds leaves no termination message, and one that fails leaves only its last lines.
"""

from __future__ import annotations

import math
import time
from collections.abc import Awaitable, Callable, Iterable, Mapping

from ccf_operator.contract.layout import CCF
from ccf_operator.controller.object_tasks import ObjectKey
from ccf_operator.controller.observe.background_reader import BackgroundReader, Reading
from ccf_operator.domain.helper_pods.policy import Kind, kind_of
from ccf_operator.domain.observation import PodView, ProbeOutput, is_attestation_refused
from ccf_operator.kube.errors import KubeError

AGAIN = 5.0
"""Seconds before a failed read of a log is retried."""

ReadLog = Callable[[str, str, str], Awaitable[str]]
"""Returns a container's log, given the namespace, pod name and container name. Raises KubeError."""


class ProbeReader:
    """Reads the logs for one network."""

    def __init__(
        self, read_log: ReadLog, notify: Callable[[], None] = lambda: None, clock: Callable[[], float] = time.monotonic
    ) -> None:
        """`notify` is called after each read."""
        self._read_log = read_log
        self._reader = BackgroundReader(self._read, notify, clock)

    def latest(self, namespace: str, pods: Iterable[PodView], owner: str) -> Mapping[str, ProbeOutput]:
        """Return the known output of the terminated probes and refused joiners by UID. Each log is read once."""
        terminated = [
            ObjectKey(namespace, pod.name, pod.uid)
            for pod in pods
            if (kind_of(pod) is Kind.IMAGE_PROBE or is_attestation_refused(pod))
            and pod.owner_uid == owner
            and pod.ccf.terminated is not None
        ]
        return {pod.uid: output for pod, output in self._reader.latest(terminated).items()}

    async def _read(self, pod: ObjectKey, reading: Reading[ProbeOutput]) -> bool:
        try:
            reading.update(ProbeOutput(await self._read_log(pod.namespace, pod.name, CCF)))
            reading.repeat_after(math.inf)
        except KubeError as error:
            reading.update(ProbeOutput(problem=str(error)))
            reading.repeat_after(AGAIN)
        return True
