"""Suggested commands select the same cluster and namespace as the command that printed them."""

import json
from unittest.mock import AsyncMock

import pytest

from ccf_operator.api.restore_status import OrphanedVolumes
from ccf_operator.cli.app import run
from ccf_operator.cli.commands import check, recovery
from ccf_operator.cli.display.cluster_flags import selecting, with_flags
from ccf_operator.cli.display.terminal import warn
from ccf_operator.cli.preflight.checklist import Checklist, Section
from ccf_operator.cli.preflight.findings import Finding, Result
from support.cli.kubectl_stub import stub
from support.cli.phases import awaiting_approval, observe

FLAGS = ["--context", "a b", "--namespace", "prod"]
CONTEXT = "--context 'a b'"
BOTH = f"{CONTEXT} --namespace prod"


@pytest.mark.parametrize(
    ("written", "shown"),
    [
        ("kubectl ccf open bank -n other", f"kubectl ccf open bank -n other {CONTEXT}"),
        ("kubectl ccf cert bank > a.pem", f"kubectl ccf cert bank {BOTH} > a.pem"),
        ("kubectl ccf backup bank --to 'a;b'", f"kubectl ccf backup bank --to 'a;b' {BOTH}"),
        ("kubectl get ccf --all-namespaces", f"kubectl {CONTEXT} get ccf --all-namespaces"),
        ('kubectl logs "$(kubectl get pod)"', f'kubectl {BOTH} logs "$(kubectl {BOTH} get pod)"'),
        ("kubectl create namespace prod", f"kubectl {CONTEXT} create namespace prod"),
        ("kubectl kustomize a | kubectl ccf check -f -", f"kubectl kustomize a | kubectl ccf check -f - {BOTH}"),
        ("kubectl ccf share --help", "kubectl ccf share --help"),
        ("kubectl-ccf cert --url https://a", "kubectl-ccf cert --url https://a"),
    ],
)
def test_missing_flags_are_added_once(written, shown):
    with selecting(FLAGS):
        assert with_flags(written) == with_flags(shown) == shown


@pytest.mark.component
@pytest.mark.parametrize(
    ("command", "suggested"),
    [
        ("recovery approve bank", f"kubectl ccf recovery plan bank {BOTH}"),
        ("status bank", f"kubectl ccf check bank -n prod {CONTEXT}"),
        ("restore new --from pvc://backups/bank -f bank.json", f"kubectl ccf recovery adopt new {BOTH}"),
    ],
)
def test_errors_conditions_and_results_keep_the_flags(command, suggested, tmp_path, monkeypatch, capsys):
    kubectl = stub(tmp_path)
    monkeypatch.setenv("KUBECTL", kubectl.program)
    monkeypatch.chdir(tmp_path)
    condition = {
        "type": "VersionOutdated",
        "status": "True",
        "reason": "Outdated",
        "message": "For details, run:\nkubectl ccf check bank -n prod",
        "lastTransitionTime": "2026-01-01T00:00:00Z",
    }
    network = {"kind": "CCFNetwork", "metadata": {"name": "bank", "namespace": "prod", "uid": "1"}, "spec": {}}
    (tmp_path / "bank.json").write_text(json.dumps(network))
    kubectl.put("ccfnetworks", {**network, "status": {"phase": "Running", "conditions": [condition]}})
    run([*command.split(), *FLAGS])
    assert f"{suggested}\n" in "".join(capsys.readouterr())


def test_recovery_plan_in_json_keeps_the_flags(monkeypatch, capsys):
    monkeypatch.setattr(recovery, "load", AsyncMock(return_value=observe(awaiting_approval()).network))
    run(["recovery", "plan", "bank", "-o", "json", *FLAGS])
    assert json.loads(capsys.readouterr().out)["choices"][0]["command"] == f"kubectl ccf recovery approve bank {BOTH}"


def test_warnings_add_the_flags_to_their_command_but_not_to_a_quote(capsys):
    with selecting(FLAGS):
        warn("A webhook says: kubectl delete pvc b\nTo delete it, run:\n  kubectl delete pod a")
    shown = capsys.readouterr().err
    assert f"kubectl {BOTH} delete pod a" in shown
    assert "says: kubectl delete pvc b\n" in shown


def test_advice_from_the_status_gets_the_flags_in_its_command_but_not_in_a_quote(monkeypatch, capsys):
    network = observe(awaiting_approval()).network
    network.status.orphaned_volumes = OrphanedVolumes(volumes=[])
    network.status.next_step = "A webhook says: kubectl delete pvc b\nkubectl get pod a"
    monkeypatch.setattr(recovery, "load", AsyncMock(return_value=network))
    run(["recovery", "adopt", "bank", *FLAGS])
    assert f"says: kubectl delete pvc b\nkubectl {BOTH} get pod a" in capsys.readouterr().err


def test_findings_in_json_keep_the_context_and_use_the_namespace_of_their_network(monkeypatch, capsys):
    finding = Finding("members.votes", Result.SKIPPED, "No node responds.", "Run:\nkubectl ccf status bank")
    monkeypatch.setattr(check, "current_namespace", AsyncMock(return_value="default"))
    monkeypatch.setattr(Checklist, "run", AsyncMock(return_value=[Section("prod", "bank", [finding])]))
    run(["check", "--context", "a b", "-o", "json"])
    assert json.loads(capsys.readouterr().out)["findings"][0]["fix"] == f"Run:\nkubectl ccf status bank {BOTH}"
