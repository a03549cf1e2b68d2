"""The first lines of the status screen during an outage."""

import re
from collections.abc import Callable
from dataclasses import replace

import pytest

from ccf_operator.api.status import Condition
from ccf_operator.cli.cluster.network import PodEnd
from ccf_operator.domain.presentation.consequence import WARNING
from model.world import World
from support.cli import phases
from support.cli.phases import observe
from support.cli.screens import shown

FIRST_LINES, WIDTH = 20, 120

OUTAGES = [
    phases.suspected,
    phases.not_answering,
    phases.recovering,
    phases.awaiting_members,
    phases.awaiting_approval,
    phases.paused,
]


@pytest.mark.parametrize("outage", OUTAGES)
def test_outage_shows_the_problem_its_impact_a_step_and_its_warning_first(outage: Callable[[], World]) -> None:
    observed = observe(outage())
    lines = shown(observed, WIDTH).splitlines()[:FIRST_LINES]
    assert lines[1].startswith(observed.network.status.message[:30])
    assert sum(line.startswith("Impact:") for line in lines) == 1
    assert lines[lines.index("Next") + 2].strip()
    assert any(line.startswith(f"  {WARNING}") for line in lines) == (WARNING in observed.network.status.next_step)


@pytest.mark.parametrize("outage", OUTAGES)
def test_no_sentence_of_the_headline_is_repeated(outage: Callable[[], World]) -> None:
    text = shown(observe(outage()), 1000, verbose=False)
    sentences = re.split(r"(?<=\.) ", text.splitlines()[1])
    assert [sentence for sentence in sentences if text.count(sentence) > 1] == []


@pytest.mark.parametrize("outage", OUTAGES)
def test_service_without_a_quorum_is_not_shown_as_open(outage: Callable[[], World]) -> None:
    text = shown(observe(outage()), WIDTH)
    assert "open for" not in text
    assert not re.search(r"  serving  ", text)


def test_survivor_has_no_lag_while_other_nodes_may_be_ahead() -> None:
    observed = observe(phases.suspected())
    commit = next(answers.commit for answers in observed.node_answers.values() if answers.reached)
    assert f"{commit}  –\n" in shown(observed, WIDTH)


def test_offline_screen_does_not_call_unresponsive_nodes_serving() -> None:
    text = shown(replace(observe(phases.suspected()), node_answers={}), WIDTH)
    assert "serving" not in text
    assert text.count("  unresponsive  ") == 2


def test_unrelated_warnings_share_one_line_and_a_possible_cause_stays_whole() -> None:
    observed = observe(phases.suspected())
    observed.network.status.conditions = [
        Condition(type=kind, status=status, reason="Any", message=f"About {kind}.", last_transition_time=observed.now)
        for kind, status in [("VersionOutdated", "True"), ("EvictionProtected", "False"), ("VolumeFilling", "True")]
    ]
    text = shown(observed, WIDTH)
    assert re.findall(r"About (\w+)", text) == ["VolumeFilling"]
    assert re.search(r"^This can wait: .*version.*eviction\.$", text, re.MULTILINE)


@pytest.mark.parametrize("end", [None, PodEnd()], ids=["may run", "terminated"])
def test_restored_pods_are_explained_once_with_what_to_do(end: PodEnd | None, wording) -> None:
    restored = ("bank-aaaaa-0", "bank-aaaaa-1")
    observed = observe(phases.volumes_found(), *restored)
    pods = {name: replace(observed.network.pods[name], created_for="earlier-uid", end=end) for name in restored}
    text = shown(replace(observed, network=replace(observed.network, pods=pods)), 400)
    [note] = [line.strip() for line in text.splitlines() if "restored it" in line]
    assert ("you can leave it" in note) == (end is not None)
    assert note == wording
