"""The policy's `maxBlindTime`. The agent restarts before each poll, so it knows only what is on its disk."""

import json
from datetime import timedelta

import pytest

from ccf_operator.agent.decide import decide
from ccf_operator.agent.memory import Memory
from ccf_operator.agent.observation import Observation
from ccf_operator.agent.policy_file import parse_agent_policy
from ccf_operator.agent.settings import Mode, Settings
from ccf_operator.agent.state_directory import StateDirectory
from ccf_operator.inputs.user_text import BadInput
from ccf_operator.member.agent_state import State, Stored
from ccf_operator.model.txid import TxID
from e2e.harness.agents import virtual_policy
from support.consortium.views import NOW, POLICY, SEEN, identity, summary, view, witnessed

OVERLOADED = {"summary": summary("old", "Open", recovery_count=0, create_tx_id=TxID(2, 1)), "witnessed": witnessed()}
OLD = {**OVERLOADED, "witnessed": witnessed(governance_read_after=SEEN)}
DOWN = {"answering": {identity("old").key: ()}}
NEW = {"view": view(), **DOWN}
OTHER = {"view": view(summary=summary("other")), **DOWN}
OPENED = {"view": view(summary=summary("new", "Open")), "witnessed": witnessed("new", tx_id=TxID(4, 60)), **DOWN}
REFUSED = ("Refused", "NoRollback")


@pytest.fixture
def directory(tmp_path):
    made = StateDirectory(tmp_path)
    made.save(Stored(State(witnessed()), None))
    return made


def poll(directory, second, found, limit=600.0):
    settings = Settings(Mode.OBSERVE, POLICY, old_service_down_for=0.0, max_blind_time=limit)
    now = NOW + timedelta(seconds=second)
    decision = decide(directory.load_existing().state, Observation(0.0, **found), settings, now, Memory())
    directory.save(Stored(decision.state, None))
    return decision.verdict, *decision.failed_checks


HISTORIES = {
    "at the limit": ({0: OLD, 600: NEW}, ("WouldAct",)),
    "over the limit": ({0: OLD, 601: NEW}, REFUSED),
    "an idle service confirms the record": ({0: OLD, 500: OLD, 1000: NEW}, ("WouldAct",)),
    "a lagging node does not": ({0: OLD, 500: {**OLD, "is_lagging": True}, 1000: NEW}, REFUSED),
    "nor does a commit without its governance": ({0: OLD, 500: OVERLOADED, 1000: NEW}, REFUSED),
    "a blocked connection counts": ({0: OLD, 5: DOWN, 1000: NEW}, REFUSED),
    "waiting for members does not count": ({0: OLD, 10: NEW, 9000: NEW}, ("WouldAct",)),
    "each recovered service has its own time": ({0: OLD, 10: NEW, 9000: OTHER}, REFUSED),
    "the old service returned in between": ({0: OLD, 10: NEW, 20: OLD, 9000: NEW}, REFUSED),
    "the clock was set back": ({100: OLD, 0: NEW}, REFUSED),
    "the clock was set back and has caught up": ({9000: OLD, 0: DOWN, 9010: NEW}, REFUSED),
    "no time was stored": ({0: NEW}, REFUSED),
    "an open service is still followed": ({0: OLD, 9000: OPENED}, ("Witnessing",)),
}


@pytest.mark.parametrize("name", HISTORIES)
def test_agent_signs_only_within_the_blind_time(directory, name):
    polls, expected = HISTORIES[name]
    assert [poll(directory, second, found) for second, found in polls.items()][-1] == expected


@pytest.mark.parametrize("limit", [None, 600.0])
def test_times_are_stored_only_for_a_limit_and_never_in_the_state_file(directory, limit):
    before = directory.state_file.read_bytes()
    poll(directory, 0, OLD, limit)
    assert (directory.state_file.read_bytes(), directory.times_file.exists()) == (before, limit is not None)


@pytest.mark.parametrize("content", [b"", b"\xff", b"[]", b'{"version": 1, "confirmed_at": "2026-01-01T00:00:00"}'])
def test_damaged_times_cause_a_refusal_until_the_agent_witnesses_again(directory, content):
    directory.times_file.write_bytes(content)
    assert poll(directory, 0, NEW) == REFUSED
    poll(directory, 1, OLD)
    assert poll(directory, 2, NEW) == ("WouldAct",)


def test_version_1_of_the_times_is_read_and_a_newer_one_is_refused(directory):
    at = NOW.isoformat()
    times = {"version": 1, "confirmed_at": at, "offered": identity("new").key, "offered_at": at}
    directory.times_file.write_text(json.dumps(times))
    assert poll(directory, 9000, NEW) == ("WouldAct",)
    directory.times_file.write_text('{"version": 2}')
    with pytest.raises(BadInput, match="witness times version 2"):
        directory.load()


@pytest.mark.parametrize("value", ["5s", "0s", "721h", 600, "", None])
def test_unusable_limit_is_rejected(value):
    policy = virtual_policy({"virtual": {"hostData": ["ab" * 32]}}, pollInterval="5s", maxBlindTime=value)
    with pytest.raises(BadInput, match="maxBlindTime must be"):
        parse_agent_policy(json.dumps(policy).encode(), "policy.json")


@pytest.mark.parametrize(
    ("settings", "poll_interval"), [({"pollInterval": "500ms", "maxBlindTime": "1s"}, 0.5), ({"maxBlindTime": "2s"}, 1)]
)
def test_short_limit_is_accepted(settings, poll_interval):
    policy = {"mode": "Act", "attestation": {"acceptVirtual": True, "hostData": ["ab" * 32]}, **settings}
    assert parse_agent_policy(json.dumps(policy).encode(), "policy.json").poll_interval == poll_interval
