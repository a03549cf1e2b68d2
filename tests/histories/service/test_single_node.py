"""A network with one node says that it can lose commits in every durability mode, unless it exists only for tests."""

import pytest

from ccf_operator.cli.preflight.findings import Result
from ccf_operator.cli.preflight.storage import judge_durability
from ccf_operator.cli.views.unattended import Answer, judge_unattended
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.presentation.measurements import measure
from model.foreign_joiners import ExposedHistory
from model.governed import GovernedHistory
from model.steps.scenarios import is_awaiting_members, names
from model.steps.volumes import run_for
from support.cli.phases import observe_history
from support.cli.screens import reported, shown

MODES = ["Synchronous", "Periodic", "None"]
WARNING = "can lose committed transactions"


def opened(durability, *, nodes=1, version="7.0.34", kind=ExposedHistory):
    history = kind(nodes, ccfVersion=version, storage={"durability": durability})
    history.settle()
    history.open()
    history.settle()
    history.write()
    history.settle()
    return history


def warnings(history):
    """Return whether the status screen, the check and the metric of the alert report the single node."""
    context = ReadOnlyContext(history.observe(), history.status)
    findings = [one for one in reported(history.status, history.spec) if one.result is Result.WARNING]
    return (
        WARNING in " ".join(shown(observe_history(history)).split()),
        any(WARNING in one.message for one in findings),
        any(one.labels.get("reason") == "SingleNode" and one.value for one in measure(context)),
    )


@pytest.mark.parametrize("durability", MODES)
def test_single_node_is_reported_unless_the_network_is_for_development_or_a_drill(durability):
    history = opened(durability)
    assert warnings(history) == (True, True, True)
    history.is_disposable = True
    history.settle()
    assert warnings(history) == (False, False, False)
    assert history.status.condition("Durable").status == "False"


def test_warning_follows_the_spec_before_the_other_nodes_have_left():
    history = opened("Periodic", nodes=3)
    assert warnings(history) == (False, False, False)
    history.spec = history.spec.model_copy(update={"nodes": 1})
    history.settle()
    assert warnings(history) == (True, True, True)


@pytest.mark.parametrize("durability", MODES)
@pytest.mark.parametrize("is_disposable", [False, True])
def test_check_of_a_manifest_reports_a_single_node(durability, is_disposable):
    history = ExposedHistory(1, ccfVersion="7.0.34", storage={"durability": durability})
    finding = judge_durability(history.observe().spec, history.status, None, is_disposable=is_disposable)
    assert (finding.result is Result.WARNING and "only one node" in finding.message) is not is_disposable


@pytest.mark.parametrize(
    ("durability", "version"), [*((mode, "7.0.34") for mode in MODES), ("Synchronous", "7.0.14"), ("None", "7.0.14")]
)
def test_unattended_predicts_what_follows_the_crash_of_the_only_node(durability, version):
    history = opened(durability, version=version, kind=GovernedHistory)
    outlook = judge_unattended(observe_history(history).network, {}, None)
    history.kill(*names(history))
    run_for(history, 200, 10, lambda: is_awaiting_members(history))
    assert (outlook.answer is Answer.YES) == is_awaiting_members(history), outlook.message
