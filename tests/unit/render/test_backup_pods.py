"""The volumes, credentials and identity of backup pods."""

import json
from typing import Any

import pytest

from ccf_operator.api.backup import CCFBackupSpec, CCFBackupStatus
from ccf_operator.api.node_status import Command, Machine, NodeRecord
from ccf_operator.api.volume_status import LedgerCheck, VolumeRecord
from ccf_operator.contract.backup_order import (
    AUTHORITIES,
    PROXY_PASSWORD,
    PROXY_USERNAME,
    CopyOrder,
    Location,
    Provider,
    parse_order,
)
from ccf_operator.render.backup_pods import BackupOrder, copier_pod, restorer_pod, verifier_pod
from ccf_operator.render.helper_pod_builder import fitted
from ccf_operator.render.helper_pods import scanner_pod, spare_scrubber_pod
from support.specs import orders

NODE = NodeRecord(
    name="bank-0a1b2-1",
    volume="claim",
    generation=3,
    command=Command.JOIN,
    planned_at=orders.NOW,
    machine=Machine(name="m7"),
)


def copier(destination: dict[str, Any]) -> dict[str, Any]:
    wanted = CCFBackupSpec.model_validate({"network": "bank", "destination": destination})
    backup = BackupOrder("first", "uid", wanted, CCFBackupStatus(attempts=2))
    return copier_pod(orders.spec(), orders.NETWORK, "operator:1", NODE, backup)


def test_only_the_copier_can_write_to_a_volume_with_backups() -> None:
    kept = {"persistentVolumeClaim": {"claimName": "kept"}}
    restorer = restorer_pod(orders.spec(restore={"source": kept}), orders.NETWORK, "operator:1", "restored")
    mounts = [mount for pod in (copier(kept), restorer) for mount in pod["spec"]["containers"][0]["volumeMounts"]]
    assert [mount["readOnly"] for mount in mounts if mount["name"] == "store"] == [False, True]


def test_pods_that_read_a_ledger_run_as_the_user_of_the_nodes() -> None:
    """Since CCF 7.0.5, no other user can read the ledger."""
    kept = {"persistentVolumeClaim": {"claimName": "kept"}}
    given = (orders.spec(pods={"runAsUser": 4711}, restore={"source": kept}), orders.NETWORK, "operator:1")
    backup = BackupOrder("first", "uid", CCFBackupSpec(network="bank", destination=kept), CCFBackupStatus())
    pods = (
        copier_pod(*given, NODE, backup),
        verifier_pod(*given, "verifier", backup, None),
        restorer_pod(*given, "restored"),
        scanner_pod(*given, "claim", "claim-uid"),
        spare_scrubber_pod(*given, "claim", 3),
    )
    assert {pod["spec"]["securityContext"]["runAsUser"] for pod in pods} == {4711}


def test_credentials_reach_the_copier_only_as_mounted_files() -> None:
    bucket = {"bucket": "backups", "endpoint": "https://s3.example", "credentialsSecretRef": {"name": "s3-keys"}}
    made = copier({"s3": bucket})
    [container] = made["spec"]["containers"]
    assert [list(one["valueFrom"]) for one in container["env"]] == [["fieldRef"]] * 2
    assert "envFrom" not in container
    order = parse_order(CopyOrder, container["args"][container["args"].index("--order") + 1])
    assert (order.location.bucket, order.generation, order.backup) == ("backups", 3, "first")
    assert json.dumps(made).count("s3-keys") == 1
    mounts = {one["name"]: one.get("readOnly", False) for one in container["volumeMounts"]}
    assert mounts == {"ledger": True, "scratch": False, "store": True}
    [scratch] = [one["emptyDir"] for one in made["spec"]["volumes"] if one["name"] == "scratch"]
    assert scratch == {"sizeLimit": orders.spec().storage.size}
    assert "m7" in json.dumps(made["spec"]["affinity"])


def test_pod_with_workload_identity_needs_no_secret() -> None:
    authority = {"configMapKeyRef": {"name": "authorities", "key": "ca.crt"}}
    bucket = {"bucket": "backups", "serviceAccountName": "copier", "certificateAuthority": authority}
    made = copier({"s3": bucket})
    assert made["spec"]["serviceAccountName"] == "copier"
    [store] = [one["projected"]["sources"] for one in made["spec"]["volumes"] if one["name"] == "store"]
    assert store == [{"configMap": {"name": "authorities", "items": [{"key": "ca.crt", "path": AUTHORITIES}]}}]


@pytest.mark.parametrize(("style", "virtual_hosted"), [(None, False), ("Path", False), ("VirtualHosted", True)])
def test_the_order_has_the_addressing_style(style, virtual_hosted) -> None:
    pod = copier({"s3": {"bucket": "backups", "serviceAccountName": "backup", "addressingStyle": style}})
    container = pod["spec"]["containers"][0]
    words = [*container.get("command", ()), *container.get("args", ())]
    assert parse_order(CopyOrder, words[words.index("--order") + 1]).location.virtual_hosted is virtual_hosted


def test_the_order_describes_azure_and_gcs_locations() -> None:
    def ordered(**destination: Any) -> Location:
        arguments = copier({**destination, "prefix": "prod"})["spec"]["containers"][0]["args"]
        return parse_order(CopyOrder, arguments[arguments.index("--order") + 1]).location

    azure = ordered(azure={"container": "backups", "storageAccount": "bank", "serviceAccountName": "copier"})
    assert azure == Location("prod", "backups", provider=Provider.AZURE, storage_account="bank", workload_identity=True)
    assert azure.provider is Provider.AZURE
    gcs = ordered(
        gcs={"bucket": "backups", "endpoint": "https://gcs.example", "credentialsSecretRef": {"name": "keys"}},
        proxy={"url": "http://proxy.example", "noProxy": ".internal"},
    )
    assert gcs == Location(
        "prod",
        "backups",
        "https://gcs.example",
        provider=Provider.GCS,
        proxy="http://proxy.example",
        no_proxy=".internal",
    )


@pytest.mark.parametrize(
    ("place", "account", "label"),
    [
        ({"azure": {"container": "backups", "storageAccount": "bank", "serviceAccountName": "sa"}}, "sa", "true"),
        ({"azure": {"container": "backups", "credentialsSecretRef": {"name": "keys"}}}, None, None),
        ({"gcs": {"bucket": "backups", "serviceAccountName": "sa"}}, "sa", None),
    ],
)
def test_every_backup_pod_gets_the_chosen_workload_identity(place, account, label) -> None:
    given = (orders.spec(restore={"source": place}), orders.NETWORK, "operator:1")
    backup = BackupOrder("first", "uid", CCFBackupSpec(network="bank", destination=place), CCFBackupStatus())
    for pod in (copier(place), verifier_pod(*given, "verifier", backup, None), restorer_pod(*given, "restored")):
        assert pod["spec"].get("serviceAccountName") == account
        assert pod["metadata"]["labels"].get("azure.workload.identity/use") == label


def test_the_credentials_of_the_storage_and_of_the_proxy_are_mounted_together() -> None:
    azure = {"container": "backups", "credentialsSecretRef": {"name": "keys"}}
    made = copier({"azure": azure, "proxy": {"url": "http://proxy.example", "credentialsSecretRef": {"name": "login"}}})
    [store] = [one["projected"]["sources"] for one in made["spec"]["volumes"] if one["name"] == "store"]
    items = [{"key": "username", "path": PROXY_USERNAME}, {"key": "password", "path": PROXY_PASSWORD}]
    assert store == [{"secret": {"name": "keys"}}, {"secret": {"name": "login", "items": items}}]


@pytest.mark.parametrize(
    ("chunk_size", "ledger_bytes", "pods", "maximum", "limit"),
    [
        ("5MB", None, {}, "8Gi", "256Mi"),
        ("5MB", 400 << 30, {}, "8Gi", "256Mi"),
        ("5MB", 600 << 30, {}, "8Gi", "512Mi"),
        ("50KB", 6 << 30, {}, "8Gi", "512Mi"),
        ("5MB", 600 << 30, {}, "384Mi", "384Mi"),
        ("5MB", 600 << 30, {"helperResources": {"limits": {"memory": "300Mi"}}}, "8Gi", "300Mi"),
    ],
)
def test_copier_of_a_long_ledger_gets_more_memory_if_allowed(
    chunk_size: str, ledger_bytes: int | None, pods: dict[str, Any], maximum: str, limit: str
) -> None:
    spec = orders.spec(ledger={"chunkSize": chunk_size}, pods=pods)
    wanted = CCFBackupSpec(network="bank", destination={"persistentVolumeClaim": {"claimName": "kept"}})
    backup = BackupOrder("first", "uid", wanted, CCFBackupStatus())
    check = LedgerCheck.model_construct(ledger_bytes=ledger_bytes)
    volumes = [VolumeRecord(name="claim"), VolumeRecord(name="scrubbed", check=check)]
    pod = copier_pod(spec, orders.NETWORK, "operator:1", NODE, backup, volumes=volumes)
    limit_range = {"spec": {"limits": [{"type": "Container", "max": {"memory": maximum}}]}}
    [container] = fitted(pod, spec.pods, [limit_range])["spec"]["containers"]
    assert container["resources"]["limits"]["memory"] == limit
