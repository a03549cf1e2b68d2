"""When the agent names `trust`, and what that command reports about the record that it discards."""

import errno
import json

import pytest

from ccf_operator.agent import audit_log, member_requests
from ccf_operator.agent.audit_log import Event
from ccf_operator.agent.loop import Agent
from ccf_operator.agent.observation import Problem
from ccf_operator.agent.sites import Sites
from ccf_operator.agent.state_directory import Request
from ccf_operator.member.agent_state import State, initial_state
from ccf_operator.model.txid import TxID
from support.consortium.refusals import SETTINGS, after_poll, request_output, status_output, truncated_view
from support.consortium.views import SEEN, id_of, identity, view, virtual, witnessed

OLD, NEW = identity("old"), identity("new")
COMMAND = "ccf-member-agent trust"
UNLISTED_CODE = {id_of("node-0"): virtual("node-0", b"\x22" * 32)}


def next_step(directory):
    status = json.loads(status_output(directory))
    assert status["verdict"] == "Refused"
    return status["nextStep"].replace(NEW.key, "NEW")


def discarded(directory):
    entries = map(json.loads, directory.audit_file.read_text().splitlines())
    return [entry.get("discardedTxId") for entry in entries if entry["event"] == Event.TRUSTED]


def test_refused_service_that_is_open_gets_trust_after_its_conditions_and_its_cost(tmp_path, wording):
    step = next_step(after_poll(tmp_path, truncated_view("Open")))
    before_command, command, _ = step.partition(COMMAND)
    assert command
    assert [
        text for text in ("fork", "deliberately", "NoRollback", "NEW", str(SEEN)) if text not in before_command
    ] == []
    assert step == wording


@pytest.mark.parametrize("status", ["Recovering", "WaitingForRecoveryShares"])
def test_refused_service_that_is_not_open_does_not_get_trust(tmp_path, status):
    assert next_step(after_poll(tmp_path, truncated_view(status))).startswith("Before you sign anything")


def test_witnessed_service_that_lost_a_transaction_does_not_get_trust(tmp_path, wording):
    step = next_step(after_poll(tmp_path, view("old", None, "Open"), problem=Problem.ROLLED_BACK))
    assert COMMAND not in step
    assert step == wording


def test_open_service_with_a_check_that_no_member_can_accept_does_not_get_trust(tmp_path, wording):
    step = next_step(after_poll(tmp_path, view(status="Open", nodes=UNLISTED_CODE)))
    assert COMMAND not in step
    assert step == wording


def test_open_service_whose_predecessor_responds_does_not_get_trust(tmp_path, wording):
    step = next_step(after_poll(tmp_path, truncated_view("Open"), answering=("https://east.example",)))
    assert COMMAND not in step
    assert step == wording


def test_service_that_the_agent_has_left_does_not_get_trust(tmp_path):
    state = State(witnessed("new"), left=frozenset({OLD.key}))
    assert COMMAND not in next_step(after_poll(tmp_path, view("old", None, "Open"), state=state))


def test_status_between_trust_and_the_next_poll_does_not_name_trust_again(tmp_path):
    directory = after_poll(tmp_path, truncated_view("Open"))
    request_output(directory, "trust", NEW)
    assert next_step(directory).startswith("Wait")


def test_trust_prints_and_audits_the_txid_that_it_discards(tmp_path, wording):
    directory = after_poll(tmp_path, truncated_view("Open"))
    printed = request_output(directory, "trust", NEW)
    assert discarded(directory) == [str(SEEN)]
    assert str(SEEN) in printed
    assert printed.replace(NEW.key, "NEW").replace(OLD.key, "OLD") == wording


def test_repeated_trust_discards_nothing(tmp_path):
    directory = after_poll(tmp_path, truncated_view("Open"))
    request_output(directory, "trust", NEW)
    assert "discarded" not in request_output(directory, "trust", NEW)
    assert discarded(directory) == [str(SEEN), None]


def test_agent_that_saw_no_transaction_names_no_txid(tmp_path):
    directory = after_poll(tmp_path, view(status="Open"), state=initial_state(identity("mistake")))
    step = next_step(directory)
    assert COMMAND in step
    assert "TxID" not in step + request_output(directory, "trust", NEW)
    assert discarded(directory) == [None]


def test_record_stays_if_the_audit_log_cannot_take_its_txid(tmp_path, monkeypatch):
    def full(*_arguments, **_fields):
        raise OSError(errno.ENOSPC, "No space left on device")

    directory = after_poll(tmp_path, truncated_view("Open"))
    monkeypatch.setattr(audit_log, "append", full)
    with pytest.raises(OSError, match="No space"):
        member_requests.submit(directory, Request.TRUST, NEW)
    assert directory.load_existing().state.witnessed.tx_id == SEEN


def test_running_agent_logs_the_txid_that_it_discards(tmp_path, capsys):
    later = TxID(2, 50)
    directory = after_poll(tmp_path, truncated_view("Open"), state=State(witnessed(tx_id=later)))
    agent = Agent(Sites(["https://unused.example"], []), SETTINGS, None, directory, directory.load_existing())
    directory.request_file(Request.TRUST).write_text(NEW.certificate)
    agent._apply_requests()
    assert json.loads(capsys.readouterr().err)["discardedTxId"] == str(later)
    assert discarded(directory) == [str(later)]
