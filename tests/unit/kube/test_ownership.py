from typing import Any

import pytest

from ccf_operator.kube.ownership import may_be_taken_over, network_name, owner_uid, references_for
from ccf_operator.model import labels
from ccf_operator.model.names import NetworkRef

OURS, EARLIER, THEIRS = "uid-now", "uid-before", "uid-of-another"
BANK = NetworkRef("bank", "default", OURS)
KNOWN_UIDS = frozenset({OURS, EARLIER})


def object_with(
    uid: str | None = OURS,
    controller: dict[str, Any] | None = None,
    network: str = "bank",
    manager: str = "ccf-operator",
    others: tuple[dict[str, Any], ...] = (),
) -> dict[str, Any]:
    return {
        "metadata": {
            "labels": {labels.MANAGED_BY: manager, labels.NETWORK: network},
            **({"annotations": {labels.NETWORK_UID: uid}} if uid is not None else {}),
            "ownerReferences": [*others, *([controller] if controller is not None else [])],
        }
    }


def owner(uid: str, kind: str = "CCFNetwork", name: str = "bank") -> dict[str, Any]:
    return {"kind": kind, "name": name, "uid": uid, "controller": True}


@pytest.mark.parametrize(
    ("raw", "whose"),
    [
        (object_with(), OURS),
        (object_with(EARLIER), EARLIER),
        (object_with(None), None),
        (object_with(manager="helm"), None),
        (object_with(OURS, owner(THEIRS)), THEIRS),
        (object_with(None, owner(OURS)), OURS),
    ],
)
def test_owner_uid_comes_from_the_controller_or_else_the_annotation(raw: Any, whose: Any) -> None:
    assert owner_uid(raw) == whose


def test_network_name_from_the_controller_overrides_the_label() -> None:
    assert network_name(object_with()) == "bank"
    assert network_name(object_with(controller=owner(OURS), network="of somebody")) == "bank"
    assert network_name(object_with(controller=owner(OURS, kind="Job"))) == "bank"
    assert network_name({"metadata": {}}) is None


@pytest.mark.parametrize(
    ("raw", "verdict"),
    [
        (object_with(), True),
        (object_with(EARLIER), True),
        (object_with(THEIRS), False),
        (object_with(None), False),
        (object_with(network="other"), False),
        (object_with(manager="helm"), False),
        (object_with(EARLIER, owner(EARLIER)), True),
        (object_with(OURS, owner(EARLIER)), True),
        (object_with(OURS, owner(OURS)), False),
        (object_with(EARLIER, owner(THEIRS)), False),
        (object_with(EARLIER, owner(EARLIER, name="other")), False),
        (object_with(EARLIER, owner(EARLIER, kind="Deployment")), False),
    ],
)
def test_only_orphaned_objects_of_this_network_can_be_taken_over(raw: Any, verdict: bool) -> None:
    assert may_be_taken_over(raw, BANK, KNOWN_UIDS) is verdict


def test_takeover_keeps_other_owner_references() -> None:
    other_owner = {"kind": "Restore", "name": "r", "uid": "r"}
    assert references_for(object_with(EARLIER, owner(EARLIER), others=(other_owner,)), BANK) == [
        other_owner,
        labels.owner_reference(BANK),
    ]
