from typing import Any

import pytest

from ccf_operator.cli.cluster.network import from_objects, load
from ccf_operator.model import labels
from ccf_operator.model.labels import Role
from support.domain import given


def pod(role: Role, owner: str) -> dict[str, Any]:
    owners = [{"kind": labels.KIND, "uid": owner, "controller": True}]
    return {"metadata": {"name": "p", "uid": "u", "labels": {labels.ROLE: role.value}, "ownerReferences": owners}}


@pytest.mark.parametrize(
    ("made", "strange"),
    [
        (pod(Role.SENDER, "bank-uid"), False),
        (pod(Role.SCANNER, "bank-uid"), False),
        (pod(Role.NODE, "bank-uid"), True),
        (pod(Role.SENDER, "another"), True),
        ({"metadata": {"name": "p", "uid": "u"}}, True),
    ],
)
def test_a_pod_is_foreign_unless_it_is_a_node_or_a_volume_reader(made: dict[str, Any], strange: bool) -> None:
    network = from_objects({"metadata": {"name": "bank", "namespace": "default", "uid": "bank-uid"}}, [made])
    assert [one.name for one in network.foreign_pods] == (["p"] if strange else [])


class Cluster:
    """Has one pod of the network, and returns these statuses in turn."""

    namespace = "default"

    def __init__(self, *statuses):
        self.statuses = list(statuses)

    def within(self, namespace):
        return self

    async def get(self, *arguments):
        metadata = {"name": "bank", "namespace": "default", "uid": "bank-uid"}
        return {"metadata": metadata, "status": self.statuses.pop(0).model_dump(mode="json", by_alias=True)}

    async def list(self, kind, selector):
        return [{"metadata": {"name": "p", "uid": "u", "annotations": {labels.NETWORK_UID: "bank-uid"}}}]


@pytest.mark.parametrize("is_recorded", [True, False])
async def test_pod_that_was_created_after_the_status_was_read_is_not_foreign(is_recorded):
    later = given.status(given.record("p", pod_uid="u")) if is_recorded else given.status()
    network = await load(Cluster(given.status(), later), "bank")
    assert [one.name for one in network.foreign_pods] == ([] if is_recorded else ["p"])
