"""Runs one asyncio task for each Kubernetes object that needs work.

A watch event only starts or wakes the object's worker. The worker then reads the current state itself, so events can be
repeated or merged, and no object is ever reconciled twice at the same time.
"""

import asyncio
import contextvars
from collections.abc import Awaitable, Callable, Iterator
from dataclasses import dataclass, field
from typing import Any, NamedTuple, Protocol

from pydantic import ValidationError

from ccf_operator.controller.network_object import Unreadable
from ccf_operator.kube import request_queue
from ccf_operator.kube.errors import KubeError
from ccf_operator.kube.gateway import Raw
from ccf_operator.runtime import logs
from ccf_operator.runtime.cancellation import cancel_and_wait
from ccf_operator.runtime.interruptible_sleep import interruptible_sleep

_log = logs.get(__name__)


class ObjectKey(NamedTuple):
    """Identifies an object. A recreated object has the same name and a new UID, so it gets a new task."""

    namespace: str
    name: str
    uid: str

    @classmethod
    def of(cls, raw: Raw) -> ObjectKey:
        """Return the key of an object."""
        metadata = raw["metadata"]
        return cls(metadata["namespace"], metadata["name"], str(metadata["uid"]))


class Worker(Protocol):
    """The work for one object."""

    @property
    def wake(self) -> asyncio.Event:
        """Set when the object, or something that it depends on, has changed."""

    async def run(self) -> None:
        """Run until the object needs no more work."""


@dataclass
class _Running[W: Worker]:
    worker: W
    task: asyncio.Task[None]
    fingerprint: object


class ObjectTasks[W: Worker]:
    """The running workers for the objects of one kind."""

    def __init__(self, kind: str) -> None:
        """`kind` is the prefix of the task names, and the log key for the object's name."""
        self._kind = kind
        self._by_uid: dict[str, _Running[W]] = {}
        self._by_name: dict[tuple[str, str], dict[str, W]] = {}
        self._closed = False

    def __len__(self) -> int:
        return len(self._by_uid)

    def __iter__(self) -> Iterator[W]:
        return (running.worker for running in self._by_uid.values())

    def named(self, namespace: str, name: str) -> list[W]:
        """Return the workers for a name. There are two while the worker of a deleted object is still running."""
        return list(self._by_name.get((namespace, name), {}).values())

    def start_or_wake(self, key: ObjectKey, build: Callable[[], W], fingerprint: object = None) -> W | None:
        """Start a worker for an object, or wake the running one. Return the worker, or None if none may start.

        If you pass a `fingerprint`, a running worker is woken only when the fingerprint has changed. Use it to ignore
        the events that the worker's own status writes cause.
        """
        if (running := self._by_uid.get(key.uid)) is not None:
            if fingerprint is None or fingerprint != running.fingerprint:
                running.fingerprint = fingerprint
                running.worker.wake.set()
            return running.worker
        if self._closed:
            return None
        worker, name = build(), f"{self._kind} {key.namespace}/{key.name}"
        # The handler's context holds the whole watch event, which would stay in memory for as long as the task runs.
        task = asyncio.create_task(self._run(key, worker), name=name, context=contextvars.Context())
        self._by_uid[key.uid] = _Running(worker, task, fingerprint)
        self._by_name.setdefault((key.namespace, key.name), {})[key.uid] = worker
        return worker

    def wake(self, namespace: str, name: str) -> None:
        """Wake the workers for a name, if any are running."""
        for worker in self.named(namespace, name):
            worker.wake.set()

    async def close(self) -> None:
        """Cancel all workers and start no more. The next start of the operator continues their work."""
        self._closed = True
        await cancel_and_wait(*(running.task for running in self._by_uid.values()))
        self._by_uid.clear()  # a task that was cancelled before it started has not removed itself
        self._by_name.clear()

    async def _run(self, key: ObjectKey, worker: W) -> None:
        try:
            await worker.run()
        except Exception as error:
            _log.error(
                "worker exited with an error", namespace=key.namespace, **{self._kind: key.name}, error=repr(error)
            )
        finally:
            # A done callback would run later, and an event in between would wake a worker that has already returned.
            same_name = self._by_name[key.namespace, key.name]
            del self._by_uid[key.uid], same_name[key.uid]
            if not same_name:
                del self._by_name[key.namespace, key.name]


@dataclass
class PollingWorker:
    """A worker that repeats a reconcile until it is done. Its API requests have background priority."""

    reconcile: Callable[[], Awaitable[float | None]]
    """Returns the seconds until the next reconcile, or None if no work is left."""
    retry_delay: float
    """Seconds until the next reconcile after an error, or after a change during the last reconcile."""
    log: Any
    error_message: str
    interruptible: bool = False
    """Whether `wake` ends a delay early."""
    wake: asyncio.Event = field(default_factory=asyncio.Event)

    async def run(self) -> None:
        """Reconcile until no work is left and nothing has changed since the last reconcile began."""
        request_queue.priority.set(request_queue.Priority.BACKGROUND)
        while True:
            self.wake.clear()
            delay: float | None = self.retry_delay
            try:
                delay = await self.reconcile()
            except (KubeError, Unreadable, ValidationError) as error:
                self.log.warning(self.error_message, error=str(error))
            except Exception:
                self.log.exception(self.error_message)
            if delay is None:
                if not self.wake.is_set():
                    return
                delay = self.retry_delay
            await (interruptible_sleep(self.wake, delay) if self.interruptible else asyncio.sleep(delay))
