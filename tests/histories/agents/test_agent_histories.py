"""Random histories of member agents: a hostile cluster never opens two services, and an honest one recovers.

CCF_HISTORIES sets the number of histories. `agent_model` has the invariants. To repeat a failure, run the seed that
Hypothesis prints, and add it as an example.
"""

from collections import Counter
from dataclasses import replace

import pytest
from hypothesis import Phase, given, settings
from hypothesis import strategies as st

from ccf_operator.agent import blind_time, decide, memory, opening_steps, served_certificate
from ccf_operator.agent.settings import Mode
from ccf_operator.member import agent_state as state
from ccf_operator.member import checks, successor_rule
from ccf_operator.member.findings import CheckName, Finding, Result
from histories.agents.agent_histories import History, recover_honestly
from histories.search import SEARCH
from model.agent_model import Agent, Service, Violation, World

# A smaller seed is not a simpler history, so there is nothing to shrink.
SEEDED = settings(SEARCH, phases=[Phase.explicit, Phase.reuse, Phase.generate])
SEEDS = st.integers(0, 2**32)


@SEEDED
@given(seed=SEEDS)
def test_a_hostile_cluster_breaks_no_invariant(seed):
    History(seed).attack()


@SEEDED
@given(seed=SEEDS)
def test_an_honest_cluster_with_enough_agents_recovers(seed):
    recover_honestly(seed)


DANGEROUS = {
    *(
        f"crash after {step} {kind}"
        for step in ("storing for", "signing")
        for kind in ("Propose", "Vote", "SubmitShare")
    ),
    *(
        f"refusal by {check}"
        for check in (
            "TrustedNodes",
            "Proposals",
            "Lineage",
            "NoRollback",
            "Governance",
            "Threshold",
            "OldServiceDown",
            "OneSuccessor",
        )
    ),
    "crash after reading",
    "catching up",
    "wait that runs during a slow connection",
    "refusal of the served service",
    "key outage during a recovery",
    "signature after an abandoned vote",
    "share for a second generation",
    "share for the successor of an unopened service",
    "WaitingForOldService",
    "WouldAct",
}


def test_the_histories_reach_the_dangerous_states():
    reached = Counter()
    for seed in range(200):
        reached += History(seed).attack().reached
        if reached.keys() >= DANGEROUS:
            break
    assert DANGEROUS - reached.keys() == set()


def passing(check):
    return lambda *args, **kwargs: Finding(check, Result.PASSED, "")


def store_after_signing(self, decision, sign):
    if decision.action != "Nothing":
        sign()
        yield "signing"
    self.store(decision.state)


def trust_that_forgets(old, identity):
    return state.initial_state(identity)


def act_in_every_mode(passed, view, settings, at, act=decide._act):
    return act(passed, view, replace(settings, mode=Mode.ACT), at)


def document_without_successors(stored, to_document=state.to_document):
    return to_document(replace(stored, successors=()))


def keep_successors_current(old, witnessed):
    return replace(old, witnessed=witnessed)


def serve_what_is_stored(mode, judgement, stored):
    return stored.identity


def serve_without_comparing(mode, judgement, stored, serve=served_certificate.served_identity):
    return serve(mode, judgement and replace(judgement, key=stored.identity.key), stored)


def ignore_refusals(last, decision, observation, judge=served_certificate.judge):
    return last if decision.needs_member else judge(last, decision, observation)


def keep_timers_running(old, observation, note_probes=memory.note_probes):
    new = note_probes(old, observation)
    return new if observation.summary else replace(new, silent_since=old.silent_since | new.silent_since)


ACCEPTED = "a served certificate is of the last accepted service"
ONE_SHARE, COMMITS = "one share for each identity", "the successor has every witnessed commit"
FOLLOWED = "a followed service has every witnessed commit"
# Each row has what to replace, the invariant that must then fail, and a seed that is known to show it.
MUTATIONS = {
    "storing after signing": (Agent, "carry_out", store_after_signing, ONE_SHARE, 8),
    "no successor rule": (successor_rule, "check_may_sign", passing("OneSuccessor"), ONE_SHARE, 0),
    "successors are not stored": (state, "to_document", document_without_successors, ONE_SHARE, 2),
    "trust forgets the share": (state, "trust", trust_that_forgets, ONE_SHARE, 2),
    "no threshold check": (checks, "check_threshold", passing("Threshold"), "two services never both open", 54),
    "no rollback check": (checks, "check_no_rollback", passing("NoRollback"), COMMITS, 0),
    "a stale verification counts": (decide, "advance_witness", keep_successors_current, COMMITS, 20),
    "no lineage check": (checks, "check_lineage", passing("Lineage"), "only a successor gets a signature", 19),
    "no governance check": (
        checks,
        "check_governance",
        passing("Governance"),
        "a flawed service gets no signature",
        76,
    ),
    "no waiting": (checks, "check_old_service_down", passing("OldServiceDown"), "the old service is down", 5),
    "an early probe resets no timer": (memory, "note_probes", keep_timers_running, "the old service is down", 0),
    "catching up without proof": (Service, "prove", passing(CheckName.LINEAGE), FOLLOWED, 22),
    "no limit on the blind time": (blind_time, "find_excess", lambda *_: None, "the blind time is limited", 1),
    "Observe acts": (decide, "_act", act_in_every_mode, "Observe signs nothing", 2),
    "the stored certificate is always served": (
        served_certificate,
        "served_identity",
        serve_what_is_stored,
        ACCEPTED,
        0,
    ),
    "a left service is served": (served_certificate, "served_identity", serve_without_comparing, ACCEPTED, 0),
    "a refused service is served": (served_certificate, "judge", ignore_refusals, ACCEPTED, 0),
    "any proposal gets a vote": (
        opening_steps,
        "opening_proposals",
        lambda view: view.proposals,
        "only the opening is signed",
        10,
    ),
}


@pytest.mark.parametrize("name", MUTATIONS)
def test_the_histories_catch_a_mutation(name, monkeypatch):
    target, attribute, replacement, invariant, first_seed = MUTATIONS[name]
    monkeypatch.setattr(target, attribute, replacement)
    for seed in range(first_seed, first_seed + 200):
        try:
            History(seed).attack()
        except Violation as violation:
            if violation.invariant == invariant:
                return
    pytest.fail(f"No history broke the invariant: {invariant}")


@pytest.mark.parametrize("down", [None, 0, 1, 2])
def test_agents_that_start_together_open_the_service_with_one_proposal(down):
    world = World()
    agents = [agent for index, agent in enumerate(world.agents) if index != down]
    world.run(agents, seconds=1)
    successor = world.recover(world.first)
    world.run(agents, seconds=3)
    assert (successor.status, successor.proposed, successor.proposals) == ("Open", 1, {})
    assert [agent.follows for agent in agents] == [successor] * len(agents)
