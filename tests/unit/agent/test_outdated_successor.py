import pytest

from ccf_operator.agent.decide import decide
from ccf_operator.agent.memory import Memory
from ccf_operator.agent.observation import Observation
from ccf_operator.agent.settings import Mode, Settings
from ccf_operator.member.agent_state import State, from_document, to_document
from ccf_operator.model.txid import TxID
from support.consortium.views import NOW, POLICY, SEEN, id_of, identity, summary, view, witnessed

SETTINGS = Settings(Mode.ACT, POLICY, id_of("alice"), old_service_down_for=0.0)
REUSED = TxID(4, 45)


@pytest.mark.parametrize(("last_seen", "failed"), [(SEEN, ()), (REUSED, ("Lineage",))])
def test_a_successor_stops_counting_as_an_ancestor_when_the_old_service_commits_again(last_seen, failed):
    """The old service and its first successor can both use the TxID 4.45, for different transactions."""
    unresponsive = {identity(name).key: () for name in ("old", "new")}
    returned = summary("old", "Open", recovery_count=0, create_tx_id=TxID(2, 1))
    second = view(
        previous="new", summary=summary("second", create_tx_id=TxID(6, 50)), transactions={last_seen: "Committed"}
    )
    state = State(witnessed())
    for observation in (
        Observation(0.0, view=view(), answering=unresponsive),
        Observation(1.0, returned, witnessed=witnessed(tx_id=last_seen)),
        Observation(2.0, view=second, answering=unresponsive),
    ):
        decision = decide(state, observation, SETTINGS, NOW, Memory())
        state = from_document(to_document(decision.state))
    assert decision.failed_checks == failed
