"""The clients report every answer that they cannot use, as bounded and printable data."""

import json
from dataclasses import replace
from datetime import timedelta

import pytest

from ccf_operator.ccf.answer_fields import LONGEST_WORD
from ccf_operator.ccf.governance.reader import ask_governance
from ccf_operator.ccf.node_client import RemoveRefused, SnapshotRefused, ask, create_snapshot, remove_row
from ccf_operator.ccf.response_parsing import parse_state, parse_version
from ccf_operator.ccf.unknown_values import unknown_values
from ccf_operator.ccf.unusable_answer import LONGEST_CODE, LONGEST_MESSAGE, UnusableAnswer
from ccf_operator.domain.decide import decide
from model.steps.scenarios import opened
from support.recorded_node import MOMENTS, recorded_answers, serve

BUSY = 503, json.dumps({"error": {"code": "TooManyPendingTransactions", "message": "Try\nlater\x1b[2J"}}).encode()


def codes(answers):
    return [(one.endpoint, one.status, one.code) for one in answers]


async def poll(tmp_path, changed, moment=MOMENTS[0]):
    def answer(path, own):
        return changed[path] if path in changed else recorded_answers(*moment, own)[path]

    async with serve(tmp_path, answer) as served:
        return await ask("127.0.0.1", served.port, expected_node_id=None, timeout=20)


@pytest.mark.parametrize(
    "body",
    [
        json.dumps({"error": {"code": "\x1b" * 999, "message": "a\x00\u202e\ud800\n" * 999}}).encode(),
        json.dumps({"error": {"code": 5, "message": None}}).encode(),
        b"\xff\x07" * 9999,
        b"[" * 100_000,
    ],
    ids=["control characters", "wrong types", "binary", "deep nesting"],
)
def test_text_from_a_node_is_bounded_and_printable(body):
    answer = UnusableAnswer.error("GET /node/state", 500, body)
    assert str(answer).isprintable()
    assert len(answer.code) <= LONGEST_CODE
    assert 0 < len(answer.message) <= LONGEST_MESSAGE


def test_values_that_reach_the_status_are_bounded_and_printable():
    text = "\x1b[2J" * 999
    state = parse_state({"node_id": "ab", "state": text, "last_signed_seqno": 0, "startup_seqno": 0})
    for value in (state.state, parse_version({"ccf_version": text})):
        assert (value.isprintable(), len(value)) == (True, LONGEST_WORD)


@pytest.mark.parametrize("moment", MOMENTS, ids=str)
async def test_a_real_node_reports_no_unknown_value(tmp_path, moment):
    answers = await poll(tmp_path, {}, moment)
    assert answers.state is not None
    assert list(unknown_values(answers)) == []


@pytest.mark.parametrize(
    ("answer", "status", "code"),
    [(BUSY, 503, "TooManyPendingTransactions"), ((404, b""), 404, ""), ((200, b"<html>"), 200, ""), (b"", None, "")],
    ids=["error", "not found", "unreadable", "connection closed"],
)
async def test_unusable_response_becomes_an_obstacle_when_it_persists(tmp_path, answer, status, code):
    polled = await poll(tmp_path, {"/node/version": answer})
    observation = opened().observe()
    node = min(observation.answers)
    unusable = tuple(one for one in polled.unusable if one.endpoint == "GET /node/version")
    answers = {**observation.answers, node: replace(observation.answers[node], unusable=unusable)}
    first = decide(replace(observation, answers=answers)).status
    assert first.obstacles == []
    later = decide(replace(observation, answers=answers, status=first, now=observation.now + timedelta(minutes=1)))
    [recorded], [obstacle] = later.status.unexpected_answers, later.status.obstacles
    assert (recorded.node, recorded.status_code, recorded.code) == (node, status, code)
    assert (obstacle.object_name, obstacle.message, obstacle.since) == (node, str(unusable[0]), observation.now)
    assert obstacle.message in later.status.message


async def test_an_unknown_value_is_reported(tmp_path):
    rows = json.dumps({"nodes": [{"node_id": "ab", "status": "Learner"}]}).encode()
    [unknown] = unknown_values(await poll(tmp_path, {"/node/network/nodes": (200, rows)}))
    assert (unknown.endpoint, "Learner" in unknown.message) == ("GET /node/network/nodes", True)


@pytest.mark.parametrize(
    ("answer", "status", "code"),
    [
        (BUSY, 503, "TooManyPendingTransactions"),
        ((200, b'{"value": 5}'), 200, ""),
        ((200, b'{"status": "Hibernating"}'), 200, ""),
    ],
    ids=["error", "unreadable", "unknown value"],
)
async def test_the_governance_reader_names_the_endpoint(tmp_path, answer, status, code):
    def node(path, _own):
        return answer if path.startswith("/gov/service/info") else (200, b'{"value": []}')

    async with serve(tmp_path, node) as served:
        result = await ask_governance("127.0.0.1", served.port, expected_node_id=served.node_id, timeout=20)
    assert codes(result.unusable) == [("GET /gov/service/info", status, code)]


async def test_a_404_does_not_remove_a_row_that_is_still_listed(tmp_path):
    listed = 200, json.dumps({"nodes": [{"node_id": "cd"}]}).encode()
    async with serve(tmp_path, lambda path, _: listed if path.endswith("removable_nodes") else (404, b"")) as served:
        with pytest.raises(RemoveRefused) as refused:
            await remove_row("127.0.0.1", served.port, served.node_id, "cd", timeout=20)
    assert codes([refused.value.answer]) == [("DELETE /node/network/nodes/cd", 404, "")]


async def test_snapshot_refusal_includes_the_response(tmp_path):
    async with serve(tmp_path, lambda *_: BUSY) as served:
        with pytest.raises(SnapshotRefused) as refused:
            await create_snapshot("127.0.0.1", served.port, served.node_id, timeout=20)
    assert codes([refused.value.answer]) == [("POST /node/snapshot:create", 503, "TooManyPendingTransactions")]
