"""Compares the simulator's responses with recordings of real nodes: status, headers, keys, types and enum values."""

import asyncio
from collections.abc import Callable, Mapping
from functools import cache

import pytest

from contract.recordings import RELEASED, VERSIONS, Answer, RecordedRequest, load
from contract.sandbox import Sandbox
from contract.scenario import ReleaseScenario, Scenario
from simulator.versions import Build

RECORDED = {version: load(version) for version in VERSIONS}
Simulated = Mapping[RecordedRequest, Answer]

# A joiner that started from a snapshot responds from it before it has replicated anything. The scenario does not use
# snapshots, but the recordings of the pre-releases did.
UNCOVERED = {
    ("four nodes trusted", "joiner"),
    ("node removal just accepted", "retired"),
}


@pytest.fixture(scope="module")
def simulated(tmp_path_factory: pytest.TempPathFactory) -> Callable[[str], Simulated]:
    """A function that returns the simulator's responses for a version. It runs the scenario on first use."""

    @cache
    def answers(version: str) -> Simulated:
        root, build = tmp_path_factory.mktemp("scenario"), Build.of(version)
        sandbox = Sandbox(root, Scenario.members(), election_timeout=3.0, signature_delay=0.5, build=build)
        scenario = (ReleaseScenario if version in RELEASED else Scenario)(sandbox, RECORDED[version])
        asyncio.run(scenario.run())
        return scenario.answers

    return answers


@pytest.mark.parametrize(
    ("version", "question"),
    [
        pytest.param(version, question, id=f"{version} | {question}")
        for version, recorded in RECORDED.items()
        for question in recorded
        if (question.moment, question.node) not in UNCOVERED
    ],
)
def test_simulated_response_has_the_shape_of_the_recorded_response(
    version: str, question: RecordedRequest, simulated: Callable[[str], Simulated]
) -> None:
    assert simulated(version)[question].shape() == RECORDED[version][question].shape()


@pytest.mark.parametrize("version", RECORDED)
def test_scenario_covers_all_recordings_except_the_listed_ones(
    version: str, simulated: Callable[[str], Simulated]
) -> None:
    answers = simulated(version)
    assert {(one.moment, one.node) for one in RECORDED[version] if one not in answers} == (
        set() if version in RELEASED else UNCOVERED
    )
