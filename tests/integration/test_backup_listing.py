"""Lists backups with the plugin, from real storage and without CCFBackups."""

import base64
import json
import os
import subprocess
import sys
from dataclasses import replace

import obstore
import pytest

from ccf_operator.api.backup_location import BackupLocation
from ccf_operator.backup.opening import open_store
from ccf_operator.cli.app import run
from ccf_operator.cli.errors import Exit
from ccf_operator.contract.backup_listing import find_listing
from ccf_operator.render.listing_pod import ListingPod, listing_pod
from integration.back_ends import BACK_ENDS
from integration.bucket import BUCKET, KEYS
from support.backups.copies import chunk, copy, order, store_in, written_on
from support.cli.kubectl_stub import stub
from support.ledgers.volumes import fingerprints


@pytest.fixture(scope="module")
def bucket(tmp_path_factory):
    """A bucket with two backups under prod/bank, and one in a namespace whose name is `backups`."""
    volume = tmp_path_factory.mktemp("node") / "volume"
    with BACK_ENDS["versitygw"](tmp_path_factory.mktemp("s3")) as running, written_on(volume) as service:
        for prefix, name in (("prod/bank", "first"), ("prod/bank", "second"), ("backups/shop", "other")):
            chunk(service)
            copy(volume, open_store(replace(running.location, prefix=prefix), running.mounted), order(name))
        obstore.put(running.root, "prod/bank/backups/old/first.json", b"{")
        yield running


@pytest.fixture
def kubectl(tmp_path, monkeypatch):
    for name in [name for name in os.environ if name.startswith(("AWS_", "AZURE_"))]:
        monkeypatch.delenv(name)
    monkeypatch.setenv("KUBECTL", (made := stub(tmp_path)).program)
    return made


def listed(capsys, *words):
    assert run(["backups", *words, "-o", "json"]) == Exit.DONE
    return json.loads(capsys.readouterr().out)


def test_a_bucket_is_listed_without_a_cluster(bucket, kubectl, monkeypatch, capsys) -> None:
    for name, value in {**KEYS, "AWS_ENDPOINT_URL": bucket.location.endpoint}.items():
        monkeypatch.setenv(name, value)
    options, before = ["--credentials-from-env", "--from"], obstore.list(bucket.root).collect()
    assert listed(capsys, *options, f"s3://{BUCKET}")["prefixes"] == ["backups/shop", "prod/bank"]
    assert listed(capsys, *options, f"s3://{BUCKET}/prod/")["prefixes"] == ["prod/bank"]
    found = listed(capsys, *options, f"s3://{BUCKET}/prod/bank")
    assert ([one["name"] for one in found["backups"]], found["default"]) == (["second", "first"], "second")
    assert [(one["key"], one["problem"]) for one in found["skipped"]] == [("backups/old/first.json", "Foreign")]
    assert obstore.list(bucket.root).collect() == before
    assert not (kubectl.root / "calls").exists()


def test_only_the_secret_provides_credentials(bucket, kubectl, monkeypatch, capsys) -> None:
    def secret(name, keys):
        data = {key: base64.b64encode(value.encode()).decode() for key, value in keys.items()}
        kubectl.put("secret", {"metadata": {"name": name}, "data": data})

    secret("right", KEYS)
    secret("wrong", KEYS | {"AWS_SECRET_ACCESS_KEY": "a-wrong-secret"})
    secret("empty", {})
    for name, value in KEYS.items():
        monkeypatch.setenv(name, value)
    options = ["--from", f"s3://{BUCKET}/prod/bank", "--endpoint", bucket.location.endpoint, "--secret"]
    assert listed(capsys, *options, "right")["default"] == "second"
    assert run(["backups", *options, "empty"]) == Exit.REFUSED
    assert run(["backups", *options, "wrong"]) == Exit.REFUSED
    assert "AccessDenied" in (errors := capsys.readouterr().err)
    assert "a-wrong-secret" not in errors


def test_listing_pod_command_lists_a_volume_without_changing_it(tmp_path) -> None:
    with written_on(tmp_path / "volume"):
        copy(tmp_path / "volume", store_in(tmp_path / "pvc" / "prod" / "bank"), order("first"))
    before = fingerprints(tmp_path / "pvc")
    source = BackupLocation.model_validate({"persistentVolumeClaim": {"claimName": "kept"}})
    [container] = listing_pod(source, ListingPod("list", "operator:1", 1000))["spec"]["containers"]
    command = [sys.executable, *container["command"][1:], container["args"][0], tmp_path / "pvc"]
    found = find_listing(subprocess.run(command, capture_output=True, text=True, check=True).stdout)
    assert found.prefixes == ["prod/bank"]
    assert fingerprints(tmp_path / "pvc") == before


@pytest.mark.parametrize(
    "source",
    [
        {"persistentVolumeClaim": {"claimName": "kept"}},
        {"s3": {"bucket": BUCKET, "endpoint": "https://127.0.0.1:1", "credentialsSecretRef": {"name": "keys"}}},
    ],
)
async def test_the_pod_meets_the_restricted_pod_security_level(world, source) -> None:
    enforce = {"pod-security.kubernetes.io/enforce": "restricted"}
    await world.api.patch(f"/api/v1/namespaces/{world.namespace}", {"metadata": {"labels": enforce}})
    pod = listing_pod(BackupLocation.model_validate(source), ListingPod("list", "operator:1", 1000, "pull", "PEM"))
    path = f"/api/v1/namespaces/{world.namespace}/pods?dryRun=All&fieldValidation=Strict"
    assert (await world.api.ask("POST", path, pod))["metadata"]["name"] == "list"


@pytest.mark.parametrize("name", ["azurite-sas", "gcs-stand-in"])
def test_other_clouds_are_listed_without_a_cluster(name, kubectl, tmp_path, monkeypatch, capsys) -> None:
    (tmp_path / "server").mkdir()
    with BACK_ENDS[name](tmp_path / "server") as running, written_on(tmp_path / "volume"):
        place = running.location
        copy(tmp_path / "volume", open_store(replace(place, prefix="prod/bank"), running.mounted), order("first"))
        for key in running.mounted.iterdir():
            monkeypatch.setenv(key.name, key.read_text())
        monkeypatch.setenv("GOOGLE_APPLICATION_CREDENTIALS", str(running.mounted / "credentials.json"))
        account = ["--storage-account", place.storage_account] if place.storage_account else []
        options = ["--credentials-from-env", "--endpoint", place.endpoint, *account, "--from"]
        address = f"{'az' if account else 'gs'}://{place.bucket}"
        assert listed(capsys, *options, address)["prefixes"] == ["prod/bank"]
        assert listed(capsys, *options, f"{address}/prod/bank")["default"] == "first"
