from typing import Any

import pytest

from ccf_operator.api.status import Phase
from ccf_operator.domain.cluster.claims import find_unused_claims
from ccf_operator.model.labels import VOLUME_ANNOTATION
from support.domain.given import attempt, claim, context, record, spec, status, terminated, volume


def unused(*, nodes: int = 1, going: bool = False, joiner: dict[str, Any] | None = None, **of: Any) -> list[str]:
    """Return the PVCs listed as unused in a network with a node on v-a and a terminated joiner on v-j."""
    fields = {"phase": Phase.RUNNING, **{key: of.pop(key) for key in ("phase", "attempt") if key in of}}
    annotations = of.pop("annotations", {})
    records = [record("a", serving=True), record("j", **(joiner or {"ended": terminated()}))]
    volumes = [volume("v-a"), volume("v-j", **{"lineage": (), **of})]
    claims = {"v-a": claim("v-a"), "v-j": claim("v-j", deleting=going, annotations=annotations)}
    found = find_unused_claims(
        context(status(*records, volumes=volumes, **fields), claims=claims, spec=spec(nodes=nodes))
    )
    assert found is None or found.command == f"kubectl -n default delete pvc {' '.join(found.names)}"
    return found.names if found is not None else []


@pytest.mark.parametrize(
    ("of", "shown"),
    [
        ({}, True),
        ({"lineage": (0,)}, False),
        ({"possibly_opened": [1]}, False),
        ({"annotations": {VOLUME_ANNOTATION: "{}"}}, False),
        ({"joiner": {"serving": False}}, False),
        ({"nodes": 2}, False),
        ({"going": True}, False),
        ({"phase": Phase.DEGRADED}, False),
        ({"attempt": attempt()}, False),
    ],
    ids=[
        "of a joiner that never started",
        "it holds a ledger",
        "it may hold one",
        "only its annotation shows a ledger, as after a lost status",
        "a node uses it",
        "a node is missing, and may be put on it",
        "it is being deleted",
        "nodes have ended",
        "in a recovery",
    ],
)
def test_pvc_is_listed_as_unused_only_if_it_has_no_ledger_and_no_node_needs_it(of: dict[str, Any], shown: bool) -> None:
    assert unused(**of) == (["v-j"] if shown else [])
