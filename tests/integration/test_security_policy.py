"""The API server's rules for `spec.confidential`, and the saved copy of a security policy."""

import json

import pytest

from ccf_operator.api.status import NetworkStatus
from ccf_operator.controller.network_object import network_ref, spec_of
from ccf_operator.controller.observe.observer import read_policies
from ccf_operator.inputs.security_policy import ANNOTATION, host_data_of
from ccf_operator.model import labels, names
from ccf_operator.render.metadata import owned_metadata
from integration.cel_messages import message_of
from integration.manifests import minimal

CONFIDENTIAL = {"platform": "AKSVirtualNodes", "securityPolicy": {"configMapKeyRef": {"name": "policy", "key": "p"}}}


@pytest.mark.parametrize(
    ("pods", "rule"),
    [
        ({"runtimeClassName": "kata"}, "runtimeClassName"),
        ({"supplementalGroups": [5]}, "supplementalGroups"),
        ({"securityContext": {"seccompProfile": {"type": "RuntimeDefault"}}}, "seccompProfile"),
        ({"userAssignment": "Platform"}, "userAssignment"),
        ({"annotations": {ANNOTATION: "AA=="}}, ANNOTATION),
    ],
)
def test_settings_that_conflict_with_the_policy_are_refused(control_plane, namespace, pods, rule):
    def create(**spec):
        manifest = json.dumps(minimal(pods=pods, **spec))
        return control_plane.kubectl("create", "-n", namespace, "--dry-run=server", "-f", "-", stdin=manifest)

    assert create().returncode == 0
    assert message_of(".spec", rule) in create(confidential=CONFIDENTIAL).stderr


CREATED = {"publicKey": "0" * 64}
OPENED = {**CREATED, "openedAt": "2026-01-01T00:00:00Z"}
OTHER_KEY = {"securityPolicy": {"configMapKeyRef": {"key": "q"}}}


@pytest.mark.parametrize(
    ("service", "before", "after", "is_allowed"),
    [
        ({}, None, CONFIDENTIAL, True),
        (CREATED, None, CONFIDENTIAL, False),
        (CREATED, CONFIDENTIAL, None, True),
        (OPENED, CONFIDENTIAL, None, False),
        (OPENED, CONFIDENTIAL, OTHER_KEY, True),
    ],
)
def test_a_service_never_mixes_confidential_and_ordinary_nodes(
    control_plane, namespace, create_network, service, before, after, is_allowed
):
    name = create_network(minimal(confidential=before))["metadata"]["name"]

    def patch(body, *options):
        return control_plane.kubectl("patch", "ccf", name, "-n", namespace, "--type=merge", "-p", body, *options)

    assert patch(json.dumps({"status": {"service": service}}), "--subresource=status").returncode == 0
    done = patch(json.dumps({"spec": {"confidential": after}}))
    assert (done.returncode == 0) is is_allowed
    assert is_allowed or message_of("", "spec.confidential") in done.stderr


async def test_the_last_policy_is_read_from_its_copy_unless_that_was_altered(gateway, create_network):
    raw = create_network(minimal(confidential=CONFIDENTIAL))
    network, text = network_ref(raw), "package policy\n"
    for host_data, texts in ((host_data_of(text), {host_data_of(text): text}), ("0" * 64, {})):
        name = names.policy_copy(network.name, network.uid, host_data)
        metadata = owned_metadata(network, name, annotations={labels.HOST_DATA: host_data})
        await gateway.create(
            {"apiVersion": "v1", "kind": "ConfigMap", "metadata": metadata, "data": {"policy.rego": text}}
        )
        spec, policy = await read_policies(gateway, network, spec_of(raw), NetworkStatus(host_data=host_data))
        assert (spec.host_data, policy.texts, policy.given) == (host_data, texts, None)
        assert name in policy.copies
