"""Tests which backup locations the API server accepts, in each of the three resources that have one."""

import pytest

from ccf_operator.api import backup_location
from ccf_operator.api.cel_rules import LOCATION_RULES, PATTERNS
from ccf_operator.model import labels
from integration.manifests import minimal

KEYS = {"credentialsSecretRef": {"name": "keys"}}
AZURE, GCS = {"container": "backups", **KEYS}, {"bucket": "my_backups", **KEYS}
IDENTITY = {"serviceAccountName": "backup"}


@pytest.fixture(params=["ccfbackups", "ccfbackupschedules", "ccfnetworks"])
def submit(request, administrator):
    """Submit a location as a dry run. Return the stored location, or else the API server's message."""

    def dry_run(location):
        of_backup = {"network": "bank", "destination": location}
        kind, spec = {
            "ccfbackups": ("CCFBackup", of_backup),
            "ccfbackupschedules": (
                "CCFBackupSchedule",
                {**of_backup, "schedule": "0 * * * *", "retention": {"keepLast": 1}},
            ),
            "ccfnetworks": ("CCFNetwork", minimal(restore={"source": location})["spec"]),
        }[request.param]
        manifest = {"apiVersion": labels.API_VERSION, "kind": kind, "metadata": {"name": "bank"}, "spec": spec}
        path = f"/apis/{labels.API_VERSION}/namespaces/default/{request.param}"
        answer = administrator.post(path, params={"dryRun": "All", "fieldValidation": "Strict"}, json=manifest).json()
        if "spec" not in answer:
            return answer["message"]
        return answer["spec"].get("destination") or answer["spec"]["restore"]["source"]

    return dry_run


def test_valid_locations_are_stored_without_added_fields(submit):
    locations = [
        {"s3": {"bucket": "backups", **KEYS}},
        {"azure": AZURE},
        {"azure": {"container": "backups", "storageAccount": "bank", **IDENTITY}},
        {"azure": {**AZURE, "endpoint": "https://bank.blob.core.windows.net/"}},
        {"azure": {**AZURE, "endpoint": "http://azurite.example:10000/bank"}},
        {"gcs": {**GCS, "endpoint": "https://storage.example/"}},
        {"gcs": {"bucket": "backups", **IDENTITY}, "proxy": {"url": "http://[2001:db8::1]:3128/", **KEYS}},
        {"s3": {"bucket": "backups", **KEYS}, "proxy": {"url": "https://proxy.example", "noProxy": ".svc,10.0.0.0/8"}},
    ]
    assert [submit(location) for location in locations] == locations


def test_invalid_locations_are_refused(submit):
    def message_of(part):
        [rule] = [one for one in LOCATION_RULES if part in one.rule]
        return rule.message

    refused = [
        ({"azure": AZURE, "gcs": GCS}, message_of("exists_one")),
        ({"azure": {"container": "backups"}}, message_of("azure.credentialsSecretRef")),
        ({"gcs": {**GCS, **IDENTITY}}, message_of("gcs.credentialsSecretRef")),
        ({"gcs": {**GCS, "certificateAuthority": {}}}, message_of("gcs.certificateAuthority")),
        ({"azure": {"container": "backups", **IDENTITY}}, message_of("storageAccount")),
        (
            {"persistentVolumeClaim": {"claimName": "kept"}, "proxy": {"url": "http://proxy.example"}},
            message_of("self.proxy"),
        ),
        ({"gcs": GCS, "proxy": {"url": "http://me:password@proxy.example"}}, PATTERNS[backup_location.PROXY_PATTERN]),
        ({"gcs": {**GCS, "bucket": "gs://backups"}}, PATTERNS[backup_location.GCS_BUCKET_PATTERN]),
        ({"azure": {**AZURE, "container": "my--backups"}}, PATTERNS[backup_location.CONTAINER_PATTERN]),
        ({"azure": {**AZURE, "storageAccount": "bank.blob"}}, PATTERNS[backup_location.STORAGE_ACCOUNT_PATTERN]),
        (
            {"azure": {**AZURE, "endpoint": "https://bank.example?sig=a"}},
            PATTERNS[backup_location.AZURE_ENDPOINT_PATTERN],
        ),
    ]
    assert [location for location, message in refused if message not in submit(location)] == []
