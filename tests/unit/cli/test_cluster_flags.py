"""Suggested commands select the same cluster and namespace as the command that printed them."""

from __future__ import annotations

import json

import pytest

from ccf_operator.cli.app import run
from ccf_operator.cli.display.cluster_flags import with_flags
from unit.cli.kubectl_stub import stub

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
        ("kubectl ccf share --help", "kubectl ccf share --help"),
        ("kubectl-ccf cert --url https://a", "kubectl-ccf cert --url https://a"),
    ],
)
def test_missing_flags_are_added_once(written, shown):
    assert with_flags(written, FLAGS) == with_flags(shown, FLAGS) == shown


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
        "message": "For details, run: kubectl ccf check bank -n prod",
        "lastTransitionTime": "2026-01-01T00:00:00Z",
    }
    network = {"kind": "CCFNetwork", "metadata": {"name": "bank", "namespace": "prod", "uid": "1"}, "spec": {}}
    (tmp_path / "bank.json").write_text(json.dumps(network))
    kubectl.put("ccfnetworks", {**network, "status": {"phase": "Running", "conditions": [condition]}})
    run([*command.split(), *FLAGS])
    assert f"{suggested}\n" in "".join(capsys.readouterr())
