"""Checks that the CCF model of the random histories responds like simulated nodes after the same events."""

import asyncio
import contextlib
from pathlib import Path

import pytest

from contract.conformance import Consortium, Model, Observed, Simulated, differences
from contract.sandbox import Sandbox
from contract.versions import FIRST, LATEST
from simulator.versions import Behaviour, Build

SCRIPTS: dict[str, tuple[tuple[str, ...], ...]] = {
    "a service opens with three": (
        ("start", "a"), ("join", "b", "a"), ("join", "c", "a"), ("open",), ("write",),
    ),
    "a joiner of an open service waits until it is trusted, and one is removed": (
        ("start", "a"), ("join", "b", "a"), ("join", "c", "a"), ("open",), ("join", "d", "b"), ("trust", "d"),
        ("write",), ("remove", "c"), ("write",), ("delete_row", "c"),
    ),
    "one of three is killed, then the leader": (
        ("start", "a"), ("join", "b", "a"), ("join", "c", "a"), ("open",), ("write",), ("kill", "a"), ("write",),
        ("kill", "b"),
    ),
    "the leader is cut off and comes back": (
        ("start", "a"), ("join", "b", "a"), ("join", "c", "a"), ("open",), ("cut", "leader"), ("heal",), ("write",),
    ),
    "a lost service is recovered with a joiner": (
        ("start", "a"), ("join", "b", "a"), ("join", "c", "a"), ("open",), ("write",), ("kill", "a", "b", "c"),
        ("recover", "r", "a"), ("join", "s", "r"), ("open",), ("submit_shares",), ("write",),
    ),
    "a recovered service is recovered again": (
        ("start", "a"), ("open",), ("write",), ("kill", "a"), ("recover", "r", "a"), ("open",), ("submit_shares",),
        ("write",), ("kill", "r"), ("recover", "s", "r"), ("join", "t", "s"), ("open",), ("submit_shares",), ("write",),
    ),
}  # fmt: skip


async def _apply_step(one: Consortium, step: tuple[str, ...]) -> None:
    what, *names = step
    if what in ("trust", "remove"):
        await one.change(**{what: names})
    else:
        await getattr(one, what)(*names)


@pytest.mark.parametrize("script", SCRIPTS.values(), ids=SCRIPTS)
async def test_model_and_simulator_respond_alike_after_the_same_events(
    script: tuple[tuple[str, ...], ...], tmp_path: Path
) -> None:
    # The model retires the nodes of a recovered service. From 7.0.13, CCF deletes their rows.
    version = FIRST if any(step[0] == "recover" for step in script) else LATEST
    await _compare(script, Sandbox(tmp_path, election_timeout=0.6, build=Build.of(version)))


@pytest.mark.parametrize("version", [FIRST, LATEST])
async def test_model_matches_the_simulator_for_a_pending_joiner_in_each_release(version, tmp_path):
    script = (("start", "a"), ("open",), ("join", "b", "a"), ("trust", "b"))
    await _compare(script, Sandbox(tmp_path, election_timeout=0.6, build=Build.of(version)))


async def _compare(script: tuple[tuple[str, ...], ...], sandbox: Sandbox) -> None:
    model = Model()
    model.ccf.always_reports_state = not sandbox.build.has(Behaviour.STORE_MUST_BE_READY)
    simulated = Simulated(sandbox)
    try:
        for scripted in script:
            # On a busy host, simulated nodes hold extra elections. Use their leader's name, so that the model loses the
            # same node.
            step = tuple([await simulated.name_of_leader() if word == "leader" else word for word in scripted])
            await _apply_step(model, step)
            await _apply_step(simulated, step)
            await _assert_converges(simulated, model.observe(), step)
    finally:
        await sandbox.close()


async def _assert_converges(simulated: Simulated, expected: dict[str, Observed], step: tuple[str, ...]) -> None:
    differ = [""]
    with contextlib.suppress(TimeoutError):
        async with asyncio.timeout(20):
            while differ or not await simulated.quiet():
                differ = differences(await simulated.observe(), expected)
    assert not differ, f"after {step}:\n" + "\n".join(differ)
