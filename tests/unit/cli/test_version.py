import json

import pytest

from ccf_operator.cli.app import run
from ccf_operator.cli.cluster.kubectl import Kubectl, KubectlFailed
from ccf_operator.cli.cluster.operator_pods import OperatorPod
from ccf_operator.cli.commands import version
from ccf_operator.cli.errors import Exit

ALL = "*"


def pod(tag=":1.4.0", namespace="ccf-operator", name="operator-a", phase="Running"):
    containers = [{"name": "mesh", "image": "mesh:9.9.9"}, {"name": "operator", "image": f"example/operator{tag}"}]
    return {
        "metadata": {"name": name, "namespace": namespace, "labels": {"app.kubernetes.io/version": "1.4.0"}},
        "spec": {"containers": containers},
        "status": {"phase": phase},
    }


@pytest.fixture
def readable(monkeypatch):
    """The operator's pods in each scope that the user may list. The user's current namespace is `prod`."""
    scopes = {}

    async def answer(kubectl, *arguments):
        assert arguments[:2] == ("get", "pods")
        scope = ALL if "--all-namespaces" in arguments else kubectl.namespace or "prod"
        if scope not in scopes:
            raise KubectlFailed('Error from server (Forbidden): pods is forbidden: User "alice" cannot list resource')
        return json.dumps({"items": scopes[scope]})

    monkeypatch.setattr(Kubectl, "run", answer)
    monkeypatch.setattr(version, "__version__", "1.4.0")
    return scopes


@pytest.mark.parametrize(
    ("scopes", "flags", "lookup", "versions"),
    [
        pytest.param({ALL: [pod(), pod(name="operator-b")]}, [], "Found", ["1.4.0"] * 2, id="replicas"),
        pytest.param({ALL: [pod(":1.4.2")]}, [], "Found", ["1.4.2"], id="patch release"),
        pytest.param({ALL: [pod(":0.1.0")]}, [], "Found", ["0.1.0"], id="older image in a newer chart"),
        pytest.param({ALL: [pod(":1.10.0")]}, [], "Found", ["1.10.0"], id="newer"),
        pytest.param({ALL: [pod("@sha256:ab")]}, [], "Found", [None], id="digest"),
        pytest.param({ALL: [pod(phase="Failed")]}, [], "NotFound", [], id="not running"),
        pytest.param({"prod": []}, [], "Forbidden", [], id="member"),
        pytest.param({"prod": [], "ccf-operator": [pod()]}, ["-n", "prod"], "Found", ["1.4.0"], id="default namespace"),
        pytest.param({"ops": [pod(namespace="ops")]}, ["-n", "ops"], "Found", ["1.4.0"], id="given namespace"),
        pytest.param({ALL: [pod()]}, ["--client"], "Skipped", [], id="client"),
    ],
)
def test_version_command_reports_the_plugin_and_the_visible_operators(
    readable, capsys, wording, scopes, flags, lookup, versions
):
    readable.update(scopes)
    assert run(["version", *flags, "-o", "json"]) == Exit.DONE
    shown = json.loads(capsys.readouterr().out)
    assert (shown["plugin"], shown["operatorLookup"]) == ({"version": "1.4.0"}, lookup)
    assert [one["version"] for one in shown["operators"]] == versions
    assert run(["version", *flags]) == Exit.DONE
    assert "".join(capsys.readouterr()) == wording


def test_json_output_includes_the_operator_version_chart_image_and_pod(readable, capsys):
    readable[ALL] = [pod(":0.1.0")]
    assert run(["version", "-o", "json"]) == Exit.DONE
    assert json.loads(capsys.readouterr().out)["operators"] == [
        {
            "version": "0.1.0",
            "chartVersion": "1.4.0",
            "image": "example/operator:0.1.0",
            "namespace": "ccf-operator",
            "pod": "operator-a",
        }
    ]


@pytest.mark.parametrize("kubectl", ["missing", "failing"])
def test_the_plugin_version_is_shown_without_a_cluster(kubectl, monkeypatch, tmp_path, capsys):
    monkeypatch.setenv("PATH", str(tmp_path))
    monkeypatch.setenv("KUBECTL", "/bin/false" if kubectl == "failing" else "")
    monkeypatch.setattr(version, "__version__", "1.4.0")
    if kubectl == "missing":
        monkeypatch.delenv("KUBECTL")
    assert run(["version", "-o", "json"]) == Exit.CLUSTER
    shown = json.loads(capsys.readouterr().out)
    assert shown == {"plugin": {"version": "1.4.0"}, "operatorLookup": "Failed", "operators": []}
    assert run(["version", "--client"]) == Exit.DONE


@pytest.mark.parametrize(
    ("image", "expected"),
    [
        ("registry.example:5000/operator:v0.2.0", "0.2.0"),
        ("operator:0.2.0-rc.1@sha256:ab", "0.2.0-rc.1"),
        ("registry.example:5000/operator", None),
        ("operator:latest", None),
    ],
)
def test_operator_version_is_parsed_from_the_image_tag(image, expected):
    assert OperatorPod("namespace", "name", image, None).version == expected
