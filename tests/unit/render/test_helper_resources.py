"""Tests the resources and the identity of helper pods."""

from fractions import Fraction

import pytest

from ccf_operator.api.backup import CCFBackupSpec, CCFBackupStatus
from ccf_operator.api.node_status import Command
from ccf_operator.api.resources import ResourceRequirements
from ccf_operator.domain import spec_digests
from ccf_operator.domain.effects import ProbeImage
from ccf_operator.model.quantities import parse_quantity
from ccf_operator.render import backup_pods, helper_pods
from ccf_operator.render.helper_resources import helper_resources
from support.specs import orders

LARGE = {"requests": {"cpu": 8, "memory": "16Gi"}, "limits": {"cpu": 8, "memory": "16Gi", "example.com/gpu": 1}}
KEPT = {"persistentVolumeClaim": {"claimName": "kept"}}


def every_helper_pod(destination=KEPT, **changes):
    given = (orders.spec(restore={"source": destination}, **changes), orders.NETWORK, "operator:1")
    [node] = orders.status(Command.JOIN).nodes
    wanted = CCFBackupSpec(network="bank", destination=destination)
    backup = backup_pods.BackupOrder("first", "uid", wanted, CCFBackupStatus())
    return {
        "probe": helper_pods.image_probe_pod(*given[:2], ProbeImage("probe")),
        "scanner": helper_pods.scanner_pod(*given, "claim", "uid"),
        "sender": helper_pods.history_sender_pod(*given, node, "receiver", "10.0.0.1", node),
        "backfill": helper_pods.backfill_pod(*given, node, "backfill"),
        "comparer": helper_pods.comparer_pod(*given, node),
        "scrubber": helper_pods.scrubber_pod(*given, node, False, ()),
        "spare scrubber": helper_pods.spare_scrubber_pod(*given, "claim", 1),
        "copier": backup_pods.copier_pod(*given, node, backup),
        "verifier": backup_pods.verifier_pod(*given, "verifier", backup, None),
        "finder": backup_pods.finder_pod(*given, "finder", backup),
        "restorer": backup_pods.restorer_pod(*given, "claim"),
    }


def test_every_kind_follows_the_settings_of_the_network() -> None:
    resources = {"requests": {"cpu": "20m", "memory": "100Mi"}, "limits": {"cpu": "300m", "memory": "1Gi"}}
    pods = {"serviceAccountName": "ccf", "priorityClassName": "high", "helperResources": resources, "resources": LARGE}
    for kind, pod in every_helper_pod(pods=pods, imagePullSecrets=[{"name": "pull"}]).items():
        spec = pod["spec"]
        assert (spec["serviceAccountName"], spec["priorityClassName"]) == ("ccf", "high"), kind
        assert (spec["imagePullSecrets"], spec["automountServiceAccountToken"]) == ([{"name": "pull"}], False), kind
        assert spec["containers"][0]["resources"] == resources, kind


def test_the_service_account_of_a_backup_location_takes_precedence() -> None:
    pods = every_helper_pod({"s3": {"bucket": "backups", "serviceAccountName": "s3"}}, pods={"serviceAccountName": "a"})
    own = {kind for kind, pod in pods.items() if pod["spec"]["serviceAccountName"] == "s3"}
    assert own == {"copier", "verifier", "finder", "restorer"}


def test_only_scanners_and_restorers_are_as_large_as_nodes_and_none_gets_devices() -> None:
    small = {"requests": {"cpu": "10m", "memory": "64Mi"}, "limits": {"cpu": "2", "memory": "256Mi"}}
    large = {"requests": {"cpu": "8", "memory": "16Gi"}, "limits": {"cpu": "8", "memory": "16Gi"}}
    for kind, pod in every_helper_pod(pods={"resources": LARGE}).items():
        assert pod["spec"]["containers"][0]["resources"] == (large if kind in ("scanner", "restorer") else small), kind


@pytest.mark.parametrize(
    ("nodes", "configured", "item", "name", "expected"),
    [
        ({"limits": {"cpu": "500m"}}, {}, {}, "cpu", ("10m", "500m")),
        ({"requests": {"cpu": "5m"}}, {}, {}, "cpu", ("5m", "2")),
        ({"limits": {"memory": "128Mi"}}, {}, {}, "memory", ("64Mi", "256Mi")),
        ({}, {}, {"default": {"cpu": "200m"}}, "cpu", ("10m", "200m")),
        ({}, {}, {"max": {"memory": "200Mi"}}, "memory", ("64Mi", "200Mi")),
        (LARGE, {}, {"min": {"memory": "1Gi"}}, "memory", ("1Gi", "1Gi")),
        (LARGE, {}, {"maxLimitRequestRatio": {"cpu": "4"}}, "cpu", ("100m", "400m")),
        (LARGE, {}, {"maxLimitRequestRatio": {"memory": "2"}}, "memory", ("128Mi", "256Mi")),
        (LARGE, {}, {"default": {"example.com/gpu": "1"}}, "example.com/gpu", ("0", "0")),
        ({"limits": {"ephemeral-storage": "1Mi"}}, {}, {}, "ephemeral-storage", (None, None)),
        ({}, {}, {"max": {"ephemeral-storage": "2Gi"}}, "ephemeral-storage", ("64Mi", "2Gi")),
        ({}, {}, {"type": "PersistentVolumeClaim", "max": {"storage": "1Gi"}}, "storage", (None, None)),
        (LARGE, {"requests": {"memory": "1Gi"}}, {}, "memory", ("1Gi", "1Gi")),
        (LARGE, {"limits": {"memory": "32Mi"}}, {}, "memory", ("32Mi", "32Mi")),
        (LARGE, {"limits": {"cpu": 2}}, {"maxLimitRequestRatio": {"cpu": "4"}}, "cpu", ("500m", "2")),
        (LARGE, {"limits": {"cpu": 4}}, {"max": {"cpu": "1"}}, "cpu", ("10m", "4")),
    ],
)
def test_resources_are_adjusted_minimally_to_fit_settings_and_limit_ranges(
    nodes, configured, item, name, expected
) -> None:
    limit_range = {"spec": {"limits": [{"type": "Container", **item}]}}
    found = helper_resources(nodes, ResourceRequirements.model_validate(configured), [limit_range])
    assert (found["requests"].get(name), found["limits"].get(name)) == expected


def test_helper_resources_replace_no_node_and_survive_an_aborted_rollout() -> None:
    before, after = orders.spec(), orders.spec(pods={"helperResources": {"limits": {"cpu": 1}}})
    assert spec_digests.revision_digest(after) == spec_digests.revision_digest(before)
    assert spec_digests.pod_spec_digest(after) == spec_digests.pod_spec_digest(before)
    assert spec_digests.first_node_digest(after, orders.INPUTS) == spec_digests.first_node_digest(before, orders.INPUTS)
    assert spec_digests.with_settings(after, spec_digests.revision_settings(before)) == after


@pytest.mark.parametrize(
    ("text", "value"),
    [
        ("250m", Fraction(1, 4)),
        (".5", Fraction(1, 2)),
        ("1e3", 1000),
        ("1E", 10**18),
        (2, 2),
        ("1GB", None),
        ("", None),
    ],
)
def test_valid_quantity_is_parsed_and_an_invalid_one_is_none(text, value) -> None:
    assert parse_quantity(text) == value
