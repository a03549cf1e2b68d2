"""Format 1 of the agent's `state.json`. Never change the fixture: every later agent must read it."""

import json
from pathlib import Path

import pytest

from ccf_operator.inputs.user_text import BadInput
from ccf_operator.member.agent_state import from_document, to_document
from ccf_operator.model.txid import TxID
from support.consortium.views import governance, identity

FIXTURE = Path(__file__).parents[2] / "fixtures" / "agent" / "state-1.json"


def stored():
    return json.loads(FIXTURE.read_text())


def test_format_1_is_read_and_written_completely():
    state, old = from_document(stored()), identity("old").key
    assert (state.witnessed.identity.key, state.witnessed.tx_id) == (old, TxID(2, 40))
    assert state.witnessed.governance == governance()
    assert state.left == {identity("older").key}
    assert [(one.identity.key, one.stage, one.ancestors, one.outdated) for one in state.successors] == [
        (identity("a").key, "ShareReleased", {identity("older").key}, True),
        (identity("b").key, "Abandoned", {old}, False),
        (identity("c").key, "Verified", {old}, False),
        (identity("d").key, "Voted", {old, identity("c").key}, False),
    ]
    assert to_document(state) == stored()


DAMAGE = {
    "a newer format": lambda document: document.update(version=2),
    "no version": lambda document: document.pop("version"),
    "no successors": lambda document: document.pop("successors"),
    "no left services": lambda document: document.pop("left"),
    "an unknown field": lambda document: document.update(shares=[]),
    "an unknown stage": lambda document: document["successors"][0].update(stage="Released"),
    "no ancestors": lambda document: document["successors"][0].update(ancestors=[]),
    "no outdated flag": lambda document: document["successors"][0].pop("outdated"),
    "a repeated successor": lambda document: document["successors"].append(document["successors"][0]),
    "a bad certificate of a successor": lambda document: document["successors"][0].update(certificate="x"),
    "a wrong key of a successor": lambda document: document["successors"][0].update(key=identity("other").key),
    "a bad TxID": lambda document: document["witnessed"].update(txId="2"),
}


@pytest.mark.parametrize("name", DAMAGE)
def test_a_state_that_cannot_be_read_completely_is_rejected(name):
    document = stored()
    DAMAGE[name](document)
    with pytest.raises(BadInput):
        from_document(document)


@pytest.mark.parametrize("document", [None, [], "state", {}])
def test_document_that_is_not_an_agent_state_is_rejected(document):
    with pytest.raises(BadInput):
        from_document(document)
