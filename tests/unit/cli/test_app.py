import json
import tarfile
from datetime import UTC, datetime
from pathlib import Path

import pytest
import yaml

from ccf_operator.cli.app import run
from ccf_operator.cli.commands import recovery
from ccf_operator.cli.errors import MEANINGS, Exit
from ccf_operator.model.identity import key_fingerprint
from hack import cli_reference
from support.cli import phases
from support.cli.kubectl_stub import Stub, stub
from support.consortium.members import generate_member
from support.domain.certificates import certificate

DOCS = Path(__file__).resolve().parents[3] / "docs"


@pytest.fixture
def kubectl(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Stub:
    (tmp_path / "kubectl").mkdir()
    created = stub(tmp_path / "kubectl")
    monkeypatch.setenv("KUBECTL", created.program)
    monkeypatch.chdir(tmp_path)
    return created


def test_the_reference_page_is_up_to_date() -> None:
    assert (DOCS / "reference" / "cli.md").read_text() == cli_reference.page(), "run: make docs"


@pytest.mark.parametrize("group", ["recovery", "prepare", "rollout", "constitution"])
def test_subcommand_summaries_are_not_truncated(group: str, capsys: pytest.CaptureFixture[str]) -> None:
    assert run([group, "--help"]) == Exit.DONE
    commands = capsys.readouterr().out.partition("Commands:\n")[2].partition("\n\n")[0].splitlines()
    assert commands
    assert [line for line in commands if line.endswith("...")] == []


def test_every_exit_code_is_documented() -> None:
    assert set(MEANINGS) == set(Exit)


def test_piped_status_is_plain_text_within_80_columns(kubectl: Stub, capsys: pytest.CaptureFixture[str]) -> None:
    phases.put_network(kubectl, phases.running())
    assert run(["status", "bank", "--offline", "-n", "prod", "--context", "there"]) == Exit.DONE
    said = capsys.readouterr().out
    assert "Running" in said
    assert "\x1b" not in said
    assert max(map(len, said.splitlines())) <= 80
    assert [line for line in said.splitlines() if line != line.rstrip()] == []
    assert kubectl.calls()[0][:4] == ["--context", "there", "--namespace", "prod"]


@pytest.mark.parametrize("form", ["json", "yaml"])
def test_status_can_be_printed_as_json_or_yaml(kubectl: Stub, capsys: pytest.CaptureFixture[str], form: str) -> None:
    raw = phases.network_object(phases.awaiting_members())
    kubectl.put("ccfnetworks", raw)
    assert run(["status", "bank", "--offline", "-o", form]) == Exit.DONE
    document = yaml.safe_load(capsys.readouterr().out)
    assert (document["network"], document["namespace"], document["nodes"]) == ("bank", "prod", {})
    assert document["status"]["attempt"]["winner"] == raw["status"]["attempt"]["winner"]


@pytest.mark.parametrize(
    ("said", "code", "hint"),
    [
        pytest.param(None, Exit.NOT_FOUND, "--all-namespaces", id="no network"),
        pytest.param(
            'error: the server doesn\'t have a resource type "ccfnetworks"', Exit.CLUSTER, "--context", id="no CRD"
        ),
        pytest.param('error: context "x" does not exist', Exit.CLUSTER, "get-contexts", id="no context"),
        pytest.param("error: stat /none: no such file or directory", Exit.CLUSTER, "--kubeconfig", id="no kubeconfig"),
        pytest.param(
            "Error from server (Forbidden): ccfnetworks is forbidden", Exit.CLUSTER, "Forbidden", id="forbidden"
        ),
        pytest.param("The connection to the server was refused", Exit.CLUSTER, "kubectl get ccf", id="refused"),
    ],
)
def test_failures_have_an_exit_code_and_a_fix(
    kubectl: Stub, capsys: pytest.CaptureFixture[str], said: str | None, code: Exit, hint: str, wording
) -> None:
    if said is not None:
        kubectl.fail(said)
    assert run(["status", "bank"]) == code
    captured = capsys.readouterr()
    assert captured.out == ""
    assert hint in captured.err
    assert captured.err == wording
    assert "error: error:" not in captured.err


def test_invalid_command_line_exits_with_the_matching_code(
    kubectl: Stub, tmp_path: Path, capsys: pytest.CaptureFixture[str], wording
) -> None:
    assert run(["status"]) == Exit.USAGE
    assert run(["nonsense"]) == Exit.USAGE
    assert run(["open", "bank"]) == Exit.USAGE
    assert run(["open", "bank", "--cert", "missing.pem", "--key", "missing.pem"]) == Exit.NOT_FOUND
    alice, bob = generate_member("alice"), generate_member("bob")
    (tmp_path / "cert").write_text(alice.certificate_pem)
    (tmp_path / "key").write_text(bob.key_pem)
    capsys.readouterr()
    assert run(["open", "bank", "--cert", "cert", "--key", "key"]) == Exit.USAGE
    assert capsys.readouterr().err == wording


def test_file_errors_describe_the_expected_content(
    kubectl: Stub, tmp_path: Path, capsys: pytest.CaptureFixture[str], wording
) -> None:
    member = generate_member("alice")
    (tmp_path / "cert").write_text(member.certificate_pem)
    (tmp_path / "key").write_text(member.key_pem)
    signing = ["--cert", "cert", "--key", "key"]
    for command, code in (
        (["vote", "bank", "1", "maybe", *signing], Exit.NOT_FOUND),
        (["propose", "bank", "missing.json", *signing], Exit.NOT_FOUND),
        (["propose", "bank", "cert", *signing], Exit.USAGE),
        (["open", "bank", "--cert", "key", "--key", "key"], Exit.USAGE),
        (["submit-share", "bank", *signing], Exit.USAGE),
        (["finish", "bank", "missing", "--signature", "missing"], Exit.NOT_FOUND),
        (["finish", "bank", "cert", "--signature", "missing"], Exit.USAGE),
    ):
        assert run(command) == code
        assert capsys.readouterr().err == wording


def test_an_empty_share_is_refused(kubectl: Stub, tmp_path: Path, capsys: pytest.CaptureFixture[str], wording) -> None:
    member = generate_member("alice")
    (tmp_path / "cert").write_text(member.certificate_pem)
    (tmp_path / "share").touch()
    said = ["prepare", "submit-share", "bank", "--cert", "cert", "--share", "share", "--out", "submit"]
    assert run(said) == Exit.USAGE
    assert capsys.readouterr().err == wording


def test_cluster_flags_can_precede_the_command(kubectl: Stub, capsys: pytest.CaptureFixture[str]) -> None:
    kubectl.put("ccfnetworks", phases.network_object(phases.running()))
    assert run(["-n", "prod", "--context=there", "status", "bank", "--offline"]) == Exit.DONE
    assert kubectl.calls()[0][:4] == ["--context", "there", "--namespace", "prod"]
    assert run(["-n"]) == Exit.USAGE


def test_missing_kubectl_is_reported(
    monkeypatch: pytest.MonkeyPatch, tmp_path: Path, capsys: pytest.CaptureFixture[str], wording
) -> None:
    monkeypatch.setenv("PATH", str(tmp_path))
    monkeypatch.delenv("KUBECTL", raising=False)
    assert run(["status", "bank"]) == Exit.CLUSTER
    assert capsys.readouterr().err == wording


def test_an_unknown_phase_is_shown(kubectl: Stub, capsys: pytest.CaptureFixture[str]) -> None:
    raw = phases.network_object(phases.running())
    raw["status"]["phase"] = "Teleporting"
    kubectl.put("ccfnetworks", raw)
    assert run(["status", "bank"]) == Exit.DONE
    assert "Teleporting" in capsys.readouterr().out


def test_members_cannot_sign_before_a_service_is_available(
    kubectl: Stub, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    member = generate_member("alice")
    (tmp_path / "cert").write_text(member.certificate_pem)
    (tmp_path / "key").write_text(member.key_pem)
    kubectl.put("ccfnetworks", phases.network_object(phases.recovering()))
    for command in (["open", "bank"], ["submit-share", "bank", "--enc-key", "key"]):
        assert run([*command, "--cert", "cert", "--key", "key", "--yes"]) == Exit.NOT_NOW
    kubectl.put("ccfnetworks", phases.network_object(phases.awaiting_members()))
    assert run(["open", "bank", "--cert", "cert", "--key", "key", "--yes"]) == Exit.UNREACHABLE
    assert capsys.readouterr().out == ""


def test_dry_run_and_declined_decisions_are_not_created(kubectl: Stub, capsys: pytest.CaptureFixture[str]) -> None:
    world = phases.awaiting_approval()
    kubectl.put("ccfnetworks", phases.network_object(world))
    assert run(["recovery", "approve", "bank", "--reason", "gone", "--dry-run"]) == Exit.DONE
    created = yaml.safe_load(capsys.readouterr().out)
    assert world.status.attempt is not None
    assert created["spec"]["token"] == world.status.attempt.token
    assert run(["recovery", "approve", "bank"]) == Exit.DECLINED
    assert not [call for call in kubectl.calls() if "create" in call]


@pytest.mark.parametrize(("reach", "command"), [(phases.awaiting_approval, "approve"), (phases.suspected, "start")])
def test_prompt_and_dry_run_show_the_warning_of_the_status(kubectl: Stub, capsys, reach, command) -> None:
    world = reach()
    kubectl.put("ccfnetworks", phases.network_object(world))
    warning = [line for line in world.status.next_step.splitlines() if line.startswith("Warning: ")][-1]
    assert run(["recovery", command, "bank", "--dry-run"]) == Exit.DONE
    printed = capsys.readouterr()
    assert warning in " ".join(printed.err.split())
    assert "Warning" not in printed.out
    assert run(["recovery", command, "bank"]) == Exit.DECLINED
    assert " ".join(capsys.readouterr().out.split()).endswith(warning)


def test_start_dry_run_uses_the_requested_format(kubectl: Stub, capsys: pytest.CaptureFixture[str], wording) -> None:
    world = phases.running()
    phases.put_network(kubectl, world)
    assert run(["recovery", "start", "bank", "--dry-run", "-o", "json"]) == Exit.DONE
    created = json.loads(capsys.readouterr().out)
    assert created["spec"] == {"network": "bank", "token": world.status.recovery_token, "action": "Start"}
    assert run(["recovery", "start", "bank"]) == Exit.DECLINED
    assert capsys.readouterr().out == wording
    assert not [call for call in kubectl.calls() if "create" in call]


@pytest.mark.parametrize(
    ("answer", "code"),
    [
        pytest.param({"state": "Applied", "message": "so it is"}, Exit.DONE, id="applied"),
        pytest.param({"state": "Refused", "message": "too late"}, Exit.REFUSED, id="refused"),
        pytest.param({}, Exit.REFUSED, id="unanswered"),
    ],
)
def test_the_operator_response_to_a_decision_is_reported(
    kubectl: Stub,
    capsys: pytest.CaptureFixture[str],
    monkeypatch: pytest.MonkeyPatch,
    answer: dict[str, str],
    code: Exit,
    wording,
) -> None:
    kubectl.put("ccfnetworks", phases.network_object(phases.awaiting_approval()))
    kubectl.put("ccfrecoverydecisions", {"metadata": {"name": "bank-approve-1"}, "status": answer})
    monkeypatch.setattr(recovery, "ANSWER_TIMEOUT", 1.0 if answer else 0.0)
    assert run(["recovery", "approve", "bank", "--yes", "-o", "json"]) == code
    said = capsys.readouterr()
    result = json.loads(said.out)
    assert (result["decision"], result["state"]) == ("bank-approve-1", answer.get("state", "Unanswered"))
    assert "Approve" in said.err
    assert said.err.partition("bank-approve-1")[2] == wording


def test_history_shows_past_attempts_and_rejects_an_unknown_number(
    kubectl: Stub, capsys: pytest.CaptureFixture[str]
) -> None:
    kubectl.put("ccfnetworks", phases.network_object(phases.recovered()))
    assert run(["recovery", "history", "bank"]) == Exit.DONE
    assert run(["recovery", "history", "bank", "1"]) == Exit.DONE
    assert capsys.readouterr().out.count("Succeeded") == 2
    assert run(["recovery", "history", "bank", "9"]) == Exit.NOT_FOUND


def test_certificates_shows_a_future_start_and_the_expiry_of_saved_copies(kubectl, capsys):
    raw = phases.network_object(phases.running())
    raw["status"]["service"] |= {
        "certificate": certificate(datetime(2201, 1, 1, tzinfo=UTC), datetime(2200, 1, 1, tzinfo=UTC)),
    }
    [expiring] = [one for one in raw["status"]["conditions"] if one["type"] == "CertificatesExpiring"]
    expiring |= {"reason": "Renewed", "message": "Saved copies expire at 2100-03-04 05:06 UTC."}
    kubectl.put("ccfnetworks", raw)
    assert run(["certificates", "bank"]) == Exit.DONE
    output = " ".join(capsys.readouterr().out.split())
    assert "not valid until 2200-01-01" in output
    assert "2100-03-04 05:06" in output


def test_cert_prints_the_current_and_previous_certificates(kubectl: Stub, capsys: pytest.CaptureFixture[str]) -> None:
    world = phases.running()
    known = generate_member("service").certificate_pem
    raw = phases.network_object(world)
    raw["status"]["service"]["certificate"] = known
    kubectl.put("ccfnetworks", raw)
    assert run(["cert", "bank"]) == Exit.DONE
    assert capsys.readouterr().out == known
    assert run(["cert", "bank", "--previous"]) == Exit.NOT_NOW
    capsys.readouterr()
    assert run(["cert", "bank", "-o", "json"]) == Exit.DONE
    assert json.loads(capsys.readouterr().out) == {
        "network": "bank",
        "certificate": known,
        "key": key_fingerprint(known),
    }
    recovered = phases.network_object(phases.recovered())
    recovered["status"]["service"]["previousCertificate"] = known
    kubectl.put("ccfnetworks", recovered)
    assert run(["cert", "bank", "--previous"]) == Exit.DONE
    assert capsys.readouterr().out == known


def test_previous_certificate_during_a_recovery_is_that_of_the_service_being_recovered(
    kubectl: Stub, capsys: pytest.CaptureFixture[str]
) -> None:
    earlier, lost = (generate_member(name).certificate_pem for name in ("earlier", "lost"))
    raw = phases.network_object(phases.awaiting_members())
    raw["status"]["service"]["previousCertificate"] = earlier
    raw["status"]["attempt"]["baseCertificate"] = lost
    kubectl.put("ccfnetworks", raw)
    assert run(["cert", "bank", "--previous"]) == Exit.DONE
    assert capsys.readouterr().out == lost


def test_a_report_contains_diagnostics_and_no_secrets(kubectl: Stub, tmp_path: Path) -> None:
    world = phases.awaiting_members()
    kubectl.put("ccfnetworks", phases.network_object(world))
    metadata = {"name": "bank-0f1e2-3", "namespace": "prod", "uid": "u", "managedFields": ["noise"]}
    kubectl.put("pods", {"metadata": metadata, "spec": {}, "status": {"phase": "Failed"}})
    of = '[pod/operator] {{"namespace": "prod", "network": "{0}", "event": "acted for {0}"}}'
    said = [of.format("bank"), of.format("shop"), '{"namespace": null, "network": null, "event": "about none"}']
    said += ["for people attempt=None namespace=prod network=bank", "for people namespace=prod network=shop"]
    kubectl.log("bank-0f1e2-3", "\n".join(["log of bank-0f1e2-3", "password=hunter22", *said, ""]))
    key = generate_member("alice").key_pem
    kubectl.put("configmaps", {"metadata": {"name": "bank-keys"}, "data": {"oops": key}})
    assert run(["report", "bank", "--out", "report.tar.gz"]) == Exit.DONE
    with tarfile.open(tmp_path / "report.tar.gz") as archive:
        texts = {name: text.read().decode() for name in archive.getnames() if (text := archive.extractfile(name))}
    names = {name.partition("/")[2] for name in texts}
    assert {"network.yaml", "events.txt", "status.txt", "nodes.json", "logs/bank-0f1e2-3.ccf.txt"} <= names
    together = "\n".join(texts.values())
    assert "AwaitingMembers" in texts["report/status.txt"]
    assert "log of bank-0f1e2-3" in together
    for line in ("acted for bank", "about none", "network=bank"):
        assert line in texts["report/logs/operator.txt"]
    assert "shop" not in texts["report/logs/operator.txt"]
    for secret in ("PRIVATE KEY", "hunter22", "managedFields"):
        assert secret not in together
    assert not [call for call in kubectl.calls() if "secrets" in call or "secret" in call]
    assert run(["report", "bank", "--out", "report.tar.gz"]) == Exit.USAGE


def test_log_lines_start_with_the_node_name(kubectl: Stub, capsys: pytest.CaptureFixture[str], wording) -> None:
    kubectl.put("ccfnetworks", phases.network_object(phases.running()))
    for name in ("bank-a", "bank-b"):
        kubectl.put("pods", {"metadata": {"name": name, "uid": name}})
    assert run(["logs", "bank"]) == Exit.DONE
    assert {line.partition("  ")[0] for line in capsys.readouterr().out.splitlines()} == {"bank-a", "bank-b"}
    assert run(["logs", "bank", "--node", "bank-c"]) == Exit.NOT_FOUND
    assert capsys.readouterr().err == wording


def test_logs_command_suggests_status_when_the_network_has_no_pods(
    kubectl: Stub, capsys: pytest.CaptureFixture[str]
) -> None:
    kubectl.put("ccfnetworks", phases.network_object(phases.running()))
    assert run(["logs", "bank", "--node", "bank-c"]) == Exit.NOT_FOUND
    assert "kubectl ccf status bank" in capsys.readouterr().err


@pytest.mark.parametrize("form", ["text", "svg", "json"])
def test_timeline_shows_the_newest_attempt_by_default(
    kubectl: Stub, capsys: pytest.CaptureFixture[str], form: str, wording
) -> None:
    kubectl.put("ccfnetworks", phases.network_object(phases.recovered()))
    assert run(["timeline", "bank", "-o", form]) == Exit.DONE
    shown = capsys.readouterr().out
    if form == "text":
        assert shown == wording
    else:
        assert shown.startswith({"svg": "<svg ", "json": "{"}[form])
    assert run(["timeline", "bank", "7"]) == Exit.NOT_FOUND
    assert capsys.readouterr().err == wording
