from dataclasses import replace

import pytest

from ccf_operator.api.status import Condition
from ccf_operator.cli.display.terminal import plain
from ccf_operator.cli.views.screen import screen
from support.cli.phases import WORLDS, observe
from support.cli.screens import shown


@pytest.mark.parametrize("status", ["True", "False", "Unknown"])
@pytest.mark.parametrize(("kind", "problem"), [("VersionOutdated", "True"), ("EvictionProtected", "False")])
def test_status_warns_only_if_the_condition_reports_a_problem(kind: str, problem: str, status: str) -> None:
    observed = observe(WORLDS["running"]())
    condition = Condition(type=kind, status=status, reason="Any", message="MESSAGE", last_transition_time=observed.now)
    network = replace(observed.network, status=observed.network.status.model_copy(update={"conditions": [condition]}))
    console = plain(80)
    with console.capture() as captured:
        console.print(screen(network, {}, observed.now))
    assert ("MESSAGE" in captured.get()) == (status == problem)


@pytest.mark.parametrize(
    ("reason", "is_stuck"),
    [("Refused", True), ("Failed", True), ("RemountRequired", True), ("Stalled", True), ("Expanding", False)],
)
def test_status_warns_about_an_expansion_that_does_not_finish_by_itself(reason, is_stuck):
    observed = observe(WORLDS["running"]())
    fields = {"status": "True", "reason": reason, "message": "MESSAGE", "last_transition_time": observed.now}
    observed.network.status.conditions = [Condition(type="VolumesExpanding", **fields)]
    assert ("Warning: MESSAGE" in shown(observed)) == is_stuck
