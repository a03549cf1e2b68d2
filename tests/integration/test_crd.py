"""Tests the CCFNetwork CRD on a real API server: defaults, validation, subresources and columns."""

import copy
import json
from collections.abc import Callable
from datetime import UTC, datetime
from pathlib import Path
from typing import Any

import pytest
from pydantic import BaseModel

from ccf_operator.api import ccf_settings, exposure, owned_keys
from ccf_operator.api.archive import CCFArchiveSpec
from ccf_operator.api.cel_rules import PATTERNS
from ccf_operator.api.pod_additions import IMAGE_PATTERN
from ccf_operator.api.spec import (
    ALTERNATIVE_NAME_PATTERN,
    QUANTITY_PATTERN,
    SUBJECT_NAME_PATTERN,
    CCFNetworkSpec,
    Recovery,
)
from ccf_operator.api.status import NetworkStatus
from ccf_operator.api.stored_status import from_stored, to_stored
from ccf_operator.kube.gateway import Gateway
from ccf_operator.model.durations import DURATION_PATTERN
from integration.cel_messages import message_of
from integration.conftest import REPOSITORY
from integration.control_plane import ControlPlane
from integration.manifests import member, minimal, without_share

Create = Callable[..., dict[str, Any]]
PEM = "-----BEGIN CERTIFICATE-----\nMA==\n-----END CERTIFICATE-----\n"


def _apply(control_plane: ControlPlane, namespace: str, manifest: dict[str, Any]) -> tuple[int, str]:
    done = control_plane.kubectl("apply", "--namespace", namespace, "-f", "-", stdin=json.dumps(manifest))
    return done.returncode, done.stdout + done.stderr


@pytest.mark.quick
def test_omitted_fields_get_the_defaults_of_the_models(create_network: Create) -> None:
    given = minimal()["spec"]
    answered = create_network(minimal())["spec"]
    assert answered["nodes"] == 3
    assert "trustMachineDisks" not in answered["recovery"]
    assert answered["recovery"]["mode"] == "Automatic"
    assert answered["pods"]["resources"] == {"requests": {"cpu": "100m", "memory": "256Mi"}}
    assert CCFNetworkSpec.model_validate(answered) == CCFNetworkSpec.model_validate(given)


def test_partially_set_section_gets_defaults_for_its_other_fields(create_network: Create) -> None:
    spec = create_network(
        minimal(recovery={"mode": "Manual"}, pods={"resources": {"limits": {"memory": "1Gi"}}}, storage={})
    )["spec"]
    assert spec["recovery"]["candidateDeadline"] == "10m"
    assert spec["recovery"]["mode"] == "Manual"
    assert spec["pods"]["resources"]["requests"] == {"cpu": "100m", "memory": "256Mi"}
    assert spec["pods"]["runAsUser"] == 1000
    assert spec["storage"] == {
        "accessMode": "ReadWriteOnce",
        "retention": "KeepAll",
        "scrubInterval": "24h",
        "size": "10Gi",
    }


@pytest.mark.parametrize("how", [[], ["--server-side"]], ids=["client-side", "server-side"])
def test_removed_field_is_accepted_and_has_no_effect(control_plane: ControlPlane, namespace: str, how) -> None:
    manifest = json.dumps(minimal(recovery={"trustMachineDisks": True}))
    arguments = "--validate=strict", "--namespace", namespace, "-o", "json", "-f", "-"
    done = control_plane.kubectl("apply", *how, *arguments, stdin=manifest)
    assert (done.returncode, done.stderr) == (0, "")
    stored = json.loads(done.stdout)["spec"]
    assert stored["recovery"]["trustMachineDisks"] is True, "a GitOps tool would see a pruned field as drift"
    assert CCFNetworkSpec.model_validate(stored) == CCFNetworkSpec.model_validate(minimal()["spec"])


def test_free_form_member_data_and_null_are_accepted(create_network: Create) -> None:
    spec = create_network(
        minimal(members=[member("alice", data={"is_operator": True, "deep": {"a": [1, "x"]}}, recoveryRole=None)])
    )["spec"]
    assert spec["members"][0]["data"] == {"is_operator": True, "deep": {"a": [1, "x"]}}
    assert "recoveryRole" not in spec["members"][0]


REFUSED: dict[str, tuple[dict[str, Any], str]] = {
    "name too long": (minimal("b" * 41), message_of("", "metadata.name")),
    "name with a dot": (minimal("bank.one"), message_of("", "metadata.name")),
    "name that begins with a digit": (minimal("1bank"), message_of("", "metadata.name")),
    "no nodes": (minimal(nodes=0), "greater than or equal to 1"),
    "too many nodes": (minimal(nodes=10), "less than or equal to 9"),
    "no members": (minimal(members=[]), "at least 1 item"),
    "two members of one name": (minimal(members=[member("alice"), member("alice")]), "Duplicate value"),
    "no source of a certificate": (
        minimal(members=[{**member("alice"), "certificate": {}}]),
        message_of(".spec.members[].certificate", "configMapKeyRef"),
    ),
    "two sources of a certificate": (
        minimal(members=[{**member("alice"), "certificate": {**member("alice")["certificate"], "value": PEM}}]),
        message_of(".spec.members[].certificate", "configMapKeyRef"),
    ),
    "a file name as PEM": (
        minimal(members=[{**member("alice"), "certificate": {"value": "alice_cert.pem"}}]),
        message_of(".spec.members[].certificate", "BEGIN"),
    ),
    "a certificate as encryption key": (
        minimal(members=[{**member("alice"), "encryptionPublicKey": {"value": PEM}}]),
        message_of(".spec.members[].encryptionPublicKey", "BEGIN"),
    ),
    "nobody could recover": (minimal(members=[without_share("alice")]), message_of(".spec", "members.exists(m, (")),
    "only a member who takes no part": (
        minimal(members=[member("alice", recoveryRole="NonParticipant")]),
        message_of(".spec", "members.exists(m, ("),
    ),
    "threshold above the shares": (
        minimal(members=[member("alice"), without_share("bob")], recoveryThreshold=2),
        message_of(".spec", "recoveryThreshold"),
    ),
    "owners do not count towards the threshold": (
        minimal(members=[member("alice"), member("bob", recoveryRole="Owner")], recoveryThreshold=2),
        message_of(".spec", "recoveryThreshold"),
    ),
    "role without key": (
        minimal(members=[member("alice"), without_share("bob", recoveryRole="Owner")]),
        message_of(".spec.members[]"),
    ),
    "a certificate that lasts longer than the service allows": (
        minimal(serviceConfiguration={"maximumNodeCertificateValidityDays": 90}),
        message_of(".spec", "nodeValidityDays"),
    ),
    **{
        f"{name} Service: {text}": (minimal(services={name: settings}), message_of(f".spec.services.{name}", text))
        for name, settings, text in (
            ("client", {"annotations": {"ccf.dev/network-uid": "1"}}, "startsWith"),
            ("governance", {"annotations": {"not a key": "1"}}, "lowerAscii"),
            ("client", {"loadBalancerSourceRanges": ["192.0.2.0/24"]}, "has(self.loadBalancerSourceRanges)"),
            ("governance", {"externalTrafficPolicy": "Local"}, "has(self.externalTrafficPolicy)"),
        )
    },
    "source range without a prefix length": (
        minimal(services={"client": {"type": "LoadBalancer", "loadBalancerSourceRanges": ["192.0.2.7"]}}),
        PATTERNS[exposure.IPV4_RANGE_PATTERN],
    ),
    "unknown mode": (minimal(recovery={"mode": "Auto"}), '"Automatic", "Manual", "Disabled"'),
    "duration without unit": (minimal(recovery={"quorumLossWindow": "30"}), PATTERNS[DURATION_PATTERN]),
    **{
        f"new value: size {size}": (minimal(storage={"size": size}), message_of("", "has(self.status) || !isQuantity"))
        for size in ("500m", "0", "10")
    },
    **{
        f"new value: {name}": (
            minimal(certificates={"subjectAltNames": [name]}),
            message_of("", "has(self.status) || !has(self.spec.certificates"),
        )
        for name in ("iPAddress:bank.example", "iPAddress:10.0.0.256", "iPAddress:10.0.0.1:443", "dNSName:https://bank")
    },
    "size without sense": (minimal(storage={"size": "10 GB"}), PATTERNS[QUANTITY_PATTERN]),
    "chunk size in Kubernetes' units": (minimal(ledger={"chunkSize": "5Mi"}), PATTERNS[ccf_settings.DATA_SIZE_PATTERN]),
    "image with a space": (minimal(image="a b"), PATTERNS[IMAGE_PATTERN]),
    "election before the message": (
        minimal(consensus={"messageTimeout": "5s", "electionTimeout": "1s"}),
        message_of(".spec.consensus"),
    ),
    "retention without scrubbing": (
        minimal(storage={"retention": "KeepLineages", "scrubInterval": "0s"}),
        message_of(".spec.storage"),
    ),
    "retention on volumes of one pod": (
        minimal(storage={"retention": "KeepLineages", "accessMode": "ReadWriteOncePod"}),
        message_of(".spec.storage"),
    ),
    "an RPO that no recovery can meet": (
        minimal(recovery={"standingApproval": {"outOfService": {"rpo": "29s"}}}),
        message_of(".spec.recovery.standingApproval.outOfService"),
    ),
    "fencing without a wait": (
        minimal(recovery={"fenceStuckQuorumAfter": "0s"}),
        message_of(".spec.recovery.fenceStuckQuorumAfter"),
    ),
    "messages without pause": (minimal(consensus={"messageTimeout": "0s"}), message_of(".spec.consensus")),
    "a soft limit above CCF's hard one": (
        minimal(clientInterface={"maxOpenSessionsSoft": 2000}),
        message_of(".spec.clientInterface"),
    ),
    "a name without its kind": (
        minimal(certificates={"subjectAltNames": ["bank.example"]}),
        PATTERNS[ALTERNATIVE_NAME_PATTERN],
    ),
    "a subject without CN": (minimal(serviceSubjectName="Bank"), PATTERNS[SUBJECT_NAME_PATTERN]),
    "a label that the operator goes by": (
        minimal(pods={"labels": {"ccf.dev/network": "x"}}),
        message_of(".spec.pods", "labels"),
    ),
    "an annotation of the operator's": (
        minimal(pods={"annotations": {"ccf.dev/network-uid": "x"}}),
        message_of(".spec.pods", "annotations"),
    ),
    "a user in the security context": (
        minimal(pods={"securityContext": {"fsGroup": 0}}),
        message_of(".spec.pods.securityContext", "fsGroup"),
    ),
    "groups in the security context": (
        minimal(pods={"securityContext": {"supplementalGroups": [109]}}),
        message_of(".spec.pods.securityContext", "supplementalGroups"),
    ),
    "a profile without its name": (
        minimal(pods={"securityContext": {"seccompProfile": {"type": "Localhost"}}}),
        message_of(".spec.pods.securityContext.seccompProfile"),
    ),
    "two ways of spreading over the same": (
        minimal(pods={"topologySpreadConstraints": [{"topologyKey": "rack"}, {"topologyKey": "rack", "maxSkew": 2}]}),
        "Duplicate value",
    ),
    "a fixed and an assigned user": (
        minimal(pods={"userAssignment": "Platform", "runAsUser": 2000}),
        message_of(".spec.pods", "userAssignment"),
    ),
    "root": (minimal(pods={"runAsUser": 0}), "greater than or equal to 1"),
    "a field that does not exist": (minimal(node=5), 'unknown field "spec.node"'),
    "a toleration's field that does not exist": (
        minimal(pods={"tolerations": [{"keys": "x"}]}),
        'unknown field "spec.pods.tolerations[0].keys"',
    ),
}


@pytest.mark.parametrize(("manifest", "says"), REFUSED.values(), ids=REFUSED.keys())
def test_invalid_manifest_is_refused_with_the_expected_message(
    control_plane: ControlPlane, manifest: dict[str, Any], says: str
) -> None:
    done = control_plane.kubectl("create", "--dry-run=server", "-f", "-", stdin=json.dumps(manifest))
    assert done.returncode != 0
    assert says in done.stderr


@pytest.mark.quick
def test_every_key_that_the_operator_owns_is_refused_with_the_reason(control_plane: ControlPlane) -> None:
    values = {"object": {"some": {"thing": 1}}, "array": ["/old"], "string": "/new", "integer": 1}
    manifest, reasons = minimal(), []
    for key, kind in owned_keys.REFUSED.items():
        *parents, name = owned_keys.field_of(key).split(".")
        place = manifest["spec"]
        for parent in parents:
            place = place.setdefault(parent, {})
        place[name] = values[kind]
        reasons.append((name, owned_keys.why_owned(key)))
    done = control_plane.kubectl("create", "--dry-run=server", "-f", "-", stdin=json.dumps(manifest))
    lines = done.stderr.splitlines()
    assert [(name, why) for name, why in reasons if not any(name in line and why in line for line in lines)] == []


@pytest.mark.parametrize("field", ["image", "members", "constitution"])
def test_missing_required_field_is_named_in_the_error(control_plane: ControlPlane, field: str) -> None:
    manifest = minimal()
    del manifest["spec"][field]
    done = control_plane.kubectl("create", "--dry-run=server", "-f", "-", stdin=json.dumps(manifest))
    assert f"spec.{field}: Required value" in done.stderr


def test_network_with_only_a_recovery_owner_and_threshold_one_is_accepted(create_network: Create) -> None:
    spec = create_network(minimal(members=[member("alice", recoveryRole="Owner")], recoveryThreshold=1))["spec"]
    assert spec["recoveryThreshold"] == 1


CHANGES: dict[str, tuple[dict[str, Any], str]] = {
    "members": ({"members": [member("alice"), member("bob")]}, message_of("", "spec.members")),
    "member data": ({"members": [member("alice", data={"x": 2})]}, message_of("", "spec.members")),
    "constitution": (
        {"constitution": {"configMapRef": {"name": "another"}}},
        message_of("", "spec.constitution"),
    ),
    "threshold": ({"recoveryThreshold": None}, message_of("", "recoveryThreshold")),
    "access mode": (
        {"storage": {"storageClassName": "fast", "accessMode": "ReadWriteOncePod"}},
        message_of("", "accessMode"),
    ),
    "smaller volumes": (
        {"storage": {"storageClassName": "fast", "size": "9.5Gi"}},
        message_of("", "quantity(oldSelf.spec.storage.size)"),
    ),
    "user": ({"pods": {"runAsUser": 2000}}, message_of("", "runAsUser in [")),
    "user assignment": ({"pods": {"userAssignment": "Platform"}}, message_of("", "userAssignment")),
    "subject": ({"serviceSubjectName": "CN=Bank"}, message_of("", "has(self.spec.serviceSubjectName) ==")),
    "claims of signatures": (
        {"coseSignatures": {"issuer": "a", "subject": "b"}},
        message_of("", "coseSignatures"),
    ),
    "limits of the service": (
        {"serviceConfiguration": {"recentCoseProposalsWindowSize": 7}},
        message_of("", "serviceConfiguration"),
    ),
}


@pytest.mark.parametrize(("change", "says"), CHANGES.values(), ids=CHANGES.keys())
def test_immutable_fields_cannot_change_after_the_service_exists(
    control_plane: ControlPlane, namespace: str, change: dict[str, Any], says: str
) -> None:
    before = minimal(
        members=[member("alice", data={"x": 1})], recoveryThreshold=1, storage={"storageClassName": "fast"}
    )
    assert _apply(control_plane, namespace, before)[0] == 0
    _set_service_status(control_plane, namespace)
    after = copy.deepcopy(before)
    after["spec"].update(change)
    code, output = _apply(control_plane, namespace, after)
    assert code != 0
    assert says in output


@pytest.mark.parametrize(("change", "says"), CHANGES.values(), ids=CHANGES.keys())
def test_immutable_fields_can_be_corrected_before_the_service_exists(
    control_plane: ControlPlane, namespace: str, change: dict[str, Any], says: str
) -> None:
    before = minimal(
        members=[member("alice", data={"x": 1})], recoveryThreshold=1, storage={"storageClassName": "fast"}
    )
    assert _apply(control_plane, namespace, before)[0] == 0
    after = copy.deepcopy(before)
    after["spec"].update(change)
    code, output = _apply(control_plane, namespace, after)
    assert code == 0, output
    assert says not in output


def test_an_assigned_user_can_become_the_fixed_user(control_plane: ControlPlane, namespace: str) -> None:
    assert _apply(control_plane, namespace, minimal(pods={"userAssignment": "Platform"}))[0] == 0
    _set_service_status(control_plane, namespace, user=1_000_680_000)
    assert _apply(control_plane, namespace, minimal(nodes=5, pods={"userAssignment": "Platform"}))[0] == 0
    assert message_of("", "userAssignment") in _apply(control_plane, namespace, minimal())[1]
    code, output = _apply(control_plane, namespace, minimal(pods={"runAsUser": 1_000_680_000}))
    assert code == 0, output


def test_values_that_never_took_effect_can_be_corrected(control_plane: ControlPlane, namespace: str) -> None:
    def accepted(**change: Any) -> bool:
        patch = ("--type=merge", "--dry-run=server", "-p", json.dumps({"spec": change}))
        return control_plane.kubectl("patch", "ccf", "bank", "--namespace", namespace, *patch).returncode == 0

    mistyped = minimal(storage={"size": "20Ti", "accessMode": "ReadWriteOncePod"})
    assert _apply(control_plane, namespace, mistyped)[0] == 0
    _set_service_status(control_plane, namespace, storage={"minimumSize": "10Gi", "accessMode": "ReadWriteOnce"})
    assert [accepted(storage={"size": size}) for size in ("20Gi", "10240Mi", "10G")] == [True, True, False]
    assert accepted(storage={"accessMode": "ReadWriteOnce"})

    restored = {"publicKey": "0" * 64, "adoptedFrom": ["uid"]}
    _set_service_status(control_plane, namespace, service=restored)
    assert accepted(serviceSubjectName="CN=Bank", serviceConfiguration={"recentCoseProposalsWindowSize": 7})
    assert not accepted(members=[member("bob")])
    _set_service_status(control_plane, namespace, adopted=ADOPTED)
    assert accepted(members=[member("bob")], constitution={"configMapRef": {"name": "another"}}, recoveryThreshold=1)


ADOPTED = {"decision": "adopt", "networkUids": ["uid"], "at": "2026-01-01T00:00:00Z"}


def _set_service_status(control_plane: ControlPlane, namespace: str, user: int = 1000, **more: Any) -> None:
    status = json.dumps({"status": {"service": {"publicKey": "0" * 64}, "runAsUser": user, **more}})
    done = control_plane.kubectl(
        "patch", "ccf", "bank", "--namespace", namespace, "--subresource=status", "--type=merge", "-p", status
    )
    assert done.returncode == 0, done.stderr


@pytest.mark.parametrize(
    ("subject", "fields", "is_accepted"),
    [
        ("CN=Bank's (EU) & Co-op.", {"ccfVersion": "7.0.22"}, True),
        ("CN=Bank,O=Example", {"ccfVersion": "6.0.28"}, False),
        ("CN=Bank,O=Example", {"ccfVersion": "7.0.0-dev7"}, False),
        ("CN=Bank,O=Example", {"ccfVersion": "7.0.22"}, False),
        ("CN=Bank,O=Example", {"ccfVersion": "7.0.23"}, True),
        ("CN=Bank,O=Example", {"ccfVersion": None}, True),
        ("CN=Bank Zürich", {}, False),
        ("CN=prod/bank", {}, False),
        ("CN=Bank+Co", {}, False),
        ("CN=" + "a" * 65, {}, False),
        ("CN=Bank Zürich", {"standby": True}, True),
    ],
)
def test_subject_must_survive_a_renewal(control_plane, subject, fields, is_accepted):
    manifest = minimal(serviceSubjectName=subject, **fields)
    done = control_plane.kubectl("create", "--dry-run=server", "-f", "-", stdin=json.dumps(manifest))
    assert (done.returncode == 0, "could not renew" in done.stderr) == (is_accepted, not is_accepted), done.stderr


@pytest.mark.parametrize(("timeout", "is_accepted"), [("0s", False), ("0m00ms", False), ("1ms", True), ("1m0s", True)])
def test_connection_timeout_must_not_be_zero(control_plane, timeout, is_accepted):
    manifest = minimal(clientConnectionTimeout=timeout)
    done = control_plane.kubectl("create", "--dry-run=server", "-f", "-", stdin=json.dumps(manifest))
    assert (done.returncode == 0, "at least 1ms" in done.stderr) == (is_accepted, not is_accepted), done.stderr


def test_new_values_are_checked_on_update(control_plane: ControlPlane, namespace: str) -> None:
    names = ["dNSName:*.bank.example", "iPAddress:192.0.2.7", "iPAddress:2001:db8::7", "iPAddress:0::ffff:192.0.2.7"]
    code, output = _apply(control_plane, namespace, minimal(certificates={"subjectAltNames": names}))
    assert code == 0, output
    _, output = _apply(control_plane, namespace, minimal(storage={"size": "500m"}))
    assert message_of("", "self.spec.storage.size == oldSelf.spec.storage.size || !isQuantity") in output
    _set_service_status(control_plane, namespace)
    _, output = _apply(control_plane, namespace, minimal(certificates={"subjectAltNames": ["iPAddress:bank"]}))
    assert message_of("", "n in oldSelf") in output
    _, output = _apply(control_plane, namespace, minimal(clientConnectionTimeout="0s"))
    assert message_of("", "== oldSelf.spec.clientConnectionTimeout") in output


def test_existing_network_stays_writable_with_values_that_new_rules_reject(
    control_plane: ControlPlane, namespace: str
) -> None:
    """A copy of the CRD in another API group is upgraded, so that other tests keep the real one."""
    group = f"{namespace}.example"
    current = json.loads(control_plane.kubectl("get", "crd", "ccfnetworks.ccf.dev", "-o", "json").stdout)["spec"]
    names = {"kind": "OldNetwork", "plural": "oldnetworks"}
    crd = {
        "apiVersion": "apiextensions.k8s.io/v1",
        "kind": "CustomResourceDefinition",
        "metadata": {"name": f"oldnetworks.{group}"},
        "spec": {**current, "group": group, "names": names},
    }
    released = copy.deepcopy(crd)
    del released["spec"]["versions"][0]["schema"]["openAPIV3Schema"]["x-kubernetes-validations"]
    network = minimal(storage={"size": "500m"}, certificates={"subjectAltNames": ["iPAddress:bank.example"]})
    network |= {"apiVersion": f"{group}/{current['versions'][0]['name']}", "kind": "OldNetwork"}

    def accepting(*patterns: str) -> dict[str, Any]:
        return {"extraInterfaces": [{"name": "debug", "port": 9000, "acceptedEndpoints": patterns}]}

    network["spec"] |= accepting("/app/{id}", "/app/{key}") | {"serviceSubjectName": "CN=Bank Zürich"}
    network["spec"] |= {"clientConnectionTimeout": "0s"}

    def kubectl(*arguments: str, manifest: dict[str, Any] | None = None) -> None:
        done = control_plane.kubectl(*arguments, "--namespace", namespace, stdin=json.dumps(manifest))
        assert done.returncode == 0, done.stderr

    control_plane.install_crds("-", json.dumps(released))
    try:
        kubectl("create", "-f", "-", manifest=network)
        kubectl("apply", "--server-side", "-f", "-", manifest=crd)
        another = json.dumps({**network, "metadata": {"name": "another"}})
        attempts = (control_plane.kubectl("create", "--dry-run=server", "-f", "-", stdin=another) for _ in range(100))
        assert any("storage.size" in one.stderr for one in attempts), "the upgraded CRD is not served"
        patch = ("patch", f"oldnetworks.{group}", "bank", "--type=merge")
        kubectl(*patch, "--subresource=status", "-p", json.dumps({"status": {"runAsUser": 1000}}))
        kubectl(*patch, "-p", json.dumps({"spec": {"nodes": 5}}))
        kubectl(*patch, "-p", json.dumps({"metadata": {"finalizers": ["example.com/hold"]}}))
        kubectl(*patch, "-p", json.dumps({"metadata": {"finalizers": None}}))
        kubectl(*patch, "-p", json.dumps({"spec": accepting(r"/app/\{id\}", "/app/{key}")}))
        refused = control_plane.kubectl(*patch, "-n", namespace, "-p", json.dumps({"spec": accepting("/app/{id}")}))
        assert "acceptedEndpoints" in refused.stderr
    finally:
        kubectl("delete", "crd", f"oldnetworks.{group}", "--wait=false")


@pytest.mark.quick
def test_nodes_image_storage_size_and_log_level_can_be_changed(control_plane: ControlPlane, namespace: str) -> None:
    assert _apply(control_plane, namespace, minimal())[0] == 0
    changed = minimal(nodes=5, image="registry.example/ccf-app:7.0.1", storage={"size": "20Gi"}, logLevel="Debug")
    code, output = _apply(control_plane, namespace, changed)
    assert code == 0, output


@pytest.mark.parametrize("how", [["apply"], ["apply", "--server-side"]], ids=["client-side", "server-side"])
def test_reapplying_the_same_manifest_changes_nothing(
    control_plane: ControlPlane, namespace: str, how: list[str]
) -> None:
    manifest = json.dumps(minimal(members=[member("alice", data={"x": [1]}), without_share("bob")]))

    def apply() -> dict[str, Any]:
        done = control_plane.kubectl(*how, "--namespace", namespace, "-o", "json", "-f", "-", stdin=manifest)
        assert done.returncode == 0, done.stderr
        metadata: dict[str, Any] = json.loads(done.stdout)["metadata"]
        return metadata

    # The second apply may store the default status of an unobserved network. The third changes nothing.
    first, second, third = apply(), apply(), apply()
    assert third["resourceVersion"] == second["resourceVersion"]
    assert third["generation"] == first["generation"]
    diff = control_plane.kubectl("diff", *how[1:], "--namespace", namespace, "-f", "-", stdin=manifest)
    assert (diff.returncode, diff.stdout) == (0, ""), diff.stderr


async def test_applying_again_after_the_operator_has_written_changes_nothing(
    control_plane: ControlPlane, namespace: str, gateway: Gateway
) -> None:
    assert _apply(control_plane, namespace, minimal())[0] == 0
    network = await gateway.get_network(namespace, "bank")
    assert network is not None
    await gateway.add_network_finalizer(namespace, "bank", network["metadata"]["uid"])
    network = await gateway.get_network(namespace, "bank")
    assert network is not None
    written = await gateway.replace_status(
        namespace, "bank", network["metadata"]["resourceVersion"], {"phase": "Creating"}
    )
    assert _apply(control_plane, namespace, minimal())[0] == 0
    after = await gateway.get_network(namespace, "bank")
    assert after is not None
    assert after["metadata"]["resourceVersion"] == written["metadata"]["resourceVersion"]


@pytest.mark.quick
async def test_scale_reads_and_sets_nodes(
    control_plane: ControlPlane, namespace: str, gateway: Gateway, create_network: Create
) -> None:
    created = create_network(minimal())
    await gateway.replace_status(
        namespace,
        "bank",
        created["metadata"]["resourceVersion"],
        {"nodesTotal": 2, "selector": "ccf.dev/network=bank"},
    )
    path = f"/apis/ccf.dev/v1alpha1/namespaces/{namespace}/ccfnetworks/bank/scale"
    scale = json.loads(control_plane.kubectl("get", "--raw", path).stdout)
    assert scale["spec"] == {"replicas": 3}
    assert scale["status"] == {"replicas": 2, "selector": "ccf.dev/network=bank"}
    done = control_plane.kubectl("scale", "--namespace", namespace, "ccf/bank", "--replicas=5")
    assert done.returncode == 0, done.stderr
    after = await gateway.get_network(namespace, "bank")
    assert after is not None
    assert after["spec"]["nodes"] == 5


def _full(model: type[BaseModel]) -> dict[str, Any]:
    """Return a value for every field of a status model, based on its JSON schema."""
    document = model.model_json_schema(by_alias=True)
    definitions = document.get("$defs", {})

    def value(schema: dict[str, Any]) -> Any:
        if "enum" in schema:  # A field can allow fewer values than its type.
            return schema["enum"][-1]
        if "$ref" in schema:
            return value(definitions[schema["$ref"].removeprefix("#/$defs/")])
        if "anyOf" in schema:
            return value(next(choice for choice in schema["anyOf"] if choice != {"type": "null"}))
        if schema["type"] == "object" and "properties" in schema:
            return {name: value(field) for name, field in schema["properties"].items()}
        if schema["type"] == "object":
            return {"key": value(schema["additionalProperties"])}
        if schema["type"] == "array":
            return [value(schema["items"])]
        if schema.get("format") == "date-time":
            return datetime(2026, 1, 2, 3, 4, 5, 678000, tzinfo=UTC).isoformat()
        return {"string": "text", "integer": 7_000_000_000, "boolean": True}[schema["type"]]

    full: dict[str, Any] = value(document)
    return full


@pytest.mark.quick
async def test_status_with_every_field_is_stored_unchanged(
    namespace: str, gateway: Gateway, create_network: Create
) -> None:
    status = NetworkStatus.model_validate({**_full(NetworkStatus), "nodesTotal": 3, "restoreDrill": None})
    written = to_stored(status.model_dump(mode="json", by_alias=True, exclude_none=True))
    assert written["attempt"]["candidates"][0]["survey"]["configurations"] == [["text"]]
    created = create_network(minimal())
    await gateway.replace_status(namespace, "bank", created["metadata"]["resourceVersion"], written)
    network = await gateway.get_network(namespace, "bank")
    assert network is not None
    assert network["status"] == written
    assert NetworkStatus.model_validate(from_stored(network["status"])) == status
    owned = [one["fieldsV1"] for one in network["metadata"]["managedFields"] if one.get("subresource") == "status"]
    assert owned == [{"f:status": {}}], "it is owned as a whole, and not field by field"


async def test_initial_status_with_null_fields_is_accepted(
    namespace: str, gateway: Gateway, create_network: Create
) -> None:
    created = create_network(minimal())
    written = NetworkStatus().model_dump(mode="json", by_alias=True)
    answer = await gateway.replace_status(namespace, "bank", created["metadata"]["resourceVersion"], written)
    assert NetworkStatus.model_validate(answer["status"]) == NetworkStatus()


@pytest.mark.quick
async def test_printer_columns_show_the_network_status(
    control_plane: ControlPlane, namespace: str, gateway: Gateway, create_network: Create
) -> None:
    created = create_network(minimal())
    status = {
        "readyNodes": "2/3",
        "phase": "Degraded",
        "recoveries": 1,
        "reason": "NodeEnded",
        "message": "One node ended.",
        "service": {"status": "Open", "recoveryCount": 1},
        "quorum": {"verdict": "Degraded"},
        "highWaterMark": {"txID": "2.14", "service": "ab", "seenAt": "2026-01-02T03:04:05Z"},
    }
    await gateway.replace_status(namespace, "bank", created["metadata"]["resourceVersion"], status)
    for name in ("ccf", "ccf-operator"):
        lines = control_plane.kubectl("get", "--namespace", namespace, name).stdout.splitlines()
        assert lines[0].split() == ["NAME", "READY", "SERVICE", "PHASE", "RECOVERIES", "TXID", "AGE"]
        assert lines[1].split()[1:6] == ["2/3", "Open", "Degraded", "1", "2.14"]
    wide = control_plane.kubectl("get", "--namespace", namespace, "ccf", "-o", "wide").stdout.splitlines()
    assert wide[0].split()[-3:] == ["VERDICT", "REASON", "MESSAGE"]
    assert wide[1].rstrip().endswith("One node ended.")

    stored = await gateway.get_network(namespace, "bank")
    status = {"readyNodes": "0/3", "phase": "Creating", "standby": {"ready": "3/3", "phase": "Standby"}}
    await gateway.replace_status(namespace, "bank", stored["metadata"]["resourceVersion"], status)
    row = control_plane.kubectl("get", "--namespace", namespace, "ccf", "--no-headers").stdout
    assert row.split()[1:3] == ["3/3", "Standby"]


@pytest.mark.quick
async def test_kubectl_delete_all_does_not_delete_networks(
    control_plane: ControlPlane, namespace: str, gateway: Gateway, create_network: Create
) -> None:
    create_network(minimal())
    swept = control_plane.kubectl("delete", "all", "--all", "--namespace", namespace, "--wait=false")
    assert swept.returncode == 0, swept.stderr
    found = await gateway.get_network(namespace, "bank")
    assert found is not None
    assert "deletionTimestamp" not in found["metadata"]


@pytest.mark.parametrize("example", sorted((REPOSITORY / "examples").glob("*.yaml")), ids=lambda path: path.name)
@pytest.mark.quick
def test_example_manifests_are_accepted(control_plane: ControlPlane, namespace: str, example: Path) -> None:
    done = control_plane.kubectl("apply", "--namespace", namespace, "-o", "json", "-f", str(example))
    assert done.returncode == 0, done.stderr
    stored = json.loads(done.stdout)
    (CCFArchiveSpec if stored["kind"] == "CCFArchive" else CCFNetworkSpec).model_validate(stored["spec"])


def test_kubectl_explain_shows_the_field_description(control_plane: ControlPlane) -> None:
    explained = control_plane.kubectl("explain", "ccfnetwork.spec.recovery.mode").stdout
    assert Recovery.model_fields["mode"].description in " ".join(explained.split())
