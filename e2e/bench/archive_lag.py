"""Measures the time between the commit of a transaction and its upload, without using the lag that is reported."""

import asyncio
import time
from collections import deque
from collections.abc import Callable

import httpx

from ccf_operator.contract.archive import ArchiveReport, Task
from ccf_operator.model import labels, names
from e2e.bench.setup import STEP_TIMEOUT, node_client, url
from e2e.harness.sites import Site
from e2e.harness.tx_ids import tx_id

POLL_INTERVAL = 0.1
TIMEOUT = 30.0


def open_report_port(site: Site) -> None:
    """Let this computer read the archiver's report. The network's own NetworkPolicy admits only the operator."""
    spec = {
        "podSelector": {"matchLabels": {labels.ARCHIVE_TASK: Task.ARCHIVE.value}},
        "ingress": [{"ports": [{"port": names.STAGE_PORT}]}],
    }
    kind = {"apiVersion": "networking.k8s.io/v1", "kind": "NetworkPolicy"}
    site.network.kubectl.apply(kind | {"metadata": {"name": "archiver-report"}, "spec": spec})


def archive_lags(site: Site, is_over: Callable[[], bool]) -> list[float]:
    """Return the lag, in seconds, of each transaction that commits until `is_over()`. Waits until all are archived."""
    primary = site.network.kubectl.get("pod", site.network.primary())
    commit = url(primary["status"]["podIP"], "/node/commit")
    return asyncio.run(_poll(site, commit, is_over))


def _report_url(site: Site, last: str = "") -> str:
    return next((f"http://{pod['status']['podIP']}:{names.STAGE_PORT}" for pod in site.pods("archive")), last)


async def _poll(site: Site, commit_url: str, is_over: Callable[[], bool]) -> list[float]:
    waiting: deque[tuple[int, float]] = deque()
    lags, seen, report, report_url = [], None, ArchiveReport(), _report_url(site)
    async with node_client() as http:
        while waiting or not is_over():
            if not is_over():
                _, committed = tx_id((await http.get(commit_url, timeout=TIMEOUT)).json()["transaction_id"])
                waiting.extend((seqno + 1, time.monotonic()) for seqno in range(seen or committed, committed))
                seen = committed
            try:
                report = ArchiveReport.model_validate((await http.get(report_url)).json())
            except httpx.HTTPError:  # The operator can move the archiver.
                report_url = _report_url(site, report_url)
            while waiting and report.tx_id is not None and waiting[0][0] <= report.tx_id.seqno:
                lags.append(time.monotonic() - waiting.popleft()[1])
            if waiting and time.monotonic() > waiting[0][1] + STEP_TIMEOUT:
                raise TimeoutError(f"seqno {waiting[0][0]} was not archived: {report}")
            await asyncio.sleep(POLL_INTERVAL)
    return lags
