"""`spec.objectMetadata` adds labels and annotations to an object, and changes nothing else."""

from copy import deepcopy

import pytest

from ccf_operator.api.backup import CCFBackupSpec, CCFBackupStatus
from ccf_operator.api.exposure import SOURCE_RANGES_ANNOTATION, Services
from ccf_operator.api.node_status import Command
from ccf_operator.domain import spec_digests
from ccf_operator.render.backup_pods import BackupOrder, restored_claim, verifier_pod
from ccf_operator.render.claim import claim
from ccf_operator.render.node_objects import node_objects
from ccf_operator.render.object_metadata import with_object_metadata
from ccf_operator.render.services import services
from ccf_operator.render.volume_snapshot import volume_snapshot
from support.specs.orders import INPUTS, NETWORK, order_of, spec

ADDED = {"labels": {"team": "payments"}, "annotations": {"example.com/owner": "Payments team"}}
LABELED = spec(objectMetadata=ADDED)
TRACKED = {
    "labels": {
        "app.kubernetes.io/instance": "bank",
        "kustomize.toolkit.fluxcd.io/name": "bank",
        "helm.toolkit.fluxcd.io/name": "bank",
    },
    "annotations": {"argocd.argoproj.io/tracking-id": "bank:/Pod:prod/a", "meta.helm.sh/release-name": "bank"},
}
CONFIG_MAP, POD = node_objects(order_of(Command.JOIN))
OUTLIVING = {
    "PVC": claim(spec(), NETWORK, "volume", "node"),
    "restored PVC": restored_claim(spec(), NETWORK, "volume"),
    "VolumeSnapshot": volume_snapshot(NETWORK, "snapshot", "volume", None),
}
OBJECTS = {**OUTLIVING, "ConfigMap": CONFIG_MAP, "pod": POD, "headless Service": services(NETWORK)[1]}


@pytest.mark.parametrize("name", OBJECTS)
def test_object_gets_the_metadata_and_keeps_its_selectors_and_spec(name):
    manifest = OBJECTS[name]
    original, expected = deepcopy(manifest), deepcopy(manifest)
    for part, values in ADDED.items():
        expected["metadata"].setdefault(part, {}).update(values)
    assert with_object_metadata(manifest, LABELED) == expected
    assert manifest == original


@pytest.mark.parametrize("name", OBJECTS)
@pytest.mark.parametrize("network", [None, spec(), spec(objectMetadata={"labels": {}})], ids=["none", "unset", "empty"])
def test_object_is_unchanged_without_metadata(name, network):
    assert with_object_metadata(OBJECTS[name], network) == OBJECTS[name]


def test_specific_fields_and_the_operators_keys_take_precedence():
    added = {"labels": {"team": "all", "ccf.dev/role": "other"}, "annotations": {"note": "all"}}
    wanted = order_of(
        Command.JOIN,
        objectMetadata=added,
        pods={"labels": {"team": "pods"}},
        services={"client": {"annotations": {"note": "client"}}},
    )
    pod = with_object_metadata(node_objects(wanted)[1], wanted.spec)["metadata"]
    client = with_object_metadata(services(NETWORK, settings=wanted.spec.services)[0], wanted.spec)["metadata"]
    assert (pod["labels"]["team"], pod["labels"]["ccf.dev/role"], pod["annotations"]["note"]) == ("pods", "node", "all")
    assert (client["labels"]["team"], client["annotations"]["note"]) == ("all", "client")


@pytest.mark.parametrize("name", OUTLIVING)
def test_object_that_holds_a_ledger_gets_no_tracking_key(name):
    assert with_object_metadata(OUTLIVING[name], spec(objectMetadata=TRACKED)) == OUTLIVING[name]


def test_owned_object_gets_tracking_keys():
    metadata = with_object_metadata(POD, spec(objectMetadata=TRACKED))["metadata"]
    assert TRACKED["labels"].items() <= metadata["labels"].items()


def test_pvc_gets_an_annotation_that_prevents_pruning():
    protective = {"argocd.argoproj.io/sync-options": "Prune=false", "kustomize.toolkit.fluxcd.io/prune": "disabled"}
    metadata = with_object_metadata(OUTLIVING["PVC"], spec(objectMetadata={"annotations": protective}))["metadata"]
    assert protective.items() <= metadata["annotations"].items()


def test_temporary_pvc_of_a_verifier_gets_the_metadata():
    wanted = CCFBackupSpec.model_validate({"network": "bank", "destination": {"volumeSnapshot": {}}})
    pod = verifier_pod(LABELED, NETWORK, "operator:1", "pod", BackupOrder("b", "uid", wanted, CCFBackupStatus()), None)
    [volume] = with_object_metadata(pod, LABELED)["spec"]["volumes"]
    assert volume["ephemeral"]["volumeClaimTemplate"] == {
        "metadata": ADDED,
        "spec": pod["spec"]["volumes"][0]["ephemeral"]["volumeClaimTemplate"]["spec"],
    }


def test_field_changes_no_digest():
    def digests(network):
        return [
            spec_digests.pod_spec_digest(network),
            spec_digests.revision_digest(network),
            spec_digests.revision_settings(network),
            spec_digests.first_node_digest(network, INPUTS),
            spec_digests.scanner_digest(network, "operator:1"),
            spec_digests.probe_digest(network),
            spec_digests.storage_digest(network),
        ]

    assert digests(LABELED) == digests(spec())
    assert node_objects(order_of(Command.JOIN, objectMetadata=ADDED)) == (CONFIG_MAP, POD)


APP_ARMOR = "container.apparmor.security.beta.kubernetes.io"
DELETION_COST = "controller.kubernetes.io/pod-deletion-cost"


@pytest.mark.parametrize(
    ("key", "value", "is_kept"),
    [
        (f"{APP_ARMOR}/ccf", "runtime/default", True),
        (f"{APP_ARMOR}/stage", "localhost/ledger", True),
        (f"{APP_ARMOR}/ccf", "default", False),
        (f"{APP_ARMOR}/proxy", "runtime/default", False),
        (DELETION_COST, "-2147483648", True),
        (DELETION_COST, "2147483648", False),
        (DELETION_COST, "high", False),
        ("seccomp.security.alpha.kubernetes.io/pod", "unconfined", False),
    ],
)
def test_pod_gets_only_the_annotations_that_keep_it_valid(key, value, is_kept):
    network = spec(objectMetadata={"annotations": {key: value}})
    assert (key in with_object_metadata(POD, network)["metadata"]["annotations"]) == is_kept
    assert key in with_object_metadata(CONFIG_MAP, network)["metadata"]["annotations"]


@pytest.mark.parametrize("name", OBJECTS)
def test_largest_annotations_are_left_out_if_all_do_not_fit(name):
    added = {"owner": "payments", **{f"note-{number}": "漢" * 4096 for number in range(22)}}
    result = with_object_metadata(OBJECTS[name], spec(objectMetadata={"annotations": added}))
    kept = added.keys() & result["metadata"]["annotations"].keys()
    assert ("owner" in kept, len(kept)) == (True, 21)


def test_only_a_load_balancer_gets_the_annotation_for_its_source_ranges():
    network = spec(objectMetadata={"annotations": {SOURCE_RANGES_ANNOTATION: "192.0.2.0/24"}})
    settings = Services.model_validate({"client": {"type": "LoadBalancer"}})
    client, headless = (with_object_metadata(one, network) for one in services(NETWORK, settings=settings))
    assert SOURCE_RANGES_ANNOTATION in client["metadata"]["annotations"]
    assert SOURCE_RANGES_ANNOTATION not in headless["metadata"].get("annotations", {})
