"""Tests what a drill's network keeps of the original, and which storage it uses."""

from copy import deepcopy
from unittest.mock import AsyncMock, Mock

import pytest

from ccf_operator.api.spec import CCFNetworkSpec
from ccf_operator.cli.drill import plan
from ccf_operator.cli.drill.locations import address, own_location
from ccf_operator.cli.drill.pod_labels import selected_labels, selects_every_network
from ccf_operator.cli.drill.twin import twin_spec
from ccf_operator.cli.errors import Exit, Failure
from ccf_operator.model import labels

KEPT = """
    nodes image ccfVersion imagePullPolicy imagePullSecrets command enclave storage serviceIdentity consensus ledger
    snapshots ledgerSignatures nodeData dnsSuffix serviceData coseSignatures
    serviceConfiguration attestation confidential jwt workerThreads ignoreFirstSigterm idleConnectionTimeout
    clientConnectionTimeout tickInterval slowIoLoggingThreshold nodeToNodeMessageLimit identityHistoryFetch memory
    historicalCacheSoftLimit logLevel logFormat pods.resources pods.helperResources pods.nodeSelector pods.tolerations
    pods.serviceAccountName pods.runAsUser pods.userAssignment pods.seLinuxOptions pods.runtimeClassName
    pods.supplementalGroups pods.securityContext pods.topologySpreadConstraints pods.hostSpread pods.zoneSpread
    pods.acceptedZones
"""
OMITTED = """
    recoveryThreshold restore restoreDrill standby rollout services pods.sidecars
    pods.priorityClassName serviceSubjectName
"""
CHANGED = """
    members constitution env recovery certificates governance clientInterface extraInterfaces pods pods.volumes
    pods.volumeMounts pods.labels pods.annotations objectMetadata deletionProtection networkPolicy
"""
ADDED = {"deletionProtection": False, "networkPolicy": {"allowUnenforced": True}}
BUCKET = {"s3": {"bucket": "ledgers"}}
LOCATION = BUCKET | {"prefix": "prod/bank"}
FROM_ARCHIVE = {"source": LOCATION, "archive": {}}


def twin(spec, with_secrets=False, is_copy=False):
    return twin_spec(spec, with_secrets=with_secrets, is_copy=is_copy)[0]


def spec_with(paths):
    spec = {"pods": {}}
    for path in paths.split():
        parent, _, name = path.rpartition(".")
        (spec[parent] if parent else spec)[name] = path
    return spec


def selecting(kind, selector):
    return {"kind": kind, "metadata": {"name": "front"}, "spec": {"selector": selector}}


def test_every_spec_field_has_a_decision():
    fields = CCFNetworkSpec.model_fields
    paths = {field.alias for field in fields.values()}
    paths |= {f"pods.{field.alias}" for field in fields["pods"].annotation.model_fields.values()}
    advice = "Could a twin affect the original through this field? Then omit it in cli/drill/twin.py. List it above."
    assert paths == set((KEPT + OMITTED + CHANGED).split()), advice


def test_twin_keeps_and_omits_the_listed_fields():
    assert twin(spec_with(KEPT + OMITTED)) == spec_with(KEPT) | ADDED


def test_twin_of_a_protected_network_can_be_deleted_and_opens_without_an_enforced_policy():
    spec = twin({"deletionProtection": True, "networkPolicy": {"clients": [], "allowUnenforced": False}})
    assert spec["deletionProtection"] is False
    assert spec["networkPolicy"] == {"clients": [], "allowUnenforced": True}


def test_twin_has_no_address_or_key_of_the_original():
    original = {
        "governance": {"operatorMember": {"secretRef": {"name": "bank-operator"}}},
        "certificates": {"subjectAltNames": ["dNSName:bank.example"], "curveId": "Secp256R1"},
        "clientInterface": {"redirections": {"primaryAddress": "bank.example:443"}},
        "extraInterfaces": [{"redirections": {"backupAddress": "bank.example:9000"}}, {"port": 9001}],
        "recovery": {"mode": "Manual"},
        "pods": {"annotations": {"external-dns.alpha.kubernetes.io/hostname": "bank.example", "owner": "ops"}},
        "objectMetadata": {"annotations": {"external-dns.kubernetes.io/hostname": "bank.example", "team": "a"}},
    }
    before = deepcopy(original)
    assert twin(original) == {
        **ADDED,
        "governance": {},
        "certificates": {"curveId": "Secp256R1"},
        "clientInterface": {"redirections": {}},
        "extraInterfaces": [{"redirections": {}}, {"port": 9001}],
        "recovery": {},
        "pods": {"annotations": {"owner": "ops"}},
        "objectMetadata": {"annotations": {"team": "a"}},
    }
    assert original == before


@pytest.mark.parametrize(("with_secrets", "kept"), [(False, ["plain"]), (True, ["plain", "key"])])
def test_twin_gets_the_application_secrets_only_on_request_and_never_those_of_sidecars(with_secrets, kept):
    env = [{"name": "plain", "value": "1"}, {"name": "key", "valueFrom": {"secretKeyRef": {}}}]
    volumes = [{"name": "plain", "configMap": {}}, {"name": "key", "secret": {}}, {"name": "sidecar", "secret": {}}]
    pods = {"volumes": volumes, "volumeMounts": [{"name": "plain"}, {"name": "key"}]}
    spec = twin({"env": env, "pods": pods}, with_secrets=with_secrets)
    for items in (spec["env"], spec["pods"]["volumes"], spec["pods"]["volumeMounts"]):
        assert [item["name"] for item in items] == kept


def test_copy_may_downgrade_if_a_real_restore_may():
    original = {"rollout": {"allowDowngrade": True, "paused": True}}
    assert twin(original, is_copy=True)["rollout"] == {"allowDowngrade": True}


def test_copy_has_nothing_that_an_older_operator_would_restore():
    original = {"nodes": 5, "restore": FROM_ARCHIVE, "standby": True, "dnsSuffix": "ccf.internal"}
    assert twin(original, is_copy=True) == {"nodes": 1, "pods": {}, "deletionProtection": False}


@pytest.mark.parametrize(
    ("kind", "selector", "kept"),
    [
        ("Service", {"app": "bank"}, {"team"}),
        ("Service", {"app": "bank", "injected": "true"}, {"team"}),
        ("Service", {"app": "bank", labels.NETWORK: "bank"}, {"app", "team"}),
        ("Service", {"app": "web", "team": "ops"}, {"app", "team"}),
        ("Service", {labels.NAME: "web", "team": "ops"}, {"app", "team"}),
        ("Service", {"team": "ops", "tier": "web"}, {"app", "team"}),
        ("Service", {"app": "bank", labels.PRIMARY: "true"}, {"team"}),
        (
            "PodDisruptionBudget",
            {"matchExpressions": [{"key": "app", "operator": "In", "values": ["web"]}]},
            {"app", "team"},
        ),
        ("PodDisruptionBudget", {"matchExpressions": [{"key": "app", "operator": "DoesNotExist"}]}, {"app", "team"}),
        ("Service", None, {"app", "team"}),
        ("PodDisruptionBudget", {"matchLabels": {"team": "ops"}}, {"app"}),
        ("PodDisruptionBudget", {"matchExpressions": [{"key": "app", "operator": "Exists"}]}, {"team"}),
    ],
)
def test_twin_loses_only_the_labels_by_which_it_could_be_selected(kind, selector, kept):
    own = {"app": "bank", "team": "ops"}
    admitted = own | {"injected": "true"}
    assert own.keys() - selected_labels(own, [admitted], [selecting(kind, selector)]).keys() == kept


def test_any_label_may_be_injected_if_no_admitted_pod_is_known():
    service = selecting("Service", {"team": "ops", "tier": "web"})
    assert selected_labels({"team": "ops"}, [], [service]) == {"team": "Service front"}


@pytest.mark.parametrize(
    ("selector", "expected"),
    [
        ({labels.NAME: "ccf"}, True),
        ({labels.PRIMARY: "true"}, True),
        ({labels.NAME: "ccf", labels.NETWORK: "bank"}, False),
        ({labels.NAME: "web"}, False),
        (None, False),
    ],
)
def test_a_service_for_all_networks_is_detected(selector, expected):
    assert selects_every_network(selecting("Service", selector)) is expected


@pytest.mark.parametrize(("parent", "prefix"), [(None, "prod/bank-twin"), ("prod/", "prod/twin")])
def test_twin_writes_outside_the_original_prefix_with_a_short_lock(parent, prefix):
    locked = {"s3": {"objectLockRetention": {"days": 3650}}, "prefix": "prod/bank"}
    assert own_location(locked, "twin", parent) == {"s3": {"objectLockRetention": {"days": 1}}, "prefix": prefix}


@pytest.mark.parametrize(
    ("store", "expected"),
    [
        (BUCKET, "s3://ledgers/twin"),
        ({"gcs": {"bucket": "ledgers"}}, "gs://ledgers/twin"),
        ({"azure": {"container": "ledgers"}}, "az://ledgers/twin"),
        ({"persistentVolumeClaim": {"claimName": "ledgers"}}, "pvc://ledgers/twin"),
    ],
)
def test_remaining_files_have_the_address_that_the_backup_commands_use(store, expected):
    assert address(store | {"prefix": "twin"}) == expected


@pytest.mark.parametrize("parent", ["prod/bank", "prod/bank/drills", "/", "../up", "s3://ledgers", "long" * 50])
def test_a_prefix_that_is_invalid_or_inside_the_original_is_refused(parent):
    with pytest.raises(Failure) as failed:
        own_location(LOCATION, "twin", parent)
    assert failed.value.code is Exit.USAGE


async def test_twin_omits_selected_labels_from_both_fields_that_label_its_pods(monkeypatch):
    spec = {"pods": {"labels": {"tier": "api"}}, "objectMetadata": {"labels": {"app": "bank", "team": "a"}}}
    service = {"kind": "Service", "metadata": {"name": "front"}, "spec": {"selector": {"app": "bank", "tier": "api"}}}
    inventory = Mock(kubectl=Mock(list=AsyncMock(return_value=[service])))
    monkeypatch.setattr(plan, "observed_labels", AsyncMock(return_value=[{"app": "bank", "team": "a", "tier": "api"}]))
    omitted = await plan._remove_selected_labels(spec, Mock(), inventory)
    assert [setting.split()[0] for setting in omitted] == ["pods.labels.tier", "objectMetadata.labels.app"]
    assert spec == {"pods": {"labels": {}}, "objectMetadata": {"labels": {"team": "a"}}}
