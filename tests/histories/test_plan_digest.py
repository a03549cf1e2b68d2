"""The digest of a history is repeatable, and changes with its plans."""

from dataclasses import replace

from histories import plan_digest
from histories.hangs import hang_search


def digest():
    return plan_digest.digest_of(lambda: hang_search.play_seed(0))


def test_digest_shows_a_changed_plan(monkeypatch):
    digest()  # The first history also creates the network that later ones copy.
    before = digest()
    assert digest() == before

    decide = plan_digest.decide

    def wake_later(observation):
        plan = decide(observation)
        return replace(plan, wake_after=plan.wake_after + 1)

    monkeypatch.setattr(plan_digest, "decide", wake_later)
    assert digest()[0] != before[0]
