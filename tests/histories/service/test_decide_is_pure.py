"""`decide` works on a private copy, from the first node through a complete recovery."""

from copy import deepcopy

from ccf_operator.api.status import Phase
from ccf_operator.domain.draft import Draft
from histories.service.events import apply_events, event_sequence
from model.steps.scenarios import opened


def test_decide_does_not_change_its_observation(monkeypatch):
    seen, make_draft = [], Draft.of

    def remember(observation):
        seen.append((observation, deepcopy(observation)))
        return make_draft(observation)

    monkeypatch.setattr(Draft, "of", remember)
    history = opened(1)
    apply_events(history, event_sequence("kill", *["nodes", "pass"] * 6))
    assert history.status.phase is Phase.AWAITING_MEMBERS
    assert seen
    for observation, before in seen:
        assert observation == before
