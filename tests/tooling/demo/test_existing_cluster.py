"""The PATH contains only stub programs, so these tests cannot reach a kubeconfig, a cluster or a registry."""

import io
import json
import os

import pytest

from e2e.cluster.say import ClusterError
from e2e.demo import images, next_steps, prerequisites, setup
from e2e.demo.consent import NotConfirmed, confirm, select_target
from e2e.demo.status_diff import Tone, next_step_lines
from e2e.harness.environment import NotReady
from e2e.harness.kubectl import Kubectl
from tooling.demo.screens import Page, plain

SERVER = "https://cluster.invalid:6443"
MINIKUBE = [{"extension": {"provider": "minikube.sigs.k8s.io"}}]


class Keyboard(io.StringIO):
    def isatty(self) -> bool:
        return True


@pytest.fixture
def stubs(tmp_path, monkeypatch):
    """Return a function that installs stubs, and that returns a function to read their calls."""
    for name in ("CLUSTER", "KUBE_CONTEXT", "CONFIRM_CONTEXT"):
        monkeypatch.delenv(name, raising=False)
    monkeypatch.setenv("PATH", str(tmp_path))
    monkeypatch.setenv("KUBECONFIG", str(tmp_path / "none"))
    log = tmp_path / "calls"

    def install(context, *programs, extensions=None):
        cluster = {"server": SERVER, "extensions": extensions}
        config = json.dumps({"contexts": [{"name": context}], "clusters": [{"cluster": cluster}]})
        for name in ("kubectl", *programs):
            output = f"echo '{config}'" if name == "kubectl" else ""
            (tmp_path / name).write_text(f'#!/bin/sh\necho {name} "$@" >> {log}\n{output}\n')
            (tmp_path / name).chmod(0o755)
        return lambda: [line.split() for line in log.read_text().splitlines()]

    return install


@pytest.mark.parametrize("action", ["run", "clean"])
@pytest.mark.parametrize(("keyboard", "confirmed"), [(io.StringIO, ""), (Keyboard, ""), (Keyboard, "another")])
def test_without_root_and_without_approval_only_the_kubeconfig_is_read(
    action, keyboard, confirmed, stubs, monkeypatch, capsys
) -> None:
    calls = stubs("kind-dev", "kind", "docker", "helm")
    monkeypatch.setattr(os, "geteuid", lambda: 1000)
    monkeypatch.setattr("sys.stdin", keyboard("no\n" if keyboard is Keyboard and not confirmed else "yes\n"))
    monkeypatch.setenv("CONFIRM_CONTEXT", confirmed)
    assert setup.main([action]) == 1
    [call] = calls()
    assert call[3:5] == ["config", "view"]
    output = capsys.readouterr().out
    assert all(fact in output for fact in ("kind-dev", SERVER, "ccf-demo-operator", "CRDs", "agents", "PVC"))


def test_approval_is_the_word_yes_or_the_name_of_the_context(stubs, monkeypatch) -> None:
    calls = stubs("production")
    target, screen = select_target({}, "ccf-demo"), plain(Page())
    monkeypatch.setattr("sys.stdin", Keyboard("yes\n"))
    confirm(target, [], {}, screen)
    confirm(target, [], {"CONFIRM_CONTEXT": "production"}, screen)
    with pytest.raises(NotConfirmed):  # The input is at its end.
        confirm(target, [], {}, screen)
    target.kubectl.within("other").run("get", "pods")
    assert calls()[-1][1] == "--context=production"


@pytest.mark.parametrize(
    ("variables", "existing"),
    [({}, False), ({"CLUSTER": "own"}, False), ({"CLUSTER": "existing"}, True), ({"KUBE_CONTEXT": "a"}, True)],
)
def test_variables_select_the_cluster(variables, existing) -> None:
    assert prerequisites.requests_existing_cluster(variables) is existing


@pytest.mark.parametrize("variables", [{"CLUSTER": "kind"}, {"CLUSTER": "own", "KUBE_CONTEXT": "a"}])
def test_an_invalid_selection_is_refused(variables) -> None:
    with pytest.raises(ClusterError):
        prerequisites.requests_existing_cluster(variables)


@pytest.mark.parametrize(("builder", "save"), [("docker", "save"), ("podman", "save"), ("buildah", "push")])
@pytest.mark.parametrize(
    ("context", "extensions", "loader"),
    [("kind-dev", None, "kind load image-archive --name=dev"), ("dev", MINIKUBE, "minikube image load --profile=dev")],
)
def test_images_are_loaded_into_the_selected_cluster(builder, save, context, extensions, loader, stubs) -> None:
    calls = stubs(context, builder, "kind", "minikube", extensions=extensions)
    image = images.plan(images.CCF, select_target({}, "ccf-demo"), {"CCF_VERSION": "6.0.28"})
    images.provide(image, print)
    _, built, saved, loaded = calls()
    assert {builder, f"--tag={image.reference}", "--build-arg=CCF_VERSION=6.0.28"} <= set(built)
    assert saved[:2] == [builder, save]
    assert loaded[:-1] == loader.split()
    assert loaded[-1] in " ".join(saved)


def test_other_clusters_need_a_registry_or_a_named_image(stubs) -> None:
    calls = stubs("cloud", "docker")
    target = select_target({}, "ccf-demo")
    with pytest.raises(NotReady, match="DEMO_REGISTRY"):
        images.plan(images.CCF, target, {})
    images.provide(images.plan(images.CCF, target, {"CCF_IMAGE": "app:1"}), print)
    assert len(calls()) == 1
    image = images.plan(images.CCF, target, {"DEMO_REGISTRY": "registry.invalid/me/"})
    images.provide(image, print)
    assert image.reference.startswith("registry.invalid/me/ccf-simulator:")
    assert calls()[-1] == ["docker", "push", image.reference]


def node(architecture, *effects):
    taints = [{"effect": effect} for effect in effects]
    return {"spec": {"taints": taints}, "status": {"nodeInfo": {"architecture": architecture}}}


@pytest.mark.parametrize(
    ("nodes", "options", "platform"),
    [
        ([node("amd64")], "", "linux/amd64"),
        ([node("arm64")], "", "linux/arm64"),
        ([node("arm64"), node("amd64", "NoSchedule")], "", "linux/arm64"),
        ([node("arm64", "NoSchedule")], "", "linux/arm64"),
        ([], "", "linux/amd64"),
        ([node("arm64"), node("amd64")], "--platform=linux/amd64,linux/arm64", "linux/amd64,linux/arm64"),
    ],
)
def test_images_are_built_for_the_nodes_that_can_run_the_demo(nodes, options, platform, stubs) -> None:
    stubs("kind-dev", "docker", "kind")
    image = images.plan(images.OPERATOR, select_target({}, "ccf-demo"), {"DEMO_BUILD_OPTIONS": options}, nodes)
    assert [word for word in image.build if "--platform" in word] == [f"--platform={platform}"]


def test_mixed_architectures_need_a_named_image(stubs) -> None:
    stubs("kind-dev", "docker", "kind")
    target, nodes = select_target({}, "ccf-demo"), [node("amd64"), node("arm64", "PreferNoSchedule")]
    with pytest.raises(NotReady, match=r"amd64 and arm64.*CCF_IMAGE"):
        images.plan(images.CCF, target, {}, nodes)
    assert images.plan(images.CCF, target, {"CCF_IMAGE": "app:1"}, nodes).reference == "app:1"


def test_without_root_and_helm_the_first_check_names_both_ways_to_continue(stubs, monkeypatch) -> None:
    stubs("kind-dev")
    monkeypatch.setattr(os, "geteuid", lambda: 1000)
    with pytest.raises(ClusterError, match=r"(?s)sudo.*: helm$"):
        prerequisites.check({})


def test_after_sudo_the_suggested_commands_use_sudo(monkeypatch) -> None:
    monkeypatch.setenv("SUDO_USER", "user")
    kubectl = Kubectl("kubectl", "kubeconfig", "ccf-demo")
    hints = [next_steps.inspection(kubectl, "bank", ("a", "b"))[0], *next_steps.removal(kubectl)]
    assert {command.split()[0] for hint in hints for command in hint.commands} == {"sudo"}


def test_a_command_in_the_next_step_can_be_pasted() -> None:
    command = "kubectl ccf recovery approve bank --token " + "0bce5f8e" * 8
    page, lines = Page(), next_step_lines(f"Check the volumes. Then run:\n{command}\nOr wait.")
    for line in lines:
        plain(page).say("operator", line.text, line.tone)
    assert [line.tone for line in lines] == [Tone.ASK, Tone.COMMAND, Tone.ASK]
    assert command in [line.strip() for line in page.getvalue().splitlines()]
