"""The plugin shows the state of a node that refuses `/node/state` as it does on older CCF releases."""

from ccf_operator.api.attempt_status import CandidateStage
from ccf_operator.cli.commands.status import Observation, document
from ccf_operator.cli.views.attempt_view import describe_progress
from support.cli import phases
from support.cli.screens import shown
from support.domain.given import at, candidate


def test_a_waiting_joiner_is_pending():
    observed = phases.observe(phases.degraded())
    [joiner] = [name for name, answers in observed.node_answers.items() if answers.store_not_ready]
    assert document(Observation(observed.network, observed.node_answers))["nodes"][joiner]["state"] == "Pending"
    assert any(joiner in line and "Pending" in line for line in shown(observed, 160).splitlines())


def test_a_replay_shows_its_seqno_or_else_its_duration(wording):
    candidates = [candidate("a", stage=CandidateStage.READING, started_at=at(0), progress=seqno) for seqno in (17, 0)]
    assert [describe_progress(one, at(720)) for one in candidates] == wording
