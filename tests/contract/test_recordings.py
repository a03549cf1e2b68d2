"""Compares the simulator's responses with recordings of real nodes: status, headers, keys, types and enum values."""

import asyncio
from collections.abc import Callable, Mapping
from functools import cache

import pytest

from contract.recordings import RELEASED, Answer, RecordedRequest, load
from contract.sandbox import Sandbox
from contract.scenario import Scenario
from simulator.versions import Build

RECORDED = {version: load(version) for version in RELEASED}
Simulated = Mapping[RecordedRequest, Answer]


@pytest.fixture(scope="module")
def simulated(tmp_path_factory: pytest.TempPathFactory) -> Callable[[str], Simulated]:
    """A function that returns the simulator's responses for a version. It runs the scenario on first use."""

    @cache
    def answers(version: str) -> Simulated:
        root, build = tmp_path_factory.mktemp("scenario"), Build.of(version)
        sandbox = Sandbox(root, Scenario.members(), election_timeout=3.0, signature_delay=0.5, build=build)
        scenario = Scenario(sandbox, RECORDED[version])
        asyncio.run(scenario.run())
        return scenario.answers

    return answers


@pytest.mark.parametrize(
    ("version", "question"),
    [
        pytest.param(version, question, id=f"{version} | {question}")
        for version, recorded in RECORDED.items()
        for question in recorded
    ],
)
def test_simulated_response_has_the_shape_of_the_recorded_response(
    version: str, question: RecordedRequest, simulated: Callable[[str], Simulated]
) -> None:
    assert simulated(version)[question].shape() == RECORDED[version][question].shape()
