"""Every file that the plugin reads gives the clean result or a refusal, and what it prints is safe to use."""

import base64
import io
import json
import shlex
import sys
from pathlib import Path

import pytest
import yaml
from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import ec
from hypothesis import given
from hypothesis import strategies as st

from ccf_operator.ccf.governance import cose, messages
from ccf_operator.ccf.governance.messages import YES
from ccf_operator.cli.app import run
from ccf_operator.cli.arguments.manifest_file import read_objects
from ccf_operator.cli.arguments.options import ServiceOptions
from ccf_operator.cli.arguments.target import Target
from ccf_operator.cli.cluster.kubectl import Kubectl
from ccf_operator.cli.commands import external
from ccf_operator.cli.display import terminal
from ccf_operator.cli.display.formatting import Format
from ccf_operator.cli.display.output import write
from ccf_operator.cli.errors import Exit, Failure
from ccf_operator.cli.governance import identity
from ccf_operator.cli.governance.offline_signing import UnsignedMessage, load, read_signature
from ccf_operator.cli.governance.proposal_check import proposal_problem
from ccf_operator.cli.governance.proposal_file import read_ballot, read_proposal
from ccf_operator.cli.governance.signing import Then
from ccf_operator.cli.sessions.knowledge import load_service_certificate
from ccf_operator.cli.sessions.service import expected_service
from ccf_operator.inputs import limits
from support.cli import phases
from support.cli.kubectl_stub import stub
from support.cli.saved_forms import certificate_for, private_pem, saved_pem, saved_text, seeded

KEY = ec.generate_private_key(ec.SECP384R1())
CERTIFICATE, PRIVATE = certificate_for(KEY), private_pem(KEY)
ACTIONS = [{"name": "set_member", "args": {"cert": CERTIFICATE, "member_data": {"name": "Zoë 一"}}}]
MANIFEST = "kind: CCFNetwork\nspec:\n  serviceData: {since: 2024-01-01, at: 12:30, owner: Zoë, count: 3}\n"
SHARE = b"\x02\0\0\0" + bytes(range(100, 138)) + b"\r\n"
SIGNATURE = KEY.sign(b"message", ec.ECDSA(hashes.SHA384()))


@pytest.fixture(scope="module")
def saved(tmp_path_factory):
    directory = tmp_path_factory.mktemp("files")

    def save(content, name="file"):
        (directory / name).write_bytes(content if isinstance(content, bytes) else content.encode())
        return directory / name

    return save


def saved_binary(value):
    encoded = base64.b64encode(value).decode()
    texts = [
        encoded,
        f'"{encoded}"\n',
        base64.encodebytes(value).decode(),
        base64.urlsafe_b64encode(value).decode().rstrip("="),
        value.hex() + "\n",
        value.hex(":").upper(),
        json.dumps({"KeyId": "a", "Result": encoded}, indent=2),
    ]
    return st.one_of(
        st.sampled_from([value, value + b"\n", value + b"\r\n"]), st.sampled_from(texts).flatmap(saved_text)
    )


def refusal(read, *files):
    with pytest.raises(Failure) as refused:
        read(*files)
    assert refused.value.code is Exit.USAGE
    assert str(files[0]) in refused.value.why
    return f"{refused.value.why}\n{refused.value.fix}".replace(f"{files[0].parent}/", "")


@seeded
@given(saved_text(json.dumps({"actions": ACTIONS}, indent=2, ensure_ascii=False)), saved_text(MANIFEST))
def test_any_saved_form_of_a_text_file_gives_the_same_result(saved, proposal, manifest):
    assert read_proposal(saved(proposal)) == ACTIONS
    [network] = read_objects(saved(manifest))
    assert network["spec"]["serviceData"] == {"since": "2024-01-01", "at": "12:30", "owner": "Zoë", "count": 3}


@seeded
@given(saved_pem(CERTIFICATE), saved_pem(PRIVATE))
def test_any_saved_form_of_a_certificate_and_key_gives_the_same_member(saved, certificate, key):
    member = identity.load_member(saved(certificate), saved(key, "key"))
    assert (
        member.member_id == identity.load_certificate(saved(certificate)).member_id == messages.member_id(CERTIFICATE)
    )
    assert load_service_certificate(saved(certificate)) == CERTIFICATE


@seeded
@given(st.data(), st.sampled_from([SIGNATURE, cose.to_raw_signature(SIGNATURE, KEY.public_key())]))
def test_any_saved_form_of_a_share_or_signature_gives_its_bytes(saved, data, signature):
    assert identity.read_share(saved(data.draw(saved_binary(SHARE)))) == SHARE
    assert read_signature(saved(data.draw(saved_binary(signature)))) == signature


def test_a_dash_is_the_standard_input(monkeypatch):
    monkeypatch.setattr(sys, "stdin", io.TextIOWrapper(io.BytesIO(base64.encodebytes(SHARE))))
    assert identity.read_share(Path("-")) == SHARE


@pytest.mark.parametrize(
    "content",
    [
        pytest.param(SHARE[:-1], id="truncated"),
        pytest.param(SHARE.replace(b"\0", b"") + b"\n\n\n", id="NUL bytes removed by a shell"),
        pytest.param(base64.b64encode(bytes(32)), id="44 characters of base64"),
        pytest.param(bytes(range(256)), id="encrypted"),
    ],
)
def test_a_wrong_share_is_refused(saved, content, wording):
    assert refusal(identity.read_share, saved(content)) == wording


PROPOSALS = {
    "a list": [],
    "actions is an object": {"actions": {}},
    "no name": {"actions": ["open"]},
    "args is a list": {"actions": [{"name": "transition_node_to_trusted", "args": ["x"]}]},
    "private key": {"actions": [{"name": "set_member", "args": {"cert": CERTIFICATE + PRIVATE}}]},
    "file name as certificate": {"actions": [{"name": "set_member", "args": {"cert": "bob.pem"}}]},
}


@pytest.mark.parametrize("proposal", PROPOSALS.values(), ids=PROPOSALS.keys())
def test_a_malformed_proposal_is_refused(saved, proposal, wording):
    assert refusal(read_proposal, saved(json.dumps(proposal))) == wording


@seeded
@given(saved_text(YES) | saved_text(json.dumps({"ballot": YES}, indent=2)))
def test_any_saved_form_of_a_ballot_gives_the_same_script(saved, ballot):
    assert read_ballot(saved(ballot)) == YES


def test_a_proposed_certificate_is_serialized_again_and_custom_actions_are_kept(saved):
    custom = {"name": "set_limits", "args": [1, 2]}
    actions = [{"name": "set_user", "args": {"cert": CERTIFICATE.replace("\n", " ")}}, custom]
    expected = [{"name": "set_user", "args": {"cert": CERTIFICATE}}, custom]
    assert read_proposal(saved(json.dumps({"actions": actions}))) == expected


@pytest.mark.parametrize("name", ["transition_node_to_trusted", "transition_service_to_open"])
@pytest.mark.parametrize("args", [["x"], "x", {"node_id": ["x"]}])
def test_malformed_arguments_from_another_member_are_a_problem(name, args):
    expected = expected_service(phases.observe(phases.running()).network)
    assert proposal_problem([{"name": name, "args": args}], expected, {"x": "bank-0"})


def test_an_oversized_file_is_refused_before_it_is_read(saved):
    with saved(b"").open("wb") as file:
        file.truncate(limits.SIGNING_FILE.maximum + 1)
    for read in (read_proposal, read_ballot, read_objects, read_signature, load, identity.load_certificate):
        assert "exceeds" in refusal(read, Path(file.name))


MANIFESTS = {
    "tab": "spec:\n\tnodes: 3\n",
    "control character": "a: b\nc: \x1b\n",
    "not a number": "a: .nan\n",
    "wrong tag": "a: !!bool maybe\n",
    "deep": "a: " + "[" * 300,
    "contains itself": "a: &a [*a]\n",
    "aliases multiply": "a0: &a0 [x, x]\n" + "".join(f"a{n + 1}: &a{n + 1} [*a{n}, *a{n}]\n" for n in range(40)),
}


@pytest.mark.parametrize("manifest", MANIFESTS.values(), ids=MANIFESTS.keys())
def test_an_unusable_manifest_is_refused(saved, manifest, wording):
    assert refusal(read_objects, saved(manifest)) == wording


def test_a_manifest_can_be_a_list_in_json_with_tabs(saved):
    network = {"kind": "CCFNetwork", "spec": {}}
    assert read_objects(saved(json.dumps({"kind": "List", "items": [network]}, indent="\t"))) == [network]


def test_a_curve_that_ccf_does_not_accept_is_refused(saved):
    key = ec.generate_private_key(ec.SECP256K1())
    files = saved(certificate_for(key)), saved(private_pem(key), "key")
    assert "secp256k1" in refusal(identity.load_member, *files)
    assert "secp256k1" in refusal(identity.load_certificate, files[0])


def test_prepare_quotes_its_commands_and_stores_no_private_key(tmp_path, capsys):
    certificate = identity.parse_certificate(CERTIFICATE + PRIVATE, "both.pem")
    unsigned = UnsignedMessage("bank", None, certificate, "Title", messages.withdrawal("ab12", 1), Then.NOTHING)
    file = tmp_path / "Zoe's vote"
    external._save(terminal.console(), Target(Kubectl(), "bank"), unsigned, file, ServiceOptions())
    signing, finishing = map(shlex.split, capsys.readouterr().out.splitlines()[-2:])
    assert signing[-2:] == [f"{file}.sig", f"{file}.tbs"]
    assert finishing[-3:] == [str(file), "--signature", f"{file}.sig"]
    assert "PRIVATE" not in file.read_text()
    file.write_bytes(file.read_text().encode("utf-16"))
    assert load(file) == unsigned


@pytest.mark.parametrize("form", [Format.JSON, Format.YAML])
@pytest.mark.parametrize("encoding", ["ascii", "cp1252", "utf-8"])
@pytest.mark.parametrize("value", ["Zoë", "一", "\x1b[2J\x7f", "\x9b2J\u202e"])
def test_documents_are_exact_and_harmless_in_any_locale(monkeypatch, form, encoding, value):
    written = io.BytesIO()
    monkeypatch.setattr(sys, "stdout", io.TextIOWrapper(written, encoding, errors="replace"))
    write({"value": value}, form)
    text = written.getvalue().decode()
    assert terminal.escape_controls(text) == text
    assert yaml.safe_load(text) == {"value": value}


@pytest.mark.parametrize(
    ("stored", "code", "printed"),
    [(f"{CERTIFICATE}\x1b[2J", Exit.DONE, CERTIFICATE), ("\x1b[2J", Exit.UNSAFE, "")],
    ids=["text after the certificate", "no certificate"],
)
def test_cert_prints_only_the_certificate(tmp_path, monkeypatch, capsys, stored, code, printed):
    kubectl, network = stub(tmp_path), phases.network_object(phases.running())
    monkeypatch.setenv("KUBECTL", kubectl.program)
    network["status"]["service"]["certificate"] = stored
    kubectl.put("ccfnetworks", network)
    assert run(["cert", "bank"]) == code
    assert capsys.readouterr().out == printed


def test_a_manifest_can_be_a_sequence_of_json_objects(saved):
    assert read_objects(saved('{"kind": "A"}\n{"kind": "B"}\n')) == [{"kind": "A"}, {"kind": "B"}]


@pytest.mark.parametrize(("read", "text"), [(read_objects, "spec:\n\u00a0 a: 1"), (read_proposal, '{\n\u00a0"a": 1}')])
def test_refusal_names_a_no_break_space(saved, read, text):
    assert "U+00A0 (no-break space) at line 2, column 1" in refusal(read, saved(text))
