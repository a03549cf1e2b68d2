"""The attested pod of a confidential node, and the helper pods of its network."""

import base64
import json
from dataclasses import replace

import pytest

from ccf_operator.api.node_status import Command, Machine
from ccf_operator.ccf.versions.version import version_or_none
from ccf_operator.domain.effects import ProbeImage
from ccf_operator.inputs.security_policy import ANNOTATION
from ccf_operator.model import labels
from ccf_operator.render import helper_pods
from ccf_operator.render.attested_pod import policy_copy
from ccf_operator.render.ccf_config import config_json
from ccf_operator.render.node_spec import NotRenderable
from ccf_operator.render.pod import pod
from tests.support.specs.orders import NETWORK, PLATFORM, POLICY, confidential, order_of

TOLERATION = {"key": "virtual-kubelet.io/provider", "operator": "Exists", "effect": "NoSchedule"}


def attested(command=Command.JOIN, **changes):
    return order_of(command, confidential=confidential(), **changes)


def test_the_fields_that_a_policy_matches_never_change():
    """Existing policies would deny every new node if a release changed one of these values."""
    body = pod(attested())["spec"]
    [container] = body["containers"]
    assert container["command"] == ["/bin/sh", "-c", 'cd /work && exec "$@"', "ccf", "/opt/ccf/bin/js_generic"]
    assert container["args"] == ["--config", "/config/config.json"]
    assert container["env"] == [{"name": "THIM_ADDRESS", "value": "===VIRTUALNODE2.CC.THIM.ADDRESS==="}]
    assert container["securityContext"] == {"allowPrivilegeEscalation": False, "readOnlyRootFilesystem": True}
    assert [(one["mountPath"], one.get("readOnly", False)) for one in container["volumeMounts"]] == [
        ("/ledger/volume", True),
        ("/ledger/current", False),
        ("/config", True),
        ("/work", False),
    ]
    assert "workingDir" not in container
    assert body["securityContext"] == {
        "runAsNonRoot": True,
        "runAsUser": 1000,
        "runAsGroup": 1000,
        "fsGroup": 1000,
        "fsGroupChangePolicy": "OnRootMismatch",
    }


def test_a_pod_with_a_dns_suffix_gets_no_cluster_resolver_unless_the_user_asks_for_it():
    def injects(order):
        return pod(order)["metadata"]["annotations"].get(key)

    key = "microsoft.containerinstance.virtualnode.injectdns"
    assert [injects(attested(command, dnsSuffix="ccf.internal")) for command in Command] == ["false"] * 3
    assert injects(attested(dnsSuffix="ccf.internal", pods={"annotations": {key: "true"}})) == "true"
    assert injects(attested()) is None
    assert injects(order_of(Command.JOIN, dnsSuffix="ccf.internal")) is None


def test_the_pod_has_the_policy_and_nothing_from_the_operators_image():
    manifest = pod(attested())
    assert base64.b64decode(manifest["metadata"]["annotations"][ANNOTATION]).decode() == POLICY
    assert "initContainers" not in manifest["spec"]
    assert PLATFORM.stage_image not in json.dumps(manifest)


@pytest.mark.parametrize("changes", [{}, {"ignoreFirstSigterm": True}, {"env": [{"name": "A", "value": "b"}]}])
def test_every_command_and_detected_version_gives_the_same_container(changes):
    containers = [
        pod(replace(attested(command, **changes), ccf_version=version_or_none(version)))["spec"]["containers"]
        for command in Command
        for version in (None, "6.0.10", "7.0.22")
    ]
    assert all(one == containers[0] for one in containers)


def test_another_log_level_is_passed_to_ccf():
    assert pod(attested(logLevel="Fail"))["spec"]["containers"][0]["args"][-1] == "Fail"


def test_nodes_can_share_a_virtual_node():
    body = pod(attested(pods={"nodeSelector": {"pool": "a"}, "hostSpread": "Required"}))["spec"]
    assert body["nodeSelector"] == {"virtualization": "virtualnode2", "pool": "a"}
    assert TOLERATION in body["tolerations"]
    assert list(body["affinity"]["podAntiAffinity"]) == ["preferredDuringSchedulingIgnoredDuringExecution"]


def test_helper_pods_stay_off_the_virtual_nodes():
    order = attested(pods={"nodeSelector": {"virtualization": "other"}})
    record = order.record.model_copy(update={"machine": Machine(name="virtual-0")})
    for manifest in (
        helper_pods.image_probe_pod(order.spec, NETWORK, ProbeImage("probe")),
        helper_pods.scrubber_pod(order.spec, NETWORK, "operator", record, whole=True, remove=()),
    ):
        assert ANNOTATION not in manifest["metadata"]["annotations"]
        assert manifest["spec"]["tolerations"] == []
        assert not {"nodeSelector", "affinity"} & manifest["spec"].keys()


def test_attestation_settings_default_to_those_of_the_platform():
    assert json.loads(config_json(attested(attestation={"snpEndorsementsFile": "/own"})))["attestation"] == {
        "snp_security_policy_file": "$UVM_SECURITY_CONTEXT_DIR/security-policy-base64",
        "snp_uvm_endorsements_file": "$UVM_SECURITY_CONTEXT_DIR/reference-info-base64",
        "snp_endorsements_file": "/own",
        "snp_endorsements_servers": [{"type": "THIM", "url": "$THIM_ADDRESS"}],
    }


@pytest.mark.parametrize("policy", [None, "package policy\n# another"])
def test_a_node_is_not_rendered_without_its_own_policy(policy):
    with pytest.raises(NotRenderable):
        order_of(Command.JOIN, confidential=confidential(policy))


def test_only_a_confidential_node_saves_a_policy():
    saved = policy_copy(attested())
    assert saved is not None
    assert (saved["immutable"], saved["data"]) == (True, {"policy.rego": POLICY})
    assert policy_copy(order_of(Command.JOIN)) is None


def test_the_revision_annotation_of_an_ordinary_pod_has_no_host_data():
    order = order_of(Command.JOIN)
    order.record.image = "app"
    assert pod(order)["metadata"]["annotations"][labels.REVISION] == '{"image":"app","command":[],"digest":null}'
