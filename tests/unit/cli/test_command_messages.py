"""The wording of messages that commands print after they send something, or when there is nothing to decide."""

import pytest

from ccf_operator.ccf.governance import messages
from ccf_operator.cli.cluster import decisions
from ccf_operator.cli.errors import Exit, Failure
from ccf_operator.cli.governance.signing import outcome
from support.cli.phases import observe, running

MEMBER, PROPOSAL, NOW = "m" * 64, "ab" * 32, 1_800_000_000
BALLOT = messages.ballot(MEMBER, PROPOSAL, messages.YES, NOW)
ANSWERS = {
    "acknowledgement": (messages.acknowledgement(MEMBER, "cd" * 32, NOW), None),
    "open": (BALLOT, {"proposalId": PROPOSAL, "proposalState": "Open", "ballotCount": 1}),
    "accepted": (BALLOT, {"proposalId": PROPOSAL, "proposalState": "Accepted", "ballotCount": 2}),
    "withdrawal": (messages.withdrawal(PROPOSAL, NOW), None),
}


@pytest.mark.parametrize(("sent", "reply"), ANSWERS.values(), ids=ANSWERS.keys())
def test_result_of_a_signed_message_matches_the_golden_file(sent, reply, wording):
    assert outcome(sent, reply) == wording


@pytest.mark.parametrize("decide", [decisions.approve_decision, decisions.abort_decision], ids=["approve", "abort"])
def test_approve_and_abort_are_refused_for_a_running_network(decide, wording):
    with pytest.raises(Failure) as raised:
        decide(observe(running()).network, None)
    assert raised.value.code is Exit.NOT_NOW
    assert [raised.value.why, raised.value.fix] == wording
