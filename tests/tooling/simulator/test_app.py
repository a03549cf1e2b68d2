import json

import pytest

from ccf_operator.ccf.governance.actions import set_js_app
from ccf_operator.ccf.governance.messages import Action
from simulator import app
from simulator.gov_types import Request
from support.consortium.members import generate_member
from support.consortium.sample_app import install_journal
from tooling.simulator.single_node import SingleNode, body, error

MEMBER = generate_member("member0")


@pytest.fixture
def node() -> SingleNode:
    node = SingleNode([MEMBER])
    node.open_service([MEMBER])
    return node


@pytest.fixture
def with_journal(node: SingleNode) -> SingleNode:
    node.pass_proposal([MEMBER], install_journal())
    return node


def _post(key: str, value: str) -> Request:
    content = json.dumps({"key": key, "value": value}).encode()
    return Request("POST", "/app/journal", headers={"content-type": "application/json"}, body=content)


def _one_endpoint(source: str, **properties: object) -> Action:
    info = {"js_module": "m.js", "js_function": "run", "forwarding_required": "always", "mode": "readwrite"}
    return set_js_app({"endpoints": {"/thing/{id}": {"get": {**info, **properties}}}}, {"m.js": source})


def test_without_an_application_there_is_no_endpoint(node: SingleNode) -> None:
    assert error(node.request(_post("a", "1"))) == (404, "ResourceNotFound")
    assert not app.is_write(node.store.begin(), _post("a", "1"))


def test_journal_stores_entries_in_a_private_table(with_journal: SingleNode) -> None:
    written = with_journal.request(_post("clé 1", "välue"))
    assert (written.status, body(written)) == (200, {"key": "clé 1"})
    read = with_journal.request(Request("GET", "/app/journal", "key=cl%C3%A9%201"))
    assert body(read) == {"key": "clé 1", "value": "välue"}
    assert "välue".encode() not in with_journal.entries[-1]
    assert error(with_journal.request(Request("GET", "/app/journal", "key=b"))) == (404, "ResourceNotFound")


def test_journal_post_is_classified_as_a_write_and_get_as_a_read(with_journal: SingleNode) -> None:
    tx = with_journal.store.begin()
    assert app.is_write(tx, _post("a", "1"))
    assert not app.is_write(tx, Request("GET", "/app/journal", "key=a"))


def test_unsupported_http_method_returns_405(with_journal: SingleNode) -> None:
    assert error(with_journal.request(Request("DELETE", "/app/journal"))) == (405, "UnsupportedHttpVerb")


def test_a_new_bundle_replaces_the_old(with_journal: SingleNode) -> None:
    with_journal.pass_proposal([MEMBER], _one_endpoint("export function run (r) { return { body: r.params.id } }"))
    answer = with_journal.request(Request("GET", "/app/thing/7"))
    assert (answer.status, answer.body, answer.headers["content-type"]) == (200, b"7", "text/plain")
    assert error(with_journal.request(_post("a", "1"))) == (404, "ResourceNotFound")


def test_script_exception_discards_the_writes(node: SingleNode) -> None:
    source = """
      export function run (request) {
        ccf.kv["things"].set(ccf.strToBuf("a"), ccf.strToBuf("b"));
        throw new TypeError("broken");
      }"""
    node.pass_proposal([MEMBER], _one_endpoint(source))
    before = node.store.current
    answer = node.request(Request("GET", "/app/thing/7"))
    assert error(answer) == (500, "InternalError")
    assert body(answer)["error"]["details"][0]["message"] == "TypeError: broken"
    assert node.store.current == before


@pytest.mark.parametrize(
    ("table", "mode"),
    [("public:ccf.gov.members.info", "readwrite"), ("ccf.internal.x", "readwrite"), ("t", "readonly")],
)
def test_an_application_writes_only_its_own_tables(node: SingleNode, table: str, mode: str) -> None:
    source = f"""
      export function run () {{
        ccf.kv["{table}"].set(ccf.strToBuf("a"), ccf.strToBuf("b"));
      }}"""
    node.pass_proposal([MEMBER], _one_endpoint(source, mode=mode))
    assert error(node.request(Request("GET", "/app/thing/7"))) == (500, "InternalError")


def test_script_sets_the_status_headers_and_binary_body_of_the_response(node: SingleNode) -> None:
    source = """
      export function run () {
        return { statusCode: 201, headers: { "X-Thing": 1 }, body: new Uint8Array([0, 255]).buffer };
      }"""
    node.pass_proposal([MEMBER], _one_endpoint(source))
    answer = node.request(Request("GET", "/app/thing/7"))
    assert (answer.status, answer.body, answer.headers["x-thing"]) == (201, b"\x00\xff", "1")
