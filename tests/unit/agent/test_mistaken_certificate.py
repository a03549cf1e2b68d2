"""`trust` and `reserve-share` cannot be undone, so they refuse a certificate that is probably the wrong file."""

import pytest

from ccf_operator.agent import audit_log
from ccf_operator.agent.__main__ import execute
from ccf_operator.agent.audit_log import Event
from ccf_operator.agent.member_requests import read_identity
from ccf_operator.agent.state_directory import StateDirectory
from ccf_operator.member.agent_state import Stored, initial_state
from support.consortium.members import generate_operator_member

OLD, NEW, OTHER = (
    read_identity(generate_operator_member(name).certificate_pem.encode(), name) for name in ("old", "new", "other")
)
MISTAKES = [
    ("trust", OTHER, "Open"),
    ("trust", NEW, "WaitingForRecoveryShares"),
    ("trust", NEW, None),
    ("reserve-share", OTHER, "WaitingForRecoveryShares"),
    ("reserve-share", NEW, None),
]


@pytest.fixture
def directory(tmp_path):
    state_directory = StateDirectory(tmp_path / "state")
    state_directory.create()
    state_directory.save(Stored(initial_state(OLD), None))
    return state_directory


def prepare(directory, command, identity, status):
    """Record that the agent saw `NEW` with a status, or no service. Return the arguments that name `identity`."""
    evidence = {"service": {"key": NEW.key, "status": status}} if status else {}
    audit_log.append(directory.audit_file, Event.DECISION, evidence=evidence)
    file = directory.path.parent / "cert.pem"
    file.write_text(identity.certificate)
    return [command, f"--state-dir={directory.path}", str(file)]


def is_applied(directory, command, identity):
    state = directory.load_existing().state
    return state.witnessed.identity == identity if command == "trust" else state.has_reserved_share(identity.key)


@pytest.mark.parametrize(("command", "identity", "status"), MISTAKES)
def test_mistaken_certificate_changes_nothing_without_force(directory, capsys, wording, command, identity, status):
    arguments = prepare(directory, command, identity, status)
    before = {file: file.read_bytes() for file in directory.path.iterdir()}

    assert execute(arguments) == 2
    assert {file: file.read_bytes() for file in directory.path.iterdir()} == before
    assert capsys.readouterr().err.replace(NEW.key, "NEW").replace(OTHER.key, "OTHER") == wording

    assert execute([*arguments, "--force"]) == 0
    assert is_applied(directory, command, identity)


def test_trust_does_not_report_success_for_the_certificate_from_before_the_recovery(directory):
    assert execute(prepare(directory, "trust", OLD, "Open")) == 2


@pytest.mark.parametrize(("command", "status"), [("trust", "Open"), ("reserve-share", "WaitingForRecoveryShares")])
def test_the_service_that_the_agent_sees_is_accepted(directory, command, status):
    assert execute(prepare(directory, command, NEW, status)) == 0
    assert is_applied(directory, command, NEW)
