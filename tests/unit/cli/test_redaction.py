import json
import tarfile

import pytest

from ccf_operator.cli.app import run
from ccf_operator.cli.display.redaction import redact
from ccf_operator.inputs import security_policy
from support.cli import phases
from support.cli.kubectl_stub import stub
from support.consortium.members import generate_member


def test_only_private_keys_and_tokens_are_removed() -> None:
    member = generate_member("alice")
    text = (
        f"{member.certificate_pem}{member.key_pem}{member.encryption_key_pem}\n"
        "Authorization: Bearer abcdefghijklmnopqrstuvwxyz0123456789\n"
        "token eyJhbGciOiJSUzI1NiJ9abcdef.eyJzdWIiOiJ4In0abcdef.c2lnbmF0dXJl\n"
        'password: hunter22\n"api_key": "0123456789"\nnode ab12 committed 4.1207'
    )
    clean = redact(text)
    assert member.certificate_pem in clean
    assert "committed 4.1207" in clean
    without_certificate = clean.replace(member.certificate_pem, "")  # base64 can contain any of the strings
    for secret in ("PRIVATE KEY", "abcdefghijklmnop", "eyJ", "hunter22", "0123456789"):
        assert secret not in without_certificate


@pytest.mark.parametrize(
    "text",
    [
        'exited with code 1: "A": "x\\"hunter2", "B": "hunter2" }',
        json.dumps({"event": 'exited: "A": "hunter2\\\\",\n  "B": "hunter2"'}),
        '"WRAPPED":\n  "hunter2\n  hunter2"',
        '"CUT": "hunter2',
        "postgres://bank:hunter2@db/bank",
        "-----BEGIN PRIVATE KEY-----\nhunter2",
    ],
)
def test_quoted_variables_and_partial_credentials_are_removed(text):
    assert "hunter2" not in redact(text)


@pytest.mark.component
def test_report_has_no_value_of_a_variable_in_any_copy(tmp_path, monkeypatch):
    kubectl = stub(tmp_path)
    monkeypatch.setenv("KUBECTL", kubectl.program)
    env = [{"name": "db.login", "value": "hunter2"}]
    network = phases.network_object(phases.awaiting_members())
    network["spec"]["env"] = env
    network["metadata"]["annotations"] = {"kubectl.kubernetes.io/last-applied-configuration": json.dumps(network)}
    kubectl.put("ccfnetworks", network)
    ended = {"terminated": {"exitCode": 1, "message": "hunter2" * 200 + "\nthe cause"}}
    annotations = {security_policy.ANNOTATION: "hunter2"}
    pod = {
        "metadata": {"name": "bank-0", "namespace": "prod", "uid": "u", "annotations": annotations},
        "spec": {"initContainers": [{"name": "proxy", "env": env}]},
        "status": {"phase": "Failed", "containerStatuses": [{"name": "ccf", "state": ended, "lastState": ended}]},
    }
    kubectl.put("pods", pod)
    kubectl.log("bank-0", 'Environment: {\n  "db.login": "hunter2"\n}\nlater line')

    assert run(["report", "bank", f"--out={tmp_path}/report.tar.gz"]) == 0

    with tarfile.open(tmp_path / "report.tar.gz") as archive:
        texts = {file.name: archive.extractfile(file).read().decode() for file in archive}
    assert [name for name, text in texts.items() if "hunter2" in text] == []
    assert "name: db.login" in texts["report/network.yaml"]
    assert "the cause" in texts["report/objects/pods.yaml"]
    assert "later line" in texts["report/logs/bank-0.ccf.txt"]
