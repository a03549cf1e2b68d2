import json

from ccf_operator.api.node_status import Machine
from ccf_operator.model import labels
from ccf_operator.render.helper_pods import comparer_pod
from support.domain.given import record
from support.specs import orders

CANDIDATE = record("r", generation=3, machine=Machine(name="m7"))


def test_comparer_runs_on_the_candidates_host_and_cannot_write_the_ledger() -> None:
    made = comparer_pod(orders.spec(), orders.NETWORK, "operator:1", CANDIDATE)
    [container] = made["spec"]["containers"]
    assert [one.get("subPath") for one in container["volumeMounts"] if not one.get("readOnly")] == ["verified"]
    assert "--generation 3" in " ".join(container["args"])
    assert "m7" in json.dumps(made["spec"]["affinity"])
    assert made["metadata"]["labels"][labels.ROLE] in labels.READERS
