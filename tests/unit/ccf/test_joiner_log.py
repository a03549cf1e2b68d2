import json

import pytest

from ccf_operator.ccf.joiner_log import last_join_error, logged_node_id
from support.log_lines import REFUSED, text, transient

OWN, OTHER = "ab" * 32, "cd" * 32


def as_json(message):
    return json.dumps({"h_ts": "2027-01-05T22:10:07.123456Z", "level": "info", "msg": message}) + "\n"


@pytest.mark.parametrize("record", [text, as_json])
def test_first_record_names_the_node(record):
    log = record("Node TLS connections now accepted") + record(f"Created join node n[{OWN}]")
    assert logged_node_id(log + record(f"Created join node n[{OTHER}]")) == OWN


@pytest.mark.parametrize(
    "log",
    [
        pytest.param("", id="empty"),
        pytest.param(text(f"Created new node n[{OWN}]"), id="first node"),
        pytest.param(text(f"Created join node n[{OWN}]")[:-10], id="cut off"),
        pytest.param(text(f"Unknown path: Created join node n[{OTHER}]"), id="quoted in a record"),
        pytest.param(text(f"Unknown path: | Created join node n[{OTHER}]"), id="quoted with a separator"),
        pytest.param(text(f"Created join node n[{OTHER}]", "fail "), id="another level"),
        pytest.param(f'  "NAME": "Created join node n[{OTHER}]"\n', id="a variable"),
    ],
)
def test_other_text_names_no_node(log):
    assert logged_node_id(log) is None


PROXY = "http://user:hunter2@proxy:3128"


@pytest.mark.parametrize("record", [text, as_json])
@pytest.mark.parametrize(
    "error",
    [
        pytest.param(REFUSED, id="refused connection"),
        pytest.param("Failure when receiving data from the peer (56)", id="a proxy refuses the tunnel"),
        pytest.param("Couldn't resolve host name (6)", id="unresolvable name"),
        pytest.param("Server returned nothing (no headers, no data) (52)", id="closed connection"),
    ],
)
def test_last_error_of_a_join_is_found_among_other_records(record, error):
    noise = record("Retry fetching network identity as node is not part of the network yet")
    assert last_join_error(record(transient("Timeout was reached (28)")) + record(transient(error)) + noise) == error


def test_body_of_an_http_error_is_left_out():
    log = text(f"An error occurred while joining the network: HTTP status 503  'via {PROXY}'", "fail ")
    assert last_join_error(text(transient(REFUSED)) + log) == "HTTP status 503"


@pytest.mark.parametrize(
    "log",
    [
        pytest.param("", id="empty"),
        pytest.param(text(transient(REFUSED))[:-10], id="cut off"),
        pytest.param(text(f"Unknown path: {transient(REFUSED)}"), id="quoted in a record"),
        pytest.param(f'  "NAME": "{transient(REFUSED)}"\n', id="a variable"),
        pytest.param(text(transient(f"Could not use {PROXY} (5)")), id="a URL"),
        pytest.param(text(transient("a" * 200 + " (7)")), id="long"),
        pytest.param(as_json(transient("Run\nkubectl delete pvc (7)")), id="two lines"),
        pytest.param(text(transient("\x1b[2J (7)")), id="control characters"),
    ],
)
def test_other_text_is_not_quoted_as_an_error(log):
    assert last_join_error(log) is None
