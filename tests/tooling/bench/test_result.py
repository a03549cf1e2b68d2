from __future__ import annotations

import pytest

from e2e.bench.milestones import Milestone
from e2e.bench.result import Footprint, Load, Run, Who, describe_footprint, lines, reactions, table


def test_medians_and_ratios_are_of_the_runs_that_show_the_moment(wording) -> None:
    runs = [
        *(Run(Who.OPERATOR, {Milestone.OPEN: took}) for took in (6.0, 8.0, 30.0)),
        *(Run(Who.SCRIPT, {Milestone.OPEN: took}) for took in (10.0, 10.0, 1.0)),
        Run(Who.SCRIPT, {Milestone.PROOF: 2.0}),
    ]
    found = {line.milestone: line for line in lines(runs)}
    opened = found[Milestone.OPEN]
    assert (opened.operator, opened.script) == (8.0, 10.0)
    assert opened.ratio == pytest.approx(0.8)
    assert found[Milestone.PROOF].operator is None
    assert found[Milestone.PROOF].ratio is None
    assert "0.80" in table(runs)
    assert table(runs) == wording


def test_a_reaction_is_the_operators_from_the_proof_to_its_first_candidate() -> None:
    runs = [
        Run(Who.OPERATOR, {Milestone.PROOF: 2.0, Milestone.FIRST_CANDIDATE: 2.5}),
        Run(Who.OPERATOR, {Milestone.PROOF: 1.0, Milestone.FIRST_CANDIDATE: 1.125}),
        Run(Who.OPERATOR, {Milestone.PROOF: 1.0}),
        Run(Who.SCRIPT, {Milestone.PROOF: 1.0, Milestone.FIRST_CANDIDATE: 9.0}),
    ]
    assert reactions(runs) == [0.125, 0.5]


def test_without_runs_of_one_of_them_there_is_no_ratio(wording) -> None:
    assert table([Run(Who.SCRIPT, {Milestone.OPEN: 3.0})]) == wording


def test_agents_are_compared_with_the_script_in_further_columns(wording) -> None:
    runs = [
        Run(who, {Milestone.OPEN: took}) for who, took in ((Who.OPERATOR, 9.0), (Who.SCRIPT, 10.0), (Who.AGENTS, 7.0))
    ]
    opened = lines(runs)[-1]
    assert (opened.ratio, opened.agents_ratio) == pytest.approx((0.9, 0.7))
    assert "\n".join([table(runs), describe_footprint(Footprint(Load.IDLE, 64_000_000, 0.004))]) == wording
