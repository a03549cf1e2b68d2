"""Watches the pods and the network, and records when each event arrives."""

import json
import subprocess
import threading
import time
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field
from types import TracebackType
from typing import IO, Any

from e2e.harness.kubectl import Kubectl, Object
from e2e.harness.waiting import NeverHappened

KINDS = ("pods", "ccfnetworks")
_CHUNK_SIZE = 65536


@dataclass(frozen=True)
class WatchEvent:
    """One event of a watch."""

    at: float
    """When it arrived, in seconds of `time.monotonic`."""
    kind: str
    gone: bool
    object: Object

    @property
    def name(self) -> str:
        return str(self.object["metadata"]["name"])


@dataclass
class Recorder:
    """A context manager that watches one namespace. Each event wakes the callers of `wait_for`."""

    kubectl: Kubectl
    kinds: tuple[str, ...] = KINDS
    events: list[WatchEvent] = field(default_factory=list)
    """All events in the order of arrival. The list is append-only."""
    _changed: threading.Condition = field(default_factory=threading.Condition)
    _processes: list[subprocess.Popen[bytes]] = field(default_factory=list)
    _threads: list[threading.Thread] = field(default_factory=list)

    def __enter__(self) -> Recorder:
        for kind in self.kinds:
            process = subprocess.Popen(
                [
                    *(self.kubectl.program, "--namespace", self.kubectl.namespace),
                    *("get", kind, "--watch", "--output-watch-events", "--output", "json"),
                ],
                stdout=subprocess.PIPE,
                env=self.kubectl.environment(),
            )
            assert process.stdout is not None
            thread = threading.Thread(target=self._read, args=(kind, process.stdout), daemon=True)
            self._processes.append(process)
            self._threads.append(thread)
            thread.start()
        return self

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        for process in self._processes:
            process.terminate()
            process.wait()
        for thread in self._threads:
            thread.join()

    def wait_for[T](self, what: str, find: Callable[[list[WatchEvent]], T | None], *, within: float) -> T:
        """Wait until `find(events)` is not None, and return it. Raises NeverHappened on timeout."""
        deadline = time.monotonic() + within
        with self._changed:
            while (found := find(self.events)) is None:
                left = deadline - time.monotonic()
                if left <= 0:
                    raise NeverHappened(f"{what}: not within {within:g} s")
                self._changed.wait(left)
            return found

    def _read(self, kind: str, stream: IO[bytes]) -> None:
        for event in documents(lambda: stream.read1(_CHUNK_SIZE).decode()):  # type: ignore[attr-defined]
            watch_event = WatchEvent(time.monotonic(), kind, event["type"] == "DELETED", event["object"])
            with self._changed:
                self.events.append(watch_event)
                self._changed.notify_all()


def documents(read: Callable[[], str]) -> Iterator[Any]:
    """Yield the JSON documents in a stream of chunks. An empty chunk ends the stream."""
    decoder, text = json.JSONDecoder(), ""
    while piece := read():
        text = (text + piece).lstrip()
        while text:
            try:
                document, end = decoder.raw_decode(text)
            except ValueError:
                break  # The document is still incomplete.
            yield document
            text = text[end:].lstrip()
