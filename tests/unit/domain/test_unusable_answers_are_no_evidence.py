"""An error or an unknown value from a node never supports a decision that stops nodes or abandons an attempt."""

from dataclasses import replace

import pytest

from ccf_operator.api.node_status import Command
from ccf_operator.domain.quorum.verdict import judge_service_loss
from support.domain.given import answers, config, configuration, context, pending, record, status, terminated, view

UNKNOWN = "Hibernating"


@pytest.mark.parametrize(("membership", "proven"), [("Active", False), (UNKNOWN, False), ("Retired", True)])
def test_survivor_with_a_newer_configuration_disproves_quorum_loss_unless_retired(membership, proven):
    responses = answers("c", configs=[config("c", "d", "e", seqno=30)])
    responses = replace(responses, consensus=replace(responses.consensus, membership=membership))
    nodes = record("a", ended=terminated()), record("b", ended=terminated()), record("c")
    known = context(status(*nodes, configuration=configuration("a", "b", "c")), answers={"c": responses})
    assert judge_service_loss(known, view(known)).proven is proven


def test_a_node_that_reports_a_service_is_not_waiting_to_join():
    waiting = replace(pending("j"), state=None, store_not_ready=True, has_no_consensus=True)
    assert waiting.startup_state(Command.JOIN) == "Pending"
    assert replace(waiting, network=answers("j").network).startup_state(Command.JOIN) is None
