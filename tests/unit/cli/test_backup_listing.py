"""Tests `backups --from`: its options, its output, and the pod that it runs."""

import asyncio
import json
import os
import signal

import pytest

from ccf_operator.backup.catalog import Catalog
from ccf_operator.backup.catalog_messages import deleted_backups
from ccf_operator.backup.listing import describe_catalog
from ccf_operator.cli.app import run
from ccf_operator.cli.cluster.kubectl import Kubectl, KubectlFailed
from ccf_operator.cli.errors import Exit
from ccf_operator.cli.locations import location_pod
from ccf_operator.contract.backup_listing import Listing, Problem, SkippedObject, log_line
from ccf_operator.contract.backup_order import Location, parse_order
from ccf_operator.contract.backup_report import Failure
from unit.backup.manifests import backup

PVC = ["backups", "--from", "pvc://kept/prod"]
BUCKET = ["backups", "--from", "s3://backups/prod", "--endpoint", "http://127.0.0.1:1"]
FIRST, LATER, DRILL = backup("first", 25), backup("later", 500), backup("drill", 40, "A D@26", by="drill")
TORN = SkippedObject(key="backups/torn.json", problem=Problem.INVALID, message="Invalid JSON.")
NOTES = SkippedObject(key="backups/notes\x1b[2J", problem=Problem.FOREIGN, message="It is not a manifest.")


class Cluster:
    """Answers the plugin's kubectl calls. `fails` names the verb that fails."""

    def __init__(self):
        self.log, self.state, self.fails = log_line(Listing()), {"terminated": {"exitCode": 0}}, None
        self.created, self.pods, self.missing, self.terminates = [], set(), None, False

    async def run(self, verb, *words, stdin=None):
        if verb == "create":
            self.created.append(json.loads(stdin))
            self.pods.add(self.created[-1]["metadata"]["name"])
        if verb == self.fails:
            raise KubectlFailed("connection lost")
        match verb, *words:
            case "get", "pods", *_:
                spec = {"containers": [{"name": "operator", "image": "operator:1"}]}
                metadata = {"name": "operator", "namespace": "ccf-operator", "labels": {}}
                return json.dumps({"items": [{"metadata": metadata, "spec": spec, "status": {"phase": "Running"}}]})
            case "get", "limitranges", *_:
                return json.dumps({"items": [{"spec": {"limits": [{"type": "Container", "max": {"cpu": "1"}}]}}]})
            case "get", "pod", *_ if self.terminates:
                os.kill(os.getpid(), signal.SIGTERM)
                await asyncio.Event().wait()
            case "get", "pod", *_:
                return json.dumps({"status": {"containerStatuses": [{"name": "list", "state": self.state}]}})
            case "get", _, name, *_:
                return "" if name == self.missing else "{}"
            case "delete", "pod", name, *_:
                self.pods.remove(name)
        return self.log if verb == "logs" else ""


@pytest.fixture
def cluster(monkeypatch):
    fake = Cluster()
    monkeypatch.setattr(Kubectl, "run", fake.run)
    for name in [name for name in os.environ if name.startswith(("AWS_", "AZURE_", "GOOGLE_"))]:
        monkeypatch.delenv(name)
    return fake


@pytest.mark.parametrize(
    "listing",
    [
        pytest.param(describe_catalog(Catalog((FIRST, LATER), (NOTES,))), id="one branch"),
        pytest.param(describe_catalog(Catalog((FIRST, DRILL))), id="restored network"),
        pytest.param(describe_catalog(Catalog((FIRST, DRILL, LATER), (TORN,))), id="choice"),
        pytest.param(Listing(), id="empty"),
        pytest.param(Listing(warning=deleted_backups(Catalog((LATER,)), Catalog((FIRST,)))), id="deleted"),
        pytest.param(Listing(prefixes=["prod/bank"], search_incomplete=True), id="prefixes"),
    ],
)
def test_listing_text_matches_the_golden_file(cluster, listing, capsys, wording) -> None:
    cluster.log = f"a warning\n{log_line(listing)}\n"
    assert run(PVC) == Exit.DONE
    assert capsys.readouterr().out == wording


@pytest.mark.parametrize(
    ("address", "failure", "option"),
    [
        ("s3://backups", Failure.WRONG_REGION, "--region"),
        ("s3://backups", Failure.WRONG_ADDRESSING_STYLE, "--virtual-hosted"),
        ("az://backups", Failure.NO_BUCKET, "--storage-account"),
        ("az://backups", None, "--storage-account"),
    ],
)
def test_the_advice_names_the_option_to_change(cluster, address, failure, option, capsys) -> None:
    cluster.log = log_line(Listing(error="No.", failure=failure))
    assert run(["backups", "--from", address, *BUCKET[3:], "--secret", "keys", "--in-cluster"]) == Exit.REFUSED
    assert option in capsys.readouterr().err


def test_json_listing_includes_backups_branches_and_skipped_objects(cluster, capsys) -> None:
    cluster.log = log_line(describe_catalog(Catalog((FIRST, DRILL, LATER), (TORN,))))
    assert run([*PVC, "-o", "json"]) == Exit.DONE
    found = json.loads(capsys.readouterr().out)
    rows = [(one["name"], one["txID"], one["branches"]) for one in found["backups"]]
    assert rows == [("drill", "4.40", ["D"]), ("later", "2.500", ["A"]), ("first", "2.25", ["D", "A"])]
    assert (found["default"], found["branches"]) == (None, ["drill", "later"])
    assert [(one["key"], one["problem"]) for one in found["skipped"]] == [("backups/torn.json", "Invalid")]


def test_the_platform_can_assign_the_user_of_the_pod(cluster) -> None:
    assert run([*PVC, "--platform-user", "--run-as-user", "2000"]) == Exit.USAGE
    assert run([*PVC, "--platform-user"]) == Exit.DONE
    [spec] = [one["spec"] for one in cluster.created]
    assert spec["securityContext"].keys() == {"runAsNonRoot", "seccompProfile"}


def test_the_pod_follows_the_limit_range_and_the_options(cluster) -> None:
    options = ["--limit", "memory=1Gi", "--request", "cpu=50m", "--priority-class", "high"]
    assert run([*PVC, *options, "--pod-service-account", "ccf"]) == Exit.DONE
    [spec] = [one["spec"] for one in cluster.created]
    expected = {"requests": {"cpu": "50m", "memory": "64Mi"}, "limits": {"cpu": "1", "memory": "1Gi"}}
    assert spec["containers"][0]["resources"] == expected
    assert (spec["priorityClassName"], spec["serviceAccountName"]) == ("high", "ccf")


@pytest.mark.parametrize("limit", ["memory", "memory=1GB", "gpu=1", "cpu=-1"])
def test_invalid_resources_create_no_pod(cluster, limit) -> None:
    assert run([*PVC, "--limit", limit]) == Exit.USAGE
    assert cluster.created == []


def test_the_pod_cannot_change_a_pvc(cluster) -> None:
    assert run([*PVC, "--run-as-user", "2000"]) == Exit.DONE
    [spec] = [one["spec"] for one in cluster.created]
    [container], [volume] = spec["containers"], spec["volumes"]
    assert (container["image"], parse_order(Location, container["args"][0])) == ("operator:1", Location(prefix="prod"))
    assert volume["persistentVolumeClaim"] == {"claimName": "kept", "readOnly": True}
    assert [one["readOnly"] for one in container["volumeMounts"]] == [True]
    assert (spec["securityContext"]["runAsUser"], spec["securityContext"].get("fsGroup")) == (2000, None)
    assert cluster.pods == set()


@pytest.mark.parametrize(
    ("words", "account"),
    [
        ([*BUCKET, "--service-account", "reader"], "reader"),
        ([*BUCKET, "--secret", "keys", "--in-cluster"], None),
        (["backups", "--from", "s3://backups", "--secret", "keys", "--endpoint", "http://minio.minio.svc:9000"], None),
    ],
)
def test_storage_that_only_the_cluster_reaches_is_read_by_a_pod(cluster, words, account, monkeypatch) -> None:
    monkeypatch.delattr("ccf_operator.cli.locations.location_reading.list_directly")
    assert run(words) == Exit.DONE
    assert [one["spec"].get("serviceAccountName") for one in cluster.created] == [account]


@pytest.mark.parametrize(
    ("trouble", "code"),
    [
        ({"fails": "create"}, Exit.CLUSTER),
        ({"fails": "logs"}, Exit.CLUSTER),
        ({"state": {"waiting": {"reason": "ImagePullBackOff"}}}, Exit.CLUSTER),
        ({"state": {"waiting": {"reason": "ContainerCreating"}}}, Exit.CLUSTER),
        ({"log": "No module named ccf_operator.backup.listing"}, Exit.REFUSED),
        ({"log": log_line(Listing(error="Permission denied"))}, Exit.REFUSED),
        ({"terminates": True}, 128 + signal.SIGTERM),
    ],
)
def test_the_pod_is_always_deleted(cluster, trouble, code, monkeypatch) -> None:
    monkeypatch.setattr(location_pod, "START_SECONDS", 0)
    vars(cluster).update(trouble)
    assert run(PVC) == code
    assert (len(cluster.created), cluster.pods) == (1, set())


@pytest.mark.parametrize(
    ("words", "code"),
    [
        (["backups", "--secret", "keys"], Exit.USAGE),
        (["backups", "--from", "volumesnapshot://first"], Exit.USAGE),
        (["backups", "--from", "pvc://kept/../other"], Exit.USAGE),
        ([*PVC, "--secret", "keys"], Exit.USAGE),
        (BUCKET, Exit.USAGE),
        ([*BUCKET, "--secret", "keys", "--credentials-from-env"], Exit.USAGE),
        ([*BUCKET, "--credentials-from-env", "--in-cluster"], Exit.USAGE),
        ([*BUCKET, "--credentials-from-env"], Exit.USAGE),
        ([*BUCKET, "--secret", "absent"], Exit.NOT_FOUND),
        (["backups", "--from", "pvc://absent"], Exit.NOT_FOUND),
    ],
)
def test_bad_input_reads_nothing_and_creates_no_pod(cluster, words, code, monkeypatch) -> None:
    monkeypatch.delattr("ccf_operator.cli.locations.location_reading.list_directly")
    cluster.missing = "absent"
    assert run(words) == code
    assert cluster.created == []


@pytest.mark.parametrize("output", ["text", "json"])
@pytest.mark.parametrize(("skipped", "code"), [(TORN, Exit.REFUSED), (NOTES, Exit.DONE)])
def test_the_command_fails_if_no_manifest_is_readable(cluster, skipped, code, output, capsys) -> None:
    cluster.log = log_line(describe_catalog(Catalog((), (skipped,))))
    assert run([*PVC, "-o", output]) == code
    assert skipped.message in capsys.readouterr().out


@pytest.mark.parametrize(
    ("scheme", "variables"),
    [
        ("s3", {"AWS_ACCESS_KEY_ID": "a\nb", "AWS_SECRET_ACCESS_KEY": "c"}),
        ("az", {"AZURE_STORAGE_KEY": "YWJj"}),
        ("az", {"AZURE_STORAGE_SAS_TOKEN": "sv=1"}),
        ("az", {"AZURE_STORAGE_KEY": "YWJj", "AZURE_STORAGE_SAS_TOKEN": "sv=1&sig=a"}),
        ("gs", {"GOOGLE_APPLICATION_CREDENTIALS": __file__}),
    ],
)
def test_errors_about_credentials_point_to_the_environment(
    cluster, scheme, variables, monkeypatch, capsys, wording
) -> None:
    for name, value in variables.items():
        monkeypatch.setenv(name, value)
    assert run(["backups", "--from", f"{scheme}://backups", *BUCKET[3:], "--credentials-from-env"]) == Exit.REFUSED
    assert "environment variables" in (error := " ".join(capsys.readouterr().err.split()))
    assert error == wording
