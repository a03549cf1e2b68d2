"""`check -f` reports the references that lead to no object."""

from unittest.mock import AsyncMock, Mock

import pytest

from ccf_operator.cli.preflight.findings import Refused
from ccf_operator.cli.preflight.manifest import parse_manifest
from ccf_operator.cli.preflight.reads import Cluster
from ccf_operator.cli.preflight.references import check_references

NAME = {"name": "x"}
KEY = {"name": "x", "key": "k"}
STORE = {"s3": {"credentialsSecretRef": NAME}}


async def results(kind, spec, *others, stored=None):
    """Check an object. `stored` is the cluster's response for each kind."""
    raw = {"kind": kind, "metadata": {"name": "a"}, "spec": spec}
    manifest = parse_manifest([raw, *others], "file", "prod", enforced=False)
    cluster = AsyncMock()
    cluster.get.side_effect = lambda resource, *_: (stored or {}).get(resource.partition(".")[0])
    cluster.exists.side_effect = cluster.get.side_effect
    return [found.result async for found in check_references(cluster, manifest, manifest.resources()[0])]


@pytest.mark.parametrize(
    ("kind", "spec", "target"),
    [
        ("CCFArchive", {"network": "x"}, "CCFNetwork"),
        ("CCFRecoveryDecision", {"network": "x"}, "CCFNetwork"),
        ("CCFBackupSchedule", {"destination": STORE}, "Secret"),
        ("CCFBackup", {"destination": {"gcs": {"serviceAccountName": "x"}}}, "ServiceAccount"),
        ("CCFBackup", {"destination": {"s3": {"certificateAuthority": {"configMapKeyRef": KEY}}}}, "ConfigMap"),
        ("CCFBackup", {"destination": {"persistentVolumeClaim": {"claimName": "x"}}}, "PersistentVolumeClaim"),
        ("CCFBackup", {"destination": {"volumeSnapshot": {"className": "x"}}}, "VolumeSnapshotClass"),
        ("CCFNetwork", {"restore": {"source": {"volumeSnapshot": NAME}}}, "VolumeSnapshot"),
        ("CCFNetwork", {"governance": {"operatorMember": {"secretRef": NAME}}}, "Secret"),
        ("CCFNetwork", {"pods": {"volumes": [{"secret": {"secretName": "x"}}]}}, "Secret"),
    ],
)
async def test_reference_needs_an_object_in_the_file_or_the_cluster(kind, spec, target):
    named = {"kind": target, "metadata": NAME, "data": {"k": ""}}
    assert await results(kind, spec) == ["failure" if target == "CCFNetwork" else "warning"]
    assert await results(kind, spec, named) == []
    assert await results(kind, spec, stored={target.lower(): named}) == []
    assert await results(kind, spec, stored={target.lower(): Refused("no", forbidden=True)}) == ["skipped"]
    assert await results(kind, spec, stored={target.lower(): Refused("no such resource type")}) == ["skipped"]


@pytest.mark.parametrize("fields", [{"data": {"other": ""}}, {"metadata": NAME | {"namespace": "test"}}])
async def test_secret_without_the_key_or_in_another_namespace_does_not_count(fields):
    secret = {"kind": "Secret", "metadata": NAME, "data": {"k": ""}} | fields
    assert await results("CCFNetwork", {"env": [{"valueFrom": {"secretKeyRef": KEY}}]}, secret) == ["warning"]


@pytest.mark.parametrize(
    ("spec", "expected"),
    [
        ({"imagePullSecrets": [NAME]}, ["warning"]),
        ({"restore": {"source": STORE}}, ["warning"]),
        ({"pods": {"volumes": [{"configMap": NAME | {"optional": True}}]}}, []),
        ({"serviceData": {"network": "x"}, "pods": {"labels": {"secret": "x"}}}, []),
    ],
)
async def test_existing_network_does_not_fail_for_what_it_can_run_without(spec, expected):
    assert await results("CCFNetwork", spec, stored={"ccfnetwork": {"metadata": NAME}}) == expected


async def test_secret_is_requested_as_a_table_row_unless_a_key_is_named():
    raw = {"kind": "CCFBackup", "metadata": NAME, "spec": {"destination": STORE}}
    manifest = parse_manifest([raw], "file", "prod", enforced=False)
    run = AsyncMock(return_value="NAME TYPE DATA AGE\nx Opaque 2 1d\n")
    cluster = Cluster(Mock(within=lambda _: Mock(run=run)))
    assert not [found async for found in check_references(cluster, manifest, manifest.resources()[0])]
    run.assert_awaited_once_with("get", "secret/x", "--ignore-not-found")
