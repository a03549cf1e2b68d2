"""Starting, waking and stopping the workers of objects."""

import asyncio

import pytest
from structlog.testing import capture_logs

from ccf_operator.controller.object_tasks import ObjectKey, ObjectTasks, PollingWorker
from ccf_operator.kube.errors import Forbidden
from ccf_operator.runtime import logs

KEY = ObjectKey("money", "bank", "1")


def worker(reconcile, **options):
    return PollingWorker(reconcile, 0, logs.get("test"), "failed", **options)


async def run_ready_tasks():
    for _ in range(10):
        await asyncio.sleep(0)


async def test_a_change_during_the_last_reconcile_causes_another():
    tasks, calls = ObjectTasks("backup"), []

    async def reconcile():
        calls.append(len(tasks))
        if len(calls) == 1:
            tasks.start_or_wake(KEY, lambda: worker(reconcile))

    tasks.start_or_wake(KEY, lambda: worker(reconcile))
    await run_ready_tasks()
    assert calls == [1, 1]
    assert (len(tasks), tasks.named("money", "bank")) == (0, [])


async def test_a_change_right_after_a_worker_returns_starts_a_new_one():
    tasks, calls = ObjectTasks("backup"), []

    async def reconcile():
        calls.append("reconcile")
        if len(calls) == 1:
            asyncio.get_running_loop().call_soon(tasks.start_or_wake, KEY, lambda: worker(reconcile))

    tasks.start_or_wake(KEY, lambda: worker(reconcile))
    await run_ready_tasks()
    assert len(calls) == 2


@pytest.mark.parametrize(("interruptible", "fingerprint", "expected"), [(True, 2, 2), (True, 1, 1), (False, 2, 1)])
async def test_only_a_new_fingerprint_ends_an_interruptible_delay(interruptible, fingerprint, expected):
    tasks, calls = ObjectTasks("schedule"), []

    async def reconcile():
        calls.append("reconcile")
        return 3600

    for seen in (1, fingerprint):
        tasks.start_or_wake(KEY, lambda: worker(reconcile, interruptible=interruptible), seen)
        await run_ready_tasks()
    assert len(calls) == expected
    await tasks.close()


async def test_errors_are_logged_and_retried():
    errors = [Forbidden("denied"), RuntimeError("bug")]

    async def reconcile():
        if errors:
            raise errors.pop(0)

    with capture_logs() as lines:
        await worker(reconcile).run()
    assert [line["log_level"] for line in lines] == ["warning", "error"]


async def test_closing_removes_an_unstarted_worker_and_refuses_new_workers():
    tasks = ObjectTasks("backup")
    tasks.start_or_wake(KEY, lambda: worker(asyncio.Future))
    await tasks.close()
    assert tasks.start_or_wake(KEY, lambda: worker(asyncio.Future)) is None
    assert len(tasks) == 0
