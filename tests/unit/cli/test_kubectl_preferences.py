"""kubectl gets the user's policy for credential plugins, and no other preference."""

import sys
from pathlib import Path

import pytest
import yaml

from ccf_operator.cli.cluster.kubectl_preferences import environment_without_preferences
from ccf_operator.cli.errors import Failure

pytestmark = pytest.mark.component

UNKNOWN_VERSION = "false"
TYPE = {"apiVersion": "kubectl.config.k8s.io/v1beta1", "kind": "Preference"}
PREFERENCES = {"defaults": [{"command": "delete"}], "overrides": [], "aliases": []}
POLICY = {"credentialPluginPolicy": "Allowlist", "credentialPluginAllowlist": [{"name": "login"}]}


@pytest.fixture
def kuberc(tmp_path, monkeypatch):
    monkeypatch.setenv("HOME", str(tmp_path))
    monkeypatch.delenv("KUBERC", raising=False)
    monkeypatch.delenv("KUBECTL_KUBERC", raising=False)
    file = tmp_path / ".kube/kuberc"
    file.parent.mkdir()
    file.write_text(yaml.safe_dump(TYPE | PREFERENCES | POLICY))
    return file


def passed_documents():
    return list(yaml.safe_load_all(Path(environment_without_preferences(UNKNOWN_VERSION)["KUBERC"]).read_text()))


@pytest.mark.parametrize("encoding", ["utf-8", "utf-16"])
def test_only_the_policy_is_passed_on(kuberc, encoding):
    kuberc.write_text(kuberc.read_text(), encoding)
    assert passed_documents()[0] == TYPE | POLICY


def test_named_file_takes_precedence_and_keeps_the_order_of_its_documents(kuberc, tmp_path, monkeypatch):
    documents = [TYPE | {"apiVersion": "kubectl.config.k8s.io/v9"}, TYPE | {"credentialPluginPolicy": "DenyAll"}]
    (tmp_path / "named").write_text(yaml.safe_dump_all(document | PREFERENCES for document in documents))
    monkeypatch.setenv("KUBERC", str(tmp_path / "named"))
    assert passed_documents() == documents


@pytest.mark.parametrize(
    ("name", "value", "expected"),
    [("KUBERC", "off", "off"), ("KUBECTL_KUBERC", "False", "off"), ("KUBERC", "missing", "missing")],
)
def test_default_file_is_unused_if_kubectl_would_not_use_it(kuberc, monkeypatch, name, value, expected):
    monkeypatch.setenv(name, value)
    assert environment_without_preferences(UNKNOWN_VERSION)["KUBERC"] == expected


@pytest.mark.parametrize("name", ["kuberc", "missing"])
@pytest.mark.parametrize(("version", "is_off"), [("v1.34.4-eks", True), ("v1.35.0", False), ("v0.0.0-master", False)])
def test_kuberc_is_off_for_a_version_without_policies(kuberc, tmp_path, monkeypatch, name, version, is_off):
    monkeypatch.setenv("KUBERC", str(kuberc.with_name(name)))
    program = tmp_path / "kubectl"
    program.write_text(f"""#!/bin/sh\necho '{{"clientVersion": {{"gitVersion": "{version}"}}}}'""")
    program.chmod(0o700)
    assert (environment_without_preferences(str(program))["KUBERC"] == "off") == is_off


def test_invalid_file_is_refused_only_if_it_has_a_policy(kuberc):
    kuberc.write_text("defaults: [")
    assert environment_without_preferences(UNKNOWN_VERSION)["KUBERC"] == "off"
    kuberc.write_text("credentialPluginPolicy: DenyAll\ndefaults: [")
    with pytest.raises(Failure, match="not valid YAML"):
        environment_without_preferences(UNKNOWN_VERSION)


def test_windows_uses_the_home_that_has_a_kubeconfig(kuberc, tmp_path, monkeypatch):
    kuberc.with_name("config").touch()
    monkeypatch.setenv("HOME", str(kuberc.parent))
    monkeypatch.setenv("USERPROFILE", str(tmp_path))
    monkeypatch.setattr(sys, "platform", "win32")
    assert passed_documents()[0] == TYPE | POLICY


@pytest.mark.parametrize(("name", "kept"), [("KUBECTL_APPLYSET", False), ("KUBECTL_PORT_FORWARD_WEBSOCKETS", True)])
def test_only_gates_that_change_a_command_are_removed(kuberc, monkeypatch, name, kept):
    monkeypatch.setenv(name, "true")
    assert (name in environment_without_preferences(UNKNOWN_VERSION)) == kept
