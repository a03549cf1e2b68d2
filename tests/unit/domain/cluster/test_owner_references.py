from typing import Any

import pytest

from ccf_operator.api.restore_status import Adopted
from ccf_operator.api.status import NetworkStatus
from ccf_operator.domain.cluster.owner_references import known_network_uids, missing_owner_references
from ccf_operator.domain.decide import decide
from ccf_operator.domain.effects import CreateNode, DeletePod, Effect, SetOwnerReference
from ccf_operator.model import labels
from support.domain.given import START, UID, claim, configuration, context, observation, pod, record, status

OWNED = pod("a")
OWNERLESS = pod("b", has_controller=False)
THEIRS = pod("c", owner_uid="uid-of-another", has_controller=False)


def owner_effects(**observed: Any) -> list[Effect]:
    return list(missing_owner_references(context(status(), **observed).observation))


def test_missing_owner_references_are_restored_in_one_reconcile() -> None:
    pods = {one.name: one for one in (OWNED, OWNERLESS, THEIRS)}
    assert owner_effects(pods=pods, ownerless_config_maps={"b": "uid-of-b", "a": "uid-of-a"}) == [
        SetOwnerReference("Pod", "b", "uid-b"),
        SetOwnerReference("ConfigMap", "a", "uid-of-a"),
        SetOwnerReference("ConfigMap", "b", "uid-of-b"),
    ]


def test_pod_without_an_owner_reference_is_adopted_and_not_replaced() -> None:
    of = status(record("a"), configuration=configuration("a"))
    plan = decide(observation(of, pods={"a": pod("a", has_controller=False)}))
    assert not [effect for effect in plan.effects if isinstance(effect, CreateNode | DeletePod)]
    assert SetOwnerReference("Pod", "a", "uid-a") in plan.effects


@pytest.mark.parametrize(
    ("of", "claims", "found"),
    [
        (status(), {}, {UID}),
        (status(), {"v": claim("v", labels={labels.NETWORK_UID: "before"})}, {UID, "before"}),
        (status(), {"v": claim("v", labels={})}, {UID}),
        (status(adopted=Adopted(decision="d", at=START, network_uids=["before"])), {}, {UID, "before"}),
    ],
)
def test_known_network_uids_include_adopted_networks_and_pvc_labels(
    of: NetworkStatus, claims: Any, found: set[str]
) -> None:
    assert known_network_uids(observation(of, claims=claims), of) == found
