"""The plugin neither opens a service nor submits a share while the operator holds the service back."""

from __future__ import annotations

import pytest

from ccf_operator.api.status import NetworkStatus
from ccf_operator.cli.cluster.network import Network
from ccf_operator.cli.errors import Exit, Failure
from ccf_operator.cli.governance import proposal_messages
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
