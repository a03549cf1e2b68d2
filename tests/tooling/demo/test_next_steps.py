from __future__ import annotations

import pytest

from e2e.demo.next_steps import Hint, inspection, removal
from e2e.harness.kubectl import Kubectl


def commands(hints: list[Hint]) -> list[str]:
    return [command for hint in hints for command in hint.commands]


def test_on_the_projects_own_cluster_the_shell_is_told_where_things_are(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("PATH", "/usr/bin")
    told = commands(
        inspection(
            Kubectl("/cache/a b/kubectl", "/state/kubeconfig", "ccf-demo"), "bank", ("ccf-operator", "ccf-operator")
        )
    )
    assert told[:2] == ["export KUBECONFIG=/state/kubeconfig", "export PATH='/cache/a b':$PATH"]
    assert "kubectl -n ccf-demo get ccf bank -o yaml" in told


def test_on_an_existing_cluster_kubectl_is_where_the_shell_looks(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("PATH", "/usr/bin:/opt/bin")
    told = commands(inspection(Kubectl("/opt/bin/kubectl", None, "ccf-demo"), "bank", ("ccf-operator", "ccf-operator")))
    assert not [command for command in told if command.startswith("export")]


@pytest.mark.parametrize(
    ("context", "expected"),
    [(None, ["make demo-clean", "make cluster-down"]), ("my cloud", ["make demo-clean KUBE_CONTEXT='my cloud'"])],
)
def test_only_the_local_cluster_is_removed(context: str | None, expected: list[str]) -> None:
    assert commands(removal(Kubectl("kubectl", None, "ccf-demo", context))) == expected


def test_every_command_names_the_selected_context() -> None:
    shown = commands(inspection(Kubectl("kubectl", None, "ccf-demo", "cloud"), "bank", ("system", "operator")))
    assert {command.split()[1] for command in shown} == {"--context=cloud"}
