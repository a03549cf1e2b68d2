"""The PVC of a ledger, which outlives its node and its network."""

from ccf_operator.model import labels
from ccf_operator.render.claim import claim
from support.specs.orders import NETWORK, NODE, VOLUME, spec


def test_pvc_has_no_owner_reference_but_identifies_its_network_and_node() -> None:
    manifest = claim(spec(), NETWORK, VOLUME, NODE)

    assert "ownerReferences" not in manifest["metadata"]
    assert manifest["metadata"]["labels"][labels.NETWORK_UID] == NETWORK.uid
    assert manifest["metadata"]["annotations"][labels.CREATED_FOR] == NODE


def test_storage_class_is_omitted_by_default() -> None:
    assert "storageClassName" not in claim(spec(), NETWORK, VOLUME, NODE)["spec"]


def test_pvc_follows_the_storage_settings() -> None:
    storage = {"size": "1Gi", "storageClassName": "fast", "accessMode": "ReadWriteOncePod"}
    made = claim(spec(storage=storage), NETWORK, VOLUME, NODE)["spec"]

    assert made["resources"] == {"requests": {"storage": "1Gi"}}
    assert made["storageClassName"] == "fast"
    assert made["accessModes"] == ["ReadWriteOncePod"]
