"""From CCF 7.0.11, a node that is not in a service refuses `/node/state`. Its other answers still show its state."""

import json

import pytest

from ccf_operator.api.node_status import Command
from ccf_operator.ccf.node_client import ask
from support.recorded_node import serve


def error(status, code):
    return status, json.dumps({"error": {"code": code, "message": "text"}}).encode()


NOT_READY = error(503, "FrontendNotOpen")
WITHOUT_STORE = {
    "/node/consensus": error(404, "ResourceNotFound"),
    "/node/ready/app": (503, b""),
    "/node/ready/gov": (503, b""),
    "/node/version": (200, b'{"ccf_version":"ccf-7.0.24"}'),
}
CONSENSUS = {"configs": [], "acks": {}, "membership_state": "Active", "leadership_state": "None", "current_view": 0}


async def poll(tmp_path, changes=None, *, state=None, **options):
    """Poll a node whose store is not ready. `changes` replaces answers; with `state`, `/node/state` reports that."""

    def answer(path, own):
        if state is not None and path == "/node/state":
            body = {"node_id": own, "state": state, "last_signed_seqno": 0, "startup_seqno": 0}
            return 200, json.dumps(body).encode()
        return {**WITHOUT_STORE, **(changes or {})}.get(path, NOT_READY)

    async with serve(tmp_path, answer) as served:
        return await ask("127.0.0.1", served.port, **{"expected_node_id": served.node_id, "timeout": 20, **options})


async def test_the_start_command_determines_the_state(tmp_path):
    answers = await poll(tmp_path)
    assert (answers.reached, answers.problem, answers.version) == (True, "", "ccf-7.0.24")
    assert {command: answers.startup_state(command) for command in (*Command, None)} == {
        Command.START: "Initialized",
        Command.JOIN: "Pending",
        Command.RECOVER: "ReadingPublicLedger",
        None: None,
    }


@pytest.mark.parametrize(
    "refusal",
    [
        error(503, "TooManyPendingTransactions"),
        error(503, "SessionCapExhausted"),
        error(404, "FrontendNotOpen"),
        (503, b""),
        (503, b"FrontendNotOpen"),
        (503, b'{"error":"FrontendNotOpen"}'),
    ],
)
async def test_any_other_refusal_is_a_problem_and_shows_no_state(tmp_path, refusal):
    answers = await poll(tmp_path, {"/node/state": refusal})
    assert answers.startup_state(Command.JOIN) is None
    assert "/node/state" in answers.problem


@pytest.mark.parametrize(
    "consensus",
    [(200, json.dumps({"details": CONSENSUS}).encode()), error(503, "SessionCapExhausted")],
    ids=["trusted and installing a snapshot", "unknown"],
)
async def test_a_joiner_that_may_have_consensus_is_not_pending(tmp_path, consensus):
    answers = await poll(tmp_path, {"/node/consensus": consensus})
    assert answers.store_not_ready
    assert (answers.consensus is not None) == (consensus[0] == 200)
    assert answers.startup_state(Command.JOIN) is None


async def test_a_joiner_is_not_pending_before_it_has_answered_both_requests(tmp_path):
    partial = []
    await poll(tmp_path, so_far=partial.append)
    assert [answers.startup_state(Command.JOIN) for answers in partial[:3]] == [None, None, "Pending"]


async def test_a_node_with_another_identity_shows_no_state(tmp_path):
    answers = await poll(tmp_path, expected_node_id="ab" * 32)
    assert answers.impostor
    assert answers.startup_state(Command.JOIN) is None


@pytest.mark.parametrize(("state", "is_problem"), [("Pending", False), ("PartOfNetwork", True)])
async def test_only_a_node_outside_a_service_is_expected_to_refuse(tmp_path, state, is_problem):
    answers = await poll(tmp_path, state=state)
    assert answers.startup_state(Command.JOIN) == state
    assert ("/node/network" in answers.problem) == is_problem
