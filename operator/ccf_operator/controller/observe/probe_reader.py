"""Reads pod logs in the background, for image probes, joiners that are refused, stuck or unreached, and aborted nodes.

An image probe is a pod that prints the CCF version of an image. That version, and such a joiner's attestation, error
and ID, appear only in the pod's log. A container that succeeds leaves no termination message, and one that fails leaves
only its last lines, which on a busy node begin after the cause.
"""

import math
import time
from collections.abc import Awaitable, Callable, Collection, Mapping
from dataclasses import replace
from typing import NamedTuple

from ccf_operator.ccf.failure_log import task_failure_in
from ccf_operator.ccf.joiner_log import last_join_error
from ccf_operator.contract.layout import CCF
from ccf_operator.controller.object_tasks import ObjectKey
from ccf_operator.controller.observe.background_reader import BackgroundReader, Reading
from ccf_operator.domain.helper_pods.policy import Kind, kind_of
from ccf_operator.domain.observation import PodView, ProbeOutput, is_abort_unexplained, is_attestation_refused
from ccf_operator.kube.errors import KubeError
from ccf_operator.model.text import quoted

AGAIN = 5.0
"""Seconds before a failed read of a log is retried, or the log of an unidentified joiner is read again."""

WHILE_RUNNING = 30.0
"""Seconds between reads of the log of a stuck joiner."""

LAST_LINES = 10_000
"""How many lines to search for the cause of an abort. A primary logs one for each request, for a few more seconds."""

LAST_JOINER_LINES = 1_000
"""How many lines to search for a joiner's last error. It logs other lines until a request times out."""

ReadLog = Callable[[str, str, str, int | None], Awaitable[str]]
"""Returns a container's log, given the namespace, pod name, container name and last lines. Raises KubeError."""


class _Log(NamedTuple):
    """A log to read. The interval is part of the key, so the log is read again when its container terminates."""

    pod: ObjectKey
    interval: float
    last_lines: int | None = None
    """How many lines to read from the end. None reads the start."""


class ProbeReader:
    """Reads the logs for one network."""

    def __init__(
        self, read_log: ReadLog, notify: Callable[[], None] = lambda: None, clock: Callable[[], float] = time.monotonic
    ) -> None:
        """`notify` is called after each read."""
        self._read_log = read_log
        self._reader = BackgroundReader(self._read, notify, clock)

    def latest(
        self,
        namespace: str,
        pods: Collection[PodView],
        owner: str,
        stuck: Collection[str] = (),
        maybe_refused: Collection[str] = (),
        unidentified: Collection[str] = (),
    ) -> Mapping[str, ProbeOutput]:
        """Return the known output of the terminated probes, refused joiners and aborted nodes by UID.

        It includes the last error of the joiners named in `stuck`, and the start of the log of those in `maybe_refused`
        and `unidentified`. A log is read repeatedly while its container runs, and once after that.
        """
        logs, ends = list[_Log](), list[_Log]()
        for pod in (one for one in pods if one.owner_uid == owner):
            key = ObjectKey(namespace, pod.name, pod.uid)
            if pod.ccf.terminated is not None:
                if kind_of(pod) is Kind.IMAGE_PROBE or is_attestation_refused(pod) or pod.name in unidentified:
                    logs.append(_Log(key, math.inf))
                elif is_abort_unexplained(pod):
                    logs.append(_Log(key, math.inf, LAST_LINES))
            elif pod.name in unidentified:
                logs.append(_Log(key, AGAIN))
            elif pod.name in maybe_refused:
                logs.append(_Log(key, WHILE_RUNNING))
            if pod.ccf.terminated is None and pod.name in stuck:
                ends.append(_Log(key, WHILE_RUNNING, LAST_JOINER_LINES))
        read = self._reader.latest([*logs, *ends])
        outputs = {log.pod.uid: read[log] for log in logs if log in read}
        for end in (log for log in ends if log in read):
            outputs[end.pod.uid] = replace(outputs.get(end.pod.uid, read[end]), join_error=read[end].join_error)
        return outputs

    async def _read(self, log: _Log, reading: Reading[ProbeOutput]) -> bool:
        try:
            text = await self._read_log(log.pod.namespace, log.pod.name, CCF, log.last_lines)
            if log.last_lines is None:
                reading.update(ProbeOutput(text))
            else:
                reading.update(ProbeOutput(task_failure=task_failure_in(text), join_error=last_join_error(text)))
            reading.repeat_after(log.interval)
        except KubeError as error:
            reading.update(ProbeOutput(problem=quoted(str(error))))
            reading.repeat_after(AGAIN)
        return True
