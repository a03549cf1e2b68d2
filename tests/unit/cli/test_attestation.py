"""Runs the plugin's commands against a TLS server on loopback that serves generated SEV-SNP evidence."""

import base64
import json
import threading
from dataclasses import replace
from datetime import timedelta
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path

import pytest
from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.hazmat.primitives.serialization import load_pem_private_key

from ccf_operator.ccf.governance.actions import remove_node, transition_node_to_trusted, transition_service_to_open
from ccf_operator.cli.app import run
from ccf_operator.cli.cluster import connectivity
from ccf_operator.cli.connections import cluster_access
from ccf_operator.cli.errors import Exit
from ccf_operator.cli.governance import confirmation, member_actions
from ccf_operator.model.identity import key_fingerprint
from simulator import identity, tls
from support.attestation import generated, generated_uvm
from support.cli import phases
from support.cli.kubectl_stub import stub
from support.consortium.members import generate_operator_member

pytestmark = pytest.mark.component

ALICE = generate_operator_member("alice")
VALID = identity.Validity(generated.NOW - timedelta(days=1), 3)
SERVICE_KEY = identity.KeyPair.generate()
SERVICE = identity.service_certificate(SERVICE_KEY, "CN=Service", VALID)
PEER, JOINER, PROPOSAL = "b" * 64, "c" * 64, "d" * 64
OTHER_CODE = {0xC0: b"\xee"}
OPEN = transition_service_to_open(SERVICE)
TRUST = transition_node_to_trusted(JOINER, "20260101000000Z")
CERT = ["--cert", "cert.pem"]
KEYS = [*CERT, "--key", "key.pem"]
POLICY = ["--policy", "policy.yaml"]
SHARE = ["--share", "share.hex"]


def node_identity():
    key = identity.KeyPair.generate()
    certificate = identity.endorse(identity.signing_request(key, "CN=Node", ()), SERVICE_KEY, SERVICE, VALID)
    return key_fingerprint(certificate), tls.server_context(certificate.encode(), key.private_pem)


CONNECTED, CONTEXT = node_identity()


def encode(raw):
    return base64.b64encode(raw).decode()


class Node(HTTPServer):
    """Responds like a CCF node on SEV-SNP, and records the messages that it receives."""

    def __init__(self, kubectl):
        super().__init__(("127.0.0.1", 0), Handler)
        self.kubectl, self.context, self.posted, self.paths = kubectl, CONTEXT, [], []
        self.status, self.actions, self.pods, self.vms = "Opening", None, {}, {}
        self.rows = {CONNECTED: "Trusted", PEER: "Trusted"}
        self.quotes = {node: generated.evidence(node) for node in self.rows}

    def get_request(self):
        plain, address = super().get_request()
        return self.context.wrap_socket(plain, server_side=True), address

    def join(self, report):
        self.rows[JOINER] = "Pending"
        line = f'Initial node attestation ("AMD_SEV_SNP_v1"): {base64.urlsafe_b64encode(report).decode()}'
        self.kubectl.log(self.pods[JOINER], line)

    def answers(self):
        quotes = [
            {"node_id": node, "format": one.format, "raw": encode(one.report), "endorsements": encode(one.endorsements)}
            | ({"uvm_endorsements": self.vms[node]} if node in self.vms else {})
            for node, one in self.quotes.items()
        ]
        vm = {"uvmEndorsements": self.vms[JOINER]} if JOINER in self.vms else {}
        rows = [{"node_id": node, "status": status, "primary": False} for node, status in self.rows.items()]
        proposal = {"proposalId": PROPOSAL, "proposerId": "e" * 64, "proposalState": "Open", "ballotCount": 0}
        return {
            "/node/network": {"service_status": self.status, "service_certificate": SERVICE},
            "/node/network/nodes": {"nodes": rows},
            "/node/quotes": {"quotes": quotes},
            f"/gov/service/nodes/{JOINER}": {"quoteInfo": {"format": "AMD_SEV_SNP_v1"} | vm},
            "/gov/service/members": {"value": [{"memberId": ALICE.member_id, "status": "Active"}]},
            "/gov/members/proposals": {"value": [proposal] if self.actions else []},
            f"/gov/members/proposals/{PROPOSAL}/actions": {"actions": self.actions},
        }


class Handler(BaseHTTPRequestHandler):
    def do_GET(self):
        self.server.paths.append(path := self.path.partition("?")[0])
        self.respond(self.server.answers().get(path))

    def do_POST(self):
        self.server.posted.append(self.rfile.read(int(self.headers["content-length"])))
        self.respond({"proposalId": PROPOSAL, "proposalState": "Open", "ballotCount": 0})

    def respond(self, body):
        content = json.dumps(body or {"error": {"code": "ResourceNotFound", "message": ""}}).encode()
        self.send_response(200 if body else 404)
        self.send_header("content-type", "application/json")
        self.send_header("content-length", str(len(content)))
        self.end_headers()
        self.wfile.write(content)

    def log_message(self, *_):
        pass


@pytest.fixture
def node(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    generated.pin_test_root(monkeypatch)
    files = {"cert.pem": ALICE.certificate_pem, "key.pem": ALICE.key_pem, "share.hex": "01000000" + "5a" * 40}
    for name, text in (files | {"policy.yaml": generated.POLICY}).items():
        Path(name).write_text(text)
    server = Node(stub(tmp_path))
    monkeypatch.setenv("KUBECTL", server.kubectl.program)

    observed = phases.observe(phases.running())
    status = observed.network.status
    status.service.certificate, status.service.public_key = SERVICE, key_fingerprint(SERVICE)
    for record, node_id in zip(status.nodes, (CONNECTED, PEER, JOINER), strict=True):
        record.node_id, server.pods[node_id] = node_id, record.name
    pod = server.pods[CONNECTED]

    async def load(*_):
        return observed.network

    async def query_nodes(*_):
        return {pod: replace(observed.node_answers[pod], node_id=CONNECTED)}

    async def route(*_):
        return f"127.0.0.1:{server.server_port}"

    monkeypatch.setattr(cluster_access, "load", load)
    monkeypatch.setattr("ccf_operator.cli.sessions.own_nodes.load", load)
    monkeypatch.setattr(cluster_access, "query_nodes", query_nodes)
    monkeypatch.setattr(cluster_access, "check", lambda *_: [])
    monkeypatch.setattr(connectivity.Routes, "to", route)
    thread = threading.Thread(target=server.serve_forever, args=(0.005,))
    thread.start()
    yield server
    server.shutdown()
    thread.join()
    server.server_close()


def command(node, case):
    """Prepare the node for a case, and return its command line without keys and policy."""
    verb, _, action = case.partition(" ")
    actions = {"open": [OPEN], "trust": [TRUST], "remove": [remove_node(PEER)], "": None}[action]
    if "trust" in case:
        node.join(generated.report(JOINER))
    if verb == "submit-share":
        node.status = "WaitingForRecoveryShares"
        return [verb, "bank", *SHARE]
    if verb == "propose":
        Path("proposal.json").write_text(json.dumps({"actions": actions}))
        return [verb, "bank", "proposal.json"]
    if verb == "vote":
        node.actions = actions
        return [verb, "bank", PROPOSAL, "yes"]
    return [verb, "bank"]


def run_other_code(node, node_id):
    if node_id == JOINER:
        node.join(generated.report(JOINER, changes=OTHER_CODE))
    else:
        node.quotes[node_id] = generated.evidence(node_id, changes=OTHER_CODE)


def finish(*options, file="message"):
    key = load_pem_private_key(ALICE.key_pem.encode(), None)
    Path("signature").write_bytes(key.sign(Path(f"{file}.tbs").read_bytes(), ec.ECDSA(hashes.SHA384())))
    return run(["finish", "bank", file, "--signature", "signature", *options])


@pytest.mark.parametrize(
    ("case", "failing"),
    [
        *((case, PEER) for case in ("open", "submit-share", "propose open", "vote open")),
        *((case, JOINER) for case in ("trust", "propose trust", "vote trust")),
        *((case, CONNECTED) for case in ("submit-share", "trust", "vote remove")),
    ],
    ids=lambda value: {PEER: "peer", JOINER: "joiner", CONNECTED: "connected"}.get(value, value),
)
def test_message_is_sent_only_while_the_nodes_pass_attestation(node, case, failing):
    words = command(node, case)
    assert run([*words, *KEYS, "--yes", *POLICY]) == Exit.DONE
    assert node.posted
    node.posted.clear()
    assert run(["prepare", *words, *CERT, "--out", "message", *POLICY]) == Exit.DONE

    run_other_code(node, failing)
    assert run([*words, *KEYS, "--yes", *POLICY]) == Exit.UNSAFE
    assert run(["prepare", *words, *CERT, "--out", "refused", *POLICY]) == Exit.UNSAFE
    assert finish(*POLICY) == Exit.UNSAFE
    assert finish() == Exit.USAGE
    assert (node.posted, list(Path().glob("refused*"))) == ([], [])


@pytest.mark.parametrize(("case", "updated"), [("open", PEER), ("trust", JOINER)], ids=["trusted", "pending"])
@pytest.mark.parametrize(("version", "expected"), [(102, Exit.DONE), (100, Exit.UNSAFE)])
def test_a_node_needs_an_endorsed_vm_of_at_least_the_minimum_version(node, case, updated, version, expected):
    Path("policy.yaml").write_text(generated_uvm.policy())
    words = command(node, case)
    node.vms = {one: encode(generated_uvm.endorsement(version if one == updated else 101)) for one in node.rows}
    assert run([*words, *KEYS, "--yes", *POLICY]) == expected


def test_the_second_prepared_message_also_requires_the_policy(node):
    assert run(["prepare", "open", "bank", *CERT, "--out", "message", *POLICY]) == Exit.DONE
    assert finish(*POLICY) == Exit.DONE
    node.actions = [OPEN]
    assert finish(file="message-2") == Exit.USAGE
    assert finish(*POLICY, file="message-2") == Exit.DONE
    assert len(node.posted) == 2


def test_only_the_option_or_the_variable_enables_the_checks(node, monkeypatch):
    run_other_code(node, CONNECTED)
    assert run(["open", "bank", *KEYS, "--yes"]) == Exit.DONE
    assert "/node/quotes" not in node.paths
    monkeypatch.setenv("CCF_ATTESTATION_POLICY", "policy.yaml")
    assert run(["open", "bank", *KEYS, "--yes"]) == Exit.UNSAFE


def test_members_can_remove_a_failing_node_and_always_vote_no(node):
    run_other_code(node, PEER)
    assert run([*command(node, "vote remove"), *KEYS, "--yes", *POLICY]) == Exit.DONE
    run_other_code(node, CONNECTED)
    node.actions = [OPEN]
    assert run(["vote", "bank", PROPOSAL, "no", *KEYS, "--yes", *POLICY]) == Exit.DONE


@pytest.mark.parametrize(
    "change",
    [
        lambda node: node.quotes.update({CONNECTED: node.quotes[PEER]}),
        lambda node: (node.quotes.pop(CONNECTED), node.rows.pop(CONNECTED)),
        lambda node: node.quotes.pop(PEER),
        lambda node: (run_other_code(node, PEER), node.rows.pop(PEER)),
        lambda node: node.rows.update({"f" * 64: "Learner"}),
    ],
    ids=["copied report", "connected node omitted", "report omitted", "row omitted", "unknown status"],
)
def test_the_share_is_not_decrypted_without_evidence_for_every_node(node, monkeypatch, change):
    monkeypatch.setattr(member_actions, "_decrypted", lambda *_: pytest.fail("the share was decrypted"))
    node.status = "WaitingForRecoveryShares"
    change(node)
    assert run(["submit-share", "bank", "--enc-key", "key.pem", *KEYS, "--yes", *POLICY]) == Exit.UNSAFE


def test_the_nodes_are_checked_again_after_the_prompt(node, monkeypatch):
    monkeypatch.setattr(confirmation, "confirm", lambda *_, **__: run_other_code(node, PEER))
    assert run([*command(node, "submit-share"), *KEYS, *POLICY]) == Exit.UNSAFE
    assert node.posted == []


def test_the_share_is_not_sent_to_another_key_of_the_same_service(node, monkeypatch):
    monkeypatch.setattr(confirmation, "confirm", lambda *_, **__: setattr(node, "context", node_identity()[1]))
    assert run([*command(node, "submit-share"), *KEYS, "--yes", *POLICY]) == Exit.UNSAFE
    assert node.posted == []


def test_a_joiner_on_another_chip_needs_its_certificate(node, capsys):
    node.join(generated.report(JOINER, chip=2))
    trust = ["trust", "bank", *KEYS, "--yes", *POLICY]
    assert run(trust) == Exit.UNSAFE
    assert f"/vcek/v1/Milan/{'02' * 64}?blSPL=4&teeSPL=2&snpSPL=24&ucodeSPL=219" in capsys.readouterr().err
    Path("vcek.der").write_bytes(generated.vcek(chip=2, signer="other"))
    assert run([*trust, "--endorsements", "vcek.der"]) == Exit.UNSAFE
    assert node.posted == []
    Path("vcek.der").write_bytes(generated.vcek(chip=2))
    assert run([*trust, "--endorsements", "vcek.der"]) == Exit.DONE


def test_a_log_file_replaces_the_log_of_the_pod(node):
    def log(name, report):
        Path(name).write_text(
            f'Initial node attestation ("AMD_SEV_SNP_v1"): {base64.urlsafe_b64encode(report).decode()}'
        )
        return ["--node-log", name]

    node.join(b"")
    trust = ["trust", "bank", *KEYS, "--yes", *POLICY]
    assert run([*trust, "--node-log", "cert.pem"]) == Exit.USAGE
    assert run([*trust, *log("peer", generated.report(PEER))]) == Exit.UNSAFE
    assert run([*trust, *log("other", generated.report(JOINER, changes=OTHER_CODE))]) == Exit.UNSAFE
    assert node.posted == []
    assert run([*trust, "--node-log", "peer", *log("joiner", generated.report(JOINER))]) == Exit.DONE


def test_a_joiner_without_its_own_report_is_not_trusted(node):
    trust = ["trust", "bank", *KEYS, "--yes", *POLICY]
    for report in (generated.report(PEER), b"short", b""):
        node.join(report)
        assert run(trust) == Exit.UNSAFE
    node.kubectl.fail("Error from server (Forbidden)")
    assert run(trust) == Exit.UNSAFE
    assert node.posted == []


@pytest.mark.parametrize(
    ("options", "code"),
    [
        (["--policy", "absent"], Exit.NOT_FOUND),
        (["--policy", "key.pem"], Exit.USAGE),
        (["--endorsements", "cert.pem"], Exit.USAGE),
        ([*POLICY, "--endorsements", "policy.yaml"], Exit.USAGE),
    ],
)
def test_invalid_options_are_refused_before_any_request(node, options, code):
    assert run(["open", "bank", *KEYS, "--yes", *options]) == code
    assert node.paths == []


def test_attestation_reports_every_node(node, capsys):
    def attest():
        code = run(["attestation", "bank", "-o", "json", *POLICY])
        found = json.loads(capsys.readouterr().out)
        assert found["passed"] == (code == Exit.DONE)
        return code, {
            one["nodeId"]: [check["name"] for check in one["checks"] if check["outcome"] != "Passed"]
            for one in found["nodes"]
        }

    node.join(generated.report(JOINER))
    assert attest() == (Exit.DONE, {CONNECTED: [], PEER: [], JOINER: []})
    run_other_code(node, JOINER)
    assert attest() == (Exit.UNSAFE, {CONNECTED: [], PEER: [], JOINER: ["HostData"]})
    node.join(b"")
    assert attest() == (Exit.DONE, {CONNECTED: [], PEER: [], JOINER: ["Evidence"]})
    del node.quotes[PEER]
    assert attest() == (Exit.UNSAFE, {CONNECTED: [], PEER: ["Evidence"], JOINER: ["Evidence"]})
    assert run(["attestation", "bank", "-o", "yaml"]) == Exit.UNSAFE


def test_attestation_without_a_policy_shows_the_values(node, capsys, wording):
    del node.rows[PEER], node.quotes[PEER]
    assert run(["attestation", "bank"]) == Exit.DONE
    assert capsys.readouterr().out.replace(CONNECTED[:8], "aaaaaaaa") == wording


@pytest.mark.parametrize("known", [[], ["--known-service", "service.pem"]])
def test_a_suggested_command_keeps_the_options_that_it_accepts(node, capsys, known):
    def suggested(*words):
        run([*words, *known, *KEYS, "--yes", "--accept-failed-check", "Lineage"])
        return capsys.readouterr().err.rpartition("kubectl ccf ")[2].split()

    Path("service.pem").write_text(SERVICE)
    node.status = "Recovering"
    assert suggested("submit-share", "bank", *SHARE) == ["open", "bank", *known]
    assert suggested("submit-share", "bank", *SHARE, *POLICY) == ["open", "bank", *known, *POLICY]
    assert suggested("vote", "bank", "abcdef", "yes", *POLICY) == ["proposals", "bank", *known]
    node.status = "Opening"
    run_other_code(node, PEER)
    assert suggested("open", "bank", *POLICY) == ["attestation", "bank", *known, *POLICY]
