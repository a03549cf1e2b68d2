"""Tests how the plugin converts a backup address and its options into a location."""

import pytest
import yaml

from ccf_operator.api.backup_location import RestoreSource
from ccf_operator.cli.app import run
from ccf_operator.cli.errors import Exit

KEYS = {"credentialsSecretRef": {"name": "keys"}}


@pytest.fixture
def restore(tmp_path, capsys):
    manifest = tmp_path / "bank.yaml"
    manifest.write_text("{kind: CCFNetwork, metadata: {name: bank}, spec: {}}")

    def dry_run(arguments):
        code = run(["restore", "bank", "-f", str(manifest), "--dry-run", "--from", *arguments.split()])
        return code, capsys.readouterr()

    return dry_run


@pytest.mark.parametrize(
    ("arguments", "source"),
    [
        ("pvc://kept", {"persistentVolumeClaim": {"claimName": "kept"}}),
        (
            "s3://backups/prod/bank/ --endpoint https://s3.example --region eu-west-1 --secret keys",
            {
                "s3": {"bucket": "backups", "endpoint": "https://s3.example", "region": "eu-west-1", **KEYS},
                "prefix": "prod/bank",
            },
        ),
        (
            "s3://backups --virtual-hosted --secret keys",
            {"s3": {"bucket": "backups", "addressingStyle": "VirtualHosted", **KEYS}},
        ),
        (
            "s3://backups --endpoint https://s3.example/ --secret keys",
            {"s3": {"bucket": "backups", "endpoint": "https://s3.example", **KEYS}},
        ),
        ("az://backups/prod --secret keys", {"azure": {"container": "backups", **KEYS}, "prefix": "prod"}),
        (
            "az://backups --storage-account bank --service-account backup",
            {"azure": {"container": "backups", "storageAccount": "bank", "serviceAccountName": "backup"}},
        ),
        (
            "az://backups --endpoint http://azurite.example:10000/bank --secret keys",
            {"azure": {"container": "backups", "endpoint": "http://azurite.example:10000/bank", **KEYS}},
        ),
        ("gs://my_backups/prod --secret keys", {"gcs": {"bucket": "my_backups", **KEYS}, "prefix": "prod"}),
        (
            "gs://backups --service-account backup --proxy http://[2001:db8::1]:3128 --proxy-secret keys",
            {
                "gcs": {"bucket": "backups", "serviceAccountName": "backup"},
                "proxy": {"url": "http://[2001:db8::1]:3128", **KEYS},
            },
        ),
    ],
)
def test_an_address_becomes_a_valid_location(restore, arguments, source):
    code, printed = restore(arguments)
    assert code == Exit.DONE
    assert yaml.safe_load(printed.out)["spec"]["restore"]["source"] == source
    RestoreSource.model_validate(source)


@pytest.mark.parametrize(
    "arguments",
    [
        "backups/bank",
        "s3:///bank --secret keys",
        "s3://[backups --secret keys",
        "s3://backups",
        "gs://backups --secret keys --service-account backup",
        "gs://backups --secret keys --region eu",
        "s3://backups --secret keys --storage-account bank",
        "az://backups --service-account backup",
        "az://bank.blob.core.windows.net/backups --secret keys",
        "az://backups?sig=hidden --secret keys",
        "s3://key:hidden@backups --secret keys",
        "AccountName=bank;AccountKey=hidden --secret keys",
        "az://backups --secret keys --endpoint https://bank.example/?sig=hidden",
        "s3://backups --secret keys --proxy http://me:hidden@proxy.example",
        "s3://backups --secret keys --proxy-secret keys",
        "pvc://kept --proxy http://proxy.example",
        "s3://backups --secret keys --endpoint https://me:hidden@s3.example",
        "s3://backups --secret keys --endpoint s3.example:9000",
        "gs://Backups --secret keys",
        "gs://backups/prod//bank --secret keys",
        "gs://backups --secret=",
        "az://backups --secret keys --storage-account MyAccount",
        "s3://b1 --secret keys",
        "s3://minio:9000/backups --secret keys",
        "https://s3.example/backups --secret keys",
        "s3://backups- --secret keys",
        "s3://backups/.prod --secret keys",
        "az://my--backups --secret keys",
        "az://backups --secret keys --endpoint azurite:10000",
        "gs://backups --secret keys --proxy proxy.example:3128",
        *(
            f"s3://backups --secret keys --endpoint http://{rest}"
            for rest in ("", "minio/backups", "minio:90000", "minio\u200b", "http://minio", "1:2:3", "[1:2")
        ),
    ],
)
def test_an_invalid_address_is_refused_without_showing_credentials(restore, arguments, wording):
    code, printed = restore(arguments)
    assert (code, printed.out) == (Exit.USAGE, "")
    assert "hidden" not in printed.err
    assert " ".join(printed.err.split()) == wording


@pytest.mark.parametrize(("flags", "archive"), [("--archive", {}), ("--archive --tx-id 2.340", {"txID": "2.340"})])
def test_restore_selects_the_archive(restore, flags, archive):
    _, printed = restore(f"s3://backups --secret keys {flags}")
    assert yaml.safe_load(printed.out)["spec"]["restore"]["archive"] == archive


def test_restore_from_the_manifest_of_a_site_does_not_create_a_standby(restore, tmp_path):
    (tmp_path / "bank.yaml").write_text("{kind: CCFNetwork, metadata: {name: bank}, spec: {standby: true}}")
    _, printed = restore("s3://backups --secret keys")
    assert yaml.safe_load(printed.out)["spec"].keys() == {"restore"}


@pytest.mark.parametrize("flags", ["--tx-id 2.3", "--archive --tx-id 23", "--archive --backup first"])
def test_restore_refuses_invalid_archive_options(restore, flags):
    code, printed = restore(f"s3://backups --secret keys {flags}")
    assert (code, printed.out) == (Exit.USAGE, "")
