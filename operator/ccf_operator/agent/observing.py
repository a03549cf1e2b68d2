"""Carries out the reads of one poll, as `observation.plan_reads` lists them."""

import asyncio
import time
from collections.abc import AsyncIterator, Callable, Sequence
from contextlib import AsyncExitStack, asynccontextmanager
from dataclasses import replace
from functools import partial

from ccf_operator.agent.observation import Observation, Problem, missed_service, plan_reads
from ccf_operator.agent.settings import Settings
from ccf_operator.agent.sites import Sites
from ccf_operator.ccf.overload import Patience
from ccf_operator.member import reading
from ccf_operator.member.agent_state import State
from ccf_operator.member.connection import Connection, connect
from ccf_operator.member.descent import check_descent
from ccf_operator.member.errors import AccessError, Lagging, RolledBack, Unreachable, Untrusted
from ccf_operator.member.receipts import receipt_of
from ccf_operator.member.records import AWAITING_MEMBERS, Identity
from ccf_operator.model.text import printable_line
from ccf_operator.runtime.cancellation import cancel_and_wait

SLOW_CONNECTION = 1.0
"""After how many seconds without a connection a poll starts to probe, and the pause between those probes."""
UNTIL_NEXT_COMMIT = Patience(5.0)
"""For a poll that lacks the governance. An overloaded service admits a few requests after each commit.

The agent needs one complete read to learn the shares that an opening or a rekey issues. A shorter wait than the time
between two commits would abandon every read, for as long as the load lasts.
"""
_PROBLEMS = {Unreachable: Problem.UNREACHABLE, Untrusted: Problem.UNTRUSTED, RolledBack: Problem.ROLLED_BACK}


@asynccontextmanager
async def observe(
    sites: Sites, state: State, settings: Settings, avoid: str | None, on_probes: Callable[[Observation], None]
) -> AsyncIterator[tuple[Observation, Connection | None]]:
    """Yield what one poll found, and its connection, which stays pinned to the node that was read.

    `on_probes` receives the result of the probes that finish before the poll has a connection.
    """
    async with AsyncExitStack() as stack:
        connection, failure = None, None
        try:
            async with _probing_meanwhile(sites, state, on_probes):
                connection = await stack.enter_async_context(connect(await sites.choose(), avoid=avoid))
            if connection.summary.status in AWAITING_MEMBERS:
                await reading.prefer_primary(connection)
        except AccessError as error:
            failure = error
        summary = connection.summary if connection else None
        if summary is not None:
            sites.take_answers(summary.identity)  # This poll has newer evidence that the service answers.
        plan = plan_reads(state, summary)
        # A probe can take seconds, so the view is read after it. The time is that of the probes, so that a node cannot
        # make the waiting time for the old service pass by responding slowly.
        found = replace(await _timed_probes(plan.probe, sites, connection), summary=summary)
        if connection and plan.lacks_governance:
            stack.enter_context(connection.client.with_patience(UNTIL_NEXT_COMMIT))
        try:
            if connection and plan.view:
                common = None
                if settings.max_lost_transactions and state.witnessed.tx_id is not None:
                    common = await reading.read_last_common(connection, state.witnessed.tx_id)
                view = await reading.read_view(connection, plan.ask, settings.member_id)
                found = replace(found, view=view, last_common=common)
            if connection and (missed := missed_service(state, found.view)):
                known = state.witnessed
                receipt = await receipt_of(connection.client, known.receipt_tx_id) if known.receipt_tx_id else None
                descent = check_descent(connection.summary.identity, known, receipt)
                also_answering, _ = await probe_services([missed], sites, connection)
                found = replace(found, descent=descent, answering={**found.answering, **also_answering})
            if connection and plan.witness:
                found = replace(found, witnessed=await reading.witness(connection, plan.witness))
        except Lagging:
            found = replace(found, witnessed=plan.witness, is_lagging=True)
        except AccessError as error:
            failure = error
        if failure is not None:
            problem = _PROBLEMS.get(type(failure), Problem.INCOMPLETE)
            found = replace(found, problem=problem, detail=printable_line(str(failure), 500))
        yield found, connection


@asynccontextmanager
async def _probing_meanwhile(
    sites: Sites, state: State, on_probes: Callable[[Observation], None]
) -> AsyncIterator[None]:
    """Look for the earlier services while the block takes long.

    During an outage, the governance address can drop packets until the recovered service appears. Without these probes,
    the wait for the old service would begin only then.
    """

    async def keep_probing() -> None:
        while True:
            await asyncio.sleep(SLOW_CONNECTION)
            found = await _timed_probes(plan_reads(state, None).probe, sites, None)
            # A doubt about the proxy resets no timer here, because only the poll's own connection can remove it.
            if not found.unprobed or any(found.answering.values()):
                on_probes(found)

    probing = asyncio.create_task(keep_probing())
    try:
        yield
    finally:
        await cancel_and_wait(probing)


async def _timed_probes(identities: Sequence[Identity], sites: Sites, connection: Connection | None) -> Observation:
    started = time.monotonic()
    answering, unprobed = await probe_services(identities, sites, connection)
    at = time.monotonic()
    # A probe takes longer than its timeout only if the process did not run, and so could not hear an answer.
    return Observation(at, answering=answering, unprobed=unprobed, probed_for=min(at - started, reading.PROBE_TIMEOUT))


async def probe_services(
    identities: Sequence[Identity], sites: Sites, connection: Connection | None
) -> tuple[dict[str, tuple[str, ...]], tuple[str, ...]]:
    """Return the fields `answering` and `unprobed` of an observation."""
    urls = sites.all_urls
    is_answering = partial(sites.is_answering, proxy_works=bool(connection and connection.route.proxy))
    async with asyncio.TaskGroup() as group:
        tasks = {one.key: {url: group.create_task(is_answering(url, one)) for url in urls} for one in identities}
    answering = {one.key: tuple(sorted(sites.take_answers(one), key=urls.index)) for one in identities}
    unprobed = tuple(url for url in urls if any(by_url[url].result() is None for by_url in tasks.values()))
    return {key: found for key, found in answering.items() if found or not unprobed}, unprobed
