"""`kubectl ccf policy template` prints the part of a node's pod that determines the host data."""

from pathlib import Path

import pytest
import yaml

from ccf_operator.api.node_status import Command
from ccf_operator.cli.app import run
from ccf_operator.cli.errors import Exit
from ccf_operator.cli.preflight.policy_template import policy_input
from ccf_operator.render.pod import pod
from support.cli.kubectl_stub import stub
from support.specs.orders import confidential, order_of

IMAGE = f"registry.example/app@sha256:{'a' * 64}"
PLAIN = {"image": IMAGE, "ccfVersion": "7.0.24"}
SETTINGS = {
    "defaults": {"image": IMAGE, "ccfVersion": None},
    "ccf-6": PLAIN | {"ccfVersion": "6.0.28", "logLevel": "Fail"},
    "customized": PLAIN
    | {
        "command": ["/app/bank", "--data", "$(DATA)/$(UNSET)/$$(DATA)"],
        "env": [{"name": "ROOT", "value": "/app"}, {"name": "DATA", "value": "$(ROOT)/data"}],
        "logLevel": "Debug",
        "ignoreFirstSigterm": True,
        "pods": {"runAsUser": 2000, "labels": {"azure.workload.identity/use": "true", "team": "payments"}},
    },
}


@pytest.fixture(autouse=True)
def kubectl(tmp_path, monkeypatch):
    created = stub(tmp_path)
    monkeypatch.setenv("KUBECTL", created.program)
    monkeypatch.chdir(tmp_path)
    return created


def network(name="bank", **changes):
    spec = {
        "members": [{"name": "alice", "certificate": {"value": "x"}}],
        "constitution": {"configMapRef": {"name": "constitution"}},
        "confidential": confidential(None),
        "dnsSuffix": "ccf.internal",
        **PLAIN,
        **changes,
    }
    metadata = {"name": name, "namespace": "money", "uid": "1"}
    return {"kind": "CCFNetwork", "metadata": metadata, "spec": {k: v for k, v in spec.items() if v is not None}}


def from_file(*objects, arguments=()):
    Path("bank.yaml").write_text(yaml.safe_dump_all(objects))
    return run(["policy", "template", "-f", "bank.yaml", *arguments])


def container(capsys):
    [only] = yaml.safe_load(capsys.readouterr().out)["spec"]["containers"]
    return only


@pytest.mark.parametrize("name", SETTINGS)
def test_host_data_does_not_change(name, capsys, wording):
    """Do not update this golden file to make the test pass.

    A difference means that after an operator upgrade, users' policies could deny every new node, even in a recovery.
    Make the change depend on a new field of the spec instead.
    """
    assert from_file(network(**SETTINGS[name])) == Exit.DONE
    printed = capsys.readouterr()
    assert printed.out == wording
    assert printed.err == ""


@pytest.mark.parametrize("command", Command)
@pytest.mark.parametrize("name", SETTINGS)
def test_template_matches_every_kind_of_node(name, command, capsys):
    from_file(network("other", **SETTINGS[name]))
    rendered = pod(order_of(command, confidential=confidential(), **SETTINGS[name]))
    assert policy_input(rendered) == yaml.safe_load(capsys.readouterr().out)


def test_manifest_needs_no_cluster(kubectl):
    assert from_file(network()) == Exit.DONE
    assert not (kubectl.root / "calls").exists()


def test_name_selects_a_network_in_the_manifest(capsys):
    objects = network(), network("shop", command=["/shop"]), {"kind": "ConfigMap", "metadata": {"name": "shop"}}
    assert from_file(*objects, arguments=["shop"]) == Exit.DONE
    assert container(capsys)["command"][-1] == "/shop"


def test_existing_network_uses_the_detected_version(kubectl, capsys):
    versions = {"old": "7.0.24", IMAGE: "6.0.28"}
    images = [{"image": image, "version": one, "at": "2026-01-01T00:00:00Z"} for image, one in versions.items()]
    kubectl.put("ccfnetworks", network(ccfVersion=None, logLevel="Debug") | {"status": {"images": images}})
    assert run(["policy", "template", "bank"]) == Exit.DONE
    assert "--enclave-log-level" in container(capsys)["args"]
    assert run(["policy", "template", "bank", "--ccf-version", "7.0.24"]) == Exit.DONE
    assert "--log-level" in container(capsys)["args"]


def test_unknown_field_in_the_cluster_is_an_error(kubectl, capsys):
    kubectl.put("ccfnetworks", network(fromTheFuture=True))
    assert run(["policy", "template", "bank"]) == Exit.CLUSTER
    assert capsys.readouterr().out == ""


@pytest.mark.parametrize(
    "changes",
    [
        {"image": "registry.example:5000/app:7"},
        {"image": "app@sha256:abc"},
        {"ccfVersion": None, "logLevel": "Debug"},
        {"dnsSuffix": None},
    ],
    ids=["tag", "short-digest", "unknown-version", "no-dns-suffix"],
)
def test_template_is_still_printed_when_there_is_a_warning(changes, capsys, wording):
    assert from_file(network(**changes)) == Exit.DONE
    printed = capsys.readouterr()
    assert yaml.safe_load(printed.out)["kind"] == "Pod"
    assert printed.err
    assert printed.err == wording


BAD_INPUT = {
    "no-network": ([{"kind": "ConfigMap", "metadata": {"name": "bank"}}], []),
    "two-networks": ([network(), network("shop")], []),
    "wrong-name": ([network()], ["shop"]),
    "no-spec": ([network() | {"spec": None}], []),
    "misspelled-field": ([network(logLevle="Debug")], []),
    "not-confidential": ([network(confidential=None)], []),
    "malformed-version": ([network()], ["--ccf-version", "7"]),
    "unsupported-version": ([network(ccfVersion="5.0.0")], []),
}


@pytest.mark.parametrize("name", BAD_INPUT)
def test_bad_input_prints_no_template(name, capsys, wording):
    objects, arguments = BAD_INPUT[name]
    assert from_file(*objects, arguments=arguments) == Exit.USAGE
    printed = capsys.readouterr()
    assert printed.out == ""
    assert printed.err == wording


def test_misspelled_required_field_is_named_as_it_was_written(capsys):
    section = confidential(None)
    section["securitypolicy"] = section.pop("securityPolicy")
    assert from_file(network(confidential=section)) == Exit.USAGE
    assert "spec.confidential.securitypolicy" in capsys.readouterr().err


def test_network_must_be_specified_and_exist():
    assert run(["policy", "template"]) == Exit.USAGE
    assert run(["policy", "template", "bank"]) == Exit.NOT_FOUND


def test_field_without_a_value_counts_as_unset():
    manifest = network(storage={"size": None})
    manifest["spec"]["pods"] = None
    assert from_file(manifest) == Exit.DONE


def test_setting_that_the_ccf_version_lacks_is_refused(capsys):
    assert from_file(network(ccfVersion="6.0.28", ledger={"maxTransactionSize": "1MB"})) == Exit.USAGE
    assert "spec.ledger.maxTransactionSize" in capsys.readouterr().err
