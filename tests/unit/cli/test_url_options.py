"""Tests command lines with --url that need no running service."""

import socket
from pathlib import Path

import pytest

from ccf_operator.ccf.governance.actions import remove_node, transition_node_to_trusted
from ccf_operator.cli.app import run
from ccf_operator.cli.connections.url_access import named_node_changes
from ccf_operator.cli.errors import Exit, Failure
from support.cli.documented import COMMANDS
from support.consortium.members import generate_operator_member

pytestmark = pytest.mark.component

ALICE = generate_operator_member("alice")
KEYS = "--cert cert.pem --key key.pem --yes"
OLD, OTHER, NEW, STRANGER, ABSENT = (digit * 64 for digit in "abcde")
ROWS = {OLD: "Trusted", OTHER: "Trusted", NEW: "Pending", STRANGER: "Pending"}
SINCE = "260101000000Z"


@pytest.fixture
def url(tmp_path, monkeypatch):
    """An address that refuses connections, like a Service without endpoints."""
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("PATH", str(tmp_path))
    monkeypatch.delenv("KUBECTL", raising=False)
    Path("cert.pem").write_text(ALICE.certificate_pem)
    Path("key.pem").write_text(ALICE.key_pem)
    Path("empty.json").write_text("{}")
    with socket.socket() as reserved:
        reserved.bind(("127.0.0.1", 0))
        yield f"https://127.0.0.1:{reserved.getsockname()[1]}"


@pytest.mark.parametrize(
    ("line", "name"),
    [
        ("12ab yes --url U", ""),
        ("--url=U 12ab yes", ""),
        ("12ab --url U -- yes", ""),
        ("bank 12ab yes --url U", "bank"),
        ("bank 12ab yes", "bank"),
    ],
)
def test_the_network_is_optional_with_a_url(line, name):
    found = COMMANDS.commands["vote"].make_context("vote", f"{KEYS} {line}".split()).params
    assert (found["name"], found["proposal_id"], found["choice"]) == (name, "12ab", "yes")


@pytest.mark.parametrize(
    ("line", "named"),
    [
        ("members", "NETWORK"),
        (f"vote yes --url URL {KEYS}", "yes|no|FILE"),
        ("members --url http://127.0.0.1", "https://"),
        ("members --url URL --node bank-0", "--node"),
        ("members --url URL --connectivity forward", "--connectivity"),
        ("-n prod members --url URL", "--namespace"),
        ("cert --url URL --context there", "--context"),
        ("constitution check cert.pem --url URL --network bank", "--network"),
        (f"open --url URL {KEYS}", "--known-service"),
        ("prepare ack --url URL --cert cert.pem --out ack", "--known-service"),
        (f"open --url URL {KEYS} --witness empty.json", "empty.json"),
        (f"open --url URL {KEYS} --witness cert.pem", "cert.pem"),
        (f"open --url URL {KEYS} --known-service cert.pem --accept-failed-check Channel", "Channel"),
        (f"open --url URL {KEYS} --known-service cert.pem --accept-failed-check all", "NoRollback"),
        (f"trust bank {KEYS} --trust-node {NEW}", "--url"),
        (f"trust --url URL {KEYS} --known-service cert.pem --trust-node {NEW[:8]}", "64"),
        (f"trust --url URL {KEYS} --known-service cert.pem --trust-node {NEW} --remove-node {NEW}", NEW),
    ],
)
def test_an_invalid_command_line_names_the_problem(url, capsys, line, named):
    assert run(line.replace("URL", url).split()) == Exit.USAGE
    assert named in capsys.readouterr().err


@pytest.mark.parametrize("status", ['{"lastDecision": null}', '{"verdict": "Refused", "witnessed": {}}'])
def test_agent_status_given_as_a_witness_file_is_not_reported_as_damaged(url, capsys, status):
    Path("status.json").write_text(status)
    assert run(f"open --url {url} {KEYS} --witness status.json".split()) == Exit.USAGE
    error = capsys.readouterr().err
    assert ("state.json" in error, "damaged" in error) == (True, False)


def test_address_without_endpoints_is_reported_as_unreachable(url, capsys, wording):
    assert run(f"open --url {url} {KEYS} --known-service cert.pem".split()) == Exit.UNREACHABLE
    problem, fix = capsys.readouterr().err.replace(url, "URL").splitlines()
    assert [problem.partition(": no CCF")[0], fix] == wording


def test_only_the_named_nodes_change():
    changes = named_node_changes(frozenset({NEW}), frozenset({OLD}), ROWS, SINCE)
    assert changes == [remove_node(OLD), transition_node_to_trusted(NEW, SINCE)]
    assert isinstance(named_node_changes(frozenset({NEW}), frozenset({OLD}), {NEW: "Trusted"}, SINCE), str)


@pytest.mark.parametrize(
    ("trust", "remove", "code"),
    [
        ([], [], Exit.USAGE),
        ([ABSENT], [OLD], Exit.NOT_FOUND),
        ([NEW], [ABSENT], Exit.NOT_FOUND),
        ([], [OLD, OTHER], Exit.UNSAFE),
    ],
)
def test_wrong_node_ids_are_refused(trust, remove, code):
    with pytest.raises(Failure) as refused:
        named_node_changes(frozenset(trust), frozenset(remove), ROWS, SINCE)
    assert refused.value.code is code
