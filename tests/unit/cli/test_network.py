from __future__ import annotations

from typing import Any

import pytest

from ccf_operator.cli.cluster.network import from_objects
from ccf_operator.model import labels
from ccf_operator.model.labels import Role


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
