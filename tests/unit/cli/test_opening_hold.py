"""The plugin neither opens a service nor submits a share while the operator holds the service back."""

from unittest.mock import AsyncMock

import pytest

from ccf_operator.api.status import NetworkStatus
from ccf_operator.ccf.governance.state import MemberState
from ccf_operator.cli.cluster.network import Network
from ccf_operator.cli.errors import Exit, Failure
from ccf_operator.cli.governance import member_actions, proposal_messages
from unit.cli.sessions import cluster_session


@pytest.mark.parametrize(
    ("hold", "code"),
    [("PlatformMismatch", Exit.UNSAFE), ("CheckingNodes", Exit.NOT_NOW), ("OfANewerOperator", Exit.UNSAFE)],
)
async def test_a_hold_refuses_the_opening_and_the_shares(hold, code):
    session = cluster_session(Network("bank", "default", "uid", {}, NetworkStatus(opening_hold=hold)))
    with pytest.raises(Failure) as opening:
        proposal_messages.propose_actions(session, [{"name": "transition_service_to_open", "args": {}}])
    with pytest.raises(Failure) as share:
        await proposal_messages.check_shares_needed(session)
    assert opening.value.code is share.value.code is code


async def test_a_member_who_is_not_active_learns_of_the_hold_first(monkeypatch, capsys):
    session = cluster_session(Network("bank", "default", "uid", {}, NetworkStatus(opening_hold="PolicyNotEnforced")))
    monkeypatch.setattr(type(session), "get", AsyncMock(return_value={"service_status": "Opening"}))
    monkeypatch.setattr(type(session), "read", AsyncMock(return_value=[MemberState("m", "Accepted", "PEM", True)]))
    with pytest.raises(Failure, match="must not be opened"):
        await proposal_messages.open_service(session, "m")
    await member_actions.build_ack(session, "m")
    assert "must not be opened" in capsys.readouterr().err
