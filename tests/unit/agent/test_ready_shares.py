"""Tests the metrics with which a consortium counts its ready agents."""

from dataclasses import replace

import pytest

from ccf_operator.agent.monitoring import respond
from ccf_operator.agent.report import Problem, Report
from ccf_operator.agent.settings import Mode
from support.consortium import views


@pytest.mark.parametrize(
    ("agent", "member", "shares"),
    [
        ({}, {}, 1),
        ({}, {"recovery_role": "Owner"}, 2),
        ({}, {"recovers": False}, 0),
        ({}, {"status": "Accepted"}, 0),
        ({"mode": Mode.OBSERVE}, {}, 0),
        ({"self_tested_at": 0}, {}, 0),
        ({"problems": {Problem.KEYS: "The HSM is down."}}, {}, 0),
    ],
)
def test_only_a_tested_agent_that_would_submit_a_share_is_ready(agent, member, shares):
    alice = views.member("alice", **member)
    witnessed = views.witnessed(governance=views.governance([alice, views.member("bob")]))
    report = replace(Report(Mode.ACT, alice.member_id, witnessed, self_tested_at=1), **agent)
    lines = respond("/metrics", report)[2].decode().splitlines()
    assert f'ccf_member_agent_ready_shares{{member_id="{alice.member_id}"}} {shares}.0' in lines
    assert "ccf_member_agent_recovery_threshold 2.0" in lines
